// The extension, loss and release of leases, and the inspection of locks.
#include <algorithm>
#include <span>
#include <utility>

#include "lock/core/engine.h"

namespace holdfast::core {
namespace {

constexpr char kNotInTime[] = "it was not extended in time";
constexpr char kToldOtherwise[] = "its holder was told by the clock before this was read";

}  // namespace

// Makes a lease of which only the token is known. No caller has the lease yet.
LeaseNo Engine::LeaseOfToken(std::span<const std::string> names, std::string_view token,
                             TimePoint now) {
  const LeaseNo index = NewLease(names, max_ttl());
  LeaseSlot& lease = leases_[index];
  token.copy(lease.nonce.data(), lease.nonce.size());
  lease.share = ShareOfToken(token).value_or(Share());
  lease.phase = LeaseSlot::Phase::kEnded;
  lease.attached = true;
  lease.told = NodeSet::First(nodes());
  lease.gone_by = now + max_ttl();
  return index;
}

LeaseId Engine::Attach(std::span<const std::string> names, std::string_view token, TimePoint now) {
  const LeaseNo index = LeaseOfToken(names, token, now);
  LeaseSlot& lease = leases_[index];
  lease.phase = LeaseSlot::Phase::kHeld;
  lease.gives_way = true;
  lease.open = true;
  ++open_leases_;
  ++report_.counters().held;
  return {index, lease.generation};
}

bool Engine::IsOpen(LeaseId id) const {
  if (!leases_.InUse(id.slot)) return false;
  const LeaseSlot& lease = leases_[id.slot];
  return lease.open && lease.generation == id.generation;
}

void Engine::Observe(LeaseId id, LeaseObserver* observer) {
  if (!IsOpen(id)) return;
  LeaseSlot& lease = leases_[id.slot];
  lease.observer = observer;
  if (lease.attached) return;
  if (!observer->OnValidity(lease.valid_until, lease.valid_until - lease.margin)) {
    Lose(id.slot, kToldOtherwise);
  }
}

void Engine::Extend(LeaseId id, milliseconds ttl, StatusDone done, TimePoint now) {
  if (!IsOpen(id)) return done(ClosedStatus());
  LeaseSlot& lease = leases_[id.slot];
  if (!lease.attached && now >= lease.valid_until - lease.margin) Lose(id.slot, kNotInTime);
  if (lease.phase != LeaseSlot::Phase::kHeld) return done(LostStatus(lease));
  if (lease.unlocked) return done(absl::OkStatus());
  if (lease.attached) lease.margin = LossMargin(ttl);
  const RoundNo r = NewExtension(id.slot, ttl, now);
  rounds_[r].done = std::move(done);
  Begin(r, now);
}

RoundNo Engine::NewExtension(LeaseNo index, milliseconds ttl, TimePoint now) {
  const RoundNo r = NewRound(Round::Kind::kExtend, index, now + options_.command_timeout);
  rounds_[r].ttl = ttl;
  ++leases_[index].extending;
  leases_[index].extension = r;
  return r;
}

void Engine::JudgeExtend(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  LeaseSlot& lease = leases_[round.lease];
  if (lease.phase != LeaseSlot::Phase::kHeld) return Complete(r, LostStatus(lease, &round), now);
  switch (round.votes.verdict()) {
    case Verdict::kUndecided:
      return;
    case Verdict::kWon:
      if (lease.attached) {
        return Complete(r,
                        Failed(lease, Failure::Kind::kUndecided,
                               "its validity ran out while it was extended", &round),
                        now);
      }
      // An extension that was too short to change the validity does not change the margin either.
      if (CertainUntil(round.sent, round.ttl, options_.drift_factor) >= lease.valid_until &&
          lease.margin != LossMargin(round.ttl)) {
        lease.margin = LossMargin(round.ttl);
        Hold(round.lease);
      }
      if (lease.phase != LeaseSlot::Phase::kHeld) {
        return Complete(r, LostStatus(lease, &round), now);
      }
      return Complete(r, absl::OkStatus(), now);
    case Verdict::kLost:
      if (lease.attached && round.hasty && round.done && !round.overdue && now < round.deadline &&
          KindOf(round.votes) != Failure::Kind::kLost) {
        return ExtendAgain(r, now);
      }
      return Complete(r, FailureOf(round), now);
  }
}

// A lock that was taken over by its token may be on nodes that had not connected yet. They are
// asked in a new round, because servers only count together if all were known when each was asked.
void Engine::ExtendAgain(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  const RoundNo next = NewExtension(round.lease, round.ttl, now);
  rounds_[next].deadline = round.deadline;
  rounds_[next].done = std::move(round.done);
  EndRound(r);
  --leases_[round.lease].extending;
  if (gate_.awaits_nodes(now)) return AwaitGate(next);
  Launch(next, now);
}

// Called after each answer about a held lease. A confirmation can only prolong the lease. A denial
// may leave the lease without a quorum, and then the lease is lost at once.
void Engine::Refresh(LeaseNo index, TimePoint now) {
  LeaseSlot& lease = leases_[index];
  if (lease.phase != LeaseSlot::Phase::kHeld || lease.unlocked) return;
  const TimePoint until = lease.validity.Until(quorum());
  // The validity of an attached lock is unknown until a quorum has confirmed it at the same time.
  if (lease.attached && (until == kLongAgo || now >= until - lease.margin)) return;
  if (now >= until) return Lose(index, "it is gone on too many nodes");
  if (until == lease.valid_until) return;
  lease.attached = false;
  lease.valid_until = until;
  Hold(index);
}

// Called when the validity has changed.
void Engine::Hold(LeaseNo index) {
  LeaseSlot& lease = leases_[index];
  const TimePoint lost_at = lease.valid_until - lease.margin;
  SetTimer(TimerKind::kLease, index, lost_at);
  if (lease.observer != nullptr && !lease.observer->OnValidity(lease.valid_until, lost_at)) {
    Lose(index, kToldOtherwise);
  }
}

void Engine::Lose(LeaseNo index, const char* why) {
  LeaseSlot& lease = leases_[index];
  if (lease.phase != LeaseSlot::Phase::kHeld) return;
  lease.phase = LeaseSlot::Phase::kLost;
  ClearTimer(TimerKind::kKeeper, index);
  --report_.counters().held;
  // This call may destroy the observer.
  if (LeaseObserver* const observer = std::exchange(lease.observer, nullptr)) observer->OnLost();
  report_.Lost(lease, why);
}

void Engine::Release(LeaseId id, StatusDone done, TimePoint now) {
  if (!IsOpen(id)) {
    if (done) done(ClosedStatus());
    return;
  }
  LeaseSlot& lease = leases_[id.slot];
  // If the loop is late, the watch thread may have reported the loss already.
  if (!lease.attached && now >= lease.valid_until - lease.margin) Lose(id.slot, kNotInTime);
  if (lease.attached) lease.gone_by = std::max(lease.gone_by, now + max_ttl());
  const bool lost = lease.phase == LeaseSlot::Phase::kLost;
  absl::Status status = lost ? LostStatus(lease) : absl::OkStatus();
  End(id.slot);
  EndExtensions(id.slot, now);
  if (lease.job != nullptr && !lease.fires) StartEnded(id.slot, now);
  --open_leases_;
  lease.open = false;  // Last, because a closed lease is freed after its last round.
  if (!lost && (!done || lease.unlocked)) {
    report_.Released(lease, absl::OkStatus());  // The result is not awaited.
  }
  if (!lost && !lease.unlocked) return StartRelease(id.slot, std::move(done), now);
  // Rule 7: the answer does not wait for any node. The keys of an expired lock are gone. If the
  // lock was lost before it expired, or if a late extension may have prolonged it, the nodes are
  // told to release it.
  const TimePoint gone_by = lease.stretched ? lease.gone_by : lease.valid_until;
  if (lease.fires || lease.queued || (now < gone_by && !lease.unlocked)) {
    StartRelease(id.slot, nullptr, now);
  } else {
    FreeIfUnused(id.slot);
  }
  if (done) done(std::move(status));
}

void Engine::Forget(LeaseId id, TimePoint now) {
  if (!IsOpen(id)) return;
  if (leases_[id.slot].queued) DropPlaces(id.slot, now);
  End(id.slot);
  leases_[id.slot].open = false;
  --open_leases_;
  FreeIfUnused(id.slot);
}

// The holder has no claim on the lease any more.
void Engine::End(LeaseNo index) {
  LeaseSlot& lease = leases_[index];
  if (lease.phase == LeaseSlot::Phase::kHeld) --report_.counters().held;
  lease.phase = LeaseSlot::Phase::kEnded;
  lease.observer = nullptr;
  ClearTimer(TimerKind::kLease, index);
  if (lease.kept) ClearTimer(TimerKind::kKeeper, index);
}

void Engine::EndExtensions(LeaseNo index, TimePoint now) {
  const LeaseSlot& lease = leases_[index];
  if (lease.extending == 0) return;
  // Many locks may be lost at the same time, so the usual case of a single extension must be fast.
  if (lease.extending == 1 && IsExtensionOf(lease.extension, index)) {
    return EndExtension(lease.extension, now);
  }
  rounds_.ForEach([&](RoundNo r, const Round&) {
    if (IsExtensionOf(r, index)) EndExtension(r, now);
  });
}

bool Engine::IsExtensionOf(RoundNo r, LeaseNo lease) const {
  if (!rounds_.InUse(r)) return false;
  const Round& round = rounds_[r];
  return round.active && round.lease == lease && round.kind == Round::Kind::kExtend;
}

void Engine::EndExtension(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  CastUnanswered(round, now);
  Complete(r, LostStatus(leases_[round.lease], &round), now);
}

void Engine::StartRelease(LeaseNo index, StatusDone done, TimePoint now) {
  LeaseSlot& lease = leases_[index];
  const RoundNo r = NewRound(Round::Kind::kRelease, index, now + options_.command_timeout);
  if (lease.queued) {
    // Until a node has heard of the release, it may give the attempt its turn.
    lease.gone_by = std::max(lease.gone_by, now + lease.ttl);
    PlanHandOver(rounds_[r], now);
  }
  rounds_[r].active = static_cast<bool>(done);
  rounds_[r].done = std::move(done);
  // If no caller waits for the result, the release need not wait for nodes that are still
  // connecting: nodes with the lock are asked at once, or when they are connected again.
  if (!rounds_[r].active) return Launch(r, now);
  Begin(r, now);
}

// A release succeeds as soon as a quorum has deleted the lock. The lock was lost before if so many
// nodes did not have it that there was no quorum. Otherwise the release also succeeds if a quorum
// is free, without waiting for nodes whose connections broke.
void Engine::JudgeRelease(RoundNo r, TimePoint now) {
  const Round& round = rounds_[r];
  const Tally& tally = round.votes;
  const int absent = tally.count(Vote::kAbsent);
  const int free = tally.count(Vote::kGranted) + absent;
  if (tally.verdict() == Verdict::kWon) return Complete(r, absl::OkStatus(), now);
  if (nodes() - absent < quorum()) return Complete(r, FailureOf(round), now);
  if (tally.count(Vote::kPending) > 0 && (free < quorum() || round.asked.any())) return;
  if (free >= quorum()) return Complete(r, absl::OkStatus(), now);
  Complete(r, FailureOf(round), now);
}

void Engine::Inspect(const std::string& name, InspectDone done, TimePoint now) {
  const LeaseNo lease = NewLease(std::span(&name, 1), milliseconds(0));
  const RoundNo r = NewRound(Round::Kind::kInspect, lease, now + options_.command_timeout);
  rounds_[r].inspected = std::move(done);
  Begin(r, now);
}

void Engine::JudgeInspect(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  if (round.votes.count(Vote::kPending) > 0) return;
  Inspection inspection = {.quorum = quorum(), .nodes = {}};
  for (int node = 0; node < nodes(); ++node) {
    NodeView& view = inspection.nodes.emplace_back();
    if (round.votes.vote(node) == Vote::kGranted) view = round.votes.views[node];
    view.node = name_of(node);
    view.server = admission_.server(node);
    view.denied = round.votes.vote(node) == Vote::kDenied;
    if (round.votes.vote(node) != Vote::kGranted) view.reason = round.votes.reason(node);
    const bool votes = admission_.standing(node) == Admission::Standing::kVoting;
    if (ready_.test(node) && !votes) view.admission = ProblemOfNode(node, now).reason;
  }
  InspectDone done = std::move(round.inspected);
  EndRound(r);
  done(std::move(inspection));
}

void Engine::Complete(RoundNo r, absl::Status status, TimePoint now) {
  Round& round = rounds_[r];
  StatusDone done = std::move(round.done);
  EndRound(r);
  if (round.kind == Round::Kind::kExtend) {
    --leases_[round.lease].extending;
    if (round.ttl.count() > 0) AfterExtension(round, status, now);  // A downgrade has ttl 0.
  } else if (round.kind == Round::Kind::kRelease) {
    if (status.ok()) report_.ReleaseTook(now - round.sent);
    report_.Released(leases_[round.lease], status);
  }
  if (!done) return;
  ++callbacks_;
  done(std::move(status));
}

// --- Outcomes in words -------------------------------------------------------------------------

absl::Status Engine::FailureOf(const Round& round) const {
  return MakeFailure(leases_[round.lease].keys.Text(),
                     core::FailureOf(round.votes, options_.admission.nodes));
}

// `round` has the votes, and may be null.
absl::Status Engine::Failed(const LeaseSlot& lease, Failure::Kind kind, std::string summary,
                            const Round* round) const {
  Failure failure = {.kind = kind, .summary = std::move(summary)};
  if (round != nullptr) failure.votes = InWords(round->votes, options_.admission.nodes);
  return MakeFailure(lease.keys.Text(), failure);
}

absl::Status Engine::LostStatus(const LeaseSlot& lease, const Round* round) const {
  if (lease.phase == LeaseSlot::Phase::kEnded) {
    return Failed(lease, Failure::Kind::kLost, "it was released");
  }
  if (round == nullptr) {
    return Failed(lease, Failure::Kind::kLost, "lost: it expired, or is gone on too many nodes");
  }
  if (nodes() - round->votes.count(Vote::kAbsent) < quorum()) return FailureOf(*round);
  return Failed(lease, Failure::Kind::kLost, "lost: it could not be extended in time", round);
}

absl::Status Engine::ClosedStatus() {
  return MakeFailure("lock", {.kind = Failure::Kind::kLost, .summary = "it was released before"});
}

}  // namespace holdfast::core
