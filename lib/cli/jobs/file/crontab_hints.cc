#include "cli/jobs/file/crontab_hints.h"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cli/common/usage.h"
#include "cli/jobs/file/job_keys.h"
#include "cli/jobs/file/job_zones.h"
#include "config/tree.h"

namespace holdfast::cli {
namespace {

// The file may be checked on a host that lacks these users.
constexpr std::string_view kUsualUsers[] = {"root",     "nobody", "www-data", "apache",
                                            "postgres", "ubuntu", "ec2-user"};
constexpr std::string_view kShellWords[] = {
    "cd",     "command", "eval", "exec",   "export", "for",   "if",    "case",
    "set",    "source",  "time", "ulimit", "umask",  "until", "while", "echo",
    "printf", "test",    "true", "false",  "kill",   "pwd"};

// Returns `text` with a suggestion, or "" if none of the words is close to `typed`.
std::string NearMiss(const std::string& text, const std::string& typed, const Arguments& words) {
  constexpr std::size_t kLongestTypo = 20;
  if (typed.size() > kLongestTypo) return "";
  const std::string hinted = WithSuggestion(text, typed, words);
  return hinted == text ? "" : hinted;
}

// Whether the text is such as "timeout: 5m" or "retries 3", rather than the start of a sentence.
bool IsSettingWithoutEqualsSign(std::string_view text) {
  const std::string_view key = TakeWord(text);
  const std::string_view value = TakeWord(text);
  if (value.empty() || !(key.ends_with(':') || absl::ascii_isdigit(value.front()))) return false;
  return text.empty() || IsAssignment(text) || TakeWord(text).ends_with(':');
}

}  // namespace

std::string VariableWarning(const Assignment& variable) {
  const auto& [name, value, quoted] = variable;
  const std::string upper = absl::AsciiStrToUpper(name);
  if (name == "MAILTO" && !value.empty()) {
    return "MAILTO has no effect: no mail is sent, and the output of jobs goes to the scheduler's "
           "output. To be told of failures, add # holdfast-defaults: onFailure=\"COMMAND\", or "
           "monitor holdfast jobs --check";
  }
  if (name == "RANDOM_DELAY") {
    return "RANDOM_DELAY has no effect; to delay the jobs, add # holdfast-defaults: spread=10m";
  }
  if (name == "LOGNAME") return "LOGNAME is ignored, as by cron: it is the name of the job's user";
  if (name != upper &&
      (upper == "SHELL" || upper == "CRON_TZ" || upper == "MAILTO" || upper == "PATH")) {
    return absl::StrCat(name, " is an ordinary variable; did you mean ", upper, "?");
  }
  // CRON_ID is as close to CRON_TZ as CRONTZ is.
  if (upper.contains("Z") && upper != "CRON_TZ") {
    std::string text = NearMiss(name + " is an ordinary variable", upper, {"CRON_TZ"});
    if (!text.empty()) return text;
  }
  if (std::string text = ExpansionWarning(name, value); !text.empty()) return text;
  if (!quoted && (value.contains(" #") || value.contains("\t#"))) {
    return name +
           ": the # and the rest of the line are part of the value, as with cron; a comment "
           "needs a line of its own";
  }
  if (value.contains(config::kNoBreakSpace)) {
    return name + ": the value has a no-break space (U+00A0)";
  }
  return "";
}

std::string ExpansionWarning(const std::string& name, const std::string& value) {
  for (const std::string& reference : {"$" + name, std::string("$HOME"), std::string("${")}) {
    if (value.contains(reference)) {
      return name + ": variables in a value are not expanded, as with cron; write the value out";
    }
  }
  return "";
}

std::optional<MisspelledComment> AsMisspelledComment(std::string_view comment) {
  // The colon may be missing, and what precedes it may have a blank.
  for (const std::size_t end : {comment.find(':'), comment.find_first_of(": \t")}) {
    const std::size_t keys = comment.find_first_not_of(": \t", end);
    if (keys == comment.npos) continue;
    const std::string_view settings = comment.substr(keys);
    const bool has_equals_sign = IsAssignment(settings);
    if (!has_equals_sign && !IsSettingWithoutEqualsSign(settings)) continue;
    const std::string typed = absl::AsciiStrToLower(std::string(comment.substr(0, end)));
    const bool is_default = !NearMiss("", typed, {"holdfast-defaults"}).empty();
    if (!is_default && NearMiss("", typed, {"holdfast"}).empty()) continue;
    const std::string key(settings.substr(0, settings.find_first_of("=: \t")));
    return MisspelledComment{
        .is_default = is_default, .has_equals_sign = has_equals_sign, .first_key = key};
  }
  return std::nullopt;
}

std::string TzWarning(const std::string& value, const std::string& key) {
  return absl::StrCat("the times are in UTC, because TZ only sets the variable; add ", key,
                      CheckZoneName(value).ok() ? value : "ZONE");
}

std::string CommandWarning(std::string_view typed, const CommandAndInput& parts) {
  if (parts.input && (parts.command.ends_with('+') || IsUnfinished(parts.command))) {
    return "the command ends at the first %, as with cron, and the rest is its input; for a "
           "percent sign, write \\%";
  }
  if (typed.contains(config::kNoBreakSpace)) {
    return "the command has a no-break space (U+00A0), which does not separate words";
  }
  if (parts.command.contains("\\\\")) {
    return "the shell gets \\\\ as typed, as with cronie; Debian's cron passes only one backslash";
  }
  return "";
}

bool IsLikeUserName(std::string_view word) {
  return !word.empty() && (absl::ascii_isalpha(word.front()) || word.front() == '_') &&
         std::ranges::all_of(word, [](char c) {
           return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.' || c == '@';
         });
}

bool IsKnownUser(const std::string& name) {
  if (std::ranges::contains(kUsualUsers, absl::AsciiStrToLower(name))) return true;
  std::vector<char> buffer(16 << 10);
  passwd entry{};
  passwd* found = nullptr;
  getpwnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
  return found != nullptr;
}

bool IsKnownProgram(const std::string& name, const std::string& path) {
  const std::vector<std::string> folders = absl::StrSplit(path, ':', absl::SkipEmpty());
  return std::ranges::contains(kShellWords, name) ||
         std::ranges::any_of(folders, [&](const std::string& folder) {
           return access(absl::StrCat(folder, "/", name).c_str(), X_OK) == 0;
         });
}

}  // namespace holdfast::cli
