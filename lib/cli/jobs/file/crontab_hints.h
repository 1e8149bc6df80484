// Finds what a crontab's author probably meant in another way than it is read.
#ifndef HOLDFAST_CLI_JOBS_FILE_CRONTAB_HINTS_H_
#define HOLDFAST_CLI_JOBS_FILE_CRONTAB_HINTS_H_

#include <optional>
#include <string>
#include <string_view>

#include "cli/jobs/file/crontab_line.h"

namespace holdfast::cli {

// Each returns a warning, or "".
std::string VariableWarning(const Assignment& variable);
std::string ExpansionWarning(const std::string& name, const std::string& value);
std::string CommandWarning(std::string_view typed, const CommandAndInput& parts);

// A comment such as "# holdfst: name=backup" or "# holdfast timeout: 5m".
struct MisspelledComment {
  bool is_default = false;
  bool has_equals_sign = false;
  std::string first_key = {};
};

// Takes the text after the # of a comment that is no SettingsComment.
std::optional<MisspelledComment> AsMisspelledComment(std::string_view comment);

// Returns the advice for a variable TZ, which does not set the zone of the times. `key` is what
// does, such as "CRON_TZ=". The value is shown only if it is the name of a zone.
std::string TzWarning(const std::string& value, const std::string& key);

// Whether the word has the form of a user's name.
bool IsLikeUserName(std::string_view word);

// Whether this host has the user, or it is one that system crontabs often name.
bool IsKnownUser(const std::string& name);

// Whether the shell has the command, or finds it in one of the directories of `path`.
bool IsKnownProgram(const std::string& name, const std::string& path);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_CRONTAB_HINTS_H_
