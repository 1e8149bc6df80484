#include "lock/core/admission/failover_cost.h"

#include <chrono>

#include "lock/core/admission/lock_timing.h"

namespace holdfast::core {

FailoverCost CostOfFailover(milliseconds overlap, milliseconds max_ttl, double drift_factor) {
  const milliseconds until_extended = kAssumedSwitchTime + overlap + kMaxExtensionDelay;
  const milliseconds time_to_stop = kLongestDefaultGrace + kLongestLossMargin + kExpiryPrecision;
  const milliseconds must_last = until_extended + time_to_stop;
  // At worst, a failover begins just before an extension.
  const double share_of_ttl_left = (kExtensionsPerTtl - 1.0) / kExtensionsPerTtl;
  const double usable_share = share_of_ttl_left - drift_factor;
  return {.extension_pause = overlap,        // F3
          .grant_pause = overlap + max_ttl,  // F2
          .min_ttl = std::chrono::ceil<std::chrono::seconds>(must_last / usable_share)};
}

FailoverCost CostOfTrustedFailover(double drift_factor) {
  FailoverCost cost = CostOfFailover(/*overlap=*/milliseconds(0), milliseconds(0), drift_factor);
  cost.grant_pause = kTrustedFailoverPause;
  cost.is_trusted = true;
  return cost;
}

}  // namespace holdfast::core
