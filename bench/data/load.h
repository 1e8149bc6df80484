// One kind of call, which a client repeats as fast as it can. worker.cc runs and measures it, and
// is linked with one client's definition of MakeLoad.
#ifndef HOLDFAST_BENCH_DATA_LOAD_H_
#define HOLDFAST_BENCH_DATA_LOAD_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace holdfast::bench {

using Clock = std::chrono::steady_clock;

// The driver stores the keys that are read, and the hash (driver/data_loads.py).
inline constexpr std::size_t kKeyCount = 100;
inline constexpr std::size_t kFieldCount = 20;
inline constexpr const char* kReadHash = "read:hash";
inline constexpr const char* kWrittenHash = "write:hash";
inline constexpr const char* kField = "field:7";

inline constexpr std::chrono::milliseconds kTtl = std::chrono::minutes(1);

struct Workload {
  std::string call;  // The name of Holdfast's function. Other clients do the equivalent.
  int callers = 1;
  int port = 0;           // On 127.0.0.1.
  bool is_async = false;  // The callers are chains of callbacks on one thread, and not threads.
  bool is_cluster = false;
  bool busy_poll = true;
  std::string value;  // What is written. Stored values have the same size.
  std::vector<std::string> read_keys;
  std::vector<std::string> written_keys;
};

// Hands out calls to all callers, either for some time or up to a count.
class Turn {
 public:
  explicit Turn(Clock::duration duration) : end_(Clock::now() + duration) {}
  explicit Turn(std::size_t count) : count_(count) {}

  // Returns the index of the next call's key, or nothing if the turn is over.
  std::optional<std::size_t> NextKey() {
    const bool is_over = end_ ? Clock::now() >= *end_ : calls_ >= count_;
    if (is_over) return std::nullopt;
    return calls_++ % kKeyCount;
  }

  std::size_t calls() const { return calls_; }

 private:
  const std::optional<Clock::time_point> end_;
  const std::size_t count_ = 0;
  std::atomic<std::size_t> calls_ = 0;
};

// Makes calls until the turn is over, and waits for all of them. A failed call ends the process.
using Load = std::function<void(Turn&)>;

// `workload` outlives the result.
Load MakeLoad(const Workload& workload);

// Returns a load in which each of `callers` threads repeats `call`.
using BlockingCall = std::function<void(int caller, std::size_t key)>;
Load OnThreads(int callers, BlockingCall call);

// Ends the process if a reply is wrong, so that a client cannot be fast by failing.
void Expect(bool is_right);

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_DATA_LOAD_H_
