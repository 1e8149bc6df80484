// Tests which locks a client repairs on real servers, and how many requests a repair takes.
#include "server/lock/repair_harness.h"
#include "server/suite.h"

namespace holdfast::testing::repair_test {
namespace {

using namespace repair_harness;

// So long that no regular extension is due during a test.
constexpr std::chrono::milliseconds kTtl = 10min;

// Clients reach the third node only after ConnectLateNode().
class RepairTest : public ::testing::Test {
 protected:
  // With the scripts loaded, each request is one call and reaches a slow node, too.
  RepairTest() {
    late_.Refuse();
    for (const auto& node : nodes_) {
      for (const core::Script* script :
           {&core::kAcquireScript, &core::kExtendScript, &core::kReleaseScript}) {
        node->Command({"SCRIPT", "LOAD", script->Text()});
      }
    }
  }

  BlockingClient Connect(const std::string& userinfo = "") {
    const BlockingClient client =
        NewClient({.nodes = {nodes_[0].url(userinfo), nodes_[1].url(userinfo),
                             "redis://" + userinfo + late_.address()},
                   .owner = "alice",
                   .max_ttl = kTtl,
                   .command_timeout = kPatience},
                  kNoWait);
    AwaitNodes(client, 2);
    return client;
  }

  void ConnectLateNode(const BlockingClient& client) {
    late_.Accept();
    AwaitNodes(client, 3);
  }

  BlockingLock HoldOnAllNodes(const BlockingClient& client) {
    ConnectLateNode(client);
    BlockingLock lock = client.Acquire("a", {.ttl = kTtl}).value();
    EXPECT_TRUE(Eventually([&] { return HasSpare(client); }));
    return lock;
  }

  static bool Repaired(const BlockingClient& client, std::uint64_t count) {
    return Eventually([&] { return StatsOf(client).repaired == count; });
  }

  Nodes nodes_{3};
  Proxy late_{nodes_[2].port()};
};

TEST_F(RepairTest, ANodeThatConnectsLateGetsTheLockAtOnce) {
  const BlockingClient client = Connect();
  BlockingLock lock = client.Acquire("a", {.ttl = kTtl, .auto_extend = true}).value();
  EXPECT_EQ(StatsOf(client).held_without_spare, 1U);
  ConnectLateNode(client);
  ASSERT_TRUE(Repaired(client, 1));
  EXPECT_TRUE(HasSpare(client));
  EXPECT_EQ(nodes_[2].Command({"GET", "lock:a"}),
            std::string(lock.token()) + ":" + std::to_string(lock.fence()) + ":alice");
  nodes_[0].Kill();
  EXPECT_THAT(lock.Extend(kTtl), IsOk());
  EXPECT_THAT(lock.Release(), IsOk());
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST_F(RepairTest, AManualExtensionRepairsAnAcquiredLockButOneByTokenDoesNot) {
  const BlockingClient client = Connect();
  BlockingLock acquired = client.Acquire("a", {.ttl = kTtl, .auto_extend = false}).value();
  const std::string token = client.Acquire("b", {.ttl = kTtl})->Detach();
  ConnectLateNode(client);
  EXPECT_EQ(nodes_.CountWith("lock:a"), 2);
  EXPECT_THAT(client.ExtendByToken("b", token, kTtl), IsOk());
  EXPECT_THAT(acquired.Extend(kTtl), IsOk());
  ASSERT_TRUE(Repaired(client, 1));
  EXPECT_EQ(nodes_.CountWith("lock:a"), 3);
  EXPECT_EQ(nodes_.CountWith("lock:b"), 2) << "its repair would have come first";
}

TEST_F(RepairTest, DeletingTheKeyOnOneNodeAfterTheOtherEndsTheLock) {
  const BlockingClient client = Connect();
  BlockingLock lock = HoldOnAllNodes(client);
  nodes_[0].Command({"DEL", "lock:a"});
  EXPECT_THAT(lock.Extend(kTtl), IsOk());
  ASSERT_TRUE(Eventually([&] { return !HasSpare(client); }));
  EXPECT_THAT(lock.Extend(kTtl), IsOk());
  nodes_[1].Command({"DEL", "lock:a"});
  EXPECT_THAT(lock.Extend(kTtl), FailsAs(IsLost));
  EXPECT_EQ(nodes_[0].Command({"EXISTS", "lock:a"}), "0");
  EXPECT_EQ(StatsOf(client).repaired, 0U);
}

TEST_F(RepairTest, WhileAllNodesHaveTheKeyAnExtensionIsOneCallForEachNode) {
  const BlockingClient client = Connect();
  BlockingLock lock = HoldOnAllNodes(client);
  for (const auto& node : nodes_) node->Command({"CONFIG", "RESETSTAT"});
  for (int calls = 1; calls <= 10; ++calls) {
    ASSERT_THAT(calls < 10 ? lock.Extend(kTtl) : lock.Release(), IsOk());
    for (const auto& node : nodes_) {
      ASSERT_TRUE(Eventually([&] { return ScriptCalls(*node) >= calls; }));
      ASSERT_EQ(ScriptCalls(*node), calls);
    }
  }
}

// The user of docs/advanced/security.md, with the permissions for readers and permits.
class RepairRightsTest : public RepairTest {
 protected:
  // Repairs a writer, after a refusal, and a reader and a permit. Then releases by token.
  void RepairAs(const std::string& more_rules) {
    std::istringstream rules(
        "ACL SETUSER holdfast on >pw ~lock:* ~holdfast:* -@all +time +info +config|get "
        "+script|load +evalsha +eval +set +get +mget +del +pttl +pexpire +type +hget +hmget +hset "
        "+hdel +hgetall " +
        more_rules);
    const std::vector<std::string> command(std::istream_iterator<std::string>(rules), {});
    for (const auto& node : nodes_) ASSERT_EQ(node->Command(command), "OK");
    nodes_[2].Command({"SET", "lock:a", "in the way"});
    const BlockingClient client = Connect("holdfast:pw@");
    auto writer = client.Acquire("a", {.ttl = kTtl, .auto_extend = true});
    const auto reader = client.Acquire("b", {.ttl = kTtl, .auto_extend = true, .shared = true});
    const auto permit = client.Acquire("c", {.ttl = kTtl, .auto_extend = true, .max_holders = 2});
    ConnectLateNode(client);
    ASSERT_TRUE(Eventually([&] { return StatsOf(client).repair_refused > 0; }));
    nodes_[2].Command({"DEL", "lock:a"});
    ASSERT_TRUE(Eventually([&] { return HasSpare(client); }));
    for (const char* key : {"lock:a", "lock:b", "lock:c"}) EXPECT_EQ(nodes_.CountWith(key), 3);
    const std::string token = writer->Detach();
    EXPECT_THAT(client.ReleaseByToken("a", token), IsOk());
    EXPECT_TRUE(nodes_.AwaitKey("holdfast:guard:revoked:" + token));
  }

  // The commands, keys and channels in ACL LOG.
  std::vector<std::string> Denied() {
    std::vector<std::string> objects;
    for (const auto& node : nodes_) {
      std::istringstream lines(node->Command({"ACL", "LOG", "128"}));
      for (std::string line; std::getline(lines, line);) {
        if (line == "object" && std::getline(lines, line)) objects.push_back(line);
      }
    }
    return objects;
  }
};

TEST_F(RepairRightsTest, WithThePermissionsForQueuesNothingIsDenied) {
  RepairAs("+zadd +zrange +zrank +zrem +publish +subscribe +pubsub &holdfast:*");
  EXPECT_THAT(Denied(), IsEmpty());
}

TEST_F(RepairRightsTest, WithoutThemOnlyCommandsForQueuesAreDenied) {
  RepairAs("");
  const std::vector<std::string> denied = Denied();
  EXPECT_FALSE(denied.empty());
  EXPECT_THAT(denied, Each(AnyOf("zadd", "zrange", "zrank", "zrem", "publish", "subscribe",
                                 StartsWith("pubsub"))));
}

// HOLDFAST_TEST_LOCKS is the number of locks. A busy host cannot renew many more in time.
TEST(RepairManyTest, AllLocksOfAClientAreRepairedAfterARestart) {
  const int count = SizeFrom("HOLDFAST_TEST_LOCKS", 1'000);
  const auto ttl = std::chrono::milliseconds(std::max(2 * count, 10'000));
  Nodes nodes(3, Durability::kNone);
  const ClientOptions options = {.nodes = nodes.urls(), .max_ttl = ttl};
  Install(options);
  const BlockingClient client = NewClient(options);
  std::vector<BlockingLock> locks;
  locks.reserve(count);
  for (int i = 0; i < count; ++i) {
    const AcquireOptions kept = {.ttl = ttl, .wait = kPatience, .auto_extend = true};
    locks.push_back(client.Acquire(std::to_string(i), kept).value());
  }
  nodes[0].Kill();
  nodes[0].RestartEmpty();
  const auto votes = [&] {
    return nodes[0].Command({"HGET", "holdfast:guard", "pass"}).size() > 9;
  };
  ASSERT_TRUE(Eventually(votes, ttl + kPatience));
  const auto took =
      TimeOf([&] { EXPECT_TRUE(Eventually([&] { return HasSpare(client); }, ttl + kPatience)); });
  printf("%d locks repaired in %d ms; %d calls with a script's text (repair has %zu bytes)\n",
         count, static_cast<int>(took.count()), nodes[0].CallsOf("eval"),
         core::kRepairScript.Text().size());
  EXPECT_EQ(StatsOf(client).lost, 0U);
  EXPECT_EQ(nodes[0].Command({"EVAL", "return #redis.call('KEYS', 'lock:*')", "0"}),
            std::to_string(count));
}

}  // namespace
}  // namespace holdfast::testing::repair_test
