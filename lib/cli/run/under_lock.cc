#include "cli/run/under_lock.h"

#include <signal.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/duration.h"
#include "cli/app.h"
#include "cli/exit_codes.h"
#include "cli/job_process.h"
#include "cli/obtain.h"
#include "cli/report.h"
#include "cli/run/child.h"
#include "cli/run/loss.h"
#include "cli/run/orphans.h"
#include "cli/run/supervisor.h"
#include "cli/session.h"
#include "cli/usage.h"
#include "holdfast/errors.h"
#include "holdfast/options.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kLongestDefaultGrace{2'000};
constexpr milliseconds kShortestPeriod{2'000};

// How long hosts stand by in case that the one that runs a job fails before it starts the command.
constexpr milliseconds kStandBy{10'000};

OnLost ParseOnLost(const std::string& text) {
  if (text == "term") return OnLost::kTerm;
  if (text == "kill") return OnLost::kKill;
  if (text == "ignore") return OnLost::kIgnore;
  throw CLI::ValidationError("--on-lost", absl::StrCat("'", text, "' is none of term|kill|ignore"));
}

// In `run -- -NAME... -- CMD`, the command begins behind the second `--`.
void TakeNamesFromCommand(RunCommand& run) {
  const auto mark = std::find(run.command.begin(), run.command.end(), "--");
  if (!run.names.empty() || mark == run.command.end()) return;
  run.names.assign(run.command.begin(), mark);
  run.command.erase(run.command.begin(), mark + 1);
}

bool IsOnce(const RunCommand& run) { return run.once_per || run.once_at; }

absl::Status CheckRun(const RunCommand& run, const std::string& name) {
  const std::string usage =
      absl::StrCat("the command goes behind --, as in: holdfast ", name, " NAME -- CMD ARGS");
  if (!run.unexpected.empty()) {
    const std::string way_out =
        run.command.empty() ? ": " + usage : "; see holdfast " + name + " --help";
    return absl::InvalidArgumentError(run.unexpected + way_out);
  }
  if (run.names.empty()) {
    return absl::InvalidArgumentError(absl::StrCat("no name of a lock: ", usage));
  }
  if (run.command.empty()) return absl::InvalidArgumentError(absl::StrCat("no command: ", usage));
  const Sharing& sharing = run.wait.sharing;
  if (IsOnce(run) && !sharing.is_exclusive()) {
    return absl::InvalidArgumentError(absl::StrCat(
        run.once_per ? "--once-per" : "--once-at", " runs the command on one host, and ",
        sharing.shared ? "--shared" : "--max-holders", " on several: choose one"));
  }
  return CheckSharing(sharing, run.names.size());
}

absl::Status CheckTimes(const RunCommand& run) {
  if (run.once_per && *run.once_per < kShortestPeriod) {
    return absl::InvalidArgumentError("--once-per: must be at least 2s, more than clocks differ");
  }
  if (run.grace * 2 >= run.acquire.ttl) {
    return absl::InvalidArgumentError(
        absl::StrCat("--grace: must be under half of the ttl (", run.acquire.ttl.count(),
                     " ms), so that the command is dead before the lease ends"));
  }
  if (run.max_hold.count() != 0 && run.max_hold < run.acquire.ttl) {
    return absl::InvalidArgumentError(absl::StrCat("--max-hold: must be at least the ttl (",
                                                   run.acquire.ttl.count(), " ms), or 0s"));
  }
  return absl::OkStatus();
}

// With --once-per, hosts may start the command up to half a period apart, by their own clocks, and
// one of them runs it. For that time the others stand by.
void SetFiring(const RunCommand& run, AcquireOptions& options) {
  const auto in_ms = [](absl::Time time) {
    return std::chrono::floor<milliseconds>(absl::ToChronoTime(time));
  };
  Firing firing = {.overlap = run.overlap};
  if (run.once_at) {
    firing.instant = in_ms(*run.once_at);
  } else {
    firing.instant = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
    firing.apart = *run.once_per / 2;
  }
  if (run.catch_up_to) firing.catch_up_to = in_ms(*run.catch_up_to);
  options.firing = firing;
  if (!run.wait.once && !run.wait.wait) options.wait = run.once_at ? kStandBy : firing.apart;
}

// Returns whether the run is skipped as a matter of routine. With --once-at or --overlap=queue, a
// held lock is not routine, because no host has run the job for this time.
bool IsSkipped(const RunCommand& run, const Obtained& obtained) {
  const absl::Status& status = obtained.lock.status();
  return IsOnce(run) && obtained.signal == 0 &&
         (IsAlreadyRun(status) ||
          (run.once_per && run.overlap == Overlap::kSkip && IsHeldByOther(status)));
}

LossPolicy MakePolicy(const RunCommand& run) {
  const milliseconds ttl = run.acquire.ttl;
  const milliseconds grace =
      run.grace.count() < 0 ? std::min(kLongestDefaultGrace, ttl / 4) : run.grace;
  return {run.on_lost, ttl, grace, run.max_hold};
}

// With --on-lost=ignore, the client ends the lock after --max-hold, and the command runs on.
// Otherwise the lock must last until the command has ended, which may be later.
AcquireOptions OptionsFor(const RunCommand& run) {
  AcquireOptions options = run.wait.sharing.AppliedTo(run.acquire);
  options.auto_extend = true;
  options.retry_delay = run.retry_delay;
  options.gives_way = run.gives_way;
  if (IsOnce(run)) SetFiring(run, options);
  if (run.on_lost == OnLost::kIgnore) options.max_hold = run.max_hold;
  return options;
}

// A closed pipe must not end the program before it has released the lock. Returns whether the
// command needs the default action of the signal.
bool IgnoreSigpipe() { return signal(SIGPIPE, SIG_IGN) == SIG_DFL; }

ChildPlan MakePlan(const RunCommand& run, const Lock& lock, const Signals& signals,
                   bool default_sigpipe) {
  ChildPlan plan{run.command,
                 {{"HOLDFAST_NAME", absl::StrJoin(lock.names(), "\n")},
                  {"HOLDFAST_MODE", run.wait.sharing.mode()},
                  {"HOLDFAST_TOKEN", std::string(lock.token())},
                  {"HOLDFAST_FENCE", absl::StrCat(lock.fence())},
                  {"HOLDFAST_FENCES", absl::StrJoin(lock.fences(), "\n")}},
                 signals.caught()};
  // Under another kind of lock these stay as they are: an outer `run` still holds that permit.
  if (lock.slot() > 0) {
    plan.environment.emplace_back("HOLDFAST_SLOT", absl::StrCat(lock.slot()));
    plan.environment.emplace_back("HOLDFAST_MAX_HOLDERS",
                                  absl::StrCat(run.wait.sharing.max_holders));
  }
  if (run.once_at) {
    const std::string instant =
        absl::FormatTime(absl::RFC3339_sec, *run.once_at, absl::UTCTimeZone());
    plan.environment.emplace_back("HOLDFAST_INSTANT", instant);
  }
  if (default_sigpipe) plan.default_signals.push_back(SIGPIPE);
  plan.default_signals.insert(plan.default_signals.end(), {SIGCHLD, SIGTSTP, SIGCONT});
  return plan;
}

absl::Status OpenAndCheck(Session& session, RunCommand& run, bool is_first_start) {
  absl::Status status = session.Open(run.common, is_first_start);
  run.acquire = session.lock_defaults();
  run.wait.SetTimes(run.acquire);
  if (status.ok() && run.wait.ttl) {
    status = CheckTtl(run.acquire.ttl, session.max_ttl(),
                      "leave it out, run keeps the lock as long as the command runs");
  }
  if (status.ok()) status = CheckTimes(run);
  // Other hosts leave when they see that this one runs the job.
  if (status.ok() && IsOnce(run)) status = CheckProgram(run.command.front());
  return status;
}

// Acquires the lock, runs the command and releases the lock. Prints all errors.
RunResult HoldOnce(Session& session, const RunCommand& run, bool default_sigpipe) {
  session.signals().Catch({SIGQUIT, SIGUSR1, SIGUSR2});
  const bool silent = run.wait.is_silent() || (IsOnce(run) && !run.wait.verbose);
  Obtained obtained = Obtain(session, run.names, OptionsFor(run), silent);
  if (!obtained.lock.ok() && IsSkipped(run, obtained)) {
    if (run.wait.verbose) Say(Printable(std::string(obtained.lock.status().message())));
    return {};
  }
  if (!obtained.lock.ok()) {
    const int code = ReportNotObtained(obtained, run.names, run.wait, run.common.json);
    return {.ending = {code, obtained.signal}};
  }
  const ChildPlan plan = MakePlan(run, *obtained.lock, session.signals(), default_sigpipe);
  const auto supervisor =
      std::make_shared<Supervisor>(session, *std::move(obtained.lock), MakePolicy(run));
  RunResult result = supervisor->Run(plan, run.is_leader ? Leftovers::kStop : Leftovers::kKeep);
  if (!result.status.ok()) ReportError(result.status, result.ending.exit_code, run.common.json);
  return result;
}

// The scheduler takes the exit status of this process for that of Holdfast, so a failure of the
// command is logged here.
Ending EndScheduledRun(const RunCommand& run, const Ending& command) {
  if (command.exit_code == 0) return kExitOk;
  Say(absl::StrCat(RunText(run.names.front(), *run.once_at), " failed: its command ",
                   command.signal != 0 ? absl::StrCat("was ended by signal ", command.signal)
                                       : absl::StrCat("exited with ", command.exit_code)));
  return kExitOk;
}

}  // namespace

Ending RunUnderLock(RunCommand& run, const std::string& name) {
  TakeNamesFromCommand(run);
  const absl::Status checked = CheckRun(run, name);
  if (!checked.ok()) return ReportError(checked, run.common.json);
  const bool default_sigpipe = IgnoreSigpipe();
  run.common.job = run.command.front();
  Session session;
  if (run.wait.verbose) session.events().SayAll();
  const Orphans orphans(session.io());
  for (bool is_first_start = !run.is_scheduled;; is_first_start = false) {
    const absl::Status opened = OpenAndCheck(session, run, is_first_start);
    if (!opened.ok()) return ReportError(opened, run.common.json);
    const RunResult result = HoldOnce(session, run, default_sigpipe);
    if (run.is_scheduled && result.command) return EndScheduledRun(run, *result.command);
    if (!run.is_leader || !result.lost || result.is_final) return result.ending;
  }
}

void AddLossOptions(CLI::App& app, RunCommand& run) {
  app.add_option_function<std::string>(
         "--on-lost", [&run](const std::string& text) { run.on_lost = ParseOnLost(text); },
         "When the lock cannot be kept: TERM the command in time, KILL it after the grace; KILL it "
         "only; or let it run (default: term)")
      ->type_name("term|kill|ignore");
  AddDuration(app, "--grace", run.grace,
              "Time between TERM and KILL, also for processes that outlive a stopped command "
              "(default: 2s, at most a quarter of the ttl)");
}

}  // namespace holdfast::cli
