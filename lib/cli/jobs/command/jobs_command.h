// What the parts of `holdfast jobs` share.
#ifndef HOLDFAST_CLI_JOBS_COMMAND_JOBS_COMMAND_H_
#define HOLDFAST_CLI_JOBS_COMMAND_JOBS_COMMAND_H_

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/remedies.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/jobs/file/jobs.h"
#include "holdfast/job_health.h"

namespace holdfast::cli {

struct JobsCommand {
  CommonOptions common;
  std::string file = kUsualJobsFile;
  bool names_file = false;  // --file is given, so the file is not optional.
  JobsFormat format = JobsFormat::kAuto;
  std::string name;                     // Of a subcommand.
  std::vector<std::string> names;       // Of --check and --prometheus. Empty: all jobs.
  std::optional<std::string> repeated;  // Of `run --for`.
  bool yes = false;                     // Of `pause`: the job need not be known.
  bool wide = false;
  bool schedulers = false;
  bool check = false;
  bool prometheus = false;
  std::chrono::milliseconds overdue_after = JobCheckOptions().overdue_after;
  std::optional<std::chrono::milliseconds> max_age;
};

using JobsByName = std::map<std::string, Job>;

// Returns whether no file was named, and the default file does not exist.
bool LacksUsualJobsFile(const JobsCommand& command);

// Returns the jobs of --file, and prints its warnings. The default file may be missing.
absl::StatusOr<JobsByName> ReadOptionalJobs(const JobsCommand& command);

// The jobs as the servers and the file have them.
struct JobsReading {
  AdminClient admin;
  JobsByName file = {};
  std::vector<JobRecord> records = {};
  JobCheckOptions options = {};  // For these records. It has the schedulers, unless jobs are named.
  bool has_unlisted_schedulers = false;
  std::optional<core::Explanation> refusal = {};  // Why the servers would refuse a run now.
};

// Reads the jobs in `names`, or all jobs if it is empty, and passes them to `use`. Reports errors
// and missing nodes. Returns the exit code.
CommandResult WithJobs(const JobsCommand& command, const std::vector<std::string>& names,
                       int (*use)(const JobsCommand&, const JobsReading&));

// Returns the names that a misspelt name may stand for.
std::vector<std::string> KnownJobNames(const AdminClient& admin, const JobsByName& file);

// Returns "report: failed: the run of ...", as one printable line without its end.
std::string ProblemLine(const JobProblem& problem);

// The commands. Each returns the exit code.
CommandResult ShowJobs(const JobsCommand& command);
CommandResult ShowJobHistory(const JobsCommand& command);
CommandResult ShowJobProblems(const JobsCommand& command);
CommandResult ShowJobMetrics(const JobsCommand& command);
CommandResult PauseNamedJob(const JobsCommand& command);
CommandResult ResumeNamedJob(const JobsCommand& command);
CommandResult ResetNamedJob(const JobsCommand& command);
CommandResult RetireNamedJob(const JobsCommand& command);
CommandResult AcknowledgeNamedJob(const JobsCommand& command);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_COMMAND_JOBS_COMMAND_H_
