// The connections to the nodes of a cluster.
#ifndef HOLDFAST_REDIS_CLUSTER_NODES_H_
#define HOLDFAST_REDIS_CLUSTER_NODES_H_

#include <asio/any_io_executor.hpp>
#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "redis/cluster/endpoints.h"
#include "redis/core/cluster/topology.h"
#include "redis/core/node_address.h"
#include "redis/wire/session.h"

namespace holdfast::cluster {

// Keeps a session for each node in use. Lives on one strand, `executor`.
class ClusterNodes final : public std::enable_shared_from_this<ClusterNodes> {
 public:
  // `on_event` gets the events of all connections, with the announced address as the server; it
  // must not call this object. `on_failure` is called when a connection fails, since the cluster
  // may have changed.
  ClusterNodes(const asio::any_io_executor& executor, const wire::SessionOptions& session,
               std::shared_ptr<const ClusterEndpoints> endpoints,
               std::shared_ptr<core::ClusterCheck> cluster_check, wire::EventSink on_event,
               std::function<void()> on_failure);

  // Connects to all masters, and ends the sessions of nodes that have left the cluster.
  void Follow(const core::Topology& topology);

  void Send(const core::NodeAddress& node, wire::CommandBatch&& unit);

  // Null if nothing has been sent to the node yet.
  const wire::Session* SessionOf(const core::NodeAddress& node) const;

  // Closes the connection to a node that violated the protocol. The session then connects again.
  void Break(const core::NodeAddress& node, const std::string& why);

  bool IsReady(const core::NodeAddress& node) const;
  bool AnyOpen() const;  // Whether some session is connected, or still tries to connect.
  bool any_ready() const { return any_ready_.load(std::memory_order_relaxed); }  // Any thread.
  // The earliest and the latest Session::away_from(). Any thread.
  core::TimePoint any_away_from() const { return any_away_from_.load(std::memory_order_relaxed); }
  core::TimePoint all_away_from() const { return all_away_from_.load(std::memory_order_relaxed); }

  // As Session::Quit(). Calls `done` after the last session has ended, not inside this call.
  void Quit(absl::AnyInvocable<void()> done);
  void Disconnect();

 private:
  using SessionPtr = std::shared_ptr<wire::Session>;

  wire::Session& At(const core::NodeAddress& node);
  wire::EventSink SinkFor(const std::string& node);
  void OnEvent(ConnectionEvent event);
  bool AnyReady() const;
  void NoteOutages();
  void Leave(SessionPtr session);
  void Purge();

  const asio::any_io_executor executor_;
  const wire::SessionOptions session_;
  const std::shared_ptr<const ClusterEndpoints> endpoints_;
  const std::shared_ptr<core::ClusterCheck> cluster_check_;
  const wire::EventSink on_event_;
  const std::function<void()> on_failure_;
  std::unordered_map<std::string, SessionPtr> sessions_;  // By NodeAddress::name().
  std::vector<SessionPtr> leaving_;                       // Sessions that are ending.
  bool ended_ = false;                                    // After Quit() or Disconnect().
  std::vector<absl::AnyInvocable<void()>> on_end_;
  std::atomic<bool> any_ready_ = false;
  std::atomic<core::TimePoint> any_away_from_ = core::kNever;
  std::atomic<core::TimePoint> all_away_from_ = core::kNever;
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_NODES_H_
