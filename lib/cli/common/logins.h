// Keeps the logins of a running program up to date.
#ifndef HOLDFAST_CLI_COMMON_LOGINS_H_
#define HOLDFAST_CLI_COMMON_LOGINS_H_

#include <chrono>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "config/config.h"
#include "config/passwords.h"
#include "holdfast/options.h"

namespace holdfast::cli {

// Reads the password files that the voters use, so that a wrong path is reported at once.
absl::Status CheckPasswordFiles(const ClientOptions& options);

// Runs the voters' password commands, once per process, and waits for at most the connect timeout.
// Otherwise a command that makes a single attempt would give up before a slow one has ended.
void PrefetchPasswords(const ClientOptions& options);

// Whether a voter uses the default password, because it has none of its own.
bool UsesDefaultPassword(const ClientOptions& options);

// The configuration file that names the servers.
struct LoginFile {
  std::string path;  // Absolute, with its #section.
  ConfigFormat format;
  std::chrono::milliseconds max_ttl;                    // Of the merged settings.
  std::optional<config::PasswordSource> fallback = {};  // From a flag or a variable.
};

// Replaces the providers of `options` by ones that read `file` again to renew a login. If
// that fails, or a server is gone from it, the server's last settings apply. A failure after a
// success is reported on stderr, once until all providers work again.
void FollowLogins(std::optional<LoginFile> file, ClientOptions& options);

// Lets clients that start at the same time with these options share one run of a password command.
void ShareLogins(ClientOptions& options);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_LOGINS_H_
