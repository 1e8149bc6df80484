// A job's command may be a line from cron that calls `holdfast run --once-per` with the job's own
// name. That call only starts its command, because the job already holds the lock. So the
// job takes over the call's settings for the lock.
#ifndef HOLDFAST_CLI_JOBS_FILE_OWN_RUN_FLAGS_H_
#define HOLDFAST_CLI_JOBS_FILE_OWN_RUN_FLAGS_H_

#include <string>
#include <vector>

#include "cli/jobs/file/job_keys.h"
#include "cli/jobs/file/jobs.h"

namespace holdfast::cli {

// The --max-hold, --ttl, --on-lost or --recoveries of such a call, with the key and value that give
// a job the same setting. A flag whose value only the shell can tell at run time is left out.
struct OwnRunFlag {
  std::string flag;
  std::string key;
  std::string value;
};

// Reads these flags as if they were keys of the job, unless it has such a key itself. `map` has the
// job's name, line and own keys. `keys` has read them into `entry`, and now reads the flags too.
void AdoptOwnRunFlags(const config::ConfigValue& map, const config::Table& keys,
                      const JobEntry& entry, config::ConfigReader& reader);

// Returns the flags that contradict the job's own keys.
std::vector<OwnRunFlag> UnheededFlagsOf(const Job& job);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_OWN_RUN_FLAGS_H_
