// ScheduledJob: one job of one scheduler. It keeps a copy of the job record, which holds the job's
// schedule and history. After each *sync*, which merges that copy with those of the nodes, it
// decides whether to register the schedule, to run the job, to give a run up, or to wait.
//
// A scheduled time is *pending* until it has an outcome. The job's *owner* is the system, or the
// user whose crontab has the job. Numbers such as J6 refer to the rules in docs/internals/jobs.md.
#ifndef HOLDFAST_JOBS_CORE_SCHEDULED_JOB_H_
#define HOLDFAST_JOBS_CORE_SCHEDULED_JOB_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/core/heartbeats.h"
#include "jobs/core/job_host.h"
#include "jobs/core/job_nodes.h"
#include "jobs/core/job_ownership.h"
#include "jobs/core/job_recovery.h"
#include "jobs/core/job_reporter.h"
#include "jobs/core/job_rules.h"
#include "jobs/core/job_sharing.h"

namespace holdfast::core {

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
      : host_(host),
        runner_(runner),
        schedulers_(schedulers),
        ownership_(schedulers.heartbeats),
        sharing_(schedulers),
        reporter_(host, runner) {}

  // Sets or replaces the job's definition, whose name must not change. `defined_at` is when the
  // scheduler got it. `rivals` are the jobs of the same name in the crontabs of other users.
  void Define(JobSpec spec, JobTime defined_at, std::vector<JobSpec> rivals);
  // Notes that the job was removed from the scheduler. A later Define() adds it again.
  void OnRemoved() {
    has_checked_for_removal_ = false;
    was_added_by_reload_ = true;
    owes_times_of_standby_ = false;
  }
  const JobSpec& spec() const { return spec_; }
  // Whether this scheduler does not run the job, because the nodes store a newer schedule for it,
  // or its name belongs to another owner.
  bool is_standing_by() const { return is_standing_by_; }
  // Returns a user whose job of this name is ignored because the name belongs to somebody else, or
  // "" (J19).
  std::string ConflictingUser() const { return ownership_.ConflictingUser(spec_); }
  // Whether this scheduler stands by although it has the job enabled, and no operator has paused or
  // retired the job. The health check reports that if it lasts (J7).
  bool is_kept_from_running() const {
    const bool stands_by = is_standing_by_ && owes_times_of_standby_;
    return (stands_by || IsTakingBack()) && !state_.pause().paused;
  }
  // Returns since when a live scheduler of another group has had the job too (J21).
  std::optional<JobTime> SharedSince() const { return sharing_.SharedSince(); }
  // The ID of the scheduler that had the job before, on the same host and path, or "" (J17).
  const std::string& predecessor_id() const { return predecessor_id_; }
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
  // command, as opposed to not getting the lock. `error` then enters the job record, too.
  void OnAttemptOver(std::uint64_t id, const std::string& error, bool failed_start);

 private:
  // The oldest scheduled time without an outcome, or that of a run that is to be recovered, and
  // this scheduler's efforts to run it.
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
    bool is_recovery = false;
  };
  // The interrupted start that this scheduler has last tried to recover.
  struct Recovery {
    std::string nonce = {};
    // How long the attempts have failed for a cause that a later run might not meet.
    milliseconds time_failing{0};
  };
  // An attempt to acquire the job's lock and start a run.
  struct Attempt {
    std::uint64_t id = 0;
    JobTime began{};
    JobTime schedule_since{};  // Identifies the stored schedule for which the attempt is made.
    std::optional<milliseconds> utc_offset = {};  // By the rules that gave the run's time.
  };
  // The time that the pending run had before any change of the zone's rules, and the state of the
  // job record that identifies that run.
  struct AwaitedTime {
    JobTime time{};
    JobTime schedule_since{};
    JobTime settled_up_to{};
  };

  // If the host's clock was set back, the times that the job has noted are in the future. Moves
  // them to `now`, so that the job does not wait for the clock to catch up.
  void AdjustToClockSetBack(JobTime now);
  bool IsOwnScheduleStored() const { return IsScheduleStored(spec_, state_); }

  // Whether to wait for the other schedulers' heartbeats before handling a job that was just
  // loaded. They show whether the job was missing from the jobs file for a while, in which case the
  // runs from that period are not caught up.
  bool MustWaitForHeartbeats(JobTime now) const;
  // Notes which scheduler had the job before this one, and warns if it belongs to another group.
  void NotePreviousScheduler();
  // If the job was removed from its file and has been added again, keeps it from catching up on the
  // runs in between (J17).
  void PreventCatchUpAfterRemoval(JobTime now);
  // Whether the stored job has this one's host, file, owner and schedule, as after a reboot.
  bool HasReturnedUnchanged() const;

  // Neither runs the job nor changes its record, which belongs to another user or a system file.
  NextStep StandByForOtherOwner();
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
  // Prepares to replace an abandoned schedule with this scheduler's (J16).
  void EndStandby(JobTime now);
  bool IsTakingBack() const;

  // Stores this scheduler's schedule if the nodes have a different one. Otherwise decides whether
  // to start, put off or give up the oldest outstanding run. A quorum must have answered. `now` is
  // the host's time, capped at the latest time that the nodes accept.
  NextStep RegisterOrHandleDueRun(const JobNodes& nodes, JobTime now);
  // Attempts the recovery of an interrupted run, unless it is too early for another attempt (J26).
  NextStep Recover(const InterruptedRun& interrupted);
  // Whether the recovery of this run goes before the later runs that are due.
  bool MayDelayLaterRuns(const InterruptedRun& interrupted) const;
  // Logs once that an interrupted run can no longer be recovered.
  void LogAbandonedRun(const JobNodes& nodes);
  // Logs that the job record was settled by other rules of the zone, unless that is known (J25).
  void LogZoneShift();
  // Updates `awaited_`. `time` is the pending time, and the first of `times`.
  void NoteAwaitedTime(JobTime time, const JobTimes& times);
  // Whether the run at `time` is late only because new rules of the zone have moved it.
  bool WasMovedIntoPast(JobTime time) const;
  // Logs that a wrong clock has recorded a run in the future, which blocks the job (J11). Then
  // waits until the log line is to be repeated, or the block ends.
  NextStep WaitWhileBlocked(const JobNodes& nodes, JobTime blocked_until);
  // Replaces the stored schedule with this scheduler's, unless the stored one is newer. The due
  // runs of the old schedule are given up first, which may take several calls (J6).
  NextStep RegisterSchedule(const JobNodes& nodes);
  // Takes on the times of another scheduler that has stood by with this one's schedule (J16).
  void InheritTimesOfStandby();
  // Returns how to give up the next times that this scheduler's schedule has had during its
  // standby, if any are left. `old_pending_time` is that of the stored schedule (J16).
  std::optional<JobVerdict> GiveUpTimesOfStandby(const JobNodes& nodes, JobTime old_pending_time,
                                                 const std::optional<JobGap>& synced_gap);
  // Leaves the job to the schedulers that have the stored schedule, which is newer than this
  // scheduler's (J7).
  NextStep StandByForNewerSchedule();
  // For a job that has no stored schedule yet: returns the time after which its runs begin (J6).
  JobTime StartOfFirstSchedule(const JobNodes& nodes) const;
  // Returns the reason to record for runs that a change of the schedule makes obsolete.
  GapReason GapReasonForScheduleChange() const;
  // Carries out what JobRules has decided about the due run: to attempt it, wait, or give it up.
  // `times` are those that the verdict is about, if they belong to the stored schedule.
  NextStep ApplyVerdict(JobVerdict verdict, const JobTimes& times = {});
  // Waits until a quorum of nodes can vote. The job polls only while a run is due, because the
  // scheduler reads all jobs again anyway when the nodes return.
  NextStep AwaitServers(const JobNodes& nodes);
  // Puts off a due run, and logs `why` unless it is empty. For the log, waits of one `category`
  // count as the same wait, although the details in `why` keep changing.
  NextStep PostponeRun(const std::string& why, const char* category = nullptr);
  // Makes `time` the scheduled time that the job works on. A new time resets `pending_run_`.
  void SetPendingTime(JobTime time);
  bool IsCurrentAttempt(std::uint64_t id) const;
  // Reports what is new in the job record: the runs of other hosts, and the times without a run.
  void ReportOutcomes();

  JobHost& host_;                      // Provides the clock, and parses stored schedules.
  JobRunner& runner_;                  // Runs the job.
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
  // Whether the times that this scheduler's schedule has had during its standby need an outcome,
  // once that schedule is registered (J16).
  bool owes_times_of_standby_ = false;
  JobTime standby_ended_at_{};    // Of these times, those that were due later are caught up.
  std::string taking_back_from_;  // The ID of the scheduler whose absence has ended the standby.
  std::string predecessor_id_;

  JobOwnership ownership_;
  JobSharing sharing_;
  JobState state_;  // This scheduler's copy of the job record.
  // The range of scheduled times whose runs are being given up. The nodes are to refuse them.
  std::optional<JobGap> gap_to_give_up_;
  AwaitedTime awaited_;
  milliseconds logged_zone_shift_{0};
  PendingRun pending_run_;  // The oldest run without an outcome, once it is due.
  Recovery recovery_;
  JobTime last_abandoned_time_{};  // The latest scheduled time that LogAbandonedRun() has logged.
  // When the job fell behind its schedule: some run has been due ever since. kJobNever while no run
  // is due.
  JobTime behind_schedule_since_ = kJobNever;
  std::optional<Attempt> attempt_;  // The current attempt, until its run starts or it fails.
  // This scheduler's runs of the job that are in progress, by the ID of their attempt.
  std::map<std::uint64_t, StartedRun> own_runs_;

  JobReporter reporter_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_SCHEDULED_JOB_H_
