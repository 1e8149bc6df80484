// Sends one request through a cluster until it has a result.
#ifndef HOLDFAST_REDIS_CLUSTER_COMMAND_H_
#define HOLDFAST_REDIS_CLUSTER_COMMAND_H_

#include <asio/steady_timer.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "net/clock.h"
#include "redis/cluster/state.h"
#include "redis/core/cluster/redirect_policy.h"
#include "redis/core/node_address.h"
#include "redis/wire/router.h"

namespace holdfast::cluster {

// The target of a request: the owner of a slot; without a slot any master; or one certain node.
struct ClusterTarget {
  std::optional<std::uint16_t> slot = {};
  bool or_replica = false;
  std::string node = {};  // The address of the node, whose redirections are not followed.
};

// Follows the decisions of core::ClusterRoute. Stays alive until the request has its result.
class ClusterCommand final : public std::enable_shared_from_this<ClusterCommand> {
 public:
  ClusterCommand(std::shared_ptr<ClusterState> cluster, wire::Request request,
                 ClusterTarget target);

  void Start();

  // The node that the request was last sent to.
  const core::NodeAddress& address() const { return address_; }

  // Ends the request if it is waiting.
  void Cancel(const absl::Status& why);

 private:
  using Action = core::RouteAction;

  void Begin();
  void SendToOwner();
  void SendTo(const core::NodeAddress& address, bool asking);
  void OnReplies(absl::StatusOr<wire::Replies> replies);
  void OnAnswer(wire::Replies replies);
  void ConfirmRedirect(wire::Replies of_script);
  void OnRedirect(const Reply& redirect);
  bool IsScript() const;
  void OnFailure(const absl::Status& status);
  bool MayGoElsewhere(const absl::Status& status) const;

  absl::Status Crowd() const;
  void Do(Action action);
  void AwaitRefresh(const core::NodeAddress& first, std::function<void(const absl::Status&)> then);
  void GiveUp(const absl::Status& why);

  void StartWait(core::TimePoint until, std::function<void()> on_timeout);
  bool EndWait(std::uint64_t wait_id);
  absl::Status NotExecuted(const absl::Status& why) const;
  void Finish(absl::StatusOr<wire::Replies> result);
  void FinishLater(absl::Status status);

  const std::shared_ptr<ClusterState> cluster_;
  wire::Request request_;
  ClusterTarget target_;
  core::ClusterRoute route_;
  core::NodeAddress address_;  // Without a port if the request was never sent.
  bool asking_ = false;
  bool replica_ = false;       // Whether the node may be a replica.
  std::uint64_t wait_id_ = 0;  // Odd while the request waits. Each wait has its own number.
  std::optional<asio::steady_timer> timer_;
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_COMMAND_H_
