// The three seats of which two say how their cluster is set up (docs/internals/failover.md,
// Clusters).
#include "core/lock/engine/seat_harness.h"

namespace holdfast::core::witnesses_test {
namespace {

AdmissionHarness TheWitnesses() {
  return AdmissionHarness(SeatOptions(WitnessRole::kTakesLocksOnWitnesses));
}
AdmissionHarness Others() {
  return AdmissionHarness(SeatOptions(WitnessRole::kReliesOnOtherEngine));
}

TEST(WitnessesTest, TwoOfThemAgree) {
  AdmissionHarness h = TheWitnesses();
  AdmitSeat(h, 0);
  EXPECT_FALSE(h.admission.witness_state().has_agreed);
  AdmitSeat(h, 2);
  EXPECT_TRUE(h.admission.witness_state().has_agreed);
  EXPECT_TRUE(h.admission.witness_state().is_check_complete);
}

TEST(WitnessesTest, MayBeInQuarantine) {
  AdmissionHarness h = TheWitnesses();
  for (const int node : {0, 1}) {
    h.guards[node] = {.open = false, .till = h.now + 31s};
    AdmitSeat(h, node);
  }
  EXPECT_TRUE(h.admission.witness_state().has_agreed);
}

TEST(WitnessesTest, OneThatDiffersIsOutvoted) {
  AdmissionHarness h = TheWitnesses();
  RefuseSeat(h, 0, kFiveSeats);
  for (const int node : {1, 2}) AdmitSeat(h, node);
  EXPECT_TRUE(h.admission.witness_state().has_agreed);
  EXPECT_EQ(h.admission.witness_state().refusal, "");
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kRefused);
  EXPECT_EQ(h.admission.voting_state(1), VotingState::kVoting);
}

TEST(WitnessesTest, TwoThatDifferRefuse) {
  AdmissionHarness h = TheWitnesses();
  RefuseSeat(h, 0, kFiveSeats);
  EXPECT_EQ(h.admission.witness_state().refusal, "");
  AdmitSeat(h, 1);
  RefuseSeat(h, 2, kFiveSeats);
  EXPECT_FALSE(h.admission.witness_state().has_agreed);
  EXPECT_THAT(h.admission.witness_state().refusal,
              StartsWith("it is configured for 5 seats, not 3"));
  EXPECT_THAT(h.admission.witness_state().refusal,
              HasSubstr("stop all clients and delete {54h}holdfast:guard, "
                        "{fjl}holdfast:guard, "
                        "{1x3}holdfast:guard"));
}

TEST(WitnessesTest, WhatTheySaidStandsWhileTheyAreAway) {
  AdmissionHarness h = TheWitnesses();
  for (const int node : {0, 1}) AdmitSeat(h, node);
  for (const int node : {0, 1}) h.admission.OnDisconnected(node);
  h.admission.OnFirstCheckEnded(0);
  EXPECT_TRUE(h.admission.witness_state().has_agreed);
}

TEST(WitnessesTest, AreReadAgainFromTimeToTime) {
  AdmissionHarness h = TheWitnesses();
  for (const int node : {0, 1}) AdmitSeat(h, node);
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  EXPECT_EQ(h.admission.next_timer(), h.now + 5s);
  h.now += 5s;
  for (const int node : {0, 1}) {
    EXPECT_EQ(h.Next(node), Admission::Request::kAdmit);
    h.Answer(node, {"MISMATCH", kFiveSeats});
  }
  EXPECT_FALSE(h.admission.witness_state().has_agreed);
  EXPECT_NE(h.admission.witness_state().refusal, "");
  h.now += 5s;
  for (const int node : {0, 1}) {
    EXPECT_EQ(h.Next(node), Admission::Request::kAdmit);
    h.AnswerState(node);
  }
  EXPECT_TRUE(h.admission.witness_state().has_agreed);
  EXPECT_EQ(h.admission.witness_state().refusal, "");
}

// The answer came a while after the request: the next one is due by the later of the two.
TEST(WitnessesTest, ThatDifferAreAskedAgainWhenTheTimerSays) {
  AdmissionHarness h = TheWitnesses();
  h.Connect(0, SeatGreeting(0));
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.now += 10ms;
  h.Answer(0, {"MISMATCH", kFiveSeats});
  h.now = h.admission.next_timer();
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
}

TEST(WitnessesTest, ThatAgreedDoSoUntilTwoDiffer) {
  AdmissionHarness h = TheWitnesses();
  for (const int node : {0, 1}) AdmitSeat(h, node);
  RefuseSeat(h, 0, kFiveSeats);
  EXPECT_TRUE(h.admission.witness_state().has_agreed) << "of the third nothing is known";
  RefuseSeat(h, 2, kFiveSeats);
  EXPECT_FALSE(h.admission.witness_state().has_agreed);
}

// The witnesses' counters do not belong to the locks that may be on those seats.
TEST(WitnessesTest, WithoutLocksAreNotOpened) {
  for (const WitnessRole witness_role :
       {WitnessRole::kTakesLocksOnWitnesses, WitnessRole::kOnlyReadsWitnesses}) {
    AdmissionHarness h(SeatOptions(witness_role));
    for (const int node : {0, 1, 2}) {
      h.guards[node] = {.open = false, .till = h.now};
      AdmitSeat(h, node);
    }
    h.RunUntil(h.now + 20s);
    EXPECT_EQ(h.admission.voting_state(0), witness_role == WitnessRole::kOnlyReadsWitnesses
                                               ? VotingState::kQuarantined
                                               : VotingState::kVoting);
  }
}

TEST(WitnessesTest, OnlyWitnessesAreReadAgain) {
  AdmissionHarness h(SeatOptions());
  AdmitSeat(h, 0);
  h.now += 5s;
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  EXPECT_EQ(h.admission.next_timer(), kNever);
}

TEST(WitnessesTest, HaveBeenTriedOnceAllHave) {
  AdmissionHarness h = TheWitnesses();
  for (const int node : {0, 1}) h.admission.OnFirstCheckEnded(node);
  EXPECT_FALSE(h.admission.witness_state().is_check_complete);
  h.admission.OnFirstCheckEnded(2);
  EXPECT_TRUE(h.admission.witness_state().is_check_complete);
  EXPECT_FALSE(h.admission.witness_state().has_agreed);
}

TEST(WitnessesTest, AreAskedBeforeAllOtherSeats) {
  AdmissionHarness h = Others();
  for (const int node : {0, 1, 2}) h.Connect(node, SeatGreeting(node));
  EXPECT_EQ(h.Next(1), Admission::Request::kNone);
  EXPECT_EQ(h.admission.voting_state(1), VotingState::kUnknown);
  EXPECT_EQ(ProblemOfAdmission(h.admission, 1, h.now).vote, Vote::kQuarantined);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason, HasSubstr("waits for two of"));
  EXPECT_EQ(h.admission.next_timer(), kNever);
  EXPECT_FALSE(h.admission.is_check_complete(1));
  h.admission.SetWitnesses({.is_check_complete = true});
  EXPECT_TRUE(h.admission.is_check_complete(1));
  EXPECT_EQ(h.Next(1), Admission::Request::kNone);
  h.admission.SetWitnesses({.is_check_complete = true, .has_agreed = true});
  EXPECT_FALSE(h.admission.is_check_complete(1));
  for (const int node : {0, 1, 2}) EXPECT_EQ(h.Next(node), Admission::Request::kAdmit);
}

TEST(WitnessesTest, RefusalIsThatOfAllSeats) {
  AdmissionHarness h = Others();
  h.admission.SetWitnesses({.is_check_complete = true, .has_agreed = true});
  for (const int node : {0, 1}) AdmitSeat(h, node);
  h.Connect(2, SeatGreeting(2));
  h.admission.SetWitnesses(
      {.is_check_complete = true, .refusal = "it is configured for 5 seats, not 3"});
  for (const int node : {0, 1, 2}) {
    EXPECT_EQ(h.admission.voting_state(node), VotingState::kRefused) << node;
    EXPECT_EQ(ProblemOfAdmission(h.admission, node, h.now).vote, Vote::kRefused);
    EXPECT_EQ(ProblemOfAdmission(h.admission, node, h.now).reason,
              "by its witnesses, it is configured for 5 seats, not 3");
    EXPECT_EQ(h.Next(node), Admission::Request::kNone);
  }
}

TEST(WitnessesTest, ThatAgreeAgainHaveAllAskedAnew) {
  AdmissionHarness h = Others();
  h.admission.SetWitnesses({.is_check_complete = true, .has_agreed = true});
  for (const int node : {0, 1}) AdmitSeat(h, node);
  h.admission.SetWitnesses({.is_check_complete = true});
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown);
  h.admission.SetWitnesses({.is_check_complete = true, .has_agreed = true});
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown)
      << "what it said before may be over";
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.AnswerState(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kVoting);
}

TEST(WitnessesTest, AnswerFromBeforeTheyRefusedIsNotBelieved) {
  AdmissionHarness h = Others();
  h.admission.SetWitnesses({.is_check_complete = true, .has_agreed = true});
  h.Connect(0, SeatGreeting(0));
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.admission.SetWitnesses({.is_check_complete = true, .refusal = "theirs"});
  h.admission.SetWitnesses({.is_check_complete = true, .has_agreed = true});
  h.AnswerState(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
}

TEST(WitnessesTest, SeatThatIsNoneNamesItsOwnGuard) {
  AdmissionOptions options = SeatOptions();
  options.nodes = options.tags = {"{736}", "{5o1}", "{fjl}"};
  AdmissionHarness h(options);
  RefuseSeat(h, 0, kFiveSeats);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason,
              HasSubstr("delete {736}holdfast:guard"));
}

TEST(WitnessesTest, MustHaveTakenAConfigurationBeforeOtherSeats) {
  AdmissionHarness h = Others();
  for (const int node : {0, 1, 2}) h.Connect(node, SeatGreeting(node));
  h.admission.StartReconfiguration();
  EXPECT_FALSE(h.admission.is_reconfiguring());
  h.admission.SetWitnesses({.is_check_complete = true, .has_agreed = true});
  h.admission.StartReconfiguration();
  EXPECT_TRUE(h.admission.is_reconfiguring());
  EXPECT_EQ(h.Next(0), Admission::Request::kReconfigure);
  h.admission.SetWitnesses({.is_check_complete = true});
  EXPECT_EQ(h.Next(1), Admission::Request::kNone) << "not any more";
}

TEST(WitnessesTest, ThatStillAgreeHaveNobodyAskedAnew) {
  AdmissionHarness h = Others();
  h.admission.SetWitnesses({.is_check_complete = true, .has_agreed = true});
  for (const int node : {0, 1}) AdmitSeat(h, node);
  h.admission.SetWitnesses({.is_check_complete = true, .has_agreed = true});
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kVoting);
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
}

}  // namespace
}  // namespace holdfast::core::witnesses_test
