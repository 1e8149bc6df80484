// A job's command may be a line from cron that calls `holdfast run --once-per` with the job's own
// name. That call only starts its command, because the job already holds the lock.
#ifndef HOLDFAST_CLI_JOBS_FILE_OWN_RUN_FLAGS_H_
#define HOLDFAST_CLI_JOBS_FILE_OWN_RUN_FLAGS_H_

#include <string>
#include <vector>

#include "cli/jobs/file/job_keys.h"
#include "cli/jobs/file/jobs.h"

namespace holdfast::cli {

// A flag of such a call, with the key and value that would give the job the same setting.
struct UnheededFlag {
  std::string flag;
  std::string key;
  std::string value;
};

// Returns those of --max-hold, --ttl and --on-lost that differ from the job's settings. What only
// the shell can tell at run time counts as equal.
std::vector<UnheededFlag> UnheededFlagsOf(const Job& job, const JobsFileContext& context);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_OWN_RUN_FLAGS_H_
