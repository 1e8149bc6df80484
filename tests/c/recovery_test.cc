// Jobs with the option `recoveries`.
#include <cstddef>
#include <ctime>
#include <string>

#include "absl/strings/numbers.h"
#include "c/fixture.h"
#include "support/process.h"

namespace holdfast::testing::c_test {
namespace {

class CRecoveryTest : public CInterfaceTest {
 protected:
  // Calls for the same run each time. `more` overrides the other settings.
  Result RunJob(int recoveries, const Settings& more = {}) {
    Settings settings = {{&O::once_at_ms, scheduled_ms_}, {&O::recoveries, recoveries}};
    settings.append_range(more);
    return Acquire({"job"}, settings);
  }
  int Recovery() const { return holdfast_recovery(client_, lock_); }
  uint64_t Fence() const { return holdfast_fence(client_, lock_, nullptr, 0); }

  const int64_t scheduled_ms_ = int64_t{1'000} * std::time(nullptr);
};

MATCHER_P2(HasOutcome, code, outcome, "") { return arg.code == code && arg.outcome == outcome; }

TEST_F(CRecoveryTest, TheNextCallTakesOverFromAKilledProcess) {
  const std::string config = ConfigOf(nodes_, "lock: {ttl: 2s}");
  Process holder({HOLDFAST_C_KILLED_JOB, config, std::to_string(scheduled_ms_)});
  const Finished end = holder.Wait();
  uint64_t first_fence = 0;
  ASSERT_TRUE(absl::SimpleAtoi(end.out, &first_fence)) << end;

  Open(nodes_, "lock: {wait: 0s, maxAttempts: 1}");  // These settings do not apply to jobs.
  ASSERT_THAT(RunJob(1), Is(HOLDFAST_OK));
  EXPECT_EQ(Recovery(), 1);
  EXPECT_GT(Fence(), first_fence);
  ASSERT_THAT(Release(lock_), Is(HOLDFAST_OK));
  EXPECT_THAT(RunJob(1), HasOutcome(HOLDFAST_ALREADY_RUN, "ok"));
}

TEST_F(CRecoveryTest, AStoppedRunOrAClosedClientUsesOneRecovery) {
  ASSERT_THAT(RunJob(2), Is(HOLDFAST_OK));
  EXPECT_EQ(Recovery(), 0);
  ASSERT_THAT(Release(lock_, "stopped"), Is(HOLDFAST_OK));

  ASSERT_THAT(RunJob(2), Is(HOLDFAST_OK));
  EXPECT_EQ(Recovery(), 1);
  Open(nodes_, "");

  ASSERT_THAT(RunJob(2), Is(HOLDFAST_OK));
  EXPECT_EQ(Recovery(), 2);
  Open(nodes_, "");
  EXPECT_THAT(RunJob(2), HasOutcome(HOLDFAST_ALREADY_RUN, "stopped"));
}

TEST_F(CRecoveryTest, ACancelledCallUsesNoRecovery) {
  ASSERT_THAT(RunJob(1), Is(HOLDFAST_OK));
  ASSERT_THAT(Release(lock_, "stopped"), Is(HOLDFAST_OK));
  ASSERT_THAT(RunJob(1), Is(HOLDFAST_OK));
  holdfast_cancel(client_, lock_);
  ASSERT_TRUE(Eventually([&] { return RunJob(1).code == HOLDFAST_OK; }));
  EXPECT_EQ(Recovery(), 1);
}

TEST_F(CRecoveryTest, AFailureIsFinal) {
  ASSERT_THAT(RunJob(3), Is(HOLDFAST_OK));
  ASSERT_THAT(Release(lock_, "exit 3"), Is(HOLDFAST_OK));
  EXPECT_THAT(RunJob(3), HasOutcome(HOLDFAST_ALREADY_RUN, "exit 3"));
}

TEST_F(CRecoveryTest, AnUnfinishedRunDiffersFromAnOverlap) {
  ASSERT_THAT(RunJob(1, {{&O::once_at_ms, scheduled_ms_ - 1'000}}), Is(HOLDFAST_OK));
  const holdfast_lock previous = lock_;
  EXPECT_THAT(RunJob(1), HasOutcome(HOLDFAST_HELD, ""));
  ASSERT_THAT(Release(previous), Is(HOLDFAST_OK));

  ASSERT_THAT(RunJob(1), Is(HOLDFAST_OK));
  const Result refusal = RunJob(1, {{&O::wait_ms, 0}});
  EXPECT_THAT(refusal, HasOutcome(HOLDFAST_HELD, "unfinished"));
  EXPECT_EQ(refusal.holder, "alice");
}

TEST_F(CRecoveryTest, TheOptionsOfAnEarlierHeaderHaveNoRecoveries) {
  const Settings earlier_size = {{&O::size, offsetof(O, recoveries)}};
  ASSERT_THAT(RunJob(3, earlier_size), Is(HOLDFAST_OK));
  Open(nodes_, "");
  EXPECT_THAT(RunJob(3), HasOutcome(HOLDFAST_ALREADY_RUN, "the client was closed"));
}

TEST_F(CRecoveryTest, NamesBadInput) {
  EXPECT_THAT(RunJob(11), Says(HOLDFAST_INVALID_ARGUMENT, "recoveries of 11"));
  EXPECT_THAT(RunJob(-2), Says(HOLDFAST_INVALID_ARGUMENT, "recoveries of -2"));
  EXPECT_THAT(RunJob(1, {{&O::overlap, HOLDFAST_OVERLAP_ALLOW}}),
              Says(HOLDFAST_INVALID_ARGUMENT, "if runs may overlap"));
  EXPECT_THAT(RunJob(1, {{&O::once_at_ms, scheduled_ms_ - 1}}),
              Says(HOLDFAST_INVALID_ARGUMENT, "whole second"));
  EXPECT_THAT(Acquire({"a"}, {{&O::recoveries, 1}}),
              Says(HOLDFAST_INVALID_ARGUMENT, "recoveries is for jobs"));
}

}  // namespace
}  // namespace holdfast::testing::c_test
