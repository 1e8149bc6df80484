#include "lock/core/connections/silence_watch.h"

#include <algorithm>

#include "lock/core/connections/handshake.h"

namespace holdfast::core {
namespace {

// The limits of the interval between pings. More frequent pings would burden the server, and
// rarer ones would say too little about it.
constexpr milliseconds kMinPingInterval{20};
constexpr milliseconds kMaxPingInterval{5'000};
// CapCommandTimeout() caps no lower than this, so that a brief delay does not close the socket.
constexpr milliseconds kMinCommandTimeout{50};

}  // namespace

SilenceWatch::SilenceWatch(milliseconds node_timeout, TimePoint first_sent_at)
    : last_sent_at_(first_sent_at), alive_at_(first_sent_at) {
  const milliseconds timeout = node_timeout.count() > 0 ? node_timeout : kDefaultNodeTimeout;
  interval_ = std::clamp<nanoseconds>(timeout / 4, kMinPingInterval, kMaxPingInterval);
  max_silence_ = std::max<nanoseconds>(timeout / 2, 2 * interval_);
}

// Only one command at a time serves as proof of life, so that no state is needed for each command.
// A command to a server that is already stale proves nothing.
void SilenceWatch::OnSent(TimePoint now, std::size_t answers) {
  last_sent_at_ = now;
  outstanding_answers_ += answers;
  if (answers_until_watched_ > 0 || IsStale(now)) return;
  watched_sent_at_ = now;
  answers_until_watched_ = outstanding_answers_ - answers + 1;
}

void SilenceWatch::OnReply() {
  if (outstanding_answers_ > 0) --outstanding_answers_;
  if (answers_until_watched_ == 0) return;
  --answers_until_watched_;
  if (answers_until_watched_ == 0) alive_at_ = watched_sent_at_;
}

milliseconds SilenceWatch::CapCommandTimeout(milliseconds command_timeout) const {
  const auto longest = std::chrono::duration_cast<milliseconds>(max_silence_);
  return std::min(command_timeout, std::max(longest, kMinCommandTimeout));
}

}  // namespace holdfast::core
