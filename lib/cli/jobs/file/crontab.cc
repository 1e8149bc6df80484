#include "cli/jobs/file/crontab.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "cli/jobs/file/crontab_hints.h"
#include "cli/jobs/file/crontab_line.h"
#include "cli/jobs/file/job_keys.h"
#include "cli/jobs/file/jobs.h"
#include "config/sources.h"

namespace holdfast::cli {
namespace {

using config::ConfigReader;
using config::ConfigValue;
using std::chrono::milliseconds;

// Names for the jobs of a crontab. They name the jobs' locks, so they must stay the same on all
// hosts and in all versions.

// Returns the name of the program that a line for the shell is about, or "job".
std::string ProgramOf(std::string_view line);

constexpr std::size_t kLongestProgramName = 32;

// Commands that only prepare for the next command of the line.
constexpr std::string_view kPreparations[] = {
    "cd", "test", "[", "[[", "if", ".", "source", "export", "sleep", "umask", "command", "set"};
// Programs that run what their arguments name.
constexpr std::string_view kLaunchers[] = {
    "then", "exec", "env", "nice",   "ionice", "nohup", "timeout", "chronic",
    "sh",   "bash", "php", "python", "perl",   "ruby",  "node",    "bundle"};

// Returns the file name at the front of `word`, without quotes and signs of the shell.
std::string_view FileNameIn(std::string_view word) {
  word.remove_prefix(std::min(word.find_first_not_of("'\"({!"), word.size()));
  word = word.substr(0, word.find_first_of(";&|<>)"));
  word.remove_prefix(word.rfind('/') + 1);
  return word.substr(0, word.find_first_of("'\""));
}

bool IsProgramName(std::string_view name) {
  const std::string_view unversioned = name.substr(0, name.find_last_not_of("0123456789.") + 1);
  return !name.empty() && absl::ascii_isalpha(name.front()) &&
         std::ranges::count(kLaunchers, unversioned) == 0 && std::ranges::all_of(name, [](char c) {
           return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
         });
}

// What the hash of a name covers, each in addition to those before it.
enum class NameBasis : std::uint8_t { kCommand, kTimes, kVariables };

// Returns the job's program, and a hash of the texts.
std::string HashedName(const Job& job, const std::vector<std::string>& texts) {
  std::uint64_t hash = 0xCBF2'9CE4'8422'2325;  // FNV-1a
  for (const std::string& text : texts) {
    for (const char c : text + '\0') {
      hash = (hash ^ static_cast<unsigned char>(c)) * 0x0000'0100'0000'01B3;
    }
  }
  const auto folded = static_cast<std::uint32_t>(hash ^ hash >> 32);
  return absl::StrCat(ProgramOf(job.command.back()), "-", absl::Hex(folded, absl::kZeroPad8));
}

std::string NameOf(const Job& job, NameBasis basis) {
  std::vector<std::string> texts = {job.settings.user, job.command.back(), job.settings.input};
  if (basis >= NameBasis::kTimes) {
    texts.push_back(absl::AsciiStrToLower(job.when));
    texts.push_back(job.zone);
  }
  if (basis >= NameBasis::kVariables) {
    for (const auto& [name, value] : std::map(job.settings.env.begin(), job.settings.env.end())) {
      texts.push_back(absl::StrCat(name, "=", value));
    }
  }
  return HashedName(job, texts);
}

std::string ProgramOf(std::string_view line) {
  bool preparing = false;
  for (line = WithoutBlanks(line); !line.empty() && !line.starts_with('#');) {
    const std::string_view word = TakeWord(line);
    const bool is_assignment = word.find('=') != word.npos;
    // The next words belong to the value, which may be a secret.
    if (is_assignment && IsUnfinished(word.substr(word.find('=')))) break;
    const std::string_view name = is_assignment ? "" : FileNameIn(word);
    preparing = preparing || std::ranges::count(kPreparations, name) > 0;
    if (!preparing && IsProgramName(name)) return std::string(name.substr(0, kLongestProgramName));
    if (word.ends_with(';') || word.ends_with("&&") || word.ends_with("||")) preparing = false;
  }
  return "job";
}

// Gives each job without a name one such as "backup.sh-1a2b3c4d". The hash is that of the user, the
// command and the input. If jobs would share a name, their times count too, then their variables,
// and at last their order.
void NameJobs(std::vector<Job>& jobs) {
  std::vector<Job*> open;
  for (Job& job : jobs) {
    if (job.has_generated_name) open.push_back(&job);
  }
  std::map<std::string, int> uses;
  for (const NameBasis basis : {NameBasis::kCommand, NameBasis::kTimes, NameBasis::kVariables}) {
    if (open.empty()) return;
    for (Job* const job : open) job->name = NameOf(*job, basis);
    uses.clear();
    for (const Job& job : jobs) ++uses[job.name];
    std::erase_if(open, [&](const Job* job) { return uses[job->name] == 1; });
  }
  uses.clear();
  for (Job* const job : open) {
    if (const int number = ++uses[job->name]; number > 1) absl::StrAppend(&job->name, "-", number);
  }
}

constexpr char kCronShell[] = "/bin/sh";

// Returns the keys of a comment.
config::Table CommentKeys(JobEntry& entry, milliseconds max_ttl) {
  return config::Join(
      {{{"env", config::Refuse("a variable has a line of its own, as in LANG=C")},
        {"group", config::Refuse("a crontab cannot set it; pass --group to holdfast schedule")}},
       SettingKeys(entry, max_ttl, BareNumbers::kRefused)});
}

// Reads a crontab line by line, up to the first error.
std::string_view TextOfComment(std::string_view line) {
  return WithoutBlanks(line.substr(std::min(line.find_first_not_of('#'), line.size())));
}

bool IsCommentedOutJob(std::string_view line) {
  line = TextOfComment(line);
  if (!BeginsWithTimes(line)) return false;
  const auto times = TakeTimes(line);
  return times.ok() && ReadTimes(*times, "UTC").ok();
}

class CrontabReader {
 public:
  CrontabReader(JobsFormat format, const JobDefaults& configured, ConfigReader& reader)
      : format_(format),
        reader_(reader),
        default_keys_(CommentKeys(defaults_, configured.max_ttl)),
        job_keys_(config::Join({{{"name", &name_}}, CommentKeys(entry_, configured.max_ttl)})) {
    defaults_ = InitialEntry(configured);
    defaults_.settings.dir = "~";
    defaults_.shell = kCronShell;
    defaults_.SetVariable("SHELL", kCronShell);
  }

  void ReadLine(std::string_view line) {
    ++line_;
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
    if (text.find(config::kNoBreakSpace) != text.npos) Fail(config::kNoBreakSpaceError);
    if (text.find(config::kByteOrderMark) != text.npos) {
      Fail("a byte order mark (U+FEFF) after the start of the file; remove it");
    }
    return reader_.status().ok();
  }

  void CheckNoSettingsWait() {
    dropped_line_ = 0;
    if (waiting_.children.empty()) return;
    reader_.Report({.line = waiting_.children.front().line},
                   "a holdfast comment must stand directly above its job; for all later jobs, "
                   "write # holdfast-defaults:");
  }

  void ReadComment(std::string_view line) {
    const std::optional<SettingsComment> comment = AsSettingsComment(line);
    if (!comment) {
      // The settings of a job that is commented out must not pass to the next job.
      Warn(ProseWarning(TextOfComment(line)));
      if (waiting_.children.empty() || !IsCommentedOutJob(line)) return;
      dropped_line_ = waiting_.children.front().line;
      waiting_.children.clear();
      return;
    }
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
    if (comment->is_default && unused_line_ == 0) unused_line_ = line_;
    names_zone_ = names_zone_ || own.Has("zone");
  }

  void ReadVariable(std::string_view line) {
    CheckNoSettingsWait();
    const absl::StatusOr<Assignment> variable = ParseAssignment(line);
    if (!variable.ok()) return Fail(config::MessageOf(variable.status()));
    if (!variable->quoted && variable->value.starts_with(config::kNoBreakSpace)) {
      return Fail(config::kNoBreakSpaceError);
    }
    Warn(VariableWarning(*variable));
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
      defaults_.zone = value.empty() ? "UTC" : value;
      names_zone_ = true;
      const absl::Status known = CronTimes::Parse("@daily", defaults_.zone).status();
      if (!known.ok()) Fail("CRON_TZ: " + config::MessageOf(known));
    }
  }

  void ReadJob(std::string_view line) {
    ConfigValue map = std::exchange(waiting_, {.kind = ConfigValue::kMap});
    unused_line_ = 0;
    if (const int dropped = std::exchange(dropped_line_, 0); dropped != 0 && map.children.empty()) {
      Warn(absl::StrCat("the settings of line ", dropped,
                        " do not apply to this job, because a comment in between reads as a job; "
                        "move them down, or add a blank line above this job"));
    }
    const absl::StatusOr<std::string> times = TakeTimes(line);
    if (!times.ok()) return Fail(config::MessageOf(times.status()));
    if (absl::EqualsIgnoreCase(*times, "@reboot")) {
      return Warn(
          "@reboot is skipped, because a fleet has no single boot. Leave the line in the "
          "host's crontab, or keep a service running on one host with holdfast elect");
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
    if (!names_zone_ && !map.Has("zone")) WarnOfZone();
    const bool is_named = map.Has("name");
    if (is_named) RecordName(*map.Find("name"));
    map.key = is_named ? name_ : ProgramOf(entry_.command.line);
    map.line = line_;
    if (file_.jobs.empty()) file_.zone = defaults_.zone;
    AddJob(map, entry_, reader_, file_.jobs, total_size_);
    if (reader_.status().ok()) file_.jobs.back().has_generated_name = !is_named;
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
    const std::size_t comment = line.rfind('#');
    if (parts.command.empty() || parts.command.starts_with('#')) {
      Fail("the job has no command");
    } else if (parts.command.starts_with('-')) {
      Fail("options before the command are not supported; use a holdfast comment");
    } else if ((line.size() - line.find_last_not_of('\\')) % 2 == 0) {
      Fail("the line ends with a backslash, but a job of a crontab has only one line");
    } else if (comment != line.npos && AsSettingsComment(line.substr(comment))) {
      Fail("a holdfast comment must stand on a line of its own, above its job");
    }
    entry_.command.line = std::move(parts.command);
    entry_.settings.input = std::move(parts.input).value_or("");
  }

  void WarnOfZone() {
    if (warned_of_zone_) return;
    const std::string* const variable = entry_.FindVariable("TZ");
    if (variable != nullptr && !variable->ends_with("UTC")) {
      Warn("the times are in UTC, because TZ only sets the variable; add CRON_TZ=" + *variable);
      warned_of_zone_ = true;
    } else if (!host_uses_utc_) {
      Warn(
          "the times are in UTC, not in the time zone of this host as with cron; name the zone "
          "above this line, as in CRON_TZ=Europe/Berlin or CRON_TZ=UTC");
      warned_of_zone_ = true;
    }
  }

  const JobsFormat format_;
  const bool host_uses_utc_ = HostUsesUtc();
  ConfigReader& reader_;
  JobEntry defaults_;  // For the next job.
  JobEntry entry_;     // The job of this line.
  std::string name_;
  const config::Table default_keys_;
  const config::Table job_keys_;
  ConfigValue waiting_ = {.kind = ConfigValue::kMap};  // The keys of the comments above this line.
  int line_ = 0;
  int dropped_line_ = 0;  // Of the settings of a job that is commented out just above this line.
  int unused_line_ = 0;   // Of the first variable or default since the last job.
  JobsFile file_;
  std::size_t total_size_ = 0;
  std::map<std::string, int> name_lines_;
  std::set<std::string> checked_words_;
  ConfigValue doubt_;            // A warning that the file may be a system crontab.
  bool is_user_format_ = false;  // Some line cannot be of a system crontab.
  bool names_zone_ = false;
  bool warned_of_zone_ = false;
};

}  // namespace

std::string NameWithFile(const Job& job) {
  return HashedName(job, {job.name, job.file.substr(job.file.rfind('/') + 1)});
}

JobsFile ReadCrontab(const std::string& text, JobsFormat format, const JobDefaults& configured,
                     ConfigReader& reader) {
  CrontabReader crontab(format, configured, reader);
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    crontab.ReadLine(core::ToStd(line));
    if (!reader.status().ok()) return {};
  }
  return crontab.Finish();
}

}  // namespace holdfast::cli
