#include "cli/jobs/command/job_view.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/time.h"
#include "cli/common/report.h"
#include "cli/jobs/daemon/run_words.h"
#include "jobs/job_health.h"
#include "jobs/scheduler_io.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kShownNextTimes = 3;
constexpr int kMostCountedSkips = 10'000;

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

std::string DetailedRunText(const JobRecord& job, const JobRecord::Run& run,
                            JobOutcome::Kind kind) {
  std::string text = RunResultText(run, kind);
  if (kind == JobOutcome::Kind::kRunning) {
    text = run.overlaps ? "runs, or end unknown" : RunningText(job, run);
  }
  if (run.retries > 0) {
    absl::StrAppend(&text, " after ", run.retries, run.retries == 1 ? " retry" : " retries");
  }
  text += RecoveryNote(run);
  if (run.trigger == Trigger::kRepeat) {
    text += run.repeat_of ? " (repeat of " + ClockText(*run.repeat_of) + ")" : " (repeat)";
  }
  if (run.lock_lost) text += " (its lock was lost)";
  return text + (run.may_repeat ? " (may be a repeat)" : "");
}

}  // namespace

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
  return std::ranges::contains(problems, kind, &JobProblem::kind);
}

const JobOutcome* JobView::LastAttempt() const {
  const auto last = std::ranges::find_if(outcomes, [](const JobOutcome& outcome) {
    return outcome.kind != JobOutcome::Kind::kSkipped;
  });
  return last == outcomes.end() ? nullptr : &*last;
}

std::optional<JobRecord::Time> JobView::NextStart() const {
  if (next.empty() || !record.schedule) return std::nullopt;
  // A run that is due already starts before the upcoming ones, unless a resume has ruled it out.
  const JobRecord::Schedule& stored = *record.schedule;
  const std::optional<JobRecord::Time>& due = stored.due;
  const bool is_due = due && *due <= record.read_at && *due - stored.delay > stored.closed_up_to;
  return is_due ? due : next.front();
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

std::string ClockText(JobRecord::Time time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S %Z", absl::FromChrono(time), absl::LocalTimeZone());
}

std::string RoughText(std::chrono::milliseconds length) {
  const std::int64_t seconds = std::max<std::int64_t>(length.count() / 1'000, 0),
                     hours = seconds / 3'600;
  if (hours >= 48) return absl::StrCat(hours / 24, " days");
  if (hours >= 2) return absl::StrCat(hours, " h");
  return seconds >= 120 ? absl::StrCat(seconds / 60, " min") : absl::StrCat(seconds, " s");
}

std::string LastRunText(const JobView& view) {
  const JobOutcome* const last = view.LastAttempt();
  if (last == nullptr) return "never";
  return RoughText(view.record.read_at - (last->run ? last->run->began : last->last)) + " ago";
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

std::string RecoveryNote(const JobRecord::Run& run) {
  return run.recovery > 0 ? absl::StrCat(" (recovery ", run.recovery, ")") : "";
}

std::string OutcomeResultText(const JobRecord& job, const JobOutcome& outcome) {
  std::string text = outcome.run ? DetailedRunText(job, *outcome.run, outcome.kind)
                                 : absl::StrCat(OutcomeWord(outcome), ": ",
                                                outcome.gap.value_or(JobRecord::Gap()).reason);
  if (outcome.acknowledgement) {
    absl::StrAppend(&text, " (acknowledged by ", Printable(outcome.acknowledgement->by), ")");
  }
  return text;
}

std::string TookText(const JobOutcome& outcome) {
  const auto& run = outcome.run;
  if (!run || !run->ended) return "-";
  return core::FormatDuration(std::max(*run->ended - run->began, std::chrono::milliseconds(0)));
}

}  // namespace holdfast::cli
