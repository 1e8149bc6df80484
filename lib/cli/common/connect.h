// Makes clients from flags, the environment and a file.
#ifndef HOLDFAST_CLI_COMMON_CONNECT_H_
#define HOLDFAST_CLI_COMMON_CONNECT_H_

#include <string>

#include "absl/status/statusor.h"
#include "asio/any_io_executor.hpp"
#include "cli/common/app.h"
#include "cli/common/job_defaults.h"
#include "holdfast/client.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast::cli {

struct Settings {
  ClientOptions client;
  AcquireOptions lock;    // The ttl and the wait of locks for which no flags give them.
  bool sets_ttl = false;  // That ttl is from a file, and not the default.
  JobDefaults jobs = {};
};

// Joins the flags, the variables and the file. An error names the flag, the variable or the file
// that is wrong, and has the exit code kExitConfig if it is not a flag.
absl::StatusOr<Settings> ReadSettings(const CommonOptions& options);
absl::StatusOr<ClientOptions> MakeClientOptions(const CommonOptions& options);

// Refuses variables such as HOLDFAST_TTL, which do not exist, unless `lock` has their values.
// HOLDFAST_WAIT gives only a warning.
absl::Status CheckGuessedTimes(const CommonOptions& options, const AcquireOptions& lock);

// Prints that refusal as a warning. This is for commands that cannot know whether a script passes
// the variable on to `run` as a flag, which is no mistake.
void WarnOfGuessedTimes(const CommonOptions& options, const AcquireOptions& lock);

// Returns Settings::jobs, or the built-in defaults after an error. The settings need not name a
// server. Prints the warnings about them, as ReadSettings() does.
JobDefaults ConfiguredJobDefaults(const CommonOptions& options);

// Returns an error if the configuration file is missing or invalid, or if a setting would be lost.
// The file need not name a server, and the secrets that it refers to need not exist.
absl::Status CheckConfigFile(const CommonOptions& options);

// Returns the default file if flags or variables name the servers in its place, or else "".
std::string SkippedDefaultFile(const CommonOptions& options);

// A job gets FileThatNamesServers() in this variable. The program reads that file if it finds no
// other servers.
inline constexpr char kSchedulerConfigVariable[] = "HOLDFAST_SCHEDULER_CONFIG";

// Returns the absolute path of the configuration file, or "" if the path alone would not lead to
// the same servers, as when flags or variables name them.
std::string FileThatNamesServers(const CommonOptions& options);

// Returns who uses the program, for others to see: the --owner, or "alice@host".
std::string WhoAsks(const CommonOptions& options);

// Returns an error about options that MakeClientOptions made, with their source and exit code.
absl::Status BlameConfiguration(const absl::Status& status, const CommonOptions& options);

// Return a client for the options that MakeClientOptions made of `options`. Errors are the same.
absl::StatusOr<Client> OpenClient(asio::any_io_executor executor, const CommonOptions& options,
                                  ClientOptions made);
absl::StatusOr<BlockingClient> OpenBlockingClient(const CommonOptions& options, ClientOptions made);

// Both steps at once.
absl::StatusOr<BlockingClient> OpenBlockingClient(const CommonOptions& options);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_CONNECT_H_
