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

  JobRecord::Gap InWords() const;
};

// A run that is known to have started.
struct StartedRun {
  JobRecord::Run run = {};
  std::string nonce = {};  // Of the run's lock.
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
  void Settle(JobTime time) { settled_ = std::max(settled_, time); }

  const JobSchedule& schedule() const { return schedule_; }
  // All times of the schedule up to this one have an outcome.
  JobTime settled() const { return settled_; }
  const JobPause& pause() const { return pause_; }
  const JobReset& reset() const { return reset_; }
  JobTime last_success() const { return last_success_; }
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

  JobSchedule schedule_;
  JobTime settled_{};
  JobPause pause_;
  JobReset reset_;
  JobTime last_success_{};
  std::map<JobTime, StartedRun> runs_;
  std::vector<JobGap> gaps_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_STATE_H_
