// `holdfast run`: runs a command while holding a lock.
#include <memory>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "cli/app.h"
#include "cli/arguments.h"
#include "cli/job_process.h"
#include "cli/run/under_lock.h"
#include "cli/usage.h"

namespace holdfast::cli {
namespace {

absl::Time ParseInstant(const char* option, const std::string& text) {
  absl::Time time;
  const bool is_time = absl::ParseTime(absl::RFC3339_full, text, &time, nullptr);
  if (is_time && time > absl::UnixEpoch()) return time;
  throw CLI::ValidationError(
      option, absl::StrCat("'", text, "' is no time with its zone, as 2027-03-28T02:30:00Z"));
}

Overlap ParseOverlap(const std::string& text) {
  if (text == "skip") return Overlap::kSkip;
  if (text == "queue") return Overlap::kQueue;
  if (text == "allow") return Overlap::kAllow;
  throw CLI::ValidationError("--overlap", absl::StrCat("'", text, "' is none of skip|queue|allow"));
}

void AddOnceOptions(CLI::App& app, RunCommand& run) {
  CLI::Option* const once_per = AddDuration(app, "--once-per", run.once_per,
                                            "Run on only one host. Other hosts that start the job "
                                            "within half of TIME skip it. A typical TIME is 1m");
  app.add_option_function<std::string>(
         "--once-at",
         [&run](const std::string& text) { run.once_at = ParseInstant("--once-at", text); },
         "Run on only one of the hosts that pass this scheduled time, such as 2027-03-28T02:30:00Z")
      ->type_name("DATETIME")
      ->excludes(once_per);
  app.add_option_function<std::string>(
         "--overlap", [&run](const std::string& text) { run.overlap = ParseOverlap(text); },
         "With --once-per or --once-at, if the previous run is still in progress: skip (default), "
         "queue or allow")
      ->type_name("POLICY");
  app.add_option_function<std::string>(
         "--catch-up-to",
         [&run](const std::string& text) { run.catch_up_to = ParseInstant("--catch-up-to", text); },
         "Mark the --once-at run as catching up on a missed time. Give the latest scheduled time "
         "that has passed")
      ->type_name("DATETIME")
      ->needs("--once-at");
}

}  // namespace

Command AddRun(CLI::App& app, const std::vector<std::string>& behind_mark) {
  CLI::App* const sub = app.add_subcommand(
      "run", "Run a command while holding a lock\nholdfast run [OPTIONS] NAME... -- CMD ARGS...");
  const auto run = std::make_shared<RunCommand>();
  run->command = behind_mark;
  AddNames(*sub, run->names)->required(false);  // CheckRun() knows more of the way out.
  AddWaitOptions(*sub, run->wait);
  AddSharing(*sub, run->wait.sharing);
  AddDuration(*sub, "--ttl", run->wait.ttl, "TTL of the lock, which run extends (default: 10s)");
  AddDuration(*sub, "--max-hold", run->max_hold, "Treat the lock as lost after this time");
  AddOnceOptions(*sub, *run);
  AddLossOptions(*sub, *run);
  AddCommonOptions(*sub, run->common);
  run->common.takes_locks = true;
  sub->allow_extras();
  sub->footer(
      "Releases the lock when the command exits, and exits with the command's status.\n"
      "Variables for the command, such as HOLDFAST_FENCE: holdfast help environment\n"
      "Examples:\n"
      "  holdfast run -w 30s nightly-report -- ./report.sh --all\n"
      "  holdfast run --max-holders 4 encoder -- ./encode.sh\n"
      "  holdfast run -- -name-with-a-dash -- ./job.sh");
  return {sub, [run, sub] {
            const Arguments unexpected = sub->remaining();
            if (!unexpected.empty()) run->unexpected = UnexpectedText(unexpected[0], *sub);
            if (run->once_at) run->order = InheritFromParent(run->common);
            return RunUnderLock(*run, "run");
          }};
}

}  // namespace holdfast::cli
