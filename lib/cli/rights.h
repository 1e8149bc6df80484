// Whether the user has those rights on a node that plain locks can do without.
#ifndef HOLDFAST_CLI_RIGHTS_H_
#define HOLDFAST_CLI_RIGHTS_H_

#include <string>

#include "absl/status/status.h"
#include "holdfast/options.h"

namespace holdfast::cli {

// The node's refusals.
struct OptionalRights {
  absl::Status queues;
  absl::Status sharing;  // For readers and permits.
};

// Leaves nothing on the node. A node that cannot be reached refuses nothing. `node` is an
// independent server's URL, or the hash tag of a seat, if the locks are on a single cluster.
OptionalRights TryRights(const ClientOptions& options, const std::string& node);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RIGHTS_H_
