#include "lock/admin/probed_nodes.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace holdfast::admin {

bool ProbedNodes::Group::KeepsQuorumWithoutAnyServer(core::NodeSet subset) const {
  const int size = static_cast<int>(nodes.size());
  const auto server_of = [this](int node) -> auto& { return nodes[node].server; };
  for (int node = 0; node < size; ++node) {
    if ((subset - core::NodesOfServer(node, size, server_of)).count() < quorum) return false;
  }
  return true;
}

core::NodeSet ProbedNodes::Group::With(bool NodeStatus::* flag) const {
  core::NodeSet found;
  for (int node = 0; node < std::ssize(nodes); ++node) {
    if (nodes[node].*flag) found.set(node);
  }
  return found;
}

ProbedNodes::ProbedNodes(std::vector<NodeStatus> statuses, int group_count, int tolerate_forgetful)
    : statuses_(std::move(statuses)),
      group_count_(group_count),
      group_size_(static_cast<int>(statuses_.size()) / group_count),
      quorum_(core::QuorumSize(group_size_, tolerate_forgetful)) {}

ProbedNodes::Group ProbedNodes::group(int index) const {
  const auto size = static_cast<std::size_t>(group_size_);
  return {std::span(statuses_).subspan(static_cast<std::size_t>(index) * size, size), quorum_};
}

bool ProbedNodes::has_several_servers() const {
  return std::ranges::any_of(statuses_, [this](const NodeStatus& node) {
    return node.server != statuses_.front().server;
  });
}

bool ProbedNodes::KeepQuorumsWithoutAnyServer(bool assume_all_vote) const {
  for (int index = 0; index < group_count_; ++index) {
    const Group nodes = group(index);
    const core::NodeSet voters =
        assume_all_vote ? core::NodeSet::First(group_size_) : nodes.Voters();
    if (!nodes.KeepsQuorumWithoutAnyServer(voters)) return false;
  }
  return true;
}

}  // namespace holdfast::admin
