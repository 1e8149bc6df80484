// A real master with replicas, and the Sentinels that watch it.
#ifndef HOLDFAST_TESTS_SUPPORT_SENTINEL_SERVERS_H_
#define HOLDFAST_TESTS_SUPPORT_SENTINEL_SERVERS_H_

#include "holdfast/sentinel.h"
#include "support/redis_server.h"

namespace holdfast::testing {

inline constexpr char kGroupName[] = "mymaster";

struct GroupSetup {
  int servers = 3;
  int sentinels = 3;
  int min_replicas = 1;
  int max_lag_s = 1;
  // So long that a busy host causes no fail-over.
  std::chrono::milliseconds down_after{60'000};
  ServerSetup server = {.durability = Durability::kNone};
  ServerSetup sentinel = {.durability = Durability::kNone};
};

class SentinelServers {
 public:
  // Waits until the replicas follow server 0, which is marked as new, and every Sentinel knows
  // them.
  explicit SentinelServers(const GroupSetup& setup = {});

  RedisServer& server(std::size_t i) { return servers_[i]; }
  RedisServer& sentinel(std::size_t i) { return *sentinels_[i]; }

  // With the passwords, and with TLS where the setup has certificates.
  SentinelGroup group() const;

  // Makes a Sentinel name this server as the master, whatever the server is.
  void Monitor(std::size_t sentinel, std::size_t server);

  // A planned fail-over by Sentinel 0. Returns the new master when all Sentinels name it.
  std::size_t FailOver();

 private:
  std::string PortOf(std::size_t server);
  std::string PortNamedBy(std::size_t sentinel);

  const GroupSetup setup_;
  Nodes servers_;
  std::vector<std::unique_ptr<RedisServer>> sentinels_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_SENTINEL_SERVERS_H_
