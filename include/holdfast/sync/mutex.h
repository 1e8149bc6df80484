// A lock with the interface of std::timed_mutex.
//
//   holdfast::Mutex from(client, "account:1"), to(client, "account:2");
//   std::scoped_lock both(from, to);  // Excludes all other threads, processes and hosts.
//
// As with std::mutex, std::scoped_lock takes several mutexes without a deadlock, even across hosts.
#ifndef HOLDFAST_SYNC_MUTEX_H_
#define HOLDFAST_SYNC_MUTEX_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/detail/thread_hold.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast {

namespace detail {

// Excludes other threads of this process. Unlike std::timed_mutex, a LocalMutex may be unlocked by
// any thread, and destroyed while it is locked.
class LocalMutex {
 public:
  bool try_lock() { return try_lock_for(std::chrono::nanoseconds(0)); }
  bool try_lock_for(std::chrono::nanoseconds wait);
  void unlock();

 private:
  detail::CheckedMutex mutex_;
  detail::Condition freed_;
  bool locked_ ABSL_GUARDED_BY(mutex_) = false;
};

class MutexResults;

// Rounds up to a valid `AcquireOptions::wait`. Floating-point durations cannot overflow.
std::chrono::milliseconds ToWait(std::chrono::duration<double, std::milli> wait);

}  // namespace detail

// The exception that `Mutex::lock()` throws for an error that waiting cannot fix, such as missing
// ACL permissions.
class LockError : public std::runtime_error {
 public:
  // Creates an exception whose what() describes `status`.
  explicit LockError(absl::Status status);

  // Returns why the lock could not be acquired. You can test the status with the functions in
  // holdfast/errors.h, such as IsMisconfigured().
  const absl::Status& status() const { return status_; }

 private:
  absl::Status status_;
};

// The options of a Mutex or a SharedMutex.
struct MutexOptions {
  // The lock's TTL, which is how long the lock stays taken if this process crashes. The lock is
  // extended automatically while the Mutex is locked.
  std::chrono::milliseconds ttl{10'000};
  // The longest time for which the lock is held. After that, the lock is lost even if the Mutex is
  // still locked. 0 means no limit, so a thread that hangs locks out all other processes.
  std::chrono::milliseconds max_hold{0};
  // Whether unlock() returns without waiting for Redis to confirm the release, which saves a round
  // trip. The drawback is that `Mutex::status()` can then be OK although the lock was lost, because
  // it reports only a loss that the client already knows of (see
  // `AtomizeOptions::release_in_background`).
  bool release_in_background = false;
};

// A distributed lock that works with std::scoped_lock, std::unique_lock and std::lock_guard. It
// meets the C++ requirements Lockable and TimedLockable, and locks one name or several
// (`Mutex both(client, {"account:1", "account:2"})`). Unlike a std::mutex, it can be lost while you
// hold it. So long work should stop when `lost()` fires, and send the fencing token (`fence()`)
// with its writes.
//
// Threads: any member except the destructor may be called from any thread. Threads that lock the
//   same object wait for each other inside the process, so that only one of them contacts Redis.
// Order: different Mutex objects wait for the lock in a queue in Redis, in order of arrival
//   (`AcquireOptions::fair`). Threads that share one Mutex object get the lock in no particular
//   order.
// Limits: a Mutex is not recursive. If its holder calls lock() again, that call throws LockError.
//   If a thread leaves the unlock to another thread, and then asks for the lock again, it needs a
//   BlockingLock instead.
// Exceptions: only LockError from lock(), and std::bad_alloc.
class Mutex {
 public:
  // Creates an unlocked mutex for one or several lock names, without contacting Redis. An invalid
  // name or TTL is reported when the Mutex is locked.
  Mutex(BlockingClient client, Names names, MutexOptions options = {});

  // Releases the lock in the background if the Mutex is locked. If this Mutex is the last user of
  // its BlockingClient, the destructor also waits for the release, for up to 1 s.
  ~Mutex() = default;

  // A Mutex cannot be copied.
  Mutex(const Mutex&) = delete;
  // A Mutex cannot be assigned to.
  Mutex& operator=(const Mutex&) = delete;

  // Acquires the lock. Waits without a limit, even while Redis cannot be reached.
  // Cancellation: the only way to end the wait is `BlockingClient::Close`. However, if the caller
  //   is waiting for another thread that has locked this same Mutex object, it goes on waiting
  //   until that thread unlocks.
  // Errors: throws LockError if waiting cannot help. The exception's status() tells why:
  //   - kPermissionDenied: Redis refuses the credentials or a command.
  //   - kInvalidArgument: a name or an option is invalid.
  //   - kCancelled: the client was closed.
  //   - kFailedPrecondition: this thread has locked this Mutex already. Or it holds one of the
  //     names through the same client, with another mutex, in a call of Atomize or RunOnce, or as
  //     a leader or a scheduled job.
  //   - kFailedPrecondition: lock() was called in a callback of the client, or after fork(2).
  //   - kFailedPrecondition, and IsMisconfigured(status) is true: the client's settings do not fit
  //     the servers.
  void lock();

  // Tries once to acquire the lock, and returns whether that succeeded. The attempt waits for Redis
  // for at most `ClientOptions::command_timeout`. If another thread has locked this same Mutex
  // object, try_lock() first waits up to 100 ms for that thread to unlock.
  // Errors: returns false for every error, including the errors for which lock() would throw.
  //   `status()` returns the reason.
  [[nodiscard]] bool try_lock();

  // Waits for the lock for up to `wait`, and returns whether it was acquired. The call returns
  // false early after an error that waiting cannot fix, such as missing ACL permissions. `status()`
  // returns the reason for a failure.
  template <class Rep, class Period>
  [[nodiscard]] bool try_lock_for(const std::chrono::duration<Rep, Period>& wait) {
    return TryLock(detail::ToWait(wait));
  }

  // Waits for the lock until `deadline`, and returns whether it was acquired. `status()` returns
  // the reason for a failure.
  template <class Clock, class Duration>
  [[nodiscard]] bool try_lock_until(const std::chrono::time_point<Clock, Duration>& deadline) {
    const auto now = Clock::now();
    return deadline > now ? try_lock_for(deadline - now) : try_lock();
  }

  // Releases the lock, or does nothing if the Mutex is not locked. Afterwards, `status()` tells
  // whether the release succeeded.
  // Time: the call waits for Redis to confirm the release, for up to
  //   `ClientOptions::command_timeout`. It does not wait if `MutexOptions::release_in_background`
  //   is set, or in a callback of the client.
  void unlock() noexcept;

  // Returns the result of the most recent call that locked or unlocked this Mutex, or tried to, on
  // any thread. However, a thread whose own last call has failed gets that error, until another
  // thread's call of the same kind (lock or unlock) fails. The errors are those of
  // `Client::Acquire` and `Lock::Release`. If IsLost(status) is true after unlock(), the lock was
  // lost while the Mutex was locked.
  absl::Status status() const;

  // Returns a stop token that fires when the held lock is lost or about to expire. If the Mutex is
  // not held, the token has already fired.
  std::stop_token lost() const;

  // Returns the fencing token of the held lock, or 0 if the Mutex is not held. Send it with each
  // write, so that your database can reject a former holder.
  std::uint64_t fence() const;

  // Returns how much longer the lock is certain to be held, or 0 if the Mutex is not held.
  std::chrono::nanoseconds valid_for() const;

 private:
  friend class SharedMutex;

  absl::Status CheckNotHeld();
  bool TryLock(std::chrono::milliseconds wait);
  absl::Status LockWithin(std::chrono::milliseconds wait);
  absl::Status Queue(std::unique_lock<detail::LocalMutex>& turn, std::chrono::nanoseconds wait);
  std::chrono::nanoseconds Moment() const;
  absl::Status Acquire(std::chrono::milliseconds wait);

  const BlockingClient client_;
  const Names names_;
  const MutexOptions options_;
  detail::LocalMutex local_;
  mutable detail::CheckedMutex guard_;  // Not held during calls of the client.
  std::optional<BlockingLock> lock_ ABSL_GUARDED_BY(guard_);
  std::optional<detail::ThreadHold> hold_ ABSL_GUARDED_BY(guard_);  // Refers to `lock_`.
  // Shared with a call of unlock(), because the next owner may destroy the Mutex before it returns.
  const std::shared_ptr<detail::MutexResults> results_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_MUTEX_H_
