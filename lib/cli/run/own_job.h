// What `holdfast run NAME` does if it is itself a part of the scheduled job NAME.
#ifndef HOLDFAST_CLI_RUN_OWN_JOB_H_
#define HOLDFAST_CLI_RUN_OWN_JOB_H_

#include "absl/status/status.h"
#include "cli/run/run_command.h"

namespace holdfast::cli {

// Has "TIME NAME" of the scheduled run that a process belongs to, even under further locks.
inline constexpr char kRunVariable[] = "HOLDFAST_RUN";

// A scheduled job may be a line from cron that asks for the job's own run, which would be refused
// as a repeat. Then this replaces the process with the command. It fails if `run` would wait for
// the lock of its own job, while the job certainly waits for `run`. Otherwise it returns OK.
absl::Status JoinScheduledRun(RunCommand& run);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_OWN_JOB_H_
