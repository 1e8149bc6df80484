// A holder puts its keys on nodes that lack them (docs/internals/locks.md, Repair).
#include "core/suite.h"

namespace holdfast::core::repairs_test {
namespace {

using Arg = ShareArgument;

constexpr AcquireOptions kKept = {.ttl = 9s, .auto_extend = true};

class RepairTest : public ::testing::Test {
 protected:
  // Node 2 refuses the lock.
  LeaseId HoldOnTwo(AcquireOptions options = {.ttl = 9s, .auto_extend = false}) {
    h_.Acquire(options);
    h_.Grant(0, ":7");
    h_.Grant(1, ":7");
    h_.Busy(2);
    h_.engine()->Observe(h_.id(), &h_);
    return h_.id();
  }
  void ConfirmOnTwo() {
    h_.Absent(2);
    h_.Extended(0);
    h_.Extended(1);
  }
  void ExtendOnTwo(LeaseId id, milliseconds ttl = 9s) {
    h_.Extend(id, ttl);
    ConfirmOnTwo();
  }
  void Quarantine(int node) {
    h_.Down(node);
    h_.Connect(node);
    h_.AnswerState(node, "", ":30000");
  }
  std::string DeadlineIn(milliseconds time) {
    return std::to_string(FloorMs(h_.now() + time) + 1 + EngineHarness::kClockOffsetMs);
  }
  Stats stats() { return h_.engine()->GetStats(); }

  ShareHarness h_;
};

TEST_F(RepairTest, NothingMoreIsSentWhileAllNodesHaveTheKey) {
  h_.Hold(kKept);
  h_.history().clear();
  h_.Advance(2'900ms);
  EXPECT_TRUE(h_.history().empty());
  h_.Advance(100ms);
  h_.AnswerAll("EXTENDED");
  h_.Advance(2s);
  EXPECT_EQ(h_.history().size(), 3U);
  EXPECT_EQ(stats().held_without_spare, 0U);
}

TEST_F(RepairTest, OverlappingRepairsOfOneNodeCountOnce) {
  const LeaseId id = HoldOnTwo();
  h_.Extend(id, 8s);
  ExtendOnTwo(id);
  ConfirmOnTwo();
  ASSERT_EQ(h_.Waiting(2), "repair repair");
  h_.Extended(2);
  h_.Extended(2);
  EXPECT_EQ(stats().repaired, 1U);
}

TEST_F(RepairTest, ANodeThatLacksTheKeyGetsItAfterAQuorumHasConfirmed) {
  const LeaseId id = HoldOnTwo();
  EXPECT_EQ(stats().held_without_spare, 1U);
  h_.Extend(id, 8s);
  h_.Absent(2);
  h_.Extended(0);
  EXPECT_EQ(h_.Waiting(2), "");
  h_.Extended(1);
  ASSERT_EQ(h_.Waiting(2), "repair");
  EXPECT_EQ(h_.Asked(2, Arg::kNonce), h_.engine()->token(id));
  EXPECT_EQ(h_.Asked(2, Arg::kTtl), "8000");
  EXPECT_EQ(h_.Asked(2, Arg::kPass), EngineHarness::kPass);
  EXPECT_EQ(h_.Asked(2, Arg::kSlot), "-1");
  EXPECT_EQ(h_.Asked(2, Arg::kFence), "7");
  h_.Extended(2);
  EXPECT_EQ(stats().repaired, 1U);
  EXPECT_EQ(stats().held_without_spare, 0U);

  h_.Extend(id, 8s);
  h_.Absent(0);
  EXPECT_EQ(h_.losses(), 0) << "the repaired node counts";
}

TEST_F(RepairTest, ADenialAfterTheDecisionCountsUntilTheDeadline) {
  const LeaseId id = HoldOnTwo();
  for (const milliseconds delay : {2'001ms, 1'000ms}) {
    h_.Extend(id, 9s);
    h_.Extended(0);
    h_.Extended(1);
    h_.Advance(delay);
    h_.Absent(2);
    EXPECT_EQ(h_.Waiting(2), delay < 2s ? "repair" : "");
  }
}

TEST_F(RepairTest, TheDeadlineIsHalfTheRemainingValidity) {
  ExtendOnTwo(HoldOnTwo({.ttl = 1s}), 1s);
  EXPECT_EQ(h_.At(2).arguments.at(1), DeadlineIn(494ms));
}

TEST_F(RepairTest, ARepairDoesNotGoBeyondMaxHold) {
  HoldOnTwo({.ttl = 9s, .auto_extend = true, .max_hold = 9'400ms});
  h_.Advance(1s);
  ConfirmOnTwo();
  EXPECT_EQ(h_.Asked(2, Arg::kTtl), "8400");
}

TEST_F(RepairTest, ALockThatWasTakenOverByItsTokenIsNeverRepaired) {
  const LeaseId id = h_.Attach(std::string(32, 'a'));
  ExtendOnTwo(id);
  ExtendOnTwo(id);
  EXPECT_EQ(h_.Waiting(2), "");
}

TEST_F(RepairTest, ARemovalEndsAllRepairs) {
  const LeaseId id = h_.Hold({.ttl = 9s});
  ExtendOnTwo(id);
  ExtendOnTwo(id);
  EXPECT_EQ(h_.Waiting(2), "");
}

TEST_F(RepairTest, ATombstoneEndsAllRepairs) {
  const LeaseId id = HoldOnTwo();
  ExtendOnTwo(id);
  h_.AnswerText(2, "REVOKED");
  ExtendOnTwo(id);
  EXPECT_EQ(h_.Waiting(2), "");
}

TEST_F(RepairTest, ARestartedNodeIsRepairedAsSoonAsItVotes) {
  h_.Hold(kKept);
  Quarantine(2);
  EXPECT_EQ(stats().held_without_spare, 1U);
  h_.Advance(3s);
  ConfirmOnTwo();
  EXPECT_EQ(h_.Waiting(2), "");
  h_.Down(2);
  h_.Up(2);
  h_.Advance(0ms);
  ASSERT_EQ(h_.Waiting(2), "extend");
  ConfirmOnTwo();
  EXPECT_EQ(h_.Waiting(2), "repair");
}

TEST_F(RepairTest, TheEarlyExtensionsOfManyLocksAreSpreadOut) {
  for (int i = 0; i < 100; ++i) HoldOnTwo({.ttl = 200ms, .auto_extend = true});
  h_.Down(2);
  h_.Up(2);
  h_.Advance(9ms);
  EXPECT_EQ(h_.sent().size(), 3U * 50);
}

TEST_F(RepairTest, ANodeThatComesBackWithTheKeyCausesNoExtension) {
  h_.Hold(kKept);
  h_.Down(2);
  h_.Up(2);
  h_.Advance(1s);
  EXPECT_EQ(h_.Waiting(2), "");
}

TEST_F(RepairTest, ANodeThatBeginsToVoteDuringTheAttemptIsRepairedSoon) {
  h_.Down(2);
  h_.Acquire(kKept);
  h_.Up(2);
  h_.Grant(0);
  h_.Grant(1);
  h_.Advance(450ms);
  EXPECT_EQ(h_.Waiting(2), "extend");
}

TEST_F(RepairTest, ARefusalBringsTheNextExtensionForward) {
  HoldOnTwo(kKept);
  h_.Advance(450ms);
  ConfirmOnTwo();
  EXPECT_EQ(h_.Asked(2, Arg::kTime), "0");
  h_.AnswerText(2, "FOREIGN");
  EXPECT_EQ(stats().repair_refused, 1U);
  h_.Advance(400ms);
  EXPECT_EQ(h_.Waiting(0), "");
  h_.Advance(50ms);
  EXPECT_EQ(h_.Waiting(0), "extend");
}

TEST_F(RepairTest, ALockWithoutAutomaticExtensionIsNotExtendedForARepair) {
  ExtendOnTwo(HoldOnTwo());
  EXPECT_EQ(h_.Asked(2, Arg::kTime), "4500") << "hand-overs are suspended until the next repair";
  h_.AnswerText(2, "FOREIGN");
  h_.Down(2);
  h_.Up(2);
  h_.Advance(5s);
  EXPECT_EQ(h_.Waiting(0), "");
}

TEST_F(RepairTest, AReleaseIsRepeatedWhileARepairMayStillBeExecuted) {
  const LeaseId id = HoldOnTwo();
  ExtendOnTwo(id);
  h_.Down(2);
  h_.Up(2);
  h_.Release(id);
  h_.AnswerAll(EngineHarness::kDeleted);
  h_.Advance(500ms);
  EXPECT_EQ(h_.Waiting(2), "release");
}

TEST_F(RepairTest, APermitNamesItsSlot) {
  h_.Acquire({.max_holders = 3});
  h_.Slot(0, "7,2");
  h_.Slot(1, "7,2");
  h_.Busy(2);
  ExtendOnTwo(h_.id());
  ASSERT_EQ(h_.Waiting(2), "repair");
  EXPECT_EQ(h_.Asked(2, Arg::kLimit), "3");
  EXPECT_EQ(h_.Asked(2, Arg::kSlot), "2");
}

TEST_F(RepairTest, ADowngradedLockIsRepairedAsAReader) {
  const LeaseId id = HoldOnTwo();
  h_.Downgrade(id);
  ConfirmOnTwo();
  EXPECT_EQ(h_.Waiting(2), "") << "a downgrade has no ttl";
  ExtendOnTwo(id);
  EXPECT_EQ(h_.Asked(2, Arg::kSlot), "0");
}

TEST(RepairEndTest, IsReportedOnceUnlessTheLockIsLost) {
  for (const bool everywhere : {false, true}) {
    EventLog log;
    EngineOptions options = EngineHarness::OptionsFor(3);
    options.observer = &log;
    Connected h(options);
    const LeaseId id = h.Hold();
    for (int extension = 0; extension < (everywhere ? 1 : 2); ++extension) {
      h.Extend(id, 9s);
      h.Absent(2);
      h.AnswerAll(everywhere ? "ABSENT" : "EXTENDED");
    }
    const auto ended =
        ::testing::StartsWith("repair ended a/1: its key was deleted or evicted on n2");
    EXPECT_THAT(log.Take(), ::testing::Contains(ended).Times(everywhere ? 0 : 1));
  }
}

}  // namespace
}  // namespace holdfast::core::repairs_test
