// A simulated caller that repeatedly acquires, extends and gives up a lock, in every supported way.
// The caller also writes to the store, even when it should not.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_MODEL_USER_H_
#define HOLDFAST_TESTS_SIM_LOCKS_MODEL_USER_H_

#include "sim/locks/model_client.h"

namespace holdfast::core {

class ModelUser final : public LeaseObserver {
 public:
  explicit ModelUser(ModelClient& client);

 private:
  // The most contended name.
  static constexpr std::string_view kHot = "a";

  // This long after the last fault, all nodes have reported their state and extensions must
  // succeed.
  static constexpr milliseconds kCalm{3'000};

  Engine& engine() { return client_.engine(); }
  nanoseconds UpTo(int most_ms) { return random_.Between(milliseconds(0), milliseconds(most_ms)); }

  // How many nodes can fail without losing the quorum.
  int Spare() const { return stage_.shape.nodes - stage_.shape.quorum; }

  // Whether locks are held for long.
  bool Persists() const {
    const Scene scene = stage_.shape.scene;
    return scene == Scene::kQuorumFailsOver || scene == Scene::kMastersFailOver ||
           scene == Scene::kReconfigured || scene == Scene::kLongHolds;
  }

  // An extended key expires at once if the node's clock is then set forward.
  bool Extends() const { return stage_.shape.scene != Scene::kClockSetLate; }

  void After(nanoseconds pause, void (ModelUser::*act)());
  void Pause(int most_ms);
  milliseconds Ttl();
  std::vector<std::string> Names();
  AcquireOptions Options();

  void Acquire();
  void BeJob();
  void RunJob();
  void CheckFailedJob(const absl::Status& status);
  void RunOnWithoutLock();
  void EndJob();
  void NoteEndOfRun();
  void ReleaseAnExtendingLock();
  void TakeOverAReleasedLock();
  void TakeOverAgain();
  void CancelLater(std::uint64_t ticket);
  void Inspect();

  void Hold(LeaseId id);
  void CheckTokens();
  void OpenStore(std::int64_t token);
  void WriteToStore();
  void Continue();
  void NextStep();
  bool Calm(milliseconds more) const;
  void Extend();
  void StopWhileExtending();
  void CheckKept();
  void Release();
  void SaveNodes();
  void Forget();
  void Believe();
  void CheckNodes();
  void EndBelief();

  // model_user_shares.cc
  void ChooseRole();
  void Resize();
  void TakeRole();
  bool ChangesHands();
  void Downgrade();
  void PassOn();
  void SufferBreak();
  void ReleaseAcrossResets();
  void CheckReleaseResult(const std::string& nonce, TimePoint called, const absl::Status& result);
  std::string Token();

  bool OnValidity(TimePoint valid_until, TimePoint lost_at) override;
  void OnLost() override;

  void Expect(bool good, Checker checker, const char* otherwise) {
    stage_.findings.Expect(good, checker, otherwise);
  }
  void Say(const std::string& what) const;

  ModelClient& client_;
  Stage& stage_;
  World& world_;
  Happenings& happenings_;
  Random random_;
  std::vector<std::string> names_;
  AcquireOptions options_;
  LeaseId id_;
  Role role_;
  TimePoint asked_;
  TimePoint acquired_;
  TimePoint valid_until_;
  TimePoint lost_at_ = kNever;
  bool lost_ = false;
  bool believes_ = false;
  bool broken_ = false;               // Another client releases the lock, so it protects nothing.
  bool extended_ = false;             // An extension was at least attempted.
  std::optional<std::size_t> hold_;   // The hold's index in the history.
  std::optional<std::int64_t> seen_;  // The value read from the store.
  std::int64_t token_ = 0;            // The token shown to the store.
  std::uint64_t tokens_history_ = 0;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_MODEL_USER_H_
