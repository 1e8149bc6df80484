// The interfaces through which the code without I/O gets random bytes and the time of day.
#ifndef HOLDFAST_BASE_ENVIRONMENT_H_
#define HOLDFAST_BASE_ENVIRONMENT_H_

#include <cstddef>
#include <cstdint>
#include <span>

namespace holdfast::core {

// Unpredictable bytes, never the same in two processes (also after fork).
class Randomness {
 public:
  virtual void Fill(std::span<std::byte> bytes) = 0;
  // Forgets any bytes that were drawn ahead of their use.
  virtual void Discard() {}

 protected:
  ~Randomness() = default;
};

// This machine's wall clock. Locks do not depend on this clock. It gives hints for fencing counters
// (the better the clocks of the clients agree, the more often one round trip is enough), and it can
// make a quarantine longer, but not shorter.
class WallClock {
 public:
  virtual std::int64_t UnixMicros() = 0;

 protected:
  ~WallClock() = default;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_ENVIRONMENT_H_
