// A semaphore, which limits the number of concurrent holders across processes and hosts.
//
//   holdfast::Semaphore workers(client, "encoder", 5);
//   absl::StatusOr<holdfast::BlockingLock> permit = workers.Acquire(30s);
//   if (!permit.ok()) return permit.status();
//   Encode(permit->slot());                 // Worker 3 of 5. The destructor releases the permit.
//
// Asynchronous code passes `AcquireOptions::max_holders` to `Client::Acquire` instead.
#ifndef HOLDFAST_SYNC_SEMAPHORE_H_
#define HOLDFAST_SYNC_SEMAPHORE_H_

#include <atomic>
#include <chrono>
#include <mutex>
#include <stop_token>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast {

// The options of a Semaphore.
struct SemaphoreOptions {
  // The TTL of a permit, which is how long it outlives a process that crashes. A permit is extended
  // automatically until it is released.
  std::chrono::milliseconds ttl{10'000};
  // The longest time for which a permit is held, after which it is lost. 0 means no limit.
  std::chrono::milliseconds max_hold{0};
};

// Limits how many callers on all hosts can work at once, by handing out a fixed number of permits.
// Each permit has a number (`BlockingLock::slot`), and behaves like a lock: it can be lost while
// you hold it, and its fencing token is larger than those of all earlier holders of that number.
// Unlike with std::counting_semaphore, only the holder can release a permit. If the holder dies,
// the permit expires.
//
// Threads: any member except the destructor may be called from any thread.
// Lifetime: permits may outlive the Semaphore.
class Semaphore {
 public:
  // Creates a semaphore with `max_holders` permits, without contacting Redis. That number is 1 to
  // kMaxPermits, and must be the same for all users of the name. Acquire reports invalid arguments.
  Semaphore(BlockingClient client, std::string name, int max_holders,
            SemaphoreOptions options = {});

  // Waits for a permit. Callers are served in order, as `AcquireOptions::fair` describes.
  // Errors: as for `Client::Acquire`.
  //   - IsHeldByOther: no permit was free in time.
  //   - IsMisconfigured: one possible cause is that Redis stores a different number of permits for
  //     this name. `Failure::max_holders` then has that number.
  // Cancellation: as in `BlockingClient::Acquire`.
  absl::StatusOr<BlockingLock> Acquire(std::chrono::milliseconds wait = kWaitForever,
                                       std::stop_token cancel = {}) const;

  // Takes a permit if one is free and no other caller waits for it.
  // Errors: as for Acquire. If many callers race for the last permits, the error may be
  //   IsUndecided.
  absl::StatusOr<BlockingLock> TryAcquire() const { return Acquire(std::chrono::milliseconds(0)); }

  // Changes the number of permits in Redis. On success, this object uses the new number, and
  // its waiting callers move to the end of the queue. Other users of the name are refused until
  // they create a Semaphore with the new number.
  // Errors and limits: as for `Client::Resize`.
  absl::Status Resize(int max_holders);

  // Returns the semaphore's name.
  const std::string& name() const { return name_; }

  // Returns the number of permits with which this object was created or last resized.
  int max_holders() const { return max_holders_; }

 private:
  const BlockingClient client_;
  const std::string name_;
  const SemaphoreOptions options_;
  detail::CheckedMutex resizing_;     // Allows one Resize() at a time.
  std::atomic<int> resizing_to_ = 0;  // The argument of the Resize() that is under way, or 0.
  std::atomic<int> max_holders_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_SEMAPHORE_H_
