// Throttle: limits how many requests for queue entries are unanswered at a time. Each needs its own
// script call, so thousands at once could miss their deadlines, and be repeated for ever.
// Owns: each acquisition's ThrottleState, and the timer of a call while the call is deferred.
// Calls: no other part of the engine.
// Invariant: calls are deferred only while kMaxUnansweredRequests others count towards the limit.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_THROTTLE_H_
#define HOLDFAST_LOCK_CORE_ENGINE_THROTTLE_H_

#include <map>
#include <utility>

#include "lock/core/engine/records.h"
#include "lock/core/nodes/context.h"

namespace holdfast::core {

// Limits how many requests for queue entries are unanswered at a time.
class Throttle {
 public:
  // The limit on requests for queue entries that a quorum has yet to answer.
  static constexpr int kMaxUnansweredRequests = 512;

  explicit Throttle(Context& context) : context_(context) {}

  // Returns whether the call may send an attempt now. If not, its timer fires when it may. The
  // oldest call goes first, and a call near its deadline is never deferred.
  bool TryStartRequest(Acquisition& call, TimePoint now);
  // Stops counting the call towards the limit, and lets the oldest deferred call proceed if there
  // is room. Called when a quorum has answered the call's attempt, or when the call needs no answer
  // any more.
  void StopCounting(Acquisition& call);

 private:
  Context& context_;
  int unanswered_count_ = 0;  // The number of calls that count towards the limit.
  // The deferred calls, ordered by when they started.
  std::map<std::pair<TimePoint, AcquisitionNumber>, Acquisition*> deferred_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_THROTTLE_H_
