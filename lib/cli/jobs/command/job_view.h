// A job as `holdfast jobs` and `holdfast jobs history` show it, and the words that both use.
#ifndef HOLDFAST_CLI_JOBS_COMMAND_JOB_VIEW_H_
#define HOLDFAST_CLI_JOBS_COMMAND_JOB_VIEW_H_

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "cli/jobs/command/jobs_command.h"
#include "holdfast/job_health.h"

namespace holdfast::cli {

struct JobView {
  JobView(const JobRecord& job, const JobsReading& reading);

  bool Has(JobProblem::Kind kind) const;
  // Returns the latest outcome that is no skip, or null. A skip must not hide a failure or a run in
  // progress.
  const JobOutcome* LastAttempt() const;
  // Returns when the next run is due, which may be in the past.
  std::optional<JobRecord::Time> NextStart() const;

  JobRecord record;
  std::vector<JobOutcome> outcomes;
  std::vector<JobProblem> problems;
  std::vector<JobRecord::Time> next = {};
  bool disabled = false;  // In the file.
  // The stored schedule, or else that of the file.
  std::optional<JobRecord::Schedule> schedule = record.schedule;
};

// Why a job does not start at its next time.
struct JobObstacle {
  std::string text = {};  // Empty if there is none.
  std::string way_out = {};
};

JobObstacle ObstacleOf(const JobView& view);

// Returns the time in the local zone.
std::string ClockText(JobRecord::Time time);
// Returns "8 min".
std::string RoughText(std::chrono::milliseconds length);
// Returns "8 min ago", or "never".
std::string LastRunText(const JobView& view);

// Returns "ran", "skipped", "missed" or "unknown".
const char* OutcomeWord(const JobOutcome& outcome);
// Returns the printable result of a run: "ok", "exit 3", "runs" and so on.
std::string RunResultText(const JobRecord::Run& run, JobOutcome::Kind kind);
// Returns " (recovery 1)", or "" for the first start of a run.
std::string RecoveryNote(const JobRecord::Run& run);
// Returns the cells of the columns RESULT and TOOK.
std::string OutcomeResultText(const JobRecord& job, const JobOutcome& outcome);
std::string TookText(const JobOutcome& outcome);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_COMMAND_JOB_VIEW_H_
