// Extra runs outside a job's schedule, and the pauses between the retries of a run.
#include "jobs/core/job_retries.h"
#include "jobs/core/job_state.h"
#include "server/jobs/either_scheduler.h"

namespace holdfast::testing::run_now_test {
namespace {

using absl::StatusCode;
using Kind = JobEvent::Kind;

class RunNowTest : public EitherSchedulerTest {
 protected:
  EitherScheduler::Function Counted() {
    return [this](const JobRun&) {
      ++calls_;
      return absl::OkStatus();
    };
  }
  // Adds the job "slow", and returns once it runs. Its runs last until `may_end_` is set.
  void BeginSlowRun(EitherScheduler& scheduler, const JobOptions& options = {}) {
    const auto wait = [this](const JobRun&) {
      has_begun_ = true;
      EXPECT_TRUE(Eventually([this] { return may_end_.load(); }));
      return absl::OkStatus();
    };
    scheduler.Add("slow", wait, options);
    scheduler.Start();
    EXPECT_THAT(scheduler.RunNow("slow"), IsOk());
    EXPECT_TRUE(Eventually([this] { return has_begun_.load(); }));
    // A request in the same millisecond would ask for the same run.
    const auto begun_by = std::chrono::system_clock::now();
    EXPECT_TRUE(Eventually([&] { return std::chrono::system_clock::now() > begun_by + 2ms; }));
  }

  std::atomic<int> calls_ = 0;
  std::atomic<bool> has_begun_ = false;
  std::atomic<bool> may_end_ = false;
};

TEST_P(RunNowTest, RequestsBeforeTheStartCauseOneRun) {
  EitherScheduler scheduler = NewScheduler(/*max_running=*/1);
  scheduler.Add("job", Counted());
  scheduler.Add("last", Succeed);
  for (const char* job : {"job", "job", "last"}) EXPECT_THAT(scheduler.RunNow(job), IsOk());
  const sys_seconds started_at = periods::Now();
  scheduler.Start();
  const JobEvent event = scheduler.Take("job", Kind::kRan);
  EXPECT_GE(event.planned, started_at);
  EXPECT_GT(event.fence, 0U);
  scheduler.Take("last", Kind::kRan);
  EXPECT_EQ(calls_, 1);
}

TEST_P(RunNowTest, AJobCanRunAsSoonAsItIsAdded) {
  EitherScheduler scheduler = NewScheduler();
  scheduler.Start();
  for (const std::string job : {"first", "second", "third"}) {
    EXPECT_THAT(scheduler.RunNow(job), StatusIs(StatusCode::kNotFound, HasSubstr(job)));
    scheduler.Add(job, Succeed);
    EXPECT_THAT(scheduler.RunNow(job), IsOk());
    scheduler.Take(job, Kind::kRan);
  }
}

TEST_P(RunNowTest, ARequestWaitsAtMaxRunningAndEndsWithItsJob) {
  EitherScheduler scheduler = NewScheduler(/*max_running=*/1);
  BeginSlowRun(scheduler);
  scheduler.Add("removed", Counted());
  scheduler.Add("job", [this](const JobRun&) {
    EXPECT_TRUE(may_end_);
    return absl::OkStatus();
  });
  for (const char* job : {"removed", "job"}) EXPECT_THAT(scheduler.RunNow(job), IsOk());
  EXPECT_TRUE(scheduler.Remove("removed"));
  scheduler.Add("removed", Counted());
  EXPECT_TRUE(Eventually([&] { return Record().schedule.has_value(); }));
  may_end_ = true;
  scheduler.Take("job", Kind::kRan);
  EXPECT_EQ(calls_, 0);
}

TEST_P(RunNowTest, DuringARunItIsSkipped) {
  EitherScheduler scheduler = NewScheduler();
  BeginSlowRun(scheduler);
  EXPECT_THAT(scheduler.RunNow("slow"), IsOk());
  EXPECT_THAT(scheduler.Take("slow", Kind::kSkipped).status, FailsAs(IsHeldByOther));
  may_end_ = true;
  scheduler.Take("slow", Kind::kRan);
}

TEST_P(RunNowTest, DuringARunItIsQueuedIfTheJobSaysSo) {
  EitherScheduler scheduler = NewScheduler();
  BeginSlowRun(scheduler, {.overlap = Overlap::kQueue});
  EXPECT_THAT(scheduler.RunNow("slow"), IsOk());
  may_end_ = true;
  const std::uint64_t fence = scheduler.Take("slow", Kind::kRan).fence;
  EXPECT_NE(scheduler.Take("slow", Kind::kRan).fence, fence);
}

TEST_P(RunNowTest, APausedJobDoesNotRun) {
  EitherScheduler scheduler = NewScheduler();
  scheduler.Add("job", Counted());
  ASSERT_THAT(other_.PauseJob("job", "eve"), IsOk());
  scheduler.Start();
  EXPECT_THAT(scheduler.RunNow("job"), IsOk());
  EXPECT_TRUE(GetFailure(scheduler.Take("job", Kind::kElsewhere).status).value().paused);
  EXPECT_EQ(calls_, 0);
}

TEST_P(RunNowTest, TheRunSettlesNoScheduledTimeAndIsNeverRecovered) {
  EitherScheduler scheduler = NewScheduler();
  scheduler.Add("job", [](const JobRun&) { return absl::CancelledError(""); }, {.recoveries = 3});
  scheduler.Start();
  const auto settled_up_to = [this] {
    const std::string record = nodes_[0].Command({"GET", "holdfast:job:lock:job"});
    return core::JobState::Parse(record).settled_up_to();
  };
  ASSERT_TRUE(Eventually([&] { return settled_up_to() != core::JobTime(); }));
  const core::JobTime settled_before = settled_up_to();
  EXPECT_THAT(scheduler.RunNow("job"), IsOk());
  scheduler.Take("job", Kind::kFailed);
  scheduler.Stop();

  const JobRecord job = Record();
  ASSERT_EQ(job.runs.size(), 1U);
  EXPECT_EQ(job.runs[0].trigger, Trigger::kTimer);
  EXPECT_EQ(job.runs[0].outcome, "CANCELLED");
  EXPECT_EQ(settled_up_to(), settled_before);
  EXPECT_EQ(job.schedule.value().due, last_ + period_);
  for (const auto& node : nodes_) {
    EXPECT_THAT(node->Command({"GET", "holdfast:fired:lock:job"}), Not(HasSubstr("\t")));
  }
}

TEST_P(RunNowTest, AClosedClientIsAnError) {
  EitherScheduler scheduler = NewScheduler();
  scheduler.Add("job", Succeed);
  other_.Close();
  client_->Close();
  EXPECT_THAT(scheduler.RunNow("job"), StatusIs(StatusCode::kCancelled));
}

TEST_P(RunNowTest, ThePausesBetweenItsRetriesDouble) {
  std::vector<std::chrono::steady_clock::time_point> calls;
  const auto fail = [&calls](const JobRun&) {
    calls.push_back(std::chrono::steady_clock::now());
    return absl::UnavailableError("");
  };
  EitherScheduler scheduler = NewScheduler();
  scheduler.Add("job", fail, {.retries = 3, .retry_delay = 100ms, .max_retry_delay = 300ms});
  scheduler.Start();
  EXPECT_THAT(scheduler.RunNow("job"), IsOk());
  scheduler.Take("job", Kind::kFailed);
  ASSERT_EQ(calls.size(), 4U);
  EXPECT_GE(calls[1] - calls[0], 100ms);
  EXPECT_GE(calls[2] - calls[1], 200ms);
  EXPECT_GE(calls[3] - calls[2], 300ms);
}

INSTANTIATE_TEST_SUITE_P(, RunNowTest, ::testing::Bool(), RunNowTest::NameOf);

TEST(RetryPauseTest, ItDoublesOnlyUpToALimit) {
  EXPECT_EQ(core::PauseBeforeRetry(1, 10s, 1min), 10s);
  EXPECT_EQ(core::PauseBeforeRetry(3, 10s, 1min), 40s);
  EXPECT_EQ(core::PauseBeforeRetry(4, 10s, 1min), 1min);
  EXPECT_EQ(core::PauseBeforeRetry(100, 1ms, 24h), 24h);
  EXPECT_EQ(core::PauseBeforeRetry(100, 10s, 0s), 10s);
}

}  // namespace
}  // namespace holdfast::testing::run_now_test
