// Reads from a client's options which servers vote on its locks.
//
// A voter is a plain node, a Sentinel group, or a whole Redis Cluster. But if the options name only
// one cluster, the voters are its seats: fixed hash slots, which may form several groups. Three
// fixed slots, the witnesses, then store the configuration on which all clients must agree.
#ifndef HOLDFAST_LOCK_VOTERS_H_
#define HOLDFAST_LOCK_VOTERS_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/endpoint.h"
#include "holdfast/options.h"
#include "lock/core/admission/admission.h"
#include "redis/wire/sentinel_locator.h"

namespace holdfast::detail {

struct Voters {
  std::vector<Endpoint> nodes = {};
  std::vector<std::vector<Endpoint>> clusters = {};  // The servers listed for each cluster.
  std::vector<wire::SentinelSetup> sentinel_groups = {};
  // The source of credentials for each node, cluster and Sentinel group, in this order. An element
  // is null if that voter's credentials never change.
  std::vector<std::shared_ptr<wire::LoginSource>> logins = {};
  std::vector<std::string> filtered_out = {};  // The listed nodes that the node filter rejects.

  // Whether the options name only one cluster, so that its seats are the voters.
  bool is_one_cluster() const {
    return nodes.empty() && sentinel_groups.empty() && clusters.size() == 1;
  }

  // Whether any connection uses TLS. All servers of a cluster use it if one of those listed does.
  bool uses_tls() const;
};

// Checks the options, and returns their voters. Also removes the nodes that `options.node_filter`
// rejects from `options.nodes`.
// Errors: kInvalidArgument names the invalid option.
absl::StatusOr<Voters> ReadVoters(ClientOptions& options);

// The voters of each group of locks, and the configuration that they must agree on. There is only
// one group, unless the voters are the seats of a cluster.
struct NodeGroups {
  std::vector<core::AdmissionOptions> groups = {};
  // An extra group for the cluster's witnesses, which holds no locks. Set only if the witnesses
  // must confirm the configuration, and are not one of `groups`.
  std::optional<core::AdmissionOptions> witnesses = {};
};

NodeGroups NodeGroupsOf(const ClientOptions& options, const Voters& voters);

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_VOTERS_H_
