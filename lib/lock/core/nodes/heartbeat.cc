#include "lock/core/nodes/heartbeat.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// Bounds of the interval. A shorter interval would be a burden, and a longer one would show too
// little.
constexpr milliseconds kShortest{20};
constexpr milliseconds kLongest{5'000};

// With a shorter timeout, each short delay would end the connection.
constexpr milliseconds kLeastTimeout{50};

}  // namespace

Heartbeat::Heartbeat(milliseconds node_timeout, TimePoint asked) : sent_(asked), heard_(asked) {
  const milliseconds timeout = node_timeout.count() > 0 ? node_timeout : kDefaultNodeTimeout;
  interval_ = std::clamp<nanoseconds>(timeout / 4, kShortest, kLongest);
  limit_ = std::max<nanoseconds>(timeout / 2, 2 * interval_);
}

// Only one command at a time is watched, so that no state is needed for each command. Commands to a
// stale server prove nothing.
void Heartbeat::OnSent(TimePoint now, std::size_t answers) {
  sent_ = now;
  unanswered_ += answers;
  if (awaited_ > 0 || IsStale(now)) return;
  asked_ = now;
  awaited_ = unanswered_ - answers + 1;
}

void Heartbeat::OnReply() {
  if (unanswered_ > 0) --unanswered_;
  if (awaited_ > 0 && --awaited_ == 0) heard_ = asked_;
}

milliseconds Heartbeat::Bound(milliseconds command_timeout) const {
  const auto longest = std::chrono::duration_cast<milliseconds>(limit_);
  return std::min(command_timeout, std::max(longest, kLeastTimeout));
}

}  // namespace holdfast::core
