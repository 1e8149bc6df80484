// Sets of nodes, and the counting of their votes in a *round*: one request that is sent to several
// nodes in parallel (docs/internals/locks.md, rules 2 and 8).
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_QUORUM_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_QUORUM_H_

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/errors.h"
#include "redis/core/auth.h"

namespace holdfast::core {

inline constexpr int kMaxNodes = 15;
// The number of values of the enum Vote.
inline constexpr std::size_t kVoteKindCount = static_cast<std::size_t>(Vote::kRefused) + 1;

// Returns how many of `nodes` must grant a lock. `forgetful` is how many may lose their data within
// one TTL. The result is at least a majority, and so large that any two quorums share a node that
// has kept its data.
constexpr int QuorumSize(int nodes, int forgetful) {
  return (nodes + forgetful + 2) / 2;  // ceil((nodes + forgetful + 1) / 2)
}

// A set of node indexes. It works like a std::bitset, but takes a quarter of the memory, because
// each request keeps many of these sets.
class NodeSet {
 public:
  // Returns the set of the nodes 0 to `count` - 1.
  static NodeSet First(int count) {
    NodeSet first;
    first.bits_ = static_cast<std::uint16_t>(Bit(count) - 1);
    return first;
  }

  NodeSet& set(int node) {
    bits_ = static_cast<std::uint16_t>(bits_ | Bit(node));
    return *this;
  }
  NodeSet& reset(int node) {
    bits_ = static_cast<std::uint16_t>(bits_ & ~Bit(node));
    return *this;
  }
  void reset() { bits_ = 0; }
  // Adds `nodes` if `value` is true, and removes them otherwise.
  void SetMembership(NodeSet nodes, bool value) {
    if (value) {
      *this |= nodes;
    } else {
      *this = *this - nodes;
    }
  }

  bool test(int node) const { return (bits_ & Bit(node)) != 0; }
  bool any() const { return bits_ != 0; }
  bool none() const { return bits_ == 0; }
  int count() const { return std::popcount(bits_); }

  // A set is its own iterator, over its nodes in ascending order.
  NodeSet begin() const { return *this; }
  static NodeSet end() { return {}; }
  int operator*() const { return std::countr_zero(bits_); }
  void operator++() { reset(**this); }

  NodeSet& operator|=(NodeSet other) {
    bits_ = static_cast<std::uint16_t>(bits_ | other.bits_);
    return *this;
  }
  friend NodeSet operator|(NodeSet a, NodeSet b) { return a |= b; }
  // Returns the nodes of `all` that are not in `other`.
  friend NodeSet operator-(NodeSet all, NodeSet other) {
    all.bits_ = static_cast<std::uint16_t>(all.bits_ & ~other.bits_);
    return all;
  }
  friend NodeSet operator&(NodeSet a, NodeSet b) {
    a.bits_ = static_cast<std::uint16_t>(a.bits_ & b.bits_);
    return a;
  }
  friend bool operator==(NodeSet, NodeSet) = default;

 private:
  static_assert(kMaxNodes <= std::numeric_limits<std::uint16_t>::digits);
  // Returns the mask in which only the bit of `node` is set.
  static unsigned Bit(int node) { return 1U << static_cast<unsigned>(node); }

  std::uint16_t bits_ = 0;
};

// Returns the nodes that run on the same server as `node`, including itself. In a cluster, the
// nodes are hash slots, and one master may own several. `server_of(i)` must return the
// NodeStatus::server of node i, which is empty if it is unknown.
template <class ServerOf>
NodeSet NodesOfServer(int node, int node_count, const ServerOf& server_of) {
  NodeSet on_same_server = NodeSet().set(node);
  if (server_of(node).empty()) return on_same_server;
  for (int other = 0; other < node_count; ++other) {
    if (server_of(other) == server_of(node)) on_same_server.set(other);
  }
  return on_same_server;
}

// Whether a lock that is only on `nodes` could lose its quorum when one server stops, although it
// would be safe on all nodes. `nodes_on_server(i)` must return NodesOfServer() for node i.
template <class NodesOnServer>
bool LacksSpareNode(NodeSet nodes, int node_count, int quorum,
                    const NodesOnServer& nodes_on_server) {
  const auto survives_any_server = [&](NodeSet with_lock) {
    for (int node = 0; node < node_count; ++node) {
      if ((with_lock - nodes_on_server(node)).count() < quorum) return false;
    }
    return true;
  };
  return !survives_any_server(nodes) && survives_any_server(NodeSet::First(node_count));
}

// The outcome of a request: won if a quorum has granted it, lost if that has become impossible.
enum class Verdict { kUndecided, kWon, kLost };

// The votes of all nodes on one request. The verdict comes as early as possible: the request is won
// once a quorum has granted it, and lost once that is impossible, whatever the others will answer.
class Tally {
 public:
  // Sets all nodes to kPending.
  void Reset(int nodes, int quorum);

  // Records a node's vote. Only its first one counts, and later ones are ignored.
  void Cast(int node, Vote vote) { RecordIfFirst(node, vote); }
  void Cast(int node, Vote vote, std::string reason) { Cast(node, {vote, std::move(reason)}); }
  void Cast(int node, NodeProblem problem);

  // Replaces the vote of a node.
  void Recast(int node, Vote vote) {
    ++counts_[static_cast<std::size_t>(Vote::kPending)];
    --counts_[static_cast<std::size_t>(votes_[node])];
    votes_[node] = Vote::kPending;
    RecordIfFirst(node, vote);
  }

  Verdict verdict() const;
  int quorum() const { return quorum_; }
  int node_count() const { return node_count_; }
  int count(Vote vote) const { return counts_[static_cast<std::size_t>(vote)]; }
  Vote vote(int node) const { return votes_[node]; }
  // The explanation that came with the node's vote, or an empty text.
  const std::string& reason(int node) const { return ProblemWith(node).reason; }
  // The kind of problem that came with the node's vote, and what to do about it.
  NodeCause cause(int node) const { return ProblemWith(node).cause; }
  const Remedies& remedies(int node) const { return ProblemWith(node).remedies; }
  NodeSet nodes_with(Vote vote) const {
    NodeSet found;
    for (int node = 0; node < node_count_; ++node) {
      if (votes_[node] == vote) found.set(node);
    }
    return found;
  }
  // Whether a quorum is impossible if `count` nodes do not grant.
  bool PreventsQuorum(int count) const { return node_count_ - count < quorum_; }

 private:
  // Returns why the node has voted as it has. The reason is empty if the vote came without one.
  const NodeProblem& ProblemWith(int node) const;

  // Records the vote and returns true, unless the node has already voted.
  bool RecordIfFirst(int node, Vote vote) {
    if (votes_[node] != Vote::kPending) return false;
    --counts_[static_cast<std::size_t>(Vote::kPending)];
    ++counts_[static_cast<std::size_t>(vote)];
    votes_[node] = vote;
    return true;
  }

  std::vector<NodeProblem> reasons_;  // One for each node, or empty if no vote has had a reason.
  std::uint8_t quorum_ = 0;
  std::uint8_t node_count_ = 0;
  std::array<Vote, kMaxNodes> votes_ = {};
  std::array<std::uint8_t, kVoteKindCount> counts_ = {};  // How many nodes have each kind of vote.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_QUORUM_H_
