// Takeovers: lets one worker at a time use a lock by its release token (docs/internals/kept.md,
// rules T1 to T5). All workers have the same token, so the lock itself cannot tell them apart. Each
// therefore first acquires the takeover lock: an ordinary lock whose name is derived from the
// token. The lock that the worker wants is called the attached lock.
// Owns: the TakeOver calls and the releases of attached locks that are under way.
// Calls: Acquirer, Releases, Extensions, Leases.
// Invariants:
//   - The callbacks that it gives to other parts only store a result. Advance() acts on it, so no
//     part is entered twice.
//   - A call that fails or is cancelled never releases the attached lock.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_TAKEOVERS_H_
#define HOLDFAST_LOCK_CORE_ENGINE_TAKEOVERS_H_

#include <cstdint>
#include <deque>
#include <list>
#include <span>
#include <string>

#include "lock/core/engine/acquirer.h"

namespace holdfast::core {

// The arguments of Engine::TakeOver().
struct TakeoverRequest {
  std::span<const std::string> names;  // Owned by the caller.
  std::string token;
  std::string takeover_lock_name;  // All workers must derive the same name from the token.
  AcquireOptions options;          // The caller owns the text of `owner`.
};

// Carries out the TakeOver calls of one engine, and the later calls for the locks that they return.
class Takeovers {
 public:
  // `engine` is only passed on to each AcquireDone.
  Takeovers(Engine& engine, Context& context, Leases& leases, Extensions& extensions,
            Releases& releases, Acquirer& acquirer)
      : engine_(engine),
        context_(context),
        leases_(leases),
        extensions_(extensions),
        releases_(releases),
        acquirer_(acquirer) {}

  // Whether `id` is a lock that TakeOver() has returned.
  bool Has(LeaseId id) const {
    const Lease* const lease = leases_.FindById(id);
    return lease != nullptr && lease->takeover.partner;
  }

  // These implement the functions of the same names in engine.h. Has(id) must be true.
  void TakeOver(std::uint64_t call_id, TakeoverRequest request, AcquireDone done, TimePoint now);
  void Extend(LeaseId id, milliseconds ttl, StatusDone done, TimePoint now);
  void Release(LeaseId id, StatusDone done, TimePoint now);
  void Forget(LeaseId id, TimePoint now);
  // Makes the call fail at its next step. Acquirer cancels its wait for the takeover lock.
  void Cancel(std::uint64_t call_id);
  void CancelAll();
  // Starts the attempts that are due.
  void OnRetryTimer(TimePoint now);
  // Fails all calls with `status`, after an exception has left the engine unusable.
  void Abandon(const absl::Status& status);

  // Whether a call has a result to act on.
  bool has_pending() const { return !with_result_.empty(); }
  // Takes the next step of the first such call.
  void Advance(TimePoint now);

 private:
  struct Call {
    enum class Stage : std::uint8_t {
      kAcquiring,  // The call waits for the takeover lock.
      kProving,    // The call extends the attached lock, which proves the token.
      kPausing,    // Too few nodes have answered the proof. The call tries again at `retry_at`.
      kReleasing,  // The call releases the attached lock. The takeover lock follows.
    };

    Stage stage = Stage::kAcquiring;
    absl::Status result = {};  // Of the stage, once it has ended.
    LeaseId takeover_lock = {};
    LeaseId attached = {};

    // For TakeOver().
    std::uint64_t call_id = 0;
    bool is_cancelled = false;
    TimePoint deadline = {};      // The end of the caller's wait.
    TimePoint retry_at = kNever;  // kNever unless the call waits for the timer.
    TakeoverRequest request = {};
    AcquireOptions takeover_lock_options = {};
    AcquireDone on_taken_over = nullptr;

    StatusDone on_released = nullptr;  // For Release(). May be null.
  };
  using CallHandle = std::list<Call>::iterator;

  // Returns a callback that stores the result of the call's stage.
  StatusDone ResultCallback(CallHandle call);
  void AcquireTakeoverLock(CallHandle call, TimePoint now);
  void OnTakeoverLockResult(CallHandle call, TimePoint now);
  void StartProof(CallHandle call, TimePoint now);
  void OnProofResult(CallHandle call, TimePoint now);
  // Plans another attempt after a failed proof, if that may help. Returns whether it did.
  bool ScheduleRetry(CallHandle call, const absl::Status& failure, TimePoint now);
  void SetRetryTimer();
  void EndPause(CallHandle call);
  void OnPauseEnded(CallHandle call, TimePoint now);
  void Cancel(CallHandle call);
  void OnReleaseResult(CallHandle call, TimePoint now);
  // Removes a call of TakeOver(), and passes `result` to its callback.
  void Finish(CallHandle call, absl::StatusOr<LeaseId> result);
  // Separates an attached lock from its takeover lock, and returns the latter.
  LeaseId Unpair(Lease& attached);

  Engine& engine_;
  Context& context_;
  Leases& leases_;
  Extensions& extensions_;
  Releases& releases_;
  Acquirer& acquirer_;
  std::list<Call> calls_;
  std::deque<CallHandle> with_result_;  // The calls whose stage has ended.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_TAKEOVERS_H_
