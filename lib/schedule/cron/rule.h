// What a CronTimes consists of, and the parsers that fill it in.
#ifndef HOLDFAST_SCHEDULE_CRON_RULE_H_
#define HOLDFAST_SCHEDULE_CRON_RULE_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/text.h"

namespace holdfast::detail {

enum CronFieldIndex { kCronMinute, kCronHour, kCronDay, kCronMonth, kCronWeekday, kCronFieldCount };

inline constexpr std::chrono::seconds kLongestCronPeriod = std::chrono::days(366);

// The numbers of each field are bits: bit 5 of `hours` is for 5 o'clock. Sunday is bit 0 only.
struct CronRule {
  std::uint64_t minutes = 0;
  std::uint64_t hours = 0;
  std::uint64_t months = 0;

  // The day of month.
  std::uint64_t days = 0;
  std::uint64_t days_before_last = 0;  // `L` is bit 0, and `L-3` is bit 3.
  std::uint64_t nearest_workdays = 0;  // `15W` is bit 15, and `LW` is bit 0.

  // The day of week.
  std::uint64_t weekdays = 0;
  std::uint64_t last_weekdays = 0;  // `5L` is bit 5.
  std::uint64_t nth_weekdays = 0;   // `5#n` is bit 5 + 7 * (n - 1).

  bool either_day = false;  // The day of month or the day of week has to match, not both.
  bool by_real_time = false;
  absl::TimeZone zone;
  std::chrono::seconds period{0};  // If it is set, the members above have no meaning.
  std::string text;
  std::string zone_name = "UTC";
};

constexpr std::uint64_t CronBit(int number) { return std::uint64_t{1} << number; }

inline std::string QuotedCron(std::string_view text) { return '"' + core::Printable(text) + '"'; }

// Reads five fields, a nickname or an interval. Sets neither the zone nor the text of an interval.
absl::StatusOr<CronRule> ParseCronRule(std::string_view text);

// Adds the values of one field to `rule`.
absl::Status ParseCronField(CronFieldIndex index, std::string_view text, CronRule& rule);

// Loads the zone of an IANA name. Refuses names whose meaning depends on the host.
absl::StatusOr<absl::TimeZone> LoadCronZone(std::string_view name);

}  // namespace holdfast::detail

#endif  // HOLDFAST_SCHEDULE_CRON_RULE_H_
