// The file of `holdfast schedule`.
#ifndef HOLDFAST_CLI_JOBS_FILE_JOBS_H_
#define HOLDFAST_CLI_JOBS_FILE_JOBS_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/status/statusor.h"
#include "cli/common/job_defaults.h"
#include "cli/jobs/job_protocol.h"
#include "holdfast/cron.h"
#include "holdfast/sync/scheduler.h"

namespace holdfast::cli {

struct Job {
  std::string name;  // That of its lock.
  std::string zone;
  std::string when;  // As in the file.
  CronTimes times;
  std::vector<std::string> command;
  JobOptions options;  // A ttl of 0 stands for the default of `holdfast run`.
  JobSettings settings = {};
  bool enabled = true;
  std::string file = {};
  int line = 0;
  bool has_generated_name = false;
  std::string spool_user = {};  // The user whose crontab has the job. Empty for a system file.
  std::size_t text_size = 0;    // The memory of its command and variables, which is limited.
  // What `minTtl` makes of the TTL; 0 if it has no effect.
  std::chrono::milliseconds raised_ttl{0};
  bool has_stated_zone = false;  // The file itself names `zone`.
  // An error of this job alone. It fails a single file, but in a folder the file's other jobs stay.
  // ReadJobs() returns no job that has one.
  absl::Status error = {};
};

// By path: a text that changes whenever the file does.
using FileStamps = std::map<std::string, std::string>;

// By path: the first error of each file.
using FileErrors = std::map<std::string, absl::Status>;

struct JobsFile {
  std::string zone = "UTC";  // The default of the jobs.
  // In the order of the file. Jobs with different `spool_user` may have the same name.
  std::vector<Job> jobs = {};
  std::vector<std::string> warnings = {};  // Each begins with the file and the line.
  std::size_t hidden_warnings = 0;         // Those beyond the limit, which a last warning counts.
  FileErrors errors = {};                  // A folder's files that have an error.
  FileStamps stamps = {};                  // From before the reading.
  std::string group = {};                  // The top-level key `group`, or --group.
  // Whether a file that may have jobs was skipped, has an error, or has `jobs:` without a value.
  // Then no job retires (J17).
  bool may_lack_jobs = false;
  bool lacks_zone = false;  // One of `errors` is that a crontab must state its time zone.
};

// kAuto tells YAML or JSON from a crontab by the content, and a system crontab by its path.
enum class JobsFormat { kAuto, kYaml, kCrontab, kSystemCrontab };

// Where `holdfast jobs` looks for the file.
inline constexpr char kUsualJobsFile[] = "/etc/holdfast-jobs.yaml";

// What `holdfast schedule` says about the jobs. Each member is empty without its flag.
struct ScheduleFlags {
  std::string group = {};
  std::string zone = {};  // For the jobs whose file states none.
  // The file is read only to write its names, so it may still lack a zone.
  bool writes_names = false;
};

// Reads a file, or a folder of crontabs. In a folder, a file with an error keeps its `previous`
// jobs. Other commands than `schedule` know neither the scheduler's flags nor its configuration, so
// they pass no `flags`, which omits the checks that depend on those.
// Errors: kInvalidArgument names the line and what is wrong with it; those of open(2).
absl::StatusOr<JobsFile> ReadJobs(const std::string& path, JobsFormat format,
                                  const JobDefaults& configured,
                                  const std::vector<Job>& previous = {},
                                  const std::optional<ScheduleFlags>& flags = std::nullopt);

// Adds warnings to the file or folder at `path`, up to their limit.
void AddWarnings(const std::string& path, std::vector<std::string> more, JobsFile& file);

// Returns an error if the files of two owners have a job called `name`, or any name in common.
absl::Status CheckOneOwner(const std::vector<Job>& jobs, const std::string& name = "");

// Return the errors of a folder that a scheduler loads nevertheless: all, or the first.
FileErrors AllErrors(const JobsFile& file);
absl::Status FirstError(const JobsFile& file);

// Add --format, --group and --zone.
void AddJobsFormat(CLI::App& app, JobsFormat& format);
void AddJobsGroup(CLI::App& app, std::string& group);
void AddJobsZone(CLI::App& app, std::string& zone);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_JOBS_H_
