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

// How a result compares with the limits. It has no findings if there are no limits.
struct CheckResult {
  enum class Kind { kKept, kExceeded, kUncertain };
  struct Finding {
    Kind kind;
    std::string text;  // "p99 of 1 client is 2 ms, within the limit of 5 ms"
  };

  bool passes() const;
  // Returns "--check passed." or a similar sentence, or "" if there are no findings.
  std::string Verdict() const;

  std::vector<Finding> findings;  // Those of the run that models the user's service come first.
  bool is_complete = true;        // Otherwise an error has prevented some runs.
};

class BenchCheck {
 public:
  // Adds a limit such as p99=0.5ms or errors=0.
  absl::Status Add(const std::string& text);

  CheckResult Judge(const BenchResult& result) const;

 private:
  // A limit on the time to acquire a lock in the first two runs.
  struct TimeLimit {
    BenchQuantile quantile;
    std::chrono::nanoseconds time{};
  };

  static void JudgeTime(const TimeLimit& limit, const BenchRun& run, CheckResult& check);

  std::vector<TimeLimit> time_limits_;
  std::optional<std::uint64_t> most_errors_;  // Of all runs together.
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_CHECK_H_
