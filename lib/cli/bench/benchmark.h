// The runs of `holdfast bench`.
#ifndef HOLDFAST_CLI_BENCH_BENCHMARK_H_
#define HOLDFAST_CLI_BENCH_BENCHMARK_H_

#include <chrono>
#include <optional>

#include "absl/status/status.h"
#include "asio/io_context.hpp"
#include "asio/steady_timer.hpp"
#include "cli/bench/result.h"
#include "cli/common/admin_client.h"
#include "cli/common/app.h"
#include "cli/common/signals.h"
#include "holdfast/options.h"

namespace holdfast::cli {

struct BenchPlan {
  int clients = 8;
  int connections = 0;  // 0: one for each client.
  int threads = 0;  // 0: as many as there are processors. At most one for each connection is used.
  int names = 0;    // 0: one for each client.
  double rate = 0;
  bool has_random_arrivals = false;
  std::chrono::milliseconds duration{10'000};  // Of each run.
  std::chrono::milliseconds hold{0};
  std::optional<std::chrono::milliseconds> ttl = {};
  bool full = false;  // No pauses for the sake of other users of the servers.
  bool progress = false;
  Sharing sharing;
};

// Waits, while signals end the benchmark early.
class Stopwatch {
 public:
  Stopwatch();
  void Wait(std::chrono::steady_clock::time_point until);
  // Looks for a signal without waiting.
  bool IsInterrupted();
  int signal() const { return signal_; }  // 0 if Wait() and IsInterrupted() have seen none.

 private:
  asio::io_context io_;
  Signals signals_;
  asio::steady_timer timer_;
  int signal_ = 0;
};

class Benchmark {
 public:
  Benchmark(const CommonOptions& options, const BenchPlan& plan) : options_(options), plan_(plan) {}

  // After a signal or an error, the result has what was measured until then.
  absl::Status Run();

  const BenchResult& result() const { return result_; }
  int signal() const { return stopwatch_.signal(); }

 private:
  absl::Status Measure(const AdminClient& admin, const ClientOptions& options, BenchRun& run);

  const CommonOptions& options_;
  const BenchPlan& plan_;
  Stopwatch stopwatch_;
  BenchResult result_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_BENCHMARK_H_
