// Computes what a failover costs, so that users can learn of it beforehand
// (docs/internals/failover.md, The cost of a failover).
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_FAILOVER_COST_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_FAILOVER_COST_H_

#include "base/time.h"
#include "holdfast/nodes.h"

namespace holdfast::core {

// FailoverCost::min_ttl allows this much time for a client to reach the new master.
inline constexpr milliseconds kAssumedSwitchTime{2'000};

// How long a promoted server grants no locks if the user trusts failovers. Fencing tokens go on
// increasing while the clients' clocks differ by less (F9).
inline constexpr milliseconds kTrustedFailoverPause{2'000};

// `overlap` is how long the old master may still accept writes.
FailoverCost CostOfFailover(milliseconds overlap, milliseconds max_ttl, double drift_factor);
FailoverCost CostOfTrustedFailover(double drift_factor);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_FAILOVER_COST_H_
