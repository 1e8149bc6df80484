// How the servers of a run evict keys (docs/internals/eviction.md).
#ifndef HOLDFAST_TESTS_SIM_LOCKS_EVICTION_H_
#define HOLDFAST_TESTS_SIM_LOCKS_EVICTION_H_

#include "sim/random.h"

namespace holdfast::core {

// A server's maxmemory-policy. The simulator chooses the victims at random, whatever its name says.
enum class Policy { kNoEviction, kVolatile, kAllKeys };
inline constexpr int kPolicies = 3;

constexpr std::string_view NameOf(Policy policy) {
  constexpr std::string_view kNames[kPolicies] = {"noeviction", "volatile-lru", "allkeys-lru"};
  return kNames[static_cast<int>(policy)];
}

struct Evictions {
  static Evictions Draw(Random& random) {
    constexpr std::array kPercents = {0, 2, 10, 10, 30, 30, 60, 100};
    Evictions evictions;
    evictions.seed = random.Next();
    evictions.policy = random.Chance(65) ? Policy::kVolatile : Policy::kAllKeys;
    evictions.percent = kPercents[random.Below(std::ssize(kPercents))];
    evictions.spares_aids = random.Chance(50);
    evictions.policy_changes = random.Chance(25);
    evictions.resets_statistics = random.Chance(15);
    evictions.has_small_tables = random.Chance(70);
    return evictions;
  }

  std::uint64_t seed = 0;               // Evictions have random streams of their own.
  Policy policy = Policy::kNoEviction;  // That of most servers, unless it changes.
  int percent = 0;                      // The chance of each key to go before or after a script.
  // The servers keep queues, presence keys and tombstones, so that all checks of waiters and breaks
  // stay in force.
  bool spares_aids = false;
  bool policy_changes = false;     // The servers begin with noeviction.
  bool resets_statistics = false;  // An operator runs CONFIG RESETSTAT.
  bool has_small_tables = false;   // A table of shadows begins with one bucket, so that it splits.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_EVICTION_H_
