// The rules by which a client recognizes its Redis Cluster (docs/internals/failover.md, C1 and C2).
//
// An address does not identify a cluster, because a server of another one may get it later. So the
// client remembers the node IDs of its cluster, and compares them with those that a server lists.
#ifndef HOLDFAST_REDIS_CORE_CLUSTER_KNOWN_CLUSTER_H_
#define HOLDFAST_REDIS_CORE_CLUSTER_KNOWN_CLUSTER_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "holdfast/reply.h"
#include "redis/core/cluster/topology.h"
#include "redis/core/cluster_check.h"
#include "redis/core/node_address.h"

namespace holdfast::core {

inline constexpr char kOtherClusterReason[] = "it belongs to another cluster";

struct KnownServer {
  enum class Role {
    kMaster,
    kReplica,
    kOmittedReplica,  // Only an earlier topology has listed it. See KnownCluster::AcceptPolled().
  };

  bool is_master() const { return role == Role::kMaster; }

  NodeAddress address = {};  // As the cluster announces it.
  std::string id = {};       // Empty if the cluster reports no IDs.
  Role role = Role::kMaster;

  friend bool operator==(const KnownServer&, const KnownServer&) = default;
};

class KnownCluster final : public ClusterCheck {
 public:
  // What a reply to CLUSTER SLOTS shows about its server.
  enum class Membership {
    kUnknown,  // The reply has no node IDs, or none are known yet. Such a server may be used.
    kOwn,
    kOther,
  };

  // The answer at one address, in a search that has found no topology of the known cluster.
  struct Answer {
    bool is_configured = false;  // The user has listed this address, or its host name.
    Membership membership = Membership::kUnknown;
    const Topology* other_topology =
        nullptr;  // Set if the server has sent that of another cluster.
  };

  // Another cluster that may take the place of the known one.
  struct Replacement {
    std::size_t answer = 0;    // The index of an answer with its topology.
    nanoseconds wait_left{0};  // The client must not move there before this is 0.
  };

  // The servers at which to look for the cluster. Empty at first.
  const std::vector<KnownServer>& servers() const { return servers_; }
  // Starts from the servers that another client of the same cluster knows.
  void Inherit(std::vector<KnownServer> servers) { servers_ = std::move(servers); }

  Membership MembershipOf(const holdfast::Reply& cluster_slots) const;
  Result Check(ReplyView reply) const override;
  void Track(const std::shared_ptr<LinkBase>& link) override;
  // Sets a function that Check() calls for a server of another cluster.
  void set_on_other_cluster(std::function<void()> call) { on_other_cluster_ = std::move(call); }

  // Takes a topology from a server whose membership is not kOther.
  void Accept(const Topology& topology);
  // The same for a topology that was read as a matter of routine. The only master of a cluster
  // stops listing a replica that it cannot reach, which may be about to take over. So such a
  // replica stays known until a new server appears.
  void AcceptPolled(const Topology& topology);

  // How long the known cluster must be missing before the client moves to one that only some of the
  // configured addresses lead to. It is 0 at first.
  void set_replacement_wait(milliseconds wait) { replacement_wait_ = wait; }
  // Call this after each failed search, with an answer for every address that it could have asked.
  std::optional<Replacement> FindReplacement(std::span<const Answer> answers, TimePoint now);
  // Moves to another cluster, and ends all tracked links. Their owners are called inside this call.
  void Replace(const Topology& topology);

 private:
  std::vector<KnownServer> servers_;
  std::vector<std::weak_ptr<LinkBase>> links_;
  std::function<void()> on_other_cluster_;
  milliseconds replacement_wait_{0};
  // When a search first found a replacement. Cleared whenever the known cluster answers.
  std::optional<TimePoint> replaceable_since_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_CLUSTER_KNOWN_CLUSTER_H_
