// When a held lock is extended, and when its holder must stop. The cost of a failover follows from
// the same values (failover_cost.h).
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_LOCK_TIMING_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_LOCK_TIMING_H_

#include "base/time.h"

namespace holdfast::core {

// Locks are extended after a third of their ttl, so that a failure can be retried before the loss.
inline constexpr int kExtensionsPerTtl = 3;
// A failed extension is repeated after at most this time.
inline constexpr milliseconds kMaxExtensionDelay{500};

// Covers the limited precision with which Redis expires keys.
inline constexpr milliseconds kExpiryPrecision{2};
// A lock is reported as lost at most this long before its validity ends.
inline constexpr milliseconds kLongestLossMargin{250};

// Without --grace, the program gives a command at most this long between SIGTERM and SIGKILL.
inline constexpr milliseconds kLongestDefaultGrace{2'000};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_LOCK_TIMING_H_
