#include "sim/locks/scenes/repair_scene.h"

namespace holdfast::core {
namespace {

// What a repair may need after its node has begun to vote: 1.2 s and some round trips.
constexpr milliseconds kRepairTime{1'250};

// A release that has overtaken a request is repeated within this time.
constexpr milliseconds kSweepTime{1'300};

constexpr milliseconds kLongestWithheld{900};

}  // namespace

RepairScene::RepairScene(Stage& stage, const ModelClients& clients)
    : stage_(stage),
      world_(stage.world),
      shape_(stage.shape),
      clients_(clients),
      random_(world_.NewStream()),
      ttl_(shape_.max_ttl),
      foreign_(random_.Chance(40)) {
  // A short lease may run out before its repair arrives.
  if (shape_.plot == Plot::kOvertaken && random_.Chance(40)) ttl_ = milliseconds(100);
  withheld_ = ShuffledNodes();
  const int spare = shape_.nodes - shape_.quorum;
  withheld_.resize(shape_.plot == Plot::kOvertaken ? 1 : random_.Below(spare + 1));
  // A node refuses jobs in its first second.
  After(milliseconds(shape_.jobs ? 1'100 : 100), [this] { Begin(); });
  world_.After(shape_.trouble - milliseconds(1), [this] {
    stage_.findings.Expect(ended_, Checker::kLiveness, "the scene of repairs got stuck");
  });
}

std::vector<int> RepairScene::ShuffledNodes() {
  std::vector<int> nodes;
  for (int i = 0; i < shape_.nodes; ++i) nodes.insert(nodes.begin() + random_.Below(i + 1), i);
  return nodes;
}

void RepairScene::Say(const std::string& what) const {
  if (stage_.trace.on()) stage_.trace.Say("scene", what);
}

void RepairScene::After(nanoseconds pause, Step step) {
  world_.After(pause, [this, step = std::move(step)] { world_.healed() ? End() : step(); });
}

void RepairScene::When(std::function<bool()> condition, Step step) {
  if (condition()) return step();
  After(milliseconds(20), [this, condition = std::move(condition), step = std::move(step)] {
    When(condition, step);
  });
}

// --- The callers ------------------------------------------------------------------------------

void RepairScene::AddHolders() {
  std::vector<std::string> names = {"a"};
  AcquireOptions options = {.ttl = ttl_, .wait = shape_.trouble};
  options.shared = shape_.cast == Cast::kReaders;
  if (shape_.cast == Cast::kPermits) options.max_holders = shape_.holders;
  const bool several = shape_.cast == Cast::kNames || (options.shared && random_.Chance(30));
  if (several) names.emplace_back("b");
  if (shape_.jobs) {
    options.firing = {.instant = Firing::Time(milliseconds(NodeAt(0).UnixUs() / 1000 + 900))};
  }
  for (int i = 0; i < shape_.holders; ++i) {
    holders_.emplace_back(*clients_[i], names, options, false).Acquire();
  }
}

// A standby is of any kind that the holders keep out.
void RepairScene::AddStandbys() {
  const std::vector<std::string>& held = holders_.front().names();
  for (std::size_t i = holders_.size(); i + 1 < clients_.size(); ++i) {
    AcquireOptions options = {.ttl = shape_.max_ttl, .wait = shape_.trouble, .auto_extend = false};
    options.fair = random_.Chance(85);
    options.retry_delay = milliseconds(300);
    const int kind = random_.Below(100);
    options.shared = kind < 25 && shape_.cast != Cast::kReaders;
    const bool permit = kind >= (shape_.cast == Cast::kPermits ? 40 : 75);
    if (permit) options.max_holders = shape_.cast == Cast::kPermits ? shape_.holders : 2;
    std::vector<std::string> names = {held[random_.Below(static_cast<int>(held.size()))]};
    if (!permit && random_.Chance(25)) names = held;
    standbys_.emplace_back(*clients_[i], names, options, true).Acquire();
  }
}

void RepairScene::Begin() {
  if (!shape_.handed_over) {
    WithholdNodes();
    AddHolders();
    return AwaitHolders();
  }
  predecessor_.emplace(*clients_.back(), std::vector<std::string>{"a"},
                       AcquireOptions{.ttl = ttl_, .wait = ttl_, .auto_extend = false}, false);
  predecessor_->Acquire();
  After(milliseconds(30), [this] { AddHolders(); });
  After(milliseconds(200), [this] { HandOver(); });
}

// One node hands the lock over only after it has refused the first extension. Its notification
// reaches the holders before that refusal.
void RepairScene::HandOver() {
  const int slow = random_.Below(shape_.nodes);
  Say("stalls " + NodeAt(slow).name());
  predecessor_->Release();
  const nanoseconds early_extension = std::min(ttl_ / 20, milliseconds(500));
  clients_.back()->link(slow).StallRequests(early_extension + milliseconds(15));
  After(early_extension - milliseconds(15), [this, slow] {
    for (int i = 0; i < shape_.holders; ++i) clients_[i]->link(slow).StallReplies(milliseconds(60));
  });
  AwaitHolders();
}

void RepairScene::AwaitHolders() {
  When([this] { return std::ranges::all_of(holders_, &SteadyHolder::holds); },
       [this] {
         AddStandbys();
         Unfold();
       });
}

// The holders connect late to these nodes, or meet another program's key there. If that program has
// had the lock, the holders have queued, and keep their places on these nodes.
void RepairScene::WithholdNodes() {
  if (foreign_) {
    for (const auto& node : stage_.nodes) node->SetLock("a", "other", milliseconds(60));
  }
  for (const int node : withheld_) {
    const auto pause = kLongestWithheld - milliseconds(random_.Below(700));
    Say("withholds " + NodeAt(node).name());
    if (foreign_) NodeAt(node).SetLock("a", "other", pause);
    for (int i = 0; i < shape_.holders && !foreign_; ++i) clients_[i]->link(node).Block(pause);
  }
}

void RepairScene::Unfold() {
  switch (shape_.plot) {
    case Plot::kRollingRestart:
      return Roll();
    case Plot::kBreakByToken:
    case Plot::kDeletion:
      return After(UpTo(milliseconds(700)), [this] { Break(); });
    case Plot::kOvertaken:
      clients_.front()->AtRepair([this](int node) { Overtake(node); });
      return After(milliseconds(3'000), [this] { End(); });
  }
}

void RepairScene::End() {
  if (std::exchange(ended_, true)) return;
  for (SteadyHolder& holder : holders_) holder.Release();
  world_.After(kSweepTime, [this] { ExpectNoGhost(); });
}

void RepairScene::ExpectNoGhost() {
  for (int i = 0; i < shape_.nodes; ++i) {
    if (!Votes(i)) continue;
    for (const ModelNode::Lock& lock : NodeAt(i).locks()) {
      const bool ghost = std::ranges::count(holders_, lock.nonce, &SteadyHolder::nonce) > 0;
      stage_.findings.Expect(!ghost, Checker::kRepairs, "a key is left after its release");
    }
  }
}

// --- Rolling restarts -------------------------------------------------------------------------

// Whether the node votes in the eyes of all clients. A client may be slow to connect again.
bool RepairScene::Votes(int node) {
  if (!NodeAt(node).up() || NodeAt(node).is_shut()) return false;
  return std::ranges::all_of(clients_, [node](const auto& client) {
    const auto ready = std::make_shared<bool>(false);
    client->engine().AfterStartup([ready, node](const auto& nodes) { *ready = nodes[node].ready; },
                                  client->now());
    return *ready && !client->link(node).IsStale();
  });
}

void RepairScene::AwaitRepairs(Step step) {
  const auto all_vote = [this] {
    const auto shut = [](const auto& node) { return node->is_shut(); };
    if (std::ranges::any_of(stage_.nodes, shut)) return false;
    for (int i = 0; i < shape_.nodes; ++i) {
      if (!Votes(i)) return false;
    }
    return true;
  };
  const auto check = [this, step = std::move(step)] {
    for (const auto& node : stage_.nodes) {
      const auto is_on = [&](const SteadyHolder& holder) { return holder.IsOn(*node); };
      if (std::ranges::all_of(holders_, is_on)) continue;
      // The queue has the pause that keeps waiters from the node until the repair (R6).
      if (stage_.has_evicted_queue && !standbys_.empty()) return End();
      stage_.findings.Add(Checker::kRepairs, node->name() + " votes, and was not repaired in time");
    }
    step();
  };
  When(all_vote, [this, check] { After(kRepairTime, check); });
}

void RepairScene::Roll() {
  std::vector<int> nodes = ShuffledNodes();
  // After a quorum of restarts, no quorum has the original keys. Some runs go on.
  if (random_.Chance(70)) nodes.resize(shape_.quorum);
  // A node that refused the attempt, or granted another slot, is gained by a regular extension.
  const bool contended =
      foreign_ || shape_.handed_over || (shape_.cast == Cast::kPermits && shape_.holders > 1);
  const nanoseconds pause = contended ? std::max(ttl_ / 3, kLongestWithheld) : nanoseconds(0);
  After(pause, [this, nodes] { Restart(nodes); });
}

void RepairScene::Restart(std::vector<int> nodes) {
  AwaitRepairs([this, nodes]() mutable {
    if (nodes.empty()) return End();
    const int index = nodes.back();
    nodes.pop_back();
    ModelNode& node = NodeAt(index);
    Say("replaces " + node.name());
    ++stage_.happenings.rolled;
    if (shape_.seats) {
      if (random_.Chance(30)) node.Save();
      node.FailOver();
    } else {
      node.Stop(node.durable() ? ModelNode::Loss::kNothing : ModelNode::Loss::kEverything);
    }
    // Some clients stay with the old server of a seat until it ends.
    for (const auto& client : clients_) {
      if (!shape_.seats || random_.Chance(50)) client->link(index).Break({Vote::kDown, "it ended"});
    }
    const nanoseconds pause = UpTo(shape_.seats ? shape_.node_timeout * 98 / 100 : ttl_ / 4);
    world_.After(pause, [this, index, nodes] {
      shape_.seats ? NodeAt(index).EndOld() : NodeAt(index).Start();
      for (const auto& client : clients_) {
        if (client->link(index).IsStale()) client->link(index).Break({Vote::kDown, "it ended"});
      }
      Restart(nodes);
    });
  });
}

// --- Breaks -----------------------------------------------------------------------------------

// A slow break reaches one node after the other, with time for repairs in between.
void RepairScene::Break() {
  for (SteadyHolder& holder : holders_) holder.ExpectBreak();
  const nanoseconds step = random_.Chance(40) ? nanoseconds(0) : UpTo(ttl_ / 2);
  // A server that has evicted keys restores a deleted lock (E8), so only a token breaks it there.
  const bool needs_token = shape_.evictions.percent > 0;
  if (shape_.plot == Plot::kBreakByToken || needs_token) return BreakByToken(ShuffledNodes(), step);
  // A deletion may hit the keys of standbys, too.
  for (SteadyHolder& standby : standbys_) standby.ExpectBreak();
  Delete(ShuffledNodes(), step);
}

void RepairScene::BreakByToken(const std::vector<int>& nodes, nanoseconds step) {
  for (int i = 1; i < shape_.nodes && step.count() > 0; ++i) {
    clients_.back()->link(nodes[i]).Block(i * step);
  }
  RepeatRelease();
}

void RepairScene::RepeatRelease() {
  bool complete = true;
  for (const SteadyHolder& holder : holders_) {
    const auto has_it = [&](const auto& node) { return node->revoked(holder.nonce()); };
    if (std::ranges::all_of(stage_.nodes, has_it)) continue;
    complete = false;
    clients_.back()->BreakLock(holder.names(), holder.token());
  }
  if (complete) return AfterBreak();
  After(ttl_ / 2, [this] { RepeatRelease(); });
}

void RepairScene::Delete(std::vector<int> nodes, nanoseconds step) {
  ModelNode& node = NodeAt(nodes.back());
  nodes.pop_back();
  Say("deletes the lock on " + node.name());
  for (const std::string& name : holders_.front().names()) {
    node.DeleteLock(node.tag() + std::string(ModelNode::kKeyPrefix) + name);
  }
  if (nodes.empty()) return AfterBreak();
  After(step, [this, nodes, step] { Delete(nodes, step); });
}

// The holders hear of the loss by their next extension, or their leases run out.
void RepairScene::AfterBreak() {
  Say("has broken the lock on all nodes");
  ++stage_.happenings.broken;
  for (const SteadyHolder& holder : holders_) stage_.leases[holder.nonce()].broken = world_.now();
  After(ttl_, [this] {
    const bool has_ended = std::ranges::none_of(holders_, &SteadyHolder::holds);
    stage_.findings.Expect(has_ended || !stage_.evicted_tombstones.empty(), Checker::kRepairs,
                           "a lock has survived a break on all nodes");
    End();
  });
}

// --- A release that overtakes a repair --------------------------------------------------------

void RepairScene::Overtake(int node) {
  if (ended_ || random_.Chance(30)) return;
  Say("holds up the repair");
  clients_.front()->link(node).HoldUp(UpTo(ModelLink::kCommandTimeout));
  world_.After(UpTo(milliseconds(20)), [this] { End(); });
}

}  // namespace holdfast::core
