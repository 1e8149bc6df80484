// A fixture for tests that run with both Scheduler and CoScheduler.
#ifndef HOLDFAST_TESTS_SERVER_JOBS_EITHER_SCHEDULER_H_
#define HOLDFAST_TESTS_SERVER_JOBS_EITHER_SCHEDULER_H_

#include "holdfast/co_scheduler.h"
#include "server/jobs/periods.h"
#include "server/lock/async_runs.h"

namespace holdfast::testing {

// Its jobs have no scheduled time during a test, and a shutdown stops them at once.
class EitherScheduler {
 public:
  using Function = std::function<absl::Status(const JobRun&)>;

  EitherScheduler(const BlockingClient& client, CronTimes times, std::size_t max_running)
      : times_(std::move(times)), with_threads_(std::in_place, client, Options(max_running)) {}
  EitherScheduler(const Client& client, CronTimes times, std::size_t max_running)
      : times_(std::move(times)), with_coroutines_(std::in_place, client, Options(max_running)) {}
  ~EitherScheduler() { Stop(); }

  void Add(const std::string& job, const Function& function, const JobOptions& options = {}) {
    const auto coroutine = [function](const JobRun& run) -> asio::awaitable<absl::Status> {
      co_return function(run);
    };
    EXPECT_THAT(with_threads_ ? with_threads_->Add(job, times_, function, options)
                              : with_coroutines_->Add(job, times_, coroutine, options),
                IsOk());
  }
  bool Remove(const std::string& job) {
    return with_threads_ ? with_threads_->Remove(job) : with_coroutines_->Remove(job);
  }
  absl::Status RunNow(const std::string& job) {
    return with_threads_ ? with_threads_->RunNow(job) : with_coroutines_->RunNow(job);
  }

  void Start() {
    if (with_threads_) {
      EXPECT_THAT(with_threads_->Start(), IsOk());
    } else {
      running_ = with_coroutines_->Run(stop_.get_token(), asio::use_future);
    }
  }
  void Stop() {
    stop_.request_stop();
    if (with_threads_) {
      EXPECT_THAT(with_threads_->Stop(), IsOk());
    } else if (running_.valid()) {
      EXPECT_THAT(running_.get(), IsOk());
    }
  }

  // Waits for an event of this job and kind that has not been taken yet. Its `job` is empty.
  JobEvent Take(const std::string& job, JobEvent::Kind kind) {
    JobEvent event = {.status = absl::NotFoundError("there is no such event")};
    const auto take = [&] {
      const std::lock_guard lock(mutex_);
      std::deque<JobEvent>& events = events_[{job, kind}];
      if (events.empty()) return false;
      event = events.front();
      events.pop_front();
      return true;
    };
    EXPECT_TRUE(Eventually(take)) << job << " has no event " << JobEventName(kind);
    return event;
  }

 private:
  SchedulerOptions Options(std::size_t max_running) {
    const auto keep = [this](JobEvent event) {
      const std::lock_guard lock(mutex_);
      const std::string job(std::exchange(event.job, {}));
      events_[{job, event.kind}].push_back(std::move(event));
    };
    return {.patience = 0ms, .on_event = keep, .max_running = max_running};
  }

  const CronTimes times_;
  std::mutex mutex_;
  std::map<std::pair<std::string, JobEvent::Kind>, std::deque<JobEvent>> events_;
  std::stop_source stop_;
  std::future<absl::Status> running_;
  std::optional<Scheduler> with_threads_;
  std::optional<CoScheduler> with_coroutines_;
};

// The parameter says whether the schedulers run coroutines.
class EitherSchedulerTest : public AsyncRuns, public ::testing::WithParamInterface<bool> {
 public:
  static std::string NameOf(const ::testing::TestParamInfo<bool>& info) {
    return info.param ? "Coroutines" : "Threads";
  }

 protected:
  EitherScheduler NewScheduler(std::size_t max_running = 0) {
    if (GetParam()) return {*client_, periods::Every(period_), max_running};
    return {other_, periods::Every(period_), max_running};
  }
  JobRecord Record(const std::string& job = "job") { return other_.InspectJob(job).value().job; }

  static absl::Status Succeed(const JobRun& /*run*/) { return absl::OkStatus(); }

  const std::chrono::seconds period_ = periods::PeriodFrom(1h);
  const std::chrono::sys_seconds last_ = periods::LastTimeOf(period_);
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SERVER_JOBS_EITHER_SCHEDULER_H_
