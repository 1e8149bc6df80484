// Permits of callers that do not queue (docs/internals/locks.md, S4 and S5).
#include "core/suite.h"

namespace holdfast::core::permits_test {
namespace {

using Arg = ShareArgument;

void Disagree(ShareHarness& h) {
  h.Slot(0, "7,1,3");
  h.Slot(1, "7,2,3");
  h.Full(2, ":3", ":3");
}

TEST(PermitTest, OnlyGrantsOfOneSlotCountTogether) {
  ShareHarness h;
  h.Acquire({.max_holders = 3});
  EXPECT_EQ(h.Asked(0, Arg::kLimit), "3");
  EXPECT_EQ(h.Asked(0, Arg::kSlot), h.Asked(1, Arg::kSlot));
  h.Slot(0, "9,1,2");
  h.Slot(1, "7,2,1");
  EXPECT_FALSE(h.done());
  h.Slot(2, "7,2");
  ASSERT_TRUE(h.acquired());
  EXPECT_EQ(h.slot(), 2);
  EXPECT_EQ(h.engine()->fence(h.id()), 7);
}

TEST(PermitTest, ANodeWithAnotherSlotIsToldAndConfirmsNothing) {
  for (const bool late : {false, true}) {
    ShareHarness h;
    h.Acquire({.max_holders = 3});
    if (!late) h.Slot(0, "7,1");
    h.Slot(1, "7,2");
    h.Slot(2, "7,2");
    if (late) h.Slot(0, "7,1");
    h.engine()->Observe(h.id(), &h);
    EXPECT_EQ(h.Waiting(1) + h.Waiting(2), "");
    h.Error(0, "NOSCRIPT No matching script.");
    ASSERT_EQ(h.Waiting(0), "share_extend");
    EXPECT_EQ(h.Asked(0, Arg::kSlot), "2");
    EXPECT_EQ(h.Asked(0, Arg::kTtl), "0");
    h.Extended(0);
    h.Extend(h.id(), 10s);
    h.Absent(1);
    EXPECT_EQ(h.losses(), 1) << "only one node is left";
  }
}

TEST(PermitTest, AReleasedPermitIsNotMoved) {
  ShareHarness h;
  h.Acquire({.max_holders = 3});
  h.Slot(0, "7,2");
  h.Slot(1, "7,2");
  h.Release(h.id());
  h.Slot(2, "7,1");
  EXPECT_EQ(h.Waiting(2), "share_release");
}

TEST(PermitTest, TheFenceIsMadeFinalOnTheNodesOfTheSlot) {
  ShareHarness h;
  h.Acquire({.max_holders = 3});
  h.Slot(0, "5,1");
  h.Slot(1, "6,2");
  h.Slot(2, "7,2");
  EXPECT_EQ(h.Waiting(0), "share_extend");
  ASSERT_EQ(h.Waiting(1), "finalise");
  EXPECT_FALSE(h.done());
  h.Final(1);
  EXPECT_TRUE(h.acquired());
}

TEST(PermitTest, AfterADisagreementEvenASingleAttemptAsksForTheLikeliestSlot) {
  ShareHarness h;
  h.Acquire({.max_holders = 3});
  const std::string nonce = h.Asked(0, Arg::kNonce);
  Disagree(h);
  ASSERT_EQ(h.Waiting(2), "share_release");
  h.AnswerAll(h.kDeleted);
  h.Advance(5ms);
  EXPECT_EQ(h.Asked(0, Arg::kSlot), "3");
  EXPECT_NE(h.Asked(0, Arg::kNonce), nonce);
}

TEST(PermitTest, ASilentNodeDelaysADisagreementOnlyBriefly) {
  ShareHarness h;
  h.Acquire({.max_holders = 3});
  h.Slot(0, "7,1");
  h.Slot(1, "7,2");
  EXPECT_EQ(h.Waiting(0), "");
  h.Advance(10ms);
  EXPECT_EQ(h.Waiting(0), "share_release share_acquire");
}

TEST(PermitTest, DisagreementsEndByTheirNumberOrTheDeadline) {
  for (const milliseconds wait : {0ms, 5ms}) {
    ShareHarness h;
    h.Acquire({.wait = wait, .fair = false, .max_holders = 3});
    int attempts = 0;
    for (; !h.done() && attempts < 20; ++attempts) {
      Disagree(h);
      h.AnswerAll(h.kDeleted);
      while (!h.done() && h.sent().empty()) h.Advance(1ms);
    }
    EXPECT_EQ(attempts, wait == 0ms ? 7 : 1);
    EXPECT_TRUE(IsUndecided(h.status()));
    EXPECT_EQ(h.failure().summary, "the nodes granted different permits");
  }
}

// The text of the earlier failure must outlive the function that gave it.
TEST(PermitTest, ADisagreementIsReportedIfTheNextAttemptIsCutShort) {
  ShareHarness h;
  h.Acquire({.wait = 1s, .fair = false, .max_holders = 3});
  for (int attempt = 0; attempt < 7; ++attempt) {
    Disagree(h);
    h.AnswerAll(h.kDeleted);
    while (h.sent().empty()) h.Advance(1ms);
  }
  h.Advance(1s);
  EXPECT_EQ(h.failure().summary, "the nodes granted different permits");
}

TEST(PermitTest, MalformedAnswersAreErrors) {
  const char* const answers[][2] = {{"SLOT", "7"},   {"SLOT", "7,4"},    {"SLOT", "0,1"},
                                    {"SLOT", ":7"},  {"OK", ":7"},       {"OWN", ":7"},
                                    {"LIMIT", ":0"}, {"LIMIT", ":1001"}, {"LIMIT", "x"}};
  for (const auto& [word, value] : answers) {
    ShareHarness h;
    h.Acquire({.max_holders = 3});
    h.Grant(0);
    h.Answer(1, {word, value});
    EXPECT_EQ(h.failure().votes[0].vote, Vote::kError) << "a grant without a slot";
    EXPECT_EQ(h.failure().votes[1].vote, Vote::kError) << word << " " << value;
  }
}

TEST(PermitTest, WithoutFencingCountersAreZero) {
  EngineOptions options = EngineHarness::OptionsFor(3);
  options.fencing = false;
  ShareHarness h(options);
  h.Acquire({.max_holders = 3});
  EXPECT_EQ(h.Asked(0, Arg::kHint), "0");
  h.Slot(0, "7,1");
  h.Slot(1, "0,1");
  EXPECT_FALSE(h.done());
  h.Slot(2, "0,1");
  EXPECT_TRUE(h.acquired());
}

TEST(PermitTest, AnAttachedPermitKnowsItsSlotButNoLimit) {
  ShareHarness h;
  const std::string nonce(32, 'a');
  h.Extend(h.Attach(nonce + "-2"), 5s);
  ASSERT_EQ(h.Waiting(0), "share_extend");
  EXPECT_EQ(h.Asked(0, Arg::kNonce), nonce);
  EXPECT_EQ(h.Asked(0, Arg::kSlot), "2");
  EXPECT_EQ(h.Asked(0, Arg::kLimit), "0");
  EXPECT_EQ(h.Asked(0, Arg::kTime), "0");
}

TEST(PermitTest, ANodeInQuarantineIsShownNoPass) {
  ShareHarness h;
  const LeaseId id = h.HoldPermit();
  h.Down(0);
  h.Connect(0);
  h.AnswerState(0, "", ":30000");
  h.Release(id);
  EXPECT_EQ(h.Asked(0, Arg::kPass), "") << "so it hands nothing over";
  EXPECT_EQ(h.Asked(1, Arg::kPass), h.kPass);
}

TEST(PermitTest, PermitsAreJoinedWithReadersButNotWithWriters) {
  ShareHarness h;
  {
    const auto turn = h.engine();
    h.Acquire({.max_holders = 3});
    h.Acquire({.shared = true}, {"b"});
    h.Acquire({}, {"c"});
  }
  ASSERT_EQ(h.Waiting(0), "share_acquire share_acquire acquire");
  EXPECT_EQ(h.At(0).together, 2U);
  EXPECT_EQ(h.Asked(0, Arg::kLimit), "3");
  h.Slot(0, "7,1");
  EXPECT_EQ(h.Asked(0, Arg::kLimit), "0");
  EXPECT_EQ(h.At(0).keys.at(1), "lock:b");
}

}  // namespace
}  // namespace holdfast::core::permits_test
