// Ordinary maintenance that loses locks and run records, of which no client tells the nodes.
#include "sim/locks/trouble.h"

namespace holdfast::core {

// The new servers start a second after the backup, so that its counters confirm their uptime. Jobs
// are safe only if the operator orders a quarantine.
void Trouble::RestoreABackup() {
  const nanoseconds pause = stage_.shape.trouble - 1'500ms + UpTo(300ms);
  std::vector<std::int64_t> start_times_us;
  for (const auto& node : stage_.nodes) {
    node->Save();
    start_times_us.push_back(node->UnixUs() + 1'000'000);
  }
  world_.After(pause, [this, start_times_us] {
    if (world_.healed() || !Strikes(Fault::kMovedName, "to a restored backup")) return;
    for (int node = 0; node < stage_.shape.nodes; ++node) {
      NodeAt(node).MoveToRestoredServer(start_times_us[node]);
      if (stage_.shape.jobs) NodeAt(node).ForceQuarantine();
    }
    LeaveNodesToANewClient();
  });
}

void Trouble::StartFromOlderFiles() {
  const nanoseconds pause = UpTo(1'500ms);
  for (const auto& node : stage_.nodes) node->Save();
  world_.After(pause, [this] {
    if (world_.healed() || !Strikes(Fault::kRestartWithLoss, "all, from older files")) return;
    for (const auto& node : stage_.nodes) {
      node->Stop(ModelNode::Loss::kSinceSave);
      node->Start();
    }
    stage_.quarantined_until = world_.now() + stage_.shape.max_ttl * 9 / 10;
    LeaveNodesToANewClient();
  });
}

// A client that stays connected would notice the policy only later, which the manual warns of.
void Trouble::TurnEvictionOn() {
  if (world_.healed() || !Strikes(Fault::kNewPolicy, "all, which evict at once")) return;
  for (const auto& node : stage_.nodes) node->TurnEvictionOn();
  LeaveNodesToANewClient();
}

// The holders are cut off, because a client that has seen the loss would report it to the nodes.
void Trouble::LeaveNodesToANewClient() {
  for (int node = 0; node < stage_.shape.nodes; ++node) {
    for (const auto& client : clients_) client->link(node).Block(stage_.shape.max_ttl);
  }
  stage_.LookAtTokens();
  add_client_();
}

}  // namespace holdfast::core
