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

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast {

// The options of a Semaphore.
struct SemaphoreOptions {
  // The TTL of a permit, which is how long the permit stays taken if its holder crashes. A permit
  // is extended automatically until it is released.
  std::chrono::milliseconds ttl{10'000};
  // The longest time for which a permit is held, after which it is lost. 0 means no limit.
  std::chrono::milliseconds max_hold{0};
};

// Limits how many callers on all hosts can work at once, by handing out a fixed number of permits.
// Each permit is a BlockingLock, so it can be lost while you hold it. The permits are numbered from
// 1 (`BlockingLock::slot`), and a permit's fencing token is larger than those of all earlier
// holders of the same number. Unlike with std::counting_semaphore, only the holder can release a
// permit. If the holder dies, the permit expires.
//
// Threads: any member except the destructor may be called from any thread.
// Lifetime: permits may outlive the Semaphore.
class Semaphore {
 public:
  // Creates a semaphore with `max_holders` permits, without contacting Redis. `max_holders` is 1 to
  // 1,000 (kMaxPermits), and must be the same in all processes that use this `name`. An invalid
  // argument is reported when you call Acquire.
  Semaphore(BlockingClient client, std::string name, int max_holders,
            SemaphoreOptions options = {});

  // Waits for up to `wait` for a permit, and returns it as a BlockingLock, whose destructor
  // releases the permit. Callers normally get permits in order of arrival (`AcquireOptions::fair`).
  // Errors: the same as for `Client::Acquire`, in particular:
  //   - IsHeldByOther(status) is true if no permit became free in time.
  //   - IsMisconfigured(status) is true if, among other causes, Redis stores a different number of
  //     permits for this name. `GetFailure(status)->max_holders` is then the stored number.
  // Cancellation: a stop request on `cancel` ends the call with kCancelled, unless a permit has
  //   been acquired by then.
  absl::StatusOr<BlockingLock> Acquire(std::chrono::milliseconds wait = kWaitForever,
                                       std::stop_token cancel = {}) const;

  // Takes a permit without waiting. This succeeds if a permit is free and no other caller is
  // waiting for it.
  // Errors: the same as for Acquire. IsHeldByOther(status) is true if no permit is available. If
  //   many callers race for the last permits, IsUndecided(status) may be true instead.
  absl::StatusOr<BlockingLock> TryAcquire() const { return Acquire(std::chrono::milliseconds(0)); }

  // Changes the number of permits in Redis. On success, this object uses the new number, and
  // threads that are waiting in its Acquire move to the end of the queue. Other Semaphore objects
  // with the same name still have the old number, so their Acquire fails. Replace them with objects
  // that have the new number.
  // Limits: `max_holders` is 1 to 1,000. Current holders keep their permits, even if the new number
  //   is lower.
  // Errors: the same as for `Client::Resize`. After an error, some servers may have the new number
  //   anyway, so repeat the call.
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
