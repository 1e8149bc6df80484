// Reports what happens to locks: to the application's Observer, and in the client's statistics.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_REPORT_H_
#define HOLDFAST_LOCK_CORE_ENGINE_REPORT_H_

#include <memory>
#include <span>
#include <string>

#include "absl/status/status.h"
#include "base/text.h"
#include "base/time.h"
#include "holdfast/errors.h"
#include "holdfast/observer.h"
#include "holdfast/stats.h"
#include "lock/core/engine/records.h"
#include "lock/core/nodes/context.h"
#include "metrics/histogram.h"
#include "metrics/label_table.h"

namespace holdfast::core {

// Adds up the statistics of a client's engines.
class StatsSum {
 public:
  // Adds one engine. The latencies come from the histograms, not from `counters`. All engines share
  // one table of labels, so `per_label` is replaced instead of added.
  void Add(const Stats& counters, const Histogram& acquire, const Histogram& extend,
           const Histogram& release, const Histogram& queue_wait);

  Stats Total() const;

 private:
  Stats counters_;
  Histogram acquire_times_;
  Histogram extend_times_;
  Histogram release_times_;
  Histogram queue_wait_times_;
};

// Whether events and statistics include this lock, or this call.
inline bool IsReported(const Lease& lease) { return !lease.takeover.is_takeover_lock; }
inline bool IsReported(const Acquisition& call) { return call.purpose == LockPurpose::kCaller; }

// Counts the events of one engine, and passes them to the observer. Without an observer, it builds
// no strings.
class EventReporter {
 public:
  explicit EventReporter(Context& context)
      : observer_(context.options.observer),
        call_observer_(context.options.call_observer()),
        counters_(context.counters),
        labels_(context.options.labels ? context.options.labels : std::make_shared<LabelTable>()) {}

  bool reports_attempts() const { return call_observer_ != nullptr; }

  void OnAcquired(Lease& lease, const Acquisition& acquisition, TimePoint now);
  // Starts the hold time of a lock that was taken over by its release token.
  static void OnAttached(Lease& lease, TimePoint now) { lease.times = {.held_since = now}; }
  // Counts a lock, once, if it has been held for most of its max_hold. This needs no timer, because
  // it is called whenever statistics are read.
  static void CountIfNearMaxHold(Lease& lease, TimePoint now);
  // Records how long the lock was held. Must be called before OnReleased() or OnLost().
  static void RecordHoldTime(Lease& lease, TimePoint end);
  // Reports that an Acquire call has failed for good.
  void OnAcquireFailed(const Acquisition& call, Failure::Kind kind, const absl::Status& status,
                       TimePoint now);
  void OnAttemptFailed(const Acquisition& call, const absl::Status& status) {
    if (call_observer_ == nullptr || !IsReported(call)) return;
    call_observer_->OnAttemptFailed({.name = Joined(call.names)}, status);
  }
  void OnExtended(const Round& round, const absl::Status& status, TimePoint now);
  void OnReleased(const Lease& lease, const absl::Status& status);
  // Reports that `node` has not confirmed the release of a kept lock.
  void OnKeyLeftBehind(const Lease& lease, std::string_view node);
  // Reports that the loss of one more server would end a kept lock, which `lacking` do not keep.
  void OnKeptWithoutSpare(const Lease& lease, std::span<const std::string> lacking);
  // Reports, only once, that waiters poll, and one of the nodes that cause that.
  void OnQueueUnavailable(std::string_view node, std::string_view why);
  void RecordReleaseTime(nanoseconds took) { release_times_.Record(took); }
  // Reports that the lock's missing keys will not be restored any more, because somebody has
  // deleted its key on `node`.
  void OnRepairsAbandoned(const Lease& lease, std::string_view node);
  void OnLost(const Lease& lease, std::string_view why);

  // Adds `counters`, and this engine's latencies and statistics per label, to `sum`.
  void AddTo(StatsSum& sum, Stats counters) const {
    counters.per_label = labels_->Snapshot();
    sum.Add(counters, acquire_times_, extend_times_, release_times_, queue_wait_times_);
  }

 private:
  Observer* const observer_;
  Observer* const call_observer_;  // See EngineOptions::call_observer().
  Stats& counters_;
  // The statistics for each label, a name under which callers group their locks.
  const std::shared_ptr<LabelTable> labels_;
  Histogram acquire_times_;
  Histogram extend_times_;
  Histogram release_times_;
  Histogram queue_wait_times_;
  bool has_reported_polling_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_REPORT_H_
