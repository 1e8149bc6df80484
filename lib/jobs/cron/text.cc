// Parses the text of a cron schedule, and explains what is wrong with an invalid one.
#include "base/text.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "base/status.h"
#include "base/time.h"
#include "jobs/cron/rule.h"

namespace holdfast::detail {
namespace {

using CronWords = std::span<const absl::string_view>;

struct CronNickname {
  absl::string_view name;
  std::string_view fields;
};

// A range of characters that get into a schedule by mistake, often because an editor or a web page
// has replaced an ASCII character. The bounds are UTF-8, which sorts in the order of code points.
struct CronLookalike {
  std::string_view first;
  std::string_view last;
  const char* what;  // Names the character and the fix, for an error message.
};

constexpr std::array<CronNickname, 7> kCronNicknames = {{{"@hourly", "0 * * * *"},
                                                         {"@daily", "0 0 * * *"},
                                                         {"@midnight", "0 0 * * *"},
                                                         {"@weekly", "0 0 * * 0"},
                                                         {"@monthly", "0 0 1 * *"},
                                                         {"@yearly", "0 0 1 1 *"},
                                                         {"@annually", "0 0 1 1 *"}}};
constexpr const char* kCronAllowed =
    "; allowed are five fields (minute, hour, day of month, month, day of week), @every with a "
    "duration, or one of @hourly, @daily, @midnight, @weekly, @monthly, @yearly and @annually";

constexpr const char* kCronBlank = "a Unicode blank, such as a no-break space: type a plain space";
constexpr const char* kCronDash = "a Unicode dash: type a plain -";
constexpr const char* kCronHidden = "an invisible Unicode character: remove it";
constexpr const char* kCronQuote = "a quotation mark: remove it";
constexpr const char* kCronBreak = "a line break: write the schedule on one line";
constexpr std::array<CronLookalike, 15> kCronLookalikes = {{{"\n", "\r", kCronBreak},
                                                            {"\"", "\"", kCronQuote},
                                                            {"'", "'", kCronQuote},
                                                            {"\u00a0", "\u00a0", kCronBlank},
                                                            {"\u00ad", "\u00ad", kCronHidden},
                                                            {"\u2000", "\u200a", kCronBlank},
                                                            {"\u200b", "\u200f", kCronHidden},
                                                            {"\u2010", "\u2015", kCronDash},
                                                            {"\u2018", "\u201f", kCronQuote},
                                                            {"\u202f", "\u202f", kCronBlank},
                                                            {"\u205f", "\u205f", kCronBlank},
                                                            {"\u2060", "\u2064", kCronHidden},
                                                            {"\u2212", "\u2212", kCronDash},
                                                            {"\u3000", "\u3000", kCronBlank},
                                                            {"\ufeff", "\ufeff", kCronHidden}}};

absl::Status CheckCronCharacters(std::string_view text) {
  for (; !text.empty(); text.remove_prefix(1)) {
    for (const CronLookalike& kind : kCronLookalikes) {
      const std::string_view here = text.substr(0, kind.first.size());
      if (here >= kind.first && here <= kind.last) {
        // A Unicode character is shown as escapes, since it would look just like the ASCII one.
        const std::string shown =
            here.size() > 1 ? absl::CHexEscape(core::ToAbsl(here)) : core::Visible(here);
        return core::InvalidArgument(absl::StrCat(shown, " is ", kind.what));
      }
    }
    if (text[0] != '\t' && !absl::ascii_isprint(static_cast<unsigned char>(text[0]))) {
      return core::InvalidArgument(absl::StrCat("the character at ", QuotedCron(text),
                                                " is not printable ASCII: type it again"));
    }
  }
  return absl::OkStatus();
}

// Returns the error for words that follow a complete schedule.
absl::Status CronSurplusError(CronWords surplus) {
  const char* const what = absl::StartsWith(surplus[0], "#") ? "a comment" : "a command";
  return core::InvalidArgument(absl::StrCat("the schedule ends before ",
                                            QuotedCron(core::ToStd(surplus[0])), "; ", what,
                                            " or other text must not follow it"));
}

// Whether a word after the fifth looks like another field, such as a day of week or a year, rather
// than like a command or a comment.
bool IsFurtherCronField(absl::string_view word) {
  const bool has_only_field_characters = word.find_first_not_of("0123456789*?,-/L#") == word.npos;
  if (has_only_field_characters) return word[0] != '#';
  CronRule unused;
  return ParseCronField(kCronWeekday, core::ToStd(word), unused).ok();
}

// Whether the word looks like the path of a command.
bool IsCronPath(absl::string_view word) {
  return std::string_view("/.~$").contains(word[0]) &&
         std::ranges::any_of(word, absl::ascii_isalpha);
}

// Returns how many of `words` are meant as fields. The rest is a command, a comment or the like.
std::size_t CountCronFields(CronWords words) {
  std::size_t count = 0;
  while (count < words.size() && !IsCronPath(words[count]) &&
         (count < kCronFieldCount || IsFurtherCronField(words[count]))) {
    ++count;
  }
  return count;
}

// Returns the error for a schedule that has `count` fields instead of five, with the likely cause.
// The fields are the first of `words`.
absl::Status CronCountError(CronWords words, std::size_t count) {
  for (std::size_t i = 1; i < count; ++i) {
    if (std::string_view(",-/").contains(words[i - 1].back()) ||
        std::string_view(",-/").contains(words[i][0])) {
      const std::string field = absl::StrCat(words[i - 1], " ", words[i]);
      return core::InvalidArgument(absl::StrCat("a blank splits the field ", QuotedCron(field),
                                                ": write lists, ranges and steps without blanks"));
    }
  }
  std::string why = absl::StrCat("the number of fields is ", count);
  if (count == 6 || count == 7) {
    return core::InvalidArgument(absl::StrCat(
        why, ", but seconds and years are not supported: remove the seconds in front (Quartz, ",
        "Spring) ", count == 6 ? "or" : "and", " the year at the end (Quartz, AWS) to get five ",
        "fields, or write an interval such as @every 30s. Write days of week as names, because ",
        "Quartz and AWS count Sunday as 1"));
  }
  if (count < words.size()) {
    absl::StrAppend(&why, ", and ", QuotedCron(core::ToStd(words[count])), " looks like a command");
  }
  return core::InvalidArgument(why + kCronAllowed);
}

absl::StatusOr<CronRule> ParseCronFields(CronWords words) {
  const std::size_t count = CountCronFields(words);
  if (count != kCronFieldCount) return CronCountError(words, count);
  CronRule rule;
  for (const CronFieldIndex index : {kCronMinute, kCronHour, kCronDay, kCronMonth, kCronWeekday}) {
    RETURN_IF_ERROR(ParseCronField(index, core::ToStd(words[index]), rule));
  }
  if (words.size() > count) return CronSurplusError(words.subspan(count));
  const auto is_wildcard = [&](CronFieldIndex i) { return words[i][0] == '*' || words[i] == "?"; };
  rule.follows_real_time = is_wildcard(kCronMinute) || is_wildcard(kCronHour);
  rule.is_either_day_enough = !is_wildcard(kCronDay) && !is_wildcard(kCronWeekday);
  rule.text = absl::StrJoin(words, " ");
  return rule;
}

// Parses the words after `@every`.
absl::StatusOr<CronRule> ParseCronInterval(CronWords words) {
  if (words.empty()) return core::InvalidArgument("@every needs a duration, as in @every 1h30m");
  const auto period = core::ParseDuration(core::ToStd(words[0]), kLongestCronPeriod);
  if (words.size() > 1) {
    if (period.ok() && !absl::ascii_isdigit(static_cast<unsigned char>(words[1][0]))) {
      return CronSurplusError(words.subspan(1));
    }
    return core::InvalidArgument(
        "@every takes one duration without blanks, such as 90s, 5m, 1h30m, 1d or 2w");
  }
  if (!period.ok()) return period.status();
  CronRule rule;
  rule.period = std::chrono::floor<std::chrono::seconds>(*period);
  if (rule.period == *period && rule.period.count() > 0) return rule;
  return core::InvalidArgument("the interval must be a whole number of seconds, and at least 1s");
}

absl::StatusOr<CronRule> ParseCronNickname(CronWords words) {
  const std::string name = absl::AsciiStrToLower(words[0]);
  if (name == "@every") return ParseCronInterval(words.subspan(1));
  if (name == "@reboot") {
    return core::InvalidArgument(
        "@reboot is not a time that hosts have in common: start the command from a service of each "
        "host, with `holdfast run` or `holdfast elect` if only one host may run it at a time");
  }
  const auto nickname = std::ranges::find(kCronNicknames, name, &CronNickname::name);
  if (nickname == kCronNicknames.end()) {
    return core::InvalidArgument(
        absl::StrCat(core::Printable(core::ToStd(words[0])), " is unknown", kCronAllowed));
  }
  if (words.size() > 1) return CronSurplusError(words.subspan(1));
  auto rule = ParseCronRule(nickname->fields);
  if (rule.ok()) rule->text = name;
  return rule;
}

// Rejects a schedule whose first word shows the syntax of another scheduler, or a forgotten `@`.
absl::Status CheckCronDialect(absl::string_view word) {
  const std::string first = absl::AsciiStrToLower(word);
  if (first.starts_with("cron_tz=") || first.starts_with("tz=")) {
    return core::InvalidArgument("the time zone is not part of the schedule: give it as the zone");
  }
  if (first.starts_with("cron(") || first.starts_with("rate(")) {
    return core::InvalidArgument(
        absl::StrCat("cron(...) and rate(...) of AWS are not supported", kCronAllowed));
  }
  const std::string name = "@" + first;
  if (name == "@every" || std::ranges::contains(kCronNicknames, name, &CronNickname::name)) {
    return core::InvalidArgument("the @ is missing: write " + name);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<CronRule> ParseCronRule(std::string_view text) {
  const absl::string_view line = absl::StripAsciiWhitespace(core::ToAbsl(text));
  const std::vector<absl::string_view> words =
      absl::StrSplit(line, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (words.empty()) return CronCountError(words, 0);
  const bool is_nickname = words[0][0] == '@';
  // Only the words of the schedule are checked for wrong characters, because a command after them
  // may rightly have quotes. A nickname has up to two words, as in `@every 5m`.
  const std::size_t schedule_words = is_nickname ? 2 : std::size_t{kCronFieldCount};
  absl::Status status;
  for (std::size_t i = 0; i < std::min(words.size(), schedule_words); ++i) {
    status.Update(CheckCronCharacters(core::ToStd(words[i])));
  }
  status.Update(CheckCronDialect(words[0]));
  if (!status.ok()) return status;
  return is_nickname ? ParseCronNickname(words) : ParseCronFields(words);
}

}  // namespace holdfast::detail
