// Keeps the logins of a running program up to date.
#ifndef HOLDFAST_CLI_COMMON_LOGINS_H_
#define HOLDFAST_CLI_COMMON_LOGINS_H_

#include <functional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/options.h"

namespace holdfast::cli {

// Reads the password files that the voters use, so that a wrong path is reported at once.
absl::Status CheckPasswordFiles(const ClientOptions& options);

// Runs the voters' password commands, once per process, and waits for at most the connect timeout.
// Otherwise a command that makes a single attempt would give up before a slow one has ended.
void PrefetchPasswords(const ClientOptions& options);

// Whether a voter uses the default password, because it has none of its own.
bool UsesDefaultPassword(const ClientOptions& options);

// Returns the options as the configuration file has them now. Runs on background threads.
using Reread = std::function<absl::StatusOr<ClientOptions>()>;

// Replaces the providers of `options` by ones that call `reread` first, unless it is empty. If that
// fails, or a server is gone from its result, the server's last settings apply. A failure after a
// success is reported on stderr, once until all providers work again.
void FollowLogins(Reread reread, ClientOptions& options);

// Lets clients that start at the same time with these options share one run of a password command.
void ShareLogins(ClientOptions& options);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_LOGINS_H_
