// Extensions: extends held locks, at a caller's request or automatically (docs/internals/locks.md,
// rules 6 and 9).
// Owns: each lease's ExtensionState, and the timers of automatic extension.
// Calls: Leases, Rounds, NodeTable.
// Invariants:
//   - It decides and cancels only rounds of the kind kExtend.
//   - A failed extension releases nothing, so the lease lasts as long as it did before.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_EXTENSIONS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_EXTENSIONS_H_

#include "lock/core/engine/leases.h"
#include "lock/core/engine/rounds.h"

namespace holdfast::core {

// Extends held locks, at a caller's request or automatically.
class Extensions {
 public:
  Extensions(Context& context, EventReporter& report, NodeTable& nodes, Rounds& rounds,
             Leases& leases)
      : context_(context),
        event_reporter_(report),
        nodes_(nodes),
        rounds_(rounds),
        leases_(leases) {}

  // Extends the lock to at least `ttl` from now, at a caller's request.
  void Extend(LeaseId id, milliseconds ttl, StatusDone done, TimePoint now);
  // Starts to extend a newly acquired lock automatically, for at most `max_hold` unless that is 0.
  void StartAutoExtend(Lease& lease, milliseconds max_hold, TimePoint now);
  // See Engine::LimitHold().
  void LimitHold(LeaseId id, milliseconds max_hold);
  // If the held lock is extended automatically, brings its next extension forward to `when`. That
  // early extension is skipped if all voting nodes have the keys by then.
  void ExtendNoLaterThan(Lease& lease, TimePoint when);
  // Calls ExtendNoLaterThan() with a short delay from `now`: ttl/20, from 5 to 500 ms.
  void ExtendAfterDelay(Lease& lease, TimePoint now);
  void OnAutoExtendTimer(Lease& lease, TimePoint now);
  // Completes or repeats an extension, if the votes so far allow it.
  void Decide(Round& round, TimePoint now);
  // Fails the extensions of a lease that is lost or has ended.
  void Cancel(Lease& lease, TimePoint now);

 private:
  Round& NewRound(Lease& lease, milliseconds ttl, TimePoint deadline, TimePoint now);
  // Ends an extension and reports its result. After an automatic one, schedules the next.
  void Complete(Round& round, absl::Status status, TimePoint now);

  Context& context_;
  EventReporter& event_reporter_;
  NodeTable& nodes_;
  Rounds& rounds_;
  Leases& leases_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_EXTENSIONS_H_
