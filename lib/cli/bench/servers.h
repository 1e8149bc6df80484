// What a benchmark asks its servers about themselves.
#ifndef HOLDFAST_CLI_BENCH_SERVERS_H_
#define HOLDFAST_CLI_BENCH_SERVERS_H_

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/admin_client.h"

namespace holdfast::cli {

// What a benchmark ran on: without it two results cannot be compared.
struct NodeFacts {
  std::string node;
  std::string server;       // "redis 7.0.15"
  std::string persistence;  // "none", "snapshots", "unknown", or for the AOF "fsync everysec".
  std::chrono::nanoseconds ping{};  // The median round trip of a bare PING.
  std::chrono::nanoseconds vote{};  // The same for a vote on a lock; 0 if it never voted.
  int votes = 0;                    // Of kVotes.

  bool syncs_each_write() const { return persistence == "fsync always"; }
};

// How often each node is asked to vote.
inline constexpr int kVotes = 21;

// Nodes that do not answer are left out.
// The facts are incomplete if `is_interrupted` returns true meanwhile.
std::vector<NodeFacts> AskFacts(const AdminClient& admin,
                                const std::function<bool()>& is_interrupted);

// Returns the nodes that do not reply to a lock request now, each with the reason.
std::map<std::string, std::string> AskUnresponsiveNodes(
    const AdminClient& admin, const std::function<bool()>& is_interrupted);

// The CPU time that each server process has used so far, by its run ID.
using CpuTimes = std::map<std::string, std::chrono::duration<double>>;

// Servers that do not answer, or do not report their CPU time, are left out.
CpuTimes AskCpuTimes(const AdminClient& admin);

// Returns the time that the busiest server has used between two readings. A server that was
// restarted or replaced meanwhile does not count.
std::optional<std::chrono::nanoseconds> CpuTimeBetween(const CpuTimes& before,
                                                       const CpuTimes& after);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_SERVERS_H_
