// The state of a Lock.
#ifndef HOLDFAST_LOCK_LOCK_STATE_H_
#define HOLDFAST_LOCK_LOCK_STATE_H_

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/detail/initiate.h"
#include "holdfast/lock.h"
#include "holdfast/names.h"
#include "lock/client_state.h"
#include "lock/core/engine/records.h"
#include "lock/core/limits.h"
#include "lock/lease_term.h"

namespace holdfast::detail {

// The engine updates this state on the strand, and a Lock reads it from any thread. The state
// refers to the client without keeping it alive, so all users of the state must do that. The state
// cannot do it itself, because the watch thread may destroy the state, and a client must be
// destroyed before its executor.
class LockState final : public core::LeaseObserver, private net::CallQueue::Call {
 public:
  // `group` is the client's group that has the lock. `done` gets the acquired lock, and may be
  // null.
  LockState(ClientState& client, int group, Names&& names, Completion<absl::StatusOr<Lock>>&& done);

  ClientState& client() const { return client_; }
  // Runs `call(engine, now)` for the engine that has the lock, as ClientState::Run does.
  template <class Call>
  void RunInEngine(Call call) {
    client_.Run(group_, std::move(call));
  }
  const std::string& name() const {
    return all_names_ == nullptr ? names_.list().front() : *all_names_;
  }
  std::span<const std::string> names() const { return names_.list(); }
  std::string_view token() const {
    return shares_ ? token_.data() : std::string_view(token_.data(), core::kNonceDigits);
  }
  int slot() const { return slot_; }
  bool may_repeat() const { return may_repeat_; }
  bool shared() const { return shares_ && slot_ == 0; }
  // Marks the lock as shared, or returns why it cannot be downgraded.
  absl::Status BecomeReader();
  std::span<const std::uint64_t> fences() const { return fences_; }
  std::chrono::nanoseconds valid_for() { return term_.left(); }
  static std::stop_token LossOf(const std::shared_ptr<LockState>& lock);

  // Acquires the lock for the `done` of the constructor. The call does not keep the client alive:
  // when the client shuts down, the call is cancelled.
  static void Acquire(std::shared_ptr<LockState> lock, std::uint64_t call_id,
                      const AcquireOptions& options) noexcept;

  // Returns true only for the first caller, which must then release or detach the lock.
  bool End() { return term_.GiveUp(); }
  bool ended() const { return term_.given_up(); }
  // `done` may be null.
  static void Release(Lock::Parts lock, Completion<absl::Status>&& done) noexcept;
  static void Detach(Lock::Parts lock) noexcept;
  // Gets the result of the release by the destructor. If it is null, nobody judges that release.
  Completion<absl::Status>& on_released() { return on_released_; }

  void NotRun() { not_run_ = true; }  // See Lock::NotRun().
  void SetOutcome(std::string how) { outcome_ = std::make_unique<std::string>(std::move(how)); }

  // Must be called before other threads know this object.
  void SetToken(std::string_view nonce, const core::Share& share);

  // These are for the strand only.
  core::LeaseId id() const { return id_; }
  // Connects `lock` with the lease. From now on the engine reports all changes.
  static void Open(const std::shared_ptr<LockState>& lock, core::Engine& engine, core::LeaseId id);
  bool OnValidity(core::TimePoint valid_until, core::TimePoint lost_at) override;
  void OnLost() override;

 private:
  // The calls that acquire and end a lock, with their arguments. They are stored in the lock, which
  // saves an allocation for each call.
  struct ToAcquire {
    std::shared_ptr<LockState> lock;
    std::uint64_t call_id;
    AcquireOptions options;  // The engine refers to them until it has the lock.
  };
  struct ToRelease {
    Lock::Parts lock;
    Completion<absl::Status> done;
  };
  struct ToDetach {
    Lock::Parts lock;
  };

  void Run() override;
  void Run(ToAcquire& call);
  void Run(ToRelease& call);
  void Run(ToDetach& call);
  void Drop() noexcept override;
  void OnAcquired(std::shared_ptr<LockState>&& self, core::Engine& engine,
                  const absl::StatusOr<core::LeaseId>& id);

  ClientState& client_;
  const int group_;
  core::LeaseId id_;
  const Names names_;
  const std::unique_ptr<const std::string> all_names_;  // For messages; null for one name.
  // The nonce and its suffix. An exclusive lock hides the suffix until it is downgraded.
  std::array<char, core::kNonceDigits + sizeof("-1000")> token_ = {};
  std::atomic<bool> shares_ = false;
  std::atomic<bool> confirmed_ = false;  // False for an attached lock before its first extension.
  bool of_job_ = false;
  int slot_ = 0;
  bool may_repeat_ = false;
  absl::InlinedVector<std::uint64_t, 1> fences_;
  std::atomic<bool> not_run_ = false;
  std::unique_ptr<std::string> outcome_;  // Null for most locks. See Lock::SetOutcome().
  LeaseTerm term_;
  Completion<absl::StatusOr<Lock>> done_;  // Null after the lock was acquired.
  Completion<absl::Status> on_released_;
  std::variant<std::monostate, ToAcquire, ToRelease, ToDetach> call_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_LOCK_STATE_H_
