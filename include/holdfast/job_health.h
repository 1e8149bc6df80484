// Judges the records of scheduled jobs, as `holdfast jobs --check` and `--prometheus` do.
//
//   absl::StatusOr<JobList> list = blocking_client.ListJobs();
//   if (!list.ok()) return list.status();
//   const auto problems = CheckJobs(list->jobs, {.schedulers = list->schedulers});
//   for (const JobProblem& problem : problems) Alert(problem.job, problem.text);
//
// These functions send no requests, and any thread may call them. "Now" is `JobRecord::read_at`.
// docs/reference/jobs.md, The health check, explains the rules.
#ifndef HOLDFAST_JOB_HEALTH_H_
#define HOLDFAST_JOB_HEALTH_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/admin.h"
#include "holdfast/nodes.h"

namespace holdfast {

// A run or a gap of a JobRecord.
struct JobOutcome {
  enum class Kind : std::uint8_t {
    kSucceeded,  // The run has ended with "ok", or without an outcome (see Lock::SetOutcome).
    kFailed,     // The run has ended with any other outcome.
    kRunning,    // The run has no end, and holds the lock or needs none (Overlap::kAllow).
    kSkipped,
    kMissed,
    kUnknown,  // A gap of that kind, or a run without an end that has lost its lock.
  };

  Kind kind = Kind::kUnknown;
  JobRecord::Time first{};  // The scheduled times. Equal for a run.
  JobRecord::Time last{};
  std::optional<JobRecord::Run> run = {};  // Either `run` or `gap` is set.
  std::optional<JobRecord::Gap> gap = {};
  // Only for kFailed, kMissed and kUnknown. See Client::AcknowledgeJob.
  std::optional<JobRecord::Acknowledgement> acknowledgement = {};
};

// Returns the runs and gaps of `job`, the latest first.
std::vector<JobOutcome> JobOutcomes(const JobRecord& job);

// Returns the outcome by which `job` is judged: the latest that is neither kRunning nor kSkipped.
// Outcomes from before a retirement, and gaps in the current pause, do not count. Nor does a run
// without an end in its first second, in which it may not have reported that it `overlaps`, or a
// successful repeat of a time before the outcome that it would hide. Returns nullopt if the outcome
// that would decide is acknowledged.
std::optional<JobOutcome> DecisiveOutcome(const JobRecord& job);

// Returns when the next `count` runs of `job.schedule` start, including the delay of `spread`, as
// if the job were not paused. Empty without a schedule, or if this process cannot parse it.
std::vector<JobRecord::Time> NextJobStarts(const JobRecord& job, std::size_t count);

// Whether the job has ever been scheduled or run. A misspelt name has at most a pause.
bool IsKnownJob(const JobRecord& job);

// Whether the job is retired, and has not run since.
bool IsRetiredJob(const JobRecord& job);

struct JobCheckOptions {
  // How long a scheduled time may be due without an outcome before the job is overdue. A run is not
  // stuck before it has lasted half of this time. A scheduler may stand by for this time, and for
  // at least 30 s.
  std::chrono::milliseconds overdue_after{60'000};
  // The jobs that a scheduler must have registered, such as the enabled jobs of a jobs file.
  std::set<std::string> scheduled = {};
  // Further jobs that the nodes must know (see IsKnownJob), such as those of RunOnce. One of
  // these with JobRecord::is_retirement_guessed is reported as kUnattended.
  std::set<std::string> known = {};
  // The result of Client::Nodes. JobMetricsText has a gauge for each.
  std::vector<NodeStatus> servers = {};
  // JobList::schedulers. Without them, a failed reload is not found.
  std::vector<SchedulerRecord> schedulers = {};
  // A job is stale if its last successful run ended longer ago, or if it has none. Only this finds
  // a job of RunOnce that nobody starts. Paused jobs are exempt. So are disabled and certainly
  // retired jobs, but only until they run again.
  std::optional<std::chrono::milliseconds> max_age = {};
};

struct JobProblem {
  enum class Kind : std::uint8_t {
    kFailed,  // These three are the kind of the DecisiveOutcome.
    kMissed,
    kUnknown,
    kOverdue,       // No scheduler has dealt with a scheduled time. Never for a paused job.
    kBlocked,       // See JobRecord::blocked_until.
    kUnreadable,    // This process cannot parse the schedule, so the job may be overdue.
    kUnregistered,  // A job of `JobCheckOptions::scheduled` has no schedule.
    kNotFound,      // A job of `JobCheckOptions::known` is unknown.
    kNoJobs,        // The nodes know no job at all. `job` is empty.
    kUnattended,    // See JobRecord::Schedule::unattended_since. Never for a paused job.
    kStuck,         // The run in progress has held up three later ones, and is past any timeout.
    kConflict,      // See JobRecord::conflict.
    kStandby,       // JobRecord::standby has lasted too long. Never for a paused job.
    kUnmonitored,   // See JobRecord::Schedule::unmonitored_since. Never for a paused job.
    kShared,        // JobRecord::sharing has lasted as long as for kStandby. Never if paused.
    kReloadFailed,  // A live scheduler has SchedulerRecord::reload_failed_since. `job` is empty.
    kStale,         // See JobCheckOptions::max_age.
  };

  Kind kind = Kind::kFailed;
  std::string job = {};
  // For people: what is wrong, and the way out. It may quote any bytes from the record.
  std::string text = {};
};

// "failed", "missed", "unknown", "overdue", "blocked", "unreadable", "unregistered", "not_found",
// "no_jobs", "unattended", "stuck", "conflict", "standby", "unmonitored", "shared",
// "reload_failed" or "stale".
const char* JobProblemName(JobProblem::Kind kind);

// Returns the problems of one job. A healthy job has none.
std::vector<JobProblem> CheckJob(const JobRecord& job, const JobCheckOptions& options = {});

// Returns the problems of `jobs`, and of the jobs in `options` that `jobs` lacks, sorted by job.
// Those of `options.schedulers` follow. The result is never empty if `jobs` has no known job,
// because the nodes may have lost their data.
std::vector<JobProblem> CheckJobs(const std::vector<JobRecord>& jobs,
                                  const JobCheckOptions& options = {});

// Returns the gauges, which alerts use, for the same jobs as CheckJobs, in Prometheus' text
// exposition format. Retired jobs without a problem are left out. `labels` is as for PrometheusText
// (holdfast/stats.h). In the label `job_name`, invalid UTF-8 and invisible characters other than
// the newline become \xNN, and a literal \x becomes \x5cx.
std::string JobMetricsText(const std::vector<JobRecord>& jobs, const JobCheckOptions& options = {},
                           std::string_view labels = {});

}  // namespace holdfast

#endif  // HOLDFAST_JOB_HEALTH_H_
