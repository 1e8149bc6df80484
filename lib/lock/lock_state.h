// The state behind a Lock, from the call that acquires it until its release.
//
// The engine (core::Engine) implements the lock protocol on the client's strand. It calls a held
// lock a lease. The nonce is the random value by which the lock's keys on the nodes are recognized.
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

inline constexpr char kLossWaitCancelled[] = "the wait for the loss of the lock was cancelled";

// The engine updates this state on the strand, and a Lock reads it from any thread.
//
// The state refers to the client without owning it, so whoever uses the state must keep the client
// alive. The state cannot own the client, because the thread that reports lost locks
// (net::LossWatch) may destroy the state at any time, and a client must be destroyed before its
// executor.
class LockState final : public core::LeaseObserver, private net::CallQueue::Call {
 public:
  // `group` is the index of the client's LockGroup that manages the lock. `done` receives the
  // result of Acquire().
  LockState(ClientState& client, int group, Names&& names, Completion<absl::StatusOr<Lock>>&& done);

  ClientState& client() const { return client_; }
  // Runs `call(engine, now)` for the engine that has the lock, as ClientState::Run does.
  template <class Call>
  void RunInEngine(Call call) {
    client_.Run(group_, std::move(call));
  }
  const std::string& name() const {
    return joined_names_ == nullptr ? names_.list().front() : *joined_names_;
  }
  std::span<const std::string> names() const { return names_.list(); }
  std::string_view token() const {
    return is_reader_or_permit_ ? token_.data()
                                : std::string_view(token_.data(), core::kNonceDigits);
  }
  int slot() const { return slot_; }
  bool is_taken_over() const { return is_taken_over_; }
  bool may_repeat() const { return may_repeat_; }
  static const core::RunStart& RunStartOf(const Lock& lock) {
    return lock.parts_.state->run_start_;
  }
  bool shared() const { return is_reader_or_permit_ && slot_ == 0; }
  // Records that this exclusive lock becomes a read lock, or returns why it cannot be downgraded.
  absl::Status BecomeReader();
  std::span<const std::uint64_t> fences() const { return fences_; }
  std::chrono::nanoseconds valid_for() { return term_.remaining_validity(); }
  // Returns a token that is stopped when the lock is lost, released or detached.
  static std::stop_token LossTokenOf(const std::shared_ptr<LockState>& lock);

  // Starts to acquire the lock. The result goes to the `done` that the constructor was given. The
  // call does not keep the client alive: it is cancelled when the client shuts down.
  static void Acquire(std::shared_ptr<LockState> lock, std::uint64_t call_id,
                      const AcquireOptions& options);
  // As Acquire(), but takes over the lock whose token has been set.
  static void TakeOver(std::shared_ptr<LockState> lock, std::uint64_t call_id,
                       const AcquireOptions& options);

  // Records that the holder gives up the lock. Returns true only for the first caller, which must
  // then call Release() or Detach().
  bool GiveUp() { return term_.GiveUp(); }
  bool ended() const { return term_.is_given_up(); }
  // Queues the release on the strand. `done` may be null.
  static void Release(Lock::Parts lock, LockEnd end, Completion<absl::Status>&& done) noexcept;
  static void Detach(Lock::Parts lock) noexcept;
  // Ends the automatic extension of `lock` at the latest `max_hold` after its grant.
  static void LimitHold(const Lock& lock, std::chrono::milliseconds max_hold);
  // The callback for the result of the release that ~Lock() starts. It is null unless somebody
  // waits for that release.
  Completion<absl::Status>& on_released() { return on_released_; }

  void NotRun() { is_unused_ = true; }  // See Lock::NotRun().
  // Records how the job under this lock ended. The release stores that on the nodes.
  static void SetRunEnd(Lock& lock, core::RunEnd end);

  // Must be called before other threads know this object.
  void SetToken(std::string_view nonce, const core::Share& share);

  // The functions from here on may be called only on the strand.
  core::LeaseId id() const { return id_; }
  bool OnValidity(core::TimePoint valid_until, core::TimePoint lost_at) override;
  void OnLost() override;

 private:
  // The arguments of the calls that are queued for the strand. The LockState itself is the element
  // of that queue, and keeps the arguments in `queued_call_`. That saves an allocation per call.
  struct AcquireCall {
    std::shared_ptr<LockState> lock;
    std::uint64_t call_id;
    AcquireOptions options;  // The engine refers to these until the acquisition has ended.
  };
  struct ReleaseCall {
    Lock::Parts lock;
    LockEnd end;
    Completion<absl::Status> done;
  };
  struct DetachCall {
    Lock::Parts lock;
  };

  void Run() override;
  void Run(AcquireCall& call);
  void Run(ReleaseCall& call);
  void Run(DetachCall& call);
  void Drop() noexcept override;
  // Ends the lock in the engine, as Lock::Release() or Lock::Finish() does.
  void EndInEngine(core::Engine& engine, LockEnd end, Completion<absl::Status> done,
                   core::TimePoint now);
  void OnAcquired(std::shared_ptr<LockState>&& self, core::Engine& engine,
                  const absl::StatusOr<core::LeaseId>& id);

  ClientState& client_;
  const int group_;
  core::LeaseId id_;
  const Names names_;
  // All names in one string, for messages. Null if the lock has only one name.
  const std::unique_ptr<const std::string> joined_names_;
  // The release token: the nonce, followed by "-<slot>" and a null byte. For an exclusive lock,
  // token() leaves out the suffix until the lock is downgraded.
  std::array<char, core::kNonceDigits + sizeof("-1000")> token_ = {};
  // Whether this is a read lock or a semaphore's permit.
  std::atomic<bool> is_reader_or_permit_ = false;
  bool is_job_lock_ = false;
  bool is_taken_over_ = false;
  std::unique_ptr<const std::string> owner_;  // The text of AcquireOptions::owner, or null.
  int slot_ = 0;
  bool may_repeat_ = false;
  core::RunStart run_start_;  // Only for the lock of a job.
  absl::InlinedVector<std::uint64_t, 1> fences_;
  std::atomic<bool> is_unused_ = false;
  std::unique_ptr<core::RunEnd> run_end_;  // Null unless SetRunEnd() was called.
  LeaseTerm term_;
  Completion<absl::StatusOr<Lock>> on_acquired_;  // Null once the acquisition has ended.
  Completion<absl::Status> on_released_;
  std::variant<std::monostate, AcquireCall, ReleaseCall, DetachCall> queued_call_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_LOCK_STATE_H_
