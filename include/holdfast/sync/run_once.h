// Runs a job on only one of the hosts that start it. Use this header if your program knows when a
// job is due. Use holdfast/sync/scheduler.h to have jobs started on a schedule.
//
//   absl::Status done = holdfast::RunOnce(client, "report", {.instant = due}, [&] { … });
//   if (holdfast::IsAlreadyRun(done)) …     // Another host has run it.
//
// `due` is the scheduled time of the run, which is the same on all hosts. If each host has its own
// timer, set `instant` to the local start time, and `apart` to how much the start times may differ.
//
// For coroutines, see holdfast/co_schedule.h. The exact rules are in docs/internals/jobs.md, Once
// per scheduled time.
#ifndef HOLDFAST_SYNC_RUN_ONCE_H_
#define HOLDFAST_SYNC_RUN_ONCE_H_

#include <chrono>
#include <optional>
#include <stop_token>
#include <string_view>
#include <type_traits>
#include <utility>

#include "holdfast/detail/held_call.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "holdfast/sync/atomize.h"
#include "holdfast/sync/client.h"

namespace holdfast {

// The options of RunOnce. You must set `instant`, the scheduled time of the run.
struct RunOnceOptions {
  // The scheduled time of the run, which identifies the run on all hosts. If each host has its own
  // timer, pass the local start time, and set `apart`. `Firing::instant` has the limits.
  Firing::Time instant{};
  // How much the hosts' values of `instant` may differ for the same run, if each host has its own
  // timer. Times that differ by less count as one run. All hosts must use the same value, which is
  // at most a year.
  std::chrono::milliseconds apart{0};
  // What happens if the job's previous run is still in progress. By default, the call fails with
  // IsHeldByOther.
  Overlap overlap = Overlap::kSkip;
  // Set this to the latest scheduled time that has passed if you are catching up on a missed run.
  // It keeps a new job, which has missed nothing, from running for past times: the call then fails
  // with IsAlreadyRun. It must not be earlier than `instant`.
  std::optional<Firing::Time> catch_up_to = {};
  // How long to keep trying while another host is about to run the job, or while too few servers
  // can be reached. With Overlap::kQueue, it also limits the wait for the previous run.
  std::chrono::milliseconds wait{10'000};
  // The TTL of the job's lock, which is how long the lock outlives a host that crashes. The lock is
  // extended automatically while the function runs, up to `max_run`.
  std::chrono::milliseconds ttl = AcquireOptions{}.ttl;
  // The longest time for which a run holds the job's lock. 0 means no limit, so a function that
  // hangs blocks the job on all hosts. With Overlap::kAllow, a run holds no lock, so this only sets
  // the time after which `Held::lost()` tells the function to end.
  std::chrono::milliseconds max_run{0};
  // Whether to run the job if Redis cannot tell whether it has already run, because a restart or
  // failover may have lost the record. With Unknown::kRun, the call also waits until Redis grants
  // locks again after that event, and a non-zero `wait` counts from then.
  Unknown unknown = Unknown::kSkip;
};
static_assert(std::is_trivially_destructible_v<RunOnceOptions>);

namespace detail {

inline Firing ToFiring(const RunOnceOptions& options) {
  return {.instant = options.instant,
          .apart = options.apart,
          .overlap = options.overlap,
          .catch_up_to = options.catch_up_to,
          .unknown = options.unknown,
          .waits_for_quarantine = options.unknown == Unknown::kRun,
          .trigger = options.apart.count() > 0 ? Trigger::kTimer : Trigger::kSchedule};
}

inline AcquireOptions ToAcquire(const RunOnceOptions& options) {
  return {.ttl = options.ttl,
          .wait = options.wait,
          .auto_extend = true,
          .max_hold = options.max_run,
          .firing = ToFiring(options)};
}

template <class Function>
auto RunJobOnce(const BlockingClient& client, std::string_view job, const RunOnceOptions& options,
                Function function, const std::stop_token& cancel) {
  AdminCalls::SyncJob(client, job);
  const Decoration<BlockingClient, FixedChannel, Function> run = {
      client, ToAcquire(options), {Names(job)}, std::move(function)};
  auto result = detail::CallUnderLock(run, cancel);
  AdminCalls::RecordIfRefused(client, job, ToFiring(options), detail::StatusOf(result));
  return result;
}

}  // namespace detail

// Calls `function`, unless another client has started or will start this job for the same scheduled
// time. `function` may take a `const Held&`. `job` is also the name of the job's lock.
// Result: the result of the function, as a Status or StatusOr (see Atomized).
// Errors: the errors of Atomized, and
//   - IsAlreadyRun: another client has started the job, for this scheduled time or a later one, or
//     the job is paused. GetFailure() names the client.
//   - IsHeldByOther: the previous run is still in progress. GetFailure() names the holder.
//
// After IsHeldByOther, IsUndecided or IsNoQuorum, the job may not have run anywhere for this
// scheduled time. Call again, or skip the run.
// Failures: a run counts even if the function fails or throws. If the process dies, no client
//   repeats the run, because no client knows how far the run got.
// Cancellation: a stop request on `cancel` ends the wait for the lock with kCancelled. A running
//   function is not interrupted.
template <class Function>
auto RunOnce(const BlockingClient& client, std::string_view job, RunOnceOptions options,
             Function function, std::stop_token cancel = {}) {
  return detail::RunJobOnce(client, job, options, std::move(function), cancel);
}

// Warns at compile time that `function` is a coroutine, which needs CoRunOnce.
template <detail::CallsCoroutine Function>
[[deprecated(
    "RunOnce records success and releases the lock before a coroutine has run: use "
    "holdfast::CoRunOnce from holdfast/co_schedule.h")]] auto
RunOnce(const BlockingClient& client, std::string_view job, RunOnceOptions options,
        Function function, std::stop_token cancel = {}) {
  return detail::RunJobOnce(client, job, options, std::move(function), cancel);
}

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_RUN_ONCE_H_
