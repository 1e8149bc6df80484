#include "cli/bench/site.h"

#include <cstddef>
#include <map>

#include "absl/status/statusor.h"
#include "cli/side_connection.h"
#include "holdfast/blocking_redis.h"
#include "holdfast/command.h"
#include "holdfast/errors.h"
#include "holdfast/reply.h"
#include "metrics/histogram.h"

namespace holdfast::cli {
namespace {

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

}  // namespace holdfast::cli
