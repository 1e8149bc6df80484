// Reads the topology of a cluster on behalf of all callers.
#ifndef HOLDFAST_REDIS_CLUSTER_TOPOLOGY_READER_H_
#define HOLDFAST_REDIS_CLUSTER_TOPOLOGY_READER_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "redis/cluster/endpoints.h"
#include "redis/core/cluster/topology.h"
#include "redis/core/node_address.h"
#include "redis/wire/session.h"

namespace holdfast::cluster {

// Asks one node after the other, each on a temporary connection. Goes on to the next node when one
// fails or is slow. Each discovery needs a new object. Lives on one strand, `executor`.
class ClusterDiscovery final : public std::enable_shared_from_this<ClusterDiscovery> {
 public:
  struct Candidate {
    Endpoint endpoint = {};
    core::NodeAddress address = {};  // Completes the reply of a node that announces no host.
    int root = -1;                   // The index of the root node; -1 for other nodes.
  };

  struct Found {
    core::Topology topology = {};
    Candidate by = {};
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<Found>)>;

  // `session`: the options for connections to nodes. `all_masters`: also finds masters without
  // slots, if the servers tell of them.
  ClusterDiscovery(const asio::any_io_executor& executor, const wire::SessionOptions& session,
                   std::vector<Candidate> candidates, bool all_masters);

  // Calls `done` once, not inside this call. After Stop() it is not called any more.
  void Start(Done done);
  void Stop();

  // The problems of the nodes that were asked so far.
  absl::Status problem() const;
  std::string problems() const;  // The message of each node.

 private:
  struct Asked {
    std::shared_ptr<wire::Session> session;
    absl::Status problem;
  };

  void AskNext();
  void AskNextLater();
  wire::CommandBatch Question(std::size_t index);
  void OnAnswer(std::size_t index, absl::StatusOr<wire::Replies> replies);
  absl::StatusOr<core::Topology> Read(const wire::Replies& replies, const Candidate& from) const;
  void OnProblem(std::size_t index, const absl::Status& why);
  void Finish(absl::StatusOr<Found> result);

  const asio::any_io_executor executor_;
  const wire::SessionOptions session_;
  const std::vector<Candidate> candidates_;
  const bool all_masters_;
  std::vector<Asked> asked_;  // With the same indices as candidates_.
  std::size_t under_way_ = 0;
  asio::steady_timer timer_;
  Done done_;  // Empty before Start() and at the end.
};

// Answers questions with a fresh topology. Readings run one at a time and are rate-limited. A
// reading answers all questions that were asked before it began. The reader lives on one strand,
// `executor`.
class TopologyReader final : public std::enable_shared_from_this<TopologyReader> {
 public:
  struct Options {
    wire::SessionOptions session = {};    // The options for connections to nodes.
    core::milliseconds pause{0};          // The least time between the beginnings of two readings.
    core::milliseconds longest_pause{0};  // The pause doubles up to this while readings fail.
    bool asks_replicas = true;
    // These nodes are asked before others. May be empty.
    std::function<bool(const core::NodeAddress&)> is_ready = {};
    // Is called after each successful reading, before the questions are answered. May be empty.
    std::function<void(const core::Topology&)> on_read = {};
  };

  struct Question {
    // If it has a port: this node is asked before all others, and also for masters without slots.
    core::NodeAddress first = {};
    // A master that may have been stopped, and may wake up with an old topology; port 0: none. This
    // master is asked last, and its answer counts only if no other node answers.
    core::NodeAddress lost = {};
    core::TimePoint deadline = core::kNever;
    // Gets OK when topology() is new, or the reason why not. May ask again.
    absl::AnyInvocable<void(const absl::Status&)> done = {};

    // The reader sets these when a reading begins.
    bool is_asked = false;
    bool is_oldest = false;
  };

  TopologyReader(const asio::any_io_executor& executor, Options options,
                 std::shared_ptr<ClusterEndpoints> endpoints);

  // Asks for the topology. The answer does not come inside this call, unless the reader was
  // stopped.
  void Read(Question question);

  // Answers all questions, and all later ones, with `why`.
  void Stop(const absl::Status& why);
  bool stopped() const { return stopped_; }

  // The latest topology; without nodes before the first success.
  core::Topology& topology() { return topology_; }

  // Why the last reading failed, or the problems of the present one; OK if there are none.
  absl::Status problem() const;

 private:
  using Candidate = ClusterDiscovery::Candidate;

  void Schedule();
  void Begin();
  std::vector<Candidate> Candidates();
  int Rank(const Candidate& candidate) const;
  void OnRead(absl::StatusOr<ClusterDiscovery::Found> found);
  void Answer(const absl::Status& result, absl::FunctionRef<bool(const Question&)> is_answered);
  void WatchDeadlines();
  void OnDeadline();

  const asio::any_io_executor executor_;
  const Options options_;
  const std::shared_ptr<ClusterEndpoints> endpoints_;

  core::Topology topology_;
  absl::Status problem_;
  std::vector<Question> questions_;  // The oldest first.
  std::shared_ptr<ClusterDiscovery> discovery_;
  core::NodeAddress first_;  // Question::first of the reading that is under way.
  bool scheduled_ = false;
  bool stopped_ = false;
  core::TimePoint next_ = core::kLongAgo;  // The earliest time of the next reading.
  core::milliseconds pause_;
  std::size_t turn_ = 0;
  asio::steady_timer timer_;
  asio::steady_timer deadline_timer_;
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_TOPOLOGY_READER_H_
