// A lock with the interface of std::shared_timed_mutex.
//
//   holdfast::SharedMutex prices(client, "prices");
//   { std::shared_lock reading(prices); … }  // Beside other readers, on any host.
//   { std::unique_lock writing(prices); … }  // Alone.
#ifndef HOLDFAST_SYNC_SHARED_MUTEX_H_
#define HOLDFAST_SYNC_SHARED_MUTEX_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <stop_token>
#include <thread>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/names.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/mutex.h"

namespace holdfast {

// A distributed read-write lock that works with std::shared_lock and std::unique_lock. It locks one
// name or several, for many readers or one writer. A Mutex of the same name counts as a writer.
// While a writer waits, new readers wait behind it. Each reading thread has its own read lock, and
// any of these locks can be lost while it is held. So long work should stop when `lost()` fires,
// and a writer should send its fencing token (`fence()`) with each write.
//
// Threads: any member except the destructor may be called from any thread. As with
//   std::shared_mutex, a thread must itself unlock what it has locked.
// Order: if several threads want to write through the same SharedMutex object, only one of them at
//   a time waits in the lock's queue in Redis. Readers that arrive later may overtake the remaining
//   writers.
// Limits: a SharedMutex is not recursive. A thread that holds it and locks it again, as a reader or
//   a writer, fails with kFailedPrecondition.
// Destruction: as with a Mutex, the destructor releases any held lock in the background.
// Exceptions: only LockError from lock() and lock_shared(), and std::bad_alloc.
class SharedMutex {
 public:
  // Creates an unlocked mutex for one or several lock names, without contacting Redis. An invalid
  // name or TTL is reported when the SharedMutex is locked.
  SharedMutex(BlockingClient client, Names names, MutexOptions options = {});

  // Acquires the lock as its only writer. Waits without a limit.
  // Errors: throws LockError for an error that waiting cannot fix, such as missing ACL permissions.
  //   `Mutex::lock` lists these errors.
  void lock();

  // Tries once to acquire the lock as its only writer, and returns whether that succeeded.
  [[nodiscard]] bool try_lock() { return try_lock_for(std::chrono::milliseconds(0)); }

  // Waits for up to `wait` to become the only writer, and returns whether that succeeded.
  template <class Rep, class Period>
  [[nodiscard]] bool try_lock_for(const std::chrono::duration<Rep, Period>& wait) {
    return CheckNotHeld().ok() && NoteWriter(writer_.try_lock_for(wait));
  }

  // Waits until `deadline` to become the only writer, and returns whether that succeeded.
  template <class Clock, class Duration>
  [[nodiscard]] bool try_lock_until(const std::chrono::time_point<Clock, Duration>& deadline) {
    return CheckNotHeld().ok() && NoteWriter(writer_.try_lock_until(deadline));
  }

  // Releases the write lock. Afterwards, `status()` tells whether the release succeeded. unlock()
  // does not check that the calling thread is the thread that locked the SharedMutex.
  void unlock() noexcept;

  // Acquires the lock as one of many readers. Waits without a limit.
  // Errors: throws LockError for an error that waiting cannot fix, such as missing ACL permissions.
  //   `Mutex::lock` lists these errors.
  void lock_shared();

  // Tries once to acquire the lock as a reader, and returns whether that succeeded.
  [[nodiscard]] bool try_lock_shared() { return try_lock_shared_for(std::chrono::milliseconds(0)); }

  // Waits for up to `wait` to become a reader, and returns whether that succeeded.
  template <class Rep, class Period>
  [[nodiscard]] bool try_lock_shared_for(const std::chrono::duration<Rep, Period>& wait) {
    return ReadWithin(detail::ToWait(wait)).ok();
  }

  // Waits until `deadline` to become a reader, and returns whether that succeeded.
  template <class Clock, class Duration>
  [[nodiscard]] bool try_lock_shared_until(
      const std::chrono::time_point<Clock, Duration>& deadline) {
    const auto now = Clock::now();
    return deadline > now ? try_lock_shared_for(deadline - now) : try_lock_shared();
  }

  // Releases the calling thread's read lock. Afterwards, `status()` tells whether the release
  // succeeded. If the thread holds no read lock, nothing is released, and `status()` is
  // kFailedPrecondition.
  void unlock_shared() noexcept;

  // Turns the calling thread's write lock into a read lock, with no gap in which another writer
  // could take the lock. Complete all your writes before the call.
  // Errors: afterwards, `status()` tells whether the change succeeded, with the errors of
  //   `Lock::Downgrade`. Even if it failed, you must later call unlock_shared(). If the thread is
  //   not the writer, nothing changes, and `status()` is kFailedPrecondition.
  //
  //   writing.release()->unlock_and_lock_shared();
  //   std::shared_lock reading(prices, std::adopt_lock);
  void unlock_and_lock_shared();

  // Returns the result of a call that locked or unlocked this object, as `Mutex::status` does. If
  // several threads share the object, the result may therefore belong to another thread's call.
  // To find out whether its own lock was lost, a thread should check `lost()` before it unlocks.
  absl::Status status() const { return writer_.status(); }

  // Returns a stop token that fires when the lock is lost or about to expire. This applies to the
  // calling thread's read lock if it has one, and otherwise to this object's write lock. If neither
  // is held, the token has already fired.
  std::stop_token lost() const;

  // Returns the fencing token of the calling thread's read lock if the thread has a read lock, and
  // otherwise the token of this object's write lock. Returns 0 if neither is held.
  std::uint64_t fence() const;

  // Returns how much longer the lock is certain to be held. This applies to the calling thread's
  // read lock if it has one, and otherwise to this object's write lock. Returns 0 if neither is
  // held.
  std::chrono::nanoseconds valid_for() const;

 private:
  const BlockingLock* Reader() const;
  absl::Status CheckNotHeld();
  absl::Status ReadWithin(std::chrono::milliseconds wait);
  bool NoteWriter(bool locked);
  void AddReader(BlockingLock lock);
  absl::Status Note(absl::Status status);

  Mutex writer_;
  std::atomic<std::thread::id> writing_;
  mutable detail::CheckedMutex guard_;  // Not held during calls of the client.
  std::map<std::thread::id, BlockingLock> readers_ ABSL_GUARDED_BY(guard_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_SHARED_MUTEX_H_
