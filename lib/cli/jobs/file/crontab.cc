#include "cli/jobs/file/crontab.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "cli/jobs/file/crontab_hints.h"
#include "cli/jobs/file/crontab_line.h"
#include "cli/jobs/file/job_keys.h"
#include "cli/jobs/file/job_names.h"
#include "cli/jobs/file/job_zones.h"
#include "cli/jobs/file/jobs.h"
#include "cli/jobs/file/own_run_flags.h"
#include "config/sources.h"

namespace holdfast::cli {
namespace {

using config::ConfigReader;
using config::ConfigValue;

constexpr char kCronShell[] = "/bin/sh";
constexpr char kNotAboveJob[] =
    "a holdfast comment must stand directly above its job; for all later jobs, write # "
    "holdfast-defaults:";
constexpr char kNotOnOwnLine[] =
    "a holdfast comment must stand on a line of its own, above its job";

// Returns the keys of a comment.
config::Table CommentKeys(JobEntry& entry, const JobsFileContext& context) {
  return config::Join(
      {{{"env", config::Refuse("a variable has a line of its own, as in LANG=C")},
        {"group", config::Refuse("a crontab cannot set it; pass --group to holdfast schedule")}},
       SettingKeys(entry, context, SpreadFractions::kRefused)});
}

std::string_view TextOfComment(std::string_view line) {
  return WithoutBlanks(line.substr(std::min(line.find_first_not_of('#'), line.size())));
}

bool IsCommentedOutJob(std::string_view line) {
  line = TextOfComment(line);
  if (!BeginsWithTimes(line)) return false;
  const auto times = TakeTimes(line);
  return times.ok() && ReadTimes(*times, "UTC").ok();
}

// Reads a crontab line by line, up to the first error.
class CrontabReader {
 public:
  CrontabReader(JobsFormat format, const JobsFileContext& context, ConfigReader& reader)
      : format_(format),
        context_(context),
        reader_(reader),
        default_keys_(CommentKeys(defaults_, context)),
        job_keys_(config::Join({{{"name", &name_}}, CommentKeys(entry_, context)})) {
    defaults_ = InitialEntry(context);
    defaults_.settings.dir = "~";
    defaults_.shell = kCronShell;
    defaults_.SetVariable("SHELL", kCronShell);
  }

  void ReadLine(std::string_view line) {
    ++line_;
    // Each of the files that were joined into this one may have begun with such a mark.
    if (line.starts_with(config::kByteOrderMark)) line.remove_prefix(config::kByteOrderMark.size());
    line = WithoutBlanks(line);
    if (!HasPlainBlanks(SyntaxOf(line))) return;
    if (line.starts_with('#')) return ReadComment(line);
    if (line.empty()) return CheckNoSettingsWait();
    if (IsAssignment(line)) return ReadVariable(line);
    if (BeginsWithTimes(line)) return ReadJob(line);
    Fail(line.starts_with("export ")
             ? "a variable is set without export, as in LANG=C"
             : "not a line of a crontab: a job begins with its minute or with @, a variable is "
               "NAME=value, and a comment begins with #");
  }

  JobsFile Finish() {
    CheckNoSettingsWait();
    if (!reader_.status().ok()) return {};
    if (doubt_.line != 0 && !is_user_format_) reader_.Notice(doubt_, doubt_.text);
    if (unused_defaults_line_ != 0 && !file_.jobs.empty()) {
      Ignore(unused_defaults_line_,
             "# holdfast-defaults: applies only to the jobs below it, and there are none; move it "
             "above the jobs, or remove it");
    }
    if (unused_line_ != 0 && !file_.jobs.empty()) {
      reader_.Notice(
          {.line = unused_line_},
          "the line has no effect, because it applies only to the jobs below it; move it up");
    }
    NameJobs(file_.jobs);
    return std::move(file_);
  }

 private:
  void Fail(const std::string& why) { reader_.Report({.line = line_}, why); }
  void Warn(const std::string& text) {
    if (!text.empty()) reader_.Notice({.line = line_}, text);
  }

  void Ignore(int line, const std::string& text) {
    ReportIgnoredLine(line, text, context_.in_folder, reader_);
  }

  // Returns the front of `line` in which a blank would have a meaning.
  std::string_view SyntaxOf(std::string_view line) const {
    if (IsAssignment(line) && !line.starts_with('#')) return line.substr(0, line.find('='));
    if (!line.starts_with('#')) return TakeWord(line);
    const std::string plain =
        absl::StrReplaceAll(core::ToAbsl(line), {{core::ToAbsl(config::kNoBreakSpace), " "}});
    const bool ends_settings = !waiting_.children.empty() && IsCommentedOutJob(plain);
    const bool is_prose = !AsSettingsComment(plain) && !ends_settings;
    return is_prose ? "" : line.substr(0, line.find_first_of("\"'"));
  }

  // These characters look like a blank or like nothing, but would silently change a name or a
  // command, or turn settings into prose.
  bool HasPlainBlanks(std::string_view text) {
    if (text.contains(config::kNoBreakSpace)) Fail(config::kNoBreakSpaceError);
    if (text.contains(config::kByteOrderMark)) {
      Fail("a byte order mark (U+FEFF) within the line; remove it");
    }
    return reader_.status().ok();
  }

  void CheckNoSettingsWait() {
    dropped_line_ = 0;
    CheckNoMisspellingWaits();
    if (waiting_.children.empty()) return;
    stray_line_ = waiting_.children.front().line;
    stray_has_name_ = waiting_.Has("name");
    waiting_.children.clear();
    Ignore(stray_line_, kNotAboveJob);
  }

  void CheckNoMisspellingWaits() {
    const int line = std::exchange(misspelled_line_, 0);
    if (line != 0) Ignore(line, MisspellingText(/*is_default=*/false));
  }

  static std::string MisspellingText(bool is_default) {
    return absl::StrCat("this is an ordinary comment, which sets nothing; begin it with # holdfast",
                        is_default ? "-defaults:" : ":", " and write key=value, or remove it");
  }

  bool IsKey(const std::string& key) const {
    return std::ranges::contains(job_keys_, key, &config::Row::key);
  }

  // Whether a comment with settings follows other text.
  bool EndsWithSettings(std::string_view line) const {
    // A remark may follow the settings.
    for (std::size_t at = line.find('#'); at != line.npos; at = line.find('#', at + 1)) {
      const std::string_view comment = line.substr(at, line.find('#', at + 1) - at);
      if (AsSettingsComment(comment)) return true;
      const auto misspelled = AsMisspelledComment(TextOfComment(comment));
      if (misspelled && IsKey(misspelled->first_key)) return true;
    }
    return false;
  }

  void ReadProse(std::string_view line) {
    if (const auto misspelled = AsMisspelledComment(TextOfComment(line))) {
      if (!IsKey(misspelled->first_key)) {
        // It may really be prose.
        if (misspelled->has_equals_sign) Warn(MisspellingText(misspelled->is_default));
      } else if (misspelled->is_default) {
        Ignore(line_, MisspellingText(/*is_default=*/true));
      } else if (misspelled_line_ == 0) {
        misspelled_line_ = line_;
      }
    }
    const bool settings_wait =
        !waiting_.children.empty() || misspelled_line_ != 0 || unused_defaults_line_ != 0;
    if (!settings_wait || !IsCommentedOutJob(line)) return;
    // The settings of a job that is commented out are no mistake, and must not pass to the next
    // job.
    misspelled_line_ = 0;
    unused_defaults_line_ = 0;
    if (waiting_.children.empty()) return;
    dropped_line_ = waiting_.children.front().line;
    waiting_.children.clear();
  }

  void ReadComment(std::string_view line) {
    const std::optional<SettingsComment> comment = AsSettingsComment(line);
    if (!comment) return ReadProse(line);
    const auto settings = ParseSettings(comment->text);
    if (!settings.ok()) return Fail(config::MessageOf(settings.status()));
    ConfigValue own = {.kind = ConfigValue::kMap};
    ConfigValue& map = comment->is_default ? own : waiting_;
    for (const Assignment& setting : *settings) {
      if (map.Find(setting.name) != nullptr) {
        return Fail("key '" + config::ShownKey(setting.name) + "' is given twice");
      }
      if (map.children.size() > job_keys_.size()) break;  // One of them is unknown.
      map.children.push_back(
          {.kind = ConfigValue::kText, .line = line_, .key = setting.name, .text = setting.value});
    }
    reader_.Read(&own, "the defaults", default_keys_);
    if (comment->is_default && !own.children.empty() && unused_defaults_line_ == 0) {
      unused_defaults_line_ = line_;
    }
  }

  void ReadVariable(std::string_view line) {
    CheckNoSettingsWait();
    const absl::StatusOr<Assignment> variable = ParseAssignment(line);
    if (!variable.ok()) return Fail(config::MessageOf(variable.status()));
    if (!variable->quoted && variable->value.starts_with(config::kNoBreakSpace)) {
      return Fail(config::kNoBreakSpaceError);
    }
    if (!variable->quoted && EndsWithSettings(variable->value)) {
      Ignore(line_, kNotOnOwnLine);
    } else {
      Warn(VariableWarning(*variable));
    }
    const std::string& name = variable->name;
    const std::string& value = variable->value;
    if (name == "LOGNAME") return;
    if (unused_line_ == 0) unused_line_ = line_;
    defaults_.SetVariable(name, value);
    if (defaults_.settings.env.size() > kMostVariables) return Fail(kTooManyVariables);
    if (name == "SHELL") {
      if (value.empty() || value.find_first_of(" \t") != value.npos) {
        return Fail("SHELL: must be a program such as /bin/bash, without arguments or a comment");
      }
      defaults_.shell = value;
    } else if (name == "CRON_TZ") {
      defaults_.zone = value.empty() ? InitialEntry(context_).zone : value;
      defaults_.has_stated_zone = !value.empty();
      const absl::Status known = CheckZoneName(defaults_.zone);
      if (!known.ok()) Fail("CRON_TZ: " + config::MessageOf(known));
    }
  }

  void ReadJob(std::string_view line) {
    ConfigValue map = std::exchange(waiting_, {.kind = ConfigValue::kMap});
    CheckNoMisspellingWaits();
    unused_line_ = 0;
    unused_defaults_line_ = 0;
    const int stray_line = std::exchange(stray_line_, 0);
    if (const int dropped = std::exchange(dropped_line_, 0); dropped != 0 && map.children.empty()) {
      Warn(absl::StrCat("the settings of line ", dropped,
                        " do not apply to this job, because a comment in between reads as a job; "
                        "move them down, or add a blank line above this job"));
    }
    const absl::StatusOr<std::string> times = TakeTimes(line);
    if (!times.ok()) return Fail(config::MessageOf(times.status()));
    if (absl::EqualsIgnoreCase(*times, "@reboot")) {
      return Ignore(
          line_,
          "@reboot cannot run, because a fleet has no single boot. Move the line to the "
          "host's own crontab, or keep a service running on one host with holdfast elect");
    }
    entry_ = defaults_;
    entry_.cron = *times;
    const std::string word(line.substr(0, line.find_first_of(" \t")));
    if (!times->starts_with('@') && IsWeekdays(word)) {
      Warn("'" + word +
           "' is not part of the times, as with cron; a list of days has no blanks, as in mon,fri");
    } else if (format_ == JobsFormat::kAuto) {
      CheckForUser(line);
    }
    if (format_ == JobsFormat::kSystemCrontab) TakeUser(line);
    if (line.starts_with(config::kNoBreakSpace)) return Fail(config::kNoBreakSpaceError);
    ReadCommand(line);
    name_.clear();
    reader_.Read(&map, "a holdfast comment", job_keys_);
    WarnOfTzVariable();
    const bool is_named = map.Has("name");
    if (is_named) RecordName(*map.Find("name"));
    map.key = is_named ? name_ : ProgramOf(entry_.command.line);  // Errors begin with it.
    map.line = line_;
    if (is_named) AdoptOwnRunFlags(map, job_keys_, entry_, reader_);
    if (file_.jobs.empty()) file_.zone = defaults_.zone;
    AddJob(map, entry_, reader_, file_.jobs, total_size_);
    if (!reader_.status().ok()) return;
    Job& job = file_.jobs.back();
    job.has_generated_name = !is_named;
    // Without the settings that were meant for it, a job could run under another name or user.
    const bool stray_is_of_other_job = stray_has_name_ && is_named;
    if (stray_line != 0 && !stray_is_of_other_job) {
      job.error = config::ConfigError(context_.path, kNotAboveJob, stray_line);
    } else if (const std::size_t sign = line.rfind('#');
               sign != line.npos && AsSettingsComment(line.substr(sign))) {
      job.error = config::ConfigError(context_.path, kNotOnOwnLine, line_);
    } else if (EndsWithSettings(line)) {
      Ignore(line_, kNotOnOwnLine);
    }
  }

  void RecordName(const ConfigValue& key) {
    const auto [first, is_new] = name_lines_.emplace(name_, key.line);
    if (!is_new) {
      reader_.Report(key, absl::StrCat("is given twice (also in line ", first->second, ")"));
    }
  }

  void TakeUser(std::string_view& line) {
    entry_.settings.user = TakeWord(line);
    if (!IsLikeUserName(entry_.settings.user) || line.empty() || line.starts_with('#')) {
      Fail(
          "a system crontab has a user between the times and the command, as in: 30 2 * * * root "
          "./report.sh; for a crontab without users, pass --format crontab");
    }
  }

  // Whether the first word of the command is meant as a user.
  void CheckForUser(std::string_view line) {
    const std::string word(TakeWord(line));
    const bool may_be_user = IsLikeUserName(word) && !line.empty() &&
                             (line.find_first_of("-<>|&;#") != 0 || line.starts_with("-n "));
    is_user_format_ = is_user_format_ || !may_be_user;
    if (!may_be_user || !checked_words_.insert(word).second) return;
    const std::string readings =
        absl::StrCat("'", word, "' is the user of a system crontab (pass --format system-crontab) ",
                     "or the program of a user's crontab (pass --format crontab)");
    if (IsKnownUser(word)) return Fail("the line can be read in two ways: " + readings);
    const std::string* const path = entry_.FindVariable("PATH");
    if (path != nullptr && IsKnownProgram(word, *path)) return;
    if (IsKnownProgram(word, config::GetVariable("PATH") + ":/usr/bin:/bin")) {
      if (path != nullptr) {
        Warn("'" + word + "' is not in the PATH that this file sets; add its directory there");
      }
      return;
    }
    if (doubt_.line != 0) return;
    doubt_ = {.line = line_,
              .text = absl::StrCat("read as a user's crontab, but this host has no user and no "
                                   "program of this name; say whether ",
                                   readings)};
  }

  void ReadCommand(std::string_view line) {
    if (line.starts_with("-n ")) {
      TakeWord(line);
      Warn("-n has no effect, because no mail is sent; to be told of failures, set onFailure");
    }
    CommandAndInput parts = SplitAtPercent(line);
    Warn(CommandWarning(line, parts));
    if (!parts.input && !parts.command.ends_with("\\ ")) {
      absl::StripTrailingAsciiWhitespace(&parts.command);
    }
    if (parts.command.empty() || parts.command.starts_with('#')) {
      Fail("the job has no command");
    } else if (parts.command.starts_with('-')) {
      Fail("options before the command are not supported; use a holdfast comment");
    } else if ((line.size() - line.find_last_not_of('\\')) % 2 == 0) {
      Fail("the line ends with a backslash, but a job of a crontab has only one line");
    }
    entry_.command.line = std::move(parts.command);
    entry_.settings.input = std::move(parts.input).value_or("");
  }

  void WarnOfTzVariable() {
    if (warned_of_zone_ || entry_.has_stated_zone || !context_.zone.empty()) return;
    const std::string* const variable = entry_.FindVariable("TZ");
    if (variable == nullptr || variable->ends_with("UTC")) return;
    Warn(TzWarning(*variable, "CRON_TZ="));
    warned_of_zone_ = true;
  }

  const JobsFormat format_;
  const JobsFileContext& context_;
  ConfigReader& reader_;
  JobEntry defaults_;  // For the next job.
  JobEntry entry_;     // The job of this line.
  std::string name_;
  const config::Table default_keys_;
  const config::Table job_keys_;
  ConfigValue waiting_ = {.kind = ConfigValue::kMap};  // The keys of the comments above this line.
  int line_ = 0;
  int dropped_line_ = 0;  // Of the settings of a job that is commented out just above this line.
  int unused_line_ = 0;   // Of the first variable since the last job.
  int unused_defaults_line_ = 0;  // Of the first defaults since the last job.
  int misspelled_line_ = 0;       // Of a misspelled comment above this line.
  int stray_line_ = 0;            // Of settings since the last job that stand above no job.
  bool stray_has_name_ = false;
  JobsFile file_;
  std::size_t total_size_ = 0;
  std::map<std::string, int> name_lines_;
  std::set<std::string> checked_words_;
  ConfigValue doubt_;            // A warning that the file may be a system crontab.
  bool is_user_format_ = false;  // Some line cannot be of a system crontab.
  bool warned_of_zone_ = false;
};

}  // namespace

JobsFile ReadCrontab(const std::string& text, JobsFormat format, const JobsFileContext& context,
                     ConfigReader& reader) {
  CrontabReader crontab(format, context, reader);
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    crontab.ReadLine(core::ToStd(line));
    if (!reader.status().ok()) return {};
  }
  return crontab.Finish();
}

}  // namespace holdfast::cli
