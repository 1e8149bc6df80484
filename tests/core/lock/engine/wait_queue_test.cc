// Waiting in the queue of a lock (docs/internals/locks.md, Queues).
#include "core/suite.h"
#include "lock/core/failure.h"

namespace holdfast::core::wait_queue_test {
namespace {

constexpr int kNodes = 3;
constexpr int kClient = 7;  // Indices of the arguments of `wait`.
constexpr int kTicket = 8;

class QueueTest : public ::testing::Test {
 protected:
  // Calls for a lock that somebody else holds, until all nodes have the call in the queue.
  void Queue(AcquireOptions options = {.ttl = 10s, .wait = 60s}) {
    h_.Acquire(options);
    if (h_.channel().empty()) {
      for (int node = 0; node < kNodes; ++node) h_.Busy(node);
      AnswerReleases();
      for (int node = 0; node < kNodes; ++node) h_.engine()->OnListening(node, true, h_.now());
      h_.Advance(0ms);
    }
    for (int node = 0; node < kNodes; ++node) Refuse(node);
  }
  // Makes later calls for this name join its queue at once.
  void FindBusy(const std::string& name) {
    h_.Acquire({.wait = 60s}, {name});
    for (int node = 0; node < kNodes; ++node) h_.Busy(node);
    h_.Cancel();
    AnswerReleases();
  }
  void AnswerReleases() {
    for (int node = 0; node < kNodes; ++node) {
      while (h_.Waiting(node) == "release" || h_.Waiting(node) == "leave") h_.Absent(node);
    }
  }
  // Answers the last call, which is a wait.
  void Refuse(int node, std::string_view position = ":1") {
    ASSERT_THAT(h_.Waiting(node), StartsWith("wait"));
    nonce_ = h_.At(node).nonce();
    ticket_ = h_.At(node).arguments.at(kTicket);
    h_.Answer(node, {"BUSY", ":9000", "other:1", holder_counter_, ":1", position, ":7"});
  }
  void Tell(int node, std::string_view word = "5", std::string_view pass = EngineHarness::kPass) {
    const std::string text = nonce_ + ":" + std::string(word) + ":" + std::string(pass) + ":lock:a";
    h_.engine()->OnNotification(node, text, h_.now());
  }
  // Refuses all attempts for 10 s. Returns the number of calls that a node got.
  std::size_t CallsIn10s() {
    h_.history().clear();
    for (int step = 0; step < 1'000; ++step) {
      h_.Advance(10ms);
      for (int node = 0; node < kNodes; ++node) {
        while (h_.Waiting(node).starts_with("wait")) Refuse(node);
        while (h_.Waiting(node).starts_with("leave")) h_.Absent(node);
        while (h_.Waiting(node).starts_with("present")) h_.Answer(node, {"OK"});
      }
    }
    return h_.history().size() / kNodes;
  }

  Connected h_{kNodes};
  std::string nonce_;
  std::string ticket_;
  std::string holder_counter_ = ":1";
};

TEST_F(QueueTest, AClientSubscribesWhenItIsRefusedForTheFirstTime) {
  h_.Acquire({.wait = 60s});
  EXPECT_EQ(h_.Waiting(0), "wait") << "and overtakes nobody";
  EXPECT_EQ(h_.At(0).arguments.at(kClient), "") << "but takes no place yet";
  EXPECT_EQ(h_.channel(), "");
  h_.Busy(0);
  h_.Busy(1);
  EXPECT_THAT(h_.channel(), StartsWith("holdfast:to:"));
}

TEST_F(QueueTest, NoticesOfAQuorumAreTheLock) {
  Queue();
  EXPECT_EQ(h_.channel(), "holdfast:to:" + h_.history().back().arguments.at(kClient));
  const TimePoint asked = h_.now();
  h_.Advance(90ms);
  Tell(0);
  EXPECT_FALSE(h_.done());
  Tell(2);
  ASSERT_TRUE(h_.acquired());
  EXPECT_EQ(h_.engine()->fence(h_.id()), 5);
  h_.engine()->Observe(h_.id(), &h_);
  EXPECT_LT(h_.valid_until(), asked + 10s) << "the validity counts from the request";
  EXPECT_EQ(h_.Waiting(0) + h_.Waiting(1) + h_.Waiting(2), "") << "and takes no further call";
}

TEST_F(QueueTest, NoticesOfOneNodeAreNotTheLock) {
  Queue();
  Tell(0);
  Tell(0);
  Tell(0, "6");
  EXPECT_FALSE(h_.done());
}

TEST_F(QueueTest, ANoticeOfAnotherServerOfThatNameDoesNotCount) {
  Queue();
  Tell(0);
  Tell(1, "5", "4712");
  EXPECT_FALSE(h_.done());
}

TEST_F(QueueTest, ANoticeDoesNotCountWhereTheConnectionBroke) {
  Queue();
  h_.Down(1);
  Tell(0);
  Tell(1);
  EXPECT_FALSE(h_.done());
}

TEST_F(QueueTest, RubbishIsNoNotice) {
  Queue();
  Tell(0);
  for (const std::string_view word : {"", "-1", "0", "x", "9007199254740993", "5 "}) Tell(1, word);
  for (const std::string_view text : {"", ":", ":::", "a:b:c:d", "::::::"}) {
    h_.engine()->OnNotification(1, text, h_.now());
  }
  h_.engine()->OnNotification(1, nonce_, h_.now());
  EXPECT_FALSE(h_.done());
}

// The round of the first call is over by then, and the second call may use its place in memory.
TEST_F(QueueTest, ANoticeCountsForNoOtherCall) {
  Queue();
  Tell(0, "5");
  Tell(1, "7");
  ASSERT_EQ(h_.Waiting(0), "finalise");
  const std::string first = nonce_;
  h_.Acquire({.wait = 60s});
  Refuse(1);
  Refuse(2);
  nonce_ = first;
  Tell(2, "8");
  nonce_ = h_.history().back().nonce();
  Tell(1, "8");
  EXPECT_FALSE(h_.done());
}

TEST_F(QueueTest, ATurnThatComesLateIsAskedForAnew) {
  Queue();
  h_.Freeze(3s);
  h_.history().clear();
  Tell(0);
  Tell(1);
  EXPECT_FALSE(h_.done());
  ASSERT_GE(h_.history().size(), 6U);
  EXPECT_EQ(h_.history()[0].script, "wait") << "goes out first, so that it gets the lock";
  EXPECT_EQ(h_.history()[0].arguments.at(kTicket), ticket_);
  EXPECT_EQ(h_.Waiting(0), "wait leave");
}

TEST_F(QueueTest, ALockThatIsLeftToOthersIsAskedForLater) {
  Queue();
  h_.history().clear();
  Tell(0, "way");
  h_.Advance(299ms);
  EXPECT_TRUE(h_.history().empty());
  h_.Advance(1ms);
  EXPECT_EQ(h_.Waiting(0), "wait leave");
}

TEST_F(QueueTest, AWaitCostsANodeAboutOneCommandASecond) {
  Queue();
  CallsIn10s();
  EXPECT_THAT(CallsIn10s(), AllOf(Ge(5), Le(12)));
}

// Clients that ignore the queue take the lock from each other by polling.
TEST_F(QueueTest, ACallerThatIsOvertakenLooksAsOftenAsAPollingClient) {
  Queue();
  CallsIn10s();
  holder_counter_ = ":2";
  CallsIn10s();
  EXPECT_GE(CallsIn10s(), 2 * 50U) << "a look is a wait and a leave";
}

TEST_F(QueueTest, AFreeLockTakesOneAttemptWhereOneNodeIsNearAndTheOthersAreFar) {
  h_.Acquire({.wait = 60s});
  h_.Grant(0);
  h_.Advance(800ms);
  ASSERT_EQ(h_.Waiting(1), "wait");
  h_.Grant(1);
  EXPECT_TRUE(h_.acquired());
}

TEST_F(QueueTest, ASilentNodeDoesNotDelayTheNextLook) {
  Queue();
  Tell(0, "out");
  for (const int node : {0, 1}) {
    Refuse(node);
    h_.Absent(node);
  }
  h_.Advance(250ms);
  EXPECT_EQ(h_.Waiting(0), "wait leave");
}

// The attempt is judged again when the time for its answers is over, 2 s after the request.
TEST_F(QueueTest, TheLookAtTheEndOfALeaseIsNotPutOff) {
  Queue();
  h_.Freeze(20s);
  h_.Advance(0ms);
  for (int node = 0; node < kNodes; ++node) {
    while (!h_.Waiting(node).empty()) {
      if (h_.At(node).script != "wait") {
        h_.Absent(node);
      } else {
        h_.Answer(node, {"BUSY", ":3000", "other:1", ":1", ":1", ":3", ":3"});
      }
    }
  }
  h_.Advance(2'990ms);
  EXPECT_THAT(h_.Waiting(0), ::testing::Not(HasSubstr("wait")));
  h_.Advance(60ms);
  EXPECT_THAT(h_.Waiting(0), HasSubstr("wait"));
}

TEST_F(QueueTest, AnAnswerDoesNotPutOffTheRequestAfterANewSubscription) {
  Queue();
  h_.engine()->OnListening(2, false, h_.now());
  Tell(0, "out");
  h_.engine()->OnListening(2, true, h_.now());
  for (int node = 0; node < kNodes; ++node) Refuse(node, node == 2 ? ":0" : ":1");
  AnswerReleases();
  h_.Advance(0ms);
  EXPECT_EQ(h_.Waiting(2), "wait leave");
}

TEST_F(QueueTest, QueuesAgainAtOnceIfSubscriptionsBreakAndReturnInOneTurn) {
  Queue({.ttl = 10s, .wait = 60s, .retry_delay = 10s});
  {
    const auto engine = h_.engine();
    for (const bool listening : {false, true}) {
      for (int node = 0; node < kNodes; ++node) engine->OnListening(node, listening, h_.now());
    }
  }
  h_.Advance(0ms);
  EXPECT_THAT(h_.Waiting(0), HasSubstr("wait"));
}

TEST_F(QueueTest, ACallerBehindTheFirstAsksSoonAfterAWay) {
  Queue();
  Tell(0, "behind");
  h_.Advance(300ms);
  EXPECT_EQ(h_.Waiting(0), "");
  h_.Advance(50ms);
  EXPECT_EQ(h_.Waiting(0), "wait leave");
}

TEST_F(QueueTest, ACallerThatLostALateTurnRefreshesTheNextLateTurn) {
  Queue();
  for (int turn = 0; turn < 2; ++turn) {
    h_.Freeze(2'600ms);
    Tell(0);
    Tell(1);
    ASSERT_FALSE(h_.done());
    CallsIn10s();
  }
}

TEST_F(QueueTest, StatisticsHaveThePlaceAndTheTimeWaited) {
  Queue();
  h_.Hold({}, {"free"});
  Stats stats = h_.engine()->GetStats();
  EXPECT_EQ(stats.queued, 1U);
  EXPECT_EQ(stats.queue_position, 1U);
  EXPECT_EQ(stats.queue_length, 7U);
  h_.Advance(40ms);
  Tell(0);
  Tell(1);
  stats = h_.engine()->GetStats();
  EXPECT_EQ(stats.queued + stats.queue_position + stats.queue_length, 0U);
  EXPECT_EQ(stats.acquire.count, 2U);
  EXPECT_EQ(stats.queue_wait.count, 1U);
  EXPECT_EQ(stats.queue_wait.max, 40ms);
}

TEST_F(QueueTest, AnUnwantedTurnIsGivenBack) {
  Queue();
  nonce_ = std::string(32, 'e');
  Tell(0);
  EXPECT_THAT(h_.Waiting(0), AnyOf(HasSubstr("release"), HasSubstr("leave")));
  EXPECT_EQ(h_.At(0).nonce(), nonce_);
  EXPECT_EQ(h_.engine()->GetStats().released, 0U) << "no caller had that lock";
}

TEST_F(QueueTest, ADetachedLockLeavesTheQueuesAndKeepsItsKeys) {
  Queue();
  Tell(0);
  Tell(1);
  ASSERT_TRUE(h_.acquired());
  h_.engine()->Forget(h_.id(), h_.now());
  EXPECT_EQ(h_.Waiting(0) + h_.Waiting(1), "");
  ASSERT_EQ(h_.Waiting(2), "leave");
  EXPECT_EQ(h_.At(2).arguments.back(), "keep");
  h_.Absent(2);
  Tell(2);
  EXPECT_EQ(h_.Waiting(2), "") << "whoever took the lock over has that key, too";
}

TEST_F(QueueTest, AWaitThatEndsNamesTheHolderAndLeavesTheQueue) {
  Queue({.ttl = 10s, .wait = 300ms});
  h_.Advance(300ms);
  ASSERT_TRUE(h_.done());
  EXPECT_THAT(std::string(h_.status().message()), HasSubstr("held by other:1"));
  EXPECT_THAT(h_.Waiting(0), HasSubstr("leave"));
}

TEST_F(QueueTest, AWaitThatNeverGotAQuorumNamesTheSilentNodes) {
  h_.Acquire({.wait = 500ms});
  h_.Grant(0);
  h_.Advance(500ms);
  ASSERT_TRUE(h_.done());
  EXPECT_THAT(std::string(h_.status().message()), HasSubstr("n1 no answer"));
}

TEST_F(QueueTest, WhoeverGotTheLockWithoutWaitingHandsItOver) {
  const LeaseId id = h_.Hold({.ttl = 10s});
  h_.Release(id);
  ASSERT_EQ(h_.Waiting(0), "release");
  for (int node = 0; node < kNodes; ++node) h_.AnswerText(node, ":-2");
  EXPECT_FALSE(h_.released().has_value());
  EXPECT_EQ(h_.Waiting(0), "leave");
  EXPECT_EQ(h_.At(0).arguments, h_.At(1).arguments) << "with the same hint, for equal counters";
  for (int node = 0; node < kNodes; ++node) h_.Deleted(node);
  EXPECT_TRUE(h_.released()->ok());
}

// The release needed the text of another script.
TEST_F(QueueTest, AServerThatForgotItsScriptsIsGivenTheHandOversText) {
  h_.Release(h_.Hold({.ttl = 10s}));
  h_.Error(0, "NOSCRIPT No matching script.");
  h_.AnswerText(0, ":-2");
  h_.Error(0, "NOSCRIPT No matching script.");
  ASSERT_EQ(h_.Waiting(0), "leave");
  EXPECT_TRUE(h_.At(0).with_text);
}

// The answer to the first question showed that the lock was held.
TEST_F(QueueTest, ALockThatEndsBeforeItsHandOverWasHeld) {
  const LeaseId id = h_.Hold({.ttl = 10s});
  h_.Release(id);
  for (int node = 0; node < kNodes; ++node) h_.AnswerText(node, ":-2");
  for (int node = 0; node < kNodes; ++node) h_.Absent(node);
  EXPECT_TRUE(h_.released()->ok()) << *h_.released();
}

// Both names are wanted, and b is held.
TEST_F(QueueTest, ACallForSeveralNamesWaitsForTheOneThatIsHeld) {
  const auto refuse = [this] {
    for (int node = 0; node < kNodes; ++node) {
      h_.Answer(node, {"BUSY", ":9000", "other:1", ":1", ":2"});
    }
    AnswerReleases();
  };
  h_.Acquire({.ttl = 10s, .wait = 60s}, {"a", "b"});
  EXPECT_EQ(h_.Waiting(0), "acquire_all");
  refuse();
  for (int node = 0; node < kNodes; ++node) h_.engine()->OnListening(node, true, h_.now());
  h_.Advance(0ms);
  for (int node = 0; node < kNodes; ++node) {
    EXPECT_EQ(h_.At(node).keys.at(1), "lock:b");
    Refuse(node);
  }
  Tell(0);
  Tell(1);
  EXPECT_FALSE(h_.done()) << "it has one name of two";
  ASSERT_EQ(h_.Waiting(0), "leave acquire_all");
  EXPECT_EQ(h_.At(0).arguments.at(2), "") << "nobody else is to get b";
  EXPECT_EQ(h_.history().back().keys.size(), 5U);
  for (int node = 0; node < kNodes; ++node) {
    h_.Deleted(node);
    h_.Answer(node, {"OK", ":7", ":7"});
  }
  EXPECT_TRUE(h_.acquired());
}

// Node 0 has a key of a, and node 1 has a key of b. Each name alone is free on a quorum.
class NamesOnMinoritiesTest : public QueueTest {
 protected:
  void SetUp() override {
    h_.Acquire({.ttl = 10s, .wait = 60s}, {"a", "b"});
    AnswerCalls();
    for (int node = 0; node < kNodes; ++node) h_.engine()->OnListening(node, true, h_.now());
    for (int step = 0; step < 20; ++step) {
      h_.Advance(1ms);
      AnswerCalls();
    }
  }
  void AnswerCalls() {
    while (!h_.sent().empty()) {
      const Sent call = h_.sent().front();
      if (call.script == "wait" && call.node == 0) awaited_ += call.keys.at(1).back();
      const bool has_key = call.keys.at(1) == (call.node == 0 ? "lock:a" : "lock:b");
      if (call.script == "release" || call.script == "leave") {
        h_.Absent(call.node);
      } else if (call.node < 2 && (call.script == "acquire_all" || has_key)) {
        h_.Answer(call.node, {"BUSY", ":9000", "other:1", ":1", call.node == 0 ? ":1" : ":2"});
      } else if (call.script == "wait") {
        h_.Grant(call.node);
      } else {
        h_.Answer(call.node, {"OK", ":1", ":1"});
      }
    }
  }

  std::string awaited_;  // The names for which the call has queued.
};

TEST_F(NamesOnMinoritiesTest, TheCallTriesEachQueueAndThenPauses) {
  EXPECT_EQ(awaited_, "aba");
  h_.Advance(300ms);
  AnswerCalls();
  EXPECT_EQ(awaited_, "abab");
}

// Nodes 0 and 1 have different grants, and node 2 grants each attempt.
class MinorityTest : public QueueTest {
 protected:
  void SetUp() override {
    Queue();
    Tell(2);
    for (int split = 0; split < 10; ++split) {
      AwaitAttempt();
      AnswerAttempt(":9000");
    }
    AwaitAttempt();
  }
  // Returns how long the caller has paused.
  milliseconds AwaitAttempt() {
    const TimePoint start = h_.now();
    while (h_.Waiting(0).find("wait") == std::string::npos) h_.Advance(1ms);
    return std::chrono::floor<milliseconds>(h_.now() - start);
  }
  void AnswerAttempt(std::string_view pttl) {
    for (int node = 0; node < kNodes; ++node) {
      while (!h_.Waiting(node).empty()) {
        if (h_.At(node).script != "wait") {
          h_.Absent(node);
        } else if (node == 2) {
          h_.Grant(node);
        } else {
          h_.Answer(node, {"BUSY", pttl, "other:1", node == 0 ? ":1" : ":2", ":1", ":1", ":1"});
        }
      }
    }
  }
};

TEST_F(MinorityTest, TheCallerAsksAgainWhenTheHoldersLeaseEnds) {
  AnswerAttempt(":100");
  EXPECT_THAT(AwaitAttempt(), AllOf(Ge(100ms), Le(110ms)));
}

TEST_F(MinorityTest, ASlowAnswerDoesNotMultiplyThePause) {
  h_.Advance(200ms);
  AnswerAttempt(":9000");
  EXPECT_EQ(AwaitAttempt(), 640ms);
}

// Without a pass the node deletes the key, but hands nothing over.
TEST_F(QueueTest, AReleaseBeforeTheAdmissionIsRepeatedWithThePass) {
  const LeaseId id = h_.Hold({.wait = 60s});
  for (const int node : {0, 1}) h_.Down(node);
  h_.Release(id);
  for (const int node : {0, 1}) {
    h_.Connect(node);
    ASSERT_EQ(h_.Waiting(node), "admit leave");
    h_.Admit(node);
    EXPECT_EQ(h_.At(node).arguments.at(2), "");
    h_.Deleted(node);
    ASSERT_EQ(h_.Waiting(node), "leave");
    EXPECT_EQ(h_.At(node).arguments.at(2), EngineHarness::kPass);
    h_.Absent(node);
  }
  h_.Deleted(2);
  h_.Advance(2s);
  EXPECT_EQ(h_.Waiting(0) + h_.Waiting(1), "");
  EXPECT_TRUE(h_.released()->ok());
}

TEST_F(QueueTest, ALockThatIsGrantedLateIsExtendedInTime) {
  h_.Acquire({.ttl = 1s, .auto_extend = true});
  h_.Advance(700ms);
  for (int node = 0; node < kNodes; ++node) h_.Grant(node);
  ASSERT_TRUE(h_.acquired());
  h_.Advance(100ms);
  EXPECT_EQ(h_.Waiting(0), "extend");
}

TEST_F(QueueTest, WithoutTheRightsForQueuesACallTriesWithoutThem) {
  h_.Acquire({.wait = 60s});
  for (int node = 0; node < kNodes; ++node) {
    h_.Error(node, "ERR The user executing the script can't run this command or subcommand");
  }
  EXPECT_FALSE(h_.done());
  EXPECT_THAT(h_.Waiting(0), HasSubstr("acquire"));
}

TEST_F(QueueTest, ADenialAffectsOneCallForAWhile) {
  Queue();
  FindBusy("denied");
  FindBusy("b");
  h_.Acquire({.wait = 60s}, {"denied"});
  for (int node = 0; node < kNodes; ++node) h_.Error(node, "NOPERM No permissions to access a key");
  ASSERT_THAT(h_.Waiting(0), StartsWith("acquire"));
  h_.AnswerAll("ABSENT");
  h_.Acquire({.wait = 60s}, {"b"});
  EXPECT_THAT(h_.history().back().script, "wait");
  EXPECT_NE(h_.history().back().arguments.at(kClient), "");
  h_.Advance(5s);
  const auto queues = [](const Sent& sent) {
    return sent.script == "wait" && sent.keys.at(1) == "lock:denied";
  };
  EXPECT_TRUE(std::ranges::any_of(h_.sent(), queues));
}

TEST_F(QueueTest, ARefusedSubscriptionIsTriedAgainFromTimeToTime) {
  Queue();
  h_.engine()->OnListening(2, false, h_.now());
  h_.subscribed().clear();
  CallsIn10s();
  EXPECT_THAT(h_.subscribed(), AllOf(::testing::Each(2), ::testing::SizeIs(AnyOf(1, 2))));
}

class PollingReportTest : public ::testing::Test {
 protected:
  PollingReportTest() { log_.Take(); }

  EngineOptions Options() {
    EngineOptions options = EngineHarness::OptionsFor(kNodes);
    options.observer = &log_;
    return options;
  }

  EventLog log_;
  Connected h_{Options()};
};

TEST_F(PollingReportTest, ComesOnceWhenTooFewNodesCanNotify) {
  h_.engine()->OnSubscriptionFailed(0, "full");
  EXPECT_THAT(log_.Take(), IsEmpty()) << "the other two are a quorum";
  h_.engine()->OnListening(0, true, h_.now());
  h_.engine()->OnSubscriptionFailed(1, "full");
  EXPECT_THAT(log_.Take(), IsEmpty()) << "the first has recovered";
  h_.engine()->OnSubscriptionFailed(2, "full");
  EXPECT_THAT(log_.Take(), ElementsAre(AllOf(StartsWith("polling "), HasSubstr(": full"))));
  h_.engine()->OnSubscriptionFailed(1, "full");
  EXPECT_THAT(log_.Take(), IsEmpty());
}

TEST_F(PollingReportTest, DoesNotRepeatAnOutage) {
  for (const int node : {0, 1}) h_.Down(node);
  log_.Take();
  for (const int node : {0, 1}) h_.engine()->OnSubscriptionFailed(node, "connection refused");
  EXPECT_THAT(log_.Take(), IsEmpty());
}

TEST_F(PollingReportTest, ComesIfASubscriptionCannotBeRenewed) {
  const std::string node = Options().admission.nodes[1];
  for (const int index : {0, 1}) h_.engine()->OnListening(index, true, h_.now());
  for (const int index : {0, 1}) h_.engine()->OnSubscriptionFailed(index, node + ": full");
  EXPECT_THAT(log_.Take(), ElementsAre("polling " + node + ": full"));
}

TEST_F(PollingReportTest, DoesNotComeIfTheAclMayHaveDeniedTheLockItself) {
  h_.Acquire({.wait = 60s});
  for (int node = 0; node < kNodes; ++node) h_.Error(node, "NOPERM No permissions to access a key");
  EXPECT_THAT(log_.Take(), IsEmpty());
}

TEST_F(PollingReportTest, ComesIfTheAclDeniesTheQueue) {
  h_.Acquire({.wait = 60s});
  for (int node = 0; node < kNodes; ++node) {
    h_.Error(node, "ERR The user executing the script can't run this command or subcommand");
  }
  EXPECT_THAT(log_.Take(), ElementsAre(AllOf(StartsWith("polling "), HasSubstr("can't run"))));
  EXPECT_THAT(QueueUnavailableText("a:1", "full"), HasSubstr("on a:1: full"));
}

TEST_F(QueueTest, ANewConnectionGetsNewRandomBytesAndANewNameInQueues) {
  Queue();
  const std::string old_name = h_.history().back().arguments.at(kClient);
  const int discards = h_.discards();
  h_.Down(0);
  h_.Up(0);
  EXPECT_GT(h_.discards(), discards);
  EXPECT_NE(h_.channel(0), h_.channel(1));
  h_.Advance(0ms);
  const Sent& wait = h_.At(0);
  EXPECT_EQ(h_.channel(0), "holdfast:to:" + wait.arguments.at(kClient));
  EXPECT_THAT(wait.arguments.at(kTicket + 1), StartsWith(nonce_ + ":" + old_name + ":"))
      << "the old place is replaced";
}

TEST_F(QueueTest, AGrantToAnUnknownAttemptIsNotReleasedOnALaterConnection) {
  Queue();
  nonce_ = std::string(32, 'c');
  Tell(0);
  EXPECT_EQ(h_.Waiting(0) + h_.Waiting(1) + h_.Waiting(2), "release");
  h_.Down(0);
  h_.Connect(0);
  EXPECT_EQ(h_.Waiting(0), "admit");
}

// R4: the extension was executed before the hand-over if it was sent before the notification came.
TEST_F(QueueTest, ARefusalThatANotificationHasOvertakenIsNoDeletion) {
  for (const bool overtaken : {true, false}) {
    Queue();
    Tell(0);
    Tell(1);
    if (!overtaken) Tell(2);
    h_.Extend(h_.id(), 10s);
    if (overtaken) Tell(2);
    h_.AnswerText(2, "FOREIGN");
    h_.Extended(0);
    h_.Extended(1);
    EXPECT_EQ(h_.Waiting(2), overtaken ? "repair" : "");
    h_.AnswerAll("EXTENDED");
  }
}

TEST_F(QueueTest, UnfairCallsAndJobsTakeNoPlace) {
  Queue();
  h_.Acquire({.wait = 60s, .fair = false});
  EXPECT_EQ(h_.Waiting(0), "acquire");
  h_.Acquire({.wait = 60s}, {"a", "b"});
  EXPECT_EQ(h_.Waiting(0), "acquire acquire_all");
  h_.Acquire();
  EXPECT_EQ(h_.Waiting(0), "acquire acquire_all acquire");
}

// A ticket by the machine's uptime would be before those of all other clients.
TEST(TicketTest, ACallFromBeforeAnyConnectionQueuesByTheClocksOfTheNodes) {
  EngineHarness h(kNodes);
  const auto began_us = (FloorMs(h.now()) + EngineHarness::kClockOffsetMs) * 1'000;
  h.Acquire({.wait = 60s});
  h.Advance(10ms);
  for (int node = 0; node < kNodes; ++node) h.Up(node);
  h.Advance(0ms);
  EXPECT_EQ(h.At(0).arguments.at(kClient), "") << "no place without a ticket";
  for (int node = 0; node < kNodes; ++node) h.Busy(node);
  h.AnswerAll("ABSENT");
  for (int node = 0; node < kNodes; ++node) h.engine()->OnListening(node, true, h.now());
  h.Advance(0ms);
  ASSERT_EQ(h.Waiting(0), "wait");
  EXPECT_EQ(h.At(0).arguments.at(kTicket), std::to_string(began_us));
}

TEST_F(QueueTest, TheReplyToAReleaseMayNotifyTheNextCallerOfTheClient) {
  Queue();
  for (int node = 0; node < kNodes; ++node) Tell(node);
  const LeaseId first = h_.id();
  Queue();
  h_.Release(first);
  const std::string notice = nonce_ + ":6:" + std::string(EngineHarness::kPass) + ":lock:a";
  h_.AnswerText(0, notice);
  EXPECT_EQ(h_.engine()->GetStats().held, 0U);
  h_.AnswerText(1, notice);
  EXPECT_EQ(h_.engine()->GetStats().held, 1U);
  EXPECT_EQ(h_.engine()->fence(h_.id()), 6);
}

// The timer of the old attempt would end the new one, which waits for its answers.
TEST_F(QueueTest, AnAttemptThatCannotQueueAnyMoreIsNotCutShort) {
  Queue();
  h_.Freeze(1s);
  Tell(0);
  for (const int node : {0, 1}) h_.engine()->OnListening(node, false, h_.now());
  Tell(2, "out");
  ASSERT_EQ(h_.Waiting(2), "acquire leave");
  h_.Advance(100ms);
  EXPECT_EQ(h_.Waiting(2), "acquire leave");
}

TEST_F(QueueTest, ExtensionsOfLocksFromQueuesAreJoined) {
  Queue();
  Tell(0);
  Tell(1);
  const LeaseId first = h_.id();
  FindBusy("b");
  const LeaseId second = h_.Hold({.wait = 60s}, {"b"});
  {
    const auto turn = h_.engine();
    for (const LeaseId id : {first, second}) h_.Extend(id, 10s);
    for (const LeaseId id : {first, second}) h_.Release(id);
  }
  ASSERT_EQ(h_.Waiting(0), "extend extend leave leave");
  EXPECT_EQ(h_.At(0).together, 2U);
  EXPECT_EQ(h_.history().back().together, 1U) << "each release names its own place";
}

}  // namespace
}  // namespace holdfast::core::wait_queue_test
