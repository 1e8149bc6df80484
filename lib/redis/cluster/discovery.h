// One search for the topology of a cluster.
#ifndef HOLDFAST_REDIS_CLUSTER_DISCOVERY_H_
#define HOLDFAST_REDIS_CLUSTER_DISCOVERY_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/endpoint.h"
#include "redis/core/cluster/known_cluster.h"
#include "redis/core/cluster/topology.h"
#include "redis/core/node_address.h"
#include "redis/wire/session.h"

namespace holdfast::cluster {

// Asks one node after the other, each on a connection of its own. Goes on to the next node when one
// fails, is slow, or belongs to another cluster. Each IP address of a host name counts as a node.
// Each discovery needs a new object. Lives on one strand, `executor`.
class ClusterDiscovery final : public std::enable_shared_from_this<ClusterDiscovery> {
 public:
  struct Candidate {
    Endpoint endpoint = {};
    core::NodeAddress address = {};  // Completes the reply of a node that announces no host.
    int root = -1;                   // The index of the root node; -1 for other nodes.
    bool is_replica = false;
    std::vector<std::string> asked_addresses = {};  // The IP addresses that were asked before.
    std::shared_ptr<wire::Session> session = {};    // Null until there is a connection to use.
  };

  struct Found {
    core::Topology topology = {};
    Candidate by = {};            // The receiver must disconnect its session.
    bool is_replacement = false;  // The topology is that of another cluster than the known one.
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<Found>)>;

  // `session`: the options for connections to nodes.
  ClusterDiscovery(const asio::any_io_executor& executor, const wire::SessionOptions& session,
                   std::shared_ptr<core::KnownCluster> known, std::deque<Candidate> candidates);

  // Calls `done` once, not inside this call. After Stop() it is not called any more.
  void Start(Done done);
  void Stop();

  // The problems of the nodes that were asked so far.
  absl::Status problem() const;
  std::string problems() const;  // The message of each node.

 private:
  using Membership = core::KnownCluster::Membership;

  struct Asked {
    Candidate candidate = {};
    absl::Status problem = {};
    bool has_successor = false;  // The next address of its host name is a candidate, too.
    Membership membership = Membership::kUnknown;
    std::optional<core::Topology> other_topology = {};
  };

  void AddNextAddresses();
  bool AskNext();
  void AskNextLater();
  void Connect(std::size_t index);
  wire::CommandBatch Question(std::size_t index);
  void OnAnswer(std::size_t index, const absl::StatusOr<wire::Replies>& replies);
  void OnProblem(std::size_t index, const absl::Status& why);
  void FinishWithoutKnownCluster();
  void FinishWith(Asked& asked, core::Topology topology);
  void Finish(absl::StatusOr<Found> result);

  const asio::any_io_executor executor_;
  const wire::SessionOptions session_;
  const std::shared_ptr<core::KnownCluster> known_;
  std::deque<Candidate> candidates_;  // Not asked yet.
  std::vector<Asked> asked_;
  std::size_t under_way_ = 0;
  asio::steady_timer timer_;
  Done done_;  // Empty before Start() and at the end.
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_DISCOVERY_H_
