#include "cli/schedule/jobs_view.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "cli/job_log.h"
#include "cli/report.h"
#include "schedule/scheduler_io.h"

namespace holdfast::cli {
namespace {

using JobJson = nlohmann::ordered_json;

constexpr std::size_t kShownNextTimes = 3;

std::vector<JobRecord::Time> NextStartsInFile(const Job& job) {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  const JobRecord::Schedule schedule = {job.times.text(), job.times.zone(),
                                        detail::DelayOf(job.name, job.options.spread)};
  return NextJobStarts({.schedule = schedule, .read_at = now}, kShownNextTimes);
}

JobJson TimeOrNull(const std::optional<JobRecord::Time>& time) {
  return time ? JobJson(InUtc(*time)) : JobJson();
}

JobJson PastRunAsJson(const JobRecord::Run& run, JobOutcome::Kind kind) {
  return {{"planned", InUtc(run.planned)},
          {"began", InUtc(run.began)},
          {"ended", TimeOrNull(run.ended)},
          {"result", RunResultText(run, kind)},
          {"owner", run.owner},
          {"fence", run.fence}};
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
  return {{"times", schedule.times},
          {"zone", schedule.zone},
          {"delay_ms", std::chrono::milliseconds(schedule.delay).count()},
          {"since", InUtc(schedule.since)},
          {"due", TimeOrNull(schedule.due)}};
}

}  // namespace

JobView::JobView(const JobRecord& job, const JobsReading& reading)
    : record(job), outcomes(JobOutcomes(job)), problems(CheckJob(job, reading.options)) {
  const auto in_file = reading.file.find(job.name);
  disabled = in_file != reading.file.end() && !in_file->second.enabled;
  if (job.schedule) {
    next = NextJobStarts(job, kShownNextTimes);
  } else if (in_file != reading.file.end() && !disabled && !IsRetiredJob(job)) {
    next = NextStartsInFile(in_file->second);
  }
}

bool JobView::Has(JobProblem::Kind kind) const {
  return std::ranges::count(problems, kind, &JobProblem::kind) > 0;
}

const char* OutcomeWord(const JobOutcome& outcome) {
  if (outcome.run) return "ran";
  if (outcome.kind == JobOutcome::Kind::kSkipped) return "skipped";
  return outcome.kind == JobOutcome::Kind::kMissed ? "missed" : "unknown";
}

std::string RunResultText(const JobRecord::Run& run, JobOutcome::Kind kind) {
  if (run.ended) return run.outcome.empty() ? "ended" : Printable(run.outcome);
  // Without a lock, nothing shows whether the host is still alive.
  return kind == JobOutcome::Kind::kRunning && !run.overlaps ? "runs" : "end unknown";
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
                  {"paused_since", TimeOrNull(job.paused_since)},
                  {"retired_since", TimeOrNull(job.retired_since)},
                  {"blocked_until", TimeOrNull(job.blocked_until)}};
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

}  // namespace holdfast::cli
