// Decides what to do about a job's *pending time*, its oldest scheduled time without an outcome:
// run the job, wait, or give the run up (J4 and J5 in docs/internals/jobs.md).
//
// To *close* scheduled times is to give their runs up. First the nodes get a *cutoff*, a line that
// makes them refuse these times. Then the times enter the job record as a *gap*, with the reason.
#ifndef HOLDFAST_JOBS_JOB_RULES_H_
#define HOLDFAST_JOBS_JOB_RULES_H_

#include <functional>
#include <optional>
#include <string>

#include "holdfast/options.h"
#include "jobs/job_nodes.h"
#include "jobs/job_state.h"

namespace holdfast::core {

// A job's schedule, as a function that returns the first scheduled time after its argument. After
// the last scheduled time, it returns kJobNever.
using NextJobTime = std::function<JobTime(JobTime)>;
inline constexpr JobTime kJobNever{milliseconds(std::int64_t{1} << 60)};

// The definition of a job, as one scheduler has it.
struct JobSpec {
  std::string name = {};
  std::string times = {};  // The schedule as it is stored: "<zone> <times>". Empty if disabled.
  NextJobTime next_time_after = {};  // Computes the scheduled times. Null if the job is disabled.
  milliseconds delay{0};             // A run is due this long after its scheduled time.
  Overlap overlap = Overlap::kSkip;
  Missed missed = Missed::kLatest;
  Unknown unknown = Unknown::kSkip;
  std::string origin = {};  // Where the job is defined, such as a file and a line.
  std::string user = {};    // The user whose crontab has the job. Empty for a system file (J19).
};

// Returns the first scheduled time that has no outcome, and notes in `state` that all earlier ones
// have one.
JobTime AdvanceToPendingTime(JobState& state, const NextJobTime& next_time_after);

// What a scheduler does about a job's pending time.
struct JobVerdict {
  enum class Kind {
    kAttempt,      // Try to run the job.
    kWait,         // Sync again soon.
    kWriteCutoff,  // Sync again, and make the nodes refuse the times of `gap`.
    kRecordGap,    // Add `gap` to the job record, because the nodes have decided its outcome.
  };
  Kind kind = Kind::kWait;
  JobGap gap = {};
  std::string why = {};  // An explanation for the log. Empty for a wait that is routine.
  // With kAttempt: the run must not start after this time. ScheduledJob::MayStart() enforces that.
  // It has no assertion, because the clock moves on between that call and the start.
  JobTime start_by = JobTime::max();
  bool is_contested = false;   // With kAttempt: whether some open node refuses the scheduled time.
  bool lacks_servers = false;  // With kWait: whether too few nodes can vote.
};

// Makes one decision about a job's pending time, from the answers of a quorum.
class JobRules {
 public:
  struct Situation {
    const JobState& state;
    const JobNodes& nodes;
    const NextJobTime& next_time_after;
    JobTime time;  // The oldest scheduled time without an outcome.
    // The scheduled times that the last sync has asked the nodes to refuse.
    std::optional<JobGap> gap_being_given_up;
    // Since when some run has been due without a break. Runs that were due before then were missed.
    JobTime behind_since = kJobNever;
    // How long the attempts for `time` took that failed while some node refused that time.
    milliseconds failed_attempts_duration{0};
  };
  explicit JobRules(const Situation& situation) : situation_(situation) {}

  // The pending time must be due at `now`. `own_run` is this scheduler's run in progress, if any.
  JobVerdict Decide(const JobSpec& spec, JobTime now,
                    const std::optional<StartedRun>& own_run) const;
  // Gives up the runs from the pending time up to `end`. If the nodes' evidence about these runs
  // differs, the verdict covers only the first of them.
  JobVerdict GiveUp(JobTime end, GapReason reason) const;

 private:
  std::optional<JobVerdict> ContinueGivingUp() const;
  std::optional<JobVerdict> SkipIfOverrun(const JobSpec& spec, JobTime now) const;
  std::optional<JobVerdict> GiveUpIfLate(const JobSpec& spec, JobTime now, JobTime start_by) const;
  JobVerdict AttemptOrWait(bool is_next_run_due, Unknown unknown) const;
  bool HasVoteForTimerRun(JobTime time) const;
  JobVerdict DetermineOutcome(JobGap gap) const;
  // Returns the `n`-th latest scheduled time from the pending time up to `end`. Zero if there are
  // fewer.
  JobTime LatestScheduledTime(JobTime end, std::size_t n = 1) const;

  Situation situation_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_RULES_H_
