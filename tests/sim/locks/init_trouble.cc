// What goes wrong in Scene::kInit: nodes lose locks that are held, and then somebody runs init.
// To the nodes, init is a new client like any other.
#include "sim/locks/trouble.h"

namespace holdfast::core {

// The holders are cut off, because a client that has seen the loss would report it to the nodes.
void Trouble::LoseLocksBeforeInit() {
  const LossBeforeInit loss = stage_.shape.loss_before_init;
  const nanoseconds pause = UpTo(20ms);
  const std::string which = "before init, case " + std::to_string(static_cast<int>(loss));
  if (!Strikes(Fault::kRestartWithLoss, which)) return;

  for (int node = 0; node < stage_.shape.nodes; ++node) {
    LoseLocks(node, loss);
    for (const auto& client : clients_) client->link(node).Block(pause + stage_.shape.max_ttl);
  }
  stage_.LookAtTokens();
  world_.After(pause, add_client_);
}

void Trouble::LoseLocks(int index, LossBeforeInit loss) {
  ModelNode& node = NodeAt(index);
  switch (loss) {
    case LossBeforeInit::kRestore:
      node.MoveToOldServer(ModelNode::Loss::kSinceSave);
      return node.DeleteLock(GuardKeyOf(""));
    case LossBeforeInit::kForcedRestore:
      node.MoveToOldServer(ModelNode::Loss::kSinceSave);
      return node.ForceQuarantine();
    case LossBeforeInit::kForcedMove:
      node.MoveToOldServer(ModelNode::Loss::kEverything);
      return node.ForceQuarantine();
    case LossBeforeInit::kMove:
      return node.MoveToOldServer(ModelNode::Loss::kEverything);
    case LossBeforeInit::kMoveOfMost:
      if (index > 0) node.MoveToOldServer(ModelNode::Loss::kEverything);
      return;
    case LossBeforeInit::kDeletion:
      return node.DeleteAll();
    case LossBeforeInit::kRestart:
      node.Stop(ModelNode::Loss::kEverything);
      return node.Start();
  }
}

}  // namespace holdfast::core
