// Rounds: a question to all nodes at once, and their votes.
#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <utility>

#include "base/text.h"
#include "lock/core/engine.h"

namespace holdfast::core {
namespace {

// How soon a release is tried again after an error.
constexpr milliseconds kReleaseRetry{500};

// The reasons why the transport did not take a command.
constexpr char kUnanswered[] = "too many commands are unanswered";
constexpr char kUnansweredOrSilent[] =
    "too many commands are unanswered, or its server was silent for too long";

// Writes 16 random bytes as hexadecimal digits.
void WriteNonce(const std::array<std::uint8_t, kNonceDigits / 2>& random,
                std::array<char, kNonceDigits>& nonce) {
  constexpr char kDigits[] = "0123456789abcdef";
  for (std::size_t i = 0; i < random.size(); ++i) {
    nonce[2 * i] = kDigits[random[i] >> 4];
    nonce[2 * i + 1] = kDigits[random[i] & 0x0F];
  }
}

}  // namespace

LeaseNo Engine::NewLease(std::span<const std::string> names, milliseconds ttl) {
  const LeaseNo number = leases_.Take();
  LeaseSlot& lease = leases_[number];
  static_cast<LeaseFacts&>(lease) = {};
  ++lease.generation;
  lease.keys.Assign(names, options_.key_prefix, options_.admission.tags);
  lease.fences.assign(names.size(), 0);
  lease.job = nullptr;
  lease.validity.Reset(nodes());
  lease.ttl = ttl;
  lease.margin = LossMargin(ttl);
  std::array<std::uint8_t, kNonceDigits / 2> random;
  randomness_.Fill(std::as_writable_bytes(std::span(random)));
  WriteNonce(random, lease.nonce);
  return number;
}

RoundNo Engine::NewRound(Round::Kind kind, LeaseNo lease, TimePoint deadline) {
  const RoundNo number = rounds_.Take();
  Round& round = rounds_[number];
  static_cast<RoundFacts&>(round) = {};
  round.kind = kind;
  round.active = true;
  round.lease = lease;
  round.ttl = leases_[lease].ttl;
  round.deadline = deadline;
  round.votes.Reset(nodes(), quorum());
  round.counters.resize(0);  // Unlike clear(), it keeps the memory.
  ++leases_[lease].rounds;
  return number;
}

void Engine::Begin(RoundNo r, TimePoint now) {
  if (gate_.open()) return Launch(r, now);
  AwaitGate(r);
}

void Engine::AwaitGate(RoundNo r) {
  rounds_[r].gated = true;
  rounds_[r].gate_index = gated_.size();
  gated_.push_back(r);
  SetTimer(TimerKind::kRound, r, rounds_[r].deadline);
}

void Engine::Launch(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  const LeaseSlot& lease = leases_[round.lease];
  round.gated = false;
  round.sent = now;
  round.runs_seen = admission_.runs_seen();
  round.hasty = gate_.awaits_nodes(now);
  round.deadline = std::min(round.deadline, now + options_.command_timeout);
  const bool acquires = Acquires(round.kind);
  if (acquires) {
    round.deadline = std::min(round.deadline, CertainUntil(now, round.ttl, options_.drift_factor));
  }
  if (round.kind == Round::Kind::kRelease) round.owed = lease.told;
  if (round.kind == Round::Kind::kDrop) round.owed = lease.places;
  SetTimer(TimerKind::kRound, r, round.deadline);
  const NodeSet wanted = NodeSet::First(nodes()) - round.spared;
  NodeSet asked = wanted & MayBeAsked(round, now);
  if (round.kind == Round::Kind::kRelease) asked = asked & lease.told;
  if (asked == wanted) return AddQuestion(r, asked, false, now);
  CastUnasked(round, wanted - asked, now);
  if (round.kind == Round::Kind::kRelease) AwaitReturn(r, now);
  // If an attempt is lost already, the other nodes are not asked, because they would have to
  // release it again.
  const bool in_vain = acquires && !round.probe && round.votes.verdict() == Verdict::kLost;
  if (asked.any() && !in_vain) AddQuestion(r, asked, false, now);
  JudgeLater(r);
}

// Rule 5: a node that is not connected, or not admitted, votes at once, so that no caller waits for
// it.
void Engine::CastUnasked(Round& round, NodeSet nodes, TimePoint now) {
  for (int node = 0; node < this->nodes(); ++node) {
    if (!nodes.test(node)) continue;
    if (round.kind == Round::Kind::kRelease && !leases_[round.lease].told.test(node)) {
      round.votes.Cast(node, Vote::kAbsent);
    } else if (!AwaitsReturn(round, node)) {
      NodeProblem problem = ProblemOfNode(node, now);
      round.votes.Cast(node, problem.vote, std::move(problem.reason));
    }
  }
}

// From here on the question counts as sent and unanswered, because later commands to these nodes
// depend on that.
void Engine::AddQuestion(RoundNo r, NodeSet nodes, bool with_text, TimePoint now) {
  Round& round = rounds_[r];
  // Each script for readers and permits may hand the lock over.
  if (round.hint == 0 && leases_[round.lease].share.shares && options_.fencing) {
    round.hint = NextHint(now);
  }
  outbox_.Add(r, nodes, with_text);
  round.outstanding += nodes.count();
  // A question that is asked anew may need another script, or meet another server.
  round.given_text = with_text ? round.given_text | nodes : round.given_text - nodes;
  if (IsOwed(round.kind)) {
    round.asked |= nodes;
    round.early = round.early - nodes;
    const bool settles = now > leases_[round.lease].adrift_until;
    round.settles = settles ? round.settles | nodes : round.settles - nodes;
  }
  Note(round, nodes);
}

// Notes that these nodes may have keys of the lease from now on.
void Engine::Note(const Round& round, NodeSet asked) {
  if (!Acquires(round.kind) && round.kind != Round::Kind::kExtend) return;
  LeaseSlot& lease = leases_[round.lease];
  if (round.kind == Round::Kind::kExtend) lease.stretched = true;
  lease.told |= asked;
  // A node may execute the request until the round's deadline, or a little later, because the
  // offset of the node's clock can be wrong by a round trip.
  lease.adrift_until = std::max(lease.adrift_until, round.deadline + kReleaseRetry);
  lease.gone_by = std::max(lease.gone_by, round.deadline + round.ttl);
}

void Engine::CastUnanswered(Round& round, TimePoint now) {
  const NodeSet may_be_asked = MayBeAsked(round, now);
  for (int node = 0; node < nodes(); ++node) {
    if (round.votes.vote(node) != Vote::kPending || round.spared.test(node)) continue;
    if (!may_be_asked.test(node)) {
      NodeProblem problem = ProblemOfNode(node, now);
      round.votes.Cast(node, problem.vote, std::move(problem.reason));
    } else {
      round.votes.Cast(node, Vote::kNoAnswer, "connected, but silent until the deadline");
    }
  }
}

void Engine::OnRoundTimer(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  // The round was still waiting for the first connections. It starts now, with the nodes that are
  // connected.
  if (round.gated) return Launch(r, now);
  round.overdue = round.overdue || round.active;
  if (round.active) CastUnanswered(round, now);
  AskOwed(r, now);
  ++round.outstanding;
  Judge(r, now);
}

// Rule 4: a release is owed until the node confirms it, however often that takes.
void Engine::AskOwed(RoundNo r, TimePoint now) {
  const NodeSet due = (rounds_[r].owed & ready_) - rounds_[r].asked;
  if (due.any()) AddQuestion(r, due, false, now);
}

// Rule 4: a broken connection is usually restored soon, and the node is then asked again. A release
// waits for the reconnect, to get the real result, but not for a node that was never connected.
bool Engine::AwaitsReturn(const Round& round, int node) const {
  return round.kind == Round::Kind::kRelease && round.active && met_.test(node) &&
         round.owed.test(node);
}

void Engine::AwaitReturn(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  const NodeSet away = (round.owed & met_) - ready_;
  if (!round.active || away.none()) return;
  round.deadline = std::min(round.deadline, now + kReturnTime);
  SetTimer(TimerKind::kRound, r, round.deadline);
  if (ready_.count() >= quorum()) return;
  for (int node = 0; node < nodes(); ++node) {
    if (away.test(node)) transport_.Hurry(node, round.deadline);
  }
}

// The round counts as outstanding, so that it is not freed while it is on the list.
void Engine::JudgeLater(RoundNo r) {
  ++rounds_[r].outstanding;
  unjudged_.push_back(r);
}

void Engine::JudgeListed(TimePoint now) {
  for (std::size_t i = 0; i < unjudged_.size(); ++i) {  // The list may grow.
    Judge(unjudged_[i], now);
  }
  unjudged_.clear();
}

// The caller has counted the round as outstanding.
void Engine::Judge(RoundNo r, TimePoint now) {
  Decide(r, now);
  Unpin(r, now);
}

void Engine::EndRound(RoundNo r) {
  rounds_[r].active = false;
  rounds_[r].gated = false;
  ClearTimer(TimerKind::kRound, r);
  if (rounds_[r].outstanding == 0) JudgeLater(r);
}

void Engine::Decide(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  if (round.active && round.probe) return JudgeProbe(r, now);
  if (round.active) {
    switch (round.kind) {
      case Round::Kind::kAcquire:
        return JudgeAcquire(r, now);
      case Round::Kind::kWait:
        return JudgeWait(r, now);
      case Round::Kind::kFinalise:
        return JudgeFinalise(r, now);
      case Round::Kind::kFire:
        return JudgeFire(r, now);
      case Round::Kind::kFired:
        return JudgeFired(r, now);
      case Round::Kind::kEnded:
      case Round::Kind::kDrop:
      case Round::Kind::kPresent:
      case Round::Kind::kAlign:
      case Round::Kind::kWant:
        break;
      case Round::Kind::kResize:
        return JudgeResize(r, now);
      case Round::Kind::kExtend:
        return JudgeExtend(r, now);
      case Round::Kind::kRelease:
        return JudgeRelease(r, now);
      case Round::Kind::kInspect:
        return JudgeInspect(r, now);
    }
  }
}

// Nodes that are not connected need no timer, because they are asked when they are connected again.
TimePoint Engine::NextReleaseTry(const Round& round, TimePoint now) const {
  const TimePoint end = leases_[round.lease].owed_until();
  return (round.owed & ready_).any() ? std::min(end, now + kReleaseRetry) : end;
}

void Engine::Unpin(RoundNo r, TimePoint now) {
  Round& round = rounds_[r];
  if (--round.outstanding > 0 || round.active) return;
  LeaseSlot& lease = leases_[round.lease];
  if (round.owed.any() && now < lease.owed_until()) {
    return SetTimer(TimerKind::kRound, r, NextReleaseTry(round, now));
  }
  ClearTimer(TimerKind::kRound, r);
  // The lease's last notices may still be on their way.
  const bool settled = round.kind == Round::Kind::kRelease && round.owed.none();
  if (settled && lease.queued && !lease.attached) queue_.settled.Add(lease.token());
  const LeaseNo index = round.lease;
  --lease.rounds;
  rounds_.GiveBack(r);
  FreeIfUnused(index);
}

void Engine::FreeIfUnused(LeaseNo index) {
  const LeaseSlot& lease = leases_[index];
  if (lease.open || lease.rounds > 0) return;
  ClearTimer(TimerKind::kLease, index);
  if (lease.kept) ClearTimer(TimerKind::kKeeper, index);
  if (lease.queued) queue_.leases.erase(ToAbsl(lease.token()));
  leases_.GiveBack(index);
}

void Engine::Ask(TimePoint now) {
  // A question that cannot be sent may cause further questions.
  for (JudgeListed(now); outbox_.Next(); JudgeListed(now)) {
    NodeSet not_sent;
    for (int node = 0; node < nodes(); ++node) {
      if (outbox_.nodes().test(node) && !Tell(node, now)) not_sent.set(node);
    }
    if (not_sent.any()) OnNotSent(not_sent, now);
  }
}

// Checks again whether the node may be asked, because that can have changed since the question was
// added.
bool Engine::Tell(int node, TimePoint now) {
  const Round& first = outbox_.first();
  const NodeSet may_be_asked = MayBeAsked(first, now);
  const bool acquires = Acquires(first.kind);
  // A release may hand the lock over to the next in the queue, which is a grant.
  std::string_view pass = admission_.pass(node);
  if (!acquires && !admission_.voters().test(node)) pass = {};
  if (!may_be_asked.test(node)) return false;
  if (pass.empty() && first.kind == Round::Kind::kRelease) NoteEarlyReleases(node);
  if (acquires && backlogs_.IsLeftBehind(node, may_be_asked, quorum())) return false;
  const bool queues = first.kind == Round::Kind::kWait && queue_.listening.test(node);
  if (queues) {
    rounds_[RoundOf(outbox_.tags().front())].asked_in.set(node);
    nodes_[node].queue_pass = admission_.pass(node);
  }
  const ScriptCall& call = outbox_.CallFor({.node = node,
                                            .guard_key = admission_.guard_key(node),
                                            .pass = pass,
                                            .config = admission_.config(node),
                                            .clock_offset_ms = nodes_[node].clock_offset_ms,
                                            .one_slot = one_slot_.test(node),
                                            .client = queue_.client,
                                            .queue_pass = nodes_[node].queue_pass,
                                            .now = now,
                                            .notifies = queues});
  const bool urgent = first.kind == Round::Kind::kRelease;
  if (!transport_.Send(node, outbox_.tags(), call, urgent, now)) return false;
  backlogs_.OnAsked(node, outbox_.tags().size(), now);
  return true;
}

// The current questions could not be sent to these nodes.
void Engine::OnNotSent(NodeSet nodes, TimePoint now) {
  for (const Tag tag : outbox_.tags()) {
    Round& round = rounds_[RoundOf(tag)];
    round.outstanding -= nodes.count();
    round.asked = round.asked - nodes;
    round.given_text = round.given_text - nodes;
    // Rule 4: a node that was sent nothing need not release anything. (If the question was sent to
    // it before, the node did not execute it.)
    LeaseSlot& lease = leases_[round.lease];
    if (Acquires(round.kind)) lease.told = lease.told - nodes;
  }
  for (const Tag tag : outbox_.tags()) {
    for (int node = 0; node < this->nodes(); ++node) {
      if (nodes.test(node)) CastNotSent(rounds_[RoundOf(tag)], node, now);
    }
    JudgeLater(RoundOf(tag));
  }
}

void Engine::CastNotSent(Round& round, int node, TimePoint now) {
  if (!MayBeAsked(round, now).test(node)) {
    NodeProblem problem = ProblemOfNode(node, now);
    return round.votes.Cast(node, problem.vote, std::move(problem.reason));
  }
  round.votes.Cast(node, Vote::kNoAnswer, has_seats() ? kUnansweredOrSilent : kUnanswered);
}

}  // namespace holdfast::core
