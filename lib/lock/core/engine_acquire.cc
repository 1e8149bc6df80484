// Acquisitions: further attempts are made until one succeeds or the time is over.
#include <algorithm>
#include <utility>

#include "base/text.h"
#include "lock/core/engine.h"

namespace holdfast::core {
namespace {

constexpr std::chrono::seconds kFailOver{30};

}  // namespace

void Engine::Acquire(std::uint64_t call_id, std::span<const std::string> names,
                     const AcquireOptions& options, AcquireDone done, TimePoint now) {
  const AcquisitionNo a = acquisitions_.Take();
  Acquisition& acquisition = acquisitions_[a];
  static_cast<AcquisitionFacts&>(acquisition) = {};
  acquisition.call_id = call_id;
  acquisition.done = std::move(done);
  acquisition.names = names;
  acquisition.options = &options;
  acquisition.started = now;
  acquisition.deadline = now + (options.wait.count() > 0 ? options.wait : options_.command_timeout);
  acquisition.marked.clear();
  acquisition.busy = names.size() == 1 ? 0 : -1;
  if (call_id != 0) calls_[call_id] = a;
  if (cancels_all_) return CancelAcquisition(a, kClosed, now);
  StartAttempt(a, now);
}

// Rule 5: each attempt has a new nonce. The release of the previous attempt was sent when that
// attempt failed, so it comes first in the stream of each node.
void Engine::StartAttempt(AcquisitionNo a, TimePoint now) {
  Acquisition& acquisition = acquisitions_[a];
  const bool shares = acquisition.options->shared || acquisition.options->max_holders > 0;
  if (shares && Parks(a, now)) return;
  ++acquisition.attempts;
  ++report_.counters().attempts;
  // A client's first call respects the queue, though it has no place yet. Otherwise short-lived
  // programs that take one lock and exit would starve the queued callers.
  const bool has_asked = std::exchange(has_asked_, true);
  const bool queues =
      (!has_asked || IsListening()) && acquisition.busy >= 0 && MayQueue(acquisition);
  const LeaseNo lease =
      NewLease(queues ? acquisition.names.subspan(acquisition.busy, 1) : acquisition.names,
               acquisition.options->ttl);
  const RoundNo r =
      NewRound(queues ? Round::Kind::kWait : Round::Kind::kAcquire, lease, acquisition.deadline);
  rounds_[r].acquisition = a;
  if (options_.fencing) {
    last_hint_ = NextHint(now);
    rounds_[r].hint = last_hint_;
  }
  acquisition.round = r;
  if (queues) Enqueue(a, r, now);
  if (shares) WishShare(a, r);
  if (acquisition.options->firing) AskFired(a, lease, now);
  Begin(r, now);
}

// Attempts with the same `now` share one reading of the clock, but each gets a larger hint. If two
// names are new to a node, the counter of the second one is above that of the first one. All nodes
// agree on that counter only if the second hint is larger as well.
std::int64_t Engine::NextHint(TimePoint now) {
  const bool again = now == hinted_at_;
  hinted_at_ = now;
  return std::max(again ? last_hint_ + 1 : wall_clock_.UnixMicros(), largest_counter_ + 1);
}

void Engine::JudgeAcquire(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  const Verdict verdict = round.votes.verdict();
  if (verdict == Verdict::kUndecided) return;
  if (verdict == Verdict::kLost) return FailAttempt(r, KindOf(round.votes), nullptr, now);
  if (!HasSlot(round)) return JudgeDisagreement(r, now);
  HaveGrants(r, now);
}

void Engine::HaveGrants(RoundNo r, TimePoint now) {
  if (leases_[rounds_[r].lease].share.limit > 0) KeepAgreedSlot(r, now);
  if (options_.fencing && !SetFences(rounds_[r])) return StartFinalise(r, now);
  if (options_.fencing) ++report_.counters().final_in_one_round_trip;
  HaveFence(r, now);
}

// Rule 3: the fence is the largest counter among the nodes that granted the lock. Returns whether
// these nodes agree on it, for each name.
bool Engine::SetFences(const Round& round) {
  absl::InlinedVector<std::int64_t, 1>& fences = leases_[round.lease].fences;
  bool agreed = true;
  for (int node = 0, granted = 0; node < nodes(); ++node) {
    if (round.votes.vote(node) != Vote::kGranted) continue;
    const auto counters = round.counters.begin() + node * fences.size();
    for (std::size_t i = 0; i < fences.size(); ++i) {
      agreed = agreed && (granted == 0 || fences[i] == counters[i]);
      fences[i] = std::max(fences[i], counters[i]);
    }
    ++granted;
  }
  return agreed;
}

// Rule 3: the nodes of the quorum whose counters are below the fence raise them to it, if they
// still have this very grant. With any other quorum, or with a second try, two holders could get
// one fence.
void Engine::StartFinalise(RoundNo won, TimePoint now) {
  const Round& grants = rounds_[won];
  LeaseSlot& lease = leases_[grants.lease];
  const TimePoint valid_until = lease.validity.Until(quorum());
  const RoundNo r = NewRound(Round::Kind::kFinalise, grants.lease,
                             std::min(grants.deadline, valid_until - lease.margin));
  Round& round = rounds_[r];
  round.acquisition = grants.acquisition;
  round.counters = grants.counters;
  for (int node = 0; node < nodes(); ++node) {
    const auto counters = round.counters.begin() + node * lease.fences.size();
    const bool below = grants.votes.vote(node) == Vote::kGranted &&
                       !std::equal(lease.fences.begin(), lease.fences.end(), counters);
    if (!below) round.spared.set(node);
  }
  EndRound(won);
  lease.wait = RoundNo::kNone;
  acquisitions_[round.acquisition].round = r;
  Begin(r, now);
}

void Engine::JudgeFinalise(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  const int needed = nodes() - static_cast<int>(round.spared.count());
  const int final = round.votes.count(Vote::kGranted);
  if (nodes() - round.votes.count(Vote::kPending) > final) {
    ++report_.counters().finalise_failed;
    return FailAttempt(r, Failure::Kind::kUndecided, "its fence could not be made final", now);
  }
  if (final < needed) return;
  ++report_.counters().finalised;
  HaveFence(r, now);
}

void Engine::HaveFence(RoundNo r, TimePoint now) {
  leases_[rounds_[r].lease].job != nullptr ? StartFire(r, now) : Win(r, now);
}

void Engine::Win(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  LeaseSlot& lease = leases_[round.lease];
  // Rule 1: the validity is checked as the last step before success, because a grant may have come
  // late.
  lease.valid_until = lease.validity.Until(quorum());
  if (now >= lease.valid_until - lease.margin) {
    return FailAttempt(r, Failure::Kind::kUndecided, "its validity ran out while it was acquired",
                       now);
  }
  lease.wait = RoundNo::kNone;
  lease.fires = false;  // From now on the job may run, so its mark stays.
  const LeaseId id = {round.lease, lease.generation};
  const AcquisitionNo a = round.acquisition;
  const Acquisition& acquisition = acquisitions_[a];
  const AcquireOptions& options = *acquisition.options;
  const bool keeps_lock = lease.job == nullptr || lease.job->firing.overlap != Overlap::kAllow;
  lease.gives_way = options.gives_way;
  lease.wanted_since = acquisition.started;
  lease.kept = options.auto_extend && keeps_lock;
  if (options.max_hold.count() > 0) lease.kept_until = now + options.max_hold;
  SetTimer(TimerKind::kLease, id.slot, lease.valid_until - lease.margin);
  // A late grant has used up much of the ttl already.
  if (lease.kept) KeepSince(id.slot, std::min(now, lease.valid_until - lease.ttl * 3 / 4));
  EndRound(r);
  lease.phase = LeaseSlot::Phase::kHeld;
  lease.open = true;
  ++open_leases_;
  ++report_.counters().held;
  report_.Acquired(lease, acquisition, now);
  if (acquisition.wants) Want(a, milliseconds(0), now);
  if (!keeps_lock) LetOthersRun(id.slot, options, now);
  EndFired(a, now);
  Finish(a, id);
}

void Engine::FailAttempt(RoundNo r, Failure::Kind kind, const char* summary, TimePoint now) {
  const AcquisitionNo a = rounds_[r].acquisition;
  Acquisition& acquisition = acquisitions_[a];
  Undo(r, now);
  // If the end of the wait cut this attempt short, the result of the previous attempt says more.
  const bool cut_short = now >= acquisition.deadline;
  const bool waited = rounds_[r].kind == Round::Kind::kWait && rounds_[r].votes.queue_position > 0;
  if (!cut_short || waited || acquisition.attempts == 1) KeepResult(r, kind, summary);
  // The subscriptions came while this attempt was under way, so OnListening() has passed it over.
  const bool missed_queue = rounds_[r].kind == Round::Kind::kAcquire && acquisition.busy >= 0 &&
                            IsListening() && MayQueue(acquisition);
  if (cut_short || !Retries(a, now)) {
    EndFired(a, now);
    return Refuse(a, acquisition.failed_as, LastFailureOf(acquisition));
  }
  if (missed_queue) SetTimer(TimerKind::kAcquisition, a, now);
  if (report_.observer() == nullptr) return;
  report_.AttemptFailed(acquisition.names, LastFailureOf(acquisition));
}

void Engine::KeepResult(RoundNo r, Failure::Kind kind, const char* summary) {
  Acquisition& acquisition = acquisitions_[rounds_[r].acquisition];
  acquisition.failed_as = kind;
  acquisition.summary = summary;
  std::swap(acquisition.votes, rounds_[r].votes);
  rounds_[r].votes.Reset(nodes(), quorum());  // Late answers still vote.
}

// Rule 4: a failed attempt is released on all nodes that were sent it, even if they refused or did
// not answer. The release follows the acquire in the same stream.
void Engine::Undo(RoundNo r, TimePoint now) {
  acquisitions_[rounds_[r].acquisition].round = RoundNo::kNone;
  UndoLease(r, now);
}

void Engine::UndoLease(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  const LeaseNo lease = round.lease;
  EndRound(r);
  leases_[lease].phase = LeaseSlot::Phase::kEnded;
  leases_[lease].wait = RoundNo::kNone;
  if (leases_[lease].told.any()) StartRelease(lease, nullptr, now);
}

absl::Status Engine::LastFailureOf(const Acquisition& acquisition) const {
  const std::string name = Joined(acquisition.names);
  if (acquisition.summary == nullptr) {
    return MakeFailure(name, core::FailureOf(acquisition.votes, options_.admission.nodes));
  }
  return MakeFailure(name, {.kind = acquisition.failed_as,
                            .summary = acquisition.summary,
                            .votes = InWords(acquisition.votes, options_.admission.nodes)});
}

// Whether waiting cannot help. A replica may be the old master after a fail-over, whose address
// will soon lead to the new one. After kFailOver, a replica counts as a mistake in the
// configuration.
bool Engine::IsFinal(const Acquisition& acquisition, TimePoint now) const {
  if (acquisition.final || acquisition.votes.RefusesLimit()) return true;
  const bool may_pass = now < acquisition.started + kFailOver;
  if (acquisition.failed_as == Failure::Kind::kOther) return true;  // Permission denied.
  if (acquisition.failed_as != Failure::Kind::kMisconfigured) return false;
  int refused = 0;
  for (int node = 0; node < nodes(); ++node) {
    const NodeProblem& problem = nodes_[node].problem;
    const bool final = ready_.test(node)
                           ? admission_.standing(node) == Admission::Standing::kRefused
                           : problem.vote == Vote::kRefused && !(may_pass && problem.may_pass);
    refused += final ? 1 : 0;
  }
  return nodes() - refused < quorum();
}

// Schedules the next attempt. Returns false if there must be none.
bool Engine::Retries(AcquisitionNo a, TimePoint now) {
  const Acquisition& acquisition = acquisitions_[a];
  const AcquireOptions& options = *acquisition.options;
  const bool enough = options.max_attempts > 0 && acquisition.attempts >= options.max_attempts;
  if (options.wait.count() == 0 || enough || IsFinal(acquisition, now)) return false;
  const nanoseconds jitter = std::min(options.retry_jitter, options.retry_delay);
  const auto spread = static_cast<std::uint64_t>(2 * jitter.count() + 1);
  const nanoseconds pause =
      options.retry_delay - jitter + nanoseconds(static_cast<std::int64_t>(Random64() % spread));
  // If the wait would end during the pause, there is a last attempt shortly before the end, which
  // leaves some time for the answers.
  const TimePoint last_chance = acquisition.deadline - kLastChance;
  const TimePoint next = now < last_chance ? std::min(now + pause, last_chance) : kNever;
  if (next == kNever) return false;
  const bool wanted = acquisition.failed_as == Failure::Kind::kHeld ||
                      acquisition.failed_as == Failure::Kind::kUndecided;
  if (wanted && MayQueue(acquisition)) StartListening();
  KeepReadersOut(a, next, now);
  // After an attempt that found no place in a queue, there is a pause.
  const bool queued = acquisition.in_line;
  const bool queues = ChooseQueue(a) && !queued && IsListening();
  SetTimer(TimerKind::kAcquisition, a, queues ? now : next);
  return true;
}

void Engine::Refuse(AcquisitionNo a, Failure::Kind kind, absl::Status status) {
  report_.Refused(acquisitions_[a].names, kind, status);
  Finish(a, std::move(status));
}

void Engine::Finish(AcquisitionNo a, absl::StatusOr<LeaseId> result) {
  Acquisition& acquisition = acquisitions_[a];
  AcquireDone done = std::move(acquisition.done);
  if (acquisition.parked) Unpark(a);
  if (acquisition.in_line) EndWait(a);
  if (acquisition.call_id != 0) calls_.erase(acquisition.call_id);
  acquisitions_.GiveBack(a);
  ++callbacks_;
  done(*this, std::move(result));
}

void Engine::Cancel(std::uint64_t call_id, TimePoint now) {
  const auto found = calls_.find(call_id);
  if (found != calls_.end()) CancelAcquisition(found->second, "cancelled", now);
}

void Engine::CancelAcquisition(AcquisitionNo a, const char* summary, TimePoint now) {
  const Acquisition& acquisition = acquisitions_[a];
  const RoundNo r = acquisition.round;
  if (r == RoundNo::kNone) {
    ClearTimer(TimerKind::kAcquisition, a);
  } else {
    Undo(r, now);
  }
  EndFired(a, now);
  const Failure failure = {.kind = Failure::Kind::kCancelled, .summary = summary};
  Refuse(a, failure.kind, MakeFailure(Joined(acquisition.names), failure));
}

}  // namespace holdfast::core
