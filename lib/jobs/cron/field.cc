// Parses one of the five fields of a cron schedule.
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "base/status.h"
#include "base/text.h"
#include "jobs/cron/rule.h"

namespace holdfast::detail {
namespace {

struct CronField {
  absl::string_view name;
  std::uint64_t CronRule::* bits;
  int first;
  int last;
  int count;  // The number of distinct values. Sunday, which is both 0 and 7, counts once.
  absl::string_view allowed;  // Describes the valid values, for an error message.
  std::span<const absl::string_view> names;
};

// In a range that wraps, `last` counts on beyond the field's end: hours 22-2 are 22 to 26.
struct CronRange {
  int first;
  int last;
};

constexpr std::array<absl::string_view, 12> kCronMonthNames = {
    "january", "february", "march",     "april",   "may",      "june",
    "july",    "august",   "september", "october", "november", "december"};
constexpr std::array<absl::string_view, 7> kCronWeekdayNames = {
    "sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"};
constexpr std::array<CronField, kCronFieldCount> kCronFields = {{
    {"minute", &CronRule::minutes, 0, 59, 60, "0 to 59", {}},
    {"hour", &CronRule::hours, 0, 23, 24, "0 to 23", {}},
    {"day of month", &CronRule::days, 1, 31, 31, "1 to 31", {}},
    {"month", &CronRule::months, 1, 12, 12, "1 to 12 or jan to dec", kCronMonthNames},
    {"day of week", &CronRule::weekdays, 0, 7, 7, "0 to 7 or sun to sat", kCronWeekdayNames},
}};

template <class... Parts>
absl::Status CronItemError(std::string_view item, const Parts&... parts) {
  return core::InvalidArgument(absl::StrCat(QuotedCron(item), " ", parts...));
}

std::optional<int> CronNumberIn(std::string_view word, int low, int high) {
  const auto number = word.starts_with('-') ? std::nullopt : core::ParseNumber<int>(word);
  return number && *number >= low && *number <= high ? number : std::nullopt;
}

// Returns the number of a month or weekday. Its name may be cut anywhere after the third letter, as
// in tue, tues and tuesday.
std::optional<int> FindCronName(const CronField& field, std::string_view word) {
  for (std::size_t i = 0; i < field.names.size() && word.size() >= 3; ++i) {
    if (absl::StartsWithIgnoreCase(field.names[i], core::ToAbsl(word))) {
      return field.first + static_cast<int>(i);
    }
  }
  return std::nullopt;
}

absl::StatusOr<int> ParseCronValue(const CronField& field, std::string_view word) {
  if (const auto number = CronNumberIn(word, field.first, field.last)) return *number;
  if (const auto number = FindCronName(field, word)) return *number;
  for (const CronField& other : kCronFields) {
    if (FindCronName(other, word)) {
      return CronItemError(word, "is a ", other.name,
                           "; the order is minute, hour, day of month, month, day of week");
    }
  }
  return CronItemError(word, "must be ", field.allowed);
}

// Parses `*`, `3`, `1-5` or `22-2`.
absl::StatusOr<CronRange> ParseCronRange(const CronField& field, std::string_view text) {
  if (text == "*") return CronRange{field.first, field.last};
  const std::size_t dash = text.find('-');
  if (text.starts_with('-') || text.ends_with('-') || dash != text.rfind('-')) {
    return CronItemError(text, "is not a range: write one value on each side of one -, as in 1-5");
  }
  ASSIGN_OR_RETURN(const auto first, ParseCronValue(field, text.substr(0, dash)));
  if (dash == text.npos) return CronRange{first, first};
  ASSIGN_OR_RETURN(const auto last, ParseCronValue(field, text.substr(dash + 1)));
  return CronRange{first, last >= first ? last : last + field.count};
}

// Parses the step, which follows the `/` in `item`. Without one, the step is 1.
absl::StatusOr<int> ParseCronStep(const CronField& field, std::string_view item) {
  const std::size_t slash = item.find('/');
  if (slash == item.npos) return 1;
  const std::string_view text = item.substr(slash + 1);
  if (const auto step = CronNumberIn(text, 1, field.count)) return *step;
  const bool is_large = core::ParseNumber<int>(text) > field.count;
  return core::InvalidArgument(absl::StrCat(
      "the step of ", QuotedCron(item), " must be 1 to ", field.count,
      is_large ? "; a step counts within its field, so write a longer interval as in @every 90m"
               : ""));
}

// Adds to `rule` a value or a range, either of which may have a step.
absl::Status AddCronRange(CronFieldIndex index, std::string_view item, CronRule& rule) {
  const CronField& field = kCronFields[index];
  const std::string_view base = item.substr(0, item.find('/'));
  if (base.empty()) return CronItemError(item, "needs * or a value before the step, as in */5");
  ASSIGN_OR_RETURN(auto range, ParseCronRange(field, base));
  ASSIGN_OR_RETURN(const auto step, ParseCronStep(field, item));
  // A single value with a step, such as 5/15, runs from that value to the end of the field.
  const bool is_value_with_step = base != item && base != "*" && !base.contains('-');
  if (is_value_with_step) {
    range.last = field.last;
    const bool steps_onto_day_7 =
        index == kCronWeekday && range.first > 0 && (kCronDaysPerWeek - range.first) % step == 0;
    if (steps_onto_day_7) {
      return CronItemError(item, "can be read in two ways, because Sunday is both 0 and 7: write ",
                           range.first % kCronDaysPerWeek, "-6/", step, " or ", range.first, "-7/",
                           step);
    }
  }
  const bool wraps_around = range.last > field.last;
  if (index == kCronDay && wraps_around && step > 1) {
    return CronItemError(item,
                         "can be read in two ways: the step could count on from the month's last "
                         "day, or from day 31; list the days instead");
  }
  for (int i = range.first; i <= range.last; i += step) {
    rule.*field.bits |= CronBit(field.first + (i - field.first) % field.count);
  }
  return absl::OkStatus();
}

// Adds a special day of month to `rule`: `L`, `L-3`, `LW` or `15W`. `upper` is `item` in upper
// case.
absl::Status AddSpecialCronDay(std::string_view item, std::string_view upper, CronRule& rule) {
  if (upper == "L") {
    rule.days_before_last |= CronBit(0);
    return absl::OkStatus();
  }
  if (upper == "LW") {
    rule.nearest_workdays |= CronBit(0);
    return absl::OkStatus();
  }
  const auto days_before_last =
      upper.starts_with("L-") ? CronNumberIn(upper.substr(2), 0, 30) : std::nullopt;
  const auto nearest_to_day =
      upper.ends_with('W') ? CronNumberIn(upper.substr(0, upper.size() - 1), 1, 31) : std::nullopt;
  if (days_before_last) rule.days_before_last |= CronBit(*days_before_last);
  if (nearest_to_day) rule.nearest_workdays |= CronBit(*nearest_to_day);
  if (days_before_last || nearest_to_day) return absl::OkStatus();
  return CronItemError(item,
                       "must be L (the last day), L-1 to L-30 (days before it), LW (the last "
                       "weekday) or 1W to 31W (the nearest weekday), without a range or a step");
}

// Adds a special day of week to `rule`: `5L` or `5#2`. `upper` is `item` in upper case.
absl::Status AddSpecialCronWeekday(std::string_view item, std::string_view upper, CronRule& rule) {
  if (upper == "L") {
    return CronItemError(item,
                         "alone can be read in two ways: for the last day of the week write sat or "
                         "sun, and for the last day of the month put L in the day of month");
  }
  const std::size_t suffix_at = upper.find_first_of("L#");
  const std::string_view suffix = upper.substr(suffix_at);
  const auto nth = suffix.front() == '#' ? CronNumberIn(suffix.substr(1), 1, 5) : std::nullopt;
  const bool has_one_day = suffix_at > 0 && upper.find_first_of("*-/") == upper.npos;
  const bool is_suffix_valid = nth || suffix == "L";
  if (!has_one_day || !is_suffix_valid) {
    return CronItemError(item,
                         "must be one day followed by L or by #1 to #5, such as 5L (the last "
                         "Friday) or 5#2 (the second Friday), without a range or a step");
  }
  ASSIGN_OR_RETURN(const auto day,
                   ParseCronValue(kCronFields[kCronWeekday], item.substr(0, suffix_at)));
  const int weekday = day % kCronDaysPerWeek;
  if (nth) {
    rule.nth_weekdays |= CronBit(weekday + kCronDaysPerWeek * (*nth - 1));
  } else {
    rule.last_weekdays |= CronBit(weekday);
  }
  return absl::OkStatus();
}

// Whether the upper-case item has `letter` with its special meaning, as in 5L, L-3, LW and FRIL,
// rather than as part of a name, as in JUL and WED.
bool HasSpecialCronLetter(std::string_view upper, char letter) {
  for (const absl::string_view part : absl::StrSplit(
           core::ToAbsl(upper), absl::ByAnyChar("0123456789*-/#()"), absl::SkipEmpty())) {
    const std::string_view word = core::ToStd(part);
    const std::string_view prefix = word.substr(0, word.size() - 1);
    const bool is_prefix_allowed =
        prefix.empty() || prefix == "L" || FindCronName(kCronFields[kCronWeekday], prefix);
    if (word.back() == letter && is_prefix_allowed) return true;
  }
  return false;
}

// Adds one item of a field's comma-separated list to `rule`.
absl::Status AddCronItem(CronFieldIndex index, std::string_view item, CronRule& rule) {
  const std::string upper = absl::AsciiStrToUpper(core::ToAbsl(item));
  const auto has = [&](char c) { return upper.contains(c); };
  if (has('?')) {
    return CronItemError(item, "is not allowed: ? must be the whole day of month or day of week; ",
                         "write * for any value");
  }
  if (has('~') || (upper[0] == 'H' && HasSpecialCronLetter(upper, 'H'))) {
    return CronItemError(item, "asks for a ", has('~') ? "random" : "hashed",
                         " value, which is not supported: write a fixed value, and use the "
                         "job's option spread to keep jobs apart");
  }
  const bool has_l = HasSpecialCronLetter(upper, 'L');
  const bool has_w = HasSpecialCronLetter(upper, 'W');
  if (!has_l && !has_w && !has('#')) return AddCronRange(index, item, rule);
  if (index == kCronDay && !has('#')) return AddSpecialCronDay(item, upper, rule);
  if (index == kCronWeekday && !has_w) return AddSpecialCronWeekday(item, upper, rule);
  if (has('#') && index != kCronWeekday) {
    return CronItemError(item, "has #, which belongs in the day of week");
  }
  if (has_w) return CronItemError(item, "has W, which belongs in the day of month");
  return CronItemError(item, "has L, which belongs in the day of month or the day of week");
}

}  // namespace

absl::Status ParseCronField(CronFieldIndex index, std::string_view text, CronRule& rule) {
  if (text == "?" && (index == kCronDay || index == kCronWeekday)) text = "*";
  for (const absl::string_view item : absl::StrSplit(core::ToAbsl(text), ',')) {
    const absl::Status status =
        item.empty() ? CronItemError(text, "has an empty item: remove the extra comma")
                     : AddCronItem(index, core::ToStd(item), rule);
    if (!status.ok()) {
      return core::InvalidArgument(
          absl::StrCat("in the ", kCronFields[index].name, ", ", status.message()));
    }
  }
  return absl::OkStatus();
}

}  // namespace holdfast::detail
