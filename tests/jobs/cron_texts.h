// Times as text, and CronTimes for tests.
#ifndef HOLDFAST_TESTS_JOBS_CRON_TEXTS_H_
#define HOLDFAST_TESTS_JOBS_CRON_TEXTS_H_

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "holdfast/cron.h"
#include "support/standard.h"

namespace holdfast::testing {

inline constexpr const char* kCronFormat = "%Y-%m-%d %H:%M:%S";

inline std::chrono::sys_seconds At(const std::string& utc) {
  absl::Time time;
  std::string error;
  EXPECT_TRUE(absl::ParseTime(kCronFormat, utc + ":00", &time, &error)) << error;
  return std::chrono::sys_seconds(std::chrono::seconds(absl::ToUnixSeconds(time)));
}

inline absl::Time ToAbslTime(std::chrono::sys_seconds time) {
  return absl::FromUnixSeconds(time.time_since_epoch().count());
}

inline std::string Text(std::chrono::sys_seconds time) {
  const std::string text = absl::FormatTime(kCronFormat, ToAbslTime(time), absl::UTCTimeZone());
  return text.ends_with(":00") ? text.substr(0, text.size() - 3) : text;
}

inline CronTimes MustParse(std::string_view fields, std::string_view zone = "UTC") {
  absl::StatusOr<CronTimes> times = CronTimes::Parse(fields, zone);
  EXPECT_TRUE(times.ok()) << times.status();
  return times.ok() ? *std::move(times) : CronTimes::Parse("@hourly").value();
}

// The first `count` due times after `time`, all in UTC.
inline std::vector<std::string> Due(std::string_view fields, std::string_view zone,
                                    const std::string& time, int count = 3) {
  const CronTimes times = MustParse(fields, zone);
  std::vector<std::string> due;
  for (std::chrono::sys_seconds at = At(time); count > 0; --count) {
    at = times.After(at);
    due.push_back(Text(at));
  }
  return due;
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_JOBS_CRON_TEXTS_H_
