// Scenes in which replicas go away, but none replaces the master. The watch must not stop locks
// needlessly, or for longer than it has to, and must open few connections.
#ifndef HOLDFAST_TESTS_SIM_REPLICAS_OUTAGES_H_
#define HOLDFAST_TESTS_SIM_REPLICAS_OUTAGES_H_

#include "sim/replicas/stage.h"

namespace holdfast::core::replica_sim {

// Each public function but the constructor is a scene.
class Outages {
 public:
  explicit Outages(Stage& stage);

  // In these scenes, no call may fail.
  void None();
  // Some replicas restart together, while many clients are connected.
  void Restart();
  // All replicas are silent for just less than the master may fail to hear them.
  void ShortStall();
  // Up to half of the replicas are silent for longer than the master lists them.
  void DistantMinority();
  // A lone master gets replicas for a while, which then stop or become masters that nobody uses.
  void PassingReplica();
  // New connections get no answer while a replica restarts.
  void FailedLooks();
  // All replicas fall silent, but the clients have turned the watch off (F17).
  void WithoutWatch();
  // A replica restarts, and the master has enough others for its min-replicas-to-write.
  void EnoughMinReplicas();

  // In these scenes, locks stop, and must resume.
  void LongStall();
  // An operator runs `holdfast reconfigure`.
  void RemovedReplicas();
  void RestartOfMaster();

  // An hour after a replica's restart, nobody looks any more.
  void HourOfLooks();

 private:
  Service& service() { return *stage_.service; }

  void AddUsers();
  void BeginCalm();
  void EndCalm();
  void RestartReplicas(int count, nanoseconds downtime);
  void SetSideOfReplicas(int count, Side side);
  void StopLocks();

  Stage& stage_;
  Site& site_;
  Settings& settings_;
  TimePoint calm_since_;
};

}  // namespace holdfast::core::replica_sim

#endif  // HOLDFAST_TESTS_SIM_REPLICAS_OUTAGES_H_
