// The functions that schedulers and leaders accept, and where their errors are reported.
#include <expected>
#include <filesystem>

#include "holdfast/co_leader.h"
#include "holdfast/co_scheduler.h"
#include "holdfast/log_observer.h"
#include "jobs/core/job_time.h"
#include "net/stderr_log.h"
#include "server/lock/async_runs.h"

namespace holdfast::testing::job_functions_test {
namespace {

using absl::StatusCode;
using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using namespace asio::experimental::awaitable_operators;

class Lines {
 public:
  void Add(std::string_view line) {
    const std::lock_guard lock(mutex_);
    lines_.emplace_back(line);
  }
  std::vector<std::string> With(std::string_view text) {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> found = lines_;
    std::erase_if(found, [&](const std::string& line) { return !line.contains(text); });
    return found;
  }
  bool Await(std::string_view text) {
    return Eventually([&] { return !With(text).empty(); });
  }

 private:
  std::mutex mutex_;
  std::vector<std::string> lines_;
};

class JobFunctionsTest : public AsyncRuns {
 protected:
  ClientOptions WithObserver(std::shared_ptr<Observer> observer) const {
    return {.nodes = nodes_.urls(),
            .command_timeout = kPatientTimeout,
            .observer = std::move(observer)};
  }
  ClientOptions WithLog() const {
    return WithObserver(
        std::make_shared<LogObserver>([log = log_](std::string_view line) { log->Add(line); }));
  }
  // Returns after the client's observer has received all that was logged before.
  static void AwaitLog(const BlockingClient& client) { EXPECT_THAT(client.Nodes(), IsOk()); }

  // Records the first event of each job that has run here.
  SchedulerOptions Recording() {
    return {.patience = 0ms, .on_event = [this](const JobEvent& event) {
              const std::lock_guard lock(mutex_);
              if (event.fence != 0) events_.emplace(event.job, event);
            }};
  }
  JobEvent EventOf(const std::string& job) {
    JobEvent event = {.status = absl::NotFoundError(job + " has not run")};
    Eventually([&] {
      const std::lock_guard lock(mutex_);
      if (events_.contains(job)) event = events_[job];
      return events_.contains(job);
    });
    return event;
  }
  std::string FirstOutcomeOf(const std::string& job) {
    const std::vector<JobRecord::Run> runs = other_.InspectJob(job).value().job.runs;
    return runs.empty() ? "" : std::ranges::min(runs, {}, &JobRecord::Run::planned).outcome;
  }

  // Returns what a scheduler writes to stderr until its job has thrown an exception.
  std::string StderrOfFailure(const ClientOptions& options) {
    const BlockingClient client = NewClient(options);
    net::FlushStderrLog(kPatience);
    ::testing::internal::CaptureStderr();
    Scheduler scheduler(client);
    const auto job = [] { throw std::runtime_error("bad row 17"); };
    EXPECT_THAT(scheduler.Add("import", each_second_, job), IsOk());
    EXPECT_THAT(scheduler.Start(), IsOk());
    EXPECT_TRUE(Eventually([&] { return scheduler.GetStats()[0].failed > 0; }));
    EXPECT_THAT(scheduler.Stop(), IsOk());
    AwaitLog(client);
    net::FlushStderrLog(kPatience);
    return ::testing::internal::GetCapturedStderr();
  }

  const CronTimes each_second_ = CronTimes::Every(1s).value();
  const std::shared_ptr<Lines> log_ = std::make_shared<Lines>();
  std::stop_source stop_;
  std::mutex mutex_;
  std::map<std::string, JobEvent> events_;
};

TEST_F(JobFunctionsTest, AValueIsASuccess) {
  const std::mutex immovable;
  Scheduler scheduler(other_, Recording());
  std::vector<std::string> jobs;
  const auto add = [&](auto function) {
    jobs.push_back(absl::StrCat("job", jobs.size()));
    EXPECT_THAT(scheduler.Add(jobs.back(), each_second_, std::move(function)), IsOk());
  };
  add([] { return 42; });
  add([] { return std::filesystem::path("report.pdf"); });
  add([] { return std::pair(std::make_unique<int>(), false); });
  add([&]() -> const std::mutex& { return immovable; });
  add([] { return absl::StatusOr<bool>(false); });
  add([] { return std::expected<void, absl::Status>(); });
  add([] { return std::expected<int, std::string>(1); });
  ASSERT_THAT(scheduler.Start(), IsOk());
  for (const std::string& job : jobs) EXPECT_THAT(EventOf(job).status, IsOk());
}

TEST_F(JobFunctionsTest, EachKindOfErrorIsRetriedAndLoggedButNotStored) {
  Scheduler scheduler(NewClient(WithLog()), Recording());
  std::map<std::string, std::string> outcomes;
  const auto add = [&](const std::string& outcome, auto function) {
    const std::string job = absl::StrCat("job", outcomes.size());
    outcomes[job] = outcome;
    EXPECT_THAT(scheduler.Add(job, each_second_, function, {.retries = 1, .retry_delay = 1ms}),
                IsOk());
  };
  const absl::Status error = absl::DataLossError("No space");
  add("DATA_LOSS", [&] { return absl::StatusOr<int>(error); });
  add("DATA_LOSS", [&]() -> std::expected<int, absl::Status> { return std::unexpected(error); });
  add("DATA_LOSS", [&]() -> std::expected<void, absl::Status> { return std::unexpected(error); });
  add("UNKNOWN", []() -> std::expected<int, std::string> { return std::unexpected("No space"); });
  add("UNKNOWN", []() -> std::expected<void, std::error_code> {
    return std::unexpected(std::make_error_code(std::errc::no_space_on_device));
  });
  add("UNKNOWN", []() -> absl::StatusOr<std::expected<int, std::runtime_error>> {
    return std::expected<int, std::runtime_error>(std::unexpect, "No space");
  });
  add("UNKNOWN", [] { throw std::runtime_error("No space"); });
  add("UNKNOWN", [] { throw "No space"; });
  ASSERT_THAT(scheduler.Start(), IsOk());
  for (const auto& [job, outcome] : outcomes) {
    const JobEvent event = EventOf(job);
    EXPECT_EQ(event.kind, JobEvent::Kind::kFailed) << job;
    EXPECT_EQ(event.retried_errors.size(), 1U) << job;
    const std::string run = absl::StrCat(job, ": the run of ", core::JobTimeText(event.planned));
    EXPECT_THAT(log_->With(run),
                ElementsAre(ContainsRegex("attempt 1 of 2: " + outcome + ": .*No space"),
                            ContainsRegex("attempt 2 of 2: " + outcome + ": .*No space")));
    EXPECT_TRUE(Eventually([&] { return FirstOutcomeOf(job) == outcome; })) << job;
  }
}

TEST_F(JobFunctionsTest, ALossDoesNotReplaceTheErrorOfAnExpected) {
  struct Textless {};
  Scheduler scheduler(other_, Recording());
  const auto job = [&]() -> std::expected<void, Textless> {
    Steal("job");
    return std::unexpected(Textless());
  };
  ASSERT_THAT(scheduler.Add("job", each_second_, job), IsOk());
  ASSERT_THAT(scheduler.Start(), IsOk());
  EXPECT_EQ(EventOf("job").kind, JobEvent::Kind::kFailed);
  EXPECT_TRUE(Eventually([&] { return FirstOutcomeOf("job") == "UNKNOWN"; }));
}

TEST_F(JobFunctionsTest, AMoveOnlyFunctionKeepsItsStateBetweenCalls) {
  Scheduler scheduler(NewClient(WithLog()), Recording());
  std::move_only_function<absl::Status()> job = [calls = std::make_unique<int>()]() mutable {
    return ++*calls == 1 ? absl::DataLossError("first\ncall") : absl::OkStatus();
  };
  ASSERT_THAT(
      scheduler.Add("job", each_second_, std::move(job), {.retries = 1, .retry_delay = 1ms}),
      IsOk());
  ASSERT_THAT(scheduler.Start(), IsOk());
  ASSERT_TRUE(Eventually([&] { return scheduler.GetStats()[0].ran >= 2; }));
  EXPECT_THAT(log_->With("first"), ElementsAre(HasSubstr("1 of 2: DATA_LOSS: first\\x0acall")));
}

TEST_F(JobFunctionsTest, AStopTokenFiresAtShutdownAndAGenericLambdaGetsTheRun) {
  Scheduler scheduler(NewClient(WithLog()), Recording());
  std::atomic<bool> has_started = false;
  const auto waits = [&](const std::stop_token& stop) {
    has_started = true;
    EXPECT_TRUE(Eventually([&] { return stop.stop_requested(); }));
  };
  const auto generic = [](const auto& run) { EXPECT_EQ(run.attempt(), 1); };
  ASSERT_THAT(scheduler.Add("waits", each_second_, waits), IsOk());
  ASSERT_THAT(scheduler.Add("generic", each_second_, generic), IsOk());
  ASSERT_THAT(scheduler.Start(), IsOk());
  EXPECT_THAT(EventOf("generic").status, IsOk());
  ASSERT_TRUE(Eventually([&] { return has_started.load(); }));
  EXPECT_THAT(scheduler.Stop(), IsOk());
  EXPECT_TRUE(log_->Await("failed: CANCELLED: the job was told to stop"));
}

TEST_F(JobFunctionsTest, ADefaultSchedulerLogsToStderrUnlessItsClientIsSilent) {
  EXPECT_THAT(StderrOfFailure(WithObserver(nullptr)),
              ContainsRegex("holdfast: scheduler: import: the run of .* failed: .*bad row 17\n"));
  EXPECT_EQ(StderrOfFailure(WithObserver(SilentObserver())), "");
}

TEST_F(JobFunctionsTest, TheErrorsOfJobsHaveNoRateLimit) {
  net::FlushStderrLog(kPatience);
  ::testing::internal::CaptureStderr();
  LogObserver observer;
  for (int i = 0; i < 300; ++i) observer.OnNodeWarning("scheduler", "a job has failed");
  net::FlushStderrLog(kPatience);
  EXPECT_EQ(std::ranges::count(::testing::internal::GetCapturedStderr(), '\n'), 300);
}

TEST_F(JobFunctionsTest, OnNoticeReplacesTheClientsLog) {
  const BlockingClient client = NewClient(WithLog());
  Lines notices;
  const auto on_notice = [&](std::string_view job, std::string_view text) {
    notices.Add(absl::StrCat(std::string(job), ": ", std::string(text)));
  };
  Scheduler scheduler(client, {.on_notice = on_notice});
  ASSERT_THAT(scheduler.Add("job", each_second_, [] { return absl::DataLossError("mine"); }),
              IsOk());
  ASSERT_THAT(scheduler.Start(), IsOk());
  EXPECT_TRUE(notices.Await("failed: DATA_LOSS: mine"));
  EXPECT_THAT(scheduler.Stop(), IsOk());
  AwaitLog(client);
  EXPECT_EQ(notices.With("mine").size(), scheduler.GetStats()[0].failed);
  EXPECT_THAT(log_->With("mine"), IsEmpty());
}

asio::awaitable<void> Throw() {
  throw std::runtime_error("both fail");
  co_return;
}

TEST_F(JobFunctionsTest, CoroutinesHaveTheSameForms) {
  CoScheduler scheduler(Client::Create(io_->get_executor(), WithLog()).value(), Recording());
  auto owns = [owned = std::make_unique<int>(7)]() mutable -> asio::awaitable<int> {
    co_return ++*owned;
  };
  const auto status = []() -> asio::awaitable<std::expected<int, absl::Status>> {
    co_return std::unexpected(absl::DataLossError("mine"));
  };
  // The token must outlive the coroutine's first suspension.
  const auto text =
      [](const std::stop_token& stop) -> asio::awaitable<std::expected<void, std::string>> {
    co_await asio::post(co_await asio::this_coro::executor, asio::use_awaitable);
    co_return std::unexpected(stop.stop_possible() ? "it can stop" : "it cannot stop");
  };
  absl::Status added = scheduler.Add("owns", each_second_, std::move(owns));
  added.Update(scheduler.Add("status", each_second_, status));
  added.Update(scheduler.Add("text", each_second_, text));
  added.Update(scheduler.Add("both", each_second_, [] { return Throw() || Throw(); }));
  EXPECT_THAT(added, IsOk());
  auto running = scheduler.Run(stop_.get_token(), asio::use_future);
  EXPECT_THAT(EventOf("owns").status, IsOk());
  EXPECT_THAT(EventOf("status").status, StatusIs(StatusCode::kDataLoss));
  EXPECT_THAT(EventOf("text").status, StatusIs(StatusCode::kUnknown));
  for (const char* message : {"DATA_LOSS: mine", "it can stop", "both fail"}) {
    EXPECT_TRUE(log_->Await(message)) << message;
  }
  stop_.request_stop();
  EXPECT_THAT(Await(std::move(running)), IsOk());
}

TEST_F(JobFunctionsTest, ALeaderLogsOnlyTheErrorsThatRunDoesNotReturn) {
  const BlockingClient client = NewClient(WithLog());
  Leader leader(client, "office", {.ttl = 3s});
  auto lead = [&, terms = std::make_unique<int>()](
                  const std::stop_token& stop) -> std::expected<int, absl::Status> {
    if (++*terms > 1) return std::unexpected(absl::DataLossError("last term"));
    Steal("office");
    EXPECT_TRUE(Eventually([&] { return stop.stop_requested(); }));
    return std::unexpected(absl::InternalError("first term"));
  };
  EXPECT_THAT(leader.Run(std::move(lead)), StatusIs(StatusCode::kDataLoss));
  AwaitLog(client);
  EXPECT_THAT(log_->With("leader: office: "), ElementsAre(HasSubstr("INTERNAL: first term")));
}

TEST_F(JobFunctionsTest, ACoLeaderLogsOnlyTheErrorsThatRunDoesNotReturn) {
  auto lead = [&, terms = std::make_unique<int>()](
                  std::stop_token stop) -> asio::awaitable<std::expected<void, std::string>> {
    if (++*terms > 1) co_return std::unexpected("last term");
    Steal("office");
    EXPECT_TRUE(Eventually([&] { return stop.stop_requested(); }));
    co_return std::unexpected("first term");
  };
  CoLeader leader(Client::Create(io_->get_executor(), WithLog()).value(), "office", std::move(lead),
                  {.ttl = 3s});
  EXPECT_THAT(Await(leader.Run(asio::use_future)).ToString(), HasSubstr("last term"));
  EXPECT_THAT(log_->With("leader: office: "), ElementsAre(HasSubstr("first term")));
}

TEST_F(JobFunctionsTest, ALeaderInTheBackgroundLogsWhyItHasLeft) {
  const BlockingClient client = NewClient(WithLog());
  Leader leader(client, "office");
  ASSERT_THAT(leader.Start([] { throw std::runtime_error("mine"); }), IsOk());
  EXPECT_TRUE(log_->Await("left the election: UNKNOWN: the function threw an exception: mine"));
  EXPECT_THAT(leader.Stop(), StatusIs(StatusCode::kUnknown));

  const auto obeys = [](const std::stop_token& stop) {
    EXPECT_TRUE(Eventually([&] { return stop.stop_requested(); }));
    return absl::CancelledError("as requested");
  };
  ASSERT_THAT(leader.Start(obeys), IsOk());
  ASSERT_TRUE(Eventually([&] { return leader.GetStats().leading; }));
  EXPECT_THAT(leader.Stop(), StatusIs(StatusCode::kCancelled));
  AwaitLog(client);
  EXPECT_EQ(log_->With("leader: office: ").size(), 1U);
}

}  // namespace
}  // namespace holdfast::testing::job_functions_test
