// What goes wrong in Scene::kTrustedFailovers. The failovers themselves lose nothing, as the user
// trusts. Any other loss is one that the setting must not shorten (F9).
#include "lock/core/admission/failover_cost.h"
#include "sim/locks/trouble.h"

namespace holdfast::core {

void Trouble::PlayTrustedFailovers() {
  const LossAmidTrust loss = stage_.shape.loss_amid_trust;
  if (loss == LossAmidTrust::kReturn) {
    // The server to which the address returns has been promoted itself, but earlier.
    world_.After(UpTo(100ms), [this] { PromoteReplica(0); });
    world_.After(kTrustedFailoverPause + UpTo(500ms), [this] { LeadAddressAwayAndBack(); });
    return;
  }
  Repeat(4s, [this] { PromoteReplica(AnyNode()); });
  if (loss == LossAmidTrust::kNone) return;
  const int index = AnyNode();
  world_.After(UpTo(1s), [this, index] {
    NodeAt(index).Save();
    world_.After(UpTo(300ms), [this, index] { LoseLocksAmidTrust(index); });
  });
}

void Trouble::PromoteReplica(int index) {
  if (!Strikes(Fault::kFailOver, NodeAt(index).name() + ", without a loss")) return;
  NodeAt(index).PromoteReplica();
  BreakAll(index, "it follows a master");
}

void Trouble::LoseLocksAmidTrust(int index) {
  const LossAmidTrust loss = stage_.shape.loss_amid_trust;
  const nanoseconds later = UpTo(400ms);
  const bool has_newcomer = random_.Chance(50);
  const std::string which =
      "amid trusted failovers, case " + std::to_string(static_cast<int>(loss));
  if (!Strikes(Fault::kRestartWithLoss, which)) return;

  ModelNode& node = NodeAt(index);
  switch (loss) {
    case LossAmidTrust::kRestart:
      node.RestartFromSnapshot();
      break;
    case LossAmidTrust::kFlush:
      node.PromoteReplica();
      node.Flush();
      break;
    case LossAmidTrust::kEmptyServer:
      node.DeleteAll();
      node.PromoteReplica();
      break;
    case LossAmidTrust::kForcedQuarantine:
      node.LoseWritesSinceSave();
      node.PromoteReplica();
      node.ForceQuarantine();
      break;
    case LossAmidTrust::kBeforeFailover:
      node.Flush();
      world_.After(later, [this, index] { PromoteReplica(index); });
      break;
    case LossAmidTrust::kYoungReplica:
      node.RestartFromSnapshot();
      node.PromoteReplica();
      break;
    case LossAmidTrust::kNone:
    case LossAmidTrust::kReturn:
      return;
  }
  node.ExpectFullQuarantine();
  BreakAll(index, "Connection reset by peer");
  stage_.LookAtTokens();
  if (has_newcomer) add_client_();
}

// The old master gets no requests meanwhile, but is never demoted.
void Trouble::LeadAddressAwayAndBack() {
  const nanoseconds away = UpTo(random_.Chance(50) ? 500ms : 3'000ms);
  if (!Strikes(Fault::kMovedName, NodeAt(0).name() + ", and back")) return;
  NodeAt(0).PromoteReplicaBesideMaster();
  BreakAll(0, "Connection reset by peer");
  world_.After(away, [this] {
    if (world_.healed()) return;
    NodeAt(0).ReturnToOldMaster();
    BreakAll(0, "Connection reset by peer");
    stage_.LookAtTokens();
  });
}

}  // namespace holdfast::core
