// Pauses between tries to connect.
#ifndef HOLDFAST_BASE_BACKOFF_H_
#define HOLDFAST_BASE_BACKOFF_H_

#include <algorithm>
#include <cstdint>

#include "base/time.h"

namespace holdfast::core {

// Limits a pause that a user chose to the range from 0 to a year.
inline milliseconds BoundedPause(milliseconds pause) {
  return std::clamp<milliseconds>(pause, milliseconds(0), std::chrono::hours(24 * 365));
}

inline constexpr milliseconds kShortestReconnectPause{50};
inline constexpr milliseconds kLongestReconnectPause{2'000};

// Returns the pause after `failures` (from 1) failed connects in a row: `least`, doubled for each
// further failure up to `most`, minus a random part of up to a half. The random part prevents that
// clients which lost a server together come back together. `random` is a uniformly distributed
// number.
inline nanoseconds ReconnectPause(int failures, std::uint64_t random,
                                  milliseconds least = kShortestReconnectPause,
                                  milliseconds most = kLongestReconnectPause) {
  const auto times = std::int64_t{1} << std::clamp(failures - 1, 0, 20);
  // The limit of a day also prevents an overflow of nanoseconds.
  constexpr std::int64_t kDay = 24 * 3'600 * 1'000;
  const auto cap = std::clamp<std::int64_t>(most.count(), 0, kDay);
  const auto first = std::clamp<std::int64_t>(least.count(), 0, cap);
  const nanoseconds full = first > cap / times ? nanoseconds(milliseconds(cap))
                                               : nanoseconds(milliseconds(first * times));
  const auto half = static_cast<std::uint64_t>(full.count() / 2);
  return full - nanoseconds(static_cast<std::int64_t>(random % (half + 1)));
}

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_BACKOFF_H_
