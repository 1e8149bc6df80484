// What `holdfast doctor` says about a failover before it happens.
#ifndef HOLDFAST_CLI_DOCTOR_FAILOVER_H_
#define HOLDFAST_CLI_DOCTOR_FAILOVER_H_

#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include "cli/common/connect.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// Whether this group of seats or nodes lacks a quorum without `server`, whatever else is down.
bool NeedsServerForQuorum(std::span<const NodeStatus> group, const std::string& server,
                          std::size_t quorum);

// The cost of one server's failover, and the settings that decide who suffers from it.
struct FailoverForecast {
  bool ttl_survives() const { return ttl >= cost.min_ttl; }

  std::string server;
  FailoverCost cost;
  std::chrono::milliseconds ttl{0};  // That of `holdfast run` without --ttl.
  JobDefaults jobs;
};

// Returns the longest failover that would leave a group of `nodes` without its `quorum`, if any.
std::optional<FailoverForecast> ForecastFailover(std::span<const NodeStatus> nodes,
                                                 std::size_t quorum, const Settings& settings);

// Returns two lines, about locks and about jobs.
std::string FailoverNotes(const FailoverForecast& forecast);

// Returns the lines that say where `trust_failover` does less, or "" if it is not set.
std::string LimitsOfTrust(std::span<const NodeStatus> nodes, const ClientOptions& options);

// Returns the lines that say whether the connected servers' replicas are watched, and why not.
std::string ReplicaWatchStates(std::span<const NodeStatus> nodes);

// Returns the lines that say what stops locks on the servers whose replicas the client watches.
std::string ReplicaWatchNotes(std::span<const NodeStatus> nodes);

nlohmann::ordered_json FailoverCostAsJson(const FailoverCost& cost);
nlohmann::ordered_json FailoverAsJson(const FailoverForecast& forecast);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_DOCTOR_FAILOVER_H_
