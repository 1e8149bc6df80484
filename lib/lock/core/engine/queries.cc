#include "lock/core/engine/queries.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lock/core/scripts/scripts.h"
#include "redis/core/reply.h"

namespace holdfast::core {
namespace {

constexpr milliseconds kLongestProbe{5'000};

// Keeps the first failure of each node. `failed_step` precedes the reasons from `round`.
void MergeProbeVotes(std::vector<NodeVote> latest, const Round& round, const char* failed_step,
                     std::vector<NodeVote>& votes) {
  for (int node = 0; node < round.votes.nodes(); ++node) {
    const bool passed = latest[node].vote == Vote::kGranted || round.skipped.test(node);
    if (passed || votes[node].vote != Vote::kGranted) continue;
    std::string& reason = latest[node].reason;
    reason = failed_step + (reason.empty() ? VoteName(latest[node].vote) : reason);
    votes[node] = std::move(latest[node]);
  }
}

}  // namespace

void Queries::Run(Query query, QueryDone done, TimePoint now) {
  Round& round = rounds_.New(RequestKind::kQuery, leases_.New({}, {}), context_.Deadline(now));
  round.skipped = context_.all_nodes() - query.nodes;
  round.query = std::make_unique<RunningQuery>();
  round.query->query = std::move(query);
  round.query->result = {context_.quorum(), std::vector<QueryAnswer>(context_.node_count())};
  round.query->done = std::move(done);
  round.skipped == context_.all_nodes() ? rounds_.DecideLater(round) : rounds_.Start(round, now);
}

void Queries::Count(Round& round, int node, ReplyView reply) {
  if (!round.active()) return;
  round.query->result.nodes[node].reply = detail::ReplyAccess::Copy(reply);
  round.votes.Cast(node, Vote::kGranted);
}

void Queries::Resize(const std::string& name, int max_holders, StatusDone done, TimePoint now) {
  Lease& lease = leases_.New(std::span(&name, 1), {});
  lease.share = {.shares = true, .limit = max_holders};
  Round& round = rounds_.New(RequestKind::kResize, lease, context_.Deadline(now));
  round.done = std::move(done);
  rounds_.Start(round, now);
}

void Queries::Decide(Round& round, TimePoint now) {
  if (round.votes.count(Vote::kPending) > round.skipped.count()) return;
  if (round.probe) return ContinueProbe(round, now);
  if (RepeatAfterReconnect(round, now)) return;
  if (round.query) return FinishQuery(round, now);
  const bool resized = round.votes.verdict() == Verdict::kWon;
  rounds_.Complete(round, resized ? absl::OkStatus() : leases_.FailureOf(round));
}

// Rule 13. A second break would report that the lock was already free.
bool Queries::RepeatAfterReconnect(Round& round, TimePoint now) {
  const NodeSet answered = round.votes.nodes_with(Vote::kGranted) | round.skipped;
  if (!rounds_.NeedsReconnect(round, now) || (nodes_.reconnecting() - answered).none() ||
      now >= round.deadline || (round.query && round.query->query.script == &kBreakScript)) {
    return false;
  }
  Round& again = rounds_.New(round.kind(), round.lease(), round.deadline);
  again.skipped = round.skipped;
  again.query = std::move(round.query);
  again.done = std::move(round.done);
  rounds_.End(round);
  rounds_.Start(again, now);
  return true;
}

void Queries::FinishQuery(Round& round, TimePoint now) {
  QueryResult result = std::move(round.query->result);
  std::vector<NodeStatus> statuses = nodes_.Statuses(now);
  for (const int node : context_.all_nodes()) {
    QueryAnswer& answer = result.nodes[node];
    answer.vote = round.votes.vote(node);
    answer.reason = round.votes.reason(node);
    answer.cause = round.votes.cause(node);
    answer.status = std::move(statuses[node]);
    answer.connected = nodes_.connected().test(node);
  }
  rounds_.End(round);
  std::exchange(round.query->done, nullptr)(std::move(result));
}

void Queries::Probe(VotesDone done, TimePoint now) {
  // If the process ends before the release, the key expires soon.
  const EngineOptions& options = context_.options;
  const milliseconds ttl =
      std::min({options.admission.max_ttl / 2, options.command_timeout, kLongestProbe});
  const std::string name =
      absl::StrCat("holdfast-probe:", context_.Random(), "-", context_.Random());
  StartProbeRound({.votes = {}, .done = std::move(done)}, RequestKind::kAcquire,
                  leases_.New(std::span(&name, 1), ttl), {}, now);
}

void Queries::StartProbeRound(RunningProbe probe, RequestKind kind, Lease& lease, NodeSet skipped,
                              TimePoint now) {
  Round& round = rounds_.New(kind, lease, context_.Deadline(now));
  round.probe = true;
  round.skipped = skipped;
  round.alone = context_.all_nodes();
  if (kind == RequestKind::kAcquire) round.proposed_fence = nodes_.ProposeFence(now);
  if (kind == RequestKind::kExtend) round.ttl *= 2;  // A shorter ttl would change nothing.
  probe.round = &round;
  probes_.push_back(std::move(probe));
  rounds_.Start(round, now);
}

// A probe acquires its lock, extends it on the nodes that granted it, and releases it.
void Queries::ContinueProbe(Round& last, TimePoint now) {
  const auto running = std::find_if(probes_.begin(), probes_.end(), [&](const RunningProbe& probe) {
    return probe.round == &last;
  });
  RunningProbe probe = std::move(*running);
  probes_.erase(running);
  rounds_.End(last);
  Lease& lease = last.lease();
  std::vector<NodeVote> votes = WithReasons(last.votes, context_.options.admission.nodes);
  if (last.kind() == RequestKind::kRelease) {
    MergeProbeVotes(std::move(votes), last,
                    "it takes a lock, but does not release it: ", probe.votes);
    return probe.done(std::move(probe.votes));
  }
  if (last.kind() == RequestKind::kExtend) {
    MergeProbeVotes(std::move(votes), last,
                    "it takes a lock, but does not extend it: ", probe.votes);
  } else {
    probe.votes = std::move(votes);
    const NodeSet granted = last.votes.nodes_with(Vote::kGranted);
    const NodeSet failed = context_.all_nodes() - granted;
    if (granted.any()) {
      return StartProbeRound(std::move(probe), RequestKind::kExtend, lease, failed, now);
    }
  }
  if (lease.on_nodes.may_have_keys.none()) return probe.done(std::move(probe.votes));
  StartProbeRound(std::move(probe), RequestKind::kRelease, lease, {}, now);
}

void Queries::Abandon() {
  rounds_.ForEachActive([&](Round& round) {
    if (round.query) std::exchange(round.query->done, nullptr)({});
  });
  for (RunningProbe& probe : std::exchange(probes_, {})) probe.done({});
}

}  // namespace holdfast::core
