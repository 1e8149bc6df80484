// Where the replica watch is simulated: the settings of a run, and its checks.
#ifndef HOLDFAST_TESTS_SIM_REPLICAS_SITE_H_
#define HOLDFAST_TESTS_SIM_REPLICAS_SITE_H_

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/hosts/site.h"

namespace holdfast::core::replica_sim {

using namespace host_sim;

inline constexpr seconds kHour{3600};
inline constexpr seconds kReplTimeout{60};  // The default of Redis.
inline constexpr seconds kTimeout{2};       // Of the clients, for connections and commands.

struct Settings {
  int replicas = 1;
  int min_replicas = 0;  // W
  seconds max_lag{10};   // L
  seconds max_ttl{30};
  // By these settings, a master drops a replica. The limits are in bytes, or 0 for none.
  seconds repl_timeout = kReplTimeout;
  seconds tcp_keepalive{300};
  std::int64_t hard_limit = 256 << 20;
  std::int64_t soft_limit = 64 << 20;
  // If this is set, the master is a cluster's only one, and the clients' node is a seat.
  std::optional<seconds> cluster_node_timeout;
  // The next two apply to the clients that start from now on.
  std::vector<std::string> acknowledged_warnings;
  bool trusts_failover = false;
  bool has_hiding_proxy = false;  // It answers INFO with one run_id, and without replication.
  // Each client's node filter keeps only the one of two listed servers that its address leads to.
  bool has_node_filter = false;
  bool has_name_of_all_servers = false;  // The service's host name has an address for each server.

  // T
  seconds overlap() const { return std::min(max_lag + 2s, cluster_node_timeout.value_or(kHour)); }
  seconds quarantine() const { return max_ttl + cluster_node_timeout.value_or(overlap()); }
  std::string tag() const { return cluster_node_timeout ? "{fjl}" : ""; }
};

struct Site : BasicSite {
  using BasicSite::BasicSite;

  void OnSecondHolder(const std::string& what) {
    ++second_holders;
    if (is_within_guarantee) findings.Add(Checker::kExclusion, what);
  }
  void OnRun(std::int64_t scheduled_ms) {
    ++happenings.jobs;
    if (runs.insert(scheduled_ms).second) return;
    ++doubled_runs;
    if (is_within_guarantee) findings.Add(Checker::kFirings, "a job runs twice");
  }
  void OnRefusalOrLoss(const std::string& who, const std::string& what) {
    Say(who, what);
    if (is_calm) findings.Add(Checker::kLiveness, who + " needlessly " + what);
  }

  Settings settings;
  bool is_within_guarantee = true;  // No lock may have two holders, and no job may run twice.
  bool is_calm = false;             // No call may fail, and no lock may be lost.
  int second_holders = 0;
  int doubled_runs = 0;
  std::set<std::int64_t> runs;  // The scheduled times at which the job has run.
};

}  // namespace holdfast::core::replica_sim

#endif  // HOLDFAST_TESTS_SIM_REPLICAS_SITE_H_
