#include "jobs/job_state.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/text.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::core {
namespace {

using GapKind = JobRecord::Gap::Kind;

struct GapRow {
  std::string_view word;
  GapKind kind;
  const char* text;
};

// In the order of GapReason.
constexpr std::array<GapRow, 9> kGapRows = {{
    {"forgotten", GapKind::kUnknown,
     "the records of that time may be lost (`unknown: run` treats such runs as missed, and catches "
     "up)"},
    {"unreported", GapKind::kUnknown, "a host claimed the run, and has not reported its start"},
    {"overtaken", GapKind::kMissed, "the job had already run for a later time"},
    {"changed", GapKind::kMissed, "the schedule was changed before a host started it"},
    {"late", GapKind::kMissed, "no host started it in time"},
    {"superseded", GapKind::kMissed, "no host started it before a later run was due"},
    {"unstartable", GapKind::kMissed, "its command could not be started"},
    {"overlap", GapKind::kSkipped, "the previous run was still in progress"},
    {"paused", GapKind::kSkipped, "the job was paused"},
}};

const GapRow& RowOfGap(GapReason reason) { return kGapRows[static_cast<std::size_t>(reason)]; }

// Stored numbers are bounded, so that sums of them cannot overflow.
std::int64_t StoredNumber(std::string_view text) {
  const std::int64_t number = ParseNumber<std::int64_t>(text).value_or(0);
  return IsCounter(number) ? number : 0;
}

std::int64_t UnixMs(JobTime time) { return time.time_since_epoch().count(); }

// Users' text must not add lines or fields, or make the record longer than job.lua reads.
void FitIntoField(std::string& text, std::string_view separators = "\n") {
  constexpr std::size_t kLongestField = 256;
  if (text.size() > kLongestField) text.resize(kLongestField);
  std::replace_if(
      text.begin(), text.end(), [&](char c) { return separators.find(c) != separators.npos; }, ' ');
}

constexpr std::size_t kLongestOrigin = 300;

// Returns an origin without its line number.
std::string_view FileOfOrigin(std::string_view origin) {
  return origin.substr(0, origin.rfind(':'));
}

// Reads "<hash>=<user>:<hash>=<user>". The name of a user has no colon.
std::map<std::uint64_t, std::string> ParseConflicts(const std::string& text) {
  std::map<std::uint64_t, std::string> conflicts;
  for (const absl::string_view entry : absl::StrSplit(text, ':')) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(entry, absl::MaxSplits('=', 1));
    if (const auto hash = ParseNumber<std::uint64_t>(parts.first)) conflicts[*hash] = parts.second;
  }
  return conflicts;
}

auto RankOfRun(const StartedRun& started) {
  const JobRecord::Run& run = started.run;
  return std::tie(run.ended, run.began, run.overlaps, run.fence, started.nonce, run.outcome,
                  run.owner);
}

}  // namespace

JobTime ParseJobTime(std::string_view text) { return JobTime(milliseconds(StoredNumber(text))); }

std::string JobTimeText(JobTime time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(UnixMs(time)),
                          absl::UTCTimeZone());
}

std::string_view GapWord(GapReason reason) { return RowOfGap(reason).word; }

std::optional<GapReason> ParseGapWord(std::string_view word) {
  for (std::size_t i = 0; i < kGapRows.size(); ++i) {
    if (kGapRows[i].word == word) return static_cast<GapReason>(i);
  }
  return std::nullopt;
}

JobRecord::Gap JobGap::AsPublicGap() const {
  const GapRow& row = RowOfGap(reason);
  return {first, last, row.kind, row.text, reason == GapReason::kFailedStart};
}

std::optional<SchedulerHeartbeat> SchedulerHeartbeat::Parse(std::string_view line) {
  const std::vector<std::string> fields = absl::StrSplit(ToAbsl(line), '\t');
  // The fields before this one are required. It is absent if there are no conflicts.
  constexpr std::size_t kConflictsField = 11;
  if (fields.size() < kConflictsField) return std::nullopt;
  const std::string conflicts = fields.size() > kConflictsField ? fields[kConflictsField] : "";
  const auto count = [&](int i) { return static_cast<std::size_t>(StoredNumber(fields[i])); };
  return SchedulerHeartbeat{fields[1],
                            {fields[2], StoredNumber(fields[3]), fields[4], fields[5], count(6),
                             count(7), ParseJobTime(fields[0])},
                            ParseJobTime(fields[8]),
                            fields[9],
                            fields[10] == "1",
                            ParseConflicts(conflicts)};
}

std::string SchedulerHeartbeat::Text() const {
  return absl::StrCat(UnixMs(scheduler.seen), "\t", id, "\t", scheduler.host, "\t", scheduler.pid,
                      "\t", scheduler.version, "\t", scheduler.file, "\t", scheduler.jobs, "\t",
                      scheduler.standing_by, "\t", UnixMs(loaded), "\t", sample, "\t",
                      stopped ? 1 : 0, conflicts.empty() ? "" : "\t",
                      absl::StrJoin(conflicts, ":", absl::PairFormatter("=")));
}

// Version 1.0.0 records no user, and removes that line. But a spool file is named after its user.
std::string ResponsibleScheduler::User() const {
  if (!recorded_user.empty()) return recorded_user;
  const std::string_view file = FileOfOrigin(origin);
  if (file.find(kSpoolFolder) == file.npos) return "";
  return std::string(file.substr(file.rfind('/') + 1));
}

bool ResponsibleScheduler::HasOwner(const std::string& user, std::string_view place) const {
  if (User() == user) return true;
  // The path does not show the user of a link to a spool file, or of a file with another name.
  const std::string own_origin = Printable(place, kLongestOrigin);
  return recorded_user.empty() && FileOfOrigin(origin) == FileOfOrigin(own_origin);
}

bool ServesTime(JobTime planned, JobTime time) {
  return IsClockReading(planned) && time < planned && planned < time + std::chrono::minutes(1);
}

JobState JobState::Parse(std::string_view text) {
  JobState state;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(text), '\n')) {
    state.ParseLine(ToStd(line));
  }
  return state;
}

void JobState::ParseLine(std::string_view line) {
  std::vector<std::string> fields;
  // The last field may contain colons.
  const auto is = [&](std::string_view head, int count) {
    if (!line.starts_with(head)) return false;
    fields = absl::StrSplit(ToAbsl(line.substr(head.size())), absl::MaxSplits(':', count - 1));
    return std::ssize(fields) == count;
  };
  const auto number = [&](std::size_t i) { return StoredNumber(fields[i]); };
  const auto at = [&](std::size_t i) { return ParseJobTime(fields[i]); };
  if (is("schedule:", 5)) {
    Note(JobSchedule{number(0), at(1), milliseconds(number(3)), fields[4]}, at(2));
  } else if (is("pause:", 4)) {
    Note(JobPause{number(0), number(1) != 0, at(2), fields[3]});
  } else if (is("reset:", 2)) {
    reset_ = {number(0), at(1)};
  } else if (is("success:", 1)) {
    last_success_ = at(0);
  } else if (is("trimmed:", 2)) {
    trimmed_failure_ = at(0);
    trimmed_unknown_ = at(1);
  } else if (is("listed:", 1)) {
    listed_ = at(0);
  } else if (is("sponsor:", 3)) {
    const std::pair<std::string, std::string> rest =
        absl::StrSplit(fields[2], absl::MaxSplits('\t', 1));
    if (const auto beat = SchedulerHeartbeat::Parse(rest.second)) {
      responsible_ = {number(0), at(1), rest.first, *beat};
    }
  } else if (is("owner:", 1)) {
    responsible_.recorded_user = fields[0];
  } else if (is("run:", 8)) {
    const auto ended = number(4) != 0 ? std::optional(at(4)) : std::nullopt;
    const auto fence = static_cast<std::uint64_t>(number(2));
    Note(StartedRun{{at(0), at(3), ended, fields[6], fields[7], fence, number(5) != 0}, fields[1]});
  } else if (is("repeat:", 1)) {
    if (const auto run = runs_.find(at(0)); run != runs_.end()) run->second.run.may_repeat = true;
  } else if (is("gap:", 4)) {
    const GapReason reason = ParseGapWord(fields[3]).value_or(GapReason::kForgotten);
    Note(JobGap{at(0), at(1), at(2), reason});
  }
}

std::string JobState::Text() const {
  std::string text;
  if (schedule_.number > 0) {
    absl::StrAppend(&text, "schedule:", schedule_.number, ":", UnixMs(schedule_.since), ":",
                    UnixMs(settled_), ":", schedule_.delay.count(), ":", schedule_.times, "\n");
  }
  if (pause_.version > 0) {
    absl::StrAppend(&text, "pause:", pause_.version, ":", pause_.paused ? 1 : 0, ":",
                    UnixMs(pause_.at), ":", pause_.by, "\n");
  }
  if (reset_.number > 0) {
    absl::StrAppend(&text, "reset:", reset_.number, ":", UnixMs(reset_.at), "\n");
  }
  if (last_success_ != JobTime()) absl::StrAppend(&text, "success:", UnixMs(last_success_), "\n");
  if (std::max(trimmed_failure_, trimmed_unknown_) != JobTime()) {
    absl::StrAppend(&text, "trimmed:", UnixMs(trimmed_failure_), ":", UnixMs(trimmed_unknown_),
                    "\n");
  }
  if (listed_ != JobTime()) absl::StrAppend(&text, "listed:", UnixMs(listed_), "\n");
  if (responsible_.number > 0) {
    absl::StrAppend(&text, "sponsor:", responsible_.number, ":", UnixMs(responsible_.since), ":",
                    responsible_.origin, "\t", responsible_.heartbeat.Text(), "\n");
    const std::string& user = responsible_.recorded_user;
    if (!user.empty()) absl::StrAppend(&text, "owner:", user, "\n");
  }
  for (const auto& [planned, started] : runs_) {
    const JobRecord::Run& run = started.run;
    absl::StrAppend(&text, "run:", UnixMs(planned), ":", started.nonce, ":", run.fence, ":",
                    UnixMs(run.began), ":", UnixMs(run.ended.value_or(JobTime())), ":",
                    run.overlaps ? 1 : 0, ":", run.outcome, ":", run.owner, "\n");
    if (run.may_repeat) absl::StrAppend(&text, "repeat:", UnixMs(planned), "\n");
  }
  for (const JobGap& gap : gaps_) {
    absl::StrAppend(&text, "gap:", UnixMs(gap.after), ":", UnixMs(gap.first), ":", UnixMs(gap.last),
                    ":", ToAbsl(GapWord(gap.reason)), "\n");
  }
  return text;
}

void JobState::Merge(JobState other) {
  Note(other.reset_);
  other.Note(reset_);
  Note(other.schedule_, other.settled_);
  Note(other.pause_);
  last_success_ = std::max(last_success_, other.last_success_);
  trimmed_failure_ = std::max(trimmed_failure_, other.trimmed_failure_);
  // What a merge trims may come from a stale copy, whose unknown outcomes are known by now.
  const JobTime unknown = std::max(trimmed_unknown_, other.trimmed_unknown_);
  List(other.listed_);
  if (other.responsible_.rank() > responsible_.rank()) responsible_ = other.responsible_;
  for (const auto& [planned, run] : other.runs_) Note(run);
  gaps_.insert(gaps_.end(), other.gaps_.begin(), other.gaps_.end());
  TidyGaps();
  trimmed_unknown_ = unknown;
}

void JobState::SetResponsibleScheduler(const SchedulerHeartbeat& heartbeat, std::string_view origin,
                                       std::string user) {
  FitIntoField(user);
  responsible_ = {responsible_.number + 1, schedule_.since, Printable(origin, kLongestOrigin),
                  heartbeat, std::move(user)};
}

void JobState::Note(StartedRun started) {
  JobRecord::Run& run = started.run;
  FitIntoField(started.nonce, "\n:");
  FitIntoField(run.outcome, "\n:");
  FitIntoField(run.owner);
  if (run.ended && run.outcome == "ok") last_success_ = std::max(last_success_, *run.ended);
  const auto [known, is_new] = runs_.try_emplace(run.planned, started);
  // J13: whichever copy is kept, the warning stays.
  run.may_repeat |= known->second.run.may_repeat;
  known->second.run.may_repeat = run.may_repeat;
  if (!is_new && RankOfRun(started) > RankOfRun(known->second)) known->second = started;
  std::erase_if(gaps_, [this](const JobGap& gap) { return HasRunFor(gap); });
  if (runs_.size() <= kKept) return;
  const auto& [planned, oldest] = *runs_.begin();
  trimmed_failure_ = std::max(trimmed_failure_, oldest.failed_at());
  if (!oldest.run.ended && !oldest.run.overlaps) {
    trimmed_unknown_ = std::max(trimmed_unknown_, planned);
  }
  runs_.erase(runs_.begin());
}

bool JobState::HasRunFor(const JobGap& gap) const {
  const auto run = runs_.lower_bound(gap.first);
  if (gap.first != gap.last || run == runs_.end()) return false;
  // J18: earlier releases close such a time as overtaken.
  const bool was_taken =
      gap.reason == GapReason::kUnreported || gap.reason == GapReason::kOvertaken;
  return run->first == gap.first || (was_taken && ServesTime(run->first, gap.first));
}

void JobState::Note(const JobGap& gap) {
  gaps_.push_back(gap);
  TidyGaps();
}

void JobState::TidyGaps() {
  std::sort(gaps_.begin(), gaps_.end(), [](const JobGap& a, const JobGap& b) {
    return std::tie(a.reason, a.first, a.after) < std::tie(b.reason, b.first, b.after);
  });
  const auto continues = [this](const JobGap& earlier, const JobGap& gap) {
    if (earlier.reason != gap.reason || gap.after > earlier.last) return false;
    if (gap.first <= earlier.last) return true;
    // A claimed run stays apart, because its host may still report it.
    if (gap.reason == GapReason::kUnreported) return false;
    // A run of another schedule may lie between two times of this schedule, and may be trimmed.
    if (runs_.size() >= kKept && earlier.last < runs_.begin()->first) return false;
    return runs_.upper_bound(earlier.last) == runs_.lower_bound(gap.first);
  };
  std::vector<JobGap> joined;
  for (const JobGap& gap : gaps_) {
    if (HasRunFor(gap)) continue;
    if (!joined.empty() && continues(joined.back(), gap)) {
      joined.back().last = std::max(joined.back().last, gap.last);
    } else {
      joined.push_back(gap);
    }
  }
  gaps_.clear();
  for (const JobGap& gap : joined) {
    const auto replaces = [&gap](const JobGap& other) {
      return other.reason > gap.reason && other.first <= gap.first && gap.last <= other.last;
    };
    if (std::none_of(joined.begin(), joined.end(), replaces)) gaps_.push_back(gap);
  }
  std::stable_sort(gaps_.begin(), gaps_.end(),
                   [](const JobGap& a, const JobGap& b) { return a.last < b.last; });
  for (; gaps_.size() > kKept; gaps_.erase(gaps_.begin())) {
    if (RowOfGap(gaps_.front().reason).kind != GapKind::kUnknown) continue;
    trimmed_unknown_ = std::max(trimmed_unknown_, gaps_.front().last);
  }
}

void JobState::Note(JobPause pause) {
  FitIntoField(pause.by);
  if (pause.rank() > pause_.rank()) pause_ = std::move(pause);
}

void JobState::Note(const JobSchedule& schedule, JobTime settled) {
  if (schedule.rank() < schedule_.rank()) return;
  settled_ = schedule.rank() == schedule_.rank() ? std::max(settled_, settled) : settled;
  schedule_ = schedule;
}

// J11: a copy that has not seen the reset must not bring back what lay in the future.
void JobState::Note(const JobReset& reset) {
  if (reset.rank() <= reset_.rank()) return;
  reset_ = reset;
  for (JobTime* const time : {&settled_, &schedule_.since, &pause_.at, &last_success_,
                              &trimmed_failure_, &trimmed_unknown_}) {
    *time = std::min(*time, reset.at);
  }
  runs_.erase(runs_.upper_bound(reset.at), runs_.end());
  for (auto& [planned, started] : runs_) {
    if (started.run.ended > reset.at) started.run.ended = reset.at;
  }
  std::erase_if(gaps_, [&](const JobGap& gap) { return gap.first > reset.at; });
  for (JobGap& gap : gaps_) gap.last = std::min(gap.last, reset.at);
  TidyGaps();
}

JobTime JobState::OutcomeEnd(JobTime time) const {
  JobTime end = runs_.contains(time) ? time : JobTime();
  for (const JobGap& gap : gaps_) {
    if (gap.first <= time && time <= gap.last) end = std::max(end, gap.last);
  }
  return end;
}

JobTime JobState::NextOutcome(JobTime time) const {
  const auto run = runs_.upper_bound(time);
  JobTime next = run == runs_.end() ? JobTime::max() : run->first;
  for (const JobGap& gap : gaps_) {
    if (gap.first > time) next = std::min(next, gap.first);
  }
  return next;
}

JobTime JobState::Decided() const {
  return std::max(settled_, runs_.empty() ? JobTime() : runs_.rbegin()->first);
}

}  // namespace holdfast::core
