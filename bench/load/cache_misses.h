// Threads that share a cache, and ask it for the same missing key.
#ifndef HOLDFAST_BENCH_LOAD_CACHE_MISSES_H_
#define HOLDFAST_BENCH_LOAD_CACHE_MISSES_H_

#include "absl/status/statusor.h"
#include "holdfast/sync/cache.h"
#include "load/setup.h"

namespace holdfast::bench {

class CacheMisses {
 public:
  explicit CacheMisses(const Setup& setup);

  // Lets `callers` threads ask for a new key. Returns how often its value was computed.
  int MissTogether(int callers);

 private:
  absl::StatusOr<BlockingCache> cache_;
  int key_count_ = 0;
};

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_CACHE_MISSES_H_
