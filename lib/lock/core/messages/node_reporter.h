// Tells users about the nodes: through the observer, in NodeStatus and in the statistics.
//
// Invariants: the observer never hears of the same voting state of a node twice in a row, and each
// state that it hears of is counted once. It is warned of other key prefixes at most once.
#ifndef HOLDFAST_LOCK_CORE_MESSAGES_NODE_REPORTER_H_
#define HOLDFAST_LOCK_CORE_MESSAGES_NODE_REPORTER_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/nodes.h"
#include "holdfast/observer.h"
#include "holdfast/stats.h"
#include "lock/core/admission/admission.h"
#include "lock/core/admission/replica_watch.h"

namespace holdfast::core {

inline constexpr char kStillConnecting[] =
    "still connecting: the server is unreachable or has not replied yet";

class NodeReporter {
 public:
  // Keeps references to the first three arguments, members of the NodeTable that owns this object.
  NodeReporter(const Admission& admission, const std::vector<ReplicaWatch>& watches,
               const NodeSet& connected, Observer* observer, double drift_factor)
      : admission_(admission),
        watches_(watches),
        connected_(connected),
        observer_(observer),
        drift_factor_(drift_factor),
        nodes_(admission.node_count()) {}

  // Records why the node is not connected.
  void SetProblem(int node, NodeProblem problem) { nodes_[node].problem = std::move(problem); }
  void OnExcluded(int node, const Exclusion& exclusion);
  const NodeProblem& last_problem(int node) const { return nodes_[node].problem; }

  // If the node's voting state has changed, counts that and notifies the observer.
  void ReportStateChange(int node, TimePoint now);
  // Warns the observer if the node has a warning that differs from `old_warning`.
  void WarnIfChanged(int node, const std::string& old_warning) const;
  // Warns the observer, once, if other clients use other key prefixes on the node.
  void WarnAboutPrefixes(int node);

  // See the functions of the same names in node_table.h.
  NodeProblem ProblemOf(int node, TimePoint now, bool heeds_risks = true) const;
  std::vector<NodeStatus> Statuses(TimePoint now, bool heeds_risks) const;
  void FillNodeStats(Stats& stats, TimePoint now) const;

 private:
  using VotingState = Admission::VotingState;

  struct Node {
    VotingState reported_state = VotingState::kUnknown;  // What the observer was last told.
    NodeStats event_counts;  // Only `ups`, `downs` and `quarantines` are set.
    NodeProblem problem{Vote::kDown, kStillConnecting};  // Why the node is not connected.
  };

  const std::string& name(int node) const { return admission_.options().nodes[node]; }
  // Returns nullopt if no failover is expected.
  std::optional<FailoverCost> FailoverCostOf(int node) const;

  const Admission& admission_;
  const std::vector<ReplicaWatch>& watches_;
  const NodeSet& connected_;
  Observer* const observer_;  // May be null.
  const double drift_factor_;
  std::vector<Node> nodes_;
  bool has_warned_of_prefixes_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_MESSAGES_NODE_REPORTER_H_
