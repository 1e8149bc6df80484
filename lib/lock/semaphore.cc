#include "holdfast/sync/semaphore.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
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
  const auto start = std::chrono::steady_clock::now();
  AcquireOptions options = {.ttl = options_.ttl,
                            .wait = wait,
                            .max_hold = options_.max_hold,
                            .max_holders = max_holders_};
  // The number is checked here, because the client would take 0 as a request for an exclusive lock.
  RETURN_IF_ERROR(core::CheckPermits(options.max_holders));
  bool is_last_attempt = false;
  while (true) {
    absl::StatusOr<BlockingLock> permit = client_.Acquire(name_, options, cancel);
    if (!IsMisconfigured(permit.status())) return permit;

    // The nodes may store another number of permits because of a Resize() of this object. In that
    // case, retry with the new number, even if Resize() is still waiting for a silent node.
    const int stored_permits = GetFailure(permit.status())->max_holders;
    const bool is_resizing_to_stored = stored_permits > 0 && stored_permits == resizing_to_;
    const int current_permits = is_resizing_to_stored ? stored_permits : max_holders_.load();
    if (current_permits == options.max_holders || is_last_attempt) return permit;
    options.max_holders = current_permits;
    const auto time_left = wait - (std::chrono::steady_clock::now() - start);
    options.wait = std::max(std::chrono::ceil<std::chrono::milliseconds>(time_left), {});
    is_last_attempt = options.wait.count() == 0;
  }
}

absl::Status Semaphore::Resize(int max_holders) {
  // A callback must not block on the mutex below, which another thread's Resize() may hold.
  RETURN_IF_ERROR(detail::CheckMayBlock(client_));
  const detail::MutexLock guard(resizing_);
  resizing_to_ = max_holders;
  absl::Status status = client_.Resize(name_, max_holders);
  if (status.ok()) max_holders_ = max_holders;
  resizing_to_ = 0;
  return status;
}

}  // namespace holdfast
