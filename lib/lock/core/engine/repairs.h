// Repairs: puts the keys of a held lock on voting nodes that lack them, for example after a
// restart, so that the lock survives the failure of another node (docs/internals/locks.md, Repair).
// Owns: each lease's RepairState, and the set of voting nodes at the last OnVotersChanged().
// Calls: Extensions, Leases, Rounds, NodeTable.
// Invariant: a repair follows an extension that a quorum has confirmed, and runs in the background.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_REPAIRS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_REPAIRS_H_

#include <cstdint>

#include "lock/core/engine/extensions.h"

namespace holdfast::core {

// Restores the keys of held locks on voting nodes that lack them, for example after a restart.
class Repairs {
 public:
  Repairs(Context& context, EventReporter& report, NodeTable& nodes, Rounds& rounds, Leases& leases,
          Extensions& extensions)
      : context_(context),
        event_reporter_(report),
        nodes_(nodes),
        rounds_(rounds),
        leases_(leases),
        extensions_(extensions) {}

  // Counts a node's answer to an extension, or to a repair, which restores missing keys. Starts a
  // repair if a node lacks the keys.
  void OnExtensionAnswer(Round& round, int node, answer::Extended answer, TimePoint now);
  // Notes a repair that has failed on the node. Call it after Rounds::OnError().
  static void OnError(const Round& round, int node);
  // Must be called whenever the set of voting nodes can have changed.
  void OnVotersChanged(TimePoint now);
  // Returns how many held locks would be lost if one more node stopped.
  std::uint64_t CountLocksWithoutSpareNode() const;

 private:
  // Restores the keys on the voting nodes in `lacking`, where `extension` has found them missing.
  void Start(const Round& extension, NodeSet lacking, TimePoint now);

  Context& context_;
  EventReporter& event_reporter_;
  NodeTable& nodes_;
  Rounds& rounds_;
  Leases& leases_;
  Extensions& extensions_;
  NodeSet voters_;  // The voting nodes at the last OnVotersChanged().
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_REPAIRS_H_
