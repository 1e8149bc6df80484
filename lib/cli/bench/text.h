// The result of `holdfast bench` in words and tables. The HTML page uses the same sentences.
#ifndef HOLDFAST_CLI_BENCH_TEXT_H_
#define HOLDFAST_CLI_BENCH_TEXT_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "cli/bench/check.h"
#include "cli/bench/result.h"
#include "cli/bench/servers.h"
#include "cli/common/report.h"

namespace holdfast::cli {

// Returns "12,345".
std::string Grouped(double number);

// Returns "1 lock" or "2,000 locks".
std::string CountOf(std::uint64_t count, const char* noun);

// Returns "12,345", or "1.43" for a low rate.
std::string RateText(double per_second);

// Returns "0.142 ms", or "5.03 s" for a long time.
std::string InMs(std::chrono::nanoseconds time);

// Returns the median round trip of a node's votes, or "-" if it granted too few.
std::string VoteText(const NodeFacts& node);

// Returns "Measured on 2026-12-26 at 16:04:23 UTC, for 30 s."
std::string WhenText(const BenchResult& result);

// Returns the time to acquire a lock, with "at least" if unfinished waits decide it.
std::string WaitText(const LoadResult& result, const BenchQuantile& quantile);

// Returns what a sound result has shown, as a sentence without its full stop.
std::string CheckedText(const BenchResult& result);

// Returns the main figures of a run in sentences.
std::string Headline(const BenchRun& run);

// Returns a sentence if servers fsync each write, or else "".
std::string FsyncText(const BenchResult& result);

// Returns sentences on what went wrong: outages, errors, missed rates, and a run that has failed.
std::vector<std::string> BenchWarnings(const BenchResult& result);

// Returns sentences on the waits for busy locks that the workload has hidden or ruled out.
std::vector<std::string> ContentionNotes(const BenchResult& result);

// Returns a heading, and for each run the server's CPU time, the longest gap and the errors.
Rows CostRows(const BenchResult& result);
// Returns the sentences that explain those columns.
std::vector<std::string> CostNotes(const BenchResult& result);

std::string BenchAsText(const BenchResult& result, const CheckResult& check);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_TEXT_H_
