// Releases: ends leases and deletes their keys (docs/internals/locks.md, rules 4 and 7).
// Owns: no state. Rounds repeats a release until the nodes confirm it.
// Calls: Extensions, Leases, Rounds, NodeTable.
// Invariant: a lease has ended before its release is sent, unless it is unlocked.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_RELEASES_H_
#define HOLDFAST_LOCK_CORE_ENGINE_RELEASES_H_

#include "lock/core/engine/extensions.h"

namespace holdfast::core {

class Releases {
 public:
  Releases(Context& context, Report& report, NodeTable& nodes, Rounds& rounds, Leases& leases,
           Extensions& extensions)
      : context_(context),
        report_(report),
        nodes_(nodes),
        rounds_(rounds),
        leases_(leases),
        extensions_(extensions) {}

  // See the functions of Engine.
  void Release(LeaseId id, StatusDone done, TimePoint now);
  void Forget(LeaseId id, TimePoint now);

  // Ends the round and the lease of a failed attempt, and releases its keys.
  void Undo(Round& round, TimePoint now);
  // Deletes the keys of a lease, in the background if `done` is null.
  void Start(Lease& lease, StatusDone done, TimePoint now);
  void Count(Round& round, int node, answer::Released released, TimePoint now);
  void Decide(Round& round, TimePoint now);

 private:
  // Tells the nodes how the run of a job has ended, in the background if `done` is null.
  void RecordOutcome(Lease& lease, StatusDone done, TimePoint now);
  void DecideOutcome(Round& round);
  void PlanHandOver(Round& release, TimePoint now);

  Context& context_;
  Report& report_;
  NodeTable& nodes_;
  Rounds& rounds_;
  Leases& leases_;
  Extensions& extensions_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_RELEASES_H_
