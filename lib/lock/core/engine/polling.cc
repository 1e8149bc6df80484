#include "lock/core/engine/polling.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// The first waiter polls kExpiryMargin after the holder's key expires. The others poll at a random
// time within a further kPollSpreadPerWaiter for each waiter ahead of them, up to kMaxPollSpread.
constexpr milliseconds kExpiryMargin{2};
constexpr milliseconds kPollSpreadPerWaiter{20};
constexpr milliseconds kMaxPollSpread{1'000};

// Waiters also poll before the key expires, because a holder may release the lock without handing
// it to the next waiter. The waiters share the work: at position n, a waiter at first polls within
// kMinPollDelay + n * kPollDelayPerPosition. After a long wait, it polls more rarely.
constexpr milliseconds kPollDelayPerPosition{200};
constexpr milliseconds kMinPollDelay{50};
constexpr milliseconds kMaxFirstWaiterPollDelay{1'800};
constexpr milliseconds kMaxPollDelay{10'000};  // The scripts rely on this bound to expire queues.
constexpr int kLargestPosition = 1'000;        // Later positions poll like this one.

// A client that waits for many locks polls more rarely, or its polls would overload the nodes.
constexpr milliseconds kPollDelayPerAwaitedLock{1};

// If only some nodes have granted a lock, the client waits for the others. It waits longer for each
// lock that it is queued for, because some nodes lag when many locks change hands at once.
constexpr std::chrono::microseconds kGrantWaitPerAwaitedLock{100};
constexpr milliseconds kMaxGrantWait{1'000};

// A queue sometimes pauses to give polling clients a chance. Its first waiter retries when the
// pause ends. The other waiters retry this much later, in case the first is gone.
constexpr milliseconds kLaterWaiterDelay{30};

// Whether a client of another lock library holds the lock. Such a lock has no fencing token.
bool IsHeldByOtherLibrary(const Votes& votes) {
  for (const int node : votes.nodes_with(Vote::kHeld)) {
    if (votes.views[node].counter > 0) return false;
  }
  return votes.holders == 0;
}

// Whether a quorum of nodes reports the same holder, as identified by its fencing token.
bool HasOneHolderOnQuorum(const Votes& votes) {
  const NodeSet refusing = votes.nodes_with(Vote::kHeld);
  for (const int node : refusing) {
    int agreeing = 0;
    for (const int other : refusing) {
      if (votes.views[other].counter == votes.views[node].counter) ++agreeing;
    }
    if (votes.views[node].counter > 0 && agreeing >= votes.quorum()) return true;
  }
  return false;
}

// Records the call's position in the queue, and whether a new holder has bypassed the queue.
void RecordPosition(const Votes& votes, WaitProgress& waiting) {
  bool has_same_holder = false;
  std::uint64_t counter = 0;
  for (const int node : votes.nodes_with(Vote::kHeld)) {
    if (votes.views[node].counter == waiting.holder_counter) has_same_holder = true;
    counter = std::max(counter, votes.views[node].counter);
  }
  if (!has_same_holder && waiting.position > 0) {
    waiting.was_overtaken = votes.queue_position >= waiting.position;
  }
  waiting.holder_counter = counter;
  waiting.position = votes.queue_position;
  waiting.queue_length = votes.queue_length;
}

}  // namespace

bool IsSplitVote(const Round& round) {
  return round.queue.was_notified || !HasOneHolderOnQuorum(round.votes);
}

// Too few nodes have granted the lock. If the others have given it to another client, both clients
// repeat their attempts, and the one that has waited longer gets all nodes.
TimePoint PlanRetryAfterSplitVote(Acquisition& call, std::int64_t awaited_name_count,
                                  TimePoint now) {
  const Votes& votes = call.round->votes;
  nanoseconds delay = SplitVoteDelay(votes, call.waiting.split_count);
  ++call.waiting.split_count;
  // The holder on the refusing nodes may have died, so shorten the delay if its keys expire sooner.
  if (const auto free_in = TimeUntilFree(votes)) {
    const nanoseconds shortest = SplitVoteDelay(votes, /*earlier_splits=*/0);
    delay = std::clamp<nanoseconds>(*free_in + kExpiryMargin, shortest, delay);
  }
  const nanoseconds lag =
      std::min<nanoseconds>(kGrantWaitPerAwaitedLock * awaited_name_count, kMaxGrantWait);
  return now + std::max(delay, lag);
}

TimePoint PlanPoll(Acquisition& call, std::int64_t awaited_name_count, Context& context,
                   TimePoint now) {
  const Votes& votes = call.round->votes;
  RecordPosition(votes, call.waiting);
  const int position = std::clamp(votes.queue_position, 1, kLargestPosition);
  const nanoseconds delay_by_position =
      kMinPollDelay + context.RandomTime(position * kPollDelayPerPosition);
  nanoseconds longest = position == 1 ? kMaxFirstWaiterPollDelay : kMaxPollDelay;
  // Poll soon if a node has granted this attempt while somebody else holds the lock. The grant
  // keeps the holder from restoring its key on that node, and only the next poll gives it up (R6).
  const bool has_grant = votes.count(Vote::kGranted) > 0;
  if (has_grant) longest = kMaxSplitVoteDelay;
  // The longer a call has waited, the more rarely it polls. But clients that ignore the queue,
  // such as those of other libraries, would always beat a call that polls rarely.
  const bool must_compete = IsHeldByOtherLibrary(votes) || call.waiting.was_overtaken;
  const nanoseconds delay_by_age = must_compete ? nanoseconds(0) : (now - call.started_at) / 4;

  // This function runs again for further answers to the attempt, which must not postpone its poll.
  TimePoint& poll_at = call.waiting.poll_at;
  if (poll_at == kNever || (has_grant && poll_at > now + longest)) {
    const nanoseconds delay = std::min(std::max(delay_by_position, delay_by_age), longest);
    const nanoseconds load_interval =
        std::min(kPollDelayPerAwaitedLock * awaited_name_count, kMaxPollDelay);
    const nanoseconds delay_by_load = load_interval - context.RandomTime(load_interval / 2);
    poll_at = now + std::max(delay, delay_by_load);
  }
  if (const auto free_in = TimeUntilFree(votes)) {
    const nanoseconds spread = std::clamp<nanoseconds>(kPollSpreadPerWaiter * (position - 1),
                                                       nanoseconds(1), kMaxPollSpread);
    const TimePoint after_expiry = now + *free_in + kExpiryMargin + context.RandomTime(spread);
    poll_at = std::min(poll_at, after_expiry);
  }
  return poll_at;
}

bool ReschedulePoll(WaitProgress& waiting, const Notification& notification, TimePoint now) {
  using Event = Notification::Event;
  TimePoint poll_at = now + kPollerPause;
  if (notification.event == Event::kPauseBehindFirst) poll_at += kLaterWaiterDelay;
  if (notification.event == Event::kExpiry) {
    poll_at = now + notification.expires_in + kExpiryMargin;
    if (waiting.has_split_vote || poll_at >= waiting.poll_at) return false;
  }
  waiting.poll_at = poll_at;
  return true;
}

}  // namespace holdfast::core
