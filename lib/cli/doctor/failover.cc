#include "cli/doctor/failover.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/time.h"
#include "cli/common/report.h"
#include "lock/core/nodes/failover_cost.h"

namespace holdfast::cli {
namespace {

// Several seats of a cluster can be on one server, and then fail over together.
bool NeedsServerForQuorum(std::span<const NodeStatus> group, const std::string& server,
                          std::size_t quorum) {
  const auto on_server = std::ranges::count(group, server, &NodeStatus::server);
  return group.size() - static_cast<std::size_t>(on_server) < quorum;
}

std::string TtlVerdict(const FailoverForecast& forecast) {
  const std::string ttl = "The TTL of run is " + core::FormatDuration(forecast.ttl);
  if (forecast.ttl_survives()) return ttl + ", which is enough";
  const auto needed = std::chrono::ceil<std::chrono::seconds>(forecast.cost.min_ttl);
  const bool exceeds_max_ttl = needed > forecast.jobs.max_ttl;
  return absl::StrCat(ttl, ", so a failover would stop its command: use --ttl ", needed.count(),
                      "s, or program.ttl in the configuration",
                      exceeds_max_ttl ? ", and raise maxTtl to allow that" : "");
}

std::string LocksNote(const FailoverForecast& forecast) {
  const FailoverCost& cost = forecast.cost;
  return absl::StrCat(
      "note: after a failover of ", Printable(forecast.server), ", no lock is extended for ",
      core::FormatDuration(cost.extension_pause), ", and none is granted for ",
      core::FormatDuration(cost.grant_pause), ". A lock survives with a TTL of at least ",
      core::FormatDuration(cost.min_ttl), ", if the switch takes at most ",
      core::FormatDuration(core::kAssumedSwitchTime), ". ", TtlVerdict(forecast), "\n");
}

std::string JobsNote(const FailoverForecast& forecast) {
  const std::string jobs = "note: after a failover, jobs that are due in those " +
                           core::FormatDuration(forecast.cost.grant_pause);
  if (forecast.jobs.unknown == Unknown::kRun) {
    return jobs + " start late, and are marked as possible repeats (program.unknown is run)\n";
  }
  return jobs +
         " are refused, and --once-per jobs for half their period more (1d: 12 h). To run them "
         "late and risk a repeat, use --unknown run, or program.unknown in the configuration "
         "(docs/servers.md, Managed services)\n";
}

}  // namespace

std::optional<FailoverForecast> ForecastFailover(std::span<const NodeStatus> nodes,
                                                 std::size_t quorum, const Settings& settings) {
  const std::size_t group_size = nodes.size() / static_cast<std::size_t>(settings.client.groups);
  std::optional<FailoverForecast> longest;
  for (std::size_t first = 0; first < nodes.size(); first += group_size) {
    const std::span<const NodeStatus> group = nodes.subspan(first, group_size);
    for (const NodeStatus& node : group) {
      if (!node.failover || !NeedsServerForQuorum(group, node.server, quorum)) continue;
      if (longest && longest->cost.grant_pause >= node.failover->grant_pause) continue;
      longest = FailoverForecast{.server = node.server,
                                 .cost = *node.failover,
                                 .ttl = settings.lock.ttl,
                                 .jobs = settings.jobs};
    }
  }
  return longest;
}

std::string FailoverNotes(const FailoverForecast& forecast) {
  return LocksNote(forecast) + JobsNote(forecast);
}

nlohmann::ordered_json FailoverCostAsJson(const FailoverCost& cost) {
  return {{"extension_pause_ms", cost.extension_pause.count()},
          {"grant_pause_ms", cost.grant_pause.count()},
          {"min_ttl_ms", cost.min_ttl.count()}};
}

nlohmann::ordered_json FailoverAsJson(const FailoverForecast& forecast) {
  nlohmann::ordered_json json = FailoverCostAsJson(forecast.cost);
  json["server"] = forecast.server;
  json["ttl_ms"] = forecast.ttl.count();
  json["ttl_survives"] = forecast.ttl_survives();
  json["refuses_jobs"] = forecast.jobs.unknown == Unknown::kSkip;
  return json;
}

}  // namespace holdfast::cli
