// The checks of `holdfast doctor` that need requests of their own: the Sentinels of a group, kept
// locks, a cluster's settings, and optional ACL permissions.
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
#include "holdfast/sync/client.h"
#include "holdfast/sync/redis.h"

namespace holdfast::cli {

// Warns of Sentinels that fail.
core::Explanation CheckSentinels(const ClientOptions& options, const SentinelGroup& group);

// Returns the lines that say why the client's only server would refuse kept locks (K9), or "".
std::string KeptLocksNote(const BlockingClient& client, const ClientOptions& options);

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
