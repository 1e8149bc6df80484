#include "jobs/core/run_entries.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

// How many lines a node keeps in a job's list of votes. fire.lua has the same limit.
constexpr std::size_t kMostRunEntries = 20;
// A line that gives up runs has this prefix in its `result` field, followed by the reason.
constexpr std::string_view kGivenUpPrefix = "closed ";
// The `result` of a cutoff for times that have an outcome in the job record.
constexpr char kSettledResult[] = "closed";
// The scheduled time of the line that pauses a job. It is so far in the future that the node
// refuses all real times.
constexpr JobTime kPauseLineTime{milliseconds(kFenceCounterBound - 1)};

// The fields of a line, which colons separate. The last field may contain colons.
enum RunEntryField {
  kEntryScheduledTime,
  kEntryNonce,   // The attempt's random ID. Empty in a line without a run.
  kEntryFence,   // The run's fencing token.
  kEntryBegan,   // When the run began.
  kEntryEnded,   // When the run ended. Empty until then.
  kEntryResult,  // How the run ended, or else why the line blocks runs, such as "paused".
  kEntryOwner,   // Who has started the run, or has paused or resumed the job.
  kEntryFieldCount,
};

// The trigger of a run is stored as zeros before the time at which it began, because the last
// field of a line takes all further text (J18). fire.lua writes them.
constexpr std::string_view kTimerFlag = "0";
constexpr std::string_view kRepeatFlag = "00";

Trigger ParseTriggerFlag(std::string_view began) {
  if (began.starts_with(kRepeatFlag)) return Trigger::kRepeat;
  const bool is_flagged = began.starts_with(kTimerFlag) && began != "0";
  return is_flagged ? Trigger::kTimer : Trigger::kSchedule;
}

std::string_view TriggerFlag(Trigger trigger) {
  if (trigger == Trigger::kRepeat) return kRepeatFlag;
  return trigger == Trigger::kTimer ? kTimerFlag : "";
}

}  // namespace

std::optional<GapReason> RunEntry::gap_reason() const {
  if (is_run_record() || !result.starts_with(kGivenUpPrefix)) return std::nullopt;
  return ParseGapReasonWord(std::string_view(result).substr(kGivenUpPrefix.size()));
}

StartedRun RunEntry::AsRun() const {
  const auto end = ended.empty() ? std::nullopt : std::optional(ParseJobTime(ended));
  JobRecord::Run run = {
      scheduled_time, began, end,
      result,         owner, ParseNumber<std::uint64_t>(fence_or_pause_version).value_or(0)};
  // fire.lua writes a zero before the fencing token if the job may already have run for this time,
  // because the node has lost data (J13).
  run.may_repeat = fence_or_pause_version.size() > 1 && fence_or_pause_version.front() == '0';
  const bool lacks_flag = trigger == Trigger::kSchedule && HasTimeOfTimerRun(scheduled_time);
  run.trigger = lacks_flag ? Trigger::kTimer : trigger;
  StartedRun started = {std::move(run), nonce};
  started.SetMarkedOwner(owner);
  return started;
}

RunEntries RunEntries::Parse(std::string_view text) {
  RunEntries list;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(text), '\n')) {
    const std::vector<std::string> fields =
        absl::StrSplit(line, absl::MaxSplits(':', kEntryFieldCount - 1));
    if (fields.size() != kEntryFieldCount) continue;
    list.lines_.push_back({ParseJobTime(fields[kEntryScheduledTime]), fields[kEntryNonce],
                           fields[kEntryFence], ParseJobTime(fields[kEntryBegan]),
                           fields[kEntryEnded], fields[kEntryResult], fields[kEntryOwner],
                           ParseTriggerFlag(fields[kEntryBegan])});
  }
  return list;
}

std::string RunEntries::Text() const {
  std::string text;
  for (std::size_t i = 0; i < std::min(lines_.size(), kMostRunEntries); ++i) {
    const RunEntry& line = lines_[i];
    absl::StrAppend(&text, i == 0 ? "" : "\n", line.scheduled_time.time_since_epoch().count(), ":",
                    line.nonce, ":", line.fence_or_pause_version, ":",
                    ToAbsl(TriggerFlag(line.trigger)), UnixMs(line.began), ":", line.ended, ":",
                    line.result, ":", line.owner);
  }
  return text;
}

bool RunEntries::HasCutoffAtOrAfter(JobTime time) const {
  return std::ranges::any_of(lines_, [&](const RunEntry& line) {
    return line.is_cutoff() && line.scheduled_time >= time;
  });
}

bool RunEntries::HasRunRecordIn(JobTime first, JobTime last) const {
  return std::ranges::any_of(lines_, [&](const RunEntry& line) {
    return line.is_run_record() && first <= line.scheduled_time && line.scheduled_time <= last;
  });
}

JobTime RunEntries::LatestTime() const {
  for (const RunEntry& line : lines_) {
    if (!line.is_pause()) return line.scheduled_time;
  }
  return {};
}

JobTime RunEntries::OldestTime() const {
  return lines_.empty() || lines_.back().is_pause() ? JobTime() : lines_.back().scheduled_time;
}

bool RunEntries::MayBeTrimmed() const {
  // A full list shrinks again when a run record is withdrawn, and when a pause ends.
  constexpr std::size_t kRemovableEntries = 2;
  return lines_.size() + kRemovableEntries >= kMostRunEntries;
}

bool RunEntries::AcceptsRecovery(JobTime time, int most_recoveries) const {
  if (!lines_.empty() && lines_.front().scheduled_time >= time + milliseconds(most_recoveries)) {
    return false;
  }
  bool is_given_up = false;
  for (const RunEntry& line : lines_) {
    if (line.scheduled_time < time) break;
    if (line.is_run_record()) {
      const StartedRun latest = line.AsRun();
      return latest.is_open() && latest.scheduled_time() == time;
    }
    if (line.result != kSettledResult) is_given_up = true;
  }
  return !is_given_up;
}

void RunEntries::CopyEndsOfMarkedRuns(const JobState& state) {
  for (RunEntry& line : lines_) {
    if (!line.is_run_record() || !line.ended.empty()) continue;
    const auto found = state.runs().find(line.scheduled_time);
    if (found == state.runs().end()) continue;
    const StartedRun& known = found->second;
    if (!known.mark || !known.run.ended || known.nonce != line.nonce) continue;
    line.ended = absl::StrCat(UnixMs(*known.run.ended));
    line.result = known.run.outcome;
  }
}

// A node that has granted a later run already refuses `time`, but only until that run's host takes
// the grant back. So the cutoff, which blocks `time` for good, is added even then (J5).
void RunEntries::AddGapCutoff(JobTime time, GapReason reason, JobTime now) {
  if (HasCutoffAtOrAfter(time)) return;
  InsertCutoff({.scheduled_time = time,
                .began = now,
                .result = std::string(kGivenUpPrefix).append(GapReasonWord(reason))});
}

void RunEntries::AddSettledCutoff(JobTime time, JobTime now) {
  if (LatestTime() >= time) return;
  InsertCutoff({.scheduled_time = time, .began = now, .result = kSettledResult});
}

void RunEntries::AddResumeCutoff(JobTime time, const JobPause& pause) {
  if (HasCutoffAtOrAfter(time)) return;
  InsertCutoff({.scheduled_time = time,
                .fence_or_pause_version = absl::StrCat(pause.version),
                .began = pause.at,
                .result = "resumed",
                .owner = pause.by});
}

void RunEntries::InsertCutoff(RunEntry cutoff) {
  auto older = std::ranges::find_if(
      lines_, [&](const RunEntry& line) { return line.scheduled_time < cutoff.scheduled_time; });
  // Old lines are trimmed, so the list is known to be complete only back to its oldest line. Adding
  // an even older line would make the list look complete for times that may have been trimmed (J5).
  if (older == lines_.end() && OldestTime() != JobTime()) return;
  // Many cutoffs with the same reason would push the votes for runs out of the list. So a new
  // cutoff replaces the next older line if that is a cutoff with the same reason. The oldest line
  // is never replaced, because it shows how far back the list is complete.
  const bool replaces_older =
      lines_.end() - older > 1 && older->is_cutoff() && older->result == cutoff.result;
  if (replaces_older) older = lines_.erase(older);
  lines_.insert(older, std::move(cutoff));
}

void RunEntries::UpdatePauseEntries(const JobPause& pause) {
  const std::string version = absl::StrCat(pause.version);
  std::erase_if(lines_, [](const RunEntry& line) { return line.is_pause(); });
  for (RunEntry& line : lines_) {
    if (line.is_resume() && line.fence_or_pause_version.empty()) {
      line.fence_or_pause_version = version;
    }
  }
  if (!pause.paused) return;
  RunEntry pause_line = {.scheduled_time = kPauseLineTime,
                         .fence_or_pause_version = version,
                         .began = pause.at,
                         .result = "paused",
                         .owner = pause.by};
  lines_.insert(lines_.begin(), std::move(pause_line));
}

void RunEntries::DropAfter(JobTime time) {
  std::erase_if(
      lines_, [&](const RunEntry& line) { return !line.is_pause() && line.scheduled_time > time; });
  // The ends of runs are moved back, too. Otherwise a run that ended while the clocks were ahead
  // would remain the job's last success.
  for (RunEntry& line : lines_) {
    if (ParseJobTime(line.ended) > time) line.ended = absl::StrCat(time.time_since_epoch().count());
  }
}

}  // namespace holdfast::core
