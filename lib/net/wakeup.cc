#include "net/wakeup.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>

namespace holdfast::net {
namespace {

// Sleeps while the 32 bits at `address` are `value`. Returns false if a signal handler has run.
// There is always a timeout, because SA_RESTART would resume a sleep that has none.
bool SleepWhileEqual(void* address, std::int32_t value, std::chrono::nanoseconds timeout) {
  timeout = std::min<std::chrono::nanoseconds>(timeout, std::chrono::hours(24));
  const auto seconds = std::chrono::floor<std::chrono::seconds>(timeout);
  const timespec time = {.tv_sec = seconds.count(), .tv_nsec = (timeout - seconds).count()};
  return syscall(SYS_futex, address, FUTEX_WAIT_PRIVATE, value, &time) == 0 || errno != EINTR;
}

}  // namespace

void Wakeup::Signal() {
  void* const address = &state_;
  const State before = state_.exchange(State::kSignaled);
  if (before == State::kSleeping) syscall(SYS_futex, address, FUTEX_WAKE_PRIVATE, 1);
}

Wakeup::Result Wakeup::AwaitUntil(Clock::time_point deadline) {
  static_assert(sizeof state_ == sizeof(std::int32_t), "a futex has 32 bits");
  State idle = State::kIdle;
  state_.compare_exchange_strong(idle, State::kSleeping);
  bool is_interrupted = false;
  while (state_ == State::kSleeping && !is_interrupted) {
    const Clock::time_point now = Clock::now();
    if (now >= deadline) break;
    const auto sleeping = static_cast<std::int32_t>(State::kSleeping);
    is_interrupted = !SleepWhileEqual(&state_, sleeping, deadline - now);
  }
  const State last = state_.exchange(State::kIdle);
  if (last == State::kSignaled) return Result::kWoken;
  return is_interrupted ? Result::kInterrupted : Result::kTimedOut;
}

}  // namespace holdfast::net
