// What `schedule --check` may print of a job. Its output often goes to logs that many can read.
#ifndef HOLDFAST_CLI_JOBS_DAEMON_SHOWN_JOB_H_
#define HOLDFAST_CLI_JOBS_DAEMON_SHOWN_JOB_H_

#include <string>
#include <vector>

#include "cli/jobs/file/jobs.h"

namespace holdfast::cli {

// Returns the program of a command as the file names it, or the shell if that is in doubt.
std::string ShownProgram(const std::vector<std::string>& command, bool is_shell_line);

// Reduces the job's commands to their programs, and masks its input and its variables' values.
void HideValuesOf(Job& job);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_DAEMON_SHOWN_JOB_H_
