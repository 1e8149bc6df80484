#include "lock/core/engine/rounds.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "redis/core/errors.h"

namespace holdfast::core {
namespace {

// How soon a request that every node must confirm, such as a release, is sent again.
constexpr milliseconds kRepeatInterval{500};

// How long after its deadline a node may still execute a request. The deadline is by the node's
// clock, whose measured offset can be wrong by a round trip.
constexpr milliseconds kDeadlineTolerance{500};

// The scripts let a queue expire at most this long after it got its last entry.
constexpr milliseconds kQueueLifetime{610'000};

// If a node refuses a script call that carries several requests, they are resent one by one, to
// find the culprit. That is wasted on a node that seems to deny everything, so there it is done at
// most once in this interval.
constexpr milliseconds kSeparateResendInterval{1'000};

// How long the caller of a release waits for nodes whose connections broke.
constexpr milliseconds kReconnectWait{1'000};

// How long a request about a kept lock waits for the first connections beyond a quorum (K7).
constexpr milliseconds kFirstConnectsWait{1'000};

// The record of a job's run outlives the job's lock. For this long, the client keeps trying to add
// the outcome to the record, or to remove the record.
constexpr milliseconds kRunRecordRepeatTime = std::chrono::hours(1);

// A kept lock may last for weeks. Its release is repeated only for this long, so that a server that
// never returns does not fill the client's memory.
constexpr milliseconds kKeptLockRepeatTime = std::chrono::hours(1);

bool IsRelease(const Round& round) { return round.kind() == RequestKind::kRelease; }

// Whether the round records how a run of a job has ended.
bool RecordsJobOutcome(const Round& round) { return round.kind() == RequestKind::kEndRun; }

// Whether the request can give a node a key or a queue entry that it did not have.
bool CreatesKeys(const Round& round) {
  return TraitsOf(round).effect == RequestTraits::kCreates || round.kind() == RequestKind::kRepair;
}

// Returns when the client stops repeating a request that some node has not confirmed.
TimePoint RepeatUntil(const Round& round) {
  if (RecordsJobOutcome(round)) return round.sent_at() + kRunRecordRepeatTime;
  if (round.kind() == RequestKind::kFinish) return round.deadline;
  const Lease& lease = round.lease();
  if (lease.takeover.release_by != kNever) return lease.takeover.release_by;
  if (lease.has_keep_for()) {
    return std::min(lease.on_nodes.keys_expire_by, round.sent_at() + kKeptLockRepeatTime);
  }
  if (lease.must_withdraw_run()) return lease.on_nodes.keys_expire_by + kRunRecordRepeatTime;
  return lease.on_nodes.keys_expire_by;
}

// Returns when an unconfirmed request is sent again. A request from a broken connection may still
// create the keys, so a last release is sent as soon as that has become impossible (rule 4).
TimePoint NextRepetitionAt(const LeaseOnNodes& on_nodes, TimePoint now) {
  const TimePoint regular_at = now + kRepeatInterval;
  if (on_nodes.may_create_keys_late.none() || now > on_nodes.may_create_keys_until) {
    return regular_at;
  }
  return std::min(regular_at, on_nodes.may_create_keys_until + milliseconds(1));
}

// Whether one of `nodes` may have a queue entry of the lease. An entry outlives the keys (Q4).
bool MayHaveQueueEntry(const Lease& lease, NodeSet nodes) {
  for (const int node : nodes) {
    if (lease.queue.has_requested_entry(node)) return true;
  }
  return false;
}

// Whether the script was not executed because of one of its keys: the user may not access the key,
// or the key is missing while its hash slot is being moved. The key may belong to another request
// in the same script call. A denial inside the script does not count: it may have made changes.
bool IsRefusedForKeys(std::string_view error) {
  const bool has_started =
      error.find("@user_script") != error.npos || error.find("in script") != error.npos;
  const bool is_key_denied = error.starts_with("NOPERM") && !has_started;
  return is_key_denied || error.starts_with("TRYAGAIN") || error.starts_with("ASK ");
}

}  // namespace

Rounds::Rounds(Context& context, NodeTable& nodes)
    : context_(context),
      nodes_(nodes),
      outbox_(/*has_seats=*/!context.options.admission.tags.empty()) {}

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

bool Rounds::NeedsReconnect(const Round& round, TimePoint now) const {
  // An automatic extension is retried anyway. Sent late, it could keep the lock beyond max_hold.
  if (nodes_.reconnecting().none() || round.is_automatic) return false;
  // kRelease, kFinish and kEndRun are resent after a reconnect anyway, and kWait is repeated while
  // it waits in the queue. The others continue an attempt, which is repeated as a whole.
  constexpr RequestKind kNeverDelayed[] = {
      RequestKind::kRelease,  RequestKind::kFinish,   RequestKind::kEndRun,    RequestKind::kWait,
      RequestKind::kFinalise, RequestKind::kSetOwner, RequestKind::kRecordRun, RequestKind::kKeep};
  if (std::ranges::count(kNeverDelayed, round.kind()) > 0) return false;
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
  // Start() may put a round back into `awaiting_connections_`.
  const std::vector<Round*> waiting = std::exchange(awaiting_connections_, {});
  for (Round* const round : waiting) {
    if (round == nullptr) continue;
    round->state_.connection_wait_index = -1;
    Start(*round, now);
  }
}

void Rounds::LaunchRequest(Round& round, TimePoint now) {
  const RequestTraits::EffectOnKeys effect = TraitsOf(round).effect;
  StopAwaitingConnections(round);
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
  if (TraitsOf(round).needs_confirmation()) round.confirmations_.outstanding = needed;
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
    } else if (!ShouldAwaitReconnect(round, node)) {
      CastUnavailableVote(round, node, now);
    }
  }
  if (TraitsOf(round).needs_confirmation()) LimitWaitForReconnect(round, now);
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
  // A lock that was taken over from another process must first be confirmed by voting nodes. Any
  // other node may have lost recent writes, and so still have a lock that was released.
  if (recipients == RequestTraits::kVoters || round.lease().is_unconfirmed()) {
    return nodes_.admission().voters();
  }
  return nodes_.admission().voters_for_extension(now);
}

void Rounds::AddRequest(Round& round, NodeSet nodes, bool with_text, TimePoint now) {
  const RequestTraits& traits = TraitsOf(round);
  LeaseOnNodes& on_nodes = round.lease().on_nodes;
  // Each script for readers and permits may grant the lock to a waiter, and so needs a proposal for
  // the fencing token.
  if (round.proposed_fence == 0 && round.lease().share.is_shared) {
    round.proposed_fence = nodes_.ProposeFence(now);
  }
  outbox_.Add(round, nodes, with_text);
  round.state_.pin_count += nodes.count();
  // Note which nodes get the script's text with EVAL. Clear the note for a repetition by EVALSHA:
  // it may use another script or reach another server, and so need the text again.
  round.state_.given_script_text.SetMembership(nodes, with_text);
  if (traits.needs_confirmation()) {
    const bool is_repetition = std::exchange(round.confirmations_.was_sent, true);
    if (is_repetition && traits.effect == RequestTraits::kDeletes) {
      TrackRepeatedRelease(round, /*is_repeated=*/true);
    }
    round.confirmations_.in_flight |= nodes;
    round.confirmations_.sent_without_pass.SetMembership(nodes, false);
    round.confirmations_.was_sent_final_release.SetMembership(nodes,
                                                              now > on_nodes.may_create_keys_until);
  }
  if (!traits.sends_ttl()) return;
  if (traits.effect == RequestTraits::kExtends) on_nodes.was_extension_sent = true;
  on_nodes.may_have_keys |= nodes;
  on_nodes.keys_expire_by =
      std::max(on_nodes.keys_expire_by, round.deadline + round.ttl_on_nodes());
  if (!CreatesKeys(round)) return;
  on_nodes.may_create_keys_until =
      std::max(on_nodes.may_create_keys_until, round.deadline + kDeadlineTolerance);
}

void Rounds::TrackRepeatedRelease(const Round& release, bool is_repeated) {
  const Lease& lease = release.lease();
  // A lease that was never valid belongs to a failed attempt. Leave its release out of the set,
  // unless the attempt failed because it overtook another release of this client (rule 16).
  const bool was_never_valid = lease.valid_until() == kLongAgo;
  if (was_never_valid && !lease.on_nodes.has_overtaken_release) return;
  for (std::size_t i = 0; i < lease.keys.size(); ++i) {
    const std::pair entry(lease.keys.name(i), release.tag);
    if (is_repeated) {
      repeated_releases_.insert(entry);
    } else {
      repeated_releases_.erase(entry);
    }
  }
}

bool Rounds::MayHaveOvertakenRelease(const Acquisition& call, int node) const {
  for (const std::string_view name : call.names) {
    auto entry = repeated_releases_.lower_bound({name, 0});
    for (; entry != repeated_releases_.end() && entry->first == name; ++entry) {
      const Round& release = pool_[entry->second];
      const bool is_relevant =
          release.sent_at() <= call.started_at || release.lease().on_nodes.has_overtaken_release;
      if (is_relevant && release.confirmations_.in_flight.test(node)) return true;
    }
  }
  return false;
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
  Lease& lease = round.lease();
  if (!repeated_releases_.empty()) TrackRepeatedRelease(round, /*is_repeated=*/false);

  const NodeSet outstanding = round.confirmations_.outstanding;
  TimePoint repeat_until = RepeatUntil(round);
  // If a node refuses to remove a queue entry, keep asking until its queue has expired (Q4).
  const bool removes_entries = round.kind() != RequestKind::kFinish;
  if (outstanding.any() && now >= repeat_until && removes_entries &&
      MayHaveQueueEntry(lease, outstanding & round.confirmations_.refused)) {
    repeat_until += kQueueLifetime;
    round.state_.is_overdue = true;
  }
  if (outstanding.any() && now < repeat_until) {
    // A node that is down gets the request when it reconnects, and one that has refused it gets it
    // from OnRetryTimer(). Only the others need this round's timer.
    const bool needs_retry =
        ((outstanding & nodes_.connected()) - round.confirmations_.refused).any();
    const TimePoint retry_at = needs_retry ? NextRepetitionAt(lease.on_nodes, now) : kNever;
    context_.SetTimer(Timer::kRound, round.tag, std::min(retry_at, repeat_until));
    return {};
  }

  Assert(!round.done, "a round calls back before it is freed");
  context_.ClearTimer(Timer::kRound, round.tag);
  --lease.on_nodes.round_count;
  round.query = nullptr;
  const bool is_confirmed_release = IsRelease(round) && outstanding.none();
  pool_.GiveBack(round.tag);
  return {.lease = &lease, .is_confirmed_release = is_confirmed_release};
}

Round& Rounds::OnReply(int node, Tag tag, TimePoint now) {
  Round& round = pool_[tag];
  nodes_.backlogs().OnAnswer(node, now);
  outbox_.OnScriptTextDone(round, node);
  round.confirmations_.in_flight.reset(node);
  round.votes.round_trips[node] = now - round.sent_at();
  return round;
}

Round& Rounds::OnNoReply(int node, Tag tag, TimePoint now) {
  Round& round = pool_[tag];
  nodes_.backlogs().OnNoAnswer(node, now);
  outbox_.OnScriptTextDone(round, node);
  round.confirmations_.in_flight.reset(node);
  round.confirmations_.lost_answer.set(node);
  LeaseOnNodes& on_nodes = round.lease().on_nodes;
  on_nodes.lost_answer.set(node);
  if (CreatesKeys(round)) on_nodes.may_create_keys_late.set(node);
  if (ShouldAwaitReconnect(round, node)) {
    LimitWaitForReconnect(round, now);
  } else {
    const NodeProblem& problem = nodes_.last_problem(node);
    round.votes.Cast(node, problem.vote, problem.reason, problem.cause);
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
  ResendUnconfirmed(round, now);
  Pin(round);
  return &round;
}

void Rounds::ResendUnconfirmedTo(int node, TimePoint now) {
  // The outcomes of jobs go before the releases, because a run that has neither an outcome nor its
  // lock is reported as unknown.
  pool_.ForEach([&](Tag, Round& round) {
    if (RecordsJobOutcome(round) && round.confirmations_.outstanding.test(node)) {
      ResendUnconfirmed(round, now);
    }
  });
  pool_.ForEach([&](Tag, Round& round) {
    round.confirmations_.refused.reset(node);
    if (round.confirmations_.outstanding.test(node)) ResendUnconfirmed(round, now);
  });
}

// Only one of the requests that a node has refused is retried at a time, to limit the node's load.
// Once one succeeds, OnConfirmation() sends all the others (rule 12).
void Rounds::OnRetryTimer(int node, TimePoint now) {
  Round* oldest = nullptr;
  pool_.ForEach([&](Tag, Round& round) {
    if (!round.confirmations_.refused.test(node)) return;
    if (oldest == nullptr || round.confirmations_.refused_at < oldest->confirmations_.refused_at) {
      oldest = &round;
    }
  });
  if (oldest == nullptr || !nodes_.connected().test(node)) {
    nodes_with_retry_timer_.reset(node);
    return;
  }
  context_.SetTimer(Timer::kResendToNode, node, now + kRepeatInterval);
  if (oldest->confirmations_.in_flight.test(node)) return;
  AddRequest(*oldest, NodeSet().set(node), /*with_text=*/false, now);
}

void Rounds::OnConfirmationRefused(Round& round, int node, TimePoint now) {
  Round::Confirmations& confirmations = round.confirmations_;
  if (!round.lease().on_nodes.may_have_keys.test(node)) confirmations.outstanding.reset(node);
  confirmations.refused.SetMembership(NodeSet().set(node), confirmations.outstanding.test(node));
  confirmations.refused_at = now;
  if (nodes_with_retry_timer_.test(node)) return;
  nodes_with_retry_timer_.set(node);
  context_.SetTimer(Timer::kResendToNode, node, now + kRepeatInterval);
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
  NodeProblem problem = ProblemOf(error);
  const bool lacks_command = problem.vote == Vote::kError && LacksCommand(error);
  if (round.kind() == RequestKind::kWait) {
    // The error may concern only the commands or keys of queues, so polling may still work.
    if (lacks_command || problem.vote == Vote::kDenied) round.queue.denied.set(node);
  } else if (lacks_command && traits.decider == RequestTraits::kAcquirer) {
    nodes_.OnMissingCommand(node);
    problem = MissingCommandProblem(error);
  }
  if (IsRefusedForKeys(error)) {
    const bool is_own_denial = round.confirmations_.was_sent_alone && problem.vote == Vote::kDenied;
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
  if (traits.needs_confirmation()) OnConfirmationRefused(round, node, now);
  // An error from a replica does not count as a vote yet: the client reconnects, perhaps to the
  // master with the lock.
  if (ShouldAwaitReconnect(round, node) && ShowsReplica(error)) return;
  round.votes.Cast(node, problem.vote, std::move(problem.reason), problem.cause);
}

bool Rounds::MayResend(const Round& round, int node, TimePoint now) const {
  const RequestTraits::Resend resend = TraitsOf(round).resend;
  if (round.state_.given_script_text.test(node)) return false;
  if (resend == RequestTraits::kAlways) return true;
  if (resend == RequestTraits::kUntilConfirmed) return round.confirmations_.outstanding.test(node);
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

void Rounds::OnConfirmation(Round& round, int node, answer::Confirmation confirmation,
                            TimePoint now) {
  Round::Confirmations& confirmations = round.confirmations_;
  LeaseOnNodes& on_nodes = round.lease().on_nodes;
  const NodeSet this_node = NodeSet().set(node);
  if (confirmation.had_lock) {
    confirmations.had_lock.set(node);
    // The node had the keys, so it has executed the acquire. That is sent only once, and cannot
    // create them again (rule 5). But after an extension, a repair may have created the keys.
    if (!on_nodes.was_extension_sent) on_nodes.may_create_keys_late.reset(node);
  } else if (!confirmations.lost_answer.test(node)) {
    confirmations.lacked_key.set(node);
  }
  if (confirmations.refused.test(node)) {
    // The node works again, so it gets all other requests that it has refused. Setting `in_flight`
    // excludes this one.
    confirmations.in_flight.set(node);
    ResendUnconfirmedTo(node, now);
    confirmations.in_flight.reset(node);
  }
  if (confirmation.needs_handover) {
    // The node has kept the lock. The release is sent again with leave.lua, which hands it over.
    AddRequest(round, this_node, /*with_text=*/false, now);
    return;
  }

  // If a repeated release finds the lock gone, an earlier one whose answer was lost may have
  // deleted it. That counts as success, unless the node reports a release by somebody else, or had
  // lacked the key before (rule 17).
  const bool is_revoked = confirmation.revocation != Revocation::kNone;
  const bool is_loss_proven = is_revoked || confirmations.lacked_key.test(node);
  const bool may_have_deleted = confirmations.lost_answer.test(node) && !is_loss_proven;
  const bool was_held = confirmations.had_lock.test(node) || may_have_deleted;
  round.votes.Cast(node, was_held ? Vote::kGranted : Vote::kAbsent);

  if (confirmations.sent_without_pass.test(node)) {
    // The release lacked the pass, the token that allows grants, so no waiter got the lock. It is
    // repeated once the client has checked whether the node may vote.
    if (nodes_.admission().is_check_complete(node)) {
      AddRequest(round, this_node, /*with_text=*/false, now);
    }
    return;
  }
  // Requests of a broken connection may still be executed after this release. So the confirmation
  // is final only if the release was sent when no such request could follow.
  const bool is_final =
      !on_nodes.may_create_keys_late.test(node) || confirmations.was_sent_final_release.test(node);
  if (is_final) confirmations.outstanding.reset(node);
  if (is_final && on_nodes.unreleased != nullptr) on_nodes.unreleased->reset(node);
  confirmations.confirmed.set(node);
}

void Rounds::CastUnavailableVote(Round& round, int node, TimePoint now) {
  NodeProblem problem = nodes_.ProblemOf(node, now);
  round.votes.Cast(node, problem.vote, std::move(problem.reason), problem.cause);
}

void Rounds::CastMissingVotes(Round& round, TimePoint now) {
  const NodeSet recipients = RecipientsOf(round, now);
  for (const int node : context_.all_nodes() - round.skipped) {
    if (round.votes.vote(node) != Vote::kPending) continue;
    if (recipients.test(node)) {
      round.votes.Cast(node, Vote::kNoAnswer, "connected, but silent until the deadline");
    } else {
      CastUnavailableVote(round, node, now);
    }
  }
}

void Rounds::ResendUnconfirmed(Round& round, TimePoint now) {
  const Round::Confirmations& confirmations = round.confirmations_;
  NodeSet due = (confirmations.outstanding & nodes_.connected()) - confirmations.in_flight -
                confirmations.refused;
  const Lease& lease = round.lease();
  // Send a reconnected node the script's text with EVAL, because the handshake does not load the
  // scripts of jobs, shared locks and queues. A release that got NOSCRIPT would be delayed, and
  // this client's next attempt at the lock could overtake it and be refused (rule 13).
  if (lease.job != nullptr || lease.share.is_shared || lease.uses_queue()) {
    for (const int node : (due & nodes_.reconnecting())) {
      const bool with_text = outbox_.NeedsScriptText(round, node);
      AddRequest(round, NodeSet().set(node), with_text, now);
    }
    due = due - nodes_.reconnecting();
  }
  if (due.any()) AddRequest(round, due, /*with_text=*/false, now);
}

bool Rounds::ShouldAwaitReconnect(const Round& round, int node) const {
  return round.is_active() &&
         (round.confirmations_.outstanding & nodes_.expected_back()).test(node);
}

void Rounds::LimitWaitForReconnect(Round& round, TimePoint now) {
  const NodeSet disconnected =
      (round.confirmations_.outstanding & nodes_.expected_back()) - nodes_.connected();
  if (!round.is_active() || disconnected.none()) return;
  round.deadline = std::min(round.deadline, now + kReconnectWait);
  context_.SetTimer(Timer::kRound, round.tag, round.deadline);
  if (nodes_.connected().count() >= context_.quorum()) return;
  for (const int node : disconnected) nodes_.ShortenBackoff(node, round.deadline);
}

Leftover Rounds::leftover() const {
  Leftover worst = Leftover::kNothing;
  pool_.ForEach([&](Tag, const Round& round) {
    const NodeSet unconfirmed = (round.confirmations_.outstanding & nodes_.expected_back()) -
                                round.confirmations_.confirmed;
    const bool is_overdue = round.state_.is_overdue || round.lease().on_nodes.is_release_overdue;
    if (is_overdue || unconfirmed.none()) return;
    const bool keeps_others_out = context_.node_count() - unconfirmed.count() < context_.quorum();
    worst = std::max(worst, keeps_others_out ? Leftover::kBlockingKeys : Leftover::kHarmlessKeys);
  });
  return worst;
}

bool Rounds::MustRepeatRelease(const Round& round) const {
  // A node counts as reachable while it reconnects if it has confirmed this release before: one
  // broken connection does not show that it is down (rule 13).
  const NodeSet reachable =
      nodes_.connected() | (nodes_.reconnecting() & round.confirmations_.confirmed);
  return (round.confirmations_.outstanding & round.lease().on_nodes.may_create_keys_late &
          reachable)
      .any();
}

bool Rounds::MayPendingAcquireBlockOthers(const Round& round) const {
  if (TraitsOf(round).effect != RequestTraits::kCreates) return false;
  const LeaseOnNodes& on_nodes = round.lease().on_nodes;
  int silent = 0;
  for (const int node : (on_nodes.may_have_keys & nodes_.connected()) - on_nodes.lost_answer) {
    if (!round.votes.has_answered(node)) ++silent;
  }
  return round.votes.PreventsQuorum(silent);
}

TimePoint Rounds::final_release_due_at() const {
  TimePoint last = kLongAgo;
  pool_.ForEach([&](Tag, const Round& round) {
    if (!MustRepeatRelease(round) && !MayPendingAcquireBlockOthers(round)) return;
    last = std::max(last, round.lease().on_nodes.may_create_keys_until);
  });
  return last;
}

bool Rounds::SendNext(TimePoint now) {
  if (!outbox_.SelectNextCall()) return false;
  if (IsRelease(*outbox_.rounds().front())) {
    const bool is_single = outbox_.rounds().size() == 1;
    for (Round* const round : outbox_.rounds()) round->confirmations_.was_sent_alone = is_single;
  }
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
    for (Round* const round : outbox_.rounds()) {
      const Lease& lease = round->lease();
      const bool hands_over =
          (lease.uses_queue() || lease.share.is_shared) && !lease.queue.will_be_retaken;
      if (hands_over) round->confirmations_.sent_without_pass.set(node);
    }
  }
  return nodes_.Send(node, outbox_.tags(), outbox_.CallFor(to), IsRelease(first), now);
}

void Rounds::OnNotSent(Round& round, NodeSet nodes, TimePoint now) {
  round.state_.pin_count -= nodes.count();
  round.state_.given_script_text.SetMembership(nodes, false);
  for (const int node : nodes) outbox_.OnScriptTextDone(round, node);
  round.confirmations_.in_flight.SetMembership(nodes, false);
  // A node that was sent nothing needs no release. If this request was sent to it before, the node
  // did not execute it (rule 4).
  if (TraitsOf(round).effect == RequestTraits::kCreates) {
    round.lease().on_nodes.may_have_keys.SetMembership(nodes, false);
  }
  std::string reason = "too many commands are unanswered";
  if (!context_.options.admission.tags.empty()) reason += ", or its server was silent for too long";
  const NodeSet recipients = RecipientsOf(round, now);
  for (const int node : (nodes & recipients)) round.votes.Cast(node, Vote::kNoAnswer, reason);
  for (const int node : nodes - recipients) CastUnavailableVote(round, node, now);
  DecideLater(round);
}

}  // namespace holdfast::core
