// A server begins to evict while it has locks (docs/internals/eviction.md, E1 and E11).
#include "server/lock/eviction/evicting_server.h"

namespace holdfast::testing::eviction::policy_change_test {
namespace {

class NoEvictionTest : public EvictionTest {
 protected:
  NoEvictionTest() : EvictionTest("noeviction") {}
};

TEST_F(NoEvictionTest, TheServerRunsThePlainScripts) {
  ASSERT_THAT(alice_.Acquire("a").value().Release(), IsOk());
  EXPECT_EQ(server().CallsOf("hget"), 0);
  EXPECT_EQ(Counts(), "(nil)");
}

TEST_F(NoEvictionTest, AfterAChangeOfPolicyConnectedClientsProtectTheirKeys) {
  const RunOnceOptions run = {.instant = Now()};
  ASSERT_THAT(RunOnce(alice_, "job", run, [] {}), IsOk());
  BlockingLock lock = alice_.Acquire("a", kExclusive).value();
  server().Command({"CONFIG", "SET", "maxmemory-policy", "volatile-ttl"});
  const BlockingClient carol = NewClient(nodes_, "carol");

  ASSERT_TRUE(Eventually([&] { return lock.Extend(30s).ok(); }));
  ASSERT_TRUE(Eventually([&] { return bob_.InspectJob("job").ok(); }));
  Evict(server());
  EXPECT_TRUE(IsHeldByOther(carol.Acquire("a").status()));
  EXPECT_TRUE(IsAlreadyRun(RunOnce(carol, "job", run, [] { FAIL(); })));

  server().Command({"CONFIG", "SET", "maxmemory-policy", "noeviction"});
  server().Command({"DEL", "lock:a"});
  EXPECT_TRUE(IsHeldByOther(NewClient(nodes_, "dave").Acquire("a").status())) << "shadows stay on";
}

TEST_F(NoEvictionTest, ListingTheJobsProtectsThemAfterAChangeOfPolicy) {
  ASSERT_THAT(RunOnce(alice_, "job", {.instant = Now()}, [] {}), IsOk());
  ASSERT_TRUE(alice_.PauseJob("job", "alice").value());
  server().Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
  EXPECT_THAT(ClientWith("", /*read_only=*/true).ListJobs().value().jobs, SizeIs(1));
  EXPECT_EQ(Counts(), "(nil)") << "that user may not write";

  ASSERT_THAT(NewClient({.nodes = nodes_.urls(), .read_only = true}).ListJobs(), IsOk());
  Evict(server());
  server().Command({"CONFIG", "SET", "maxmemory-policy", "noeviction"});
  const BlockingClient misconfigured = NewClient({.nodes = nodes_.urls(), .max_ttl = 77s}, kNoWait);
  EXPECT_THAT(misconfigured.ListJobs().value().jobs, SizeIs(1));
  EXPECT_EQ(NewClient(nodes_).InspectJob("job").value().job.paused_by, "alice");
}

TEST_F(NoEvictionTest, ListingTheLocksProtectsKeptLocksAndLimits) {
  constexpr int kOfEachKind = 400;  // They take several pages of the scan.
  for (int i = 0; i < kOfEachKind; ++i) {
    alice_.Acquire(absl::StrCat("freeze[", i, "]"), kKept).value().Detach();
    ASSERT_THAT(alice_.Resize(absl::StrCat("pool*", i), 1), IsOk());
  }
  BlockingLock ordinary = alice_.Acquire("ordinary", kExclusive).value();
  server().Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
  const BlockingClient carol = NewClient(nodes_, "carol");
  EXPECT_THAT(NamesOfLocks(ClientWith("", /*read_only=*/true), "*"), SizeIs(kOfEachKind + 1));
  EXPECT_EQ(Counts(), "256:0") << "that user may not write";

  NamesOfLocks(NewClient({.nodes = nodes_.urls(), .read_only = true}), "*");
  EXPECT_EQ(Counts(), "400:800");
  ASSERT_THAT(ordinary.Release(), IsOk());  // Alice has not learned of the shadows.
  Evict(server());
  EXPECT_THAT(NamesOfLocks(carol, "*"), SizeIs(kOfEachKind));
  EXPECT_TRUE(IsHeldByOther(carol.Acquire("freeze[7]").status()));
  EXPECT_THAT(carol.Acquire("pool*7", kOneOfTwo), StatusIs(absl::StatusCode::kFailedPrecondition));
}

TEST_F(NoEvictionTest, AWaiterProtectsTheLockThatItWaitsFor) {
  const BlockingLock lock = alice_.Acquire("a", kExclusive).value();
  server().Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
  const BlockingClient carol = NewClient(nodes_, "carol");
  ASSERT_TRUE(
      Eventually([&] { return IsHeldByOther(carol.Acquire("a", {.wait = 50ms}).status()); }));
  Evict(server());
  EXPECT_TRUE(IsHeldByOther(carol.Acquire("a").status()));
}

TEST_F(NoEvictionTest, AKeptLockStaysEndedAlthoughItsClientKnowsOfNoShadows) {
  BlockingLock released = alice_.Acquire("released", kKept).value();
  const std::string token = alice_.Acquire("by token", kKept).value().Detach();
  alice_.Acquire("broken", kKept).value().Detach();
  const BreakPlan plan = bob_.PrepareBreak("broken").value();
  server().Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
  const BlockingClient carol = NewClient(nodes_, "carol");
  ASSERT_THAT(NamesOfLocks(carol, "*"), SizeIs(3));

  EXPECT_THAT(released.Release(), IsOk());
  EXPECT_THAT(alice_.ReleaseByToken("by token", token), IsOk());
  EXPECT_TRUE(bob_.Break(plan).value().removed);
  EXPECT_THAT(NamesOfLocks(carol, "*"), IsEmpty());
}

}  // namespace
}  // namespace holdfast::testing::eviction::policy_change_test
