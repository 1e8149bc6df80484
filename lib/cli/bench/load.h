// Clients that take and release locks, and what they measure.
#ifndef HOLDFAST_CLI_BENCH_LOAD_H_
#define HOLDFAST_CLI_BENCH_LOAD_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "asio/any_io_executor.hpp"
#include "asio/io_context.hpp"
#include "cli/bench/contest.h"
#include "cli/common/app.h"
#include "holdfast/client.h"
#include "holdfast/detail/checked_mutex.h"
#include "metrics/histogram.h"

namespace holdfast::cli {

// Raises the soft limit on open files if the clients need that. Fails if the hard limit is too low:
// clients without all of their connections would still work, but give wrong figures.
absl::Status ReserveDescriptors(int clients, int threads, std::size_t nodes);

// Sets memory aside, and frees it when an allocation fails. Then the benchmark can still release
// its locks, remove its keys and stop its servers.
void ReserveMemory();

// Frees the reserve after an allocation has failed that did not use operator new.
void RecordLackOfMemory();

// Fails after the reserve was needed. May be called from any thread.
absl::Status CheckMemory();

struct LoadPlan {
  int clients = 1;                 // Each has its own connections.
  int threads = 1;                 // They share the clients.
  std::vector<std::string> names;  // Each client takes one of them, in turn.
  std::chrono::milliseconds ttl{};
  std::chrono::milliseconds hold{};
  // How many locks all clients together take in a second. If it is 0, each client takes the next
  // one at once.
  double rate = 0;
  // Each client works for a tenth of the time only, so that busy servers have time for others.
  bool in_bursts = false;
  Sharing sharing = {};
  bool with_writer = false;  // The first client takes the lock exclusively all the same.
};

struct LoadResult {
  std::chrono::nanoseconds took{};
  std::uint64_t acquired = 0;
  double per_second = 0;                 // What all clients acquire while they work.
  std::vector<std::uint64_t> by_second;  // The same, for each second.
  // From the call to the lock. With a rate, from the time when the call was due: a client that is
  // held up is late for the next calls as well.
  core::Histogram acquire;
  core::Histogram release;
  // From the holder's call of Release to the lock of the next one, if that one was waiting.
  core::Histogram hand_over;
  double fairness = 1;      // Jain's index of what the clients got: 1 is fair, 1/clients is not.
  std::uint64_t again = 0;  // Locks that went to the client that had just released them.
  std::map<std::string, std::uint64_t> errors;  // By their kind.
  // Safety violations. Both counters must stay 0.
  std::uint64_t overlaps = 0;  // As in Contest::Entry.
  std::uint64_t stale_fences = 0;
};

class Load {
 public:
  using MakeClient = std::function<absl::StatusOr<Client>(asio::any_io_executor)>;

  // Each client takes and releases its lock once, so that all are connected.
  // Errors: the first client that cannot be made, or does not get its lock.
  static absl::StatusOr<std::unique_ptr<Load>> Connect(const LoadPlan& plan,
                                                       const MakeClient& make_client);

  explicit Load(const LoadPlan& plan);
  Load(const Load&) = delete;
  Load& operator=(const Load&) = delete;
  ~Load();

  // Connect() calls it. Fails if the system refuses a thread.
  absl::Status StartThreads();

  // Fails after an exception on a thread, or when memory has run out.
  absl::Status status() const;

  void Start();
  std::uint64_t acquired() const { return acquired_; }
  // Waits until all locks are released.
  LoadResult Finish();

 private:
  class Thread;
  class Worker;

  void End();
  void Run(asio::io_context& io);
  template <class Result>
  Result Await(std::future<Result> result) const;

  const LoadPlan plan_;
  std::atomic<std::uint64_t> acquired_ = 0;
  mutable detail::CheckedMutex failure_mutex_;
  std::exception_ptr failure_ ABSL_GUARDED_BY(failure_mutex_);  // The first exception on a thread.
  std::vector<std::unique_ptr<Contest>> contests_;              // By name.
  std::vector<std::unique_ptr<Thread>> threads_;
  std::vector<std::unique_ptr<Worker>> workers_;
  std::chrono::steady_clock::time_point started_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_LOAD_H_
