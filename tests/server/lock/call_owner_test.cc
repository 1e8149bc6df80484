// AcquireOptions::owner on real servers.
#include "server/suite.h"

namespace holdfast::testing::call_owner_test {
namespace {

class CallOwnerTest : public ::testing::TestWithParam<const char*> {
 protected:
  LockVerdict Inspect(const std::string& name) { return bob_.Inspect(name).value().verdict; }

  Nodes nodes_{1, ServerSetup{.more = {"--maxmemory-policy", GetParam()}}};
  BlockingClient alice_ = NewClient(nodes_, "alice");
  BlockingClient bob_ = NewClient(nodes_, "bob");
};

INSTANTIATE_TEST_SUITE_P(Policies, CallOwnerTest, ::testing::Values("noeviction", "volatile-lru"));

TEST_P(CallOwnerTest, OthersSeeItForThatLockOnly) {
  BlockingLock lock = alice_.Acquire({"a", "b"}, {.ttl = 30s, .owner = "eve: 100%"}).value();
  const BlockingLock plain = alice_.Acquire("c", {.ttl = 30s}).value();
  EXPECT_EQ(GetFailure(bob_.Acquire("b").status())->holder, "eve: 100%");
  EXPECT_EQ(Inspect("a").fence, lock.fence());
  EXPECT_EQ(Inspect("c").holder, "alice");
  EXPECT_THAT(lock.Extend(30s), IsOk());
  EXPECT_THAT(lock.Release(), IsOk());
  EXPECT_EQ(Inspect("a").state, LockVerdict::State::kFree);
}

TEST_P(CallOwnerTest, ReadersAndPermitsHaveTheirOwn) {
  const BlockingLock reader = alice_.Acquire("a", {.shared = true, .owner = "eve"}).value();
  const BlockingLock permit = alice_.Acquire("b", {.max_holders = 2, .owner = "dan"}).value();
  EXPECT_EQ(Inspect("a").leases.at(0).owner, "eve");
  EXPECT_EQ(Inspect("b").leases.at(0).owner, "dan");
}

TEST_P(CallOwnerTest, WaitersOfOneClientKeepTheirOwnersApart) {
  BlockingLock held = bob_.Acquire("a", {.ttl = 30s}).value();
  const auto wait_as = [&](std::string_view owner, std::string_view expected) {
    return std::thread([this, owner, expected] {
      const auto lock = alice_.Acquire("a", {.ttl = 30s, .wait = kPatience, .owner = owner});
      EXPECT_THAT(lock, IsOk());
      EXPECT_EQ(Inspect("a").holder, expected);
    });
  };
  std::thread eve = wait_as("eve", "eve");
  std::thread plain = wait_as("", "alice");
  EXPECT_TRUE(Eventually([&] { return Inspect("a").queue_length == 2; }));
  EXPECT_THAT(held.Release(), IsOk());
  eve.join();
  plain.join();
}

TEST_P(CallOwnerTest, AKeptLockAndItsWorkerEachHaveOne) {
  const std::string token = alice_.Acquire("a", {.keep_for = 1h, .owner = "eve"}).value().Detach();
  const BlockingLock lock = alice_.TakeOver("a", token, {.ttl = 30s, .owner = "dan"}).value();
  EXPECT_EQ(Inspect("a").holder, "eve");
  EXPECT_GT(Inspect("a").remaining, 55min);
  EXPECT_EQ(GetFailure(bob_.TakeOver("a", token).status())->holder, "dan");
}

TEST_P(CallOwnerTest, ItHasTheLimitsOfTheClientsOwner) {
  EXPECT_THAT(alice_.Acquire("a", {.owner = "a\nb"}), IsRefusedFor("control character"));
  EXPECT_THAT(alice_.Acquire("a", {.owner = std::string(257, 'x')}), IsRefusedFor("257 bytes"));
}

}  // namespace
}  // namespace holdfast::testing::call_owner_test
