// One node's votes on the scheduled times of a job: the lines of its key holdfast:fired:<job>,
// which fire.lua describes. A line is one of these:
//   - A *run record* is the node's vote for an attempt to run the job at one scheduled time. The
//     attempt may still withdraw it.
//   - A *cutoff* makes the node refuse all scheduled times up to its own. A resume is a cutoff,
//   too.
//   - The *pause line* makes the node refuse all times while the job is paused.
#ifndef HOLDFAST_JOBS_RUN_ENTRIES_H_
#define HOLDFAST_JOBS_RUN_ENTRIES_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jobs/job_state.h"

namespace holdfast::core {

// One line. It is a run record if it has a nonce, the random ID of an attempt.
struct RunEntry {
  JobTime scheduled_time{};
  std::string nonce = {};
  // The run's fencing token. A pause or resume line has the version of that change here instead, or
  // nothing if an older Holdfast version wrote the line.
  std::string fence = {};
  JobTime began{};
  std::string ended = {};   // In Unix milliseconds. Empty until the run has ended.
  std::string result = {};  // How the run ended, or why a line without a run was written.
  std::string owner = {};

  bool is_run_record() const { return !nonce.empty(); }
  bool is_pause() const { return !is_run_record() && result == "paused"; }
  bool is_resume() const { return !is_run_record() && result == "resumed"; }
  bool is_cutoff() const { return !is_run_record() && !is_pause(); }
  // If a scheduler wrote this cutoff to give up runs, returns its reason.
  std::optional<GapReason> gap_reason() const;
  StartedRun AsRun() const;
};

class RunEntries {
 public:
  static RunEntries Parse(std::string_view text);
  std::string Text() const;

  const std::vector<RunEntry>& lines() const { return lines_; }  // The latest line comes first.
  // Whether there is a cutoff at `time` or later, so that the node will never vote for `time`.
  bool HasCutoffFrom(JobTime time) const;
  bool HasRunRecordIn(JobTime first, JobTime last) const;
  // Return the scheduled time of the latest or the oldest line other than the pause line, or zero.
  JobTime LatestTime() const;
  JobTime OldestTime() const;

  // Each of the next three functions adds a cutoff at `time`, unless it is needless or would come
  // below the oldest line.
  //
  // The runs up to `time` are given up for `reason`.
  void AddGapCutoff(JobTime time, GapReason reason, JobTime now);
  // The runs up to `time` already have an outcome in the job record.
  void AddSettledCutoff(JobTime time, JobTime now);
  // The job was resumed at `time`, and does not catch up on the pause.
  void AddResumeCutoff(JobTime time, const JobPause& pause);

  // Adds or removes the pause line, as `pause` says. Also writes its version into the resume lines
  // that have none, which shows that the job record has taken them over.
  void UpdatePauseLines(const JobPause& pause);
  // For a reset of the job: removes the run records and cutoffs for times after `time`.
  void DropAfter(JobTime time);

 private:
  void Insert(RunEntry cutoff);

  std::vector<RunEntry> lines_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_RUN_ENTRIES_H_
