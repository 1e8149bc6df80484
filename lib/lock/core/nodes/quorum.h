// Counts votes (docs/internals/locks.md, rules 2 and 8).
#ifndef HOLDFAST_LOCK_CORE_NODES_QUORUM_H_
#define HOLDFAST_LOCK_CORE_NODES_QUORUM_H_

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/errors.h"

namespace holdfast::core {

inline constexpr int kMaxNodes = 15;
inline constexpr std::size_t kVotes = static_cast<std::size_t>(Vote::kRefused) + 1;

// Returns how many of `nodes` a holder needs. This is a majority, or more if `forgetful` nodes may
// lose their data within one ttl, because two quorums must share one node more than may forget.
constexpr int QuorumSize(int nodes, int forgetful) {
  return (nodes + forgetful + 2) / 2;  // ceil((nodes + forgetful + 1) / 2)
}

// Like a std::bitset, but with a quarter of its memory, because each round has many of these sets.
class NodeSet {
 public:
  // The first `count` nodes.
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
  void Assign(NodeSet nodes, bool value) { *this = value ? *this | nodes : *this - nodes; }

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
  static unsigned Bit(int node) { return 1U << static_cast<unsigned>(node); }

  std::uint16_t bits_ = 0;
};

enum class Verdict { kUndecided, kWon, kLost };

// The votes of all nodes in one round. The verdict comes as early as possible: a round is won at q
// grants, and lost as soon as q grants are impossible, whatever the other nodes will answer.
class Tally {
 public:
  // Sets all nodes to kPending.
  void Reset(int nodes, int quorum);

  // The first vote of a node counts; a later one is ignored.
  void Cast(int node, Vote vote) { Count(node, vote); }
  void Cast(int node, Vote vote, std::string reason, NodeCause cause = NodeCause::kOther);

  // Replaces the vote of a node.
  void Recast(int node, Vote vote) {
    ++counts_[static_cast<std::size_t>(Vote::kPending)];
    --counts_[static_cast<std::size_t>(votes_[node])];
    votes_[node] = Vote::kPending;
    Count(node, vote);
  }

  Verdict verdict() const;
  int quorum() const { return quorum_; }
  int nodes() const { return nodes_; }
  int count(Vote vote) const { return counts_[static_cast<std::size_t>(vote)]; }
  Vote vote(int node) const { return votes_[node]; }
  const std::string& reason(int node) const;
  NodeCause cause(int node) const {
    return reasons_.empty() ? NodeCause::kOther : reasons_[node].second;
  }
  NodeSet nodes_with(Vote vote) const {
    NodeSet found;
    for (int node = 0; node < nodes_; ++node) {
      if (votes_[node] == vote) found.set(node);
    }
    return found;
  }
  // Whether no quorum is left without so many nodes.
  bool Blocks(int count) const { return nodes_ - count < quorum_; }

 private:
  bool Count(int node, Vote vote) {
    if (votes_[node] != Vote::kPending) return false;
    --counts_[static_cast<std::size_t>(Vote::kPending)];
    ++counts_[static_cast<std::size_t>(vote)];
    votes_[node] = vote;
    return true;
  }

  std::vector<std::pair<std::string, NodeCause>>
      reasons_;  // For each node; empty if there are none.
  std::uint8_t quorum_ = 0;
  std::uint8_t nodes_ = 0;
  std::array<Vote, kMaxNodes> votes_ = {};
  std::array<std::uint8_t, kVotes> counts_ = {};  // For each kind of vote.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_QUORUM_H_
