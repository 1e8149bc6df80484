#include "lock/core/engine/rounds.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "redis/core/errors.h"

namespace holdfast::core {
namespace {

// How soon a release is sent again.
constexpr milliseconds kReleaseRetry{500};

// A queue that gets no new place expires after this time (scripts/parts/node.lua).
constexpr milliseconds kQueueTime{610'000};

// How often a joined call is split for a node that seems to deny everything.
constexpr milliseconds kSplitInterval{1'000};

// How long a release waits for nodes whose connections broke.
constexpr milliseconds kReturnTime{1'000};

// The run record of a job outlives its lock. For this long, the client tries to complete or
// withdraw it.
constexpr milliseconds kRunRecordTime = std::chrono::hours(1);

bool IsRelease(const Round& round) { return round.kind() == RequestKind::kRelease; }

bool IsOutcome(const Round& round) { return round.kind() == RequestKind::kEndRun; }

// Whether the request can give a node a key or a queue entry that it did not have.
bool CreatesKeys(const Round& round) {
  return RowOf(round).keys == KindRow::kCreates || round.kind() == RequestKind::kRepair;
}

// Returns until when an owed request is repeated.
TimePoint OwedUntil(const Round& round) {
  if (IsOutcome(round)) return round.sent() + kRunRecordTime;
  const Lease& lease = round.lease();
  if (lease.must_withdraw_run()) return lease.on_nodes.gone_by + kRunRecordTime;
  return lease.on_nodes.gone_by;
}

// Returns when a release is sent again. The last one is sent as soon as no request of a broken
// connection can be executed any more (rule 4).
TimePoint NextRetry(const LeaseOnNodes& on_nodes, TimePoint now) {
  const TimePoint regular = now + kReleaseRetry;
  if (on_nodes.may_get_keys.none() || now > on_nodes.may_get_keys_until) return regular;
  return std::min(regular, on_nodes.may_get_keys_until + milliseconds(1));
}

// Q4: a place outlives the keys of its attempt.
bool MayKeepEntry(const Lease& lease, NodeSet nodes) {
  for (const int node : nodes) {
    if (lease.queue.has_requested_entry(node)) return true;
  }
  return false;
}

// Whether the script was not executed because of one of its keys: the user may not access the key,
// or the key is missing while its hash slot is being moved. The key may belong to another request
// that was joined. (If the error came from inside the script, the script may have made changes.)
bool IsRefusedForKeys(std::string_view error) {
  const bool ran =
      error.find("@user_script") != error.npos || error.find("in script") != error.npos;
  const bool forbidden = error.starts_with("NOPERM") && !ran;
  return forbidden || error.starts_with("TRYAGAIN") || error.starts_with("ASK ");
}

}  // namespace

Rounds::Rounds(Context& context, NodeTable& nodes)
    : context_(context), nodes_(nodes), outbox_(!context.options.admission.tags.empty()) {}

Round& Rounds::New(RequestKind kind, Lease& lease, TimePoint deadline) {
  const Tag tag = pool_.Take();
  Round& round = pool_[tag];
  round.tag = tag;
  static_cast<RoundRequest&>(round) = {};
  round.ttl = lease.ttl();
  round.deadline = deadline;
  round.state_ = {};
  round.state_.kind = kind;
  round.state_.active = true;
  round.state_.lease = &lease;
  round.debt_ = {};
  round.queue = {};
  round.job = {};
  round.votes.Reset(context_.node_count(), context_.quorum());
  round.counters.resize(0);  // Unlike clear(), it keeps the memory.
  ++lease.on_nodes.rounds;
  return round;
}

void Rounds::Start(Round& round, TimePoint now) {
  nodes_.gate().open() && !NeedsReconnect(round, now) ? Launch(round, now) : AwaitGate(round);
}

bool Rounds::NeedsReconnect(const Round& round, TimePoint now) const {
  // An automatic extension is retried anyway. Sent late, its ttl would exceed max_hold.
  if (nodes_.reconnecting().none() || round.automatic) return false;
  // Releases, outcomes and queues have their own ways to wait. The other two continue an attempt,
  // which is repeated as a whole.
  constexpr RequestKind kAtOnce[] = {RequestKind::kRelease, RequestKind::kEndRun,
                                     RequestKind::kWait, RequestKind::kFinalise,
                                     RequestKind::kRecordRun};
  if (std::ranges::count(kAtOnce, round.kind()) > 0) return false;
  const NodeSet recipients = RecipientsOf(round, now);
  return recipients.count() < context_.quorum() &&
         (recipients | nodes_.reconnecting()).count() >= context_.quorum();
}

void Rounds::StartWhenSettled(Round& round, TimePoint now) {
  nodes_.gate().awaits_nodes(now) ? AwaitGate(round) : Start(round, now);
}

void Rounds::StartInBackground(Round& round, NodeSet nodes, TimePoint now) {
  round.state_.active = false;
  round.skipped = context_.all_nodes() - nodes;
  Launch(round, now);
}

void Rounds::AwaitGate(Round& round) {
  round.state_.gate_index = static_cast<int>(gated_.size());
  gated_.push_back(&round);
  context_.SetTimer(Timer::kRound, round.tag, round.deadline);
}

void Rounds::LeaveGate(Round& round) {
  if (round.state_.gate_index >= 0) gated_[std::exchange(round.state_.gate_index, -1)] = nullptr;
}

void Rounds::StartGated(TimePoint now) {
  if (!nodes_.TakeGateEvent()) return;
  for (Round* const round : std::exchange(gated_, {})) {
    if (round == nullptr) continue;
    round->state_.gate_index = -1;
    Start(*round, now);
  }
}

void Rounds::Launch(Round& round, TimePoint now) {
  const KindRow::Keys keys = RowOf(round).keys;
  LeaveGate(round);
  round.state_.sent = now;
  round.state_.incarnations_seen = nodes_.admission().incarnations_seen();
  round.state_.hasty = nodes_.gate().awaits_nodes(now);
  round.deadline = std::min(round.deadline, context_.Deadline(now));
  if (keys == KindRow::kCreates) {
    round.deadline =
        std::min(round.deadline, CertainUntil(now, round.ttl, context_.options.drift_factor));
  }
  context_.SetTimer(Timer::kRound, round.tag, round.deadline);
  const NodeSet wanted = context_.all_nodes() - round.skipped;
  const NodeSet needed = IsRelease(round) ? wanted & round.lease().on_nodes.may_have_keys : wanted;
  if (RowOf(round).is_owed()) round.debt_.owed = needed;
  const NodeSet reached = needed & RecipientsOf(round, now);
  if (reached == wanted) return AddRequest(round, reached, false, now);
  // Rule 5: a node that is not connected, or not admitted, votes at once, so that no caller waits
  // for it.
  for (const int node : wanted - reached) {
    if (!needed.test(node)) {
      round.votes.Cast(node, Vote::kAbsent);
    } else if (!AwaitsReturn(round, node)) {
      CastProblem(round, node, now);
    }
  }
  if (RowOf(round).is_owed()) AwaitReturn(round, now);
  // An attempt that is lost already is not sent, because the nodes would have to release it again.
  const bool in_vain =
      keys == KindRow::kCreates && !round.probe && round.votes.verdict() == Verdict::kLost;
  if (reached.any() && !in_vain) AddRequest(round, reached, false, now);
  DecideLater(round);
}

NodeSet Rounds::RecipientsOf(const Round& round, TimePoint now) const {
  const KindRow::Recipients recipients = RowOf(round).recipients;
  if (recipients == KindRow::kConnected) return nodes_.connected();
  // If the lock was taken over by its token, a quarantined node may have forgotten its release.
  if (recipients == KindRow::kVoters || round.lease().attached())
    return nodes_.admission().voters();
  return nodes_.admission().extenders(now);
}

// From here on the request counts as sent and unanswered, because later requests to these nodes
// depend on that.
void Rounds::AddRequest(Round& round, NodeSet nodes, bool with_text, TimePoint now) {
  const KindRow& row = RowOf(round);
  LeaseOnNodes& on_nodes = round.lease().on_nodes;
  // Each script for readers and permits may hand the lock over.
  if (round.proposed_fence == 0 && round.lease().share.shares)
    round.proposed_fence = nodes_.ProposeFence(now);
  outbox_.Add(round, nodes, with_text);
  round.state_.pins += nodes.count();
  // A request that is sent again may need another script, or meet another server.
  round.state_.given_text.Assign(nodes, with_text);
  if (row.is_owed()) {
    const bool is_repetition = std::exchange(round.debt_.requested, true);
    if (is_repetition && row.keys == KindRow::kDeletes) SetResent(round, true);
    round.debt_.in_flight |= nodes;
    round.debt_.early.Assign(nodes, false);
    round.debt_.final.Assign(nodes, now > on_nodes.may_get_keys_until);
  }
  if (!row.sends_ttl()) return;
  if (row.keys == KindRow::kExtends) on_nodes.extended = true;
  on_nodes.may_have_keys |= nodes;
  on_nodes.gone_by = std::max(on_nodes.gone_by, round.deadline + round.ttl);
  if (!CreatesKeys(round)) return;
  // A node may execute the request until the round's deadline, or a little later, because the
  // offset of the node's clock can be wrong by a round trip.
  on_nodes.may_get_keys_until =
      std::max(on_nodes.may_get_keys_until, round.deadline + kReleaseRetry);
}

void Rounds::SetResent(const Round& release, bool resent) {
  const Lease& lease = release.lease();
  if (lease.valid_until() == kLongAgo && !lease.on_nodes.overtook) return;  // A failed attempt.
  for (std::size_t i = 0; i < lease.keys.size(); ++i) {
    const std::pair entry(lease.keys.name(i), release.tag);
    if (resent) {
      resent_.insert(entry);
    } else {
      resent_.erase(entry);
    }
  }
}

bool Rounds::HasOvertaken(const Acquisition& call, int node) const {
  for (const std::string_view name : call.names) {
    for (auto at = resent_.lower_bound({name, 0}); at != resent_.end() && at->first == name; ++at) {
      const Round& release = pool_[at->second];
      const bool counts = release.sent() <= call.started || release.lease().on_nodes.overtook;
      if (counts && release.debt_.in_flight.test(node)) return true;
    }
  }
  return false;
}

void Rounds::CutShort(Round& round, TimePoint time) {
  context_.SetTimer(Timer::kRound, round.tag, std::min(time, round.deadline));
}

void Rounds::End(Round& round) {
  Assert(round.active(), "a round ends once");
  round.state_.active = false;
  round.acquisition = nullptr;
  LeaveGate(round);
  context_.ClearTimer(Timer::kRound, round.tag);
  if (round.state_.pins == 0) DecideLater(round);
}

void Rounds::Complete(Round& round, absl::Status status) {
  End(round);
  if (!round.done) return;
  ++context_.callbacks;
  round.done(std::move(status));
}

Round* Rounds::NextToDecide() {
  if (decided_count_ < to_decide_.size()) return to_decide_[decided_count_++];
  to_decide_.clear();
  decided_count_ = 0;
  return nullptr;
}

Rounds::Freed Rounds::Unpin(Round& round, TimePoint now) {
  Assert(round.state_.pins > 0, "a round has a pin while it is judged");
  if (--round.state_.pins > 0 || round.active()) return {};
  Lease& lease = round.lease();
  if (!resent_.empty()) SetResent(round, false);
  const NodeSet owed = round.debt_.owed;
  TimePoint owed_until = OwedUntil(round);
  if (owed.any() && now >= owed_until && MayKeepEntry(lease, owed & round.debt_.refused)) {
    owed_until += kQueueTime;
    round.state_.overdue = true;
  }
  if (owed.any() && now < owed_until) {
    // A node that is down needs no timer, because it gets the release when it is connected again.
    const bool repeats = ((owed & nodes_.connected()) - round.debt_.refused).any();
    const TimePoint retry = repeats ? NextRetry(lease.on_nodes, now) : kNever;
    context_.SetTimer(Timer::kRound, round.tag, std::min(retry, owed_until));
    return {};
  }
  Assert(!round.done, "a round calls back before it is freed");
  context_.ClearTimer(Timer::kRound, round.tag);
  --lease.on_nodes.rounds;
  round.query = nullptr;
  const bool released = IsRelease(round) && owed.none();
  pool_.GiveBack(round.tag);
  return {&lease, released};
}

Round& Rounds::OnReply(int node, Tag tag, TimePoint now) {
  Round& round = pool_[tag];
  nodes_.backlogs().OnAnswer(node, now);
  outbox_.OnTextDone(round, node);
  round.debt_.in_flight.reset(node);
  round.votes.took[node] = now - round.sent();
  return round;
}

Round& Rounds::OnNoReply(int node, Tag tag, TimePoint now) {
  Round& round = pool_[tag];
  nodes_.backlogs().OnNoAnswer(node, now);
  outbox_.OnTextDone(round, node);
  round.debt_.in_flight.reset(node);
  round.debt_.unanswered.set(node);
  LeaseOnNodes& on_nodes = round.lease().on_nodes;
  on_nodes.unanswered.set(node);
  if (CreatesKeys(round)) on_nodes.may_get_keys.set(node);
  if (AwaitsReturn(round, node)) {
    AwaitReturn(round, now);
  } else {
    const NodeProblem& problem = nodes_.last_problem(node);
    round.votes.Cast(node, problem.vote, problem.reason, problem.cause);
  }
  return round;
}

Round* Rounds::OnTimer(Tag tag, TimePoint now) {
  Round& round = pool_[tag];
  // A round that still waits for the gate starts now, with the nodes that are connected.
  if (round.state_.gate_index >= 0) {
    Launch(round, now);
    return nullptr;
  }
  if (round.active()) {
    round.state_.overdue = true;
    if (IsRelease(round)) round.lease().on_nodes.release_overdue = true;
    CastUnanswered(round, now);
  }
  ResendOwed(round, now);
  return &Pin(round);
}

void Rounds::ResendOwedTo(int node, TimePoint now) {
  // Outcomes go first, because a run that has neither an end nor its lock is reported as unknown.
  pool_.ForEach([&](Tag, Round& round) {
    if (IsOutcome(round) && round.debt_.owed.test(node)) ResendOwed(round, now);
  });
  pool_.ForEach([&](Tag, Round& round) {
    round.debt_.refused.reset(node);
    if (round.debt_.owed.test(node)) ResendOwed(round, now);
  });
}

// Rule 12: the refused releases take turns, so that their number does not add to the node's load.
// The first one that succeeds brings on all others (CountRelease).
void Rounds::OnRetryTimer(int node, TimePoint now) {
  Round* oldest = nullptr;
  pool_.ForEach([&](Tag, Round& round) {
    if (!round.debt_.refused.test(node)) return;
    if (oldest == nullptr || round.debt_.refused_at < oldest->debt_.refused_at) oldest = &round;
  });
  if (oldest == nullptr || !nodes_.connected().test(node)) return void(retrying_.reset(node));
  context_.SetTimer(Timer::kRetry, node, now + kReleaseRetry);
  if (oldest->debt_.in_flight.test(node)) return;
  AddRequest(*oldest, NodeSet().set(node), false, now);
}

void Rounds::OnReleaseRefused(Round& round, int node, TimePoint now) {
  Round::ReleaseDebt& debt = round.debt_;
  if (!round.lease().on_nodes.may_have_keys.test(node)) debt.owed.reset(node);
  debt.refused.Assign(NodeSet().set(node), debt.owed.test(node));
  debt.refused_at = now;
  if (retrying_.test(node)) return;
  retrying_.set(node);
  context_.SetTimer(Timer::kRetry, node, now + kReleaseRetry);
}

// Rule 12: a node that denies all requests would get each joined call again in pieces. If the other
// nodes are enough for a quorum, it gets only one such call in an interval.
bool Rounds::MaySplit(int node, TimePoint now) {
  const NodeSet others = nodes_.admission().voters() - denying_;
  if (!denying_.test(node) || others.count() < context_.quorum()) return true;
  if (now >= split_at_ + kSplitInterval) split_at_ = now;
  return now == split_at_;
}

void Rounds::OnError(Round& round, int node, std::string_view error, TimePoint now) {
  const KindRow& row = RowOf(round);
  const bool resends = MayResend(round, node, now);
  const NodeSet this_node = NodeSet().set(node);
  if (error.starts_with("NOSCRIPT") && resends) {
    return AddRequest(round, this_node, outbox_.NeedsText(round, node), now);
  }
  NodeProblem problem = ProblemOf(error);
  const bool lacks_command = problem.vote == Vote::kError && LacksCommand(error);
  if (round.kind() == RequestKind::kWait) {
    // Only the commands or keys of queues may be missing.
    if (lacks_command || problem.vote == Vote::kDenied) round.queue.denied.set(node);
  } else if (lacks_command && row.decider == KindRow::kAcquirer) {
    nodes_.OnLackOfCommand(node);
    problem = LackOf(error);
  }
  if (IsRefusedForKeys(error)) {
    const bool is_own_denial = round.debt_.sent_singly && problem.vote == Vote::kDenied;
    if (row.joined && !round.alone.test(node) && !is_own_denial) {
      round.alone.set(node);
      if (resends && MaySplit(node, now)) return AddRequest(round, this_node, false, now);
      problem.vote = Vote::kError;  // Another request may have caused the error.
    } else {
      denying_.set(node);
    }
    // Rule 4: the node has executed nothing, so it needs no release.
    if (row.keys == KindRow::kCreates) round.lease().on_nodes.may_have_keys.reset(node);
  }
  if (row.is_owed()) OnReleaseRefused(round, node, now);
  // The node will be connected again, perhaps to the server that has the lock.
  if (AwaitsReturn(round, node) && ShowsReplica(error)) return;
  round.votes.Cast(node, problem.vote, std::move(problem.reason), problem.cause);
}

// A request that was not executed is sent again only while its answer matters: an acquire that came
// after the release of its attempt would leave a lock behind.
bool Rounds::MayResend(const Round& round, int node, TimePoint now) const {
  const KindRow::Resend resend = RowOf(round).resend;
  if (round.state_.given_text.test(node)) return false;
  if (resend == KindRow::kAlways) return true;
  if (resend == KindRow::kWhileOwed) return round.debt_.owed.test(node);
  const bool held = resend == KindRow::kWhileHeld && round.lease().held() && now <= round.deadline;
  return (round.active() || held) && RecipientsOf(round, now).test(node);
}

void Rounds::OnNotOpen(Round& round, int node, TimePoint now) {
  round.votes.Cast(node, Vote::kQuarantined, "it lost its data, or was set up again");
  nodes_.OnNotOpen(node, now);
}

void Rounds::OnLate(Round& round, int node, std::int64_t node_ms, TimePoint now) {
  // If the request was in time by this host's clock, the node's clock was set forward.
  if (now <= round.deadline) nodes_.ResetClock(node, node_ms, round.sent());
  round.votes.Cast(node, Vote::kLate, "it got the request after its deadline");
}

void Rounds::CountRelease(Round& round, int node, answer::Released released, TimePoint now) {
  Round::ReleaseDebt& debt = round.debt_;
  LeaseOnNodes& on_nodes = round.lease().on_nodes;
  if (released.had_lock) {
    debt.had_lock.set(node);
    // An acquire request is sent only once (rule 5). Unless a repair has created the keys, they
    // show that it has arrived.
    if (!on_nodes.extended) on_nodes.may_get_keys.reset(node);
  } else if (!debt.unanswered.test(node)) {
    debt.lacked_key.set(node);
  }
  if (debt.refused.test(node)) {
    debt.in_flight.set(node);  // This release needs no repetition.
    ResendOwedTo(node, now);
    debt.in_flight.reset(node);
  }
  if (released.others_wait) return AddRequest(round, NodeSet().set(node), false, now);
  // Rule 17: if the lock is gone at a repeated release, the unanswered one may have deleted it,
  // unless a tombstone or an earlier answer proves the loss.
  const bool is_loss_proven = released.revoked || debt.lacked_key.test(node);
  const bool may_have_deleted = debt.unanswered.test(node) && !is_loss_proven;
  const bool was_held = debt.had_lock.test(node) || may_have_deleted;
  round.votes.Cast(node, was_held ? Vote::kGranted : Vote::kAbsent);
  if (debt.early.test(node)) {
    if (nodes_.admission().settled(node)) AddRequest(round, NodeSet().set(node), false, now);
    return;
  }
  // Requests of a broken connection may still be executed after this release. So the confirmation
  // is final only if the release was sent when no such request could follow.
  const bool is_final = !on_nodes.may_get_keys.test(node) || debt.final.test(node);
  if (is_final) debt.owed.reset(node);
  debt.confirmed.set(node);
}

void Rounds::CastProblem(Round& round, int node, TimePoint now) {
  NodeProblem problem = nodes_.ProblemOf(node, now);
  round.votes.Cast(node, problem.vote, std::move(problem.reason), problem.cause);
}

void Rounds::CastUnanswered(Round& round, TimePoint now) {
  const NodeSet recipients = RecipientsOf(round, now);
  for (const int node : context_.all_nodes() - round.skipped) {
    if (round.votes.vote(node) != Vote::kPending) continue;
    if (recipients.test(node)) {
      round.votes.Cast(node, Vote::kNoAnswer, "connected, but silent until the deadline");
    } else {
      CastProblem(round, node, now);
    }
  }
}

// Rule 4: a release is owed until the node confirms it, however often that takes.
void Rounds::ResendOwed(Round& round, TimePoint now) {
  const Round::ReleaseDebt& debt = round.debt_;
  NodeSet due = (debt.owed & nodes_.connected()) - debt.in_flight - debt.refused;
  const Lease& lease = round.lease();
  // Rule 13: the handshake does not load these scripts. After NOSCRIPT, the next attempt would
  // overtake the release, and find the lock held.
  if (lease.job != nullptr || lease.share.shares || lease.queued()) {
    for (const int node : (due & nodes_.reconnecting())) {
      AddRequest(round, NodeSet().set(node), outbox_.NeedsText(round, node), now);
    }
    due = due - nodes_.reconnecting();
  }
  if (due.any()) AddRequest(round, due, false, now);
}

// Rule 4: a broken connection is usually restored soon. A release waits for that, to get the real
// result, but not for a node that was never connected.
bool Rounds::AwaitsReturn(const Round& round, int node) const {
  return round.active() && (round.debt_.owed & nodes_.returning()).test(node);
}

void Rounds::AwaitReturn(Round& round, TimePoint now) {
  const NodeSet away = (round.debt_.owed & nodes_.returning()) - nodes_.connected();
  if (!round.active() || away.none()) return;
  round.deadline = std::min(round.deadline, now + kReturnTime);
  context_.SetTimer(Timer::kRound, round.tag, round.deadline);
  if (nodes_.connected().count() >= context_.quorum()) return;
  for (const int node : away) nodes_.Hurry(node, round.deadline);
}

Leftover Rounds::leftover() const {
  Leftover most = Leftover::kNothing;
  pool_.ForEach([&](Tag, const Round& round) {
    const NodeSet left = (round.debt_.owed & nodes_.returning()) - round.debt_.confirmed;
    const bool overdue = round.state_.overdue || round.lease().on_nodes.release_overdue;
    if (overdue || left.none()) return;
    const bool keeps_others_out = context_.node_count() - left.count() < context_.quorum();
    most = std::max(most, keeps_others_out ? Leftover::kLocks : Leftover::kKeys);
  });
  return most;
}

// Whether the round is a release that must be repeated on a node that is within reach.
bool Rounds::OwesLastRelease(const Round& round) const {
  // Rule 13: a node that has answered, and whose connection broke once more, is not down yet.
  const NodeSet reachable = nodes_.connected() | (nodes_.reconnecting() & round.debt_.confirmed);
  return (round.debt_.owed & round.lease().on_nodes.may_get_keys & reachable).any();
}

// Whether the round is an acquire that is still on its way to so many nodes that it could keep
// other clients out. Its release follows it, but a proxy may drop that when the client disconnects.
bool Rounds::IsAcquireUnderWay(const Round& round) const {
  if (RowOf(round).keys != KindRow::kCreates) return false;
  const LeaseOnNodes& on_nodes = round.lease().on_nodes;
  int silent = 0;
  for (const int node : (on_nodes.may_have_keys & nodes_.connected()) - on_nodes.unanswered) {
    if (!round.votes.has_answered(node)) ++silent;
  }
  return round.votes.Blocks(silent);
}

TimePoint Rounds::last_release_due() const {
  TimePoint last = kLongAgo;
  pool_.ForEach([&](Tag, const Round& round) {
    if (!OwesLastRelease(round) && !IsAcquireUnderWay(round)) return;
    last = std::max(last, round.lease().on_nodes.may_get_keys_until);
  });
  return last;
}

bool Rounds::SendNext(TimePoint now) {
  if (!outbox_.Next()) return false;
  if (IsRelease(*outbox_.rounds().front())) {
    const bool is_single = outbox_.rounds().size() == 1;
    for (Round* const round : outbox_.rounds()) round->debt_.sent_singly = is_single;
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
  const NodeSet recipients = RecipientsOf(first, now);  // It may have changed since AddRequest().
  if (!recipients.test(node)) return false;
  if (RowOf(first).keys == KindRow::kCreates &&
      nodes_.backlogs().IsLeftBehind(node, recipients, context_.quorum())) {
    return false;
  }
  const Recipient to = nodes_.PrepareRequest(node, first.kind() == RequestKind::kWait, now);
  if (to.notifies) {
    first.queue.requested.set(node);
    first.lease().queue.subscribers.resize(context_.node_count());
    first.lease().queue.subscribers[node] = to.subscriber;
  }
  // A release that directly follows a new connection has no pass yet, so the node hands nothing
  // over. Such a release stays owed, and is repeated after the admission.
  if (IsRelease(first) && to.pass.empty() && !nodes_.admission().settled(node)) {
    for (Round* const round : outbox_.rounds()) {
      const Lease& lease = round->lease();
      const bool hands_over = (lease.queued() || lease.share.shares) && !lease.queue.retaken;
      if (hands_over) round->debt_.early.set(node);
    }
  }
  return nodes_.Send(node, outbox_.tags(), outbox_.CallFor(to), IsRelease(first), now);
}

void Rounds::OnNotSent(Round& round, NodeSet nodes, TimePoint now) {
  round.state_.pins -= nodes.count();
  round.state_.given_text.Assign(nodes, false);
  for (const int node : nodes) outbox_.OnTextDone(round, node);
  round.debt_.in_flight.Assign(nodes, false);
  // Rule 4: a node that was sent nothing need not release anything. (If the request was sent to it
  // before, the node did not execute it.)
  if (RowOf(round).keys == KindRow::kCreates) {
    round.lease().on_nodes.may_have_keys.Assign(nodes, false);
  }
  std::string reason = "too many commands are unanswered";
  if (!context_.options.admission.tags.empty()) reason += ", or its server was silent for too long";
  const NodeSet recipients = RecipientsOf(round, now);
  for (const int node : nodes& recipients) round.votes.Cast(node, Vote::kNoAnswer, reason);
  for (const int node : nodes - recipients) CastProblem(round, node, now);
  DecideLater(round);
}

}  // namespace holdfast::core
