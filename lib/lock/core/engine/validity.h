// How long a lock is certain to be held (docs/internals/locks.md, rule 1).
#ifndef HOLDFAST_LOCK_CORE_ENGINE_VALIDITY_H_
#define HOLDFAST_LOCK_CORE_ENGINE_VALIDITY_H_

#include <cstddef>
#include <cstdint>
#include <span>

#include "absl/container/inlined_vector.h"
#include "base/time.h"
#include "lock/core/nodes/quorum.h"

namespace holdfast::core {

// Returns until when a key certainly exists on a node that has confirmed it for `ttl`. `sent` must
// be read before the request is passed to the kernel. The node's clock may run faster than this
// machine's by the drift factor, and 2 ms cover the granularity with which keys expire.
TimePoint CertainUntil(TimePoint sent, milliseconds ttl, double drift_factor);

// Returns how long before the end of its validity a lock is reported as lost: ttl/20, from 5 to
// 250 ms, and at most ttl/4.
nanoseconds LossMargin(milliseconds ttl);

// The confirmations of one lease by all nodes. A node is a name, which may lead from one server to
// another, and a server may be restarted. So this class counts runs: a run is the time of a server
// from one start to the next. Runs are numbered in the order in which they were first seen. Only
// runs that existed at the same moment count together, because these belong to different servers
// (docs/internals/locks.md, Admission).
class Validity {
 public:
  // Removes all confirmations.
  void Reset(int nodes);

  // `node`, which leads to `run` at present, has confirmed the key until `until`. When the node was
  // asked, `seen` runs had been seen. This never shortens an earlier confirmation.
  void Confirm(int node, TimePoint until, std::uint32_t run, std::uint32_t seen);

  // `node` has answered that the key does not exist any more.
  void Deny(int node);

  // Returns until when `quorum` servers certainly have the key: the quorum-th largest of their
  // times.
  TimePoint Until(int quorum) const;

  // Returns the nodes whose latest confirmations last longer than until `time`.
  NodeSet ConfirmedBeyond(TimePoint time) const;

 private:
  // The run existed from the moment when it was first seen until `seen` runs had been seen, or
  // longer.
  struct Confirmed {
    TimePoint until = kLongAgo;
    std::uint32_t run = 0;
    std::uint32_t seen = 0;
  };

  std::size_t nodes() const { return confirmed_.size() / 2; }
  std::span<const Confirmed> Now() const { return {confirmed_.data(), nodes()}; }
  std::span<const Confirmed> All() const {
    return {confirmed_.data(), moved_ ? confirmed_.size() : nodes()};
  }
  void Move(int node);
  TimePoint Last() const;
  bool IsConfirmedBy(int quorum, TimePoint until) const;
  TimePoint UntilOfThoseRunningAt(std::uint32_t moment, int quorum) const;
  Confirmed RunningAt(std::uint32_t moment, std::size_t node) const;

  // If a node leads to another run, its old confirmation is kept: together with the other nodes, it
  // may count for more than the new one. The old confirmations are in the second half of
  // `confirmed_`, which is only valid if `moved_` is set.
  bool moved_ = false;
  absl::InlinedVector<Confirmed, 10> confirmed_;  // More than five nodes are rare.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_VALIDITY_H_
