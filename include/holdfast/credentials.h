// Credentials that change while a client runs: rotated passwords, and tokens that expire.
//
//   options.credentials = holdfast::PasswordFromFile("/run/secrets/redis");
#ifndef HOLDFAST_CREDENTIALS_H_
#define HOLDFAST_CREDENTIALS_H_

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "holdfast/endpoint.h"

namespace holdfast {

// A user name and a password for Redis, as a CredentialsProvider returns them.
struct Credentials {
  // The ACL user. If it is empty, the user in the server's URL applies, or else the default user.
  std::string username = {};

  // The user's current password, or an access token that serves as the password.
  std::string password = {};

  // When the server stops accepting the password, by this host's clock, or nullopt if unknown. The
  // client asks for new credentials when half of the time until then has passed.
  std::optional<std::chrono::system_clock::time_point> expiry = {};
};

// A function that returns the current credentials for `server`. That argument is an independent
// server's URL, or the first URL of a cluster. For a Sentinel group, its host is the group's name
// and its port is 0. One result serves all connections of a client to that server, cluster or
// group.
//
// The client calls the provider:
//   - for the first connection;
//   - when half of the time until the expiry has passed;
//   - without an expiry, for each new connection (at most once per second), and every 10 s;
//   - once more after the server has refused the credentials.
// When the result changes, open connections authenticate again. A connection with subscriptions
// cannot do that, so the client replaces it, and subscribers may miss messages.
//
// Errors: the client keeps the last good result, and calls again after a pause of up to 5 s. If
//   there is no result yet, kUnavailable and kDeadlineExceeded count as a server that is down, and
//   other errors as refused credentials. The error's message is shown, so it must not contain a
//   secret.
// Threads: each call runs on a background thread, and may block. Open connections never wait for a
//   call, and a new one waits at most 100 ms before it tries the last good result. Calls for
//   different servers may overlap, and a call may outlast the client. So the function must be
//   thread-safe, and own what it uses. A call that hangs for a minute is abandoned.
using CredentialsProvider = std::function<absl::StatusOr<Credentials>(const Endpoint& server)>;

// Returns a provider that reads the password from a file, such as a Kubernetes secret. A line end
// after the password is ignored.
// Errors of the provider: the file cannot be read, is empty, has several lines, or is larger than
//   64 KiB.
CredentialsProvider PasswordFromFile(std::string path);

// Returns a provider that runs `command` with /bin/sh, and takes its output as the password. The
// password expires after `lifetime`. One run serves all servers that share the provider. The
// command's standard error is discarded, because it may contain secrets.
// Errors of the provider: the command fails, runs for more than 30 s, or prints what
//   PasswordFromFile would refuse. Exit status 75 means that the failure is temporary.
CredentialsProvider PasswordFromCommand(
    std::string command, std::chrono::milliseconds lifetime = std::chrono::minutes(5));

}  // namespace holdfast

#endif  // HOLDFAST_CREDENTIALS_H_
