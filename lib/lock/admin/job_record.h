// Turns the nodes' answers about a job into the public JobRecord.
#ifndef HOLDFAST_LOCK_ADMIN_JOB_RECORD_H_
#define HOLDFAST_LOCK_ADMIN_JOB_RECORD_H_

#include <string>

#include "holdfast/admin.h"
#include "holdfast/cron.h"
#include "jobs/heartbeats.h"
#include "jobs/job_rules.h"
#include "lock/core/query.h"

namespace holdfast::admin {

// `result` is that of core::ReadJobQuery().
JobRecord ToJobRecord(const std::string& name, core::QueryResult result,
                      const core::Heartbeats& heartbeats);

// Convert a schedule to and from core::JobSchedule::times. Parsing returns null if it fails.
std::string StoredTimes(const CronTimes& times);
core::NextJobTime ParseStoredTimes(const std::string& times);
core::NextJobTime NextTimeOf(const CronTimes& times);

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_JOB_RECORD_H_
