// Follows the nodes by their answers to a scheduler's syncs: which have restarted, and how many can
// vote. It logs outages and recoveries.
#ifndef HOLDFAST_JOBS_CORE_NODE_WATCH_H_
#define HOLDFAST_JOBS_CORE_NODE_WATCH_H_

#include <map>
#include <string>
#include <vector>

#include "jobs/core/job_host.h"
#include "jobs/core/job_nodes.h"

namespace holdfast::core {

class NodeWatch {
 public:
  NodeWatch(JobHost& host, JobRunner& runner) : host_(host), runner_(runner) {}

  // Takes the answers of `group` to a sync. Returns whether a node has restarted or returned.
  bool DetectRestart(int group, const JobNodes& nodes);
  // Takes the same answers, and logs if they change how many nodes can vote.
  void UpdateHealth(int group, const JobNodes& nodes);
  // Whether all nodes could vote when they last answered.
  bool is_healthy() const { return unhealthy_groups_.empty(); }
  // Forgets the failures, because the scheduler may now use other nodes.
  void OnReconnected() { unhealthy_groups_.clear(); }

 private:
  // How many nodes can vote: all, a quorum, or fewer. A later value is worse.
  enum class NodeHealth { kAllNodesVote, kSomeNodesFail, kNoQuorum };

  // Logs a change in how many nodes can vote, in the group that is worst off. `nodes` are the
  // answers of `group` to the sync that has just ended.
  void LogHealthChange(int group, const JobNodes& nodes);
  // Logs that more nodes can vote than the log last said.
  void LogRecovery(NodeHealth health, const JobNodes& nodes);

  JobHost& host_;
  JobRunner& runner_;
  // The last JobNode::incarnation of each node, which changes when the node restarts. Jobs may be
  // sharded over several groups of nodes, and the key is the group's number.
  std::map<int, std::vector<std::string>> node_incarnations_;
  std::map<int, NodeHealth> unhealthy_groups_;  // The groups in which some node does not vote.
  NodeHealth logged_health_ = NodeHealth::kAllNodesVote;  // What the log last said about the nodes.
  // The severity of the last failure that was logged. Unlike `logged_health_`, it stays after a
  // recovery, so that a recurring failure is not logged each time.
  NodeHealth last_logged_failure_level_ = NodeHealth::kAllNodesVote;
  JobTime failure_logged_at_{};  // When that line was written.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_NODE_WATCH_H_
