#include "jobs/core/job_retries.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/time.h"

namespace holdfast::core {

milliseconds PauseBeforeRetry(int retry, milliseconds retry_delay, milliseconds max_retry_delay) {
  milliseconds pause = retry_delay;
  for (int i = 1; i < retry && pause < max_retry_delay; ++i) {
    pause = std::min(2 * pause, max_retry_delay);
  }
  return pause;
}

absl::Status CheckRetryDelays(const RetryOptions& options, const RetryOptionNames& names) {
  if (options.retries == 0) return absl::OkStatus();
  const auto describe = [](const char* name, milliseconds value) {
    return absl::StrCat(name, " of ", FormatDuration(value));
  };
  const std::string delay = describe(names.retry_delay, options.retry_delay);
  if (options.max_run.count() > 0 && options.retry_delay >= options.max_run) {
    return InvalidArgument(
        absl::StrCat("no retry can start, because the ", describe(names.max_run, options.max_run),
                     " ends the whole run before the ", delay, " is over"),
        {absl::StrCat("Shorten ", names.retry_delay, ", or raise ", names.max_run,
                      ", or set the job's retries to 0")});
  }
  if (options.max_retry_delay.count() == 0) return absl::OkStatus();
  if (options.retry_delay.count() > 0 && options.retry_delay <= options.max_retry_delay) {
    return absl::OkStatus();
  }
  return InvalidArgument(
      absl::StrCat("the ", delay, " cannot double up to the ",
                   describe(names.max_retry_delay, options.max_retry_delay)),
      {absl::StrCat("Set ", names.retry_delay, " to the first pause, and ", names.max_retry_delay,
                    " to the longest, or to 0 for equal pauses")});
}

}  // namespace holdfast::core
