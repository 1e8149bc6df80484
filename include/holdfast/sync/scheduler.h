// Runs functions on a schedule. Each run takes place on only one host.
//
//   holdfast::Scheduler scheduler(client);
//   scheduler.Add("nightly-report", *CronTimes::Parse("30 2 * * *", "Europe/Berlin"), WriteReport);
//   scheduler.Add("sweep", *CronTimes::Every(30s), [&](const holdfast::JobRun& run) {
//     return store.Sweep(run.fence());
//   });
//   scheduler.Run(stop);  // Until a stop request on `stop`. Or Start(), and later Stop().
//
// All hosts run this code, and each time that a job is due, one of them runs it.
// `holdfast schedule` does the same for commands, and holdfast/co_scheduler.h for coroutines.
// docs/advanced/scheduler.md explains failures and deploys, and the exact rules are in
// docs/internals/jobs.md, Job records.
#ifndef HOLDFAST_SYNC_SCHEDULER_H_
#define HOLDFAST_SYNC_SCHEDULER_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "holdfast/admin.h"
#include "holdfast/cron.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/always_false.h"
#include "holdfast/detail/status_call.h"
#include "holdfast/held.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast {

namespace detail {
class SchedulerState;

template <class Times>
absl::Status RefuseSchedule() {
  static_assert(
      kAlwaysFalse<Times>,
      "create the schedule with CronTimes::Parse(\"0 3 * * *\") or CronTimes::Every(30s), "
      "check times.ok(), and then pass *times");
  return absl::OkStatus();
}
}  // namespace detail

// The options of one job of a Scheduler. All hosts must have the same options for a job, except
// `ttl` and `max_run`.
struct JobOptions {
  // What happens if a run is due while the job's previous run is still in progress, on any host. By
  // default, the new run is skipped.
  Overlap overlap = Overlap::kSkip;
  // Which runs the scheduler makes up for after an outage in which the job could not run. By
  // default, it runs the job once, for the most recent scheduled time that was missed.
  Missed missed = Missed::kLatest;
  // Delays the start of each run by up to this long, so that jobs with the same schedule do not all
  // start at once. The limit is a day. The delay is derived from the job's name, so it is the same
  // for every run of the job. The delay does not change `JobRun::planned`.
  std::chrono::seconds spread{0};
  // The TTL of the job's lock, which is how long the lock stays taken if the host crashes during a
  // run. The lock is extended automatically while the function runs, up to `max_run`. The default
  // is lowered to `ClientOptions::max_ttl` if necessary.
  std::chrono::milliseconds ttl = AcquireOptions{}.ttl;
  // The longest time for which a run holds the job's lock. After that, the lock is lost even if the
  // function is still running. 0 means no limit, so a function that hangs blocks the job on all
  // hosts. If runs may overlap (Overlap::kAllow), a run holds no lock, and this option only sets
  // the time after which `JobRun::stop()` tells the function to end.
  std::chrono::milliseconds max_run{0};
  // How many times a failed run is retried, at most 100. The same host makes all attempts, and
  // holds the job's lock between them.
  int retries = 0;
  // The pause before each retry of a failed run, at most a day. With `retries`, it must be shorter
  // than any `max_run`, which counts these pauses too.
  std::chrono::milliseconds retry_delay{10'000};
  // Whether to run the job if Redis cannot tell whether it has already run, because a restart or
  // failover may have lost the record. By default, the run is skipped.
  Unknown unknown = Unknown::kSkip;
  // If this is set, the pause doubles with each retry, from `retry_delay` up to this value, which
  // is at most a day. With 0, all pauses are the same.
  std::chrono::milliseconds max_retry_delay{0};
  // How many times a run may be started again if it is interrupted, from 0 to 10. That is the case
  // if its host dies, its lock is lost, a shutdown cuts it short, or the function returns
  // kCancelled. One scheduler then repeats the run with a larger fencing token, so the work must be
  // safe to repeat. A run whose function has returned before JobRun::stop() fires is not
  // repeated, whether it has succeeded or failed.
  //
  // Once the job's next run is due, an interrupted run is recovered only with Missed::kAll. If
  // every run must finish, also set Overlap::kQueue. Overlap::kAllow is refused.
  int recoveries = 0;
};

// Describes the current run to a job's function. A JobRun is valid until the function returns.
class JobRun {
 public:
  // Creates a JobRun. The scheduler creates one for each run, so you need this constructor only to
  // call a job's function in a test.
  JobRun(std::chrono::sys_seconds planned, const Held& held, std::stop_token stop, int attempt = 1)
      : planned_(planned), held_(held), stop_(std::move(stop)), attempt_(attempt) {}

  // Returns the time for which this run was scheduled, which is the same on all hosts.
  std::chrono::sys_seconds planned() const { return planned_; }

  // Returns the fencing token of the job's lock. Send it with each write, so that your database can
  // reject late writes from an earlier run.
  std::uint64_t fence() const { return held_.fence(); }

  // Returns a read-only view of the job's lock, which tells how much longer the lock is valid.
  const Held& held() const { return held_; }

  // Returns a stop token that fires when the job should end: either its lock is about to be lost,
  // or the scheduler was asked to stop and the grace period for running jobs
  // (`SchedulerOptions::patience`) is over. The run then counts as failed even if the function
  // returns success, and is not retried. It is started again only with `JobOptions::recoveries`.
  std::stop_token stop() const { return stop_; }

  // Returns 1 for the first call of the function in this run, 2 for its first retry, and so on.
  int attempt() const { return attempt_; }

  // Returns 0 for the first start of this run. If the run was interrupted and is being repeated
  // (`JobOptions::recoveries`), returns the number of this recovery, from 1. Each recovery has its
  // own retries, so attempt() starts at 1 again.
  int recovery() const { return held_.recovery(); }

 private:
  std::chrono::sys_seconds planned_;
  const Held& held_;
  std::stop_token stop_;
  int attempt_;
};

// What happened to one scheduled run of a job, as this host saw it. A Scheduler passes it to
// `SchedulerOptions::on_event`.
struct JobEvent {
  // The ways in which a scheduled run can end on this host.
  enum class Kind : std::uint8_t {
    kRan,        // The function returned success.
    kFailed,     // The function returned an error or threw, or a shutdown cut it short.
    kLost,       // The function ran, but its lock was lost before it returned.
    kElsewhere,  // The job did not run here, because another host ran it or it is paused.
    kSkipped,    // The run was skipped, because the job's previous run was still in progress.
    kNotRun,     // The run was missed, or it is unknown whether any host has run it.
  };
  // Whether this host ran the job, and with what result.
  Kind kind = Kind::kRan;
  // The job's name. The string is valid only until `on_event` returns.
  std::string_view job = {};
  // The time for which the run was scheduled.
  std::chrono::sys_seconds planned{};
  // Whether this run made up for a scheduled time that had been missed, for example in an outage.
  bool late = false;
  // OK if `kind` is kRan. Otherwise, the reason why the run failed or did not take place here.
  absl::Status status = {};
  // The fencing token of the run, or 0 if the function did not run on this host.
  std::uint64_t fence = 0;
  // How long the job's function ran on this host, including any retries and the pauses between
  // them.
  std::chrono::nanoseconds took{0};
  // Set if the event reports that the job has no recorded run for one or more consecutive scheduled
  // times, for example after an outage. One event covers that whole range of times, and `planned`
  // is the last of them.
  std::optional<JobRecord::Gap> gap = {};
  // The errors of the attempts that were retried (`JobOptions::retries`), the first one first.
  // `status` describes only the last attempt, so this list is not empty for a run that has
  // succeeded on a retry.
  std::vector<absl::Status> retried_errors = {};
  // The `JobRun::recovery()` of the run, or 0 if the function did not run on this host.
  int recovery = 0;
};

// Returns the name of a kind of event: "ran", "failed", "lost", "elsewhere", "skipped" or
// "not_run".
const char* JobEventName(JobEvent::Kind kind);

// The options of a Scheduler.
struct SchedulerOptions {
  // How long running jobs may continue after the scheduler is asked to stop, before JobRun::stop()
  // tells them to end. The default is below the 30 s after which Kubernetes kills a pod.
  std::chrono::milliseconds patience{25'000};
  // A callback that receives the outcome of each scheduled run. If the job ran on this host, the
  // callback is called on the job's thread. Otherwise it is called on the thread of
  // `Scheduler::Run`, and should return quickly. It may be called on several threads at once, and
  // must not throw.
  std::function<void(const JobEvent&)> on_event = {};
  // A callback that receives the scheduler's messages for your log. `job` is the job's name, or is
  // empty if the message concerns all jobs. The callback runs on the thread of `Scheduler::Run`, so
  // it should return quickly, and it must not throw.
  //
  // The messages report that a run or one of its attempts has failed, that a run has to wait, that
  // a schedule was stored in Redis, that a job is blocked, or that this host does not run a job
  // because another host has stored a different schedule for it. Without this callback, the
  // failures go to the client's log (`ClientOptions::observer`), which by default is stderr.
  std::function<void(std::string_view job, std::string_view text)> on_notice = {};
  // How many jobs may run at the same time on this host, or 0 for no limit. At the limit, a run
  // that becomes due waits until another run has ended, and another host may take it in the
  // meantime.
  std::size_t max_running = 0;
  // A name for the place where your jobs are defined, such as the name of your program. Set it so
  // that Holdfast can tell when you have deleted a job. Holdfast then retires the job, which means
  // that the job is no longer reported as overdue. That happens in two cases:
  //   - You call `Scheduler::Remove` for the job.
  //   - A later scheduler on the same host, with the same `source`, does not have the job. To count
  //     as this scheduler's successor, it must have at least one of this scheduler's other jobs.
  //
  // Add all jobs before you call `Scheduler::Run`. Otherwise a job may be retired before you add
  // it, and it then does not make up for missed runs.
  std::string source = {};
  // A name for all schedulers that should have the same jobs, such as the name of your service. It
  // has at most 64 bytes. Set it so that Holdfast can tell when a new version of your service has
  // deleted a job, even if that version runs on other hosts. Holdfast then retires the job, which
  // means that the job is no longer reported as overdue. If you set neither `group` nor `source`,
  // jobs are never retired automatically.
  std::string group = {};
};

// Counts the outcomes of one job on this host, since the scheduler was created.
struct JobStats {
  std::string job;              // The job's name.
  std::uint64_t ran = 0;        // The runs whose function returned success.
  std::uint64_t failed = 0;     // The runs whose function failed, or was cut short by a shutdown.
  std::uint64_t lost = 0;       // The runs that lost their lock before the function returned.
  std::uint64_t elsewhere = 0;  // The runs that another host took, or that were due while paused.
  std::uint64_t skipped = 0;    // The runs skipped because the previous one was in progress.
  std::uint64_t not_run = 0;    // How often runs were reported as missed or of unknown outcome.
  std::uint64_t late = 0;       // The runs on this host that made up for a missed time.
};

// Formats the result of `Scheduler::GetStats` in the text exposition format of Prometheus. The text
// has these metrics:
//   - holdfast_scheduler_runs_total, with the labels `job_name` and `result`.
//   - holdfast_scheduler_late_total, with the label `job_name`.
//
// `labels` has extra labels for each sample, such as `service="shop"`. In a job's name, invalid
// UTF-8 becomes \xNN, and a literal \x becomes \x5cx.
std::string PrometheusText(const std::vector<JobStats>& stats, std::string_view labels = {});

// Runs functions on a schedule, so that each run takes place on only one host. Each run gets a
// thread of its own. The schedulers store each job's schedule in Redis. If hosts have different
// schedules for a job, the schedule that was added last applies, and hosts with another schedule do
// not run the job.
//
// Threads: all members may be called from any thread.
// Signals: the thread of a run has the signal mask of the thread that called Run() or Start(), so
//   processes that a job starts inherit that mask.
// Destruction: the destructor calls Stop(), which waits for the running jobs. So a job or a
//   callback must not destroy its own scheduler.
class Scheduler {
 public:
  // Creates a scheduler that has no jobs yet. Call Add() for each job, and then call Run() or
  // Start().
  explicit Scheduler(BlockingClient client, SchedulerOptions options = {});

  // Calls Stop(), and so waits for the running jobs.
  ~Scheduler();

  // A Scheduler cannot be copied.
  Scheduler(const Scheduler&) = delete;
  // A Scheduler cannot be assigned to.
  Scheduler& operator=(const Scheduler&) = delete;

  // Adds a job that calls `function` at the given times. You may add jobs while the scheduler is
  // running. `function` takes a `const JobRun&`, the std::stop_token of JobRun::stop(), or no
  // arguments. It may be move-only, and all runs call the same object. Two runs of the job never
  // overlap, unless a lock was lost or JobOptions::overlap allows it.
  //
  // A run fails if the function throws, or returns an error in an absl::Status, an absl::StatusOr
  // or a std::expected. An exception, or an error of another type than absl::Status, gets the code
  // kUnknown. The job's history in Redis has only the code, and the message is logged (see
  // `SchedulerOptions::on_notice`). Any other result is a success, and its value is dropped, even
  // if it is an exit code. A result that could hide a failure, such as a bool or a std::error_code,
  // does not compile.
  // Errors: kInvalidArgument if the name is invalid or taken, if an option is out of bounds (for
  //   example, a `ttl` above `ClientOptions::max_ttl`), or if the client is `read_only`. kCancelled
  //   if the client is closed, and kFailedPrecondition if it was created before a fork.
  template <class Function>
  absl::Status Add(const std::string& job, CronTimes times, Function function,
                   JobOptions options = {}) {
    return AddJob(job, std::move(times), detail::ToStatusCall<JobRun>(std::move(function)),
                  options);
  }

  // Does not compile, because a schedule can be invalid. Create it with `CronTimes::Parse` or
  // `CronTimes::Every`, check the result, and pass `*times`.
  template <class Times, class Function>
    requires(!std::is_convertible_v<Times, CronTimes>)
  absl::Status Add(const std::string&, Times&&, Function, JobOptions = {}) {
    return detail::RefuseSchedule<Times>();
  }

  // Removes a job from this scheduler, and returns false if there is no such job. A run in progress
  // continues. To change a job, remove it and add it again.
  //
  // The job's schedule stays in Redis, so the job is reported as overdue if no other host runs it.
  // To prevent that, call `Client::RetireJob`, or set `SchedulerOptions::source` so that Remove
  // retires the job for you.
  bool Remove(std::string_view job);

  // Makes an extra run of a job on this host, outside its schedule, as `holdfast jobs run` does. It
  // returns at once, and `SchedulerOptions::on_event` receives the outcome, also if the run cannot
  // start, for example because the job is paused or its previous run is in progress. The run has
  // the present time as its scheduled time, and the job's options except `recoveries`.
  //
  // If the scheduler is not running, or has reached `max_running`, the run starts later, and
  // further calls for the job in that time cause no further run. With Overlap::kQueue, the run
  // waits for up to 10 s for the previous run to end. A job's runs never start out of order, so the
  // extra run displaces an earlier one that is still to be caught up or recovered, or that `spread`
  // delays.
  // Errors: kNotFound if this scheduler has no such job. kCancelled if the client is closed, and
  //   kFailedPrecondition if it was created before a fork.
  absl::Status RunNow(std::string_view job);

  // Runs the jobs at their scheduled times, and blocks until you request a stop through `stop`.
  // Errors: kFailedPrecondition if the scheduler is already running, or if its client was created
  //   before a fork. kResourceExhausted if no file descriptor is available.
  // Cancellation: after the stop request, Run starts no more jobs, waits for the running functions,
  //   and returns OK. A function that ignores JobRun::stop() delays the return.
  absl::Status Run(std::stop_token stop);

  // Starts to run the jobs at their scheduled times, and returns at once. The scheduler runs on a
  // background thread, which has all signals blocked, until you call Stop().
  // Errors: kFailedPrecondition if the scheduler is already running, or if its client was created
  //   before a fork. kResourceExhausted if no thread or file descriptor is available.
  absl::Status Start();

  // Stops the scheduler that Start() started, and waits for the running jobs. As with a stop
  // request to Run(), no more jobs start, and JobRun::stop() fires after
  // `SchedulerOptions::patience`. Returns the result of the background call of Run(), or OK if the
  // scheduler was not started. You may call Start() again afterwards.
  // Errors: kFailedPrecondition if one of the scheduler's own jobs or callbacks calls Stop(),
  //   because the caller cannot wait for itself. The scheduler stops even in that case.
  // Threads: do not call Stop() in a callback that the BlockingClient runs, such as an observer.
  absl::Status Stop();

  // Returns for each job how many runs have succeeded, failed, were skipped and so on, as this host
  // saw them. The jobs are in the order in which they were added.
  std::vector<JobStats> GetStats() const;

 private:
  absl::Status AddJob(const std::string& job, CronTimes times, detail::StatusCall<JobRun> call,
                      const JobOptions& options);

  std::unique_ptr<detail::SchedulerState> state_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_SCHEDULER_H_
