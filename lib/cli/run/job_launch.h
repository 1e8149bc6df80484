// Applies the settings of a job to its commands, and finds out whether this host can start them.
#ifndef HOLDFAST_CLI_RUN_JOB_LAUNCH_H_
#define HOLDFAST_CLI_RUN_JOB_LAUNCH_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/jobs/job_protocol.h"
#include "cli/run/child.h"

namespace holdfast::cli {

// Returns the plan for `command` with the job's user, variables, directory and input.
// Errors: the user does not exist, or this process may not become that user.
absl::StatusOr<ChildPlan> PlanFor(std::vector<std::string> command, const JobSettings& settings);

// Returns the file name of the program that a command runs, and never an argument or the value of a
// variable. For a shell line that leaves any doubt, it is the name of the shell.
std::string ProgramNameOf(const std::vector<std::string>& command, bool is_shell_line);

// A shell forwards no signal to the program that it waits for. So if the plan's shell line ends
// with its only program, this puts `exec` before that. A line that leaves any doubt stays as it is.
void ReplaceShellByProgram(ChildPlan& plan);

absl::Status CheckDirectory(const ChildPlan& plan);

// J10: returns an error if the start would certainly fail, because the directory or the program is
// missing. Of a shell line, a leading `cd DIR &&` and the first program are checked too, unless
// there is doubt.
absl::Status CheckStart(const ChildPlan& plan, bool is_shell_line);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_JOB_LAUNCH_H_
