#include "holdfast/semaphore.h"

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
                            .auto_extend = true,
                            .max_hold = options_.max_hold,
                            .max_holders = max_holders_};
  // The client would take 0 for an exclusive lock.
  RETURN_IF_ERROR(core::CheckPermits(options.max_holders));
  bool is_last = false;
  while (true) {
    absl::StatusOr<BlockingLock> permit = client_.Acquire(name_, options, cancel);
    if (!IsMisconfigured(permit.status())) return permit;
    // A Resize() of this object may be the cause, and may still wait for a silent node.
    const int stored = GetFailure(permit.status())->max_holders;
    const int next = stored > 0 && stored == resizing_to_ ? stored : max_holders_.load();
    if (next == options.max_holders || is_last) return permit;
    options.max_holders = next;
    const auto left = wait - (std::chrono::steady_clock::now() - start);
    options.wait = std::max(std::chrono::ceil<std::chrono::milliseconds>(left), {});
    is_last = options.wait.count() == 0;
  }
}

absl::Status Semaphore::Resize(int max_holders) {
  // GetStats() fails in a callback of the client, and so keeps a callback from waiting for another
  // Resize().
  RETURN_IF_ERROR(client_.GetStats().status());
  const std::lock_guard guard(resizing_);
  resizing_to_ = max_holders;
  absl::Status status = client_.Resize(name_, max_holders);
  if (status.ok()) max_holders_ = max_holders;
  resizing_to_ = 0;
  return status;
}

}  // namespace holdfast
