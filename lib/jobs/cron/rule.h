// CronRule, the parsed form of a cron schedule inside a CronTimes, and the parsers that fill it in.
// holdfast/cron.h describes the syntax.
#ifndef HOLDFAST_JOBS_CRON_RULE_H_
#define HOLDFAST_JOBS_CRON_RULE_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/text.h"
#include "jobs/cron/zone.h"

namespace holdfast::detail {

enum CronFieldIndex { kCronMinute, kCronHour, kCronDay, kCronMonth, kCronWeekday, kCronFieldCount };

inline constexpr int kCronDaysPerWeek = 7;
inline constexpr std::chrono::seconds kLongestCronPeriod = std::chrono::days(366);

// Each field is a set of numbers, stored as bits: bit 5 of `hours` stands for 5 o'clock. Sunday,
// which may be written as 0 or 7, is always bit 0.
struct CronRule {
  std::uint64_t minutes = 0;
  std::uint64_t hours = 0;
  std::uint64_t months = 0;

  // The day of month matches if any of these three does.
  std::uint64_t days = 0;
  std::uint64_t days_before_last = 0;  // `L`, the last day, is bit 0, and `L-3` is bit 3.
  // `15W`, the workday nearest to the 15th, is bit 15. `LW`, the last workday, is bit 0.
  std::uint64_t nearest_workdays = 0;

  // The day of week matches if any of these three does.
  std::uint64_t weekdays = 0;
  std::uint64_t last_weekdays = 0;  // `5L`, the month's last Friday, is bit 5.
  std::uint64_t nth_weekdays = 0;   // `5#n`, the month's n-th Friday, is bit 5 + 7 * (n - 1).

  // Whether it is enough that the day of month or the day of week matches.
  bool is_either_day_enough = false;
  // Whether the job follows real time when the clocks change. It then does not run for skipped
  // local times, and runs twice for repeated ones. Other jobs run once in both cases.
  bool follows_real_time = false;
  const ZoneRules* zone = nullptr;
  // The interval of an `@every` schedule. If it is not zero, the members above have no meaning.
  std::chrono::seconds period{0};
  std::string text;
  std::string zone_name = "UTC";
};

constexpr std::uint64_t CronBit(int number) { return std::uint64_t{1} << number; }

inline std::string QuotedCron(std::string_view text) { return '"' + core::Printable(text) + '"'; }

// Parses five fields, a nickname such as @daily, or an @every interval. The caller sets the zone,
// and the `text` of an interval.
absl::StatusOr<CronRule> ParseCronRule(std::string_view text);

// Parses the text of one field, and adds its values to `rule`.
absl::Status ParseCronField(CronFieldIndex index, std::string_view text, CronRule& rule);

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_CRON_RULE_H_
