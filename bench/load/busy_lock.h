// The threads of one process, which all want the same lock for short critical sections.
#ifndef HOLDFAST_BENCH_LOAD_BUSY_LOCK_H_
#define HOLDFAST_BENCH_LOAD_BUSY_LOCK_H_

#include <chrono>
#include <functional>

#include "absl/status/status.h"
#include "holdfast/held.h"
#include "load/contender.h"

namespace holdfast::bench {

class BusyLock {
 public:
  enum class Calls { kAtomize, kSharedGrant };

  // Returns when the client has been admitted.
  BusyLock(const Setup& setup, Calls calls);

  // Each thread runs one section after the other until `end`. A section computes for `hold`.
  Contention Compete(int threads, Clock::time_point end, std::chrono::microseconds hold) const;

 private:
  using Section = std::function<void(const Held&)>;

  Contention RunSections(Clock::time_point end, std::chrono::microseconds hold) const;

  std::function<absl::Status(const Section&)> run_under_lock_;
};

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_BUSY_LOCK_H_
