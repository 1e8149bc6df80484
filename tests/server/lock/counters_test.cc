// Tests when a grant creates a fencing counter (docs/internals/locks.md, rule 19).
#include "server/suite.h"

namespace holdfast::testing::counters_test {
namespace {

constexpr AcquireOptions kTry = {.ttl = 30s};
constexpr AcquireOptions kWait = {.ttl = 30s, .wait = kPatience};
constexpr char kCounter[] = "holdfast:fence:lock:a";

ServerSetup WithPolicy(const std::string& policy) {
  return {.more = {"--maxmemory-policy", policy}};
}

std::string CountersOn(RedisServer& server) { return server.Command({"KEYS", "holdfast:fence:*"}); }

// Returns a fencing token as a client whose clock is an hour fast would have left it.
std::uint64_t TokenInAnHour() {
  return static_cast<std::uint64_t>(time(nullptr) + 3600) * 1'000'000;
}

std::uint64_t TokenOfCycle(const BlockingClient& client, const AcquireOptions& options,
                           const std::string& name = "a") {
  BlockingLock lock = client.Acquire(name, options).value();
  EXPECT_THAT(lock.Release(), IsOk());
  return lock.fence();
}

class OneServerTest : public ::testing::TestWithParam<std::string> {
 protected:
  RedisServer& server() { return nodes_[0]; }

  Nodes nodes_{1, WithPolicy(GetParam())};
};

TEST_P(OneServerTest, ConcurrentClientsLeaveNoCounters) {
  std::vector<std::jthread> callers;
  for (const std::string owner : {"alice", "bob", "carol", "dave"}) {
    callers.emplace_back([this, owner] {
      const BlockingClient client = NewClient(nodes_, owner);
      for (int i = 0; i < 100; ++i) {
        TokenOfCycle(client, i % 2 == 0 ? kWait : kTry, absl::StrCat(owner, i));
      }
    });
  }
  callers.clear();
  EXPECT_EQ(CountersOn(server()), "");
}

// A client's first call with `wait` uses another script than its later ones.
TEST_P(OneServerTest, TokensRiseWithoutACounterThoughAnotherClockIsFast) {
  for (const AcquireOptions& options : {kWait, kTry}) {
    const BlockingClient client = NewClient(nodes_, "alice");
    std::uint64_t last_token = TokenInAnHour() + (options.wait == 0s ? 1'000'000'000 : 0);
    server().Command({"HSET", "holdfast:guard", "hwm", absl::StrCat(last_token)});
    for (int i = 0; i < 3; ++i) {
      const std::uint64_t token = TokenOfCycle(client, options);
      EXPECT_THAT(token, Gt(last_token));
      EXPECT_EQ(server().Command({"HGET", "holdfast:guard", "hwm"}), absl::StrCat(token));
      last_token = token;
    }
  }
  EXPECT_EQ(CountersOn(server()), "");
}

// Every version prefers a counter to the server's largest counter.
TEST_P(OneServerTest, ACounterThatExistsIsRaised) {
  const BlockingClient client = NewClient(nodes_, "alice");
  server().Command({"SET", kCounter, "5", "PX", "60000"});
  for (const AcquireOptions& options : {kWait, kWait, kTry}) {
    const std::uint64_t token = TokenOfCycle(client, options);
    EXPECT_EQ(server().Command({"GET", kCounter}), absl::StrCat(token));
  }
  EXPECT_THAT(std::stoi(server().Command({"PTTL", kCounter})), Gt(3'000'000));
}

TEST_P(OneServerTest, AGrantFailsIfTheLargestCounterCannotBeStored) {
  for (const AcquireOptions& options : {AcquireOptions{.ttl = 30s, .wait = 1ms}, kTry}) {
    const BlockingClient client = NewClient(nodes_, "alice");
    server().Command({"ACL", "SETUSER", "default", "-hset"});
    EXPECT_FALSE(client.Acquire(absl::StrCat("a", options.wait.count()), options).ok());
    server().Command({"ACL", "SETUSER", "default", "+hset"});
  }
}

TEST_P(OneServerTest, InspectReportsTheHoldersTokenAsTheCounter) {
  const BlockingClient client = NewClient(nodes_, "alice");
  BlockingLock lock = client.Acquire("a", kTry).value();
  TokenOfCycle(client, kTry, "later");
  EXPECT_EQ(client.Inspect("a")->nodes.at(0).counter, lock.fence());
  ASSERT_THAT(lock.Release(), IsOk());
  EXPECT_EQ(client.Inspect("a")->nodes.at(0).counter, 0U);
}

TEST_P(OneServerTest, AnAclWithoutExistsIsNotDeniedItInEachCall) {
  server().Command({"ACL", "SETUSER", "default", "-exists"});
  server().Command({"SET", "holdfast:guard:waits", "1"});
  const BlockingClient client = NewClient(nodes_, "alice");
  TokenOfCycle(client, kWait);
  server().Command({"ACL", "LOG", "RESET"});
  for (const AcquireOptions& options : {kWait, kWait, kTry}) TokenOfCycle(client, options);
  EXPECT_EQ(server().Command({"ACL", "LOG"}), "");
}

INSTANTIATE_TEST_SUITE_P(Policies, OneServerTest, ::testing::Values("noeviction", "volatile-lru"),
                         [](const auto& each) {
                           return each.param.substr(0, each.param.find('-'));
                         });

TEST(CountersTest, OnlyAServerThatMayEvictItsGuardGetsThem) {
  Nodes nodes(3);
  nodes[1].Command({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  nodes[2].Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
  const BlockingClient client = NewClient(nodes, "alice");
  TokenOfCycle(client, kWait, "waited");
  TokenOfCycle(client, kTry, "tried");
  ASSERT_THAT(client.Inspect("tried"), IsOk());  // Each node has executed all of the above.
  EXPECT_EQ(CountersOn(nodes[0]), "");
  EXPECT_THAT(CountersOn(nodes[1]), AllOf(HasSubstr("waited"), HasSubstr("tried")));
  EXPECT_EQ(CountersOn(nodes[2]), "");
}

TEST(CountersTest, AnOvertakenProposalGetsOneOnSeveralServers) {
  Nodes nodes(3);
  const BlockingClient client = NewClient(nodes, "alice");
  for (const auto& node : nodes) {
    node->Command({"HSET", "holdfast:guard", "hwm", absl::StrCat(TokenInAnHour())});
  }
  TokenOfCycle(client, kTry);
  ASSERT_THAT(client.Inspect("a"), IsOk());
  for (const auto& node : nodes) EXPECT_EQ(node->Command({"EXISTS", kCounter}), "1");
}

}  // namespace
}  // namespace holdfast::testing::counters_test
