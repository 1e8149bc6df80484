#include "jobs/core/job_recovery.h"

#include <algorithm>
#include <vector>

namespace holdfast::core {

std::optional<InterruptedRun> FindInterruptedRun(const JobSpec& spec, const JobState& state,
                                                 const JobNodes& nodes, JobTime pending_time) {
  if (spec.recoveries == 0) return std::nullopt;
  const auto is_free = [](const JobNode& node) { return node.is_open && !node.is_locked; };
  if (!nodes.QuorumAgrees(is_free)) return std::nullopt;
  const std::vector<StartedRun> runs = nodes.KnownRuns(state);
  if (runs.empty() || !runs.back().is_open()) return std::nullopt;
  const JobRecord::Run run = runs.back().AsPublicRun();
  if (run.trigger != Trigger::kSchedule || run.planned > pending_time) return std::nullopt;

  const int accepting = nodes.Count([&](const JobNode& node) {
    return node.is_open && node.LatestForgottenTime(spec.lost_votes_policy) < run.planned &&
           node.run_entries.AcceptsRecovery(run.planned, spec.recoveries);
  });
  if (accepting < nodes.quorum()) return std::nullopt;
  return InterruptedRun{.last_start = runs.back(),
                        .is_refused_by_some_node = accepting < nodes.Count(&JobNode::is_open)};
}

std::optional<milliseconds> TimeUntilDeathShows(const JobSpec& spec, const JobNodes& nodes) {
  constexpr milliseconds kMargin{50};
  milliseconds longest{0};
  for (const JobNode& node : nodes.all()) {
    if (node.is_locked) longest = std::max(longest, node.lock_time_left);
  }
  if (spec.recoveries == 0 || longest.count() == 0) return std::nullopt;
  return longest + kMargin;
}

}  // namespace holdfast::core
