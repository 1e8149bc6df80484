// Runs a job on only one of the hosts that start it. Use this header if your program knows when a
// job is due. Use holdfast/sync/scheduler.h to have jobs started on a schedule.
//
//   absl::Status done = holdfast::RunOnce(client, "report", {.instant = due}, [&] { … });
//   if (holdfast::IsAlreadyRun(done)) …     // Another host has run it.
//
// `due` is the scheduled time of the run, which is the same on all hosts. If each host has its own
// timer, set `instant` to the local start time, and `apart` to how much the start times may differ.
//
// For coroutines, see CoRunOnce in holdfast/co_schedule.h, or in holdfast/sync/boost_asio.h for
// Boost.Asio. The exact rules are in docs/internals/jobs.md, Once per scheduled time.
#ifndef HOLDFAST_SYNC_RUN_ONCE_H_
#define HOLDFAST_SYNC_RUN_ONCE_H_

#include <chrono>
#include <optional>
#include <stop_token>
#include <string_view>
#include <utility>

#include "holdfast/detail/always_false.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "holdfast/sync/atomize.h"
#include "holdfast/sync/client.h"

namespace holdfast {

// The options of RunOnce. You must set `instant`, the scheduled time of the run.
struct RunOnceOptions {
  // The scheduled time of the run, which identifies the run on all hosts. If each host starts the
  // job by its own timer, pass the local start time instead, and set `apart`. The time may be at
  // most 31 days in the past and 1 s in the future (see also `Firing::instant`).
  //
  // It can be any time of the system clock. But `system_clock::now()` differs on each host, so each
  // would run the job. Without `apart`, a time that is not a whole millisecond is therefore refused
  // with kInvalidArgument.
  Firing::Instant instant{};
  // Calls whose values of `instant` differ by less than this count as the same run, so only one of
  // them runs the job. Set it if each host starts the job by its own timer, to a little more than
  // the largest difference between the hosts' start times. All hosts must use the same value, which
  // is at most a year.
  std::chrono::milliseconds apart{0};
  // What happens if the job's previous run is still in progress. By default, the new run is
  // skipped, and RunOnce returns an error for which IsHeldByOther() is true.
  Overlap overlap = Overlap::kSkip;
  // Set this only if you are making up for a missed run, whose time is `instant`. Its value is the
  // job's most recent scheduled time, which must not be earlier than `instant`.
  //
  // The option keeps a new job from running for times before it existed. If Redis has no record of
  // the job, the function is not called, and RunOnce returns an error for which IsAlreadyRun() is
  // true.
  std::optional<Firing::Time> catch_up_to = {};
  // How long RunOnce keeps trying to get the job's lock. If this time runs out, the function is not
  // called, and RunOnce returns an error that gives the reason. RunOnce has to wait in these cases:
  //   - Too few servers can be reached.
  //   - Another host holds the job's lock, but has not yet recorded that it has started the job.
  //   - The job's previous run is still in progress, and `overlap` is Overlap::kQueue.
  //
  // After a restart with its data, Redis grants no locks for `ClientOptions::max_ttl`, counted from
  // the first client's contact. RunOnce waits until that time is over, even if `wait` is shorter.
  std::chrono::milliseconds wait{10'000};
  // The TTL of the job's lock, which is how long the lock stays taken if the host crashes during a
  // run. The lock is extended automatically while the function runs, up to `max_run`.
  std::chrono::milliseconds ttl = AcquireOptions{}.ttl;
  // The longest time for which a run holds the job's lock. After that, the lock is lost even if the
  // function is still running. 0 means no limit, so a function that hangs blocks the job on all
  // hosts. If runs may overlap (Overlap::kAllow), a run holds no lock, and this option only sets
  // the time after which `Held::lost()` tells the function to end.
  std::chrono::milliseconds max_run{0};
  // Whether to run the job if Redis cannot tell whether it has already run, because a restart or
  // failover may have lost the record. By default, the run is skipped.
  //
  // After such a restart or failover, Redis grants no locks for a while. With Unknown::kRun,
  // RunOnce waits until that time is over, and only then starts to count `wait`. It does not wait
  // if `wait` is 0.
  Unknown unknown = Unknown::kSkip;
  // How many times the run may be started again if it is interrupted, from 0 to 10. That is the
  // case if its process dies, its lock is lost, or the function returns kCancelled. The next call
  // for the same scheduled time, such as a queue's redelivery, then runs the function with a larger
  // fencing token, and `Held::recovery()` counts these starts. So the work must be safe to repeat.
  // A run that has succeeded or failed under its lock is not repeated.
  //
  // While another host has the run in progress, RunOnce waits for its result, for at least `ttl`
  // plus 1 s unless `wait` is 0. If the run is still in progress then, RunOnce returns an error for
  // which IsHeldByOther() is true.
  // Limits: `overlap` must not be kAllow. `instant` must be a whole second, unless `apart` is at
  //   least 100 ms.
  int recoveries = 0;
};

namespace detail {

inline Firing ToFiring(const RunOnceOptions& options) {
  return {.instant = options.instant,
          .apart = options.apart,
          .overlap = options.overlap,
          .catch_up_to = options.catch_up_to,
          .unknown = options.unknown,
          .waits_for_quarantine = options.unknown == Unknown::kRun,
          .trigger = options.apart.count() > 0 ? Trigger::kTimer : Trigger::kSchedule,
          .recoveries = options.recoveries};
}

inline AcquireOptions ToAcquire(const RunOnceOptions& options) {
  return {.ttl = options.ttl,
          .wait = options.wait,
          .max_hold = options.max_run,
          .firing = ToFiring(options)};
}

}  // namespace detail

// Runs a job on only one of the hosts that call RunOnce with the same `job` name and the same
// scheduled time (`options.instant`). That host calls `function` under the lock named `job`, and
// the other hosts get an error. `function` takes no arguments, or a `const Held&` through which it
// can check the lock. It can be any callable, also one that is mutable or move-only.
// Result: what the function returns, as an absl::Status or absl::StatusOr (see `Atomized`). An
//   error in a std::expected of any type counts as a failure in the job's history.
// Errors: the function's own error, or an error of the lock as for `Atomized`. In particular:
//   - IsAlreadyRun(status) is true if another client has started the job for this scheduled time or
//     a later time, or if the job is paused. GetFailure(status) names that client, and its
//     `outcome` says whether this run has succeeded, has failed, or was overtaken by a later one.
//   - IsHeldByOther(status) is true if the job's previous run is still in progress.
//     GetFailure(status) names the client that is running it. The job's history shows this run as
//     skipped, unless a later call makes it after all.
//   - IsRunRefused(status) is true if the servers will never accept this run, usually because they
//     may have lost its record in a restart or failover. Do not try again.
//
// If IsHeldByOther, IsUndecided or IsNoQuorum is true for the error, it is possible that no host
// has run the job for this scheduled time. You can call RunOnce again, or skip the run.
// Failures: once the function has started, the run counts as done, even if the function fails or
//   throws. If the process dies, no other host repeats the run either, unless you set
//   `RunOnceOptions::recoveries`.
// Cancellation: a stop request on `cancel` ends the wait for the lock with kCancelled. A running
//   function is not interrupted.
template <class Function>
auto RunOnce(const BlockingClient& client, std::string_view job, RunOnceOptions options,
             Function&& function, std::stop_token cancel = {}) {
  detail::JobCalls::SyncJob(client, job);
  detail::KeptFunction<Function> callable = std::forward<Function>(function);
  const auto call = [&callable](const Held& held) -> decltype(auto) {
    return detail::CallOnce(callable, held);
  };
  const detail::Decoration<BlockingClient, detail::FixedChannel, decltype(call)> run = {
      client, detail::ToAcquire(options), {Names(job)}, call};
  auto result = detail::CallUnderLock(run, cancel);
  if (result.ok()) return result;
  return decltype(result)(detail::JobCalls::RecordIfRefused(client, job, detail::ToFiring(options),
                                                            detail::StatusOf(result)));
}

// Does not compile, because only the scheduled time tells the hosts which calls are the same run.
// Pass `{.instant = due}` before the function.
template <class Job, class Function>
auto RunOnce(const BlockingClient&, const Job&, const Function&) {
  static_assert(detail::kAlwaysFalse<Function>,
                "pass the scheduled time of the run, as in RunOnce(client, job, {.instant = due}, "
                "function). If each host has its own timer, pass {.instant = now, .apart = 30s}");
}

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_RUN_ONCE_H_
