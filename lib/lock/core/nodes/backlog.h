// The unanswered requests of the nodes.
#ifndef HOLDFAST_LOCK_CORE_NODES_BACKLOG_H_
#define HOLDFAST_LOCK_CORE_NODES_BACKLOG_H_

#include <cstddef>
#include <optional>
#include <vector>

#include "base/time.h"
#include "lock/core/nodes/quorum.h"

namespace holdfast::core {

// The unanswered requests of one node. They need memory, and if there are very many, the last
// answers usually come too late to be of use.
class Backlog {
 public:
  void OnSent(std::size_t requests, TimePoint now) {
    if (requests_ == 0) moved_ = now;
    requests_ += requests;
  }
  // Also called when it is known that no answer will come.
  void OnAnswer(TimePoint now) {
    --requests_;
    moved_ = now;
  }

  std::size_t requests() const { return requests_; }

  // Whether many requests are open, and none was answered for a while before `heard`. `heard` is
  // the time of the last answer of any node. The time after that does not count, because the client
  // may not have read its sockets since then.
  bool IsStuck(TimePoint heard) const { return requests_ >= kMany && heard - moved_ >= kWhile; }

  static constexpr std::size_t kMany = 1024;
  // A busy node answers a request every few milliseconds, but the first answers of a distant node
  // take a round trip.
  static constexpr milliseconds kWhile{50};

 private:
  std::size_t requests_ = 0;
  TimePoint moved_ = kLongAgo;
};

// The backlogs of all nodes.
class Backlogs {
 public:
  explicit Backlogs(std::size_t nodes) : of_(nodes) {}

  void OnConnected(int node) { of_[node] = {}; }
  void OnSent(int node, std::size_t requests, TimePoint now) { of_[node].OnSent(requests, now); }
  void OnAnswer(int node, TimePoint now) {
    of_[node].OnAnswer(now);
    heard_ = now;
  }
  void OnNoAnswer(int node, TimePoint now) { of_[node].OnAnswer(now); }

  // Whether `node` is stuck, while a quorum of `others` is not. Then locks can do without it.
  bool IsLeftBehind(int node, NodeSet others, int quorum) const;

  // Returns the one of `voters` whose answers will decide the open requests if all nodes agree.
  // Answers come in the order of the requests, so faster nodes do not decide yet, and slower nodes
  // answer after the decision. Returns nullopt if there are few requests, because then any node
  // may decide.
  std::optional<int> DecidingNode(NodeSet voters, int quorum) const;

 private:
  std::vector<Backlog> of_;     // One for each node.
  TimePoint heard_ = kLongAgo;  // The latest answer of any node.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_BACKLOG_H_
