// Finds the run that `holdfast jobs run --for` repeats.
#ifndef HOLDFAST_CLI_JOBS_COMMAND_REPEATED_TIME_H_
#define HOLDFAST_CLI_JOBS_COMMAND_REPEATED_TIME_H_

#include <string>

#include "absl/status/statusor.h"
#include "cli/jobs/file/jobs.h"
#include "holdfast/admin.h"

namespace holdfast::cli {

// Refuses a value of --for that is wrong whatever the job's zone.
absl::Status CheckRepeatedTime(const std::string& text);

// Parses the value of --for. Errors: kInvalidArgument, also for a time in the future.
absl::StatusOr<JobRecord::Time> ReadRepeatedTime(const std::string& text, const Job& job,
                                                 const JobRecord& record);

// Returns the scheduled time that the user means. That is `time`, unless the history has a run
// later in that second, because tables omit the milliseconds. Warns if the job was never due then.
JobRecord::Time FindRepeatedRun(JobRecord::Time time, const Job& job, const JobRecord& record);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_COMMAND_REPEATED_TIME_H_
