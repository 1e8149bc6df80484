#include "chaos/judges/schedule_judge.h"

#include "absl/time/time.h"
#include "chaos/suite.h"
#include "holdfast/cron.h"

namespace holdfast::testing {
namespace {

std::string RunName(const std::string& job, JobRecord::Time time) {
  return job + " of " +
         absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromChrono(time), absl::UTCTimeZone());
}

}  // namespace

void ScheduleJudge::Observe(const JobRecord& record) {
  Job& job = jobs_[record.name];
  for (const JobRecord::Run& run : record.runs) {
    Evidence& evidence = job.times[run.planned];
    evidence.shown_as_started = true;
    if (run.ended) evidence.results.emplace(run.outcome, run.fence);
  }
  for (const JobRecord::Gap& gap : record.gaps) {
    Time& last = job.gaps[{gap.first, gap.kind}];
    last = std::max(last, gap.last);
  }
  if (!record.schedule) return;
  if (job.schedules.empty() || job.schedules.back().times != record.schedule->times) {
    job.schedules.push_back(*record.schedule);
  }
}

void ScheduleJudge::NotePause(const std::string& job, Time from, Time to) {
  jobs_[job].pauses.emplace_back(from, to);
}

void ScheduleJudge::ReadLedger(std::istream& ledger) {
  for (std::string kind, job, instant, value; ledger >> kind >> job >> instant >> value;) {
    absl::Time time;
    absl::ParseTime(absl::RFC3339_sec, instant, &time, nullptr);
    Evidence& evidence = jobs_[job].times[Time(std::chrono::seconds(absl::ToUnixSeconds(time)))];
    if (kind == "begin") evidence.fences.push_back(std::stoull(value));
    if (kind == "end") evidence.ended_with = value == "0" ? "ok" : "exit " + value;
  }
}

// Returns the most definite gap that includes `time`, or "".
std::string ScheduleJudge::GapAt(const Job& job, Time time) {
  int kind = -1;
  for (const auto& [start, last] : job.gaps) {
    if (start.first <= time && time <= last) kind = std::max(kind, static_cast<int>(start.second));
  }
  return std::vector<std::string>{"", "unknown", "missed", "skipped"}[kind + 1];
}

std::string ScheduleJudge::Contradiction(const Job& job, Time time, const Evidence& evidence) {
  const bool ran = !evidence.fences.empty();
  if (evidence.fences.size() > 1) return "ran more than once";
  if (evidence.results.size() > 1) return "has more than one result";
  const std::string gap = GapAt(job, time);
  if ((ran || !evidence.results.empty()) && (gap == "missed" || gap == "skipped")) {
    return "ran, but is shown as " + gap;
  }
  for (const auto& [from, to] : job.pauses) {
    if (ran && from < time && time < to) return "ran while the job was paused";
  }
  for (const auto& [result, fence] : evidence.results) {
    if (ran && fence != evidence.fences[0]) return "is shown with another fence";
    // With other results, the command was stopped at some point.
    const bool exited = result == "ok" || result.starts_with("exit ");
    if (exited && result != evidence.ended_with) return "is shown with the wrong result " + result;
  }
  return "";
}

std::string ScheduleJudge::OutcomeAt(const Job& job, Time time) {
  const auto found = job.times.find(time);
  const Evidence evidence = found == job.times.end() ? Evidence() : found->second;
  if (!evidence.results.empty()) return "ran";
  std::string gap = GapAt(job, time);
  return gap.empty() && evidence.shown_as_started ? "started, end unknown" : gap;
}

std::vector<std::string> ScheduleJudge::Judge(Time end) {
  std::vector<std::string> violations;
  for (const auto& [name, job] : jobs_) {
    for (const auto& [time, evidence] : job.times) {
      const std::string wrong = Contradiction(job, time, evidence);
      if (!wrong.empty()) violations.push_back(RunName(name, time) + " " + wrong);
    }
    if (job.schedules.empty()) violations.push_back(name + " was never registered");
    for (std::size_t i = 0; i < job.schedules.size(); ++i) {
      const JobRecord::Schedule& schedule = job.schedules[i];
      const CronTimes times = CronTimes::Parse(schedule.times, schedule.zone).value();
      // Hosts that register the same schedule at once do so with slightly different times.
      constexpr std::chrono::seconds kDeploy{1};
      const Time until = i + 1 < job.schedules.size() ? job.schedules[i + 1].since - kDeploy : end;
      auto time = std::chrono::floor<std::chrono::seconds>(schedule.since + kDeploy);
      while ((time = times.After(time)) <= until) {
        const std::string outcome = OutcomeAt(job, time);
        ++counts_[outcome.empty() ? "no outcome" : outcome];
        if (outcome.empty()) violations.push_back(RunName(name, time) + " has no outcome");
      }
    }
  }
  return violations;
}

}  // namespace holdfast::testing
