// `holdfast run` runs a command while it holds a lock. `holdfast elect` runs it on one of several
// hosts, for as long as that host leads.
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/app.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/common/help.h"
#include "cli/common/obtain.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "cli/common/usage.h"
#include "cli/jobs/job_log.h"
#include "cli/jobs/job_protocol.h"
#include "cli/run/child.h"
#include "cli/run/descendants.h"
#include "cli/run/held_run.h"
#include "cli/run/loss.h"
#include "cli/run/once_run.h"
#include "cli/run/own_job.h"
#include "cli/run/run_command.h"
#include "cli/run/supervisor.h"
#include "holdfast/options.h"
#include "jobs/core/job_nodes.h"
#include "lock/core/limits.h"
#include "net/output.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kShortestPeriod{2'000};

OnLost ParseOnLost(const std::string& text) {
  if (text == "term") return OnLost::kTerm;
  if (text == "kill") return OnLost::kKill;
  if (text == "ignore") return OnLost::kIgnore;
  throw CLI::ValidationError("--on-lost", absl::StrCat("'", text, "' is not term, kill or ignore"));
}

// In `run -- -NAME... -- CMD`, the command begins behind the second `--`.
void TakeNamesFromCommand(RunCommand& run) {
  const auto mark = std::ranges::find(run.command, "--");
  if (!run.names.empty() || mark == run.command.end()) return;
  run.names.assign(run.command.begin(), mark);
  run.command.erase(run.command.begin(), mark + 1);
}

// Refuses the flags that describe a new lock, and reads a token that is given by a variable.
absl::Status PrepareTakeOver(RunCommand& run) {
  if (run.wait.keep_for || run.is_once() || !run.wait.sharing.is_exclusive()) {
    return core::InvalidArgument(
        "--token continues with an existing lock, and cannot change what kind of lock that is",
        {"Omit --keep-for, --shared, --max-holders, --once-per and --once-at"});
  }
  ASSIGN_OR_RETURN(run.token, ReadToken(*run.token));
  return absl::OkStatus();
}

absl::Status CheckNamesAndCommand(const RunCommand& run, const std::string& name) {
  const std::string usage =
      absl::StrCat("Put the command after --, as in `holdfast ", name, " NAME -- CMD ARGS`");
  if (!run.unexpected.empty()) {
    const std::string help = absl::StrCat("See `holdfast ", name, " --help`");
    return core::InvalidArgument(run.unexpected, {run.command.empty() ? usage : help});
  }
  if (run.names.empty()) {
    return core::InvalidArgument(
        "no lock name given",
        {absl::StrCat("Put the name before --, as in `holdfast ", name, " NAME -- CMD ARGS`")});
  }
  if (run.command.empty()) return core::InvalidArgument("no command to run", {usage});
  return absl::OkStatus();
}

// Returns how a plain lock gets the effect of this policy.
const char* RemedyForOverlap(Overlap overlap) {
  if (overlap == Overlap::kSkip) {
    return "To skip the command while the lock is held, replace --overlap skip with -n -E 0";
  }
  if (overlap == Overlap::kQueue) return "To wait for the lock, omit --overlap queue";
  return "To let several commands run at the same time, replace --overlap allow with --shared";
}

absl::Status CheckJobFlags(const RunCommand& run) {
  if (!run.is_once()) {
    if (run.has_overlap_flag) {
      return core::InvalidArgument(
          "--overlap applies only to jobs",
          {RemedyForOverlap(run.overlap),
           "To run the command on only one of several hosts, add --once-per 1m or --once-at TIME"});
    }
    if (run.unknown != Unknown::kRun) return absl::OkStatus();
    return core::InvalidArgument("--unknown applies only to jobs",
                                 {"Add --once-per or --once-at, or omit --unknown"});
  }
  const char* const once = run.once_per ? "--once-per" : "--once-at";
  const Sharing& sharing = run.wait.sharing;
  if (!sharing.is_exclusive()) {
    const char* const shared = sharing.shared ? "--shared" : "--max-holders";
    return core::InvalidArgument(absl::StrCat(once, " and ", shared, " cannot be used together"),
                                 {absl::StrCat("Use ", once, " to run the command on one host, or ",
                                               shared, " to run it on several")});
  }
  if (!run.wait.keep_for) return absl::OkStatus();
  return core::InvalidArgument(
      absl::StrCat(once, " and --keep-for cannot be used together"),
      {absl::StrCat("Use ", once,
                    " for timers that fire together, or -n --keep-for for calls at any time")});
}

absl::Status CheckRecoveriesFlag(const RunCommand& run) {
  if (!run.recoveries) return absl::OkStatus();
  if (!run.is_once()) {
    return core::InvalidArgument("--recoveries applies only to jobs",
                                 {"Add --once-per or --once-at, or omit --recoveries"});
  }
  const bool may_overlap = run.overlap == Overlap::kAllow;
  const bool may_run_without_lock = may_overlap || run.on_lost == OnLost::kIgnore;
  if (*run.recoveries == 0 || !may_run_without_lock) return absl::OkStatus();
  const char* const flag = may_overlap ? "--overlap allow" : "--on-lost ignore";
  return core::InvalidArgument(
      absl::StrCat("--recoveries and ", flag,
                   " cannot be used together, because a run that continues without its lock would "
                   "count as interrupted"),
      {absl::StrCat("Omit ", flag, " or --recoveries")});
}

// The times of a scheduler are not the user's mistake, so the scheduler reports them itself.
absl::Status CheckAgeOfScheduledTime(const RunCommand& run) {
  if (!run.once_at || run.order) return absl::OkStatus();
  const absl::Duration age = absl::Now() - *run.once_at;
  if (age < absl::FromChrono(core::kMaxScheduledTimeAge)) return absl::OkStatus();
  const auto time = std::chrono::floor<milliseconds>(absl::ToChronoTime(*run.once_at));
  return core::InvalidArgument(
      absl::StrCat("--once-at ", core::FormatUtc(time),
                   " is too old: the servers refuse a time that is more than 31 days ago"),
      {"To run the command anyway, omit --once-at and start it on only one host"});
}

absl::Status CheckRun(const RunCommand& run, const std::string& name) {
  RETURN_IF_ERROR(CheckNamesAndCommand(run, name));
  RETURN_IF_ERROR(CheckJobFlags(run));
  RETURN_IF_ERROR(CheckRecoveriesFlag(run));
  RETURN_IF_ERROR(CheckAgeOfScheduledTime(run));
  return CheckLockFlags(run.wait, run.names.size());
}

// Returns what to do instead of a --ttl that is too long.
core::Remedies RemediesForLongRunTtl(const RunCommand& run) {
  core::Remedies remedies = {
      "You can usually omit --ttl, because holdfast extends the lock until the command exits"};
  const bool may_keep = !run.is_leader && !run.is_once() && !run.token;
  if (may_keep && run.wait.sharing.is_exclusive()) {
    remedies.emplace_back("To keep the lock after the command has exited, use --keep-for TIME");
  }
  return remedies;
}

absl::Status CheckTimes(const RunCommand& run) {
  const std::string ttl = core::FormatDuration(run.acquire.ttl);
  if (run.once_per && *run.once_per < kShortestPeriod) {
    return absl::InvalidArgumentError(
        "--once-per must be at least 2s, to allow for differences between the hosts' clocks");
  }
  if (run.grace * 2 >= run.acquire.ttl) {
    return core::InvalidArgument(
        absl::StrCat("--grace must be less than half of the TTL of ", ttl,
                     ", so that the command is killed before the lock expires"),
        {"Lower --grace, or raise --ttl"});
  }
  if (run.max_hold.count() != 0 && run.max_hold < run.acquire.ttl) {
    return core::InvalidArgument(absl::StrCat("--max-hold must be at least the TTL of ", ttl),
                                 {"Lower --ttl, or raise --max-hold, for which 0s means no limit"});
  }
  return absl::OkStatus();
}

absl::Status OpenAndCheck(CommandContext& context, RunCommand& run, bool is_first_start) {
  if (run.wait.is_silent()) {
    context.events().HideWarnings();
    run.common.has_warned |= !run.wait.verbose;
  }
  absl::Status status = context.Open(run.common, is_first_start);
  run.acquire = context.lock_defaults();
  if (!run.unknown) run.unknown = context.job_defaults().unknown;
  run.wait.SetTimes(run.acquire);
  // For a job of a file, the configured TTL is a default too, which its maxHold lowers.
  const bool has_default_ttl = !run.wait.ttl && (!context.has_configured_ttl() || run.order);
  if (is_first_start && !run.order) {
    AcquireOptions times = run.acquire;
    times.max_hold = run.max_hold;
    if (status.ok()) status = CheckGuessedTimes(run.common, times);
  }
  if (status.ok() && run.wait.ttl) {
    status = CheckTtl(run.acquire.ttl, context.max_ttl(), RemediesForLongRunTtl(run));
  }
  run.acquire.ttl = detail::ResolveTtl({.ttl = run.acquire.ttl,
                                        .is_default = has_default_ttl,
                                        .max_hold = run.max_hold,
                                        .min_ttl = context.min_ttl()});
  if (status.ok()) status = CheckTimes(run);
  return status;
}

// Prints the errors of runs in their order. JSON goes to stdout, which the command may have filled.
// Threads then wait for the reader, so that the client can close, or lead again.
class RunErrors {
 public:
  void Report(const RunResult& result, bool json) {
    const auto report = [result, json] {
      ReportError(result.status, result.ending.exit_code, json);
    };
    const bool can_print_now = !json || (!printer_.joinable() && net::HasRoom(STDOUT_FILENO));
    if (can_print_now) return report();
    const net::ScopedSignalMask blocked(net::BackgroundSignalMask());
    printer_ = std::jthread([earlier = std::move(printer_), report]() mutable {
      if (earlier.joinable()) earlier.join();
      report();
    });
  }

 private:
  std::jthread printer_;
};

// Acquires the lock, runs the command and releases the lock. Prints all errors.
RunResult HoldOnce(CommandContext& context, const RunCommand& run, RunErrors& errors) {
  const Verbosity verbosity = run.wait.is_silent() ? Verbosity::kNothing : Verbosity::kAll;
  Obtained obtained = AcquireForRun(context, run, OptionsFor(run), verbosity);
  if (!obtained.lock.ok()) {
    const int code = ReportNotObtained(obtained, run.names, run.wait, run.common.json);
    return {.ending = {code, obtained.signal}};
  }
  ChildPlan plan = {.command = run.command, .default_signals = DefaultSignals(context, run)};
  DescribeLock(run, *obtained.lock, plan);
  HeldRun hold(context, *std::move(obtained.lock), PolicyFor(run));
  RunResult result =
      hold.Run(plan, {.leftovers = run.is_leader ? Leftovers::kStop : Leftovers::kKeep,
                      .signal_command_only = run.signal_command_only});
  if (run.token) {
    hold.Detach(result);
  } else {
    hold.Release(result);
  }
  if (!result.status.ok()) errors.Report(result, run.common.json);
  return result;
}

void TakeOrder(RunCommand& run) {
  const JobOrder& order = *run.order;
  if (!order.settings.on_lost.empty()) run.on_lost = ParseOnLost(order.settings.on_lost);
  run.grace = order.settings.grace.value_or(run.grace);
  run.signal_command_only = order.settings.signal_command_only;
  run.common.json = order.json;
  fcntl(order.channel, F_SETFD, FD_CLOEXEC);
  if (order.open_files > 0) LimitOpenFiles(order.open_files);
}

// Takes the lock, runs the command, and releases the lock. `name` is that of the program's command.
ExitStatus RunUnderLock(RunCommand& run, const std::string& name) {
  TakeNamesFromCommand(run);
  absl::Status checked = CheckRun(run, name);
  if (checked.ok()) checked = run.token ? PrepareTakeOver(run) : JoinScheduledRun(run);
  if (!checked.ok()) return ReportError(checked, run.common.json);
  // A closed pipe must not end the program before it has released the lock.
  run.default_sigpipe = signal(SIGPIPE, SIG_IGN) == SIG_DFL;
  run.common.job = WithoutArguments(run.command.front());
  std::optional<JobLog> log;
  if (run.order) {
    TakeOrder(run);
    log.emplace(run.order->json);
  }
  RunErrors errors;  // It waits for the reader only after the context has closed the client.
  CommandContext context;
  if (run.wait.verbose) context.events().PrintAll();
  const Orphans orphans(context.io());
  if (run.is_once()) {
    context.events().HoldBackServerWarnings();
    run.common.process = getpid();
    const absl::Status opened = OpenAndCheck(context, run, !run.is_scheduled());
    return OnceRun(context, run, log ? &*log : nullptr).Run(opened);
  }
  for (bool is_first_start = true;; is_first_start = false) {
    const absl::Status opened = OpenAndCheck(context, run, is_first_start);
    if (!opened.ok()) return ReportError(opened, run.common.json);
    const RunResult result = HoldOnce(context, run, errors);
    if (!run.is_leader || !result.lost || result.is_final) return result.ending;
  }
}

// Adds --on-lost, --grace and --signal-command-only.
void AddStopOptions(CLI::App& app, RunCommand& run) {
  app.add_option_function<std::string>(
         "--on-lost", [&run](const std::string& text) { run.on_lost = ParseOnLost(text); },
         "If the lock is lost: term (default), kill or ignore")
      ->type_name("ACTION:term|kill|ignore");
  AddDuration(app, "--grace", run.grace, "Time from SIGTERM to SIGKILL (default: min(2s, TTL/4))");
  app.add_flag("--signal-command-only", run.signal_command_only,
               "Forward signals to the command alone, and keep the lock until all its processes "
               "have ended");
}

Overlap ParseOverlap(const std::string& text) {
  if (text == "skip") return Overlap::kSkip;
  if (text == "queue") return Overlap::kQueue;
  if (text == "allow") return Overlap::kAllow;
  throw CLI::ValidationError("--overlap", absl::StrCat("'", text, "' is not skip, queue or allow"));
}

Unknown ParseUnknown(const std::string& text) {
  if (text == "skip") return Unknown::kSkip;
  if (text == "run") return Unknown::kRun;
  throw CLI::ValidationError("--unknown", absl::StrCat("'", text, "' is not skip or run"));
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
         "--overlap",
         [&run](const std::string& text) {
           run.overlap = ParseOverlap(text);
           run.has_overlap_flag = true;
         },
         "With --once-per or --once-at, if the previous run is still in progress: skip (default), "
         "queue or allow")
      ->type_name("POLICY:skip|queue|allow");
  app.add_option_function<std::string>(
         "--unknown", [&run](const std::string& text) { run.unknown = ParseUnknown(text); },
         "If a restart or failover may have erased the record of a job's run: skip (default), or "
         "run and risk a repeat")
      ->type_name("POLICY:skip|run");
  app.add_option_function<int>(
         "--recoveries", [&run](int count) { run.recoveries = count; },
         "Start a job's interrupted run again, up to N times (0 to 10). The work must be safe to "
         "repeat")
      ->type_name("N")
      ->check(CLI::Range(0, core::kMaxRecoveries).description(""));
  app.add_option_function<std::string>(
         "--catch-up-to",
         [&run](const std::string& text) { run.catch_up_to = ParseInstant("--catch-up-to", text); },
         "Mark the --once-at run as catching up on a missed time. Give the latest scheduled time "
         "that has passed")
      ->type_name("DATETIME")
      ->needs("--once-at");
}

// Others take over within this time after the lock is free.
constexpr std::chrono::milliseconds kStandByPause{50};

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
  AddDuration(*sub, "--max-hold", run->max_hold,
              "Stop the command within this time (see --on-lost)");
  AddDuration(*sub, "--keep-for", run->wait.keep_for,
              "Keep the lock for TIME, even if the command ends first");
  sub->add_option_function<std::string>(
         "--token", [&token = run->token](const std::string& text) { token = text; },
         "Run under the lock with this release token, and leave it taken. env:VAR reads a variable")
      ->type_name("TOKEN");
  AddOnceOptions(*sub, *run);
  AddStopOptions(*sub, *run);
  AddCommonOptions(*sub, run->common);
  ShowFirst(*sub, {"--nonblock", "--wait", "--ttl", "--max-hold", "--once-per", "--unknown"});
  run->common.takes_locks = true;
  sub->allow_extras();
  sub->footer(
      "Releases the lock when the command exits, and exits with the command's status.\n"
      "Variables for the command, such as HOLDFAST_FENCE: holdfast help environment\n"
      "Examples (the second one stops its job after an hour):\n"
      "  holdfast run -w 30s deploy -- ./deploy.sh --all\n"
      "  holdfast run --once-per 1m --ttl 30s --max-hold 1h report -- ./report.sh\n"
      "  holdfast run -- -name-with-a-dash -- ./job.sh");
  return {sub, [run, sub] {
            const Arguments unexpected = sub->remaining();
            if (!unexpected.empty()) run->unexpected = UnexpectedText(unexpected[0], *sub);
            if (run->once_at) run->order = InheritFromParent(run->common);
            return RunUnderLock(*run, "run");
          }};
}

Command AddElect(CLI::App& app, const std::vector<std::string>& behind_mark) {
  CLI::App* const sub = app.add_subcommand("elect",
                                           "Run a command on the host that is elected leader\n"
                                           "holdfast elect [OPTIONS] NAME -- CMD ARGS...");
  const auto run = std::make_shared<RunCommand>();
  run->command = behind_mark;
  run->retry_delay = kStandByPause;
  run->gives_way = false;
  run->is_leader = true;
  sub->add_option("NAME", run->names, "Name of the lock that the leader holds")->expected(0, 1);
  AddDuration(*sub, "--ttl", run->wait.ttl,
              "TTL of the lock. If the leader dies, another host takes over within this time "
              "(default: 10s)");
  AddStopOptions(*sub, *run);
  sub->add_flag("--verbose", run->wait.verbose,
                "Report what happens to the lock and to the servers");
  AddCommonOptions(*sub, run->common);
  run->common.takes_locks = true;
  sub->allow_extras();
  sub->footer(
      "Start elect on every host. If the leader loses the lock, it stops the command and waits to "
      "become the leader again. If the command exits on its own, elect exits with the same status, "
      "or with 74 if it then finds that the lock was lost. "
      "HOLDFAST_FENCE identifies the leader's term.\n"
      "Variables for the command: holdfast help environment\n"
      "Example:\n"
      "  holdfast elect scheduler -- ./scheduler --foreground");
  return {sub, [run, sub] {
            const Arguments unexpected = sub->remaining();
            if (!unexpected.empty()) run->unexpected = UnexpectedText(unexpected[0], *sub);
            return RunUnderLock(*run, "elect");
          }};
}

}  // namespace holdfast::cli
