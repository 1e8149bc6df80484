// How a call keeps its lock on all nodes, and what it reports (docs/internals/kept.md, K7 and K8).
#include "core/suite.h"

namespace holdfast::core::kept_locks_test {
namespace {

const AcquireOptions kKept = {.ttl = 10s, .keep_for = 1h};
const AcquireOptions kPolling = {.ttl = 10s, .wait = 5s, .fair = false, .keep_for = 1h};

EngineOptions ObservedBy(Observer& observer, int nodes = 3) {
  EngineOptions options = EngineHarness::OptionsFor(nodes);
  options.observer = &observer;
  return options;
}

auto WarnsOf(const std::string& nodes) {
  return Contains(AllOf(HasSubstr("no spare"), HasSubstr("missing on " + nodes + ".")));
}
auto WarnsOfNothing() { return Not(Contains(HasSubstr("no spare"))); }

class KeptLocksTest : public testing::Test {
 protected:
  // Node 2 refuses the attempt, and answers the first extension last.
  void GrantOnTwo(const AcquireOptions& options = kKept) {
    h_.Acquire(options);
    h_.Grant(0);
    h_.Grant(1);
    h_.Busy(2);
    ExtendOnTwo();
  }
  void ExtendOnTwo() {
    h_.Extended(0);
    h_.Extended(1);
  }
  void RefuseAsKept(int node, std::string_view pttl = ":3600000") {
    h_.Answer(node, {"BUSY", pttl, "alice", ":1", ":1", ":0", ":0", ":-1", ":-1", ":0", ":1"});
  }
  // All connections break while the nodes may keep the lock.
  void CutOffWhileKeeping(const AcquireOptions& options) {
    h_.Acquire(options);
    h_.AnswerAll(":1");
    for (int node = 0; node < 3; ++node) h_.Down(node);
  }
  Failure failure() const { return GetFailure(h_.status()).value_or(Failure()); }

  EventLog log_;
  Connected h_{ObservedBy(log_)};
};

TEST_F(KeptLocksTest, CallWaitsForTheSlowestNode) {
  h_.Acquire(kKept);
  h_.AnswerAll(":1");
  ExtendOnTwo();
  h_.Advance(15ms);
  EXPECT_FALSE(h_.done());
  h_.Extended(2);
  EXPECT_TRUE(h_.acquired());
  EXPECT_THAT(h_.sent(), IsEmpty());
  EXPECT_THAT(log_.Take(), WarnsOfNothing());
}

TEST_F(KeptLocksTest, LongWaitForANodeCostsNoKeptTime) {
  h_.Acquire(kKept);
  h_.AnswerAll(":1");
  ExtendOnTwo();
  h_.Advance(800ms);
  h_.Extended(2);
  ASSERT_EQ(h_.Waiting(0), "extend");
  ExtendOnTwo();
  EXPECT_TRUE(h_.acquired());
  EXPECT_THAT(log_.Take(), WarnsOfNothing());
}

TEST_F(KeptLocksTest, NodeThatLacksTheLockIsRepairedUntilItsRivalHasGone) {
  GrantOnTwo();
  h_.AnswerText(2, "FOREIGN");
  ASSERT_EQ(h_.Waiting(2), "repair extend");
  EXPECT_EQ(h_.At(2).arguments.front(), "3600000");
  h_.AnswerText(2, "FOREIGN");
  ExtendOnTwo();
  h_.Absent(2);
  EXPECT_EQ(h_.Waiting(2), "repair") << "the next extension follows a pause";
  h_.Extended(2);
  h_.Advance(5ms);
  h_.AnswerAll("EXTENDED");
  EXPECT_TRUE(h_.acquired());
  EXPECT_THAT(log_.Take(), WarnsOfNothing());
}

TEST_F(KeptLocksTest, RepairIsResentIfTheNodeLacksItsScript) {
  GrantOnTwo();
  h_.Absent(2);
  h_.Error(2, "NOSCRIPT No matching script");
  EXPECT_EQ(h_.Waiting(2), "extend repair");
}

TEST_F(KeptLocksTest, KeyThatStaysCostsOneSecondAndFewRequests) {
  const TimePoint start = h_.now();
  GrantOnTwo();
  while (!h_.done() && h_.now() < start + 2s) {
    while (!h_.sent().empty()) {
      const int node = h_.sent().front().node;
      h_.AnswerText(node, node == 2 ? "FOREIGN" : "EXTENDED");
    }
    if (!h_.done()) h_.Advance(1ms);
  }
  EXPECT_TRUE(h_.acquired());
  EXPECT_EQ(h_.now(), start + 1s);
  EXPECT_LT(h_.history().size(), 100U);
  EXPECT_THAT(log_.Take(), WarnsOf("n2"));
}

TEST_F(KeptLocksTest, WaitForASilentNodeEndsWithAFreshKeptTime) {
  h_.Acquire(kKept);
  h_.AnswerAll(":1");
  ExtendOnTwo();
  h_.Advance(1s);
  ASSERT_EQ(h_.Waiting(0), "extend");
  EXPECT_EQ(h_.At(0).arguments.at(1), "3600000");
  ExtendOnTwo();
  EXPECT_TRUE(h_.acquired());
  EXPECT_THAT(log_.Take(), WarnsOf("n2")) << "its key lasts only for the ttl";
}

TEST_F(KeptLocksTest, ShortWaitOfTheCallerBoundsTheStage) {
  GrantOnTwo({.ttl = 10s, .wait = 100ms, .fair = false, .keep_for = 1h});
  h_.Advance(50ms);
  ExtendOnTwo();
  EXPECT_TRUE(h_.acquired());
}

TEST_F(KeptLocksTest, NodeThatIsDownIsNotAwaited) {
  h_.Down(2);
  h_.Acquire(kKept);
  h_.AnswerAll(":1");
  ExtendOnTwo();
  EXPECT_TRUE(h_.acquired());
  EXPECT_THAT(log_.Take(), WarnsOf("n2"));
}

TEST_F(KeptLocksTest, NodeThatFailsItsRepairIsNotAwaited) {
  GrantOnTwo();
  h_.Absent(2);
  h_.Error(2, "OOM command not allowed");
  ExtendOnTwo();
  EXPECT_TRUE(h_.acquired());
  EXPECT_THAT(log_.Take(), WarnsOf("n2"));
}

TEST_F(KeptLocksTest, NodeThatReconnectsIsAwaited) {
  h_.Acquire(kKept);
  h_.AnswerAll(":1");
  h_.Interrupt(2);
  ExtendOnTwo();
  ASSERT_FALSE(h_.done());
  h_.Up(2);
  ExtendOnTwo();
  h_.Advance(5ms);
  h_.AnswerAll("EXTENDED");
  EXPECT_TRUE(h_.acquired());
  EXPECT_THAT(log_.Take(), WarnsOfNothing());
}

TEST_F(KeptLocksTest, DeletedKeyIsNotRestored) {
  h_.Acquire(kKept);
  h_.AnswerAll(":1");
  ExtendOnTwo();
  h_.Absent(2);
  EXPECT_TRUE(h_.acquired());
  EXPECT_THAT(h_.sent(), IsEmpty());
  EXPECT_THAT(log_.Take(), WarnsOf("n2"));
}

TEST_F(KeptLocksTest, FurtherExtensionThatFailsLeavesTheLockKept) {
  GrantOnTwo();
  h_.Absent(2);
  h_.Absent(2);
  h_.Absent(2);
  h_.Error(1, "BUSY Redis is busy running a script");
  EXPECT_TRUE(h_.acquired());
  EXPECT_THAT(log_.Take(), WarnsOf("n2"));
}

TEST_F(KeptLocksTest, NodeThatMayHaveRestartedMeanwhileDoesNotCount) {
  GrantOnTwo();
  h_.Absent(2);
  h_.Down(1);
  h_.Absent(2);
  h_.Absent(2);
  ASSERT_TRUE(h_.done());
  EXPECT_FALSE(h_.acquired());
}

TEST_F(KeptLocksTest, LockThatIsBrokenMeanwhileFailsTheCall) {
  GrantOnTwo();
  h_.Absent(2);
  h_.AnswerAll("BROKEN");
  EXPECT_TRUE(IsUndecided(h_.status())) << h_.status();
  EXPECT_FALSE(failure().may_stay_taken);
}

TEST(KeptLocksWithoutSpareTest, WarningNeedsALockThatCouldHaveHadOne) {
  for (const auto& [nodes, down] : {std::pair(1, 0), {2, 0}, {5, 1}, {5, 2}}) {
    EventLog log;
    Connected h(ObservedBy(log, nodes));
    for (int node = 0; node < down; ++node) h.Down(node);
    h.Acquire({.ttl = 10s, .keep_for = 30s});
    h.AnswerAll(":1");
    h.AnswerAll("EXTENDED");
    EXPECT_TRUE(h.acquired());
    EXPECT_EQ(testing::Value(log.Take(), WarnsOfNothing()), down < 2) << nodes << " " << down;
  }
}

class FirstConnectsTest : public testing::Test {
 protected:
  FirstConnectsTest() {
    h_.Up(0);
    h_.Up(1);
    h_.Advance(200ms);
  }

  EngineHarness h_{3};
};

TEST_F(FirstConnectsTest, OnlyAKeptLockWaitsForThem) {
  h_.Acquire({.ttl = 10s});
  h_.AnswerAll(":1");
  EXPECT_TRUE(h_.acquired());
  h_.Acquire(kKept, {"b"});
  h_.Advance(500ms);
  EXPECT_THAT(h_.sent(), IsEmpty());
  h_.Up(2);
  EXPECT_EQ(h_.Waiting(2), "acquire");
}

TEST_F(FirstConnectsTest, WaitTakesHalfOfTheCallersTimeAtMost) {
  h_.Acquire({.ttl = 10s, .wait = 100ms, .fair = false, .keep_for = 1h});
  h_.Advance(50ms);
  h_.AnswerAll(":1");
  h_.AnswerAll("EXTENDED");
  EXPECT_TRUE(h_.acquired());
}

TEST_F(FirstConnectsTest, FurtherAttemptsDoNotWaitAgain) {
  h_.Acquire(kPolling);
  h_.Advance(1s);
  h_.Busy(0);
  h_.AnswerAll("ABSENT");
  const std::size_t requests = h_.history().size();
  h_.Advance(290ms);
  EXPECT_GT(h_.history().size(), requests);
}

TEST_F(FirstConnectsTest, ReleaseByTokenWaitsForThemToo) {
  h_.Release(h_.Attach(std::string(kKeptNonceMark) + std::string(24, 'a')));
  EXPECT_THAT(h_.sent(), IsEmpty());
  h_.Up(2);
  EXPECT_EQ(h_.Waiting(2), "release");
}

TEST_F(KeptLocksTest, FailedCallSaysThatItsLockMayStayAfterFurtherAttempts) {
  CutOffWhileKeeping(kPolling);
  h_.Advance(5s);
  EXPECT_TRUE(IsNoQuorum(h_.status())) << h_.status();
  EXPECT_TRUE(failure().may_stay_taken);
  EXPECT_THAT(std::string(h_.status().message()), HasSubstr("may stay taken"));
  EXPECT_THAT(log_.Take(), Contains(HasSubstr("key left behind")).Times(3));
}

TEST_F(KeptLocksTest, CancelledCallSaysThatItsLockMayStay) {
  CutOffWhileKeeping(kPolling);
  h_.Cancel();
  EXPECT_TRUE(absl::IsCancelled(h_.status())) << h_.status();
  EXPECT_TRUE(failure().may_stay_taken);
}

TEST_F(KeptLocksTest, ConfirmedReleaseEndsTheWarning) {
  CutOffWhileKeeping(kPolling);
  h_.Up(0);
  h_.Up(1);
  h_.AnswerAll(EngineHarness::kDeleted);
  h_.Cancel();
  EXPECT_FALSE(failure().may_stay_taken);
}

TEST_F(KeptLocksTest, AttemptThatWasNeverKeptCausesNoWarning) {
  h_.Acquire(kKept);
  for (int node = 0; node < 3; ++node) h_.Down(node);
  h_.Advance(5s);
  EXPECT_FALSE(failure().may_stay_taken);
  EXPECT_THAT(log_.Take(), Not(Contains(HasSubstr("left behind"))));
}

TEST_F(KeptLocksTest, HolderIsToldThatItsLockWasBroken) {
  h_.Acquire(kKept);
  h_.AnswerAll(":1");
  h_.AnswerAll("EXTENDED");
  h_.Extend(h_.id(), 10s);
  h_.AnswerAll("BROKEN");
  EXPECT_THAT(log_.Take(), Contains(HasSubstr("gone from Redis, because somebody has broken it")));
}

TEST_F(KeptLocksTest, RefusalSaysUntilWhenTheLockIsKept) {
  h_.SetUnixMicros(1'700'000'000'000'000);
  h_.Acquire();
  RefuseAsKept(0, ":20000");
  RefuseAsKept(1);
  EXPECT_EQ(failure().kept_until, std::chrono::sys_time<milliseconds>(1'700'003'600s));
  EXPECT_THAT(std::string(h_.status().message()),
              HasSubstr("a: held by alice, kept until 2023-11-14 23:13:20 UTC"));
}

TEST_F(KeptLocksTest, KeptKeyOnAMinorityIsOnlyPerhapsHeld) {
  h_.Down(0);
  h_.Acquire();
  RefuseAsKept(1);
  EXPECT_TRUE(IsHeldByOther(h_.status())) << h_.status();
  EXPECT_EQ(failure().holder, "alice");
  EXPECT_THAT(failure().summary, testing::StrEq("perhaps held by alice"));
}

TEST_F(KeptLocksTest, KeptKeyThatAnotherNodeLacksMayBeALeftover) {
  h_.Down(0);
  h_.Acquire();
  h_.Grant(2);
  RefuseAsKept(1);
  EXPECT_TRUE(IsHeldByOther(h_.status())) << h_.status();
  EXPECT_THAT(failure().summary,
              HasSubstr("perhaps held by alice (or blocked by a key that a release"));
}

TEST_F(KeptLocksTest, RefusalPrefersALivingHolderToAPossibleLeftover) {
  h_.Acquire();
  RefuseAsKept(0);
  h_.Busy(1, "bob", ":5000");
  EXPECT_EQ(failure().holder, "bob");
  EXPECT_EQ(failure().remaining, 5s);
  EXPECT_EQ(failure().kept_until, std::nullopt);
}

TEST_F(KeptLocksTest, ReleaseByTokenInTheBackgroundReportsTheNodeThatItMisses) {
  h_.Down(2);
  const LeaseId id = h_.Attach(std::string(kKeptNonceMark) + std::string(24, 'a'));
  h_.engine()->Release(id, nullptr, h_.now());
  h_.AnswerAll(EngineHarness::kDeleted);
  h_.Advance(1s);
  EXPECT_THAT(log_.Take(), Contains(HasSubstr("key left behind")).Times(1));
}

TEST_F(KeptLocksTest, LeftoverKeyDoesNotMakeAnOrdinaryHolderKept) {
  h_.Acquire();
  RefuseAsKept(0);
  h_.Busy(1);
  EXPECT_TRUE(IsHeldByOther(h_.status())) << h_.status();
  EXPECT_EQ(failure().kept_until, std::nullopt);
}

}  // namespace
}  // namespace holdfast::core::kept_locks_test
