// What went wrong in other lock libraries while a lock was held, lost or given up: one test each.
#include "server/suite.h"

namespace holdfast::testing::traps_held_test {
namespace {

constexpr AcquireOptions kContend{.wait = kPatience, .retry_delay = 20ms, .retry_jitter = 5ms};

class HeldTrap : public ::testing::Test {
 protected:
  static bool AwaitLoss(const BlockingLock& lock) {
    return Eventually([&] { return lock.lost().stop_requested(); });
  }

  Nodes nodes_{3};
  BlockingClient alice_ = NewClient(nodes_, "alice");
  BlockingClient bob_ = NewClient(nodes_, "bob");
};

// Renewal gave up at the first error of a node, though a quorum still held.
TEST_F(HeldTrap, RenewalOutlivesADeadNode) {
  auto lock = alice_.Acquire("a", {.ttl = 2s, .auto_extend = true});
  ASSERT_THAT(lock, IsOk());
  nodes_[0].Kill();
  EXPECT_TRUE(Eventually([&] { return alice_.GetStats()->auto_extended >= 4; }));
  EXPECT_FALSE(lock->lost().stop_requested());
  EXPECT_THAT(bob_.Acquire("a"), FailsAs(IsHeldByOther));
}

// An extension succeeded although another client held the lock by then.
TEST_F(HeldTrap, LockOfAnotherIsNotExtended) {
  auto lock = alice_.Acquire("a", {.ttl = 20s});
  ASSERT_THAT(lock, IsOk());
  ASSERT_TRUE(nodes_.AwaitKey("lock:a"));
  for (const auto& node : nodes_) node->Command({"DEL", "lock:a"});
  auto next = bob_.Acquire("a", {.ttl = 10s});
  ASSERT_THAT(next, IsOk());
  EXPECT_THAT(lock->Extend(30s), FailsAs(IsLost));
  EXPECT_THAT(std::stoi(nodes_[0].Command({"PTTL", "lock:a"})), Le(10'000));
}

// The process was aborted when a lock was destroyed during its renewal.
TEST_F(HeldTrap, LockMayBeDestroyedDuringItsRenewal) {
  for (std::uint64_t i = 1; i <= 5; ++i) {
    auto lock = alice_.Acquire("a", {.ttl = 1s, .wait = kPatience, .auto_extend = true});
    ASSERT_THAT(lock, IsOk());
    ASSERT_TRUE(Eventually([&] { return alice_.GetStats()->auto_extended >= i; }));
  }
  std::optional<BlockingLock> held;
  auto lock = alice_.Acquire("a", {.ttl = 1s, .wait = kPatience, .auto_extend = true});
  ASSERT_THAT(lock, IsOk());
  held.emplace(*std::move(lock));
  for (const auto& node : nodes_) node->Stop();  // The renewal is under way now, or soon.
  Eventually([&] { return held->valid_for() < 500ms; });
  held.reset();
  for (const auto& node : nodes_) node->Continue();
  EXPECT_TRUE(nodes_.AwaitNoKey("lock:a"));
}

// A callback that used the lock waited for the mutex under which it was called.
TEST_F(HeldTrap, CallbackMayUseTheLock) {
  auto lock = alice_.Acquire("a", {.ttl = 1s, .auto_extend = false});
  ASSERT_THAT(lock, IsOk());
  std::atomic<bool> done = false;
  const std::stop_callback on_loss(lock->lost(), [&] {
    EXPECT_EQ(lock->valid_for(), 0s);
    EXPECT_TRUE(lock->lost().stop_requested());
    EXPECT_EQ(lock->name(), "a");
    lock->Release().IgnoreError();
    done = true;
  });
  EXPECT_TRUE(Eventually([&] { return done.load(); }));
}

// What the work returned was replaced by the error of the release.
TEST_F(HeldTrap, FailedReleaseDoesNotReplaceTheResult) {
  const auto kill_majority = [this] {
    for (const int node : {0, 1}) nodes_[node].Kill();
  };
  const auto work = Atomize(alice_, {.channel = "a", .ttl = 20s}, [&]() -> absl::StatusOr<int> {
    kill_majority();
    return absl::DataLossError("mine");
  });
  EXPECT_THAT(work(), StatusIs(absl::StatusCode::kDataLoss, "mine"));
}

// Releasing a lock on two names always failed.
TEST_F(HeldTrap, LockOnTwoNamesIsReleased) {
  auto lock = alice_.Acquire({"a", "b"});
  ASSERT_THAT(lock, IsOk());
  ASSERT_TRUE(nodes_.AwaitKey("lock:b"));
  EXPECT_THAT(lock->Release(), IsOk());
  EXPECT_TRUE(nodes_.AwaitNoKey("lock:a"));
  EXPECT_THAT(bob_.Acquire({"a", "b"}), IsOk());
}

// An extension put back the key that was missing, where others had been granted the lock.
TEST_F(HeldTrap, ExtensionCreatesNoKey) {
  auto lock = alice_.Acquire("a");
  ASSERT_THAT(lock, IsOk());
  ASSERT_TRUE(nodes_.AwaitKey("lock:a"));
  ASSERT_THAT(alice_.Inspect("a"), IsOk());  // By then the client has read the third grant, too.
  nodes_[0].Command({"DEL", "lock:a"});
  EXPECT_THAT(lock->Extend(20s), IsOk());
  EXPECT_EQ(nodes_.CountWith("lock:a"), 2);
}

// Counters of names nobody uses stayed for ever, and a token was read that was the next holder's.
TEST_F(HeldTrap, CountersExpireAndATokenIsThatOfItsHolder) {
  auto lock = alice_.Acquire("a", {.ttl = 1s, .auto_extend = false});
  ASSERT_THAT(lock, IsOk());
  const std::uint64_t token = lock->fence();
  const auto next = bob_.Acquire("a", kContend);
  ASSERT_THAT(next, IsOk());
  EXPECT_EQ(lock->fence(), token);
  EXPECT_THAT(next->fence(), Gt(token));
  for (const auto& node : nodes_) {
    const std::string left = node->Command({"PTTL", "holdfast:fence:lock:a"});
    constexpr std::int64_t kNoKey = -2;
    EXPECT_THAT(std::stoll(left), ::testing::AnyOf(kNoKey, AllOf(Gt(0), Le(3'600'000))));
  }
}

// A cancelled holder could not release its lock, which stayed until it expired.
TEST_F(HeldTrap, CancelledHolderCanRelease) {
  std::stop_source stop;
  auto lock = alice_.Acquire("a", {.ttl = 30s}, stop.get_token());
  ASSERT_THAT(lock, IsOk());
  stop.request_stop();
  EXPECT_THAT(lock->Release(), IsOk());
  EXPECT_TRUE(nodes_.AwaitNoKey("lock:a"));
}

struct Log final : Observer {
  void OnExtendFailed(const LockEvent&, const absl::Status&, bool automatic) override {
    failed += automatic ? 1 : 0;
  }
  void OnLost(const LockEvent&, std::string_view) override { ++lost; }

  std::atomic<int> failed = 0;
  std::atomic<int> lost = 0;
};

// The renewal ended, and nobody was told.
TEST_F(HeldTrap, RenewalDoesNotEndSilently) {
  const auto log = std::make_shared<Log>();
  const BlockingClient client = NewClient({.nodes = nodes_.urls(), .observer = log});
  auto lock = client.Acquire("a", {.ttl = 2s, .auto_extend = true});
  ASSERT_THAT(lock, IsOk());
  for (const int node : {0, 1}) nodes_[node].Kill();
  EXPECT_TRUE(AwaitLoss(*lock));
  EXPECT_TRUE(Eventually([&] { return log->lost == 1; }));
  EXPECT_THAT(log->failed, Gt(0));
}

}  // namespace
}  // namespace holdfast::testing::traps_held_test
