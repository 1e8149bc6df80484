// Callers of a job with `recoveries`, which are interrupted at each step (J26). The scene has what
// they share: the job's runs, an operator who pauses it, and a last caller when all is calm.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_SCENES_RECOVERY_SCENE_H_
#define HOLDFAST_TESTS_SIM_LOCKS_SCENES_RECOVERY_SCENE_H_

#include "jobs/core/job_sync.h"
#include "sim/jobs/run_starts.h"
#include "sim/locks/model_client.h"

namespace holdfast::core {

class RecoveringUser;

class RecoveryScene {
 public:
  static constexpr char kJob[] = "job";
  static constexpr char kLockKey[] = "lock:job";
  static constexpr milliseconds kTtl{400};

  // `add_client` adds a client without a user.
  RecoveryScene(Stage& stage, std::function<ModelClient&()> add_client);
  ~RecoveryScene();

  // Gives the client a user that calls the job again and again.
  void AddUser(ModelClient& client);
  void Replace(ModelClient& client);
  // A new client asks for the last run once more. The trouble must be over.
  void Redeliver();
  void CheckEnd();

  static SendJobQuery SenderOf(ModelClient& client);
  // Returns the run that is due, or sometimes the one before.
  JobTime AnyRun();
  Firing FiringOf(JobTime run);
  bool InterruptsNextCall() { return !world_.healed() && random_.Chance(interrupted_percent_); }
  // Whether the only faults are those of the callers themselves.
  bool is_healthy() const { return stage_.shape.is_faultless && !stage_.shape.is_partitioned; }
  // Whether nothing but a result or the limit can end the recovery of this run.
  bool IsUndisturbed(JobTime run) const;

  // `called` is when the call began that has led to this start.
  RunStarts::Start& AddStart(RunStarts::Start start, TimePoint called);
  RunStarts& starts() { return starts_; }

 private:
  JobTime Clock() const;
  void OnScript(int node, const Request& request, ReplyView reply);
  // The client reaches only a quorum of the nodes.
  void Partition(ModelClient& client, nanoseconds length);
  void ChangeLater(JobChange change);
  void OnPaused();

  Stage& stage_;
  World& world_;
  const std::function<ModelClient&()> add_client_;
  Random random_;
  RunStarts starts_;
  const TimePoint trouble_ends_;
  const JobTime first_run_;
  const JobTime last_run_;  // There is one run for each second.
  const milliseconds window_;
  const int interrupted_percent_;
  const int unmarked_percent_;  // The share of users without the option.
  std::vector<std::unique_ptr<RecoveringUser>> users_;

  ModelClient* operator_ = nullptr;
  bool has_asked_for_pause_ = false;
  TimePoint paused_at_ = kNever;
  JobTime blocked_before_{};  // The pause, or its resume, blocks the runs before this time.

  RecoveringUser* last_caller_ = nullptr;
  bool is_start_owed_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_SCENES_RECOVERY_SCENE_H_
