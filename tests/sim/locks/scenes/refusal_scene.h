// Scene::kRefusals: one caller holds a lock, others wait for it, and one cycles through another
// lock. Some nodes refuse commands for a while. Nothing else fails, so afterwards all must be as
// if nothing had happened. At last, the nodes lose their scripts, and a caller retakes a lock.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_SCENES_REFUSAL_SCENE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_SCENES_REFUSAL_SCENE_H_

#include "lock/core/admission/quorum.h"
#include "sim/locks/steady_holder.h"
#include "sim/locks/trouble.h"

namespace holdfast::core {

class RefusalScene {
 public:
  // The first client holds the lock, and each other client has one waiter.
  RefusalScene(Stage& stage, const ModelClients& clients);

 private:
  void After(nanoseconds pause, void (RefusalScene::*step)());
  void AddHolder();
  void AddWaiters();
  void Refuse();
  void Cycle();
  void CheckRequests();
  void CheckRecovery();
  void CheckServed();
  void CheckServedNow();
  void Retake(int times);

  Stage& stage_;
  World& world_;
  const ModelClients& clients_;
  Random random_;
  const int permits_;  // 0: the lock has no permits.
  const milliseconds pause_;
  NodeSet refusing_;
  std::vector<int> calls_before_;  // By node.
  bool cycles_ = false;
  const std::vector<std::string> other_name_ = {"b"};
  const std::vector<std::string> retaken_name_ = {"c"};
  const AcquireOptions once_ = {.ttl = stage_.shape.max_ttl, .auto_extend = false};
  std::optional<SteadyHolder> holder_;
  std::deque<SteadyHolder> waiters_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_SCENES_REFUSAL_SCENE_H_
