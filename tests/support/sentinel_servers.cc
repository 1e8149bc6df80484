#include "support/sentinel_servers.h"

#include "support/eventually.h"

namespace holdfast::testing {
namespace {

void AwaitOrAbort(const char* what, const std::function<bool()>& condition) {
  if (Eventually(condition, 2 * kPatience)) return;
  fprintf(stderr, "the Sentinel group waited in vain for %s\n", what);
  abort();
}

ServerSetup WithReplicationOverTls(ServerSetup setup) {
  if (setup.has_tls()) setup.more.insert(setup.more.end(), {"--tls-replication", "yes"});
  return setup;
}

}  // namespace

SentinelServers::SentinelServers(const GroupSetup& setup)
    : setup_(setup), servers_(setup.servers, WithReplicationOverTls(setup.server)) {
  server(0).MarkAsNew();
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    server(i).Command(
        {"CONFIG", "SET", "min-replicas-to-write", std::to_string(setup.min_replicas)});
    server(i).Command({"CONFIG", "SET", "min-replicas-max-lag", std::to_string(setup.max_lag_s)});
    if (i > 0) server(i).Command({"REPLICAOF", "127.0.0.1", PortOf(0)});
  }
  for (std::size_t i = 1; i < servers_.size(); ++i) {
    AwaitOrAbort("a replica", [&] {
      return FieldOf(server(i).Command({"INFO"}), "master_link_status") == "up";
    });
  }
  AwaitOrAbort("a write", [&] { return server(0).Command({"DEL", "nothing"}) == "0"; });
  ServerSetup sentinel = setup.sentinel;
  sentinel.sentinel = true;
  if (setup.server.has_tls()) sentinel = WithReplicationOverTls(sentinel);
  for (int i = 0; i < setup.sentinels; ++i) {
    sentinels_.push_back(std::make_unique<RedisServer>(sentinel));
    Monitor(i, 0);
  }
  const std::string replicas = "num-slaves\n" + std::to_string(setup.servers - 1) + "\n";
  for (const auto& watcher : sentinels_) {
    AwaitOrAbort("a Sentinel to know the replicas", [&] {
      return watcher->Command({"SENTINEL", "MASTER", kGroupName}).find(replicas) !=
             std::string::npos;
    });
  }
}

SentinelGroup SentinelServers::group() const {
  SentinelGroup group = {
      .name = kGroupName, .password = setup_.server.password, .tls = setup_.server.has_tls()};
  const std::string& password = setup_.sentinel.password;
  const std::string login = password.empty() ? "" : ":" + password + "@";
  for (const auto& watcher : sentinels_) {
    group.sentinels.push_back(setup_.sentinel.has_tls() ? watcher->tls_url(login)
                                                        : watcher->url(login));
  }
  return group;
}

void SentinelServers::Monitor(std::size_t sentinel, std::size_t server) {
  RedisServer& watcher = *sentinels_[sentinel];
  const std::string quorum = std::to_string(setup_.sentinels / 2 + 1);
  watcher.Command({"SENTINEL", "REMOVE", kGroupName});
  watcher.Command({"SENTINEL", "MONITOR", kGroupName, "127.0.0.1", PortOf(server), quorum});
  const std::string down_after = std::to_string(setup_.down_after.count());
  watcher.Command({"SENTINEL", "SET", kGroupName, "down-after-milliseconds", down_after,
                   "failover-timeout", "10000"});
  if (setup_.server.password.empty()) return;
  watcher.Command({"SENTINEL", "SET", kGroupName, "auth-pass", setup_.server.password});
}

std::size_t SentinelServers::FailOver() {
  const std::string old_port = PortNamedBy(0);
  AwaitOrAbort("a replica that can take over",
               [&] { return sentinel(0).Command({"SENTINEL", "FAILOVER", kGroupName}) == "OK"; });
  AwaitOrAbort("a new master", [&] { return PortNamedBy(0) != old_port; });
  const std::string port = PortNamedBy(0);
  for (std::size_t i = 1; i < sentinels_.size(); ++i) {
    if (sentinel(i).runs()) AwaitOrAbort("a Sentinel", [&] { return PortNamedBy(i) == port; });
  }
  std::size_t master = 0;
  while (PortOf(master) != port) ++master;
  return master;
}

std::string SentinelServers::PortOf(std::size_t server) {
  return std::to_string(setup_.server.has_tls() ? servers_[server].tls_port()
                                                : servers_[server].port());
}

std::string SentinelServers::PortNamedBy(std::size_t sentinel) {
  const std::string address =
      sentinels_[sentinel]->Command({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", kGroupName});
  return std::to_string(atoi(address.c_str() + address.find('\n') + 1));
}

}  // namespace holdfast::testing
