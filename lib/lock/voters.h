// The voters of a client's locks, as its options name them.
#ifndef HOLDFAST_LOCK_VOTERS_H_
#define HOLDFAST_LOCK_VOTERS_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/endpoint.h"
#include "holdfast/options.h"
#include "lock/core/nodes/admission.h"
#include "redis/wire/sentinel_locator.h"

namespace holdfast::detail {

struct Voters {
  std::vector<Endpoint> nodes = {};
  std::vector<std::vector<Endpoint>> clusters = {};  // The named nodes of each cluster.
  std::vector<wire::SentinelSetup> sentinel_groups = {};
  // For each node, cluster and Sentinel group, in this order. Null: the login never changes.
  std::vector<std::shared_ptr<wire::LoginSource>> logins = {};

  // Whether the seats of a single cluster vote.
  bool is_one_cluster() const {
    return nodes.empty() && sentinel_groups.empty() && clusters.size() == 1;
  }

  // Whether there are connections with TLS. All nodes of a cluster have it if one of the named has.
  bool use_tls() const;
};

// Checks the options, and removes the nodes that the filter leaves out.
// Errors: kInvalidArgument names the invalid option.
absl::StatusOr<Voters> ReadVoters(ClientOptions& options);

// The voters of each group of locks, and the configuration that they must agree on. If no seats
// vote, there is only one group.
struct NodeGroups {
  std::vector<core::AdmissionOptions> groups = {};
  // The cluster's witnesses, if they must be asked and are in none of the groups.
  std::optional<core::AdmissionOptions> witnesses = {};
};

NodeGroups NodeGroupsOf(const ClientOptions& options, const Voters& voters);

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_VOTERS_H_
