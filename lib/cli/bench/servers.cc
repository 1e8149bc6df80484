#include "cli/bench/servers.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <future>
#include <set>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "asio/use_future.hpp"
#include "base/status.h"
#include "holdfast/client.h"
#include "holdfast/command.h"
#include "holdfast/detail/client_access.h"
#include "holdfast/errors.h"
#include "holdfast/reply.h"
#include "holdfast/sync/redis.h"
#include "metrics/histogram.h"

namespace holdfast::cli {
namespace {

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
  const std::string save = setting("save");
  if (save == "unknown") return save;
  return save.empty() ? "none" : "snapshots";
}

// A refusal takes as long as a PONG, so the right to PING is not needed.
std::chrono::nanoseconds PingOf(const BlockingRedis& redis,
                                const std::function<bool()>& is_interrupted) {
  core::Histogram times;
  for (int i = 0; i < kPings && !is_interrupted(); ++i) {
    const auto start = std::chrono::steady_clock::now();
    redis.Execute({"PING"}).IgnoreError();
    times.Record(std::chrono::steady_clock::now() - start);
  }
  return times.Quantile(0.5);
}

void AskForVotes(const BlockingClient& client, std::vector<NodeFacts>& facts,
                 const std::function<bool()>& is_interrupted) {
  std::map<std::string, core::Histogram> times;
  for (int i = 0; i < kVotes && !is_interrupted(); ++i) {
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

// Returns a client of the server that casts the vote of `node`, the `index`-th of the nodes.
absl::StatusOr<BlockingRedis> ConnectToServer(const AdminClient& admin, std::size_t index,
                                              const NodeStatus& node) {
  if (node.vote == Vote::kDown || node.vote == Vote::kNoAnswer) {
    return absl::UnavailableError(node.reason);
  }
  const RedisOptions options = RedisOptionsOf(admin.options, index);
  ASSIGN_OR_RETURN(auto redis, BlockingRedis::Create(options));
  if (options.cluster.empty()) return redis;
  ASSIGN_OR_RETURN(auto members, redis.Nodes());
  for (BlockingRedisNode& member : members) {
    if (member.address == node.server) return std::move(member.client);
  }
  return absl::UnavailableError("the master has left its cluster");
}

// Returns "" if the server does not answer.
std::string InfoOf(const absl::StatusOr<BlockingRedis>& redis) {
  const auto info = redis.ok() ? redis->Execute({"INFO"}) : redis.status();
  return info.ok() ? std::string(info->text()) : "";
}

}  // namespace

std::vector<NodeFacts> AskFacts(const AdminClient& admin,
                                const std::function<bool()>& is_interrupted) {
  std::vector<NodeFacts> facts;
  const std::vector<NodeStatus> nodes = admin.Nodes();
  for (std::size_t i = 0; i < nodes.size() && !is_interrupted(); ++i) {
    const auto redis = ConnectToServer(admin, i, nodes[i]);
    const std::string info = InfoOf(redis);
    if (info.empty()) continue;
    facts.push_back({nodes[i].node, ServerOf(info), PersistenceOf(*redis, info),
                     PingOf(*redis, is_interrupted)});
  }
  AskForVotes(admin.client, facts, is_interrupted);
  return facts;
}

std::map<std::string, std::string> AskUnresponsiveNodes(
    const AdminClient& admin, const std::function<bool()>& is_interrupted) {
  constexpr std::chrono::milliseconds kLookInterval{50};
  auto votes = detail::ClientAccess::Async(admin.client).Probe(asio::use_future);
  while (votes.wait_for(kLookInterval) != std::future_status::ready) {
    if (is_interrupted()) return {};
  }
  std::map<std::string, std::string> reasons;
  for (const NodeVote& vote : votes.get().value_or(std::vector<NodeVote>())) {
    if (vote.vote != Vote::kDown && vote.vote != Vote::kNoAnswer) continue;
    reasons[vote.node] = vote.reason.empty() ? "it did not reply in time" : vote.reason;
  }
  return reasons;
}

CpuTimes AskCpuTimes(const AdminClient& admin) {
  CpuTimes times;
  std::set<std::string> asked;  // Several seats of a cluster may be on one server.
  const std::vector<NodeStatus> nodes = admin.Nodes();
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!asked.insert(nodes[i].server).second) continue;
    const std::string info = InfoOf(ConnectToServer(admin, i, nodes[i]));
    double user = 0;
    double system = 0;
    if (!absl::SimpleAtod(ValueOf(info, "used_cpu_user"), &user)) continue;
    if (!absl::SimpleAtod(ValueOf(info, "used_cpu_sys"), &system)) continue;
    if (!std::isfinite(user + system)) continue;
    times[ValueOf(info, "run_id")] = std::chrono::duration<double>(user + system);
  }
  return times;
}

std::optional<std::chrono::nanoseconds> CpuTimeBetween(const CpuTimes& before,
                                                       const CpuTimes& after) {
  std::chrono::duration<double> most{};
  for (const auto& [run_id, time] : after) {
    if (before.contains(run_id)) most = std::max(most, time - before.at(run_id));
  }
  // Some services report a constant.
  if (most.count() == 0) return std::nullopt;
  return std::chrono::round<std::chrono::nanoseconds>(most);
}

}  // namespace holdfast::cli
