// How `holdfast schedule` and `holdfast jobs run` start a job: by `holdfast run --once-at`.
#ifndef HOLDFAST_CLI_JOBS_DAEMON_RUN_WORDS_H_
#define HOLDFAST_CLI_JOBS_DAEMON_RUN_WORDS_H_

#include <sys/types.h>

#include "absl/status/statusor.h"
#include "cli/common/app.h"
#include "cli/jobs/file/jobs.h"
#include "cli/jobs/job_log.h"
#include "cli/jobs/job_protocol.h"
#include "jobs/core/job_host.h"

namespace holdfast::cli {

// Returns "/etc/crontab:12".
std::string OriginOf(const Job& job);

// Starts the process of an attempt in a process group of its own, so that Ctrl-C does not reach it.
// The process inherits `order.channel`. The job's own settings are added to `order`.
absl::StatusOr<pid_t> SpawnJob(const Job& job, const core::JobAttempt& attempt, JobOrder order,
                               const CommonOptions& common);

// Replaces this process by a run of the job for the present time. Returns only if that fails.
// If `repeat_of` is set, the command gets that time in HOLDFAST_INSTANT.
absl::Status ExecJobNow(const Job& job, JobRecord::Time now, const CommonOptions& common,
                        std::optional<JobRecord::Time> repeat_of);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_DAEMON_RUN_WORDS_H_
