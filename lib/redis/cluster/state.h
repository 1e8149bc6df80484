// The state that all commands of a cluster client share.
#ifndef HOLDFAST_REDIS_CLUSTER_STATE_H_
#define HOLDFAST_REDIS_CLUSTER_STATE_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/time.h"
#include "holdfast/redis_options.h"
#include "net/call_scope.h"
#include "redis/cluster/endpoints.h"
#include "redis/cluster/nodes.h"
#include "redis/cluster/topology_reader.h"
#include "redis/core/cluster/topology.h"
#include "redis/core/node_address.h"
#include "redis/wire/session.h"

namespace holdfast::cluster {

// Finds out the topology, and reads it again when something seems to have changed. Lives on one
// strand, `executor`.
class ClusterMap final : public std::enable_shared_from_this<ClusterMap> {
 public:
  using Done = absl::AnyInvocable<void(const absl::Status&)>;

  ClusterMap(const asio::any_io_executor& executor, ReconnectStrategy reconnect,
             std::shared_ptr<TopologyReader> reader);

  // Tries until the topology is known, as the reconnect strategy says. Calls `on_give_up` if the
  // strategy stops trying.
  void Start(Done on_give_up);

  bool known() const { return known_.load(std::memory_order_relaxed); }  // Any thread.
  // Whether the last try to read the first topology has reached no node. Any thread.
  bool unreachable() const { return unreachable_.load(std::memory_order_relaxed); }
  core::Topology& topology() { return reader_->topology(); }

  // Reads the topology again. If `first` has a port, that node is asked first. `done` gets the
  // result, never inside this call, and has no deadline. If the topology is not known yet, `done`
  // is called only on success, or on an error that waiting cannot fix.
  void Refresh(const core::NodeAddress& first, Done done);
  // The same, if the topology is known, without a result.
  void RefreshBehind();

  // Why the topology is not known, or was not read again.
  absl::Status problem() const;

  // All callbacks that are still due get `why`.
  void Stop(const absl::Status& why);

 private:
  void ReadFirst();
  void OnFirstRead(const absl::Status& result);
  void TryAgain(const absl::Status& problem);

  const asio::any_io_executor executor_;
  const ReconnectStrategy reconnect_;
  const std::shared_ptr<TopologyReader> reader_;
  std::atomic<bool> known_ = false;
  std::atomic<bool> unreachable_ = false;
  Done on_give_up_;
  std::vector<Done> waiting_;  // For the first topology.
  int retries_ = 0;
  asio::steady_timer timer_;  // For the next try.
};

class ClusterCommand;
class SlotQueue;

using QueueId = std::pair<std::uint16_t, net::CallScope::Id>;  // A slot, and a call.

// Lives on one strand, `executor`.
struct ClusterState : std::enable_shared_from_this<ClusterState> {
  asio::any_io_executor executor;
  std::shared_ptr<net::PollSet> polls;
  RedisOptions options;
  std::shared_ptr<ClusterEndpoints> endpoints;
  std::shared_ptr<core::KnownCluster> known;
  std::shared_ptr<ClusterNodes> nodes;
  std::shared_ptr<ClusterMap> map;

  // Commands that wait for the topology, or for some time to pass.
  std::unordered_map<const ClusterCommand*, std::shared_ptr<ClusterCommand>> waiting = {};
  std::size_t under_way = 0;              // Commands without a result.
  std::function<void()> on_no_more = {};  // Called when no command is under way any more.
  std::size_t turn = 0;

  absl::flat_hash_map<QueueId, std::shared_ptr<SlotQueue>> queues = {};
  std::size_t queued = 0;  // Commands that wait for their turn in these queues.
  bool allows_transactions = true;
  core::TimePoint resharding_until = core::kLongAgo;

  void CommandBegins() { ++under_way; }
  void CommandEnds() {
    if (--under_way == 0 && on_no_more) on_no_more();
  }

  // Chooses the masters in turn, connected ones first.
  std::optional<core::NodeAddress> AnyMaster();

  // Returns the queue in which a command of this slot and call belongs, which may be a new one.
  std::shared_ptr<SlotQueue> QueueFor(QueueId id);

  // Null if the slot has no owner. Valid until the topology changes.
  const core::NodeAddress* OwnerOf(std::uint16_t slot) const;

  // The owner of the slot. With `or_replica`: the owner and its replicas in turn.
  std::optional<core::NodeAddress> NodeFor(std::uint16_t slot, bool or_replica);
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_STATE_H_
