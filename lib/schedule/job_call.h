// One attempt of a scheduler at a scheduled run: acquires the lock, has a worker call the function,
// repeats a failed call, and records the outcome.
#ifndef HOLDFAST_SCHEDULE_JOB_CALL_H_
#define HOLDFAST_SCHEDULE_JOB_CALL_H_

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "holdfast/detail/stoppable.h"
#include "jobs/job_host.h"
#include "net/async.h"
#include "schedule/driver.h"
#include "schedule/job_loop.h"

namespace holdfast::detail {

// The steps run one after another: on the worker from the call of the function to the start of the
// release, and otherwise on the strand of the loop, which keeps the object until `on_over`.
class JobCall : public std::enable_shared_from_this<JobCall> {
 public:
  struct Context {
    JobLoopSetup setup;
    JobDriver& driver;
    std::stop_token stop;   // The scheduler stops.
    std::stop_token hurry;  // The scheduler's patience is over.
    // The last call, with the arguments of SchedulerCore::OnAttemptOver.
    std::function<void(const std::string& error, bool failed_start)> on_over;
  };

  JobCall(Context context, core::JobAttempt attempt)
      : context_(std::move(context)), attempt_(std::move(attempt)) {}

  void Begin();

 private:
  void OnAcquired(absl::StatusOr<Lock> lock);
  void Withdraw(std::string why, bool failed_start);
  void StartRun();
  void CallFunction();
  void CallOnWorker();
  void OnReturned(const CallEnd& end);
  void Retry();
  void EndRun();
  void OnReleased(const absl::Status& released);
  void OnWithdrawn(const absl::Status&) { End(); }
  void End();

  const asio::any_io_executor& strand() const { return context_.setup.strand; }
  // Whether the function has not failed by itself. Only then is a lost lock the outcome.
  bool is_blameless() const { return event_.status.ok() || interrupted_; }

  const Context context_;
  const core::JobAttempt attempt_;
  std::shared_ptr<JobTable::Entry> entry_;
  std::optional<StopSignal> signal_;  // Cancels the wait for the lock.
  std::optional<Lock> lock_;
  std::string error_;  // Why the run has not started.
  bool failed_start_ = false;

  // The run.
  JobWorker worker_;
  std::optional<Held> held_;
  std::optional<net::AnyStop> should_end_;
  std::optional<JobRun> run_;
  core::StartedRun started_;
  std::chrono::steady_clock::time_point began_;
  JobEvent event_;
  int retries_ = 0;
  bool interrupted_ = false;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_SCHEDULE_JOB_CALL_H_
