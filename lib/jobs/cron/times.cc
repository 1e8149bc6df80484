// Computes the times of a cron schedule.
#include <algorithm>
#include <bit>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "base/text.h"
#include "holdfast/cron.h"
#include "jobs/cron/rule.h"

namespace holdfast {
namespace {

using detail::CronBit;
using detail::CronRule;
using detail::kCronDaysPerWeek;

constexpr int kCronSunday = 0;
constexpr int kCronSaturday = 6;

// Without these bounds, a search at the ends of the calendar would overflow.
constexpr std::chrono::sys_seconds kFirstCronTime =
    std::chrono::sys_days(std::chrono::year(1) / std::chrono::January / 1);
constexpr absl::civil_year_t kLastCronYear = 9999;
constexpr std::chrono::sys_seconds kLastPeriodicTime =
    std::chrono::sys_days(std::chrono::year(9999) / std::chrono::December / 31);

// The two properties of a month that decide which of its days a schedule matches.
struct MonthShape {
  int length;
  int first_weekday;  // Sunday is 0.

  int WeekdayOf(int day) const { return (first_weekday + day - 1) % kCronDaysPerWeek; }
};

MonthShape ShapeOfMonth(absl::CivilMonth month) {
  const int from_monday = static_cast<int>(absl::GetWeekday(month));
  return {(absl::CivilDay(month + 1) - 1).day(), (from_monday + 1) % kCronDaysPerWeek};
}

constexpr bool HasCronBit(std::uint64_t bits, int number) { return (bits & CronBit(number)) != 0; }

// Returns the day from Monday to Friday that is nearest to `day`, within the month.
int NearestWorkday(MonthShape month, int day) {
  if (month.WeekdayOf(day) == kCronSaturday) return day == 1 ? 3 : day - 1;
  if (month.WeekdayOf(day) == kCronSunday) return day == month.length ? day - 2 : day + 1;
  return day;
}

// Returns, as bits, the days of the month that match the rule's day of month and day of week.
std::uint64_t CronDays(const CronRule& rule, MonthShape month) {
  std::uint64_t by_day_of_month = 0;
  std::uint64_t by_day_of_week = 0;
  for (int day = 1; day <= month.length; ++day) {
    const int weekday = month.WeekdayOf(day);
    const int days_left = month.length - day;
    const int full_weeks_before = (day - 1) / kCronDaysPerWeek;
    if (HasCronBit(rule.days, day) || HasCronBit(rule.days_before_last, days_left)) {
      by_day_of_month |= CronBit(day);
    }
    if (HasCronBit(rule.nearest_workdays, day) ||
        (days_left == 0 && HasCronBit(rule.nearest_workdays, 0))) {
      by_day_of_month |= CronBit(NearestWorkday(month, day));
    }
    if (HasCronBit(rule.weekdays, weekday) ||
        HasCronBit(rule.nth_weekdays, weekday + full_weeks_before * kCronDaysPerWeek) ||
        (days_left < kCronDaysPerWeek && HasCronBit(rule.last_weekdays, weekday))) {
      by_day_of_week |= CronBit(day);
    }
  }
  return rule.is_either_day_enough ? by_day_of_month | by_day_of_week
                                   : by_day_of_month & by_day_of_week;
}

// Whether the rule matches any date at all. Each month begins on each day of the week in some year,
// even a February of 29 days. So all these combinations are tried, for a leap year and a common
// one.
bool HasCronDate(const CronRule& rule) {
  for (int month = 1; month <= 12; ++month) {
    if (!HasCronBit(rule.months, month)) continue;
    for (const int year : {2000, 2001}) {
      const int length = ShapeOfMonth(absl::CivilMonth(year, month)).length;
      for (int weekday = 0; weekday < kCronDaysPerWeek; ++weekday) {
        if (CronDays(rule, {length, weekday}) != 0) return true;
      }
    }
  }
  return false;
}

// Returns the number of the lowest set bit that is at least `from`, or `end` if there is none.
int NextCronBit(std::uint64_t bits, int from, int end) {
  return std::min(from + std::countr_zero(bits >> from), end);
}

// Returns the first local time at or after `from` that the fields match. If there is none, the
// result is after kLastCronYear.
absl::CivilMinute NextCronMatch(const CronRule& rule, absl::CivilSecond from) {
  // Each of these is one more than the last valid value.
  constexpr int kNoDay = 32;
  constexpr int kNoHour = 24;
  constexpr int kNoMinute = 60;
  absl::CivilMinute at(from);
  if (from.second() != 0) ++at;
  while (at.year() <= kLastCronYear) {
    const absl::CivilMonth month(at);
    const std::uint64_t days =
        HasCronBit(rule.months, at.month()) ? CronDays(rule, ShapeOfMonth(month)) : 0;
    const int day = NextCronBit(days, at.day(), kNoDay);
    if (day == kNoDay) {
      at = absl::CivilMinute(month + 1);
      continue;
    }
    if (day != at.day()) at = absl::CivilMinute(at.year(), at.month(), day);
    // If no hour or no minute is left, the time carries over into the next day or hour, and the
    // next iteration checks that.
    const int hour = NextCronBit(rule.hours, at.hour(), kNoHour);
    const int minute = NextCronBit(rule.minutes, hour == at.hour() ? at.minute() : 0, kNoMinute);
    at = absl::CivilMinute(at.year(), at.month(), day, hour, hour == kNoHour ? 0 : minute);
    if (hour < kNoHour && minute < kNoMinute) break;
  }
  return at;
}

// Returns the first moment after `time` at which a job is due for the local time `local`. A change
// of the clocks may skip or repeat that local time.
std::optional<absl::Time> CronDueAt(const CronRule& rule, absl::TimeZone zone,
                                    absl::CivilMinute local, absl::Time time) {
  const absl::TimeZone::TimeInfo at = zone.At(absl::CivilSecond(local));
  const bool is_skipped = at.kind == absl::TimeZone::TimeInfo::SKIPPED;
  if (is_skipped && rule.follows_real_time) return std::nullopt;
  const absl::Time first = is_skipped ? at.trans : at.pre;
  if (first > time) return first;
  // If the clocks show this local time twice, `pre` is the first moment, and `post` the second.
  if (rule.follows_real_time && at.post > time) return at.post;
  return std::nullopt;
}

// Returns the first moment after `time` at which the job is due. The search begins at the local
// time `from`.
absl::Time FirstCronDue(const CronRule& rule, absl::TimeZone zone, absl::CivilSecond from,
                        absl::Time time) {
  absl::CivilMinute local = NextCronMatch(rule, from);
  while (local.year() <= kLastCronYear) {
    if (const auto due = CronDueAt(rule, zone, local, time)) return *due;
    local = NextCronMatch(rule, absl::CivilSecond(local + 1));
  }
  return absl::InfiniteFuture();
}

// Whether the job never runs, because the change to daylight saving time skips all of its times, as
// with `* 2 * 3 0L` in Berlin.
bool IsAlwaysSkipped(const CronRule& rule) {
  // The search covers one whole cycle of the calendar. It lies in the far future, where only the
  // zone's permanent rule applies, so that the answer does not depend on today's date.
  constexpr int kYearsPerCalendarCycle = 400;
  const absl::CivilSecond from(kLastCronYear - kYearsPerCalendarCycle);
  return rule.follows_real_time && FirstCronDue(rule, rule.zone->load(), from,
                                                absl::InfinitePast()) == absl::InfiniteFuture();
}

}  // namespace

absl::StatusOr<CronTimes> CronTimes::Parse(std::string_view fields, std::string_view zone) {
  const auto refuse = [&](const auto&... why) {
    return core::InvalidArgument(
        absl::StrCat("cron times ", detail::QuotedCron(fields), ": ", why...));
  };
  auto rule = detail::ParseCronRule(fields);
  if (!rule.ok()) return refuse(rule.status().message());
  ASSIGN_OR_RETURN(rule->zone, detail::FindZone(zone));
  if (rule->period.count() > 0) return Every(rule->period);
  rule->zone_name = zone;
  if (!HasCronDate(*rule)) {
    // To find the cause, the rule is checked again with all days of the week. If it still matches
    // no date, the months are too short for its day of month.
    rule->weekdays = CronBit(kCronDaysPerWeek) - 1;
    return refuse("this date never comes; ",
                  HasCronDate(*rule)
                      ? "a day field that begins with * means that both day fields must match, and "
                        "no day matches both"
                      : "the day of month must be one that the month has");
  }
  if (IsAlwaysSkipped(*rule)) {
    return refuse("this time never comes, because the clocks of ", rule->zone_name,
                  " skip it when daylight saving time begins; choose another hour");
  }
  return CronTimes(std::make_shared<const CronRule>(*std::move(rule)));
}

absl::StatusOr<CronTimes> CronTimes::Every(std::chrono::seconds period) {
  RETURN_IF_ERROR(core::CheckNumber<std::int64_t>("the period of a job in seconds", period.count(),
                                                  1, detail::kLongestCronPeriod.count()));
  CronRule rule;
  rule.period = period;
  rule.text = absl::StrCat("@every ", period.count(), "s");
  return CronTimes(std::make_shared<const CronRule>(rule));
}

const std::string& CronTimes::text() const { return rule_->text; }

const std::string& CronTimes::zone() const { return rule_->zone_name; }

std::chrono::sys_seconds CronTimes::After(std::chrono::sys_seconds time) const {
  if (const std::chrono::seconds period = rule_->period; period.count() > 0) {
    if (time >= kLastPeriodicTime) return std::chrono::sys_seconds::max();
    const auto from = std::max(time, kFirstCronTime).time_since_epoch();
    const auto into_period = (from % period + period) % period;
    return std::chrono::sys_seconds(from - into_period + period);
  }
  const absl::Time start =
      absl::FromUnixSeconds(std::max(time, kFirstCronTime).time_since_epoch().count());
  const absl::TimeZone zone = rule_->zone->load();
  const absl::CivilSecond local = zone.At(start).cs;
  absl::Time due = FirstCronDue(*rule_, zone, local + 1, start);
  const absl::TimeZone::TimeInfo here = zone.At(local);
  // In the first of two repeated hours, earlier local times than `local` are still to come.
  if (rule_->follows_real_time && here.kind == absl::TimeZone::TimeInfo::REPEATED &&
      start < here.trans) {
    due = std::min(due, FirstCronDue(*rule_, zone, zone.At(here.trans).cs, start));
  }
  return std::chrono::sys_seconds(std::chrono::seconds(absl::ToUnixSeconds(due)));
}

}  // namespace holdfast
