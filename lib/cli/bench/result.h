// The result of `holdfast bench`, and its form as JSON.
#ifndef HOLDFAST_CLI_BENCH_RESULT_H_
#define HOLDFAST_CLI_BENCH_RESULT_H_

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/bench/plan.h"
#include "cli/bench/servers.h"
#include "cli/bench/tally.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// The quantiles that `holdfast bench` reports, and how many samples each needs.
struct BenchQuantile {
  const char* name;   // In JSON and for --check.
  const char* label;  // On the page.
  double share;
  // Ten samples must lie beyond a quantile. With fewer, it only describes a few outliers.
  std::uint64_t least_samples;
};

inline constexpr BenchQuantile kBenchMedian = {"p50", "median", 0.5, 20};
inline constexpr BenchQuantile kBenchP99 = {"p99", "p99", 0.99, 1'000};
inline constexpr BenchQuantile kBenchMax = {"max", "slowest", 1, 1};
inline constexpr std::array kBenchQuantiles = {
    kBenchMedian, BenchQuantile{"p95", "p95", 0.95, 200}, kBenchP99,
    BenchQuantile{"p999", "p99.9", 0.999, 10'000}, kBenchMax};

struct BenchRun {
  std::string name;   // For programs: "same_lock".
  std::string title;  // "8 clients, the same lock"
  LoadPlan plan;
  LoadResult result = {};
  std::optional<std::chrono::nanoseconds> server_cpu = {};    // Of the busiest server, in this run.
  std::map<std::string, std::string> unavailable_nodes = {};  // With the reason for each.
  std::string polling_cause = {};  // Why some waiters could not queue, or empty.

  std::optional<std::chrono::nanoseconds> ServerCpuPerCycle() const;
};

struct BenchResult {
  std::vector<NodeFacts> nodes;
  int quorum = 0;
  unsigned cores = 0;  // Of this machine.
  bool has_private_servers = false;
  std::chrono::system_clock::time_point started;
  std::chrono::nanoseconds took{};  // From the start of the first run to the end of the last.
  std::vector<BenchRun> runs;
  bool was_interrupted = false;
  std::string failed_run;  // The title of the run whose error has ended the benchmark, if any.
  std::string failure;     // That error.

  // Whether no two clients ever held a lock at once, and all fences rose.
  bool is_sound() const;
  std::uint64_t acquired() const;
  // Returns the runs, of which the one that models the user's service comes first.
  std::vector<const BenchRun*> ServiceFirst() const;
};

nlohmann::ordered_json BenchAsJson(const BenchResult& result);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_RESULT_H_
