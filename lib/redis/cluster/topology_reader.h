// Reads the topology of a cluster on behalf of all callers.
#ifndef HOLDFAST_REDIS_CLUSTER_TOPOLOGY_READER_H_
#define HOLDFAST_REDIS_CLUSTER_TOPOLOGY_READER_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "redis/cluster/discovery.h"
#include "redis/cluster/endpoints.h"
#include "redis/cluster/hints.h"
#include "redis/core/cluster/known_cluster.h"
#include "redis/core/cluster/topology.h"
#include "redis/core/node_address.h"
#include "redis/wire/session.h"

namespace holdfast::cluster {

// Answers questions with a fresh topology. Readings run one at a time and are rate-limited. A
// reading answers all questions that were asked before it began. The reader lives on one strand,
// `executor`.
class TopologyReader final : public std::enable_shared_from_this<TopologyReader> {
 public:
  struct Options {
    wire::SessionOptions session = {};    // The options for connections to nodes.
    core::milliseconds pause{0};          // The least time between the beginnings of two readings.
    core::milliseconds longest_pause{0};  // The pause doubles up to this while readings fail.
    bool asks_replicas_last = false;      // After the masters and the roots.
    // The first reading starts from these hints. May be null.
    std::shared_ptr<detail::ClusterHints> hints = {};
    bool stores_hints = false;
    // Whether the topology must be read regularly, because no error would show a change that the
    // client needs to know. May be empty.
    std::function<bool(const core::Topology&)> needs_polling = {};
    // These nodes are asked before others. May be empty.
    std::function<bool(const core::NodeAddress&)> is_ready = {};
    // Is called after each successful reading, before the questions are answered. May be empty.
    std::function<void(const core::Topology&)> on_read = {};
    // Is called when the reader has moved to the cluster at this root (C2). May be empty.
    std::function<void(const std::string& root)> on_replaced = {};
  };

  struct Question {
    // If it has a port: this node is asked before all others.
    core::NodeAddress first = {};
    // A master that may have been stopped, and may wake up with an old topology; port 0: none. This
    // master is asked after all other masters and the roots.
    core::NodeAddress lost = {};
    core::TimePoint deadline = core::kNever;
    // Gets OK when topology() is new, or the reason why not. May ask again.
    absl::AnyInvocable<void(const absl::Status&)> done = {};

    // The reader sets these.
    bool is_poll = false;
    bool is_asked = false;
    bool is_oldest = false;
  };

  TopologyReader(const asio::any_io_executor& executor, Options options,
                 std::shared_ptr<ClusterEndpoints> endpoints,
                 std::shared_ptr<core::KnownCluster> known);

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
  void InheritHints();
  std::deque<Candidate> Candidates();
  int Rank(const Candidate& candidate) const;
  void OnRead(absl::StatusOr<ClusterDiscovery::Found> found);
  void Accept(ClusterDiscovery::Found found);
  void KeepConnectionIfMaster(Candidate asked);
  void SchedulePoll();
  void DropKeptConnection();
  void Answer(const absl::Status& result, absl::FunctionRef<bool(const Question&)> is_answered);
  void WatchDeadlines();
  void OnDeadline();

  const asio::any_io_executor executor_;
  const Options options_;
  const std::shared_ptr<ClusterEndpoints> endpoints_;
  const std::shared_ptr<core::KnownCluster> known_;

  core::Topology topology_;
  absl::Status problem_;
  std::vector<Question> questions_;  // The oldest first.
  std::shared_ptr<ClusterDiscovery> discovery_;
  core::NodeAddress first_;  // Question::first of the reading that is under way.
  bool is_poll_ = false;     // Whether nobody but the poll has asked for that reading.
  // The master that has sent the latest topology. Its connection stays open for the next poll.
  std::optional<Candidate> kept_;
  std::string trusted_root_;  // The name of the root that has last sent a topology.
  bool scheduled_ = false;
  bool stopped_ = false;
  core::TimePoint next_ = core::kLongAgo;  // The earliest time of the next reading.
  core::milliseconds pause_;
  std::size_t turn_ = 0;
  asio::steady_timer timer_;
  asio::steady_timer deadline_timer_;
  asio::steady_timer poll_timer_;
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_TOPOLOGY_READER_H_
