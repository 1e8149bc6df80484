// Replaces the configuration that the nodes store with this client's (docs/internals/locks.md, The
// configuration differs). Each node gets one call of admit.lua, which Admission sends.
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_RECONFIGURATION_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_RECONFIGURATION_H_

#include <vector>

#include "lock/core/admission/guard_state.h"
#include "lock/core/admission/quorum.h"

namespace holdfast::core {

class Reconfiguration {
 public:
  // Keeps a reference to `nodes`, a member of the Admission that owns this object.
  explicit Reconfiguration(const std::vector<GuardState>& nodes) : nodes_(nodes) {}

  // Makes the request due on each connected node that may ever vote. `has_conflicting_quorum`:
  // clients with another configuration have a quorum among the nodes, and so may hold locks.
  void Start(bool has_conflicting_quorum);
  // Whether the node's next request is to replace its configuration.
  bool IsDueOn(int node) const { return due_on_.test(node); }
  // The node has been sent the request, or can no longer take it.
  void Remove(int node) { due_on_.reset(node); }
  void RemoveAll() { due_on_.reset(); }
  // Whether a request is still to be sent or answered.
  bool is_under_way() const;

  // The max_ttl of the replaced configuration, because locks that long may still be held. 0 if that
  // configuration was not stored on a quorum.
  milliseconds replaced_max_ttl() const { return replaced_max_ttl_; }

 private:
  const std::vector<GuardState>& nodes_;
  NodeSet due_on_;
  milliseconds replaced_max_ttl_{0};
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_RECONFIGURATION_H_
