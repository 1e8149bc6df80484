#include "lock/core/nodes/backlog.h"

#include <algorithm>
#include <array>
#include <utility>

namespace holdfast::core {
namespace {

// From this many unanswered requests on a node, QuorumCompletingNode() predicts whose reply will
// complete each quorum. The event loop then wakes up only for the replies of that node.
constexpr std::size_t kMinBacklogForPrediction = 96;

}  // namespace

bool Backlogs::IsLeftBehind(int node, NodeSet others, int quorum) const {
  if (!per_node_[node].IsStalled(last_answer_at_)) return false;
  int responsive_nodes = 0;
  for (int other = 0; other < static_cast<int>(per_node_.size()); ++other) {
    if (others.test(other) && !per_node_[other].IsStalled(last_answer_at_)) ++responsive_nodes;
  }
  return responsive_nodes >= quorum;
}

std::optional<int> Backlogs::QuorumCompletingNode(NodeSet voters, int quorum) const {
  if (voters.count() < quorum) return std::nullopt;
  // Pairs of a backlog's length and its node, which compare by the length first.
  std::array<std::pair<std::size_t, int>, kMaxNodes> lengths;
  auto end = lengths.begin();
  for (int node = 0; node < static_cast<int>(per_node_.size()); ++node) {
    if (!voters.test(node)) continue;
    *end = {per_node_[node].request_count(), node};
    ++end;
  }
  const auto deciding = lengths.begin() + quorum - 1;
  std::nth_element(lengths.begin(), deciding, end);
  const auto [request_count, deciding_node] = *deciding;
  if (request_count < kMinBacklogForPrediction) return std::nullopt;
  return deciding_node;
}

}  // namespace holdfast::core
