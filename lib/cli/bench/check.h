// `holdfast bench --check`: limits that a result must keep.
#ifndef HOLDFAST_CLI_BENCH_CHECK_H_
#define HOLDFAST_CLI_BENCH_CHECK_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cli/bench/result.h"

namespace holdfast::cli {

class BenchCheck {
 public:
  // Adds a limit such as p99=0.5ms or errors=0.
  absl::Status Add(const std::string& text);

  // Returns whether all limits are kept. Prints those that are not, and those that rest on too few
  // samples.
  bool Passes(const BenchResult& result) const;

 private:
  // A limit on the time to acquire a lock in the first two runs.
  struct TimeLimit {
    BenchQuantile quantile;
    std::chrono::nanoseconds time{};
  };

  static bool Keeps(const TimeLimit& limit, const BenchRun& run);

  std::vector<TimeLimit> time_limits_;
  std::optional<std::uint64_t> most_errors_;  // Of all runs together.
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_CHECK_H_
