// Scenes in which one call keeps a lock, and meets one obstacle (docs/internals/kept.md, K5, K7, K8
// and T1, and rule 6). Nothing else goes wrong, so the result is known exactly.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_SCENES_KEEPING_SCENE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_SCENES_KEEPING_SCENE_H_

#include "sim/locks/model_client.h"

namespace holdfast::core {

// Returns how many nodes have the lock for at least `time`. A node that has lost data counts too.
int CountKeeping(Stage& stage, const std::string& name, std::string_view nonce, nanoseconds time);

class KeepingScene {
 public:
  explicit KeepingScene(ModelClient& client);

 private:
  void SetObstacle();
  void Acquire();
  // Lets the request that keeps the lock arrive, but no answer and no release.
  void CutAllConnections();
  void OnAcquired(LeaseId id);
  // Lets the keys outlast what any later extension asks for, and then cuts the nodes off.
  void HoldOnCutOffMasters(LeaseId id);
  void ExtendUntilLost(LeaseId id);
  void OnFailed(const absl::Status& status);
  void TakeOver();
  void Expect(bool good, const char* otherwise) {
    stage_.findings.Expect(good, Checker::kKept, otherwise);
  }

  ModelClient& client_;
  Stage& stage_;
  World& world_;
  Random random_;
  const Obstacle obstacle_;
  const int odd_node_;  // The node that has the obstacle, if only one has.
  const std::vector<std::string> names_ = {"a"};
  AcquireOptions options_;
  std::string token_;
  TimePoint asked_at_;
  TimePoint cut_off_at_;
  bool has_cut_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_SCENES_KEEPING_SCENE_H_
