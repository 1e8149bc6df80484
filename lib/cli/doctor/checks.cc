#include "cli/doctor/checks.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/text.h"
#include "cli/common/admin_client.h"
#include "config/sentinels.h"
#include "holdfast/batch.h"
#include "holdfast/command.h"
#include "holdfast/endpoint.h"
#include "holdfast/redis.h"
#include "holdfast/redis_errors.h"
#include "holdfast/reply.h"
#include "holdfast/subscription.h"
#include "holdfast/sync/redis.h"
#include "lock/core/connections/server_info.h"
#include "lock/core/limits.h"
#include "redis/core/errors.h"

namespace holdfast::cli {
namespace {

using ReplicaFields = std::map<std::string, std::string>;

// Returns the replicas as the last Sentinel that answers lists them. Adds the others to `problems`.
std::vector<ReplicaFields> ListReplicas(const ClientOptions& options, const SentinelGroup& group,
                                        std::vector<std::string>& problems) {
  std::vector<ReplicaFields> replicas;
  for (const std::string& url : group.sentinels) {
    Endpoint sentinel = ParseUrl(url).value_or(Endpoint());
    sentinel.settings = {};  // They are in the options.
    RedisOptions made = RedisOptionsAt(options, sentinel, group.sentinel_credentials, sentinel);
    if (group.sentinel_tls && sentinel.tls) made.tls = *group.sentinel_tls;
    made.client_name.clear();  // The documented ACL for Sentinels lacks CLIENT SETNAME.
    const auto redis = BlockingRedis::Create(std::move(made));
    const auto reply =
        redis.ok() ? redis->Execute({"SENTINEL", "REPLICAS", group.name}) : redis.status();
    auto listed = reply.ok() ? reply->As<std::vector<ReplicaFields>>() : reply.status();
    if (listed.ok()) {
      replicas = *std::move(listed);
    } else {
      const absl::Status& error = listed.status();
      const bool names_server = WasNotSent(error) || MayHaveBeenExecuted(error);
      problems.push_back(absl::StrCat(names_server ? "" : sentinel.name() + ": ",
                                      detail::WithoutDelivery(error).message()));
    }
  }
  std::erase_if(replicas,
                [](ReplicaFields& replica) { return replica["port"] == "0"; });  // Backups.
  // F8: a replica may be listed by name and by address.
  std::set<std::string> ids;
  std::erase_if(replicas, [&ids](ReplicaFields& replica) {
    return !replica["runid"].empty() && !ids.insert(replica["runid"]).second;
  });
  return replicas;
}

// Returns whether the replica has the settings that a master of the group needs.
absl::StatusOr<bool> IsFitForMaster(RedisOptions made, int needed) {
  const auto redis = BlockingRedis::Create(std::move(made));
  ASSIGN_OR_RETURN(const auto reply, redis.ok() ? redis->Execute({"INFO"}) : redis.status());
  core::ServerInfo info;
  core::ParseInfo(reply.text(), info);
  // INFO shows that both settings are above 0, but not their values.
  if (!info.needs_replicas || needed == 1) return info.needs_replicas;
  const auto config = redis->Execute({"CONFIG", "GET", "min-replicas-to-write"});
  ASSIGN_OR_RETURN(auto settings, config.ok() ? config->As<ReplicaFields>() : config.status());
  return core::ParseNumber<int>(settings["min-replicas-to-write"]) >= needed;
}

RedisOptions OptionsForReplica(const ClientOptions& options, const SentinelGroup& group,
                               ReplicaFields& fields) {
  const Endpoint data = config::DataServersOf(group);
  Endpoint replica = data;
  replica.host = fields["ip"];
  replica.port = core::ParseNumber<std::uint16_t>(fields["port"]).value_or(0);
  return RedisOptionsAt(options, group.node_address ? group.node_address(replica) : replica,
                        group.credentials ? group.credentials : options.credentials, data);
}

// A server that does not allow CONFIG GET counts as not requiring it.
bool RequiresFullCoverage(const BlockingRedisNode& server) {
  const auto setting = server.client.Execute({"CONFIG", "GET", "cluster-require-full-coverage"});
  constexpr std::size_t kValueField = 1;  // CONFIG GET answers with the name and the value.
  return setting.ok() && (*setting)[kValueField].text() == "yes";
}

// The Redis client has no sharded subscriptions, so a script asks whether one would be allowed.
constexpr char kMaySubscribe[] =
    "return redis.acl_check_cmd('SSUBSCRIBE', ARGV[1]) or "
    "redis.error_reply('NOPERM this user may not run SSUBSCRIBE on ' .. ARGV[1])";

absl::Status Refusal(const absl::Status& status) {
  const auto error = GetRedisError(status);
  return error && error->code == "NOPERM" ? status : absl::OkStatus();
}

absl::Status FirstRefusal(const BlockingRedis& redis, Batch batch) {
  for (const auto& reply : redis.Pipeline(std::move(batch))) {
    RETURN_IF_ERROR(Refusal(reply.status()));
  }
  return absl::OkStatus();
}

absl::Status TrySharing(const BlockingRedis& redis, const std::string& tag) {
  const std::string key = tag + "holdfast:guard:doctor";
  Batch batch;
  batch.Add(holdfast::Command("HDEL", key, "nobody")).Add(holdfast::Command("HGETALL", key));
  return FirstRefusal(redis, std::move(batch));
}

absl::Status TryQueues(const BlockingRedis& redis, const std::string& tag) {
  const std::string queue = tag + "holdfast:wait:doctor";
  const std::string channel = tag + "holdfast:to:doctor";
  Batch batch;
  batch.Add(holdfast::Command("ZADD", queue, "XX", 1, "nobody"))
      .Add(holdfast::Command("ZRANGE", queue, 0, 0))
      .Add(holdfast::Command("ZRANK", queue, "nobody"))
      .Add(holdfast::Command("ZREM", queue, "nobody"))
      .Add(holdfast::Command("PUBSUB", tag.empty() ? "NUMSUB" : "SHARDNUMSUB", channel))
      .Add(holdfast::Command(tag.empty() ? "PUBLISH" : "SPUBLISH", channel, ""));
  if (!tag.empty()) batch.Add(holdfast::Command("EVAL", kMaySubscribe, 1, queue, channel));
  absl::Status refusal = FirstRefusal(redis, std::move(batch));
  if (!refusal.ok() || !tag.empty()) return refusal;
  return Refusal(redis.Subscribe(channel, [](const Message&) {}).status());
}

}  // namespace

AddressFinding CheckReplicas(const ClientOptions& options, const SentinelGroup& group) {
  std::vector<std::string> problems;
  std::vector<ReplicaFields> replicas = ListReplicas(options, group, problems);
  const int needed = std::max(static_cast<int>(replicas.size() + 1) / 2, 1);
  std::vector<std::string> unfit, unchecked;
  for (ReplicaFields& replica : replicas) {
    const auto fit = replica["flags"].contains("s_down")
                         ? absl::UnavailableError("it is down")
                         : IsFitForMaster(OptionsForReplica(options, group, replica), needed);
    if (!fit.ok()) {
      unchecked.push_back(absl::StrCat(replica["name"], " (", fit.status().message(), ")"));
    } else if (!*fit) {
      unfit.push_back(replica["name"]);
    }
  }
  AddressFinding finding;
  if (!unfit.empty()) {
    finding.warning = {
        absl::StrCat("after a failover to ", core::Joined(unfit), " the group would be refused"),
        {absl::StrCat("Set min-replicas-to-write ", needed,
                      " and min-replicas-max-lag 2 on each replica, too")}};
  }
  if (!problems.empty()) {
    const std::size_t named = group.sentinels.size();
    std::string& problem = finding.warning.problem;
    absl::StrAppend(&problem, problem.empty() ? "" : "; ", "only ", named - problems.size(), " of ",
                    named, " Sentinels reply, and new connections need ", named / 2 + 1, " (",
                    core::Joined(problems), ")");
  }
  if (!unchecked.empty()) {
    finding.note = "the settings of some replicas could not be checked: " + core::Joined(unchecked);
  }
  return finding;
}

std::vector<BlockingRedisNode> ServersOfCluster(const ClientOptions& options, std::size_t index,
                                                std::span<const NodeStatus> seats) {
  const auto was_located = [](const NodeStatus& seat) {
    return !seat.server.empty() || !seat.excluded_server.empty();
  };
  // Asking a cluster that has not answered would only cost further timeouts.
  if (std::ranges::none_of(seats, was_located)) return {};
  const auto redis = BlockingRedis::Create(RedisOptionsOf(options, index));
  auto servers = redis.ok() ? redis->Nodes() : redis.status();
  if (!servers.ok()) return {};
  return *std::move(servers);
}

std::vector<std::string> MastersNeedingFullCoverage(const ClientOptions& options,
                                                    std::span<const NodeStatus> nodes) {
  std::vector<std::string> masters;
  for (std::size_t cluster = 0; cluster < options.clusters.size(); ++cluster) {
    const std::size_t index = options.nodes.size() + cluster;
    const auto seats = core::IsOneCluster(options) ? nodes : nodes.subspan(index, 1);
    const std::vector<BlockingRedisNode> servers = ServersOfCluster(options, index, seats);
    if (std::ranges::count(servers, RedisNode::Role::kMaster, &BlockingRedisNode::role) < 2) {
      continue;
    }
    for (const BlockingRedisNode& server : servers) {
      const bool has_seat = std::ranges::contains(seats, server.address, &NodeStatus::server);
      if (has_seat && RequiresFullCoverage(server)) masters.push_back(server.address);
    }
  }
  return masters;
}

OptionalRights TryRights(const ClientOptions& options, std::size_t index, const std::string& node) {
  const std::string tag = core::IsOneCluster(options) ? node : "";
  const auto redis = BlockingRedis::Create(RedisOptionsOf(options, index));
  if (!redis.ok()) return {redis.status(), redis.status()};
  return {TryQueues(*redis, tag), TrySharing(*redis, tag)};
}

}  // namespace holdfast::cli
