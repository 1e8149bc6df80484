// Locks for jobs that run once for each instant, on real servers.
#include "server/suite.h"

namespace holdfast::testing::run_records_test {
namespace {

using Instant = std::chrono::sys_time<milliseconds>;

class RunRecordsTest : public ::testing::Test {
 protected:
  // Servers refuse instants that are less than a second later than their start.
  void SetUp() override {
    // A node that has just started may have forgotten runs, and refuses.
    ASSERT_TRUE(Eventually([&] {
      return Run(client_, Now()).ok() && nodes_.CountWith("holdfast:fired:lock:job") == 3;
    }));
    last_ = Now();
  }

  static Instant Now() {
    return std::chrono::floor<milliseconds>(std::chrono::system_clock::now()) + 900ms;
  }
  // Returns a later instant than all before.
  Instant Next() { return last_ = std::max(Now(), last_ + 1ms); }

  static absl::Status Run(const BlockingClient& client, Instant instant, milliseconds apart = 0ms) {
    const Firing firing = {.instant = instant, .apart = apart};
    auto lock = client.Acquire("job", {.wait = 1s, .firing = firing});
    return lock.ok() ? lock->Release() : lock.status();
  }

  Nodes nodes_{3};
  BlockingClient client_ = NewClient(nodes_, "alice");
  BlockingClient other_ = NewClient(nodes_, "bob");
  Instant last_;
};

TEST_F(RunRecordsTest, AJobRunsOnceForEachInstant) {
  const Instant instant = Next();
  EXPECT_THAT(Run(client_, instant), IsOk());
  const absl::Status again = Run(other_, instant);
  EXPECT_TRUE(IsAlreadyRun(again)) << again;
  EXPECT_EQ(GetFailure(again)->holder, "alice");
  EXPECT_TRUE(IsAlreadyRun(Run(other_, instant - 1ms))) << "an earlier one";
  EXPECT_TRUE(IsAlreadyRun(Run(other_, instant + 10ms, 20ms))) << "too close to be another one";
  EXPECT_THAT(Run(other_, instant + 10ms, 10ms), IsOk());
}

TEST_F(RunRecordsTest, IsRememberedByAQuorumAndForgottenByNoFewer) {
  const Instant instant = Next();
  ASSERT_THAT(Run(client_, instant), IsOk());
  ASSERT_TRUE(nodes_.AwaitKey("holdfast:fired:lock:job"));
  nodes_[0].Kill();
  EXPECT_TRUE(IsAlreadyRun(Run(other_, instant)));
}

TEST_F(RunRecordsTest, AJobThatIsRunningIsHeld) {
  const auto lock = client_.Acquire("job", {.firing = Firing{.instant = Next()}});
  ASSERT_THAT(lock, IsOk());
  const absl::Status next = Run(other_, Next());
  EXPECT_TRUE(IsHeldByOther(next)) << next;
}

TEST_F(RunRecordsTest, OptionsThatMakeNoSenseAreRefused) {
  const auto code = [&](const Names& names, const Firing& firing) {
    return client_.Acquire(names, {.firing = firing}).status().code();
  };
  EXPECT_EQ(code({"a", "b"}, {.instant = Next()}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code("a", {}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code("a", {.instant = Instant(-1ms)}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code("a", {.instant = Next(), .apart = -1ms}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code("a", {.instant = Next(), .catch_up_to = last_ - 1ms}),
            absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace holdfast::testing::run_records_test
