#include "lock/core/messages/node_reporter.h"

#include "base/assert.h"
#include "lock/core/admission/failover_cost.h"
#include "lock/core/messages/node_problems.h"
#include "lock/core/messages/node_warnings.h"
#include "lock/core/messages/usual_remedies.h"

namespace holdfast::core {

void NodeReporter::OnExcluded(int node, const Exclusion& exclusion) {
  // An observer that has heard of the seat before must learn that it no longer votes.
  const bool is_new = nodes_[node].reported_state == VotingState::kUnknown;
  SetProblem(node, {.vote = Vote::kRefused, .reason = exclusion.reason, .is_intended = is_new});
}

void NodeReporter::ReportStateChange(int node, TimePoint now) {
  const VotingState voting_state = admission_.voting_state(node);
  if (voting_state == nodes_[node].reported_state || voting_state == VotingState::kUnknown) return;
  Assert(voting_state != VotingState::kVoting || connected_.test(node), "voters are connected");
  nodes_[node].reported_state = voting_state;
  if (voting_state == VotingState::kDown) ++nodes_[node].event_counts.downs;
  if (voting_state == VotingState::kQuarantined) ++nodes_[node].event_counts.quarantines;
  if (voting_state == VotingState::kVoting) ++nodes_[node].event_counts.ups;
  if (observer_ == nullptr) return;
  if (voting_state == VotingState::kVoting) {
    observer_->OnNodeUp(name(node));
    WarnIfChanged(node, /*old_warning=*/"");
    return;
  }
  const NodeProblem problem = ProblemOf(node, now);
  const std::string& why = problem.reason;
  if (voting_state == VotingState::kDown) {
    if (!problem.is_intended) observer_->OnNodeDown(name(node), why);
  } else if (voting_state == VotingState::kQuarantined) {
    observer_->OnNodeQuarantined(
        name(node), why, admission_.QuarantineTimeLeft(node, now).value_or(milliseconds(0)));
  } else {
    observer_->OnNodeRefused(name(node), why);
  }
}

void NodeReporter::WarnIfChanged(int node, const std::string& old_warning) const {
  const std::string warning = WarningText(admission_, node);
  if (observer_ == nullptr || warning.empty() || warning == old_warning) return;
  observer_->OnNodeWarning(name(node), warning);
}

void NodeReporter::WarnAboutPrefixes(int node) {
  if (has_warned_of_prefixes_ || observer_ == nullptr) return;
  const std::string warning = PrefixWarning(admission_, node);
  if (warning.empty()) return;
  has_warned_of_prefixes_ = true;
  observer_->OnNodeWarning(name(node), warning);
}

NodeProblem NodeReporter::ProblemOf(int node, TimePoint now, bool heeds_risks) const {
  if (!connected_.test(node)) return nodes_[node].problem;
  if (heeds_risks && admission_.voting_state(node) == VotingState::kRisky) {
    return ProblemOfRisks(admission_, node);
  }
  if (admission_.voting_state(node) == VotingState::kCutOff) return watches_[node].Problem();
  return WithUsualRemedies(ProblemOfAdmission(admission_, node, now),
                           admission_.options().setting_style);
}

std::optional<FailoverCost> NodeReporter::FailoverCostOf(int node) const {
  const std::optional<milliseconds> overlap = ExpectedOverlap(admission_, node);
  if (!overlap) return std::nullopt;
  if (admission_.TrustsFailover(node) && admission_.server_info(node).shows_promotions) {
    return CostOfTrustedFailover(drift_factor_);
  }
  FailoverCost cost = CostOfFailover(*overlap, admission_.options().max_ttl, drift_factor_);
  cost.needs_decision = NeedsFailoverDecision(admission_, node);
  return cost;
}

std::vector<NodeStatus> NodeReporter::Statuses(TimePoint now, bool heeds_risks) const {
  std::vector<NodeStatus> statuses;
  for (int node = 0; node < admission_.node_count(); ++node) {
    NodeStatus& status = statuses.emplace_back();
    status.node = name(node);
    status.server = admission_.server(node);
    const VotingState state =
        heeds_risks ? admission_.voting_state(node) : admission_.state_apart_from_risks(node);
    status.ready = state == VotingState::kVoting;
    status.vote = Vote::kGranted;
    if (!status.ready) {
      NodeProblem problem = ProblemOf(node, now, heeds_risks);
      status.vote = problem.vote;
      status.cause = problem.cause;
      status.reason = std::move(problem.reason);
      status.remedies = std::move(problem.remedies);
    }
    if (const std::optional<Exclusion>& exclusion = admission_.exclusion(node)) {
      status.excluded_server = exclusion->server;
      continue;
    }
    if (state != VotingState::kRisky) status.votes_in = admission_.QuarantineTimeLeft(node, now);
    status.warning = WarningText(admission_, node);
    status.warning_remedies = RemediesForWarnings(admission_, node);
    status.warning_without_failover =
        WarningText(admission_, node, WarningDetail::kWithoutFailover);
    status.other_key_prefixes = admission_.node(node).answer.other_prefixes;
    status.failover = FailoverCostOf(node);
    status.watched_replicas = watches_[node].replicas();
    if (!connected_.test(node)) continue;
    status.replica_watch = watches_[node].mode();
    const bool is_blind = !status.watched_replicas && !IsWatchPossible(admission_, node);
    if (is_blind && status.replica_watch == WatchMode::kOn) {
      status.replica_watch = WatchMode::kHiddenReplicas;
    }
    const ServerInfo& info = admission_.server_info(node);
    status.may_restart_empty = !info.aof && !status.failover;
    status.hides_replication = !info.shows_promotions;
    status.unchecked_addresses = admission_.node(node).handshake().unchecked_addresses;
    status.memory = {.maxmemory = info.maxmemory,
                     .policy = info.maxmemory_policy,
                     .guard_key = std::string(admission_.guard_key(node))};
  }
  return statuses;
}

void NodeReporter::FillNodeStats(Stats& stats, TimePoint now) const {
  stats.nodes = nodes_.size();
  stats.nodes_voting = static_cast<std::uint64_t>(admission_.voters().count());
  stats.quorum = static_cast<std::uint64_t>(admission_.options().quorum);
  for (int node = 0; node < admission_.node_count(); ++node) {
    NodeStats& node_stats = stats.per_node.emplace_back(nodes_[node].event_counts);
    node_stats.node = name(node);
    node_stats.connected = connected_.test(node);
    node_stats.voting = admission_.voters().test(node);
    node_stats.warning = !WarningText(admission_, node).empty();
    node_stats.votes_in = admission_.QuarantineTimeLeft(node, now).value_or(milliseconds(0));
    stats.node_ups += node_stats.ups;
    stats.node_downs += node_stats.downs;
    stats.node_quarantines += node_stats.quarantines;
  }
}

}  // namespace holdfast::core
