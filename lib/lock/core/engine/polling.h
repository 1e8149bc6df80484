// When a queued call repeats its attempt without a notification (docs/internals/locks.md, Queues).
// Owns: the times in each acquisition's WaitProgress. WaitQueue sets the timers.
// `names` is the number of names for which the client waits.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_POLLING_H_
#define HOLDFAST_LOCK_CORE_ENGINE_POLLING_H_

#include <cstdint>

#include "lock/core/engine/permits.h"

namespace holdfast::core {

// Whether the attempt's grants are too few because other callers may have the other nodes, and not
// merely because a holder lacks these nodes.
bool IsSplit(const Round& round);

// Returns when an attempt with a split grant is repeated.
TimePoint PlanSplit(Acquisition& call, std::int64_t names, TimePoint now);

// Returns when a refused attempt is repeated, and records the call's position.
TimePoint PlanPoll(Acquisition& call, std::int64_t names, Context& context, TimePoint now);

// The lock will be free soon, and nobody may hand it over then. Returns whether `poll_at` has
// changed.
bool MovePoll(WaitProgress& waiting, const Notification& notification, TimePoint now);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_POLLING_H_
