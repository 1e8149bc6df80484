// What goes wrong in Scene::kInit: nodes lose locks that are held, and then somebody runs init.
#include "sim/locks/model_init.h"
#include "sim/locks/trouble.h"

namespace holdfast::core {

// The holders are cut off, because a client that has seen the loss would report it to the nodes.
void Trouble::LoseLocksBeforeInit() {
  const LossBeforeInit loss = stage_.shape.loss_before_init;
  const bool checks_health = random_.Chance(50) || loss == LossBeforeInit::kMoveWithoutInit;
  const milliseconds max_ttl = stage_.shape.max_ttl;
  const nanoseconds pause = loss == LossBeforeInit::kMoveLongBefore ? max_ttl : UpTo(20ms);
  const std::string which = "before init, case " + std::to_string(static_cast<int>(loss));
  if (!Strikes(Fault::kRestartWithLoss, which)) return;

  for (int node = 0; node < stage_.shape.nodes; ++node) {
    LoseLocks(node, loss);
    for (const auto& client : clients_) client->link(node).Block(pause + max_ttl);
  }
  stage_.LookAtTokens();

  const auto init = [this, loss] {
    if (loss == LossBeforeInit::kMoveWithoutInit) return;
    ModelInit::Run(stage_, NeverLockedProof::Purpose::kShortenQuarantine, add_client_);
  };
  const auto health_check = [this, init] {
    ModelInit::Run(stage_, NeverLockedProof::Purpose::kStoreOnly, [this, init] {
      add_client_();
      world_.After(UpTo(60ms), init);
    });
  };
  if (checks_health) {
    world_.After(pause, health_check);
  } else {
    world_.After(pause, init);
  }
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
    case LossBeforeInit::kFlushedMove:
      node.MoveToOldServer(ModelNode::Loss::kEverything);
      node.ForceQuarantine();
      return node.Flush();
    case LossBeforeInit::kEvictedMove:
      node.MoveToOldServer(ModelNode::Loss::kEverything);
      node.ForceQuarantine();
      return node.EvictAll();
    case LossBeforeInit::kMoveWithoutInit:
    case LossBeforeInit::kMoveLongBefore:
      return node.MoveToOldServer(ModelNode::Loss::kEverything);
    case LossBeforeInit::kMoveOfMost:
      if (index > 0) node.MoveToOldServer(ModelNode::Loss::kEverything);
      return;
    case LossBeforeInit::kDeletion:
      return node.DeleteAll();
    case LossBeforeInit::kDeletionAndScriptFlush:
      node.DeleteAll();
      return node.ForgetScripts();
    case LossBeforeInit::kDeletionAndConfigSet:
      node.DeleteAll();
      return node.ResetLuaAsValkey();
    case LossBeforeInit::kRestart:
      node.Stop(ModelNode::Loss::kEverything);
      return node.Start();
  }
}

}  // namespace holdfast::core
