// Sends one request through a cluster until it has a result.
#ifndef HOLDFAST_REDIS_CLUSTER_COMMAND_H_
#define HOLDFAST_REDIS_CLUSTER_COMMAND_H_

#include <asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "redis/cluster/slot_queue.h"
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

  // For the rules of SlotQueue.
  std::size_t keys = 0;  // A hash of all keys.
  bool has_one_key = true;
  bool is_read_only = true;
  bool is_joinable = true;
  bool keeps_order = true;  // If false, the request bypasses the queue.
};

// Returns a request without a callback that deletes the `deleted_first` of `request`.
wire::Request DeleteRequestOf(const wire::Request& request);

// Errors: kInvalidArgument if the keys are in several slots.
absl::StatusOr<ClusterTarget> TargetOf(const wire::Request& request, bool read_from_replicas);

// kInvalidArgument if a command of the request makes sense only on all masters.
absl::Status CheckForSeveralMasters(const wire::Request& request);

// Follows the decisions of core::ClusterRoute. Stays alive until the request has its result.
class ClusterCommand final : public std::enable_shared_from_this<ClusterCommand> {
 public:
  using Outcome = SlotQueue::Outcome;

  ClusterCommand(std::shared_ptr<ClusterState> cluster, wire::Request&& request,
                 ClusterTarget target);

  void Start();

  // The node that the request was last sent to.
  const core::NodeAddress& address() const { return address_; }

  // Ends the request if it is waiting.
  void Cancel(const absl::Status& why);

  // The remaining members are for the SlotQueue.

  const wire::Request& request() const { return request_; }
  const ClusterTarget& target() const { return target_; }
  void set_address(const core::NodeAddress& address) { address_ = address; }
  bool is_sent() const { return is_sent_; }  // And waits for the node's reply.

  void Enter(std::shared_ptr<SlotQueue> queue, SlotQueue::Place place);
  void SendToOwner();

  // Returns why the request was not executed, if it may be sent again. Otherwise returns "", and
  // `outcome` is the result.
  std::string RefusalIn(const Outcome& outcome) const;
  void Retry(Outcome refusal);

  // The error for a request that was not executed, even if it was sent and redirected. Sending it
  // again is safe.
  absl::Status NotExecuted(const absl::Status& why) const;

  // These end the request. Drop() calls its callback later, with the error of NotExecuted().
  void Finish(Outcome result);
  void Drop(const absl::Status& why);

 private:
  using Action = core::RouteAction;

  void Begin();
  void SendToNode();
  void Enqueue();
  void SendTo(const core::NodeAddress& address, bool asking);
  void OnReplies(wire::Replies replies, bool asking);
  void DeleteLate(wire::Replies replies);
  void OnAttempt(Outcome outcome);
  void ConfirmRedirect(wire::Replies of_script);
  void OnRedirect(const Reply& redirect);
  bool IsScript() const;
  void OnNotWritten(const absl::Status& status);
  bool MayGoElsewhere(const absl::Status& status) const;

  absl::Status Crowd() const;
  void Do(Action action);
  void AwaitRefresh(const core::NodeAddress& first, std::function<void(const absl::Status&)> then);
  void GiveUp(const absl::Status& why);

  void StartWait(core::TimePoint until, std::function<void()> on_timeout);
  bool EndWait(std::uint64_t wait_id);
  void FinishLater(absl::Status status);
  void LeaveQueue();

  const std::shared_ptr<ClusterState> cluster_;
  wire::Request request_;
  ClusterTarget target_;
  core::ClusterRoute route_;
  core::NodeAddress address_;         // Without a port if the request was never sent.
  std::shared_ptr<SlotQueue> queue_;  // Null if the request keeps no order with others.
  SlotQueue::Place place_;
  bool is_sent_ = false;
  bool replica_ = false;       // Whether the node may be a replica.
  std::uint64_t wait_id_ = 0;  // Odd while the request waits. Each wait has its own number.
  std::optional<asio::steady_timer> timer_;
};

}  // namespace holdfast::cluster

#endif  // HOLDFAST_REDIS_CLUSTER_COMMAND_H_
