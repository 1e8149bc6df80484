#include "cli/run/requester.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/common/admin_client.h"
#include "cli/common/exit_codes.h"
#include "cli/common/lock_text.h"
#include "cli/common/report.h"
#include "cli/common/secrets.h"
#include "cli/jobs/job_log.h"
#include "cli/jobs/job_protocol.h"
#include "cli/run/job_launch.h"
#include "cli/run/own_job.h"
#include "holdfast/errors.h"
#include "jobs/core/job_nodes.h"
#include "jobs/core/refused_run.h"

namespace holdfast::cli {
namespace {

// Whether somebody else than a start of this very run holds the job's lock.
bool IsHeldUpByOther(const absl::Status& status) {
  return IsHeldByOther(status) && !IsUnfinishedRun(status);
}

// Returns whether the run is skipped as a matter of routine. With --once-at or --overlap=queue, a
// held lock is not routine, because no host has run the job for this time.
bool IsRoutine(const RunCommand& run, const absl::Status& status) {
  return IsAlreadyRun(status) ||
         (run.once_per && run.overlap == Overlap::kSkip && IsHeldUpByOther(status));
}

// Whether the refused run has already started, and is known to have failed or died.
bool HasFailedBefore(const absl::Status& refusal) {
  if (!IsAlreadyRun(refusal)) return false;
  if (core::ShowsDeadRun(refusal)) return true;
  const std::string outcome = GetFailure(refusal).value_or(Failure()).outcome;
  return !core::IsSuccess(outcome) && outcome != kOutcomeOvertaken && outcome != kOutcomeUnknown;
}

ExitStatus ReportEarlierFailure(const RunCommand& run, const absl::Status& refusal) {
  Failure shown = GetFailure(refusal).value_or(Failure());
  shown.votes.clear();
  const bool has_died = core::ShowsDeadRun(refusal);
  const bool has_recoveries = run.recoveries.value_or(0) > 0;
  if (has_recoveries && (has_died || core::IsInterruption(shown.outcome))) {
    shown.summary += "; no further recovery is possible";
  }
  core::Remedies remedies = {"`holdfast jobs history` shows the job's runs"};
  if (has_died && !has_recoveries) {
    remedies.emplace_back(
        "If the work is safe to repeat, add --recoveries to all calls, so that retries can finish "
        "later runs");
  }
  const absl::Status error = core::WithRemedies(MakeError(run.names.front(), shown), remedies);
  return ReportError(error, kExitFlaws, run.common.json);
}

ExitStatus ReportNotRun(const RunCommand& run, const absl::Status& status, const std::string& why,
                        int exit_code, const core::Remedies& remedies = {}) {
  const std::string message = absl::StrCat(Printable(run.names.front()), ": not run: ", why);
  const absl::Status error = core::Reworded(status, status.code(), message);
  return ReportError(core::WithRemedies(error, remedies), exit_code, run.common.json);
}

std::string TimeOfRunText(absl::Time time) {
  const auto exact = std::chrono::floor<std::chrono::milliseconds>(absl::ToChronoTime(time));
  return absl::StrCat("its time, ", core::FormatUtc(exact), ",");
}

// Returns why no option helps if the servers have refused --once-at as too far ahead, or else "".
std::string WhyTooEarly(const RunCommand& run, const Failure& failure) {
  const bool is_early = std::ranges::contains(failure.votes, Vote::kLate, &NodeVote::vote);
  if (!run.once_at || !is_early) return "";
  const std::chrono::milliseconds ahead = absl::ToChronoMilliseconds(*run.once_at - absl::Now());
  if (ahead <= core::kJobClockSlack) return "";
  return absl::StrCat(TimeOfRunText(*run.once_at), " is too far ahead: it is due in ",
                      core::FormatDuration(ahead),
                      ", and the servers accept a run at most 1 s early. Check the time and its "
                      "zone, or start the command when it is due");
}

// `unknown_run` is how the user would ask for Unknown::kRun.
ExitStatus ReportRefusal(CommandContext& context, const RunCommand& run, const Obtained& obtained,
                         const char* unknown_run) {
  const absl::Status& status = obtained.lock.status();
  const Failure failure = GetFailure(status).value_or(Failure());
  // Kubernetes and systemd start a failed job again, and would take a status of 0 for a success.
  if (HasFailedBefore(status)) return ReportEarlierFailure(run, status);
  if (IsRoutine(run, status)) {
    // A key without a holder is another program's, and may keep the job from ever running.
    const bool is_foreign = IsHeldByOther(status) && failure.holder.empty();
    const bool is_unusual = is_foreign || !core::IsSuccess(failure.outcome);
    if (run.wait.verbose || (is_unusual && !run.wait.is_silent())) {
      PrintStderr(Printable(std::string(status.message())));
    }
    return kExitOk;
  }
  context.events().PrintServerWarnings();
  const std::string too_early = failure.refused_up_to ? "" : WhyTooEarly(run, failure);
  if (!too_early.empty() && obtained.signal == 0) {
    // The servers are healthy, so their votes would only mislead a reader.
    const absl::Status shown = run.common.json ? status : WithoutNodes(status);
    return ReportNotRun(run, shown, too_early, NotTakenCode(status, run.wait));
  }
  if (!failure.refused_up_to) {
    return {ReportNotObtained(obtained, run.names, run.wait, run.common.json), obtained.signal};
  }
  if (run.unknown == Unknown::kRun) {
    return ReportNotRun(run, status, "its time is more than 31 days ago, by the servers' clocks",
                        kExitUsage);
  }
  const std::string why = absl::StrCat(
      "the servers refuse runs up to ", core::FormatUtc(*failure.refused_up_to),
      ", because they are new, or may have lost the record of an earlier run in a restart, "
      "failover or eviction");
  const core::Remedies remedies = {
      "Runs after that time are accepted",
      absl::StrCat("To run the job now, at the risk of repeating it, use ", unknown_run)};
  return ReportNotRun(run, status, why, NotTakenCode(status, run.wait), remedies);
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
  PrintStderr(absl::StrCat("warning: ", Printable(job.name), " is skipped, because ",
                           Printable(HolderText(holder->owner)), " has been running it since ",
                           core::FormatUtc(holder->since), " (", core::FormatDuration(lasted),
                           "). If that process hangs, end it. ",
                           "--max-hold TIME limits a run, and allows it that long"));
}

// Returns why the command cannot start, in words that the servers may store. An error in the
// configuration may quote the file.
std::string StorableReasonOf(const absl::Status& error) {
  const int code = ExitCodeOf(error);
  const bool is_about_command =
      code == kExitCannotExecute || code == kExitNotFound || code == kExitSystem;
  if (!is_about_command) {
    return "the configuration of Holdfast has an error, which the scheduler's log shows";
  }
  const std::string problem =
      core::WithoutRemedies(std::string(error.message()), core::RemediesOf(error));
  return HideSecrets(problem, Secrecy::kMessage);
}

// A scheduler that is suspended must not keep the job from other hosts.
constexpr std::chrono::seconds kSchedulerPatience{5};

// Returns the plan for a command of a job that comes from a jobs file or a crontab.
absl::StatusOr<ChildPlan> PlanOfOrder(const RunCommand& run,
                                      const std::vector<std::string>& command) {
  ASSIGN_OR_RETURN(ChildPlan plan, PlanFor(command, run.order->settings));
  const std::string file = FileThatNamesServers(run.common);
  // A value that this process has inherited may stand for other servers.
  if (!file.empty() || plan.Variable(kSchedulerConfigVariable)) {
    plan.environment.emplace_back(kSchedulerConfigVariable, file);
  }
  return plan;
}

void AddRunVariable(const RunCommand& run, JobRecord::Time planned, ChildPlan& plan) {
  plan.environment.emplace_back(kRunVariable, InUtc(planned) + " " + run.names.front());
}

// Cron, a timer or a shell, by `run --once-per` or `run --once-at`. It reads stderr.
class CommandLineRequester : public Requester {
 public:
  CommandLineRequester(CommandContext& context, const RunCommand& run)
      : context_(context), run_(run) {}

  absl::StatusOr<ChildPlan> Plan(const std::vector<std::string>& command) const override {
    return ChildPlan{.command = command};
  }
  void DescribeRun(JobRecord::Time /*planned*/, ChildPlan& /*plan*/) const override {}
  Verbosity verbosity() const override {
    if (run_.wait.is_silent()) return Verbosity::kNothing;
    return run_.wait.verbose ? Verbosity::kAll : Verbosity::kUnusual;
  }
  bool syncs_job() const override { return false; }

  bool ReportFailedStart(const absl::Status& error) override {
    ReportError(error, run_.common.json);
    return true;
  }
  ExitStatus ReportNotObtained(const Obtained& obtained) override {
    if (run_.once_per && IsHeldUpByOther(obtained.lock.status())) WarnOfLongRun(context_, run_);
    return ReportRefusal(context_, run_, obtained, "--unknown run");
  }
  bool ConfirmStart(HeldRun& /*hold*/) override {
    context_.events().PrintServerWarnings();
    return true;
  }
  bool ReportRun(const core::StartedRun& /*run*/) override { return false; }
  void ReportRunError(const RunResult& result) override {
    ReportError(result.status, result.ending.exit_code, run_.common.json);
  }
  bool HasStopped() override { return false; }

 protected:
  CommandContext& context_;
  const RunCommand& run_;
};

// An operator, by `holdfast jobs run`. It reads stderr too, but the job comes from a file.
class OperatorRequester final : public CommandLineRequester {
 public:
  using CommandLineRequester::CommandLineRequester;

  absl::StatusOr<ChildPlan> Plan(const std::vector<std::string>& command) const override {
    return PlanOfOrder(run_, command);
  }
  void DescribeRun(JobRecord::Time planned, ChildPlan& plan) const override {
    AddRunVariable(run_, planned, plan);
  }
  Verbosity verbosity() const override {
    return run_.wait.is_silent() ? Verbosity::kNothing : Verbosity::kAll;
  }

  // Somebody has asked for this very run, so an earlier one is no routine.
  ExitStatus ReportNotObtained(const Obtained& obtained) override {
    const absl::Status& status = obtained.lock.status();
    if (!IsAlreadyRun(status)) return ReportRefusal(context_, run_, obtained, "unknown: run");
    const bool is_paused = GetFailure(status).value_or(Failure()).paused;
    const char* const advice = is_paused ? "; resume it first, with holdfast jobs resume"
                                         : "; holdfast jobs history shows its runs";
    return ReportNotRun(run_, status, Brief(status) + advice, kExitNotObtained);
  }
};

// `holdfast schedule`, which is at the other end of JobOrder::channel. It logs why a run waits.
class SchedulerRequester final : public Requester {
 public:
  SchedulerRequester(CommandContext& context, const RunCommand& run, RunLog& log)
      : context_(context), run_(run), log_(log), channel_(run.order->channel) {}

  absl::StatusOr<ChildPlan> Plan(const std::vector<std::string>& command) const override {
    return PlanOfOrder(run_, command);
  }
  void DescribeRun(JobRecord::Time planned, ChildPlan& plan) const override {
    AddRunVariable(run_, planned, plan);
  }
  Verbosity verbosity() const override { return Verbosity::kNothing; }
  bool syncs_job() const override { return true; }

  bool ReportFailedStart(const absl::Status& error) override {
    const std::string reason(error.message());
    SendJobMessage(channel_, {JobMessage::Kind::kFailedStart, StorableReasonOf(error)});
    if (run_.order->failed_before) return false;
    log_.WriteFailedStart(reason);
    return true;
  }
  ExitStatus ReportNotObtained(const Obtained& obtained) override {
    const absl::Status& status = obtained.lock.status();
    const std::string reason(IsAlreadyRun(status) ? "" : status.message());
    SendJobMessage(channel_, {JobMessage::Kind::kNotStarted, reason});
    return kExitNotObtained;
  }
  bool ConfirmStart(HeldRun& hold) override {
    const std::optional<std::string> refusal = Ask(hold);
    if (!refusal) return true;
    RunResult not_run;
    hold.Release(not_run);
    SendJobMessage(channel_, {JobMessage::Kind::kNotStarted, *refusal});
    return false;
  }
  bool ReportRun(const core::StartedRun& run) override {
    return SendJobMessage(channel_, JobMessage::Of(run));
  }
  void ReportRunError(const RunResult& /*result*/) override {}  // The log has the outcome.
  // The scheduler closes the channel when it stops.
  bool HasStopped() override { return ReceiveJobMessage(channel_).has_value(); }

 private:
  // Returns why the command must not start, or nullopt if it may.
  std::optional<std::string> Ask(const HeldRun& hold) {
    SendJobMessage(channel_, {JobMessage::Kind::kAsk});
    if (AwaitInput(context_, channel_, kSchedulerPatience) != 0) return "it was interrupted";
    const std::optional<JobMessage> answer = ReceiveJobMessage(channel_);
    if (!answer) return "the scheduler did not answer the process of the run in time";
    if (answer->kind != JobMessage::Kind::kYes) {
      return "it was too late when this host got the lock";
    }
    if (hold.lock().valid_for().count() <= 0) return "the lock expired before the start";
    return std::nullopt;
  }

  CommandContext& context_;
  const RunCommand& run_;
  RunLog& log_;
  const int channel_;
};

}  // namespace

std::unique_ptr<Requester> Requester::Of(CommandContext& context, const RunCommand& run,
                                         RunLog& log) {
  if (run.is_scheduled()) return std::make_unique<SchedulerRequester>(context, run, log);
  if (run.order) return std::make_unique<OperatorRequester>(context, run);
  return std::make_unique<CommandLineRequester>(context, run);
}

}  // namespace holdfast::cli
