// `holdfast schedule --check`: shows what was understood of a jobs file.
#ifndef HOLDFAST_CLI_SCHEDULE_PREVIEW_H_
#define HOLDFAST_CLI_SCHEDULE_PREVIEW_H_

#include "cli/jobs_file/jobs.h"

namespace holdfast::cli {

// Returns false if stdout cannot be written.
bool PrintJobsFile(const JobsFile& file, bool json);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_SCHEDULE_PREVIEW_H_
