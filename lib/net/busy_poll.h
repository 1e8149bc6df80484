// Decides whether a thread polls before it sleeps. Waking a thread can take as long as a round trip
// to a nearby server.
#ifndef HOLDFAST_NET_BUSY_POLL_H_
#define HOLDFAST_NET_BUSY_POLL_H_

#include <sched.h>

#include <algorithm>
#include <chrono>

#include "base/time.h"
#include "net/clock.h"

namespace holdfast::net {

// How long to poll for a reply. Beyond this round trip, a wake-up adds little.
inline constexpr core::nanoseconds kReplyPollWindow = std::chrono::microseconds(300);
// A yield that takes this long has given the kernel's shortest time slice to another program.
inline constexpr core::nanoseconds kLongYield = std::chrono::microseconds(700);

// Returns how long polling pauses after it has wasted this much time, so that waste takes 1 % of
// the time at most. The pause is at least `shortest`.
constexpr core::nanoseconds PauseAfterWaste(core::nanoseconds wasted,
                                            core::nanoseconds shortest = {}) {
  constexpr int kPausePerWaste = 100;
  constexpr core::nanoseconds kLongestPause = std::chrono::seconds(10);
  return std::min(std::max(shortest, kPausePerWaste * wasted), kLongestPause);
}

// Keeps the poll sets from polling on this thread for as long as it lives. The thread may have an
// event loop of its own, which can poll for them. Of nested objects, only the outermost counts.
class NoBusyPolling {
 public:
  NoBusyPolling() {
    if (outermost_ == nullptr) outermost_ = this;
  }
  ~NoBusyPolling() {
    if (outermost_ == this) outermost_ = nullptr;
  }
  NoBusyPolling(const NoBusyPolling&) = delete;
  NoBusyPolling& operator=(const NoBusyPolling&) = delete;

  // Returns the object that applies to this thread, or null if the thread may poll.
  static NoBusyPolling* Current() { return outermost_; }

  // Until when a poll set would have polled at its last chance. kLongAgo: not at all.
  core::TimePoint skipped_until() const { return skipped_until_; }
  void set_skipped_until(core::TimePoint until) { skipped_until_ = until; }

 private:
  static inline thread_local NoBusyPolling* outermost_ = nullptr;

  core::TimePoint skipped_until_ = core::kLongAgo;
};

struct Polled {
  bool ready = false;
  // The start and end of the last yield. A long yield is always the last, because the time is up.
  core::TimePoint yielded;
  core::TimePoint resumed;
};

// Calls `ready()` until it returns true, or until `end`. Yields the processor between the calls.
template <class Ready>
Polled PollUntil(core::TimePoint end, const Ready& ready) {
  Polled polled;
  if (end == core::kLongAgo) return polled;
  polled.resumed = Now();
  polled.yielded = polled.resumed;
  while (polled.resumed < end) {
    polled.ready = ready();
    if (polled.ready) break;
    sched_yield();
    polled.yielded = polled.resumed;
    polled.resumed = Now();
  }
  return polled;
}

// The history of one kind of wait. Polling pays while such waits are short and frequent, and a
// thread that yields its processor soon gets it back. Not thread-safe.
class BusyPoll {
 public:
  // A wait is short if it ends within `window`. With a window of zero, nothing polls.
  explicit BusyPoll(core::nanoseconds window) : window_(window) {}

  bool enabled() const { return window_.count() > 0; }

  // Returns until when to poll in a wait that began at `start`. This may be in the past.
  core::TimePoint PollUntil(core::TimePoint start) const {
    const bool pays = score_ >= kScoreToPoll && start <= last_end_ + kIdle && start >= resume_at_;
    return pays ? start + window_ : core::kLongAgo;
  }

  // Records a wait, with or without polling.
  void OnWait(core::TimePoint start, core::TimePoint end) {
    if (end < PollUntil(start)) credit_ = std::min(credit_ + kGain, kMaxCredit);
    if (credit_ == kMaxCredit) pause_ = {};
    if (start > last_end_ + kIdle) score_ = 0;
    score_ = std::clamp(score_ + (end - start < window_ ? 1 : -kPenalty), 0, kMaxScore);
    // Probably a busy host, where even one yield would be expensive.
    if (end - start >= kLongWait) resume_at_ = std::max(resume_at_, end + kPauseAfterLongWait);
    last_end_ = end;
  }

  // Records a sched_yield(). A long one means a busy host, or an exhausted CPU quota. If it has
  // cost more than polling has gained, polling pauses, for longer each time.
  void OnYield(core::TimePoint start, core::TimePoint end) {
    // Several threads may report the same stall.
    const core::nanoseconds stall = end - std::max(start, stall_end_);
    if (stall < kLongYield) return;
    stall_end_ = end;
    credit_ -= stall;
    if (credit_.count() >= 0) return;
    pause_ = PauseAfterWaste(-credit_, 2 * pause_);
    resume_at_ = std::max(resume_at_, end + pause_);
    credit_ = {};
  }

 private:
  // A short wait scores 1. Connecting, or joining a queue, does not score enough.
  static constexpr int kScoreToPoll = 32;
  static constexpr int kMaxScore = 96;
  static constexpr int kPenalty = 4;
  static constexpr core::nanoseconds kIdle = std::chrono::milliseconds(5);
  static constexpr core::nanoseconds kLongWait = std::chrono::milliseconds(2);
  static constexpr core::nanoseconds kPauseAfterLongWait = std::chrono::milliseconds(30);

  // A low estimate of the time that a wake-up takes.
  static constexpr core::nanoseconds kGain = std::chrono::microseconds(5);
  static constexpr core::nanoseconds kMaxCredit = std::chrono::milliseconds(10);

  core::nanoseconds window_;
  int score_ = 0;
  core::nanoseconds credit_{0};
  core::nanoseconds pause_{0};
  core::TimePoint last_end_ = core::kLongAgo;
  core::TimePoint stall_end_ = core::kLongAgo;
  core::TimePoint resume_at_ = core::kLongAgo;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_BUSY_POLL_H_
