// `holdfast bench --compare`: how the figures have changed since an earlier result.
#ifndef HOLDFAST_CLI_BENCH_COMPARE_H_
#define HOLDFAST_CLI_BENCH_COMPARE_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/bench/result.h"

namespace holdfast::cli {

// What a comparison needs of a run.
struct RunSummary {
  std::string name;
  // The flags that shape the load, and the number of servers.
  std::map<std::string, std::string> workload = {};
  double per_second = 0;
  // The standard deviation of the rate between the run's seconds, if it has at least two.
  std::optional<double> deviation = {};
  bool had_outage = false;
  bool has_reached_rate = false;        // The run had a --rate, and kept up with it.
  std::vector<double> acquire_ms = {};  // From p50 to max; 0 where there were too few samples.
};

// Reads a JSON result: at most 4 MiB, and from a pipe for at most 5 s.
absl::StatusOr<std::vector<RunSummary>> ReadEarlierRuns(const std::string& file);

struct Comparison {
  std::string table;
  std::vector<std::string> warnings;  // One for each run whose workload has changed.
};

Comparison CompareRuns(const std::vector<RunSummary>& earlier, const BenchResult& result);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_COMPARE_H_
