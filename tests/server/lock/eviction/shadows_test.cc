// Locks and jobs survive their eviction (docs/internals/eviction.md, E1 to E11).
#include "scripts/scripts.h"
#include "server/lock/cluster/cluster_locks.h"
#include "server/lock/eviction/evicting_server.h"

namespace holdfast::testing::eviction::shadows_test {
namespace {

TEST_F(EvictionTest, AnEvictedLockStaysHeldWithoutAWarning) {
  BlockingLock lock = alice_.Acquire({"a", "b"}, kExclusive).value();
  BlockingLock single = alice_.Acquire("c", kExclusive).value();
  for (const char* name : {"a", "b", "c"}) {
    Evict(server());
    const absl::Status refusal = bob_.Acquire(name).status();
    ASSERT_TRUE(IsHeldByOther(refusal)) << refusal;
    EXPECT_EQ(GetFailure(refusal)->holder, "alice");
  }
  Evict(server());
  EXPECT_THAT(lock.Extend(30s), IsOk());
  Evict(server());
  EXPECT_THAT(lock.Release(), IsOk());
  EXPECT_THAT(single.Release(), IsOk());
  EXPECT_EQ(Counts(), std::to_string(core::kBucketsOfNewTable) + ":0");
  EXPECT_GT(bob_.Acquire("a").value().fence(), lock.fence());
  EXPECT_EQ(alice_.Nodes().value().at(0).warning, "");
}

TEST_F(EvictionTest, AnEvictedLockExpiresOnTimeWhileOthersPoll) {
  alice_.Acquire("a", {.ttl = 1s}).value().Detach();
  const std::int64_t expiry_ms = std::stoll(server().Command({"PEXPIRETIME", "lock:a"}));
  Fill(server());  // Each call restores the key, and the server evicts it again.
  int calls = 0;
  while (IsHeldByOther(bob_.Acquire("a").status())) {
    ++calls;
    ASSERT_LT(calls, 1'000'000);
  }
  EXPECT_GE(Now().time_since_epoch().count(), expiry_ms - 1);
  server().Command({"CONFIG", "SET", "maxmemory", "0"});
  EXPECT_THAT(bob_.Acquire("a"), IsOk());
}

TEST_F(EvictionTest, ReadersAndPermitsStayHeld) {
  std::vector<BlockingLock> holders;
  for (int i = 0; i < 100; ++i) holders.push_back(alice_.Acquire("read", kReader).value());
  for (int i = 0; i < 2; ++i) holders.push_back(alice_.Acquire("permit", kOneOfTwo).value());
  Evict(server());
  EXPECT_TRUE(IsHeldByOther(bob_.Acquire("read").status()));
  EXPECT_TRUE(IsHeldByOther(bob_.Acquire("permit", kOneOfTwo).status()));
  Evict(server());
  for (BlockingLock& holder : holders) EXPECT_THAT(holder.Release(), IsOk());
  Evict(server());
  EXPECT_THAT(bob_.Acquire("read"), IsOk());
}

TEST_F(EvictionTest, AReaderKeepsTheOwnerOfItsCall) {
  const BlockingLock reader =
      alice_.Acquire("a", {.ttl = 30s, .shared = true, .owner = "report"}).value();
  const auto holders = [&] { return server().Command({"HVALS", "lock:a"}); };
  ASSERT_TRUE(Eventually([&] { return holders().contains(":report"); }));
  Evict(server());
  ASSERT_THAT(bob_.Acquire("a", kReader), IsOk());
  EXPECT_THAT(holders(), ::testing::HasSubstr(":report"));
}

TEST_F(EvictionTest, TooManyReadersLoseTheirLockButKeepWritersOut) {
  std::vector<BlockingLock> readers;
  for (int i = 0; i < 257; ++i) readers.push_back(alice_.Acquire("a", kReader).value());
  Evict(server());
  EXPECT_EQ(bob_.Inspect("a").value().verdict.holder, "(evicted holders)");
  EXPECT_TRUE(IsLost(readers.front().Extend(30s)));
  EXPECT_TRUE(IsHeldByOther(bob_.Acquire("a").status()));
}

TEST_F(EvictionTest, AResizeIsNotUndone) {
  ASSERT_THAT(alice_.Resize("a", 1), IsOk());
  Evict(server());
  EXPECT_EQ(bob_.Inspect("a").value().verdict.max_holders, 1);
  EXPECT_THAT(bob_.Acquire("a", kOneOfTwo), StatusIs(absl::StatusCode::kFailedPrecondition));
}

TEST_F(EvictionTest, AWaiterKeepsTheLockThatWasHandedOver) {
  BlockingLock first = alice_.Acquire("a", kExclusive).value();
  auto waiter = std::async(std::launch::async,
                           [&] { return bob_.Acquire("a", {.ttl = 30s, .wait = kPatience}); });
  ASSERT_TRUE(Eventually([&] { return Exists("holdfast:wait:lock:a"); }));
  ASSERT_THAT(first.Release(), IsOk());
  BlockingLock second = waiter.get().value();
  Evict(server());
  EXPECT_TRUE(IsHeldByOther(alice_.Acquire("a").status()));
  ASSERT_THAT(second.Downgrade(), IsOk());
  Evict(server());
  EXPECT_EQ(alice_.Inspect("a").value().verdict.holders, 1);
}

TEST_F(EvictionTest, TheManualsPermissionsSuffice) {
  const BlockingClient client = ClientWith("+set +del +pexpire +hset");
  BlockingLock lock = client.Acquire("a", kExclusive).value();
  Evict(server());
  EXPECT_THAT(NamesOfLocks(client, "*"), ElementsAre("a"));
  EXPECT_THAT(lock.Extend(30s), IsOk());
  EXPECT_THAT(lock.Release(), IsOk());
}

TEST_F(EvictionTest, ARunIsNotRepeatedAndAPauseNotLost) {
  const RunOnceOptions run = {.instant = Now()};
  ASSERT_THAT(RunOnce(alice_, "job", run, [] {}), IsOk());
  Evict(server());
  EXPECT_TRUE(IsAlreadyRun(RunOnce(bob_, "job", run, [] { FAIL(); })));
  ASSERT_TRUE(alice_.PauseJob("job", "alice").value());
  Evict(server());
  EXPECT_FALSE(RunOnce(bob_, "job", {.instant = run.instant + 1ms}, [] { FAIL(); }).ok());
  Evict(server());
  ASSERT_TRUE(bob_.ResumeJob("job", "bob").value());
  Evict(server());
  EXPECT_FALSE(alice_.InspectJob("job").value().job.paused_since.has_value());
}

TEST_F(EvictionTest, AUserWhoCannotWriteSeesEvictedLocksAndJobs) {
  const BlockingLock exclusive = alice_.Acquire("a[1]", kExclusive).value();
  const BlockingLock permit = alice_.Acquire("b", kOneOfTwo).value();
  ASSERT_THAT(RunOnce(alice_, "job", {.instant = Now()}, [] {}), IsOk());
  ASSERT_TRUE(alice_.PauseJob("job", "alice").value());
  const BlockingClient monitor = ClientWith("+hgetall", /*read_only=*/true);
  Evict(server());

  EXPECT_EQ(monitor.Inspect("a[1]").value().verdict.fence, exclusive.fence());
  EXPECT_THAT(monitor.Inspect("b").value().verdict.leases, SizeIs(1));
  EXPECT_THAT(NamesOfLocks(monitor, "*"), UnorderedElementsAre("a[1]", "b"));
  EXPECT_THAT(NamesOfLocks(monitor, "a\\[?]"), ElementsAre("a[1]"));
  EXPECT_THAT(NamesOfLocks(monitor, "a\\[1]"), ElementsAre("a[1]"));
  const JobList list = monitor.ListJobs().value();
  ASSERT_THAT(list.jobs, SizeIs(1));
  EXPECT_EQ(list.jobs[0].paused_by, "alice");
  EXPECT_THAT(list.jobs[0].runs, SizeIs(1));
  EXPECT_EQ(server().Command({"DBSIZE"}), "1") << "nothing is restored";
}

TEST_F(EvictionTest, BreakFreesAnEvictedLock) {
  BlockingLock lock = alice_.Acquire("a", kExclusive).value();
  Evict(server());
  const BreakPlan plan = bob_.PrepareBreak("a").value();
  EXPECT_EQ(plan.lock.holder, "alice");
  Evict(server());
  EXPECT_TRUE(bob_.Break(plan).value().removed);
  Evict(server());
  EXPECT_TRUE(IsLost(lock.Extend(30s)));
  EXPECT_THAT(bob_.Acquire("a"), IsOk());
}

TEST_F(EvictionTest, DelEndsTheHoldersLockButDoesNotFreeIt) {
  BlockingLock lock = alice_.Acquire("a", kExclusive).value();
  server().Command({"DEL", "lock:a"});
  EXPECT_TRUE(IsLost(lock.Extend(30s)));
  EXPECT_EQ(GetFailure(bob_.Acquire("a").status())->holder, "(deleted lock)");
  EXPECT_TRUE(bob_.Break(bob_.PrepareBreak("a").value()).value().removed);
  EXPECT_THAT(bob_.Acquire("a"), IsOk());
}

TEST_F(EvictionTest, ResetStatisticsTakeNoLockAway) {
  BlockingLock lock = alice_.Acquire("a", kExclusive).value();
  Evict(server());
  server().Command({"CONFIG", "RESETSTAT"});
  EXPECT_TRUE(IsHeldByOther(bob_.Acquire("a").status()));
  EXPECT_THAT(lock.Extend(30s), IsOk());
}

TEST_F(EvictionTest, AnEvictionBeforeARestartIsNoDeletion) {
  BlockingLock lock = alice_.Acquire("a", kExclusive).value();
  Evict(server());
  server().Command({"HINCRBY", kGuard, "config", "-5000000"});  // The guard is not new.
  server().Kill();
  server().Restart();
  EXPECT_TRUE(Eventually([&] { return lock.Extend(30s).ok(); }));
}

TEST_F(EvictionTest, OtherProgramsLocksGetNoShadow) {
  const std::string unmarked = std::string(32, 'a') + ":7:other";
  for (const std::string& value : {unmarked, std::string("e71c, by chance")}) {
    server().Command({"SET", "lock:a", value, "PX", "30000"});
    // On a busy host, so short a wait can end before the server has answered.
    EXPECT_TRUE(
        Eventually([&] { return IsHeldByOther(bob_.Acquire("a", {.wait = 10ms}).status()); }));
    server().Command({"DEL", "lock:a"});
    EXPECT_THAT(alice_.Acquire("a"), IsOk());
  }
}

TEST_F(EvictionTest, OtherProgramsHashesGetNoShadow) {
  server().Command({"HSET", "lock:a", "holders", "2:alice,bob"});
  server().Command({"PEXPIRE", "lock:a", "3600000"});
  EXPECT_THAT(bob_.Acquire("a"), FailsAs(IsHeldByOther));
  EXPECT_TRUE(
      Eventually([&] { return IsHeldByOther(bob_.Acquire("a", {.wait = 10ms}).status()); }));
  server().Command({"DEL", "lock:a"});
  EXPECT_THAT(alice_.Acquire("a"), IsOk());
}

TEST_F(EvictionTest, TheTableGrowsWithTheLocksAndLosesNone) {
  constexpr std::size_t kLocks = 1'500;
  std::vector<BlockingLock> locks;
  for (std::size_t i = 0; i < kLocks; ++i) {
    locks.push_back(alice_.Acquire(absl::StrCat("1s2:", i, ":ü"), kExclusive).value());
  }
  EXPECT_EQ(Counts(), "750:1500");
  Evict(server());
  EXPECT_THAT(NamesOfLocks(bob_, "*"), SizeIs(kLocks));
  for (BlockingLock& lock : locks) ASSERT_THAT(lock.Release(), IsOk());
  EXPECT_EQ(Counts(), "750:0");
}

class AllKeysTest : public EvictionTest {
 protected:
  AllKeysTest() : EvictionTest("allkeys-lru") {}
};

TEST_F(AllKeysTest, AnIdleClientKeepsTheGuardInUseAndWarns) {
  const int reads = server().CallsOf("hget");
  EXPECT_TRUE(Eventually([&] { return server().CallsOf("hget") > reads; }));
  EXPECT_THAT(alice_.Nodes().value().at(0).warning, HasSubstr("own key, holdfast:guard"));
}

TEST_F(AllKeysTest, AnEvictedGuardStartsAQuarantine) {
  const BlockingLock lock = alice_.Acquire("a", kExclusive).value();
  server().Command({"CONFIG", "SET", "maxmemory", "1"});
  ASSERT_TRUE(Eventually([&] { return server().Command({"DBSIZE"}) == "0"; }));
  server().Command({"CONFIG", "SET", "maxmemory", "0"});
  EXPECT_TRUE(Eventually([&] {
    EXPECT_FALSE(bob_.Acquire("a").ok());
    return bob_.Nodes().value().at(0).reason.find("has evicted keys") != std::string::npos;
  }));
}

TEST(ClusterEvictionTest, ShadowsMoveWithTheirSlot) {
  RedisCluster cluster(3, 0, {.more = {"--maxmemory-policy", "volatile-lru"}});
  const BlockingClient alice = NewClient(LockOptions(cluster, "alice"));
  const BlockingClient bob = NewClient(LockOptions(cluster, "bob"));
  BlockingLock lock = alice.Acquire("a", kOneOfTwo).value();
  // An extension repairs the permit on a seat that loaded the script too late for the acquisition.
  ASSERT_TRUE(Eventually([&] { return lock.Extend(30s).ok() && SeatsWith(cluster, "a") == 3; }));
  for (int master = 0; master < 3; ++master) {
    cluster[master].Command({"CONFIG", "SET", "maxmemory", "1"});
  }
  ASSERT_TRUE(Freed(cluster, "a"));
  for (int master = 0; master < 3; ++master) {
    cluster[master].Command({"CONFIG", "SET", "maxmemory", "0"});
  }
  const int from = cluster.MasterOf(kSeatTags[0]);
  cluster.MigrateSlot(SlotOf(kSeatTags[0]), from, (from + 1) % 3);

  EXPECT_TRUE(Eventually([&] { return bob.Inspect("a").value().verdict.silent_nodes == 0; }));
  EXPECT_EQ(bob.Inspect("a").value().verdict.free_nodes, 0);
  EXPECT_THAT(NamesOfLocks(bob, "*"), ElementsAre("a"));
  EXPECT_FALSE(bob.Acquire("a").ok());
  EXPECT_THAT(lock.Extend(30s), IsOk());
}

// A reader's call leaves the limit out, unless it may hand a permit to a waiter (E3).
TEST_F(EvictionTest, AReaderRestoresTheLimitBeforeItHandsOverAPermit) {
  constexpr char kLimit[] = "holdfast:limit:lock:a";
  ASSERT_THAT(alice_.Resize("a", 2), IsOk());
  BlockingLock reader = alice_.Acquire("a", kReader).value();
  // An entry of a client that has died shows the wrapper a queue, and makes no call itself.
  server().Command({"ZADD", "holdfast:wait:lock:a", "1", "dead"});
  server().Command({"DEL", kLimit});
  ASSERT_THAT(reader.Release(), IsOk());
  EXPECT_THAT(server().Command({"GET", kLimit}), ::testing::StartsWith("2:"));
}

}  // namespace
}  // namespace holdfast::testing::eviction::shadows_test
