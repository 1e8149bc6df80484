// The result of a round, for programs and for people.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_OUTCOME_H_
#define HOLDFAST_LOCK_CORE_ENGINE_OUTCOME_H_

#include <array>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/time.h"
#include "holdfast/errors.h"
#include "holdfast/nodes.h"
#include "lock/core/nodes/quorum.h"

namespace holdfast::core {

// The votes of a round, with the details of the nodes' answers.
struct Votes : Tally {
  // Sets all nodes to kPending.
  void Reset(int nodes, int quorum);

  bool has_answered(int node) const { return took[node].count() >= 0; }

  // The holder of the lock, for the nodes that refused.
  std::vector<NodeView> views;
  std::array<nanoseconds, kMaxNodes> took;  // The time until the answer; negative without one.
  // The largest position in a queue, where 1 is next, and the largest length of a queue.
  int queue_position = 0;
  int queue_length = 0;
  // The readers or permits that hold the lock, and the number of permits that nodes know.
  int holders = 0;
  int max_holders = 0;
  // The nodes that refuse the caller's number of permits, and that number.
  NodeSet other_limit;
  int asked_holders = 0;
  // The latest run of a job that a node refuses, because it may have forgotten the run.
  std::chrono::sys_time<milliseconds> refused_up_to = {};

  bool RefusesLimit() const { return Blocks(other_limit.count()); }
  NodeView& ViewOf(int node) {
    views.resize(nodes());
    return views[node];
  }
};

// Returns the time until a quorum of nodes is free, unless the holder extends the lock: the
// quorum-th smallest time of all nodes. Returns nullopt if too few nodes know a time.
std::optional<milliseconds> FreeIn(const Votes& votes);

// Returns the kind of failure that follows from these votes.
Failure::Kind KindOf(const Tally& tally);

// Returns the votes with their reasons. `nodes` are the names of the nodes.
std::vector<NodeVote> WithReasons(const Votes& votes, std::span<const std::string> nodes);

// Returns the complete failure that follows from these votes.
Failure FailureOf(const Votes& votes, std::span<const std::string> nodes);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_OUTCOME_H_
