// A held lock.
#ifndef HOLDFAST_LOCK_H_
#define HOLDFAST_LOCK_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/initiate.h"
#include "holdfast/detail/stoppable.h"

namespace holdfast {

class BlockingLock;

namespace detail {
class ClientHandle;
class LockState;
enum class LockEnd : std::uint8_t { kRelease, kFinish };  // The functions of Lock with these names.
}  // namespace detail

// A lock that you hold, on one or several names, as `Client::Acquire` returns it. The destructor
// releases the lock.
//
// The lock expires if its extensions fail, and you may notice the expiry only late. So if two
// holders must never work at once, check `valid_for()` just before each step, stop when the stop
// token `lost()` fires, and pass the fencing token `fence()` to the resource that you change.
//
// A lock is not recursive: if you acquire the same name again, you are refused like any other
// client.
//
// Threads: all members except assignment and the destructor may be called concurrently, from any
//   threads. Moving from a Lock counts as assignment.
// Lifetime: a Lock may outlive its Client, and its operations may outlive the Lock. The connections
//   stay open until all Clients and Locks are destroyed, or until `Client::Close`. The views and
//   references that members return stay valid as long as the Lock exists, even if it is moved. A
//   moved-from Lock may only be destroyed or assigned to.
// Destruction: the destructor releases the lock in the background, except that a lock that you have
//   acquired yourself with `AcquireOptions::keep_for` stays taken for the rest of that time. It
//   never blocks or throws. If you need the result, call Release or Finish first.
// Cancellation: Extend, Downgrade, Release and Finish cannot be cancelled.
// Exceptions: only std::bad_alloc.
class Lock {
 public:
  // Moves the lock out of another Lock object, which may then only be destroyed or assigned to.
  Lock(Lock&&) noexcept = default;

  // Gives up the lock that this object holds, in the same way as the destructor, and then moves the
  // lock of `other` into this object.
  Lock& operator=(Lock&& other) noexcept;

  // Releases the lock in the background, without blocking. A lock that you acquired with
  // `AcquireOptions::keep_for` instead stays taken for the rest of that time. If you need to know
  // whether the release succeeded, call Release or Finish first.
  ~Lock() {
    if (parts_.state != nullptr) ReleaseInBackground(parts_);
  }

  // Returns the lock's name, without the key prefix. For a lock on several names, it returns all of
  // them, separated by ", ".
  const std::string& name() const;

  // Returns all names of the lock, sorted and without duplicates.
  std::span<const std::string> names() const;

  // Returns the fencing token, a number that is larger than those of all earlier holders of this
  // name. The order does not depend on clocks, unless a quorum of the servers has lost its data
  // or the key `holdfast:guard`. Even then, the tokens keep increasing if the clock of one client
  // or one server is hours off. However, a clock that is ahead can move them into the future, and
  // they can fall if the data is lost again before that time. They also depend on the clocks if a
  // loss goes unnoticed, or if you skip the quarantine.
  //
  // Send the token with each write, and have the resource refuse a token that is smaller than one
  // it has seen (`FencedSet` for Redis; `… WHERE fence <= :fence` in SQL). Then a holder that was
  // paused, and does not know yet that it has lost the lock, can do no harm.
  //
  // The token never changes, and is below 2^53. It is 0 if `ClientOptions::fencing` is off, or if
  // the Lock comes from `Client::TakeOver`. A lock on several names has one token, which is larger
  // than the earlier tokens of each name.
  // Limits: holders that share a lock may have equal tokens. So for a semaphore, the resource must
  //   compare tokens separately for each permit number (`slot()`). For a read lock, it must not
  //   store the readers' tokens.
  std::uint64_t fence() const;

  // Returns fence() once for each of names(), because all names have the same fencing token.
  std::span<const std::uint64_t> fences() const;

  // Returns which of a semaphore's permits you hold, as a number from 1 to
  // `AcquireOptions::max_holders`, or 0 if the lock is not a semaphore. No other holder has the
  // same number at the same time. The number does not change if the semaphore is resized.
  int slot() const;

  // For the lock of a scheduled job, returns whether the job may already have run for the same
  // scheduled time. That is possible if Redis may have lost its record of the job's runs, and you
  // have chosen to run the job anyway, with Unknown::kRun or `ClientOptions::trust_failover`.
  bool may_repeat() const;

  // For the lock of a job with `Firing::recoveries`, returns 0 if this is the first start of the
  // run, and otherwise the number of this recovery, from 1. A recovery may find a part of the work
  // done. Returns 0 for any other lock.
  int recovery() const;

  // Returns whether this is a read lock, which several readers can hold together. You get a read
  // lock with `AcquireOptions::shared`, or by calling Downgrade.
  bool shared() const;

  // Returns whether the lock stays taken even if its holder exits, because this or another process
  // acquired it with `AcquireOptions::keep_for`.
  bool kept() const;

  // Returns the release token, the secret that identifies this holder of the lock. Do not log it,
  // because anybody who knows it can extend and release the lock (`Client::ReleaseByToken`). The
  // token consists of 32 hexadecimal digits, which are new for each attempt to acquire a lock. For
  // a read lock or a permit, a hyphen and slot() follow the digits.
  std::string_view token() const;

  // Returns how much longer the lock is certain to be held. Does not contact Redis. The result
  // becomes 0 when `lost()` fires, which is shortly before the lock expires, and is also 0 for a
  // lock that was released or detached. The time is measured by the boot-time clock, which also
  // runs while the machine is suspended.
  std::chrono::nanoseconds valid_for() const;

  // Returns a std::stop_token that tells you when to stop the work that the lock protects. The
  // token fires (a stop is requested) once, at the first of these events:
  //   - The lock is about to expire. The token fires early by a safety margin, which is a twentieth
  //     of the TTL. The margin is kept between 5 and 250 ms, but never exceeds a quarter of the
  //     TTL.
  //   - The client finds that too few servers still have the lock.
  //   - The lock is released, detached or destroyed.
  //
  // The margin gives you time to stop the work, but it is too late for an extension then. So if you
  // have turned `AcquireOptions::auto_extend` off, extend the lock after a third of its TTL.
  //
  // Each call of lost() reads the clock, so for an expired lock it returns a stopped token even if
  // the executor is blocked. The call itself runs no callbacks.
  // Callbacks: a std::stop_callback on this token normally runs on the client's executor. If the
  //   executor stays busy for a quarter of the margin, the callback runs on a thread of the library
  //   instead, possibly in parallel with your handlers. So even with a single-threaded executor, a
  //   callback should only set a flag or post a handler. Callbacks must be short, and must not
  //   throw. If a callback should not run when you end the lock yourself, destroy the
  //   std::stop_callback first.
  std::stop_token lost() const;

  // Waits until you no longer hold the lock, or it is about to expire (the moment when `lost()`
  // fires). Does not contact Redis. For example, this stops `work` when the lock is lost:
  //   auto first = co_await (work() || lock.WaitLost(asio::use_awaitable));
  // The wait does not keep the lock held, and any number of waits may be pending.
  // Signature: void(absl::Status). The result is never OK:
  //   - An error for which IsLost is true: the lock was lost, released, detached or destroyed,
  //     before or during the wait. The cause of a loss is in the client's log, and in the error of
  //     Release.
  //   - kCancelled: the wait was cancelled by the handler's cancellation slot, with any type of
  //     cancellation. The lock is not affected.
  // Limits: the handler is delayed while the executor is busy, unlike a callback of `lost()`. In
  //   the example, `work` should return its errors as values, because Asio's `||` goes on waiting
  //   for the loss if `work` throws.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto WaitLost(CompletionToken&& completion_token) const;

  // Extends the lock, so that it lasts for `ttl` from now. If more time than that is left, the lock
  // is not shortened.
  // Signature: void(absl::Status). Completes when a quorum (normally a majority) of the servers has
  //   confirmed the extension.
  // Errors: each name that begins with "Is" is a function that tests the returned status.
  //   - IsLost: the lock was lost, released or detached.
  //   - IsNoQuorum, IsUndecided, IsMisconfigured, kPermissionDenied: the lock was not extended, but
  //     is still held for `valid_for()`. You may try again until `lost()` fires.
  //   - kInvalidArgument: `ttl` is not within 10 ms to `ClientOptions::max_ttl`.
  // Time: up to the command timeout.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Extend(std::chrono::milliseconds ttl, CompletionToken&& completion_token);

  // Turns an exclusive lock into a read lock, with no gap in which a writer could take the lock.
  // Complete all your writes first, because other readers may get the lock as soon as the call
  // starts, even if the call fails. The fencing token and the expiry do not change, but token()
  // does, and the old release token no longer works. A lock that is already a read lock stays a
  // read lock.
  // Signature: void(absl::Status). Completes when a quorum (normally a majority) of the servers
  //   lets other readers in.
  // Errors:
  //   - The same errors as Extend, for example if too few servers reply. Unless the lock is lost,
  //     you then hold it as a read lock anyway, and the next Downgrade or extension updates the
  //     remaining servers.
  //   - kFailedPrecondition, with IsLost and IsMisconfigured both false: this kind of lock cannot
  //     be downgraded, and nothing has changed. That applies to a semaphore permit, a lock with
  //     `keep_for`, and the lock of a job.
  // Time: up to the command timeout.
  // Limits: there is no way back to an exclusive lock, because two readers that both waited to
  //   become the writer would deadlock.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Downgrade(CompletionToken&& completion_token);

  // Releases the lock. Complete your work first, because the lock no longer protects you once the
  // call has started. With use_awaitable, the call starts when you co_await it.
  // Signature: void(absl::Status). Completes when the lock is free on a quorum (normally a
  //   majority) of the servers.
  // Errors: each name that begins with "Is" is a function that tests the returned status.
  //   - IsLost: the lock had already been lost, released or detached. If the client knows that, the
  //     call fails without waiting for a server. If a connection breaks during the call, a loss may
  //     go unreported: the client cannot tell then that the key had been deleted or evicted. It
  //     does still detect a removal by `Client::Break` or with the release token, unless that
  //     removal has reached only some of the servers.
  //   - IsNoQuorum: too few servers could be reached. Each of the missing servers releases the lock
  //     when the client reconnects to it, or else when the TTL or `keep_for` is over.
  //   - IsMisconfigured, kPermissionDenied: too many servers refuse this client.
  // Time: up to the command timeout, of which up to 1 s is for restoring broken connections.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Release(CompletionToken&& completion_token);

  // Releases the lock when your work is done, but respects `AcquireOptions::keep_for`. If you got
  // this Lock from Acquire with `keep_for`, and that time is not over yet, the lock stays taken and
  // expires at the end of that time. Otherwise, the lock is released as by Release. To hand a lock
  // to another process, call Detach instead.
  // Signature: void(absl::Status).
  // Errors: the same as for Release, for example if the lock was already lost or too few servers
  //   can be reached. After an error, a lock with `keep_for` may stay taken until its TTL is over.
  // Time: up to the command timeout.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Finish(CompletionToken&& completion_token);

  // Declares that you have not started the work for which you took the lock, so that another client
  // can do it. Call it before you finish or destroy the Lock. The effect depends on the kind of
  // lock:
  //   - The lock of a scheduled job (`AcquireOptions::firing`): another client may run the job for
  //     the same scheduled time.
  //   - A lock with `keep_for`: Finish and the destructor release it at once, instead of leaving it
  //     taken for the rest of that time.
  //   - A lock from `Client::TakeOver`: Finish and the destructor do not release it, so that
  //     another worker can take it over.
  void NotRun() noexcept;

  // For the lock of a scheduled job (`AcquireOptions::firing`), sets the result that the job's
  // history shows for this run, such as "ok" or "exit 3". Call it before you release or destroy the
  // Lock, and not concurrently with the release. `holdfast jobs` displays the history.
  // With `Firing::recoveries`, pass "stopped" if the work was interrupted, so that another caller
  // may finish it.
  // Limits: only the first 64 bytes are stored. Colons and control characters become spaces.
  void SetOutcome(std::string_view how);

  // Leaves the lock taken in Redis so that another process can continue with it, and returns the
  // lock's release token. The other process passes that token to `Client::TakeOver`. The lock is no
  // longer extended, and lasts for the rest of its TTL or its `keep_for`, whichever is longer. This
  // object no longer holds the lock, so Extend and Release fail with an error for which IsLost is
  // true.
  std::string Detach();

 private:
  friend class BlockingLock;
  friend class Client;
  friend class detail::LockState;

  // `detail::Operation` calls this function just before it passes a result to the handler. A lock
  // that has expired by then becomes an error.
  friend void Recheck(absl::StatusOr<Lock>& result);

  // The state refers to the client, but does not own it, so both pointers are kept together.
  struct Parts {
    std::shared_ptr<detail::ClientHandle> client;
    std::shared_ptr<detail::LockState> state;
  };

  explicit Lock(Parts parts) : parts_(std::move(parts)) {}

  static const asio::any_io_executor& ExecutorOf(const Parts& lock);

  // Whether the lock was released or detached. Then the destructor does nothing.
  bool ended() const noexcept;

  // If the lock has expired on its way to the caller, calls NotRun, and returns the caller's error.
  absl::Status CheckUnexpired();
  static void StartExtend(Parts lock, std::chrono::milliseconds ttl,
                          detail::Completion<absl::Status> done);
  static void StartDowngrade(Parts lock, detail::Completion<absl::Status> done);
  template <class CompletionToken>
  auto End(detail::LockEnd end, CompletionToken&& completion_token);
  static void StartEnd(Parts lock, detail::LockEnd end, detail::Completion<absl::Status> done);
  static void ReleaseInBackground(const Parts& lock) noexcept;
  static void StartWaitLost(const Parts& lock, const std::stop_token& cancelled,
                            detail::Completion<absl::Status> done);

  Parts parts_;
};

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::WaitLost(CompletionToken&& completion_token) const {
  return detail::InitiateStoppable(
      std::forward<CompletionToken>(completion_token), ExecutorOf(parts_),
      [lock = parts_](const std::stop_token& cancelled, detail::Completion<absl::Status> done) {
        StartWaitLost(lock, cancelled, std::move(done));
      });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::Extend(std::chrono::milliseconds ttl, CompletionToken&& completion_token) {
  return detail::Initiate<absl::Status>(
      std::forward<CompletionToken>(completion_token), ExecutorOf(parts_),
      [lock = parts_, ttl](detail::Completion<absl::Status> done) mutable {
        StartExtend(std::move(lock), ttl, std::move(done));
      });
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::Downgrade(CompletionToken&& completion_token) {
  return detail::Initiate<absl::Status>(
      std::forward<CompletionToken>(completion_token), ExecutorOf(parts_),
      [lock = parts_](detail::Completion<absl::Status> done) mutable {
        StartDowngrade(std::move(lock), std::move(done));
      });
}

template <class CompletionToken>
auto Lock::End(detail::LockEnd end, CompletionToken&& completion_token) {
  return asio::async_initiate<CompletionToken, void(absl::Status)>(
      [end](auto handler, Parts lock) {
        auto done = detail::MakeCompletion<absl::Status, detail::Hop::kPostTimed>(
            std::move(handler), ExecutorOf(lock));
        StartEnd(std::move(lock), end, std::move(done));
      },
      completion_token, parts_);
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::Release(CompletionToken&& completion_token) {
  return End(detail::LockEnd::kRelease, std::forward<CompletionToken>(completion_token));
}

template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
auto Lock::Finish(CompletionToken&& completion_token) {
  return End(detail::LockEnd::kFinish, std::forward<CompletionToken>(completion_token));
}

}  // namespace holdfast

#endif  // HOLDFAST_LOCK_H_
