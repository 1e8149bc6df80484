#include "jobs/core/job_recovery.h"

#include <algorithm>
#include <vector>

namespace holdfast::core {
namespace {

bool IsLockFree(const JobNodes& nodes) {
  return nodes.QuorumAgrees([](const JobNode& node) { return node.is_open && !node.is_locked; });
}

int CountNodesAcceptingRecovery(const JobSpec& spec, const JobNodes& nodes, JobTime time) {
  return nodes.Count([&](const JobNode& node) {
    return node.is_open && node.LatestForgottenTime(spec.lost_votes_policy) < time &&
           node.run_entries.AcceptsRecovery(time, spec.recoveries);
  });
}

}  // namespace

std::optional<InterruptedRun> FindInterruptedRun(const JobSpec& spec, const JobState& state,
                                                 const JobNodes& nodes, JobTime pending_time) {
  if (spec.recoveries == 0) return std::nullopt;
  if (!IsLockFree(nodes)) return std::nullopt;
  const std::vector<StartedRun> runs = nodes.KnownRuns(state);
  if (runs.empty() || !runs.back().is_open()) return std::nullopt;
  const JobRecord::Run run = runs.back().AsPublicRun();
  if (run.trigger != Trigger::kSchedule || run.planned > pending_time) return std::nullopt;

  const int accepting = CountNodesAcceptingRecovery(spec, nodes, run.planned);
  if (accepting < nodes.quorum()) return std::nullopt;
  return InterruptedRun{.last_start = runs.back(),
                        .is_refused_by_some_node = accepting < nodes.Count(&JobNode::is_open)};
}

std::optional<JobVerdict> DecideUnreportedRun(const JobSpec& spec, const JobNodes& nodes,
                                              JobTime time) {
  const bool must_finish = spec.overlap == Overlap::kQueue && spec.missed == Missed::kAll;
  if (spec.recoveries == 0 || !must_finish) return std::nullopt;
  const auto has_open_record = [time](const JobNode& node) {
    return std::ranges::any_of(node.run_entries.lines(), [time](const RunEntry& line) {
      const StartedRun started = line.AsRun();
      return line.is_run_record() && started.is_open() && started.scheduled_time() == time;
    });
  };
  if (nodes.Count(has_open_record) == 0) return std::nullopt;
  const int accepting = CountNodesAcceptingRecovery(spec, nodes, time);
  if (accepting < nodes.quorum()) return std::nullopt;
  return JobVerdict{
      .kind = IsLockFree(nodes) ? JobVerdict::Kind::kAttempt : JobVerdict::Kind::kWait,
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
