// A simulated caller of the runs about kept locks and takeovers (docs/internals/kept.md). In turn,
// it acquires locks and hands their tokens on, or is a worker that takes such a lock over.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_KEEPING_USER_H_
#define HOLDFAST_TESTS_SIM_LOCKS_KEEPING_USER_H_

#include "sim/locks/model_client.h"

namespace holdfast::core {

class KeepingUser final : public LeaseObserver {
 public:
  explicit KeepingUser(ModelClient& client);

 private:
  Engine& engine() { return client_.engine(); }
  nanoseconds UpTo(int most_ms) { return random_.Between(milliseconds(0), milliseconds(most_ms)); }
  void After(nanoseconds pause, void (KeepingUser::*act)());
  AcquireOptions DrawOptions();
  // Returns the ID of a new call, which is sometimes cancelled.
  std::uint64_t NewCallId();

  void Begin();
  void Acquire();
  void OnAcquired(LeaseId id);
  void CheckSpareNode();
  void CheckNotLeftTaken();
  void TakeOver();
  void OnNotTakenOver(const absl::Status& status);
  void Hold(LeaseId id);

  void NextStep();
  void Extend();
  void Detach();
  void Finish();
  void Release();
  // Delays the requests that are under way, and keeps the client from repeating them.
  void CutOffSoon();

  bool is_lost() const { return was_told_of_loss_ || client_.now() >= lost_at_; }
  std::string takeover_lock_name() const { return "takeover:" + token_; }
  // Returns the nodes that have the lock, and have never lost data.
  std::set<ModelNode*> ReliableNodesWithLock() const;
  // Returns the nonce with which a quorum has the takeover lock, or "".
  std::string TakeoverNonce() const;
  void CheckHeld();
  void EndBelief();

  bool OnValidity(TimePoint valid_until, TimePoint lost_at) override;
  void OnLost() override;

  void Expect(bool good, const char* otherwise) {
    stage_.findings.Expect(good, Checker::kKept, otherwise);
  }
  void Say(const std::string& what) const;

  ModelClient& client_;
  Stage& stage_;
  World& world_;
  Random random_;
  std::vector<std::string> names_;
  AcquireOptions options_;
  std::string token_;
  LeaseId id_;
  std::set<std::string> all_extended_nonces_;
  std::set<std::string> extended_nonces_;  // Those of the latest Acquire call.
  int earlier_spare_reports_ = 0;
  bool is_worker_ = false;
  bool was_cancelled_ = false;
  bool was_told_of_loss_ = false;
  bool believes_ = false;
  TimePoint asked_at_;
  TimePoint valid_until_;
  TimePoint lost_at_ = kNever;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_KEEPING_USER_H_
