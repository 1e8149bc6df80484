// Finds the jobs of a crontab that cron would run at other times, because it uses the host's zone.
#ifndef HOLDFAST_CLI_JOBS_FILE_JOB_ZONES_H_
#define HOLDFAST_CLI_JOBS_FILE_JOB_ZONES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cli/jobs/file/jobs.h"

namespace holdfast::cli {

// Returns an error unless a schedule can have this time zone.
absl::Status CheckZoneName(const std::string& zone);

// Returns the first job whose times would be a guess, or null: this host is not on UTC, the file
// states no zone for the job, and some zone would change its times.
const Job* FirstJobThatNeedsZone(const std::vector<Job>& jobs);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_JOB_ZONES_H_
