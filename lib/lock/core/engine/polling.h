// Computes when a queued call polls: it repeats its attempt although no node has notified it,
// because a holder may have died or released without a handover (docs/internals/locks.md, Queues).
// `awaited_name_count` is the number of lock names for which the whole client waits.
// Owns: the times in each acquisition's WaitProgress. WaitQueue sets the timers.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_POLLING_H_
#define HOLDFAST_LOCK_CORE_ENGINE_POLLING_H_

#include <cstdint>

#include "lock/core/engine/permits.h"

namespace holdfast::core {

// For an attempt with too few grants: whether the nodes may have granted the lock to different
// waiters. If false, one holder has a quorum, and the nodes that granted merely lack its key.
bool IsSplitVote(const Round& round);

// Returns when to repeat an attempt that only a minority of nodes has granted, and counts that
// split vote in `call`.
TimePoint PlanRetryAfterSplitVote(Acquisition& call, std::int64_t awaited_name_count,
                                  TimePoint now);

// Returns when a refused attempt is repeated, and records the call's position in the queue.
TimePoint PlanPoll(Acquisition& call, std::int64_t awaited_name_count, Context& context,
                   TimePoint now);

// Sets the next poll to when the lock will be free, according to `notification`. The node will not
// hand the lock to a waiter then. Returns whether it has set `waiting.poll_at`.
bool ReschedulePoll(WaitProgress& waiting, const Notification& notification, TimePoint now);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_POLLING_H_
