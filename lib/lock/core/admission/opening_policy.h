// A node that may have lost data is in *quarantine*: it grants no locks until those that it may
// have forgotten have expired. This file decides when the client may end the quarantine
// (docs/internals/locks.md, Ending a quarantine).
//
// Waiting is not enough, because the node may also have forgotten its fencing counters, and could
// then issue a token that is too small. So once the time is over, the client reads the largest
// counter of every node again (the *reread*), as earlier readings may be out of date. The largest
// result is the *floor*: all new counters of the node must exceed it.
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_OPENING_POLICY_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_OPENING_POLICY_H_

#include <cstdint>
#include <vector>

#include "lock/core/admission/guard_state.h"

namespace holdfast::core {

// Decides when a node's quarantine may be ended, which *opens* the node for locks again.
class OpeningPolicy {
 public:
  // Keeps references to the arguments, which are members of the Admission that owns this object.
  OpeningPolicy(const AdmissionOptions& options, const std::vector<GuardState>& nodes,
                const bool& has_conflicting_quorum)
      : options_(options), nodes_(nodes), has_conflicting_quorum_(has_conflicting_quorum) {}

  // If some node's quarantine time is over, starts to read all nodes' fencing counters again.
  void StartRereadIfDue(TimePoint now);
  // Moves the start of the reading of all nodes' fencing counters to `now`, which makes the
  // counters read so far outdated. Does nothing if no reading has started yet.
  void RestartCounterReread(TimePoint now) {
    if (counter_reread_started_at_ != kLongAgo) counter_reread_started_at_ = now;
  }
  // When the latest reading of all nodes' fencing counters began. Earlier readings are outdated.
  TimePoint counter_reread_started_at() const { return counter_reread_started_at_; }
  // Returns when all nodes must be read again in order to end the quarantine of `node`, or kNever.
  TimePoint RereadDueAt(const GuardState& node) const;

  // Whether open.lua should be sent to the node, to end its quarantine.
  bool ShouldEndQuarantine(int node) const;
  // Whether the node's quarantine time is over, and nothing is known that would delay open.lua.
  bool IsLeavingQuarantine(int node) const;
  // Whether enough nodes have reported their fencing counters to end the quarantine of `node`.
  bool HaveEnoughNodesAnswered(int node) const;
  // Whether CounterFloor() is sure to be at least as large as every fencing token issued so far. It
  // is if enough other nodes have kept all their data.
  bool IsCounterFloorCertain(int node) const;
  // Returns the largest fencing counter that any node has reported. The new counters of a node that
  // leaves its quarantine must exceed it.
  std::int64_t CounterFloor() const;

 private:
  int node_count() const { return static_cast<int>(nodes_.size()); }
  // Whether this engine may end quarantines. Ending one sets a lower bound for the node's fencing
  // counters. An engine that only reads a cluster's configuration cannot compute a safe bound.
  bool MayEndQuarantines() const {
    return options_.witness_role != WitnessRole::kOnlyReadsWitnesses;
  }
  // Whether any node has yet to answer a script that checks or ends its quarantine.
  bool IsAnyGuardRequestPending() const;
  // Whether each node that can answer has reported its fencing counter since
  // `counter_reread_started_at_`.
  bool IsRereadComplete() const;

  const AdmissionOptions& options_;
  const std::vector<GuardState>& nodes_;
  // Clients with another configuration have a quorum of their own among the nodes.
  const bool& has_conflicting_quorum_;
  // When the latest reading of all nodes' fencing counters began.
  TimePoint counter_reread_started_at_ = kLongAgo;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_OPENING_POLICY_H_
