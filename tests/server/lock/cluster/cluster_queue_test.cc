// Waiting in the queue of a lock on a Redis Cluster.
#include "server/lock/cluster/cluster_locks.h"
#include "server/suite.h"

namespace holdfast::testing::cluster_queue_test {
namespace {

// The pause between two tries would be longer than the tests may take.
constexpr AcquireOptions kPatient = {
    .ttl = 2s, .wait = 25s, .retry_delay = 20s, .retry_jitter = 0ms, .auto_extend = true};

class ClusterQueueTest : public ::testing::Test {
 protected:
  static ClientOptions Options(const RedisCluster& cluster, const std::string& owner) {
    ClientOptions options = LockOptions(cluster, owner);
    options.max_ttl = 2s;
    return options;
  }

  std::future<absl::Status> Wait() { return WaitBy(other_); }
  std::future<absl::Status> WaitBy(const BlockingClient& client) {
    std::future<absl::Status> status =
        std::async(std::launch::async, [client] { return client.Acquire("a", kPatient).status(); });
    EXPECT_TRUE(Eventually([&] { return SeatsWithQueue() >= 2; }));
    return status;
  }
  // A seat that did not take part in the grant may be the waiter's.
  int SeatsWithQueue() {
    int count = 0;
    for (const std::string& tag : kSeatTags) {
      RedisServer& server = cluster_[cluster_.MasterOf(tag)];
      count += server.Command({"EXISTS", tag + "holdfast:wait:lock:a"}) == "1" ? 1 : 0;
    }
    return count;
  }

  RedisCluster cluster_{3, 1};
  BlockingClient client_ = NewClient(Options(cluster_, "alice"));
  BlockingClient other_ = NewClient(Options(cluster_, "bob"));
};

TEST_F(ClusterQueueTest, WhoeverWaitsIsToldWhenTheLockIsFree) {
  auto lock = client_.Acquire("a", kPatient);
  ASSERT_THAT(lock, IsOk());
  std::future<absl::Status> next = Wait();
  ASSERT_THAT(lock->Release(), IsOk());
  EXPECT_EQ(next.wait_for(15s), std::future_status::ready);
  EXPECT_THAT(next.get(), IsOk());
}

TEST_F(ClusterQueueTest, AlsoAfterASeatHasGotAnotherServer) {
  auto lock = client_.Acquire("a", kPatient);
  ASSERT_THAT(lock, IsOk());
  std::future<absl::Status> next = Wait();
  cluster_.Failover(cluster_.ReplicaOf(cluster_.MasterOf(kSeatTags[0])));
  AwaitNodes(client_, 3);
  AwaitNodes(other_, 3);
  EXPECT_TRUE(Eventually([&] { return SeatsWithQueue() >= 2; }));
  ASSERT_THAT(lock->Release(), IsOk());
  EXPECT_EQ(next.wait_for(15s), std::future_status::ready);
  EXPECT_THAT(next.get(), IsOk());
}

TEST_F(ClusterQueueTest, CallersThatCannotBeNotifiedPoll) {
  for (int node = 0; node < cluster_.size(); ++node) {
    ASSERT_EQ(cluster_[node].Command({"ACL", "SETUSER", "default", "-spublish"}), "OK");
  }
  auto lock = client_.Acquire("a", kPatient);
  ASSERT_THAT(lock, IsOk());
  RedisServer& server = cluster_[cluster_.MasterOf(kSeatTags[0])];
  const int calls_before = ScriptCalls(server);
  auto next = std::async(std::launch::async, [&] {
    return other_.Acquire("a", {.ttl = 2s, .wait = 25s, .retry_delay = 5ms}).status();
  });
  // A queued caller would ask about once per second.
  EXPECT_TRUE(Eventually([&] { return ScriptCalls(server) > calls_before + 200; }));
  EXPECT_EQ(SeatsWithQueue(), 0);
  ASSERT_THAT(lock->Release(), IsOk());
  EXPECT_THAT(next.get(), IsOk());
}

// The line in docs/advanced/security.md, with its changes for clusters and for queues.
TEST_F(ClusterQueueTest, TheDocumentedRightsAreEnough) {
  for (int node = 0; node < cluster_.size(); ++node) {
    ASSERT_EQ(cluster_[node].Command({"ACL",
                                      "SETUSER",
                                      "holdfast",
                                      "on",
                                      ">pw",
                                      "~{*}lock:*",
                                      "~{*}holdfast:*",
                                      "resetchannels",
                                      "&{*}holdfast:*",
                                      "-@all",
                                      "+time",
                                      "+info",
                                      "+config|get",
                                      "+script|load",
                                      "+evalsha",
                                      "+eval",
                                      "+set",
                                      "+get",
                                      "+mget",
                                      "+del",
                                      "+pttl",
                                      "+pexpire",
                                      "+type",
                                      "+hget",
                                      "+hmget",
                                      "+hset",
                                      "+exists",
                                      "+cluster|slots",
                                      "+zadd",
                                      "+zrange",
                                      "+zrank",
                                      "+zrem",
                                      "+spublish",
                                      "+ssubscribe",
                                      "+pubsub"}),
              "OK");
  }
  ClientOptions options = Options(cluster_, "carol");
  for (std::string& url : options.clusters.front()) url.insert(url.find("//") + 2, "holdfast:pw@");
  const BlockingClient limited = NewClient(options);
  auto lock = client_.Acquire("a", kPatient);
  ASSERT_THAT(lock, IsOk());
  std::future<absl::Status> next = WaitBy(limited);
  ASSERT_THAT(lock->Release(), IsOk());
  EXPECT_EQ(next.wait_for(15s), std::future_status::ready);
  EXPECT_THAT(next.get(), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::cluster_queue_test
