#include "lock/core/engine/polling.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// When the holder's lease expires, each further waiter polls this much later.
constexpr milliseconds kTurnSpread{20};
constexpr milliseconds kLongestSpread{1'000};
constexpr milliseconds kExpiryMargin{2};

// Waiters poll, because a holder may release the lock without a hand-over. They share that work: at
// position n, a waiter polls within n * kPoll.
constexpr milliseconds kPoll{200};
constexpr milliseconds kShortestPoll{50};
constexpr milliseconds kLongestPollOfFirst{1'800};
constexpr milliseconds kLongestPoll{10'000};  // The scripts rely on it (parts/node.lua).
// A client that waits for many names polls more rarely, or its polls would overload the nodes.
constexpr milliseconds kPollPerName{1};
// Such a client also waits longer for the rest of a split grant, because nodes fall behind each
// other in a burst of hand-overs.
constexpr std::chrono::microseconds kLagPerName{100};
constexpr milliseconds kLongestLag{1'000};

// After a window for polling clients, later waiters retry this much after the first one, in case
// the first one is gone.
constexpr milliseconds kBehindPause{30};

// A holder without a counter belongs to another library.
bool IsForeign(const Votes& votes) {
  for (const int node : votes.nodes_with(Vote::kHeld)) {
    if (votes.views[node].counter > 0) return false;
  }
  return votes.holders == 0;
}

// Whether a quorum has refused the attempt because of one and the same grant.
bool IsHeldByOne(const Votes& votes) {
  const NodeSet held = votes.nodes_with(Vote::kHeld);
  for (const int node : held) {
    int same = 0;
    for (const int other : held) same += votes.views[other].counter == votes.views[node].counter;
    if (votes.views[node].counter > 0 && same >= votes.quorum()) return true;
  }
  return false;
}

void RecordPosition(const Votes& votes, WaitProgress& waiting) {
  bool same_holder = false;
  std::uint64_t counter = 0;
  for (const int node : votes.nodes_with(Vote::kHeld)) {
    same_holder = same_holder || votes.views[node].counter == waiting.holder_counter;
    counter = std::max(counter, votes.views[node].counter);
  }
  if (!same_holder && waiting.position > 0)
    waiting.overtaken = votes.queue_position >= waiting.position;
  waiting.holder_counter = counter;
  waiting.position = votes.queue_position;
  waiting.length = votes.queue_length;
}

}  // namespace

bool IsSplit(const Round& round) { return round.queue.notified || !IsHeldByOne(round.votes); }

// Too few nodes have granted the lock. If the others have given it to another client, both clients
// repeat their attempts, and the older ticket gets all nodes.
TimePoint PlanSplit(Acquisition& call, std::int64_t names, TimePoint now) {
  const Votes& votes = call.round->votes;
  nanoseconds pause = SplitDelay(votes, call.waiting.splits++);
  // The other nodes may have a holder that died.
  if (const auto free = FreeIn(votes)) {
    pause = std::clamp<nanoseconds>(*free + kExpiryMargin, SplitDelay(votes, 0), pause);
  }
  const nanoseconds lag = std::min<nanoseconds>(kLagPerName * names, kLongestLag);
  return now + std::max(pause, lag);
}

// Usually the nodes send a notification when the turn has come. But a holder may die, or may
// release the lock without a hand-over.
TimePoint PlanPoll(Acquisition& call, std::int64_t names, Context& context, TimePoint now) {
  const Votes& votes = call.round->votes;
  RecordPosition(votes, call.waiting);
  const int position = std::clamp(votes.queue_position, 1, 1'000);
  const nanoseconds poll = kShortestPoll + context.RandomTime(position * kPoll);
  nanoseconds longest = position == 1 ? kLongestPollOfFirst : kLongestPoll;
  // R6: the holder may want the node that has granted this attempt.
  const bool has_grant = votes.count(Vote::kGranted) > 0;
  if (has_grant) longest = kLongestSplitDelay;
  // Other libraries and older versions hand nothing over. A caller that polled ever more rarely
  // would lose the lock to their clients each time.
  const bool competes = IsForeign(votes) || call.waiting.overtaken;
  const nanoseconds waited = competes ? nanoseconds(0) : (now - call.started) / 4;
  // An attempt is judged several times, which must not postpone its poll.
  TimePoint& next = call.waiting.poll_at;
  if (next == kNever || (has_grant && next > now + longest)) {
    const nanoseconds rare = std::min(kPollPerName * names, kLongestPoll);
    next = now +
           std::max(std::min(std::max(poll, waited), longest), rare - context.RandomTime(rare / 2));
  }
  if (const auto free = FreeIn(votes)) {
    const nanoseconds spread =
        std::clamp<nanoseconds>(kTurnSpread * (position - 1), nanoseconds(1), kLongestSpread);
    next = std::min(next, now + *free + kExpiryMargin + context.RandomTime(spread));
  }
  return next;
}

bool MovePoll(WaitProgress& waiting, const Notification& notification, TimePoint now) {
  using Event = Notification::Event;
  TimePoint at = now + kPollerPause;
  if (notification.event == Event::kPauseBehindFirst) at += kBehindPause;
  if (notification.event == Event::kExpiry) {
    at = now + notification.left + kExpiryMargin;
    if (waiting.splitting || at >= waiting.poll_at) return false;
  }
  waiting.poll_at = at;
  return true;
}

}  // namespace holdfast::core
