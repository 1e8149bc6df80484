// The keys of a job, which YAML files and the comments of crontabs share.
#ifndef HOLDFAST_CLI_JOBS_FILE_JOB_KEYS_H_
#define HOLDFAST_CLI_JOBS_FILE_JOB_KEYS_H_

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "cli/jobs/file/jobs.h"
#include "config/reader.h"

namespace holdfast::cli {

inline constexpr std::size_t kMostJobs = 100'000;
// This limits the bytes of all jobs in a file or folder. An inherited variable counts once for each
// job, because each job has a copy.
inline constexpr std::size_t kMostTotalSize = 64 << 20;
inline constexpr std::size_t kMostVariables = 1'000;
inline constexpr char kTooManyVariables[] = "a job has at most 1,000 variables";

// Whether a line for the shell ends inside of quotes, $( ) or ${ }, or with a backslash.
bool IsUnfinished(std::string_view line);

// A line for the shell, or a program with its arguments.
struct JobCommand {
  std::string line = {};
  std::vector<std::string> words = {};

  bool empty() const { return line.empty() && words.empty(); }
};

// The circumstances in which one file is read.
struct JobsFileContext {
  std::string path = {};
  JobDefaults configured = {};
  std::string zone = {};  // That of --zone, if any.
  bool in_folder = false;
  bool is_for_scheduler = false;
};

// Reports a line that will not be obeyed. It is an error in a single file. In a folder it is a
// warning, because such files often belong to packages, and an error would cost their other jobs.
void ReportIgnoredLine(int line, const std::string& text, bool in_folder,
                       config::ConfigReader& reader);

// What a file says of a job, or of all its jobs.
struct JobEntry {
  std::string cron = {};
  std::string zone = "UTC";
  bool has_stated_zone = false;
  std::chrono::milliseconds every{0};
  std::string shell = "sh";
  JobCommand command = {};
  JobCommand on_failure = {};
  JobOptions options = {.ttl = std::chrono::milliseconds(0)};
  JobDefaults configured = {};  // Its TTL applies if `options` has none.
  JobSettings settings = {};
  bool enabled = true;

  // Returns the value of the variable, or null.
  const std::string* FindVariable(std::string_view name) const;
  // Replaces an earlier value of the variable.
  void SetVariable(const std::string& name, const std::string& value);
};

// Returns what a job inherits before its file says anything.
JobEntry InitialEntry(const JobsFileContext& context);

// What becomes of a `spread` that is not a whole number of seconds.
enum class SpreadFractions { kRefused, kRoundedDown };

// Returns the keys that a job can inherit.
config::Table SettingKeys(JobEntry& entry, const JobsFileContext& context,
                          SpreadFractions fractions);

// Returns cron, every and command.
config::Table OwnKeys(JobEntry& entry, const JobsFileContext& context);

// Checks the job as a whole and appends it to `jobs`, or reports to `reader`. `map` has the job's
// name, line and own keys. `total_size` counts the texts of all jobs.
void AddJob(const config::ConfigValue& map, JobEntry entry, config::ConfigReader& reader,
            std::vector<Job>& jobs, std::size_t& total_size);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_JOB_KEYS_H_
