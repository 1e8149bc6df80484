// The main uses of the C++ library, on real servers. The quick tests build this file instead of
// tests/server, which takes minutes to compile. So it includes no more than it needs.
#include "holdfast/errors.h"
#include "holdfast/sync/atomize.h"
#include "holdfast/sync/cache.h"
#include "support/clients.h"
#include "support/eventually.h"
#include "support/googletest.h"
#include "support/status_matchers.h"

namespace holdfast::testing {
namespace {

TEST(BasicsTest, ALockExcludesOthersUntilItIsReleased) {
  Nodes nodes(3);
  const BlockingClient alice = NewClient(nodes, "alice");
  const BlockingClient bob = NewClient(nodes, "bob");
  auto lock = alice.Acquire("a");
  ASSERT_THAT(lock, IsOk());
  EXPECT_THAT(bob.Acquire("a"), FailsAs(IsHeldByOther));
  EXPECT_THAT(lock->Extend(std::chrono::seconds(30)), IsOk());
  EXPECT_THAT(lock->Release(), IsOk());
  EXPECT_THAT(bob.Acquire("a", {.wait = kPatience}), IsOk());
}

TEST(BasicsTest, AtomizeHoldsTheLockWhileTheFunctionRuns) {
  Nodes nodes(3);
  const BlockingClient alice = NewClient(nodes, "alice");
  const BlockingClient bob = NewClient(nodes, "bob");
  const auto twice = Atomize(alice, {.channel = "a"}, [&](int number) {
    EXPECT_THAT(bob.Acquire("a"), FailsAs(IsHeldByOther));
    return 2 * number;
  });
  EXPECT_EQ(twice(21).value(), 42);
  EXPECT_THAT(bob.Acquire("a", {.wait = kPatience}), IsOk());
}

TEST(BasicsTest, AFilterKeepsLocksOffANode) {
  Nodes nodes(3);
  const auto filter = [&](const NodeInfo& node) { return node.address != nodes[2].address(); };
  const BlockingClient client = NewClient({.nodes = nodes.urls(), .node_filter = filter});
  const auto lock = client.Acquire("a");
  ASSERT_THAT(lock, IsOk());
  EXPECT_EQ(nodes.CountWith("lock:a"), 2);
  EXPECT_EQ(ScriptCalls(nodes[2]), 0);
}

TEST(BasicsTest, TheCacheKeepsAValueUntilItIsRemoved) {
  Nodes nodes(1);
  const auto cache = BlockingCache::Create(NewClient(nodes), {.prefix = "cache:"});
  ASSERT_THAT(cache, IsOk());
  ASSERT_THAT(cache->Set("color", "red"), IsOk());
  EXPECT_EQ(nodes.CountWith("cache:color"), 1);
  EXPECT_EQ(cache->Get("color").value(), "red");
  EXPECT_TRUE(cache->Remove("color").value());
  EXPECT_EQ(cache->Get("color").value(), std::nullopt);
}

}  // namespace
}  // namespace holdfast::testing
