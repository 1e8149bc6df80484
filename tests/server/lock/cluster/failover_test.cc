// Masters that die with locks that their replicas have not heard of.
#include "server/lock/cluster/cluster_locks.h"
#include "server/suite.h"

namespace holdfast::testing::cluster_locks_failover_test {
namespace {

// Five masters, three of them with seats: enough to replace two at once.
class LostGrantTest : public ::testing::Test {
 protected:
  // The client declares every empty seat new, unless a guard says otherwise.
  BlockingClient Client(const std::string& owner, std::chrono::milliseconds max_ttl) {
    ClientOptions options = LockOptions(cluster_, owner);
    options.max_ttl = max_ttl;
    return NewClient(options, kNoWait);
  }
  static AcquireOptions Contend(std::chrono::milliseconds ttl) {
    return {.ttl = ttl, .wait = 60s, .retry_delay = 10ms, .retry_jitter = 10ms};
  }

  void CutOffReplicas() {
    for (std::size_t seat = 0; seat < 2; ++seat) {
      masters_.push_back(cluster_.MasterOf(kSeatTags[seat]));
      replicas_.push_back(cluster_.ReplicaOf(masters_.back()));
      AwaitCopyOfGuard(seat);
      cluster_.CutOff(replicas_.back());
    }
  }
  void AwaitCopyOfGuard(std::size_t seat) {
    RedisConnection replica = cluster_[replicas_[seat]].Connect();
    replica.Command({"READONLY"});
    const std::vector<std::string> read = {"HMGET", GuardOf(kSeatTags[seat]), "run_id", "pass"};
    ASSERT_TRUE(Eventually(
        [&] { return replica.Command(read) == cluster_[masters_[seat]].Command(read); }));
  }

  void ReplaceMasters() {
    for (const int master : masters_) cluster_.Kill(master);
    for (const int replica : replicas_) cluster_[replica].Continue();
    for (const int replica : replicas_) cluster_.AwaitPromoted(replica);
  }

  // As if there were no admission: the new masters vote whatever they may have forgotten.
  void ForgetGuards() {
    for (std::size_t seat = 0; seat < 2; ++seat) {
      cluster_[replicas_[seat]].Command({"DEL", GuardOf(kSeatTags[seat])});
    }
  }

  bool ForgotTheLock() {
    for (std::size_t seat = 0; seat < 2; ++seat) {
      if (cluster_[replicas_[seat]].Command({"EXISTS", kSeatTags[seat] + "lock:a"}) != "0") {
        return false;
      }
    }
    return true;
  }

  // Acquires a lock that only the masters know, and then replaces those masters.
  absl::StatusOr<BlockingLock> HoldUnknownToReplicas(std::chrono::milliseconds ttl) {
    const BlockingClient first = Client("first", ttl);
    AwaitNodes(first, 3);
    CutOffReplicas();
    auto lock = first.Acquire("a", {.ttl = ttl, .auto_extend = false});
    ReplaceMasters();
    EXPECT_TRUE(ForgotTheLock());
    return lock;
  }

  RedisCluster cluster_{5, 1};
  std::vector<int> masters_;
  std::vector<int> replicas_;
};

TEST_F(LostGrantTest, NobodyElseGetsTheLockBeforeItsValidityIsOver) {
  constexpr std::chrono::milliseconds kTtl = 10s;
  const auto lock = HoldUnknownToReplicas(kTtl);
  ASSERT_THAT(lock, IsOk());
  const auto next = Client("second", kTtl).Acquire("a", Contend(kTtl));
  EXPECT_EQ(lock->valid_for(), 0s);
  ASSERT_THAT(next, IsOk());
  EXPECT_GT(next->fence(), lock->fence());
}

// This control shows that the test above would fail without admission.
TEST_F(LostGrantTest, WithoutGuardsTwoHoldItAtOnce) {
  constexpr std::chrono::milliseconds kTtl = 60s;
  const auto lock = HoldUnknownToReplicas(kTtl);
  ASSERT_THAT(lock, IsOk());
  // Each try deletes the guards again, because the first client quarantines a seat on reconnecting.
  absl::StatusOr<BlockingLock> next = absl::UnknownError("not tried");
  ASSERT_TRUE(Eventually([&] {
    ForgetGuards();
    next = Client("second", kTtl).Acquire("a");
    return next.ok();
  })) << next.status();
  EXPECT_GT(lock->valid_for(), 0s);
}

}  // namespace
}  // namespace holdfast::testing::cluster_locks_failover_test
