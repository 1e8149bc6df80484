// Node filters limit which nodes a client reaches, but never change the quorum.
#include "absl/strings/match.h"
#include "server/lock/cluster/cluster_locks.h"
#include "server/suite.h"

namespace holdfast::testing::cluster_locks_filter_test {
namespace {

// Returns a client once `votes` seats vote. A seat that its filter excludes never does.
BlockingClient NewClientWithVotes(const ClientOptions& options, int votes) {
  BlockingClient client = NewClient(options, kNoWait);
  AwaitNodes(client, votes);
  return client;
}

constexpr AcquireOptions kContend{.ttl = 10s, .wait = 60s, .retry_delay = 5ms, .retry_jitter = 5ms};

NodeFilter Without(const std::string& address) {
  return [address](const NodeInfo& node) { return node.address != address; };
}

NodeFilter InZone(const std::string& zone) {
  return [zone](const NodeInfo& node) { return node.zone == zone; };
}

class ClusterFilterTest : public ::testing::Test {
 protected:
  std::string AddressOf(std::size_t seat) {
    return cluster_[cluster_.MasterOf(kSeatTags[seat])].address();
  }
  ClientOptions Options(const std::string& owner, NodeFilter filter) {
    ClientOptions options = LockOptions(cluster_, owner);
    options.node_filter = std::move(filter);
    return options;
  }
  BlockingClient Filtered(const std::string& owner, std::size_t left_out) {
    return NewClientWithVotes(Options(owner, Without(AddressOf(left_out))), 2);
  }

  RedisCluster cluster_{3, 0};
};

TEST_F(ClusterFilterTest, TwoClientsThatLeaveOutDifferentMastersNeverHoldOneLockAtOnce) {
  for (const auto& [one, other] : {std::pair(0, 2), std::pair(1, 0)}) {
    int counter = 0;
    const auto raise = [&](const BlockingClient& client) {
      for (int i = 0; i < 100; ++i) {
        auto lock = client.Acquire("counter", kContend);
        ASSERT_THAT(lock, IsOk());
        const int seen = counter;
        std::this_thread::yield();
        counter = seen + 1;
        ASSERT_THAT(lock->Release(), IsOk());
      }
    };
    const BlockingClient alice = Filtered("alice", one);
    const BlockingClient bob = Filtered("bob", other);
    std::thread thread([&] { raise(bob); });
    raise(alice);
    thread.join();
    EXPECT_EQ(counter, 200);
  }
}

TEST_F(ClusterFilterTest, EachRefusesTheOtherByTheSeatThatTheyShare) {
  const BlockingClient alice = Filtered("alice", 0);
  const BlockingClient bob = Filtered("bob", 2);
  for (const auto& [holder, asker] : {std::pair(&alice, &bob), std::pair(&bob, &alice)}) {
    auto lock = holder->Acquire("a", kContend);
    ASSERT_THAT(lock, IsOk());
    EXPECT_EQ(SeatsWith(cluster_, "a"), 2) << "it was granted by all that are left";
    EXPECT_FALSE(asker->Acquire("a").ok());
    ASSERT_THAT(lock->Release(), IsOk());
    ASSERT_TRUE(Freed(cluster_, "a"));
  }
}

TEST_F(ClusterFilterTest, TheQuorumStaysThatOfAllSeats) {
  const BlockingClient alice = Filtered("alice", 0);
  const auto seen = alice.Inspect("a");
  ASSERT_THAT(seen, IsOk());
  EXPECT_EQ(seen->quorum, 2);
  EXPECT_THAT(seen->nodes, SizeIs(3));
  cluster_.Kill(cluster_.MasterOf(kSeatTags[1]));
  AwaitNodes(alice, 1);
  EXPECT_THAT(alice.Acquire("a"), FailsAs(IsNoQuorum)) << "one seat of three is none";
  EXPECT_TRUE(Freed(cluster_, "a"));
}

TEST_F(ClusterFilterTest, AFilterThatLeavesOneSeatIsAnErrorThatNamesTheOthers) {
  const std::string only = AddressOf(1);
  const BlockingClient client = NewClient(
      Options("alice", [only](const NodeInfo& node) { return node.address == only; }), kNoWait);
  const auto refused = client.Acquire("a");
  ASSERT_THAT(refused, FailsAs(IsMisconfigured));
  EXPECT_THAT(std::string(refused.status().message()),
              AllOf(HasSubstr(kSeatTags[0]), HasSubstr(kSeatTags[2]), HasSubstr("filter")));
  const auto nodes = client.Nodes();
  ASSERT_THAT(nodes, IsOk());
  EXPECT_THAT((*nodes)[0].reason, HasSubstr("filter"));
  EXPECT_TRUE((*nodes)[1].ready);
}

TEST_F(ClusterFilterTest, ZonesAreShownToTheFilter) {
  ClientOptions options = Options("alice", InZone("near"));
  options.zones = {{AddressOf(0), "far"}, {AddressOf(1), "near"}, {AddressOf(2), "near"}};
  const BlockingClient client = NewClientWithVotes(options, 2);
  const auto nodes = client.Nodes();
  ASSERT_THAT(nodes, IsOk());
  EXPECT_TRUE(!(*nodes)[0].ready && (*nodes)[1].ready && (*nodes)[2].ready);
  EXPECT_THAT((*nodes)[0].reason, HasSubstr("zone far"));
  EXPECT_THAT(client.Acquire("a"), IsOk());
}

TEST_F(ClusterFilterTest, AFilterIsShownTheMastersAsTheirClusterKnowsThem) {
  std::mutex mutex;
  std::map<std::string, NodeInfo> shown;
  ClientOptions options = Options("alice", [&](const NodeInfo& node) {
    const std::lock_guard guard(mutex);
    shown[node.address] = node;
    return true;
  });
  {
    const BlockingClient client = NewClient(options);
  }
  const std::lock_guard guard(mutex);
  EXPECT_THAT(shown, SizeIs(3));
  for (int i = 0; i < 3; ++i) {
    const NodeInfo& info = shown[cluster_[i].address()];
    EXPECT_EQ(info.id, cluster_.id(i));
    EXPECT_EQ(info.role, "master");
    EXPECT_EQ(info.host, "127.0.0.1");
    EXPECT_EQ(info.port, cluster_[i].port());
    const int first = kClusterSlots * i / 3;
    const int last = kClusterSlots * (i + 1) / 3 - 1;
    EXPECT_THAT(info.slots, ElementsAre(SlotInterval{static_cast<std::uint16_t>(first),
                                                     static_cast<std::uint16_t>(last)}));
  }
}

// Excludes the first master. A short max_ttl shortens the quarantine of each new master.
ClientOptions OptionsForFailovers(RedisCluster& cluster, int seats) {
  ClientOptions options = LockOptions(cluster);
  options.seats = seats;
  options.max_ttl = 2s;
  options.node_filter = Without(cluster[0].address());
  return options;
}

TEST(ClusterFilterFailoverTest, FiveSeatsWithOneExcludedServerSurviveEachFailover) {
  RedisCluster cluster(5, 1);
  const BlockingClient client = NewClientWithVotes(OptionsForFailovers(cluster, 5), 4);
  const auto report = Atomize(client, {.channel = "report", .ttl = 2s, .wait = kPatience}, [] {});
  for (const int master : {4, 3, 2, 1, 0}) {
    const int replica = cluster.ReplicaOf(master);
    cluster.Failover(replica);
    EXPECT_THAT(report(), IsOk()) << master;
    EXPECT_TRUE(Eventually([&] {
      const NodeStatus seat = client.Nodes().value().at(master);
      return seat.ready && seat.server == cluster[replica].address();
    })) << master;
  }
}

// Three masters with replicas. The only client excludes the first master.
class ClusterFilterRecoveryTest : public ::testing::Test {
 protected:
  // Waits until the seat votes on this server, and returns the token of a lock after that.
  std::uint64_t ExpectRecovery(std::size_t seat, int server) {
    EXPECT_TRUE(Eventually([&] {
      const NodeStatus status = client_.Nodes().value().at(seat);
      return status.ready && status.server == cluster_[server].address();
    })) << client_.Nodes().value().at(seat).reason;
    auto lock = client_.Acquire("a", kWaiting);
    EXPECT_THAT(lock, IsOk());
    if (!lock.ok()) return 0;
    EXPECT_THAT(client_.Acquire("a", {.ttl = 2s, .wait = 500ms}), FailsAs(IsHeldByOther));
    return lock->fence();
  }
  void ExpectExcludedServerUnused() {
    // The client is ready with two seats, perhaps before it has checked the third.
    EXPECT_TRUE(Eventually([&] { return !KeysOf(cluster_[0]).empty(); }));
    EXPECT_THAT(KeysOf(cluster_[0]), ElementsAre(kSeatTags[0] + "holdfast:guard"));
    for (const std::string command : {"set", "zadd", "ssubscribe"}) {
      EXPECT_EQ(cluster_[0].CallsOf(command), 0) << command;
    }
  }

  static constexpr AcquireOptions kWaiting = {.ttl = 2s, .wait = kPatience};
  RedisCluster cluster_{3, 1};
  const BlockingClient client_ = NewClientWithVotes(OptionsForFailovers(cluster_, 3), 2);
};

TEST_F(ClusterFilterRecoveryTest, FollowsAFailoverOfEachMaster) {
  for (const int master : {2, 1, 0}) {
    ExpectExcludedServerUnused();
    const int replica = cluster_.ReplicaOf(master);
    cluster_.Failover(replica);
    ExpectRecovery(master, replica);
  }
}

TEST_F(ClusterFilterRecoveryTest, FollowsACrashOfEachMaster) {
  for (const int master : {2, 1, 0}) {
    ExpectExcludedServerUnused();
    const int replica = cluster_.ReplicaOf(master);
    cluster_.Kill(master);
    cluster_.AwaitPromoted(replica);
    ExpectRecovery(master, replica);
  }
}

TEST_F(ClusterFilterRecoveryTest, FollowsAMigratedSeat) {
  cluster_.MigrateSlot(SlotOf(kSeatTags[2]), 2, 1);
  ExpectRecovery(2, 1);
  ExpectExcludedServerUnused();
}

TEST_F(ClusterFilterRecoveryTest, TheNextTokenExceedsTheCounterOfTheExcludedSeat) {
  const std::uint64_t ahead = ExpectRecovery(2, 2) + std::chrono::microseconds(1h).count();
  cluster_[0].Command({"HSET", kSeatTags[0] + "holdfast:guard", "hwm", std::to_string(ahead)});
  const int replica = cluster_.ReplicaOf(2);
  cluster_.Failover(replica);
  EXPECT_GT(ExpectRecovery(2, replica), ahead);
}

TEST_F(ClusterFilterRecoveryTest, ANewClientRecoversAtItsFirstCall) {
  const int replica = cluster_.ReplicaOf(2);
  cluster_[0].Command({"ACL", "SETUSER", "default", "-evalsha", "-eval"});
  cluster_.Failover(replica);
  ASSERT_TRUE(Eventually([&] {
    const absl::Status refused = client_.Acquire("a", {.ttl = 2s}).status();
    return absl::StrContains(refused.message(), "cannot end without the fencing counters of {54h}");
  }));
  client_.Close();
  cluster_[0].Command({"ACL", "SETUSER", "default", "+@all"});
  EXPECT_THAT(NewClient(OptionsForFailovers(cluster_, 3), kNoWait).Acquire("a", {.ttl = 2s}),
              IsOk());
}

TEST_F(ClusterFilterTest, AChangedAnswerTakesEffect) {
  std::atomic<bool> excludes = true;
  const std::string address = AddressOf(0);
  const auto filter = [&](const NodeInfo& node) { return !excludes || node.address != address; };
  const BlockingClient client = NewClientWithVotes(Options("alice", filter), 2);
  excludes = false;
  EXPECT_TRUE(Eventually([&] { return client.Nodes().value().at(0).ready; }));
  const auto subscriptions = [&] { return cluster_[0].Command({"PUBSUB", "SHARDCHANNELS"}); };
  const auto held = client.Acquire("a", kContend);
  ASSERT_FALSE(client.Acquire("a", {.wait = 100ms}).ok());
  ASSERT_TRUE(Eventually([&] { return !subscriptions().empty(); }));
  excludes = true;
  EXPECT_TRUE(Eventually([&] { return client.Nodes().value().at(0).excluded_server == address; }));
  EXPECT_TRUE(Eventually([&] { return subscriptions().empty(); }));
  const auto lock = client.Acquire("b");
  ASSERT_THAT(lock, IsOk());
  EXPECT_EQ(SeatsWith(cluster_, "b"), 2);
}

TEST(ClusterFilterLoginTest, TheExcludedServerGetsTheProvidersPassword) {
  RedisCluster cluster(3, 0, {.password = "right"});
  ClientOptions options = LockOptions(cluster);
  options.clusters = {{"redis://" + cluster[1].address()}};
  options.node_filter = Without(cluster[0].address());
  options.credentials = [](const Endpoint&) { return Credentials{.password = "right"}; };
  const BlockingClient client = NewClientWithVotes(options, 2);
  EXPECT_TRUE(Eventually([&] { return !KeysOf(cluster[0]).empty(); })) << "it sets up the guard";
}

class ServerFilterTest : public ::testing::Test {
 protected:
  ClientOptions Options(NodeFilter filter) {
    return {.nodes = nodes_.urls(), .node_filter = std::move(filter)};
  }

  Nodes nodes_{3};
};

TEST_F(ServerFilterTest, OfIndependentServersItDecidesWhoIsAMember) {
  const BlockingClient client = NewClientWithVotes(Options(Without(nodes_[2].address())), 2);
  const auto lock = client.Acquire("a");
  ASSERT_THAT(lock, IsOk());
  const auto seen = client.Inspect("a");
  ASSERT_THAT(seen, IsOk());
  EXPECT_THAT(seen->nodes, SizeIs(2));
  EXPECT_EQ(seen->quorum, 2);
  EXPECT_EQ(nodes_.CountWith("lock:a"), 2);
  EXPECT_THAT(NewClient(Options({}), kNoWait).Acquire("a"), FailsAs(IsMisconfigured))
      << "who has another filter is another kind of client";
}

TEST_F(ServerFilterTest, ItIsShownZonesToo) {
  ClientOptions options = Options(InZone("near"));
  options.zones = {{nodes_[1].address(), "near"}};
  options.acknowledged_warnings = {"node-filter"};
  const BlockingClient client = NewClientWithVotes(options, 1);
  const auto nodes = client.Nodes();
  ASSERT_THAT(nodes, IsOk());
  ASSERT_THAT(*nodes, SizeIs(1));
  EXPECT_EQ((*nodes)[0].node, nodes_[1].address());
}

TEST_F(ServerFilterTest, OneThatLeavesNobodyIsAnError) {
  EXPECT_THAT(BlockingClient::Create(Options([](const NodeInfo&) { return false; })),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("filter")));
}

}  // namespace
}  // namespace holdfast::testing::cluster_locks_filter_test
