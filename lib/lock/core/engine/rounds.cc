#include "lock/core/engine/rounds.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "lock/core/connections/refusals.h"
#include "lock/core/messages/usual_remedies.h"
#include "redis/core/errors.h"

namespace holdfast::core {
namespace {

// If a node refuses a script call that carries several requests, they are resent one by one, to
// find the culprit. That is wasted on a node that seems to deny everything, so there it is done at
// most once in this interval.
constexpr milliseconds kSeparateResendInterval{1'000};

// How long a request about a kept lock waits for the first connections beyond a quorum (K7).
constexpr milliseconds kFirstConnectsWait{1'000};

// Whether the script was not executed because of one of its keys: the user may not access the key,
// or the key is missing while its hash slot is being moved. The key may belong to another request
// in the same script call. A denial inside the script does not count: it may have made changes.
bool IsRefusedForKeys(std::string_view error) {
  const bool has_started = error.contains("@user_script") || error.contains("in script");
  const bool is_key_denied = error.starts_with("NOPERM") && !has_started;
  return is_key_denied || error.starts_with("TRYAGAIN") || error.starts_with("ASK ");
}

}  // namespace

Rounds::Rounds(Context& context, NodeTable& nodes)
    : context_(context), nodes_(nodes), outbox_(context) {}

Round& Rounds::New(RequestKind kind, Lease& lease, TimePoint deadline) {
  const Tag tag = pool_.Take();
  Round& round = pool_[tag];
  round.tag = tag;
  static_cast<RoundRequest&>(round) = {};
  round.ttl = lease.ttl();
  round.deadline = deadline;
  round.state_ = {};
  round.state_.kind = kind;
  round.state_.is_active = true;
  round.state_.lease = &lease;
  round.confirmations_ = {};
  round.queue = {};
  round.job = {};
  round.votes.Reset(context_.node_count(), context_.quorum());
  round.counters.resize(0);  // Unlike clear(), it keeps the memory.
  ++lease.on_nodes.round_count;
  return round;
}

void Rounds::Start(Round& round, TimePoint now) {
  if (nodes_.admission().is_disposable() && MayAwaitReconnect(round)) {
    nodes_.AwaitDisposableServer(now);
  }
  StartOrDelay(round, now);
}

void Rounds::StartOrDelay(Round& round, TimePoint now) {
  nodes_.ExpireVerdicts(now);
  const StartupGate& gate = nodes_.startup_gate();
  if (now < round.awaits_first_connects_until && gate.is_starting_up(now)) {
    AwaitConnections(round, round.awaits_first_connects_until);
  } else if (gate.is_open() && !NeedsReconnect(round, now)) {
    LaunchRequest(round, now);
  } else {
    AwaitConnections(round, round.deadline);
  }
}

void Rounds::AwaitFirstConnects(Round& round, TimePoint since, TimePoint limit) {
  const nanoseconds wait = std::min<nanoseconds>(kFirstConnectsWait, (limit - since) / 2);
  round.awaits_first_connects_until = since + wait;
}

bool Rounds::MayAwaitReconnect(const Round& round) const {
  // An automatic extension is retried anyway. Sent late, it could keep the lock beyond max_hold.
  if (round.is_automatic) return false;
  // kWait is repeated while it waits in the queue, but only after a pause.
  if (round.kind() == RequestKind::kWait) return nodes_.admission().is_disposable();
  // kRelease, kFinish and kEndRun are resent after a reconnect anyway. The others continue an
  // attempt, which is repeated as a whole.
  constexpr RequestKind kNeverDelayed[] = {
      RequestKind::kRelease,  RequestKind::kFinish,    RequestKind::kEndRun, RequestKind::kFinalise,
      RequestKind::kSetOwner, RequestKind::kRecordRun, RequestKind::kKeep};
  return !std::ranges::contains(kNeverDelayed, round.kind());
}

bool Rounds::NeedsReconnect(const Round& round, TimePoint now) const {
  if (nodes_.reconnecting().none() || !MayAwaitReconnect(round)) return false;
  if (nodes_.admission().is_disposable()) return true;
  const NodeSet recipients = RecipientsOf(round, now);
  return recipients.count() < context_.quorum() &&
         (recipients | nodes_.reconnecting()).count() >= context_.quorum();
}

void Rounds::StartAfterFirstConnects(Round& round, TimePoint now) {
  if (nodes_.startup_gate().is_starting_up(now)) {
    AwaitConnections(round, round.deadline);
  } else {
    Start(round, now);
  }
}

void Rounds::StartInBackground(Round& round, NodeSet nodes, TimePoint now) {
  round.state_.is_active = false;
  round.skipped = context_.all_nodes() - nodes;
  LaunchRequest(round, now);
}

void Rounds::AwaitConnections(Round& round, TimePoint limit) {
  round.state_.connection_wait_index = static_cast<int>(awaiting_connections_.size());
  awaiting_connections_.push_back(&round);
  context_.SetTimer(Timer::kRound, round.tag, limit);
}

void Rounds::StopAwaitingConnections(Round& round) {
  if (round.state_.connection_wait_index < 0) return;
  awaiting_connections_[round.state_.connection_wait_index] = nullptr;
  round.state_.connection_wait_index = -1;
}

void Rounds::RetryDelayedStarts(TimePoint now) {
  if (!nodes_.TakeConnectionProgressFlag()) return;
  // StartOrDelay() may put a round back into `awaiting_connections_`.
  const std::vector<Round*> waiting = std::exchange(awaiting_connections_, {});
  for (Round* const round : waiting) {
    if (round == nullptr) continue;
    round->state_.connection_wait_index = -1;
    StartOrDelay(*round, now);
  }
}

void Rounds::LaunchRequest(Round& round, TimePoint now) {
  const RequestTraits::EffectOnKeys effect = TraitsOf(round).effect;
  StopAwaitingConnections(round);
  nodes_.ExpireVerdicts(now);  // No lock's validity may start after a verdict has run out (F13).
  round.state_.sent_at = now;
  round.state_.incarnations_seen = nodes_.admission().incarnations_seen();
  round.state_.began_while_connecting = nodes_.startup_gate().is_starting_up(now);
  round.deadline = std::min(round.deadline, context_.Deadline(now));
  if (effect == RequestTraits::kCreates) {
    round.deadline =
        std::min(round.deadline, CertainUntil(now, round.ttl, context_.options.drift_factor));
  }
  context_.SetTimer(Timer::kRound, round.tag, round.deadline);
  const NodeSet wanted = context_.all_nodes() - round.skipped;
  const NodeSet needed = IsRelease(round) ? wanted & round.lease().on_nodes.may_have_keys : wanted;
  if (TraitsOf(round).needs_confirmation()) Confirmations::Expect(round, needed);
  const NodeSet reached = needed & RecipientsOf(round, now);
  if (reached == wanted) {
    AddRequest(round, reached, /*with_text=*/false, now);
    return;
  }
  // A node that is not connected or may not vote counts as failed at once, so no caller waits for
  // it (rule 5).
  for (const int node : wanted - reached) {
    if (!needed.test(node)) {
      round.votes.Cast(node, Vote::kAbsent);
    } else if (!confirmations_.ShouldAwaitReconnect(round, node)) {
      CastUnavailableVote(round, node, now);
    }
  }
  if (TraitsOf(round).needs_confirmation()) confirmations_.LimitWaitForReconnect(round, now);
  // An attempt that can no longer reach a quorum is not sent, because the nodes would have to
  // release it again.
  const bool is_lost_attempt = effect == RequestTraits::kCreates && !round.is_probe &&
                               round.votes.verdict() == Verdict::kLost;
  if (reached.any() && !is_lost_attempt) AddRequest(round, reached, /*with_text=*/false, now);
  DecideLater(round);
}

NodeSet Rounds::RecipientsOf(const Round& round, TimePoint now) const {
  const RequestTraits::Recipients recipients = TraitsOf(round).recipients;
  if (recipients == RequestTraits::kConnected) return nodes_.connected();
  if (recipients == RequestTraits::kVoters) return nodes_.admission().voters();
  // A node that may have lost recent writes can still have a lock that was released. So it cannot
  // confirm a lock that was taken over from another process.
  if (round.lease().is_unconfirmed()) return nodes_.admission().nodes_with_all_writes();
  return nodes_.admission().voters_for_extension(now);
}

void Rounds::AddRequest(Round& round, NodeSet nodes, bool with_text, TimePoint now) {
  if (TraitsOf(round).needs_confirmation()) {
    confirmations_.Send(round, nodes, with_text, now);
  } else {
    outbox_.Add(round, nodes, with_text, now);
  }
}

void Rounds::StopWaitingAt(Round& round, TimePoint time) {
  context_.SetTimer(Timer::kRound, round.tag, std::min(time, round.deadline));
}

void Rounds::End(Round& round) {
  Assert(round.is_active(), "a round ends once");
  round.state_.is_active = false;
  round.acquisition = nullptr;
  StopAwaitingConnections(round);
  context_.ClearTimer(Timer::kRound, round.tag);
  // Only Unpin() frees a round. If nothing refers to this one, DecideLater() makes Engine call
  // Unpin() for it.
  if (round.state_.pin_count == 0) DecideLater(round);
}

void Rounds::Complete(Round& round, absl::Status status) {
  End(round);
  if (!round.done) return;
  ++context_.completed_operations;
  round.done(std::move(status));
}

Round* Rounds::NextToDecide() {
  if (decided_count_ < to_decide_.size()) {
    Round* const round = to_decide_[decided_count_];
    ++decided_count_;
    return round;
  }
  to_decide_.clear();
  decided_count_ = 0;
  return nullptr;
}

Rounds::UnpinResult Rounds::Unpin(Round& round, TimePoint now) {
  Assert(round.state_.pin_count > 0, "a round has a pin while it is decided");
  --round.state_.pin_count;
  if (round.state_.pin_count > 0 || round.is_active()) return {};
  if (confirmations_.ScheduleRepetition(round, now)) return {};

  Lease& lease = round.lease();
  Assert(!round.done, "a round calls back before it is freed");
  context_.ClearTimer(Timer::kRound, round.tag);
  --lease.on_nodes.round_count;
  round.query = nullptr;
  const bool is_confirmed_release = IsRelease(round) && Confirmations::IsComplete(round);
  pool_.GiveBack(round.tag);
  return {.lease = &lease, .is_confirmed_release = is_confirmed_release};
}

Round& Rounds::OnReply(int node, Tag tag, TimePoint now) {
  Round& round = pool_[tag];
  nodes_.backlogs().OnAnswer(node, now);
  outbox_.OnScriptTextDone(round, node);
  Confirmations::OnReply(round, node);
  round.votes.round_trips[node] = now - round.sent_at();
  return round;
}

Round& Rounds::OnNoReply(int node, Tag tag, TimePoint now) {
  Round& round = pool_[tag];
  nodes_.backlogs().OnNoAnswer(node, now);
  outbox_.OnScriptTextDone(round, node);
  Confirmations::OnNoReply(round, node);
  LeaseOnNodes& on_nodes = round.lease().on_nodes;
  on_nodes.lost_answer.set(node);
  if (CreatesKeys(round)) on_nodes.may_create_keys_late.set(node);
  if (confirmations_.ShouldAwaitReconnect(round, node)) {
    confirmations_.LimitWaitForReconnect(round, now);
  } else {
    round.votes.Cast(node, nodes_.last_problem(node));
  }
  return round;
}

Round* Rounds::OnTimer(Tag tag, TimePoint now) {
  Round& round = pool_[tag];
  if (round.state_.connection_wait_index >= 0 && round.awaits_first_connects_until != kLongAgo) {
    round.awaits_first_connects_until = kLongAgo;
    StopAwaitingConnections(round);
    Start(round, now);
    return nullptr;
  }
  // A round that still waits for connections starts now, with the nodes that are connected.
  if (round.state_.connection_wait_index >= 0) {
    LaunchRequest(round, now);
    return nullptr;
  }
  if (round.is_active()) {
    round.state_.is_overdue = true;
    if (IsRelease(round)) round.lease().on_nodes.is_release_overdue = true;
    CastMissingVotes(round, now);
  }
  confirmations_.ResendUnconfirmed(round, now);
  Pin(round);
  return &round;
}

bool Rounds::MayResendSeparately(int node, TimePoint now) {
  const NodeSet others = nodes_.admission().voters() - denying_nodes_;
  if (!denying_nodes_.test(node) || others.count() < context_.quorum()) return true;
  if (now >= resent_separately_at_ + kSeparateResendInterval) resent_separately_at_ = now;
  // Only the call that has set the time above is split. Its requests are recognized by that time,
  // because they all get their errors with the same `now`.
  return now == resent_separately_at_;
}

void Rounds::OnError(Round& round, int node, std::string_view error, TimePoint now) {
  const RequestTraits& traits = TraitsOf(round);
  const bool may_resend = MayResend(round, node, now);
  const NodeSet this_node = NodeSet().set(node);
  if (error.starts_with("NOSCRIPT") && may_resend) {
    const bool with_text = outbox_.NeedsScriptText(round, node);
    AddRequest(round, this_node, with_text, now);
    return;
  }
  const Script& script = ScriptToSend(ScriptEncoderOf(round), round);
  NodeProblem problem = nodes_.ProblemOfReply(node, script, error);
  const bool lacks_command = problem.vote == Vote::kError && LacksCommand(error);
  if (round.kind() == RequestKind::kWait) {
    // The error may concern only the commands or keys of queues, so polling may still work.
    if (lacks_command || problem.vote == Vote::kDenied) round.queue.denied.set(node);
    if (problem.vote == Vote::kDenied && IsRefusedForKeys(error)) round.queue.denied_keys.set(node);
  } else if (lacks_command && traits.decider == RequestTraits::kAcquirer) {
    nodes_.OnMissingCommand(node);
    problem = MissingCommandProblem(error, &script);
  }
  if (IsRefusedForKeys(error)) {
    const bool is_own_denial = Confirmations::WasSentAlone(round) && problem.vote == Vote::kDenied;
    if (traits.is_joinable && !round.needs_own_call_on.test(node) && !is_own_denial) {
      round.needs_own_call_on.set(node);
      if (may_resend && MayResendSeparately(node, now)) {
        AddRequest(round, this_node, /*with_text=*/false, now);
        return;
      }
      // The error may be due to another request that shared the script call.
      problem.vote = Vote::kError;
    } else {
      denying_nodes_.set(node);
    }
    // The node has executed nothing, so it needs no release (rule 4).
    if (traits.effect == RequestTraits::kCreates) round.lease().on_nodes.may_have_keys.reset(node);
  }
  if (traits.needs_confirmation()) confirmations_.OnRefused(round, node, now);
  // An error from a replica does not count as a vote yet: the client reconnects, perhaps to the
  // master with the lock.
  if (confirmations_.ShouldAwaitReconnect(round, node) && ShowsReplica(error)) return;
  round.votes.Cast(node, std::move(problem));
}

bool Rounds::MayResend(const Round& round, int node, TimePoint now) const {
  const RequestTraits::Resend resend = TraitsOf(round).resend;
  if (round.state_.given_script_text.test(node)) return false;
  if (resend == RequestTraits::kAlways) return true;
  if (resend == RequestTraits::kUntilConfirmed) return Confirmations::IsOutstanding(round, node);
  const bool serves_held_lock =
      resend == RequestTraits::kWhileHeld && round.lease().is_wanted() && now <= round.deadline;
  return (round.is_active() || serves_held_lock) && RecipientsOf(round, now).test(node);
}

void Rounds::OnNotOpen(Round& round, int node, TimePoint now) {
  round.votes.Cast(node, Vote::kQuarantined, "it lost its data, or was set up again");
  nodes_.OnNotOpen(node, now);
}

void Rounds::OnArrivedPastDeadline(Round& round, int node, std::int64_t node_ms, TimePoint now) {
  // If the request was in time by this host's clock, the node's clock was set forward.
  if (now <= round.deadline) nodes_.ResetClockOffset(node, node_ms, round.sent_at());
  round.votes.Cast(node, Vote::kLate, "it got the request after its deadline");
}

void Rounds::CastUnavailableVote(Round& round, int node, TimePoint now) {
  round.votes.Cast(node, nodes_.ProblemOf(node, now));
}

void Rounds::CastMissingVotes(Round& round, TimePoint now) {
  const NodeSet recipients = RecipientsOf(round, now);
  for (const int node : context_.all_nodes() - round.skipped) {
    if (round.votes.vote(node) != Vote::kPending) continue;
    if (recipients.test(node)) {
      const NodeProblem silence = {Vote::kNoAnswer, "connected, but it did not reply in time"};
      round.votes.Cast(node, WithUsualRemedies(silence, context_.options.admission.setting_style));
    } else {
      CastUnavailableVote(round, node, now);
    }
  }
}

bool Rounds::SendNext(TimePoint now) {
  if (!outbox_.SelectNextCall()) return false;
  if (IsRelease(*outbox_.rounds().front())) Confirmations::OnReleasesSelected(outbox_.rounds());
  NodeSet not_sent;
  for (const int node : outbox_.nodes()) {
    if (!SendTo(node, now)) not_sent.set(node);
  }
  if (not_sent.none()) return true;
  for (Round* const round : outbox_.rounds()) OnNotSent(*round, not_sent, now);
  return true;
}

bool Rounds::SendTo(int node, TimePoint now) {
  Round& first = *outbox_.rounds().front();
  // The recipients may have changed since AddRequest().
  const NodeSet recipients = RecipientsOf(first, now);
  if (!recipients.test(node)) return false;
  if (TraitsOf(first).effect == RequestTraits::kCreates &&
      nodes_.backlogs().IsLeftBehind(node, recipients, context_.quorum())) {
    return false;
  }
  const bool wants_queue_entry = first.kind() == RequestKind::kWait;
  const Recipient to = nodes_.PrepareRequest(node, wants_queue_entry, now);
  if (to.can_be_notified) {
    first.queue.requested.set(node);
    first.lease().queue.subscribers.resize(context_.node_count());
    first.lease().queue.subscribers[node] = to.subscriber;
  }
  // On a new connection, this client does not yet have the node's pass, the token that allows
  // grants. A release that should hand the lock to a waiter is repeated once the pass is known.
  if (IsRelease(first) && to.pass.empty() && !nodes_.admission().is_check_complete(node)) {
    for (Round* const round : outbox_.rounds()) Confirmations::OnSentWithoutPass(*round, node);
  }
  return nodes_.Send(node, outbox_.tags(), outbox_.CallFor(to), IsRelease(first), now);
}

void Rounds::OnNotSent(Round& round, NodeSet nodes, TimePoint now) {
  outbox_.OnNotSent(round, nodes);
  Confirmations::OnNotSent(round, nodes);
  std::string reason = "too many commands are unanswered";
  if (!context_.options.admission.tags.empty()) reason += ", or its server was silent for too long";
  const NodeSet recipients = RecipientsOf(round, now);
  for (const int node : (nodes & recipients)) round.votes.Cast(node, Vote::kNoAnswer, reason);
  for (const int node : nodes - recipients) CastUnavailableVote(round, node, now);
  DecideLater(round);
}

}  // namespace holdfast::core
