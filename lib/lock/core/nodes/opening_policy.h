// Decides when a node may be opened after its quarantine, and with which *floor*: the number that
// all its new fencing counters must exceed (docs/internals/locks.md, Ending a quarantine).
//
// The node may have lost counters, so its floor is the largest counter on any node. Only counters
// that were read after the end of the quarantine make a safe floor. So a *reread* comes first, in
// which Admission reads the guards of all nodes again.
#ifndef HOLDFAST_LOCK_CORE_NODES_OPENING_POLICY_H_
#define HOLDFAST_LOCK_CORE_NODES_OPENING_POLICY_H_

#include <cstdint>
#include <vector>

#include "lock/core/nodes/guard_state.h"

namespace holdfast::core {

class OpeningPolicy {
 public:
  // Keeps references to the arguments, which are members of the Admission that owns this object.
  OpeningPolicy(const AdmissionOptions& options, const std::vector<GuardState>& nodes,
                const bool& has_conflicting_quorum)
      : options_(options), nodes_(nodes), has_conflicting_quorum_(has_conflicting_quorum) {}

  // Starts to read all guards again if the quarantine of some node has ended.
  void StartRereadIfDue(TimePoint now);
  // Discards the counters that have been read so far, so that all guards are read once more.
  void RestartReread(TimePoint now) {
    if (reread_started_at_ != kLongAgo) reread_started_at_ = now;
  }
  // A guard that was last requested before this time must be read again.
  TimePoint reread_started_at() const { return reread_started_at_; }
  // Returns when all guards must be read again in order to open `node`, or kNever.
  TimePoint RereadDueAt(const GuardState& node) const;

  // Whether open.lua should be sent to the node now.
  bool ShouldOpen(int node) const;
  // Whether the node's quarantine is over, and nothing is known that would keep it from opening.
  bool IsAboutToOpen(int node) const;
  // Whether so many other nodes have all their counters that Floor() covers every fencing token.
  bool IsFloorCertain(int node) const;
  // Returns the largest fencing counter that any node has reported.
  std::int64_t Floor() const;

 private:
  int node_count() const { return static_cast<int>(nodes_.size()); }
  // An engine that only reads a cluster's configuration from these nodes, and takes no locks on
  // them, cannot compute a safe floor for them.
  bool MayOpenNodes() const { return options_.witnesses != WitnessRole::kOnlyReadsWitnesses; }
  bool IsAnyRequestPending() const;
  bool IsRereadComplete() const;
  bool HasEnoughAnswers(int node) const;

  const AdmissionOptions& options_;
  const std::vector<GuardState>& nodes_;
  const bool& has_conflicting_quorum_;
  TimePoint reread_started_at_ = kLongAgo;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_OPENING_POLICY_H_
