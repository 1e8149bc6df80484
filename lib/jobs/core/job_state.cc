#include "jobs/core/job_state.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

// Whether a run that is not recorded was skipped, was missed, or has an unknown outcome.
using GapKind = JobRecord::Gap::Kind;

// How a GapReason is stored, and how it is shown to users.
struct GapReasonInfo {
  std::string_view word;  // As stored on the nodes.
  GapKind kind;           // Skipped, missed or unknown.
  const char* text;       // The explanation for users.
};

// One row for each GapReason, in the order of that enum.
constexpr std::array<GapReasonInfo, 9> kGapReasonInfos = {{
    {"forgotten", GapKind::kUnknown,
     "the records of that time may be lost (`unknown: run` treats such runs as missed, and catches "
     "up)"},
    {"unreported", GapKind::kUnknown, "a host claimed the run, and has not reported its start"},
    {"overtaken", GapKind::kMissed, "the job had already run for a later time"},
    {"changed", GapKind::kMissed, "the schedule was changed or removed before a host started it"},
    {"late", GapKind::kMissed, "no host started it in time"},
    {"superseded", GapKind::kMissed, "no host started it before a later run was due"},
    {"unstartable", GapKind::kMissed, "its command could not be started"},
    {"overlap", GapKind::kSkipped, "the previous run was still in progress"},
    {"paused", GapKind::kSkipped, "the job was paused"},
}};

const GapReasonInfo& InfoOfGapReason(GapReason reason) {
  return kGapReasonInfos[static_cast<std::size_t>(reason)];
}

constexpr std::size_t kLongestRecord = 24'000;  // job.lua reads no more.
constexpr std::size_t kLongestField = 256;
constexpr std::size_t kLongestShortField = 100;

// Shortens a user's text, and replaces `separators` in it with blanks. The text must not add lines
// or fields to the job record, or make it longer than job.lua reads.
void SanitizeField(std::string& text, std::string_view separators = "\n",
                   std::size_t longest = kLongestField) {
  if (text.size() > longest) text.resize(longest);
  std::ranges::replace_if(text, [&](char c) { return separators.contains(c); }, ' ');
}

// Orders two copies of one run. A merge keeps the higher one, and so prefers a copy with an end.
// The mark goes before the owner, because format 8 may cut it off a long owner, and leave the tab.
auto RankOfRun(const StartedRun& started) {
  const JobRecord::Run& run = started.run;
  return std::tie(run.ended, run.began, run.overlaps, run.fence, started.nonce, run.outcome,
                  started.mark, run.owner);
}

// Reads the fields of one line of a job record, from left to right.
class JobRecordLineReader {
 public:
  explicit JobRecordLineReader(std::string_view line) : line_(line) {}

  // Whether the line begins with `head`, followed by `field_count` fields. If it does, the Next
  // functions return these fields. Colons separate the fields, but the last one may contain colons.
  bool Matches(std::string_view head, int field_count) {
    if (!line_.starts_with(head)) return false;
    fields_ =
        absl::StrSplit(ToAbsl(line_.substr(head.size())), absl::MaxSplits(':', field_count - 1));
    return std::ssize(fields_) == field_count;
  }

  const std::string& NextText() {
    const std::string& field = fields_[next_field_];
    ++next_field_;
    return field;
  }
  std::int64_t NextNumber() { return ParseStoredNumber(NextText()); }
  // Reads the next field as a boolean, which is stored as 0 or 1.
  bool NextFlag() { return NextNumber() != 0; }
  JobTime NextTime() { return ParseJobTime(NextText()); }

 private:
  const std::string_view line_;
  std::vector<std::string> fields_;
  std::size_t next_field_ = 0;
};

// Parses a UTC offset in milliseconds, which may be negative. Returns nothing if it is invalid.
std::optional<milliseconds> ParseUtcOffset(std::string_view text) {
  constexpr milliseconds kLargestOffset = std::chrono::hours(24);
  const std::optional<std::int64_t> number = ParseNumber<std::int64_t>(text);
  if (!number) return std::nullopt;
  const milliseconds offset(*number);
  if (offset < -kLargestOffset || offset > kLargestOffset) return std::nullopt;
  return offset;
}

// Parses the fields of a line that begins with "run:".
StartedRun ReadRunLine(JobRecordLineReader& line) {
  StartedRun started;
  JobRecord::Run& run = started.run;
  run.planned = line.NextTime();
  started.nonce = line.NextText();
  run.fence = static_cast<std::uint64_t>(line.NextNumber());
  run.began = line.NextTime();
  const JobTime ended = line.NextTime();
  if (ended != JobTime()) run.ended = ended;
  run.overlaps = line.NextFlag();
  run.outcome = line.NextText();
  started.SetMarkedOwner(line.NextText());
  return started;
}

}  // namespace

std::string_view GapReasonWord(GapReason reason) { return InfoOfGapReason(reason).word; }

std::optional<GapReason> ParseGapReasonWord(std::string_view word) {
  for (std::size_t i = 0; i < kGapReasonInfos.size(); ++i) {
    if (kGapReasonInfos[i].word == word) return static_cast<GapReason>(i);
  }
  return std::nullopt;
}

JobRecord::Gap JobGap::AsPublicGap() const {
  const GapReasonInfo& info = InfoOfGapReason(reason);
  return {first, last, info.kind, info.text, reason == GapReason::kFailedStart};
}

JobRecord::Run StartedRun::AsPublicRun() const {
  JobRecord::Run shown = run;
  shown.planned = scheduled_time();
  shown.recovery = recovery();
  const bool only_seems_timed = recovery() > 0 && !HasTimeOfTimerRun(shown.planned);
  if (only_seems_timed && run.trigger == Trigger::kTimer) shown.trigger = Trigger::kSchedule;
  return shown;
}

void StartedRun::SetMarkedOwner(std::string_view stored) {
  const std::size_t tab = stored.rfind('\t');
  mark.reset();
  if (tab != stored.npos) mark = ParseNumber<std::uint8_t>(stored.substr(tab + 1));
  run.owner = mark ? stored.substr(0, tab) : stored;
}

std::string StartedRun::MarkedOwner() const {
  return mark ? absl::StrCat(run.owner, "\t", *mark) : run.owner;
}

JobRecord::Gap RefusedRun::AsPublicGap() const {
  if (reason) {
    const GapReasonInfo& info = InfoOfGapReason(*reason);
    return {.first = time,
            .last = time,
            .kind = info.kind,
            .reason = info.text,
            .refused_at = refused_at};
  }
  return {.first = time,
          .last = time,
          .kind = GapKind::kUnknown,
          .reason = "it was refused, as it may be a repeat (--unknown run accepts that)",
          .refused_at = refused_at};
}

bool TimerRunCountsFor(const JobRecord::Run& run, JobTime scheduled_time) {
  return run.trigger == Trigger::kTimer && scheduled_time < run.planned &&
         run.planned < scheduled_time + std::chrono::minutes(1);
}

JobState JobState::Parse(std::string_view text) {
  JobState state;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(text), '\n')) {
    state.ParseLine(ToStd(line));
  }
  return state;
}

void JobState::ParseLine(std::string_view text) {
  JobRecordLineReader line(text);
  if (line.Matches("schedule:", /*field_count=*/5)) {
    JobSchedule schedule;
    schedule.number = line.NextNumber();
    schedule.since = line.NextTime();
    const JobTime settled = line.NextTime();
    schedule.delay = milliseconds(line.NextNumber());
    schedule.zone_and_expression = line.NextText();
    MergeFact(schedule, settled);
  } else if (line.Matches("offset:", /*field_count=*/3)) {
    const std::int64_t schedule_number = line.NextNumber();
    const JobTime settled = line.NextTime();
    const bool is_current = schedule_number == schedule_.number && settled == settled_up_to_;
    if (is_current) SettleUpTo(settled, ParseUtcOffset(line.NextText()));
  } else if (line.Matches("pause:", /*field_count=*/4)) {
    JobPause pause;
    pause.version = line.NextNumber();
    pause.paused = line.NextFlag();
    pause.at = line.NextTime();
    pause.by = line.NextText();
    MergeFact(std::move(pause));
  } else if (line.Matches("reset:", /*field_count=*/2)) {
    reset_.number = line.NextNumber();
    reset_.at = line.NextTime();
  } else if (line.Matches("success:", /*field_count=*/1)) {
    last_success_ = line.NextTime();
  } else if (line.Matches("trimmed:", /*field_count=*/2)) {
    last_trimmed_failure_at_ = line.NextTime();
    latest_trimmed_unknown_run_ = line.NextTime();
  } else if (line.Matches("listed:", /*field_count=*/1)) {
    last_loaded_at_ = line.NextTime();
  } else if (line.Matches("sponsor:", /*field_count=*/3)) {
    // "sponsor" is the stored word for the scheduler that is responsible for the job.
    const std::int64_t number = line.NextNumber();
    const JobTime since = line.NextTime();
    const std::pair<std::string, std::string> origin_and_heartbeat =
        absl::StrSplit(line.NextText(), absl::MaxSplits('\t', 1));
    if (const auto heartbeat = SchedulerHeartbeat::Parse(origin_and_heartbeat.second)) {
      responsible_scheduler_ = {number, since, origin_and_heartbeat.first, *heartbeat};
    }
  } else if (line.Matches("owner:", /*field_count=*/1)) {
    responsible_scheduler_.recorded_user = line.NextText();
  } else if (line.Matches("dropped:", /*field_count=*/1)) {
    NoteDroppedAt(line.NextTime());
  } else if (text == "guess:open") {
    NoteGuess(RetirementGuess::kOpen);
  } else if (text == "guess:proven") {
    NoteGuess(RetirementGuess::kProven);
  } else if (line.Matches("limit:", /*field_count=*/2)) {
    time_limit_.loaded_at = line.NextTime();
    time_limit_.limit = milliseconds(line.NextNumber());
  } else {
    ParseHistoryLine(text);
  }
}

void JobState::ParseHistoryLine(std::string_view text) {
  JobRecordLineReader line(text);
  if (line.Matches("run:", /*field_count=*/8)) {
    MergeFact(ReadRunLine(line));
  } else if (line.Matches("repeat:", /*field_count=*/1)) {
    MergeRunDetails({.planned = line.NextTime(), .may_repeat = true});
  } else if (line.Matches("timer:", /*field_count=*/1)) {
    MergeRunDetails({.planned = line.NextTime(), .trigger = Trigger::kTimer});
  } else if (line.Matches("for:", /*field_count=*/2)) {
    JobRecord::Run details = {.planned = line.NextTime(), .trigger = Trigger::kRepeat};
    if (const JobTime time = line.NextTime(); time != JobTime()) details.repeat_of = time;
    MergeRunDetails(details);
  } else if (line.Matches("output:", /*field_count=*/2)) {
    JobRecord::Run details = {.planned = line.NextTime()};
    if (absl::Base64Unescape(line.NextText(), &details.output)) MergeRunDetails(details);
  } else if (line.Matches("retries:", /*field_count=*/2)) {
    MergeRunDetails({.planned = line.NextTime(), .retries = static_cast<int>(line.NextNumber())});
  } else if (line.Matches("unlocked:", /*field_count=*/1)) {
    MergeRunDetails({.planned = line.NextTime(), .lock_lost = true});
  } else if (line.Matches("unstartable:", /*field_count=*/3)) {
    MergeFact(JobRecord::FailedStart{
        .planned = line.NextTime(), .host = line.NextText(), .reason = line.NextText()});
  } else if (line.Matches("ack:", /*field_count=*/3)) {
    MergeFact(JobRecord::Acknowledgement{
        .up_to = line.NextTime(), .at = line.NextTime(), .by = line.NextText()});
  } else if (line.Matches("gap:", /*field_count=*/4)) {
    JobGap gap;
    gap.exclusive_start = line.NextTime();
    gap.first = line.NextTime();
    gap.last = line.NextTime();
    gap.reason = ParseGapReasonWord(line.NextText()).value_or(GapReason::kForgotten);
    MergeFact(gap);
  } else if (line.Matches("refused:", /*field_count=*/3)) {
    MergeFact(RefusedRun{.time = line.NextTime(),
                         .window = milliseconds(line.NextNumber()),
                         .refused_at = line.NextTime()});
  } else if (line.Matches("unrun:", /*field_count=*/4)) {
    MergeFact(RefusedRun{.time = line.NextTime(),
                         .window = milliseconds(line.NextNumber()),
                         .refused_at = line.NextTime(),
                         .reason = ParseGapReasonWord(line.NextText())});
  }
}

std::string JobState::Text() const {
  std::string text;
  if (schedule_.number > 0) {
    absl::StrAppend(&text, "schedule:", schedule_.number, ":", UnixMs(schedule_.since), ":",
                    UnixMs(settled_up_to_), ":", schedule_.delay.count(), ":",
                    schedule_.zone_and_expression, "\n");
    if (settled_utc_offset_) {
      absl::StrAppend(&text, "offset:", schedule_.number, ":", UnixMs(settled_up_to_), ":",
                      settled_utc_offset_->count(), "\n");
    }
  }
  if (pause_.version > 0) {
    absl::StrAppend(&text, "pause:", pause_.version, ":", pause_.paused ? 1 : 0, ":",
                    UnixMs(pause_.at), ":", pause_.by, "\n");
  }
  if (reset_.number > 0) {
    absl::StrAppend(&text, "reset:", reset_.number, ":", UnixMs(reset_.at), "\n");
  }
  if (last_success_ != JobTime()) absl::StrAppend(&text, "success:", UnixMs(last_success_), "\n");
  if (std::max(last_trimmed_failure_at_, latest_trimmed_unknown_run_) != JobTime()) {
    absl::StrAppend(&text, "trimmed:", UnixMs(last_trimmed_failure_at_), ":",
                    UnixMs(latest_trimmed_unknown_run_), "\n");
  }
  if (last_loaded_at_ != JobTime()) {
    absl::StrAppend(&text, "listed:", UnixMs(last_loaded_at_), "\n");
  }
  if (responsible_scheduler_.number > 0) {
    absl::StrAppend(&text, "sponsor:", responsible_scheduler_.number, ":",
                    UnixMs(responsible_scheduler_.schedule_since), ":",
                    responsible_scheduler_.origin, "\t", responsible_scheduler_.heartbeat.Text(),
                    "\n");
    const std::string& user = responsible_scheduler_.recorded_user;
    if (!user.empty()) absl::StrAppend(&text, "owner:", user, "\n");
    const JobTime dropped_at = responsible_scheduler_.dropped_at;
    if (dropped_at != JobTime()) absl::StrAppend(&text, "dropped:", UnixMs(dropped_at), "\n");
    if (responsible_scheduler_.guess == RetirementGuess::kOpen) text += "guess:open\n";
    if (responsible_scheduler_.guess == RetirementGuess::kProven) text += "guess:proven\n";
  }
  if (time_limit_.loaded_at != JobTime()) {
    absl::StrAppend(&text, "limit:", UnixMs(time_limit_.loaded_at), ":", time_limit_.limit.count(),
                    "\n");
  }
  const std::string history = HistoryText(/*with_outputs=*/true);
  const bool fits = text.size() + history.size() < kLongestRecord;
  return text + (fits ? history : HistoryText(/*with_outputs=*/false));
}

std::string JobState::HistoryText(bool with_outputs) const {
  std::string text;
  for (const auto& [planned, started] : runs_) {
    const JobRecord::Run& run = started.run;
    absl::StrAppend(&text, "run:", UnixMs(planned), ":", started.nonce, ":", run.fence, ":",
                    UnixMs(run.began), ":", UnixMs(run.ended.value_or(JobTime())), ":",
                    run.overlaps ? 1 : 0, ":", run.outcome, ":", started.MarkedOwner(), "\n");
    if (run.may_repeat) absl::StrAppend(&text, "repeat:", UnixMs(planned), "\n");
    if (run.trigger == Trigger::kTimer) absl::StrAppend(&text, "timer:", UnixMs(planned), "\n");
    if (run.trigger == Trigger::kRepeat) {
      absl::StrAppend(&text, "for:", UnixMs(planned), ":",
                      UnixMs(run.repeat_of.value_or(JobTime())), "\n");
    }
    if (run.retries > 0) {
      absl::StrAppend(&text, "retries:", UnixMs(planned), ":", run.retries, "\n");
    }
    if (run.lock_lost) absl::StrAppend(&text, "unlocked:", UnixMs(planned), "\n");
    if (with_outputs && !run.output.empty()) {
      absl::StrAppend(&text, "output:", UnixMs(planned), ":", absl::Base64Escape(run.output), "\n");
    }
  }
  for (const JobGap& gap : gaps_) {
    absl::StrAppend(&text, "gap:", UnixMs(gap.exclusive_start), ":", UnixMs(gap.first), ":",
                    UnixMs(gap.last), ":", ToAbsl(GapReasonWord(gap.reason)), "\n");
  }
  for (const RefusedRun& refused : refused_runs_) {
    absl::StrAppend(&text, refused.reason ? "unrun:" : "refused:", UnixMs(refused.time), ":",
                    refused.window.count(), ":", UnixMs(refused.refused_at));
    if (refused.reason) absl::StrAppend(&text, ":", ToAbsl(GapReasonWord(*refused.reason)));
    text += "\n";
  }
  for (const JobRecord::FailedStart& start : failed_starts_) {
    absl::StrAppend(&text, "unstartable:", UnixMs(start.planned), ":", start.host, ":",
                    start.reason, "\n");
  }
  for (const JobRecord::Acknowledgement& each : acknowledgements_) {
    absl::StrAppend(&text, "ack:", UnixMs(each.up_to), ":", UnixMs(each.at), ":", each.by, "\n");
  }
  return text;
}

void JobState::Merge(JobState other) {
  MergeFact(other.reset_);
  other.MergeFact(reset_);
  MergeFact(other.schedule_, other.settled_up_to_);
  if (other.schedule_.rank() == schedule_.rank()) {
    SettleUpTo(other.settled_up_to_, other.settled_utc_offset_);
  }
  MergeFact(other.pause_);
  MergeFact(other.time_limit_);
  last_success_ = std::max(last_success_, other.last_success_);
  last_trimmed_failure_at_ = std::max(last_trimmed_failure_at_, other.last_trimmed_failure_at_);
  // History that this merge trims must not raise `latest_trimmed_unknown_run_`: an outdated copy
  // may call an outcome unknown that is known by now. So this value is restored at the end.
  const JobTime latest_trimmed_unknown_run =
      std::max(latest_trimmed_unknown_run_, other.latest_trimmed_unknown_run_);
  NoteLoadedAt(other.last_loaded_at_);
  if (other.responsible_scheduler_.rank() > responsible_scheduler_.rank()) {
    responsible_scheduler_ = other.responsible_scheduler_;
  }
  for (const auto& [planned, run] : other.runs_) MergeFact(run);
  gaps_.append_range(other.gaps_);
  JoinAndTrimGaps();
  refused_runs_.append_range(other.refused_runs_);
  TidyRefusedRuns();
  for (JobRecord::FailedStart& start : other.failed_starts_) MergeFact(std::move(start));
  for (JobRecord::Acknowledgement& each : other.acknowledgements_) MergeFact(std::move(each));
  latest_trimmed_unknown_run_ = latest_trimmed_unknown_run;
}

void JobState::SetResponsibleScheduler(const SchedulerHeartbeat& heartbeat, std::string_view origin,
                                       std::string user) {
  SanitizeField(user);
  responsible_scheduler_ = {responsible_scheduler_.number + 1, schedule_.since,
                            Printable(origin, kMaxOriginLength), heartbeat, std::move(user)};
  // The record does not need these.
  responsible_scheduler_.heartbeat.job_set_hash.clear();
  responsible_scheduler_.heartbeat.predecessor_id.clear();
}

void JobState::MergeFact(StartedRun started) {
  JobRecord::Run& run = started.run;
  SanitizeField(started.nonce, "\n:");
  SanitizeField(run.outcome, "\n:");
  SanitizeField(run.owner);
  if (run.ended && run.outcome == "ok") last_success_ = std::max(last_success_, *run.ended);
  if (run.trigger == Trigger::kSchedule && HasTimeOfTimerRun(run.planned)) {
    run.trigger = Trigger::kTimer;
  }
  StartedRun& stored = runs_.try_emplace(run.planned, started).first->second;
  if (RankOfRun(started) > RankOfRun(stored)) std::swap(stored, started);
  // The copy that loses may be the only one with the details, which the nodes' votes lack.
  MergeRunDetails(started.run);
  std::erase_if(gaps_, [this](const JobGap& gap) { return IsGapFilledByRun(gap); });
  TidyRefusedRuns();
  if (runs_.size() > kMostRunsOrGaps) TrimOldestRun();
}

void JobState::MergeRunDetails(const JobRecord::Run& details) {
  const auto found = runs_.find(details.planned);
  if (found == runs_.end()) return;
  JobRecord::Run& run = found->second.run;
  run.may_repeat |= details.may_repeat;
  run.lock_lost |= details.lock_lost;
  run.trigger = std::max(run.trigger, details.trigger);
  run.repeat_of = std::max(run.repeat_of, details.repeat_of);
  run.retries = std::max(run.retries, details.retries);
  run.output = std::max(run.output, details.output);
  if (run.output.empty()) return;
  if (run.output.size() > kLongestOutput) run.output.erase(0, run.output.size() - kLongestOutput);
  int output_count = 0;
  for (auto latest = runs_.rbegin(); latest != runs_.rend(); ++latest) {
    std::string& output = latest->second.run.output;
    if (!output.empty()) ++output_count;
    if (output_count > kMostOutputs) output.clear();
  }
}

void JobState::TrimOldestRun() {
  const auto& [planned, oldest] = *runs_.begin();
  if (!WasRecovered(planned)) {
    last_trimmed_failure_at_ = std::max(last_trimmed_failure_at_, oldest.failed_at());
    if (!oldest.run.ended && !oldest.run.overlaps) {
      latest_trimmed_unknown_run_ = std::max(latest_trimmed_unknown_run_, oldest.scheduled_time());
    }
  }
  runs_.erase(runs_.begin());
}

bool JobState::WasRecovered(JobTime time) const {
  const auto next = runs_.upper_bound(time);
  return next != runs_.end() && next->second.scheduled_time() <= time;
}

bool JobState::IsGapFilledByRun(const JobGap& gap) const {
  const auto run = runs_.lower_bound(gap.first);
  if (gap.first != gap.last || run == runs_.end()) return false;
  // A run that cron or a systemd timer starts just after a scheduled time counts as the run for
  // that time (J18). While such a run is in progress, schedulers record the time as claimed by a
  // host. They write kUnreported for that, and records of earlier formats have kOvertaken.
  const bool was_claimed =
      gap.reason == GapReason::kUnreported || gap.reason == GapReason::kOvertaken;
  // A recovery is stored like such a run, but stands only for its own scheduled time (J26).
  const JobRecord::Run next = run->second.AsPublicRun();
  const bool counts_for_gap = next.planned == gap.first || TimerRunCountsFor(next, gap.first);
  return run->first == gap.first || (was_claimed && counts_for_gap);
}

void JobState::MergeFact(const JobGap& gap) {
  gaps_.push_back(gap);
  JoinAndTrimGaps();
  TidyRefusedRuns();
}

void JobState::MergeFact(const RefusedRun& refused) {
  refused_runs_.push_back(refused);
  TidyRefusedRuns();
}

void JobState::TidyRefusedRuns() {
  // Of the entries for one run, the first in this order stays: that with the most precise reason.
  std::ranges::sort(refused_runs_, std::greater(), [](const RefusedRun& refused) {
    return std::tuple(refused.reason, -UnixMs(refused.time), refused.window, refused.refused_at);
  });
  std::vector<RefusedRun> kept;
  for (const RefusedRun& refused : refused_runs_) {
    const auto is_its_run = [&refused](const auto& run) {
      return refused.Covers(run.second.scheduled_time());
    };
    const auto lists_it = [&refused](const RefusedRun& other) {
      return other.Covers(refused.time);
    };
    const bool has_outcome =
        std::ranges::any_of(runs_, is_its_run) || EndOfRunOrGapCovering(refused.time) != JobTime();
    if (!has_outcome && std::ranges::none_of(kept, lists_it)) kept.push_back(refused);
  }
  std::ranges::stable_sort(kept, {}, &RefusedRun::time);
  // Skips are counted apart, so that they cannot displace the outcomes that raise an alert.
  std::size_t skips = 0;
  std::size_t others = 0;
  refused_runs_.clear();
  for (auto latest = kept.rbegin(); latest != kept.rend(); ++latest) {
    std::size_t& count = latest->reason == GapReason::kOverlap ? skips : others;
    ++count;
    if (count <= kMostRunsOrGaps) refused_runs_.insert(refused_runs_.begin(), *latest);
  }
}

bool JobState::CanJoinGaps(const JobGap& earlier, const JobGap& later) const {
  if (earlier.reason != later.reason || later.exclusive_start > earlier.last) return false;
  if (later.first <= earlier.last) return true;
  // A time that a host has claimed is not joined to others, because that host may still report its
  // run, which then replaces the gap.
  if (later.reason == GapReason::kUnreported) return false;
  // A run of another schedule may lie between the gaps. If they are older than all runs that the
  // record still has, that cannot be ruled out.
  if (runs_.size() >= kMostRunsOrGaps && earlier.last < runs_.begin()->first) return false;
  const bool has_run_between = runs_.upper_bound(earlier.last) != runs_.lower_bound(later.first);
  return !has_run_between;
}

void JobState::JoinAndTrimGaps() {
  std::ranges::sort(gaps_, [](const JobGap& a, const JobGap& b) {
    return std::tie(a.reason, a.first, a.exclusive_start) <
           std::tie(b.reason, b.first, b.exclusive_start);
  });
  std::vector<JobGap> joined;
  for (const JobGap& gap : gaps_) {
    if (IsGapFilledByRun(gap)) continue;
    if (!joined.empty() && CanJoinGaps(joined.back(), gap)) {
      joined.back().last = std::max(joined.back().last, gap.last);
    } else {
      joined.push_back(gap);
    }
  }
  gaps_.clear();
  for (const JobGap& gap : joined) {
    const auto replaces_gap = [&gap](const JobGap& other) {
      return other.reason > gap.reason && other.first <= gap.first && gap.last <= other.last;
    };
    if (std::ranges::none_of(joined, replaces_gap)) gaps_.push_back(gap);
  }
  std::ranges::stable_sort(gaps_, {}, &JobGap::last);
  while (gaps_.size() > kMostRunsOrGaps) {
    const JobGap& oldest = gaps_.front();
    if (InfoOfGapReason(oldest.reason).kind == GapKind::kUnknown) {
      latest_trimmed_unknown_run_ = std::max(latest_trimmed_unknown_run_, oldest.last);
    }
    gaps_.erase(gaps_.begin());
  }
}

void JobState::MergeFact(JobPause pause) {
  SanitizeField(pause.by);
  if (pause.rank() > pause_.rank()) pause_ = std::move(pause);
}

void JobState::MergeFact(const JobTimeLimit& time_limit) {
  if (time_limit.rank() > time_limit_.rank()) time_limit_ = time_limit;
}

void JobState::MergeFact(JobRecord::FailedStart failed_start) {
  SanitizeField(failed_start.host, "\n:", kLongestShortField);
  SanitizeField(failed_start.reason);
  const auto same = std::ranges::find_if(failed_starts_, [&](const JobRecord::FailedStart& known) {
    return known.host == failed_start.host && known.reason == failed_start.reason;
  });
  if (same == failed_starts_.end()) {
    failed_starts_.push_back(std::move(failed_start));
  } else {
    same->planned = std::max(same->planned, failed_start.planned);
  }
  std::ranges::sort(failed_starts_, std::greater(), [](const JobRecord::FailedStart& start) {
    return std::tie(start.planned, start.host, start.reason);
  });
  if (failed_starts_.size() > kMostFailedStarts) failed_starts_.pop_back();
}

void JobState::MergeFact(JobRecord::Acknowledgement acknowledgement) {
  SanitizeField(acknowledgement.by, "\n", kLongestShortField);
  const auto rank = [](const JobRecord::Acknowledgement& each) {
    return std::tie(each.at, each.up_to, each.by);
  };
  const auto next =
      std::ranges::lower_bound(acknowledgements_, rank(acknowledgement), std::greater(), rank);
  if (next != acknowledgements_.end() && rank(*next) == rank(acknowledgement)) return;
  acknowledgements_.insert(next, std::move(acknowledgement));
  if (acknowledgements_.size() > kMostAcknowledgements) acknowledgements_.pop_back();
}

void JobState::MergeFact(const JobSchedule& schedule, JobTime settled) {
  if (schedule.rank() < schedule_.rank()) return;
  const bool is_same_schedule = schedule.rank() == schedule_.rank();
  if (!is_same_schedule || settled > settled_up_to_) settled_utc_offset_.reset();
  settled_up_to_ = is_same_schedule ? std::max(settled_up_to_, settled) : settled;
  schedule_ = schedule;
}

void JobState::SettleUpTo(JobTime time, std::optional<milliseconds> utc_offset) {
  // Of two offsets for one time, the larger one stays, because it settles the later local time.
  if (std::tie(time, utc_offset) <= std::tie(settled_up_to_, settled_utc_offset_)) return;
  settled_up_to_ = time;
  settled_utc_offset_ = utc_offset;
}

// An operator resets a job when a wrong clock has dated its history in the future. So history after
// the moment of the reset is removed, and other future times are moved back to that moment. Merge()
// resets both copies, so that an outdated copy cannot bring that history back (J11).
void JobState::MergeFact(const JobReset& reset) {
  if (reset.rank() <= reset_.rank()) return;
  reset_ = reset;
  if (settled_up_to_ > reset.at) settled_utc_offset_.reset();
  for (JobTime* const time :
       {&settled_up_to_, &schedule_.since, &pause_.at, &last_success_, &last_trimmed_failure_at_,
        &latest_trimmed_unknown_run_, &time_limit_.loaded_at}) {
    *time = std::min(*time, reset.at);
  }
  runs_.erase(runs_.upper_bound(reset.at), runs_.end());
  for (auto& [planned, started] : runs_) {
    if (started.run.ended > reset.at) started.run.ended = reset.at;
  }
  std::erase_if(gaps_, [&](const JobGap& gap) { return gap.first > reset.at; });
  std::erase_if(refused_runs_, [&](const RefusedRun& refused) { return refused.time > reset.at; });
  std::erase_if(failed_starts_, [&](const auto& start) { return start.planned > reset.at; });
  std::erase_if(acknowledgements_, [&](const auto& each) { return each.up_to > reset.at; });
  for (JobGap& gap : gaps_) gap.last = std::min(gap.last, reset.at);
  JoinAndTrimGaps();
}

JobTime JobState::EndOfRunOrGapCovering(JobTime time) const {
  JobTime end = runs_.contains(time) ? time : JobTime();
  for (const JobGap& gap : gaps_) {
    if (gap.first <= time && time <= gap.last) end = std::max(end, gap.last);
  }
  return end;
}

JobTime JobState::NextTimeWithOutcome(JobTime time) const {
  const auto run = runs_.upper_bound(time);
  JobTime next = run == runs_.end() ? JobTime::max() : run->first;
  for (const JobGap& gap : gaps_) {
    if (gap.first > time) next = std::min(next, gap.first);
  }
  return next;
}

JobTime JobState::LatestDecidedTime() const {
  return std::max(settled_up_to_, runs_.empty() ? JobTime() : runs_.rbegin()->first);
}

}  // namespace holdfast::core
