// What a server allows while its memory is full (docs/internals/eviction.md, E15).
#include "server/lock/eviction/evicting_server.h"

namespace holdfast::testing::eviction::full_server_test {
namespace {

using FullServerTest = EvictionTest;

TEST_F(FullServerTest, HoldersExtendAndReleaseOnAFullServer) {
  std::vector<BlockingLock> holders;
  holders.push_back(alice_.Acquire("a", kExclusive).value());
  holders.push_back(alice_.Acquire("b", kReader).value());
  holders.push_back(alice_.Acquire("c", kOneOfTwo).value());
  Fill(server());
  EXPECT_THAT(bob_.Acquire("free").status().message(), HasSubstr("OOM"));
  for (BlockingLock& holder : holders) {
    EXPECT_THAT(holder.Extend(30s), IsOk());
    EXPECT_TRUE(IsHeldByOther(bob_.Acquire(holder.name()).status()));
    EXPECT_THAT(holder.Release(), IsOk());
    EXPECT_EQ(bob_.Inspect(holder.name()).value().verdict.state, State::kFree);
  }
}

TEST(RestartedFullServerTest, AHolderExtends) {
  Nodes nodes(1, ServerSetup{.more = {"--maxmemory-policy", "volatile-lru", "--maxmemory", "4mb"}});
  const BlockingClient client = NewClient(nodes);
  BlockingLock lock = client.Acquire("a", kExclusive).value();
  nodes[0].Command({"HINCRBY", kGuard, "config", "-5000000"});  // The guard is not new (E8).
  nodes[0].Command({"SETRANGE", "without a TTL", "5000000", "x"});
  ASSERT_TRUE(Eventually([&] { return nodes[0].Command({"EXISTS", "lock:a"}) == "0"; }));
  nodes[0].Kill();
  nodes[0].Restart();
  ASSERT_THAT(nodes[0].Command({"SET", "cached", "x"}), HasSubstr("OOM"));
  EXPECT_TRUE(Eventually([&] { return lock.Extend(30s).ok(); }));
}

TEST_F(FullServerTest, AClientIsAdmittedAfterTheFirstReplica) {
  const std::string token = alice_.Acquire("a", kExclusive).value().Detach();
  RedisServer replica(Durability::kNone);
  replica.Command({"REPLICAOF", "127.0.0.1", std::to_string(server().port())});
  ASSERT_TRUE(Eventually([&] { return replica.Command({"EXISTS", kGuard}) == "1"; }));
  Fill(server());
  EXPECT_THAT(NewClient(nodes_).ExtendByToken("a", token, 30s), IsOk());
}

TEST_F(FullServerTest, AQuarantineBeginsAndEnds) {
  RedisServer other(Durability::kNone);
  other.Command({"CONFIG", "SET", "maxmemory", "1"});
  const BlockingClient client = NewClient({.nodes = {other.url()}, .max_ttl = 1s}, kNoWait);
  EXPECT_TRUE(Eventually([&] { return client.Nodes().value().at(0).ready; }));
}

TEST_F(FullServerTest, ARunGetsItsOutcome) {
  ASSERT_THAT(RunOnce(alice_, "job", {.instant = Now()}, [&] { Fill(server()); }), IsOk());
  const JobInspection found = bob_.InspectJob("job").value();
  ASSERT_THAT(found.job.runs, SizeIs(1));
  EXPECT_TRUE(found.job.runs[0].ended.has_value());
}

TEST_F(FullServerTest, ASecondReleaseByTokenSaysThatTheLockHasEnded) {
  BlockingLock lock = alice_.Acquire("a", kExclusive).value();
  const std::string token(lock.token());
  ASSERT_THAT(lock.Release(), IsOk());
  Fill(server());
  EXPECT_TRUE(IsLost(bob_.ReleaseByToken("a", token)));
}

}  // namespace
}  // namespace holdfast::testing::eviction::full_server_test
