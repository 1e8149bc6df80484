// Fencing tokens on real servers (docs/internals/locks.md rule 3).
#include "server/suite.h"

namespace holdfast::testing::fencing_test {
namespace {

constexpr AcquireOptions kContend{
    .ttl = 10s, .wait = kPatience, .retry_delay = 5ms, .retry_jitter = 5ms};

class FencingTest : public ::testing::Test {
 protected:
  static std::string CounterOf(RedisServer& node, const std::string& name) {
    return node.Command({"GET", "holdfast:fence:lock:" + name});
  }

  Nodes nodes_{3};
  BlockingClient alice_ = NewClient(nodes_, "alice");
  BlockingClient bob_ = NewClient(nodes_, "bob");
};

TEST_F(FencingTest, TokensGrowWhoeverHoldsTheLock) {
  std::uint64_t last = 0;
  for (int i = 0; i < 50; ++i) {
    const BlockingClient& client = i % 2 == 0 ? alice_ : bob_;
    auto lock = client.Acquire("a", kContend);
    ASSERT_THAT(lock, IsOk());
    ASSERT_THAT(lock->fence(), Gt(last));
    last = lock->fence();
    ASSERT_THAT(lock->Release(), IsOk());
  }
  EXPECT_THAT(last, Lt(std::uint64_t{1} << 53));
}

TEST_F(FencingTest, TokensGrowUnderContention) {
  std::uint64_t last = 0;  // Guarded by the lock.
  const auto contend = [&](const BlockingClient& client) {
    for (int i = 0; i < 50; ++i) {
      auto lock = client.Acquire("a", kContend);
      ASSERT_THAT(lock, IsOk());
      ASSERT_THAT(lock->fence(), Gt(last));
      last = lock->fence();
    }
  };
  std::thread other([&] { contend(bob_); });
  contend(alice_);
  other.join();
}

TEST_F(FencingTest, UncontendedTokensAreFinalInOneRoundTrip) {
  for (int i = 0; i < 100; ++i) ASSERT_THAT(alice_.Acquire("a", kContend), IsOk());
  const auto stats = alice_.GetStats();
  ASSERT_THAT(stats, IsOk());
  EXPECT_EQ(stats->acquired, 100U);
  EXPECT_THAT(stats->final_in_one_round_trip, Gt(95U));
  EXPECT_EQ(stats->final_in_one_round_trip + stats->finalised, 100U);
}

// The counters differ, and are ahead of the clock so that no hint levels them. The quorum's largest
// counter becomes the token on each node of the quorum.
TEST_F(FencingTest, NodesThatDisagreeAreBroughtTogether) {
  const std::uint64_t in_an_hour = static_cast<std::uint64_t>(time(nullptr) + 3600) * 1'000'000;
  for (int i = 0; i < 3; ++i) {
    nodes_[i].Command({"SET", "holdfast:fence:lock:a", std::to_string(in_an_hour + 10 * i)});
  }
  auto lock = alice_.Acquire("a", kContend);
  ASSERT_THAT(lock, IsOk());
  EXPECT_THAT(lock->fence(), Gt(in_an_hour + 10));
  EXPECT_EQ(alice_.GetStats()->finalised, 1U);
  int level = 0;
  for (const auto& node : nodes_) {
    level += std::stoull(CounterOf(*node, "a")) >= lock->fence() ? 1 : 0;
  }
  EXPECT_THAT(level, ::testing::Ge(2));
  // The release carries the token to all nodes, so the next token is final at once.
  const std::uint64_t first = lock->fence();
  ASSERT_THAT(lock->Release(), IsOk());
  EXPECT_TRUE(Eventually([&] {
    return std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& node) {
      return std::stoull(CounterOf(*node, "a")) >= first;
    });
  }));
  auto next = bob_.Acquire("a", kContend);
  ASSERT_THAT(next, IsOk());
  EXPECT_THAT(next->fence(), Gt(first));
}

TEST_F(FencingTest, ServersThatStartAgainGoOnWhereTheyWere) {
  auto lock = alice_.Acquire("a", kContend);
  ASSERT_THAT(lock, IsOk());
  const std::uint64_t before = lock->fence();
  ASSERT_THAT(lock->Release(), IsOk());
  for (const auto& node : nodes_) {
    node->Kill();
    node->Restart();
  }
  const auto next = NewClient(nodes_).Acquire("a", kContend);
  ASSERT_THAT(next, IsOk());
  EXPECT_THAT(next->fence(), Gt(before));
}

TEST_F(FencingTest, WithoutItThereIsNoTokenAndNoSecondKey) {
  const BlockingClient lean = NewClient({.nodes = nodes_.urls(), .fencing = false});
  const auto lock = lean.Acquire("a");
  ASSERT_THAT(lock, IsOk());
  EXPECT_EQ(lock->fence(), 0U);
  ASSERT_TRUE(nodes_.AwaitKey("lock:a"));
  EXPECT_EQ(nodes_.CountWith("holdfast:fence:lock:a"), 0);
}

// The token belongs to the acquisition and does not change with later holders.
TEST_F(FencingTest, TokenOfALostLockStaysWhatItWas) {
  auto lock = alice_.Acquire("a", {.ttl = 1s, .auto_extend = false});
  ASSERT_THAT(lock, IsOk());
  const std::uint64_t token = lock->fence();
  const auto next = bob_.Acquire("a", kContend);
  ASSERT_THAT(next, IsOk());
  EXPECT_THAT(next->fence(), Gt(token));
  EXPECT_EQ(lock->fence(), token);
}

struct Setting {
  const char* name;
  int node_count;
  bool is_shared = false;
  bool may_evict = false;
};

// The counter of "b" is an hour ahead, so that no proposal can put the tokens in order.
class SeveralNamesFencingTest : public ::testing::TestWithParam<Setting> {
 protected:
  SeveralNamesFencingTest() {
    for (const auto& node : nodes_) {
      node->Command({"SET", "holdfast:fence:lock:b", std::to_string(counter_of_b_)});
      // A node that lacks a script may miss a grant, and its counters would then differ.
      node->Command({"SCRIPT", "LOAD", core::kShareAcquireScript.Text()});
      node->Command({"SCRIPT", "LOAD", core::kShareReleaseScript.Text()});
      if (GetParam().may_evict) {
        node->Command({"CONFIG", "SET", "maxmemory", "100mb"});
        node->Command({"CONFIG", "SET", "maxmemory-policy", "volatile-lru"});
      }
    }
    options_.shared = GetParam().is_shared;
  }

  const std::uint64_t counter_of_b_ = static_cast<std::uint64_t>(time(nullptr) + 3600) * 1'000'000;
  Nodes nodes_{GetParam().node_count};
  AcquireOptions options_ = kContend;
};

TEST_P(SeveralNamesFencingTest, OneTokenLiesBetweenTheEarlierAndLaterOnesOfEachName) {
  const BlockingClient client = NewClient(nodes_);
  auto all = client.Acquire({"c", "b", "a"}, options_);
  ASSERT_THAT(all, IsOk());
  const std::uint64_t fence = all->fence();
  EXPECT_THAT(fence, Gt(counter_of_b_));
  EXPECT_THAT(all->fences(), ElementsAre(fence, fence, fence));
  ASSERT_THAT(all->Release(), IsOk());
  for (const char* name : {"a", "b", "c"}) {
    const auto next = NewClient(nodes_).Acquire(name, kContend);
    ASSERT_THAT(next, IsOk());
    EXPECT_THAT(next->fence(), Gt(fence)) << name;
  }
}

TEST_P(SeveralNamesFencingTest, CallThatHasWaitedForOneNameExceedsItsHolder) {
  const BlockingClient holder = NewClient(nodes_);
  const BlockingClient waiter = NewClient(nodes_);
  auto one = holder.Acquire("b", kContend);
  ASSERT_THAT(one, IsOk());
  auto waiting =
      std::async(std::launch::async, [&] { return waiter.Acquire({"a", "b"}, options_); });
  EXPECT_TRUE(nodes_.AwaitKey("holdfast:wait:lock:b"));
  EXPECT_THAT(one->Release(), IsOk());
  const auto both = waiting.get();
  ASSERT_THAT(both, IsOk());
  EXPECT_THAT(both->fence(), Gt(one->fence()));
}

// The counters of the names drift apart in each turn, but the nodes agree.
TEST_P(SeveralNamesFencingTest, RepeatedCallsNeedNoFurtherRoundTrip) {
  const BlockingClient client = NewClient(nodes_);
  for (int turn = 0; turn < 20; ++turn) {
    ASSERT_THAT(client.Acquire({"a", "b"}, options_), IsOk());
    ASSERT_THAT(client.Acquire(turn % 2 == 0 ? "a" : "b", kContend), IsOk());
  }
  EXPECT_EQ(client.GetStats()->final_in_one_round_trip, 40U);
  EXPECT_EQ(client.GetStats()->finalised, 0U);
}

INSTANTIATE_TEST_SUITE_P(
    , SeveralNamesFencingTest,
    ::testing::Values(Setting{.name = "OneServer", .node_count = 1},
                      Setting{.name = "ThreeServers", .node_count = 3},
                      Setting{.name = "Reader", .node_count = 3, .is_shared = true},
                      Setting{.name = "Eviction", .node_count = 1, .may_evict = true},
                      Setting{.name = "ReaderWithEviction",
                              .node_count = 1,
                              .is_shared = true,
                              .may_evict = true}),
    [](const auto& setting) { return std::string(setting.param.name); });

}  // namespace
}  // namespace holdfast::testing::fencing_test
