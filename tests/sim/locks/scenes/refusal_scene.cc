#include "sim/locks/scenes/refusal_scene.h"

#include "absl/strings/str_cat.h"

namespace holdfast::core {
namespace {

// By then each waiter has polled, and the holder has extended its lock.
constexpr milliseconds kRecovery{17'000};
// By then each client has repeated what was refused.
constexpr milliseconds kRetry{1'500};
constexpr milliseconds kCycle{100};
constexpr milliseconds kTurn{250};

// Script calls per second, client and node. A waiter that polls needs ten, and Cycle() twenty.
constexpr int kMostCalls = 30;
// A client repeats refused releases this often per second, however many there are.
constexpr int kMostRetries = 2;

}  // namespace

RefusalScene::RefusalScene(Stage& stage, const ModelClients& clients)
    : stage_(stage),
      world_(stage.world),
      clients_(clients),
      random_(world_.NewStream()),
      permits_(random_.Chance(25) ? 1 : 0),
      pause_(1'000 + random_.Below(8'000)) {
  After(milliseconds(100), &RefusalScene::AddHolder);
  After(milliseconds(200), &RefusalScene::AddWaiters);
  // Callers that have waited for long poll rarely, and may not meet the refusal themselves.
  const int calm_ms = random_.Chance(70) ? 150 : 40'000;
  After(milliseconds(calm_ms + random_.Below(3'000)), &RefusalScene::Refuse);
}

void RefusalScene::After(nanoseconds pause, void (RefusalScene::*step)()) {
  world_.After(pause, [this, step] {
    if (!world_.healed()) return (this->*step)();
    cycles_ = false;
    if (holder_) holder_->Release();
  });
}

// One node may lack the lock when the refusal begins.
void RefusalScene::AddHolder() {
  if (stage_.shape.nodes > 1 && random_.Chance(30)) {
    stage_.nodes.front()->SetLock("a", "other", milliseconds(1'500));
  }
  AcquireOptions options = once_;
  options.auto_extend = true;
  options.gives_way = false;
  options.max_holders = permits_;
  holder_.emplace(*clients_.front(), std::vector<std::string>{"a"}, options, false).Acquire();
}

void RefusalScene::AddWaiters() {
  for (std::size_t i = 1; i < clients_.size(); ++i) {
    AcquireOptions options = {
        .ttl = once_.ttl, .wait = 2 * stage_.shape.trouble, .auto_extend = false};
    options.gives_way = false;
    if (random_.Chance(50)) options.ttl = milliseconds(500);  // Shorter than the refusal.
    const int kind = random_.Below(100);
    options.shared = kind < 20;
    options.max_holders = kind >= 50 ? permits_ : 0;
    waiters_.emplace_back(*clients_[i], std::vector<std::string>{"a"}, options, true).Acquire();
  }
}

void RefusalScene::Refuse() {
  const Refusal refusal = Refusal::Draw(random_);
  const int nodes = stage_.shape.nodes;
  refusing_ = random_.Chance(50) ? NodeSet::First(nodes) : NodeSet().set(random_.Below(nodes));
  for (const int node : refusing_) {
    ++stage_.happenings.faults[Fault::kRefusal];
    if (stage_.trace.on()) stage_.trace.Say(stage_.nodes[node]->name(), refusal.Text());
    stage_.nodes[node]->Refuse(refusal, pause_);
  }
  for (const auto& node : stage_.nodes) calls_before_.push_back(node->calls());
  cycles_ = true;
  Cycle();
  After(pause_, &RefusalScene::CheckRequests);
}

void RefusalScene::Cycle() {
  if (!cycles_) return;
  ModelClient& client = *clients_.back();
  const auto release = [&client](Engine& engine, const absl::StatusOr<LeaseId>& id) {
    if (id.ok()) engine.Release(*id, nullptr, client.now());
  };
  client.Do([this, &client, release] {
    client.engine().Acquire(0, other_name_, once_, release, client.now());
  });
  After(kCycle, &RefusalScene::Cycle);
}

void RefusalScene::CheckRequests() {
  cycles_ = false;
  const auto calls = [this](int node) { return stage_.nodes[node]->calls() - calls_before_[node]; };
  const auto seconds = 1 + std::chrono::ceil<std::chrono::seconds>(pause_).count();
  auto most = kMostCalls * std::ssize(clients_) * seconds;
  for (const int healthy : NodeSet::First(stage_.shape.nodes) - refusing_) {
    most = std::min(most, calls(healthy) + kMostRetries * std::ssize(clients_) * seconds);
  }
  for (const int node : refusing_) {
    if (calls(node) <= most) continue;
    stage_.findings.Add(Checker::kLiveness, absl::StrCat("a node that refuses gets ", calls(node),
                                                         " requests, not ", most, " at most"));
  }
  if (random_.Chance(60)) return After(kRecovery, &RefusalScene::CheckRecovery);
  holder_->Release();
  After(kRetry + kTurn * std::ssize(waiters_), &RefusalScene::CheckServed);
}

// A waiter that is replacing its attempt may lack its place for a moment.
void RefusalScene::CheckRecovery() {
  if (stage_.has_blocked) return holder_->Release();  // A blocker keeps everybody out (E6).
  const auto is_busy = [](const auto& client) { return client->awaits_replies(); };
  if (std::ranges::any_of(clients_, is_busy)) {
    return After(milliseconds(1), &RefusalScene::CheckRecovery);
  }
  for (const auto& node : stage_.nodes) {
    stage_.findings.Expect(holder_->IsOn(*node) || stage_.has_evicted_queue, Checker::kRepairs,
                           "a held lock does not reach a healthy node");
    const int places = node->CountLivePlaces();
    stage_.findings.Expect(places <= std::ssize(waiters_), Checker::kTurns,
                           "an attempt has ended, and its client still has its place");
    stage_.findings.Expect(places >= std::ssize(waiters_) || stage_.has_evicted_queue,
                           Checker::kTurns, "a waiter does not queue after a refusal has ended");
  }
  holder_->Release();
  After(kTurn * std::ssize(waiters_), &RefusalScene::CheckServed);
}

// A waiter whose queue or presence key was evicted may wait until its next poll (E2).
void RefusalScene::CheckServed() {
  if (stage_.has_evicted_queue) return After(kRecovery, &RefusalScene::CheckServedNow);
  CheckServedNow();
}

void RefusalScene::CheckServedNow() {
  if (stage_.has_blocked) return;
  stage_.findings.Expect(std::ranges::all_of(waiters_, &SteadyHolder::served), Checker::kTurns,
                         "the lock is free, and a caller goes on waiting");
  for (const auto& node : stage_.nodes) node->ForgetScripts();
  clients_.front()->Do([this] { Retake(2); });
}

// Rule 16: the first call loads only its own script, so the second one overtakes the release.
void RefusalScene::Retake(int times) {
  ModelClient& client = *clients_.front();
  const auto done = [this, &client, times](Engine& engine, const absl::StatusOr<LeaseId>& id) {
    stage_.findings.Expect(!IsHeldByOther(id.status()), Checker::kLiveness,
                           "a call is refused by its client's earlier release");
    if (!id.ok()) return;
    engine.Release(*id, nullptr, client.now());
    if (times > 0) client.Do([this, times] { Retake(times - 1); });
  };
  client.engine().Acquire(0, retaken_name_, once_, done, client.now());
}

}  // namespace holdfast::core
