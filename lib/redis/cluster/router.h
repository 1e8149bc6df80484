// Sends commands to the nodes of a cluster.
#ifndef HOLDFAST_REDIS_CLUSTER_ROUTER_H_
#define HOLDFAST_REDIS_CLUSTER_ROUTER_H_

#include <asio/any_io_executor.hpp>
#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/redis_options.h"
#include "redis/cluster/command.h"
#include "redis/cluster/state.h"
#include "redis/wire/router.h"
#include "redis/wire/session.h"

namespace holdfast::cluster {

// Create it with std::make_shared, and call Disconnect() before it is destroyed.
class ClusterRouter final : public wire::Router,
                            public std::enable_shared_from_this<ClusterRouter> {
 public:
  // `session`: the options for connections to nodes. `options` must be valid, and name a cluster.
  // `hints` may be null.
  ClusterRouter(const asio::any_io_executor& executor, wire::SessionOptions session,
                const RedisOptions& options, std::shared_ptr<detail::ClusterHints> hints,
                wire::EventSink on_event);

  void Start() override;
  void Execute(wire::Request&& request) override;
  std::optional<std::string> IdleOwnerOf(const std::vector<std::string>& keys) const override;
  void LocateKeys(const std::vector<std::string>& keys, core::TimePoint deadline,
                  Located done) override;
  void Nodes(core::TimePoint deadline, Listed done) override;
  void Quit(absl::AnyInvocable<void()> done) override;
  void Disconnect() override;
  bool has_several_masters() const override {
    return cluster_->map->topology().has_several_masters();
  }
  bool is_open() const override { return open_.load(std::memory_order_relaxed); }
  bool is_connected() const override { return is_ready(); }
  bool is_ready() const override;
  wire::Outage outage() const override;
  std::shared_ptr<core::ClusterCheck> cluster_check() const override { return cluster_->known; }

 private:
  using Then = absl::AnyInvocable<void(const absl::Status&)>;

  absl::Status Dispatch(wire::Request& request);
  absl::StatusOr<Endpoint> OwnerOf(const std::vector<std::string>& keys) const;
  std::vector<wire::RoutedNode> ListNodes() const;
  void WhenKnown(core::TimePoint deadline, Then then);
  void WhenRead(core::TimePoint deadline, Then then);
  void EndIfDrained();
  void OnLastEnd();
  void End(const absl::Status& why);

  const asio::any_io_executor executor_;
  const std::shared_ptr<ClusterState> cluster_;
  std::atomic<bool> open_ = false;
  absl::Status end_;  // Why no more requests are taken.
  std::vector<absl::AnyInvocable<void()>> on_quit_;
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_ROUTER_H_
