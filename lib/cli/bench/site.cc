#include "cli/bench/site.h"

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "holdfast/command.h"
#include "holdfast/errors.h"
#include "holdfast/reply.h"
#include "lock/core/histogram.h"
#include "lock/core/key_set.h"

namespace holdfast::cli {
namespace {

using Clock = std::chrono::steady_clock;

constexpr int kPings = 101;

// Returns the reply, or nullopt if the node refuses the command or does not answer.
std::optional<Reply> Ask(KeyNodes& nodes, const KeyNode& node, holdfast::Command command) {
  std::optional<absl::StatusOr<Reply>> answer;
  node.redis.Execute(std::move(command),
                     [&](absl::StatusOr<Reply> reply) { answer.emplace(std::move(reply)); });
  nodes.RunUntil([&] { return answer.has_value(); });
  if (!answer->ok()) return std::nullopt;
  return **std::move(answer);
}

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

std::string PersistenceOf(KeyNodes& nodes, const KeyNode& node, const std::string& info) {
  const auto setting = [&](const std::string& name) -> std::string {
    const auto reply = Ask(nodes, node, {"CONFIG", "GET", name});
    if (!reply) return "unknown";
    const auto settings = reply->As<std::map<std::string, std::string>>();
    return settings.ok() && settings->contains(name) ? settings->at(name) : "unknown";
  };
  if (ValueOf(info, "aof_enabled") == "1") return "fsync " + setting("appendfsync");
  return setting("save").empty() ? "none" : "snapshots";
}

// A refusal takes as long as a PONG, so the right to PING is not needed.
std::chrono::nanoseconds PingOf(KeyNodes& nodes, const KeyNode& node) {
  core::Histogram times;
  for (int i = 0; i < kPings; ++i) {
    const Clock::time_point start = Clock::now();
    Ask(nodes, node, {"PING"});
    times.Record(Clock::now() - start);
  }
  return times.Quantile(0.5);
}

void AskForVotes(KeyNodes& nodes, std::vector<NodeFacts>& facts) {
  std::map<std::string, core::Histogram> times;
  for (int i = 0; i < kVotes; ++i) {
    std::optional<absl::StatusOr<std::vector<NodeVote>>> votes;
    nodes.client().Probe([&](auto answer) { votes.emplace(std::move(answer)); });
    nodes.RunUntil([&] { return votes.has_value(); });
    if (!votes->ok()) return;
    for (const NodeVote& vote : **votes) {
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

std::vector<NodeFacts> AskFacts(KeyNodes& nodes) {
  std::vector<NodeFacts> facts;
  for (const KeyNodeGroup& group : nodes.groups()) {
    for (const KeyNode& node : group.nodes) {
      const auto info = Ask(nodes, node, {"INFO"});
      if (!info) continue;
      const std::string text = info->As<std::string>().value_or("");
      facts.push_back(
          {node.name, ServerOf(text), PersistenceOf(nodes, node, text), PingOf(nodes, node)});
    }
  }
  AskForVotes(nodes, facts);
  return facts;
}

void RemoveKeys(KeyNodes& nodes, const std::string& prefix, const std::vector<std::string>& names) {
  for (const KeyNodeGroup& group : nodes.groups()) {
    for (const KeyNode& node : group.nodes) {
      core::KeySet keys;
      keys.Assign(names, prefix, std::vector<std::string>{node.tag});
      holdfast::Command remove("DEL");
      for (std::size_t i = 0; i < names.size(); ++i) {
        remove.Add(keys.counter(0, i));
        for (const std::string_view kind : {core::kLimitPrefix, core::kQueuePrefix}) {
          remove.Add(absl::StrCat(node.tag, std::string(kind), prefix, names[i]));
        }
      }
      Ask(nodes, node, std::move(remove));
    }
  }
}

}  // namespace holdfast::cli
