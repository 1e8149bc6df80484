#include "lock/core/engine/permits.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/assert.h"

namespace holdfast::core {
namespace {

constexpr int kMaxDelayDoublings = 7;  // How often SplitVoteDelay() doubles at most.
constexpr milliseconds kMinSplitVoteDelay = kMaxSplitVoteDelay / (1 << kMaxDelayDoublings);

// The maximum number of retries after the nodes have granted different permit numbers. Applies only
// to calls that do not queue.
constexpr int kMaxSlotMismatches = 6;

// A waiting writer blocks new readers for this much longer than it expects to need, but never for
// longer than kMaxReaderBlock, because the writer may be gone.
constexpr milliseconds kReaderBlockMargin{100};
constexpr milliseconds kMaxReaderBlock{5'000};

// A writer that polls for several locks blocks readers only in the first 24 of every 32 attempts.
constexpr int kAttemptsPerCycle = 32;
constexpr int kBlockingAttemptsPerCycle = 24;

}  // namespace

nanoseconds SplitVoteDelay(const Votes& votes, int earlier_splits) {
  nanoseconds delay = kMinSplitVoteDelay * (1 << std::min(earlier_splits, kMaxDelayDoublings));
  for (int node = 0; node < votes.node_count(); ++node) {
    delay = std::max(delay, votes.round_trips[node] * 5 / 4);  // A round trip, and a margin.
  }
  return delay;
}

// Permits have slot numbers, and the nodes search for a free one from a number that the caller
// chooses at random. So the order in which several callers' requests reach a node rarely matters.
void Permits::PrepareAttempt(Acquisition& call) {
  Lease& lease = call.round->lease();
  Share& share = lease.share;
  share = {.is_shared = true, .limit = call.options->max_holders};
  if (share.limit == 0) return;
  call.round->slots.assign(context_.node_count(), {});
  const int next_permit_slot = std::exchange(call.sharing_progress.next_permit_slot, 0);
  share.preferred_slot = next_permit_slot > 0
                             ? next_permit_slot
                             : 1 + static_cast<int>(context_.Random() % share.limit);
  share.needs_preferred_slot = next_permit_slot > 0 && call.stage == Acquisition::Stage::kQueued;
}

bool Permits::HasAgreedPermitSlot(const Round& round) {
  return round.lease().share.limit == 0 || AgreedPermitSlot(round.slots, round.votes.quorum()) != 0;
}

// After one mismatch, a caller asks for the number that the lowest-numbered node has granted it.
// That node gave each caller a different number, so the callers stop colliding. After further
// mismatches, it picks at random among the numbers that most nodes offer.
void Permits::ChooseNextPermitSlot(Acquisition& call) {
  const std::uint64_t choice =
      call.sharing_progress.slot_mismatch_count == 0 ? 0 : context_.Random();
  call.sharing_progress.next_permit_slot = MostOfferedPermitSlot(call.round->slots, choice);
}

NextAction Permits::DecideSlotMismatch(Acquisition& call, TimePoint now) {
  Round& round = *call.round;
  ChooseNextPermitSlot(call);
  const nanoseconds delay = SplitVoteDelay(round.votes, /*earlier_splits=*/0);
  if (round.votes.count(Vote::kPending) > 0) {
    // The missing answers may still complete a quorum for one slot, so wait for them briefly.
    rounds_.StopWaitingAt(round, now + delay);
    return {};
  }
  const TimePoint retry_at = now + context_.RandomTime(delay);
  ++call.sharing_progress.slot_mismatch_count;
  if (call.sharing_progress.slot_mismatch_count > kMaxSlotMismatches ||
      retry_at + delay >= call.deadline) {
    return NextAction::Fail(Failure::Kind::kUndecided, "the nodes granted different permits");
  }
  // A permit is probably free, so even a caller that wants a single attempt gets another one.
  return {.step = NextAction::Step::kRepeat, .start_at = retry_at};
}

void Permits::KeepAgreedPermitSlot(Round& round, TimePoint now) {
  Lease& lease = round.lease();
  if (lease.share.limit == 0) return;
  lease.share.slot = AgreedPermitSlot(round.slots, context_.quorum());
  lease.share.requested_at = round.sent_at();
  Assert(lease.share.slot != 0, "a quorum has granted the same slot");
  NodeSet wrong_slot;
  for (const int node : context_.all_nodes()) {
    if (round.slots[node].empty() || round.slots[node].front() == lease.share.slot) continue;
    Leases::RemoveConfirmation(lease, node);
    round.votes.Recast(node, Vote::kAbsent);
    wrong_slot.set(node);
  }
  if (wrong_slot.any()) StartRenumberingPermit(lease, wrong_slot, now);
}

bool Permits::MovePermitIfWrongSlot(Lease& lease, int node, const Grant& grant, TimePoint now) {
  const int agreed = lease.share.slot;
  if (agreed == 0 || grant.slots.empty() || grant.slots.front() == agreed) return false;
  StartRenumberingPermit(lease, NodeSet().set(node), now);
  return true;
}

void Permits::StartRenumberingPermit(Lease& lease, NodeSet wrong_slot, TimePoint now) {
  if (lease.phase() == Lease::Phase::kEnded) return;
  Round& round = rounds_.New(RequestKind::kMovePermit, lease, context_.Deadline(now));
  round.ttl = milliseconds(0);
  rounds_.StartInBackground(round, wrong_slot, now);
}

void Permits::CastGrantVote(Round& round, int node, const Grant& grant) {
  leases_.RecordGrant(round, node, std::span(&grant.counter, 1));
  if (round.lease().share.limit > 0) round.slots[node] = grant.slots;
  round.queue.queued.reset(node);
  round.votes.Recast(node, Vote::kGranted);
}

void Permits::CastLimitMismatchVote(Round& round, int node, answer::LimitMismatch other) {
  round.votes.limit_mismatch.set(node);
  round.votes.max_holders = other.limit;
  round.votes.requested_max_holders = round.lease().share.limit;
  round.votes.Cast(node, Vote::kRefused, absl::StrCat("its number of permits is ", other.limit));
}

void Permits::RecordSharedHolders(Round& round, int node, const answer::LockBusy& busy) {
  if (!busy.holders) return;
  Votes& votes = round.votes;
  std::string& holder = votes.ViewOf(node).holder;
  if (*busy.holders == 0) {
    holder = "a caller whose turn comes first";
    return;
  }
  votes.holders = std::max(votes.holders, *busy.holders);
  // Prefer the caller's number of permits: the node has not objected to it, whereas `busy.limit`
  // may come from holders that acquired before the semaphore was resized.
  const Share& own = round.lease().share;
  const int limit = busy.limit > 0 && own.limit > 0 ? own.limit : busy.limit;
  if (votes.limit_mismatch.none()) votes.max_holders = limit;
  holder = HoldersText(*busy.holders, limit);
  // Readers do not exclude a reader, so a waiting writer must have caused the refusal.
  const bool is_reader = own.is_shared && own.limit == 0;
  if (is_reader && limit == 0) holder += " with a writer waiting";
}

// A queue entry already keeps new readers and permits out. But a writer that polls has no entry,
// and a writer that wants several locks is queued for only one of them.
void Permits::BlockReaders(Acquisition& call, bool will_queue, TimePoint next_attempt,
                           TimePoint now) {
  if (call.votes.holders == 0 || WantsSharedLock(*call.options)) return;
  const bool has_several_names = call.names.size() > 1;
  if (will_queue && !has_several_names) return;
  // A writer that had a queue entry needs no block. It only gets here if its client has lost its
  // Pub/Sub subscriptions, and it queues again as soon as they are back.
  if (call.votes.queue_position > 0) return;
  // A writer that polls for several locks stops blocking readers for the last attempts of each
  // cycle. Otherwise it could deadlock with a reader that holds one lock and waits for another.
  const bool is_end_of_cycle = call.attempts % kAttemptsPerCycle >= kBlockingAttemptsPerCycle;
  if (has_several_names && !will_queue && is_end_of_cycle) return;
  const nanoseconds expected_wait = will_queue ? now - call.started_at : next_attempt - now;
  const milliseconds block_for = std::min(
      std::chrono::ceil<milliseconds>(expected_wait) + kReaderBlockMargin, kMaxReaderBlock);
  call.sharing_progress.has_blocked_readers = true;
  SendReaderBlock(call, block_for, now);
}

void Permits::UnblockReaders(Acquisition& call, TimePoint now) {
  if (call.sharing_progress.has_blocked_readers) SendReaderBlock(call, milliseconds(0), now);
}

void Permits::SendReaderBlock(const Acquisition& call, milliseconds block_for, TimePoint now) {
  Lease& lease = leases_.New(call.names, block_for);
  Round& round = rounds_.New(RequestKind::kBlockReaders, lease, context_.Deadline(now));
  rounds_.StartInBackground(round, context_.all_nodes(), now);
}

// A downgrade is an extension with ttl 0. A node that misses it still keeps writers out, so the
// validity does not change (S7).
void Permits::Downgrade(LeaseId id, StatusDone done, TimePoint now) {
  Lease* const lease = leases_.FindById(id);
  if (lease != nullptr && !lease->share.is_shared) {
    lease->share = {.is_shared = true, .was_downgraded = true};
  }
  extensions_.Extend(id, milliseconds(0), std::move(done), now);
}

}  // namespace holdfast::core
