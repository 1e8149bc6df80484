#include "jobs/core/refused_run.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "base/time.h"
#include "lock/core/failure.h"
#include "lock/core/run_outcome.h"

namespace holdfast::core {
namespace {

constexpr char kDeadRunPayloadUrl[] = "holdfast/dead-run";

// Returns the latest start of the run whose scheduled time is closest to `time`, or null if there
// is no run.
const StartedRun* ClosestRun(const std::vector<StartedRun>& runs, JobTime time) {
  const auto distance = [time](const StartedRun& started) {
    return std::chrono::abs(started.scheduled_time() - time);
  };
  const auto closest = std::ranges::min_element(runs.rbegin(), runs.rend(), {}, distance);
  return closest == runs.rend() ? nullptr : &*closest;
}

// Whether the job would have started if the nodes had not refused the run.
bool WasDue(const RefusedRun& refused, const JobState& state) {
  const JobTime now = refused.refused_at;
  const bool is_timely =
      now - kMaxScheduledTimeAge < refused.time && refused.time <= now + kJobClockSlack;
  return is_timely && !state.pause().paused;
}

// The nodes' refusal describes the job's latest run, which may be for a later time.
void DescribeSameRun(const JobRecord::Run& run, bool may_be_running, Failure& failure) {
  failure.holder = run.owner;
  failure.summary = "already run by " + Visible(run.owner);
  if (!run.ended && may_be_running) return;
  if (!run.ended) {
    failure.outcome = kOutcomeUnknown;
    failure.summary += ", with an unknown result: that process has died, or has lost its lock";
  } else if (IsSuccess(run.outcome)) {
    failure.outcome = kOutcomeOk;
  } else {
    failure.outcome = run.outcome;
    absl::StrAppend(&failure.summary, ", where it failed at ", FormatUtc(*run.ended),
                    " with: ", Printable(run.outcome));
  }
}

// The caller must not take the run for done, because its holder may be dead (J26).
void DescribeUnfinishedRun(const JobRecord::Run& run, Failure& failure) {
  failure.kind = Failure::Kind::kHeld;
  failure.holder = run.owner;
  failure.outcome = kOutcomeUnfinished;
  failure.summary =
      absl::StrCat("this run has not finished: ", Visible(run.owner), " started it at ",
                   FormatUtc(run.began), ", and may still hold the lock");
  failure.votes.clear();
}

void DescribeLaterRun(const JobRecord::Run& later, bool is_certain, Failure& failure) {
  const std::string later_run =
      absl::StrCat("the later run of ", FormatUtc(later.planned), " by ", Visible(later.owner));
  failure.holder = later.owner;
  failure.votes.clear();  // They show the result of another run.
  failure.outcome = is_certain ? kOutcomeOvertaken : kOutcomeUnknown;
  failure.summary =
      is_certain
          ? absl::StrCat("this run has not taken place, and never will: ", later_run,
                         " has overtaken it")
          : absl::StrCat("it is unknown whether this run has taken place, because the job's ",
                         "records do not reach back to it. It cannot start after ", later_run);
}

}  // namespace

bool IsRefusal(const absl::Status& result) {
  if (IsRunRefused(result) || IsHeldByOther(result) || IsAlreadyRun(result)) return true;
  if (!IsNoQuorum(result)) return false;
  const std::vector<NodeVote> votes = GetFailure(result).value_or(Failure()).votes;
  return std::ranges::contains(votes, Vote::kQuarantined, &NodeVote::vote);
}

absl::Status ExplainedRefusal::AsStatus(const std::string& job) const {
  absl::Status status = MakeFailure(job, failure);
  if (is_run_dead) status.SetPayload(kDeadRunPayloadUrl, absl::Cord());
  return status;
}

bool ShowsDeadRun(const absl::Status& refusal) {
  return refusal.GetPayload(kDeadRunPayloadUrl).has_value();
}

ExplainedRefusal ExplainRefusal(const Firing& run, Failure refusal, const JobNodes& nodes,
                                const JobState& state) {
  if (!nodes.has_quorum()) return {std::move(refusal)};
  RefusedRun trace = {.time = run.instant, .window = run.apart, .refused_at = nodes.QuorumClock()};
  const bool is_taken = refusal.kind == Failure::Kind::kAlreadyRun;
  if (!is_taken && refusal.kind != Failure::Kind::kHeld) {
    const bool is_open = WasDue(trace, state) && state.LatestDecidedTime() < trace.time;
    return {std::move(refusal), is_open ? std::optional(trace) : std::nullopt};
  }

  std::vector<StartedRun> runs = nodes.KnownRuns(state);
  const StartedRun* const closest = ClosestRun(runs, trace.time);
  const bool has_started = closest != nullptr && trace.Covers(closest->scheduled_time());
  // A pause is routine, unless it has ended the recovery of this very run (J26).
  const bool needs_recovery = has_started && run.recoveries > 0 && closest->is_open();
  if (refusal.paused && !needs_recovery) return {std::move(refusal)};
  if (has_started) {
    const bool needs_no_lock = run.overlap == Overlap::kAllow || closest->run.overlaps;
    const bool may_be_running = needs_no_lock || nodes.MayBeInProgress(*closest);
    const bool seems_dead = !closest->run.ended && !may_be_running;
    const bool is_over = closest->run.ended || seems_dead;
    const bool awaits_result = needs_recovery && run.waits_for_result;
    if (awaits_result && !(is_taken && is_over)) {
      DescribeUnfinishedRun(closest->run, refusal);
      return {std::move(refusal)};
    }
    if (is_taken) DescribeSameRun(closest->run, may_be_running, refusal);
    return {.failure = std::move(refusal), .is_run_dead = is_taken && seems_dead};
  }
  const bool has_certainly_not_run = nodes.RemembersRunsFrom(trace.time - trace.window);
  if (!is_taken) {
    trace.reason = has_certainly_not_run ? GapReason::kOverlap : GapReason::kForgotten;
    return {std::move(refusal), WasDue(trace, state) ? std::optional(trace) : std::nullopt};
  }

  std::erase_if(runs,
                [&](const StartedRun& started) { return started.scheduled_time() < trace.time; });
  // Without a later run, a cutoff has blocked the time, and the refusal gives its reason.
  if (runs.empty()) return {std::move(refusal)};
  DescribeLaterRun(ClosestRun(runs, trace.time)->AsPublicRun(), has_certainly_not_run, refusal);
  trace.reason = has_certainly_not_run ? GapReason::kOvertaken : GapReason::kForgotten;
  // A late duplicate of a run that the history has trimmed must not look like a new problem.
  const bool may_be_trimmed = !has_certainly_not_run && runs.size() >= JobState::kMostRunsOrGaps;
  const bool leaves_trace =
      WasDue(trace, state) && !may_be_trimmed && !nodes.WasInactiveAt(trace.time);
  return {std::move(refusal), leaves_trace ? std::optional(trace) : std::nullopt};
}

}  // namespace holdfast::core
