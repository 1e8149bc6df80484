#include "cli/doctor/failover.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/time.h"
#include "cli/common/report.h"
#include "holdfast/detail/ttl.h"
#include "lock/core/admission/failover_cost.h"

namespace holdfast::cli {
namespace {

// With trustFailover, this survives the 15 s that a managed service can take to fail over.
constexpr std::chrono::seconds kTtlForSlowSwitch{30};

std::string TtlVerdict(const FailoverForecast& forecast) {
  const std::string ttl = "`holdfast run` has a TTL of " + core::FormatDuration(forecast.ttl);
  if (forecast.ttl_survives()) return ttl + ", which is enough for such a failover.";
  auto needed = std::chrono::ceil<std::chrono::seconds>(forecast.cost.min_ttl);
  if (forecast.cost.is_trusted) needed = std::max(needed, kTtlForSlowSwitch);
  const bool exceeds_max_ttl = needed > forecast.jobs.max_ttl;
  return absl::StrCat(
      ttl, ", so a failover would stop its command.\n    Set HOLDFAST_MIN_TTL=", needed.count(),
      "s for all clients", exceeds_max_ttl ? ", and raise maxTtl to allow that." : ".");
}

std::string PausesText(const FailoverForecast& forecast) {
  const std::string server = Printable(forecast.server);
  const std::string grant_pause = core::FormatDuration(forecast.cost.grant_pause);
  if (forecast.cost.is_trusted) {
    return absl::StrCat("failovers of ", server, " are trusted, so no lock is granted for only ",
                        grant_pause, ", but a failover that loses a lock allows two holders");
  }
  return absl::StrCat("after a failover of ", server, ", no lock is extended for ",
                      core::FormatDuration(forecast.cost.extension_pause),
                      ", and none is granted for ", grant_pause);
}

std::string LocksNote(const FailoverForecast& forecast) {
  return absl::StrCat(
      "note: ", PausesText(forecast), "\n    A lock survives with a TTL of at least ",
      core::FormatDuration(forecast.cost.min_ttl), ", if the failover takes at most ",
      core::FormatDuration(core::kAssumedSwitchTime), ".\n    ", TtlVerdict(forecast), "\n");
}

std::string JobsNote(const FailoverForecast& forecast) {
  if (forecast.cost.is_trusted) {
    return "note: after a failover, jobs continue, and runs that could be repeats are marked\n"
           "    Set trustFailover in all clients, because a single client without it starts the "
           "full wait.\n";
  }
  const std::string jobs = "note: after a failover, jobs that are due in those " +
                           core::FormatDuration(forecast.cost.grant_pause);
  if (forecast.jobs.unknown == Unknown::kRun) {
    return jobs + " start late, and are marked as possible repeats (program.unknown is run)\n";
  }
  return jobs +
         " are refused. A --once-per job is refused for half its period longer (1d: 12 h)\n"
         "    To run them late and risk a repeat, use --unknown run, or program.unknown in the "
         "configuration (docs/production.md, Failovers).\n";
}

}  // namespace

// Several seats of a cluster can be on one server, and then fail over together.
bool NeedsServerForQuorum(std::span<const NodeStatus> group, const std::string& server,
                          std::size_t quorum) {
  const auto on_server = std::ranges::count(group, server, &NodeStatus::server);
  const auto usable =
      std::ranges::count_if(group, &std::string::empty, &NodeStatus::excluded_server);
  return static_cast<std::size_t>(usable - on_server) < quorum;
}

std::optional<FailoverForecast> ForecastFailover(std::span<const NodeStatus> nodes,
                                                 std::size_t quorum, const Settings& settings) {
  const std::size_t group_size = nodes.size() / static_cast<std::size_t>(settings.client.groups);
  std::optional<FailoverForecast> longest;
  for (std::size_t first = 0; first < nodes.size(); first += group_size) {
    const std::span<const NodeStatus> group = nodes.subspan(first, group_size);
    for (const NodeStatus& node : group) {
      if (!node.failover || !NeedsServerForQuorum(group, node.server, quorum)) continue;
      if (longest && longest->cost.grant_pause >= node.failover->grant_pause) continue;
      longest = FailoverForecast{
          .server = node.server,
          .cost = *node.failover,
          .ttl = detail::ResolveTtl({.ttl = settings.lock.ttl, .min_ttl = settings.client.min_ttl}),
          .jobs = settings.jobs};
    }
  }
  return longest;
}

std::string FailoverNotes(const FailoverForecast& forecast) {
  return LocksNote(forecast) + JobsNote(forecast);
}

std::string LimitsOfTrust(std::span<const NodeStatus> nodes, const ClientOptions& options) {
  if (!options.trust_failover) return "";
  std::string text;
  bool is_any_trusted = false;
  // Clusters and Sentinel groups come later, and have a warning of their own.
  for (const NodeStatus& node : nodes.first(options.nodes.size())) {
    const bool is_connected = node.memory.has_value();
    if (node.hides_replication) {
      absl::StrAppend(&text, "note: trustFailover has no effect on ", Printable(node.node),
                      ", because its INFO lacks the replication fields. A failover there causes "
                      "the full wait (docs/production.md, Failovers)\n");
    } else if (is_connected) {
      is_any_trusted = true;
    }
  }
  if (!is_any_trusted) return text;
  return absl::StrCat(text,
                      "note: after a trusted failover, no lock is granted until the new master has "
                      "run for maxTtl (",
                      core::FormatDuration(options.max_ttl),
                      ")\n    A managed service can take 15 s to fail over. To keep locks through "
                      "that, set HOLDFAST_MIN_TTL=30s.\n");
}

std::string ReplicaWatchStates(std::span<const NodeStatus> nodes) {
  constexpr const char* kTextOfEachMode[] = {
      "on",
      "off, because a cluster with several shards stops a cut-off master by itself",
      "off, because INFO does not show the replicas to scripts",
      "off, because cluster-node-timeout is below 3 s",
      "off, because this client takes no locks",
      "off, because trustFailover is set",
      "off, because lost-replicas is among the acknowledged warnings"};
  std::map<WatchMode, std::set<std::string>> servers_by_mode;
  for (const NodeStatus& node : nodes) {
    if (node.replica_watch) servers_by_mode[*node.replica_watch].insert(Printable(node.server));
  }
  std::string text;
  for (const auto& [mode, servers] : servers_by_mode) {
    const std::string of = servers_by_mode.size() > 1 ? " of " + absl::StrJoin(servers, ", ") : "";
    absl::StrAppend(&text, "replica watch", of, ": ", kTextOfEachMode[std::to_underlying(mode)],
                    "\n");
  }
  return text;
}

std::string ReplicaWatchNotes(std::span<const NodeStatus> nodes) {
  std::set<std::string> servers;  // The seats of a cluster may share one.
  std::string text;
  for (const NodeStatus& node : nodes) {
    if (!node.ready || !node.watched_replicas || !servers.insert(node.server).second) continue;
    const auto [expected, heard] = *node.watched_replicas;
    absl::StrAppend(&text, "note: ", Printable(node.server), " hears ", heard, " of ", expected,
                    expected == 1 ? " replica" : " replicas", ". Locks stop there if ",
                    expected == 1 ? "it becomes" : "more than half of them become",
                    " unresponsive, because a replica may then have been promoted\n"
                    "    A replica that shuts down counts as unresponsive too, unless a client "
                    "that takes locks "
                    "stays connected to see it leave (docs/production.md, Failovers).\n");
  }
  return text;
}

nlohmann::ordered_json FailoverCostAsJson(const FailoverCost& cost) {
  nlohmann::ordered_json json = {{"extension_pause_ms", cost.extension_pause.count()},
                                 {"grant_pause_ms", cost.grant_pause.count()},
                                 {"min_ttl_ms", cost.min_ttl.count()}};
  if (cost.is_trusted) json["trusted"] = true;
  return json;
}

nlohmann::ordered_json FailoverAsJson(const FailoverForecast& forecast) {
  nlohmann::ordered_json json = FailoverCostAsJson(forecast.cost);
  json["server"] = forecast.server;
  json["ttl_ms"] = forecast.ttl.count();
  json["ttl_survives"] = forecast.ttl_survives();
  json["refuses_jobs"] = forecast.jobs.unknown == Unknown::kSkip && !forecast.cost.is_trusted;
  return json;
}

}  // namespace holdfast::cli
