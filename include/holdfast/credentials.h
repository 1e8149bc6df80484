// Credentials that change while a client runs: rotated passwords, and tokens that expire.
//
//   options.credentials = holdfast::PasswordFromFile("/run/secrets/redis");
#ifndef HOLDFAST_CREDENTIALS_H_
#define HOLDFAST_CREDENTIALS_H_

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/returned.h"
#include "holdfast/endpoint.h"

namespace holdfast {

// A user name and a password for Redis, as a CredentialsProvider returns them.
struct Credentials {
  // The ACL user. If it is empty, the user in the server's URL applies, or else the default user.
  std::string username = {};

  // The user's current password, or an access token that serves as the password.
  std::string password = {};

  // The time at which the password expires, by this host's clock, or nullopt if unknown. The client
  // asks the provider for new credentials when half of the remaining time has passed.
  std::optional<std::chrono::system_clock::time_point> expiry = {};
};

// A function that returns the current credentials for Redis, for passwords that are rotated and
// tokens that expire. The client uses one result for all its connections to a server, a cluster or
// a Sentinel group. The argument `server` says which of these the credentials are for. For a
// cluster, it is the first of the cluster's URLs. For a Sentinel group, its `host` is the group's
// name and its `port` is 0. The function returns Credentials, an absl::StatusOr<Credentials> or a
// std::expected<Credentials, absl::Status>.
//
// The client calls the provider:
//   - for the first connection;
//   - if the last result has an `expiry`, when half of the time until then has passed;
//   - if the last result has no `expiry`, for each new connection (at most once per second), and
//     every 10 s;
//   - once more after the server has refused the credentials.
// When the result changes, open connections authenticate again. A connection with subscriptions
// cannot do that, so the client replaces it, and subscribers may miss messages.
//
// Errors: if the function returns an error, the client keeps the last good result, and calls again
//   after a pause of up to 5 s. If there is no good result yet, the client treats kUnavailable and
//   kDeadlineExceeded as if the server were down, and other errors as if it had refused the
//   credentials. The error's message is shown to users, so it must not contain a secret.
// Threads: each call runs on a background thread, and may block. Open connections never wait for a
//   call, and a new connection waits at most 100 ms before it tries the last good result. Calls for
//   different servers may overlap, and a call may outlast the client. So the function must be
//   thread-safe, and own what it uses. A call that hangs for a minute is abandoned.
using CredentialsProvider = detail::StatusOrFunction<std::function, Credentials, const Endpoint&>;

// Returns a CredentialsProvider that reads the password from a file, such as a Kubernetes secret.
// It reads the file again at each call, so the client picks up a rotated password. A line end after
// the password is ignored.
// Errors: the provider returns an error if the file cannot be read, is empty, has several lines, or
//   is larger than 64 KiB.
CredentialsProvider PasswordFromFile(std::string path);

// Returns a CredentialsProvider that runs `command` with /bin/sh, and takes its output as the
// password. `lifetime` says how long each password is valid, so that the client runs the command
// again in time. If several servers use the provider, they share the password of one run. The
// command's standard error is discarded, because it may contain secrets.
// Errors: the provider returns an error if the command fails or runs for more than 30 s, or if its
//   output is empty, has several lines or is larger than 64 KiB. To report a temporary failure
//   (kUnavailable), the command should exit with 75.
CredentialsProvider PasswordFromCommand(
    std::string command, std::chrono::milliseconds lifetime = std::chrono::minutes(5));

}  // namespace holdfast

#endif  // HOLDFAST_CREDENTIALS_H_
