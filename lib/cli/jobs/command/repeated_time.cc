#include "cli/jobs/command/repeated_time.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "cli/common/instants.h"
#include "cli/common/report.h"
#include "cli/jobs/job_log.h"
#include "jobs/cron/zone.h"
#include "jobs/job_health.h"
#include "jobs/scheduler_io.h"

namespace holdfast::cli {
namespace {

// Returns the latest scheduled time that is not after `time`. A schedule can only be searched
// forwards, so the search starts ever earlier.
std::optional<JobRecord::Time> LastTimeUpTo(const CronTimes& times, JobRecord::Time time) {
  const auto end = std::chrono::floor<std::chrono::seconds>(time);
  for (std::chrono::seconds span{1}; span < end.time_since_epoch(); span *= 2) {
    std::optional<JobRecord::Time> last;
    for (auto next = times.After(end - span); next <= end; next = times.After(next)) last = next;
    if (last) return last;
  }
  return std::nullopt;
}

// The servers may know another schedule than the file, and the history may be of an earlier one.
bool WasDue(JobRecord::Time time, const Job& job, const JobRecord& record) {
  if (LastTimeUpTo(job.times, time) == time) return true;
  if (detail::CountJobTimes(record, time - std::chrono::milliseconds(1), time, 1) > 0) return true;
  return std::ranges::any_of(record.gaps, [time](const JobRecord::Gap& gap) {
    return gap.first == time || gap.last == time;
  });
}

void WarnOfUnscheduledTime(JobRecord::Time time, const Job& job) {
  std::string text =
      absl::StrCat("warning: ", Printable(job.name), " was never due at ", InUtc(time));
  const std::chrono::seconds delay = detail::DelayOf(job.name, job.options.spread);
  if (LastTimeUpTo(job.times, time - delay) == time - delay) {
    absl::StrAppend(&text, ": spread delays the run of ", InUtc(time - delay), " until then");
  } else if (const std::optional<JobRecord::Time> last = LastTimeUpTo(job.times, time)) {
    absl::StrAppend(&text, ": the scheduled time before it is ", InUtc(*last));
  }
  PrintStderr(text + ". The command gets the time that you gave");
}

absl::Status CheckIsPast(const std::string& text, const absl::StatusOr<absl::Time>& time) {
  if (!time.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("--for: ", time.status().message()));
  }
  if (*time <= absl::Now()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("--for: '", text, "' is in the future, so no run can be repeated"));
}

}  // namespace

absl::Status CheckRepeatedTime(const std::string& text) {
  return IsClockText(text) ? absl::OkStatus() : CheckIsPast(text, ReadInstant(text));
}

absl::StatusOr<JobRecord::Time> ReadRepeatedTime(const std::string& text, const Job& job,
                                                 const JobRecord& record) {
  // If the file states no zone, only the servers know that of `schedule --zone`.
  const bool has_zone_of_scheduler = !job.has_stated_zone && record.schedule;
  const absl::TimeZone zone =
      detail::ZoneOrUtc(has_zone_of_scheduler ? record.schedule->zone : job.zone);
  const absl::StatusOr<absl::Time> time = ReadInstant(text, zone);
  RETURN_IF_ERROR(CheckIsPast(text, time));
  return std::chrono::floor<std::chrono::milliseconds>(absl::ToChronoTime(*time));
}

JobRecord::Time FindRepeatedRun(JobRecord::Time time, const Job& job, const JobRecord& record) {
  if (WasDue(time, job, record)) return time;
  for (const JobRecord::Run& run : record.runs) {
    if (run.trigger == Trigger::kRepeat) continue;  // The job was not due at a repeat's own time.
    const JobRecord::Time shown = std::chrono::floor<std::chrono::seconds>(run.planned);
    if (time == run.planned || time == shown) return run.planned;
  }
  WarnOfUnscheduledTime(time, job);
  return time;
}

}  // namespace holdfast::cli
