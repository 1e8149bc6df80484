// Jobs and leaders as coroutines.
#include "holdfast/co_leader.h"
#include "holdfast/co_scheduler.h"
#include "server/lock/async_runs.h"

namespace holdfast::testing::co_runs_test {
namespace {

using absl::StatusCode;
using namespace asio::experimental::awaitable_operators;

class CoRunsTest : public AsyncRuns {
 protected:
  SchedulerOptions Options(std::chrono::milliseconds patience) {
    return {.patience = patience, .on_event = [this](const JobEvent& event) {
              const std::lock_guard lock(mutex_);
              events_.emplace(std::string(event.job) + " " + JobEventName(event.kind),
                              event.status);
            }};
  }
  // Waits for the first event "JOB KIND", and returns its status.
  absl::Status Event(const std::string& key) {
    absl::Status status = absl::NotFoundError("no event " + key);
    Eventually([&] {
      const std::lock_guard lock(mutex_);
      if (events_.contains(key)) status = events_[key];
      return events_.contains(key);
    });
    return status;
  }
  bool IsFree(const std::string& name) { return other_.Acquire(name, {.wait = 5s}).ok(); }

  const CronTimes each_second_ = CronTimes::Every(1s).value();
  std::stop_source stop_;
  std::atomic<int> calls_ = 0;
  std::mutex mutex_;
  std::map<std::string, absl::Status> events_;
};

TEST_F(CoRunsTest, ACoroutineAndAThreadShareAJob) {
  std::map<std::chrono::sys_seconds, int> runs;
  const auto count = [&](const JobRun& run) {
    const std::lock_guard lock(mutex_);
    ++runs[run.planned()];
  };
  CoScheduler mine(*client_, Options(30s));
  Scheduler others(other_);
  auto running = mine.Run(stop_.get_token(), asio::use_future);
  EXPECT_THAT(Await(mine.Run(asio::use_future)), StatusIs(StatusCode::kFailedPrecondition));
  const auto job = [&](const JobRun& run) -> asio::awaitable<void> { co_return count(run); };
  EXPECT_THAT(mine.Add("job", each_second_, job), IsOk());
  EXPECT_THAT(Event("job ran"), IsOk());
  EXPECT_THAT(others.Add("job", each_second_, count), IsOk());
  EXPECT_THAT(others.Start(), IsOk());
  EXPECT_TRUE(Eventually([&] { return others.GetStats()[0].ran + mine.GetStats()[0].ran >= 3; }));
  stop_.request_stop();
  EXPECT_THAT(Await(std::move(running)), IsOk());
  EXPECT_THAT(others.Stop(), IsOk());
  EXPECT_EQ(runs.size(), others.GetStats()[0].ran + mine.GetStats()[0].ran) << "one run per time";
}

TEST_F(CoRunsTest, EachEndOfAJobIsAnEvent) {
  CoScheduler jobs(*client_, Options(0s));
  const auto retried = [&]() -> asio::awaitable<absl::Status> {
    co_return ++calls_ < 3 ? absl::DataLossError("again") : absl::OkStatus();
  };
  const auto throws = []() -> asio::awaitable<void> {
    throw std::runtime_error("mine");
    co_return;
  };
  const auto fails = []() -> asio::awaitable<absl::Status> { co_return absl::DataLossError(""); };
  absl::Status added =
      jobs.Add("retried", each_second_, retried, {.retries = 2, .retry_delay = 1ms});
  added.Update(jobs.Add("throws", each_second_, throws));
  added.Update(jobs.Add("pauses", each_second_, fails, {.retries = 1, .retry_delay = 1h}));
  added.Update(jobs.Add("robbed", each_second_, WorkForEver, {.ttl = 1s}));
  added.Update(jobs.Add("endless", each_second_, [] { return WorkForEver() && WorkForEver(); }));
  EXPECT_THAT(added, IsOk());
  auto running = jobs.Run(stop_.get_token(), asio::use_future);
  EXPECT_THAT(Event("retried ran"), IsOk());
  EXPECT_THAT(std::string(Event("throws failed").message()), HasSubstr("exception: mine"));
  for (const std::string job : {"pauses", "robbed", "endless"}) {
    EXPECT_TRUE(IsHeldByOther(Event(job + " skipped"))) << job;
  }
  Steal("robbed");
  EXPECT_TRUE(IsLost(Event("robbed lost")));
  stop_.request_stop();
  EXPECT_THAT(Await(std::move(running)), IsOk());
  EXPECT_FALSE(events_.contains("retried failed"));
  EXPECT_THAT(events_["pauses failed"], StatusIs(StatusCode::kDataLoss));
  EXPECT_THAT(events_["endless failed"], StatusIs(StatusCode::kCancelled));
  EXPECT_TRUE(IsFree("endless"));
}

// Blocks an executor for longer than a TTL of 1 s, a number of handlers after the first grant.
class Staller : public Observer {
 public:
  Staller(asio::io_context& io, int handlers) : io_(io), handlers_(handlers) {}

  void OnAcquired(const LockEvent& /*lock*/, std::chrono::nanoseconds /*waited*/,
                  int /*attempts*/) override {
    if (!std::exchange(has_stalled_, true)) StallAfter(handlers_);
  }

 private:
  void StallAfter(int handlers) {
    if (handlers == 0) {
      std::this_thread::sleep_for(1100ms);
    } else {
      asio::post(io_, [this, handlers] { StallAfter(handlers - 1); });
    }
  }

  asio::io_context& io_;
  const int handlers_;
  bool has_stalled_ = false;
};

TEST_F(CoRunsTest, AFunctionThatWasNeverCalledIsNotReportedAsRun) {
  const auto run_with_stall = [this](int handlers) {
    asio::io_context io;
    const ClientOptions options = {.nodes = nodes_.urls(),
                                   .observer = std::make_shared<Staller>(io, handlers)};
    const Client client = Client::Create(io.get_executor(), options).value();
    std::set<std::uint64_t> called;
    std::stop_source stop;
    const auto check = [&](const JobEvent& event) {
      if (event.fence == 0) return;
      EXPECT_THAT(called, Contains(event.fence)) << event.status;
      stop.request_stop();
    };
    CoScheduler jobs(client, {.on_event = check});
    const auto note = [&](const JobRun& run) -> asio::awaitable<void> {
      called.insert(run.fence());
      co_return;
    };
    const std::string job = absl::StrCat("job", handlers);
    EXPECT_THAT(jobs.Add(job, each_second_, note, {.ttl = 1s}), IsOk());
    jobs.Run(stop.get_token(), [&](const absl::Status&) { client.Close(); });
    io.run();
    const JobRecord record = other_.InspectJob(job).value().job;
    for (const JobRecord::Run& run : record.runs) EXPECT_THAT(called, Contains(run.fence));
  };
  std::vector<std::jthread> hosts;
  for (int handlers = 1; handlers <= 8; ++handlers) hosts.emplace_back(run_with_stall, handlers);
}

TEST_F(CoRunsTest, ADestroyedSchedulerLetsItsJobFinish) {
  std::optional<CoScheduler> jobs(std::in_place, *client_, Options(1h));
  const auto job = [&]() -> asio::awaitable<void> {
    ++calls_;
    asio::steady_timer timer(co_await asio::this_coro::executor);
    while (!stop_.stop_requested()) {
      timer.expires_after(1ms);
      co_await timer.async_wait(asio::use_awaitable);
    }
  };
  EXPECT_THAT(jobs->Add("job", each_second_, job), IsOk());
  auto running = jobs->Run(asio::use_future);
  EXPECT_TRUE(Eventually([&] { return calls_ > 0; }));
  jobs.reset();
  EXPECT_EQ(running.wait_for(50ms), std::future_status::timeout);
  stop_.request_stop();
  EXPECT_THAT(Await(std::move(running)), IsOk());
  EXPECT_THAT(Event("job ran"), IsOk());
}

TEST_F(CoRunsTest, ALeaderStandsAgainAfterALossAndHandsOverWhenItStops) {
  CoLeader first(*client_, "office", WorkForEver, {.ttl = 3s});
  std::optional<CoLeader> second(std::in_place, *client_, "office", WorkForEver);
  auto one = first.Run(stop_.get_token(), asio::use_future);
  EXPECT_THAT(Await(first.Run(asio::use_future)), StatusIs(StatusCode::kFailedPrecondition));
  EXPECT_TRUE(Eventually([&] { return first.GetStats().leading; }));
  const std::uint64_t term = first.term();
  Steal("office");
  EXPECT_TRUE(Eventually([&] { return first.term() > term && first.GetStats().terms >= 2; }));
  auto two = second->Run(asio::use_future);
  stop_.request_stop();
  EXPECT_THAT(Await(std::move(one)), IsOk());
  EXPECT_FALSE(first.GetStats().leading);
  EXPECT_TRUE(Eventually([&] { return second->GetStats().leading; }));
  second.reset();
  EXPECT_THAT(Await(std::move(two)), IsOk());
}

TEST_F(CoRunsTest, TheEndOfTheLeadersFunctionIsTheResult) {
  const auto lead = [&]() -> asio::awaitable<absl::Status> {
    if (++calls_ == 1) co_return absl::DataLossError("mine");
    throw std::runtime_error("yours");
  };
  CoLeader leader(*client_, "office", lead), invalid(*client_, "", lead);
  for (const StatusCode code : {StatusCode::kDataLoss, StatusCode::kUnknown}) {
    EXPECT_THAT(Await(leader.Run(asio::use_future)), StatusIs(code));
  }
  EXPECT_THAT(Await(invalid.Run(asio::use_future)), StatusIs(StatusCode::kInvalidArgument));
  EXPECT_TRUE(IsFree("office"));
}

// With temporaries in the expressions of co_await, and state in the functions.
asio::awaitable<std::string> AwaitEverySignature(Client client) {
  const auto lock = co_await client.Acquire("short", {.ttl = 2s, .wait = 30s, .auto_extend = false},
                                            asio::use_awaitable);
  const auto work = [text = std::string(100, 'x')]() -> asio::awaitable<void> {
    if (!text.empty()) {
      co_await WorkForEver();
    }
  };
  CoScheduler jobs(client, {.patience = 0s});
  jobs.Add("job", CronTimes::Every(1s).value(), work).IgnoreError();
  CoLeader leader(client, "office", work), waiter(client, "taken", work);
  const auto first =
      co_await (lock.value().WaitLost(asio::use_awaitable) || jobs.Run(asio::use_awaitable) ||
                leader.Run(asio::use_awaitable) || waiter.Run(asio::use_awaitable));
  std::stop_source stop;
  stop.request_stop();
  absl::Status again = co_await jobs.Run(stop.get_token(), asio::use_awaitable);
  again.Update(co_await leader.Run(stop.get_token(), asio::use_awaitable));
  again.Update(co_await waiter.Run(stop.get_token(), asio::use_awaitable));
  co_return std::to_string(first.index()) + " " + again.ToString();
}

TEST_F(CoRunsTest, CancellationEndsEachRun) {
  const auto taken = other_.Acquire("taken", {.auto_extend = true});
  EXPECT_EQ(Await(Spawn(AwaitEverySignature(*client_))), "0 OK");
  EXPECT_TRUE(IsFree("office") && IsFree("job"));
}

TEST_F(CoRunsTest, ADestroyedContextFreesTheRuns) {
  const auto taken = other_.Acquire("taken", {.auto_extend = true});
  const auto shared = std::make_shared<int>();
  {
    const auto work = [this, shared] {
      ++calls_;
      return WorkForEver();
    };
    CoScheduler jobs(*client_);
    CoLeader leader(*client_, "office", work), waiter(*client_, "taken", work);
    EXPECT_THAT(jobs.Add("job", each_second_, work), IsOk());
    const auto on_end = [shared](const absl::Status&) {};
    waiter.Run(stop_.get_token(), on_end);
    leader.Run(stop_.get_token(), on_end);
    jobs.Run(stop_.get_token(), on_end);
    EXPECT_TRUE(Eventually([&] { return calls_ >= 2; }));
    StopThreads();
  }
  DestroyContext();
  stop_.request_stop();  // Must not reach the context.
  EXPECT_EQ(shared.use_count(), 1);
}

}  // namespace
}  // namespace holdfast::testing::co_runs_test
