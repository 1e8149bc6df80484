// The number of permits that the nodes remember (docs/internals/locks.md, S6).
#include "core/suite.h"

namespace holdfast::core::permit_limit_test {
namespace {

using Arg = ShareArgument;

TEST(PermitLimitTest, AnotherNumberEndsEvenAWait) {
  ShareHarness h;
  h.Acquire({.wait = 60s, .max_holders = 3});
  h.Answer(0, {"LIMIT", ":5"});
  h.Answer(1, {"LIMIT", ":5"});
  ASSERT_TRUE(IsMisconfigured(h.status())) << h.status();
  EXPECT_EQ(h.failure().max_holders, 5);
  EXPECT_TRUE(h.failure().summary.starts_with("its number of permits is 5, not 3")) << h.status();
}

TEST(PermitLimitTest, AMinorityWithAnotherNumberIsOutvoted) {
  ShareHarness h;
  h.Acquire({.wait = 60s, .retry_jitter = 0ms, .fair = false, .max_holders = 3});
  h.Answer(0, {"LIMIT", ":5"});
  h.Full(1, ":3", ":3");
  h.AnswerAll("ABSENT");
  h.Advance(200ms);
  h.Answer(1, {"LIMIT", ":5"});
  h.Slot(0, "7,1");
  h.Slot(2, "7,1");
  EXPECT_TRUE(h.acquired());
}

TEST(PermitLimitTest, AHolderSaysForAMinuteWhenAQuorumHadItsNumber) {
  ShareHarness h;
  const std::string asked = std::to_string(FloorMs(h.now()) + h.kClockOffsetMs);
  const LeaseId id = h.HoldPermit();
  for (int seconds = 7; seconds <= 70; seconds += 7) {
    h.Advance(7s);
    while (h.Waiting(0).starts_with("admit")) {
      for (int node = 0; node < 3; ++node) h.Admit(node);
    }
    h.Extend(id, 10s);
    EXPECT_EQ(h.Asked(0, Arg::kLimit), "3");
    EXPECT_EQ(h.Asked(0, Arg::kTime), seconds < 60 ? asked : "0");
    h.AnswerAll("EXTENDED");
  }
}

TEST(PermitLimitTest, AResizeWaitsForAllNodesAndNeedsAQuorum) {
  ShareHarness h;
  h.Resize(5);
  ASSERT_EQ(h.Waiting(0), "share_resize");
  EXPECT_EQ(h.Asked(0, Arg::kLimit), "5");
  h.AnswerText(0, "RESIZED");
  h.AnswerText(1, "RESIZED");
  EXPECT_FALSE(h.changed());
  h.Advance(10s);
  EXPECT_TRUE(h.changed().value().ok());
  h.Down(2);
  EXPECT_EQ(h.engine()->leases_in_use(), 0U);
}

TEST(PermitLimitTest, AResizeThatFailsNamesEachVote) {
  ShareHarness h;
  h.Resize(5);
  h.Answer(0, {"SHUT"});
  h.Answer(1, {"LATE", ":1700001000000"});
  h.AnswerText(2, "OK");
  const Failure failure = GetFailure(h.changed().value()).value();
  EXPECT_EQ(failure.votes[0].vote, Vote::kQuarantined);
  EXPECT_EQ(failure.votes[1].vote, Vote::kLate);
  EXPECT_EQ(failure.votes[2].vote, Vote::kError);
}

}  // namespace
}  // namespace holdfast::core::permit_limit_test
