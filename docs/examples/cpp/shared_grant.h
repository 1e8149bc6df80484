// An example for a very busy lock, which you can copy into your program. Each handover of a lock
// takes a round trip to Redis. This class saves most handovers: when a thread has finished its
// critical section, it passes the lock directly to the next waiting thread of the same process.
//
//   SharedGrant ledger(client, "ledger");  // One object for all threads.
//   absl::Status status = ledger.Run([&](const holdfast::Held& held) { Append(held.fence()); });
//
// docs/advanced/performance.md, "A very busy lock", describes what you give up in return.
#ifndef SHARED_GRANT_H_
#define SHARED_GRANT_H_

#include <holdfast/sync.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

// A mutex that serves threads in order of arrival.
class FairMutex {
 public:
  void lock() {
    std::condition_variable my_turn;
    std::unique_lock guard(mutex_);
    line_.push_back(&my_turn);
    my_turn.wait(guard, [&] { return line_.front() == &my_turn; });
  }

  void unlock() {
    const std::lock_guard guard(mutex_);
    line_.pop_front();
    if (!line_.empty()) line_.front()->notify_one();
  }

  std::size_t waiters() const {
    const std::lock_guard guard(mutex_);
    return line_.empty() ? 0 : line_.size() - 1;
  }

 private:
  mutable std::mutex mutex_;
  std::deque<std::condition_variable*> line_;  // The first thread holds this mutex.
};

struct SharedGrantOptions {
  std::chrono::milliseconds ttl{5'000};
  std::chrono::milliseconds wait{5'000};
  int max_sections = 16;  // After so many sections, other processes get their turn.
};

class SharedGrant {
 public:
  SharedGrant(holdfast::BlockingClient client, std::string name, SharedGrantOptions options = {})
      : client_(std::move(client)), name_(std::move(name)), options_(options) {}

  // Calls `section` under the lock. Like Atomize, it returns the error of Acquire if the section
  // did not run, and IsLost if the lock was lost meanwhile. An exception is passed on. A section
  // must not call Run, because it would wait for itself.
  absl::Status Run(const std::function<void(const holdfast::Held&)>& section) {
    const Clock::time_point deadline = Clock::now() + options_.wait;
    const std::lock_guard turn(threads_);
    // An exception destroys this variable, which releases the lock.
    absl::StatusOr<holdfast::BlockingLock> lock = TakeLock(deadline);
    if (!lock.ok()) return lock.status();

    section(holdfast::Held(*lock));
    ++sections_;

    if (sections_ < options_.max_sections && threads_.waiters() > 0 && IsSafeToUse(*lock)) {
      passed_lock_ = *std::move(lock);
      return absl::OkStatus();
    }
    // If the release fails for another reason, the lock expires by itself.
    const absl::Status released = lock->Release();
    return holdfast::IsLost(released) ? released : absl::OkStatus();
  }

  // Returns how many threads of this process wait behind the one whose turn it is.
  std::size_t waiters() const { return threads_.waiters(); }

 private:
  using Clock = std::chrono::steady_clock;

  // Takes the lock that the previous thread has passed on, or else acquires it from Redis.
  absl::StatusOr<holdfast::BlockingLock> TakeLock(Clock::time_point deadline) {
    std::optional<holdfast::BlockingLock> passed = std::exchange(passed_lock_, std::nullopt);
    if (passed && IsSafeToUse(*passed)) return *std::move(passed);
    passed.reset();
    sections_ = 0;
    const Clock::duration rest = std::max(deadline - Clock::now(), Clock::duration::zero());
    const auto wait = std::chrono::ceil<std::chrono::milliseconds>(rest);
    return client_.Acquire(name_, {.ttl = options_.ttl, .wait = wait, .auto_extend = true});
  }

  // So little time is left only if extensions have failed, or the process was suspended.
  bool IsSafeToUse(const holdfast::BlockingLock& lock) const {
    return !lock.lost().stop_requested() && lock.valid_for() > options_.ttl / 4;
  }

  const holdfast::BlockingClient client_;
  const std::string name_;
  const SharedGrantOptions options_;
  FairMutex threads_;  // Protects the members below.
  std::optional<holdfast::BlockingLock> passed_lock_;
  int sections_ = 0;  // How many sections have used the current grant.
};

#endif  // SHARED_GRANT_H_
