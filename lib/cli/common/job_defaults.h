// What the configuration says about all jobs of the program.
#ifndef HOLDFAST_CLI_COMMON_JOB_DEFAULTS_H_
#define HOLDFAST_CLI_COMMON_JOB_DEFAULTS_H_

#include <chrono>

#include "holdfast/options.h"

namespace holdfast::cli {

struct JobDefaults {
  std::chrono::milliseconds max_ttl = ClientOptions().max_ttl;  // The bound on a job's TTL.
  std::chrono::milliseconds min_ttl{0};                         // It raises any TTL of a job.
  // A flag or a jobs file overrides these.
  std::chrono::milliseconds ttl = AcquireOptions().ttl;
  Unknown unknown = Unknown::kSkip;
  Missed missed = Missed::kLatest;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_JOB_DEFAULTS_H_
