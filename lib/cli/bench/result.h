// The result of `holdfast bench`, for people and for programs.
#ifndef HOLDFAST_CLI_BENCH_RESULT_H_
#define HOLDFAST_CLI_BENCH_RESULT_H_

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/bench/load.h"
#include "cli/common/admin_client.h"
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
inline constexpr std::array kBenchQuantiles = {
    kBenchMedian, BenchQuantile{"p95", "p95", 0.95, 200}, kBenchP99,
    BenchQuantile{"p999", "p99.9", 0.999, 10'000}, BenchQuantile{"max", "slowest", 1, 1}};

// What a benchmark ran on: without it two results cannot be compared.
struct NodeFacts {
  std::string node;
  std::string server;       // "redis 7.0.15"
  std::string persistence;  // "none", "snapshots", or for the append-only file "fsync everysec".
  std::chrono::nanoseconds ping{};  // The median round trip of a bare PING.
  std::chrono::nanoseconds vote{};  // The same for a vote on a lock; 0 if it never voted.
  int votes = 0;                    // Of kVotes.
};

// How often each node is asked to vote.
inline constexpr int kVotes = 21;

// Nodes that do not answer are left out.
std::vector<NodeFacts> AskFacts(const AdminClient& admin);

struct BenchRun {
  std::string name;   // For programs: "same_lock".
  std::string title;  // "8 clients, the same lock"
  LoadPlan plan;
  LoadResult result = {};
};

struct BenchResult {
  std::vector<NodeFacts> nodes;
  int quorum = 0;
  unsigned cores = 0;  // Of this machine.
  std::chrono::system_clock::time_point started;
  std::chrono::nanoseconds took{};  // From the start of the first run to the end of the last.
  std::vector<BenchRun> runs;

  // Whether no two clients ever held a lock at once, and all fences rose.
  bool is_sound() const;
};

// Returns "12,345".
std::string Grouped(double number);

// Returns "0.142 ms".
std::string InMs(std::chrono::nanoseconds time);

// Returns the median round trip of a node's votes, or "-" if it granted too few.
std::string VoteText(const NodeFacts& node);

// Returns "Measured on 2026-12-26 at 16:04:23 UTC, for 30 s."
std::string WhenText(const BenchResult& result);

// Returns the figures in sentences, one for each run.
std::vector<std::string> Answers(const BenchResult& result);

std::string BenchAsText(const BenchResult& result);
nlohmann::ordered_json BenchAsJson(const BenchResult& result);

// What --compare needs of a run in an earlier result.
struct EarlierRun {
  std::string name;
  double per_second = 0;
  std::vector<double> acquire_ms = {};  // From p50 to max; 0 where there were too few samples.
};

// Reads the text of BenchAsJson(). An error says what is wrong with it.
absl::StatusOr<std::vector<EarlierRun>> ParseEarlierRuns(const std::string& text);

// Returns how the rate and the times of each run have changed since `before`.
std::string Changes(const std::vector<EarlierRun>& before, const BenchResult& result);

// Returns what a sound result has shown, as a sentence without its full stop.
std::string CheckedText(const BenchResult& result);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_RESULT_H_
