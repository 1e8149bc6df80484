// ScheduledJob: one job of one scheduler. It keeps a copy of the job record, which holds the job's
// schedule and history. After each *sync*, which merges that copy with those of the nodes, it
// decides whether to register the schedule, to run the job, to give a run up, or to wait.
//
// A *load* is a start or reload of the scheduler. A scheduled time is *pending* until it has an
// outcome. The job's *owner* is the system, or the user whose crontab has the job.
// Numbers such as J6 refer to the rules in docs/internals/jobs.md.
#ifndef HOLDFAST_JOBS_SCHEDULED_JOB_H_
#define HOLDFAST_JOBS_SCHEDULED_JOB_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/heartbeats.h"
#include "jobs/job_host.h"
#include "jobs/job_nodes.h"
#include "jobs/job_rules.h"

namespace holdfast::core {

// What a scheduler knows about itself and the other schedulers.
struct KnownSchedulers {
  // This scheduler. Unlike the heartbeat that it sends, this copy has the time of its last start or
  // reload even before all job records show that time.
  SchedulerHeartbeat self = {};
  Heartbeats heartbeats = {};
  // Since when each heartbeat of this scheduler has reached a quorum. kJobNever after a failure.
  JobTime heartbeats_known_since = kJobNever;
};

class ScheduledJob {
 public:
  // What the scheduler does next for this job.
  struct NextStep {
    JobTime sync_at = kJobNever;  // When to sync the job again. Zero means at once.
    bool wants_attempt = false;   // If set, the scheduler calls BeginAttempt() or AwaitSlot().
  };

  ScheduledJob(JobHost& host, JobListener& listener, const KnownSchedulers& schedulers)
      : host_(host), listener_(listener), schedulers_(schedulers) {}

  // Sets or replaces the job's definition, whose name must not change. `defined_at` is when the
  // scheduler got it. `rivals` are the jobs of the same name in the crontabs of other users.
  void Define(JobSpec spec, JobTime defined_at, std::vector<JobSpec> rivals);
  // Notes that the scheduler no longer has the job. Define() may bring it back.
  void OnRemoved() {
    has_checked_for_removal_ = false;
    was_added_by_reload_ = true;
  }
  const JobSpec& spec() const { return spec_; }
  // Whether the scheduler only syncs the job, because another schedule or owner is in force.
  bool is_standing_by() const { return is_standing_by_; }
  // Returns a user who has a job of this name without owning the name, or "" (J19).
  std::string ConflictingUser() const;
  // Whether the job record on a quorum shows the scheduler's last start or reload.
  bool is_last_load_recorded() const { return recorded_load_ == schedulers_.self.loaded_at; }

  // This scheduler's copy of the job record, which a sync updates.
  JobState& state() { return state_; }
  // The scheduled times that the next sync makes the nodes refuse, because they are given up.
  const std::optional<JobGap>& gap_to_give_up() const { return gap_to_give_up_; }

  // Decides what to do next, from the nodes' answers to the sync that has just ended.
  NextStep Decide(const JobNodes& nodes);
  // Has the listener attempt the pending run, after Decide() has asked for that. The job must be
  // enabled, and must have no current attempt.
  void BeginAttempt(std::uint64_t id);
  // Puts off the attempt that Decide() has asked for, because too many are in progress.
  NextStep AwaitSlot(bool is_at_max_running);

  // SchedulerCore's functions of the same names pass the progress of an attempt on to these.
  bool MayStart(std::uint64_t id);
  void OnRun(std::uint64_t id, const StartedRun& run);
  void OnAttemptOver(std::uint64_t id, const std::string& error, bool failed_start);

 private:
  // The oldest scheduled time without an outcome, and this scheduler's efforts to run it.
  struct PendingRun {
    JobTime time{};
    JobTime waiting_since{};    // When this scheduler began to handle the time, by its own clock.
    JobTime start_by{};         // The run is too late if it has not started by then.
    JobTime retry_at{};         // The earliest start of the next attempt, by the scheduler's clock.
    bool failed_start = false;  // Whether the last attempt could not start the job's command.
    bool is_contested = false;  // Whether some node refused the time at the last decision to run.
    // The total duration of the attempts that failed while some node refused the time.
    milliseconds failed_attempts_duration{0};
    std::string wait_reason = {};  // The last reason why the run had to wait, for the log.
  };
  // An attempt to acquire the job's lock and start a run.
  struct Attempt {
    std::uint64_t id = 0;
    JobTime began{};
  };

  void AdjustToClockSetBack(JobTime now);
  bool IsOwnScheduleStored() const;

  // The first decision after the job was added.
  bool MustWaitForHeartbeats(JobTime now) const;
  void PreventCatchUpAfterRemoval();

  // Which owner gets a name that several have.
  bool HasOtherOwner() const;
  bool OutranksOwner() const;
  void SwitchToOwnersDefinition();
  bool MustYieldName(const JobNodes& nodes);
  bool OwnerMayMissRetirement(const JobNodes& nodes) const;
  NextStep YieldNameToOwner();
  NextStep LeaveRecordAlone();
  void DisplaceOwner();
  void TakeNameIfGivenUp(JobTime now);
  void RetireStoredSchedule();

  // Which scheduler is responsible for the stored schedule.
  bool RecordLoadAndResponsibility(const JobNodes& nodes);
  bool MustBecomeResponsible() const;
  bool IsStoredScheduleAbandoned(const JobNodes& nodes);

  // Registering the schedule, and running or giving up its times.
  NextStep DecideWithQuorum(const JobNodes& nodes, JobTime now);
  NextStep WaitWhileBlocked(const JobNodes& nodes, JobTime blocked_until);
  NextStep RegisterSchedule(const JobNodes& nodes);
  NextStep StandBy();
  JobTime SettledTimeOfFirstSchedule(const JobNodes& nodes) const;
  GapReason GapReasonForScheduleChange() const;
  NextStep ApplyVerdict(JobVerdict verdict);
  NextStep AwaitServers(const JobNodes& nodes);
  NextStep PostponeRun(const std::string& why, const char* category = nullptr);
  void SetPendingTime(JobTime time);
  bool IsCurrentAttempt(std::uint64_t id) const;
  JobTime NextDueAfter(JobTime time) const;

  // Reports to the listener.
  void ReportOutcomes();
  enum class Repeat { kNever, kWithBackoff };
  void Log(const std::string& text, Repeat repeat, const std::string& topic = "");
  JobTime NextLogRepeatAt() const;

  JobHost& host_;
  JobListener& listener_;
  const KnownSchedulers& schedulers_;

  // The job as this scheduler has it.
  JobSpec spec_;
  JobTime effective_from_{};  // A schedule that this scheduler registers applies from this time on.
  bool was_added_by_reload_ = false;  // Whether the job was added after the scheduler's start.
  // Whether PreventCatchUpAfterRemoval() has run since the job was added.
  bool has_checked_for_removal_ = false;
  JobTime first_synced_at_ = kJobNever;  // When a quorum first answered a sync of the job.
  // Runs that were due before this time count as missed, because the job had been removed (J17).
  JobTime missed_before_{};
  // This scheduler's latest start or reload that a quorum's job records show, or need not show.
  JobTime recorded_load_{};
  bool is_standing_by_ = false;
  // Whether the job was retired, or disabled by another host, since this scheduler last loaded it.
  bool was_retired_ = false;

  // Several owners may have a job of the same name, but only one of these jobs runs (J19).
  std::vector<JobSpec> rivals_;  // The jobs of that name that this scheduler has from other users.
  // A scheduler of an older Holdfast version from which this job has taken the name. That version
  // reports no conflicts, so this scheduler does so in its place.
  std::optional<ResponsibleScheduler> displaced_scheduler_;
  // Whether `spec_` is ignored, because its name belongs to another owner.
  bool is_yielding_ = false;
  // While `is_yielding_` is set: the last known scheduler of that other owner.
  std::optional<ResponsibleScheduler> yielded_to_;

  JobState state_;
  std::optional<JobGap> gap_to_give_up_;
  PendingRun pending_;
  // Since when some run has been due without a break. kJobNever while the job is up to date.
  JobTime behind_since_ = kJobNever;
  std::optional<Attempt> attempt_;  // The current attempt, until its run starts or it fails.
  // This scheduler's runs of the job that are in progress, by the ID of their attempt.
  std::map<std::uint64_t, StartedRun> own_runs_;

  // The scheduled times that this scheduler has run, so that it does not report them as run
  // elsewhere. ReportOutcomes() removes those that it has passed.
  std::vector<JobTime> times_run_here_;
  // The listener knows the outcomes up to this scheduled time.
  std::optional<JobTime> reported_up_to_;
  std::size_t last_log_hash_ = 0;  // Identifies the last log line, so that it is not repeated.
  JobTime last_logged_at_{};
  milliseconds log_repeat_interval_{0};  // The least time until the last log line is written again.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_SCHEDULED_JOB_H_
