// What a benchmark ran on: without it two results cannot be compared.
#ifndef HOLDFAST_CLI_BENCH_SITE_H_
#define HOLDFAST_CLI_BENCH_SITE_H_

#include <chrono>
#include <string>
#include <vector>

#include "cli/admin_client.h"

namespace holdfast::cli {

struct NodeFacts {
  std::string node;
  std::string server;       // "redis 7.0.15"
  std::string persistence;  // "none", "snapshots", or for the append-only file "fsync everysec".
  std::chrono::nanoseconds ping{};  // The median round trip of a bare PING.
  std::chrono::nanoseconds vote{};  // The same for a vote on a lock; 0 if it never voted.
  int votes = 0;                    // Of kVotes.
};

// How often each node is asked to vote.
inline constexpr int kVotes = 21;

// Nodes that do not answer are left out.
std::vector<NodeFacts> AskFacts(const AdminClient& admin);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_SITE_H_
