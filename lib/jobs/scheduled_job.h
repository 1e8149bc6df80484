// ScheduledJob: one job of one scheduler. It keeps a copy of the job record, which holds the job's
// schedule and history. After each *sync*, which merges that copy with those of the nodes, it
// decides whether to register the schedule, to run the job, to give a run up, or to wait.
//
// A scheduled time is *pending* until it has an outcome. The job's *owner* is the system, or the
// user whose crontab has the job. Numbers such as J6 refer to the rules in docs/internals/jobs.md.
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
  // This scheduler's own details. Here, `loaded_at` changes as soon as the jobs are reloaded. The
  // heartbeats that are sent to the nodes show the new time only later.
  SchedulerHeartbeat self = {};
  Heartbeats heartbeats = {};  // The latest heartbeats of all schedulers, as read from the nodes.
  // Since when each of this scheduler's heartbeats has reached a quorum. kJobNever if the latest
  // heartbeat has failed.
  JobTime heartbeats_succeed_since = kJobNever;
};

// One job of one scheduler. Decides when the job is registered, is run, or gives up a run.
class ScheduledJob {
 public:
  // What the scheduler does next for this job.
  struct NextStep {
    // When to read and update the job's record on the nodes again. Zero means at once.
    JobTime sync_at = kJobNever;
    // Whether the scheduler should try to run the job now.
    bool wants_attempt = false;
  };

  ScheduledJob(JobHost& host, JobRunner& runner, const KnownSchedulers& schedulers)
      : host_(host), runner_(runner), schedulers_(schedulers) {}

  // Sets or replaces the job's definition, whose name must not change. `defined_at` is when the
  // scheduler got it. `rivals` are the jobs of the same name in the crontabs of other users.
  void Define(JobSpec spec, JobTime defined_at, std::vector<JobSpec> rivals);
  // Notes that the job was removed from the scheduler. A later Define() adds it again.
  void OnRemoved() {
    has_checked_for_removal_ = false;
    was_added_by_reload_ = true;
  }
  const JobSpec& spec() const { return spec_; }
  // Whether this scheduler does not run the job, because the nodes store a newer schedule for it,
  // or its name belongs to another owner.
  bool is_standing_by() const { return is_standing_by_; }
  // Returns a user whose job of this name is ignored because the name belongs to somebody else, or
  // "" (J19).
  std::string ConflictingUser() const;
  // Whether a quorum's job records have the time of this scheduler's last start or reload.
  bool is_last_reload_recorded() const {
    return last_handled_reload_at_ == schedulers_.self.loaded_at;
  }

  // This scheduler's copy of the job record. SyncJob() merges the nodes' copies into it.
  JobState& state() { return state_; }
  // The range of scheduled times whose runs are being given up. The next SyncJob() makes the nodes
  // refuse to vote for them.
  const std::optional<JobGap>& gap_to_give_up() const { return gap_to_give_up_; }

  // Decides what to do next, after the job's record has been merged with the copies on `nodes`.
  NextStep Decide(const JobNodes& nodes);
  // Begins to acquire the lock and start the due run, after Decide() has asked for that. The job
  // must be enabled, and must have no current attempt.
  void BeginAttempt(std::uint64_t id);
  // Puts off the attempt that Decide() has asked for, because too many are in progress.
  NextStep AwaitRoomForAttempt(bool is_at_max_running);

  // Whether the attempt, which has acquired the lock, may still start its run.
  bool MayStartRun(std::uint64_t id);
  // Records that the attempt's run has started or ended.
  void OnRunStartedOrEnded(std::uint64_t id, const StartedRun& run);
  // Records the end of an attempt. If it did not start the job, sets the time for a retry, and
  // keeps `error` for the log. `failed_start` means that this host could not launch the job's
  // command, as opposed to not getting the lock.
  void OnAttemptOver(std::uint64_t id, const std::string& error, bool failed_start);

 private:
  // The oldest scheduled time without an outcome, and this scheduler's efforts to run it.
  struct PendingRun {
    JobTime time{};  // The scheduled time of the run.
    // When this scheduler first found the run due, by its own clock.
    JobTime waiting_since{};
    JobTime start_by{};         // The run is too late if it has not started by then.
    JobTime retry_at{};         // The earliest start of the next attempt, by the scheduler's clock.
    bool failed_start = false;  // Whether the last attempt could not start the job's command.
    // Whether some node refused the run's time when the last attempt was decided on.
    bool is_refused_by_some_node = false;
    // How long attempts have failed while some node was refusing to vote for this scheduled time.
    milliseconds time_failing_with_refusals{0};
    std::string wait_reason = {};  // The last reason why the run had to wait, for the log.
  };
  // An attempt to acquire the job's lock and start a run.
  struct Attempt {
    std::uint64_t id = 0;
    JobTime began{};
  };

  // If the host's clock was set back, the times that the job has noted are in the future. Moves
  // them to `now`, so that the job does not wait for the clock to catch up.
  void AdjustToClockSetBack(JobTime now);
  // Whether the job record has this scheduler's schedule. The delay of a disabled job is ignored.
  bool IsOwnScheduleStored() const;

  // Whether to wait for the other schedulers' heartbeats before handling a job that was just
  // loaded. They show whether the job was missing from the jobs file for a while, in which case the
  // runs from that period are not caught up.
  bool MustWaitForHeartbeats(JobTime now) const;
  // If the job was removed from its file and has been added again, keeps it from catching up on the
  // runs in between (J17).
  void PreventCatchUpAfterRemoval();

  // Whether the nodes store a different owner under this job's name. An owner is a user with a
  // crontab, or the system.
  bool IsNameStoredForOtherOwner() const;
  // Whether this job may take over its name from the user whose job has it. A job from a system
  // file wins against any crontab, and one from root's crontab wins against other users (J19).
  bool OutranksOwner() const;
  // If this scheduler has jobs of this name from several unprivileged users, switches to the job of
  // the user who owns the stored schedule. So that user keeps the name, also after a restart (J19).
  void SwitchToOwnersDefinition();
  // Whether this job comes from a user's crontab, and is ignored because a system file or
  // another user may still have a job of its name (J19).
  bool MustYieldName(const JobNodes& nodes);
  // Whether it is too early to reuse the name of a job that an operator has just retired (switched
  // off). That job's scheduler is alive and may not have noticed yet, so it would take the name
  // back.
  bool IsTooEarlyToReuseName(const JobNodes& nodes) const;
  // Ignores this job, because its name belongs to another user or a system file. Logs the conflict.
  NextStep YieldNameToOwner();
  // Neither runs the job nor changes its record, which belongs to another user or a system file.
  NextStep StandByForOtherOwner();
  // Begins to take over the job's name from another user's job, because system files and root's
  // crontab have priority (J19). The job record changes later, in RegisterSchedule() and
  // RecordReloadAndResponsibility().
  void DisplaceOwner();
  // Begins to take the name for a user's job, if its previous owner has given the name up (J19).
  void TakeNameIfAbandoned(JobTime now);
  // Clears the stored schedule. The newer of two schedules wins, so the empty one is dated 1 ms
  // before this job's own, which RegisterSchedule() can then store.
  void RetireStoredSchedule();

  // Notes in the job record that this scheduler had the job at its last start or reload (J17), and
  // makes it the job's responsible scheduler if necessary (J15). Returns whether the record
  // changed.
  bool RecordReloadAndResponsibility(const JobNodes& nodes);
  // Whether the job record should name this scheduler as the one that looks after the job (J15).
  bool MustBecomeResponsible() const;
  // Whether all schedulers that had the stored schedule are gone, so that it may be replaced (J16).
  bool IsStoredScheduleAbandoned(const JobNodes& nodes);

  // Stores this scheduler's schedule if the nodes have a different one. Otherwise decides whether
  // to start, put off or give up the oldest outstanding run. A quorum must have answered. `now` is
  // the host's time, capped at the latest time that the nodes accept.
  NextStep RegisterOrHandleDueRun(const JobNodes& nodes, JobTime now);
  // Logs that a wrong clock has recorded a run in the future, which blocks the job (J11). Then
  // waits until the log line is to be repeated, or the block ends.
  NextStep WaitWhileBlocked(const JobNodes& nodes, JobTime blocked_until);
  // Replaces the stored schedule with this scheduler's, unless the stored one is newer. The due
  // runs of the old schedule are given up first, which may take several calls (J6).
  NextStep RegisterSchedule(const JobNodes& nodes);
  // Leaves the job to the schedulers that have the stored schedule, which is newer than this
  // scheduler's (J7).
  NextStep StandByForNewerSchedule();
  // For a job that has no stored schedule yet: returns the time after which its runs begin (J6).
  JobTime StartOfFirstSchedule(const JobNodes& nodes) const;
  // Returns the reason to record for runs that a change of the schedule makes obsolete.
  GapReason GapReasonForScheduleChange() const;
  // Carries out what JobRules has decided about the due run: to attempt it, wait, or give it up.
  NextStep ApplyVerdict(JobVerdict verdict);
  // Waits until a quorum of nodes can vote. The job polls only while a run is due, because the
  // scheduler reads all jobs again anyway when the nodes return.
  NextStep AwaitServers(const JobNodes& nodes);
  // Puts off a due run, and logs `why` unless it is empty. For the log, waits of one `category`
  // count as the same wait, although the details in `why` keep changing.
  NextStep PostponeRun(const std::string& why, const char* category = nullptr);
  // Makes `time` the scheduled time that the job works on. A new time resets `pending_run_`.
  void SetPendingTime(JobTime time);
  bool IsCurrentAttempt(std::uint64_t id) const;
  // Returns the first moment after `time` at which a run is due, including the job's delay.
  JobTime NextDueAfter(JobTime time) const;

  // Reports what is new in the job record: the runs of other hosts, and the times without a run.
  void ReportOutcomes();
  // Whether a log line is written again if it equals the previous one: never, or ever more rarely.
  enum class LogRepeat { kNever, kWithBackoff };
  // Writes a line to the log, unless it equals the previous line. With LogRepeat::kWithBackoff, an
  // equal line is written again when later runs are due, ever more rarely. Lines with the same
  // nonempty `topic` count as equal, whatever their text.
  void Log(const std::string& text, LogRepeat repeat, const std::string& topic = "");
  // Returns the earliest time at which the last log line may be written again.
  JobTime NextLogRepeatAt() const;

  JobHost& host_;                      // Provides the clock, and parses stored schedules.
  JobRunner& runner_;                  // Runs the job, and writes the log.
  const KnownSchedulers& schedulers_;  // This scheduler, and the heartbeats of all schedulers.

  // The job's definition, as this scheduler has it.
  JobSpec spec_;
  // A schedule that this scheduler registers applies from this time on.
  JobTime schedule_effective_from_{};
  bool was_added_by_reload_ = false;  // Whether the job was added after the scheduler's start.
  // Whether the scheduler has checked if this job is returning after a removal from its file.
  bool has_checked_for_removal_ = false;
  JobTime first_synced_at_ = kJobNever;  // When the job was first read from a quorum.
  // Runs that were due before this time are not caught up, because the job was missing from its
  // file at the time (J17).
  JobTime no_catch_up_before_{};
  // The time of the scheduler's latest start or reload that this job has dealt with. Normally that
  // means that a quorum has stored it in the job record. Nothing is stored for a job that was never
  // enabled, or whose name belongs to somebody else.
  JobTime last_handled_reload_at_{};
  // Whether this scheduler does not run the job, because another host has stored a newer schedule,
  // or because the job's name belongs to another user or a system file.
  bool is_standing_by_ = false;
  // Whether an operator has retired the job, or another host has disabled it, since this scheduler
  // last loaded it.
  bool was_retired_ = false;

  // The jobs of the same name that this scheduler has from other users' crontabs. Of all jobs with
  // one name, only one runs (J19).
  std::vector<JobSpec> same_name_jobs_;
  // The scheduler that lost this job's name to this one, if it runs an older Holdfast version. Such
  // versions do not report name conflicts, so this scheduler reports the conflict instead.
  std::optional<ResponsibleScheduler> displaced_scheduler_;
  // Whether this job is ignored, because its name belongs to another user or a system file.
  bool is_name_taken_ = false;
  // If another job has this job's name: the scheduler that was last known to run that other job.
  std::optional<ResponsibleScheduler> scheduler_holding_name_;

  JobState state_;  // This scheduler's copy of the job record.
  // The range of scheduled times whose runs are being given up. The nodes are to refuse them.
  std::optional<JobGap> gap_to_give_up_;
  PendingRun pending_run_;  // The oldest run without an outcome, once it is due.
  // When the job fell behind its schedule: some run has been due ever since. kJobNever while no run
  // is due.
  JobTime behind_schedule_since_ = kJobNever;
  std::optional<Attempt> attempt_;  // The current attempt, until its run starts or it fails.
  // This scheduler's runs of the job that are in progress, by the ID of their attempt.
  std::map<std::uint64_t, StartedRun> own_runs_;

  // The scheduled times that this scheduler has run, so that it does not report them as run
  // elsewhere. ReportOutcomes() removes those up to `outcomes_reported_up_to_`.
  std::vector<JobTime> times_run_here_;
  // The outcomes of all runs up to this scheduled time have been reported.
  std::optional<JobTime> outcomes_reported_up_to_;
  std::size_t last_log_hash_ = 0;  // Identifies the last log line, so that it is not repeated.
  JobTime last_logged_at_{};
  milliseconds log_repeat_interval_{0};  // The least time until the last log line is written again.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_SCHEDULED_JOB_H_
