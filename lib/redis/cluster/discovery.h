// Asks the nodes of a cluster for its topology, until one of them answers.
#ifndef HOLDFAST_REDIS_CLUSTER_DISCOVERY_H_
#define HOLDFAST_REDIS_CLUSTER_DISCOVERY_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/endpoint.h"
#include "redis/core/cluster/topology.h"
#include "redis/core/node_address.h"
#include "redis/wire/session.h"

namespace holdfast::net {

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

}  // namespace holdfast::net

#endif  // HOLDFAST_REDIS_CLUSTER_DISCOVERY_H_
