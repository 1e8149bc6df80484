#include "cli/jobs/file/folder.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cli/jobs/file/files.h"
#include "cli/jobs/file/job_keys.h"
#include "cli/jobs/file/job_names.h"
#include "config/tree.h"

namespace holdfast::cli {
namespace {

struct FolderEntry {
  std::string path;
  std::size_t bytes = 0;
};

// Returns the entries that are to be read, the smallest first, and warns of the others.
std::vector<FolderEntry> ChooseEntries(const FileStamps& entries, JobsFile& folder) {
  std::vector<FolderEntry> chosen;
  for (const auto& [path, stamp] : entries) {
    if (const std::optional<IgnoredEntry> ignored = WhyIgnored(path)) {
      folder.warnings.push_back(absl::StrCat(path, ": ", ignored->text));
      folder.may_lack_jobs = folder.may_lack_jobs || ignored->may_have_jobs;
    } else if (!IsMasked(path)) {
      std::error_code error;
      const std::size_t bytes = std::filesystem::file_size(path, error);
      chosen.push_back({.path = path, .bytes = error ? 0 : bytes});
    }
  }
  std::ranges::stable_sort(chosen, {}, &FolderEntry::bytes);
  return chosen;
}

// What jobs take of the limits of a file.
struct JobsWeight {
  explicit JobsWeight(const std::vector<Job>& jobs) : count(jobs.size()) {
    for (const Job& job : jobs) text_size += job.text_size;
  }

  std::size_t count;
  std::size_t text_size = 0;
};

// Reads the files of a folder within the limits of one file. Beyond them, it refuses the largest
// files, so that one user's crontab cannot crowd out the others.
class FolderContents {
 public:
  explicit FolderContents(const std::vector<Job>& previous) {
    for (const Job& job : previous) previous_[job.file].push_back(job);
  }

  // The entries must come by rising size.
  void Add(const FolderEntry& entry, const ReadFolderEntry& read) {
    absl::Status status = CheckFolderEntry(entry.path);
    if (status.ok() && !Fits(entry)) status = TooLarge(entry.path);
    absl::StatusOr<JobsFile> file = status.ok() ? read(entry.path) : status;
    if (file.ok()) {
      bytes_ += entry.bytes;
      Keep(entry.path, *std::move(file));
    } else {
      Refuse(entry.path, file.status());
    }
    Limit(&JobsWeight::count, kMostJobs);
    Limit(&JobsWeight::text_size, kMostTotalSize);
  }

  void MoveTo(JobsFile& folder) {
    for (auto& [path, file] : files_) {
      if (folder.jobs.empty() && !errors_.contains(path)) folder.zone = file.zone;
      std::ranges::move(file.jobs, std::back_inserter(folder.jobs));
      std::ranges::move(file.warnings, std::back_inserter(folder.warnings));
      errors_.merge(file.errors);
    }
    folder.errors = std::move(errors_);
  }

 private:
  static absl::Status TooLarge(const std::string& path) {
    return config::ConfigError(
        path,
        "with this file, the directory has more than 8 MiB, 100,000 jobs, or 64 MiB of commands "
        "and variables; shorten the file, or move it to another scheduler's directory");
  }

  bool Fits(const FolderEntry& entry) const {
    return bytes_ + entry.bytes <= kMostJobsFileMib << 20;
  }

  void Keep(const std::string& path, JobsFile file) {
    const JobsWeight weight(file.jobs);
    total_.count += weight.count;
    total_.text_size += weight.text_size;
    if (!errors_.contains(path)) weights_.emplace(path, weight);
    files_[path] = std::move(file);
  }

  void Refuse(const std::string& path, const absl::Status& error) {
    errors_[path] = error;
    Keep(path, {.jobs = std::move(previous_[path])});
  }

  // Refuses the largest files until the total fits, or only previous jobs are left.
  void Limit(std::size_t JobsWeight::* measure, std::size_t most) {
    const auto size_of = [measure](const auto& entry) { return entry.second.*measure; };
    while (total_.*measure > most && !weights_.empty()) {
      const auto [path, weight] = *std::ranges::max_element(weights_, {}, size_of);
      weights_.erase(path);
      total_.count -= weight.count;
      total_.text_size -= weight.text_size;
      Refuse(path, TooLarge(path));
    }
  }

  // All maps are by path.
  std::map<std::string, std::vector<Job>> previous_;
  std::map<std::string, JobsFile> files_;
  std::map<std::string, absl::Status> errors_;
  std::map<std::string, JobsWeight> weights_;  // Of the files without an error.
  JobsWeight total_{std::vector<Job>()};
  std::size_t bytes_ = 0;
};

// Gives a job another generated name if the same command is in an earlier file, or if its owner
// has written that name into a comment. The result depends only on the files, so that all hosts
// agree. No user renames a job of root, and no user's comment renames a job of another user.
void TellGeneratedNamesApart(JobsFile& folder) {
  std::map<std::pair<std::string, std::string>, const Job*> written;  // By user and name.
  std::vector<Job*> unnamed;
  for (Job& job : folder.jobs) {
    if (job.has_generated_name) {
      unnamed.push_back(&job);
    } else {
      written.emplace(std::pair(job.spool_user, job.name), &job);
    }
  }
  const auto is_of_root = [](const Job* job) { return job->spool_user == "root"; };
  std::ranges::stable_partition(unnamed, is_of_root);
  std::map<std::string, const Job*> generated;  // By name.
  for (Job* const job : unnamed) {
    const auto named = written.find({job->spool_user, job->name});
    const Job* const holder =
        named != written.end() ? named->second : generated.emplace(job->name, job).first->second;
    if (holder == job) continue;
    job->name = NameWithFile(*job);
    folder.warnings.push_back(absl::StrCat(
        job->file, ":", job->line, ": the job is called ", job->name, " only while ", holder->file,
        ":", holder->line, " has its usual name; to keep both names, run holdfast schedule ",
        "--write-names on the directory"));
  }
}

// A name that two files have written is an error. It stays with the file that had it, or else goes
// to the first. The other file keeps its previous jobs, if it had any.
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

}  // namespace

absl::Status NameIsTaken(const Job& job, const Job& owner, const char* effect) {
  return config::ConfigError(job.file,
                             absl::StrCat(job.has_generated_name ? "the generated name" : "name:",
                                          " is given twice (also in ", owner.file, ":", owner.line,
                                          "), so ", effect, "; give it its own # holdfast: name="),
                             job.line);
}

JobsFile ReadJobsFolder(const FileStamps& entries, const std::vector<Job>& previous,
                        const ReadFolderEntry& read) {
  JobsFile folder;
  FolderContents contents(previous);
  for (const FolderEntry& entry : ChooseEntries(entries, folder)) contents.Add(entry, read);
  contents.MoveTo(folder);
  TellGeneratedNamesApart(folder);
  RefuseTakenNames(folder, previous);
  folder.may_lack_jobs = folder.may_lack_jobs || !folder.errors.empty();
  return folder;
}

}  // namespace holdfast::cli
