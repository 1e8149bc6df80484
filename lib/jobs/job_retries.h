// The pauses between the attempts of a failed run, for the library's schedulers and for the
// program.
#ifndef HOLDFAST_JOBS_JOB_RETRIES_H_
#define HOLDFAST_JOBS_JOB_RETRIES_H_

#include <chrono>

#include "absl/status/status.h"
#include "holdfast/sync/scheduler.h"

namespace holdfast::detail {

// Returns the pause before a run's `retry`-th retry, counted from 1. It begins at `retry_delay`,
// and doubles up to `max_retry_delay`, unless that is 0.
std::chrono::milliseconds PauseBeforeRetry(int retry, std::chrono::milliseconds retry_delay,
                                           std::chrono::milliseconds max_retry_delay);

// What the user calls these members of JobOptions.
struct RetryOptionNames {
  const char* retry_delay;
  const char* max_retry_delay;
  const char* max_run;
};

// Refuses pauses that contradict each other, or that leave no time for any retry.
absl::Status CheckRetryDelays(const JobOptions& options, const RetryOptionNames& names);

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_JOB_RETRIES_H_
