// Permits (docs/internals/locks.md, S4 to S6).
#include "holdfast/client.h"
#include "holdfast/sync/semaphore.h"
#include "server/lock/cluster/cluster_locks.h"
#include "server/share/harness.h"

namespace holdfast::testing::permits_test {
namespace {

class PermitsTest : public ShareTest {
 protected:
  // Gives the slots that have a 1 in `slots` to holders that only this node knows.
  void Occupy(int node, const std::string& slots) {
    const std::string never = "9999999999999";
    const std::string count = std::to_string(std::count(slots.begin(), slots.end(), '1'));
    nodes_[node].Command(
        {"HSET", "lock:a", "holders",
         count + ":" + std::to_string(slots.size()) + ":" + never + ":" + never + ":" + slots});
    for (std::size_t i = 0; i < slots.size(); ++i) {
      if (slots[i] == '0') continue;
      nodes_[node].Command({"HSET", "lock:a", std::string(32, static_cast<char>('1' + i)),
                            "1:" + never + ":" + std::to_string(i + 1) + ":other"});
    }
  }
  bool Ends(int node, const BlockingLock& permit, const std::string& end) {
    return Eventually(
        [&] { return nodes_[node].Command({"HGET", "lock:a", NonceOf(permit)}).ends_with(end); });
  }
};

TEST_F(PermitsTest, EachHolderHasAnotherSlotAfterOneAttempt) {
  const BlockingLock one = Take(OneOf(3)), two = Take(OneOf(3)), three = Take(OneOf(3));
  EXPECT_EQ((std::set{one.slot(), two.slot(), three.slot()}), (std::set{1, 2, 3}));
  EXPECT_EQ(alice_.GetStats()->attempts, 3U);
  const absl::Status full = Semaphore(bob_, "a", 3).TryAcquire().status();
  ASSERT_THAT(full, FailsAs(IsHeldByOther));
  EXPECT_EQ(GetFailure(full)->holders, 3);
  EXPECT_THAT(bob_.Acquire("a"), FailsAs(IsHeldByOther));
  EXPECT_THAT(bob_.Acquire("a", kToRead), FailsAs(IsHeldByOther));
  const NodeView view = bob_.Inspect("a")->nodes[0];
  EXPECT_EQ(view.max_holders, 3);
  ASSERT_EQ(view.leases.size(), 3U);
  EXPECT_EQ(view.leases[2].slot, 3);
  EXPECT_EQ(view.leases[2].owner, "alice");
}

TEST_F(PermitsTest, TheFirstWaiterGetsWhicheverSlotBecomesFree) {
  BlockingLock one = Take(OneOf(2)), two = Take(OneOf(2));
  Waiter first = Wait(OneOf(2), 1), second = Wait(OneOf(2), 2);
  ASSERT_THAT(two.Release(), IsOk());
  const auto next = first.get();
  ASSERT_THAT(next, IsOk());
  EXPECT_EQ(next->slot(), two.slot());
  EXPECT_GT(next->fence(), two.fence());
  EXPECT_TRUE(Waits(second));
  const std::string token = one.Detach();
  EXPECT_THAT(bob_.ExtendByToken("a", token, kPatience), IsOk());
  EXPECT_THAT(bob_.ReleaseByToken("a", token), IsOk());
  EXPECT_EQ(second.get().value().slot(), one.slot());
}

TEST_F(PermitsTest, ThePermitOfADeadHolderExpiresBesideALivingOne) {
  const BlockingLock living = Take(OneOf(2));
  const std::string dead = Take({.ttl = 1s, .max_holders = 2}).Detach();
  EXPECT_THAT(Semaphore(bob_, "a", 2).Acquire(15s), IsOk());
  EXPECT_THAT(bob_.ExtendByToken("a", dead, 1s).status(), FailsAs(IsLost));
}

TEST_F(PermitsTest, RoomAtDifferentSlotsIsNoPermit) {
  Occupy(0, "10");
  Occupy(1, "01");
  Occupy(2, "11");
  EXPECT_FALSE(alice_.Acquire("a", OneOf(2)).ok());
  EXPECT_FALSE(Semaphore(alice_, "a", 2).Acquire(300ms).ok());
}

TEST_F(PermitsTest, TheOnlySlotThatAQuorumHasFreeIsFound) {
  Occupy(0, "101010100");
  Occupy(1, "010101010");
  nodes_[2].Stop();
  for (int i = 0; i < 5; ++i) {
    auto permit = alice_.Acquire("a", OneOf(9));
    ASSERT_THAT(permit, IsOk());
    EXPECT_EQ(permit->slot(), 9);
  }
}

TEST_F(PermitsTest, ANodeThatGrantedAnotherSlotComesToHaveTheRightOne) {
  Occupy(0, "10");
  Occupy(1, "10");
  Occupy(2, "01");
  BlockingLock permit = Take(OneOf(2));
  EXPECT_TRUE(Ends(2, permit, ":-2:alice"));
  nodes_[0].Kill();
  EXPECT_FALSE(permit.Extend(kPatience).ok()) << "a claim confirms nothing";
  bob_.ReleaseByToken("a", std::string(32, '2') + "-2").IgnoreError();
  EXPECT_TRUE(Eventually([&] { return permit.Extend(kPatience).ok(); }));
  EXPECT_TRUE(Ends(2, permit, ":2:alice"));
}

TEST_F(PermitsTest, AnotherNumberIsRefusedWithBothEvenWhenAllAreFree) {
  ASSERT_THAT(Take(OneOf(5)).Release(), IsOk());
  ASSERT_TRUE(BecomesFree());
  EXPECT_EQ(bob_.Inspect("a")->nodes[0].max_holders, 5);
  const absl::Status refused = Semaphore(bob_, "a", 3).Acquire().status();
  ASSERT_THAT(refused, FailsAs(IsMisconfigured));
  EXPECT_EQ(GetFailure(refused)->max_holders, 5);
  EXPECT_THAT(std::string(refused.message()), HasSubstr("is 5, not 3"));
}

TEST_F(PermitsTest, HoldersCorrectANodeWithAnotherNumber) {
  nodes_[2].Command({"SET", "holdfast:limit:lock:a", "9:1"});
  ASSERT_THAT(alice_.Acquire("a", OneOf(2)), IsOk());
  EXPECT_TRUE(OnAllNodes({"GETRANGE", "holdfast:limit:lock:a", "0", "1"}, "2:"));
}

TEST_F(PermitsTest, TheNumberIsLoweredWhilePermitsAreOut) {
  BlockingLock old[] = {Take(OneOf(3)), Take(OneOf(3)), Take(OneOf(3))};
  Waiter outdated = Wait(OneOf(3), 1);
  Semaphore semaphore(alice_, "a", 3);
  ASSERT_THAT(semaphore.Resize(1), IsOk());
  EXPECT_THAT(outdated.get(), FailsAs(IsMisconfigured));
  for (BlockingLock& permit : old) {
    EXPECT_THAT(semaphore.TryAcquire(), FailsAs(IsHeldByOther));
    EXPECT_THAT(permit.Extend(kPatience), IsOk());
    EXPECT_THAT(permit.Release(), IsOk());
  }
  const auto only = semaphore.Acquire(15s);
  EXPECT_EQ(only.value().slot(), 1);
  ASSERT_THAT(semaphore.Resize(2), IsOk());
  EXPECT_EQ(semaphore.Acquire(15s).value().slot(), 2);
}

TEST_F(PermitsTest, AHolderWhoseClockHasDriftedDoesNotUndoAResize) {
  const BlockingLock permit = Take(OneOf(9));
  ASSERT_THAT(bob_.Resize("a", 2), IsOk());
  const std::int64_t asked = std::stoll(nodes_[0].Command({"TIME"})) * 1'000 + 3'600'000;
  EXPECT_EQ(nodes_[0].Command({"EVAL",
                               core::kShareReleaseScript.Text(),
                               "3",
                               "holdfast:guard",
                               "lock:a",
                               "holdfast:fence:lock:a",
                               "1000",
                               std::to_string(asked + kPatience.count()),
                               "",
                               "",
                               "1000",
                               "alice",
                               "1",
                               NonceOf(permit),
                               "0",
                               "9",
                               "1",
                               "",
                               std::to_string(asked),
                               "0"}),
            "-1");
  EXPECT_TRUE(nodes_[0].Command({"GET", "holdfast:limit:lock:a"}).starts_with("2:"));
}

TEST_F(PermitsTest, TheNumberOfADetachedPermitIsRemembered) {
  ASSERT_THAT(bob_.ReleaseByToken("a", Take(OneOf(2)).Detach()), IsOk());
  ASSERT_TRUE(BecomesFree());
  EXPECT_THAT(bob_.Acquire("a", OneOf(50)), FailsAs(IsMisconfigured));
}

TEST_F(PermitsTest, TheWaitersOfASemaphoreFollowItsResize) {
  const BlockingLock only = Take(OneOf(1));
  Semaphore semaphore(bob_, "a", 1);
  Waiter next = std::async(std::launch::async, [&] { return semaphore.Acquire(15s); });
  ASSERT_TRUE(OnAllNodes({"EXISTS", "holdfast:wait:lock:a"}, "1"));
  ASSERT_THAT(semaphore.Resize(2), IsOk());
  EXPECT_EQ(next.get().value().slot(), 2);
}

TEST_F(PermitsTest, AWaiterDoesNotWaitForAResizeThatWaitsForASilentNode) {
  const BlockingLock only = Take(OneOf(1));
  const BlockingClient client = NewClient({.nodes = nodes_.urls(), .command_timeout = kPatience});
  Semaphore semaphore(client, "a", 1);
  Waiter next = std::async(std::launch::async, [&] { return semaphore.Acquire(15s); });
  ASSERT_TRUE(OnAllNodes({"EXISTS", "holdfast:wait:lock:a"}, "1"));
  nodes_[2].Stop();
  auto resized = std::async(std::launch::async, [&] { return semaphore.Resize(2); });
  EXPECT_THAT(next.get(), IsOk());
  EXPECT_EQ(resized.wait_for(0s), std::future_status::timeout);
  nodes_[2].Continue();
  EXPECT_THAT(resized.get(), IsOk());
}

TEST_F(PermitsTest, AWriterThatPollsDoesNotStarve) {
  auto permit = alice_.Acquire("a", OneOf(9));
  Waiter writer = std::async(std::launch::async,
                             [&] { return bob_.Acquire("a", {.wait = 15s, .fair = false}); });
  while (permit.ok() && Waits(writer)) permit = alice_.Acquire("a", OneOf(9));
  EXPECT_THAT(writer.get(), IsOk());
}

TEST_F(PermitsTest, ASuccessorThatCannotBeToldKeepsNothing) {
  ASSERT_THAT(alice_.Resize("a", 1), IsOk());
  for (const AcquireOptions& options : {OneOf(1), kToWrite}) {
    BlockingLock holder = Take(options);
    Waiter next = Wait(options, 1);
    ASSERT_TRUE(OnAllNodes({"ACL", "SETUSER", "default", "-publish"}, "OK"));
    EXPECT_THAT(holder.Release(), IsOk());
    EXPECT_THAT(next.get(), IsOk());
    ASSERT_TRUE(BecomesFree());
    ASSERT_TRUE(OnAllNodes({"ACL", "SETUSER", "default", "+publish"}, "OK"));
  }
}

TEST_F(PermitsTest, WhatMakesNoSenseIsRefused) {
  const auto invalid = StatusIs(absl::StatusCode::kInvalidArgument);
  for (const int permits : {-1, 0, kMaxPermits + 1}) {
    EXPECT_THAT(Semaphore(alice_, "a", permits).TryAcquire(), invalid);
    EXPECT_THAT(alice_.Resize("a", permits), invalid);
  }
  EXPECT_THAT(alice_.Acquire({"a", "b"}, OneOf(2)), invalid);
  EXPECT_THAT(alice_.Acquire("a", {.shared = true, .max_holders = 2}), invalid);
}

TEST_F(PermitsTest, AnAtomizedFunctionLearnsItsSlotAndItsLoss) {
  const BlockingLock other = Take(OneOf(2));
  const auto work =
      Atomize(bob_, {.channel = "a", .ttl = 2s, .max_holders = 2}, [&](const Held& held) {
        EXPECT_EQ(held.slot(), 3 - other.slot());
        EXPECT_TRUE(OnAllNodes({"DEL", "lock:a"}, "0"));
        EXPECT_TRUE(Eventually([&] { return held.lost().stop_requested(); }));
      });
  EXPECT_THAT(work(), FailsAs(IsLost));
}

TEST_F(PermitsTest, TheMostPermitsAreTakenByJoinedCalls) {
  ASSERT_THAT(Take(OneOf(kMaxPermits)).Release(), IsOk());
  ASSERT_TRUE(BecomesFree());
  asio::io_context io;
  const auto client =
      Client::Create(io.get_executor(), {.nodes = nodes_.urls(), .command_timeout = kPatience});
  std::vector<Lock> permits;
  std::set<int> slots;
  int open = kMaxPermits + 1;
  const int calls = ScriptCalls(nodes_[0]);
  for (int i = 0; i < open; ++i) {
    client->Acquire("a", OneOf(kMaxPermits), [&](absl::StatusOr<Lock> permit) {
      if (permit.ok()) slots.insert(permits.emplace_back(*std::move(permit)).slot());
      --open;
    });
  }
  while (open > 0) io.run_one();
  EXPECT_EQ(std::ssize(permits), kMaxPermits);
  EXPECT_EQ(std::ssize(slots), kMaxPermits);
  EXPECT_LT(ScriptCalls(nodes_[0]) - calls, kMaxPermits / 4);
  EXPECT_EQ(nodes_[0].CallsOf("hgetall"), 0) << "a grant does not read the other holders";
}

asio::awaitable<void> ResizeAndDowngrade(Client client, absl::Status* result) {
  *result = co_await client.Resize(std::string(100, 'b'), 2, asio::use_awaitable);
  auto lock = co_await client.Acquire("a", {}, asio::use_awaitable);
  result->Update(co_await lock.value().Downgrade(asio::use_awaitable));
}

TEST_F(PermitsTest, CoroutinesResizeAndDowngrade) {
  asio::io_context io;
  absl::Status result = absl::UnknownError("not run");
  asio::co_spawn(
      io, ResizeAndDowngrade(*Client::Create(io.get_executor(), {.nodes = nodes_.urls()}), &result),
      asio::detached);
  io.run();
  EXPECT_THAT(result, IsOk());
}

// Permits, then a writer that has waited for them, then readers.
void UseAllKinds(const BlockingClient& client) {
  ASSERT_THAT(client.Resize("a", 2), IsOk());
  auto one = client.Acquire("a", OneOf(2)), two = client.Acquire("a", OneOf(2));
  ASSERT_THAT(one, IsOk());
  ASSERT_THAT(two, IsOk());
  EXPECT_THAT(client.Acquire("a", OneOf(2)), FailsAs(IsHeldByOther));
  auto next =
      std::async(std::launch::async, [&] { return Semaphore(client, "a", 2).Acquire(15s); });
  ASSERT_TRUE(Eventually([&] { return client.GetStats()->attempts > 4; }));
  EXPECT_THAT(one->Extend(kPatience), IsOk());
  EXPECT_THAT(two->Release(), IsOk());
  EXPECT_THAT(next.get(), IsOk());
  EXPECT_THAT(one->Release(), IsOk());
  auto writer = client.Acquire("a", {.wait = 15s});
  EXPECT_THAT(writer.value().Downgrade(), IsOk());
  EXPECT_THAT(client.Acquire("a", kToRead), IsOk());
}

TEST(SharingElsewhereTest, OnACluster) {
  const RedisCluster cluster(3, 0);
  UseAllKinds(NewClient(LockOptions(cluster)));
}

TEST(SharingElsewhereTest, OnAServiceThatWantsOneSlotAndWithoutFencing) {
  const RedisServer server;
  const ShardingProxy service(server.port());
  UseAllKinds(NewClient({.nodes = {service.url()}, .fencing = false, .new_installation = true}));
}

}  // namespace
}  // namespace holdfast::testing::permits_test
