// A node's *backlog* is the requests that were sent to it and are still unanswered. Comparing the
// backlogs shows which nodes have stalled, and in which order the nodes are likely to answer.
#ifndef HOLDFAST_LOCK_CORE_NODES_BACKLOG_H_
#define HOLDFAST_LOCK_CORE_NODES_BACKLOG_H_

#include <cstddef>
#include <optional>
#include <vector>

#include "base/time.h"
#include "lock/core/admission/quorum.h"

namespace holdfast::core {

// The unanswered requests of one node. A long backlog needs memory, and its last answers usually
// come too late to be of use.
class Backlog {
 public:
  void OnSent(std::size_t requests, TimePoint now) {
    if (request_count_ == 0) last_progress_at_ = now;
    request_count_ += requests;
  }
  // Removes one request, which was answered or is known to get no answer.
  void OnAnswer(TimePoint now) {
    --request_count_;
    last_progress_at_ = now;
  }

  std::size_t request_count() const { return request_count_; }

  // Whether the node has many unanswered requests, and has been silent for a while. The silence is
  // measured only up to `last_answer_at`, the latest answer of any node, because the client may not
  // have read its sockets since then.
  bool IsStalled(TimePoint last_answer_at) const {
    return request_count_ >= kMinStalledRequests &&
           last_answer_at - last_progress_at_ >= kMinStalledSilence;
  }

  // A node with fewer unanswered requests than this never counts as stalled.
  static constexpr std::size_t kMinStalledRequests = 1024;
  // A node that has been silent for less than this never counts as stalled. A busy node answers
  // every few milliseconds, but the first answers of a distant node take a round trip.
  static constexpr milliseconds kMinStalledSilence{50};

 private:
  std::size_t request_count_ = 0;
  // The time of the latest answer, or of the backlog's start.
  TimePoint last_progress_at_ = kLongAgo;
};

// The backlogs of all nodes.
class Backlogs {
 public:
  explicit Backlogs(std::size_t nodes) : per_node_(nodes) {}

  // Starts an empty backlog for the node's new connection.
  void OnConnected(int node) { per_node_[node] = {}; }
  void OnSent(int node, std::size_t requests, TimePoint now) {
    per_node_[node].OnSent(requests, now);
  }
  void OnAnswer(int node, TimePoint now) {
    per_node_[node].OnAnswer(now);
    last_answer_at_ = now;
  }
  // Removes a request that is known to get no answer.
  void OnNoAnswer(int node, TimePoint now) { per_node_[node].OnAnswer(now); }

  // Whether `node` has stalled, while a quorum of `others` has not. A request can then skip it.
  bool IsLeftBehind(int node, NodeSet others, int quorum) const;

  // Predicts which voter's reply will complete the quorum of each unanswered request. Nodes with
  // shorter backlogs answer first, so with a quorum of 3, this is the voter with the third shortest
  // backlog. The prediction assumes that all nodes vote alike. Returns nullopt if the backlog is
  // too short for a prediction.
  std::optional<int> QuorumCompletingNode(NodeSet voters, int quorum) const;

 private:
  std::vector<Backlog> per_node_;
  TimePoint last_answer_at_ = kLongAgo;  // When any node last answered.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_BACKLOG_H_
