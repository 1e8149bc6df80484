#include "cli/jobs/file/crontab_line.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "base/time.h"

namespace holdfast::cli {
namespace {

constexpr int kTimeFields = 5;

bool BeginsWithQuote(std::string_view text) {
  return text.starts_with('"') || text.starts_with('\'');
}

// Removes a text in quotes from the front of `text`. Returns nothing if the quotes do not end.
std::optional<std::string_view> TakeQuoted(std::string_view& text) {
  const std::size_t end = text.find(text.front(), 1);
  if (end == text.npos) return std::nullopt;
  const std::string_view quoted = text.substr(1, end - 1);
  text.remove_prefix(end + 1);
  return quoted;
}

// Removes `NAME =` from the front of `text`, and returns the name.
std::optional<std::string_view> TakeAssignedName(std::string_view& text) {
  std::optional<std::string_view> name;
  if (BeginsWithQuote(text)) {
    name = TakeQuoted(text);
  } else {
    std::string_view front = text.substr(0, text.find('='));
    name = TakeWord(front);
    text.remove_prefix(name->size());
  }
  text = WithoutBlanks(text);
  if (!name || name->empty() || name->find_first_of("=:{") != name->npos) return std::nullopt;
  if (!text.starts_with('=')) return std::nullopt;
  text = WithoutBlanks(text.substr(1));
  return name;
}

bool TakePrefix(std::string_view& text, std::string_view prefix) {
  if (!absl::StartsWithIgnoreCase(core::ToAbsl(text), core::ToAbsl(prefix))) return false;
  text = WithoutBlanks(text.substr(prefix.size()));
  return true;
}

// Whether the word is a time field, such as the last of the six that Quartz and Spring have.
bool IsTimeField(std::string_view word) {
  const auto consists_of = [&](const char* signs) {
    return word.find_first_not_of(signs) == word.npos;
  };
  if (word.find_first_of("0123456789*?") == 0) return consists_of("0123456789*?/,-#L");
  const std::string_view days[] = {"MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"};
  return std::ranges::contains(days, word.substr(0, 3)) && consists_of("ADEFHILMNORSTUW,-#12345");
}

// Whether the word is such as 30m, 30min or 30, and no program such as 7z.
bool IsLikeDuration(std::string_view word) {
  const std::size_t digits = std::min(word.find_first_not_of("0123456789"), word.size());
  const std::string unit = " " + absl::AsciiStrToLower(core::ToAbsl(word.substr(digits)));
  return core::ParseDuration(word).ok() ||
         (digits > 0 &&
          std::string_view(" seconds secs minutes mins hours hrs days weeks").contains(unit));
}

// Any step from `size` on selects only the first value of its range.
std::string WithStepsUpTo(int size, const std::string& field) {
  std::vector<std::string> items = absl::StrSplit(field, ',');
  for (std::string& item : items) {
    const std::size_t step = item.find('/') + 1;
    if (step > 0 && core::ParseNumber<int>(item.substr(step)) > size) {
      item.replace(step, item.npos, absl::StrCat(size));
    }
  }
  return absl::StrJoin(items, ",");
}

// Whether the word is a nickname such as @daily, or is valid as one of the five time fields.
bool IsValidAmongTimes(const std::string& word) {
  if (word.contains('=')) return false;
  if (word.starts_with('@')) return true;
  for (int field = 0; field < kTimeFields; ++field) {
    std::vector<std::string> fields(kTimeFields, "*");
    fields[field] = word;
    if (CronTimes::Parse(absl::StrJoin(fields, " ")).ok()) return true;
  }
  return false;
}

// Also accepts numbers that are out of range, and the signs of Quartz and Jenkins.
bool IsLikeTime(const std::string& word) {
  return IsValidAmongTimes(word) || IsTimeField(word) || word == "L" || word == "H";
}

// The `error` quotes the times. If a field is missing, they include the start of the command, whose
// arguments and variables may be secrets. So this returns the error of the text up to the first
// invalid word, which may be the program, unless only times follow.
absl::Status WithoutArgumentsIn(const std::string& times, const absl::Status& error) {
  std::vector<std::string> words = absl::StrSplit(times, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (std::ranges::all_of(words, IsLikeTime)) return error;
  const auto program = std::ranges::find_if_not(words, IsValidAmongTimes);
  if (const std::size_t sign = program->find('='); sign != program->npos) {
    *program = program->substr(0, sign) + "=...";
  } else if (std::all_of(program + 1, words.end(), IsValidAmongTimes)) {
    return error;
  }
  const absl::Status shorter =
      CronTimes::Parse(absl::StrJoin(words.begin(), program + 1, " ")).status();
  return shorter.ok() ? core::InvalidArgument("other text must not follow the schedule") : shorter;
}

}  // namespace

std::string_view WithoutBlanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t"), text.size()));
}

std::string_view TakeWord(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find_first_of(" \t"));
  text = WithoutBlanks(text.substr(word.size()));
  return word;
}

bool BeginsWithTimes(std::string_view line) {
  if (line.starts_with('-')) line.remove_prefix(1);
  return line.substr(0, 1).find_first_of("0123456789*@") == 0;
}

bool IsWeekdays(std::string_view word) {
  const std::string upper = absl::AsciiStrToUpper(core::ToAbsl(word));
  return word.find_first_of("0123456789*?") != 0 && IsTimeField(upper) &&
         (upper.size() == 3 || upper[3] == '-' || upper[3] == ',' || upper.ends_with("DAY"));
}

bool IsAssignment(std::string_view line) { return TakeAssignedName(line).has_value(); }

absl::StatusOr<Assignment> ParseAssignment(std::string_view line) {
  const std::string name(TakeAssignedName(line).value_or(""));
  if (!BeginsWithQuote(line)) {
    return Assignment{name, std::string(absl::StripTrailingAsciiWhitespace(core::ToAbsl(line)))};
  }
  const std::optional<std::string_view> value = TakeQuoted(line);
  if (!value) return core::InvalidArgument(name + ": the closing quotation mark is missing");
  if (!WithoutBlanks(line).empty()) {
    return core::InvalidArgument(name +
                                 ": the line goes on after the closing quotation mark; "
                                 "a comment needs a line of its own");
  }
  return Assignment{name, std::string(*value), true};
}

absl::StatusOr<std::string> TakeTimes(std::string_view& line) {
  // With a leading hyphen, cronie does not log the job.
  if (line.starts_with('-')) line.remove_prefix(1);
  std::string times(TakeWord(line));
  const bool is_nickname = times.starts_with('@');
  int words = kTimeFields;
  if (is_nickname) words = absl::EqualsIgnoreCase(times, "@every") ? 2 : 1;
  for (int i = 1; i < words; ++i) absl::StrAppend(&times, " ", core::ToAbsl(TakeWord(line)));
  if (line.empty()) {
    return core::InvalidArgument(
        "a job needs five time fields and a command, as in: 30 2 * * * ./report.sh");
  }
  std::string_view rest = line;
  const std::string_view next = TakeWord(rest);
  if (words == 2 && IsLikeDuration(next)) {
    return core::InvalidArgument(
        absl::StrCat("the line can be read in two ways: '", core::ToAbsl(next),
                     "' is part of the interval (write it without blanks, as in @every 1h30m) or "
                     "the program (write its path)"));
  }
  // As in "mon - fri" and "1 ,5".
  if (!is_nickname && next.find_first_of("-,") == 0) {
    const std::string_view behind_sign = next.substr(1);
    if (behind_sign.empty() || IsWeekdays(behind_sign) || IsTimeField(behind_sign)) {
      return core::InvalidArgument(
          "a range or a list of times has no blanks, as in mon-fri or 1,5");
    }
  }
  if (!is_nickname && IsTimeField(next)) {
    return core::InvalidArgument(
        "the line has more than five time fields; there are no seconds and no years, and a list "
        "has no blanks. For a period in seconds, write @every 30s");
  }
  return times;
}

absl::StatusOr<JobTimes> ReadTimes(const std::string& text, const std::string& zone) {
  const absl::StatusOr<CronTimes> strict = CronTimes::Parse(text, zone);
  if (strict.ok()) return JobTimes{*strict};
  std::vector<std::string> fields = absl::StrSplit(text, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (fields.size() != kTimeFields) return WithoutArgumentsIn(text, strict.status());
  // The servers store the rewritten text, which all releases can read.
  constexpr int kSizes[kTimeFields] = {60, 24, 31, 12, 7};
  for (int i = 0; i < kTimeFields; ++i) fields[i] = WithStepsUpTo(kSizes[i], fields[i]);
  if (const auto times = CronTimes::Parse(absl::StrJoin(fields, " "), zone); times.ok()) {
    return JobTimes{*times, false,
                    absl::StrCat("\"", text, "\" means \"", times->text(),
                                 "\", as with cron, because a step counts within its field; write "
                                 "a longer interval as in @every 90m")};
  }
  // If the day of month and the other fields are valid apart, they only never coincide.
  const auto days = CronTimes::Parse(absl::StrCat("0 0 ", fields[2], " * *"), zone);
  fields[2] = "*";
  if (!days.ok() || !CronTimes::Parse(absl::StrJoin(fields, " ")).ok()) {
    return WithoutArgumentsIn(text, strict.status());
  }
  return JobTimes{*days, true, absl::StrCat("\"", text, "\" never comes, so the job is disabled")};
}

CommandAndInput SplitAtPercent(std::string_view text) {
  CommandAndInput result;
  std::string* part = &result.command;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\\' && at + 1 < text.size()) {
      ++at;
      if (text[at] != '%') *part += '\\';
      *part += text[at];
    } else if (text[at] != '%') {
      *part += text[at];
    } else if (result.input) {
      *part += '\n';
    } else {
      part = &result.input.emplace();
    }
  }
  if (result.input && !part->empty() && !part->ends_with('\n')) *part += '\n';
  return result;
}

std::optional<SettingsComment> AsSettingsComment(std::string_view comment) {
  comment = WithoutBlanks(comment.substr(std::min(comment.find_first_not_of('#'), comment.size())));
  if (comment.starts_with("HOLDFAST_")) return std::nullopt;  // A variable that is commented out.
  if (!TakePrefix(comment, "holdfast")) return std::nullopt;
  const bool is_default = TakePrefix(comment, "-defaults") || TakePrefix(comment, "-default") ||
                          TakePrefix(comment, "defaults");
  if (!TakePrefix(comment, ":") && !IsAssignment(comment)) return std::nullopt;
  return SettingsComment{is_default, comment};
}

absl::StatusOr<std::vector<Assignment>> ParseSettings(std::string_view text) {
  std::vector<Assignment> settings;
  while (!text.empty()) {
    const std::optional<std::string_view> key = TakeAssignedName(text);
    const bool quoted = BeginsWithQuote(text);
    // As in "name= timeout=1h" and "name=a, timeout=1h".
    const bool is_next_key = !quoted && IsAssignment(text);
    const auto value = quoted ? TakeQuoted(text) : TakeWord(text);
    const bool ends_with_comma = !quoted && value && value->ends_with(',');
    if (!key || !value || is_next_key || ends_with_comma) {
      return core::InvalidArgument(
          "a holdfast comment has key=value pairs with blanks between them, and quotes around "
          "values with blanks or =, as in: "
          "# holdfast: name=backup onFailure=\"./page.sh ops\"");
    }
    settings.push_back({std::string(*key), std::string(*value)});
    text = WithoutBlanks(text);
  }
  return settings;
}

}  // namespace holdfast::cli
