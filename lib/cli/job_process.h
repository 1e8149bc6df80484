// What `holdfast schedule` and `holdfast jobs run` share with the `holdfast run` that they start.
#ifndef HOLDFAST_CLI_JOB_PROCESS_H_
#define HOLDFAST_CLI_JOB_PROCESS_H_

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "cli/app.h"

namespace holdfast::cli {

// Returns the arguments that give a `holdfast run` these options. The URLs of the servers go into
// the environment instead, because every user can read arguments, and URLs may contain passwords.
// Must be called while this process has one thread.
std::vector<std::string> PassToChildren(const CommonOptions& options, bool is_scheduler);

// Takes these URLs out of the environment, so that the job's command does not get them. Returns
// whether the parent is the scheduler.
bool InheritFromParent(CommonOptions& options);

// Returns "report: the run of 2027-03-28T02:30:00Z".
std::string RunText(const std::string& job, absl::Time planned);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOB_PROCESS_H_
