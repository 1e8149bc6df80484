// A master without min-replicas-to-write, whose replicas can fall silent or replace it.
#ifndef HOLDFAST_TESTS_SUPPORT_REPLICATED_MASTER_H_
#define HOLDFAST_TESTS_SUPPORT_REPLICATED_MASTER_H_

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "support/googletest.h"
#include "support/proxy.h"
#include "support/redis_server.h"

namespace holdfast::testing {

struct ReplicationSetup {
  int replicas = 1;
  // The overlap time is 2 s longer. A test that needs no outage should use Redis's default of 10 s,
  // because a busy host can delay a replica.
  std::chrono::seconds max_lag{2};
  std::string password = {};
};

class ReplicatedMaster {
 public:
  // The master is marked as new, so it grants locks at once.
  explicit ReplicatedMaster(const ReplicationSetup& setup = {})
      : servers_(1 + setup.replicas, SetupFor(setup)) {
    for (int i = 0; i < setup.replicas; ++i) {
      links_.push_back(std::make_unique<Proxy>(master().port()));
      Attach(i);
    }
    master().MarkAsNew();
    LeadAddressTo(master());
  }

  RedisServer& master() { return servers_[0]; }  // Also after it has been replaced.
  RedisServer& replica(int i = 0) { return servers_[1 + i]; }

  // The address of the service, a symbolic link to the socket of one server.
  std::string url(const std::string& userinfo = "") const {
    return "unix://" + userinfo + dir_.File("address");
  }

  // As in a partition, the master goes on listing the replica.
  void Silence(int i = 0) { links_[i]->Freeze(); }
  void Resume(int i = 0) { links_[i]->Thaw(); }

  // Makes the server a replica, as after its restart or promotion.
  void Attach(int i = 0) {
    replica(i).Command({"REPLICAOF", "127.0.0.1", std::to_string(links_[i]->port())});
    const std::string online = absl::StrCat("port=", replica(i).port(), ",state=online");
    EXPECT_TRUE(Eventually([&] {
      return absl::StrContains(master().Command({"INFO", "replication"}), online) &&
             absl::StrContains(replica(i).Command({"INFO", "replication"}), "link_status:up");
    }));
  }

  // Waits until the replicas have all writes. WAIT counts only those of its own connection.
  void AwaitCopies() {
    const std::string replicas = std::to_string(links_.size());
    master().Command({"INCR", "holdfast-test:writes"});
    EXPECT_TRUE(
        Eventually([&] { return master().Command({"WAIT", replicas, "100"}) == replicas; }));
  }

  // Promotes the first replica, and moves the address to it. The old master stays writable, and
  // keeps its clients' connections.
  void Replace() {
    AwaitCopies();
    EXPECT_EQ(replica().Command({"REPLICAOF", "NO", "ONE"}), "OK");
    LeadAddressTo(replica());
  }

  void LeadAddressTo(const RedisServer& server) {
    std::filesystem::create_symlink(server.socket_path(), dir_.File("next"));
    std::filesystem::rename(dir_.File("next"), dir_.File("address"));
  }

 private:
  static ServerSetup SetupFor(const ReplicationSetup& setup) {
    return {.durability = Durability::kNone,
            .password = setup.password,
            .unix_socket = true,
            .more = {"--min-replicas-max-lag", std::to_string(setup.max_lag.count()),
                     "--masterauth", setup.password}};
  }

  Nodes servers_;
  std::vector<std::unique_ptr<Proxy>> links_;  // From each replica to the master.
  TempDir dir_;
};

// Matches a text that explains why the replica watch has stopped locks, and names the way out.
inline auto ExplainsSilentReplicas(int had, int hears) {
  return AllOf(HasSubstr(absl::StrCat("had ", had, " replica")),
               HasSubstr(absl::StrCat("hears ", hears)), HasSubstr("promoted"),
               HasSubstr("holdfast reconfigure"));
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_REPLICATED_MASTER_H_
