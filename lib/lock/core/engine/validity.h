// Computes how long a lock is certain to be held: while a quorum of different servers is certain to
// have its keys (docs/internals/locks.md, rule 1).
#ifndef HOLDFAST_LOCK_CORE_ENGINE_VALIDITY_H_
#define HOLDFAST_LOCK_CORE_ENGINE_VALIDITY_H_

#include <cstddef>
#include <cstdint>
#include <span>

#include "absl/container/inlined_vector.h"
#include "base/time.h"
#include "lock/core/admission/quorum.h"

namespace holdfast::core {

// Returns until when a key certainly exists on a node that has confirmed it for `ttl`. `sent` must
// be read before the request is passed to the kernel. The node's clock may run faster than this
// machine's by the drift factor, and 2 ms cover the granularity with which keys expire.
TimePoint CertainUntil(TimePoint sent, milliseconds ttl, double drift_factor);

// Returns how long before the end of its validity a lock is reported as lost: ttl/20, from 5 to
// 250 ms, and at most ttl/4.
nanoseconds LossMargin(milliseconds ttl);

// The confirmations of one lease by all nodes. A node's address may move to another server, and a
// server may restart with its data, yet no server must count twice. So this class counts
// incarnations: an incarnation is one server process, with its own run_id. They are numbered in the
// order in which the client first saw them. Only incarnations that ran at the same moment count
// together, because these must be different servers (docs/internals/locks.md, Admission).
class Validity {
 public:
  // Removes all confirmations.
  void Reset(int nodes);

  // Records that `node` has the key until `until`. Never shortens an earlier confirmation.
  // `incarnation` is the serial number of the node's server process. `incarnations_seen` is the
  // highest such number on any node when the request was sent, and dates the confirmation.
  void Confirm(int node, TimePoint until, std::uint32_t incarnation,
               std::uint32_t incarnations_seen);

  // Removes the confirmations of `node`, which has answered that the key does not exist any more.
  void RemoveConfirmation(int node);

  // Returns until when `quorum` servers certainly have the key: the quorum-th latest expiry.
  TimePoint ValidUntil(int quorum) const;

  // Returns the nodes whose latest confirmations last longer than until `time`.
  NodeSet ConfirmedBeyond(TimePoint time) const;

 private:
  // One node's confirmation that it has the key. The client numbers the server processes
  // (incarnations) in the order in which it first sees them. "Moment n" is when it first saw number
  // n. This server was running from moment `incarnation` to moment `incarnations_seen`.
  struct Confirmed {
    TimePoint until = kLongAgo;           // The key certainly exists until this time.
    std::uint32_t incarnation = 0;        // The number of the server process that has confirmed.
    std::uint32_t incarnations_seen = 0;  // The highest process number when the request was sent.
  };

  std::size_t node_count() const { return confirmed_.size() / 2; }
  // Each node's latest confirmation.
  std::span<const Confirmed> Current() const { return {confirmed_.data(), node_count()}; }
  // The latest confirmations, followed by those of the nodes' previous server processes, if any.
  std::span<const Confirmed> All() const {
    return {confirmed_.data(), has_previous_incarnations_ ? confirmed_.size() : node_count()};
  }
  // Copies the node's confirmation to the second half of `confirmed_`, before that of a new server
  // process replaces it.
  void KeepAsPrevious(int node);
  // Returns when the longest-lasting confirmation ends.
  TimePoint LatestExpiry() const;
  // A shortcut for ValidUntil(): usually a quorum has answered the same request, so that its keys
  // all last until `until`. True proves that, whereas false proves nothing.
  bool IsSurelyValidUntil(int quorum, TimePoint until) const;
  // Returns the end of the validity, counting only the servers that were running when the client
  // first saw the server process number `moment`. No node and no server counts twice.
  TimePoint ValidUntilAmongRunningAt(std::uint32_t moment, int quorum) const;
  // Returns the node's confirmation that expires last, among those whose server was running when
  // the client first saw the server process number `moment`. Without one, `until` is kLongAgo.
  Confirmed ConfirmationOfServerAt(std::uint32_t moment, std::size_t node) const;

  // Whether `confirmed_` also has confirmations from server processes that have been replaced.
  bool has_previous_incarnations_ = false;
  // Index `node` has the node's current confirmation. If its server process has changed, index
  // `node_count() + node` keeps that of the previous process, which may still give the lock a later
  // expiry. Up to five nodes need no allocation.
  absl::InlinedVector<Confirmed, 10> confirmed_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_VALIDITY_H_
