// Runs coroutines on a schedule, on the executor of a Client. Each run takes place on only one
// host.
//
//   holdfast::CoScheduler scheduler(client);
//   absl::Status added = scheduler.Add("sweep", *CronTimes::Every(30s),
//       [&](const holdfast::JobRun& run) -> asio::awaitable<absl::Status> {
//         co_return co_await store.Sweep(run.fence());
//       });
//   co_await (scheduler.Run(asio::use_awaitable) || signals.async_wait(asio::use_awaitable));
#ifndef HOLDFAST_CO_SCHEDULER_H_
#define HOLDFAST_CO_SCHEDULER_H_

#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "holdfast/client.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/co_call.h"
#include "holdfast/sync/scheduler.h"

namespace holdfast {

namespace detail {
class JobTable;
}  // namespace detail

// Runs coroutines on a schedule, so that each run takes place on only one host. A CoScheduler has
// the same options, events and counters as a `Scheduler` (holdfast/sync/scheduler.h), but runs on
// the executor of a Client, and starts no thread. Some hosts may use a Scheduler and others a
// CoScheduler for the same job.
//
// Threads: all members may be called from any thread, and the executor may have many threads. Each
//   run has a strand of its own. The callbacks of SchedulerOptions run on the executor, and must
//   not block it. With several threads, calls of `on_event` may overlap.
// Lifetime: a CoScheduler holds a copy of the Client, and must not outlive the executor's context.
// Destruction: the destructor asks Run to stop, but does not wait for it. Everything that the jobs
//   and callbacks refer to must live until Run has completed.
class CoScheduler {
 public:
  // Creates a scheduler that has no jobs yet. Call Add for each job, and then call Run.
  explicit CoScheduler(Client client, SchedulerOptions options = {});

  // Asks Run to stop, but does not wait for it. Everything that the jobs and callbacks refer to
  // must live until Run has completed.
  ~CoScheduler();

  // A CoScheduler cannot be copied.
  CoScheduler(const CoScheduler&) = delete;
  // A CoScheduler cannot be assigned to.
  CoScheduler& operator=(const CoScheduler&) = delete;

  // Adds a job that runs the coroutine `function` at the given times, as `Scheduler::Add` does.
  // `function` takes a `const JobRun&`, a std::stop_token or no arguments, and returns an
  // asio::awaitable of any result that `Scheduler::Add` accepts. The scheduler stores the function,
  // so the captures of a lambda stay valid while it runs.
  // Cancellation: when the job should end (JobRun::stop() fires), the coroutine is cancelled. The
  //   operation that it awaits is aborted, and a later co_await throws. Whether the coroutine lets
  //   that exception escape or returns success, the run is reported as kLost if its lock was lost,
  //   and otherwise as kFailed with the status kCancelled. To await something after the
  //   cancellation, first call asio::this_coro::reset_cancellation_state.
  template <class Function>
  absl::Status Add(const std::string& job, CronTimes times, Function function,
                   JobOptions options = {}) {
    return AddJob(job, std::move(times), detail::ToAsyncCall<JobRun>(std::move(function)), options);
  }

  // Does not compile, because a schedule can be invalid. Create it with `CronTimes::Parse` or
  // `CronTimes::Every`, check the result, and pass `*times`.
  template <class Times, class Function>
    requires(!std::is_convertible_v<Times, CronTimes>)
  absl::Status Add(const std::string&, Times&&, Function, JobOptions = {}) {
    return detail::RefuseSchedule<Times>();
  }

  // Removes a job from this scheduler, as `Scheduler::Remove` does, and returns false if there is
  // no such job. A run in progress continues.
  bool Remove(std::string_view job);

  // Makes an extra run of a job on this host, outside its schedule, as `Scheduler::RunNow` does. It
  // returns at once, and `SchedulerOptions::on_event` receives the outcome.
  absl::Status RunNow(std::string_view job);

  // Returns for each job how many runs have succeeded, failed, were skipped and so on, as this host
  // saw them. The jobs are in the order in which they were added.
  std::vector<JobStats> GetStats() const;

  // Runs the jobs at their scheduled times, until you cancel the operation or request a stop
  // through `stop`.
  // Signature: void(absl::Status).
  // Errors: kFailedPrecondition if the scheduler is already running, or if its client was created
  //   before a fork.
  // Cancellation: after a cancellation or a stop request, Run starts no more jobs. It cancels the
  //   jobs that are still running when `SchedulerOptions::patience` is over, and completes with OK
  //   once all jobs have ended. `Client::Close` does not end Run, so close the client after Run has
  //   completed.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Run(std::stop_token stop, CompletionToken&& completion_token) {
    return detail::InitiateStoppable(
        std::forward<CompletionToken>(completion_token), parts_.client.get_executor(),
        [parts = parts_, stop = std::move(stop)](const std::stop_token& cancelled,
                                                 detail::Completion<absl::Status> done) {
          StartRun(parts, stop, cancelled, std::move(done));
        });
  }

  // Runs the jobs at their scheduled times, until you cancel the operation or destroy the
  // CoScheduler. This overload takes no stop token, and is otherwise the same as
  // `Run(stop, completion_token)`.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Run(CompletionToken&& completion_token) {
    return Run(std::stop_token(), std::forward<CompletionToken>(completion_token));
  }

 private:
  struct Parts {
    Client client;
    std::shared_ptr<detail::JobTable> jobs;
    std::stop_source destroyed;
  };

  absl::Status AddJob(const std::string& job, CronTimes times, detail::AsyncCall<JobRun> call,
                      const JobOptions& options);
  static void StartRun(const Parts& parts, const std::stop_token& stop,
                       const std::stop_token& cancelled, detail::Completion<absl::Status> done);

  Parts parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CO_SCHEDULER_H_
