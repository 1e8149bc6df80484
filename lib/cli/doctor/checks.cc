#include "cli/doctor/checks.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/text.h"
#include "cli/common/admin_client.h"
#include "cli/common/report.h"
#include "holdfast/batch.h"
#include "holdfast/command.h"
#include "holdfast/endpoint.h"
#include "holdfast/errors.h"
#include "holdfast/redis.h"
#include "holdfast/redis_errors.h"
#include "holdfast/reply.h"
#include "holdfast/subscription.h"
#include "holdfast/sync/redis.h"
#include "lock/core/limits.h"
#include "redis/core/errors.h"

namespace holdfast::cli {
namespace {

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

core::Explanation CheckSentinels(const ClientOptions& options, const SentinelGroup& group) {
  std::vector<std::string> problems;
  for (const std::string& url : group.sentinels) {
    Endpoint sentinel = ParseUrl(url).value_or(Endpoint());
    sentinel.settings = {};  // They are in the options.
    RedisOptions made = RedisOptionsAt(options, sentinel, group.sentinel_credentials, sentinel);
    if (group.sentinel_tls && sentinel.tls) made.tls = *group.sentinel_tls;
    made.client_name.clear();  // The documented ACL for Sentinels lacks CLIENT SETNAME.
    const auto redis = BlockingRedis::Create(std::move(made));
    const absl::Status error =
        redis.ok() ? redis->Execute({"SENTINEL", "MASTER", group.name}).status() : redis.status();
    if (error.ok()) continue;
    const bool names_server = WasNotSent(error) || MayHaveBeenExecuted(error);
    problems.push_back(absl::StrCat(names_server ? "" : sentinel.name() + ": ",
                                    detail::WithoutDelivery(error).message()));
  }
  if (problems.empty()) return {};
  const std::size_t named = group.sentinels.size();
  return {absl::StrCat("only ", named - problems.size(), " of ", named,
                       " Sentinels answer, and locks stop with fewer than ", named / 2 + 1, " (",
                       core::Joined(problems), ")")};
}

// The server is checked before the attempt. That then fails, because the name is held, so nothing
// is kept.
std::string KeptLocksNote(const BlockingClient& client, const ClientOptions& options) {
  constexpr char kName[] = "holdfast-probe:kept";
  AcquireOptions attempt = {.ttl = std::min(options.max_ttl, AcquireOptions().ttl), .wait = {}};
  const auto held = client.Acquire(kName, attempt);
  attempt.keep_for = options.max_ttl + std::chrono::milliseconds(1);
  auto kept = client.Acquire(kName, attempt);
  if (kept.ok()) kept->NotRun();  // Another `doctor` has held the name until just now.
  if (!IsMisconfigured(kept.status())) return "";
  for (const NodeVote& vote : GetFailure(kept.status()).value_or(Failure()).votes) {
    if (vote.vote != Vote::kRefused) continue;
    return absl::StrCat("note: the server would refuse a long --keep-for: ",
                        WithRemedyLines(vote.reason, vote.remedies), "\n");
  }
  return "";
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
