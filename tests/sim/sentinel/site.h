// Where a Sentinel group is simulated: its settings, and what all parts of one run share.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_SITE_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_SITE_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/hosts/site.h"
#include "sim/locks/eviction.h"

namespace holdfast::core::sentinel_sim {

using namespace host_sim;

struct Settings {
  int servers = 3;
  int min_replicas = 0;      // W, which each server has at first.
  seconds max_lag{1};        // L
  bool shows_config = true;  // Clients may use CONFIG GET.
  milliseconds down_after{0};
  milliseconds max_ttl{0};
  milliseconds timeout{0};  // Of the clients, for connections and commands.
  std::vector<std::string> acknowledged_warnings;
  bool trusts_failover = false;  // It has no effect on a group.
  Policy policy = Policy::kNoEviction;
  int eviction_percent = 0;  // The chance of each lock and counter to go after a script.

  // T
  milliseconds overlap() const { return (shows_config && max_lag > 0s ? max_lag : 10s) + 2s; }
};

struct Site : BasicSite {
  Site(std::uint64_t seed, Happenings& counts, std::FILE* file)
      : BasicSite(seed, counts, file), eviction_random(~seed) {}

  Random eviction_random;
  Settings settings;
  std::map<std::string, std::int64_t> fences;  // The latest fence of each name.
  std::set<std::string> runs;                  // The names of the jobs that have run.
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_SITE_H_
