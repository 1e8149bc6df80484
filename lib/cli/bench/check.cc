#include "cli/bench/check.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/bench/text.h"
#include "cli/common/report.h"

namespace holdfast::cli {
namespace {

// Also accepts 0.5ms and 500us. Other flags do not, because they count in whole milliseconds.
std::optional<std::chrono::nanoseconds> ParseTimeLimit(const std::string& text) {
  if (const auto whole = core::ParseDuration(text); whole.ok()) return *whole;
  absl::Duration time;
  const bool has_unit = text.ends_with('s') || text.ends_with('m') || text.ends_with('h');
  if (!has_unit || !absl::ParseDuration(text, &time)) return std::nullopt;
  if (time < absl::ZeroDuration() || time > absl::FromChrono(kWaitForever)) return std::nullopt;
  return absl::ToChronoNanoseconds(time);
}

using FindingKind = CheckResult::Kind;

CheckResult::Finding FindingOf(const std::string& figure, bool is_kept, const std::string& limit) {
  return {is_kept ? FindingKind::kKept : FindingKind::kExceeded,
          absl::StrCat(figure, is_kept ? ", within" : ", above", " the limit of ", limit)};
}

// The calls of an overloaded run start later and later, so its waits stay within a limit only
// because the run ends.
CheckResult::Finding FindingOfOverload(const BenchRun& run) {
  return {FindingKind::kExceeded,
          absl::StrCat("the run with ", run.title,
                       " did not reach --rate, so a longer run would exceed any latency limit")};
}

CheckResult::Finding FindingOfErrors(std::uint64_t limit, const BenchResult& result) {
  std::uint64_t errors = 0;
  for (const BenchRun& run : result.runs) {
    for (const auto& [kind, count] : run.result.errors) errors += count;
  }
  return FindingOf(CountOf(errors, "call") + " returned an error", errors <= limit,
                   absl::StrCat(limit));
}

// Unlike InMs(), this keeps the digits that may tell a time from its limit.
std::string InExactMs(std::chrono::duration<double, std::milli> time) {
  return absl::StrCat(time.count(), " ms");
}

}  // namespace

bool CheckResult::passes() const {
  return !std::ranges::contains(findings, Kind::kExceeded, &Finding::kind);
}

std::string CheckResult::Verdict() const {
  if (findings.empty()) return "";
  if (!passes()) return "--check failed.";
  return is_complete ? "--check passed." : "--check is incomplete, because a run has failed.";
}

absl::Status BenchCheck::Add(const std::string& text) {
  const std::size_t sign = std::min(text.find('='), text.size());
  const std::string name = text.substr(0, sign);
  const std::string value = text.substr(std::min(sign + 1, text.size()));
  if (name == "errors") {
    const auto count = core::ParseNumber<std::uint64_t>(value);
    if (!count) {
      return absl::InvalidArgumentError(
          absl::StrCat("'", Printable(text), "' needs a whole number, such as errors=0"));
    }
    most_errors_ = std::min(*count, most_errors_.value_or(*count));
    return absl::OkStatus();
  }
  const std::string_view key = name == "p99.9" ? std::string_view("p999") : name;
  const auto* const quantile = std::ranges::find(kBenchQuantiles, key, &BenchQuantile::name);
  const auto time = ParseTimeLimit(value);
  if (quantile == kBenchQuantiles.end() || !time) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", Printable(text),
                     "' is neither errors=N, nor one of p50, p95, p99, p99.9 and max with a time, "
                     "such as p99=5ms or p50=0.5ms"));
  }
  time_limits_.push_back({.quantile = *quantile, .time = *time});
  return absl::OkStatus();
}

CheckResult BenchCheck::Judge(const BenchResult& result) const {
  CheckResult check;
  check.is_complete = result.failed_run.empty();
  for (const BenchRun* const run : result.ServiceFirst()) {
    const bool is_limited = run->plan.clients == 1 || run->plan.is_requested_workload;
    if (!is_limited || time_limits_.empty()) continue;
    for (const TimeLimit& limit : time_limits_) JudgeTime(limit, *run, check);
    if (run->result.is_overloaded) check.findings.push_back(FindingOfOverload(*run));
  }
  if (most_errors_) check.findings.push_back(FindingOfErrors(*most_errors_, result));
  return check;
}

void BenchCheck::JudgeTime(const TimeLimit& limit, const BenchRun& run, CheckResult& check) {
  const std::string what = absl::StrCat(limit.quantile.name, " of ", run.title);
  if (run.result.acquired == 0) {
    check.findings.emplace_back(
        FindingKind::kExceeded,
        absl::StrCat(what, " is unknown, because no lock was granted in ", InMs(run.result.took)));
    return;
  }
  const core::Histogram& waits = run.result.acquire;
  if (waits.count() < limit.quantile.least_samples) {
    check.findings.emplace_back(
        FindingKind::kUncertain,
        absl::StrCat(what, " is uncertain: it needs ", limit.quantile.least_samples,
                     " locks and has ", waits.count(), "; use a longer --duration"));
  }
  const std::chrono::nanoseconds time = waits.Quantile(limit.quantile.share);
  check.findings.push_back(
      FindingOf(what + " is " + InExactMs(time), time <= limit.time, InExactMs(limit.time)));
}

}  // namespace holdfast::cli
