// Chooses the fencing token, or fence, that a request proposes to the nodes. With a proposal above
// their counters, all nodes grant the same token, and it is final in one round trip (rule 3).
#ifndef HOLDFAST_LOCK_CORE_NODES_FENCE_PROPOSER_H_
#define HOLDFAST_LOCK_CORE_NODES_FENCE_PROPOSER_H_

#include <cstdint>

#include "base/environment.h"
#include "base/time.h"

namespace holdfast::core {

class FenceProposer {
 public:
  // `is_enabled`: whether locks get fencing tokens. If not, each proposal is 0.
  FenceProposer(bool is_enabled, WallClock& wall_clock)
      : is_enabled_(is_enabled), wall_clock_(wall_clock) {}

  std::int64_t Propose(TimePoint now);
  // As Propose(), but remembers the proposal, so that the next acquire attempt has a larger one.
  std::int64_t ProposeForAttempt(TimePoint now) {
    last_proposal_ = Propose(now);
    return last_proposal_;
  }
  // Records a fencing counter that a node has reported, so that later proposals exceed it.
  void ObserveCounter(std::int64_t counter);

 private:
  const bool is_enabled_;
  WallClock& wall_clock_;
  std::int64_t largest_counter_ = 0;  // The largest fencing counter seen on any node.
  std::int64_t last_proposal_ = 0;    // That of the latest attempt.
  TimePoint proposed_at_ = kLongAgo;  // When a fencing token was last proposed.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_FENCE_PROPOSER_H_
