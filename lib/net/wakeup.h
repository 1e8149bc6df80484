// Lets one thread sleep until another wakes it.
#ifndef HOLDFAST_NET_WAKEUP_H_
#define HOLDFAST_NET_WAKEUP_H_

#include <atomic>
#include <chrono>
#include <cstdint>

namespace holdfast::net {

// A binary semaphore for one waiting thread. The usual ones do not fit: those of C++ hide that a
// signal handler has run, and the deadline of sem_timedwait(3) moves with the wall clock.
class Wakeup {
 public:
  using Clock = std::chrono::steady_clock;
  enum class Result { kWoken, kTimedOut, kInterrupted };

  // May be called from any thread. The woken thread may destroy the object during this call.
  void Signal();

  // Consumes a signal, or sleeps until one comes.
  Result AwaitUntil(Clock::time_point deadline);

 private:
  enum class State : std::int32_t { kIdle, kSleeping, kSignaled };

  std::atomic<State> state_ = State::kIdle;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_WAKEUP_H_
