// A client, its cache and a scheduler, while the servers of their cluster change addresses.
#include "cli/program.h"
#include "holdfast/sync/cache.h"
#include "support/status_matchers.h"

namespace holdfast::testing::cluster_addresses_test {
namespace {

class ClusterUsers {
 public:
  explicit ClusterUsers(const Words& roots)
      : client_(NewClient({.clusters = {roots}, .max_ttl = 3s, .new_installation = true})) {
    std::ofstream(dir_.File("jobs.yaml"))
        << "zone: UTC\njobs:\n  tick: {every: 1s, ttl: 3s, command: 'echo >> " << dir_.File("runs")
        << "'}\n";
    scheduler_.emplace(ProgramWith({"schedule", "--max-ttl", "3s", "--cluster",
                                    absl::StrJoin(roots, ","), dir_.File("jobs.yaml")}));
  }

  const BlockingClient& client() const { return client_; }
  void ReloadScheduler() { scheduler_->Signal(SIGHUP); }
  Finished StopScheduler() {
    scheduler_->Signal(SIGTERM);
    return scheduler_->Wait();
  }

  void ExpectLocksAndJobsWork() {
    EXPECT_TRUE(Eventually([this] {
      return std::ranges::all_of(client_.Nodes().value(), &NodeStatus::ready) &&
             client_.Acquire("a", {.ttl = 3s}).ok();
    })) << client_.Acquire("a", {.ttl = 3s}).status();
    // One run may have been under way before.
    const std::uintmax_t before = CountRuns();
    EXPECT_TRUE(Eventually([&] {
      scheduler_->WaitForOutput("never", 10ms);  // Empties its pipes.
      return CountRuns() >= before + 2;
    })) << scheduler_->Wait(0s);
  }

  void ExpectAllWork() {
    ExpectLocksAndJobsWork();
    const BlockingCache cache = BlockingCache::Create(client_.redis().value()).value();
    for (const std::string& tag : kSeatTags) {
      EXPECT_TRUE(Eventually([&] { return cache.Set(tag + "price", "42").ok(); })) << tag;
    }
  }

 private:
  std::uintmax_t CountRuns() const {
    std::ofstream(dir_.File("runs"), std::ios::app).flush();
    return std::filesystem::file_size(dir_.File("runs"));
  }

  TempDir dir_;
  BlockingClient client_;
  std::optional<Process> scheduler_;
};

void ExpectUnused(RedisServer& server) {
  EXPECT_EQ(server.Command({"DBSIZE"}), "0");
  for (const std::string command :
       {"eval", "evalsha", "script|load", "set", "get", "watch", "subscribe", "ssubscribe"}) {
    EXPECT_EQ(server.CallsOf(command), 0) << command;
  }
}

// Returns the server's old port.
std::uint16_t MoveServer(RedisCluster& cluster, int node) {
  const std::uint16_t port = cluster[node].port();
  cluster.Kill(node);
  cluster[node].RestartElsewhere();
  return port;
}

constexpr int kNodeTimeoutMs = 2000;

TEST(ClusterAddressesTest, AllFollowThreeShardsAndAvoidTheClustersAtTheOldAddresses) {
  RedisCluster cluster(3, 1, {.node_timeout_ms = kNodeTimeoutMs});
  ClusterUsers users({cluster[0].url()});
  users.ExpectAllWork();
  const BlockingRedis redis = users.client().redis().value();
  std::atomic<int> messages = 0;
  const auto subscription = redis.Subscribe("news", [&messages](const Message&) { ++messages; });
  ASSERT_THAT(subscription, IsOk());

  std::vector<std::unique_ptr<RedisServer>> others;
  for (int node = 0; node < cluster.size(); ++node) {
    SCOPED_TRACE(node);
    const std::uint16_t old_port = MoveServer(cluster, node);
    const bool was_configured = node == 0;
    if (!was_configured) others.push_back(OtherClusterAt(old_port));
    cluster.AwaitOk();
    users.ExpectAllWork();
  }
  users.ReloadScheduler();
  users.ExpectAllWork();
  EXPECT_TRUE(Eventually([&] {
    cluster[0].Command({"PUBLISH", "news", "hello"});
    return messages > 0;
  }));
  for (const auto& other : others) ExpectUnused(*other);
}

// No connection breaks when the replica moves, yet only the replica can tell where the master went.
TEST(ClusterAddressesTest, AllFollowOneShard) {
  RedisCluster cluster(1, 1, {.node_timeout_ms = kNodeTimeoutMs});
  ClusterUsers users({cluster[0].url()});
  users.ExpectAllWork();

  const auto other = OtherClusterAt(MoveServer(cluster, 1));
  ASSERT_TRUE(Eventually([&] {
    const std::string slots = cluster[0].Command({"CLUSTER", "SLOTS"});
    return absl::StrContains(slots, absl::StrCat("\n", cluster[1].port(), "\n"));
  }));
  // Each of these waits takes a second or more, so all three users have polled twice afterwards.
  for (int i = 0; i < 4; ++i) users.ExpectAllWork();

  MoveServer(cluster, 0);
  cluster.AwaitOk();
  users.ExpectAllWork();
  ExpectUnused(*other);
}

TEST(ClusterAddressesTest, TheCacheMayStartAfterTheConfiguredServerHasGone) {
  RedisCluster cluster(3, 0, {.node_timeout_ms = kNodeTimeoutMs});
  ClusterUsers users({cluster[0].url()});
  users.ExpectLocksAndJobsWork();
  MoveServer(cluster, 0);
  cluster.AwaitOk();
  users.ExpectAllWork();
}

TEST(ClusterAddressesTest, AllFindAClusterThatWasRecreatedOnTheSamePorts) {
  RedisCluster cluster(3, 0, {.node_timeout_ms = kNodeTimeoutMs});
  ClusterUsers users(cluster.urls());
  users.ExpectAllWork();
  cluster.Recreate();
  users.ExpectAllWork();
  EXPECT_THAT(users.StopScheduler().err, HasSubstr("has moved to a different cluster"));
}

// The new node accepts connections before it has any slots.
TEST(ClusterAddressesTest, AMasterThatLosesItsFilesAndFoundsAnotherClusterCostsOnlyItsSlots) {
  RedisCluster cluster(3, 0, {.node_timeout_ms = kNodeTimeoutMs, .require_full_coverage = false});
  const ClientOptions options = {.clusters = {{cluster[1].url()}}, .new_installation = true};
  const BlockingClient running = NewClient(options);
  const BlockingRedis redis =
      BlockingRedis::Create({.cluster = {cluster[1].url()}, .command_timeout = 2s}).value();
  ASSERT_TRUE(Eventually([&] { return redis.Execute({"SET", "{54h}price", "42"}).ok(); }));

  cluster.Kill(0);
  cluster[0].RestartAsNewNode();
  ASSERT_TRUE(Eventually([&] {
    return absl::StrContains(cluster[1].Command({"CLUSTER", "NODES"}), "noaddr") &&
           absl::StrContains(cluster[2].Command({"CLUSTER", "NODES"}), "noaddr");
  }));
  ASSERT_EQ(cluster[0].Command({"CLUSTER", "ADDSLOTSRANGE", "0", "16383"}), "OK");
  ASSERT_TRUE(Eventually([&] {
    return absl::StrContains(cluster[0].Command({"CLUSTER", "INFO"}), "cluster_state:ok");
  }));

  EXPECT_THAT(redis.Execute({"SET", "{54h}price", "43"}), StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_THAT(running.Acquire("a", {.wait = kPatience}), IsOk());
  const BlockingClient later = NewClient(options, kNoWait);
  EXPECT_THAT(later.Acquire("b", {.wait = kPatience}), IsOk());
  EXPECT_THAT(later.redis()->Execute({"SET", "{fjl}price", "42"}), IsOk());
  ExpectUnused(cluster[0]);
}

}  // namespace
}  // namespace holdfast::testing::cluster_addresses_test
