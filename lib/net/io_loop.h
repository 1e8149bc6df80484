// The event loop of a blocking client, and the choice of the thread that runs it.
#ifndef HOLDFAST_NET_IO_LOOP_H_
#define HOLDFAST_NET_IO_LOOP_H_

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/busy_poll.h"
#include "net/clock.h"
#include "net/sleepers.h"

namespace holdfast::detail {

// A caller that waits for an answer runs the loop itself if no other thread does, so that no thread
// has to wake up another. The client's own thread runs the loop while there are no calls. It also
// takes over for the remaining callers when the caller that ran the loop has its answer. Only one
// thread at a time runs the loop.
//
// While calls follow one another, the client's thread leaves the loop to them, and takes over after
// a moment without calls. Until then, work that no caller waits for needs a RequestTurn().
//
// Callers that are woken together usually make their next calls together. So new calls are held
// back until these callers run again, and then share their writes and scripts. That applies only to
// nearby servers: over a network, the client, the network and the server would take turns.
//
// A caller that drives and is alone has nobody to share with, so one handler starts its calls and
// sends their requests. If it has long been alone, that handler also waits for the reply (see
// PollSet::StartAndAwait()). A second caller that comes meanwhile may have to wait for that reply.
//
// A *visitor* is a caller that must not keep the loop, because it has other work: a signal to
// handle, or an event loop of its own. It submits its calls, and then waits or drives for a limited
// time. The client's thread does what the visitor leaves.
//
// The thread that runs the loop is the *driver*. "The thread" is the client's own thread.
//
//   driver_                made by     when
//   (new)    -> kThread    the owner   in the constructor, because the thread is starting
//   kThread  -> kNobody    the thread  it need not stay, and has woken the only caller or was asked
//                                      by TryTurn(); or it came for a RequestTurn(), and no handler
//                                      is ready; or no work is left
//   kNobody  -> kCaller    a caller    it makes a call or a visit
//   kCaller  -> kNobody    the caller  it has its answer, or its visit is over
//   kNobody  -> kThread    the thread  IsThreadNeeded(), or no call has driven for a pause
//
// After End() there are no callers, so the thread runs the remaining handlers in state kNobody.
//
// While the thread does not drive, it looks once in each pause whether calls go on. If one call
// drives for a whole pause, the thread sets `thread_sleeps_`, and sleeps until that caller clears
// it.
//
// A call that finds a driver goes through these states. One that drives needs only the first two.
//
//   state      made by     recorded in
//   queued     its caller  `queued_releases_` or `queued_others_`; counts in `waiting_callers_`
//   started    the driver  nothing here; the operation has the call
//   answered   the driver  `answered_calls_`
//   woken      the driver  moves from `waiting_callers_` to `waking_callers_`
//   resumed    its caller  leaves `waking_callers_`
//
// A visitor whose time is over before the answer leaves `waiting_callers_` by itself.
//
// The driver sets `holds_back_` when enough callers are waking. The last of them to resume clears
// it, or the driver does at `held_until_`.
//
// Several flags can be set at once, so they are no enum. Only handlers assert invariants, because
// the other functions are noexcept. Like any exception of a handler, a broken invariant ends the
// process.
class IoLoop {
 public:
  using Clock = std::chrono::steady_clock;

  // The state of one call, which its caller owns. A visitor may use it for many visits.
  class Call {
   private:
    friend class IoLoop;
    // The loop's mutex guards the flags, except that a caller that drives reads `answered_`.
    std::atomic<bool> answered_ = false;
    bool waits_ = false;  // Another thread drives, and has to wake up the caller.
    bool polls_ = false;  // The caller polls its place before it sleeps.
    // With a condition variable, the woken thread would have to wait for the mutex.
    net::Sleepers::Place place_;
  };

  // Starts an operation, in a handler of the loop.
  using Start = absl::AnyInvocable<void()>;
  // Releases start before other calls, so that the engine can join the calls of each kind.
  enum class Kind { kRelease, kOther };

  // With `busy_poll`, threads poll briefly before they sleep, if that pays.
  explicit IoLoop(bool busy_poll);

  asio::io_context& io() { return io_; }

  // Whether this process was forked after the loop was created. Then the loop must not run.
  // A fork is no mistake of the caller, so the functions return early instead of asserting.
  bool forked() const { return net::ForkGeneration() != fork_generation_; }

  // Runs `start`, and returns when the call is answered, or in a child process that a handler has
  // forked. This is noexcept, because the exception of a handler does not concern the caller that
  // happens to run it.
  void AwaitAnswer(Call& call, Kind kind, Start start) noexcept;

  // Whether new calls are held back at present. This is only a hint.
  bool holds_back() const { return holds_back_.load(std::memory_order_relaxed); }

  // Runs `start` with the next calls, without waiting. It must not be called in a forked child.
  // That is not asserted, because destructors call it.
  void Submit(Kind kind, Start start) noexcept;

  // Must be called once for each call, in a handler of the loop. Afterwards `call` may be
  // destroyed.
  void Answer(Call& call);

  // Drives the loop, or waits while another thread does, until EndVisit(call) or `deadline`.
  // `kind` is that of the call whose answer is expected. Returns false at the deadline, and after
  // End().
  bool Visit(Call& call, Kind kind, Clock::time_point deadline) noexcept;

  // Ends the visit that uses `call`, or else its next one. It counts as the answer to `call`.
  void EndVisit(Call& call);

  // A visit that never waits: runs the handlers that are ready. Returns false after End(), and if
  // another thread drives. Unless `on_driver_left` is null or the client's thread must stay, that
  // thread is then asked to leave the loop. Whoever drives calls `on_driver_left` as it leaves,
  // with the mutex. The turn ends early if `has_answers()` is true after a handler. That saves
  // asking the kernel for further handlers, which the next driver then runs.
  bool TryTurn(
      absl::AnyInvocable<void()> on_driver_left,
      absl::FunctionRef<bool()> has_answers = [] { return false; }) noexcept;

  // Makes the thread run the posted handlers, unless another thread runs the loop.
  void RequestTurn() noexcept;

  // Keeps the thread in the loop, for handlers that may be posted at any time. That lasts until
  // EndStay() has been called as often.
  void Stay() noexcept;
  void EndStay() noexcept;

  // The function of the client's thread. Returns when End() was called and no work is left, or
  // after io().stop().
  void Run() noexcept;

  // Waits for the visitors to leave. No other call may be under way or follow, which Answer()
  // asserts.
  void End() noexcept;

 private:
  enum class Driver { kNobody, kCaller, kThread };

  // These run on a caller's thread. The first three release the mutex meanwhile.
  void DriveOrWait(Call& call, Kind kind, Clock::time_point deadline, MutexLock& lock)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DriveAsCaller(Call& call, Clock::time_point deadline, MutexLock& lock)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool AwaitWakeUp(Call& call, net::BusyPoll& history, Clock::time_point deadline)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StartDriving() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StopDriving() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AskDriverToLeave(absl::AnyInvocable<void()> on_driver_left)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnVisitorLeft() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // These are for the driver, without the mutex. RunOne() waits for a handler, and runs it. It
  // returns 0 if no work is left, or at the deadline.
  std::size_t RunOne(Clock::time_point deadline);
  void RunReadyHandlers(absl::FunctionRef<bool()> has_answers);

  void Enqueue(Kind kind, Start start) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void PostQueued() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StopHoldingBack() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RecordAnswer(Call& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void LeaveLoop() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool MustThreadStay() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return waiting_callers_ > 0 || stays_ > 0;
  }
  bool IsThreadNeeded() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // These are handlers of the loop.
  void StartQueued();
  void WakeAnswered();

  // These run on the client's thread, and release the mutex meanwhile.
  bool AwaitTurnToDrive() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool AwaitPause() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DriveAsThread(bool waits) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  asio::io_context io_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
  const int fork_generation_ = net::ForkGeneration();

  // It is not held while handlers run.
  CheckedMutex mutex_;
  Condition wake_thread_;
  Driver driver_ ABSL_GUARDED_BY(mutex_) = Driver::kThread;
  int waiting_callers_ ABSL_GUARDED_BY(mutex_) = 0;  // They wait while another thread drives.
  // Counts the calls that drove, to show whether calls go on.
  std::uint64_t calls_driven_ ABSL_GUARDED_BY(mutex_) = 0;
  // Handlers may be ready. Any thread sets this, and the client's thread clears it.
  bool is_turn_requested_ ABSL_GUARDED_BY(mutex_) = false;
  // The calls of Stay() that no EndStay() has ended.
  std::int64_t stays_ ABSL_GUARDED_BY(mutex_) = 0;
  bool thread_sleeps_ ABSL_GUARDED_BY(mutex_) = false;  // The thread sleeps until a long call ends.
  bool ending_ ABSL_GUARDED_BY(mutex_) = false;         // End() was called, by any thread.
  int visitors_ ABSL_GUARDED_BY(mutex_) = 0;            // The visits that are under way.
  // End() waits for the last visitor, or is over.
  bool refuses_visitors_ ABSL_GUARDED_BY(mutex_) = false;
  Condition no_visitors_;
  // From TryTurn(), until the driver leaves.
  std::vector<absl::AnyInvocable<void()>> on_driver_left_ ABSL_GUARDED_BY(mutex_);
  // A caller is about to drive. Only the driver uses this, so it reads it without the mutex.
  bool thread_may_leave_ = false;
  std::vector<Start> queued_releases_ ABSL_GUARDED_BY(mutex_);
  std::vector<Start> queued_others_ ABSL_GUARDED_BY(mutex_);
  // StartQueued() is posted, and will clear this.
  bool start_posted_ ABSL_GUARDED_BY(mutex_) = false;
  // WakeAnswered() is posted while there are any.
  std::vector<Call*> answered_calls_ ABSL_GUARDED_BY(mutex_);
  int waking_callers_ ABSL_GUARDED_BY(mutex_) = 0;  // They were woken, and do not run yet.
  std::atomic<bool> holds_back_ = false;            // holds_back() reads it without the mutex.
  // Separate, because acquiring a contended lock takes long, and releasing it does not.
  net::BusyPoll release_waits_ ABSL_GUARDED_BY(mutex_);
  net::BusyPoll other_waits_ ABSL_GUARDED_BY(mutex_);
  net::Sleepers sleepers_ ABSL_GUARDED_BY(mutex_);
  // How many more calls must come one at a time until a caller counts as alone. It changes under
  // the mutex, and a direct wait reads it without.
  std::atomic<int> calls_until_alone_ = 0;

  // Only the driver uses the remaining members. A change of the driver goes through the mutex.
  Clock::time_point held_until_;
  std::vector<Start> starting_;   // Empty outside StartQueued(); a member to keep its memory.
  net::Sleepers::Round to_wake_;  // Likewise for WakeAnswered().
  // The call of a caller that drives, if it has the time for a direct wait.
  const Call* patient_call_ = nullptr;
  // From the answer to a polling caller until the next calls start.
  net::BusyPoll caller_waits_;
  core::TimePoint woken_at_ = core::kNever;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_NET_IO_LOOP_H_
