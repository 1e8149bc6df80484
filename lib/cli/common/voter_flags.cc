#include "cli/common/voter_flags.h"

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/common/exit_codes.h"
#include "config/environment.h"
#include "config/sentinels.h"
#include "config/servers.h"
#include "lock/core/limits.h"

namespace holdfast::cli {
namespace {

absl::Status TakeClusters(const CommonOptions& options, ClientOptions& made) {
  for (const std::string& list : options.clusters) {
    const auto roots = detail::ReadUrls("--cluster", list, &detail::ReadRoots);
    if (!roots.ok()) return roots.status();
    made.clusters.push_back(detail::UrlsOf(*roots));
  }
  return absl::OkStatus();
}

// Reads the name and the data servers' login for the `index`-th --sentinel.
absl::Status TakeMaster(const CommonOptions& options, std::size_t index, SentinelGroup& group) {
  const std::vector<std::string>& masters = options.sentinel_masters;
  if (masters.size() > 1 && masters.size() != options.sentinels.size()) {
    return detail::ConfigError("--sentinel-master", "give it once, or once for each --sentinel");
  }
  if (!masters.empty()) {
    return detail::ReadSentinelMaster("--sentinel-master", masters[index % masters.size()], group);
  }
  const std::string master = detail::GetVariable("HOLDFAST_SENTINEL_MASTER");
  if (master.empty()) {
    return detail::ConfigError("--sentinel",
                               "needs --sentinel-master NAME or HOLDFAST_SENTINEL_MASTER; "
                               "SENTINEL MASTERS lists the names");
  }
  const absl::Status status = detail::ReadSentinelMaster("HOLDFAST_SENTINEL_MASTER", master, group);
  return status.ok() ? status : WithExitCode(status, kExitConfig);
}

absl::Status TakeSentinels(const CommonOptions& options, ClientOptions& made) {
  absl::Status status;
  for (std::size_t i = 0; i < options.sentinels.size(); ++i) {
    SentinelGroup& group = made.sentinel_groups.emplace_back();
    status.Update(detail::ReadSentinelUrls("--sentinel", options.sentinels[i], group));
    status.Update(TakeMaster(options, i, group));
  }
  return status;
}

// The number of seats and groups stays, because it must be the same for all clients of a cluster.
absl::Status TakeVoters(const CommonOptions& options, ClientOptions& made) {
  const ClientOptions configured = made;
  const std::string nodes = absl::StrJoin(options.nodes, ",");
  detail::VoteByNodes({}, made);
  if (!options.nodes.empty()) made.nodes = detail::SplitUrls(nodes);
  absl::Status status = TakeClusters(options, made);
  status.Update(TakeSentinels(options, made));
  if (!status.ok()) return status;
  if (core::IsOneCluster(made)) {
    made.seats = configured.seats;
    made.groups = configured.groups;
  }
  if (options.nodes.empty()) return status;
  return detail::ReadUrls("--nodes", nodes).status();
}

absl::Status TakeSeats(const CommonOptions& options, ClientOptions& made) {
  if (!options.seats && !options.groups) return absl::OkStatus();
  if (!core::IsOneCluster(made)) {
    return detail::ConfigError(options.seats ? "--seats" : "--groups",
                               "only for one cluster without nodes");
  }
  made.seats = options.seats.value_or(made.seats);
  made.groups = options.groups.value_or(made.groups);
  return absl::OkStatus();
}

absl::Status NoNodes() {
  return WithExitCode(
      absl::InvalidArgumentError(
          "no nodes given: use --nodes URL,URL, --cluster URL,URL or --sentinel URL,URL, or set "
          "HOLDFAST_NODES, HOLDFAST_CLUSTER or HOLDFAST_SENTINEL, or name a file that has them "
          "with "
          "--config (to try things out on this machine: holdfast nodes up)"),
      kExitConfig);
}

}  // namespace

bool FlagsNameVoters(const CommonOptions& options) {
  return !options.nodes.empty() || !options.clusters.empty() || !options.sentinels.empty();
}

absl::Status TakeVoterFlags(const CommonOptions& options, ClientOptions& made) {
  absl::Status status;
  if (FlagsNameVoters(options)) status = TakeVoters(options, made);
  if (status.ok() && core::NamedVoters(made) == 0) status = NoNodes();
  return status.ok() ? TakeSeats(options, made) : status;
}

}  // namespace holdfast::cli
