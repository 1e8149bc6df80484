// Instants and durations. The core reads no clock: its callers (the network layer, the simulator, a
// test) pass `now`, always from the same clock. On real machines this is CLOCK_BOOTTIME, which also
// runs while the machine is suspended, as the clocks of the nodes do.
#ifndef HOLDFAST_BASE_TIME_H_
#define HOLDFAST_BASE_TIME_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace holdfast::core {

struct BootClock {
  using rep = std::int64_t;
  using period = std::nano;
  using duration = std::chrono::nanoseconds;
  using time_point = std::chrono::time_point<BootClock>;
  static constexpr bool is_steady = true;
};

using TimePoint = BootClock::time_point;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;

inline constexpr TimePoint kNever = TimePoint::max();
inline constexpr TimePoint kLongAgo = TimePoint::min();

// Milliseconds since the clock's origin, rounded down.
inline std::int64_t FloorMs(TimePoint t) {
  return std::chrono::floor<milliseconds>(t.time_since_epoch()).count();
}

// Reads "500ms", "10s", "2m", "1h30m", "1d" (24 h) or "2w" (14 d): whole numbers with their units,
// at most a year, which is 365 days unless given. A number without a unit is an error, because some
// tools would take it for seconds and others for milliseconds.
absl::StatusOr<milliseconds> ParseDuration(std::string_view text);
absl::StatusOr<milliseconds> ParseDuration(std::string_view text, milliseconds year);

// Returns "350 ms", "8.2 s", "2 min 5 s" or "1 h 3 min". The duration is rounded down, so that a
// lease never ends before the time that its holder was told.
std::string FormatDuration(milliseconds duration);
template <class Duration>
std::string FormatDuration(Duration duration) {
  return FormatDuration(std::chrono::floor<milliseconds>(duration));
}

// Returns "2027-03-26 14:02:10 UTC".
std::string FormatUtc(std::chrono::sys_time<milliseconds> time);

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_TIME_H_
