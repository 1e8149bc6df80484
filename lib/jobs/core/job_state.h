// The *job record*: a job's schedule, pause state and history. Each node and each scheduler has a
// copy. It holds only facts, so copies can be merged in any order.
//
// Each scheduled time gets one *outcome*: a run, or a *gap*, which says why there was none.
// Numbers such as J15 refer to the rules in docs/internals/jobs.md, which also describes the stored
// text.
#ifndef HOLDFAST_JOBS_CORE_JOB_STATE_H_
#define HOLDFAST_JOBS_CORE_JOB_STATE_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "holdfast/admin.h"
#include "jobs/core/job_time.h"
#include "jobs/core/scheduler_heartbeat.h"
#include "lock/core/run_outcome.h"

namespace holdfast::core {

// Why a scheduled time has no recorded run. If copies of a job record give different reasons for
// the same times, the one that comes later in this list wins.
enum class GapReason : std::uint8_t {
  kForgotten,        // The nodes may have lost the records of that time.
  kUnreported,       // A host has claimed the run, but has not reported its start.
  kOvertaken,        // The job had already run for a later time.
  kScheduleChanged,  // The schedule was changed or removed before a host started the run.
  kTooLate,          // No host started the run in time.
  kSuperseded,       // No host started the run before a later one was due.
  kFailedStart,      // The job's command could not be started.
  kOverlap,          // The previous run was still in progress.
  kPaused,           // The job was paused.
};

// Convert between a reason and the word that stands for it on the nodes, such as "late".
std::string_view GapReasonWord(GapReason reason);
std::optional<GapReason> ParseGapReasonWord(std::string_view word);

// A gap in a job's history: consecutive scheduled times, from `first` to `last`, without a run.
struct JobGap {
  // The range covers all scheduled times later than this one, up to `last`. This lets a merge see
  // that two ranges are adjacent, without knowing the schedule.
  JobTime exclusive_start{};
  JobTime first{};
  JobTime last{};
  GapReason reason = GapReason::kForgotten;

  // Converts this range of times without a run to the type that the public API returns.
  JobRecord::Gap AsPublicGap() const;
};

// A run that is known to have started.
struct StartedRun {
  // Its times, fencing token, host and result, as stored. Recovery k of the run for the time T has
  // the time T + k ms, and so counts for T as a timer's run does (J18, J26).
  JobRecord::Run run = {};
  std::string nonce = {};  // The random ID in the value of the run's lock.
  // Set if the run may be recovered: 0 for its first start, or else the number of this recovery.
  std::optional<int> mark = {};

  int recovery() const { return mark.value_or(0); }
  JobTime scheduled_time() const { return run.planned - milliseconds(recovery()); }
  // Whether the run may be recovered, and has no final result.
  bool is_open() const { return mark && (!run.ended || IsInterruption(run.outcome)); }
  // Returns the run as users see it: under its scheduled time, and with the number of its recovery.
  JobRecord::Run AsPublicRun() const;

  // Convert between the stored owner, which a tab and the mark may follow, and these members.
  void SetMarkedOwner(std::string_view stored);
  std::string MarkedOwner() const;

  // Returns when the run ended if it has failed, or else zero.
  JobTime failed_at() const {
    return IsSuccess(run.outcome) ? JobTime() : run.ended.value_or(JobTime());
  }
};

// A run that the nodes have refused to a caller without a scheduler (J20). Unlike a gap, it does
// not settle its time, which may still run.
struct RefusedRun {
  JobTime time{};
  milliseconds window{0};  // The caller's deduplication window.
  JobTime refused_at{};    // By the nodes' clocks.
  // Absent if the nodes have refused the run because they may have lost data.
  std::optional<GapReason> reason = {};

  // Whether a run at `other` is this very run.
  bool Covers(JobTime other) const {
    return other == time || std::chrono::abs(other - time) < window;
  }
  // The public API reports it as a gap.
  JobRecord::Gap AsPublicGap() const;
};

// The schedule that a scheduler has registered for a job.
struct JobSchedule {
  std::int64_t number = 0;  // Grows with each change. 0 if no scheduler has registered the job.
  JobTime since{};          // When this schedule took effect.
  milliseconds delay{0};    // A run is due this long after its scheduled time.
  // For example, "UTC 0 3 * * *". Empty for a job that is disabled, or that an operator has
  // retired.
  std::string zone_and_expression = {};

  // A merge keeps the copy with the higher rank: the higher number, and then the earlier `since`.
  auto rank() const {
    return std::tuple(number, -since.time_since_epoch(), zone_and_expression, delay);
  }
};

// The last pause or resume of a job.
struct JobPause {
  std::int64_t version = 0;  // Grows with each pause or resume. 0 if there has been none.
  bool paused = false;       // True for a pause, false for a resume.
  JobTime at{};              // When the job was paused or resumed.
  std::string by = {};       // Who has paused or resumed the job.

  // A merge keeps the copy with the higher rank.
  auto rank() const { return std::tie(version, paused, at, by); }
};

// How long a run may last, according to the scheduler that has loaded the job last.
struct JobTimeLimit {
  JobTime loaded_at{};
  milliseconds limit{0};  // 0 means no limit.

  // A merge keeps the copy with the higher rank.
  auto rank() const { return std::tie(loaded_at, limit); }
};

// An operator's last reset of a job. A reset removes the runs and other history that a wrong clock
// has dated in the future.
struct JobReset {
  std::int64_t number = 0;  // Grows with each reset. 0 if there has been none.
  JobTime at{};             // When the job was reset, by the nodes' clocks.

  // A merge keeps the copy with the higher rank.
  auto rank() const { return std::tie(number, at); }
};

// Whether `run` counts as the run for `scheduled_time`, because a timer or an operator started it
// within a minute after that (J18). The caller checks that no other scheduled time lies between.
bool TimerRunCountsFor(const JobRecord::Run& run, JobTime scheduled_time);

// One copy of a job record, which holds the job's schedule, pause state and history.
class JobState {
 public:
  // The history keeps at most this many runs, and as many ranges of times without a run.
  static constexpr std::size_t kMostRunsOrGaps = 20;
  // Only the latest few runs keep their output, so that the record stays within what job.lua reads.
  static constexpr int kMostOutputs = 5;
  static constexpr std::size_t kLongestOutput = 1'024;
  static constexpr std::size_t kMostFailedStarts = 5;
  static constexpr std::size_t kMostAcknowledgements = 10;

  // Parses a stored job record. Ignores lines that it does not understand.
  static JobState Parse(std::string_view text);
  std::string Text() const;

  // Adds what another copy knows. Repeated merges give all copies the same text, in whatever order
  // they happen.
  void Merge(JobState other);

  // Each overload merges one fact into the record. It has no effect if the record already has a
  // newer or more precise one.
  void MergeFact(StartedRun started);
  void MergeFact(const JobGap& gap);
  void MergeFact(const RefusedRun& refused);
  void MergeFact(JobPause pause);
  void MergeFact(const JobSchedule& schedule, JobTime settled);
  void MergeFact(const JobReset& reset);
  void MergeFact(const JobTimeLimit& time_limit);
  void MergeFact(JobRecord::FailedStart failed_start);
  void MergeFact(JobRecord::Acknowledgement acknowledgement);
  // Names the scheduler with this heartbeat as the one that looks after the current schedule.
  // `origin` is the file and line of its job, and `user` is the owner of that crontab, if any.
  void SetResponsibleScheduler(const SchedulerHeartbeat& heartbeat, std::string_view origin,
                               std::string user = "");
  // Notes that the job was deleted after its responsible scheduler last had it, at `time` (J17).
  void NoteDroppedAt(JobTime time) { responsible_scheduler_.dropped_at = time; }
  // Notes that the responsible scheduler's load at `time` has removed the job (J15).
  void NoteRemovedAt(JobTime time) { responsible_scheduler_.NoteRemovedAt(time); }
  void NoteGuess(RetirementGuess guess) { responsible_scheduler_.guess = guess; }
  // Notes that a scheduler started or reloaded at `time`, and that this job was among its jobs.
  void NoteLoadedAt(JobTime time) { last_loaded_at_ = std::max(last_loaded_at_, time); }
  // Notes that each scheduled time up to `time` is settled: it has a run, or a reason for none.
  // `utc_offset` is that of the schedule's zone at `time`, by the rules that gave that time.
  void SettleUpTo(JobTime time, std::optional<milliseconds> utc_offset = std::nullopt);

  const JobSchedule& schedule() const { return schedule_; }
  // Each scheduled time up to this one has a recorded run, or a recorded reason for having none.
  JobTime settled_up_to() const { return settled_up_to_; }
  // The UTC offset by which settled_up_to() was settled, if the record has it (J25).
  std::optional<milliseconds> settled_utc_offset() const { return settled_utc_offset_; }
  const JobPause& pause() const { return pause_; }  // The last pause or resume.
  // An operator's last command to remove history that a wrong clock has dated in the future.
  const JobReset& last_reset() const { return reset_; }
  milliseconds time_limit() const { return time_limit_.limit; }
  // When the last successful run ended, or zero.
  JobTime last_success() const { return last_success_; }
  // The end of the latest failed run that was trimmed from the history, or zero.
  JobTime last_trimmed_failure_at() const { return last_trimmed_failure_at_; }
  // The latest scheduled time with an unknown outcome that was trimmed from the history, or zero.
  JobTime latest_trimmed_unknown_run() const { return latest_trimmed_unknown_run_; }
  // Returns null if no scheduler has become responsible for the present schedule.
  const ResponsibleScheduler* responsible_scheduler() const {
    return responsible_scheduler_.number > 0 &&
                   responsible_scheduler_.schedule_since == schedule_.since
               ? &responsible_scheduler_
               : nullptr;
  }
  // Whether an operator has removed the schedule. A scheduler that disables a job removes it too,
  // but stays responsible.
  bool is_retired_by_operator() const {
    return schedule_.zone_and_expression.empty() && responsible_scheduler() == nullptr;
  }
  // When a scheduler last started or reloaded with this job among its jobs (J17).
  JobTime last_loaded_at() const { return last_loaded_at_; }
  const std::map<JobTime, StartedRun>& runs() const { return runs_; }  // By scheduled time.
  // The latest ranges of scheduled times without a run, sorted by their end.
  const std::vector<JobGap>& gaps() const { return gaps_; }
  // The latest refused runs that have no other outcome, oldest first.
  const std::vector<RefusedRun>& refused_runs() const { return refused_runs_; }
  // In both lists, the latest comes first.
  const std::vector<JobRecord::FailedStart>& failed_starts() const { return failed_starts_; }
  const std::vector<JobRecord::Acknowledgement>& acknowledgements() const {
    return acknowledgements_;
  }

  // Whether the run that is stored under `time` was interrupted, and has been started again (J26).
  bool WasRecovered(JobTime time) const;
  // If the scheduled `time` has a run, returns `time`. If it lies in a recorded gap, a range of
  // times without a run, returns the end of that range. Otherwise returns zero.
  JobTime EndOfRunOrGapCovering(JobTime time) const;
  // Returns the first scheduled time after `time` that is recorded as run or as not run, or
  // JobTime::max().
  JobTime NextTimeWithOutcome(JobTime time) const;
  // Returns the latest scheduled time that has certainly been run or given up.
  JobTime LatestDecidedTime() const;

 private:
  // Parses one line of a stored job record, such as a run or a pause, into this object.
  void ParseLine(std::string_view text);
  // Parses a line that describes a run or a gap.
  void ParseHistoryLine(std::string_view text);
  // Returns the lines that describe the runs and gaps.
  std::string HistoryText(bool with_outputs) const;
  // Adds what `details` says beyond the line "run:" to the run with the same scheduled time.
  void MergeRunDetails(const JobRecord::Run& details);
  // Removes the oldest run, but remembers its time if it has failed or has an unknown outcome.
  void TrimOldestRun();
  // Tidies the ranges of times without a run: joins adjacent ones, removes those that a run or
  // another range replaces, and drops the oldest if there are too many.
  void JoinAndTrimGaps();
  // Whether two ranges of times without a run may become one. They never do unless they have the
  // same reason, and overlap or are adjacent.
  bool CanJoinGaps(const JobGap& earlier, const JobGap& later) const;
  // Removes the refused runs that have another outcome or are listed twice, and the oldest if there
  // are too many.
  void TidyRefusedRuns();
  // Whether `gap` claims that a single scheduled time had no run, but a run is recorded for it.
  bool IsGapFilledByRun(const JobGap& gap) const;

  JobSchedule schedule_;
  JobTime settled_up_to_{};  // Each scheduled time up to this one has a recorded outcome.
  JobPause pause_;           // The last pause or resume.
  JobReset reset_;           // The last reset by an operator.
  std::optional<milliseconds> settled_utc_offset_;
  JobTimeLimit time_limit_;
  JobTime last_success_{};  // When the last successful run ended.
  // `runs_` and `gaps_` keep only recent history. Of what they have discarded, this is when the
  // latest failed run ended.
  JobTime last_trimmed_failure_at_{};
  // The latest scheduled time with an unknown outcome that was trimmed from the job's history.
  JobTime latest_trimmed_unknown_run_{};
  // The scheduler whose heartbeat shows that somebody still runs this job. It is valid only for the
  // schedule that the job had when that scheduler took it on.
  ResponsibleScheduler responsible_scheduler_;
  JobTime last_loaded_at_{};            // When a scheduler last started or reloaded with this job.
  std::map<JobTime, StartedRun> runs_;  // The latest runs, by scheduled time.
  std::vector<JobGap> gaps_;  // The latest ranges of scheduled times without a run, oldest first.
  std::vector<RefusedRun> refused_runs_;
  std::vector<JobRecord::FailedStart> failed_starts_;  // One for each host and reason.
  std::vector<JobRecord::Acknowledgement> acknowledgements_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_STATE_H_
