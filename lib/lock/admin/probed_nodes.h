// A client's nodes as a probe has found them, and which quorums survive the stop of a server.
#ifndef HOLDFAST_LOCK_ADMIN_PROBED_NODES_H_
#define HOLDFAST_LOCK_ADMIN_PROBED_NODES_H_

#include <span>
#include <vector>

#include "holdfast/nodes.h"
#include "lock/core/admission/quorum.h"

namespace holdfast::admin {

class ProbedNodes {
 public:
  // The nodes that vote on the same names.
  struct Group {
    // Whether `subset` still contains a quorum after any one server has stopped.
    bool KeepsQuorumWithoutAnyServer(core::NodeSet subset) const;
    core::NodeSet Voters() const { return With(&NodeStatus::ready); }
    core::NodeSet MayRestartEmpty() const { return With(&NodeStatus::may_restart_empty); }
    core::NodeSet With(bool NodeStatus::* flag) const;

    std::span<const NodeStatus> nodes;
    int quorum = 0;
  };

  ProbedNodes() = default;
  // `statuses` lists the nodes group by group.
  ProbedNodes(std::vector<NodeStatus> statuses, int group_count, int tolerate_forgetful);

  const std::vector<NodeStatus>& statuses() const { return statuses_; }
  Group group(int index) const;
  bool has_several_servers() const;

  // Whether every group keeps a quorum when any one server stops. Only the nodes that are ready
  // count, unless `assume_all_vote` is set.
  bool KeepQuorumsWithoutAnyServer(bool assume_all_vote) const;

 private:
  std::vector<NodeStatus> statuses_;
  int group_count_ = 0;
  int group_size_ = 0;
  int quorum_ = 0;
};

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_PROBED_NODES_H_
