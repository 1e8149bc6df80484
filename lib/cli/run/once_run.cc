#include "cli/run/once_run.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/obtain.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "cli/jobs/job_protocol.h"
#include "cli/run/child.h"
#include "cli/run/held_run.h"
#include "cli/run/job_launch.h"
#include "cli/run/own_job.h"
#include "cli/run/run_command.h"
#include "cli/run/supervisor.h"
#include "cli/run/watchdog.h"
#include "holdfast/detail/admin_calls.h"
#include "holdfast/errors.h"
#include "net/clock.h"

namespace holdfast::cli {
namespace {

// Returns whether the run is skipped as a matter of routine. With --once-at or --overlap=queue, a
// held lock is not routine, because no host has run the job for this time.
bool IsRoutine(const RunCommand& run, const absl::Status& status) {
  return IsAlreadyRun(status) ||
         (run.once_per && run.overlap == Overlap::kSkip && IsHeldByOther(status));
}

ExitStatus ReportOnceRefusal(const RunCommand& run, const Obtained& obtained) {
  const absl::Status& status = obtained.lock.status();
  const Failure failure = GetFailure(status).value_or(Failure());
  const auto report = [&](const std::string& text, int exit_code) {
    const std::string message = absl::StrCat(Printable(run.names.front()), ": not run: ", text);
    return ReportError(core::Reworded(status, status.code(), message), exit_code, run.common.json);
  };
  // Somebody has asked for this very run.
  if (run.order && IsAlreadyRun(status)) {
    return report(Brief(status) + (failure.paused ? "; resume it first, with holdfast jobs resume"
                                                  : "; holdfast jobs history shows its runs"),
                  kExitNotObtained);
  }
  if (IsRoutine(run, status)) {
    // A key without a holder is another program's, and may keep the job from ever running.
    const bool is_foreign = IsHeldByOther(status) && failure.holder.empty();
    if (run.wait.verbose || (is_foreign && !run.wait.is_silent())) {
      PrintStderr(Printable(std::string(status.message())));
    }
    return kExitOk;
  }
  if (failure.refused_up_to && run.unknown == Unknown::kRun) {
    return report("its time is more than 31 days ago, by the servers' clocks",
                  NotTakenCode(status, run.wait));
  }
  if (failure.refused_up_to) {
    return report(
        absl::StrCat("the servers refuse runs up to ", core::FormatUtc(*failure.refused_up_to),
                     ", because they may have forgotten ",
                     "whether the job has run (after a restart, failover or eviction, or at their "
                     "first use). ",
                     "Later runs are accepted. If a repeat is better than a lost run, use ",
                     run.order ? "unknown: run" : "--unknown run"),
        NotTakenCode(status, run.wait));
  }
  return {ReportNotObtained(obtained, run.names, run.wait, run.common.json), obtained.signal};
}

// The holder of a job's lock.
struct LongRun {
  std::string owner;
  JobRecord::Time since;
};

// Returns nullopt if the lock is free by now, or the servers do not say since when it is held.
std::optional<LongRun> FindLongRun(CommandContext& context, const JobRecord& job) {
  if (job.running) return LongRun{job.runs.front().owner, job.runs.front().began};
  // A plain lock of the same name holds up the job, too.
  const auto lock = context.Await<absl::StatusOr<Inspection>>(
      [&](auto done) { context.client().Inspect(job.name, done); });
  if (!lock.ok() || !lock->verdict.since) return std::nullopt;
  return LongRun{lock->verdict.holder,
                 std::chrono::floor<std::chrono::milliseconds>(*lock->verdict.since)};
}

// The servers do not know when a --once-per job is due, so only its callers can tell that a hung
// run holds it up. A run within its time limit is not hung.
void WarnOfLongRun(CommandContext& context, const RunCommand& run) {
  constexpr int kPeriodsUntilHung = 3;
  if (run.wait.is_silent()) return;
  const auto found = context.Await<absl::StatusOr<JobInspection>>(
      [&](auto done) { context.client().InspectJob(run.names.front(), done); });
  if (!found.ok()) return;
  const JobRecord& job = found->job;
  const std::optional<LongRun> holder = FindLongRun(context, job);
  if (!holder) return;
  auto patience = std::max(kPeriodsUntilHung * *run.once_per, run.max_hold);
  if (job.schedule) patience = std::max(patience, job.schedule->time_limit);
  const std::chrono::milliseconds lasted = job.read_at - holder->since;
  if (lasted < patience) return;
  PrintStderr(absl::StrCat(
      "warning: ", Printable(job.name), " is skipped, because ",
      Printable(HolderText(holder->owner)), " has been running it since ",
      core::FormatUtc(holder->since), " (", core::FormatDuration(lasted),
      "). If that process hangs, end it. --max-hold TIME limits a run, and allows it that long"));
}

constexpr std::chrono::seconds kHookLimit{60};
constexpr std::chrono::seconds kHookGrace{2};

Deadlines HookDeadlines(std::chrono::seconds limit) {
  const auto end = net::Now() + limit;
  return {end, end + kHookGrace};
}

absl::Status AwaitHook(CommandContext& context, Watchdog& watchdog) {
  using Kind = WatchdogReport::Kind;
  std::string stopped;  // Why.
  while (!watchdog.gone()) {
    if (AwaitInput(context, watchdog.fd(), kHookLimit) != 0) {
      stopped = "by a signal to holdfast";
      watchdog.Send({.deadlines = HookDeadlines({})});
    }
    while (const std::optional<WatchdogReport> report = watchdog.Read()) {
      if (report->kind == Kind::kTerm && stopped.empty()) {
        stopped = "after its time limit of " + core::FormatDuration(kHookLimit);
      }
      if (report->kind == Kind::kRefused) return absl::UnknownError("it cannot be stopped");
      if (report->kind == Kind::kEmpty) return absl::UnknownError("it was stopped " + stopped);
      if (report->kind != Kind::kEnded || !stopped.empty()) continue;
      return report->value == 0 ? absl::OkStatus()
                                : absl::UnknownError(OutcomeOf(EndingOf(report->value)));
    }
  }
  return absl::UnknownError("its watchdog process ended");
}

// Blocks until the command has ended. After a minute, or when a signal asks the program to exit,
// the command and its descendants are stopped. An error says how the command has failed.
absl::Status RunFailureHook(CommandContext& context, const ChildPlan& plan) {
  ASSIGN_OR_RETURN(auto child, Child::Prepare(plan));
  ASSIGN_OR_RETURN(auto watchdog, Watchdog::Start(child, HookDeadlines(kHookLimit)));
  const absl::Status executed = child.Execute();
  return executed.ok() ? AwaitHook(context, watchdog) : executed;
}

// A scheduler that is suspended must not keep the job from other hosts.
constexpr std::chrono::seconds kSchedulerPatience{5};

// How long the log waits for the job's last output, if the reader is slow.
constexpr std::chrono::seconds kOutputPatience{5};

std::chrono::milliseconds TimeSince(core::TimePoint time) {
  return std::chrono::floor<std::chrono::milliseconds>(net::Now() - time);
}

}  // namespace

OnceRun::OnceRun(CommandContext& context, const RunCommand& run, JobLog* log)
    : context_(context),
      run_(run),
      order_(run.order.value_or(JobOrder())),
      log_(log),
      options_(OptionsFor(run)) {
  started_.run.planned = options_.firing->instant;
  started_.run.overlaps = run.overlap == Overlap::kAllow;
  started_.run.trigger = options_.firing->trigger;
  started_.run.repeat_of = order_.repeat_of;
}

ExitStatus OnceRun::Run(const absl::Status& opened) {
  if (!opened.ok()) return FailStart(opened);
  absl::StatusOr<ChildPlan> plan =
      run_.order ? PlanOfJob(run_.command) : ChildPlan{.command = run_.command};
  // Other hosts leave when they see that this one runs the job.
  const absl::Status startable =
      plan.ok() ? CheckStart(*plan, order_.settings.is_shell_line) : plan.status();
  if (!startable.ok()) return FailStart(startable);
  if (!is_scheduled()) Sync(std::nullopt);
  Verbosity verbosity = run_.wait.verbose || run_.order ? Verbosity::kAll : Verbosity::kUnusual;
  if (is_scheduled() || run_.wait.is_silent()) verbosity = Verbosity::kNothing;
  Obtained obtained = AcquireForRun(context_, run_, options_, verbosity);
  if (!obtained.lock.ok()) return NotObtained(obtained);
  HeldRun hold(context_, *std::move(obtained.lock), PolicyFor(run_));
  if (const std::optional<std::string> refusal = AskScheduler(hold)) {
    RunResult not_run;
    hold.Release(not_run);
    SendJobMessage(order_.channel, {JobMessage::Kind::kNotStarted, *refusal});
    return kExitNotObtained;
  }
  return RunHolding(hold, *std::move(plan));
}

absl::StatusOr<ChildPlan> OnceRun::PlanOfJob(const std::vector<std::string>& command) const {
  ASSIGN_OR_RETURN(ChildPlan plan, PlanFor(command, order_.settings));
  const std::string file = FileThatNamesServers(run_.common);
  // A value that this process has inherited may stand for other servers.
  if (!file.empty() || plan.Variable(kSchedulerConfigVariable)) {
    plan.environment.emplace_back(kSchedulerConfigVariable, file);
  }
  return plan;
}

ExitStatus OnceRun::FailStart(const absl::Status& status) {
  const std::string reason(status.message());
  if (!is_scheduled()) {
    ReportError(status, run_.common.json);
  } else {
    SendJobMessage(order_.channel, {JobMessage::Kind::kFailedStart, reason});
    if (order_.failed_before) return ExitCodeOf(status);
    log_->WriteOfRun("start_failed", name(), started_.run.planned,
                     "cannot start on this host: " + reason);
  }
  OnFailure("not started", reason);
  return ExitCodeOf(status);
}

// The scheduler logs why a run has to wait.
ExitStatus OnceRun::NotObtained(const Obtained& obtained) {
  const absl::Status& status = obtained.lock.status();
  if (run_.once_per && IsHeldByOther(status)) WarnOfLongRun(context_, run_);
  if (!is_scheduled()) return ReportOnceRefusal(run_, obtained);
  SendJobMessage(order_.channel, {JobMessage::Kind::kNotStarted,
                                  IsAlreadyRun(status) ? "" : std::string(status.message())});
  return kExitNotObtained;
}

// Returns why the command must not start, or nullopt if it may.
std::optional<std::string> OnceRun::AskScheduler(const HeldRun& hold) {
  if (!is_scheduled()) return std::nullopt;
  SendJobMessage(order_.channel, {JobMessage::Kind::kAsk});
  if (AwaitInput(context_, order_.channel, kSchedulerPatience) != 0) return "it was interrupted";
  const std::optional<JobMessage> answer = ReceiveJobMessage(order_.channel);
  if (!answer) return "the scheduler did not answer the process of the run in time";
  if (answer->kind != JobMessage::Kind::kYes) return "it was too late when this host got the lock";
  if (hold.lock().valid_for().count() <= 0) return "the lock expired before the start";
  return std::nullopt;
}

ExitStatus OnceRun::RunHolding(HeldRun& hold, ChildPlan plan) {
  started_.nonce = std::string(hold.lock().token());
  started_.run.fence = hold.lock().fence();
  started_.run.may_repeat = hold.lock().may_repeat();
  started_.run.owner = context_.owner();
  DescribeLock(run_, hold.lock(), plan);
  if (run_.signal_command_only && order_.settings.is_shell_line) ReplaceShellByProgram(plan);
  if (run_.order) {
    plan.environment.emplace_back(kRunVariable, InUtc(started_.run.planned) + " " + name());
  }
  RunResult result = {.status = RelayOutput(plan)};
  plan.default_signals = DefaultSignals(context_, run_);
  if (result.status.ok()) result = RunTries(hold, plan);
  hold.Release(result);
  if (tries_ == 0) return FailStart(result.status);
  started_.run.ended = started_.run.began + took_;
  started_.run.outcome = result.outcome;
  Record();
  FlushOutput(result);
  if (!result.status.ok() && !is_scheduled()) {
    ReportError(result.status, result.ending.exit_code, run_.common.json);
  }
  if (log_ != nullptr) LogEnd(result);
  if (result.outcome == kOutcomeOk || order_.settings.on_failure.empty()) return result.ending;
  if (result.interrupted) {
    log_->Write("notice", name(), "onFailure is not run, because a signal is stopping holdfast");
  } else {
    OnFailure(result.outcome, FailureText(result));
  }
  return result.ending;
}

RunResult OnceRun::RunTries(HeldRun& hold, const ChildPlan& plan) {
  RunResult result = Try(hold, plan);
  while (!result.outcome.empty() && AwaitRetry(hold, result)) {
    RunResult next = Try(hold, plan);
    if (next.outcome.empty()) {
      log_->Write("notice", name(), absl::StrCat("cannot retry: ", next.status.message()));
      break;
    }
    result = std::move(next);
  }
  return result;
}

// The line about the start precedes the output of the command, unless the exec is likely to fail.
RunResult OnceRun::Try(HeldRun& hold, const ChildPlan& plan) {
  if (!order_.failed_before) LogStart();
  try_began_ = net::Now();
  if (tries_ == 0) {
    began_ = try_began_;
    started_.run.began =
        std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  }
  const auto on_started = [this] {
    if (order_.failed_before) LogStart();
    ++tries_;
    if (tries_ == 1 && is_scheduled()) SendJobMessage(order_.channel, JobMessage::Of(started_));
  };
  RunResult result = hold.Run(plan, {.signal_command_only = run_.signal_command_only,
                                     .timeout = order_.settings.timeout,
                                     .on_started = on_started});
  took_ = TimeSince(began_);
  // A try that has not started leaves the result and the output of the one before.
  if (relay_ && !result.outcome.empty()) {
    started_.run.output = result.outcome == kOutcomeOk ? "" : relay_->TakeTail();
  }
  return result;
}

void OnceRun::LogStart() {
  if (log_ == nullptr) return;
  std::string text = order_.late ? "started late" : "started";
  if (started_.run.may_repeat) text += ", and may be a repeat";
  if (tries_ > 0) {
    text = absl::StrCat("started again (try ", tries_ + 1, " of ", order_.retries + 1, ")");
  }
  if (order_.repeat_of) text += ", to repeat that of " + InUtc(*order_.repeat_of);
  // The rest of a command may have passwords, and no masking finds them all.
  const std::string command = absl::StrCat(
      ProgramNameOf(run_.command, order_.settings.is_shell_line), " at ", order_.origin);
  absl::StrAppend(&text, " (command: ", core::Printable(command), ")");
  log_->WriteOfRun("start", name(), started_.run.planned, text,
                   {{"try", tries_ + 1},
                    {"late", order_.late},
                    {"fence", started_.run.fence},
                    {"command", command}});
  log_->Flush(options_.ttl / 20);  // The lock is not extended meanwhile.
}

// Returns whether the command is to be tried again. The scheduler closes the channel when it stops.
bool OnceRun::AwaitRetry(const HeldRun& hold, RunResult& result) {
  if (result.outcome == kOutcomeOk || result.lost || tries_ > order_.retries) return false;
  const auto obstacle = [&](std::chrono::milliseconds pause) -> std::string {
    if (result.interrupted) return "a signal is stopping holdfast";
    if (is_scheduled() && ReceiveJobMessage(order_.channel)) return "the scheduler has stopped";
    if (hold.AllowsStartAfter(pause)) return "";
    return hold.lock().lost().stop_requested() ? "the lock is lost" : "maxHold leaves no time";
  };
  std::string why_not = obstacle(order_.retry_delay);
  if (why_not.empty()) {
    const std::chrono::milliseconds took = TimeSince(try_began_);
    FlushOutput(result);
    log_->WriteOfRun(
        "retry", name(), started_.run.planned,
        absl::StrCat("failed: ", FailureText(result), " (took ", core::FormatDuration(took),
                     "); try ", tries_ + 1, " of ", order_.retries + 1, " follows in ",
                     core::FormatDuration(order_.retry_delay)),
        {{"try", tries_}, {"result", result.outcome}, {"duration_ms", took.count()}});
    const auto is_over = [&] { return result.interrupted || !hold.AllowsStartAfter({}); };
    if (AwaitInput(context_, order_.channel, order_.retry_delay, is_over) != 0) {
      result.interrupted = true;
    }
    why_not = obstacle({});
  }
  if (why_not.empty()) return true;
  log_->WriteOfRun("notice", name(), started_.run.planned, "is not retried, because " + why_not);
  return false;
}

void OnceRun::Record() {
  const bool reported = is_scheduled() && SendJobMessage(order_.channel, JobMessage::Of(started_));
  // The release has stored the result, but the output would die with a scheduler that is killed.
  if (!reported || !started_.run.output.empty()) Sync(started_.run);
}

// A failure is ignored: the acquire or the release reports the same cause.
void OnceRun::Sync(const std::optional<JobRecord::Run>& ended) {
  if (run_.names.size() > 1) return;  // The acquire refuses that.
  const auto sync = [&](auto done) {
    detail::AdminCalls::SyncJob(context_.client(), name(), ended, started_.nonce, done);
  };
  context_.Await(sync).IgnoreError();
}

absl::Status OnceRun::RelayOutput(ChildPlan& plan) {
  if (!order_.prefix_output && !order_.settings.keep_output) return absl::OkStatus();
  if (!relay_) {
    const OutputRelay::Options options = {
        .prefix = order_.prefix_output ? Printable(name()) + " | " : "",
        .keeps_tail = order_.settings.keep_output};
    ASSIGN_OR_RETURN(OutputRelay relay, OutputRelay::Start(options));
    relay_.emplace(std::move(relay));
  }
  relay_->Attach(plan);
  return absl::OkStatus();
}

void OnceRun::FlushOutput(RunResult& result) {
  if (relay_ && AwaitInput(context_, relay_->Flush(), kOutputPatience) != 0) {
    result.interrupted = true;
  }
}

std::string OnceRun::FailureText(const RunResult& result) const {
  if (result.outcome == kOutcomeLost) return "its lock was lost";
  if (result.outcome == kOutcomeMaxHold) {
    return absl::StrCat("its maxHold of ", core::FormatDuration(run_.max_hold), " was over");
  }
  if (result.outcome == kOutcomeTimeout) {
    return absl::StrCat("its timeout of ", core::FormatDuration(order_.settings.timeout),
                        " was over");
  }
  return absl::StrReplaceAll(result.outcome, {{"exit", "its command exited with"},
                                              {"signal", "its command was ended by signal"}});
}

void OnceRun::LogEnd(const RunResult& result) {
  log_->WriteOfRun(
      "end", name(), started_.run.planned,
      absl::StrCat(result.outcome == kOutcomeOk ? "succeeded" : "failed: " + FailureText(result),
                   " (took ", core::FormatDuration(took_),
                   tries_ > 1 ? absl::StrCat(", ", tries_, " tries)") : ")"),
      {{"try", tries_}, {"result", result.outcome}, {"duration_ms", took_.count()}});
}

void OnceRun::OnFailure(const std::string& outcome, const std::string& reason) {
  if (order_.settings.on_failure.empty()) return;
  context_.signals().Catch({SIGINT, SIGTERM, SIGHUP});
  absl::StatusOr<ChildPlan> plan = PlanOfJob(order_.settings.on_failure);
  absl::Status status = plan.ok() ? RelayOutput(*plan) : plan.status();
  if (status.ok()) {
    // The missing directory may be the failure to report.
    if (!CheckDirectory(*plan).ok()) plan->dir = "/";
    plan->input.clear();
    plan->default_signals = DefaultSignals(context_, run_);
    plan->environment.insert(plan->environment.end(), {{"HOLDFAST_NAME", name()},
                                                       {"HOLDFAST_INSTANT", InstantText(run_)},
                                                       {"HOLDFAST_RESULT", outcome},
                                                       {"HOLDFAST_REASON", Printable(reason)}});
    status = RunFailureHook(context_, *plan);
    if (relay_) AwaitInput(context_, relay_->Flush(), kOutputPatience);
  }
  if (status.ok()) return;
  log_->Write("hook_failed", name(), absl::StrCat("onFailure failed: ", status.message()),
              {{"planned", InUtc(started_.run.planned)}});
}

}  // namespace holdfast::cli
