#include "lock/core/engine/report.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include "base/text.h"

namespace holdfast::core {

namespace {

LockEvent EventOf(const std::string& name, const Lease& lease) {
  return {.name = name,
          .fence = static_cast<std::uint64_t>(lease.fence),
          .waited = lease.times.waited,
          .held = lease.times.held};
}

// Adds `duration` to its bucket. A linear search is fastest for short durations, and those are the
// calls in which its cost matters most.
void RecordDuration(std::chrono::duration<double> duration, DurationHistogram& histogram) {
  const auto& bounds = DurationHistogram::kBounds;
  std::size_t bucket = 0;
  while (bucket < bounds.size() && duration.count() > bounds[bucket]) ++bucket;
  ++histogram.buckets[bucket];
  histogram.sum += duration;
}

// Returns the member of `stats` that counts failures of this kind.
std::uint64_t& FailureCounterOf(Failure::Kind kind, Stats& stats) {
  switch (kind) {
    case Failure::Kind::kCancelled:
      return stats.cancelled;
    case Failure::Kind::kHeld:
      return stats.refused_held;
    case Failure::Kind::kUndecided:
      return stats.refused_undecided;
    case Failure::Kind::kNoQuorum:
    case Failure::Kind::kRunRefused:
      return stats.refused_no_quorum;
    default:
      return stats.refused_other;
  }
}

}  // namespace

void EventReporter::OnAcquired(Lease& lease, const Acquisition& acquisition, TimePoint now) {
  if (!IsReported(lease)) {
    lease.times = {.held_since = now};
    return;
  }
  const nanoseconds took = now - acquisition.started_at;
  ++counters_.acquired;
  acquire_times_.Record(took);
  if (acquisition.waiting.position > 0) queue_wait_times_.Record(took);
  lease.times = {
      .stats = &labels_->Of(acquisition.names.front()), .held_since = now, .waited = took};
  RecordDuration(took, lease.times.stats->wait);
  const milliseconds max_hold = acquisition.options->max_hold;
  // A lock counts as near its max_hold after 80 % of it.
  if (max_hold.count() > 0) lease.times.near_max_hold_at = now + max_hold * 4 / 5;
  if (call_observer_ == nullptr) return;
  const std::string name = lease.keys.Text();
  call_observer_->OnAcquired(EventOf(name, lease), took, acquisition.attempts);
}

void EventReporter::CountIfNearMaxHold(Lease& lease, TimePoint now) {
  if (now <= lease.times.near_max_hold_at) return;
  lease.times.near_max_hold_at = kNever;
  ++lease.times.stats->near_max_hold;
}

void EventReporter::RecordHoldTime(Lease& lease, TimePoint end) {
  HoldTimes& times = lease.times;
  times.held = std::max(end, times.held_since) - times.held_since;
  CountIfNearMaxHold(lease, end);
  if (times.stats != nullptr) RecordDuration(times.held, times.stats->hold);
}

void EventReporter::OnAcquireFailed(const Acquisition& call, Failure::Kind kind,
                                    const absl::Status& status, TimePoint now) {
  if (!IsReported(call)) return;
  const nanoseconds waited = now - call.started_at;
  RecordDuration(waited, labels_->Of(call.names.front()).wait);
  ++FailureCounterOf(kind, counters_);
  if (kind == Failure::Kind::kAlreadyRun) ++counters_.already_run;
  if (call_observer_ != nullptr) {
    call_observer_->OnRefused({.name = Joined(call.names), .waited = waited}, status);
  }
}

void EventReporter::OnExtended(const Round& round, const absl::Status& status, TimePoint now) {
  if (!IsReported(round.lease())) return;
  if (status.ok()) {
    ++counters_.extended;
    if (round.is_automatic) ++counters_.auto_extended;
    extend_times_.Record(now - round.sent_at());
  } else {
    ++counters_.extend_failed;
  }
  if (call_observer_ == nullptr) return;
  const Lease& lease = round.lease();
  const std::string name = lease.keys.Text();
  if (status.ok()) {
    call_observer_->OnExtended(EventOf(name, lease), lease.valid_until() - now, round.is_automatic);
  } else {
    call_observer_->OnExtendFailed(EventOf(name, lease), status, round.is_automatic);
  }
}

void EventReporter::OnReleased(const Lease& lease, const absl::Status& status) {
  if (!IsReported(lease) || lease.is_break()) return;
  if (status.ok()) {
    ++counters_.released;
  } else {
    ++counters_.release_failed;
  }
  Observer* const observer = status.ok() ? call_observer_ : observer_;
  if (observer == nullptr) return;
  const std::string name = lease.keys.Text();
  observer->OnReleased(EventOf(name, lease), status);
}

void EventReporter::OnKeyLeftBehind(const Lease& lease, std::string_view node) {
  if (observer_ == nullptr) return;
  const std::string name = lease.keys.Text();
  observer_->OnKeyLeftBehind(EventOf(name, lease), node);
}

void EventReporter::OnKeptWithoutSpare(const Lease& lease, std::span<const std::string> lacking) {
  if (observer_ == nullptr) return;
  const std::string name = lease.keys.Text();
  observer_->OnKeptWithoutSpare(
      EventOf(name, lease),
      "kept with no node to spare, because it is missing on " + Joined(lacking) +
          ". It ends early if another server loses its data, so restart no server without "
          "persistence until it has ended");
}

void EventReporter::OnQueueUnavailable(std::string_view node, std::string_view why) {
  if (observer_ == nullptr || std::exchange(has_reported_polling_, true)) return;
  const std::string context = std::string(node) + ": ";
  if (why.starts_with(context)) why.remove_prefix(context.size());
  observer_->OnQueueUnavailable(node, why);
}

void EventReporter::OnRepairsAbandoned(const Lease& lease, std::string_view node) {
  if (observer_ == nullptr || !IsReported(lease)) return;
  const std::string name = lease.keys.Text();
  observer_->OnRepairEnded(EventOf(name, lease), "its key was deleted or evicted on " +
                                                     std::string(node) +
                                                     ", so the lock is no longer repaired, and one "
                                                     "more server failure may lose it; release it "
                                                     "before you restart a server");
}

void EventReporter::OnLost(const Lease& lease, std::string_view why) {
  if (!IsReported(lease)) return;
  ++counters_.lost;
  if (observer_ == nullptr) return;
  const std::string name = lease.keys.Text();
  observer_->OnLost(EventOf(name, lease), why);
}

namespace {

// The members of Stats that are added up over all engines.
constexpr std::uint64_t Stats::* kCounters[] = {
    &Stats::attempts,
    &Stats::acquired,
    &Stats::refused_held,
    &Stats::refused_undecided,
    &Stats::refused_no_quorum,
    &Stats::refused_other,
    &Stats::cancelled,
    &Stats::final_in_one_round_trip,
    &Stats::finalised,
    &Stats::finalise_failed,
    &Stats::extended,
    &Stats::extend_failed,
    &Stats::auto_extended,
    &Stats::lost,
    &Stats::released,
    &Stats::release_failed,
    &Stats::node_ups,
    &Stats::node_downs,
    &Stats::node_quarantines,
    &Stats::held,
    &Stats::waiting,
    &Stats::queued,
    &Stats::repaired,
    &Stats::repair_refused,
    &Stats::held_without_spare,
    &Stats::already_run,
};
// The members for which the largest value of any engine counts.
constexpr std::uint64_t Stats::* kMaxima[] = {&Stats::queue_position, &Stats::queue_length};
// The members that are taken from the engine with the fewest voting nodes.
constexpr std::uint64_t Stats::* kNodeCountMembers[] = {&Stats::nodes, &Stats::nodes_voting,
                                                        &Stats::quorum};
static_assert(sizeof(Stats) ==
                  (std::size(kCounters) + std::size(kMaxima) + std::size(kNodeCountMembers)) *
                          sizeof(std::uint64_t) +
                      4 * sizeof(LatencySummary) + sizeof(std::vector<NodeStats>) +
                      sizeof(std::vector<LabelStats>),
              "all counters are in the list");

}  // namespace

void StatsSum::Add(const Stats& counters, const Histogram& acquire, const Histogram& extend,
                   const Histogram& release, const Histogram& queue_wait) {
  for (const auto counter : kCounters) counters_.*counter += counters.*counter;
  for (const auto gauge : kMaxima) counters_.*gauge = std::max(counters_.*gauge, counters.*gauge);
  if (counters_.nodes == 0 || counters.nodes_voting < counters_.nodes_voting) {
    for (const auto gauge : kNodeCountMembers) counters_.*gauge = counters.*gauge;
  }
  std::ranges::copy(counters.per_node, std::back_inserter(counters_.per_node));
  counters_.per_label = counters.per_label;
  acquire_times_.Add(acquire);
  extend_times_.Add(extend);
  release_times_.Add(release);
  queue_wait_times_.Add(queue_wait);
}

Stats StatsSum::Total() const {
  Stats total = counters_;
  total.acquire = acquire_times_.Summary();
  total.extend = extend_times_.Summary();
  total.release = release_times_.Summary();
  total.queue_wait = queue_wait_times_.Summary();
  return total;
}

}  // namespace holdfast::core
