#include "lock/core/engine/permits.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/assert.h"

namespace holdfast::core {
namespace {

constexpr int kMostDoublings = 7;
constexpr milliseconds kSplitPause = kLongestSplitDelay / (1 << kMostDoublings);

// How often a call that does not queue tries again because the nodes granted different slots.
constexpr int kMostDisagreements = 6;

// New readers are kept out for this much longer than the pause of a writer that polls, but never
// for longer than kLongestWant, because the writer may be gone.
constexpr milliseconds kWantMargin{100};
constexpr milliseconds kLongestWant{5'000};
constexpr int kWantCycle = 32;  // In attempts.

}  // namespace

nanoseconds SplitDelay(const Votes& votes, int splits) {
  nanoseconds pause = kSplitPause * (1 << std::min(splits, kMostDoublings));
  for (int node = 0; node < votes.nodes(); ++node) {
    pause = std::max(pause, votes.took[node] * 5 / 4);
  }
  return pause;
}

// Callers begin their search at different slots, so that the order of their requests rarely
// matters.
void Permits::PrepareAttempt(Acquisition& call) {
  Lease& lease = call.round->lease();
  Share& share = lease.share = {.shares = true, .limit = call.options->max_holders};
  if (share.limit == 0) return;
  call.round->slots.assign(context_.node_count(), {});
  const int likeliest = std::exchange(call.slot.likeliest, 0);
  share.preferred_slot =
      likeliest > 0 ? likeliest : 1 + static_cast<int>(context_.Random() % share.limit);
  share.pinned = likeliest > 0 && call.stage == Acquisition::Stage::kQueued;
}

bool Permits::HasSlot(const Round& round) {
  return round.lease().share.limit == 0 || AgreedSlot(round.slots, round.votes.quorum()) != 0;
}

// At first all callers follow the first node, which has given each caller a different slot.
void Permits::ChooseNextSlot(Acquisition& call) {
  const std::uint64_t choice = call.slot.disagreements == 0 ? 0 : context_.Random();
  call.slot.likeliest = LikeliestSlot(call.round->slots, choice);
}

Next Permits::DecideDisagreement(Acquisition& call, TimePoint now) {
  Round& round = *call.round;
  ChooseNextSlot(call);
  const nanoseconds pause = SplitDelay(round.votes, 0);
  if (round.votes.count(Vote::kPending) > 0) {
    rounds_.CutShort(round, now + pause);
    return {};
  }
  const TimePoint next = now + context_.RandomTime(pause);
  if (++call.slot.disagreements > kMostDisagreements || next + pause >= call.deadline) {
    return Next::Fail(Failure::Kind::kUndecided, "the nodes granted different permits");
  }
  // A permit is probably free, so even a caller that wants a single attempt gets another one.
  return {.step = Next::Step::kRepeat, .at = next};
}

void Permits::KeepAgreedSlot(Round& round, TimePoint now) {
  Lease& lease = round.lease();
  if (lease.share.limit == 0) return;
  lease.share.slot = AgreedSlot(round.slots, context_.quorum());
  lease.share.asked = round.sent();
  Assert(lease.share.slot != 0, "a quorum has granted the same slot");
  NodeSet wrong_slot;
  for (const int node : context_.all_nodes()) {
    if (round.slots[node].empty() || round.slots[node].front() == lease.share.slot) continue;
    Leases::Deny(lease, node);
    round.votes.Recast(node, Vote::kAbsent);
    wrong_slot.set(node);
  }
  if (wrong_slot.any()) StartAlign(lease, wrong_slot, now);
}

bool Permits::Align(Lease& lease, int node, const Grant& grant, TimePoint now) {
  const int agreed = lease.share.slot;
  if (agreed == 0 || grant.slots.empty() || grant.slots.front() == agreed) return false;
  StartAlign(lease, NodeSet().set(node), now);
  return true;
}

// S5: without a correction, these nodes would hand the wrong slot to the next holder, too.
void Permits::StartAlign(Lease& lease, NodeSet wrong_slot, TimePoint now) {
  if (lease.phase() == Lease::Phase::kEnded) return;
  Round& round = rounds_.New(RequestKind::kAlign, lease, context_.Deadline(now));
  round.ttl = milliseconds(0);
  rounds_.StartInBackground(round, wrong_slot, now);
}

void Permits::CountGrant(Round& round, int node, const Grant& grant) {
  leases_.CountGrant(round, node, std::span(&grant.counter, 1));
  if (round.lease().share.limit > 0) round.slots[node] = grant.slots;
  round.queue.queued.reset(node);
  round.votes.Recast(node, Vote::kGranted);
}

void Permits::Count(Round& round, int node, answer::OtherLimit other) {
  round.votes.other_limit.set(node);
  round.votes.max_holders = other.limit;
  round.votes.asked_holders = round.lease().share.limit;
  round.votes.Cast(node, Vote::kRefused, absl::StrCat("its number of permits is ", other.limit));
}

void Permits::CountHolders(Round& round, int node, const answer::Busy& busy) {
  if (!busy.holders) return;
  Votes& votes = round.votes;
  std::string& holder = votes.ViewOf(node).holder;
  if (*busy.holders == 0) {
    holder = "a caller whose turn comes first";
    return;
  }
  votes.holders = std::max(votes.holders, *busy.holders);
  // The node has accepted the caller's number of permits. Holders may have an older one.
  const Share& mine = round.lease().share;
  const int limit = busy.limit > 0 && mine.limit > 0 ? mine.limit : busy.limit;
  if (votes.other_limit.none()) votes.max_holders = limit;
  holder = HoldersText(*busy.holders, limit);
  if (mine.shares && mine.limit == 0 && limit == 0) holder += " with a writer waiting";
}

// A place in the queue keeps new readers and permits out. But a writer that polls has no place, and
// a writer of several names has only one.
void Permits::BarReaders(Acquisition& call, bool queues, TimePoint next_attempt, TimePoint now) {
  if (call.votes.holders == 0 || Shares(*call.options)) return;
  const bool several = call.names.size() > 1;
  if (queues && !several) return;
  // The client has just lost its subscriptions, and queues again as soon as they are back.
  if (call.votes.queue_position > 0) return;
  // A reader of one name may wait for another one, so the names must not be barred for ever.
  if (several && !queues && call.attempts % kWantCycle >= kWantCycle * 3 / 4) return;
  const nanoseconds time = queues ? now - call.started : next_attempt - now;
  call.slot.bars_readers = true;
  StartWant(call, std::min(std::chrono::ceil<milliseconds>(time) + kWantMargin, kLongestWant), now);
}

void Permits::AdmitReaders(Acquisition& call, TimePoint now) {
  if (call.slot.bars_readers) StartWant(call, milliseconds(0), now);
}

void Permits::StartWant(const Acquisition& call, milliseconds time, TimePoint now) {
  Round& round =
      rounds_.New(RequestKind::kWant, leases_.New(call.names, time), context_.Deadline(now));
  rounds_.StartInBackground(round, context_.all_nodes(), now);
}

// S7: a node that misses the downgrade still keeps writers out, so the validity does not change.
void Permits::Downgrade(LeaseId id, StatusDone done, TimePoint now) {
  Lease* const lease = leases_.FindOpen(id);
  if (lease != nullptr && !lease->share.shares) lease->share = {.shares = true, .downgraded = true};
  extensions_.Extend(id, milliseconds(0), std::move(done), now);
}

}  // namespace holdfast::core
