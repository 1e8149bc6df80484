// `holdfast jobs` and `holdfast jobs history`.
#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "base/time.h"
#include "cli/common/exit_codes.h"
#include "cli/common/report.h"
#include "cli/common/usage.h"
#include "cli/jobs/command/jobs_command.h"
#include "cli/jobs/daemon/run_words.h"
#include "cli/jobs/job_log.h"
#include "jobs/job_health.h"
#include "jobs/scheduler_io.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {
namespace {

// A job as `holdfast jobs` and `holdfast jobs history` show it.
struct JobView {
  JobView(const JobRecord& job, const JobsReading& reading);

  bool Has(JobProblem::Kind kind) const;

  const JobRecord& record;
  std::vector<JobOutcome> outcomes;
  std::vector<JobProblem> problems;
  std::vector<JobRecord::Time> next = {};
  bool disabled = false;  // In the file.
  // The stored schedule, or else that of the file.
  std::optional<JobRecord::Schedule> schedule = record.schedule;
};

// Returns "ran", "skipped", "missed" or "unknown".
const char* OutcomeWord(const JobOutcome& outcome) {
  if (outcome.run) return "ran";
  if (outcome.kind == JobOutcome::Kind::kSkipped) return "skipped";
  return outcome.kind == JobOutcome::Kind::kMissed ? "missed" : "unknown";
}

// Returns the printable result of a run: "ok", "exit 3", "runs" and so on.
std::string RunResultText(const JobRecord::Run& run, JobOutcome::Kind kind) {
  if (run.ended) return run.outcome.empty() ? "ended" : Printable(run.outcome);
  // Without a lock, nothing shows whether the host is still alive.
  return kind == JobOutcome::Kind::kRunning && !run.overlaps ? "runs" : "end unknown";
}

using JobJson = nlohmann::ordered_json;

constexpr std::size_t kShownNextTimes = 3;
constexpr int kMostCountedSkips = 10'000;

JobJson TimeOrNull(const std::optional<JobRecord::Time>& time) {
  return time ? JobJson(InUtc(*time)) : JobJson();
}

const char* TriggerWord(Trigger trigger) {
  if (trigger == Trigger::kSchedule) return "schedule";
  return trigger == Trigger::kTimer ? "timer" : "repeat";
}

JobJson PastRunAsJson(const JobRecord::Run& run, JobOutcome::Kind kind) {
  return {{"planned", InUtc(run.planned)},
          {"began", InUtc(run.began)},
          {"ended", TimeOrNull(run.ended)},
          {"result", RunResultText(run, kind)},
          {"owner", run.owner},
          {"fence", run.fence},
          {"may_repeat", run.may_repeat},
          {"trigger", TriggerWord(run.trigger)},
          {"repeat_of", TimeOrNull(run.repeat_of)},
          {"output", run.output.empty() ? JobJson() : JobJson(run.output)}};
}

// A failed start counts as a run, for scripts that only look at the result of the last run.
JobJson PastRunsAsJson(const std::vector<JobOutcome>& outcomes) {
  JobJson runs = JobJson::array();
  for (const JobOutcome& outcome : outcomes) {
    if (outcome.run) runs.push_back(PastRunAsJson(*outcome.run, outcome.kind));
    if (outcome.gap && outcome.gap->failed_start) {
      runs.push_back(PastRunAsJson({outcome.last, outcome.last, outcome.last, "cannot start"},
                                   JobOutcome::Kind::kFailed));
    }
  }
  return runs;
}

JobJson JobOutcomeAsJson(const JobOutcome& outcome) {
  JobJson json = {{"first", InUtc(outcome.first)},
                  {"last", InUtc(outcome.last)},
                  {"outcome", OutcomeWord(outcome)}};
  if (outcome.run) json["result"] = RunResultText(*outcome.run, outcome.kind);
  if (outcome.gap) json["reason"] = outcome.gap->reason;
  return json;
}

JobJson StoredScheduleAsJson(const JobRecord::Schedule& schedule) {
  const bool has_limit = schedule.time_limit.count() > 0;
  return {{"times", schedule.times},
          {"zone", schedule.zone},
          {"delay_ms", std::chrono::milliseconds(schedule.delay).count()},
          {"since", InUtc(schedule.since)},
          {"due", TimeOrNull(schedule.due)},
          {"origin", schedule.origin},
          {"unattended_since", TimeOrNull(schedule.unattended_since)},
          {"unmonitored_since", TimeOrNull(schedule.unmonitored_since)},
          {"time_limit_ms", has_limit ? JobJson(schedule.time_limit.count()) : JobJson()}};
}

JobJson StandbyAsJson(const JobRecord::Standby& standby) {
  return {{"host", standby.host},
          {"file", standby.file},
          {"since", InUtc(standby.since)},
          {"certain", standby.is_certain}};
}

JobView::JobView(const JobRecord& job, const JobsReading& reading)
    : record(job), outcomes(JobOutcomes(job)), problems(CheckJob(job, reading.options)) {
  const auto in_file = reading.file.find(job.name);
  disabled = in_file != reading.file.end() && !in_file->second.enabled;
  if (job.schedule) {
    next = NextJobStarts(job, kShownNextTimes);
  } else if (in_file != reading.file.end() && !disabled && !IsRetiredJob(job)) {
    const Job& defined = in_file->second;
    const auto delay = detail::DelayOf(job.name, defined.options.spread);
    schedule = {.times = defined.times.text(),
                .zone = defined.times.zone(),
                .delay = delay,
                .origin = OriginOf(defined)};
    // A new job owes no time that has passed, even if its delay has not.
    next = NextJobStarts({.schedule = schedule, .read_at = detail::UnixNow() + delay},
                         kShownNextTimes);
  }
}

bool JobView::Has(JobProblem::Kind kind) const {
  return std::ranges::count(problems, kind, &JobProblem::kind) > 0;
}

JobJson JobViewAsJson(const JobView& view) {
  const JobRecord& job = view.record;
  JobJson json = {{"name", job.name},
                  {"running", job.running},
                  {"paused_by", job.paused_since ? JobJson(job.paused_by) : JobJson()},
                  {"runs", PastRunsAsJson(view.outcomes)},
                  {"next", JobJson::array()},
                  {"outcomes", JobJson::array()},
                  {"problems", JobJson::array()},
                  {"schedule", job.schedule ? StoredScheduleAsJson(*job.schedule) : JobJson()},
                  {"last_success", TimeOrNull(job.last_success)},
                  {"last_failure", TimeOrNull(job.last_failure)},
                  {"last_unknown", TimeOrNull(job.last_unknown)},
                  {"paused_since", TimeOrNull(job.paused_since)},
                  {"retired_since", TimeOrNull(job.retired_since)},
                  {"blocked_until", TimeOrNull(job.blocked_until)},
                  {"standby", job.standby ? StandbyAsJson(*job.standby) : JobJson()}};
  for (const JobRecord::Time time : view.next) json["next"].push_back(InUtc(time));
  for (const JobOutcome& outcome : view.outcomes) {
    json["outcomes"].push_back(JobOutcomeAsJson(outcome));
  }
  for (const JobProblem& problem : view.problems) {
    json["problems"].push_back(
        {{"problem", JobProblemName(problem.kind)}, {"message", problem.text}});
  }
  return json;
}

// Why a job does not start at its next time.
struct JobObstacle {
  std::string text = {};  // Empty if there is none.
  std::string way_out = {};
};

std::string ClockText(JobRecord::Time time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S %Z", absl::FromChrono(time), absl::LocalTimeZone());
}

// Returns "8 min".
std::string RoughText(std::chrono::milliseconds length) {
  const std::int64_t seconds = std::max<std::int64_t>(length.count() / 1'000, 0),
                     hours = seconds / 3'600;
  if (hours >= 48) return absl::StrCat(hours / 24, " days");
  if (hours >= 2) return absl::StrCat(hours, " h");
  return seconds >= 120 ? absl::StrCat(seconds / 60, " min") : absl::StrCat(seconds, " s");
}

// Returns "running for 9 min, 26 skipped".
std::string RunningText(const JobRecord& job, const JobRecord::Run& run) {
  int skipped = 0;
  for (const JobRecord::Gap& gap : job.gaps) {
    if (gap.kind != JobRecord::Gap::Kind::kSkipped || gap.first < run.planned) continue;
    skipped += 1 + detail::CountJobTimes(job, gap.first, gap.last, kMostCountedSkips);
  }
  std::string text = "running for " + RoughText(job.read_at - run.began);
  if (skipped > 0) {
    absl::StrAppend(&text, skipped > kMostCountedSkips ? ", at least " : ", ", skipped, " skipped");
  }
  if (job.schedule && job.schedule->time_limit.count() > 0) {
    absl::StrAppend(&text, ", limit ", core::FormatDuration(job.schedule->time_limit));
  }
  return text;
}

std::string TookText(const JobOutcome& outcome) {
  const auto& run = outcome.run;
  if (!run || !run->ended) return "-";
  return core::FormatDuration(std::max(*run->ended - run->began, std::chrono::milliseconds(0)));
}

std::string OutcomeResultText(const JobRecord& job, const JobOutcome& outcome) {
  if (const auto& run = outcome.run) {
    std::string text = RunResultText(*run, outcome.kind);
    if (outcome.kind == JobOutcome::Kind::kRunning) {
      text = run->overlaps ? "runs, or end unknown" : RunningText(job, *run);
    }
    if (run->trigger == Trigger::kRepeat) {
      text += run->repeat_of ? " (repeat of " + ClockText(*run->repeat_of) + ")" : " (repeat)";
    }
    return text + (run->may_repeat ? " (may be a repeat)" : "");
  }
  return absl::StrCat(OutcomeWord(outcome), ": ", outcome.gap.value_or(JobRecord::Gap()).reason);
}

JobObstacle ObstacleOf(const JobView& view) {
  const JobRecord& job = view.record;
  if (view.disabled && job.schedule) {
    return {"disabled, but still scheduled",
            "a job is disabled on the servers when a scheduler loads the file: reload one"};
  }
  // The servers store both states in the same way.
  if (view.disabled || IsRetiredJob(job)) {
    return {view.disabled ? "disabled" : "retired or disabled",
            "a retired or disabled job runs again when a scheduler starts that has it enabled"};
  }
  if (job.paused_since) {
    return {"paused by " + Printable(job.paused_by),
            "a paused job runs again after holdfast jobs resume NAME"};
  }
  if (job.blocked_until) {
    return {"blocked until " + ClockText(*job.blocked_until),
            "a blocked job has run for a future time: check the clocks, then use holdfast jobs "
            "reset NAME"};
  }
  if (job.schedule && job.schedule->due && view.Has(JobProblem::Kind::kOverdue)) {
    return {"overdue since " + ClockText(*job.schedule->due),
            "a job is overdue if no scheduler is running it, or no host can start its command: see "
            "the schedulers' logs, or use holdfast jobs retire NAME"};
  }
  if (view.Has(JobProblem::Kind::kUnattended) || view.Has(JobProblem::Kind::kUnregistered)) {
    return {"no scheduler", "a job needs a scheduler: start or reload one that has the job"};
  }
  return {};
}

// Returns what makes the next start doubtful, without ruling it out.
JobObstacle DoubtOf(const JobView& view) {
  const JobRecord& job = view.record;
  if (job.standby && !job.paused_since) {
    return {absl::StrCat(Printable(job.standby->host),
                         job.standby->is_certain ? " stands by" : " may stand by"),
            "a scheduler stands by if another one has since changed or disabled its job: give all "
            "the same file, or rename one of the jobs, and reload"};
  }
  if (job.schedule && job.schedule->unmonitored_since) return {"unmonitored"};
  return {};
}

std::string NextText(const JobView& view) {
  const JobRecord& job = view.record;
  if (view.next.empty() || !job.schedule) return "-";
  // A run that is due already starts before the upcoming ones, unless a resume has ruled it out.
  const std::optional<JobRecord::Time>& due = job.schedule->due;
  const bool is_due =
      due && *due <= job.read_at && *due - job.schedule->delay > job.schedule->closed_up_to;
  const JobRecord::Time next = is_due ? *due : view.next.front();
  return absl::StrCat(ClockText(next),
                      next <= job.read_at ? " (due" : " (in " + RoughText(next - job.read_at),
                      job.running ? ", if this run has ended)" : ")");
}

// A skip is only appended, so that it does not hide a failure or a run in progress.
std::vector<std::string> LastRunCells(const JobView& view) {
  const JobRecord& job = view.record;
  if (view.outcomes.empty()) return {job.name, "never", "-", "-", "-"};
  const std::string latest = OutcomeResultText(job, view.outcomes.front());
  const auto last = std::ranges::find_if(view.outcomes, [](const JobOutcome& outcome) {
    return outcome.kind != JobOutcome::Kind::kSkipped;
  });
  if (last == view.outcomes.end()) return {job.name, "never", "-", latest, "-"};
  std::string result = OutcomeResultText(job, *last);
  if (last != view.outcomes.begin() && last->kind != JobOutcome::Kind::kRunning) {
    result += ", then " + latest;
  }
  return {job.name, RoughText(job.read_at - (last->run ? last->run->began : last->last)) + " ago",
          last->run ? last->run->owner : "-", result, TookText(*last)};
}

std::vector<std::string> JobRow(const JobView& view, const std::string& obstacle,
                                const std::string& doubt) {
  const auto schedule = view.schedule.value_or(JobRecord::Schedule{"-", "-"});
  std::vector<std::string> row = LastRunCells(view);
  std::string next = obstacle.empty() ? NextText(view) : obstacle;
  if (!doubt.empty()) next += "; " + doubt;
  row.insert(row.end(), {next, schedule.times, schedule.zone,
                         schedule.origin.empty() ? "-" : schedule.origin});
  return row;
}

std::string SchedulersText(const JobsReading& reading, bool json) {
  const JobRecord::Time now =
      reading.records.empty() ? detail::UnixNow() : reading.records.front().read_at;
  std::string lines;
  Rows rows = {{"SCHEDULER", "VERSION", "FILE", "JOBS", "SEEN", "STATE"}};
  const bool has_groups = std::ranges::any_of(
      reading.schedulers, [](const SchedulerRecord& each) { return !each.group.empty(); });
  if (has_groups) rows.front().emplace_back("GROUP");
  for (const SchedulerRecord& each : reading.schedulers) {
    lines += JsonLine({{"host", each.host},
                       {"pid", each.pid},
                       {"version", each.version},
                       {"file", each.file},
                       {"jobs", each.jobs},
                       {"standing_by", each.standing_by},
                       {"seen", InUtc(each.seen)},
                       {"alive", each.alive},
                       {"group", each.group.empty() ? JobJson() : JobJson(each.group)}});
    const std::string state =
        each.standing_by == 0
            ? "active"
            : absl::StrCat("standing by for ", each.standing_by, " of ", each.jobs);
    rows.push_back({absl::StrCat(each.host, ":", each.pid), each.version,
                    each.file.empty() ? "-" : each.file, absl::StrCat(each.jobs),
                    RoughText(now - each.seen) + " ago", each.alive ? state : "gone"});
    if (has_groups) rows.back().push_back(each.group.empty() ? "-" : each.group);
  }
  return json ? lines : Table(std::move(rows), "");
}

constexpr char kUnlistedSchedulersWarning[] =
    "warning: some schedulers are not listed, because the servers keep 60,000 bytes of heartbeats "
    "for each key prefix. Their jobs still run, but the check cannot tell whether these schedulers "
    "are alive. Use shorter paths for the jobs files, or another key prefix for some services";

int PrintJobTable(const JobsCommand& command, const JobsReading& reading) {
  if (reading.has_unlisted_schedulers) PrintStderr(kUnlistedSchedulersWarning);
  if (command.schedulers) {
    return Print(SchedulersText(reading, command.common.json)) ? kExitOk : kExitSystem;
  }
  JobCheckOptions listed;
  for (const auto& [name, job] : reading.file) listed.known.insert(name);
  std::string lines;
  Rows rows = {{"JOB", "LAST RUN", "BY", "RESULT", "TOOK", "NEXT", "SCHEDULE", "ZONE", "FILE"}};
  std::set<std::string> ways_out;
  detail::ForEachCheckedJob(reading.records, listed, [&](const JobRecord& job) {
    const JobView view(job, reading);
    if (command.common.json) {
      lines += JsonLine(JobViewAsJson(view));
      return;
    }
    const JobObstacle obstacle = ObstacleOf(view);
    const JobObstacle doubt = DoubtOf(view);
    rows.push_back(JobRow(view, obstacle.text, doubt.text));
    for (const std::string& way_out : {obstacle.way_out, doubt.way_out}) {
      if (!way_out.empty()) ways_out.insert(way_out);
    }
  });
  if (command.common.json) return Print(lines) ? kExitOk : kExitSystem;
  if (rows.size() == 1) {
    PrintStderr("no job has run yet");
  } else {
    lines = Table(std::move(rows), "");
  }
  if (!reading.schedulers.empty()) lines += "\n" + SchedulersText(reading, /*json=*/false);
  if (!Print(lines)) return kExitSystem;
  for (const std::string& way_out : ways_out) PrintStderr(way_out);
  return kExitOk;
}

std::vector<std::string> HistoryRow(const JobRecord& job, const JobOutcome& outcome) {
  std::string planned = ClockText(outcome.first);
  if (outcome.last != outcome.first) absl::StrAppend(&planned, " to ", ClockText(outcome.last));
  const auto& run = outcome.run;
  return {planned, run ? ClockText(run->began) : "-", TookText(outcome),
          OutcomeResultText(job, outcome), run ? run->owner : "-"};
}

// Whether times without an outcome may lie between two neighbors in the history.
bool HasHole(const JobRecord& job, const JobOutcome& older, const JobOutcome& newer) {
  using std::chrono::milliseconds;
  if (!job.schedule) {
    return job.runs.size() >= core::JobState::kMostRunsOrGaps &&
           older.last < job.runs.back().planned;
  }
  // J18: a run from a host's own timer stands for a time shortly before it.
  const bool is_timed = newer.run && newer.run->trigger == Trigger::kTimer;
  return detail::CountJobTimes(job, older.last, newer.first - milliseconds(1), 2) >
         (is_timed ? 1 : 0);
}

Rows HistoryRows(const JobView& view) {
  const JobRecord& job = view.record;
  Rows rows = {{"PLANNED", "BEGAN", "TOOK", "RESULT", "BY"}};
  if (job.schedule && job.schedule->due && *job.schedule->due <= job.read_at) {
    rows.push_back({"from " + ClockText(*job.schedule->due - job.schedule->delay), "-", "-",
                    "due, and not started", "-"});
  }
  const JobOutcome* newer = nullptr;
  for (const JobOutcome& outcome : view.outcomes) {
    if (newer != nullptr && HasHole(job, outcome, *newer)) {
      rows.push_back({"...", "-", "-", "not scheduled then, or no longer in the history", "-"});
    }
    rows.push_back(HistoryRow(job, outcome));
    newer = &outcome;
  }
  return rows;
}

// Returns the kept output of failed runs, the latest first. Each line gets a margin, so that the
// output cannot pass for a row of the table or for a heading.
std::string KeptOutputText(const JobRecord& job) {
  std::string text;
  for (const JobRecord::Run& run : job.runs) {
    if (run.output.empty()) continue;
    absl::StrAppend(&text, "\nstderr of the run of ", ClockText(run.planned), ":\n");
    for (absl::string_view line : absl::StrSplit(absl::StripSuffix(run.output, "\n"), '\n')) {
      line = absl::StripSuffix(line, "\r");
      const std::string without_tabs = absl::StrReplaceAll(line, {{"\t", "    "}});
      absl::StrAppend(&text, "  | ", Printable(without_tabs), "\n");
    }
  }
  return text;
}

void ExplainJobState(const JobView& view, const JobsReading& reading) {
  const JobRecord& job = view.record;
  if (view.outcomes.empty()) {
    const std::string text = job.name + ": this job has never run";
    const bool is_known = IsKnownJob(job) || reading.file.contains(job.name);
    PrintStderr(Printable(
        is_known ? text
                 : WithSuggestion(text, job.name, KnownJobNames(reading.admin, reading.file))));
  }
  for (const JobProblem& problem : view.problems) {
    if (problem.kind != JobProblem::Kind::kNotFound) PrintStderr(ProblemLine(problem));
  }
  // The other obstacles are problems.
  if (!job.paused_since && !view.disabled && !IsRetiredJob(job)) return;
  const JobObstacle obstacle = ObstacleOf(view);
  PrintStderr(absl::StrCat(Printable(job.name), ": ", obstacle.text, "; ", obstacle.way_out));
}

int PrintJobHistory(const JobsCommand& command, const JobsReading& reading) {
  const JobView view(reading.records.front(), reading);
  if (command.common.json) return PrintJson(JobViewAsJson(view)) ? kExitOk : kExitSystem;
  Rows rows = HistoryRows(view);
  if (rows.size() > 1 && !Print(Table(std::move(rows), "") + KeptOutputText(view.record))) {
    return kExitSystem;
  }
  ExplainJobState(view, reading);
  return kExitOk;
}

}  // namespace

CommandResult ShowJobs(const JobsCommand& command) { return WithJobs(command, {}, PrintJobTable); }

CommandResult ShowJobHistory(const JobsCommand& command) {
  return WithJobs(command, {command.name}, PrintJobHistory);
}

}  // namespace holdfast::cli
