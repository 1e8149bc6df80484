#include "jobs/run_entries.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::core {
namespace {

constexpr std::size_t kMostRunEntries = 20;  // As in fire.lua.
constexpr std::string_view kClosedFor = "closed ";
constexpr JobTime kPausedUntil{milliseconds(kCounterBound - 1)};

}  // namespace

std::optional<GapReason> RunEntry::closed_for() const {
  if (is_run_record() || !how.starts_with(kClosedFor)) return std::nullopt;
  return ParseGapWord(std::string_view(how).substr(kClosedFor.size()));
}

StartedRun RunEntry::AsRun() const {
  const auto end = ended.empty() ? std::nullopt : std::optional(ParseJobTime(ended));
  JobRecord::Run run = {
      scheduled_time, began, end, how, owner, ParseNumber<std::uint64_t>(fence).value_or(0)};
  run.may_repeat = fence.size() > 1 && fence.front() == '0';  // See fire.lua.
  return {std::move(run), nonce};
}

RunEntries RunEntries::Parse(std::string_view text) {
  RunEntries list;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(text), '\n')) {
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 6));
    if (fields.size() != 7) continue;
    list.lines_.push_back({ParseJobTime(fields[0]), fields[1], fields[2], ParseJobTime(fields[3]),
                           fields[4], fields[5], fields[6]});
  }
  return list;
}

std::string RunEntries::Text() const {
  std::string text;
  for (std::size_t i = 0; i < std::min(lines_.size(), kMostRunEntries); ++i) {
    const RunEntry& line = lines_[i];
    absl::StrAppend(&text, i == 0 ? "" : "\n", line.scheduled_time.time_since_epoch().count(), ":",
                    line.nonce, ":", line.fence, ":", line.began.time_since_epoch().count(), ":",
                    line.ended, ":", line.how, ":", line.owner);
  }
  return text;
}

bool RunEntries::HasCutoffFrom(JobTime time) const {
  return std::any_of(lines_.begin(), lines_.end(), [&](const RunEntry& line) {
    return line.is_cutoff() && line.scheduled_time >= time;
  });
}

bool RunEntries::HasRunRecordIn(JobTime first, JobTime last) const {
  return std::any_of(lines_.begin(), lines_.end(), [&](const RunEntry& line) {
    return line.is_run_record() && first <= line.scheduled_time && line.scheduled_time <= last;
  });
}

JobTime RunEntries::Latest() const {
  for (const RunEntry& line : lines_) {
    if (!line.is_pause()) return line.scheduled_time;
  }
  return {};
}

JobTime RunEntries::Oldest() const {
  return lines_.empty() || lines_.back().is_pause() ? JobTime() : lines_.back().scheduled_time;
}

// J5: a later mark is no substitute for the bar, because the mark may be withdrawn.
void RunEntries::Close(JobTime time, GapReason reason, JobTime now) {
  if (HasCutoffFrom(time)) return;
  Insert({.scheduled_time = time,
          .began = now,
          .how = std::string(kClosedFor).append(GapWord(reason))});
}

void RunEntries::Settle(JobTime time, JobTime now) {
  if (Latest() < time) Insert({.scheduled_time = time, .began = now, .how = "closed"});
}

void RunEntries::Resume(JobTime time, const JobPause& pause) {
  if (HasCutoffFrom(time)) return;
  Insert({time, "", absl::StrCat(pause.version), pause.at, "", "resumed", pause.by});
}

void RunEntries::Insert(RunEntry cutoff) {
  auto older = std::find_if(lines_.begin(), lines_.end(), [&](const RunEntry& line) {
    return line.scheduled_time < cutoff.scheduled_time;
  });
  // J5: below the oldest line, a bar would hide that marks were trimmed.
  if (older == lines_.end() && Oldest() != JobTime()) return;
  // A row of equal bars would push the marks out. The oldest line proves how far the list reaches.
  if (lines_.end() - older > 1 && older->is_cutoff() && older->how == cutoff.how) {
    older = lines_.erase(older);
  }
  lines_.insert(older, std::move(cutoff));
}

void RunEntries::ShowPause(const JobPause& pause) {
  const std::string version = absl::StrCat(pause.version);
  std::erase_if(lines_, [](const RunEntry& line) { return line.is_pause(); });
  for (RunEntry& line : lines_) {
    if (line.is_resume() && line.fence.empty()) line.fence = version;
  }
  if (!pause.paused) return;
  lines_.insert(lines_.begin(), {kPausedUntil, "", version, pause.at, "", "paused", pause.by});
}

void RunEntries::DropAfter(JobTime time) {
  std::erase_if(
      lines_, [&](const RunEntry& line) { return !line.is_pause() && line.scheduled_time > time; });
  // Else a run that ended while the clocks were ahead would remain the last success.
  for (RunEntry& line : lines_) {
    if (ParseJobTime(line.ended) > time) line.ended = absl::StrCat(time.time_since_epoch().count());
  }
}

}  // namespace holdfast::core
