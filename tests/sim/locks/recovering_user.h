// A caller that does what RunOnce does, for a job with `recoveries` (J26).
#ifndef HOLDFAST_TESTS_SIM_LOCKS_RECOVERING_USER_H_
#define HOLDFAST_TESTS_SIM_LOCKS_RECOVERING_USER_H_

#include "sim/locks/scenes/recovery_scene.h"

namespace holdfast::core {

class RecoveringUser final : public LeaseObserver {
 public:
  // With 0 `recoveries`, the user's runs are unmarked.
  RecoveringUser(RecoveryScene& scene, ModelClient& client, int recoveries);

  // Calls the job again and again, until the trouble is over.
  void CallSoon();
  void CallOnce(JobTime run);
  // Lets the user's fate strike just when the first node has executed its request.
  void OnScript(const Request& request, ReplyView reply);

  bool has_started() const { return start_ != nullptr; }
  // Set once the user has been told that the job has already run.
  const std::optional<std::string>& outcome() const { return outcome_; }

 private:
  // What becomes of a call.
  enum class Fate {
    kFinishes,
    kLoadsScript,  // It finishes, but the nodes lack ended.lua, and are slow to say so.
    kCrashesAtRecord,
    kCrashes,
    kCrashesAtEnd,
    kFreezes,
    kFreezesAtEnd,  // It freezes between its result and its release.
    kIsStopped,
    kHangs,            // The work outlasts its max_hold.
    kLosesLockUnseen,  // The lock is deleted, which only the release shows (J24).
  };
  using Start = RunStarts::Start;

  Engine& engine() { return client_.engine(); }
  RunStarts& starts() { return scene_.starts(); }
  bool awaits_result() const { return recoveries_ > 0 && options_.firing->waits_for_result; }
  nanoseconds UpTo(milliseconds most) { return random_.Between(0ms, most); }
  void After(nanoseconds pause, std::function<void()> action);
  Fate DrawFate();

  void Call(JobTime run);
  void Acquire();
  // Syncs the job record, with `run` in it if that is not null.
  void Sync(const StartedRun* run,
            std::function<void(const JobNodes&, const JobState&)> done = nullptr);
  void NoteSpreadResults(const JobSyncResult& result, const JobState& record);

  void OnRefused(const absl::Status& status);
  void CheckExplanation(const Failure& told);
  void CheckWait(const absl::Status& status);
  // Whether the holder that the call has found at its beginning still works on this very run.
  bool IsHolderWorking() const;

  void BeginWork(LeaseId id);
  void ReportStart();
  void Freeze();
  void EndWork();
  RunEnd DrawEnd();
  void PrepareRelease();
  void OnReleased(const absl::Status& status);

  bool OnValidity(TimePoint valid_until, TimePoint lost_at) override;
  void OnLost() override { is_lost_ = true; }

  void Say(const std::string& what) const;

  RecoveryScene& scene_;
  ModelClient& client_;
  Stage& stage_;
  World& world_;
  Random random_;
  const int recoveries_;
  const std::vector<std::string> names_ = {RecoveryScene::kJob};

  // The rest belongs to the latest call.
  Fate fate_ = Fate::kFinishes;
  bool has_struck_ = false;  // OnScript() has let the fate strike.
  JobTime run_{};
  AcquireOptions options_;
  TimePoint called_;
  const Start* holder_ = nullptr;  // The valid holder when the call began.
  TimePoint holder_valid_until_;   // As it was then.
  std::optional<std::string> outcome_;
  LeaseId id_;
  Start* start_ = nullptr;
  TimePoint lost_at_ = kNever;
  bool is_lost_ = false;
  bool may_repeat_call_ = false;  // Whether CallOnce() has a second try after a lack of votes.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_RECOVERING_USER_H_
