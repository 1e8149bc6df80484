// Runs the command of a job's `onFailure`, under a watchdog and a time limit.
#ifndef HOLDFAST_CLI_RUN_FAILURE_HOOK_H_
#define HOLDFAST_CLI_RUN_FAILURE_HOOK_H_

#include "absl/status/status.h"
#include "cli/common/context.h"
#include "cli/run/child.h"

namespace holdfast::cli {

// Blocks until the command has ended. After a minute, or when a signal asks the program to exit,
// the command and its descendants are stopped. An error says how the command has failed.
absl::Status RunFailureHook(CommandContext& context, const ChildPlan& plan);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_FAILURE_HOOK_H_
