// The view of a lock that Atomize and CoAtomize pass to their function.
#ifndef HOLDFAST_HELD_H_
#define HOLDFAST_HELD_H_

#include <chrono>
#include <concepts>
#include <cstdint>
#include <span>
#include <stop_token>
#include <string>

#include "holdfast/detail/standard.h"

namespace holdfast {

// A read-only view of the lock under which your function runs. If your function's first parameter
// is a `const Held&`, Atomize and CoAtomize pass this view, so that the function can read the
// fencing token and notice if the lock is lost. The view is valid until your function returns.
// Threads: its members may be called concurrently, from any threads.
class Held {
 public:
  // Creates a view of `lock`, which must outlive the view. `lock` is a Lock or a BlockingLock. In
  // tests, it can be any object with the members names(), fences(), fence(), lost() and
  // valid_for(). The members slot() and recovery() are optional, and count as 0 if missing.
  template <class AnyLock>
  explicit Held(const AnyLock& lock)
      : names_(lock.names()),
        fences_(lock.fences()),
        fence_(lock.fence()),
        slot_(SlotOf(lock)),
        recovery_(RecoveryOf(lock)),
        lost_(lock.lost()),
        lock_(&lock),
        valid_for_(
            [](const void* held) { return static_cast<const AnyLock*>(held)->valid_for(); }) {}

  // Returns all names of the lock, sorted and without duplicates.
  std::span<const std::string> names() const { return names_; }

  // Returns the fencing token, a number that is larger than those of all earlier holders of any
  // of names(). Send it with each write, so that your database can reject a former holder.
  std::uint64_t fence() const { return fence_; }

  // Returns fence() once for each of names(), because all names have the same fencing token.
  std::span<const std::uint64_t> fences() const { return fences_; }

  // Returns the number of this semaphore permit, starting at 1, or 0 if the lock is not a permit.
  int slot() const { return slot_; }

  // For a job with `recoveries`, returns 0 if this is the first start of the run, and otherwise the
  // number of this recovery, from 1. A recovery may find a part of the work done.
  int recovery() const { return recovery_; }

  // Returns how much longer the lock is certain to be held, or 0 if it is lost.
  std::chrono::nanoseconds valid_for() const { return valid_for_(lock_); }

  // Returns a stop token that fires when you should stop working, because the lock is lost or is
  // about to expire.
  std::stop_token lost() const { return lost_; }

 private:
  template <class AnyLock>
  static int SlotOf(const AnyLock& lock) {
    if constexpr (requires { requires std::convertible_to<decltype(lock.slot()), int>; }) {
      return static_cast<int>(lock.slot());
    } else {
      return 0;
    }
  }

  template <class AnyLock>
  static int RecoveryOf(const AnyLock& lock) {
    if constexpr (requires { requires std::convertible_to<decltype(lock.recovery()), int>; }) {
      return static_cast<int>(lock.recovery());
    } else {
      return 0;
    }
  }

  std::span<const std::string> names_;
  std::span<const std::uint64_t> fences_;
  std::uint64_t fence_;
  int slot_;
  int recovery_;
  std::stop_token lost_;
  const void* lock_;
  std::chrono::nanoseconds (*valid_for_)(const void*);
};

}  // namespace holdfast

#endif  // HOLDFAST_HELD_H_
