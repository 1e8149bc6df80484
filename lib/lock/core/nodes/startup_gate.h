// Delays a new client's first operations while it connects. A node that is not connected votes
// "down" at once, so these operations would otherwise always fail.
//
// A node's *first check* has ended when the first attempt to connect to it has failed, or when it
// is known whether the node may vote. If its quarantine was over, that includes ending the
// quarantine. The gate opens for good as soon as one of these conditions is met:
//   - The first check of all nodes has ended.
//   - A quorum may vote, and a grace period for the other nodes has passed. That period is as long
//     as it took to get the quorum, but at least 20 and at most 200 ms.
//   - Context::max_connect_wait() has passed.
//
// Operations that report on the nodes need an answer for each one. They wait for the end of the
// *startup*, which is when the first or the last of these conditions is met.
#ifndef HOLDFAST_LOCK_CORE_NODES_STARTUP_GATE_H_
#define HOLDFAST_LOCK_CORE_NODES_STARTUP_GATE_H_

#include "base/time.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/nodes/context.h"

namespace holdfast::core {

class StartupGate {
 public:
  // What a call has changed. The caller lets the operations go on that have waited for it.
  enum class Change {
    kNothing,
    kOpened,
    kStartupEnded,  // The gate is open, too.
  };

  StartupGate(Context& context, TimePoint now);

  // Records that the first check of `node` has ended, and that `voter_count` nodes may vote now.
  [[nodiscard]] Change OnNodeChecked(int node, int voter_count, TimePoint now);
  // Records that the first check of `node` goes on, even if it has been recorded as ended.
  void OnCheckResumed(int node) { checked_nodes_.reset(node); }
  // Opens the gate, and ends the startup, if their times have come.
  [[nodiscard]] Change OnTimer(TimePoint now);
  [[nodiscard]] Change EndStartup();

  // Whether operations may start without waiting for more connections.
  bool is_open() const { return is_open_; }
  bool is_startup_over() const { return is_startup_over_; }
  // Whether the client still waits for the first check of some node.
  bool is_starting_up(TimePoint now) const { return !is_startup_over_ && now < startup_ends_at_; }

 private:
  Context& context_;
  const TimePoint started_at_;
  TimePoint opens_at_;
  const TimePoint startup_ends_at_;  // At the latest.
  bool is_open_ = false;
  bool is_startup_over_ = false;
  bool had_quorum_ = false;  // Enough nodes have been able to vote at some time.
  NodeSet checked_nodes_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_STARTUP_GATE_H_
