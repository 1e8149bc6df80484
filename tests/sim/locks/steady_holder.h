// A caller in the scenes of repairs. It acquires one lock, and extends it automatically until it is
// told to release it.
#ifndef HOLDFAST_TESTS_SIM_LOCKS_STEADY_HOLDER_H_
#define HOLDFAST_TESTS_SIM_LOCKS_STEADY_HOLDER_H_

#include "sim/locks/model_client.h"

namespace holdfast::core {

class SteadyHolder final : public LeaseObserver {
 public:
  // A standby releases the lock soon after it gets it.
  SteadyHolder(ModelClient& client, std::vector<std::string> names, AcquireOptions options,
               bool standby);

  void Acquire();
  // Releases the lock if the caller has it, even if it is lost.
  void Release();
  // Somebody begins to break the lock. From now on it may be lost, and others may get it.
  void ExpectBreak();

  bool holds() const { return open_ && !lost_; }
  bool served() const { return !nonce_.empty(); }
  const std::string& nonce() const { return nonce_; }
  std::string token() const;
  const std::vector<std::string>& names() const { return names_; }

  // Whether `node` has all keys of the lock.
  bool IsOn(ModelNode& node) const;

 private:
  void Hold(LeaseId id);
  bool OnValidity(TimePoint valid_until, TimePoint lost_at) override;
  void OnLost() override;
  void Say(const std::string& what) const;

  ModelClient& client_;
  Stage& stage_;
  const std::vector<std::string> names_;
  const AcquireOptions options_;
  const bool standby_;
  LeaseId id_;
  Role role_;
  std::string nonce_;
  bool open_ = false;
  bool lost_ = false;
  bool broken_ = false;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_LOCKS_STEADY_HOLDER_H_
