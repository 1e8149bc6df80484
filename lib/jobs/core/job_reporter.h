// Writes what happens to one job to the scheduler's log: each outcome once, and other lines without
// needless repetition.
#ifndef HOLDFAST_JOBS_CORE_JOB_REPORTER_H_
#define HOLDFAST_JOBS_CORE_JOB_REPORTER_H_

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "jobs/core/job_host.h"
#include "jobs/core/job_rules.h"
#include "jobs/core/job_state.h"

namespace holdfast::core {

class JobReporter {
 public:
  // The bounds of the time after which a line is repeated.
  static constexpr milliseconds kShortestRepeatInterval{10'000};
  static constexpr milliseconds kLongestRepeatInterval = std::chrono::hours(1);

  JobReporter(JobHost& host, JobRunner& runner) : host_(host), runner_(runner) {}

  // Reports what is new in the job record: the runs of other hosts, and the times without a run.
  // `wait_reason` says why this scheduler could not start the run of `waiting_time`.
  void ReportOutcomes(const JobSpec& spec, const JobState& state, JobTime waiting_time,
                      const std::string& wait_reason);
  // Makes the next report begin after `time`. Nothing is reported before the first call.
  void SkipOutcomesUpTo(JobTime time) { reported_up_to_ = time; }
  bool reports_outcomes() const { return reported_up_to_.has_value(); }
  // Notes a run of this scheduler, so that it is not reported as run elsewhere.
  void NoteOwnRun(JobTime planned) { times_run_here_.push_back(planned); }

  // Writes a line, unless it equals the previous one.
  void Log(const JobSpec& spec, const std::string& text);
  // Likewise, but an equal line is written again when later runs are due, ever more rarely. Lines
  // with the same nonempty `topic` count as equal, whatever their text.
  void LogWithBackoff(const JobSpec& spec, const std::string& text, const std::string& topic = "");
  // Lets the next line be written even if it equals the previous one.
  void ForgetLastLine() { last_line_hash_ = 0; }
  JobTime last_logged_at() const { return last_logged_at_; }
  // Returns the earliest time at which the last line may be written again.
  JobTime NextRepeatAt(const JobSpec& spec) const;
  void AdjustToClockSetBack(JobTime now) { last_logged_at_ = std::min(last_logged_at_, now); }

 private:
  JobHost& host_;
  JobRunner& runner_;
  // The outcomes of all runs up to this scheduled time have been reported.
  std::optional<JobTime> reported_up_to_;
  std::vector<JobTime> times_run_here_;  // Only those after `reported_up_to_` are kept.
  std::size_t last_line_hash_ = 0;
  JobTime last_logged_at_{};
  milliseconds repeat_interval_{0};  // The least time until the last line is written again.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_REPORTER_H_
