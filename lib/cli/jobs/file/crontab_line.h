// The syntax of single lines of a crontab.
#ifndef HOLDFAST_CLI_JOBS_FILE_CRONTAB_LINE_H_
#define HOLDFAST_CLI_JOBS_FILE_CRONTAB_LINE_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "holdfast/cron.h"

namespace holdfast::cli {

// Returns `text` without its leading spaces and tabs.
std::string_view WithoutBlanks(std::string_view text);

// Removes the first word and the blanks after it from `text`, and returns the word.
std::string_view TakeWord(std::string_view& text);

// These functions take a line without leading blanks.
bool BeginsWithTimes(std::string_view line);
bool IsAssignment(std::string_view line);

// Whether the word names days of the week, such as "fri" or "Sat,Sun".
bool IsWeekdays(std::string_view word);

struct Assignment {
  std::string name;
  std::string value;
  bool quoted = false;
};

// Reads `NAME = value`, for which IsAssignment() is true.
absl::StatusOr<Assignment> ParseAssignment(std::string_view line);

// Removes the five time fields or the nickname from `line`, and returns them with single blanks.
absl::StatusOr<std::string> TakeTimes(std::string_view& line);

struct JobTimes {
  CronTimes times;
  bool never = false;  // Then `times` has no meaning.
  std::string warning = {};
};

// As CronTimes::Parse, but accepts oversized steps and dates that never come, as cron does.
absl::StatusOr<JobTimes> ReadTimes(const std::string& text, const std::string& zone);

struct CommandAndInput {
  std::string command;
  std::optional<std::string> input = {};  // Set if the text has an unescaped %.
};

CommandAndInput SplitAtPercent(std::string_view text);

// The keys of "# holdfast: name=backup timeout=1h", or of "# holdfast-defaults: ...".
struct SettingsComment {
  bool is_default = false;
  std::string_view text = {};  // After the colon.
};

std::optional<SettingsComment> AsSettingsComment(std::string_view comment);

// Reads key=value pairs. A value with blanks stands in single or double quotes.
absl::StatusOr<std::vector<Assignment>> ParseSettings(std::string_view text);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_CRONTAB_LINE_H_
