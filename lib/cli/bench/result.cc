#include "cli/bench/result.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/time.h"
#include "cli/common/admin_client.h"
#include "cli/common/report.h"
#include "holdfast/blocking_redis.h"
#include "holdfast/command.h"
#include "holdfast/errors.h"
#include "holdfast/reply.h"
#include "holdfast/version.h"
#include "metrics/histogram.h"

namespace holdfast::cli {
namespace {

using std::chrono::nanoseconds;

using Clock = std::chrono::steady_clock;

constexpr int kPings = 101;

// Returns the value of a line "name:value" of INFO.
std::string ValueOf(const std::string& info, const std::string& name) {
  const std::size_t line = info.find("\n" + name + ":");
  if (line == info.npos) return "";
  const std::size_t value = line + name.size() + 2;
  return info.substr(value, info.find_first_of("\r\n", value) - value);
}

std::string ServerOf(const std::string& info) {
  const std::string valkey = ValueOf(info, "valkey_version");
  return valkey.empty() ? "redis " + ValueOf(info, "redis_version") : "valkey " + valkey;
}

std::string PersistenceOf(const BlockingRedis& redis, const std::string& info) {
  const auto setting = [&](const std::string& name) -> std::string {
    const auto reply = redis.Execute({"CONFIG", "GET", name});
    if (!reply.ok()) return "unknown";
    const auto settings = reply->As<std::map<std::string, std::string>>();
    return settings.ok() && settings->contains(name) ? settings->at(name) : "unknown";
  };
  if (ValueOf(info, "aof_enabled") == "1") return "fsync " + setting("appendfsync");
  return setting("save").empty() ? "none" : "snapshots";
}

// A refusal takes as long as a PONG, so the right to PING is not needed.
std::chrono::nanoseconds PingOf(const BlockingRedis& redis) {
  core::Histogram times;
  for (int i = 0; i < kPings; ++i) {
    const Clock::time_point start = Clock::now();
    redis.Execute({"PING"}).IgnoreError();
    times.Record(Clock::now() - start);
  }
  return times.Quantile(0.5);
}

void AskForVotes(const BlockingClient& client, std::vector<NodeFacts>& facts) {
  std::map<std::string, core::Histogram> times;
  for (int i = 0; i < kVotes; ++i) {
    const auto votes = client.Probe();
    if (!votes.ok()) return;
    for (const NodeVote& vote : *votes) {
      if (vote.vote != Vote::kGranted) continue;
      times[vote.node].Record(vote.round_trip.value_or(std::chrono::nanoseconds(0)));
    }
  }
  for (NodeFacts& node : facts) {
    node.vote = times[node.node].Quantile(0.5);
    node.votes = static_cast<int>(times[node.node].count());
  }
}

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

std::string StartedText(const BenchResult& result, const char* format) {
  return absl::FormatTime(format, absl::FromChrono(result.started), absl::UTCTimeZone());
}

Json RunAsJson(const BenchRun& run) {
  const LoadResult& result = run.result;
  return {{"name", run.name},
          {"clients", run.plan.clients},
          {"names", run.plan.names.size()},
          {"mode", run.plan.sharing.mode()},
          {"max_holders", run.plan.sharing.max_holders},
          {"hold_ms", run.plan.hold.count()},
          {"rate", run.plan.rate},
          {"in_bursts", run.plan.in_bursts},
          {"seconds", std::chrono::duration<double>(result.took).count()},
          {"acquired", result.acquired},
          {"per_second", result.per_second},
          {"acquire_ms", TimesAsJson(result.acquire)},
          {"release_ms", TimesAsJson(result.release)},
          {"hand_over_ms", TimesAsJson(result.hand_over)},
          {"too_few_samples",
           {{"acquire_ms", TooFewAsJson(result.acquire)},
            {"release_ms", TooFewAsJson(result.release)},
            {"hand_over_ms", TooFewAsJson(result.hand_over)}}},
          {"fairness", result.fairness},
          {"again", result.again},
          {"errors", result.errors},
          {"overlaps", result.overlaps},
          {"stale_fences", result.stale_fences},
          {"by_second", result.by_second}};
}

std::string ErrorsText(const BenchRun& run) {
  std::string text;
  for (const auto& [kind, count] : run.result.errors) {
    absl::StrAppend(&text, run.title, ": ", count, count == 1 ? " call" : " calls",
                    " failed: ", kind, "\n");
  }
  return text;
}

std::string SoundnessText(const BenchResult& result) {
  std::uint64_t acquired = 0, overlaps = 0, stale = 0;
  for (const BenchRun& run : result.runs) {
    acquired += run.result.acquired;
    overlaps += run.result.overlaps;
    stale += run.result.stale_fences;
  }
  if (result.is_sound()) {
    return absl::StrCat(CheckedText(result), " (", Grouped(static_cast<double>(acquired)),
                        " locks checked).\n");
  }
  return absl::StrCat("SAFETY VIOLATION: of ", acquired, " locks, ", overlaps,
                      " were granted while another client held them, and ", stale,
                      " had a fencing token that did not increase.\n");
}

std::string NodesText(const BenchResult& result) {
  Rows rows = {{"NODE", "SERVER", "PERSISTENCE", "PING", "VOTE", "GRANTED"}};
  if (result.nodes.size() == 1) {
    rows = {{"ADDRESS", "SERVER", "PERSISTENCE", "PING", "LOCK", "GRANTED"}};
  }
  for (const NodeFacts& node : result.nodes) {
    rows.push_back({node.node, node.server, node.persistence, InMs(node.ping), VoteText(node),
                    absl::StrCat(node.votes, " of ", kVotes)});
  }
  return Table(rows, "  ");
}

// Returns "+12 %".
std::string ChangeText(double before, double now) {
  if (before <= 0) return "-";
  const auto percent = std::llround(100 * (now / before - 1));
  return absl::StrCat(percent > 0 ? "+" : "", percent, " %");
}

// The message of an error is the key that is missing or wrong.
absl::StatusOr<EarlierRun> ParseEarlierRun(const nlohmann::json& json) {
  const auto has_figure = [](const nlohmann::json& object, const char* key) {
    return object.contains(key) && object.at(key).is_number() && object.at(key).get<double>() >= 0;
  };
  if (!json.contains("name") || !json.at("name").is_string()) return absl::UnknownError("name");
  if (!has_figure(json, "per_second")) return absl::UnknownError("per_second");
  EarlierRun run = {json.at("name").get<std::string>(), json.at("per_second").get<double>()};
  for (const BenchQuantile& share : kBenchQuantiles) {
    if (!json.contains("acquire_ms") || !has_figure(json.at("acquire_ms"), share.name)) {
      return absl::UnknownError(absl::StrCat("acquire_ms.", share.name));
    }
    const bool too_few =
        has_figure(json, "acquired") &&
        json.at("acquired").get<double>() < static_cast<double>(share.least_samples);
    run.acquire_ms.push_back(too_few ? 0 : json.at("acquire_ms").at(share.name).get<double>());
  }
  return run;
}

}  // namespace

std::vector<NodeFacts> AskFacts(const AdminClient& admin) {
  std::vector<NodeFacts> facts;
  const std::vector<NodeStatus> nodes = admin.Nodes();
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (nodes[i].vote == Vote::kDown || nodes[i].vote == Vote::kNoAnswer) continue;
    const auto redis = BlockingRedis::Create(RedisOptionsOf(admin.options, i));
    const auto info = redis.ok() ? redis->Execute({"INFO"}) : redis.status();
    if (!info.ok()) continue;
    const std::string text(info->text());
    facts.push_back({nodes[i].node, ServerOf(text), PersistenceOf(*redis, text), PingOf(*redis)});
  }
  AskForVotes(admin.client, facts);
  return facts;
}

bool BenchResult::is_sound() const {
  return std::all_of(runs.begin(), runs.end(), [](const BenchRun& run) {
    return run.result.overlaps == 0 && run.result.stale_fences == 0;
  });
}

std::string CheckedText(const BenchResult& result) {
  const LoadPlan& plan = result.runs.back().plan;
  if (plan.with_writer) {
    return "The writer was always alone, and fencing tokens increased between it and the readers";
  }
  if (plan.sharing.shared) return "There was no writer, and so no exclusion to check";
  if (plan.sharing.max_holders > 0) {
    return absl::StrCat("No two clients held the same slot (of ", plan.sharing.max_holders,
                        ") at once, and the fencing tokens of each slot always increased");
  }
  return "No two clients held a lock at once, and fencing tokens always increased";
}

std::string Grouped(double number) {
  std::string digits = absl::StrCat(std::llround(number));
  for (std::ptrdiff_t at = std::ssize(digits) - 3; at > 0; at -= 3) {
    digits.insert(static_cast<std::size_t>(at), ",");
  }
  return digits;
}

std::string InMs(nanoseconds time) {
  std::array<char, 32> text{};
  const double ms = Ms(time);
  if (ms >= 1'000) return core::FormatDuration(std::chrono::round<std::chrono::milliseconds>(time));
  int digits = 0;
  if (ms < 100) digits = 1;
  if (ms < 10) digits = 2;
  if (ms < 1) digits = 3;
  return {text.data(),
          static_cast<std::size_t>(std::snprintf(text.data(), text.size(), "%.*f ms", digits, ms))};
}

std::string VoteText(const NodeFacts& node) {
  return std::cmp_less(node.votes, kBenchMedian.least_samples) ? "-" : InMs(node.vote);
}

std::string WhenText(const BenchResult& result) {
  return absl::StrCat(
      "Measured on ", StartedText(result, "%Y-%m-%d at %H:%M:%S UTC"), ", for ",
      core::FormatDuration(std::chrono::round<std::chrono::milliseconds>(result.took)), ".");
}

std::vector<std::string> Answers(const BenchResult& result) {
  std::vector<std::string> answers;
  for (const BenchRun& run : result.runs) {
    const LoadResult& times = run.result;
    std::string text = absl::StrCat(run.title, ": ", Grouped(times.per_second),
                                    " acquire/release cycles per second.");
    const bool contended =
        run.name == "same_lock" && run.plan.sharing.max_holders < run.plan.clients;
    if (contended && times.hand_over.count() >= kBenchMedian.least_samples) {
      absl::StrAppend(&text, " The lock reaches the next holder in ",
                      InMs(times.hand_over.Quantile(0.5)),
                      " (median), and nobody waited longer than ", InMs(times.acquire.max()), ".");
    } else if (contended) {
      absl::StrAppend(&text, " Nobody waited longer than ", InMs(times.acquire.max()), ".");
    } else if (times.acquire.count() >= kBenchMedian.least_samples) {
      absl::StrAppend(&text, " Acquiring takes ", InMs(times.acquire.Quantile(0.5)), " (median).");
    }
    if (run.plan.in_bursts) text += " (The rate excludes pauses; --full runs without them.)";
    answers.push_back(std::move(text));
  }
  return answers;
}

std::string BenchAsText(const BenchResult& result) {
  std::string text;
  for (const std::string& answer : Answers(result)) absl::StrAppend(&text, answer, "\n");
  text += "\nCycles, and the time to acquire a lock:\n";
  Rows rows = {{"WORKLOAD", "CYCLES", "PER SECOND", "P50", "P95", "P99", "P99.9", "MAX"}};
  bool omits = false;
  for (const BenchRun& run : result.runs) {
    std::vector<std::string>& row = rows.emplace_back();
    row = {run.title, Grouped(static_cast<double>(run.result.acquired)),
           Grouped(run.result.per_second)};
    for (const BenchQuantile& quantile : kBenchQuantiles) {
      const bool enough = run.result.acquire.count() >= quantile.least_samples;
      row.push_back(enough ? InMs(run.result.acquire.Quantile(quantile.share)) : "-");
      omits |= !enough;
    }
  }
  text += Table(rows, "  ");
  if (omits) {
    text += "  -: too few samples for this percentile; use a longer --duration\n";
  }
  for (const BenchRun& run : result.runs) {
    if (run.name != "same_lock") continue;
    const auto again = run.result.acquired == 0 ? 0 : 100 * run.result.again / run.result.acquired;
    absl::StrAppend(&text, "\n", run.title, ": fairness ",
                    std::round(run.result.fairness * 100) / 100, " (1 is fair); ", again,
                    " % of the locks went to the previous holder.\n");
  }
  for (const BenchRun& run : result.runs) text += ErrorsText(run);
  absl::StrAppend(&text, SoundnessText(result), "\n", NodesText(result),
                  result.nodes.size() == 1 ? "  " : absl::StrCat("  quorum: ", result.quorum, ", "),
                  "CPUs on this host: ", result.cores, "\n", WhenText(result), "\n");
  return text;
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
  return {{"version", HOLDFAST_VERSION},
          {"started", StartedText(result, "%Y-%m-%dT%H:%M:%SZ")},
          {"seconds", std::chrono::duration<double>(result.took).count()},
          {"sound", result.is_sound()},
          {"quorum", result.quorum},
          {"cores", result.cores},
          {"nodes", nodes},
          {"runs", runs}};
}

absl::StatusOr<std::vector<EarlierRun>> ParseEarlierRuns(const std::string& text) {
  if (text.empty()) return absl::InvalidArgumentError("it is empty, or a pipe without a writer");
  // The ordered variant takes quadratic time for many keys, and copies deep values recursively.
  const auto json = nlohmann::json::parse(text, nullptr, false);
  if (json.is_discarded()) return absl::InvalidArgumentError("it is not valid JSON");
  if (!json.contains("runs") || !json.at("runs").is_array() || json.at("runs").empty()) {
    return absl::InvalidArgumentError("it has no runs");
  }
  std::vector<EarlierRun> runs;
  for (const nlohmann::json& entry : json.at("runs")) {
    auto run = ParseEarlierRun(entry);
    if (!run.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("run ", runs.size() + 1, " has no valid ", run.status().message()));
    }
    runs.push_back(*std::move(run));
  }
  return runs;
}

std::string Changes(const std::vector<EarlierRun>& before, const BenchResult& result) {
  Rows rows = {{"WORKLOAD", "PER SECOND", "P50", "P95", "P99", "P99.9", "MAX"}};
  for (const BenchRun& run : result.runs) {
    for (const EarlierRun& old : before) {
      if (old.name != run.name) continue;
      std::vector<std::string>& row = rows.emplace_back();
      row = {run.title, ChangeText(old.per_second, run.result.per_second)};
      for (std::size_t i = 0; i < kBenchQuantiles.size(); ++i) {
        const core::Histogram& times = run.result.acquire;
        const bool enough = times.count() >= kBenchQuantiles[i].least_samples;
        const double now = Ms(times.Quantile(kBenchQuantiles[i].share));
        row.push_back(enough ? ChangeText(old.acquire_ms[i], now) : "-");
      }
    }
  }
  if (rows.size() == 1) return "The earlier result has none of these runs.\n";
  return "Change since the earlier result:\n" + Table(rows, "  ");
}

}  // namespace holdfast::cli
