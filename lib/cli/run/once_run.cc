#include "cli/run/once_run.h"

#include <signal.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/common/obtain.h"
#include "cli/common/report.h"
#include "cli/jobs/job_protocol.h"
#include "cli/run/child.h"
#include "cli/run/failure_hook.h"
#include "cli/run/held_run.h"
#include "cli/run/job_launch.h"
#include "cli/run/run_command.h"
#include "cli/run/supervisor.h"
#include "holdfast/detail/admin_calls.h"
#include "holdfast/detail/client_access.h"
#include "jobs/core/job_retries.h"
#include "jobs/core/refused_run.h"
#include "net/clock.h"

namespace holdfast::cli {
namespace {

// How long the log waits for the job's last output, if the reader is slow.
constexpr std::chrono::seconds kOutputPatience{5};

// A run that has just ended may have released its lock before its result is stored.
constexpr std::chrono::seconds kTimeToStoreResult{1};

std::chrono::milliseconds TimeSince(core::TimePoint time) {
  return std::chrono::floor<std::chrono::milliseconds>(net::Now() - time);
}

}  // namespace

OnceRun::OnceRun(CommandContext& context, const RunCommand& run, JobLog* log)
    : context_(context),
      run_(run),
      order_(run.order.value_or(JobOrder())),
      options_(OptionsFor(run)),
      log_(log, run, started_),
      requester_(Requester::Of(context, run, log_)) {
  started_.run.planned = options_.firing->instant;
  started_.run.overlaps = run.overlap == Overlap::kAllow;
  started_.run.trigger = options_.firing->trigger;
  started_.run.repeat_of = order_.repeat_of;
}

ExitStatus OnceRun::Run(const absl::Status& opened) {
  if (!opened.ok()) return FailStart(opened);
  absl::StatusOr<ChildPlan> plan = requester_->Plan(run_.command);
  // Other hosts leave when they see that this one runs the job.
  const absl::Status startable =
      plan.ok() ? CheckStart(*plan, order_.settings.is_shell_line) : plan.status();
  if (!startable.ok()) return FailStart(startable);
  if (!requester_->syncs_job()) Sync(/*ended=*/nullptr);
  Obtained obtained = AcquireForRun(context_, run_, options_, requester_->verbosity());
  if (!obtained.lock.ok()) {
    if (!requester_->syncs_job()) obtained = ExplainRefusal(std::move(obtained));
    return requester_->ReportNotObtained(obtained);
  }
  HeldRun hold(context_, *std::move(obtained.lock), PolicyFor(run_));
  if (!requester_->ConfirmStart(hold)) return kExitNotObtained;
  return RunHolding(hold, *std::move(plan));
}

ExitStatus OnceRun::FailStart(const absl::Status& status) {
  const bool is_first_failure = requester_->ReportFailedStart(status);
  if (is_first_failure) OnFailure("not started", std::string(status.message()));
  return ExitCodeOf(status);
}

ExitStatus OnceRun::RunHolding(HeldRun& hold, ChildPlan plan) {
  NoteStart(hold.lock());
  DescribeLock(run_, hold.lock(), plan);
  if (run_.signal_command_only && order_.settings.is_shell_line) ReplaceShellByProgram(plan);
  requester_->DescribeRun(started_.scheduled_time(), plan);
  RunResult result = {.status = RelayOutput(plan)};
  plan.default_signals = DefaultSignals(context_, run_);
  if (result.status.ok()) result = RunTries(hold, plan);
  hold.Release(result);
  if (tries_ == 0) return FailStart(result.status);
  started_.run.ended = started_.run.began + took_;
  started_.run.outcome = result.outcome;
  started_.run.retries = tries_ - 1;
  started_.run.lock_lost = result.is_loss_ignored;
  if (result.outcome == kOutcomeStopped && result.stopped_by != 0) NoteStop(result);
  Record();
  FlushOutput(result);
  if (!result.status.ok()) requester_->ReportRunError(result);
  log_.WriteEnd(tries_, result, took_, MayBeRecovered(result));
  if (result.outcome == kOutcomeOk || order_.settings.on_failure.empty()) return result.ending;
  if (MayBeRecovered(result)) {
    log_.WriteNotice("onFailure is not run, because a recovery may still finish the run");
  } else if (result.interrupted) {
    log_.WriteNotice("onFailure is not run, because a signal is stopping holdfast");
  } else {
    OnFailure(result.outcome, FailureText(run_, result));
  }
  return result.ending;
}

void OnceRun::NoteStart(const Lock& lock) {
  started_.nonce = std::string(lock.token());
  if (is_recoverable()) started_.mark = lock.recovery();
  started_.run.planned = detail::ClientAccess::RecordedTimeOf(lock);
  started_.run.fence = lock.fence();
  started_.run.may_repeat = lock.may_repeat();
  started_.run.owner = context_.owner();
}

// The command's status may be 0, which would tell the caller that the job has done its work.
void OnceRun::NoteStop(RunResult& result) const {
  result.ending = {kExitSignal + result.stopped_by, result.stopped_by};
  const char* const what =
      MayBeRecovered(result)
          ? ": a signal has interrupted the run. The next call for this run can recover it"
          : ": the run counts as failed, because a signal has told it to stop";
  result.status = absl::CancelledError(Printable(name()) + what);
}

bool OnceRun::MayBeRecovered(const RunResult& result) const {
  return core::IsInterruption(result.outcome) && started_.recovery() < options_.firing->recoveries;
}

RunResult OnceRun::RunTries(HeldRun& hold, const ChildPlan& plan) {
  RunResult result = Try(hold, plan);
  while (!result.outcome.empty() && AwaitRetry(hold, result)) {
    RunResult next = Try(hold, plan);
    if (next.outcome.empty()) {
      log_.WriteNotice(absl::StrCat("cannot retry: ", next.status.message()));
      break;
    }
    result = std::move(next);
  }
  return result;
}

// The line about the start precedes the output of the command, unless the exec is likely to fail.
RunResult OnceRun::Try(HeldRun& hold, const ChildPlan& plan) {
  if (!order_.failed_before) log_.WriteStart(tries_ + 1);
  try_began_ = net::Now();
  if (tries_ == 0) {
    began_ = try_began_;
    started_.run.began =
        std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  }
  const auto on_started = [this] {
    if (order_.failed_before) log_.WriteStart(tries_ + 1);
    ++tries_;
    if (tries_ == 1) requester_->ReportRun(started_);
  };
  RunResult result = hold.Run(plan, {.signal_command_only = run_.signal_command_only,
                                     .is_recoverable = is_recoverable(),
                                     .timeout = order_.settings.timeout,
                                     .on_started = on_started});
  took_ = TimeSince(began_);
  // A try that has not started leaves the result and the output of the one before.
  if (relay_ && !result.outcome.empty()) {
    started_.run.output = result.outcome == kOutcomeOk ? "" : relay_->TakeTail();
  }
  return result;
}

// Returns whether the command is to be tried again.
bool OnceRun::AwaitRetry(const HeldRun& hold, RunResult& result) {
  if (result.outcome == kOutcomeOk || result.lost || tries_ > order_.retries) return false;
  const std::chrono::milliseconds pause =
      core::PauseBeforeRetry(tries_, order_.retry_delay, order_.max_retry_delay);
  std::optional<RetryObstacle> obstacle = FindRetryObstacle(hold, result, pause);
  if (!obstacle) {
    const std::chrono::milliseconds took = TimeSince(try_began_);
    FlushOutput(result);
    log_.WriteRetry(tries_, result, took, pause);
    const auto is_over = [&] {
      return result.interrupted || !hold.HasLock() || !hold.HasTimeAfter({});
    };
    if (AwaitInput(context_, order_.channel, pause, is_over) != 0) result.interrupted = true;
    obstacle = FindRetryObstacle(hold, result, {});
  }
  if (!obstacle) return true;
  log_.WriteNoRetry(obstacle->reason);
  // The retry might have succeeded, so the last try's failure is not the result of the run.
  if (is_recoverable() && obstacle->interruption != nullptr) {
    result.outcome = obstacle->interruption;
    result.lost = result.outcome == kOutcomeLost;
  }
  return false;
}

std::optional<OnceRun::RetryObstacle> OnceRun::FindRetryObstacle(const HeldRun& hold,
                                                                 const RunResult& result,
                                                                 std::chrono::milliseconds pause) {
  if (!hold.HasTimeAfter(pause)) return RetryObstacle{"maxHold leaves no time"};
  if (result.interrupted) return RetryObstacle{"a signal is stopping holdfast", kOutcomeStopped};
  if (requester_->HasStopped()) return RetryObstacle{"the scheduler has stopped", kOutcomeStopped};
  if (!hold.HasLock()) return RetryObstacle{"the lock is lost", kOutcomeLost};
  return std::nullopt;
}

void OnceRun::Record() {
  const bool reported = requester_->ReportRun(started_);
  // The release has stored the result, but the output would die with a scheduler that is killed.
  if (!reported || !started_.run.output.empty()) Sync(&started_);
}

// A failure is ignored: the acquire or the release reports the same cause.
void OnceRun::Sync(const core::StartedRun* ended) {
  if (run_.names.size() > 1) return;  // The acquire refuses that.
  const auto sync = [&](auto done) {
    detail::JobCalls::SyncJob(context_.client(), name(), ended, done);
  };
  context_.Await(sync).IgnoreError();
}

// Adds what the job's history knows. The result shows a dead run only if two reads agree on that.
Obtained OnceRun::ExplainRefusal(Obtained refused) {
  const absl::Status refusal = refused.lock.status();
  const absl::Status first = RecordIfRefused(refusal);
  if (!core::ShowsDeadRun(first)) return {first, refused.signal};
  if (const int signal = AwaitInput(context_, -1, kTimeToStoreResult); signal != 0) {
    return {absl::CancelledError(), signal};
  }
  const absl::Status second = RecordIfRefused(refusal);
  if (!GetFailure(second).value_or(Failure()).outcome.empty()) return {second};
  // The second read has learned nothing, so the result stays unknown.
  return {MakeError(name(), GetFailure(first).value_or(Failure()))};
}

absl::Status OnceRun::RecordIfRefused(const absl::Status& failure) {
  const auto record = [&](auto done) {
    detail::JobCalls::RecordIfRefused(context_.client(), name(), *options_.firing, failure, done);
  };
  return context_.Await(record);
}

absl::Status OnceRun::RelayOutput(ChildPlan& plan) {
  if (!relay_) {
    const bool is_log = run_.is_scheduled();
    const bool needs_pipes = is_log ? NeedsPipesForLog(plan) : NeedsPipesForCaller(plan);
    const OutputRelay::Options options = {
        .prefix = order_.prefix_output ? Printable(name()) + " | " : "",
        .keeps_tail = order_.settings.keep_output,
        .needs_pipes = needs_pipes,
        // As under cron, a broken log does not fail a job.
        .passes_errors_on = needs_pipes && !is_log};
    if (!options.copies_stderr()) return absl::OkStatus();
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

void OnceRun::OnFailure(const std::string& outcome, const std::string& reason) {
  if (order_.settings.on_failure.empty()) return;
  context_.signals().Catch({SIGINT, SIGTERM, SIGHUP});
  absl::StatusOr<ChildPlan> plan = requester_->Plan(order_.settings.on_failure);
  absl::Status status = plan.ok() ? RelayOutput(*plan) : plan.status();
  if (status.ok()) {
    // The missing directory may be the failure to report.
    if (!CheckDirectory(*plan).ok()) plan->dir = "/";
    plan->input.clear();
    plan->default_signals = DefaultSignals(context_, run_);
    const std::string recovery = absl::StrCat(started_.recovery());
    plan->environment.insert(plan->environment.end(), {{"HOLDFAST_NAME", name()},
                                                       {"HOLDFAST_INSTANT", InstantText(run_)},
                                                       {"HOLDFAST_RECOVERY", recovery},
                                                       {"HOLDFAST_RESULT", outcome},
                                                       {"HOLDFAST_REASON", Printable(reason)}});
    status = RunFailureHook(context_, *plan);
    if (relay_) AwaitInput(context_, relay_->Flush(), kOutputPatience);
  }
  if (!status.ok()) log_.WriteFailedHook(status);
}

}  // namespace holdfast::cli
