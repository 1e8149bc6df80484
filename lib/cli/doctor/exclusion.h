// What `holdfast doctor` says about the setting `exclude`.
#ifndef HOLDFAST_CLI_DOCTOR_EXCLUSION_H_
#define HOLDFAST_CLI_DOCTOR_EXCLUSION_H_

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// Each list has addresses, except for `unmatched`.
struct ExclusionFinding {
  bool leaves_no_quorum = false;
  std::vector<std::string> pausing_masters;    // A failover of one of them pauses locks.
  std::vector<std::string> stopping_replicas;  // Their promotion stops locks until a failback.
  std::vector<std::string> unmatched;          // The entries that match no server.
};

// Reads the cluster's topology. `seats` are those of a client with the filter of `options`, and
// `quorum` is that of each group.
ExclusionFinding CheckExclusion(const ClientOptions& options, std::span<const NodeStatus> seats,
                                std::size_t quorum);

std::string ExclusionNotes(const ExclusionFinding& finding);
nlohmann::ordered_json ExclusionAsJson(const ExclusionFinding& finding);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_DOCTOR_EXCLUSION_H_
