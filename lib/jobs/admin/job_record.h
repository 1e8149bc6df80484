// Turns what the nodes store about a scheduled job into the public JobRecord, and converts a job's
// schedule to and from its stored text.
#ifndef HOLDFAST_JOBS_ADMIN_JOB_RECORD_H_
#define HOLDFAST_JOBS_ADMIN_JOB_RECORD_H_

#include <string>

#include "holdfast/admin.h"
#include "holdfast/cron.h"
#include "jobs/core/heartbeats.h"
#include "jobs/core/job_rules.h"
#include "lock/core/query.h"

namespace holdfast::admin {

// Merges the nodes' copies of one job. `result` holds their answers to core::ReadJobQuery().
JobRecord ToJobRecord(const std::string& name, core::QueryResult result,
                      const core::Heartbeats& heartbeats);

// Returns a schedule as the nodes store it: "<zone> <cron expression>".
std::string FormatStoredTimes(const CronTimes& times);
// Parses the result of FormatStoredTimes(). The result has no functions if the text is invalid.
core::JobTimes ParseStoredTimes(const std::string& times);
// Converts a schedule to the functions that the core needs. They follow updates of tzdata.
core::JobTimes JobTimesOf(const CronTimes& times);

}  // namespace holdfast::admin

#endif  // HOLDFAST_JOBS_ADMIN_JOB_RECORD_H_
