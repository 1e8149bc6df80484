// What Mutex and SharedMutex have in common.
#ifndef HOLDFAST_LOCK_MUTEX_CALLS_H_
#define HOLDFAST_LOCK_MUTEX_CALLS_H_

#include <exception>

#include "absl/status/status.h"
#include "holdfast/blocking.h"
#include "holdfast/errors.h"

namespace holdfast::detail {

// Whether waiting longer may help.
inline bool MayPass(const absl::Status& status) {
  return IsHeldByOther(status) || IsUndecided(status) || IsNoQuorum(status);
}

inline absl::Status ReleaseQuietly(BlockingLock& lock) noexcept {
  try {
    return lock.Release();
  } catch (const std::exception&) {
    return absl::ResourceExhaustedError("no memory to wait for the release");
  }
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_MUTEX_CALLS_H_
