// A timer on CLOCK_BOOTTIME. Asio's own timers stand still while the machine is suspended.
#ifndef HOLDFAST_NET_BOOT_TIMER_H_
#define HOLDFAST_NET_BOOT_TIMER_H_

#include <asio/any_io_executor.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/time.h"
#include "net/clock.h"

namespace holdfast::net {

// Calls back on its executor at the requested time or later. There may be extra calls at earlier
// times, because a timer that is moved to a later time is not changed, which saves system calls.
// Not thread-safe.
class BootTimer {
 public:
  explicit BootTimer(const asio::any_io_executor& executor) : descriptor_(executor) {}

  // Must be called once, before all other functions. `owner` is the object that contains this
  // timer; it is kept alive until Close().
  absl::Status Open(std::weak_ptr<void> owner, absl::AnyInvocable<void()> on_expiry);

  // Makes the timer fire at `when` at the latest.
  void EnsureBy(core::TimePoint when);

  void Close();

 private:
  void Arm(core::TimePoint when);
  void Wait();

  asio::posix::stream_descriptor descriptor_;
  std::weak_ptr<void> owner_;
  absl::AnyInvocable<void()> on_expiry_;
  core::TimePoint armed_ = core::kNever;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_BOOT_TIMER_H_
