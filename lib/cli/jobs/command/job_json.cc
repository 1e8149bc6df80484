#include "cli/jobs/command/job_json.h"

#include <chrono>
#include <optional>
#include <vector>

#include "cli/jobs/job_log.h"

namespace holdfast::cli {
namespace {

using JobJson = nlohmann::ordered_json;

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
          {"output", run.output.empty() ? JobJson() : JobJson(run.output)},
          {"retries", run.retries},
          {"recovery", run.recovery},
          {"lock_lost", run.lock_lost}};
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
  if (outcome.run && outcome.run->recovery > 0) json["recovery"] = outcome.run->recovery;
  if (outcome.run && outcome.run->lock_lost) json["lock_lost"] = true;
  if (outcome.gap) json["reason"] = outcome.gap->reason;
  if (const auto& acknowledgement = outcome.acknowledgement) {
    json["acknowledged"] = {{"by", acknowledgement->by}, {"at", InUtc(acknowledgement->at)}};
  }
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

JobJson SharingAsJson(const JobRecord::Sharing& sharing) {
  return {{"groups", sharing.groups}, {"since", InUtc(sharing.since)}};
}

JobJson FailedStartsAsJson(const JobRecord& job) {
  JobJson starts = JobJson::array();
  for (const JobRecord::FailedStart& start : job.failed_starts) {
    starts.push_back(
        {{"planned", InUtc(start.planned)}, {"host", start.host}, {"reason", start.reason}});
  }
  return starts;
}

}  // namespace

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
                  {"standby", job.standby ? StandbyAsJson(*job.standby) : JobJson()},
                  {"shared", job.sharing ? SharingAsJson(*job.sharing) : JobJson()},
                  {"failed_starts", FailedStartsAsJson(job)}};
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

JobJson SchedulerAsJson(const SchedulerRecord& scheduler) {
  return {{"host", scheduler.host},
          {"pid", scheduler.pid},
          {"version", scheduler.version},
          {"file", scheduler.file},
          {"jobs", scheduler.jobs},
          {"standing_by", scheduler.standing_by},
          {"seen", InUtc(scheduler.seen)},
          {"alive", scheduler.alive},
          {"group", scheduler.group.empty() ? JobJson() : JobJson(scheduler.group)},
          {"reload_failed_since", TimeOrNull(scheduler.reload_failed_since)}};
}

}  // namespace holdfast::cli
