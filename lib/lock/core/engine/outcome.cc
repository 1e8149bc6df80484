#include "lock/core/engine/outcome.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

std::string NodeCountText(int count, int nodes) {
  return std::to_string(count) + " of " + std::to_string(nodes) + " nodes";
}

std::string VotesNeededText(int quorum) {
  return "and " + std::to_string(quorum) + " votes are needed";
}

// Returns the number of nodes whose votes do not show whether the lock is held.
int CountUnavailable(const Tally& tally) {
  return tally.count(Vote::kDown) + tally.count(Vote::kNoAnswer) + tally.count(Vote::kDenied) +
         tally.count(Vote::kError) + tally.count(Vote::kQuarantined) + tally.count(Vote::kRefused);
}

// Returns the number of nodes that will not vote until somebody changes a setting.
int CountMisconfigured(const Tally& tally) {
  return tally.count(Vote::kRefused) + tally.count(Vote::kDenied);
}

// Describes a node's refusal, such as "host:42, 3s left".
std::string DescribeHolder(const NodeView& view) {
  // If the attempt was for several locks, `reason` is the name of the one that is held.
  std::string text = Visible(view.reason);
  if (!view.holder.empty()) text += (text.empty() ? "" : " by ") + Visible(view.holder);
  if (view.ttl) text += (text.empty() ? "" : ", ") + FormatDuration(*view.ttl) + " left";
  return text;
}

// Returns the holder that most of the refusing nodes name. After a split vote there may be several.
// A kept key loses a tie, because it may be a leftover.
std::string HolderOf(const Votes& votes) {
  int best_node = 0;
  int most = 0;
  const NodeSet refusing = votes.nodes_with(Vote::kHeld);
  for (const int node : refusing) {
    int count = 0;
    for (const int other : refusing) {
      if (votes.views[other].holder == votes.views[node].holder) ++count;
    }
    const bool wins_tie =
        count == most && votes.with_kept_key.test(best_node) && !votes.with_kept_key.test(node);
    if (count > most || wins_tie) best_node = node;
    most = std::max(most, count);
  }
  return most > 0 ? votes.views[best_node].holder : "";
}

// Returns the summary for an error message of a client that uses only one server.
const char* SingleServerErrorSummary(Failure::Kind kind, Vote vote, NodeCause cause) {
  switch (kind) {
    case Failure::Kind::kOther:
      return "permission denied by the server";
    case Failure::Kind::kMisconfigured:
      return "misconfigured: this client cannot use the server";
    case Failure::Kind::kLost:
      return "lost: the server does not have this lock";
    case Failure::Kind::kNoQuorum:
      if (vote == Vote::kQuarantined) return "the server grants no locks yet";
      if (cause != NodeCause::kOther) return "the server cannot be used";
      if (vote == Vote::kError) return "the server replied with an error";
      return "the server is unavailable";
    default:
      return "undecided: the server did not reply in time";
  }
}

// Returns the first part of the error message, for any failure except a held lock.
std::string SummaryOf(Failure::Kind kind, const Tally& tally) {
  const int nodes = tally.node_count();
  if (nodes == 1) return SingleServerErrorSummary(kind, tally.vote(0), tally.cause(0));
  const auto nodes_text = [&](Vote vote) { return NodeCountText(tally.count(vote), nodes); };
  switch (kind) {
    case Failure::Kind::kOther:
      return "permission denied by " + nodes_text(Vote::kDenied);
    case Failure::Kind::kMisconfigured:
      return "misconfigured: this client cannot use " +
             NodeCountText(CountMisconfigured(tally), nodes) + ", " +
             VotesNeededText(tally.quorum());
    case Failure::Kind::kLost:
      return "lost: this lock is missing on " + nodes_text(Vote::kAbsent);
    case Failure::Kind::kNoQuorum:
      return "no quorum: " + NodeCountText(CountUnavailable(tally), nodes) + " cannot vote, " +
             VotesNeededText(tally.quorum());
    default:
      return "undecided: " + nodes_text(Vote::kGranted) + " agreed in time, " +
             VotesNeededText(tally.quorum());
  }
}

// Returns the time after which all of `nodes` have lost their keys that expire.
milliseconds LongestTtlOn(const Votes& votes, NodeSet nodes) {
  milliseconds longest{0};
  for (const int node : nodes) longest = std::max(longest, votes.views[node].ttl.value_or(longest));
  return longest;
}

// Adds to a refusal until when the lock is kept, if it is kept keys that block the caller.
void DescribeKeptLock(const Votes& votes, Failure& failure) {
  const NodeSet refusing = votes.nodes_with(Vote::kHeld);
  const NodeSet kept = refusing & votes.with_kept_key;
  const bool blocks_alone = votes.PreventsQuorum(kept.count());
  if (!blocks_alone && kept != refusing) {
    // The time of a leftover key must not pass for that of the holder on the pending nodes.
    if (kept.any() && failure.remaining && votes.count(Vote::kPending) > 0) {
      failure.remaining = std::min(*failure.remaining, LongestTtlOn(votes, refusing - kept));
    }
    return;
  }
  const milliseconds kept_for = failure.remaining.value_or(LongestTtlOn(votes, kept));
  failure.kept_until = votes.kept_key_seen_at + kept_for;
  if (blocks_alone && !votes.PreventsQuorum(votes.count(Vote::kGranted))) return;

  // The keys may lack a quorum, as after a release that has missed them.
  failure.summary = "perhaps " + failure.summary;
  if (kept.count() + votes.count(Vote::kPending) >= votes.quorum()) return;
  failure.summary +=
      " (or blocked by a key that a release has left behind, which `holdfast doctor` shows if all "
      "servers are up)";
}

}  // namespace

std::optional<milliseconds> TimeUntilFree(const Votes& votes) {
  std::vector<milliseconds> free_in;
  for (int node = 0; node < votes.node_count(); ++node) {
    const Vote vote = votes.vote(node);
    if (vote == Vote::kGranted) free_in.emplace_back(0);
    if (vote == Vote::kHeld && votes.views[node].ttl) free_in.push_back(*votes.views[node].ttl);
  }
  const auto quorum = static_cast<std::size_t>(votes.quorum());
  if (free_in.size() < quorum) return std::nullopt;
  std::ranges::sort(free_in);
  return free_in[quorum - 1];
}

void Votes::Reset(int nodes, int quorum) {
  Tally::Reset(nodes, quorum);
  std::fill_n(round_trips.begin(), nodes, nanoseconds(-1));
  queue_position = 0;
  queue_length = 0;
  holders = 0;
  max_holders = 0;
  limit_mismatch.reset();
  with_kept_key.reset();
  revocation = Revocation::kNone;
}

Failure::Kind FailureKindOf(const Tally& tally) {
  if (tally.PreventsQuorum(tally.count(Vote::kDenied))) return Failure::Kind::kOther;
  if (tally.PreventsQuorum(CountMisconfigured(tally))) return Failure::Kind::kMisconfigured;
  if (tally.PreventsQuorum(tally.count(Vote::kAbsent))) return Failure::Kind::kLost;
  if (tally.PreventsQuorum(CountUnavailable(tally))) return Failure::Kind::kNoQuorum;
  const int possible_grants =
      tally.count(Vote::kGranted) + tally.count(Vote::kPending) + tally.count(Vote::kNoAnswer);
  if (tally.count(Vote::kHeld) > 0 && possible_grants < tally.quorum()) return Failure::Kind::kHeld;
  return Failure::Kind::kUndecided;
}

std::vector<NodeVote> VotesWithReasons(const Votes& votes, std::span<const std::string> nodes) {
  std::vector<NodeVote> node_votes;
  for (int node = 0; node < votes.node_count(); ++node) {
    const Vote vote = votes.vote(node);
    std::string reason = votes.reason(node);
    if (vote == Vote::kHeld) reason = DescribeHolder(votes.views[node]);
    if (vote == Vote::kPending) reason = "no answer yet when the others had decided";
    NodeVote& node_vote = node_votes.emplace_back(NodeVote{nodes[node], vote, std::move(reason)});
    node_vote.cause = votes.cause(node);
    node_vote.remedies = votes.remedies(node);
    if (votes.has_answered(node)) node_vote.round_trip = votes.round_trips[node];
  }
  return node_votes;
}

Failure FailureOf(const Votes& votes, std::span<const std::string> nodes) {
  Failure failure;
  failure.kind = FailureKindOf(votes);
  failure.votes = VotesWithReasons(votes, nodes);
  failure.max_holders = votes.max_holders;
  if (votes.HasLimitMismatch()) {
    failure.summary = absl::StrCat("its number of permits is ", votes.max_holders, ", not ",
                                   votes.requested_max_holders,
                                   ". Use the same number, or change it with `holdfast resize`");
    return failure;
  }
  if (failure.kind != Failure::Kind::kHeld) {
    failure.summary = SummaryOf(failure.kind, votes);
    return failure;
  }
  failure.holder = HolderOf(votes);
  failure.holders = votes.holders;
  failure.remaining = TimeUntilFree(votes);
  failure.queue_position = votes.queue_position;
  failure.queue_length = votes.queue_length;
  failure.summary =
      "held by " + (failure.holder.empty() ? "a key of another program" : Visible(failure.holder));
  DescribeKeptLock(votes, failure);
  return failure;
}

}  // namespace holdfast::core
