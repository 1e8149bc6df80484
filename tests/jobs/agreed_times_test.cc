// Tests of the times that all hosts must agree on.
#include "holdfast/cron.h"
#include "jobs/scheduler_io.h"
#include "support/googletest.h"

namespace holdfast::testing::plan_test {
namespace {

// 2027-01-15 08:00:00 UTC, a Friday.
constexpr sys_seconds kStart{seconds(1'800'000'000)};

TEST(PlanTest, TheSpreadDelaysEachJobByAFixedTime) {
  const seconds delay = detail::DelayOf("job", 5min);
  EXPECT_EQ(delay, 68s) << "all versions must agree on it";
  std::set<seconds> delays;
  for (int i = 0; i < 100; ++i) delays.insert(detail::DelayOf("job" + std::to_string(i), 5min));
  EXPECT_GT(delays.size(), 60U);
  EXPECT_LT(*delays.rbegin(), 5min);
}

TEST(PlanTest, AnIntervalIsTheSameOnAllMachines) {
  const CronTimes times = CronTimes::Every(7s).value();
  for (sys_seconds at = kStart, next; at < kStart + 1min; at = next) {
    next = times.After(at);
    EXPECT_LE(next - at, 7s);
    EXPECT_EQ(next.time_since_epoch().count() % 7, 0);
  }
  EXPECT_EQ(times.After(sys_seconds(-1s)), sys_seconds(0s));
  EXPECT_EQ(times.After(sys_seconds::max()), sys_seconds::max());
  EXPECT_FALSE(CronTimes::Every(0s).ok());
  EXPECT_FALSE(CronTimes::Every(seconds::max()).ok());
}

}  // namespace
}  // namespace holdfast::testing::plan_test
