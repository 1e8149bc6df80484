#include "jobs/core/job_reporter.h"

#include <functional>

namespace holdfast::core {

void JobReporter::ReportOutcomes(const JobSpec& spec, const JobState& state, JobTime waiting_time,
                                 const std::string& wait_reason) {
  if (!reported_up_to_) return;
  const JobTime after = *reported_up_to_;
  const JobTime up_to = state.settled_up_to();
  reported_up_to_ = up_to;
  if (after >= up_to) return;
  for (const auto& [stored_time, run] : state.runs()) {
    if (state.WasRecovered(stored_time)) continue;  // A scheduled time is reported once.
    const JobTime planned = run.scheduled_time();
    const bool is_own = std::ranges::contains(times_run_here_, planned);
    if (after < planned && planned <= up_to && !is_own) {
      runner_.OnRunElsewhere(spec.name, run.AsPublicRun());
    }
  }
  std::erase_if(times_run_here_, [&](JobTime planned) { return planned <= up_to; });
  for (JobGap gap : state.gaps()) {
    if (gap.last <= after || gap.first > up_to) continue;
    // If the gap has grown since it was reported, only its new part is reported.
    if (gap.first <= after) {
      gap.first = spec.next_time_after ? spec.next_time_after(after) : gap.last;
    }
    gap.first = std::min(gap.first, gap.last);
    const bool has_waited_for_it = gap.first <= waiting_time && waiting_time <= gap.last;
    runner_.OnGap(spec.name, gap, has_waited_for_it ? wait_reason : "");
  }
}

void JobReporter::Log(const JobSpec& spec, const std::string& text) {
  if (std::hash<std::string>()(text) != last_line_hash_) LogWithBackoff(spec, text);
}

void JobReporter::LogWithBackoff(const JobSpec& spec, const std::string& text,
                                 const std::string& topic) {
  const JobTime now = host_.Now();
  const std::size_t hash = std::hash<std::string>()(topic.empty() ? text : topic);
  if (hash == last_line_hash_) {
    if (now < NextRepeatAt(spec)) return;
    repeat_interval_ = std::min(2 * repeat_interval_, kLongestRepeatInterval);
  } else {
    last_line_hash_ = hash;
    repeat_interval_ = kShortestRepeatInterval;
  }
  last_logged_at_ = now;
  runner_.OnLogLine(spec.name, text);
}

JobTime JobReporter::NextRepeatAt(const JobSpec& spec) const {
  return std::max(spec.NextDueAfter(last_logged_at_), last_logged_at_ + repeat_interval_);
}

}  // namespace holdfast::core
