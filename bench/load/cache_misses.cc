#include "load/cache_misses.h"

#include <atomic>
#include <chrono>
#include <latch>
#include <string>
#include <thread>
#include <vector>

#include "holdfast/sync/client.h"
#include "load/die.h"

namespace holdfast::bench {

CacheMisses::CacheMisses(const Setup& setup) {
  const absl::StatusOr<BlockingClient> client = BlockingClient::Create(OptionsFor(setup));
  MustBeOk(client.status());
  cache_ = BlockingCache::Create(*client, {.prefix = "bench:", .ttl = std::chrono::minutes(1)});
  MustBeOk(cache_.status());
}

int CacheMisses::MissTogether(int callers) {
  constexpr std::chrono::milliseconds kComputeTime{300};
  const std::string key = "missing:" + std::to_string(++key_count_);
  std::atomic<int> computations = 0;
  const auto compute = [&]() -> absl::StatusOr<std::string> {
    ++computations;
    std::this_thread::sleep_for(kComputeTime);
    return "value";
  };
  std::latch started(callers);
  const auto ask = [&] {
    started.arrive_and_wait();
    MustBeOk(cache_->GetOrCompute(key, {.wait = std::chrono::minutes(1)}, compute).status());
  };
  std::vector<std::thread> threads;
  threads.reserve(callers);
  for (int i = 0; i < callers; ++i) threads.emplace_back(ask);
  for (std::thread& thread : threads) thread.join();
  return computations;
}

}  // namespace holdfast::bench
