// Retries: decides whether and when an Acquire call makes another attempt after a failed one, and
// remembers the failure for the call's error (docs/internals/locks.md, rules 5 and 13).
// Owns: each call's RetryProgress, and the votes of its latest failed attempt.
// Calls: WaitQueue, Permits, NodeTable.
// Invariant: a call's deadline moves only to outlast a quarantine, and only for a job.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_RETRIES_H_
#define HOLDFAST_LOCK_CORE_ENGINE_RETRIES_H_

#include "lock/core/engine/wait_queue.h"
#include "lock/core/failure.h"

namespace holdfast::core {

// Whether an attempt failed because too few nodes answered. If the attempt was cut short, such a
// failure says nothing about the lock or the nodes.
inline bool LacksAnswers(Failure::Kind kind) {
  return kind == Failure::Kind::kNoQuorum || kind == Failure::Kind::kUndecided;
}

// Plans what follows a failed attempt.
class Retries {
 public:
  Retries(Context& context, NodeTable& nodes, Permits& permits, WaitQueue& queue)
      : context_(context), nodes_(nodes), permits_(permits), queue_(queue) {}

  // Stores the failure and the votes of an attempt in `call`. If the call gives up, its error is
  // built from them.
  static void SaveFailure(Acquisition& call, Round& round, const NextAction& failure);
  // Returns why the call's latest attempt has failed. `has_forgotten_runs`: it failed because nodes
  // may have lost the job's run records.
  Failure LastFailureOf(const Acquisition& call, bool has_forgotten_runs = false) const;

  // Allows the call an extra attempt if its current attempt failed because a connection broke, and
  // returns whether it did. Each node can cause one extra attempt, because idle connections are
  // found broken one after another (rule 13).
  bool AllowExtraAttempt(Acquisition& call, const NextAction& failure, TimePoint now) const;
  // If the call wants a job's lock, postpones its deadline by the nodes' remaining quarantine: the
  // time after a data loss in which they must not vote. The call itself may have revealed the loss,
  // and a quarantine outlasts the wait of most calls (J13).
  void ExtendWaitForQuarantine(Acquisition& call, TimePoint now) const;
  void ExtendWaitForRestartOrFailover(Acquisition& call, TimePoint now) const;
  // Sets the timer for the call's next attempt. Returns false if there must be no further attempt.
  // `has_only_tried`: the call can queue, but its only attempt has not asked for that.
  bool ScheduleRetry(Acquisition& call, bool has_only_tried, TimePoint now);

 private:
  // Whether further attempts must fail too, until somebody changes a setting.
  bool IsRetryHopeless(const Acquisition& call, TimePoint now) const;

  Context& context_;
  NodeTable& nodes_;
  Permits& permits_;
  WaitQueue& queue_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_RETRIES_H_
