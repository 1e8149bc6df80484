// The times and numbers of the job protocol, and their stored form.
#ifndef HOLDFAST_JOBS_CORE_JOB_TIME_H_
#define HOLDFAST_JOBS_CORE_JOB_TIME_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "base/text.h"
#include "base/time.h"
#include "holdfast/admin.h"
#include "scripts/scripts.h"

namespace holdfast::core {

// Unix time, in milliseconds. Zero stands for a time that is not set.
using JobTime = JobRecord::Time;

// A time so far in the future that it stands for "never".
inline constexpr JobTime kJobNever{milliseconds(std::int64_t{1} << 60)};

// Parses a stored number. An invalid or huge one counts as zero, so that sums cannot overflow.
inline std::int64_t ParseStoredNumber(std::string_view text) {
  const std::int64_t number = ParseNumber<std::int64_t>(text).value_or(0);
  return IsValidFenceCounter(number) ? number : 0;
}

// Parses Unix milliseconds. Returns zero if `text` is invalid.
inline JobTime ParseJobTime(std::string_view text) {
  return JobTime(milliseconds(ParseStoredNumber(text)));
}

inline std::int64_t UnixMs(JobTime time) { return time.time_since_epoch().count(); }

// Formats a time as in "2027-03-28T02:30:00Z".
inline std::string JobTimeText(JobTime time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(UnixMs(time)),
                          absl::UTCTimeZone());
}

// Formats up to 4 store no Trigger. But scheduled times are whole seconds, so a run for any other
// time has taken it from the clock (J18).
inline bool HasTimeOfTimerRun(JobTime time) { return UnixMs(time) % 1'000 != 0; }

// Returns the time for a run that starts at `now` without a schedule. It is never a whole second,
// so that it differs from all scheduled times (J18).
inline JobTime TimeOfTimerRun(JobTime now) {
  return HasTimeOfTimerRun(now) ? now : now + milliseconds(1);
}

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_TIME_H_
