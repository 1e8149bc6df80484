// The checks of `holdfast doctor` that need connections of their own: the replicas of a Sentinel
// group, a cluster's settings, and optional ACL permissions.
#ifndef HOLDFAST_CLI_DOCTOR_CHECKS_H_
#define HOLDFAST_CLI_DOCTOR_CHECKS_H_

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/remedies.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "holdfast/sync/redis.h"

namespace holdfast::cli {

// What the other servers behind a node show.
struct AddressFinding {
  core::Explanation warning;
  std::string note;  // Set if some of them could not be checked.
};

// Warns of Sentinels that fail, and of replicas that would be refused as masters. Notes the
// replicas that cannot be checked.
AddressFinding CheckReplicas(const ClientOptions& options, const SentinelGroup& group);

// Returns the masters and replicas of the cluster that has these `seats`, or none if it does not
// answer. `index` is the cluster's place among the voters of `options`.
std::vector<BlockingRedisNode> ServersOfCluster(const ClientOptions& options, std::size_t index,
                                                std::span<const NodeStatus> seats);

// Returns the connected masters of `nodes` that stop serving when another master of their cluster
// is lost, because they have `cluster-require-full-coverage yes`.
std::vector<std::string> MastersNeedingFullCoverage(const ClientOptions& options,
                                                    std::span<const NodeStatus> nodes);

// The node's refusals.
struct OptionalRights {
  absl::Status queues;
  absl::Status sharing;  // For readers and permits.
};

// Leaves nothing on the node. A node that cannot be reached refuses nothing. `index` and `node` are
// its place and name in Client::Nodes(). Not for a cluster beside other voters.
OptionalRights TryRights(const ClientOptions& options, std::size_t index, const std::string& node);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_DOCTOR_CHECKS_H_
