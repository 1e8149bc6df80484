#include "lock/core/nodes/backlog.h"

#include <algorithm>
#include <array>
#include <utility>

namespace holdfast::core {
namespace {

// From this many open requests on, wake up only for the deciding node.
constexpr std::size_t kCrowd = 96;

}  // namespace

bool Backlogs::IsLeftBehind(int node, NodeSet others, int quorum) const {
  if (!of_[node].IsStuck(heard_)) return false;
  int moving = 0;
  for (int other = 0; other < static_cast<int>(of_.size()); ++other) {
    if (others.test(other) && !of_[other].IsStuck(heard_)) ++moving;
  }
  return moving >= quorum;
}

std::optional<int> Backlogs::DecidingNode(NodeSet voters, int quorum) const {
  if (voters.count() < quorum) return std::nullopt;
  std::array<std::pair<std::size_t, int>, kMaxNodes> left;
  auto end = left.begin();
  for (int node = 0; node < static_cast<int>(of_.size()); ++node) {
    if (voters.test(node)) *end++ = {of_[node].requests(), node};
  }
  const auto deciding = left.begin() + quorum - 1;
  std::nth_element(left.begin(), deciding, end);
  if (deciding->first < kCrowd) return std::nullopt;
  return deciding->second;
}

}  // namespace holdfast::core
