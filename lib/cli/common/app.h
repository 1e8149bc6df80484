// The commands, and the options that they share.
#ifndef HOLDFAST_CLI_COMMON_APP_H_
#define HOLDFAST_CLI_COMMON_APP_H_

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/common/exit_codes.h"
#include "cli/common/sharing.h"
#include "config/sources.h"
#include "holdfast/options.h"
#include "redis/cluster/hints.h"

namespace holdfast::cli {

struct Command {
  CLI::App* app;
  std::function<CommandResult()> run;  // Called by main() if `app` was parsed.
};

// Each function adds a command to the parser. `behind_mark` has the words after `--`. For `run` and
// `elect`, these words are the command to run, which the parser does not get.
Command AddRun(CLI::App& app, const std::vector<std::string>& behind_mark);
Command AddElect(CLI::App& app, const std::vector<std::string>& behind_mark);
Command AddAcquire(CLI::App& app, const std::vector<std::string>& behind_mark);
Command AddExtend(CLI::App& app);
Command AddRelease(CLI::App& app);
Command AddResize(CLI::App& app);
Command AddInspect(CLI::App& app);
Command AddList(CLI::App& app);
Command AddTop(CLI::App& app);
Command AddWatch(CLI::App& app);
Command AddWait(CLI::App& app);
Command AddBreak(CLI::App& app);
Command AddInit(CLI::App& app);
Command AddDoctor(CLI::App& app);
Command AddReconfigure(CLI::App& app);
Command AddBench(CLI::App& app);
Command AddSchedule(CLI::App& app);
std::vector<Command> AddNodes(CLI::App& app);
// Omits the server options of the subcommands that `arguments` cannot select.
std::vector<Command> AddJobs(CLI::App& app, const std::vector<std::string>& arguments);

namespace setting = config::setting;

struct CommonOptions {
  config::Sources flags;         // Those of the table of settings.
  bool private_servers = false;  // The program has started the nodes, which have no password.
  bool takes_locks = false;      // Only such a command records its key prefix on the servers.
  bool uses_filter = false;      // `exclude` applies, as it always does with `takes_locks`.
  std::string job;    // The command that runs under the lock. Others see its name beside the owner.
  pid_t process = 0;  // The process that holds the lock, if it is not this one.
  bool json = false;
  bool has_warned = false;  // Warnings about these settings were printed, or are not wanted.
  // All clients of a command share these, and a scheduler passes them on to its runs.
  std::shared_ptr<detail::ClusterHints> cluster_hints = std::make_shared<detail::ClusterHints>();
};

// How run and acquire take a lock.
struct WaitOptions {
  std::optional<std::chrono::milliseconds> ttl;
  std::optional<std::chrono::milliseconds> wait;
  std::optional<std::chrono::milliseconds> keep_for;
  bool once = false;
  int not_obtained_code = kExitNotObtained;
  bool quiet = false;
  bool verbose = false;
  Sharing sharing;

  // Overrides the default times in `acquire` with the times of the flags.
  void SetTimes(AcquireOptions& acquire) const {
    acquire.ttl = ttl.value_or(acquire.ttl);
    acquire.wait = once ? std::chrono::milliseconds(0) : wait.value_or(acquire.wait);
    acquire.keep_for = keep_for.value_or(acquire.keep_for);
  }
  // Whether to omit the message that the lock is held. If a held lock counts as success, the
  // message is only noise, which cron would mail.
  bool is_silent() const { return quiet || not_obtained_code == 0; }
};

// Adds --json, which every command has.
void AddJson(CLI::App& app, bool& json);

void AddCommonOptions(CLI::App& app, CommonOptions& options);

// Adds NAME..., the names of one lock.
CLI::Option* AddNames(CLI::App& app, std::vector<std::string>& names);

// Adds -n, -w, -E, -q and --verbose.
void AddWaitOptions(CLI::App& app, WaitOptions& options);

// Adds an option or an argument that takes a number of permits.
CLI::Option* AddPermits(CLI::App& app, const std::string& name, int& permits,
                        const std::string& text);

// Adds -s and --max-holders.
void AddSharing(CLI::App& app, Sharing& sharing);

// Refuses flags that contradict each other, or this number of names.
absl::Status CheckLockFlags(const WaitOptions& options, std::size_t names);

// Returns the release token that a word of the command line gives, and hides it from ps. `env:NAME`
// stands for the value of that variable.
absl::StatusOr<std::string> ReadToken(const std::string& word);

// Returns the value of the option `name`. Throws an error of the parser if it is no time.
std::chrono::milliseconds ParseDuration(const std::string& name, const std::string& value);

// Adds an option that stores a time in `target`, which is optional or not.
template <class Target>
CLI::Option* AddDuration(CLI::App& app, const std::string& flags, Target& target,
                         const std::string& text) {
  const auto take = [&target, name = flags.substr(flags.find("--"))](const std::string& value) {
    target = ParseDuration(name, value);
  };
  return app.add_option_function<std::string>(flags, take, text)->type_name("TIME");
}

// Returns the exit code for a lock that was not acquired because of `status`.
int NotTakenCode(const absl::Status& status, const WaitOptions& options);

// Parses the value of `option`, or throws CLI::ValidationError.
absl::Time ParseInstant(const char* option, const std::string& text);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_APP_H_
