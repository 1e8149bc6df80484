#include "jobs/core/job_recovery.h"

#include <algorithm>
#include <vector>

namespace holdfast::core {
namespace {

bool IsLockFree(const JobNodes& nodes) {
  return nodes.QuorumAgrees([](const JobNode& node) { return node.is_open && !node.is_locked; });
}

bool WouldAcceptRecovery(const JobSpec& spec, const JobNode& node, JobTime time) {
  return node.LatestForgottenTime(spec.lost_votes_policy) < time &&
         node.run_entries.AcceptsRecovery(time, spec.recoveries);
}

int CountNodesAcceptingRecovery(const JobSpec& spec, const JobNodes& nodes, JobTime time) {
  return nodes.Count(
      [&](const JobNode& node) { return node.is_open && WouldAcceptRecovery(spec, node, time); });
}

const char* WhyAbandoned(const JobSpec& spec, const JobState& state, const JobNodes& nodes,
                         const StartedRun& last_start) {
  const JobTime time = last_start.scheduled_time();
  if (last_start.recovery() >= spec.recoveries) return "it has used all its recoveries";
  if (state.pause().paused || state.pause().at >= time) return "the job was paused";
  if (spec.lost_votes_policy == Unknown::kSkip && time <= nodes.LatestTimeWithLostVotes()) {
    return "the servers may have lost its record in a restart or failover (`unknown: run` accepts "
           "that)";
  }
  return "a later run has started or was given up, or the schedule has changed";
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

std::optional<AbandonedRun> FindAbandonedRun(const JobSpec& spec, const JobState& state,
                                             const JobNodes& nodes) {
  if (spec.recoveries == 0) return std::nullopt;
  std::vector<StartedRun> runs = nodes.KnownRuns(state);
  if (runs.empty()) return std::nullopt;
  const auto is_interrupted = [&nodes](const StartedRun& start) {
    return start.is_open() && (start.run.ended || !nodes.MayBeInProgress(start));
  };
  if (!is_interrupted(runs.back())) {
    const JobTime latest_time = runs.back().scheduled_time();
    std::erase_if(runs, [&](const StartedRun& start) { return start.run.planned >= latest_time; });
  }
  if (runs.empty() || !is_interrupted(runs.back())) return std::nullopt;

  const int refusing = nodes.Count([&](const JobNode& node) {
    return !WouldAcceptRecovery(spec, node, runs.back().scheduled_time());
  });
  if (std::ssize(nodes.all()) - refusing >= nodes.quorum()) return std::nullopt;
  return AbandonedRun{runs.back(), WhyAbandoned(spec, state, nodes, runs.back())};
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
