// `holdfast jobs history`.
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "cli/common/exit_codes.h"
#include "cli/common/report.h"
#include "cli/common/usage.h"
#include "cli/jobs/command/job_json.h"
#include "cli/jobs/command/job_view.h"
#include "cli/jobs/command/jobs_command.h"
#include "jobs/core/job_state.h"
#include "jobs/job_health.h"

namespace holdfast::cli {
namespace {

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

// Returns where and why the command could not start, for the times that the table shows.
std::string FailedStartsText(const JobView& view) {
  const JobRecord::Time oldest =
      view.outcomes.empty() ? JobRecord::Time() : view.outcomes.back().first;
  std::string text;
  for (const JobRecord::FailedStart& start : view.record.failed_starts) {
    if (start.planned < oldest) continue;
    absl::StrAppend(&text, "\ncould not start on ", Printable(start.host),
                    ", most recently for the run of ", ClockText(start.planned), ":\n  | ",
                    Printable(start.reason), "\n");
  }
  return text;
}

// Returns the kept output of failed runs, the latest first. Each line gets a margin, so that the
// output cannot pass for a row of the table or for a heading.
std::string KeptOutputText(const JobRecord& job) {
  std::string text;
  for (const JobRecord::Run& run : job.runs) {
    if (run.output.empty()) continue;
    absl::StrAppend(&text, "\nstderr of the run of ", ClockText(run.planned), RecoveryNote(run),
                    ":\n");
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
  const bool is_certainly_retired = IsRetiredJob(job) && !job.is_retirement_guessed;
  if (!job.paused_since && !view.disabled && !is_certainly_retired) return;
  const JobObstacle obstacle = ObstacleOf(view);
  PrintStderr(absl::StrCat(Printable(job.name), ": ", obstacle.text, "; ", obstacle.way_out));
}

int PrintJobHistory(const JobsCommand& command, const JobsReading& reading) {
  const JobView view(reading.records.front(), reading);
  if (command.common.json) return PrintJson(JobViewAsJson(view)) ? kExitOk : kExitSystem;
  Rows rows = HistoryRows(view);
  const std::string details = FailedStartsText(view) + KeptOutputText(view.record);
  if (rows.size() > 1 && !Print(Table(std::move(rows), "") + details)) return kExitSystem;
  ExplainJobState(view, reading);
  return kExitOk;
}

}  // namespace

CommandResult ShowJobHistory(const JobsCommand& command) {
  return WithJobs(command, {command.name}, PrintJobHistory);
}

}  // namespace holdfast::cli
