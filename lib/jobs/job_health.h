// Helpers for the health check of jobs (holdfast/job_health.h), which finds problems in the records
// of jobs. The metrics of jobs use them, too.
#ifndef HOLDFAST_JOBS_JOB_HEALTH_H_
#define HOLDFAST_JOBS_JOB_HEALTH_H_

#include <functional>
#include <vector>

#include "holdfast/job_health.h"

namespace holdfast::detail {

// Counts the job's scheduled times after `from` and up to `to`, but no more than `most`.
int CountJobTimes(const JobRecord& job, JobRecord::Time from, JobRecord::Time to, int most);

// Calls `visit` for each job in the order of their names. A job that `options` names, but that is
// not in `jobs`, gets an empty record.
void ForEachCheckedJob(const std::vector<JobRecord>& jobs, const JobCheckOptions& options,
                       const std::function<void(const JobRecord&)>& visit);

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_JOB_HEALTH_H_
