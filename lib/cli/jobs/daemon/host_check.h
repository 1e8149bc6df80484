// Finds the jobs that this host could not start, for `holdfast schedule --check`.
#ifndef HOLDFAST_CLI_JOBS_DAEMON_HOST_CHECK_H_
#define HOLDFAST_CLI_JOBS_DAEMON_HOST_CHECK_H_

#include <string>
#include <vector>

#include "cli/jobs/file/jobs.h"

namespace holdfast::cli {

// Returns a warning for each user, directory and program that enabled jobs need and this host
// lacks. Each begins with the file and line of the first such job.
// Only with `verbose` may a warning have the value of a variable, or an argument.
std::vector<std::string> WarningsAboutHost(const std::vector<Job>& jobs, bool verbose);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_DAEMON_HOST_CHECK_H_
