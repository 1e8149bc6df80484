// Decides what to do about a job's *pending time*, its oldest scheduled time without an outcome:
// run the job, wait, or give the run up (J4 and J5 in docs/internals/jobs.md).
//
// A scheduler *gives up* runs in two steps. First the nodes get a *cutoff*, a line that makes them
// refuse the times of these runs. Then the times enter the job record as a *gap*, with the reason.
#ifndef HOLDFAST_JOBS_CORE_JOB_RULES_H_
#define HOLDFAST_JOBS_CORE_JOB_RULES_H_

#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "holdfast/options.h"
#include "jobs/core/job_nodes.h"
#include "jobs/core/job_state.h"

namespace holdfast::core {

// A job's schedule, as a function that returns the first scheduled time after its argument. After
// the last scheduled time, it returns kJobNever.
using NextJobTime = std::function<JobTime(JobTime)>;

// The rules of a time zone, as a function that returns how far local time is ahead of UTC.
using UtcOffsets = std::function<milliseconds(JobTime)>;

// A job's schedule, by one version of the rules of its zone.
struct JobTimes {
  NextJobTime next_time_after = {};
  UtcOffsets utc_offset_at = {};  // Null for a schedule in UTC, whose rules never change.

  std::optional<milliseconds> UtcOffsetAt(JobTime time) const {
    if (!utc_offset_at) return std::nullopt;
    return utc_offset_at(time);
  }
};

// The definition of a job, as one scheduler has it.
struct JobSpec {
  std::string name = {};
  // For example, "UTC 0 3 * * *". Empty if the job is disabled.
  std::string zone_and_expression = {};
  NextJobTime next_time_after = {};  // Computes the scheduled times. Null if the job is disabled.
  milliseconds delay{0};             // A run is due this long after its scheduled time.
  Overlap overlap = Overlap::kSkip;  // What to do if the previous run is still in progress.
  Missed missed = Missed::kLatest;   // Which missed runs to catch up.
  // Whether to run the job if the nodes have lost data, and cannot tell whether it has already run.
  Unknown lost_votes_policy = Unknown::kSkip;
  std::string origin = {};     // Where the job is defined, such as a file and a line.
  std::string user = {};       // The user whose crontab has the job. Empty for a system file (J19).
  milliseconds time_limit{0};  // How long a run may last with all its retries. 0 means no limit.
  UtcOffsets utc_offset_at = {};  // The rules of the job's zone. Null for UTC.
  int recoveries = 0;             // How often an interrupted run may be started again (J26).

  JobTimes times() const { return {next_time_after, utc_offset_at}; }
  // Returns the first moment after `time` at which a run is due, including the delay.
  JobTime NextDueAfter(JobTime time) const {
    return next_time_after ? next_time_after(time - delay) + delay : kJobNever;
  }
};

// Returns the first scheduled time that has neither been run nor given up. Also advances
// `state.settled_up_to()` past all earlier scheduled times.
JobTime AdvanceToPendingTime(JobState& state, const JobTimes& own_times);

// What a scheduler does about the oldest scheduled run of a job that has no outcome yet.
struct JobVerdict {
  enum class Kind {
    kAttempt,  // Try to run the job.
    // Read the nodes again soon.
    kWait,
    // The first step of giving runs up: make the nodes refuse to vote for their scheduled times.
    kWriteCutoff,
    // The second step of giving runs up: add their times to the job's history, as a gap.
    kRecordGap,
  };
  Kind kind = Kind::kWait;
  JobGap gap = {};       // The range of scheduled times to give up, if `kind` gives up runs.
  std::string why = {};  // An explanation for the log. Empty for a wait that is routine.
  // With kAttempt: the run must not start after this time. ScheduledJob::MayStartRun() enforces the
  // deadline. No assertion checks it at the start itself, because the clock has moved on by then.
  JobTime start_by = JobTime::max();
  // With kAttempt: whether some node that can vote refuses the run's scheduled time.
  bool is_refused_by_some_node = false;
  bool lacks_quorum = false;  // With kWait: whether too few nodes can vote.
};

// Decides whether to start, put off or give up the oldest run of a job that has no outcome yet.
class JobRules {
 public:
  // The facts on which the decision rests.
  struct Situation {
    const JobState& state;               // The job's schedule, pause state and history.
    const JobNodes& nodes;               // The nodes' latest answers about the job.
    const NextJobTime& next_time_after;  // Computes the job's next scheduled time.
    JobTime time;                        // The oldest scheduled time without an outcome.
    // The scheduled times that this scheduler has just asked the nodes to refuse, to give them up.
    std::optional<JobGap> gap_being_given_up;
    // Since when this scheduler has had a backlog of due runs without a break. A run that was
    // already due at that moment, as after downtime, is a missed run that is being caught up.
    JobTime behind_schedule_since = kJobNever;
    // The total duration of the failed attempts at this run. Only attempts count during which some
    // node refused to vote for the run's scheduled time.
    milliseconds time_failing_with_refusals{0};
  };
  explicit JobRules(const Situation& situation) : situation_(situation) {}

  // Decides about the run for Situation::time, which must be due at `now`. `own_run` is this
  // scheduler's run in progress, if any.
  JobVerdict Decide(const JobSpec& spec, JobTime now,
                    const std::optional<StartedRun>& own_run) const;
  // Gives up the runs from Situation::time up to `end`. If these runs would get different outcomes,
  // the verdict covers only the first ones, which share an outcome.
  JobVerdict GiveUp(JobTime end, GapReason reason) const;

 private:
  // If some scheduler has begun to give up the due run, finishes giving it up. It uses the reason
  // stored on the nodes, because the cause, such as an overlapping run, may be gone by now.
  std::optional<JobVerdict> ContinueGivingUp() const;
  // Skips the runs that became due during a catch-up, if the last run took longer than the job's
  // interval. Otherwise the catch-up would never end.
  std::optional<JobVerdict> SkipIfCatchUpIsTooSlow(const JobSpec& spec, JobTime now) const;
  // Gives up the due run if it is about 31 days old, which is the oldest that nodes accept, if
  // later runs are due in its place, or if `start_by` has passed.
  std::optional<JobVerdict> GiveUpIfLate(const JobSpec& spec, JobTime now, JobTime start_by) const;
  // Decides by the state of the nodes. The verdict is to attempt the due run if a quorum would
  // grant it. Otherwise it is to wait, or to give the run up if it would delay the next one. The
  // policy says whether a node that has lost data refuses the times from before the loss.
  JobVerdict DecideFromNodeStates(bool is_next_run_due, Unknown lost_votes_policy) const;
  // Whether some node has voted for a run that cron or a systemd timer started just after the
  // scheduled `time`. The job record does not show such a run until it has ended (J18).
  bool HasVoteForTimerRun(JobTime time) const;
  // Returns the next step in giving up the runs in `gap`, a range of scheduled times. The first
  // step blocks these times on the nodes, so that no host can still run them. The second records
  // them as not run, or as unknown if the nodes cannot rule out a run.
  JobVerdict NextStepToGiveUp(JobGap gap) const;
  // Returns the `n`-th latest scheduled time between Situation::time and `end`, or zero if there
  // are fewer than `n`.
  JobTime LatestScheduledTime(JobTime end, std::size_t n = 1) const;

  Situation situation_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_RULES_H_
