// A mutex, its lock and a condition variable, with the annotations that the standard library's
// lack. With them, clang's -Wthread-safety finds each use of an ABSL_GUARDED_BY member without its
// mutex.
#ifndef HOLDFAST_DETAIL_CHECKED_MUTEX_H_
#define HOLDFAST_DETAIL_CHECKED_MUTEX_H_

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "holdfast/detail/abseil.h"

namespace holdfast::detail {

class ABSL_LOCKABLE CheckedMutex {
 public:
  void lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() ABSL_NO_THREAD_SAFETY_ANALYSIS { mutex_.lock(); }
  void unlock() ABSL_UNLOCK_FUNCTION() ABSL_NO_THREAD_SAFETY_ANALYSIS { mutex_.unlock(); }

 private:
  friend class Condition;

  std::mutex mutex_;
};

// Holds a mutex until the end of its scope, except between unlock() and lock().
class ABSL_SCOPED_LOCKABLE MutexLock {
 public:
  explicit MutexLock(CheckedMutex& mutex) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex) : lock_(mutex) {}
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;
  ~MutexLock() ABSL_UNLOCK_FUNCTION() {}

  void lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() { lock_.lock(); }
  void unlock() ABSL_UNLOCK_FUNCTION() { lock_.unlock(); }

 private:
  std::unique_lock<CheckedMutex> lock_;
};

// A wait may end without a notification, so callers test their condition in a loop. There is no
// form with a predicate, because clang cannot see that a lambda runs with the mutex.
class Condition {
 public:
  using Clock = std::chrono::steady_clock;

  void NotifyOne() { variable_.notify_one(); }
  void NotifyAll() { variable_.notify_all(); }

  void Wait(CheckedMutex& mutex) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    std::unique_lock lock(mutex.mutex_, std::adopt_lock);
    variable_.wait(lock);
    lock.release();
  }
  // Returns false if the deadline has passed.
  bool WaitUntil(CheckedMutex& mutex, Clock::time_point deadline)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    std::unique_lock lock(mutex.mutex_, std::adopt_lock);
    const std::cv_status status = variable_.wait_until(lock, deadline);
    lock.release();
    return status == std::cv_status::no_timeout;
  }

 private:
  std::condition_variable variable_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_CHECKED_MUTEX_H_
