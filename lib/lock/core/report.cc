#include "lock/core/report.h"

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "base/text.h"

namespace holdfast::core {

namespace {

LockEvent EventOf(const std::string& name, const LeaseSlot& lease) {
  return {.name = name, .fence = static_cast<std::uint64_t>(lease.fences.front())};
}

std::uint64_t& CounterOf(Failure::Kind kind, Stats& stats) {
  switch (kind) {
    case Failure::Kind::kCancelled:
      return stats.cancelled;
    case Failure::Kind::kHeld:
      return stats.refused_held;
    case Failure::Kind::kUndecided:
      return stats.refused_undecided;
    case Failure::Kind::kNoQuorum:
      return stats.refused_no_quorum;
    default:
      return stats.refused_other;
  }
}

}  // namespace

void Report::Acquired(const LeaseSlot& lease, const Acquisition& acquisition, TimePoint now) {
  const nanoseconds took = now - acquisition.started;
  ++counters_.acquired;
  acquire_times_.Record(took);
  if (acquisition.position > 0) queue_times_.Record(took);
  if (observer_ == nullptr) return;
  const std::string name = lease.keys.Text();
  observer_->OnAcquired(EventOf(name, lease), took, acquisition.attempts);
}

void Report::Refused(std::span<const std::string> names, Failure::Kind kind,
                     const absl::Status& status) {
  ++CounterOf(kind, counters_);
  if (observer_ != nullptr) observer_->OnRefused({.name = Joined(names)}, status);
}

void Report::Extended(const LeaseSlot& lease, bool automatic, nanoseconds took, TimePoint now) {
  ++counters_.extended;
  counters_.auto_extended += automatic ? 1 : 0;
  extend_times_.Record(took);
  if (observer_ == nullptr) return;
  const std::string name = lease.keys.Text();
  observer_->OnExtended(EventOf(name, lease), lease.valid_until - now, automatic);
}

void Report::ExtendFailed(const LeaseSlot& lease, bool automatic, const absl::Status& status) {
  ++counters_.extend_failed;
  if (observer_ == nullptr) return;
  const std::string name = lease.keys.Text();
  observer_->OnExtendFailed(EventOf(name, lease), status, automatic);
}

void Report::Released(const LeaseSlot& lease, const absl::Status& status) {
  ++(status.ok() ? counters_.released : counters_.release_failed);
  if (observer_ == nullptr) return;
  const std::string name = lease.keys.Text();
  observer_->OnReleased(EventOf(name, lease), status);
}

void Report::Lost(const LeaseSlot& lease, const char* why) {
  ++counters_.lost;
  if (observer_ == nullptr) return;
  const std::string name = lease.keys.Text();
  observer_->OnLost(EventOf(name, lease), why);
}

void Report::AddTo(StatsSum& sum, const Pool<Acquisition, AcquisitionNo>& acquisitions) const {
  Stats stats = counters_;
  stats.waiting = acquisitions.in_use();
  acquisitions.ForEach([&stats](AcquisitionNo, const Acquisition& call) {
    if (!call.in_line || call.position == 0) return;
    ++stats.queued;
    stats.queue_position = std::max<std::uint64_t>(stats.queue_position, call.position);
    stats.queue_length = std::max<std::uint64_t>(stats.queue_length, call.queue_length);
  });
  sum.Add(stats, acquire_times_, extend_times_, release_times_, queue_times_);
}

namespace {

constexpr std::uint64_t Stats::*kCounters[] = {
    &Stats::attempts,          &Stats::acquired,
    &Stats::refused_held,      &Stats::refused_undecided,
    &Stats::refused_no_quorum, &Stats::refused_other,
    &Stats::cancelled,         &Stats::final_in_one_round_trip,
    &Stats::finalised,         &Stats::finalise_failed,
    &Stats::extended,          &Stats::extend_failed,
    &Stats::auto_extended,     &Stats::lost,
    &Stats::released,          &Stats::release_failed,
    &Stats::node_ups,          &Stats::node_downs,
    &Stats::node_quarantines,  &Stats::held,
    &Stats::waiting,           &Stats::queued,
};
constexpr std::uint64_t Stats::*kMaxima[] = {&Stats::queue_position, &Stats::queue_length};
static_assert(sizeof(Stats) == (std::size(kCounters) + std::size(kMaxima)) * sizeof(std::uint64_t) +
                                   4 * sizeof(LatencySummary),
              "all counters are in the list");

}  // namespace

void StatsSum::Add(const Stats& counters, const Histogram& acquire, const Histogram& extend,
                   const Histogram& release, const Histogram& queue_wait) {
  for (const auto counter : kCounters) counters_.*counter += counters.*counter;
  for (const auto gauge : kMaxima) counters_.*gauge = std::max(counters_.*gauge, counters.*gauge);
  acquire_.Add(acquire);
  extend_.Add(extend);
  release_.Add(release);
  queue_wait_.Add(queue_wait);
}

Stats StatsSum::Total() const {
  Stats total = counters_;
  total.acquire = acquire_.Summary();
  total.extend = extend_.Summary();
  total.release = release_.Summary();
  total.queue_wait = queue_wait_.Summary();
  return total;
}

}  // namespace holdfast::core
