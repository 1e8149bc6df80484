// The record of a job: the facts that nodes and schedulers merge (docs/internals/jobs.md, Job
// records).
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

// Unix time. Zero stands for "never".
using JobTime = JobRecord::Time;

// Returns zero for a text that is no time.
JobTime ParseJobTime(std::string_view text);
// Returns "2027-03-28T02:30:00Z".
std::string JobTimeText(JobTime time);

// Why a scheduled time has no run. A later value replaces an earlier one.
enum class GapReason : std::uint8_t {
  kForgotten,
  kUnreported,
  kOvertaken,
  kScheduleChanged,
  kTooLate,
  kSuperseded,
  kFailedStart,
  kOverlap,
  kPaused,
};

// The stored name of a reason, and back.
std::string_view GapWord(GapReason reason);
std::optional<GapReason> ParseGapWord(std::string_view word);

// The scheduled times from `first` to `last`, which have no run.
struct JobGap {
  JobTime after{};  // No scheduled time lies between this time and `first`.
  JobTime first{};
  JobTime last{};
  GapReason reason = GapReason::kForgotten;

  JobRecord::Gap AsPublicGap() const;
};

// A run that is known to have started.
struct StartedRun {
  JobRecord::Run run = {};
  std::string nonce = {};  // Of the run's lock.

  // Returns the end of a run that has failed, or zero.
  JobTime failed_at() const {
    return run.outcome.empty() || run.outcome == "ok" ? JobTime() : run.ended.value_or(JobTime());
  }
};

struct JobSchedule {
  std::int64_t number = 0;  // 0: no scheduler has registered the job.
  JobTime since{};
  milliseconds delay{0};
  std::string times = {};  // "<zone> <times>". Empty for a job that is retired.

  auto rank() const { return std::tuple(number, -since.time_since_epoch(), times, delay); }
};

struct JobPause {
  std::int64_t version = 0;
  bool paused = false;
  JobTime at{};
  std::string by = {};

  auto rank() const { return std::tie(version, paused, at, by); }
};

struct JobReset {
  std::int64_t number = 0;
  JobTime at{};

  auto rank() const { return std::tie(number, at); }
};

// J14: what a scheduler says about itself.
struct SchedulerHeartbeat {
  static std::optional<SchedulerHeartbeat> Parse(std::string_view line);
  std::string Text() const;

  std::string id = {};
  SchedulerRecord scheduler = {};
  JobTime loaded{};  // Its last start or reload that the records of all its jobs show. May be zero.
  std::string sample = {};  // Hashes of some of its jobs' names, separated by blanks.
  bool stopped = false;
  // J19: the users who have a job whose name belongs to somebody else, by the hash of that name.
  std::map<std::uint64_t, std::string> conflicts = {};
};

// The path of a user's crontab contains this text.
inline constexpr std::string_view kSpoolFolder = "/spool/cron/";

// J15: the scheduler whose heartbeat stands for all that have a job's schedule.
struct ResponsibleScheduler {
  std::int64_t number = 0;
  JobTime since{};  // That of the schedule.
  std::string origin = {};
  SchedulerHeartbeat heartbeat = {};  // When it became the sponsor.
  // J19: the user whose crontab has the job. Empty for a system file, and from earlier releases.
  std::string recorded_user = {};

  // Returns the user who owns the job, or "" for a system file.
  std::string User() const;
  // Whether a job of `user` that is defined at `place` has the same owner.
  bool HasOwner(const std::string& user, std::string_view place) const;

  auto rank() const {
    return std::tie(number, heartbeat.id, heartbeat.loaded, since, recorded_user);
  }
};

// Scheduled times are whole seconds. A run for any other time was started by a timer or by hand.
inline bool IsClockReading(JobTime time) { return time.time_since_epoch().count() % 1'000 != 0; }

// J18: whether a run for `planned` was started by a host's own timer for the scheduled `time`,
// provided that no other scheduled time lies between them.
bool ServesTime(JobTime planned, JobTime time);

class JobState {
 public:
  // The number of runs, and of gaps, that a record keeps.
  static constexpr std::size_t kKept = 20;

  // Ignores lines that it does not understand.
  static JobState Parse(std::string_view text);
  std::string Text() const;

  // Repeated merges give all copies the same text, in whatever order they happen.
  void Merge(JobState other);

  // Each of these is a merge, too: it has no effect if the record knows better.
  void Note(StartedRun started);
  void Note(const JobGap& gap);
  void Note(JobPause pause);
  void Note(const JobSchedule& schedule, JobTime settled);
  void Note(const JobReset& reset);
  // Makes this scheduler the sponsor of the present schedule.
  void SetResponsibleScheduler(const SchedulerHeartbeat& heartbeat, std::string_view origin,
                               std::string user = "");
  void List(JobTime loaded) { listed_ = std::max(listed_, loaded); }
  void Settle(JobTime time) { settled_ = std::max(settled_, time); }

  const JobSchedule& schedule() const { return schedule_; }
  // All times of the schedule up to this one have an outcome.
  JobTime settled() const { return settled_; }
  const JobPause& pause() const { return pause_; }
  const JobReset& reset() const { return reset_; }
  JobTime last_success() const { return last_success_; }
  // The last failure and the last unknown outcome among the runs and gaps that were trimmed.
  JobTime trimmed_failure() const { return trimmed_failure_; }
  JobTime trimmed_unknown() const { return trimmed_unknown_; }
  // Null if the present schedule has none.
  const ResponsibleScheduler* responsible_scheduler() const {
    return responsible_.number > 0 && responsible_.since == schedule_.since ? &responsible_
                                                                            : nullptr;
  }
  // J17: the latest start or reload of any scheduler that included the job.
  JobTime listed() const { return listed_; }
  const std::map<JobTime, StartedRun>& runs() const { return runs_; }
  const std::vector<JobGap>& gaps() const { return gaps_; }  // Sorted by `last`.

  // Returns the end of the run or gap that includes `time`, or zero.
  JobTime OutcomeEnd(JobTime time) const;
  // Returns the start of the first run or gap after `time`, or JobTime::max().
  JobTime NextOutcome(JobTime time) const;
  // Returns the latest time that has certainly been run or closed.
  JobTime Decided() const;

 private:
  void ParseLine(std::string_view line);
  void TidyGaps();
  bool HasRunFor(const JobGap& gap) const;

  JobSchedule schedule_;
  JobTime settled_{};
  JobPause pause_;
  JobReset reset_;
  JobTime last_success_{};
  JobTime trimmed_failure_{};
  JobTime trimmed_unknown_{};
  ResponsibleScheduler responsible_;
  JobTime listed_{};
  std::map<JobTime, StartedRun> runs_;
  std::vector<JobGap> gaps_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_STATE_H_
