#include "cli/bench/result.h"

#include <algorithm>

#include "absl/time/time.h"
#include "holdfast/version.h"
#include "metrics/histogram.h"

namespace holdfast::cli {
namespace {

using std::chrono::nanoseconds;

using Json = nlohmann::ordered_json;

double Ms(nanoseconds time) { return std::chrono::duration<double, std::milli>(time).count(); }

Json TimesAsJson(const core::Histogram& times) {
  Json json = Json::object();
  for (const BenchQuantile& quantile : kBenchQuantiles) {
    json[quantile.name] = Ms(times.Quantile(quantile.share));
  }
  return json;
}

// The quantiles stay numbers, because scripts compute with them. This list says which to ignore.
Json TooFewAsJson(const core::Histogram& times) {
  Json names = Json::array();
  for (const BenchQuantile& quantile : kBenchQuantiles) {
    if (times.count() < quantile.least_samples) names.push_back(quantile.name);
  }
  return names;
}

Json OutagesAsJson(const std::vector<Gap>& outages) {
  Json json = Json::array();
  for (const Gap& outage : outages) {
    json.push_back({{"start_ms", Ms(outage.start)},
                    {"length_ms", Ms(outage.length)},
                    {"unfinished", outage.unfinished},
                    {"causes", outage.causes}});
  }
  return json;
}

Json RunAsJson(const BenchRun& run) {
  const LoadResult& result = run.result;
  const std::optional<nanoseconds> cpu = run.ServerCpuPerCycle();
  const char* const arrivals = run.plan.has_random_arrivals ? "random" : "even";
  return {{"name", run.name},
          {"clients", run.plan.clients},
          {"connections", run.plan.connections},
          {"threads", run.plan.threads},
          {"names", result.names_used},
          {"names_requested", run.plan.names.size()},
          {"shares_names", run.plan.SharesNames()},
          {"mode", run.plan.sharing.mode()},
          {"max_holders", run.plan.sharing.max_holders},
          {"hold_ms", run.plan.hold.count()},
          {"ttl_ms", run.plan.ttl.count()},
          {"rate", run.plan.rate},
          {"arrivals", run.plan.rate > 0 ? Json(arrivals) : Json()},
          {"reached_rate", run.plan.rate > 0 ? Json(result.pace == Pace::kReached) : Json()},
          {"in_bursts", run.plan.in_bursts},
          {"burst_period_ms", Ms(result.bursts.period())},
          {"seconds", std::chrono::duration<double>(result.took).count()},
          {"acquired", result.acquired},
          {"per_second", result.per_second},
          {"server_cpu_ms_per_cycle", cpu ? Json(Ms(*cpu)) : Json()},
          {"acquire_ms", TimesAsJson(result.acquire)},
          {"unfinished_waits", result.unfinished_waits},
          {"release_ms", TimesAsJson(result.release)},
          {"hand_over_ms", TimesAsJson(result.hand_over)},
          {"too_few_samples",
           {{"acquire_ms", TooFewAsJson(result.acquire)},
            {"release_ms", TooFewAsJson(result.release)},
            {"hand_over_ms", TooFewAsJson(result.hand_over)}}},
          {"fairness", result.fairness},
          {"again", result.again},
          {"longest_gap_ms", Ms(result.longest_gap)},
          {"outages", OutagesAsJson(result.outages)},
          {"errors", result.errors},
          {"errors_by_cause", result.errors_by_cause},
          {"unavailable_nodes", run.unavailable_nodes},
          {"polling_cause", run.polling_cause.empty() ? Json() : Json(run.polling_cause)},
          {"overlaps", result.overlaps},
          {"stale_fences", result.stale_fences},
          {"by_second", result.by_second}};
}

}  // namespace

std::optional<nanoseconds> BenchRun::ServerCpuPerCycle() const {
  if (!server_cpu || result.acquired == 0) return std::nullopt;
  return *server_cpu / static_cast<std::int64_t>(result.acquired);
}

bool BenchResult::is_sound() const {
  return std::ranges::all_of(runs, [](const BenchRun& run) {
    return run.result.overlaps == 0 && run.result.stale_fences == 0;
  });
}

std::uint64_t BenchResult::acquired() const {
  std::uint64_t sum = 0;
  for (const BenchRun& run : runs) sum += run.result.acquired;
  return sum;
}

std::vector<const BenchRun*> BenchResult::ServiceFirst() const {
  std::vector<const BenchRun*> ordered;
  for (const BenchRun& run : runs) {
    ordered.insert(run.plan.is_requested_workload ? ordered.begin() : ordered.end(), &run);
  }
  return ordered;
}

Json BenchAsJson(const BenchResult& result) {
  Json nodes = Json::array(), runs = Json::array();
  for (const NodeFacts& node : result.nodes) {
    nodes.push_back({{"node", node.node},
                     {"server", node.server},
                     {"persistence", node.persistence},
                     {"ping_ms", Ms(node.ping)},
                     {"vote_ms", Ms(node.vote)},
                     {"votes", node.votes}});
  }
  for (const BenchRun& run : result.runs) runs.push_back(RunAsJson(run));
  const absl::Time started = absl::FromChrono(result.started);
  return {{"version", HOLDFAST_VERSION},
          {"started", absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", started, absl::UTCTimeZone())},
          {"seconds", std::chrono::duration<double>(result.took).count()},
          {"sound", result.is_sound()},
          {"interrupted", result.was_interrupted},
          {"quorum", result.quorum},
          {"cores", result.cores},
          {"nodes", nodes},
          {"runs", runs}};
}

}  // namespace holdfast::cli
