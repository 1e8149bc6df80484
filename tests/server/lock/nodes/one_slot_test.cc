// Locks on services that want all keys of a script in one hash slot.
#include "server/suite.h"

namespace holdfast::testing::one_slot_test {
namespace {

class OneSlot : public ::testing::Test {
 protected:
  ClientOptions Options(const std::string& owner) const {
    return {.nodes = {service_.url()}, .owner = owner, .new_installation = true};
  }

  RedisServer server_;
  ShardingProxy service_{server_.port()};
};

TEST_F(OneSlot, LocksAreGrantedExtendedAndReleased) {
  const BlockingClient client = NewClient(Options("alice"));
  auto lock = client.Acquire("a");
  ASSERT_THAT(lock, IsOk());
  EXPECT_EQ(server_.Command({"EXISTS", "{holdfast}lock:a"}), "1");
  EXPECT_GT(lock->fence(), 0U);
  EXPECT_THAT(lock->Extend(20s), IsOk());
  EXPECT_THAT(lock->valid_for(), Gt(15s));
  const auto seen = client.Inspect("a");
  ASSERT_THAT(seen, IsOk());
  EXPECT_EQ(seen->nodes.front().holder, "alice");
  EXPECT_THAT(lock->Release(), IsOk());
  EXPECT_EQ(server_.Command({"EXISTS", "{holdfast}lock:a"}), "0");
}

TEST_F(OneSlot, ClientsExcludeEachOther) {
  const auto lock = NewClient(Options("alice")).Acquire({"a", "b"});
  ASSERT_THAT(lock, IsOk());
  const BlockingClient other = NewClient(Options("bob"));
  EXPECT_THAT(other.Acquire("b"), FailsAs(IsHeldByOther));
  EXPECT_THAT(other.Acquire("c"), IsOk());
}

TEST_F(OneSlot, ServiceMayStandBesideServers) {
  Nodes others(2);
  ClientOptions options = Options("alice");
  for (const std::string& url : others.urls()) options.nodes.push_back(url);
  const BlockingClient client = NewClient(options);
  others[0].Kill();
  AwaitNodes(client, 2);
  auto lock = client.Acquire("a");
  ASSERT_THAT(lock, IsOk()) << "by the service's vote";
  EXPECT_EQ(others[1].Command({"EXISTS", "lock:a"}), "1");
  EXPECT_THAT(lock->Release(), IsOk());
}

// Sharding changes the lock keys, so no lock is granted while an old key may still be held.
TEST_F(OneSlot, ServiceThatIsShardedLaterWaitsUntilItsLocksAreOver) {
  ShardingProxy grows(server_.port(), false);
  ClientOptions options{.nodes = {grows.url()}, .max_ttl = 2s, .new_installation = true};
  const BlockingClient client = NewClient(options);
  auto lock = client.Acquire("a", {.ttl = 2s, .auto_extend = false});
  ASSERT_THAT(lock, IsOk());
  grows.Shard();
  options.new_installation = false;
  const auto next = NewClient(options, kNoWait).Acquire("a", {.ttl = 2s, .wait = kPatience});
  ASSERT_THAT(next, IsOk());
  EXPECT_EQ(lock->valid_for(), 0s) << "it was over by then";
  EXPECT_THAT(client.Acquire("b", {.ttl = 2s, .wait = kPatience}), IsOk())
      << "who was connected before finds out";
}

}  // namespace
}  // namespace holdfast::testing::one_slot_test
