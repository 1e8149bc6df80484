// What it costs to hold many locks, and to wait for many.
#ifndef HOLDFAST_BENCH_LOAD_HOLDER_H_
#define HOLDFAST_BENCH_LOAD_HOLDER_H_

#include <chrono>
#include <cstddef>
#include <memory>

#include "load/setup.h"

namespace holdfast::bench {

struct HoldingLoad {
  double cpu_share = 0;            // The share of one core that the client's only thread used.
  int lost = 0;                    // Locks.
  std::size_t bytes_per_lock = 0;  // The client's allocations, including the Lock itself.
};

// Takes `locks` locks with a ttl of 10 s and automatic extension, then measures the client while it
// holds them for `span`.
HoldingLoad HoldMany(const Setup& setup, int locks, std::chrono::seconds span);

// The bytes that the client allocates per waiting call. Each of the `waiters` calls waits for a
// different lock that another client holds.
std::size_t BytesPerWaiter(const Setup& setup, int waiters);

struct CrowdLoad {
  double cpu_share = 0;         // The share of one core that the client's only thread used.
  std::size_t grown_bytes = 0;  // The growth of the client's allocated memory.
};

class Holder;

// Many calls of one client that wait for the same lock.
class Crowd {
 public:
  // Returns when all calls are waiting.
  Crowd(const Setup& setup, int waiters);
  ~Crowd();

  CrowdLoad WaitFor(std::chrono::seconds span);

 private:
  std::unique_ptr<Holder> holder_, waiting_;
};

// Holds many locks for 30 s without extending them, so that they cause no load.
class Hoard {
 public:
  Hoard(const Setup& setup, int locks);
  ~Hoard();

 private:
  std::unique_ptr<Holder> holder_;
};

// Acquires and releases `locks` locks with different names.
void UseNamesOnce(const Setup& setup, int locks);

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_HOLDER_H_
