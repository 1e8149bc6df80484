// A lock with the interface of std::shared_timed_mutex.
//
//   holdfast::SharedMutex prices(client, "prices");
//   { std::shared_lock reading(prices); … }  // Beside other readers, on any machine.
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

#include "absl/status/status.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/names.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/mutex.h"

namespace holdfast {

// The lock of one name or of several names, for many readers or one writer. A Mutex of the same
// name is a writer. While a writer waits, new readers wait behind it. Each reading thread has its
// own lease, which can be lost while it is held: see `lost()` and `fence()`.
//
// Threads: any member except the destructor may be called from any thread. As in the standard, a
//   thread must unlock what it has locked itself. A SharedMutex is not recursive: a thread
//   that holds it and locks it again, in either way, fails with kFailedPrecondition. Only one
//   writer of an object queues on the nodes, so readers may overtake its other writers.
// Destruction: as for Mutex.
// Exceptions: only LockError from lock() and lock_shared(), and std::bad_alloc.
class SharedMutex {
 public:
  // An invalid name or ttl is reported when the SharedMutex is locked.
  SharedMutex(BlockingClient client, Names names, MutexOptions options = {});

  // Writers use these functions, which are described in Mutex. As in Mutex, unlock() does not check
  // which thread calls it.
  void lock();
  [[nodiscard]] bool try_lock() { return try_lock_for(std::chrono::milliseconds(0)); }
  template <class Rep, class Period>
  [[nodiscard]] bool try_lock_for(const std::chrono::duration<Rep, Period>& wait) {
    return CheckNotHeld().ok() && NoteWriter(writer_.try_lock_for(wait));
  }
  template <class Clock, class Duration>
  [[nodiscard]] bool try_lock_until(const std::chrono::time_point<Clock, Duration>& deadline) {
    return CheckNotHeld().ok() && NoteWriter(writer_.try_lock_until(deadline));
  }
  void unlock() noexcept;

  // Readers use these functions, which have the same time limits and errors as the writers'
  // functions. If the calling thread holds no shared lock, unlock_shared() releases nothing, and
  // `status()` is kFailedPrecondition.
  void lock_shared();
  [[nodiscard]] bool try_lock_shared() { return try_lock_shared_for(std::chrono::milliseconds(0)); }
  template <class Rep, class Period>
  [[nodiscard]] bool try_lock_shared_for(const std::chrono::duration<Rep, Period>& wait) {
    return ReadWithin(detail::ToWait(wait)).ok();
  }
  template <class Clock, class Duration>
  [[nodiscard]] bool try_lock_shared_until(
      const std::chrono::time_point<Clock, Duration>& deadline) {
    const auto now = Clock::now();
    return deadline > now ? try_lock_shared_for(deadline - now) : try_lock_shared();
  }
  void unlock_shared() noexcept;

  // Makes the writer a reader, with no gap in which another writer could take the lock. Finish all
  // writes first.
  // Errors: `status()` has the result of `Lock::Downgrade`. Call unlock_shared() later even if the
  //   downgrade failed. If the thread is not the writer, nothing changes, and `status()` is
  //   kFailedPrecondition.
  //
  //   writing.release()->unlock_and_lock_shared();
  //   std::shared_lock reading(prices, std::adopt_lock);
  void unlock_and_lock_shared();

  // Returns the result of the last lock or unlock call of any thread. Another thread may overwrite
  // that result, so threads that share the object should check `lost()` before unlocking instead.
  absl::Status status() const { return writer_.status(); }

  // These functions describe the calling thread's lease if the thread holds a shared lock, and
  // otherwise the writer's lease, as in Mutex.
  std::stop_token lost() const;
  std::uint64_t fence() const;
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
