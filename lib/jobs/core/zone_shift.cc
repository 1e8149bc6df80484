#include "jobs/core/zone_shift.h"

#include <algorithm>
#include <optional>

namespace holdfast::core {
namespace {

// Whether moving the times of the week after `start` by `shift` gives the same times again.
bool IsUnchangedByShift(const NextJobTime& next_time_after, JobTime start, milliseconds shift) {
  // With this step, the samples fall into every hour of the week, and on every minute of an hour.
  constexpr milliseconds kStep = std::chrono::minutes(59);
  const JobTime end = start + std::chrono::weeks(1);
  for (JobTime time = start; time < end; time += kStep) {
    if (next_time_after(time + shift) != next_time_after(time) + shift) return false;
  }
  return true;
}

// Returns those of the `own` times that are later than `start`.
JobTimes TimesAfter(JobTime start, const JobTimes& own) {
  const auto next_time_after = [own, start](JobTime time) {
    return own.next_time_after(std::max(time, start));
  };
  return {next_time_after, own.utc_offset_at};
}

// Returns the times by the other rules, from which the `own` ones differ by `shift`.
JobTimes TimesByOtherRules(const JobTimes& own, milliseconds shift) {
  const auto next_time_after = [own, shift](JobTime time) {
    return own.next_time_after(time + shift) - shift;
  };
  const auto utc_offset_at = [own, shift](JobTime time) {
    return own.utc_offset_at(time + shift) + shift;
  };
  return {next_time_after, utc_offset_at};
}

}  // namespace

milliseconds ZoneShift(const JobState& state, const JobTimes& times) {
  constexpr milliseconds kNoShift{0};
  const JobTime settled = state.settled_up_to();
  const std::optional<milliseconds> stored_offset = state.settled_utc_offset();
  const std::optional<milliseconds> own_offset = times.UtcOffsetAt(settled);
  if (!stored_offset || !own_offset || *stored_offset == *own_offset) return kNoShift;
  const milliseconds shift = *stored_offset - *own_offset;
  return IsUnchangedByShift(times.next_time_after, settled, shift) ? kNoShift : shift;
}

JobTimes UnsettledTimes(const JobState& state, const JobTimes& own) {
  const milliseconds shift = ZoneShift(state, own);
  if (shift.count() == 0) return own;
  const JobTime settled = state.settled_up_to();
  const JobTime settled_by_own_rules = settled + shift;
  // The nodes refuse times up to `settled`, so a run that has moved there keeps its previous time.
  const bool is_next_time_refused = own.next_time_after(settled_by_own_rules) <= settled;
  if (is_next_time_refused) return TimesByOtherRules(own, shift);
  return TimesAfter(settled_by_own_rules, own);
}

}  // namespace holdfast::core
