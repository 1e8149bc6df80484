// Reads a crontab(5) as a jobs file. docs/reference/jobs.md has the rules.
#ifndef HOLDFAST_CLI_JOBS_FILE_CRONTAB_H_
#define HOLDFAST_CLI_JOBS_FILE_CRONTAB_H_

#include <string>

#include "cli/jobs/file/job_keys.h"
#include "cli/jobs/file/jobs.h"
#include "config/reader.h"

namespace holdfast::cli {

// With kAuto it is a user's crontab, and a line that may be of the system format is an error.
// Errors and warnings go to `reader`.
JobsFile ReadCrontab(const std::string& text, JobsFormat format, const JobsFileContext& context,
                     config::ConfigReader& reader);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_FILE_CRONTAB_H_
