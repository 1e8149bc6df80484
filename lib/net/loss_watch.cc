#include "net/loss_watch.h"

#include <pthread.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

#include "base/status.h"
#include "net/system.h"

namespace holdfast::net {
namespace {

thread_local bool is_this_thread = false;

absl::Status NoResource(const std::string& what, int error) {
  return absl::ResourceExhaustedError("no watch over the end of locks: " + what + ": " +
                                      std::generic_category().message(error));
}

// Starts a detached thread that blocks signals. Returns 0 or an errno.
int StartWatchThread(void* (*main)(void*), void* argument) {
  KeepCodeLoaded();
  const ScopedSignalMask blocked(BackgroundSignalMask());
  pthread_t thread;
  const int error = pthread_create(&thread, nullptr, main, argument);
  if (error != 0) return error;
  pthread_setname_np(thread, "holdfast-loss");
  pthread_detach(thread);
  return 0;
}

}  // namespace

absl::StatusOr<LossWatch*> LossWatch::Get() {
  // There is no mutex, because it might stay locked for ever in a forked child.
  static std::atomic<LossWatch*> current = nullptr;
  LossWatch* watch = current.load();
  if (watch == nullptr || watch->stale()) {
    ASSIGN_OR_RETURN(std::unique_ptr<LossWatch> made, Make());
    // If another thread was first, this sets `watch` to the watch of that thread.
    if (current.compare_exchange_strong(watch, made.get())) watch = made.release();
  }
  RETURN_IF_ERROR(watch->Start());
  return watch;
}

absl::StatusOr<std::unique_ptr<LossWatch>> LossWatch::Make() {
  const int timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
  if (timer < 0) return NoResource("timerfd_create", errno);
  return std::unique_ptr<LossWatch>(new LossWatch(timer));
}

LossWatch::~LossWatch() { close(timer_); }

absl::Status LossWatch::Start() {
  const detail::MutexLock lock(mutex_);
  if (started_) return absl::OkStatus();
  const auto main = [](void* self) -> void* {
    static_cast<LossWatch*>(self)->Run();
    return nullptr;
  };
  const int error = StartWatchThread(main, this);
  if (error != 0) return NoResource("pthread_create", error);
  started_ = true;
  return absl::OkStatus();
}

LossWatch::Ticket LossWatch::Add(std::weak_ptr<Target> target, core::TimePoint when) {
  if (stale()) return 0;
  const detail::MutexLock lock(mutex_);
  const Ticket ticket = slots_.Take();
  slots_[ticket].target = std::move(target);
  Set(ticket, when);
  return ticket;
}

void LossWatch::Move(Ticket ticket, core::TimePoint when) {
  if (stale()) return;
  const detail::MutexLock lock(mutex_);
  Set(ticket, when);
}

void LossWatch::Remove(Ticket ticket) {
  if (stale()) return;
  const detail::MutexLock lock(mutex_);
  deadlines_.Clear(ticket);
  slots_[ticket].target.reset();
  slots_.GiveBack(ticket);
}

// Only a deadline that is earlier than all others costs a system call. Extensions move deadlines to
// later times. The thread then wakes up once for nothing, at the old time.
void LossWatch::Set(Ticket ticket, core::TimePoint when) {
  deadlines_.Set(ticket, when);
  if (when < armed_) Arm(when);
}

void LossWatch::Arm(core::TimePoint when) {
  armed_ = when;
  if (when == core::kNever) return;  // The timer has just expired, and stays disarmed.
  // A time of 0 would disarm the timer.
  const auto ns = std::max<std::int64_t>(when.time_since_epoch().count(), 1);
  itimerspec spec = {};
  spec.it_value.tv_sec = ns / 1'000'000'000;
  spec.it_value.tv_nsec = ns % 1'000'000'000;
  timerfd_settime(timer_, TFD_TIMER_ABSTIME, &spec, nullptr);
}

bool LossWatch::IsThisThread() { return is_this_thread; }

void LossWatch::Run() {
  is_this_thread = true;
  while (!stale() && AwaitTimer()) {
    while (const std::shared_ptr<Target> target = NextDue()) target->OnDeadline();
  }
}

// Sleeps until the timer expires, even if its time is changed meanwhile. Returns false if the
// program has closed the descriptor, for example because it closes all descriptors. Then the thread
// must end, because it would never sleep again.
bool LossWatch::AwaitTimer() const {
  std::uint64_t expirations = 0;
  ssize_t n = -1;
  do {
    n = read(timer_, &expirations, sizeof expirations);
  } while (n < 0 && errno == EINTR);
  return n == sizeof expirations;
}

// Returns the next target that is due, or arms the timer and returns null. Returns one target at a
// time, so that a callback may add and move deadlines, and each target is kept alive only during
// its own callback.
std::shared_ptr<LossWatch::Target> LossWatch::NextDue() {
  if (stale()) return nullptr;  // A callback has forked the process.
  const detail::MutexLock lock(mutex_);
  const core::TimePoint now = Now();
  while (deadlines_.next() <= now) {
    if (auto target = slots_[deadlines_.Pop()].target.lock()) return target;
  }
  Arm(deadlines_.next());
  return nullptr;
}

}  // namespace holdfast::net
