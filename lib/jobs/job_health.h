// Helpers for the health check of jobs (holdfast/job_health.h), which finds problems in the records
// of jobs. The metrics of jobs use them, too.
#ifndef HOLDFAST_JOBS_JOB_HEALTH_H_
#define HOLDFAST_JOBS_JOB_HEALTH_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/job_health.h"

namespace holdfast::detail {

// Counts the job's scheduled times after `from` and up to `to`, but no more than `most`.
int CountJobTimes(const JobRecord& job, JobRecord::Time from, JobRecord::Time to, int most);

// Returns the latest failure of a host to start the job for the time `planned`, or a later one. The
// record keeps only the latest time for each host and reason.
std::optional<JobRecord::FailedStart> FailedStartOf(const JobRecord& job, JobRecord::Time planned);

// Returns "billing and search".
std::string GroupsText(const JobRecord::Sharing& sharing);

// Returns the live schedulers whose last reload has failed.
std::vector<SchedulerRecord> SchedulersWithFailedReload(const JobCheckOptions& options);
JobProblem ProblemOfReload(const SchedulerRecord& scheduler);

// Calls `visit` for each job in the order of their names. A job that `options` names, but that is
// not in `jobs`, gets an empty record.
void ForEachCheckedJob(const std::vector<JobRecord>& jobs, const JobCheckOptions& options,
                       const std::function<void(const JobRecord&)>& visit);

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_JOB_HEALTH_H_
