#include "jobs/core/zone_shift.h"

#include <algorithm>
#include <vector>

namespace holdfast::core {
namespace {

// As in Debian's cron, a change of the clocks is at most this large.
constexpr milliseconds kLargestZoneShift = std::chrono::hours(3);
// After a change of the schedule, other schedulers may follow the previous one for a moment.
constexpr milliseconds kTimeToReplaceSchedule = std::chrono::minutes(1);

// The scheduled times of a gap, or the one time of a run.
struct SettledTimes {
  JobTime first{};
  JobTime last{};
};

// Returns the time after which the history is complete, and has only times of the stored schedule.
JobTime StartOfComparableHistory(const JobState& state) {
  JobTime start = state.schedule().since;
  if (state.schedule().number > 1) start += kTimeToReplaceSchedule;
  if (state.runs().size() == JobState::kMostRunsOrGaps) {
    start = std::max(start, state.runs().begin()->first - milliseconds(1));
  }
  if (state.gaps().size() == JobState::kMostRunsOrGaps) {
    start = std::max(start, state.gaps().front().first - milliseconds(1));
  }
  return std::max(start, state.last_reset().at);
}

// Returns the runs and gaps after `start` that schedulers have settled, oldest first.
std::vector<SettledTimes> SettledTimesAfter(JobTime start, const JobState& state) {
  std::vector<SettledTimes> history;
  for (const auto& [planned, started] : state.runs()) {
    if (started.run.trigger == Trigger::kSchedule) history.push_back({planned, planned});
  }
  for (const JobGap& gap : state.gaps()) history.push_back({gap.first, gap.last});
  std::erase_if(history, [&](const SettledTimes& times) {
    return times.last <= start || times.last > state.settled_up_to();
  });
  std::ranges::sort(history, {}, &SettledTimes::last);
  return history;
}

// Returns the own time for which `time` stands. Schedulers handle times in order, so that is
// normally `expected`, the first own time without an outcome, even if another one is nearer.
JobTime OwnTimeFor(JobTime time, JobTime expected, milliseconds previous_shift,
                   const NextJobTime& next_time_after) {
  // A shift of an hour turns most times of a job such as "0 9-17 * * *" into other own times.
  if (time + previous_shift == expected) return expected;
  const JobTime nearest = NearestOwnTime(time, next_time_after);
  const bool may_be_expected = std::chrono::abs(expected - time) <= kLargestZoneShift;
  return nearest != time && may_be_expected ? expected : nearest;
}

}  // namespace

JobTime FirstUnsettledTime(const JobState& state, const NextJobTime& next_time_after) {
  const JobTime settled = state.settled_up_to();
  const bool has_fixed_rules = state.schedule().zone_and_expression.starts_with("UTC ");
  if (has_fixed_rules) return next_time_after(settled);

  JobTime last = StartOfComparableHistory(state);
  milliseconds shift{0};
  for (const SettledTimes& times : SettledTimesAfter(last, state)) {
    if (times.first > last) {
      const JobTime expected = next_time_after(last + shift);
      shift = OwnTimeFor(times.first, expected, shift, next_time_after) - times.first;
    }
    last = times.last;
    // The rules may have changed in the course of a gap.
    if (times.first < last) shift = NearestOwnTime(last + shift, next_time_after) - last;
  }
  if (last != settled) return next_time_after(settled);

  const JobTime next = next_time_after(settled + shift);
  // The nodes refuse times up to `settled`, so such a run keeps the time that the other rules give.
  return next > settled ? next : next - shift;
}

JobTime NearestOwnTime(JobTime time, const NextJobTime& next_time_after) {
  JobTime nearest = next_time_after(time - milliseconds(1));
  // A schedule can only be read forwards. No earlier time than this can be nearer.
  const JobTime earliest = time - std::min(nearest - time, kLargestZoneShift);
  for (JobTime own = next_time_after(earliest - milliseconds(1)); own < time;
       own = next_time_after(own)) {
    nearest = own;
  }
  return std::chrono::abs(nearest - time) <= kLargestZoneShift ? nearest : time;
}

}  // namespace holdfast::core
