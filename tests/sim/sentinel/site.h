// Where a Sentinel group is simulated: its settings, and what all parts of one run share.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_SITE_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_SITE_H_

#include <map>
#include <string>

#include "sim/hosts/site.h"
#include "sim/locks/eviction.h"

namespace holdfast::core::sentinel_sim {

using namespace host_sim;

struct Settings {
  int servers = 3;
  int absent = 0;            // The last servers are down at first.
  int unknown = 0;           // The Sentinels have not heard of the last servers.
  int min_replicas = 1;      // W
  seconds max_lag{1};        // L
  bool shows_config = true;  // Clients may use CONFIG GET.
  milliseconds down_after{0};
  milliseconds max_ttl{0};
  milliseconds timeout{0};  // Of the clients, for connections and commands.
  Policy policy = Policy::kNoEviction;
  int eviction_percent = 0;  // The chance of each lock and counter to go after a script.

  milliseconds overlap() const { return (shows_config && max_lag > 0s ? max_lag : 10s) + 2s; }
};

struct Site : BasicSite {
  Site(std::uint64_t seed, Happenings& counts, std::FILE* file)
      : BasicSite(seed, counts, file), eviction_random(~seed) {}

  Random eviction_random;
  Settings settings;
  std::map<std::string, std::int64_t> fences;  // The latest fence of each name.
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_SITE_H_
