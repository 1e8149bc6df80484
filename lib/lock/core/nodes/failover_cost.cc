#include "lock/core/nodes/failover_cost.h"

#include <chrono>

namespace holdfast::core {
namespace {

// A lock is extended after a third of its TTL. So at worst, a failover begins with this share left.
constexpr double kShareOfTtlLeft = 2.0 / 3.0;
// A failed extension is repeated after at most this time.
constexpr milliseconds kLongestRetryDelay{500};
// A lock counts as lost at most this long before it expires.
constexpr milliseconds kLongestLossLead{252};
// By default, the program sends SIGTERM to its command this long before a loss.
constexpr milliseconds kTimeToStop{2'000};

}  // namespace

FailoverCost CostOfFailover(milliseconds overlap, milliseconds max_ttl, double drift_factor) {
  const milliseconds until_extended = kAssumedSwitchTime + overlap + kLongestRetryDelay;
  const milliseconds must_last = until_extended + kTimeToStop + kLongestLossLead;
  const double usable_share = kShareOfTtlLeft - drift_factor;
  return {.extension_pause = overlap,        // F3
          .grant_pause = overlap + max_ttl,  // F2
          .min_ttl = std::chrono::ceil<std::chrono::seconds>(must_last / usable_share)};
}

}  // namespace holdfast::core
