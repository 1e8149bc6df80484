#include "cli/common/failover_pause.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "lock/core/admission/failover_cost.h"

namespace holdfast::cli {
namespace {

using NodeStatuses = std::vector<NodeStatus>;

constexpr std::chrono::milliseconds kPausePollInterval{20};

bool PausesBriefly(const NodeStatus& node) {
  const std::chrono::milliseconds left = node.votes_in.value_or(std::chrono::milliseconds(0));
  return node.cause == NodeCause::kTrustedFailover && left <= core::kTrustedFailoverPause;
}

void AwaitPausedNodes(const std::function<NodeStatuses()>& read_nodes) {
  std::set<std::string> paused;
  for (const NodeStatus& node : read_nodes()) {
    if (PausesBriefly(node)) paused.insert(node.node);
  }
  if (paused.empty()) return;

  const auto still_pauses = [&paused](const NodeStatus& node) {
    return paused.contains(node.node) && node.vote == Vote::kQuarantined;
  };
  const auto deadline =
      std::chrono::steady_clock::now() + core::kTrustedFailoverPause + kLongestOpening;
  while (std::chrono::steady_clock::now() < deadline) {
    if (std::ranges::none_of(read_nodes(), still_pauses)) return;
    std::this_thread::sleep_for(kPausePollInterval);
  }
}

}  // namespace

void AwaitFailoverPause(const BlockingClient& client) {
  AwaitPausedNodes([&client] { return client.Nodes().value_or(NodeStatuses()); });
}

void AwaitFailoverPause(CommandContext& context, const std::function<bool()>& is_interrupted) {
  AwaitPausedNodes([&] {
    context.io().poll();
    if (is_interrupted()) return NodeStatuses();
    const auto ask = [&context](auto done) { context.client().Nodes(done); };
    return context.Await<absl::StatusOr<NodeStatuses>>(ask).value_or(NodeStatuses());
  });
}

}  // namespace holdfast::cli
