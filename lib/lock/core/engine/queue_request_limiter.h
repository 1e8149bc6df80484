// QueueRequestLimiter: limits how many requests for queue entries are unanswered at a time. Each
// needs its own script call, so thousands at once could miss their deadlines again and again.
// Owns: each acquisition's QueueRequestState, and the timer of a call while the call is deferred.
// Calls: no other part of the engine.
// Invariant: calls are deferred only while kMaxUnansweredRequests others count towards the limit.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_QUEUE_REQUEST_LIMITER_H_
#define HOLDFAST_LOCK_CORE_ENGINE_QUEUE_REQUEST_LIMITER_H_

#include <cstdint>
#include <map>

#include "lock/core/engine/records.h"
#include "lock/core/nodes/context.h"

namespace holdfast::core {

// Limits how many requests for queue entries are unanswered at a time.
class QueueRequestLimiter {
 public:
  // The limit on requests for queue entries that a quorum has yet to answer.
  static constexpr int kMaxUnansweredRequests = 512;

  explicit QueueRequestLimiter(Context& context) : context_(context) {}

  // Returns whether the call may send an attempt now. If not, its timer fires when it may. Calls
  // proceed in the order in which they were deferred. A call near its deadline is never deferred.
  bool TryStartRequest(Acquisition& call, TimePoint now);
  // Stops counting the call towards the limit, and lets the first deferred call proceed if there
  // is room. Called when a quorum has answered the call's attempt, or when the call needs no answer
  // any more.
  void StopCounting(Acquisition& call);

 private:
  Context& context_;
  int unanswered_count_ = 0;  // The number of calls that count towards the limit.
  // The deferred calls, by deferral_number. If they were ordered by age, the polls of the older
  // calls could keep slow nodes busy for ever, and the newer calls would never join their queues.
  std::map<std::uint64_t, Acquisition*> deferred_;
  std::uint64_t deferral_count_ = 0;  // How often a call has been deferred.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_QUEUE_REQUEST_LIMITER_H_
