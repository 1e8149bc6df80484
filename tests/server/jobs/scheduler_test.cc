// Functions that run at their times, each on one of several machines.
#include "server/suite.h"

namespace holdfast::testing::scheduler_test {
namespace {

// The events of one scheduler, by their kinds.
class Events {
 public:
  SchedulerOptions Options() {
    return {.patience = 100ms, .on_event = [this](const JobEvent& event) {
              const std::lock_guard lock(mutex_);
              kinds_[JobEventName(event.kind)].push_back(event.planned);
              why_[JobEventName(event.kind)] = std::string(event.status.message());
            }};
  }
  std::vector<sys_seconds> Of(const std::string& kind) {
    const std::lock_guard lock(mutex_);
    return kinds_[kind];
  }
  std::string Why(const std::string& kind) {
    const std::lock_guard lock(mutex_);
    return why_[kind];
  }
  bool Await(const std::string& kind, std::size_t count = 1) {
    return Eventually([&] { return Of(kind).size() >= count; });
  }

 private:
  std::mutex mutex_;
  std::map<std::string, std::vector<sys_seconds>> kinds_;
  std::map<std::string, std::string> why_;
};

class SchedulerTest : public ::testing::Test {
 protected:
  static CronTimes EachSecond() { return CronTimes::Every(1s).value(); }

  Nodes nodes_{3};
  BlockingClient client_ = NewClient(nodes_, "alice");
  BlockingClient other_ = NewClient(nodes_, "bob");
};

TEST_F(SchedulerTest, OfTwoMachinesOneRunsAJobEachTime) {
  std::mutex mutex;
  std::map<sys_seconds, int> runs;
  std::uint64_t fence = 0;
  const auto job = [&](const JobRun& run) {
    const std::lock_guard lock(mutex);
    ++runs[run.planned()];
    EXPECT_GT(run.fence(), fence);
    fence = run.fence();
  };
  Events mine, others;
  Scheduler first(client_, mine.Options()), second(other_, others.Options());
  ASSERT_THAT(first.Add("job", EachSecond(), job), IsOk());
  ASSERT_THAT(second.Add("job", EachSecond(), job), IsOk());
  std::stop_source stop;
  std::thread one([&] { EXPECT_THAT(first.Run(stop.get_token()), IsOk()); });
  std::thread two([&] { EXPECT_THAT(second.Run(stop.get_token()), IsOk()); });
  EXPECT_TRUE(Eventually([&] { return mine.Of("ran").size() + others.Of("ran").size() >= 4; }));
  stop.request_stop();
  one.join();
  two.join();
  for (const auto& [planned, count] : runs) {
    EXPECT_EQ(count, 1) << planned.time_since_epoch().count();
  }
  EXPECT_THAT(PrometheusText(first.GetStats(), R"(zone="a")"),
              HasSubstr(R"(holdfast_scheduler_runs_total{zone="a",job_name="job",result="ran"} )" +
                        std::to_string(mine.Of("ran").size())));
}

TEST_F(SchedulerTest, FailuresAndExceptionsAreEvents) {
  Events events;
  Scheduler scheduler(client_, events.Options());
  std::atomic<int> calls = 0;
  ASSERT_THAT(scheduler.Add("job", EachSecond(),
                            [&]() -> absl::Status {
                              if (++calls == 1) return absl::DataLossError("mine");
                              throw std::runtime_error("yours");
                            }),
              IsOk());
  std::stop_source stop;
  std::thread thread([&] { EXPECT_THAT(scheduler.Run(stop.get_token()), IsOk()); });
  ASSERT_TRUE(events.Await("failed", 2));
  stop.request_stop();
  thread.join();
  EXPECT_THAT(events.Why("failed"), HasSubstr("yours"));
  // A single node may have missed a run.
  const JobRecord job = client_.InspectJob("job").value().job;
  std::string runs;
  for (const JobRecord::Run& run : job.runs) runs += ":" + run.outcome + ":" + run.owner;
  EXPECT_THAT(runs, AllOf(HasSubstr(":DATA_LOSS:alice"), HasSubstr(":UNKNOWN:alice")));
}

TEST_F(SchedulerTest, ARunThatGoesOnIsNotOverlappedAndIsAskedToStopAtTheEnd) {
  Events mine, others;
  Scheduler first(client_, mine.Options()), second(other_, others.Options());
  std::atomic<bool> started = false, stopped = false;
  const auto hang = [&](const JobRun& run) {
    started = true;
    while (!run.stop().stop_requested()) Yield();
    stopped = true;
  };
  ASSERT_THAT(first.Add("job", EachSecond(), hang), IsOk());
  ASSERT_THAT(second.Add("job", EachSecond(), [] { FAIL() << "the last run goes on"; }), IsOk());
  std::stop_source stop, stop_second;
  std::thread one([&] { EXPECT_THAT(first.Run(stop.get_token()), IsOk()); });
  ASSERT_TRUE(Eventually([&] { return started.load(); }));
  std::thread two([&] { EXPECT_THAT(second.Run(stop_second.get_token()), IsOk()); });
  EXPECT_TRUE(others.Await("skipped"));
  // The second scheduler is refused itself, or reads the outcome that the first one has recorded.
  EXPECT_THAT(others.Why("skipped"),
              AnyOf(HasSubstr("the previous run is still in progress, by alice since 20"),
                    HasSubstr("the previous run was still in progress")));
  EXPECT_TRUE(mine.Await("skipped"));
  stop_second.request_stop();
  two.join();
  EXPECT_FALSE(stopped);
  stop.request_stop();
  one.join();
  EXPECT_TRUE(stopped);
}

TEST_F(SchedulerTest, MistakesAreRefusedWhenTheJobIsAdded) {
  Scheduler scheduler(client_);
  const auto code = [&](const std::string& name, const JobOptions& options) {
    return scheduler.Add(name, EachSecond(), [] {}, options).code();
  };
  EXPECT_EQ(code("job", {}), absl::StatusCode::kOk);
  EXPECT_EQ(code("job", {}), absl::StatusCode::kInvalidArgument) << "the name is taken";
  EXPECT_EQ(code("", {}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code("a", {.spread = -1s}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code("a", {.max_run = 1ms}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code("a", {.retries = 101}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code("a", {.retry_delay = -1s}), absl::StatusCode::kInvalidArgument);
}

TEST_F(SchedulerTest, ABadGroupNameIsRefusedAtTheStart) {
  for (const std::string& group : {std::string(65, 'g'), std::string("a\tb"), std::string(" ")}) {
    Scheduler scheduler(client_, {.group = group});
    const absl::Status started = scheduler.Start();
    EXPECT_EQ(started.code(), absl::StatusCode::kInvalidArgument) << group;
    EXPECT_THAT(started.message(), HasSubstr("SchedulerOptions::group must be"));
  }
}

}  // namespace
}  // namespace holdfast::testing::scheduler_test
