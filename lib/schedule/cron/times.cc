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
#include "schedule/cron/rule.h"

namespace holdfast {
namespace {

using detail::CronBit;
using detail::CronRule;

// Without these bounds, a search at the ends of the calendar would overflow.
constexpr std::chrono::sys_seconds kFirstCronTime =
    std::chrono::sys_days(std::chrono::year(1) / std::chrono::January / 1);
constexpr absl::civil_year_t kLastCronYear = 9999;
constexpr std::chrono::sys_seconds kLastPeriodicTime =
    std::chrono::sys_days(std::chrono::year(9999) / std::chrono::December / 31);

// All that decides which days of a month match.
struct MonthShape {
  int length;
  int first_weekday;  // Sunday is 0.

  int WeekdayOf(int day) const { return (first_weekday + day - 1) % 7; }
};

MonthShape ShapeOfMonth(absl::CivilMonth month) {
  const int from_monday = static_cast<int>(absl::GetWeekday(month));
  return {(absl::CivilDay(month + 1) - 1).day(), (from_monday + 1) % 7};
}

constexpr bool HasCronBit(std::uint64_t bits, int number) { return (bits & CronBit(number)) != 0; }

// Returns the day from Monday to Friday that is nearest to `day`, within the month.
int NearestWorkday(MonthShape month, int day) {
  if (month.WeekdayOf(day) == 6) return day == 1 ? 3 : day - 1;
  if (month.WeekdayOf(day) == 0) return day == month.length ? day - 2 : day + 1;
  return day;
}

// Returns the days of such a month that the two day fields match, as bits.
std::uint64_t CronDays(const CronRule& rule, MonthShape month) {
  std::uint64_t by_month = 0, by_week = 0;
  for (int day = 1; day <= month.length; ++day) {
    const int weekday = month.WeekdayOf(day), left = month.length - day;
    if (HasCronBit(rule.days, day) || HasCronBit(rule.days_before_last, left)) {
      by_month |= CronBit(day);
    }
    if (HasCronBit(rule.nearest_workdays, day) ||
        (left == 0 && HasCronBit(rule.nearest_workdays, 0))) {
      by_month |= CronBit(NearestWorkday(month, day));
    }
    if (HasCronBit(rule.weekdays, weekday) ||
        HasCronBit(rule.nth_weekdays, weekday + (day - 1) / 7 * 7) ||
        (left < 7 && HasCronBit(rule.last_weekdays, weekday))) {
      by_week |= CronBit(day);
    }
  }
  return rule.either_day ? by_month | by_week : by_month & by_week;
}

// Every month begins on every day of the week at some time, also a February of 29 days.
bool HasCronDate(const CronRule& rule) {
  for (int month = 1; month <= 12; ++month) {
    if (!HasCronBit(rule.months, month)) continue;
    for (const int year : {2000, 2001}) {
      const int length = ShapeOfMonth(absl::CivilMonth(year, month)).length;
      for (int weekday = 0; weekday < 7; ++weekday) {
        if (CronDays(rule, {length, weekday}) != 0) return true;
      }
    }
  }
  return false;
}

// Returns the lowest bit from `from` on, or `end` if there is none.
int NextCronBit(std::uint64_t bits, int from, int end) {
  return std::min(from + std::countr_zero(bits >> from), end);
}

// Returns the first local time from `from` on that the fields match, or one after
// kLastCronYear.
absl::CivilMinute NextCronMatch(const CronRule& rule, absl::CivilSecond from) {
  absl::CivilMinute at(from);
  if (from.second() != 0) ++at;
  while (at.year() <= kLastCronYear) {
    const absl::CivilMonth month(at);
    const std::uint64_t days =
        HasCronBit(rule.months, at.month()) ? CronDays(rule, ShapeOfMonth(month)) : 0;
    const int day = NextCronBit(days, at.day(), 32);
    if (day == 32) {
      at = absl::CivilMinute(month + 1);
      continue;
    }
    if (day != at.day()) at = absl::CivilMinute(at.year(), at.month(), day);
    // Hour 24 and minute 60 carry over, and the next round checks the result.
    const int hour = NextCronBit(rule.hours, at.hour(), 24);
    const int minute = NextCronBit(rule.minutes, hour == at.hour() ? at.minute() : 0, 60);
    at = absl::CivilMinute(at.year(), at.month(), day, hour, hour == 24 ? 0 : minute);
    if (hour < 24 && minute < 60) break;
  }
  return at;
}

// Returns when a job of the time `local` is due, if that is after `time`.
std::optional<absl::Time> CronDueAt(const CronRule& rule, absl::CivilMinute local,
                                    absl::Time time) {
  const absl::TimeZone::TimeInfo at = rule.zone.At(absl::CivilSecond(local));
  const bool is_skipped = at.kind == absl::TimeZone::TimeInfo::SKIPPED;
  if (is_skipped && rule.by_real_time) return std::nullopt;
  const absl::Time first = is_skipped ? at.trans : at.pre;
  if (first > time) return first;
  if (rule.by_real_time && at.post > time) return at.post;  // Differs from `pre` if repeated.
  return std::nullopt;
}

// Returns the first due time after `time` of the local times from `from` on.
absl::Time FirstCronDue(const CronRule& rule, absl::CivilSecond from, absl::Time time) {
  absl::CivilMinute local = NextCronMatch(rule, from);
  while (local.year() <= kLastCronYear) {
    if (const auto due = CronDueAt(rule, local, time)) return *due;
    local = NextCronMatch(rule, absl::CivilSecond(local + 1));
  }
  return absl::InfiniteFuture();
}

// A job by real time never runs if the clocks skip all of its times, as with `* 2 * 3 0L` in
// Berlin. The search starts where only the zone's lasting rule applies, and not at the present, so
// that the answer is the same on every day. The calendar repeats after 400 years.
bool IsAlwaysSkipped(const CronRule& rule) {
  const absl::CivilSecond from(kLastCronYear - 400);
  return rule.by_real_time &&
         FirstCronDue(rule, from, absl::InfinitePast()) == absl::InfiniteFuture();
}

}  // namespace

absl::StatusOr<CronTimes> CronTimes::Parse(std::string_view fields, std::string_view zone) {
  const auto refuse = [&](const auto&... why) {
    return core::InvalidArgument(
        absl::StrCat("cron times ", detail::QuotedCron(fields), ": ", why...));
  };
  auto rule = detail::ParseCronRule(fields);
  if (!rule.ok()) return refuse(rule.status().message());
  ASSIGN_OR_RETURN(const auto loaded, detail::LoadCronZone(zone));
  if (rule->period.count() > 0) return Every(rule->period);
  rule->zone = loaded;
  rule->zone_name = zone;
  if (!HasCronDate(*rule)) {
    // With all days of the week, only the length of the months is left as a cause.
    rule->weekdays = CronBit(7) - 1;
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
    const auto rest = (from % period + period) % period;
    return std::chrono::sys_seconds(from - rest + period);
  }
  const absl::Time start =
      absl::FromUnixSeconds(std::max(time, kFirstCronTime).time_since_epoch().count());
  const absl::CivilSecond local = rule_->zone.At(start).cs;
  absl::Time due = FirstCronDue(*rule_, local + 1, start);
  const absl::TimeZone::TimeInfo here = rule_->zone.At(local);
  // In the first of two repeated hours, earlier local times than `local` are still to come.
  if (rule_->by_real_time && here.kind == absl::TimeZone::TimeInfo::REPEATED &&
      start < here.trans) {
    due = std::min(due, FirstCronDue(*rule_, rule_->zone.At(here.trans).cs, start));
  }
  return std::chrono::sys_seconds(std::chrono::seconds(absl::ToUnixSeconds(due)));
}

}  // namespace holdfast
