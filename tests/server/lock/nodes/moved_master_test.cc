// Fail-overs behind one address: it leads to the new master, while the old one goes on as a replica
// and keeps its connections.
#include "server/redis/harness.h"

namespace holdfast::testing::moved_master_test {
namespace {

// The address is a symbolic link to one server's unix socket.
class MovedMaster : public ::testing::Test {
 protected:
  MovedMaster() {
    LeadTo(old_);
    Follow(new_, old_);
  }

  std::string url() const { return "unix://" + dir_.File("redis.sock"); }

  void LeadTo(const RedisServer& server) {
    const std::string next = dir_.File("next");
    ASSERT_EQ(symlink(server.socket_path().c_str(), next.c_str()), 0);
    ASSERT_EQ(rename(next.c_str(), dir_.File("redis.sock").c_str()), 0);
  }

  static void Follow(RedisServer& replica, const RedisServer& master) {
    replica.Command({"REPLICAOF", "127.0.0.1", std::to_string(master.port())});
    ASSERT_TRUE(Eventually([&] {
      return replica.Command({"INFO", "replication"}).find("master_link_status:up") !=
             std::string::npos;
    }));
  }

  void Promote() {
    ASSERT_EQ(new_.Command({"REPLICAOF", "NO", "ONE"}), "OK");
    Follow(old_, new_);
  }

  void FailOver() {
    Promote();
    LeadTo(new_);
  }

  // The address follows once the client has tried it in vain a few times more.
  void LeadToNewAfterTries() {
    const auto connections = [this] {
      return std::stoi(FieldOf(old_.Command({"INFO", "stats"}), "total_connections_received"));
    };
    const int before = connections();
    EXPECT_TRUE(Eventually([&] { return connections() >= before + 3; }));
    LeadTo(new_);
  }

  ClientOptions LockOptions() const {
    return {.nodes = {url()}, .max_ttl = 1s, .new_installation = true};
  }

  static void UseLock(const BlockingClient& client) {
    auto lock = client.Acquire("a", kWait);
    ASSERT_THAT(lock, IsOk());
    ASSERT_THAT(lock->Release(), IsOk());
  }

  static constexpr AcquireOptions kWait = {.ttl = 1s, .wait = kPatience};

  TempDir dir_;
  const ServerSetup setup_{.durability = Durability::kNone,
                           .unix_socket = true,
                           .more = {"--min-replicas-max-lag", "1"}};
  RedisServer old_{setup_};
  RedisServer new_{setup_};
};

TEST_F(MovedMaster, GrantsLocksToWhoWasConnectedBefore) {
  const BlockingClient client = NewClient(LockOptions());
  UseLock(client);
  FailOver();
  const auto lock = client.Acquire("a", kWait);
  ASSERT_THAT(lock, IsOk());
  EXPECT_EQ(new_.Command({"EXISTS", "lock:a"}), "1");
}

// A DNS name may be updated some time after the failover.
TEST_F(MovedMaster, IsFoundWhenTheAddressFollowsLater) {
  const BlockingClient client = NewClient(LockOptions());
  UseLock(client);
  Promote();
  EXPECT_THAT(client.Acquire("a", {.ttl = 1s}), FailsAs(IsNoQuorum));
  const auto sees_replica = [&client] {
    const auto nodes = client.Nodes();
    return nodes.ok() && nodes->front().reason.find("replica") != std::string::npos;
  };
  EXPECT_TRUE(Eventually(sees_replica));
  EXPECT_THAT(client.Acquire("a", {.ttl = 1s}), FailsAs(IsNoQuorum))
      << "a fail-over is no mistake in the configuration";
  std::thread later([this] { LeadToNewAfterTries(); });
  EXPECT_THAT(client.Acquire("a", kWait), IsOk());
  later.join();
}

TEST_F(MovedMaster, IsWaitedForByANewClientAsWell) {
  Promote();
  const BlockingClient client = NewClient(LockOptions(), kNoWait);
  EXPECT_THAT(client.Acquire("a", {.ttl = 1s}), FailsAs(IsMisconfigured)) << "as far as it knows";
  std::thread later([this] { LeadToNewAfterTries(); });
  EXPECT_THAT(client.Acquire("a", kWait), IsOk());
  later.join();
}

TEST_F(MovedMaster, ReleasesWhatTheOldOneHad) {
  const BlockingClient client = NewClient({.nodes = {url()}, .new_installation = true});
  auto lock = client.Acquire("a", {.ttl = 30s});
  ASSERT_THAT(lock, IsOk());
  ASSERT_TRUE(Eventually([this] { return new_.Command({"EXISTS", "lock:a"}) == "1"; }));
  FailOver();
  ASSERT_EQ(new_.Command({"PERSIST", "lock:a"}), "1") << "so that it does not end by itself";
  EXPECT_THAT(lock->Release(), IsOk());
  EXPECT_EQ(new_.Command({"EXISTS", "lock:a"}), "0");
}

TEST_F(MovedMaster, TakesTheDataOfWhoWasConnectedBefore) {
  const BlockingRedis redis = NewRedis(url());
  ASSERT_THAT(redis.Execute({"SET", "a", "1"}), IsOk());
  FailOver();
  const auto refused = redis.Execute({"SET", "a", "2"});
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(GetRedisError(refused.status())->code, "READONLY") << refused.status();
  EXPECT_THAT(redis.Execute({"SET", "a", "3"}), IsOk());
  EXPECT_EQ(new_.Command({"GET", "a"}), "3");
}

TEST_F(MovedMaster, TakesTheDataOfWhoQueuesNothing) {
  const Events events;
  const BlockingRedis redis =
      NewRedis({.url = url(), .offline_queue = false, .on_event = events.handler()});
  ASSERT_TRUE(events.Await(ConnectionEvent::Kind::kReady));
  ASSERT_THAT(redis.Execute({"SET", "a", "1"}), IsOk());
  FailOver();
  EXPECT_FALSE(redis.Execute({"SET", "a", "2"}).ok());
  EXPECT_THAT(redis.Execute({"SET", "a", "3"}), IsOk()) << "the change costs no command";
}

TEST_F(MovedMaster, CostsNoAnswerOfWhatIsUnderWay) {
  DrivenRedis redis({.url = url()});
  ASSERT_THAT(redis.Execute({"SET", "a", "1"}), IsOk());
  FailOver();
  const auto replies = redis.Start({"SET", "a", "2"});
  for (int i = 0; i < 100; ++i) redis.Start({"GET", "a"}, replies);
  ASSERT_TRUE(redis.RunUntil([&] { return replies->size() == 101; }));
  EXPECT_THAT((*replies)[0],
              StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("READONLY")));
  for (std::size_t i = 1; i < replies->size(); ++i) EXPECT_THAT((*replies)[i], IsOk());
  EXPECT_THAT(redis.Execute({"SET", "a", "3"}), IsOk());
}

// The client uses the replica's own address, and the replica is never promoted.
TEST_F(MovedMaster, ReplicaThatIsWrittenToSaysSoEachTime) {
  const Events events;
  const BlockingRedis redis = NewRedis({.url = new_.url(), .on_event = events.handler()});
  for (int i = 0; i < 200; ++i) {
    const auto refused = redis.Execute({"SET", "a", "1"});
    EXPECT_THAT(refused, StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("READONLY")));
    EXPECT_THAT(redis.Execute({"GET", "a"}), IsOk());
  }
  EXPECT_THAT(events.Count(ConnectionEvent::Kind::kConnect), Le(4));
}

TEST_F(MovedMaster, ClientThatNeverReconnectsStaysWithTheReplica) {
  const BlockingRedis redis = NewRedis({.url = url(), .reconnect = NeverReconnect()});
  ASSERT_THAT(redis.Execute({"SET", "a", "1"}), IsOk());
  FailOver();
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(redis.Execute({"SET", "a", "2"}).ok());
    EXPECT_THAT(redis.Execute({"GET", "a"}), IsOk());
  }
}

}  // namespace
}  // namespace holdfast::testing::moved_master_test
