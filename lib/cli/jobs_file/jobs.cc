#include "cli/jobs_file/jobs.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/text.h"
#include "cli/common/shell_line.h"
#include "cli/jobs_file/crontab.h"
#include "cli/jobs_file/crontab_line.h"
#include "cli/jobs_file/files.h"
#include "cli/jobs_file/job_keys.h"
#include "config/reader.h"
#include "config/tree.h"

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

// Returns the file without a byte order mark, and with \n as its line end.
absl::StatusOr<std::string> ReadJobsText(const std::string& path) {
  absl::StatusOr<std::string> text = config::ReadConfigText(path, kMostJobsFileMib);
  if (!text.ok()) return text;
  if (text->size() > kMostJobsFileMib << 20) {
    return config::ConfigError(
        path, absl::StrCat("larger than ", kMostJobsFileMib, " MiB; split the file"));
  }
  // Refuses UTF-16. Crontabs may have other encodings in their comments.
  if (text->substr(0, 2).find_first_of(std::string_view("\0\xFE\xFF", 3)) != std::string::npos) {
    return config::CheckCharacters(*text, path);
  }
  if (text->starts_with(config::kByteOrderMark)) text->erase(0, config::kByteOrderMark.size());
  if (text->find('\n') == std::string::npos) std::ranges::replace(*text, '\r', '\n');
  absl::StrReplaceAll({{"\r\n", "\n"}}, &*text);
  return text;
}

// A file that begins like YAML or JSON is no crontab, whatever its commands contain.
bool IsCrontab(const std::string& text) {
  bool is_first = true;
  for (const absl::string_view whole : absl::StrSplit(text, '\n')) {
    std::string_view line = WithoutBlanks(core::ToStd(whole));
    if (line.empty() || line.starts_with('#')) continue;
    if (BeginsWithTimes(line) || IsAssignment(line)) return true;
    const bool has_key = TakeWord(line).find(':') != line.npos || line.starts_with(':');
    const bool has_sign = WithoutBlanks(core::ToStd(whole)).find_first_of("{[/%&!?-`") == 0;
    if (is_first && (has_key || has_sign)) return false;
    is_first = false;
  }
  return false;
}

bool HasOnlyComments(const std::string& text) {
  const std::vector<absl::string_view> lines = absl::StrSplit(text, absl::ByAnyChar("\r\n"));
  return std::ranges::all_of(lines, [](absl::string_view whole) {
    const std::string_view line = WithoutBlanks(core::ToStd(whole));
    return line.empty() || line.starts_with('#') || line == "---";
  });
}

// A key without a value is most often the rest of a text that YAML has split.
void CheckSplitTexts(const ConfigValue& job, const config::Table& keys, ConfigReader& reader) {
  for (const ConfigValue& entry : job.children) {
    if (job.kind != ConfigValue::kMap || entry.kind != ConfigValue::kNull) continue;
    if (std::ranges::find(keys, entry.key, &config::Row::key) != keys.end()) continue;
    reader.Report({.line = entry.line},
                  "unknown key without a value; a key needs a colon and a blank after it, and "
                  "between { and } a text with a comma needs quotes");
  }
}

// A job may have the name of a key, but is then a map with a command.
void CheckIndentation(const ConfigValue& jobs, const config::Table& keys, ConfigReader& reader) {
  for (const ConfigValue& job : jobs.children) {
    if (job.kind == ConfigValue::kMap && (job.key != "env" || job.Has("command"))) continue;
    if (std::ranges::find(keys, job.key, &config::Row::key) == keys.end()) continue;
    reader.Report(job,
                  "has the indentation of a job's name; indent it further for the job above, or "
                  "not at all for a default");
  }
}

// Returns whether it has warned.
bool WarnOfTz(const ConfigValue& job, const JobEntry& entry, ConfigReader& reader) {
  const std::string* const tz = entry.FindVariable("TZ");
  if (entry.cron.empty() || job.Has("zone") || tz == nullptr || tz->ends_with("UTC")) return false;
  reader.Notice(job, "the times are in UTC, because TZ only sets the variable; add zone: " +
                         core::Printable(*tz));
  return true;
}

JobsFile ReadYamlJobs(const ConfigValue& tree, const JobDefaults& configured,
                      ConfigReader& reader) {
  JobsFile file;
  JobEntry defaults = InitialEntry(configured);
  JobEntry entry;
  const config::Table keys =
      config::Join({OwnKeys(entry), SettingKeys(entry, configured.max_ttl, BareNumbers::kWarned)});
  const auto to_jobs = [&](const ConfigValue& jobs, ConfigReader& of) {
    if (jobs.kind != ConfigValue::kMap && jobs.kind != ConfigValue::kNull) {
      return of.Report(jobs, "must be a map of jobs by their names");
    }
    CheckIndentation(jobs, keys, of);
    if (!of.status().ok()) return;
    bool is_zone_clear = tree.Has("zone");
    std::size_t total_size = 0;
    file.jobs.reserve(jobs.children.size());
    for (const ConfigValue& job : jobs.children) {
      entry = defaults;
      CheckSplitTexts(job, keys, of);
      of.Read(&job, "a job", keys);
      is_zone_clear = is_zone_clear || WarnOfTz(job, entry, of);
      AddJob(job, entry, of, file.jobs, total_size);
      if (!of.status().ok()) return;
    }
  };
  // The defaults come first in the table, so they are known when the jobs are read.
  reader.Read(&tree, "a schedule",
              config::Join({SettingKeys(defaults, configured.max_ttl, BareNumbers::kRefused),
                            {{"jobs", to_jobs}}}));
  if (reader.status().ok() && tree.Find("jobs") == nullptr) {
    reader.Report({}, "there are no jobs: they stand under jobs:");
  }
  file.zone = defaults.zone;
  return file;
}

std::vector<std::string> FirstWarnings(std::vector<std::string> warnings, const std::string& path) {
  if (warnings.size() <= kMostWarnings) return warnings;
  const std::size_t more = warnings.size() - kMostWarnings;
  warnings.resize(kMostWarnings);
  warnings.push_back(absl::StrCat(path, ": ", more, " more warnings are not shown"));
  return warnings;
}

// Runs after the jobs have their names, which therefore do not depend on the file's place.
void PlaceJobs(const std::string& path, std::vector<Job>& jobs, ConfigReader& reader) {
  const std::string owner = SpoolUser(path);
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

absl::StatusOr<JobsFile> ReadJobsFile(const std::string& path, JobsFormat format,
                                      const JobDefaults& configured, bool in_folder) {
  ASSIGN_OR_RETURN(const std::string text, ReadJobsText(path));
  if (HasOnlyComments(text)) return JobsFile();
  if (format == JobsFormat::kAuto) {
    format = in_folder || IsCrontab(text) ? CrontabFormatAt(path, in_folder) : JobsFormat::kYaml;
  }
  ConfigReader reader(path, false);
  JobsFile file;
  if (format == JobsFormat::kYaml) {
    ASSIGN_OR_RETURN(const auto tree, config::ParseConfigTree(text, path, kMostJobsFileMib));
    file = ReadYamlJobs(tree, configured, reader);
  } else {
    file = ReadCrontab(text, format, configured, reader);
  }
  PlaceJobs(path, file.jobs, reader);
  if (!reader.status().ok()) return reader.status();
  file.warnings = reader.notices();
  WarnOfSignalledShells(file);
  return file;
}

// Rejects a file that other users can write, as cron does: they could run commands as root.
absl::Status CheckWriters(const std::string& path) {
  struct stat info {};
  if (stat(path.c_str(), &info) != 0) return absl::ErrnoToStatus(errno, path);
  if ((info.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
    return config::ConfigError(path, "others can write the file; run chmod go-w on it");
  }
  if (info.st_uid == 0 || info.st_uid == geteuid() || !SpoolUser(path).empty()) {
    return absl::OkStatus();
  }
  return config::ConfigError(path, "the file belongs to another user; chown it to root");
}

absl::Status NameIsTaken(const Job& job, const Job& owner, const char* effect) {
  return config::ConfigError(job.file,
                             absl::StrCat(job.has_generated_name ? "the command" : "name:",
                                          " is given twice (also in ", owner.file, ":", owner.line,
                                          "), so ", effect, "; give it its own # holdfast: name="),
                             job.line);
}

// A name must not depend on other files, so a collision is an error. The name stays with the file
// that had it, or else goes to the first. The other file keeps its previous jobs, if it had any.
// The jobs of different users all stay, because only the servers know who owns a name (J19).
void RefuseTakenNames(JobsFile& folder, const std::vector<Job>& previous) {
  using UserAndName = std::pair<std::string, std::string>;
  const auto key_of = [](const Job& job) { return UserAndName(job.spool_user, job.name); };
  std::map<std::string, std::set<std::string>> had;  // The previous names, by file.
  for (const Job& job : previous) had[job.file].insert(job.name);
  std::map<UserAndName, const Job*> owners;
  for (const Job& job : folder.jobs) {
    const Job*& owner = owners[key_of(job)];
    if (owner == nullptr || had[job.file].contains(job.name)) owner = &job;
  }
  for (const Job& job : folder.jobs) {
    const Job& owner = *owners[key_of(job)];
    if (&owner == &job) continue;
    folder.errors[job.file].Update(NameIsTaken(job, owner, "this job does not run"));
  }
  std::vector<Job> jobs;
  std::set<UserAndName> names;
  for (const Job& job : folder.jobs) {
    const bool keeps_previous = folder.errors.contains(job.file) && !had[job.file].empty();
    if (keeps_previous || owners[key_of(job)] != &job) continue;
    names.insert(key_of(job));
    jobs.push_back(job);
  }
  for (const Job& job : previous) {
    if (folder.errors.contains(job.file) && !names.contains(key_of(job))) jobs.push_back(job);
  }
  folder.jobs = std::move(jobs);
}

absl::StatusOr<JobsFile> ReadJobsFolder(const FileStamps& files, JobsFormat format,
                                        const JobDefaults& configured,
                                        const std::vector<Job>& previous) {
  JobsFile folder;
  for (const auto& entry : files) {
    const std::string& path = entry.first;
    if (const std::string link = LinkOfOtherUser(path); !link.empty()) {
      folder.warnings.push_back(absl::StrCat(
          path, ": ignored, because ", link == path ? "this link" : "the link " + link,
          " belongs to another user, who can point it at any file; use chown -h root"));
      continue;
    }
    if (const std::string why = WhyIgnored(path); !why.empty()) {
      folder.warnings.push_back(absl::StrCat(path, ": ignored, as by cron: ", why));
      continue;
    }
    const absl::Status trusted = CheckWriters(path);
    auto file = trusted.ok() ? ReadJobsFile(path, format, configured, /*in_folder=*/true) : trusted;
    if (file.ok()) {
      if (folder.jobs.empty()) folder.zone = file->zone;
      std::ranges::move(file->jobs, std::back_inserter(folder.jobs));
      std::ranges::move(file->warnings, std::back_inserter(folder.warnings));
    } else {
      folder.errors[path] = file.status();
      std::ranges::copy_if(previous, std::back_inserter(folder.jobs),
                           [&](const Job& job) { return job.file == path; });
    }
  }
  if (previous.empty() && folder.jobs.empty() && !folder.errors.empty()) {
    return folder.errors.begin()->second;
  }
  RefuseTakenNames(folder, previous);
  return folder;
}

}  // namespace

absl::Status CheckOneOwner(const std::vector<Job>& jobs, const std::string& name) {
  std::map<std::string_view, const Job*> by_name;
  for (const Job& job : jobs) {
    if (!name.empty() && job.name != name) continue;
    const auto [first, is_new] = by_name.emplace(job.name, &job);
    if (!is_new) return NameIsTaken(job, *first->second, "only one of these jobs runs");
  }
  return absl::OkStatus();
}

absl::Status FirstError(const JobsFile& file) {
  return file.errors.empty() ? CheckOneOwner(file.jobs) : file.errors.begin()->second;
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
                                  const JobDefaults& configured, const std::vector<Job>& previous) {
  ASSIGN_OR_RETURN(FileStamps stamps, StampsAt(path));
  ASSIGN_OR_RETURN(JobsFile file, stamps.contains(path)
                                      ? ReadJobsFile(path, format, configured, /*in_folder=*/false)
                                      : ReadJobsFolder(stamps, format, configured, previous));
  if (file.jobs.empty()) file.warnings.push_back(path + ": there are no jobs");
  file.warnings = FirstWarnings(std::move(file.warnings), path);
  file.stamps = std::move(stamps);
  return file;
}

}  // namespace holdfast::cli
