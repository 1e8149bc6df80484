// One node's votes on the scheduled times of a job: the lines of its key holdfast:fired:<job>,
// which fire.lua describes. A line is one of these:
//   - A *run record* is the node's vote for an attempt to run the job at one scheduled time. The
//     attempt may still withdraw it.
//   - A *cutoff* makes the node refuse all scheduled times up to its own. Resuming a paused job
//     also writes a cutoff.
//   - The *pause line* makes the node refuse all times while the job is paused.
#ifndef HOLDFAST_JOBS_RUN_ENTRIES_H_
#define HOLDFAST_JOBS_RUN_ENTRIES_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jobs/job_state.h"

namespace holdfast::core {

// One line of the list that a node keeps for a job. A line with a nonce is the node's vote for a
// run. Any other line makes the node refuse to vote for some scheduled times.
struct RunEntry {
  JobTime scheduled_time{};
  std::string nonce = {};  // The random ID of the attempt that the node has voted for.
  // The run's fencing token. In a line that pauses or resumes the job, this is JobPause::version
  // instead, or empty if an older Holdfast version wrote the line.
  std::string fence = {};
  JobTime began{};          // When the run began, or when a line without a run was written.
  std::string ended = {};   // In Unix milliseconds. Empty until the run has ended.
  std::string result = {};  // How the run ended, or why a line without a run was written.
  std::string owner = {};   // Who has started the run, or has paused or resumed the job.

  // Whether the line is the node's vote for an attempt to run the job.
  bool is_run_record() const { return !nonce.empty(); }
  bool is_pause() const { return !is_run_record() && result == "paused"; }
  bool is_resume() const { return !is_run_record() && result == "resumed"; }
  // Whether the line makes the node refuse all scheduled times up to `scheduled_time`, for good.
  bool is_cutoff() const { return !is_run_record() && !is_pause(); }
  // If a scheduler wrote this line to give up runs, returns why it gave them up.
  std::optional<GapReason> gap_reason() const;
  // Returns the run that this line is a vote for.
  StartedRun AsRun() const;
};

// One node's votes for the runs of a job, and the lines that make it refuse scheduled times.
class RunEntries {
 public:
  static RunEntries Parse(std::string_view text);
  std::string Text() const;

  const std::vector<RunEntry>& lines() const { return lines_; }  // The latest line comes first.
  // Whether some line makes the node refuse all scheduled times up to `time`, for good.
  bool HasCutoffAtOrAfter(JobTime time) const;
  // Whether the node has voted for a run at some scheduled time from `first` to `last`.
  bool HasRunRecordIn(JobTime first, JobTime last) const;
  // Return the scheduled time of the latest or the oldest line, or zero. The line that pauses the
  // job does not count.
  JobTime LatestTime() const;
  JobTime OldestTime() const;

  // Each of the next three functions adds a cutoff, a line that makes the node refuse all scheduled
  // times up to `time`. It adds none that is needless, or older than all other lines.
  //
  // Makes the node refuse all times up to `time`, because their runs are given up for `reason`.
  void AddGapCutoff(JobTime time, GapReason reason, JobTime now);
  // Makes the node refuse all times up to `time`, because the job record has their outcomes.
  void AddSettledCutoff(JobTime time, JobTime now);
  // Makes the node refuse all times up to `time`, at which the job was resumed. So the runs that
  // fell into the pause are not caught up.
  void AddResumeCutoff(JobTime time, const JobPause& pause);

  // Adds or removes the line that pauses the job, as `pause` says. Resume lines from older Holdfast
  // versions get `pause.version`, which marks them as imported into the job record.
  void UpdatePauseLines(const JobPause& pause);
  // For a reset of the job: removes the lines for scheduled times after `time`, but keeps a pause.
  void DropAfter(JobTime time);

 private:
  // Inserts a line that refuses all times up to its own, keeping the lines sorted by time. Does
  // nothing if the line would be older than all existing ones.
  void InsertCutoff(RunEntry cutoff);

  std::vector<RunEntry> lines_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_RUN_ENTRIES_H_
