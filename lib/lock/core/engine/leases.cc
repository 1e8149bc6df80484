#include "lock/core/engine/leases.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "base/remedies.h"
#include "lock/core/engine/validity.h"
#include "lock/core/failure.h"
#include "lock/core/limits.h"
#include "lock/core/messages/setting_names.h"

namespace holdfast::core {
namespace {

// Scripts protect a lock from eviction only if its nonce begins with these digits. They show that
// the holder removes that protection when it releases the lock (E7).
constexpr std::string_view kNonceMark = "e71c";
static_assert(kKeptNonceMark.starts_with(kNonceMark));

// Writes `mark`, and then random hexadecimal digits.
void GenerateNonce(Randomness& randomness, std::string_view mark,
                   std::array<char, kNonceDigits>& nonce) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::array<std::uint8_t, (kNonceDigits - kNonceMark.size()) / 2> random;
  randomness.Fill(std::as_writable_bytes(std::span(random)));
  std::size_t next = kNonceMark.copy(nonce.data(), kNonceMark.size());
  for (const std::uint8_t byte : random) {
    nonce[next] = kDigits[byte >> 4];
    nonce[next + 1] = kDigits[byte & 0x0F];
    next += 2;
  }
  // The random digits must not spell the mark of a kept lock by chance.
  if (IsTokenOfKeptLock({nonce.data(), nonce.size()})) nonce[kNonceMark.size()] = '0';
  mark.copy(nonce.data(), mark.size());
}

// Continues the message about a lost lock.
const char* CauseOfLoss(Revocation revocation) {
  switch (revocation) {
    case Revocation::kBroken:
      return ", because somebody has broken it";
    case Revocation::kReleased:
      return ", because it was already released";
    case Revocation::kReleasedOrBroken:
      return ", because somebody has released or broken it";
    case Revocation::kNone:
      break;
  }
  return "";
}

// As above, for a request whose caller may have passed wrong names or a wrong token.
std::string CauseOfLoss(const Round& round) {
  const Revocation revocation = round.votes.revocation;
  std::string cause = CauseOfLoss(revocation);
  // A node that has the keys proves the names and the token right.
  if (!round.lease().is_unconfirmed() || round.votes.count(Vote::kGranted) > 0) return cause;
  if (cause.empty()) return ", because it has expired, or the name or the release token is wrong";
  // The tombstone belongs to the token, and does not say which names were released.
  if (revocation == Revocation::kReleased && round.lease().keys.size() > 1) {
    cause += ", except for any name that was misspelled or left out";
  }
  return cause;
}

// Explains the loss of a lock whose keys have disappeared from the nodes.
std::string WhyKeysAreGone(Revocation revocation) {
  const std::string gone = "it is gone from Redis";
  if (revocation != Revocation::kNone) return gone + CauseOfLoss(revocation);
  return gone + ", as after `holdfast break`, a flush, a restart or a failover";
}

// Returns what to do about a lock that the nodes no longer have, unless somebody has ended it.
Remedies RemediesForLoss(const Round& round) {
  if (round.votes.revocation != Revocation::kNone) return {};
  if (!round.lease().is_unconfirmed()) return {kCheckWorkAfterLoss};
  if (round.votes.count(Vote::kGranted) > 0) return {};
  return {"If it has expired, check your work, because another client may have had the lock",
          "Next time, give the lock a longer TTL, or extend it before it expires"};
}

}  // namespace

Lease& Leases::New(std::span<const std::string> names, milliseconds ttl, bool has_keep_for) {
  const LeaseNumber number = pool_.Take();
  Lease& lease = pool_[number];
  lease.number = number;
  lease.keys.Assign(names, context_.options.key_prefix, context_.options.admission.tags);
  lease.fence = 0;
  lease.on_nodes = {};
  lease.extension = {};
  lease.repair = {};
  lease.queue = {};
  lease.share = {};
  lease.job = nullptr;
  lease.takeover = {};
  lease.kept_until = kLongAgo;
  lease.owner.clear();
  lease.state_ = {.ttl = ttl, .loss_margin = LossMargin(ttl)};
  ++lease.generation_;
  lease.validity_.Reset(context_.node_count());
  GenerateNonce(context_.randomness, has_keep_for ? kKeptNonceMark : kNonceMark, lease.nonce_);
  return lease;
}

Lease& Leases::NewFromToken(std::span<const std::string> names, std::string_view token,
                            TimePoint now) {
  Lease& lease = New(names, context_.options.admission.max_ttl);
  token.copy(lease.nonce_.data(), lease.nonce_.size());
  lease.share = ShareOfToken(token).value_or(Share());
  lease.state_.is_unconfirmed = true;
  lease.on_nodes.may_have_keys = context_.all_nodes();
  lease.on_nodes.keys_expire_by = now + (lease.has_keep_for() ? kMaxKeepFor : lease.ttl());
  return lease;
}

LeaseId Leases::MarkAcquired(Lease& lease) {
  lease.state_.valid_until = lease.validity_.ValidUntil(context_.quorum());
  OnValidityChanged(lease);
  return GiveToCaller(lease);
}

LeaseId Leases::Attach(std::span<const std::string> names, std::string_view token, TimePoint now) {
  nodes_.OnEvidenceOfEarlierLocks();  // The token shows that the nodes have granted a lock before.
  Lease& lease = NewFromToken(names, token, now);
  lease.state_.is_attached_by_token = true;
  lease.state_.tombstone_ttl = 2 * context_.options.admission.max_ttl;
  lease.releaser_id_ = context_.Random();
  lease.queue.may_pause_queue = true;
  EventReporter::OnAttached(lease, now);
  return GiveToCaller(lease);
}

LeaseId Leases::GiveToCaller(Lease& lease) {
  Assert(lease.phase() == Lease::Phase::kAcquiring, "a lease is granted once, before its end");
  lease.state_.phase = Lease::Phase::kHeld;
  lease.state_.has_caller = true;
  ++caller_lease_count_;
  if (IsReported(lease)) ++context_.counters.held;
  return IdOf(lease);
}

void Leases::Pair(Lease& attached, Lease& takeover_lock, TimePoint now) {
  attached.takeover.partner = &takeover_lock;
  takeover_lock.takeover.partner = &attached;
  UpdateValidity(attached, now);
}

void Leases::MarkRunningWithoutLock(Lease& lease, TimePoint until) {
  lease.state_.runs_without_lock = true;
  lease.state_.valid_until = until;
  OnValidityChanged(lease);
}

void Leases::End(Lease& lease) {
  if (lease.is_held() && IsReported(lease)) --context_.counters.held;
  lease.state_.phase = Lease::Phase::kEnded;
  lease.state_.observer = nullptr;
  context_.ClearTimer(Timer::kLeaseLoss, lease.number);
  context_.ClearTimer(Timer::kAutoExtend, lease.number);
}

void Leases::InvalidateId(Lease& lease) {
  Assert(lease.state_.has_caller && lease.phase() == Lease::Phase::kEnded,
         "a lease ends before its ID becomes invalid");
  lease.state_.has_caller = false;
  --caller_lease_count_;
  FreeIfUnused(lease);
}

void Leases::OnRoundFreed(Lease& lease, bool is_confirmed_release) {
  // The last notifications for the lease may still be on their way.
  if (is_confirmed_release && lease.uses_queue() && !lease.is_unconfirmed()) {
    released_.Add(lease.nonce());
  }
  FreeIfUnused(lease);
}

void Leases::FreeIfUnused(Lease& lease) {
  if (lease.state_.has_caller || lease.on_nodes.round_count > 0) return;
  Assert(lease.extension.pending_count == 0 && !lease.queue.waiting_round,
         "a freed lease has no active round");
  if (lease.uses_queue()) queued_.erase(ToAbsl(lease.nonce()));
  pool_.GiveBack(lease.number);
}

Lease* Leases::FindById(LeaseId id) const {
  if (!pool_.InUse(id.slot)) return nullptr;
  Lease& lease = pool_[id.slot];
  const bool is_open = lease.state_.has_caller && lease.generation_ == id.generation;
  return is_open ? &lease : nullptr;
}

void Leases::RecordGrant(Round& round, int node, std::span<const std::int64_t> counters) {
  if (context_.options.fencing) {
    if (round.counters.empty()) round.counters.resize(counters.size() * context_.node_count());
    std::int64_t largest = 0;
    for (std::size_t i = 0; i < counters.size(); ++i) {
      round.counters[node * counters.size() + i] = counters[i];
      largest = std::max(largest, counters[i]);
    }
    context_.fences.ObserveCounter(largest);
    nodes_.OnCounterWritten(node, largest);
  }
  RecordConfirmation(round, node);
}

void Leases::RecordConfirmation(const Round& round, int node) {
  nodes_.OnVoted(node, round.sent_at());
  const TimePoint until = CertainUntil(round.sent_at(), round.ttl, context_.options.drift_factor);
  round.lease().validity_.Confirm(node, until, nodes_.admission().incarnation(node),
                                  round.incarnations_seen());
}

void Leases::RecordLateGrant(Lease& lease, int node) {
  LateGrants& late = lease.queue.late_grants;
  if (!late.awaited.test(node)) return;
  late.arrived_from.set(node);
  const TimePoint until = CertainUntil(late.sent_at, lease.ttl(), context_.options.drift_factor);
  lease.validity_.Confirm(node, until, nodes_.admission().incarnation(node),
                          late.incarnations_seen);
}

void Leases::RecordExtensionVote(Round& round, int node, bool has_lock, TimePoint now) {
  Lease& lease = round.lease();
  lease.queue.late_grants.awaited.reset(node);
  if (has_lock) {
    // A confirmation that comes after the end of the old validity cannot save the lock (rule 6).
    if (!lease.is_unconfirmed() && now >= lease.valid_until()) Expire(lease);
    RecordConfirmation(round, node);
  } else {
    RemoveConfirmation(lease, node);
  }
  round.votes.Cast(node, has_lock ? Vote::kGranted : Vote::kAbsent);
  UpdateValidity(lease, now, round.votes.revocation);
}

void Leases::UpdateValidity(Lease& lease, TimePoint now, Revocation revocation) {
  if (!lease.is_held() || lease.runs_without_lock()) return;
  TimePoint until = lease.validity_.ValidUntil(context_.quorum());
  const SlotPtr<Lease> partner = lease.takeover.partner;
  if (partner && !lease.takeover.is_takeover_lock) until = std::min(until, partner->valid_until());
  // A lease that was created from a release token has no validity until a quorum has confirmed it
  // in time.
  if (lease.is_unconfirmed() && (until == kLongAgo || now >= until - lease.state_.loss_margin)) {
    return;
  }
  if (now >= until) {
    lease.extension.outage = absl::OkStatus();
    MarkLost(lease, now, WhyKeysAreGone(revocation));
    return;
  }
  if (until == lease.valid_until()) return;
  lease.state_.is_unconfirmed = false;
  lease.state_.valid_until = until;
  OnValidityChanged(lease);
  if (partner && lease.takeover.is_takeover_lock) {
    // As in rule 6, a confirmation cannot save the attached lock after the end of its validity.
    if (now >= partner->valid_until()) Expire(*partner);
    UpdateValidity(*partner, now);
  }
}

TimePoint Leases::LossReportTime(const Lease& lease) const {
  return lease.validity_.ValidUntil(context_.quorum()) - lease.state_.loss_margin;
}

void Leases::SetLossMargin(Lease& lease, milliseconds ttl) {
  const nanoseconds margin = LossMargin(ttl);
  if (margin == lease.state_.loss_margin) return;
  lease.state_.loss_margin = margin;
  if (!lease.is_unconfirmed()) OnValidityChanged(lease);
}

void Leases::CheckExpiry(Lease& lease, TimePoint now) {
  if (!lease.is_unconfirmed() && now >= lease.valid_until() - lease.state_.loss_margin) {
    Expire(lease);
  }
}

void Leases::Observe(LeaseId id, LeaseObserver* observer) {
  Lease* const lease = FindById(id);
  if (lease == nullptr) return;
  lease->state_.observer = observer;
  if (!lease->is_unconfirmed()) SendValidityToHolder(*lease);
}

void Leases::OnValidityChanged(Lease& lease) {
  context_.SetTimer(Timer::kLeaseLoss, lease.number,
                    lease.valid_until() - lease.state_.loss_margin);
  if (lease.state_.observer != nullptr) SendValidityToHolder(lease);
}

void Leases::SendValidityToHolder(Lease& lease) {
  const TimePoint lost_at = lease.valid_until() - lease.state_.loss_margin;
  const bool is_accepted = lease.state_.observer->OnValidity(lease.valid_until(), lost_at);
  if (is_accepted) {
    lease.state_.holder_timer_at = lost_at;
  } else {
    MarkLost(lease, lease.state_.holder_timer_at,
             "its holder was told by the clock before this was read");
  }
}

void Leases::Expire(Lease& lease) {
  if (!lease.is_held()) return;
  const TimePoint hold_until = lease.extension.hold_until;
  bool has_reached_max_hold = false;
  if (hold_until != kNever) {
    // The validity of the last automatic extension ends a little before max_hold.
    const TimePoint longest_validity =
        CertainUntil(hold_until - lease.ttl(), lease.ttl(), context_.options.drift_factor);
    has_reached_max_hold = lease.valid_until() + kMinTtl >= longest_validity;
  }
  // A job that allows overlapping runs releases its lock when it starts. Its lease needs no
  // extensions, so it can expire only by reaching max_hold.
  std::string why = "it was not extended in time";
  if (has_reached_max_hold || lease.state_.runs_without_lock) {
    lease.state_.has_reached_max_hold = true;
    why = "it was held for its " +
          kMaxHoldOption.ForStyle(context_.options.admission.setting_style) +
          "; raise that limit if the work takes longer";
  } else if (const std::optional<Failure> outage = GetFailure(lease.extension.outage)) {
    why += VotesText(*outage);
  }
  MarkLost(lease, lease.valid_until() - lease.state_.loss_margin, why);
}

void Leases::MarkLost(Lease& lease, TimePoint lost_at, std::string_view why) {
  if (!lease.is_held()) return;
  lease.state_.phase = Lease::Phase::kLost;
  context_.ClearTimer(Timer::kAutoExtend, lease.number);
  if (IsReported(lease)) --context_.counters.held;
  LeaseObserver* const observer = std::exchange(lease.state_.observer, nullptr);
  if (observer != nullptr) observer->OnLost();  // This call may destroy the observer.
  EventReporter::RecordHoldTime(lease, lost_at);
  event_reporter_.OnLost(lease, why);
  if (lease.takeover.partner) MarkLost(*lease.takeover.partner, lost_at, why);
}

void Leases::Abandon() {
  pool_.ForEach([](LeaseNumber, Lease& lease) {
    LeaseObserver* const observer = std::exchange(lease.state_.observer, nullptr);
    if (observer != nullptr) observer->OnLost();
  });
}

void Leases::SetUsesQueue(Lease& lease) {
  lease.state_.uses_queue = true;
  queued_[std::string(lease.nonce())] = &lease;
}

Lease* Leases::FindQueuedByNonce(std::string_view nonce) const {
  const auto found = queued_.find(ToAbsl(nonce));
  return found == queued_.end() ? nullptr : found->second;
}

// Chooses the lease with the smallest number, so that the result does not depend on the order of
// the hash map, which differs from process to process.
Lease* Leases::FindAnyWaiting() const {
  Lease* first = nullptr;
  for (const auto& [nonce, lease] : queued_) {
    if (!lease->queue.waiting_round) continue;
    if (first == nullptr || lease->number < first->number) first = lease;
  }
  return first;
}

absl::Status Leases::FailureOf(const Round& round) const {
  Failure failure = core::FailureOf(round.votes, context_.options.admission.nodes);
  const std::string name = round.lease().keys.Text();
  if (failure.kind != Failure::Kind::kLost) return MakeFailure(name, failure);
  failure.summary += CauseOfLoss(round);
  absl::Status loss = WithRemedies(MakeFailure(name, failure), RemediesForLoss(round));
  MarkAsGone(loss, round.votes.revocation);
  return loss;
}

absl::Status Leases::ErrorOf(const Lease& lease, Failure::Kind kind, const char* summary,
                             const Round* round) const {
  Failure failure = {.kind = kind, .summary = summary};
  if (round != nullptr) {
    failure.votes = VotesWithReasons(round->votes, context_.options.admission.nodes);
  }
  return MakeFailure(lease.keys.Text(), failure);
}

absl::Status Leases::LostStatus(const Lease& lease, const Round* round) const {
  if (lease.phase() == Lease::Phase::kEnded) {
    return ErrorOf(lease, Failure::Kind::kLost, "it was released");
  }
  if (lease.state_.has_reached_max_hold) {
    absl::Status loss = ErrorOf(lease, Failure::Kind::kLost, "lost: it has reached its time limit");
    MarkAsMaxHold(loss);
    return loss;
  }
  constexpr char kNotExtended[] = "lost: it could not be extended in time";
  if (round != nullptr) {
    if (round->votes.PreventsQuorum(round->votes.count(Vote::kAbsent))) return FailureOf(*round);
    return ErrorOf(lease, Failure::Kind::kLost, kNotExtended, round);
  }
  if (std::optional<Failure> outage = GetFailure(lease.extension.outage)) {
    return MakeFailure(
        lease.keys.Text(),
        {.kind = Failure::Kind::kLost, .summary = kNotExtended, .votes = std::move(outage->votes)});
  }
  return ErrorOf(lease, Failure::Kind::kLost, "lost: it has expired, or is gone from Redis");
}

absl::Status Leases::InvalidIdStatus() {
  return MakeFailure("lock", {.kind = Failure::Kind::kLost, .summary = "it was released before"});
}

}  // namespace holdfast::core
