#include "lock/core/engine/extensions.h"

#include <algorithm>
#include <utility>

#include "lock/core/admission/lock_timing.h"

namespace holdfast::core {
namespace {

// The times of automatic extensions are rounded down to a multiple of ttl/200, so that many
// extensions go to each node in one write. That step stays within the two bounds below.
constexpr int kRoundingStepsPerTtl = 200;
constexpr milliseconds kMinRoundingStep{1};
constexpr milliseconds kMaxRoundingStep{50};

// An extension that retries a failure, or looks for missing keys, is delayed by ttl/20, but by at
// least kMinExtensionDelay and at most kMaxExtensionDelay.
constexpr int kTtlToDelayRatio = 20;
constexpr milliseconds kMinExtensionDelay{5};

// A downgrade to a read lock is sent as an extension with ttl 0.
bool IsDowngrade(const Round& round) { return round.ttl.count() <= 0; }

}  // namespace

void Extensions::Extend(LeaseId id, milliseconds ttl, StatusDone done, TimePoint now) {
  Lease* const lease = leases_.FindById(id);
  if (lease == nullptr) {
    done(Leases::InvalidIdStatus());
    return;
  }
  leases_.CheckExpiry(*lease, now);
  if (!lease->is_held()) {
    done(leases_.LostStatus(*lease));
    return;
  }
  if (lease->runs_without_lock()) {
    done(absl::OkStatus());
    return;
  }
  if (lease->is_unconfirmed()) leases_.SetLossMargin(*lease, ttl);
  Round& round = NewRound(*lease, ttl, context_.Deadline(now), now);
  round.done = std::move(done);
  rounds_.Start(round, now);
}

Round& Extensions::NewRound(Lease& lease, milliseconds ttl, TimePoint deadline, TimePoint now) {
  Round& round = rounds_.New(RequestKind::kExtend, lease, deadline);
  round.ttl = ttl;
  round.kept_time_left = lease.KeptTimeLeft(now);  // A node may have missed the request to keep it.
  round.notified_before = lease.queue.late_grants.arrived_from;
  ++lease.extension.pending_count;
  lease.extension.latest_round = &round;
  return round;
}

void Extensions::StartAutoExtend(Lease& lease, milliseconds max_hold, TimePoint now) {
  if (max_hold.count() > 0) lease.extension.hold_until = now + max_hold;
  // The ttl counts from the request, so after a wait in a queue, much of it may be used up. The
  // first extension then comes sooner.
  const TimePoint granted_at = std::min(now, lease.valid_until() - lease.ttl() * 3 / 4);
  lease.extension.next_at = kNever;
  lease.extension.regular_due_at = granted_at + lease.ttl() / kExtensionsPerTtl;
  ExtendNoLaterThan(lease, lease.extension.regular_due_at);
  // Some nodes may never grant this lock. An early extension finds them, so that a repair can
  // create the keys there (R8).
  ExtendAfterDelay(lease, now);
}

void Extensions::LimitHold(LeaseId id, milliseconds max_hold) {
  Lease* const lease = leases_.FindById(id);
  if (lease == nullptr || !lease->extension.is_automatic()) return;
  TimePoint& hold_until = lease->extension.hold_until;
  hold_until = std::min(hold_until, lease->times.held_since + max_hold);
  if (lease->takeover.partner) lease->takeover.partner->extension.hold_until = hold_until;
}

void Extensions::ExtendNoLaterThan(Lease& lease, TimePoint when) {
  if (when >= lease.extension.next_at) return;
  lease.extension.next_at = when;
  const nanoseconds step = std::clamp<nanoseconds>(nanoseconds(lease.ttl()) / kRoundingStepsPerTtl,
                                                   kMinRoundingStep, kMaxRoundingStep);
  const TimePoint rounded_down(when.time_since_epoch() / step * step);
  context_.SetTimer(Timer::kAutoExtend, lease.number, rounded_down);
}

void Extensions::ExtendAfterDelay(Lease& lease, TimePoint now) {
  const nanoseconds delay = std::clamp<nanoseconds>(nanoseconds(lease.ttl()) / kTtlToDelayRatio,
                                                    kMinExtensionDelay, kMaxExtensionDelay);
  ExtendNoLaterThan(lease, now + delay);
}

void Extensions::OnAutoExtendTimer(Lease& lease, TimePoint now) {
  const bool is_early = lease.extension.next_at < lease.extension.regular_due_at;
  lease.extension.next_at = kNever;
  // An early extension only serves to repair voting nodes that lack the keys.
  if (is_early && (nodes_.admission().voters() - lease.ConfirmedBeyond(now)).none()) {
    ExtendNoLaterThan(lease, lease.extension.regular_due_at);
    return;
  }
  // After the process was suspended, a new verdict takes only one round trip (F13).
  nodes_.ExpireVerdicts(now);
  if (nodes_.does_quorum_await_verdicts()) {
    ExtendNoLaterThan(lease, now + kMaxRoundingStep);
    return;
  }
  milliseconds ttl = lease.ttl();
  if (lease.extension.hold_until != kNever) {
    // The last extension goes no further than max_hold. Then the lock expires.
    ttl = std::min(ttl, std::chrono::floor<milliseconds>(lease.extension.hold_until - now));
    const TimePoint until = CertainUntil(now, ttl, context_.options.drift_factor);
    if (ttl < kMinTtl) return;
    // Skip the last extension before max_hold if the lock is already valid for that long. Never
    // skip an earlier one, even if it gains nothing, because each schedules the next.
    const bool is_last = ttl < lease.ttl();
    if (is_last && until <= lease.valid_until()) return;
  }
  Round& round = NewRound(lease, ttl, context_.Deadline(now), now);
  round.is_automatic = true;
  rounds_.Start(round, now);
}

void Extensions::Decide(Round& round, TimePoint now) {
  Lease& lease = round.lease();
  const Verdict verdict = round.votes.verdict();
  if (verdict == Verdict::kWon && lease.is_held() && !lease.is_unconfirmed()) {
    // A lock is reported as lost a margin before it expires, and that margin depends on the ttl.
    // Adopt this extension's ttl only if the extension determines when the lock expires.
    const TimePoint until = CertainUntil(round.sent_at(), round.ttl, context_.options.drift_factor);
    if (until >= lease.valid_until()) leases_.SetLossMargin(lease, round.ttl);
  }
  // Check this only now: SetLossMargin() marks the lock as lost if the holder's own timer has
  // already fired.
  if (!lease.is_held()) {
    Complete(round, leases_.LostStatus(lease, &round), now);
    return;
  }
  if (verdict == Verdict::kUndecided) return;
  if (verdict == Verdict::kWon) {
    if (lease.is_unconfirmed()) {
      // The confirmations of the quorum came too late to give the lease any validity.
      const char* const why = "its validity ran out while it was extended";
      Complete(round, leases_.ErrorOf(lease, Failure::Kind::kUndecided, why, &round), now);
    } else {
      Complete(round, absl::OkStatus(), now);
    }
    return;
  }

  // A lock that was taken over by its release token is unconfirmed at first, and may be on nodes
  // that had not connected yet. Then ask all nodes again, not only those: Validity combines answers
  // only from servers that the client already knew when it sent each request.
  const bool has_missed_nodes = lease.is_unconfirmed() && round.may_retry_for_missed_nodes(now);
  // An extension that failed because a connection broke is repeated after the reconnect (rule 13).
  const bool awaits_reconnect =
      rounds_.NeedsReconnect(round, now) && !IsDowngrade(round) && now < round.deadline;
  const bool may_succeed_later = has_missed_nodes || awaits_reconnect;
  if (may_succeed_later && round.done && FailureKindOf(round.votes) != Failure::Kind::kLost) {
    Round& again = NewRound(lease, round.ttl, round.deadline, now);
    again.done = std::move(round.done);
    --lease.extension.pending_count;
    rounds_.End(round);
    rounds_.StartAfterFirstConnects(again, now);
    return;
  }
  Complete(round, leases_.FailureOf(round), now);
}

void Extensions::Cancel(Lease& lease, TimePoint now) {
  const auto cancel = [&](Round& round) {
    if (round.kind() != RequestKind::kExtend || &round.lease() != &lease) return;
    rounds_.CastMissingVotes(round, now);
    Complete(round, leases_.LostStatus(lease, &round), now);
  };
  // Many locks may be lost at the same time, so the usual case of a single extension must be fast.
  if (lease.extension.pending_count == 1 && lease.extension.latest_round) {
    cancel(*lease.extension.latest_round);
  }
  if (lease.extension.pending_count > 0) rounds_.ForEachActive(cancel);
}

void Extensions::Complete(Round& round, absl::Status status, TimePoint now) {
  Lease& lease = round.lease();
  --lease.extension.pending_count;
  if (lease.extension.latest_round && &*lease.extension.latest_round == &round) {
    lease.extension.latest_round = nullptr;
  }
  // An automatic extension is not reported as failed if the holder has released the lock meanwhile.
  const bool is_obsolete = round.is_automatic && lease.phase() == Lease::Phase::kEnded;
  if (!IsDowngrade(round) && !is_obsolete) event_reporter_.OnExtended(round, status, now);
  if (lease.is_held()) lease.extension.outage = IsNoQuorum(status) ? status : absl::OkStatus();
  if (round.is_automatic && lease.is_held()) {
    if (status.ok()) {
      lease.extension.regular_due_at = round.sent_at() + lease.ttl() / kExtensionsPerTtl;
      ExtendNoLaterThan(lease, lease.extension.regular_due_at);
    } else {
      // A failed extension is retried until the lock is lost.
      lease.extension.regular_due_at = now;
      ExtendAfterDelay(lease, now);
    }
  }
  rounds_.Complete(round, std::move(status));
}

}  // namespace holdfast::core
