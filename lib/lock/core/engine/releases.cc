#include "lock/core/engine/releases.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace holdfast::core {

void Releases::Release(LeaseId id, StatusDone done, TimePoint now) {
  Lease* const open = leases_.FindOpen(id);
  if (open == nullptr) {
    if (done) done(Leases::ClosedStatus());
    return;
  }
  Lease& lease = *open;
  LeaseOnNodes& on_nodes = lease.on_nodes;
  leases_.CheckExpiry(lease, now);  // The watch thread may have reported the loss already.
  if (lease.attached()) on_nodes.gone_by = std::max(on_nodes.gone_by, now + lease.ttl());
  const bool lost = !lease.held();
  if (!lost) Report::EndHold(lease, now);
  absl::Status status = lost ? leases_.LostStatus(lease) : absl::OkStatus();
  leases_.End(lease);
  extensions_.Cancel(lease, now);
  if (lease.job != nullptr && !lease.job->must_withdraw) {
    // A run that holds no lock has no release for its caller to wait for.
    const bool awaits_outcome = !lost && lease.unlocked();
    RecordOutcome(lease, awaits_outcome ? std::exchange(done, nullptr) : nullptr, now);
  }
  if (!lost && (!done || lease.unlocked())) report_.Released(lease, status);
  // Rule 7: the release of a lost lock does not wait for any node. The keys of an expired lock are
  // gone. But the lock may have been lost before it expired, or prolonged by a late extension.
  const bool has_keys =
      !lease.unlocked() && now < (on_nodes.extended ? on_nodes.gone_by : lease.valid_until());
  if (!lost && !lease.unlocked()) {
    Start(lease, std::exchange(done, nullptr), now);
  } else if (has_keys || lease.must_withdraw_run() || lease.queued()) {
    Start(lease, nullptr, now);
  }
  leases_.Close(lease);
  if (done) done(std::move(status));
}

void Releases::Forget(LeaseId id, TimePoint now) {
  Lease* const lease = leases_.FindOpen(id);
  if (lease == nullptr) return;
  if (lease->queued()) leases_.OnDetached(*lease);
  // The process that takes over a detached lock does not know its places in queues. If a node
  // handed the lock to such a place, nobody would release it there.
  if (lease->queue.queued_on.any()) {
    Round& drop = rounds_.New(RequestKind::kDrop, *lease, context_.Deadline(now));
    rounds_.StartInBackground(drop, lease->queue.queued_on, now);
  }
  leases_.End(*lease);
  leases_.Close(*lease);
}

// Rule 4: a failed attempt is released on all nodes that were sent it, even if they refused or did
// not answer. The release follows the acquire in the same stream.
void Releases::Undo(Round& round, TimePoint now) {
  Lease& lease = round.lease();
  rounds_.End(round);
  leases_.End(lease);
  lease.queue.wait = nullptr;
  if (lease.on_nodes.may_have_keys.any()) Start(lease, nullptr, now);
}

void Releases::Start(Lease& lease, StatusDone done, TimePoint now) {
  Assert(!lease.held() || lease.unlocked(), "no caller believes to hold a released lock");
  Round& round = rounds_.New(RequestKind::kRelease, lease, context_.Deadline(now));
  if (lease.queued()) {
    // Until a node gets the release, it may give the attempt its turn.
    lease.on_nodes.gone_by = std::max(lease.on_nodes.gone_by, now + lease.ttl());
    PlanHandOver(round, now);
  }
  // Without a caller, the release need not wait for nodes that are still connecting: nodes with the
  // lock get it at once, or when they are connected again.
  if (!done) return rounds_.StartInBackground(round, context_.all_nodes(), now);
  round.done = std::move(done);
  rounds_.Start(round, now);
}

void Releases::RecordOutcome(Lease& lease, StatusDone done, TimePoint now) {
  Round& round = rounds_.New(RequestKind::kEndRun, lease, context_.Deadline(now));
  if (!done) return rounds_.StartInBackground(round, lease.on_nodes.may_have_keys, now);
  round.done = std::move(done);
  round.skipped = context_.all_nodes() - lease.on_nodes.may_have_keys;
  rounds_.Start(round, now);
}

// All nodes get the same hint and period, so they agree on the next counter, and leave the lock to
// polling clients at the same time. Most releases name no period, which saves the nodes work.
void Releases::PlanHandOver(Round& release, TimePoint now) {
  const LeaseInQueue& entry = release.lease().queue;
  release.proposed_fence = nodes_.ProposeFence(now);
  const PauseForPollers pause = context_.options.pause_for_pollers;
  if (!entry.may_pause || pause == PauseForPollers::kNever) return;
  release.expects_pollers = pause == PauseForPollers::kAlways || nodes_.any_has_old_clients();
  const std::int64_t period = nodes_.NodeMicros(now) / kPausePeriodUs * kPausePeriodUs;
  if (entry.wanted_since == kNever || nodes_.NodeMicros(entry.wanted_since) < period) {
    release.pause_period_us = period;
  }
}

void Releases::Count(Round& round, int node, answer::Released released, TimePoint now) {
  // This client got the lock without waiting, so its first release had no hand-over.
  if (released.others_wait && !round.lease().queued()) {
    leases_.SetQueued(round.lease());
    PlanHandOver(round, now);
  }
  rounds_.CountRelease(round, node, released, now);
}

// A release succeeds as soon as a quorum has deleted the lock. The lock was lost before if so many
// nodes did not have it that there was no quorum. Otherwise the release also succeeds if a quorum
// is free, without waiting for nodes whose connections broke.
void Releases::Decide(Round& round, TimePoint now) {
  if (round.kind() == RequestKind::kEndRun) return DecideOutcome(round);
  const Tally& tally = round.votes;
  const bool was_lost = tally.Blocks(tally.count(Vote::kAbsent));
  const bool is_free = tally.count(Vote::kGranted) + tally.count(Vote::kAbsent) >= tally.quorum();
  const bool waits = tally.count(Vote::kPending) > 0 && (!is_free || round.awaits_confirmation());
  if (waits && !was_lost && tally.verdict() != Verdict::kWon) return;
  absl::Status status = is_free && !was_lost ? absl::OkStatus() : leases_.FailureOf(round);
  if (status.ok()) report_.ReleaseTook(now - round.sent());
  report_.Released(round.lease(), status);
  rounds_.Complete(round, std::move(status));
}

// The caller waits until a quorum has the outcome of its run. The call succeeds even without one,
// because no lock stays taken, and the outcome is repeated in the background.
void Releases::DecideOutcome(Round& round) {
  const Tally& tally = round.votes;
  const int confirmed = tally.count(Vote::kGranted) + tally.count(Vote::kAbsent);
  const NodeSet pending = tally.nodes_with(Vote::kPending) - round.skipped;
  if (confirmed < tally.quorum() && pending.any()) return;
  rounds_.Complete(round, absl::OkStatus());
}

}  // namespace holdfast::core
