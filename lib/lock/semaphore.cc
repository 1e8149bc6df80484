#include "holdfast/semaphore.h"

#include <utility>

#include "lock/core/limits.h"

namespace holdfast {

Semaphore::Semaphore(BlockingClient client, std::string name, int max_holders,
                     SemaphoreOptions options)
    : client_(std::move(client)),
      name_(std::move(name)),
      options_(options),
      max_holders_(max_holders) {}

absl::StatusOr<BlockingLock> Semaphore::Acquire(std::chrono::milliseconds wait,
                                                std::stop_token cancel) const {
  const AcquireOptions options = {.ttl = options_.ttl,
                                  .wait = wait,
                                  .auto_extend = true,
                                  .max_hold = options_.max_hold,
                                  .max_holders = max_holders_};
  // The client would take 0 for an exclusive lock.
  if (absl::Status status = core::CheckPermits(options.max_holders); !status.ok()) return status;
  return client_.Acquire(name_, options, std::move(cancel));
}

absl::Status Semaphore::Resize(int max_holders) {
  absl::Status status = client_.Resize(name_, max_holders);
  if (status.ok()) max_holders_ = max_holders;
  return status;
}

}  // namespace holdfast
