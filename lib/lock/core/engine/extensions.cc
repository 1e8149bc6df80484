#include "lock/core/engine/extensions.h"

#include <algorithm>
#include <utility>

namespace holdfast::core {
namespace {

// Locks are extended at a third of their ttl, so that two more tries fit before the loss.
constexpr int kTries = 3;

}  // namespace

void Extensions::Extend(LeaseId id, milliseconds ttl, StatusDone done, TimePoint now) {
  Lease* const lease = leases_.FindOpen(id);
  if (lease == nullptr) return done(Leases::ClosedStatus());
  leases_.CheckExpiry(*lease, now);
  if (!lease->held()) return done(leases_.LostStatus(*lease));
  if (lease->unlocked()) return done(absl::OkStatus());
  if (lease->attached()) leases_.SetMargin(*lease, ttl);
  Round& round = NewRound(*lease, ttl, context_.Deadline(now));
  round.done = std::move(done);
  rounds_.Start(round, now);
}

Round& Extensions::NewRound(Lease& lease, milliseconds ttl, TimePoint deadline) {
  Round& round = rounds_.New(RequestKind::kExtend, lease, deadline);
  round.ttl = ttl;
  round.notified = lease.queue.late.notified;
  ++lease.extension.pending;
  lease.extension.latest = &round;
  return round;
}

void Extensions::StartAutoExtend(Lease& lease, milliseconds max_hold, TimePoint now) {
  if (max_hold.count() > 0) lease.extension.hold_until = now + max_hold;
  // A late grant has used up much of the ttl already.
  const TimePoint granted = std::min(now, lease.valid_until() - lease.ttl() * 3 / 4);
  lease.extension.due = kNever;
  lease.extension.regular = granted + lease.ttl() / kTries;
  ExtendNoLaterThan(lease, lease.extension.regular);
  ExtendAfterDelay(lease, now);  // R8: some node may not grant the lock.
}

// Rounds the time down, so that many extensions go to each node in one write.
void Extensions::ExtendNoLaterThan(Lease& lease, TimePoint when) {
  if (when >= lease.extension.due) return;
  lease.extension.due = when;
  const nanoseconds step =
      std::clamp<nanoseconds>(nanoseconds(lease.ttl()) / 200, milliseconds(1), milliseconds(50));
  context_.SetTimer(Timer::kAutoExtend, lease.number,
                    TimePoint(when.time_since_epoch() / step * step));
}

void Extensions::ExtendAfterDelay(Lease& lease, TimePoint now) {
  const nanoseconds pause = nanoseconds(lease.ttl()) / 20;
  ExtendNoLaterThan(lease,
                    now + std::clamp<nanoseconds>(pause, milliseconds(5), milliseconds(500)));
}

void Extensions::OnAutoExtendTimer(Lease& lease, TimePoint now) {
  const bool early = std::exchange(lease.extension.due, kNever) < lease.extension.regular;
  if (early && (nodes_.admission().voters() - lease.ConfirmedBeyond(now)).none()) {
    return ExtendNoLaterThan(lease, lease.extension.regular);
  }
  milliseconds ttl = lease.ttl();
  if (lease.extension.hold_until != kNever) {
    // The last extension goes no further than max_hold. Then the lock expires.
    ttl = std::min(ttl, std::chrono::floor<milliseconds>(lease.extension.hold_until - now));
    const TimePoint until = CertainUntil(now, ttl, context_.options.drift_factor);
    // Before that, a long manual extension must not end the automatic ones.
    if (ttl < kMinTtl || (ttl < lease.ttl() && until <= lease.valid_until())) return;
  }
  Round& round = NewRound(lease, ttl, context_.Deadline(now));
  round.automatic = true;
  rounds_.Start(round, now);
}

void Extensions::Decide(Round& round, TimePoint now) {
  Lease& lease = round.lease();
  const Verdict verdict = round.votes.verdict();
  // An extension that was too short to change the validity does not change the margin either.
  if (verdict == Verdict::kWon && lease.held() && !lease.attached() &&
      CertainUntil(round.sent(), round.ttl, context_.options.drift_factor) >= lease.valid_until()) {
    leases_.SetMargin(lease, round.ttl);
  }
  if (!lease.held()) return Complete(round, leases_.LostStatus(lease, &round), now);
  if (verdict == Verdict::kUndecided) return;
  if (verdict == Verdict::kWon) {
    if (!lease.attached()) return Complete(round, absl::OkStatus(), now);
    const char* const why = "its validity ran out while it was extended";
    return Complete(round, leases_.Failed(lease, Failure::Kind::kUndecided, why, &round), now);
  }
  // An attached lock may be on nodes that had not connected yet. They get a new round, because
  // servers only count together if all were known when each got its request.
  const bool missed_nodes = lease.attached() && round.missed_nodes(now);
  // Rule 13. A downgrade, which has ttl 0, is not repeated.
  const bool broke =
      rounds_.NeedsReconnect(round, now) && round.ttl.count() > 0 && now < round.deadline;
  if ((missed_nodes || broke) && round.done && KindOf(round.votes) != Failure::Kind::kLost) {
    Round& again = NewRound(lease, round.ttl, round.deadline);
    again.done = std::move(round.done);
    --lease.extension.pending;
    rounds_.End(round);
    return rounds_.StartWhenSettled(again, now);
  }
  Complete(round, leases_.FailureOf(round), now);
}

void Extensions::Cancel(Lease& lease, TimePoint now) {
  const auto cancel = [&](Round& round) {
    if (round.kind() != RequestKind::kExtend || &round.lease() != &lease) return;
    rounds_.CastUnanswered(round, now);
    Complete(round, leases_.LostStatus(lease, &round), now);
  };
  // Many locks may be lost at the same time, so the usual case of a single extension must be fast.
  if (lease.extension.pending == 1 && lease.extension.latest) cancel(*lease.extension.latest);
  if (lease.extension.pending > 0) rounds_.ForEachActive(cancel);
}

void Extensions::Complete(Round& round, absl::Status status, TimePoint now) {
  Lease& lease = round.lease();
  --lease.extension.pending;
  if (lease.extension.latest && &*lease.extension.latest == &round)
    lease.extension.latest = nullptr;
  // An automatic extension has not failed if the holder ends the lock. A downgrade has ttl 0.
  const bool needless = round.automatic && lease.phase() == Lease::Phase::kEnded;
  if (round.ttl.count() > 0 && !needless) report_.Extended(round, status, now);
  if (round.automatic && lease.held()) {
    // Until the loss there is always time for one more try.
    lease.extension.regular = status.ok() ? round.sent() + lease.ttl() / kTries : now;
    status.ok() ? ExtendNoLaterThan(lease, lease.extension.regular) : ExtendAfterDelay(lease, now);
  }
  rounds_.Complete(round, std::move(status));
}

}  // namespace holdfast::core
