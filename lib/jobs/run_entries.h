// One node's votes on a job: the lines of its key holdfast:fired:…, which scripts/fire.lua
// describes.
#ifndef HOLDFAST_JOBS_RUN_ENTRIES_H_
#define HOLDFAST_JOBS_RUN_ENTRIES_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jobs/job_state.h"

namespace holdfast::core {

// A line with a nonce is a mark: a vote for an attempt, which may still be withdrawn. A line
// without a nonce is a bar, which refuses all times up to its own.
struct RunEntry {
  JobTime scheduled_time{};
  std::string nonce = {};
  // In a pause or resume line: the version of the pause, or empty if an earlier release wrote it.
  std::string fence = {};
  JobTime began{};
  std::string ended = {};
  std::string how = {};
  std::string owner = {};

  bool is_run_record() const { return !nonce.empty(); }
  bool is_pause() const { return !is_run_record() && how == "paused"; }
  bool is_resume() const { return !is_run_record() && how == "resumed"; }
  bool is_cutoff() const { return !is_run_record() && !is_pause(); }
  // Returns why a scheduler has closed the times up to this bar, if it has.
  std::optional<GapReason> closed_for() const;
  StartedRun AsRun() const;
};

class RunEntries {
 public:
  static RunEntries Parse(std::string_view text);
  std::string Text() const;

  const std::vector<RunEntry>& lines() const { return lines_; }  // The latest first.
  bool HasCutoffFrom(JobTime time) const;
  bool HasRunRecordIn(JobTime first, JobTime last) const;
  // Return the time of the latest or the oldest line, without a pause. Zero if there is none.
  JobTime Latest() const;
  JobTime Oldest() const;

  // Each of these adds a bar at `time`, unless it is needless or would be the oldest line.
  void Close(JobTime time, GapReason reason, JobTime now);
  void Settle(JobTime time, JobTime now);
  void Resume(JobTime time, const JobPause& pause);

  // Makes the pause line agree with `pause`, and notes that all lines have been imported.
  void ShowPause(const JobPause& pause);
  void DropAfter(JobTime time);

 private:
  void Insert(RunEntry cutoff);

  std::vector<RunEntry> lines_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_RUN_ENTRIES_H_
