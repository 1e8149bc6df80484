// The *job record*: a job's schedule, pause state and history. Each node and each scheduler has a
// copy. It holds only facts, so copies can be merged in any order.
//
// Each scheduled time gets one *outcome*: a run, or a *gap*, which says why there was none. A
// *load* is a start or reload of a scheduler. Numbers such as J15 refer to the rules in
// docs/internals/jobs.md, which also describes the stored text.
#ifndef HOLDFAST_JOBS_JOB_STATE_H_
#define HOLDFAST_JOBS_JOB_STATE_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/time.h"
#include "holdfast/admin.h"

namespace holdfast::core {

// Unix time, in milliseconds. Zero stands for a time that is not set.
using JobTime = JobRecord::Time;

// Parses Unix milliseconds. Returns zero if `text` is invalid.
JobTime ParseJobTime(std::string_view text);
// Formats a time as in "2027-03-28T02:30:00Z".
std::string JobTimeText(JobTime time);

// Why a scheduled time has no recorded run. If copies of a job record give different reasons for
// the same times, the one that comes later in this list wins.
enum class GapReason : std::uint8_t {
  kForgotten,        // The nodes may have lost the records of that time.
  kUnreported,       // A host has claimed the run, but has not reported its start.
  kOvertaken,        // The job had already run for a later time.
  kScheduleChanged,  // The schedule was changed before a host started the run.
  kTooLate,          // No host started the run in time.
  kSuperseded,       // No host started the run before a later one was due.
  kFailedStart,      // The job's command could not be started.
  kOverlap,          // The previous run was still in progress.
  kPaused,           // The job was paused.
};

// Convert between a reason and the word that is stored for it.
std::string_view GapWord(GapReason reason);
std::optional<GapReason> ParseGapWord(std::string_view word);

// The scheduled times from `first` to `last`, which have no run.
struct JobGap {
  // No scheduled time lies between this time and `first`. That shows whether two gaps are adjacent.
  JobTime after{};
  JobTime first{};
  JobTime last{};
  GapReason reason = GapReason::kForgotten;

  JobRecord::Gap AsPublicGap() const;
};

// A run that is known to have started.
struct StartedRun {
  JobRecord::Run run = {};
  std::string nonce = {};  // The random ID in the value of the run's lock.

  // Returns the end of a run that has failed, or zero.
  JobTime failed_at() const {
    return run.outcome.empty() || run.outcome == "ok" ? JobTime() : run.ended.value_or(JobTime());
  }
};

// The schedule that a scheduler has registered for a job.
struct JobSchedule {
  std::int64_t number = 0;  // Grows with each change. 0 if no scheduler has registered the job.
  JobTime since{};          // When this schedule took effect.
  milliseconds delay{0};    // A run is due this long after its scheduled time.
  std::string times = {};   // "<zone> <times>". Empty for a job that is disabled or retired.

  // A merge keeps the copy with the higher rank: the higher number, and then the earlier `since`.
  auto rank() const { return std::tuple(number, -since.time_since_epoch(), times, delay); }
};

// The last pause or resume of a job.
struct JobPause {
  std::int64_t version = 0;  // Grows with each pause or resume. 0 if there has been none.
  bool paused = false;
  JobTime at{};
  std::string by = {};  // Who has paused or resumed the job.

  // A merge keeps the copy with the higher rank.
  auto rank() const { return std::tie(version, paused, at, by); }
};

// The last reset of a job, which removes the outcomes that a wrong clock has put in the future.
struct JobReset {
  std::int64_t number = 0;  // Grows with each reset. 0 if there has been none.
  JobTime at{};

  // A merge keeps the copy with the higher rank.
  auto rank() const { return std::tie(number, at); }
};

// What a scheduler regularly writes to the nodes about itself, to show that it is alive (J14).
struct SchedulerHeartbeat {
  static std::optional<SchedulerHeartbeat> Parse(std::string_view line);
  std::string Text() const;

  std::string id = {};
  SchedulerRecord scheduler = {};
  // The scheduler's last start or reload that the records of all its jobs show. Zero if none yet.
  JobTime loaded_at{};
  std::string job_name_sample = {};  // Hashes of some of its jobs' names, separated by blanks.
  bool stopped = false;
  // The users who have a job whose name belongs to somebody else, by the hash of that name (J19).
  std::map<std::uint64_t, std::string> conflicts = {};
};

// The path of a user's crontab contains this text.
inline constexpr std::string_view kSpoolFolder = "/spool/cron/";

// Of all schedulers that have a job's schedule, the one that the job record names. Its heartbeat
// shows that the job still has a scheduler. If it goes away, another one takes over (J15).
struct ResponsibleScheduler {
  std::int64_t number = 0;  // Grows with each takeover. 0 if there has been no such scheduler.
  JobTime since{};          // The JobSchedule::since of the schedule that it is responsible for.
  std::string origin = {};  // Where its definition of the job is, such as a file and a line.
  SchedulerHeartbeat heartbeat = {};  // Its heartbeat at the time when it became responsible.
  // The user whose crontab has the job (J19). Empty for a system file, and if an older Holdfast
  // version has written the job record.
  std::string recorded_user = {};

  // Returns the user who owns the job, or "" for a system file.
  std::string User() const;
  // Whether a job of `user` that is defined at `job_origin` has the same owner as this scheduler's.
  bool HasOwner(const std::string& user, std::string_view job_origin) const;

  // A merge keeps the copy with the higher rank.
  auto rank() const {
    return std::tie(number, heartbeat.id, heartbeat.loaded_at, since, recorded_user);
  }
};

// Whether a run for `time` was started by hand or by a host's own timer, such as cron, rather than
// by a scheduler. Scheduled times are whole seconds, while such a run takes its time from the
// clock.
inline bool IsTimerOrManualRun(JobTime time) {
  return time.time_since_epoch().count() % 1'000 != 0;
}

// Whether a run for `planned`, which a host's own timer has started, counts as the run for the
// scheduled `time` (J18). The caller checks that no other scheduled time lies between the two.
bool CountsAsRunFor(JobTime planned, JobTime time);

// One copy of a job record.
class JobState {
 public:
  // The number of runs, and of gaps, that a job record keeps. Older ones are trimmed.
  static constexpr std::size_t kMostRunsOrGaps = 20;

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
  void MergeFact(JobPause pause);
  void MergeFact(const JobSchedule& schedule, JobTime settled);
  void MergeFact(const JobReset& reset);
  // Makes the scheduler with this heartbeat responsible for the present schedule.
  void SetResponsibleScheduler(const SchedulerHeartbeat& heartbeat, std::string_view origin,
                               std::string user = "");
  // Notes that a scheduler had the job when it started or reloaded at `time`.
  void NoteLoadAt(JobTime time) { last_loaded_at_ = std::max(last_loaded_at_, time); }
  // Notes that all scheduled times up to `time` have an outcome.
  void SettleUpTo(JobTime time) { settled_up_to_ = std::max(settled_up_to_, time); }

  const JobSchedule& schedule() const { return schedule_; }
  // All times of the schedule up to this one have an outcome.
  JobTime settled_up_to() const { return settled_up_to_; }
  const JobPause& pause() const { return pause_; }
  const JobReset& reset() const { return reset_; }
  JobTime last_success() const { return last_success_; }
  // The last failure and the last unknown outcome among the runs and gaps that were trimmed.
  JobTime trimmed_failure() const { return trimmed_failure_; }
  JobTime trimmed_unknown() const { return trimmed_unknown_; }
  // Returns null if no scheduler has become responsible for the present schedule.
  const ResponsibleScheduler* responsible_scheduler() const {
    return responsible_.number > 0 && responsible_.since == schedule_.since ? &responsible_
                                                                            : nullptr;
  }
  // The latest start or reload of any scheduler that included the job (J17).
  JobTime last_loaded_at() const { return last_loaded_at_; }
  const std::map<JobTime, StartedRun>& runs() const { return runs_; }  // By scheduled time.
  const std::vector<JobGap>& gaps() const { return gaps_; }            // Sorted by `last`.

  // If the scheduled `time` has a run, returns `time`. If it is in a gap, returns the gap's last
  // time. Returns zero if it has no outcome.
  JobTime LastTimeOfOutcome(JobTime time) const;
  // Returns the first scheduled time after `time` at which a run is recorded or a gap begins, or
  // JobTime::max().
  JobTime NextTimeWithOutcome(JobTime time) const;
  // Returns the latest scheduled time that has certainly been run or given up.
  JobTime LatestDecidedTime() const;

 private:
  void ParseLine(std::string_view text);
  void TrimOldestRun();
  void TidyGaps();
  bool CanJoin(const JobGap& earlier, const JobGap& later) const;
  bool HasRunFor(const JobGap& gap) const;

  JobSchedule schedule_;
  JobTime settled_up_to_{};
  JobPause pause_;
  JobReset reset_;
  JobTime last_success_{};
  JobTime trimmed_failure_{};
  JobTime trimmed_unknown_{};
  ResponsibleScheduler responsible_;
  JobTime last_loaded_at_{};
  std::map<JobTime, StartedRun> runs_;
  std::vector<JobGap> gaps_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_STATE_H_
