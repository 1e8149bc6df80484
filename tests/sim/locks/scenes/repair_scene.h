// Scene::kRepairs: holders keep their locks while standbys wait and the plot (scene.h) unfolds. The
// network is quick and nothing else fails, so more is promised than elsewhere.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_SCENES_REPAIR_SCENE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_SCENES_REPAIR_SCENE_H_

#include "sim/locks/steady_holder.h"
#include "sim/locks/trouble.h"

namespace holdfast::core {

class RepairScene {
 public:
  // Each holder and each standby has a client. The last client is left for breaks and for the
  // holders' predecessor.
  RepairScene(Stage& stage, const ModelClients& clients);

 private:
  using Step = std::function<void()>;

  nanoseconds UpTo(nanoseconds most) { return random_.Between(nanoseconds(0), most); }
  ModelNode& NodeAt(int index) { return *stage_.nodes[index]; }
  std::vector<int> ShuffledNodes();
  void Say(const std::string& what) const;
  // Both end the scene instead if the trouble is over by then.
  void After(nanoseconds pause, Step step);
  void When(std::function<bool()> condition, Step step);

  void AddHolders();
  void AddStandbys();
  void Begin();
  void HandOver();
  void AwaitHolders();
  void WithholdNodes();
  void Unfold();
  void End();
  void ExpectNoGhost();

  bool Votes(int node);
  void AwaitRepairs(Step step);
  void Roll();
  void Restart(std::vector<int> nodes);

  void Break();
  void BreakByToken(const std::vector<int>& nodes, nanoseconds step);
  void RepeatRelease();
  void Delete(std::vector<int> nodes, nanoseconds step);
  void AfterBreak();

  void Overtake(int node);

  Stage& stage_;
  World& world_;
  const Shape& shape_;
  const ModelClients& clients_;
  Random random_;
  milliseconds ttl_;
  const bool foreign_;         // Another program has the lock at first.
  std::vector<int> withheld_;  // Nodes that the holders lack at first.
  std::optional<SteadyHolder> predecessor_;
  std::deque<SteadyHolder> holders_;
  std::deque<SteadyHolder> standbys_;
  bool ended_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_SCENES_REPAIR_SCENE_H_
