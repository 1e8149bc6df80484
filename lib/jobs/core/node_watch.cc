#include "jobs/core/node_watch.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// The least time between two log lines about an outage. On a lossy network, the quorum comes and
// goes with each sync.
constexpr milliseconds kOutageLogInterval{10'000};

}  // namespace

bool NodeWatch::DetectRestart(int group, const JobNodes& nodes) {
  std::vector<std::string>& incarnations = node_incarnations_[group];
  const bool is_first_sync = incarnations.empty();
  incarnations.resize(std::max(incarnations.size(), nodes.all().size()));
  bool has_restarted = false;
  for (std::size_t i = 0; i < nodes.all().size(); ++i) {
    const std::string& incarnation = nodes.all()[i].incarnation;
    if (incarnations[i] != incarnation && !incarnation.empty()) has_restarted = true;
    incarnations[i] = incarnation;
  }
  return has_restarted && !is_first_sync;
}

void NodeWatch::UpdateHealth(int group, const JobNodes& nodes) {
  // A node that could vote when it was read counts as healthy, even if a write has failed since.
  // Otherwise a node that refuses writes would seem to come and go.
  const auto open_count = std::ranges::count_if(nodes.all(), &JobNode::is_open);
  if (open_count < nodes.quorum()) {
    unhealthy_groups_[group] = NodeHealth::kNoQuorum;
  } else if (open_count < std::ssize(nodes.all())) {
    unhealthy_groups_[group] = NodeHealth::kSomeNodesFail;
  } else {
    unhealthy_groups_.erase(group);
  }
  LogHealthChange(group, nodes);
}

void NodeWatch::LogHealthChange(int group, const JobNodes& nodes) {
  NodeHealth health = NodeHealth::kAllNodesVote;
  for (const auto& [unhealthy_group, its_health] : unhealthy_groups_) {
    health = std::max(health, its_health);
  }
  if (health < logged_health_) {
    LogRecovery(health, nodes);
    return;
  }
  // Log lines about failing nodes are rate-limited. But a loss of the quorum is logged at once if
  // the last such line only said that some nodes fail.
  const bool was_logged_recently =
      std::chrono::abs(host_.Now() - failure_logged_at_) < kOutageLogInterval;
  const bool may_log = !was_logged_recently || health > last_logged_failure_level_;
  if (health == logged_health_ || !may_log || !unhealthy_groups_.contains(group)) return;
  logged_health_ = health;
  last_logged_failure_level_ = health;
  failure_logged_at_ = host_.Now();
  const std::string first_use_wait = nodes.FirstUseWaitText();
  if (!first_use_wait.empty()) {
    runner_.OnLogLine("", "jobs are waiting: " + first_use_wait);
    return;
  }
  const char* const lead =
      health == NodeHealth::kNoQuorum ? "no job can start: " : "jobs go on, but ";
  runner_.OnLogLine("", lead + nodes.WhyNodesDoNotVote());
}

void NodeWatch::LogRecovery(NodeHealth health, const JobNodes& nodes) {
  const bool had_quorum = logged_health_ != NodeHealth::kNoQuorum;
  logged_health_ = health;
  if (nodes.all().size() == 1) {
    runner_.OnLogLine("", "the server grants locks, so jobs start again");
  } else if (had_quorum) {
    runner_.OnLogLine("", "all servers can vote again");
  } else {
    runner_.OnLogLine("", "enough servers can vote, so jobs start again");
  }
}

}  // namespace holdfast::core
