// CoRunOnce for Boost.Asio.
#include <expected>

#include "loops/boost_fixture.h"

namespace holdfast::testing::boost_test {
namespace {

class BoostRunOnceTest : public BoostTest {
 protected:
  const RunOnceOptions now_ = {
      .instant = floor<std::chrono::milliseconds>(std::chrono::system_clock::now())};
};

TEST_F(BoostRunOnceTest, RunsOnceUnderTheLockAndRecordsTheOutcome) {
  const auto report = [&](const Held& held) -> io::awaitable<int> {
    co_await Pause(1ms);
    EXPECT_GT(held.fence(), 0);
    EXPECT_TRUE(IsTaken("report"));
    co_return 7;
  };
  EXPECT_EQ(Run(CoRunOnce(Locks(), "report", now_, report)).value(), 7);
  EXPECT_FALSE(IsTaken("report"));
  EXPECT_THAT(Run(CoRunOnce(Locks(), "report", now_, report)), FailsAs(IsAlreadyRun));
  EXPECT_THAT(RunOnce(other_, "report", now_, [] {}), FailsAs(IsAlreadyRun));
  EXPECT_EQ(other_.InspectJob("report").value().job.runs.at(0).outcome, "ok");
}

TEST_F(BoostRunOnceTest, AMutableFunctionFailsWithAnExpected) {
  using Result = std::expected<int, absl::Status>;
  auto report = [text = std::make_unique<std::string>()]() mutable -> io::awaitable<Result> {
    co_await Pause(1ms);
    text = std::make_unique<std::string>("mine");
    co_return std::unexpected(absl::NotFoundError(*text));
  };
  EXPECT_THAT(Run(CoRunOnce(Locks(), "report", now_, std::move(report))),
              StatusIs(absl::StatusCode::kNotFound, "mine"));
  EXPECT_EQ(other_.InspectJob("report").value().job.runs.at(0).outcome, "NOT_FOUND");
}

TEST_F(BoostRunOnceTest, TheErrorOfAnInnerLockIsNotItsOwn) {
  const auto report = []() -> io::awaitable<absl::Status> { co_return HeldByOtherError("b"); };
  const absl::Status result = Run(CoRunOnce(Locks(), "report", now_, report));
  EXPECT_EQ(GetInnerLockError(result), HeldByOtherError("b"));
}

TEST_F(BoostRunOnceTest, AServerThatHasLostItsDataRefusesTheRun) {
  ASSERT_THAT(other_.Acquire("a", {.wait = kPatience}), IsOk());
  server_.Command({"FLUSHALL"});
  RunOnceOptions once = now_;
  once.wait = 0ms;
  const auto report = []() -> io::awaitable<void> {
    ADD_FAILURE() << "the job has run";
    co_return;
  };
  EXPECT_THAT(Run(CoRunOnce(Locks(), "report", once, report)), FailsAs(IsNoQuorum));
}

TEST_F(BoostRunOnceTest, ACancelledCallLeavesTheRunToAnotherHost) {
  const auto report = []() -> io::awaitable<void> { co_return; };
  std::optional<absl::Status> result;
  io::co_spawn(
      *loop_, CoRunOnce(Locks(), "report", now_, report),
      io::bind_cancellation_slot(signal_.slot(), [&](std::exception_ptr, absl::Status status) {
        result = std::move(status);
      }));
  server_.Stop();
  Poll();
  signal_.emit(io::cancellation_type::terminal);
  server_.Continue();
  RunLoop();
  EXPECT_THAT(result.value(), IsCancelled());
  EXPECT_THAT(RunOnce(other_, "report", now_, [] {}), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::boost_test
