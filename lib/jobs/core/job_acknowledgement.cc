#include "jobs/core/job_acknowledgement.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// A failed, missed or unknown run.
struct BadOutcome {
  JobTime time{};
  JobTime run_time{};  // See AcknowledgementOf().
};

// Leaves out a run in progress, and all times after it, which an acknowledgement must not cover.
std::vector<BadOutcome> BadOutcomesSoFar(const JobNodes& nodes, const JobState& state) {
  std::vector<BadOutcome> outcomes;
  JobTime open_from = nodes.QuorumClock() + kJobClockSlack;
  for (const StartedRun& started : nodes.KnownRuns(state)) {
    const JobRecord::Run& run = started.run;
    if (state.WasRecovered(run.planned)) continue;
    const JobTime time = started.scheduled_time();
    if (started.failed_at() != JobTime()) outcomes.push_back({time, started.failed_at()});
    if (run.ended || run.overlaps) continue;
    outcomes.push_back({time, run.began});
    if (nodes.MayBeInProgress(started)) open_from = std::min(open_from, time);
  }
  for (const JobGap& gap : state.gaps()) {
    if (gap.AsPublicGap().kind != JobRecord::Gap::Kind::kSkipped) outcomes.push_back({gap.last});
  }
  for (const RefusedRun& refused : state.refused_runs()) {
    if (refused.reason == GapReason::kOverlap) continue;
    outcomes.push_back({refused.time, refused.refused_at});
  }
  // The metrics still show the latest outcomes that were trimmed from the history.
  if (const JobTime ended = state.last_trimmed_failure_at(); ended != JobTime()) {
    outcomes.push_back({.run_time = ended});
  }
  if (const JobTime time = state.latest_trimmed_unknown_run(); time != JobTime()) {
    outcomes.push_back({time});
  }
  std::erase_if(outcomes, [&](const BadOutcome& outcome) { return outcome.time >= open_from; });
  return outcomes;
}

}  // namespace

std::optional<JobRecord::Acknowledgement> AcknowledgementOf(
    const std::vector<JobRecord::Acknowledgement>& acknowledgements, JobTime time,
    JobTime run_time) {
  const auto covers = [&](const JobRecord::Acknowledgement& each) {
    return time <= each.up_to && run_time <= each.at;
  };
  const auto oldest = std::find_if(acknowledgements.rbegin(), acknowledgements.rend(), covers);
  if (oldest == acknowledgements.rend()) return std::nullopt;
  return *oldest;
}

std::optional<JobRecord::Acknowledgement> AcknowledgeOutcomes(const JobNodes& nodes,
                                                              const JobState& state,
                                                              const std::string& by) {
  JobRecord::Acknowledgement acknowledgement = {.at = nodes.QuorumClock(), .by = by};
  bool is_needed = false;
  for (const BadOutcome& outcome : BadOutcomesSoFar(nodes, state)) {
    if (!AcknowledgementOf(state.acknowledgements(), outcome.time, outcome.run_time)) {
      is_needed = true;
    }
    acknowledgement.up_to = std::max(acknowledgement.up_to, outcome.time);
    // A host whose clock is ahead has dated its run in the future.
    acknowledgement.at = std::max(acknowledgement.at, outcome.run_time);
  }
  if (!is_needed) return std::nullopt;
  return acknowledgement;
}

}  // namespace holdfast::core
