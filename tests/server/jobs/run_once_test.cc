// Functions that one of several machines runs.
#include <format>
#include <functional>

#include "holdfast/co_schedule.h"
#include "server/suite.h"

namespace holdfast::testing::run_once_test {
namespace {

using Instant = std::chrono::sys_time<milliseconds>;

class RunOnceTest : public ::testing::Test {
 protected:
  Nodes nodes_{3};
  BlockingClient client_ = NewClient(nodes_, "alice");
  BlockingClient other_ = NewClient(nodes_, "bob");
  const Instant now_ = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
};

TEST_F(RunOnceTest, ReturnsWhatTheFunctionReturnsOrWhoHasRunIt) {
  const auto sum = [](const Held& held) { return held.fence() > 0 ? 42 : 0; };
  const auto first = RunOnce(client_, "job", {.instant = now_}, sum);
  static_assert(std::is_same_v<decltype(first), const absl::StatusOr<int>>);
  EXPECT_EQ(first.value(), 42);
  const absl::Status again = RunOnce(other_, "job", {.instant = now_}, [] { FAIL(); });
  ASSERT_TRUE(IsAlreadyRun(again)) << again;
  EXPECT_EQ(GetFailure(again)->holder, "alice");
  EXPECT_THAT(RunOnce(other_, "job", {.instant = now_ + 1ms}, [] {}), IsOk());
}

TEST_F(RunOnceTest, TakesAnyCallable) {
  std::move_only_function<int()> next = [count = std::make_unique<int>()] { return ++*count; };
  EXPECT_EQ(RunOnce(client_, "a", {.instant = now_}, next).value(), 1);
  EXPECT_EQ(RunOnce(client_, "b", {.instant = now_}, std::move(next)).value(), 2);
  std::move_only_function<bool(const Held&) &&> once = [](const Held&) { return true; };
  EXPECT_TRUE(RunOnce(client_, "c", {.instant = now_}, std::move(once)).value());
  const auto copied = [count = 0]() mutable { return ++count; };
  EXPECT_EQ(RunOnce(client_, "d", {.instant = now_}, copied).value(), 1);
}

TEST_F(RunOnceTest, ATimeFromTheClockNeedsApart) {
  const auto precise = now_ + std::chrono::nanoseconds(1);
  const auto is_refused = StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("`apart`"));
  EXPECT_THAT(RunOnce(client_, "job", {.instant = precise}, [] { FAIL(); }), is_refused);
  EXPECT_THAT(client_.Acquire("job", {.firing = Firing{.instant = precise}}), is_refused);
  EXPECT_THAT(RunOnce(client_, "job", {.instant = precise, .apart = 1s}, [] {}), IsOk());
  const std::chrono::system_clock::time_point whole = now_;
  EXPECT_THAT(RunOnce(other_, "job", {.instant = whole}, [] { FAIL(); }), FailsAs(IsAlreadyRun));
}

TEST(RunOnceOptionsTest, TheInstantIsUsedLikeATime) {
  RunOnceOptions options = {.instant = Instant::max()};
  EXPECT_EQ(options.instant, Instant::max());
  options.instant = std::chrono::zoned_time(Instant(1s));
  options.instant += 1s;
  const Instant read = options.instant;
  EXPECT_EQ(read.time_since_epoch(), 2s);
  EXPECT_EQ(std::format("{:%T}", options.instant), "00:00:02.000");
  options.instant = std::chrono::sys_time<std::chrono::duration<double>>(2.5s);
  EXPECT_EQ(options.instant - read, 500ms);
  options.instant = {};
  EXPECT_EQ(options.instant, Instant());
}

// The job is the first client after the restart, and the quarantine outlasts its default wait.
TEST(RunOnceAfterRestartTest, TheOnlyClientWaitsOutTheQuarantine) {
  RedisServer server;
  const ClientOptions options = {.nodes = {server.url()}, .max_ttl = RunOnceOptions().wait + 2s};
  const auto run = [&] {
    const Instant now = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
    return RunOnce(NewClient(options, kNoWait), "job", {.instant = now}, [] {});
  };
  ASSERT_THAT(run(), IsOk());
  server.Kill();
  server.Restart();
  // Until then, the server refuses runs whose records the restart may have lost.
  ASSERT_TRUE(Eventually(
      [&] { return std::stoi(FieldOf(server.Command({"INFO"}), "uptime_in_seconds")) >= 5; }));
  const auto start = std::chrono::steady_clock::now();
  EXPECT_THAT(run(), IsOk());
  EXPECT_GT(std::chrono::steady_clock::now() - start, RunOnceOptions().wait);
}

TEST_F(RunOnceTest, AFunctionThatFailsOrThrowsHasRun) {
  const RunOnceOptions first{.instant = now_}, second{.instant = now_ + 1ms};
  EXPECT_THAT(RunOnce(client_, "job", first, [] { return absl::DataLossError("mine"); }),
              StatusIs(absl::StatusCode::kDataLoss));
  EXPECT_TRUE(IsAlreadyRun(RunOnce(other_, "job", first, [] { FAIL(); })));
  const auto fail = [] { throw std::runtime_error("mine"); };
  EXPECT_THROW(static_cast<void>(RunOnce(client_, "job", second, fail)), std::runtime_error);
  EXPECT_TRUE(IsAlreadyRun(RunOnce(other_, "job", second, [] { FAIL(); })));
}

TEST_F(RunOnceTest, ARefusalNamesOnlyItsOwnCause) {
  const absl::Status old = RunOnce(client_, "job", {.instant = now_ - 32 * 24h}, [] { FAIL(); });
  EXPECT_THAT(GetFailure(old).value().summary,
              AllOf(HasSubstr("31 days"), Not(HasSubstr("unknown"))));

  Nodes flushed(1);
  flushed[0].Command({"FLUSHALL"});
  const BlockingClient client = NewClient({.nodes = flushed.urls(), .max_ttl = 2s}, kNoWait);
  const absl::Status recent =
      RunOnce(client, "job", {.instant = now_ - 5s, .wait = kPatience, .ttl = 2s}, [] { FAIL(); });
  EXPECT_THAT(recent.ToString(), AllOf(HasSubstr("`unknown`"), Not(HasSubstr("31 days"))));
  for (const absl::Status& refusal : {old, recent}) {
    EXPECT_TRUE(IsRunRefused(refusal)) << refusal;
    EXPECT_FALSE(IsNoQuorum(refusal)) << "callers retry that error";
  }
}

TEST_F(RunOnceTest, ASkippedRunIsInTheHistoryOnceAndUntilItTakesPlace) {
  const RunOnceOptions next = {.instant = now_ - 2s, .apart = 1s};
  const auto gaps = [&] { return other_.InspectJob("job").value().job.gaps; };
  const auto overlap = [&] {
    EXPECT_TRUE(IsAlreadyRun(RunOnce(other_, "job", {.instant = now_ - 4s}, [] { FAIL(); })));
    EXPECT_THAT(gaps(), IsEmpty()) << "a duplicate of the run in progress is no skip";
    EXPECT_TRUE(IsHeldByOther(RunOnce(other_, "job", next, [] { FAIL(); })));
    const RunOnceOptions same = {.instant = next.instant + 500ms, .apart = 1s};
    EXPECT_TRUE(IsHeldByOther(RunOnce(other_, "job", same, [] { FAIL(); })));
  };
  ASSERT_THAT(RunOnce(client_, "job", {.instant = now_ - 4s}, overlap), IsOk());
  ASSERT_EQ(gaps().size(), 1U);
  EXPECT_EQ(gaps()[0].kind, JobRecord::Gap::Kind::kSkipped);
  EXPECT_EQ(gaps()[0].first, next.instant);
  EXPECT_THAT(RunOnce(other_, "job", next, [] {}), IsOk());
  EXPECT_THAT(gaps(), IsEmpty());
}

TEST_F(RunOnceTest, ALateCallerLearnsWhatBecameOfItsRun) {
  const auto fail = [] { return absl::DataLossError("mine"); };
  ASSERT_FALSE(RunOnce(client_, "job", {.instant = now_ - 2s}, fail).ok());
  ASSERT_THAT(RunOnce(client_, "job", {.instant = now_}, [] {}), IsOk());
  const auto outcome_of = [&](Instant time) {
    const absl::Status status = RunOnce(other_, "job", {.instant = time}, [] { FAIL(); });
    EXPECT_TRUE(IsAlreadyRun(status)) << status;
    return GetFailure(status).value().outcome;
  };
  EXPECT_TRUE(Eventually([&] { return outcome_of(now_) == "ok"; }));
  EXPECT_EQ(outcome_of(now_ - 2s), "DATA_LOSS");
  EXPECT_EQ(outcome_of(now_ - 1s), kOutcomeOvertaken);
  const JobRecord job = other_.InspectJob("job").value().job;
  ASSERT_EQ(job.gaps.size(), 1U);
  EXPECT_EQ(job.gaps[0].kind, JobRecord::Gap::Kind::kMissed);
  EXPECT_EQ(job.gaps[0].first, now_ - 1s);
}

TEST_F(RunOnceTest, WithoutAnInstantNothingRuns) {
  EXPECT_THAT(RunOnce(client_, "job", {}, [] { FAIL(); }),
              StatusIs(absl::StatusCode::kInvalidArgument));
}

TEST_F(RunOnceTest, ARunThatGoesOnIsNotStartedAgain) {
  const auto next = [&] {
    const RunOnceOptions options{.instant = now_ + 500ms, .wait = 1s};
    return RunOnce(other_, "job", options, [] { FAIL(); });
  };
  absl::Status during;
  EXPECT_THAT(RunOnce(client_, "job", {.instant = now_}, [&] { during = next(); }), IsOk());
  EXPECT_TRUE(IsHeldByOther(during)) << during;
}

// The machines' clocks differ by 0.4 s, and the job is due each second.
TEST_F(RunOnceTest, OfTwoMachinesWithOtherClocksOneRunsEachFiring) {
  constexpr int kFirings = 1'000;
  std::vector<std::atomic<int>> runs(kFirings);
  const auto run_all = [&](const BlockingClient& client, milliseconds clock) {
    for (int i = 0; i < kFirings; ++i) {
      const Instant start = now_ - 2'000s + i * 1s + clock;
      absl::Status status;
      // With a second between them, no run would meet the end of the one before.
      do {
        status = RunOnce(client, "job", {.instant = start, .apart = 500ms}, [&] { ++runs[i]; });
      } while (IsHeldByOther(status));
      EXPECT_TRUE(status.ok() || IsAlreadyRun(status)) << status;
    }
  };
  std::thread late([&] { run_all(other_, 400ms); });
  run_all(client_, 0ms);
  late.join();
  EXPECT_THAT(std::vector<int>(runs.begin(), runs.end()), Each(1));
}

TEST_F(RunOnceTest, ARefusedRunIsInTheHistory) {
  for (const auto& node : nodes_) node->Command({"DEL", "holdfast:guard"});
  const RunOnceOptions options = {.instant = now_, .wait = 0s};
  const BlockingClient late = NewClient({.nodes = nodes_.urls()}, kNoWait);
  ASSERT_THAT(late.Nodes(), IsOk());
  EXPECT_TRUE(IsNoQuorum(RunOnce(late, "blocking", options, [] { FAIL(); })));

  asio::io_context io;
  const Client client = Client::Create(io.get_executor(), {.nodes = nodes_.urls()}).value();
  const auto job = [&]() -> asio::awaitable<void> {
    const auto run = []() -> asio::awaitable<void> { co_return; };
    const absl::Status refused = co_await CoRunOnce(client, "coroutine", options, run);
    EXPECT_TRUE(IsNoQuorum(refused)) << refused;
    client.Close();
  };
  asio::co_spawn(io, job(), [](const std::exception_ptr& error) { EXPECT_EQ(error, nullptr); });
  io.run();

  const std::vector<JobRecord> jobs = late.ListJobs().value().jobs;
  ASSERT_EQ(jobs.size(), 2U);
  for (const JobRecord& record : jobs) EXPECT_EQ(record.last_unknown, now_) << record.name;
}

TEST_F(RunOnceTest, CoroutinesRunOnceToo) {
  asio::io_context io;
  const Client client =
      Client::Create(io.get_executor(), {.nodes = nodes_.urls(), .owner = "carol"}).value();
  const auto job = [&]() -> asio::awaitable<void> {
    const auto run = [](const Held& held) -> asio::awaitable<int> {
      co_return held.fence() > 0 ? 42 : 0;
    };
    const absl::StatusOr<int> first =
        co_await CoRunOnce(client, "a job with quite a long name", {.instant = now_}, run);
    EXPECT_EQ(first.value(), 42);
    const absl::StatusOr<int> again =
        co_await CoRunOnce(client, "a job with quite a long name", {.instant = now_}, run);
    EXPECT_TRUE(IsAlreadyRun(again.status())) << again.status();
    client.Close();
  };
  asio::co_spawn(io, job(), [](const std::exception_ptr& error) { EXPECT_EQ(error, nullptr); });
  io.run();
}

}  // namespace
}  // namespace holdfast::testing::run_once_test
