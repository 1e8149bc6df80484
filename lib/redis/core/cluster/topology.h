// The nodes of a Redis Cluster, and the owner of each slot.
#ifndef HOLDFAST_REDIS_CORE_CLUSTER_TOPOLOGY_H_
#define HOLDFAST_REDIS_CORE_CLUSTER_TOPOLOGY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/reply.h"
#include "redis/core/node_address.h"
#include "redis/core/slots.h"

namespace holdfast::core {

// A larger topology is refused.
inline constexpr std::size_t kMaxClusterNodes = 4000;  // Valkey 9 supports 2,000.

struct SlotRange {
  std::uint16_t first = 0;
  std::uint16_t last = 0;  // Inclusive.

  friend bool operator==(const SlotRange&, const SlotRange&) = default;
};

struct TopologyNode {
  // As the nodes announce it, before RedisOptions::node_address is applied.
  NodeAddress address = {};
  std::string id = {};  // Empty where the server does not tell it.
  int master = -1;      // The index of a replica's master; -1 for a master.

  bool is_master() const { return master < 0; }
};

// Identifies nodes by their index, which is valid for this topology only. No two nodes have the
// same address.
class Topology {
 public:
  static constexpr int kNobody = -1;

  Topology() : owners_(kSlots, kNobody) {}

  const std::vector<TopologyNode>& nodes() const { return nodes_; }

  // The index of the master that owns the slot, or kNobody.
  int OwnerOf(std::uint16_t slot) const;

  // Move() does not change this, because a promoted replica only takes the place of its master.
  bool has_several_masters() const { return has_several_masters_; }

  std::vector<int> ReplicasOf(int master) const;

  // The slots of a master; for kNobody the slots without an owner.
  std::vector<SlotRange> RangesOf(int owner) const;

  // The index of the node at this address, or kNobody.
  int Find(const NodeAddress& address) const;
  bool Contains(const NodeAddress& address) const { return Find(address) != kNobody; }

  // Applies MOVED: the node at `address` now owns the slot, and is a master. False, without a
  // change, if there is no such node.
  bool Move(std::uint16_t slot, const NodeAddress& address);

  // These add a node, or find it if it is known. They return its index, or kNobody if there would
  // be too many nodes.
  int AddMaster(const NodeAddress& address, std::string_view id);
  int AddReplica(const NodeAddress& address, std::string_view id, int master);

  // False, without a change, if a slot of the range already has an owner.
  bool Assign(SlotRange range, int owner);

 private:
  int Add(const NodeAddress& address, std::string_view id, int master);

  std::vector<TopologyNode> nodes_;
  std::unordered_map<std::string, int> index_of_;  // By NodeAddress::name().
  std::vector<std::int16_t> owners_;               // Of each slot.
  int last_assigned_ = kNobody;
  bool has_several_masters_ = false;
};

// Reads the reply of the node `asked` to CLUSTER SLOTS, in the forms of Redis 3 to 7. The ports fit
// the connection that was used: with TLS or without. An empty host stands for the host of `asked`.
// Unusable entries are left out, such as a node with an unknown host ("?") or with port 0, and
// their slots have no owner. Masters without slots are not in this reply.
//
// Errors: kInternal for a malformed reply without any usable entry, which violates the protocol;
// kFailedPrecondition if the server is not part of a cluster; kPermissionDenied; kUnavailable for
// other errors, and if no slot has an owner.
absl::StatusOr<Topology> ReadClusterSlots(const holdfast::Reply& reply, const NodeAddress& asked);

// These also count the nodes of the reply that have no usable address.
std::set<std::string> ListedNodeIds(const holdfast::Reply& cluster_slots);
// Returns nullopt unless exactly one master has slots.
std::optional<int> ReplicasOfOnlyMaster(const holdfast::Reply& cluster_slots);

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_CLUSTER_TOPOLOGY_H_
