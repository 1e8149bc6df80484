// Decides how long the first operations of a new client wait for its connections.
#ifndef HOLDFAST_LOCK_CORE_NODES_GATE_H_
#define HOLDFAST_LOCK_CORE_NODES_GATE_H_

#include <algorithm>
#include <bitset>

#include "base/time.h"
#include "lock/core/nodes/quorum.h"

namespace holdfast::core {

// A node that is not connected votes "down" at once, which would make the first attempt of each
// client fail. So the first operations wait until one of these conditions is met, and then the gate
// stays open:
//   - the first try to connect has ended for all nodes, and those whose quarantine was over were
//     opened;
//   - a quorum is ready, and the other nodes had as much time again (20 to 200 ms);
//   - `longest` is over.
//
// Operations that are about the nodes themselves need an answer for each node. They wait until the
// first try has ended for all nodes, or until `longest` is over.
class Gate {
 public:
  Gate(int nodes, int quorum, TimePoint now, milliseconds longest)
      : nodes_(nodes),
        quorum_(quorum),
        started_(now),
        opens_at_(now + longest),
        all_settled_at_(now + longest) {}

  // The first try to connect to `node` has ended, and `ready` nodes may vote now.
  void Settle(int node, int ready, TimePoint now) {
    settled_.set(node);
    if (static_cast<int>(settled_.count()) == nodes_) {
      opens_at_ = std::min(opens_at_, now);
      all_settled_at_ = std::min(all_settled_at_, now);
    }
    if (ready < quorum_ || quorum_seen_) return;
    quorum_seen_ = true;
    const nanoseconds again =
        std::clamp<nanoseconds>(now - started_, milliseconds(20), milliseconds(200));
    opens_at_ = std::min(opens_at_, now + again);
  }

  TimePoint opens_at() const { return opens_at_; }
  bool open() const { return open_; }
  void Open() { open_ = true; }

  TimePoint all_settled_at() const { return all_settled_at_; }
  bool all_settled() const { return all_settled_; }
  // Whether the first try of some node is still awaited.
  bool awaits_nodes(TimePoint now) const { return !all_settled_ && now < all_settled_at_; }
  void SettleAll() { all_settled_ = true; }

 private:
  int nodes_;
  int quorum_;
  TimePoint started_;
  TimePoint opens_at_;
  TimePoint all_settled_at_;
  bool open_ = false;
  bool all_settled_ = false;
  bool quorum_seen_ = false;
  std::bitset<kMaxNodes> settled_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_GATE_H_
