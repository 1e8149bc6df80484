// Schedules for tests during which no scheduled time may pass.
#ifndef HOLDFAST_TESTS_SERVER_JOBS_PERIODS_H_
#define HOLDFAST_TESTS_SERVER_JOBS_PERIODS_H_

#include "server/suite.h"

namespace holdfast::testing::periods {

inline sys_seconds Now() { return std::chrono::floor<seconds>(std::chrono::system_clock::now()); }

inline CronTimes Every(seconds period) { return CronTimes::Every(period).value(); }

// Returns a period of at least `least` whose times are ten minutes or more from now.
inline seconds PeriodFrom(seconds least) {
  const auto phase = [](seconds period) { return Now().time_since_epoch() % period; };
  while (phase(least) < 10min || phase(least) > least - 10min) ++least;
  return least;
}

inline sys_seconds LastTimeOf(seconds period) { return Now() - Now().time_since_epoch() % period; }

}  // namespace holdfast::testing::periods

#endif  // HOLDFAST_TESTS_SERVER_JOBS_PERIODS_H_
