#include "lock/core/engine/kept_locks.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

namespace holdfast::core {
namespace {

// How long a call tries to reach the nodes beyond its quorum. A waiter that has one of them yields
// it within 640 ms (R6).
constexpr milliseconds kLongestWaitForAllNodes{1'000};

// The first extension is repeated at once, to confirm its repairs. Further pauses double between
// these bounds, while a rival gives up its keys.
constexpr milliseconds kShortestKeepPause{5};
constexpr milliseconds kLongestKeepPause{80};

// A wait up to this long may shorten the kept time, as a round trip does.
constexpr milliseconds kNegligibleWait{20};

}  // namespace

Round& KeptLocks::NewFirstRound(Acquisition& call, TimePoint deadline, TimePoint now) {
  KeepingProgress& keeping = call.keeping;
  keeping.kept_on = {};
  keeping.pause = {};
  // The other half of the time is left for the last extension.
  keeping.waits_until = now + std::min<nanoseconds>(kLongestWaitForAllNodes, (deadline - now) / 2);
  return NewRound(call, deadline, now);
}

Round& KeptLocks::NewFurtherRound(Acquisition& call, TimePoint now) {
  call.keeping.pause = std::clamp(2 * call.keeping.pause, kShortestKeepPause, kLongestKeepPause);
  return NewRound(call, call.round->deadline, now);
}

Round& KeptLocks::NewRound(Acquisition& call, TimePoint deadline, TimePoint now) {
  call.keeping.had_quorum_at = kNever;
  Lease& lease = call.round->lease();
  lease.kept_until = now + call.options->keep_for;
  Round& round = rounds_.New(RequestKind::kKeep, lease, deadline);
  round.kept_time_left = call.options->keep_for;
  round.notified_before = lease.queue.late_grants.arrived_from;
  return round;
}

NextAction KeptLocks::Decide(Acquisition& call, TimePoint now) {
  Round& round = *call.round;
  const Votes& votes = round.votes;
  KeepingProgress& keeping = call.keeping;
  if (votes.verdict() == Verdict::kUndecided) return {};
  keeping.kept_on |= votes.nodes_with(Vote::kGranted);
  // A node that no longer votes may have restarted without its keys.
  keeping.kept_on =
      (keeping.kept_on & nodes_.admission().voters()) - votes.nodes_with(Vote::kAbsent);
  // Without a quorum, an extension causes no repairs (R1), so a further one would be in vain.
  if (votes.verdict() == Verdict::kLost) {
    if (keeping.kept_on.count() >= context_.quorum()) return {NextAction::Step::kProceed};
    return NextAction::FailChangeOfNewLock(votes, "too few servers confirmed that they keep it");
  }
  if (round.sent_at() >= keeping.waits_until) return {NextAction::Step::kProceed};

  keeping.had_quorum_at = std::min(keeping.had_quorum_at, now);
  const NodeSet awaited = AwaitedNodes(call);
  if (awaited.none()) {
    if (now <= keeping.had_quorum_at + kNegligibleWait) return {NextAction::Step::kProceed};
    keeping.waits_until = now;
  }
  // However the wait ends, a last extension makes up for the kept time that it has taken.
  TimePoint repeat_at = keeping.waits_until;
  const bool have_all_answered = (awaited & votes.nodes_with(Vote::kPending)).none();
  if (have_all_answered) repeat_at = std::min(repeat_at, round.sent_at() + keeping.pause);
  if (now >= repeat_at) return {NextAction::Step::kKeepAgain};
  rounds_.StopWaitingAt(round, repeat_at);
  return {};
}

NodeSet KeptLocks::AwaitedNodes(const Acquisition& call) const {
  const Round& round = *call.round;
  const RepairState& repair = round.lease().repair;
  if (repair.removed_on_node >= 0) return {};
  const NodeSet reachable = nodes_.admission().voters() | nodes_.reconnecting();
  const NodeSet failing = repair.failed_on | round.votes.nodes_with(Vote::kError) |
                          round.votes.nodes_with(Vote::kDenied);
  return reachable - call.keeping.kept_on - failing;
}

void KeptLocks::OnAcquired(const Acquisition& call, Lease& lease, TimePoint now) {
  lease.kept_until = now + call.options->keep_for;
  const NodeSet kept_on = call.keeping.kept_on;
  if (kept_on == context_.all_nodes()) return;

  const int node_count = context_.node_count();
  const auto server_of = [&](int node) { return nodes_.admission().server(node); };
  const auto nodes_on_server = [&](int node) { return NodesOfServer(node, node_count, server_of); };
  if (!LacksSpareNode(kept_on, node_count, context_.quorum(), nodes_on_server)) return;
  std::vector<std::string> lacking;
  for (const int node : context_.all_nodes() - kept_on) {
    lacking.push_back(context_.options.admission.nodes[node]);
  }
  event_reporter_.OnKeptWithoutSpare(lease, lacking);
}

void KeptLocks::OnAttemptUndone(Acquisition& call) {
  LeaseOnNodes& on_nodes = call.round->lease().on_nodes;
  // A node that lacks the keys gets them only by a repair, which follows a quorum.
  const Votes& votes = call.round->votes;
  NodeSet with_keys = on_nodes.may_have_keys;
  if (votes.verdict() != Verdict::kWon) with_keys = with_keys - votes.nodes_with(Vote::kAbsent);
  on_nodes.unreleased = std::make_shared<NodeSet>(with_keys);
  auto& unreleased = call.keeping.unreleased;
  std::erase_if(unreleased, [](const auto& nodes) { return nodes->none(); });
  unreleased.push_back(on_nodes.unreleased);
}

bool KeptLocks::MayStayTaken(const Acquisition& call) const {
  NodeSet unreleased;
  for (const auto& nodes : call.keeping.unreleased) unreleased |= *nodes;
  return context_.node_count() - unreleased.count() < context_.quorum();
}

}  // namespace holdfast::core
