// Interrupted runs that RunOnce or a scheduler starts again.
#include <ranges>

#include "holdfast/co_schedule.h"
#include "holdfast/job_health.h"
#include "server/jobs/either_scheduler.h"

namespace holdfast::testing::recovery_test {
namespace {

using absl::StatusCode;
using Kind = JobEvent::Kind;
using namespace asio::experimental::awaitable_operators;

// Starts the run of `time` and abandons it, as a host that dies. Returns its fencing token.
std::uint64_t DieInRun(const BlockingClient& client, sys_seconds time) {
  const Firing run = {.instant = time, .recoveries = 2};
  BlockingLock lock = client.Acquire("job", {.ttl = 2s, .wait = kPatience, .firing = run}).value();
  const std::uint64_t fence = lock.fence();
  lock.Detach();
  return fence;
}

// Returns the starts of the run of `time`, the first one first, as in "0 stopped, 1 ok".
std::string StartsOf(const BlockingClient& client, sys_seconds time) {
  std::string text;
  const JobRecord job = client.InspectJob("job").value().job;
  for (const JobRecord::Run& run : std::views::reverse(job.runs)) {
    if (run.planned != time) continue;
    absl::StrAppend(&text, text.empty() ? "" : ", ", run.recovery, " ",
                    run.ended ? run.outcome : "without an end");
  }
  return text;
}

// The nodes may store an outcome after the call has returned.
::testing::AssertionResult HasStarts(const BlockingClient& client, sys_seconds time,
                                     const std::string& expected) {
  if (Eventually([&] { return StartsOf(client, time) == expected; })) {
    return ::testing::AssertionSuccess();
  }
  return ::testing::AssertionFailure() << StartsOf(client, time);
}

void AwaitStop(const std::stop_token& stop) {
  EXPECT_TRUE(Eventually([&] { return stop.stop_requested(); }));
}

class RecoveredOnceTest : public AsyncRuns {
 protected:
  // All functions have one type, so that RunOnce is compiled only once.
  using Function = std::function<absl::Status(const Held&)>;

  static absl::Status Succeed(const Held& /*held*/) { return absl::OkStatus(); }
  static absl::Status Cancel(const Held& /*held*/) { return absl::CancelledError(""); }

  absl::Status Run(const Function& function) { return RunOnce(carol_, "job", options_, function); }
  // Returns what another host learns about a run that it does not get.
  Failure Refusal(std::chrono::milliseconds wait = kPatience) {
    RunOnceOptions options = options_;
    options.wait = wait;
    const Function function = Succeed;
    return GetFailure(RunOnce(other_, "job", options, function)).value();
  }
  JobRecord Record() { return other_.InspectJob("job").value().job; }

  BlockingClient carol_ = NewClient(nodes_, "carol");
  const sys_seconds time_ = periods::Now() - 1min;
  RunOnceOptions options_ = {.instant = time_, .recoveries = 2};
};

TEST_F(RecoveredOnceTest, TheNextCallTakesOverFromADeadHolder) {
  const std::uint64_t dead_fence = DieInRun(other_, time_);
  const auto finish = [&](const Held& held) {
    EXPECT_EQ(held.recovery(), 1);
    EXPECT_GT(held.fence(), dead_fence);
    return absl::OkStatus();
  };
  EXPECT_THAT(Run(finish), IsOk());
  const Failure refusal = Refusal();
  EXPECT_EQ(refusal.outcome, "ok");
  EXPECT_EQ(refusal.holder, "carol");
  EXPECT_THAT(CheckJob(Record()), IsEmpty());
}

TEST_F(RecoveredOnceTest, ARunInProgressIsUnfinishedAndAWaiterGetsItsResult) {
  std::future<Failure> waiter;
  const auto work = [&](const Held&) {
    const Failure refusal = Refusal(/*wait=*/0s);
    EXPECT_EQ(refusal.kind, Failure::Kind::kHeld);
    EXPECT_EQ(refusal.outcome, kOutcomeUnfinished);
    EXPECT_EQ(refusal.holder, "carol");
    const std::uint64_t attempts = other_.GetStats()->attempts;
    waiter = std::async(std::launch::async, [this] { return Refusal(); });
    EXPECT_TRUE(Eventually([&] { return other_.GetStats()->attempts >= attempts + 2; }));
    return absl::OkStatus();
  };
  ASSERT_THAT(Run(work), IsOk());
  EXPECT_EQ(waiter.get().outcome, "ok");
  EXPECT_TRUE(HasStarts(other_, time_, "0 ok"));
  EXPECT_THAT(Record().gaps, IsEmpty());
}

TEST_F(RecoveredOnceTest, ACancelledRunIsRepeatedUpToTheLimit) {
  for (int start = 0; start < 3; ++start) {
    EXPECT_THAT(Run(Cancel), StatusIs(StatusCode::kCancelled));
  }
  const Failure refusal = Refusal();
  EXPECT_EQ(refusal.kind, Failure::Kind::kAlreadyRun);
  EXPECT_EQ(refusal.outcome, "stopped");
  EXPECT_TRUE(HasStarts(other_, time_, "0 stopped, 1 stopped, 2 stopped"));
  EXPECT_EQ(CheckJob(Record()).at(0).kind, JobProblem::Kind::kFailed);
}

TEST_F(RecoveredOnceTest, ARunThatHasLostItsLockIsRepeatedWhateverItReturns) {
  const auto lose = [this](const Held&) {
    Steal("job");
    return absl::DataLossError("");
  };
  EXPECT_THAT(Run(lose), StatusIs(StatusCode::kDataLoss));
  EXPECT_THAT(Run(Succeed), IsOk());
  EXPECT_TRUE(HasStarts(other_, time_, "0 lost, 1 ok"));
}

TEST_F(RecoveredOnceTest, AFailureAnExceptionAndMaxRunAreFinal) {
  EXPECT_FALSE(Run([](const Held&) { return absl::DataLossError(""); }).ok());
  EXPECT_EQ(Refusal().outcome, "DATA_LOSS");

  options_.instant += 1s;
  const auto throws = [](const Held&) -> absl::Status { throw std::runtime_error("mine"); };
  EXPECT_THROW(Run(throws).IgnoreError(), std::runtime_error);
  EXPECT_EQ(Refusal().outcome, "exception");

  options_.instant += 1s;
  options_.max_run = 2s;
  const auto overruns = [](const Held& held) {
    AwaitStop(held.lost());
    return absl::CancelledError("");
  };
  EXPECT_FALSE(Run(overruns).ok());
  ASSERT_TRUE(HasStarts(other_, time_ + 2s, "0 max hold"));
  EXPECT_EQ(Refusal().outcome, "max hold");
}

TEST_F(RecoveredOnceTest, TurningTheOptionOnRepeatsNothing) {
  options_.recoveries = 0;
  EXPECT_THAT(Run(Cancel), StatusIs(StatusCode::kCancelled));
  options_.recoveries = 2;
  EXPECT_THAT(Run(Succeed), FailsAs(IsAlreadyRun));
}

TEST_F(RecoveredOnceTest, AnotherTimerRecoversTheRunUnderItsFirstTime) {
  options_.apart = 30s;
  EXPECT_FALSE(Run(Cancel).ok());
  options_.instant += 4'321ms;
  EXPECT_THAT(Run(Succeed), IsOk());
  EXPECT_TRUE(HasStarts(other_, time_, "0 stopped, 1 ok"));
}

TEST_F(RecoveredOnceTest, OptionsThatCannotWorkAreRefused) {
  options_.instant += 1ms;
  EXPECT_THAT(Run(Succeed), IsRefusedFor("whole second"));
  options_.overlap = Overlap::kAllow;
  EXPECT_THAT(Run(Succeed), IsRefusedFor("overlap"));
}

TEST_F(RecoveredOnceTest, AClientThatEndsWithItsLockStoresTheOutcomeAndReleases) {
  {
    const BlockingClient client = NewClient(nodes_, "dave");
    const Firing run = {.instant = time_, .recoveries = 2};
    BlockingLock lock = client.Acquire("job", {.ttl = 30s, .firing = run}).value();
    lock.SetOutcome("stopped");
    client.Close();
  }
  EXPECT_THAT(Run(Succeed), IsOk());
  EXPECT_TRUE(HasStarts(other_, time_, "0 stopped, 1 ok"));
}

TEST_F(RecoveredOnceTest, ARecoveredStartRaisesNoAlert) {
  EXPECT_FALSE(Run([](const Held&) { return absl::DataLossError(""); }).ok());
  ASSERT_THAT(other_.AcknowledgeJob("job", "eve"), IsOk());
  options_.instant += 1s;
  EXPECT_FALSE(Run(Cancel).ok());
  EXPECT_THAT(JobMetricsText({Record()}), HasSubstr("job_last_failure_timestamp_seconds{"));

  const auto check = [this](const Held&) {
    EXPECT_THAT(other_.SyncJobs(), IsOk());
    return absl::OkStatus();
  };
  EXPECT_THAT(Run(check), IsOk());
  ASSERT_TRUE(HasStarts(other_, time_ + 1s, "0 stopped, 1 ok"));
  const JobRecord job = Record();
  EXPECT_EQ(DecisiveOutcome(job).value().run.value().recovery, 1);
  EXPECT_THAT(JobMetricsText({job}), AllOf(HasSubstr("job_healthy{job_name=\"job\"} 1"),
                                           Not(HasSubstr("job_last_failure_timestamp_seconds{")),
                                           Not(HasSubstr("job_last_unknown_timestamp_seconds{"))));
}

asio::awaitable<void> AwaitFlag(const std::atomic<bool>& flag) {
  asio::steady_timer timer(co_await asio::this_coro::executor);
  while (!flag) {
    timer.expires_after(1ms);
    co_await timer.async_wait(asio::use_awaitable);
  }
}

TEST_F(RecoveredOnceTest, ACancelledCoroutineIsRecovered) {
  std::atomic<bool> has_started = false;
  const auto work = [&](const Held& held) -> asio::awaitable<void> {
    has_started = true;
    if (held.recovery() == 0) co_await WorkForEver();
  };
  Await(Spawn(CoRunOnce(*client_, "job", options_, work) || AwaitFlag(has_started)));
  EXPECT_THAT(Await(Spawn(CoRunOnce(*client_, "job", options_, work))), IsOk());
  EXPECT_TRUE(HasStarts(other_, time_, "0 stopped, 1 ok"));
}

class RecoveredJobTest : public EitherSchedulerTest {
 protected:
  // A scheduler continues from this run, and so makes the run of `last_` at once.
  RecoveredJobTest() {
    const Firing previous = {.instant = last_ - period_};
    EXPECT_THAT(other_.Acquire("job", {.firing = previous}).value().Release(), IsOk());
  }

  // Lets a new scheduler finish the run, and returns the event.
  JobEvent FinishOnNewHost() {
    const auto finish = [this](const JobRun& run) {
      EXPECT_EQ(run.planned(), last_);
      EXPECT_EQ(run.recovery(), 1);
      EXPECT_EQ(run.attempt(), 1);
      return absl::OkStatus();
    };
    EitherScheduler scheduler = NewScheduler();
    scheduler.Add("job", finish, {.recoveries = 2});
    scheduler.Start();
    return scheduler.Take("job", Kind::kRan);
  }

  // Stops a scheduler once it has called `function`.
  void ShutDownDuring(const EitherScheduler::Function& function, const JobOptions& options) {
    const auto counted = [&](const JobRun& run) {
      ++calls_;
      return function(run);
    };
    EitherScheduler scheduler = NewScheduler();
    scheduler.Add("job", counted, options);
    scheduler.Start();
    EXPECT_TRUE(Eventually([this] { return calls_ > 0; }));
  }

  void ExpectFinal(const std::string& outcome) {
    EXPECT_TRUE(HasStarts(other_, last_, "0 " + outcome));
    const Firing run = {.instant = last_, .recoveries = 2};
    EXPECT_THAT(other_.Acquire("job", {.wait = kPatience, .firing = run}), FailsAs(IsAlreadyRun));
  }

  std::atomic<int> calls_ = 0;
};

TEST_P(RecoveredJobTest, TheRunOfADeadHostIsFinished) {
  const std::uint64_t dead_fence = DieInRun(other_, last_);
  const JobEvent event = FinishOnNewHost();
  EXPECT_EQ(event.planned, last_);
  EXPECT_EQ(event.recovery, 1);
  EXPECT_GT(event.fence, dead_fence);
  const JobRecord job = Record();
  EXPECT_EQ(job.runs.at(0).trigger, Trigger::kSchedule);
  EXPECT_EQ(job.last_unknown, std::nullopt);
  EXPECT_THAT(job.gaps, IsEmpty());
  EXPECT_EQ(DecisiveOutcome(job).value().kind, JobOutcome::Kind::kSucceeded);
}

TEST_P(RecoveredJobTest, ARunThatAShutdownCutsShortIsFinished) {
  const auto fails_when_stopped = [](const JobRun& run) {
    AwaitStop(run.stop());
    return absl::AbortedError("");
  };
  ShutDownDuring(fails_when_stopped, {.recoveries = 2});
  EXPECT_EQ(CheckJob(Record()).at(0).kind, JobProblem::Kind::kFailed);
  FinishOnNewHost();
  EXPECT_TRUE(HasStarts(other_, last_, "0 stopped, 1 ok"));
  EXPECT_EQ(Record().last_failure, std::nullopt);
}

TEST_P(RecoveredJobTest, ARunWhoseRetryAShutdownCancelsIsFinished) {
  const auto fail = [](const JobRun&) { return absl::UnavailableError(""); };
  ShutDownDuring(fail, {.retries = 1, .retry_delay = 1h, .recoveries = 2});
  FinishOnNewHost();
  EXPECT_TRUE(HasStarts(other_, last_, "0 stopped, 1 ok"));
}

TEST_P(RecoveredJobTest, AHostRecoversItsOwnRunAfterALoss) {
  const auto loses_once = [this](const JobRun& run) {
    if (run.recovery() == 0) Steal("job");
    return absl::OkStatus();
  };
  EitherScheduler scheduler = NewScheduler();
  scheduler.Add("job", loses_once, {.recoveries = 2});
  scheduler.Start();
  EXPECT_EQ(scheduler.Take("job", Kind::kLost).recovery, 0);
  EXPECT_EQ(scheduler.Take("job", Kind::kRan).recovery, 1);
  EXPECT_TRUE(HasStarts(other_, last_, "0 lost, 1 ok"));
}

TEST_P(RecoveredJobTest, AFailureIsFinal) {
  EitherScheduler scheduler = NewScheduler();
  scheduler.Add("job", [](const JobRun&) { return absl::DataLossError(""); },
                {.retries = 1, .retry_delay = 1ms, .recoveries = 2});
  scheduler.Start();
  scheduler.Take("job", Kind::kFailed);
  ExpectFinal("DATA_LOSS");
}

TEST_P(RecoveredJobTest, MaxRunIsFinal) {
  const auto overruns = [](const JobRun& run) {
    AwaitStop(run.stop());
    return absl::OkStatus();
  };
  EitherScheduler scheduler = NewScheduler();
  scheduler.Add("job", overruns, {.max_run = 2s, .recoveries = 2});
  scheduler.Start();
  scheduler.Take("job", Kind::kLost);
  ExpectFinal("max hold");
}

TEST_P(RecoveredJobTest, ACoroutineThatAShutdownCancelsIsFinished) {
  const auto work = [this] {
    ++calls_;
    return WorkForEver();
  };
  std::stop_source stop;
  CoScheduler scheduler(*client_, {.patience = 0ms});
  ASSERT_THAT(scheduler.Add("job", periods::Every(period_), work, {.recoveries = 2}), IsOk());
  auto running = scheduler.Run(stop.get_token(), asio::use_future);
  EXPECT_TRUE(Eventually([this] { return calls_ > 0; }));
  stop.request_stop();
  EXPECT_THAT(Await(std::move(running)), IsOk());
  FinishOnNewHost();
  EXPECT_TRUE(HasStarts(other_, last_, "0 stopped, 1 ok"));
}

INSTANTIATE_TEST_SUITE_P(, RecoveredJobTest, ::testing::Bool(), RecoveredJobTest::NameOf);

}  // namespace
}  // namespace holdfast::testing::recovery_test
