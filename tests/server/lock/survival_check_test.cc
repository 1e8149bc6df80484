// A kept lock that its only server cannot keep is refused (docs/internals/kept.md, K9).
#include "server/fixtures.h"
#include "server/lock/cluster/cluster_locks.h"
#include "support/replicated_master.h"
#include "support/sentinel_servers.h"

namespace holdfast::testing::survival_check_test {
namespace {

constexpr AcquireOptions kKept = {.wait = 0s, .keep_for = 1h};
constexpr AcquireOptions kPatientlyKept = {.wait = kPatience, .keep_for = 1h};
constexpr std::chrono::seconds kDefaultLag{10};
// A value of rdb-key-save-delay, in microseconds for each key, with which saving outlasts a test.
constexpr char kSlowSaving[] = "60000000";

auto IsRefusedForRisk(const std::string& risk) {
  return AllOf(FailsAs(IsMisconfigured),
               StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr('"' + risk + '"')));
}

bool IsRewriting(RedisServer& server) {
  return FieldOf(server.Command({"INFO", "persistence"}), "aof_rewrite_in_progress") == "1";
}

class LoneServerSurvivalTest : public ::testing::Test {
 protected:
  // A child process that writes a file would outlive its server.
  void TearDown() override { Set("appendonly", "no"); }

  RedisServer& server() { return nodes_[0]; }
  void Set(const std::string& setting, const std::string& value) {
    ASSERT_EQ(server().Command({"CONFIG", "SET", setting, value}), "OK");
  }
  BlockingClient Acknowledging(const std::string& risk) {
    return NewClient({.nodes = {server().url()}, .acknowledged_warnings = {risk}});
  }

  Nodes nodes_{1, ServerSetup{.durability = Durability::kNone}};
  BlockingClient client_ = NewClient({.nodes = nodes_.urls(), .new_installation = true});
};

TEST_F(LoneServerSurvivalTest, OneClientFollowsTheAppendOnlyFile) {
  EXPECT_THAT(client_.Acquire("a", kPatientlyKept), IsRefusedForRisk("persistence"));
  EXPECT_EQ(server().Command({"KEYS", "*lock:a"}), "");
  EXPECT_THAT(client_.Acquire("short", {.keep_for = 30s}), IsOk());
  EXPECT_THAT(Acknowledging("persistence").Acquire("accepted", kKept), IsOk());
  Set("appendonly", "yes");
  EXPECT_THAT(client_.Acquire("a", kPatientlyKept), IsOk());
  Set("appendonly", "no");
  EXPECT_THAT(client_.Acquire("b", kKept), IsRefusedForRisk("persistence"));
}

TEST_F(LoneServerSurvivalTest, TheFirstAppendOnlyFileMustBeComplete) {
  Set("rdb-key-save-delay", kSlowSaving);
  Set("appendonly", "yes");
  const absl::Status status = client_.Acquire("a", kKept).status();
  EXPECT_THAT(status, FailsAs(IsNoQuorum));
  EXPECT_THAT(status,
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("first append-only file")));
  EXPECT_EQ(server().Command({"EXISTS", "lock:a"}), "0");
  EXPECT_THAT(client_.Acquire("ordinary"), IsOk());
  EXPECT_THAT(Acknowledging("persistence").Acquire("accepted", kKept), IsOk());

  // Only a new attempt to write the file is free of the delay.
  Set("rdb-key-save-delay", "0");
  Set("appendonly", "no");
  Set("appendonly", "yes");
  EXPECT_THAT(client_.Acquire("a", kPatientlyKept), IsOk());
  EXPECT_FALSE(IsRewriting(server()));
}

TEST_F(LoneServerSurvivalTest, AnOrdinaryRewriteIsNoObstacle) {
  Set("appendonly", "yes");
  ASSERT_TRUE(Eventually([this] { return !IsRewriting(server()); }));
  Set("rdb-key-save-delay", kSlowSaving);
  server().Command({"BGREWRITEAOF"});
  EXPECT_THAT(client_.Acquire("a", kKept), IsOk());
  EXPECT_TRUE(IsRewriting(server()));
}

// INFO persistence shows the same as while a server writes its first file.
TEST(DurableServerSurvivalTest, TheFirstRewriteAfterAnEmptyStartIsNoObstacle) {
  RedisServer server;
  const BlockingClient client = NewClient({.nodes = {server.url()}});
  ASSERT_EQ(server.Command({"CONFIG", "SET", "rdb-key-save-delay", kSlowSaving}), "OK");
  server.Command({"BGREWRITEAOF"});
  EXPECT_THAT(client.Acquire("a", kKept), IsOk());
  EXPECT_TRUE(IsRewriting(server));
  server.Command({"CONFIG", "SET", "appendonly", "no"});  // Ends the child process.
}

TEST_F(LoneServerSurvivalTest, AllKeysPolicyNeedsAnAcknowledgementOnlyWithMaxmemory) {
  Set("appendonly", "yes");
  Set("maxmemory-policy", "allkeys-lru");
  EXPECT_THAT(client_.Acquire("unlimited", kPatientlyKept), IsOk());
  Set("maxmemory", "1gb");
  EXPECT_THAT(client_.Acquire("a", kPatientlyKept), IsRefusedForRisk("eviction"));
  EXPECT_THAT(Acknowledging("eviction").Acquire("accepted", kPatientlyKept), IsOk());
  Set("maxmemory-policy", "volatile-lru");
  EXPECT_THAT(client_.Acquire("a", kPatientlyKept), IsOk());
}

TEST_F(LoneServerSurvivalTest, ANewReplicaEndsTheRefusal) {
  ASSERT_THAT(client_.Acquire("a", kKept), IsRefusedForRisk("persistence"));
  Nodes others(1, ServerSetup{.durability = Durability::kNone});
  others[0].Command({"REPLICAOF", "127.0.0.1", std::to_string(server().port())});
  ASSERT_TRUE(Eventually([&] {
    return FieldOf(server().Command({"INFO", "replication"}), "connected_slaves") == "1";
  }));
  ASSERT_THAT(client_.Acquire("a", kPatientlyKept), IsOk());
  EXPECT_EQ(others[0].Command({"EXISTS", "lock:a"}), "1");
}

TEST_F(LoneServerSurvivalTest, ADisposableServerKeepsLocks) {
  const BlockingClient client = NewClient({.nodes = {server().url() + "?disposable=true"}});
  EXPECT_THAT(client.Acquire("a", kKept), IsOk());
}

TEST(ReplicaSurvivalTest, AHealthyPairNeedsNeitherAWaitNorALongTtl) {
  ReplicatedMaster service({.max_lag = kDefaultLag});
  const BlockingClient client = NewClient({.nodes = {service.url()}});
  const auto lock = client.Acquire("a", {.ttl = 800ms, .wait = 0s, .keep_for = 1h});
  ASSERT_THAT(lock, IsOk());
  EXPECT_GT(std::stoi(service.replica().Command({"PTTL", "lock:a"})), 3'500'000);
  EXPECT_EQ(service.master().CallsOf("wait"), 0);
}

TEST(ReplicaSurvivalTest, HalfOfTheReplicasMustHaveTheLock) {
  ReplicatedMaster service({.replicas = 2, .max_lag = kDefaultLag});
  const BlockingClient client = NewClient({.nodes = {service.url()}});
  const BlockingClient trusting = NewClient({.nodes = {service.url()}, .trust_failover = true});
  service.Silence(0);
  EXPECT_THAT(client.Acquire("half", kPatientlyKept), IsOk());

  service.Silence(1);
  const absl::Status status = client.Acquire("a", kKept).status();
  ASSERT_THAT(status, FailsAs(IsNoQuorum));
  EXPECT_FALSE(GetFailure(status).value().may_stay_taken);
  EXPECT_EQ(service.master().Command({"EXISTS", "lock:a"}), "0");
  EXPECT_THAT(trusting.Acquire("trusted", kKept), IsOk());

  service.Resume(0);
  EXPECT_THAT(client.Acquire("a", kPatientlyKept), IsOk());
  EXPECT_EQ(service.replica(0).Command({"EXISTS", "lock:a"}), "1");
}

TEST(ReplicaSurvivalTest, OnlyLostReplicasEndsTheWaitForReplicas) {
  ReplicatedMaster service({.max_lag = kDefaultLag});
  const auto acknowledging = [&](const std::string& warning) {
    return NewClient({.nodes = {service.url()}, .acknowledged_warnings = {warning}});
  };
  const BlockingClient accepting = acknowledging("lost-replicas");
  const BlockingClient waiting = acknowledging("fail-over");
  service.Silence();
  EXPECT_THAT(accepting.Acquire("a", kKept), IsOk());
  EXPECT_THAT(waiting.Acquire("b", kKept),
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("online and up to date")));
}

TEST(ReplicaSurvivalTest, AReplicaThatHasLeftIsAwaitedUntilAnOperatorForgetsIt) {
  ReplicatedMaster service({.max_lag = 3s});
  const BlockingClient client = NewClient({.nodes = {service.url()}});
  service.replica().Command({"REPLICAOF", "NO", "ONE"});
  ASSERT_TRUE(Eventually([&] { return !client.Nodes().value().front().watched_replicas; }));
  EXPECT_THAT(client.Acquire("a", kKept), FailsAs(IsNoQuorum));
  EXPECT_THAT(client.Acquire("ordinary"), IsOk());
  ASSERT_THAT(client.Reconfigure(), IsOk());
  EXPECT_THAT(client.Acquire("a", kPatientlyKept), IsRefusedForRisk("persistence"));
}

TEST(ShardSurvivalTest, AClustersOnlyMasterNeedsAFileOrAReplica) {
  RedisCluster lone(1, 0);
  EXPECT_THAT(NewClient(LockOptions(lone)).Acquire("a", kKept), IsRefusedForRisk("persistence"));
  RedisCluster pair(1, 1, {.node_timeout_ms = 15'000});
  const BlockingClient client = NewClient(LockOptions(pair));
  ASSERT_THAT(client.Acquire("a", kPatientlyKept), IsOk());
  EXPECT_THAT(pair[1].Command({"KEYS", "*}lock:a"}), HasSubstr("lock:a"));
}

// Redis counts the connections of a migration in connected_slaves, but does not list them.
TEST(ShardSurvivalTest, ASlotMigrationIsNoReplica) {
  RedisCluster cluster(1, 0, {.node_timeout_ms = 15'000});
  RedisServer& source = cluster[0];
  if (FieldOf(source.Command({"CLUSTER", "INFO"}), "cluster_slot_migration_active_tasks").empty()) {
    GTEST_SKIP() << "CLUSTER MIGRATION needs Redis 8.4";
  }
  const BlockingClient client = NewClient(LockOptions(cluster));
  RedisServer target(source.setup());
  target.Command({"CLUSTER", "MEET", "127.0.0.1", std::to_string(source.port()),
                  std::to_string(source.bus_port())});
  const std::string slot = std::to_string(SlotOf("moved"));
  ASSERT_EQ(source.Command({"SET", "moved", "1"}), "OK");
  ASSERT_EQ(source.Command({"CONFIG", "SET", "rdb-key-save-delay", kSlowSaving}), "OK");
  ASSERT_TRUE(Eventually([&] {
    return !target.Command({"CLUSTER", "MIGRATION", "IMPORT", slot, slot}).starts_with("-");
  }));
  const auto is_migrating = [&] {
    const std::string info = source.Command({"INFO"});
    return FieldOf(info, "connected_slaves") != "0" &&
           FieldOf(info, "rdb_bgsave_in_progress") == "1";
  };
  ASSERT_TRUE(Eventually(is_migrating));

  EXPECT_THAT(client.Acquire("a", kKept), IsRefusedForRisk("persistence"));
  const NodeStatus status = NewClient(LockOptions(cluster)).Nodes().value().front();
  EXPECT_THAT(status.warning, Not(HasSubstr("replica")));
  EXPECT_EQ(status.replica_watch, WatchMode::kOn);
  EXPECT_TRUE(is_migrating());
  source.Command({"FLUSHALL"});  // Ends the child process.
}

TEST(ShardSurvivalTest, ASentinelGroupIsOneServerWithReplicas) {
  SentinelServers group({.servers = 2, .max_lag_s = 30});
  const BlockingClient client = NewClient({.sentinel_groups = {group.group()}});
  ASSERT_THAT(client.Acquire("a", kPatientlyKept), IsOk());
  EXPECT_EQ(group.server(1).Command({"EXISTS", "lock:a"}), "1");
  group.server(1).Stop();
  EXPECT_THAT(client.Acquire("ordinary"), IsOk());
  EXPECT_THAT(client.Acquire("b", kKept), FailsAs(IsNoQuorum));
}

}  // namespace
}  // namespace holdfast::testing::survival_check_test
