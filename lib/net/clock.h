// The clocks and the random numbers of real machines.
#ifndef HOLDFAST_NET_CLOCK_H_
#define HOLDFAST_NET_CLOCK_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "absl/status/status.h"
#include "base/environment.h"
#include "base/time.h"

namespace holdfast::net {

// Reads CLOCK_BOOTTIME, which also runs while the machine is suspended, and is never set.
core::TimePoint Now();

// Reads getrandom(2) in large blocks, to save system calls. Not thread-safe. After a fork, both
// processes would get the same bytes from it, so a client refuses to work in the child.
class SystemRandomness final : public core::Randomness {
 public:
  void Fill(std::span<std::byte> bytes) override;
  void Discard() override { used_ = sizeof buffer_; }

 private:
  std::array<std::byte, 4096> buffer_;
  std::size_t used_ = sizeof buffer_;
};

// Returns one number from getrandom(2).
std::uint64_t RandomNumber();

// Reads CLOCK_REALTIME. See core::WallClock for its limited use.
class SystemWallClock final : public core::WallClock {
 public:
  std::int64_t UnixMicros() override;
};

// Returns a number that changes in a forked child. An object that finds another number than at its
// creation must not touch its connections and timers, which the child shares with its parent.
int ForkGeneration();

// The error of every call in such a process.
absl::Status ForkedError();

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_CLOCK_H_
