#include "lock/core/engine/engine.h"

#include <variant>

#include "base/pool.h"
#include "lock/core/failure.h"

namespace holdfast::core {
namespace {

// A cleared timer stays in the heap, and is removed up to this long before its time. So the engine
// neither wakes up for each cleared timer, nor removes all of them at once.
constexpr milliseconds kTimerCleanupLeadTime{10};

template <class... Functions>
struct Overloaded : Functions... {
  using Functions::operator()...;
};
template <class... Functions>
Overloaded(Functions...) -> Overloaded<Functions...>;

}  // namespace

Engine::Engine(EngineOptions options, Transport& transport, Randomness& randomness,
               WallClock& wall_clock, TimePoint now)
    : context_{std::move(options), randomness, wall_clock}, nodes_(context_, transport, now) {}

void Engine::OnExclusionChanged(int node, const std::optional<Exclusion>& exclusion,
                                TimePoint now) {
  nodes_.OnExclusionChanged(node, exclusion, now);
  if (exclusion && nodes_.listening().test(node)) OnListening(node, false, now);
  OnVotersChanged(now);
}

void Engine::OnNodeReady(int node, const HandshakeResult& handshake, TimePoint now) {
  nodes_.OnReady(node, handshake, now);
  // Keys that the previous connection has left behind are released before new requests (rule 4).
  if (nodes_.connected().test(node)) rounds_.confirmations().ResendUnconfirmedTo(node, now);
  nodes_.AdvanceAdmission(node, now);
  OnVotersChanged(now);
}

void Engine::OnVotersChanged(TimePoint now) {
  rounds_.RetryDelayedStarts(now);
  repairs_.OnVotersChanged(now);
}

void Engine::OnNodeDown(int node, NodeProblem problem, TimePoint now) {
  nodes_.OnDown(node, std::move(problem), now);
  OnVotersChanged(now);
  queue_.ForgetEntries(node);
}

void Engine::OnOtherMaster(int node, const ServerInfo& other, TimePoint now) {
  nodes_.OnOtherMaster(node, other, now);
  OnVotersChanged(now);
}

void Engine::OnNodeReply(int node, Tag tag, ReplyView reply, TimePoint now) {
  if (tag >= kFirstGuardRequestTag) {
    const Admission::VotingState state_before = nodes_.admission().voting_state(node);
    nodes_.OnGuardReply(node, tag, reply, now);
    OnVotersChanged(now);
    // If the Pub/Sub subscription began before the node was allowed to vote, the waiting calls have
    // not queued there yet.
    const NodeSet ready = nodes_.admission().voters() & nodes_.listening();
    const bool was_left_out = state_before == Admission::VotingState::kUnknown ||
                              state_before == Admission::VotingState::kCutOff;
    if (was_left_out && ready.test(node)) OnListening(node, true, now);
    return;
  }
  Round& round = rounds_.OnReply(node, tag, now);
  if (reply.is_error()) {
    rounds_.OnError(round, node, reply.text(), now);
    Repairs::OnError(round, node);
    queue_.OnError(round, node, reply.text());
  } else {
    rounds_.OnExecuted(node);
    DispatchAnswer(round, node, TraitsOf(round).parse(round, reply), now);
  }
  Decide(round, now);
}

void Engine::DispatchAnswer(Round& round, int node, const Answer& answer, TimePoint now) {
  const Overloaded count = {
      [&](answer::PlainVote plain) {
        if (plain.reason == nullptr) {
          round.votes.Cast(node, plain.vote);
        } else {
          round.votes.Cast(node, plain.vote, plain.reason);
        }
      },
      [&](answer::MayNotVote) {
        rounds_.OnNotOpen(round, node, now);
        OnVotersChanged(now);
      },
      [&](answer::Late late) { rounds_.OnArrivedPastDeadline(round, node, late.node_ms, now); },
      [&](const answer::Granted& granted) {
        leases_.RecordGrant(round, node, granted.counters);
        round.votes.Cast(node, Vote::kGranted);
      },
      [&](const Grant& grant) {
        const bool has_wrong_slot = permits_.MovePermitIfWrongSlot(round.lease(), node, grant, now);
        if (!has_wrong_slot) permits_.CastGrantVote(round, node, grant);
      },
      [&](answer::LimitMismatch other) { Permits::CastLimitMismatchVote(round, node, other); },
      [&](const answer::LockBusy& busy) { acquirer_.RecordLockBusy(round, node, busy, now); },
      [&](answer::Extended extended) { repairs_.OnExtensionAnswer(round, node, extended, now); },
      [&](answer::Confirmation confirmation) {
        releases_.OnConfirmation(round, node, confirmation, now);
        if (!confirmation.notification.empty()) {
          OnNotification(node, confirmation.notification, now);
        }
      },
      [&](const answer::EarlierRun& run) { RunRecords::CastEarlierRunVote(round, node, run); },
      [&](const answer::Safeguards& found) { acquirer_.RecordSafeguards(round, node, found); },
      [&](ReplyView reply) { Queries::StoreReply(round, node, reply); }};
  std::visit(count, answer);
}

void Engine::Decide(Round& round, TimePoint now) {
  if (round.is_active()) {
    const RequestTraits::Decider decider =
        round.is_probe ? RequestTraits::kQueries : TraitsOf(round).decider;
    switch (decider) {
      case RequestTraits::kAcquirer:
        acquirer_.Decide(round, now);
        break;
      case RequestTraits::kExtensions:
        extensions_.Decide(round, now);
        break;
      case RequestTraits::kReleases:
        releases_.Decide(round, now);
        break;
      case RequestTraits::kQueries:
        queries_.Decide(round, now);
        break;
      case RequestTraits::kNobody:
        Assert(false, "a round without a decider runs in the background");
    }
  }
  const Rounds::UnpinResult freed = rounds_.Unpin(round, now);
  if (freed.lease != nullptr) leases_.OnRoundFreed(*freed.lease, freed.is_confirmed_release);
}

void Engine::DecidePendingRounds(TimePoint now) {
  while (true) {
    while (Round* const round = rounds_.NextToDecide()) Decide(*round, now);
    if (!takeovers_.has_pending()) return;
    takeovers_.Advance(now);
  }
}

void Engine::Cancel(std::uint64_t call_id, TimePoint now) {
  takeovers_.Cancel(call_id);
  acquirer_.Cancel(call_id, now);
}

void Engine::Extend(LeaseId id, milliseconds ttl, StatusDone done, TimePoint now) {
  if (takeovers_.Has(id)) {
    takeovers_.Extend(id, ttl, std::move(done), now);
  } else {
    extensions_.Extend(id, ttl, std::move(done), now);
  }
}

void Engine::Release(LeaseId id, StatusDone done, TimePoint now) {
  if (takeovers_.Has(id)) {
    takeovers_.Release(id, std::move(done), now);
  } else {
    releases_.Release(id, std::move(done), now);
  }
}

void Engine::Break(const std::string& name, std::string_view token, StatusDone done,
                   TimePoint now) {
  const LeaseId id = leases_.Attach(std::span(&name, 1), token, now);
  Leases::MarkAsBreak(leases_.at(id.slot));
  releases_.Release(id, std::move(done), now);
}

void Engine::Finish(LeaseId id, StatusDone done, TimePoint now) {
  if (takeovers_.Has(id)) {
    takeovers_.Release(id, std::move(done), now);
  } else {
    releases_.Finish(id, std::move(done), now);
  }
}

void Engine::Forget(LeaseId id, TimePoint now) {
  if (takeovers_.Has(id)) {
    takeovers_.Forget(id, now);
  } else {
    releases_.Forget(id, now);
  }
}

// Prefetches in two steps, because a round must be in the CPU cache before its pointers to the
// lease and the acquisition can be followed.
void Engine::PrefetchRounds(Tag soon, Tag later) const {
  Prefetch(rounds_.at(later));
  const Round& round = rounds_.at(soon);
  Prefetch(round.lease());
  if (round.acquisition) Prefetch<AcquireProgress>(*round.acquisition);
}

void Engine::OnNodeNoReply(int node, Tag tag, TimePoint now) {
  // Tags from kFirstGuardRequestTag up belong to requests that check whether the node may vote.
  // They need no handling, because the next connection repeats them.
  if (tag < kFirstGuardRequestTag) Decide(rounds_.OnNoReply(node, tag, now), now);
}

void Engine::OnListening(int node, bool listening, TimePoint now) {
  nodes_.SetListening(node, listening);
  if (!listening) {
    queue_.ForgetEntries(node);
    return;
  }
  queue_.OnSubscribed(node);
  // Pending rounds are decided first. Otherwise a call whose attempt is about to fail would miss
  // WakeWaiters(), and wait for its whole retry delay.
  DecidePendingRounds(now);
  acquirer_.WakeWaiters(now);
}

void Engine::OnNotification(int node, std::string_view text, TimePoint now, bool persisted) {
  const WaitQueue::NotificationResult notified = queue_.OnNotification(node, text, persisted, now);
  if (notified.must_requeue) {
    acquirer_.Requeue(*notified.round->acquisition, now);
  } else if (notified.round != nullptr) {
    Rounds::Pin(*notified.round);
    Decide(*notified.round, now);
  }
}

// Deciding and sending alternate: a round whose request cannot be sent needs a decision, and a
// decision may cause further requests.
void Engine::SendPending(TimePoint now) {
  do {
    DecidePendingRounds(now);
  } while (rounds_.SendNext(now));
}

void Engine::OnTimer(TimePoint now) {
  while (true) {
    context_.timers.Settle(now + kTimerCleanupLeadTime);
    if (context_.timers.none_before() > now) return;
    const std::uint32_t id = context_.timers.Pop();
    DispatchTimer(static_cast<Timer>(id % kTimerKindCount), id / kTimerKindCount, now);
  }
}

void Engine::DispatchTimer(Timer timer, std::uint32_t number, TimePoint now) {
  switch (timer) {
    case Timer::kStartupGate:
      nodes_.OnStartupGateTimer(now);
      rounds_.RetryDelayedStarts(now);
      break;
    case Timer::kReconnectTimeout:
      nodes_.OnReconnectTimer(static_cast<int>(number), now);
      rounds_.RetryDelayedStarts(now);
      break;
    case Timer::kAdmission:
      nodes_.SendGuardRequests(now);
      break;
    case Timer::kRound:
      if (Round* const round = rounds_.OnTimer(number, now)) Decide(*round, now);
      break;
    case Timer::kLeaseLoss:
      leases_.Expire(leases_.at(LeaseNumber{number}));
      extensions_.Cancel(leases_.at(LeaseNumber{number}), now);
      break;
    case Timer::kAutoExtend:
      extensions_.OnAutoExtendTimer(leases_.at(LeaseNumber{number}), now);
      break;
    case Timer::kQueuePresence:
      if (queue_.ForgetStaleEntries(now)) acquirer_.WakeWaiters(now);
      queue_.OnPresenceTimer(now);
      break;
    case Timer::kAcquisition:
      acquirer_.OnTimer(AcquisitionNumber{number}, now);
      break;
    case Timer::kTakeoverRetry:
      takeovers_.OnRetryTimer(now);
      break;
    case Timer::kResendToNode:
      rounds_.confirmations().OnRetryTimer(static_cast<int>(number), now);
      break;
  }
}

void Engine::SetWitnesses(const WitnessState& witness_state, TimePoint now) {
  nodes_.SetWitnesses(witness_state, now);
  OnVotersChanged(now);
}

Stats Engine::GetStats(TimePoint now) const {
  StatsSum sum;
  AddTo(sum, now);
  return sum.Total();
}

void Engine::AddTo(StatsSum& sum, TimePoint now) const {
  Stats stats = context_.counters;
  nodes_.FillNodeStats(stats, now);
  acquirer_.FillWaiterStats(stats);
  stats.held_without_spare = repairs_.CountLocksWithoutSpareNode();
  leases_.ForEach([now](Lease& lease) {
    if (lease.is_held()) EventReporter::CountIfNearMaxHold(lease, now);
  });
  event_reporter_.AddTo(sum, std::move(stats));
}

void Engine::CancelAcquisitions(TimePoint now) {
  takeovers_.CancelAll();
  acquirer_.CancelAll(now);
}

void Engine::CancelAll(TimePoint now) {
  CancelAcquisitions(now);
  nodes_.CancelAll(now);
  rounds_.RetryDelayedStarts(now);
}

bool Engine::is_in_use() const {
  if (leases_.has_caller_with_lease() || takeovers_.has_pending()) return true;
  bool has_active_round = false;
  rounds_.ForEachActive([&](const Round&) { has_active_round = true; });
  return has_active_round;
}

void Engine::Stop(TimePoint now) {
  nodes_.StopExpectingReconnects();  // From here on, no release waits for a node to reconnect.
  rounds_.ForEachActive([&](const Round& round) { DispatchTimer(Timer::kRound, round.tag, now); });
  DecidePendingRounds(now);
}

void Engine::Abandon() {
  leases_.Abandon();
  const absl::Status closed = MakeFailure(
      "lock",
      {.kind = Failure::Kind::kCancelled, .summary = "the client was closed by an exception"});
  acquirer_.Abandon(closed);
  rounds_.ForEachActive([&](Round& round) {
    if (round.done) round.done(closed);
  });
  takeovers_.Abandon(closed);
  queries_.Abandon();
  nodes_.Abandon();
}

}  // namespace holdfast::core
