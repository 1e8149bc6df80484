#include "cli/jobs/file/jobs.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "base/text.h"
#include "cli/common/shell_line.h"
#include "cli/jobs/file/crontab.h"
#include "cli/jobs/file/crontab_hints.h"
#include "cli/jobs/file/crontab_line.h"
#include "cli/jobs/file/files.h"
#include "cli/jobs/file/folder.h"
#include "cli/jobs/file/job_keys.h"
#include "cli/jobs/file/job_names.h"
#include "cli/jobs/file/job_zones.h"
#include "cli/jobs/file/own_run_flags.h"
#include "config/reader.h"
#include "config/tree.h"
#include "jobs/core/scheduler_heartbeat.h"

namespace holdfast::cli {
namespace {

using config::ConfigReader;
using config::ConfigValue;

constexpr std::size_t kMostWarnings = 100;

constexpr std::array<std::pair<std::string_view, JobsFormat>, 4> kJobsFormats = {
    {{"auto", JobsFormat::kAuto},
     {"yaml", JobsFormat::kYaml},
     {"crontab", JobsFormat::kCrontab},
     {"system-crontab", JobsFormat::kSystemCrontab}}};

// The comments of a crontab may be Latin-1. Those of YAML are checked when it is parsed.
bool IsProse(std::string_view line) {
  line = WithoutBlanks(line);
  return line.starts_with('#') && !AsSettingsComment(line);
}

// Returns the file without a byte order mark, and with \n as its line end.
absl::StatusOr<std::string> ReadJobsText(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string text, config::ReadConfigText(path, kMostJobsFileMib));
  if (text.size() > kMostJobsFileMib << 20) {
    return config::ConfigError(
        path, absl::StrCat("larger than ", kMostJobsFileMib, " MiB; split the file"));
  }
  return config::PlainText(text, path, IsProse);
}

// A file that begins like YAML or JSON is no crontab, whatever its commands contain.
bool IsCrontab(const std::string& text) {
  bool is_first = true;
  for (const absl::string_view whole : absl::StrSplit(text, '\n')) {
    std::string_view line = WithoutBlanks(core::ToStd(whole));
    if (line.empty() || line.starts_with('#')) continue;
    if (BeginsWithTimes(line) || IsAssignment(line)) return true;
    const bool has_key = TakeWord(line).contains(':') || line.starts_with(':');
    const bool has_sign = WithoutBlanks(core::ToStd(whole)).find_first_of("{[/%&!?-`") == 0;
    if (is_first && (has_key || has_sign)) return false;
    is_first = false;
  }
  return false;
}

bool IsBlank(const std::string& text) { return text.find_first_not_of(" \t\n") == text.npos; }

bool HasOnlyComments(const std::string& text) {
  const std::vector<absl::string_view> lines = absl::StrSplit(text, '\n');
  return std::ranges::all_of(lines, [](absl::string_view whole) {
    const std::string_view line = WithoutBlanks(core::ToStd(whole));
    return line.empty() || line.starts_with('#') || line == "---";
  });
}

// A key without a value is most often the rest of a text that YAML has split.
void CheckSplitTexts(const ConfigValue& job, const config::Table& keys, ConfigReader& reader) {
  for (const ConfigValue& entry : job.children) {
    if (job.kind != ConfigValue::kMap || entry.kind != ConfigValue::kNull) continue;
    if (std::ranges::contains(keys, entry.key, &config::Row::key)) continue;
    reader.Report({.line = entry.line},
                  "unknown key without a value; a key needs a colon and a blank after it, and "
                  "between { and } a text with a comma needs quotes");
  }
}

// A job may have the name of a key, but is then a map with a command.
void CheckIndentation(const ConfigValue& jobs, const config::Table& keys, ConfigReader& reader) {
  for (const ConfigValue& job : jobs.children) {
    if (job.kind == ConfigValue::kMap && (job.key != "env" || job.Has("command"))) continue;
    if (!std::ranges::contains(keys, job.key, &config::Row::key)) continue;
    reader.Report(job,
                  "has the indentation of a job's name; indent it further for the job above, or "
                  "not at all for a default");
  }
}

// Returns whether it has warned.
bool WarnOfTz(const ConfigValue& job, const JobEntry& entry, ConfigReader& reader) {
  const std::string* const tz = entry.FindVariable("TZ");
  if (entry.cron.empty() || job.Has("zone") || tz == nullptr || tz->ends_with("UTC")) return false;
  reader.Notice(job, TzWarning(*tz, "zone: "));
  return true;
}

void CheckCronTzVariable(const ConfigValue& job, const JobEntry& entry, bool in_folder,
                         ConfigReader& reader) {
  const std::string* const zone = entry.FindVariable("CRON_TZ");
  if (zone == nullptr || entry.cron.empty()) return;
  if (absl::StripPrefix(*zone, "Etc/") == absl::StripPrefix(entry.zone, "Etc/")) return;
  const std::string meant = CheckZoneName(*zone).ok() ? *zone : "ZONE";
  ReportIgnoredLine(
      job.line,
      absl::StrCat("CRON_TZ under env only sets the variable; remove it to keep the times in ",
                   entry.zone, ", or move them with zone: ", meant),
      in_folder, reader);
}

JobsFile ReadYamlJobs(const ConfigValue& tree, const JobsFileContext& context,
                      ConfigReader& reader) {
  JobsFile file;
  JobEntry defaults = InitialEntry(context);
  JobEntry entry;
  const config::Reading no_group = config::Refuse(
      "stands only at the top level, where it names the file's schedulers; a job has the Unix "
      "groups of its user");
  const config::Table keys =
      config::Join({OwnKeys(entry, context),
                    SettingKeys(entry, context, SpreadFractions::kRoundedDown),
                    {{"group", no_group}}});
  const auto to_group = [&file](const ConfigValue& value, ConfigReader& of) {
    if (value.kind != ConfigValue::kText || !core::IsGroupName(value.text)) {
      of.Report(value, core::kGroupNameRule);
    }
    file.group = value.text;
  };
  const auto to_jobs = [&](const ConfigValue& jobs, ConfigReader& of) {
    if (jobs.kind != ConfigValue::kMap && jobs.kind != ConfigValue::kNull) {
      return of.Report(jobs, "must be a map of jobs by their names");
    }
    // A template that loops over a missing list leaves this.
    if (jobs.kind == ConfigValue::kNull) {
      file.may_lack_jobs = true;
      of.Notice(
          jobs,
          "jobs: has no value, so no job runs, but none is retired; if the file should have no "
          "jobs, write jobs: {}");
    }
    CheckIndentation(jobs, keys, of);
    if (!of.status().ok()) return;
    bool is_zone_clear = tree.Has("zone") || !context.zone.empty();
    std::size_t total_size = 0;
    file.jobs.reserve(jobs.children.size());
    for (const ConfigValue& job : jobs.children) {
      entry = defaults;
      CheckSplitTexts(job, keys, of);
      of.Read(&job, "a job", keys);
      is_zone_clear = is_zone_clear || WarnOfTz(job, entry, of);
      CheckCronTzVariable(job, entry, context.in_folder, of);
      AdoptOwnRunFlags(job, keys, entry, of);
      AddJob(job, entry, of, file.jobs, total_size);
      if (!of.status().ok()) return;
    }
  };
  // The defaults come first in the table, so they are known when the jobs are read.
  reader.Read(&tree, "a schedule",
              config::Join({SettingKeys(defaults, context, SpreadFractions::kRefused),
                            {{"group", to_group}, {"jobs", to_jobs}}}));
  if (reader.status().ok() && tree.Find("jobs") == nullptr) {
    reader.Report({}, "there are no jobs: they stand under jobs:");
  }
  file.zone = defaults.zone;
  return file;
}

// Runs after the jobs have their names, which therefore do not depend on the file's place.
void PlaceJobs(const std::string& path, const std::string& owner, std::vector<Job>& jobs,
               ConfigReader& reader) {
  for (Job& job : jobs) {
    job.file = path;
    job.spool_user = owner;
    if (job.settings.user.empty()) job.settings.user = owner;
    if (owner.empty() || owner == "root" || job.settings.user == owner) continue;
    reader.Report(
        {.line = job.line},
        absl::StrCat("the crontab of ", owner,
                     " cannot run a job as another user; move the job to a system crontab"));
  }
}

// Whether the command is a shell line that has no `exec`, and will get none when it starts.
bool ShellStaysMainProcess(const Job& job) {
  const std::string& line = job.command.back();
  if (!job.settings.is_shell_line || MentionsExec(line)) return false;
  const auto has_variable = [&job](const std::string& name) {
    const auto is_named = [&name](const auto& variable) { return variable.first == name; };
    return std::ranges::any_of(job.settings.env, is_named) || std::getenv(name.c_str()) != nullptr;
  };
  return !CanAddExec(FirstProgramIn(line), {job.command.front(), has_variable});
}

void WarnOfSignalledShells(JobsFile& file) {
  for (const Job& job : file.jobs) {
    if (!job.settings.signal_command_only || !ShellStaysMainProcess(job)) continue;
    file.warnings.push_back(absl::StrCat(
        job.file, ":", job.line,
        ": with signalCommandOnly, a stop reaches only the shell of this command, which does not "
        "forward it; put exec before the program that should receive it"));
  }
}

// Returns the user as whom the jobs of a file run and who owns their names (J19), or "" for a
// system file. Under spool/cron, a YAML file or one that is named with --format is a system file,
// unless a user may have written it and would gain the scheduler's privileges.
std::string OwnerOfJobs(const std::string& path, JobsFormat named_format, bool is_yaml) {
  const bool has_named_format = named_format != JobsFormat::kAuto;
  std::string user = SpoolUser(path);
  if (user.empty() || (!has_named_format && !is_yaml)) return user;
  const bool belongs_to_root = BelongsToRoot(path);
  if (geteuid() == 0 && !belongs_to_root) return user;
  if (named_format == JobsFormat::kYaml || (has_named_format && !belongs_to_root)) return "";
  // Some versions of crontab(1) install any text of a user as a file of root.
  std::string namesake = SpoolNamesake(path);
  // Only root writes its own crontab, so nobody gains a privilege if another user runs it.
  if (has_named_format && namesake == "root" && geteuid() != 0) return "";
  return belongs_to_root || namesake.empty() ? namesake : user;
}

// Warns if the jobs of a spool file run as another user than the file's name suggests.
void WarnOfSurprisingUser(const std::string& path, const std::string& owner, JobsFile& file) {
  const std::string name = SpoolName(path);
  if (name.empty() || name == owner || geteuid() != 0) return;
  const std::string namesake = SpoolNamesake(path);
  if (namesake == owner) return;
  if (!owner.empty()) {
    file.warnings.push_back(
        absl::StrCat(path, ": its jobs run as ", owner,
                     ", because it is under spool/cron and belongs to that user"));
  } else if (namesake != "root") {
    file.warnings.push_back(
        absl::StrCat(path, ": with --format yaml, its jobs run as root; to run them as ", namesake,
                     ", omit --format"));
  }
}

// A group lets a file retire the jobs of others, so only the administrator may name one.
void CheckMayNameGroup(const ConfigValue& tree, const std::string& owner, bool in_folder,
                       ConfigReader& reader) {
  const ConfigValue* const group = tree.Find("group");
  const bool is_of_user = !owner.empty() && owner != "root";
  if (group == nullptr || !(in_folder || is_of_user)) return;
  reader.Report(*group, "a user's file or a file in a directory cannot set it; pass --group");
}

absl::Status CheckOwnRunFlags(const Job& job, bool is_yaml) {
  std::vector<std::string> flags;
  std::vector<std::string> keys;
  for (const OwnRunFlag& each : UnheededFlagsOf(job)) {
    flags.push_back(each.flag);
    keys.push_back(absl::StrCat(each.key, is_yaml ? ": " : "=", each.value));
  }
  if (flags.empty()) return absl::OkStatus();
  const std::string setting =
      is_yaml ? absl::StrJoin(keys, " and ") : "# holdfast: " + absl::StrJoin(keys, " ");
  return config::ConfigError(
      job.file,
      absl::StrCat("the scheduler takes this job's lock itself, so holdfast run would ignore ",
                   absl::StrJoin(flags, " and "), "; remove ",
                   flags.size() == 1 ? "the flag" : "the flags", ", or give the job ", setting),
      job.line);
}

absl::Status CheckZoneIsStated(const std::vector<Job>& jobs) {
  const Job* const job = FirstJobThatNeedsZone(jobs);
  if (job == nullptr) return absl::OkStatus();
  // CRON_TZ is also a variable, so it would rename such jobs.
  const bool names_cover_variables = std::ranges::any_of(jobs, NameCoversVariables);
  const bool clears_zone = std::ranges::any_of(
      job->settings.env, [](const auto& variable) { return variable.first == "CRON_TZ"; });
  return config::ConfigError(
      job->file,
      absl::StrCat("this host is not on UTC, so the crontab must state its time zone; pass --zone "
                   "UTC, or ",
                   clears_zone ? "follow the empty CRON_TZ with " : "begin the file with ",
                   names_cover_variables ? "# holdfast-defaults: zone=UTC" : "CRON_TZ=UTC",
                   " to keep the times of a scheduler that already runs it. For the times of cron, "
                   "name this host's zone instead of UTC"),
      job->line);
}

// Removes the jobs that have an error. The first error becomes the file's, and the others become
// warnings. This runs after the jobs have their names, which therefore do not depend on it.
void RemoveFaultyJobs(const JobsFileContext& context, bool is_yaml, JobsFile& file) {
  for (Job& job : file.jobs) {
    job.error.Update(CheckOwnRunFlags(job, is_yaml));
    if (job.error.ok() || file.errors.emplace(context.path, job.error).second) continue;
    file.warnings.push_back("a further job of this file has an error: " +
                            config::MessageOf(job.error));
  }
  std::erase_if(file.jobs, [](const Job& job) { return !job.error.ok(); });
}

// Sets `lacks_zone` if the error is that the file must state its time zone.
absl::StatusOr<JobsFile> ReadJobsFile(const JobsFileContext& context, JobsFormat named_format,
                                      bool& lacks_zone) {
  const std::string& path = context.path;
  const bool in_folder = context.in_folder;
  ASSIGN_OR_RETURN(const std::string text, ReadJobsText(path));
  // A failed template or an unfinished copy must not pass for the deletion of all jobs.
  if (!in_folder && IsBlank(text)) {
    return config::ConfigError(path, "the file is empty; if it should have no jobs, add a comment");
  }
  if (HasOnlyComments(text)) return JobsFile();
  JobsFormat format = named_format;
  if (format == JobsFormat::kAuto) {
    format = in_folder || IsCrontab(text) ? CrontabFormatAt(path, in_folder) : JobsFormat::kYaml;
  }
  const bool is_yaml = format == JobsFormat::kYaml;
  const std::string owner = in_folder ? SpoolUser(path) : OwnerOfJobs(path, named_format, is_yaml);
  // A run takes a name without an account for a user ID.
  if (uid_t number = 0; absl::SimpleAtoi(owner, &number) && number == 0) {
    return config::ConfigError(
        path, absl::StrCat("there is no user '", owner, "'; name the crontab after its user"));
  }
  ConfigReader reader(path, false);
  JobsFile file;
  if (is_yaml) {
    ASSIGN_OR_RETURN(const auto tree, config::ParseConfigTree(text, path, kMostJobsFileMib));
    file = ReadYamlJobs(tree, context, reader);
    CheckMayNameGroup(tree, owner, in_folder, reader);
  } else {
    file = ReadCrontab(text, format, context, reader);
  }
  PlaceJobs(path, owner, file.jobs, reader);
  if (!reader.status().ok()) return reader.status();
  if (!is_yaml && context.is_for_scheduler && context.zone.empty()) {
    if (absl::Status stated = CheckZoneIsStated(file.jobs); !stated.ok()) {
      lacks_zone = true;
      return stated;
    }
  }
  file.warnings = reader.notices();
  RemoveFaultyJobs(context, is_yaml, file);
  if (!in_folder && !file.errors.empty()) return file.errors.at(path);
  WarnOfSignalledShells(file);
  WarnOfSurprisingUser(path, owner, file);
  return file;
}

// Returns the files that have a job of this name, or of any name, which an earlier job has too.
FileErrors NamesOfTwoOwners(const std::vector<Job>& jobs, const std::string& name) {
  FileErrors errors;
  std::map<std::string_view, const Job*> by_name;
  for (const Job& job : jobs) {
    if (!name.empty() && job.name != name) continue;
    const auto [first, is_new] = by_name.emplace(job.name, &job);
    if (is_new) continue;
    errors.emplace(job.file, NameIsTaken(job, *first->second, "only one of these jobs runs"));
  }
  return errors;
}

}  // namespace

absl::Status CheckOneOwner(const std::vector<Job>& jobs, const std::string& name) {
  const FileErrors errors = NamesOfTwoOwners(jobs, name);
  return errors.empty() ? absl::OkStatus() : errors.begin()->second;
}

FileErrors AllErrors(const JobsFile& file) {
  FileErrors errors = file.errors;
  errors.merge(NamesOfTwoOwners(file.jobs, ""));
  return errors;
}

absl::Status FirstError(const JobsFile& file) {
  return file.errors.empty() ? CheckOneOwner(file.jobs) : file.errors.begin()->second;
}

void AddWarnings(const std::string& path, std::vector<std::string> more, JobsFile& file) {
  if (file.hidden_warnings > 0) file.warnings.pop_back();  // It has the previous count.
  std::ranges::move(more, std::back_inserter(file.warnings));
  if (file.warnings.size() > kMostWarnings) {
    file.hidden_warnings += file.warnings.size() - kMostWarnings;
    file.warnings.resize(kMostWarnings);
  }
  if (file.hidden_warnings == 0) return;
  file.warnings.push_back(
      absl::StrCat(path, ": ", file.hidden_warnings, " more warnings are not shown"));
}

void AddJobsGroup(CLI::App& app, std::string& group) {
  const auto take = [&group](const std::string& name) {
    if (!core::IsGroupName(name)) {
      throw CLI::ValidationError("--group", core::kGroupNameRule);
    }
    group = name;
  };
  app.add_option_function<std::string>("--group", take,
                                       "A name for all schedulers of these jobs, so that a deleted "
                                       "job retires even if host names change")
      ->type_name("NAME");
}

void AddJobsZone(CLI::App& app, std::string& zone) {
  const auto take = [&zone](const std::string& name) {
    const absl::Status known = CheckZoneName(name);
    if (!known.ok()) throw CLI::ValidationError("--zone", config::MessageOf(known));
    zone = name;
  };
  app.add_option_function<std::string>("--zone", take,
                                       "Time zone for files that state none, such as UTC")
      ->type_name("ZONE");
}

void AddJobsFormat(CLI::App& app, JobsFormat& format) {
  const auto choose = [&format](const std::string& word) {
    for (const auto& [name, meaning] : kJobsFormats) {
      if (name != word) continue;
      format = meaning;
      return;
    }
    throw CLI::ValidationError("--format", "must be auto, yaml, crontab or system-crontab");
  };
  app.add_option_function<std::string>("--format", choose,
                                       "Format of the jobs file: auto (default), yaml (also JSON), "
                                       "crontab, or system-crontab (with user names)")
      ->type_name("FORMAT:auto|yaml|crontab|system-crontab");
}

absl::StatusOr<JobsFile> ReadJobs(const std::string& path, JobsFormat format,
                                  const JobDefaults& configured, const std::vector<Job>& previous,
                                  const std::optional<ScheduleFlags>& flags) {
  ASSIGN_OR_RETURN(FileStamps stamps, StampsAt(path));
  const auto [group, zone, writes_names] = flags.value_or(ScheduleFlags());
  JobsFileContext context = {.configured = configured,
                             .zone = zone,
                             .in_folder = !stamps.contains(path),
                             .is_for_scheduler = flags && !writes_names};
  bool lacks_zone = false;
  const auto read = [&](const std::string& entry) {
    context.path = entry;
    return ReadJobsFile(context, format, lacks_zone);
  };
  JobsFile file;
  if (context.in_folder) {
    file = ReadJobsFolder(stamps, previous, read);
  } else {
    ASSIGN_OR_RETURN(file, read(path));
  }
  file.lacks_zone = lacks_zone;
  if (file.group.empty()) file.group = group;
  if (!group.empty() && group != file.group) {
    return config::ConfigError(path, absl::StrCat("the group is '", file.group, "' here, but '",
                                                  group, "' by --group; remove one of them"));
  }
  std::vector<std::string> warnings;
  if (file.jobs.empty() && file.errors.empty()) warnings.push_back(path + ": there are no jobs");
  AddWarnings(path, std::move(warnings), file);
  file.stamps = std::move(stamps);
  return file;
}

}  // namespace holdfast::cli
