// What clients make of a real server's refusals, which each version words differently. The soak
// runs these tests on Redis 6.2, and on the newest Redis and Valkey.
#include <filesystem>

#include "server/suite.h"

namespace holdfast::testing::refusals_test {
namespace {

class ServerRefusalTest : public ::testing::Test {
 protected:
  ServerRefusalTest() { EXPECT_THAT(client_.Acquire("first", {.wait = kPatience}), IsOk()); }

  void Configure(const std::string& name, const std::string& value) {
    ASSERT_EQ(server_.Command({"CONFIG", "SET", name, value}), "OK");
  }

  // The server cannot rename its snapshot to the name of a directory.
  void FailSnapshot() {
    std::string name, dir;
    std::istringstream(server_.Command({"CONFIG", "GET", "dir"})) >> name >> dir;
    std::filesystem::create_directory(dir + "/dump.rdb");
    Configure("save", "3600 1");
    server_.Command({"BGSAVE"});
    ASSERT_TRUE(Eventually([&] { return server_.Command({"PING"}).starts_with("-MISCONF"); }));
  }

  // Expects each kind of lock to be refused for now, and a waiter to get its lock after `relief`.
  void ExpectAPassingRefusal(NodeCause cause, const std::function<void()>& relief) {
    const AcquireOptions kinds[] = {{}, {.wait = 50ms}, {.shared = true}, {.max_holders = 2}};
    for (const AcquireOptions& options : kinds) {
      const absl::Status refusal = client_.Acquire("a", options).status();
      ASSERT_THAT(refusal, FailsAs(IsNoQuorum));
      if (options.wait == 0ms) {
        EXPECT_EQ(GetFailure(refusal)->votes.at(0).cause, cause) << refusal;
      }
    }
    const std::uint64_t attempts = client_.GetStats()->attempts;
    auto waiter = std::async([&] { return client_.Acquire("a", {.wait = kPatience}).status(); });
    EXPECT_TRUE(Eventually([&] { return client_.GetStats()->attempts > attempts + 1; }));
    relief();
    EXPECT_THAT(waiter.get(), IsOk());
  }

  RedisServer server_;
  const BlockingClient client_ = NewClient({.nodes = {server_.url()}});
};

TEST_F(ServerRefusalTest, AFullServerIsAwaited) {
  Configure("maxmemory", "1");
  ExpectAPassingRefusal(NodeCause::kOutOfMemory, [&] { Configure("maxmemory", "0"); });
}

TEST_F(ServerRefusalTest, AServerThatCannotSaveIsAwaited) {
  FailSnapshot();
  ExpectAPassingRefusal(NodeCause::kOther, [&] { Configure("save", ""); });
}

TEST_F(ServerRefusalTest, AMasterThatLacksReplicasIsAwaited) {
  Configure("min-replicas-to-write", "1");
  if (server_.Command({"EVAL", "return redis.call('SET', 'k', 'v')", "0"}) == "OK") {
    GTEST_SKIP() << "before Redis 6.2.7, scripts ignore min-replicas-to-write";
  }
  ExpectAPassingRefusal(NodeCause::kTooFewReplicas,
                        [&] { Configure("min-replicas-to-write", "0"); });
}

TEST_F(ServerRefusalTest, AMasterThatBecomesAReplicaIsRecognized) {
  ASSERT_EQ(server_.Command({"REPLICAOF", "127.0.0.1", std::to_string(FreePort())}), "OK");
  EXPECT_FALSE(client_.Acquire("a").ok());
  // Without the refusal, the client would notice the change only after 30 s.
  const auto is_replica = [&] { return client_.Nodes()->at(0).cause == NodeCause::kReplica; };
  EXPECT_TRUE(Eventually(is_replica, 20s));
}

TEST_F(ServerRefusalTest, ACommandThatTheAclForbidsInAScriptIsNamed) {
  ASSERT_EQ(server_.Command({"ACL", "SETUSER", "default", "-hmget"}), "OK");
  const absl::Status refusal =
      NewClient({.nodes = {server_.url()}}, kNoWait).Acquire("a", {.wait = kPatience}).status();
  EXPECT_THAT(refusal,
              StatusIs(absl::StatusCode::kPermissionDenied, HasSubstr("must allow HMGET")));
}

TEST_F(ServerRefusalTest, ANewConnectionReadsFromAServerThatCannotSave) {
  server_.Command({"SET", "price", "42"});
  FailSnapshot();
  const BlockingRedis redis =
      BlockingRedis::Create(WithPatience(RedisOptions{.url = server_.url()})).value();
  const BlockingCache cache = BlockingCache::Create(redis).value();
  EXPECT_EQ(cache.Get("price").value(), "42");
  EXPECT_THAT(cache.Set("price", "43"),
              StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("MISCONF")));
}

TEST_F(ServerRefusalTest, TheCacheComputesWithoutAServerThatFillsUpMeanwhile) {
  const BlockingCache cache =
      BlockingCache::Create(client_, {.prefix = "price:", .compute_when_unavailable = true})
          .value();
  const auto compute = [&] {
    Configure("maxmemory", "1");
    return std::string("42");
  };
  EXPECT_EQ(cache.GetOrCompute("first", {}, compute).value_or("error"), "42");
  EXPECT_EQ(cache.GetOrCompute("second", {}, compute).value_or("error"), "42");
}

TEST(LargeReplyTest, AnInfoWithThousandsOfDatabasesKeepsTheConnection) {
  RedisServer server({.more = {"--databases", "5000", "--appendfsync", "no"}});
  server.MarkAsNew();
  const BlockingClient client = NewClient({.nodes = {server.url()}});
  const std::string fill =
      "for i = 1, 4999 do redis.call('SELECT', i) redis.call('SET', 'k', 1) end";
  server.Command({"EVAL", fill, "0"});
  ASSERT_GT(server.Command({"INFO"}).size(), 128U * 1024);
  ASSERT_THAT(client.Acquire("a", {.wait = kPatience}), IsOk());
  const std::string connections = FieldOf(server.Command({"INFO"}), "total_connections_received");
  server.Command(
      {"SCRIPT", "FLUSH"});  // The client then checks with INFO that it has the same server.
  EXPECT_THAT(client.Acquire("b"), IsOk());
  EXPECT_EQ(FieldOf(server.Command({"INFO"}), "total_connections_received"), connections);
}

}  // namespace
}  // namespace holdfast::testing::refusals_test
