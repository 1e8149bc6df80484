// The default of managed services: volatile-lru, and one replica behind one address.
#ifndef HOLDFAST_TESTS_SUPPORT_MANAGED_SERVICE_H_
#define HOLDFAST_TESTS_SUPPORT_MANAGED_SERVICE_H_

#include "absl/strings/match.h"
#include "support/googletest.h"
#include "support/proxy.h"
#include "support/redis_server.h"

namespace holdfast::testing {

class ManagedService {
 public:
  explicit ManagedService(const std::vector<std::string>& settings)
      : servers_(2, SetupWith(settings)), address_(master_->port()) {
    replica_->Command({"REPLICAOF", "127.0.0.1", std::to_string(master_->port())});
    AwaitReplica();
  }

  RedisServer& master() { return *master_; }
  const Proxy& address() const { return address_; }
  std::int64_t evicted_keys() { return std::stoll(Info(*master_, "evicted_keys")); }
  std::chrono::seconds replica_uptime() {
    return std::chrono::seconds(std::stoll(Info(*replica_, "uptime_in_seconds")));
  }

  // Swaps the roles without losing a write, and then moves the address.
  void FailOver() {
    ASSERT_EQ(master_->Command({"FAILOVER"}), "OK");
    ASSERT_TRUE(Eventually([this] { return Info(*replica_, "role") == "master"; }));
    std::swap(master_, replica_);
    address_.LeadTo(master_->port());
    AwaitReplica();
  }

 private:
  static ServerSetup SetupWith(std::vector<std::string> settings) {
    settings.insert(settings.end(), {"--maxmemory", "8mb", "--maxmemory-policy", "volatile-lru"});
    // Valkey's default of 10 MB would fill the memory, and cannot be evicted.
    settings.insert(settings.end(), {"--repl-backlog-size", "1mb"});
    return {.durability = Durability::kNone, .more = std::move(settings)};
  }
  static std::string Info(RedisServer& server, const std::string& field) {
    return FieldOf(server.Command({"INFO"}), field);
  }
  void AwaitReplica() {
    EXPECT_TRUE(Eventually([this] {
      return absl::StrContains(Info(*master_, "slave0"), "state=online") &&
             Info(*replica_, "master_link_status") == "up" &&
             Info(*replica_, "master_failover_state") == "no-failover";
    }));
  }

  Nodes servers_;
  RedisServer* master_ = &servers_[0];
  RedisServer* replica_ = &servers_[1];
  Proxy address_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_MANAGED_SERVICE_H_
