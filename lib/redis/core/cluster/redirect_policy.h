// Decides how one command of a cluster client goes on after each outcome, until the command has a
// result.
#ifndef HOLDFAST_REDIS_CORE_CLUSTER_REDIRECT_POLICY_H_
#define HOLDFAST_REDIS_CORE_CLUSTER_REDIRECT_POLICY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/time.h"
#include "redis/core/cluster/topology.h"
#include "redis/core/node_address.h"
#include "redis/core/redirect.h"

namespace holdfast::core {

struct RouteAction {
  enum class Step {
    kDone,         // The error reply is the command's result.
    kSendToOwner,  // Send it to the owner of its slot, or without a slot to any master.
    kSendTo,       // Send it to `address`.
    kRefresh,      // Read the topology again, then call OnRefreshed().
    kWait,         // Wait until `until`, then call OnWaited().
    kGiveUp,       // The result is `status`.
  };
  Step step = Step::kDone;
  NodeAddress address = {};  // kRefresh: the node to ask first, if it has a port.
  bool asking = false;       // kSendTo: ASKING goes in front of the command, in the same write.
  // The slot belongs to `address` from now on, for all commands: call Topology::Move().
  std::optional<std::uint16_t> moved_slot = {};
  // The topology may be out of date: read it again, while this command goes on.
  bool refresh_behind = false;
  TimePoint until = {};
  absl::Status status = {};
};

// The first step is to send the command to the owner of its slot. Addresses are those that the
// nodes announce. A command that may have been executed must not be sent again, so a command
// without a reply has its result. After kGiveUp the command was not executed. The status is
// kInternal if the node violated the protocol (its connection must be closed), and kUnavailable if
// redirections or time ran out.
class ClusterRoute {
 public:
  // `max_redirections`: how often MOVED and ASK are followed. A command for a node that is down or
  // not ready is tried again until `deadline`, since a fail-over takes time.
  ClusterRoute(int max_redirections, TimePoint deadline)
      : max_redirections_(max_redirections), deadline_(deadline) {}

  // The node `from` answered with an error.
  RouteAction OnError(std::string_view error, const NodeAddress& from, const Topology& topology,
                      TimePoint now);

  // Whether the client may act on this error of a script only if the node gives the same answer to
  // a plain command. A script can return any text, and must not lead the client, with its password,
  // to a server that is not known to belong to the cluster.
  static bool NeedsConfirmation(std::string_view error, const NodeAddress& from,
                                const Topology& topology);

  // Nothing of the command was written: its node cannot be reached, or its slot has no owner.
  RouteAction OnNotWritten(const absl::Status& cause, TimePoint now);

  RouteAction OnRefreshed(const absl::Status& result, const Topology& topology, TimePoint now);
  RouteAction OnWaited() const;

  int redirections() const { return redirections_; }

 private:
  enum class AfterRefresh { kSend, kWait, kFollow };

  RouteAction TooMany() const;
  RouteAction OutOfTime() const;
  RouteAction Follow(const Redirect& redirect, const NodeAddress& from, const Topology& topology);
  RouteAction Refresh(AfterRefresh after, const NodeAddress& first = {});
  RouteAction Wait(TimePoint now, bool refresh_behind = false);

  int max_redirections_;
  TimePoint deadline_;
  int redirections_ = 0;
  int refreshes_ = 0;
  int waits_ = 0;
  std::string last_;  // For messages: the last redirection or problem.
  AfterRefresh after_refresh_ = AfterRefresh::kSend;
  RouteAction follow_;       // The action after a refresh for kFollow,
  NodeAddress follow_from_;  // and the node that redirected the command.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_CLUSTER_REDIRECT_POLICY_H_
