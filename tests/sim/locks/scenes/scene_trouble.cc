// What goes wrong in the rare scenes (scene.h).
#include "sim/locks/trouble.h"

namespace holdfast::core {
namespace {

// How wrong a clock is that nobody has set yet.
constexpr std::chrono::hours kBehind{1};

}  // namespace

// Starts the scene's faults. Returns whether the scene excludes other node faults.
bool Trouble::PlayScene() {
  switch (stage_.shape.scene) {
    case Scene::kQuorumFailsOver:
    case Scene::kMastersFailOver:
      world_.After(UpTo(milliseconds(500)), [this] { FailOverAQuorum(); });
      return true;
    case Scene::kTrustedFailovers:
      PlayTrustedFailovers();
      return true;
    case Scene::kOneWrongClock:
      stage_.at_opening = std::bind_front(&Trouble::NoteOpeningAhead, this);
      world_.After(UpTo(milliseconds(600)), [this] { LoseTokens(); });
      return true;
    case Scene::kPowerCut:
      CutPowerAfter("");
      return true;
    case Scene::kReconfigured:
      world_.After(milliseconds(500) + UpTo(milliseconds(150)),
                   [this] { RestartTwice(AnyNode()); });
      return true;
    case Scene::kLateOpening:
      world_.After(UpTo(milliseconds(100)), [this] { FlushTwice(AnyNode()); });
      return true;
    case Scene::kTokenForgotten:
      ForgetAToken(AnyNode());
      return true;
    case Scene::kCarriedOutTwice:
      Repeat(milliseconds(10), [this] { DeleteALock(); });
      return true;
    case Scene::kOneServerTwice:
      Repeat(milliseconds(300), [this] { MoveAName(); });
      Repeat(milliseconds(300), [this] { RestartADoubledNode(); });
      world_.After(UpTo(milliseconds(800)), [this] { CutOff(2); });
      return true;
    case Scene::kSwitchedBack:
      Repeat(milliseconds(1'200), [this] { SwitchServers(); });
      return true;
    case Scene::kInit:
      world_.After(UpTo(milliseconds(100)), [this] {
        for (const auto& node : stage_.nodes) node->Save();
      });
      world_.After(milliseconds(150) + UpTo(milliseconds(300)), [this] { LoseLocksBeforeInit(); });
      return true;
    case Scene::kRestoredBackup:
      world_.After(UpTo(milliseconds(300)), [this] { RestoreABackup(); });
      return true;
    case Scene::kOlderFiles:
      world_.After(UpTo(milliseconds(300)), [this] { StartFromOlderFiles(); });
      return true;
    case Scene::kEvictionTurnedOn:
      world_.After(milliseconds(200) + UpTo(milliseconds(1'000)), [this] { TurnEvictionOn(); });
      return true;
    case Scene::kLongReplica:
      world_.After(UpTo(milliseconds(300)),
                   [this] { BecomeReplica(AnyNode(), stage_.shape.max_ttl * 4); });
      return true;
    case Scene::kOwnAddresses:
      // After a flush, the first client stores its address. A stranger would store its max_ttl too.
      if (!stage_.shape.stranger) Repeat(milliseconds(800), [this] { FlushSoon(0); });
      return true;
    case Scene::kEvicted:
    case Scene::kStillNew:
      Repeat(milliseconds(200), [this] { FlushSoon(AnyNode()); });
      return true;
    case Scene::kHiddenFlush:
      Repeat(milliseconds(600), [this] { LoseDataOfAQuorum(); });
      return true;
    case Scene::kLateCopy:
      Repeat(milliseconds(600), [this] { ReplaceAQuorumByCopies(); });
      return true;
    case Scene::kClockSetLate:
      // Once: a clock that is set after the quarantine breaks what locks rely on.
      world_.After(milliseconds(200) + UpTo(milliseconds(400)),
                   [this] { StartAQuorumInThePast(); });
      return true;
    case Scene::kOwnMajorities:
      CutEachClientOff();
      return true;
    case Scene::kWaitingLine:
    case Scene::kRepairs:
    case Scene::kRefusals:
    case Scene::kResetReleases:  // The users break their own connections.
      return true;
    case Scene::kLongHolds:
      Repeat(milliseconds(250), [this] { BlockALink(); });
      return false;
    case Scene::kNone:
      return false;
  }
  return false;
}

// Each client moves to all of the new servers, or to none before the old ones end.
void Trouble::FailOverAQuorum() {
  const int first = AnyNode();
  std::vector<bool> saved;
  for (int i = 0; i < stage_.shape.quorum; ++i) saved.push_back(random_.Chance(80));
  if (!Strikes(Fault::kFailOver, stage_.shape.seats ? "most seats" : "most masters")) return;
  const nanoseconds goes_on = stage_.shape.node_timeout * 98 / 100;
  for (int i = 0; i < stage_.shape.quorum; ++i) {
    const int index = (first + i) % static_cast<int>(stage_.nodes.size());
    if (saved[i] && stage_.shape.successor != Successor::kEmpty) NodeAt(index).Save();
    NodeAt(index).FailOver();
    world_.After(goes_on, [this, index] { EndOldServer(index); });
  }
  stage_.LookAtTokens();
  for (const auto& client : clients_) {
    if (random_.Chance(50)) continue;
    for (std::size_t i = 0; i < stage_.nodes.size(); ++i) {
      client->link(static_cast<int>(i)).Break({Vote::kDown, "its slot moved"});
    }
  }
  add_client_();
}

// No node hears of all holders, so none can count them.
void Trouble::CutEachClientOff() {
  const nanoseconds pause = stage_.shape.trouble / 2 + UpTo(stage_.shape.trouble);
  if (!Strikes(Fault::kBlockedConnection, "each client to another node")) return;
  for (std::size_t i = 0; i < clients_.size(); ++i) {
    clients_[i]->link(static_cast<int>(i % stage_.nodes.size())).Block(pause);
  }
}

// A lock that the client acquires or holds meanwhile will lack the node.
void Trouble::BlockALink() {
  ModelClient& client = *clients_[random_.Below(static_cast<int>(clients_.size()))];
  const int node = AnyNode();
  const nanoseconds pause = UpTo(stage_.shape.max_ttl);
  if (!Strikes(Fault::kBlockedConnection, client.name() + " to " + NodeAt(node).name())) return;
  client.link(node).Block(pause);
}

void Trouble::MoveAName() {
  ModelClient& client = *clients_[random_.Below(static_cast<int>(clients_.size()))];
  const bool first = random_.Chance(50);
  const bool home = random_.Chance(50);
  if (Strikes(Fault::kMovedName, client.name())) client.MoveName(first, home);
}

// The node is back at once, so a client that has not noticed still has answers from before.
void Trouble::RestartADoubledNode() {
  const int node = random_.Below(2);
  if (NodeAt(node).up()) Restart(node, milliseconds(20));
}

// No user reaches node `index` + 2, so only `index` and `index` + 1 know the tokens. Then node
// `index` loses its data and the clients are replaced, before or after the node reopens. The new
// clients cannot reach `index` + 1. The idle client reaches all nodes and can open node `index`.
void Trouble::ForgetAToken(int index) {
  const int count = static_cast<int>(stage_.nodes.size());
  const int knows = (index + 1) % count;
  // Wait until the nodes are no longer young, since young nodes may forget tokens together.
  const nanoseconds forgets = stage_.shape.max_ttl + milliseconds(50) + UpTo(milliseconds(200));
  const bool open = random_.Chance(60);
  const nanoseconds pause = open
                                ? stage_.shape.max_ttl + milliseconds(300) + UpTo(milliseconds(500))
                                : UpTo(milliseconds(100));
  idle_ = clients_.back().get();
  BlockAll((index + 2) % count, forgets + pause);
  world_.After(forgets, [this, index] {
    if (!Strikes(Fault::kFlush, NodeAt(index).name())) return;
    Flush(index);
    BreakAll(index, "timed out");
  });
  world_.After(forgets + pause, [this, knows] { ReplaceClients(knows); });
}

void Trouble::ReplaceClients(int node) {
  if (!Strikes(Fault::kDeadClient, "all")) return;
  const std::size_t old = clients_.size();
  for (std::size_t i = 0; i < old; ++i) {
    if (clients_[i]->dead() || IsIdle(*clients_[i])) continue;
    clients_[i]->Die();
    add_client_();
  }
  BlockAll(node, 2 * stage_.shape.max_ttl);
}

void Trouble::BlockAll(int node, nanoseconds pause) {
  if (!Strikes(Fault::kBlockedConnection, "all to " + NodeAt(node).name())) return;
  for (const auto& client : clients_) {
    if (!IsIdle(*client)) client->link(node).Block(pause);
  }
}

// Cuts the power soon after a lock other than `before` is released. All nodes return to the data
// saved when that release began.
void Trouble::CutPowerAfter(const std::string& before) {
  const nanoseconds soon = UpTo(milliseconds(40));
  world_.After(soon, [this, before] {
    if (world_.healed()) return;
    const std::string& released = stage_.released_token;
    if (released != before) CutPower();
    CutPowerAfter(released);
  });
}

void Trouble::CutPower() {
  std::vector<nanoseconds> pauses;
  for (std::size_t i = 0; i < stage_.nodes.size(); ++i) pauses.push_back(UpTo(milliseconds(60)));
  if (!Strikes(Fault::kPowerCut, "all nodes")) return;
  for (std::size_t i = 0; i < pauses.size(); ++i) {
    StopFor(static_cast<int>(i), ModelNode::Loss::kSinceSave, pauses[i]);
  }
}

// Restarts this node and the next, both before and after their reconfiguration.
void Trouble::RestartTwice(int index) {
  const int other = (index + 1) % static_cast<int>(stage_.nodes.size());
  const nanoseconds again = milliseconds(500) + UpTo(milliseconds(200));
  for (const int node : {index, other}) RestartSaved(node);
  world_.After(again, [this, index, other] {
    for (const int node : {index, other}) RestartSaved(node);
  });
}

void Trouble::RestartSaved(int index) {
  const nanoseconds pause = UpTo(milliseconds(50));
  if (!NodeAt(index).up() || world_.healed()) return;
  if (!Strikes(Fault::kRestartWithLoss, NodeAt(index).name())) return;
  StopFor(index, ModelNode::Loss::kSinceSave, pause);
}

// After the first flush, any client may reopen the node, and the first open request is delayed.
// After the second flush, no client can connect to reopen the node.
void Trouble::FlushTwice(int index) {
  const nanoseconds noticed = milliseconds(20) + UpTo(milliseconds(100));
  if (!Strikes(Fault::kFlush, NodeAt(index).name() + ", twice")) return;
  Flush(index);
  AfterAHeldUpOpening([this, noticed] {
    const int again = *stage_.held_up_node;
    Flush(again);
    world_.After(noticed, [this, again] { CutOffFor(again, milliseconds(1'500)); });
  });
}

// The nodes of some quorum, if all of them run.
std::vector<int> Trouble::AQuorum() {
  const int first = AnyNode();
  std::vector<int> quorum;
  for (int i = 0; i < stage_.shape.quorum; ++i) {
    const int index = (first + i) % static_cast<int>(stage_.nodes.size());
    if (!NodeAt(index).up()) return {};
    quorum.push_back(index);
  }
  return quorum;
}

void Trouble::SwitchServers() {
  if (!Strikes(Fault::kMovedName, NodeAt(0).name())) return;
  NodeAt(0).SwitchServers();
  BreakAll(0, "Connection reset by peer");
  stage_.LookAtTokens();
}

// The newcomer did not see the nodes before.
void Trouble::LoseDataOfAQuorum() {
  const auto loss = random_.Chance(50) ? ModelNode::Loss::kNothing : ModelNode::Loss::kEverything;
  const nanoseconds pause = UpTo(milliseconds(20));
  const std::vector<int> quorum = AQuorum();
  if (quorum.empty() || !Strikes(Fault::kFlush, "most nodes, which start again")) return;
  for (const int index : quorum) {
    NodeAt(index).Flush();
    StopFor(index, loss, pause);
  }
  add_client_();
}

// Usually all nodes lose their data at once. Each is flushed, or restarts with older data or none.
void Trouble::LoseTokens() {
  if (world_.healed()) return;
  // The next loss usually comes after the quarantine, when there are new tokens.
  const milliseconds least = random_.Chance(80) ? 2 * stage_.shape.max_ttl : milliseconds(0);
  world_.After(least + UpTo(milliseconds(500)), [this] { LoseTokens(); });
  const bool hits_all = random_.Chance(70);
  for (int index = 0; index < stage_.shape.nodes; ++index) {
    const bool is_hit = hits_all || random_.Chance(50);
    if (!is_hit || !NodeAt(index).up()) continue;
    if (random_.Chance(20)) NodeAt(index).Save();
    if (random_.Chance(50)) {
      Restart(index, milliseconds(50));
    } else if (Strikes(Fault::kFlush, NodeAt(index).name())) {
      Flush(index);
    }
  }
}

// A single node that is ahead does no harm, because its clock also sets the next floor.
void Trouble::NoteOpeningAhead(const ModelClient& opener, int index) {
  const Shape& shape = stage_.shape;
  const bool is_client_ahead =
      &opener == clients_.front().get() && shape.client_clock_error.count() > 0;
  const bool is_node_ahead = index == 0 && shape.node_clock_error.count() > 0 && shape.nodes > 1;
  if (is_client_ahead || is_node_ahead) stage_.has_opened_ahead = true;
}

void Trouble::ReplaceAQuorumByCopies() {
  const nanoseconds lag = UpTo(milliseconds(100));
  const nanoseconds pause = UpTo(milliseconds(20));
  const std::vector<int> quorum = AQuorum();
  if (quorum.empty() || !Strikes(Fault::kFallBack, "most nodes, to late copies")) return;
  for (const int index : quorum) NodeAt(index).Save();
  world_.After(lag, [this, quorum, pause] {
    for (const int index : quorum) StopFor(index, ModelNode::Loss::kSinceSave, pause);
    add_client_();
  });
}

// The nodes' clocks are corrected before any request, or during the quarantine. Then a new client
// asks.
void Trouble::StartAQuorumInThePast() {
  const nanoseconds lag = UpTo(milliseconds(100));
  // A client that meets the wrong clock cannot learn when run records were lost.
  const bool unseen = random_.Chance(50) || stage_.shape.jobs;
  const nanoseconds wrong = unseen ? nanoseconds(0) : milliseconds(50) + UpTo(milliseconds(200));
  const std::vector<int> quorum = AQuorum();
  const auto has_counter = [this](int index) { return NodeAt(index).Knows("a") > 0; };
  if (quorum.empty() || !std::all_of(quorum.begin(), quorum.end(), has_counter)) return;
  if (!Strikes(Fault::kSteppedNodeClock, "most nodes, which start with it")) return;
  for (const int index : quorum) NodeAt(index).Save();
  world_.After(lag, [this, quorum, wrong] {
    for (const int index : quorum) {
      StopFor(index, ModelNode::Loss::kSinceSave, nanoseconds(0));
      NodeAt(index).SetClockBack(kBehind);
    }
    world_.After(wrong, [this, quorum] {
      for (const int index : quorum) NodeAt(index).StepClock(kBehind);
      add_client_();
    });
  });
}

void Trouble::AfterAHeldUpOpening(const std::function<void()>& what) {
  const nanoseconds pause = UpTo(milliseconds(60));
  world_.After(pause, [this, what] {
    if (world_.healed()) return;
    stage_.held_up_node ? what() : AfterAHeldUpOpening(what);
  });
}

}  // namespace holdfast::core
