// KeptLocks: the last stage of an Acquire call with `keep_for` (docs/internals/kept.md, K1, K7 and
// K8). Nobody repairs a kept lock once its caller is gone, so the call repeats the extension that
// keeps the lock until all voters have confirmed it. Each extension makes Repairs put the keys on
// the nodes that lack them.
// Owns: each call's KeepingProgress, and each lease's `kept_until`.
// Calls: Leases, Rounds, NodeTable.
// Invariant: a call succeeds only if a quorum has confirmed the kept time.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_KEPT_LOCKS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_KEPT_LOCKS_H_

#include "lock/core/engine/leases.h"
#include "lock/core/engine/rounds.h"

namespace holdfast::core {

// Makes all nodes that can be reached keep a newly granted lock.
class KeptLocks {
 public:
  KeptLocks(Context& context, EventReporter& report, const NodeTable& nodes, Rounds& rounds)
      : context_(context), event_reporter_(report), nodes_(nodes), rounds_(rounds) {}

  // Returns the first extension that keeps the call's granted lock. The stage ends by `deadline`.
  Round& NewFirstRound(Acquisition& call, TimePoint deadline, TimePoint now);
  // Returns the extension that follows the call's present one.
  Round& NewFurtherRound(Acquisition& call, TimePoint now);
  // Returns what the call must do next, given the answers to its latest extension.
  NextAction Decide(Acquisition& call, TimePoint now);
  // Starts the kept time, and warns the observer if the lock has no node to spare.
  void OnAcquired(const Acquisition& call, Lease& lease, TimePoint now);

  // Notes that the call's attempt is about to be undone, although nodes may keep its lock.
  static void OnAttemptUndone(Acquisition& call);
  // Whether the call's failed attempts may have left keys on so many nodes that they block others.
  bool MayStayTaken(const Acquisition& call) const;

 private:
  Round& NewRound(Acquisition& call, TimePoint deadline, TimePoint now);
  // Returns the nodes that do not keep the lock yet, but can be expected to.
  NodeSet AwaitedNodes(const Acquisition& call) const;

  Context& context_;
  EventReporter& event_reporter_;
  const NodeTable& nodes_;
  Rounds& rounds_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_KEPT_LOCKS_H_
