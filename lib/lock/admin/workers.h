// Finds the worker that runs under a kept lock: the holder of its takeover lock (T1).
#ifndef HOLDFAST_LOCK_ADMIN_WORKERS_H_
#define HOLDFAST_LOCK_ADMIN_WORKERS_H_

#include <span>

#include "absl/functional/any_invocable.h"
#include "holdfast/verdict.h"
#include "lock/admin/lock_key.h"
#include "lock/client_state.h"

namespace holdfast::admin {

// Passes `lock` to `done`, with `worker` and `is_worker_unknown` set. `keys` are those from which
// the verdict was made. A lock that is not kept is passed on at once, without a request.
void FindWorker(detail::ClientState& client, LockVerdict lock, std::span<const LockKey> keys,
                absl::AnyInvocable<void(LockVerdict)> done);

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_WORKERS_H_
