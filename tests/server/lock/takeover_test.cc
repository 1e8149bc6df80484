// Client::TakeOver on real servers (docs/internals/kept.md, T1 to T5).
#include "server/suite.h"

namespace holdfast::testing::takeover_test {
namespace {

using ::testing::AllOf;
using ::testing::Gt;
using ::testing::HasSubstr;
using ::testing::Le;
using ::testing::Not;

constexpr AcquireOptions kLong = {.ttl = 30s};

class TakeoverTest : public ::testing::Test {
 protected:
  RedisServer& server() { return nodes_[0]; }
  bool LockExists() { return server().Command({"EXISTS", "lock:a"}) == "1"; }
  // Returns the key of the takeover lock, or "" if there is none.
  std::string TakeoverKey() {
    const std::string lines = server().Command({"KEYS", "lock:holdfast:takeover:*"});
    return lines.substr(0, lines.find('\n'));
  }
  bool HasWaitingWorker() { return !server().Command({"KEYS", "holdfast:wait:*"}).empty(); }

  Nodes nodes_{1};
  BlockingClient alice_ = NewClient(nodes_, "alice");
  BlockingClient bob_ = NewClient(nodes_, "bob");
  const std::string token_ = NewClient(nodes_).Acquire("a", {.keep_for = 1h}).value().Detach();
};

TEST_F(TakeoverTest, ASecondWorkerIsRefusedAndLeavesTheLockAlone) {
  BlockingLock lock = alice_.TakeOver("a", token_, kLong).value();
  EXPECT_THAT(lock.valid_for(), AllOf(Gt(0s), Le(30s)));
  EXPECT_THAT(TakeoverKey(), AllOf(Not(""), Not(HasSubstr(token_.substr(8)))));

  const absl::Status refused = bob_.TakeOver("a", token_).status();
  ASSERT_THAT(refused, FailsAs(IsHeldByOther));
  EXPECT_EQ(GetFailure(refused)->holder, "alice");
  EXPECT_THAT(refused.message(), HasSubstr("a: another worker has attached it"));

  EXPECT_THAT(lock.Extend(30s), IsOk());
  EXPECT_THAT(lock.Finish(), IsOk());
  EXPECT_EQ(server().Command({"KEYS", "lock:*"}), "");
  EXPECT_THAT(bob_.TakeOver("a", token_), FailsAs(IsLost));
  EXPECT_TRUE(Eventually([&] { return TakeoverKey().empty(); }));
}

TEST_F(TakeoverTest, AWorkerGetsNoFencingTokenAndTheNextHolderALargerOne) {
  BlockingLock first = alice_.Acquire("task", {.keep_for = 1h}).value();
  const std::uint64_t fence = first.fence();
  BlockingLock taken = bob_.TakeOver("task", first.Detach(), kLong).value();
  EXPECT_EQ(taken.fence(), 0U);
  ASSERT_THAT(taken.Release(), IsOk());
  EXPECT_GT(alice_.Acquire("task").value().fence(), fence);
}

TEST_F(TakeoverTest, AListingNamesTheLockOfEachWorkerAmongManyLocks) {
  server().Command({"EVAL",
                    "for i = 1, 30000 do redis.call('SET', 'lock:other' .. i, "
                    "string.format('%032d:0:carol', i), 'PX', 600000) end",
                    "0"});
  std::vector<BlockingLock> workers;
  std::set<std::string> names;
  for (int i = 0; i < 20; ++i) {
    const std::string name = "task" + std::to_string(i);
    const std::string token = bob_.Acquire(name, {.keep_for = 1h}).value().Detach();
    workers.push_back(alice_.TakeOver(name, token, {.ttl = 30s, .auto_extend = true}).value());
    names.insert(name);
  }
  for (const auto& [pattern, count] : {std::pair("*", 30'041U), std::pair("holdfast:*", 20U)}) {
    const LockCursor cursor(pattern);
    std::set<std::string> named;
    std::size_t listed = 0;
    for (LockPage page; !page.done;) {
      page = bob_.ListLocks(cursor).value();
      EXPECT_EQ(page.locks.empty(), page.done);
      listed += page.locks.size();
      for (const LockVerdict& lock : page.locks) named.insert(lock.takeover_of);
    }
    named.erase("");
    EXPECT_EQ(named, names) << pattern;
    EXPECT_EQ(listed, count) << pattern;
  }
}

TEST_F(TakeoverTest, ATakeoverLockIsListedAfterItsLockHasEnded) {
  const BlockingLock lock = alice_.TakeOver("a", token_, kLong).value();
  server().Command({"DEL", "lock:a"});
  const LockPage page = bob_.ListLocks(LockCursor("holdfast:*")).value();
  ASSERT_EQ(page.locks.size(), 1U);
  EXPECT_EQ(page.locks[0].takeover_of, "");
}

TEST_F(TakeoverTest, TheTakeoverLockIsNotCounted) {
  BlockingLock lock = alice_.TakeOver("a", token_, kLong).value();
  EXPECT_EQ(alice_.GetStats().value().held, 1U);
  ASSERT_THAT(lock.Release(), IsOk());
  const Stats stats = alice_.GetStats().value();
  EXPECT_EQ(stats.attempts, 0U);
  EXPECT_EQ(stats.acquired, 0U);
  EXPECT_EQ(stats.extended, 1U);
  EXPECT_EQ(stats.released, 1U);
  EXPECT_EQ(stats.held, 0U);
}

TEST_F(TakeoverTest, ATakeoverRightAfterADetachSucceeds) {
  for (int turn = 0; turn < 50; ++turn) {
    const BlockingClient& worker = turn % 4 < 2 ? alice_ : bob_;
    absl::StatusOr<BlockingLock> lock = worker.TakeOver("a", token_, kLong);
    ASSERT_THAT(lock, IsOk()) << "in turn " << turn;
    EXPECT_EQ(lock->Detach(), token_);
  }
}

TEST_F(TakeoverTest, AWaitingWorkerLearnsThatTheTaskIsDone) {
  BlockingLock lock = alice_.TakeOver("a", token_, kLong).value();
  std::thread second(
      [&] { EXPECT_THAT(bob_.TakeOver("a", token_, {.wait = kPatience}), FailsAs(IsLost)); });
  EXPECT_TRUE(Eventually([&] { return HasWaitingWorker(); }));
  EXPECT_THAT(lock.Release(), IsOk());
  second.join();
}

TEST_F(TakeoverTest, ACancelledOrUnusedTakeoverLeavesTheLockAlone) {
  std::optional<BlockingLock> lock = alice_.TakeOver("a", token_, kLong).value();
  std::stop_source cancel;
  std::thread second([&] {
    EXPECT_THAT(bob_.TakeOver("a", token_, {.wait = kPatience}, cancel.get_token()),
                StatusIs(absl::StatusCode::kCancelled));
  });
  EXPECT_TRUE(Eventually([&] { return HasWaitingWorker(); }));
  cancel.request_stop();
  second.join();

  lock->NotRun();
  lock.reset();
  EXPECT_TRUE(Eventually([&] { return TakeoverKey().empty(); }));
  EXPECT_TRUE(LockExists());
}

TEST_F(TakeoverTest, AWorkerThatHasLostTheLockDoesNotReleaseItUnderTheNext) {
  BlockingLock stalled = alice_.TakeOver("a", token_, {.ttl = 1s, .auto_extend = false}).value();
  BlockingLock next = bob_.TakeOver("a", token_, {.ttl = 30s, .wait = kPatience}).value();
  EXPECT_EQ(stalled.valid_for(), 0s);
  EXPECT_THAT(stalled.Release(), FailsAs(IsLost));
  ASSERT_THAT(alice_.Inspect("a"), IsOk());  // The server has executed all that Alice has sent.
  EXPECT_THAT(next.Extend(30s), IsOk());
}

TEST_F(TakeoverTest, TheLossOfEitherLockIsALoss) {
  BlockingLock lock = alice_.TakeOver("a", token_, kLong).value();
  ASSERT_EQ(server().Command({"DEL", TakeoverKey()}), "1");
  const absl::Status extended = lock.Extend(30s);
  EXPECT_THAT(extended, FailsAs(IsLost));
  EXPECT_THAT(extended.message(), Not(HasSubstr("takeover")));
  EXPECT_TRUE(lock.lost().stop_requested());

  BlockingLock next = bob_.TakeOver("a", token_, kLong).value();
  EXPECT_THAT(alice_.ReleaseByToken("a", token_), IsOk());
  EXPECT_THAT(next.Extend(30s), FailsAs(IsLost));
}

TEST_F(TakeoverTest, AutomaticExtensionKeepsBothLocksUntilMaxHold) {
  const std::string token = bob_.Acquire("b", {.ttl = 2s}).value().Detach();
  const auto start = std::chrono::steady_clock::now();
  const BlockingLock lock =
      alice_.TakeOver("b", token, {.ttl = 2s, .auto_extend = true, .max_hold = 3500ms}).value();
  ASSERT_TRUE(Eventually([&] { return lock.lost().stop_requested(); }));
  EXPECT_GT(std::chrono::steady_clock::now() - start, 3s);
}

TEST_F(TakeoverTest, ReadersAndPermitsCanBeTakenOver) {
  for (const AcquireOptions& mode :
       {AcquireOptions{.ttl = 30s, .shared = true}, AcquireOptions{.ttl = 30s, .max_holders = 2}}) {
    const std::string token = bob_.Acquire("b", mode).value().Detach();
    BlockingLock lock = alice_.TakeOver("b", token, kLong).value();
    EXPECT_THAT(bob_.TakeOver("b", token), FailsAs(IsHeldByOther));
    EXPECT_THAT(lock.Release(), IsOk());
    EXPECT_EQ(server().Command({"EXISTS", "lock:b"}), "0");
  }
}

TEST_F(TakeoverTest, AReleaseHandsTheLockToItsWaiter) {
  BlockingLock lock = alice_.TakeOver("a", token_, kLong).value();
  std::thread waiter([&] { EXPECT_THAT(bob_.Acquire("a", {.wait = kPatience}), IsOk()); });
  EXPECT_TRUE(Eventually([&] { return HasWaitingWorker(); }));
  EXPECT_THAT(lock.Release(), IsOk());
  waiter.join();
}

TEST_F(TakeoverTest, OptionsOfANewLockAreRefused) {
  EXPECT_THAT(alice_.TakeOver("a", token_, {.keep_for = 1h}), IsRefusedFor("keep_for"));
  EXPECT_THAT(alice_.TakeOver("a", token_, {.shared = true}), IsRefusedFor("cannot have a mode"));
  EXPECT_THAT(alice_.TakeOver("a", "secret"), IsRefusedFor("token"));
}

TEST(UndecidedTakeoverTest, ItWaitsForTheServerThatDecides) {
  Nodes nodes(3);
  const BlockingClient client = NewClient(nodes);
  const std::string token = client.Acquire("a", {.keep_for = 1h}).value().Detach();
  ASSERT_THAT(client.Inspect("a"), IsOk());  // All nodes have executed the earlier requests.
  nodes[0].Command({"DEL", "lock:a"});
  nodes[1].Kill();
  AwaitNodes(client, 2);
  EXPECT_THAT(client.TakeOver("a", token), FailsAs(IsUndecided));

  const auto await_proofs = [&](std::uint64_t count) {
    const std::uint64_t before = client.GetStats().value().extend_failed;
    EXPECT_TRUE(
        Eventually([&] { return client.GetStats().value().extend_failed >= before + count; }));
  };
  std::stop_source cancel;
  std::thread cancelled([&] {
    EXPECT_THAT(client.TakeOver("a", token, {.wait = kWaitForever}, cancel.get_token()),
                StatusIs(absl::StatusCode::kCancelled));
  });
  await_proofs(2);
  cancel.request_stop();
  cancelled.join();

  std::thread patient([&] { EXPECT_THAT(client.TakeOver("a", token, {.wait = 2min}), IsOk()); });
  await_proofs(2);
  nodes[1].Restart();
  patient.join();
}

TEST(LateReleaseTest, ItDoesNotDeleteTheLockUnderTheNextWorker) {
  Nodes nodes(1);
  Proxy proxy(nodes[0].port());
  const BlockingClient bob = NewClient(nodes, "bob");
  const BlockingClient alice = NewImpatientClient({.nodes = {"redis://" + proxy.address()}});
  const std::string token = bob.Acquire("a", {.keep_for = 1h}).value().Detach();

  BlockingLock first = alice.TakeOver("a", token, {.ttl = 2s, .auto_extend = false}).value();
  proxy.Refuse();
  proxy.ResetAt(token, Fate::kHeldBack);
  EXPECT_THAT(first.Release(), Not(IsOk()));
  BlockingLock next = bob.TakeOver("a", token, {.ttl = 30s, .wait = kPatience}).value();
  proxy.DeliverHeldBack();
  EXPECT_THAT(next.Extend(30s), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::takeover_test
