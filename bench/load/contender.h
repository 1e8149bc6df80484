// One of several processes that want the same lock.
#ifndef HOLDFAST_BENCH_LOAD_CONTENDER_H_
#define HOLDFAST_BENCH_LOAD_CONTENDER_H_

#include <chrono>
#include <vector>

#include "holdfast/sync/client.h"
#include "load/contestant.h"

namespace holdfast::bench {

struct Contention {
  struct Hold {
    Clock::time_point asked, acquired, released;
    int slot = 0;  // The permit's slot.
    int name = 0;  // The number of the lock.
  };
  std::vector<Hold> holds;
  int failed = 0;  // Calls that did not get the lock within their wait.
};

class Contender {
 public:
  // Returns when the client has been admitted. The ttl and the wait of `options` are replaced.
  Contender(const Setup& setup, const AcquireOptions& options);

  // Takes one lock, holds it for `hold`, releases it, and at once asks again, until `end`.
  // Each call picks one of so many names at random.
  Contention Contend(Clock::time_point end, std::chrono::microseconds hold, int names = 1);

 private:
  BlockingClient client_;
  AcquireOptions options_;
};

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_CONTENDER_H_
