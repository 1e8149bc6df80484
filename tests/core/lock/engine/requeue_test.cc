// When a waiting call makes its attempt again, and what that attempt replaces
// (docs/internals/locks.md, Queues).
#include "core/suite.h"

namespace holdfast::core::requeue_test {
namespace {

using Arg = ShareArgument;

constexpr int kPrevious = 9;  // The index of this argument of `wait`.
constexpr AcquireOptions kWaiter = {.ttl = 30s, .wait = 60s};

class RequeueTest : public ::testing::Test {
 protected:
  explicit RequeueTest(bool fencing = true) : h_(Options(fencing)) { h_.Subscribe(); }
  static EngineOptions Options(bool fencing) {
    EngineOptions options = EngineHarness::OptionsFor(3);
    options.fencing = fencing;
    return options;
  }

  void Queue(AcquireOptions options = kWaiter, const std::string& name = "a") {
    h_.Acquire(options, {name});
    nonce_ = h_.At(0).script == "wait" ? h_.At(0).nonce() : h_.Asked(0, Arg::kNonce);
    for (int node = 0; node < 3; ++node) Refuse(node);
  }
  // Makes later calls for this name join its queue at once. No request may be unanswered.
  void FindBusy(const std::string& name) {
    h_.Acquire(kWaiter, {name});
    for (int node = 0; node < 3; ++node) Refuse(node);
    h_.Cancel();
    h_.AnswerAll("FOREIGN");
  }
  // The call is far back in the queue, so it polls rarely.
  void Refuse(int node) { h_.Answer(node, {"BUSY", ":29000", "bob", ":1", ":1", ":900", ":900"}); }
  void Tell(int node, const std::string& word) { h_.Notify(node, nonce_, word); }
  void TellInBurst(int node) {
    h_.engine()->OnNotification(node, nonce_ + ":5:4711:lock:a", h_.now(), /*persisted=*/false);
  }

  ShareHarness h_;
  std::string nonce_;
};

TEST_F(RequeueTest, AnAttemptNamesThePlaceOfThePreviousOne) {
  Queue();
  EXPECT_EQ(h_.history().back().arguments.at(kPrevious), "");
  Tell(0, "out");
  EXPECT_THAT(h_.At(0).arguments.at(kPrevious), StartsWith(nonce_ + ":"));
  EXPECT_THAT(h_.At(0).arguments.at(kPrevious), EndsWith(":30000:4711"));
}

TEST_F(RequeueTest, APermitNamesThePreviousPlaceWithItsSlot) {
  Queue({.wait = 60s, .max_holders = 1'000});
  const std::string place = h_.history().back().arguments.at(static_cast<int>(Arg::kPlace));
  Tell(0, "out");
  EXPECT_EQ(h_.Asked(0, Arg::kFence), nonce_ + place);
}

TEST_F(RequeueTest, GrantsInABurstAreRequestedAgainOnceAndForThatCallAlone) {
  FindBusy("a");
  FindBusy("b");
  Queue(kWaiter, "b");
  Queue();
  TellInBurst(0);
  EXPECT_EQ(h_.Waiting(0), "");
  Tell(1, "5");
  TellInBurst(2);
  EXPECT_FALSE(h_.done());
  ASSERT_EQ(h_.Waiting(0), "wait leave");
  h_.Grant(0);
  h_.Grant(1);
  EXPECT_TRUE(h_.acquired());
}

TEST_F(RequeueTest, AGrantInABurstOnAMinorityIsNotKept) {
  Queue();
  TellInBurst(0);
  h_.Advance(5ms);
  EXPECT_EQ(h_.Waiting(0), "wait leave");
}

TEST_F(RequeueTest, AGrantWithoutACounterIsRequestedAgainAtOnce) {
  Queue();
  Tell(0, "0");
  Tell(1, "0");
  EXPECT_FALSE(h_.done());
  EXPECT_EQ(h_.Waiting(0), "wait leave");
}

TEST_F(RequeueTest, AGrantAfterTheQuorumKeepsTheLockWhenAnotherNodeLosesIt) {
  Queue();
  Tell(0, "5");
  Tell(1, "5");
  h_.engine()->Observe(h_.id(), &h_);
  TellInBurst(2);
  EXPECT_EQ(h_.engine()->GetStats().held_without_spare, 1U);
  Tell(2, "5");
  EXPECT_EQ(h_.engine()->GetStats().held_without_spare, 0U);
  h_.Extend(h_.id(), 30s);
  h_.Absent(0);
  EXPECT_EQ(h_.losses(), 0);
}

TEST_F(RequeueTest, ALateGrantDoesNotCountAfterTheNodeHasDeniedTheLock) {
  Queue();
  Tell(0, "5");
  Tell(1, "5");
  h_.Extend(h_.id(), 30s);
  h_.Absent(2);
  Tell(2, "5");
  EXPECT_EQ(h_.engine()->GetStats().held_without_spare, 1U);
}

class RequeueWithoutFencingTest : public RequeueTest {
 protected:
  RequeueWithoutFencingTest() : RequeueTest(false) {}
};

TEST_F(RequeueWithoutFencingTest, AGrantWithACounterCounts) {
  Queue();
  Tell(0, "5");
  Tell(1, "6");
  ASSERT_TRUE(h_.acquired());
  EXPECT_EQ(h_.engine()->fence(h_.id()), 0);
}

TEST_F(RequeueTest, ANodeWhoseAdmissionFollowsItsSubscriptionGetsARequestAtOnce) {
  h_.Down(2);
  h_.Connect(2);
  h_.Acquire(kWaiter);
  for (int node = 0; node < 2; ++node) Refuse(node);
  h_.Admit(2);
  h_.Advance(0ms);
  EXPECT_EQ(h_.Waiting(2), "wait");
}

TEST_F(RequeueTest, AnEarlierExpiryBringsThePollForward) {
  Queue();
  Tell(0, "in40");
  Tell(1, "in45");
  h_.Advance(41ms);
  EXPECT_EQ(h_.Waiting(0), "");
  h_.Advance(1ms);
  EXPECT_EQ(h_.Waiting(0), "wait leave");
}

TEST_F(RequeueTest, AnAttemptThatLacksAnswersDoesNotHideTheHolder) {
  Queue({.wait = 40ms});
  Tell(0, "out");
  Tell(1, "out");
  Refuse(0);
  h_.Advance(40ms);
  EXPECT_TRUE(IsHeldByOther(h_.status())) << h_.status();
}

TEST_F(RequeueTest, EachReaderIsSentAtOnce) {
  for (int i = 0; i < 100; ++i) h_.Acquire({.wait = 60s, .shared = true});
  EXPECT_EQ(h_.sent().size(), 300U);
}

TEST_F(RequeueTest, AClientThatWaitsForManyNamesPollsMoreRarely) {
  constexpr int kNames = 600;
  for (int i = 0; i < kNames; ++i) FindBusy(std::to_string(i));
  for (int i = 0; i < kNames; ++i) h_.Acquire(kWaiter, {std::to_string(i)});
  for (; !h_.sent().empty(); h_.Advance(0ms)) {
    h_.Answer(h_.sent().front().node, {"BUSY", ":29000", "bob", ":1", ":1", ":1", ":1"});
  }
  h_.Advance(255ms);
  EXPECT_TRUE(h_.sent().empty());
  h_.Advance(345ms);
  EXPECT_EQ(h_.sent().size(), 6U * QueueRequestLimiter::kMaxUnansweredRequests)
      << "the others are put off";
  const std::uint64_t attempts = h_.engine()->GetStats().attempts;
  for (int node = 0; node < 2; ++node) Refuse(node);
  h_.Advance(0ms);
  EXPECT_EQ(h_.engine()->GetStats().attempts, attempts + 1) << "one call moves up";
}

TEST_F(RequeueTest, APollDoesNotOvertakeACallThatHasYetToJoinItsQueue) {
  for (int i = 0; i < QueueRequestLimiter::kMaxUnansweredRequests; ++i) FindBusy(std::to_string(i));
  FindBusy("last");
  FindBusy("a");
  Queue();
  Tell(0, "in40");
  for (int i = 0; i < QueueRequestLimiter::kMaxUnansweredRequests; ++i) {
    h_.Acquire(kWaiter, {std::to_string(i)});
  }
  h_.Acquire(kWaiter, {"last"});
  h_.Advance(45ms);  // The poll for "a" is due.
  for (const char* key : {"lock:last", "lock:a"}) {
    h_.history().clear();
    for (int node = 0; node < 3; ++node) Refuse(node);
    h_.Advance(0ms);
    ASSERT_FALSE(h_.history().empty());
    EXPECT_THAT(h_.history().front().keys, ::testing::Contains(key));
  }
}

TEST_F(RequeueTest, ACallIsPutOffForAtMostHalfOfAShortWait) {
  for (int i = 0; i < QueueRequestLimiter::kMaxUnansweredRequests; ++i) h_.Acquire(kWaiter);
  h_.history().clear();
  h_.Acquire(kWaiter);
  h_.Cancel();
  h_.Acquire({.wait = 400ms});
  h_.Advance(199ms);
  EXPECT_TRUE(h_.history().empty());
  h_.Advance(1ms);
  EXPECT_EQ(h_.history().size(), 3U);
}

TEST_F(RequeueTest, AGrantBesideAHolderWithAQuorumIsKeptUntilTheNextPoll) {
  h_.Acquire(kWaiter);
  h_.Grant(2);
  for (int node = 0; node < 2; ++node) Refuse(node);
  EXPECT_EQ(h_.engine()->GetStats().queued, 1U);
  h_.Advance(49ms);
  EXPECT_EQ(h_.Waiting(0), "");
  h_.Advance(591ms);
  EXPECT_EQ(h_.Waiting(0), "wait leave") << "the holder may want to repair its lock";
}

TEST_F(RequeueTest, OnlyOneOfManyRequestsTakesTheTextOfAScriptToANode) {
  for (int i = 0; i < 3; ++i) h_.Acquire(kWaiter);
  for (int i = 0; i < 3; ++i) h_.Error(0, "NOSCRIPT No matching script.");
  EXPECT_TRUE(h_.At(0).with_text);
  Refuse(0);
  EXPECT_FALSE(h_.At(0).with_text);
  h_.Error(0, "NOSCRIPT No matching script.");
  EXPECT_TRUE(h_.history().back().with_text) << "the node has forgotten the script again";
}

// The time of a reader's request is 0 if it may use the window for polling clients.
TEST(SubscribingTest, ACallPollsOnlyIfItsSubscriptionsDoNotCome) {
  ShareHarness h;
  h.Acquire({.wait = 60s, .retry_delay = 600ms, .retry_jitter = 0ms, .shared = true});
  for (const bool polls : {false, false, true}) {
    EXPECT_EQ(h.Asked(0, Arg::kTime) == "0", polls);
    for (int node = 0; node < 3; ++node) h.Busy(node);
    h.AnswerAll("ABSENT");
    h.Advance(600ms);
  }
}

// The second attempt of a client that has found the lock held, and has no subscriptions yet.
class DeniedQueueTest : public ::testing::Test {
 protected:
  DeniedQueueTest() {
    for (int node = 0; node < 3; ++node) h_.Up(node);
    h_.Acquire({.wait = 60s, .retry_delay = 200ms, .retry_jitter = 0ms});
    for (int node = 0; node < 3; ++node) h_.Busy(node);
    h_.AnswerAll("ABSENT");
  }

  EngineHarness h_{3};
};

TEST_F(DeniedQueueTest, TheNextAttemptDoesNotAskForAPlace) {
  h_.Advance(200ms);
  ASSERT_EQ(h_.Waiting(0), "wait");
  h_.Error(0, "NOPERM this user has no permissions to run the 'zadd' command");
  h_.Error(1, "NOPERM this user has no permissions to run the 'zadd' command");
  EXPECT_THAT(h_.Waiting(0), ::testing::StartsWith("acquire"));
}

// These attempts fail without any request, so no time passes between them.
TEST_F(DeniedQueueTest, ARefusedLoginBesideADeadNodeLeadsToAPause) {
  h_.engine()->OnNodeDown(0, {Vote::kDenied, "it refuses the password"}, h_.now());
  h_.Down(1);
  h_.Advance(200ms);
  EXPECT_EQ(h_.engine()->GetStats().attempts, 2U);
  EXPECT_FALSE(h_.done());
  h_.Up(1);
  h_.Advance(200ms);
  h_.Grant(1);
  h_.Grant(2);
  EXPECT_TRUE(h_.acquired()) << h_.status();
}

}  // namespace
}  // namespace holdfast::core::requeue_test
