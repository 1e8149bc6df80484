#include "lock/core/engine/queries.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "redis/core/reply.h"
#include "scripts/scripts.h"

namespace holdfast::core {
namespace {

// A probe tests the nodes: it acquires, extends and releases a lock that nobody else uses.
constexpr milliseconds kMaxProbeTtl{5'000};

// A probe tests each node in several steps, and `votes` keeps each node's first failure. Adds the
// failures in `latest`, the votes of the step `round`. Their reasons get the prefix `failed_step`.
void MergeProbeVotes(std::vector<NodeVote> latest, const Round& round, const char* failed_step,
                     std::vector<NodeVote>& votes) {
  for (int node = 0; node < round.votes.node_count(); ++node) {
    const bool has_passed = latest[node].vote == Vote::kGranted || round.skipped.test(node);
    if (has_passed || votes[node].vote != Vote::kGranted) continue;
    std::string& reason = latest[node].reason;
    reason = failed_step + (reason.empty() ? VoteName(latest[node].vote) : reason);
    votes[node] = std::move(latest[node]);
  }
}

}  // namespace

void Queries::Run(Query query, QueryDone done, TimePoint now) {
  Lease& no_lock = leases_.New(/*names=*/{}, /*ttl=*/{});  // Every round needs a lease.
  Round& round = rounds_.New(RequestKind::kQuery, no_lock, context_.Deadline(now));
  round.skipped = context_.all_nodes() - query.nodes;
  round.query = std::make_unique<RunningQuery>();
  round.query->query = std::move(query);
  round.query->result = {context_.quorum(), std::vector<QueryAnswer>(context_.node_count())};
  round.query->done = std::move(done);
  if (round.skipped == context_.all_nodes()) {
    rounds_.DecideLater(round);
  } else {
    rounds_.Start(round, now);
  }
}

void Queries::StoreReply(Round& round, int node, ReplyView reply) {
  if (!round.is_active()) return;
  round.query->result.nodes[node].reply = detail::ReplyAccess::Copy(reply);
  round.votes.Cast(node, Vote::kGranted);
}

void Queries::Resize(const std::string& name, int max_holders, StatusDone done, TimePoint now) {
  Lease& lease = leases_.New(std::span(&name, 1), /*ttl=*/{});
  lease.share = {.is_shared = true, .limit = max_holders};
  Round& round = rounds_.New(RequestKind::kResize, lease, context_.Deadline(now));
  round.done = std::move(done);
  rounds_.Start(round, now);
}

void Queries::Decide(Round& round, TimePoint now) {
  if (round.votes.count(Vote::kPending) > round.skipped.count()) return;
  if (round.is_probe) {
    ContinueProbe(round, now);
    return;
  }
  if (RepeatAfterReconnect(round, now) || RepeatAfterWaiver(round, now)) return;
  if (round.query) {
    FinishQuery(round, now);
    return;
  }
  const bool is_resized = round.votes.verdict() == Verdict::kWon;
  rounds_.Complete(round, is_resized ? absl::OkStatus() : leases_.FailureOf(round));
}

bool Queries::RepeatAfterReconnect(Round& round, TimePoint now) {
  if (!rounds_.NeedsReconnect(round, now)) return false;
  const NodeSet answered = round.votes.nodes_with(Vote::kGranted) | round.skipped;
  if ((nodes_.reconnecting() - answered).none() || now >= round.deadline) return false;
  // break.lua frees a lock by force. If it has run already, a repetition would report that the lock
  // was free.
  if (round.query && round.query->query.script == &kBreakScript) return false;
  Repeat(round, now);
  return true;
}

bool Queries::RepeatAfterWaiver(Round& round, TimePoint now) {
  constexpr int kOnlyNode = 0;
  const Admission& admission = nodes_.admission();
  if (!admission.is_disposable() || !round.query || now >= round.deadline) return false;
  const auto shows_quarantine = std::exchange(round.query->query.shows_quarantine, nullptr);
  if (shows_quarantine == nullptr || round.votes.vote(kOnlyNode) != Vote::kGranted) return false;
  if (!shows_quarantine(round.query->result.nodes[kOnlyNode].reply)) return false;
  if (admission.voters().test(kOnlyNode)) nodes_.OnNotOpen(kOnlyNode, now);
  if (!admission.is_checking_disposable_server()) return false;
  Repeat(round, now);
  return true;
}

void Queries::Repeat(Round& round, TimePoint now) {
  Round& again = rounds_.New(round.kind(), round.lease(), round.deadline);
  again.skipped = round.skipped;
  again.query = std::move(round.query);
  again.done = std::move(round.done);
  rounds_.End(round);
  rounds_.Start(again, now);
}

void Queries::FinishQuery(Round& round, TimePoint now) {
  QueryResult result = std::move(round.query->result);
  std::vector<NodeStatus> statuses = nodes_.Statuses(now, /*heeds_risks=*/false);
  for (const int node : context_.all_nodes()) {
    QueryAnswer& answer = result.nodes[node];
    answer.vote = round.votes.vote(node);
    answer.reason = round.votes.reason(node);
    answer.cause = round.votes.cause(node);
    answer.remedies = round.votes.remedies(node);
    answer.status = std::move(statuses[node]);
    answer.connected = nodes_.connected().test(node);
  }
  rounds_.End(round);
  QueryDone done = std::exchange(round.query->done, nullptr);
  done(std::move(result));
}

void Queries::Probe(VotesDone done, TimePoint now) {
  const EngineOptions& options = context_.options;
  // The ttl is short, so that the key expires soon if the process ends before the release.
  const milliseconds ttl =
      std::min({options.admission.max_ttl / 2, options.command_timeout, kMaxProbeTtl});
  const std::string name =
      absl::StrCat("holdfast-probe:", context_.Random(), "-", context_.Random());
  Lease& lease = leases_.New(std::span(&name, 1), ttl);
  StartProbeRound({.votes = {}, .done = std::move(done)}, RequestKind::kAcquire, lease,
                  /*skipped=*/{}, now);
}

void Queries::StartProbeRound(RunningProbe probe, RequestKind kind, Lease& lease, NodeSet skipped,
                              TimePoint now) {
  Round& round = rounds_.New(kind, lease, context_.Deadline(now));
  round.is_probe = true;
  round.skipped = skipped;
  round.needs_own_call_on = context_.all_nodes();
  if (kind == RequestKind::kAcquire) round.proposed_fence = context_.fences.Propose(now);
  // An extension never shortens a key's life, so it needs a longer ttl to change anything.
  if (kind == RequestKind::kExtend) round.ttl *= 2;
  probe.round = &round;
  probes_.push_back(std::move(probe));
  rounds_.Start(round, now);
}

void Queries::ContinueProbe(Round& last, TimePoint now) {
  const auto running = std::ranges::find(probes_, &last, &RunningProbe::round);
  RunningProbe probe = std::move(*running);
  probes_.erase(running);
  rounds_.End(last);
  Lease& lease = last.lease();
  std::vector<NodeVote> votes = VotesWithReasons(last.votes, context_.options.admission.nodes);
  if (last.kind() == RequestKind::kRelease) {
    MergeProbeVotes(std::move(votes), last,
                    "it takes a lock, but does not release it: ", probe.votes);
    probe.done(std::move(probe.votes));
    return;
  }
  if (last.kind() == RequestKind::kExtend) {
    MergeProbeVotes(std::move(votes), last,
                    "it takes a lock, but does not extend it: ", probe.votes);
  } else {
    probe.votes = std::move(votes);
    const NodeSet granted = last.votes.nodes_with(Vote::kGranted);
    const NodeSet failed = context_.all_nodes() - granted;
    if (granted.any()) {
      StartProbeRound(std::move(probe), RequestKind::kExtend, lease, failed, now);
      return;
    }
  }
  if (lease.on_nodes.may_have_keys.none()) {
    probe.done(std::move(probe.votes));
  } else {
    StartProbeRound(std::move(probe), RequestKind::kRelease, lease, /*skipped=*/{}, now);
  }
}

void Queries::Abandon() {
  rounds_.ForEachActive([&](Round& round) {
    if (!round.query) return;
    QueryDone done = std::exchange(round.query->done, nullptr);
    done({});
  });
  std::vector<RunningProbe> probes = std::exchange(probes_, {});
  for (RunningProbe& probe : probes) probe.done({});
}

}  // namespace holdfast::core
