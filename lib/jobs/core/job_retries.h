// The pauses between the attempts of a failed run, for the library's schedulers and for the
// program.
#ifndef HOLDFAST_JOBS_CORE_JOB_RETRIES_H_
#define HOLDFAST_JOBS_CORE_JOB_RETRIES_H_

#include <chrono>

#include "absl/status/status.h"

namespace holdfast::core {

// Returns the pause before a run's `retry`-th retry, counted from 1. It begins at `retry_delay`,
// and doubles up to `max_retry_delay`, unless that is 0.
std::chrono::milliseconds PauseBeforeRetry(int retry, std::chrono::milliseconds retry_delay,
                                           std::chrono::milliseconds max_retry_delay);

// The members of JobOptions that concern retries.
struct RetryOptions {
  int retries;
  std::chrono::milliseconds retry_delay;
  std::chrono::milliseconds max_retry_delay;
  std::chrono::milliseconds max_run;
};

// What the user calls these options.
struct RetryOptionNames {
  const char* retry_delay;
  const char* max_retry_delay;
  const char* max_run;
};

// Refuses pauses that contradict each other, or that leave no time for any retry.
absl::Status CheckRetryDelays(const RetryOptions& options, const RetryOptionNames& names);

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_RETRIES_H_
