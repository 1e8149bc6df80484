#include "cli/doctor/exclusion.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "cli/doctor/checks.h"
#include "cli/doctor/failover.h"
#include "config/exclude.h"
#include "holdfast/node_filter.h"
#include "lock/core/admission/zones.h"

namespace holdfast::cli {
namespace {

NodeInfo AsFilterSeesIt(const BlockingRedisNode& server, const ClientOptions& options) {
  return {.address = server.address, .zone = core::ZoneOfServer(options.zones, server.address)};
}

// Adds the masters without which the filter leaves no quorum in this group of seats.
void AddPausingMasters(std::span<const NodeStatus> group, std::size_t quorum,
                       ExclusionFinding& finding) {
  const auto usable = static_cast<std::size_t>(
      std::ranges::count_if(group, &std::string::empty, &NodeStatus::excluded_server));
  if (usable < quorum) {
    finding.leaves_no_quorum = true;
    return;
  }
  for (const NodeStatus& seat : group) {
    const bool is_listed = std::ranges::contains(finding.pausing_masters, seat.server);
    if (seat.server.empty() || is_listed) continue;
    if (NeedsServerForQuorum(group, seat.server, quorum)) {
      finding.pausing_masters.push_back(seat.server);
    }
  }
}

}  // namespace

ExclusionFinding CheckExclusion(const ClientOptions& options, std::span<const NodeStatus> seats,
                                std::size_t quorum) {
  ExclusionFinding finding;
  const std::size_t group_size = seats.size() / static_cast<std::size_t>(options.groups);
  for (std::size_t first = 0; first < seats.size(); first += group_size) {
    AddPausingMasters(seats.subspan(first, group_size), quorum, finding);
  }
  const std::vector<BlockingRedisNode> servers = ServersOfCluster(options, 0, seats);
  if (servers.empty()) return finding;
  for (const BlockingRedisNode& server : servers) {
    const bool may_replace_needed_master =
        std::ranges::contains(finding.pausing_masters, server.master);
    if (may_replace_needed_master && !options.node_filter(AsFilterSeesIt(server, options))) {
      finding.stopping_replicas.push_back(server.address);
    }
  }
  for (const std::string& entry : config::ExcludedBy(options)) {
    const auto is_matched = [&](const BlockingRedisNode& server) {
      return config::ExcludesServer(entry, AsFilterSeesIt(server, options));
    };
    if (std::ranges::none_of(servers, is_matched)) finding.unmatched.push_back(entry);
  }
  return finding;
}

std::string ExclusionNotes(const ExclusionFinding& finding) {
  std::string text;
  if (finding.leaves_no_quorum) {
    text +=
        "warning: `exclude` leaves too few seats for a quorum"
        "\n    Exclude fewer servers, or fail over to replicas that are not excluded.\n";
  }
  for (const std::string& master : finding.pausing_masters) {
    absl::StrAppend(&text, "note: a failover of ", core::Printable(master),
                    " pauses this client's locks for a quarantine\n");
  }
  for (const std::string& replica : finding.stopping_replicas) {
    absl::StrAppend(&text, "note: a failover to the excluded replica ", core::Printable(replica),
                    " stops this client's locks until a failback\n");
  }
  if (!finding.unmatched.empty()) {
    absl::StrAppend(&text, "note: no server of the cluster matches these entries of `exclude`: ",
                    core::Printable(core::Joined(finding.unmatched)),
                    "\n    Write host:port as the cluster announces it, or a name from `zones`.\n");
  }
  return text;
}

nlohmann::ordered_json ExclusionAsJson(const ExclusionFinding& finding) {
  return {{"leaves_quorum", !finding.leaves_no_quorum},
          {"pausing_masters", finding.pausing_masters},
          {"stopping_replicas", finding.stopping_replicas},
          {"unmatched", finding.unmatched}};
}

}  // namespace holdfast::cli
