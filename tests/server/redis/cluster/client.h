// Clients of a real cluster.
#ifndef HOLDFAST_TESTS_SERVER_REDIS_CLUSTER_CLIENT_H_
#define HOLDFAST_TESTS_SERVER_REDIS_CLUSTER_CLIENT_H_

#include "server/redis/harness.h"

namespace holdfast::testing {

// The timeouts suit a busy machine. A test that needs a tighter limit sets its own.
inline RedisOptions ClusterOptions(std::vector<std::string> roots) {
  RedisOptions options;
  options.cluster = std::move(roots);
  options.command_timeout = std::chrono::milliseconds(20'000);
  return options;
}

inline BlockingRedis NewRedis(RedisCluster& cluster) {
  return NewRedis(ClusterOptions(cluster.urls()));
}

// Returns all nodes, or none on error.
inline std::vector<BlockingRedisNode> NodesOf(const BlockingRedis& redis) {
  auto nodes = redis.Nodes();
  if (!nodes.ok()) return {};
  return *std::move(nodes);
}

// How often the node has answered with this error code.
inline int ErrorsOf(RedisServer& node, const std::string& code) {
  const std::string info = node.Command({"INFO", "errorstats"});
  const std::string start = "errorstat_" + code + ":count=";
  const std::size_t at = info.find(start);
  return at == std::string::npos ? 0 : std::stoi(info.substr(at + start.size()));
}

// The reply as text, or "-" followed by the error.
inline std::string TextOf(const absl::StatusOr<Reply>& reply) {
  if (!reply.ok()) return "-" + std::string(reply.status().message());
  if (reply->is_integer()) return std::to_string(reply->integer());
  if (reply->is_nil()) return "(nil)";
  return std::string(reply->text());
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SERVER_REDIS_CLUSTER_CLIENT_H_
