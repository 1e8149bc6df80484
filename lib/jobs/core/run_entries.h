// A job runs at a scheduled time only if a quorum of nodes grants that run. Each node lists what it
// has granted or blocked in its key holdfast:fired:<job>, one entry on each line of text (see
// fire.lua). An entry is one of these:
//   - A *run record* is the node's vote for an attempt to run the job at one scheduled time. The
//     attempt may still withdraw it.
//   - A *cutoff* has a scheduled time, and blocks all runs at or before that time. Resuming a
//     paused job also writes a cutoff.
//   - The *pause line* blocks all runs while the job is paused.
#ifndef HOLDFAST_JOBS_CORE_RUN_ENTRIES_H_
#define HOLDFAST_JOBS_CORE_RUN_ENTRIES_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jobs/core/job_state.h"

namespace holdfast::core {

// One entry of the list that a node keeps for a job, stored as a line of text. An entry with a
// nonce grants a run to one attempt. Any other entry blocks runs.
struct RunEntry {
  JobTime scheduled_time{};
  std::string nonce = {};  // The random ID of the attempt that the node has voted for.
  // The run's fencing token. In a line that pauses or resumes the job, this is JobPause::version
  // instead, or empty in a line of format 2.
  std::string fence_or_pause_version = {};
  // When the run began. In an entry that blocks runs: when the entry was written.
  JobTime began{};
  std::string ended = {};  // In Unix milliseconds. Empty until the run has ended.
  // How the run ended. In an entry that blocks runs: the reason, such as "paused".
  std::string result = {};
  // Names the process that has started the run, or has paused or resumed the job. For a run that
  // may be recovered, the text ends with a tab and the number of the recovery (J26).
  std::string owner = {};
  Trigger trigger = Trigger::kSchedule;  // As stored. AsRun() also allows for earlier formats.

  // Whether this entry records that the node has granted a run. The run need not have started.
  bool is_run_record() const { return !nonce.empty(); }
  bool is_pause() const { return !is_run_record() && result == "paused"; }
  bool is_resume() const { return !is_run_record() && result == "resumed"; }
  bool is_start_of_job() const { return !is_run_record() && result == "new"; }
  // Whether the line makes the node refuse all scheduled times up to `scheduled_time`, for good.
  bool is_cutoff() const { return !is_run_record() && !is_pause(); }
  // If a scheduler wrote this line to give up runs, returns why it gave them up.
  std::optional<GapReason> gap_reason() const;
  // Returns the run that this line is a vote for.
  StartedRun AsRun() const;
};

// One node's list of the scheduled runs of a job that it has granted or blocked. Each entry is
// stored as a line of text.
class RunEntries {
 public:
  static RunEntries Parse(std::string_view text);
  std::string Text() const;

  // The entries, one for each stored line of text. The latest scheduled time comes first.
  const std::vector<RunEntry>& lines() const { return lines_; }
  // Whether some line makes the node refuse all scheduled times up to `time`, for good.
  bool HasCutoffAtOrAfter(JobTime time) const;
  // Whether the list has a run record, an entry that grants a run, for some scheduled time from
  // `first` to `last`.
  bool HasRunRecordIn(JobTime first, JobTime last) const;
  // Return the latest and the oldest scheduled time in the list, or zero. They ignore the entry for
  // a pause, whose time is a placeholder in the far future.
  JobTime LatestTime() const;
  JobTime OldestTime() const;
  // Whether the list is so long that older entries may have been dropped.
  bool MayBeTrimmed() const;
  // Whether fire.lua would let a recovery of the run for the scheduled `time` pass these entries.
  bool AcceptsRecovery(JobTime time, int most_recoveries) const;

  // Adds the ends that `state` knows to the marked run records that lack one. A run whose result
  // has missed its quorum is then not repeated (J26).
  void CopyEndsOfMarkedRuns(const JobState& state);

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

  // Adds or removes the entry that blocks all runs while the job is paused. In format 2, the entry
  // for a resume has no version number. This function copies `pause.version` there, so that the
  // same resume is not taken for a new command again.
  void UpdatePauseEntries(const JobPause& pause);
  // For a reset of the job: removes the lines for scheduled times after `time`, but keeps a pause.
  void DropAfter(JobTime time);

 private:
  // Inserts `cutoff`, an entry that blocks all runs at or before its scheduled time, and keeps the
  // list sorted. Does nothing if it would be older than all existing entries.
  void InsertCutoff(RunEntry cutoff);

  std::vector<RunEntry> lines_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_RUN_ENTRIES_H_
