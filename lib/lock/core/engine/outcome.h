// Turns the nodes' votes on a request into a Failure: a kind for programs, and a text for people.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_OUTCOME_H_
#define HOLDFAST_LOCK_CORE_ENGINE_OUTCOME_H_

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "holdfast/errors.h"
#include "holdfast/nodes.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/revocation.h"

namespace holdfast::core {

// The nodes' votes on one request, with the details of their answers.
struct Votes : Tally {
  // Sets all nodes to kPending.
  void Reset(int nodes, int quorum);

  bool has_answered(int node) const { return round_trips[node].count() >= 0; }

  // For each node that has voted kHeld: the holder and the remaining ttl that it has reported. The
  // vector stays empty until the first such report is stored through ViewOf().
  std::vector<NodeView> views;
  // For each node: how long its answer took; negative without an answer.
  std::array<nanoseconds, kMaxNodes> round_trips;
  // The attempt's worst position in any node's queue, where 1 is next, and the length of the
  // longest queue.
  int queue_position = 0;
  int queue_length = 0;
  int holders = 0;         // The number of readers or permits that hold the lock.
  int max_holders = 0;     // The semaphore's number of permits, according to the nodes.
  NodeSet limit_mismatch;  // Nodes that refuse the caller because it has another number of permits.
  int requested_max_holders = 0;  // The caller's number of permits, if a node refuses it.
  // The latest scheduled time that a node refuses, because it may have lost the job's run records.
  std::chrono::sys_time<milliseconds> refused_up_to = {};
  NodeSet with_kept_key;  // Nodes that refuse the caller because of a lock with `keep_for`.
  std::chrono::sys_time<milliseconds> kept_key_seen_at = {};  // When the last of them answered.
  Revocation revocation = Revocation::kNone;  // Why nodes lack the caller's own lock.

  // A break outranks a release, because it has ended the lock against its holder's will.
  void AddRevocation(Revocation reported) { revocation = std::max(revocation, reported); }
  // Whether so many nodes refuse the caller's number of permits that no quorum is left.
  bool HasLimitMismatch() const { return PreventsQuorum(limit_mismatch.count()); }
  // Returns the node's entry in `views`, which it creates if necessary.
  NodeView& ViewOf(int node) {
    views.resize(node_count());
    return views[node];
  }
};

// Returns the time until a quorum of nodes is free, unless the holder extends the lock: the
// quorum-th smallest time of all nodes. Returns nullopt if too few nodes know a time.
std::optional<milliseconds> TimeUntilFree(const Votes& votes);

// Returns the kind of failure that follows from these votes.
Failure::Kind FailureKindOf(const Tally& tally);

// Returns the votes with their reasons. `nodes` are the names of the nodes.
std::vector<NodeVote> VotesWithReasons(const Votes& votes, std::span<const std::string> nodes);

// Returns the failure that follows from these votes, with its text. `nodes` are the node names.
Failure FailureOf(const Votes& votes, std::span<const std::string> nodes);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_OUTCOME_H_
