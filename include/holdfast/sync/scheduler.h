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
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/admin.h"
#include "holdfast/cron.h"
#include "holdfast/detail/status_call.h"
#include "holdfast/held.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast {

namespace detail {
class SchedulerState;
}  // namespace detail

// The options of one job of a Scheduler. All hosts must have the same options for a job, except
// `ttl` and `max_run`.
struct JobOptions {
  // What happens if a run is due while the job's previous run is still in progress, on any host. By
  // default, the new run is skipped.
  Overlap overlap = Overlap::kSkip;
  // Which of the runs that were due during an outage start when the outage is over. By default,
  // only the most recent run starts.
  Missed missed = Missed::kLatest;
  // The maximum start delay, at most a day. Each job gets a fixed delay that is derived from its
  // name, so that jobs with the same schedule do not all start at once. The delay does not change
  // `JobRun::planned`.
  std::chrono::seconds spread{0};
  // The TTL of the job's lock, which is how long the lock outlives a host that crashes. The lock is
  // extended automatically while the function runs, up to `max_run`.
  std::chrono::milliseconds ttl = AcquireOptions{}.ttl;
  // The longest time for which a run holds the job's lock. 0 means no limit, so a function that
  // hangs blocks the job on all hosts. With Overlap::kAllow, a run holds no lock, so this only sets
  // the time after which `JobRun::stop()` tells the function to end.
  std::chrono::milliseconds max_run{0};
  // How many times a failed run is retried, at most 100. The same host makes all attempts, and
  // holds the job's lock between them.
  int retries = 0;
  // The pause before each retry of a failed run, at most a day.
  std::chrono::milliseconds retry_delay{10'000};
  // Whether to run the job if Redis cannot tell whether it has already run, because a restart or
  // failover may have lost the record. By default, the run is skipped.
  Unknown unknown = Unknown::kSkip;
};

// Describes the current run to a job's function. A JobRun is valid until the function returns.
class JobRun {
 public:
  // Creates a JobRun. The scheduler does that, so you need it only to test a job.
  JobRun(std::chrono::sys_seconds planned, const Held& held, std::stop_token stop)
      : planned_(planned), held_(held), stop_(std::move(stop)) {}

  // Returns the time for which this run was scheduled, which is the same on all hosts.
  std::chrono::sys_seconds planned() const { return planned_; }

  // Returns the fencing token of the job's lock. Send it with each write, so that your database can
  // reject an earlier run.
  std::uint64_t fence() const { return held_.fence(); }

  // Returns a read-only view of the job's lock, which tells how much longer the lock is valid.
  const Held& held() const { return held_; }

  // Returns a stop token that fires when the job should end: its lock is about to be lost, or the
  // scheduler is stopping and has waited for `SchedulerOptions::patience`.
  std::stop_token stop() const { return stop_; }

 private:
  std::chrono::sys_seconds planned_;
  const Held& held_;
  std::stop_token stop_;
};

// What happened to one scheduled run of a job, as this host saw it. A Scheduler passes it to
// `SchedulerOptions::on_event`.
struct JobEvent {
  // The ways in which a scheduled run can end on this host.
  enum class Kind : std::uint8_t {
    kRan,        // The function returned success.
    kFailed,     // The function returned an error, or threw an exception.
    kLost,       // The function ran, but its lock was lost before it returned.
    kElsewhere,  // Another host has run the job, or the job is paused.
    kSkipped,    // The previous run of the job is still in progress.
    kNotRun,     // The run was missed, or it is unknown whether it took place: see `gap`.
  };
  // Whether this host ran the job, and with what result.
  Kind kind = Kind::kRan;
  // The job's name. The string is valid only until `on_event` returns.
  std::string_view job = {};
  // The time for which the run was scheduled.
  std::chrono::sys_seconds planned{};
  // Whether the run was catching up on a scheduled time that had been missed.
  bool late = false;
  // OK if `kind` is kRan. Otherwise, the reason why the run failed or did not take place here.
  absl::Status status = {};
  // The fencing token of the run, or 0 if the function did not run on this host.
  std::uint64_t fence = 0;
  // How long the function ran.
  std::chrono::nanoseconds took{0};
  // The consecutive scheduled times for which no run is recorded, if the event reports such a gap.
  // One event covers the whole gap, and `planned` is its last time.
  std::optional<JobRecord::Gap> gap = {};
};

// Returns the name of a kind of event: "ran", "failed", "lost", "elsewhere", "skipped" or
// "not_run".
const char* JobEventName(JobEvent::Kind kind);

// The options of a Scheduler.
struct SchedulerOptions {
  // How long running jobs may continue after the scheduler is asked to stop, before JobRun::stop()
  // tells them to end. The default is below the 30 s after which Kubernetes kills a pod.
  std::chrono::milliseconds patience{25'000};
  // A callback that receives the outcome of each scheduled run. If the job ran on this host, it is
  // called on the job's thread. Otherwise it is called on the thread of Run(), which it should not
  // block. Calls may overlap, and must not throw.
  std::function<void(const JobEvent&)> on_event = {};
  // A callback that receives messages for your log. They say that a run has to wait, that a
  // schedule was registered, that a job is blocked, or that this host does not run a job because
  // another host has registered a different schedule. `job` is empty if the message concerns all
  // jobs. The callback runs on the thread of Run(), which it should not block, and must not throw.
  std::function<void(std::string_view job, std::string_view text)> on_notice = {};
  // How many jobs may run at the same time on this host, or 0 for no limit. Further runs wait,
  // unless another host takes them.
  std::size_t max_running = 0;
  // A name for the place where the jobs are defined, which lets Holdfast recognize deleted jobs. It
  // plays the role of the path of a jobs file. If it is set, a job is retired, so that it causes no
  // more alerts, in two cases:
  //   - You call Remove().
  //   - The next scheduler with this `source` on this host lacks the job, but has another job in
  //     common with this scheduler.
  //
  // A retired job does not catch up on missed runs if it is added again, so add all jobs before you
  // call Run().
  std::string source = {};
  // A name that is shared by all schedulers that should have the same jobs, such as the name of
  // your service, of up to 64 bytes. With it, a deleted job is retired, and so causes no alerts,
  // even if the new version of your service runs on other hosts. Without `source` and `group`, jobs
  // are never retired automatically.
  std::string group = {};
};

// Counts the outcomes of one job on this host, since the scheduler was created.
struct JobStats {
  std::string job;              // The job's name.
  std::uint64_t ran = 0;        // The runs whose function returned success.
  std::uint64_t failed = 0;     // The runs whose function returned an error or threw.
  std::uint64_t lost = 0;       // The runs that lost their lock before the function returned.
  std::uint64_t elsewhere = 0;  // The runs that another host took, or that fell into a pause.
  std::uint64_t skipped = 0;    // The runs skipped because the previous one was in progress.
  std::uint64_t not_run = 0;    // The events that reported missed runs or an unknown outcome.
  std::uint64_t late = 0;       // The catch-up runs among `ran`, `failed` and `lost`.
};

// Returns a scheduler's counters in Prometheus' text exposition format. The metrics are
// holdfast_scheduler_runs_total, with the labels `job_name` and `result`, and
// holdfast_scheduler_late_total, with `job_name`. The deprecated holdfast_job_runs_total and
// holdfast_job_late_total have the same numbers with the label `job`, which Prometheus renames to
// `exported_job`.
//
// `labels` is added to each sample, as in the PrometheusText of holdfast/stats.h. In a job's name,
// invalid UTF-8 becomes \xNN, and a literal \x becomes \x5cx.
std::string PrometheusText(const std::vector<JobStats>& stats, std::string_view labels = {});

// Runs functions on a schedule, so that each run takes place on only one host. Each run gets a
// thread of its own. The schedulers store each job's schedule in Redis. If hosts have different
// schedules for a job, the one that was added last applies, and the other hosts do not run the job.
//
// Threads: all members may be called from any thread.
// Signals: the thread of a run has the signal mask of the thread that called Run() or Start(), so
//   processes that a job starts inherit that mask.
// Destruction: calls Stop(). A job or a callback must not destroy its scheduler.
class Scheduler {
 public:
  // Creates a scheduler without jobs. Add them, and then call Run() or Start().
  explicit Scheduler(BlockingClient client, SchedulerOptions options = {});

  // Calls Stop(), and so waits for the running jobs.
  ~Scheduler();

  // A Scheduler cannot be copied.
  Scheduler(const Scheduler&) = delete;
  // A Scheduler cannot be assigned to.
  Scheduler& operator=(const Scheduler&) = delete;

  // Adds a job that calls `function` at the given times. You may add jobs while the scheduler is
  // running. `function` takes a `const JobRun&` or no arguments, and returns void or absl::Status.
  // An exception counts as a failure of the job. Two runs never overlap, unless a lock was lost or
  // JobOptions::overlap allows it.
  // Errors: kInvalidArgument if the name is invalid or taken, or an option is out of bounds.
  // Limits: a job whose `ttl` is above the client's `max_ttl` is accepted, but each of its runs
  //   ends as kNotRun. `on_notice` gets one warning about that. Without that callback, Add prints
  //   the warning on stderr.
  template <class Function>
  absl::Status Add(const std::string& job, CronTimes times, Function function,
                   JobOptions options = {}) {
    return AddJob(job, std::move(times), detail::ToStatusCall<JobRun>(std::move(function)),
                  options);
  }

  // Removes a job from this scheduler, and returns false if there is no such job. A run in progress
  // continues. To change a job, remove it and add it again. If no other host has the job, it must
  // be retired so that it causes no alerts: see `SchedulerOptions::source` and `Client::RetireJob`.
  bool Remove(std::string_view job);

  // Runs the jobs, and blocks until a stop request on `stop`.
  // Errors: kFailedPrecondition if the scheduler is already running, or if its client was created
  //   before a fork. kResourceExhausted if no file descriptor is available.
  // Cancellation: after the stop request, Run starts no more jobs, waits for the running functions,
  //   and returns OK. A function that ignores JobRun::stop() delays the return.
  absl::Status Run(std::stop_token stop);

  // Calls Run() on a background thread, and returns at once. That thread has all signals blocked.
  // Errors: those of Run(), and kResourceExhausted if no thread is available.
  absl::Status Start();

  // Stops the scheduler that Start() started, and waits for the running jobs. This has the same
  // effect as a stop request to Run(). Returns the result of Run(), or OK if the scheduler was not
  // started. You may call Start() again afterwards.
  // Errors: kFailedPrecondition if a job or a callback of the started scheduler calls Stop(),
  //   because it cannot wait for itself. The scheduler stops even then.
  // Threads: do not call Stop() in a callback of the client.
  absl::Status Stop();

  // Returns the counters of all jobs, in the order in which the jobs were added.
  std::vector<JobStats> GetStats() const;

 private:
  absl::Status AddJob(const std::string& job, CronTimes times, detail::StatusCall<JobRun> call,
                      const JobOptions& options);

  std::unique_ptr<detail::SchedulerState> state_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_SCHEDULER_H_
