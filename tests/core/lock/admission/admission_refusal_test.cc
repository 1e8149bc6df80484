// Nodes that must not vote, those that lost their data, and how a configuration is replaced
// (docs/internals/locks.md, Admission).
#include "core/lock/admission/admission_harness.h"

namespace holdfast::core::admission_refusal_test {
namespace {

constexpr std::string_view kTheirs = "schema=1 nodes=3 quorum=3 max_ttl=30000 membership=m";

AdmissionHarness WithFingerprint() {
  AdmissionOptions options = AdmissionHarness::OptionsFor(3, 2);
  options.fingerprint = MakeFingerprint(3, 2, 30s, "m");
  return AdmissionHarness(options);
}

void Mismatch(AdmissionHarness& h, int node, std::string_view theirs = kTheirs) {
  h.Connect(node);
  ASSERT_EQ(h.Next(node), Admission::Request::kAdmit);
  h.Answer(node, {"MISMATCH", theirs, ":60000"});
}

TEST(RefusalTest, NodeOfAnotherConfigurationSaysHowItDiffers) {
  AdmissionHarness h = WithFingerprint();
  Mismatch(h, 0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kRefused);
  EXPECT_EQ(ProblemOfAdmission(h.admission, 0, h.now).vote, Vote::kRefused);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason, HasSubstr("for quorum 3, not 2"));
}

TEST(RefusalTest, NodeOfAnotherConfigurationIsAskedAgainAfterFiveSeconds) {
  AdmissionHarness h = WithFingerprint();
  Mismatch(h, 0);
  h.now += 4999ms;
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  EXPECT_EQ(h.admission.next_timer(), h.now + 1ms);
  h.now += 1ms;
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kRefused) << "until it answers otherwise";
  h.AnswerState(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kVoting);
}

// Clients of this configuration need only one node and would not ask the two added nodes.
constexpr std::string_view kOfOneNode = "schema=1 nodes=1 quorum=1 max_ttl=60000 membership=m";

TEST(RefusalTest, NobodyVotesWhileAnotherConfigurationHasAQuorum) {
  AdmissionHarness h = WithFingerprint();
  h.Admit(1);
  h.Admit(2);
  EXPECT_EQ(h.admission.voters().count(), 2U);
  Mismatch(h, 0, kOfOneNode);
  EXPECT_EQ(h.admission.voters().count(), 0U);
  EXPECT_EQ(ProblemOfAdmission(h.admission, 1, h.now).vote, Vote::kRefused);
  EXPECT_EQ(h.admission.voters_for_extension(h.now).count(), 2U) << "leases that are held are kept";
  h.admission.OnDisconnected(0);
  EXPECT_EQ(h.admission.voters().count(), 0U) << "other clients may still reach it";
  h.Admit(0);
  EXPECT_EQ(h.admission.voters().count(), 3U);
}

TEST(RefusalTest, NobodyIsOpenedWhileAnotherConfigurationHasAQuorum) {
  AdmissionHarness h = WithFingerprint();
  for (const int node : {1, 2}) {
    h.guards[node] = {.open = false, .till = h.now + 1s, .cause = "empty"};
    h.Admit(node);
  }
  Mismatch(h, 0, kOfOneNode);
  h.guards[0].silent = true;
  h.RunUntil(h.now + 60s);
  EXPECT_TRUE(h.opened.empty());
}

TEST(RefusalTest, MinorityOfAnotherConfigurationStopsNobody) {
  AdmissionHarness h = WithFingerprint();
  h.Admit(1);
  h.Admit(2);
  Mismatch(h, 0);
  EXPECT_EQ(h.admission.voters().count(), 2U);
}

TEST(RefusalTest, ReplicaIsNeverAsked) {
  AdmissionHarness h(3, 2);
  HandshakeResult replica = AdmissionHarness::GreetingOf(0);
  replica.info.replica = true;
  h.Connect(0, replica);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kRefused);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason, HasSubstr("replica"));
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  EXPECT_EQ(h.admission.next_timer(), kNever) << "nothing of it changes with time";
}

TEST(RefusalTest, ServerBehindTwoAddressesHasOneVote) {
  AdmissionHarness h(3, 2);
  h.Admit(2);
  h.Admit(1);
  EXPECT_EQ(h.admission.voting_state(2), VotingState::kVoting);
  h.Connect(1, AdmissionHarness::GreetingOf(2));
  EXPECT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.AnswerState(1);
  EXPECT_EQ(h.admission.voting_state(1), VotingState::kVoting);
  EXPECT_EQ(h.admission.voting_state(2), VotingState::kRefused);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 2, h.now).reason, HasSubstr("the same server as n1"));
  EXPECT_EQ(h.Next(2), Admission::Request::kNone);
  EXPECT_EQ(h.admission.next_timer(), kNever);
}

TEST(RefusalTest, SecondAddressVotesWhileTheFirstIsAwayOrLeadsElsewhere) {
  AdmissionHarness h(3, 2);
  h.Admit(0);
  h.Connect(1, AdmissionHarness::GreetingOf(0));
  EXPECT_EQ(h.admission.voting_state(1), VotingState::kRefused);
  h.admission.OnDisconnected(0);
  EXPECT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.AnswerState(1);
  EXPECT_EQ(h.admission.voting_state(1), VotingState::kVoting);
  h.Connect(0, AdmissionHarness::GreetingOf(0));
  EXPECT_EQ(h.admission.voting_state(1), VotingState::kRefused);
  h.Connect(0, {.info = {.run_id = "another"}});
  EXPECT_EQ(h.admission.voting_state(1), VotingState::kVoting);
}

TEST(RefusalTest, RunsAreNumberedAsTheyAreSeen) {
  AdmissionHarness h(3, 2);
  EXPECT_EQ(h.admission.incarnations_seen(), 0);
  h.Connect(2);
  h.Connect(0);
  EXPECT_EQ(h.admission.incarnation(2), 1);
  EXPECT_EQ(h.admission.incarnation(0), 2);
  h.Connect(1, AdmissionHarness::GreetingOf(0));
  EXPECT_EQ(h.admission.incarnation(1), 2) << "one server under two names";
  h.admission.OnDisconnected(0);
  EXPECT_EQ(h.admission.incarnation(0), 2) << "where it led last";
  h.Connect(0);
  EXPECT_EQ(h.admission.incarnation(0), 2);
  EXPECT_EQ(h.admission.incarnations_seen(), 2);
  h.Connect(1);
  EXPECT_EQ(h.admission.incarnation(1), 3);
  EXPECT_EQ(h.admission.incarnations_seen(), 3);
}

TEST(WipedTest, NodeIsAskedAgainAndSaidToBeWiped) {
  AdmissionHarness h(3, 2);
  h.Admit(0);
  h.admission.OnNotOpen(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("saw_data_loss"), "1");
  h.guards[0] = {.open = false, .till = h.now + 30s};
  h.AnswerState(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kQuarantined);
  EXPECT_EQ(h.admission.pass(0), "");
}

TEST(WipedTest, AnswerThatWasUnderWayIsNotBelieved) {
  AdmissionHarness h(3, 2);
  h.Connect(0);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.admission.OnNotOpen(0);
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  h.AnswerState(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("saw_data_loss"), "1");
}

TEST(InstallTest, AsksAllConnectedNodesToTakeOurConfiguration) {
  AdmissionHarness h = WithFingerprint();
  h.Admit(0);
  Mismatch(h, 1);
  EXPECT_FALSE(h.admission.is_reconfiguring());
  h.admission.StartReconfiguration();
  EXPECT_EQ(h.Next(0), Admission::Request::kReconfigure);
  EXPECT_EQ(h.Next(1), Admission::Request::kReconfigure)
      << "without waiting for the next look at it";
  EXPECT_EQ(h.Next(2), Admission::Request::kNone) << "down";
  EXPECT_EQ(h.AdmitArgumentsOf(1, Admission::Request::kReconfigure).at("reconfigures"), "1");
  h.AnswerState(0);
  EXPECT_TRUE(h.admission.is_reconfiguring());
  h.AnswerState(1);
  EXPECT_FALSE(h.admission.is_reconfiguring());
  EXPECT_EQ(h.admission.voting_state(1), VotingState::kVoting);
}

// A new node knows no leases of the old configuration, but must also wait for them to expire.
TEST(InstallTest, TellsEachNodeOfTheLeasesOfTheOldQuorum) {
  AdmissionHarness h = WithFingerprint();
  h.Admit(1);
  Mismatch(h, 0);
  h.admission.StartReconfiguration();
  EXPECT_EQ(h.AdmitArgumentsOf(1, Admission::Request::kReconfigure).at("other_leases_ms"), "0")
      << "one of three was no quorum";
  Mismatch(h, 0, kOfOneNode);
  h.admission.StartReconfiguration();
  EXPECT_EQ(h.AdmitArgumentsOf(1, Admission::Request::kReconfigure).at("other_leases_ms"), "60000");
  EXPECT_EQ(h.AdmitArgumentsOf(1).at("other_leases_ms"), "0");
}

TEST(InstallTest, ComesBehindAQuestionThatIsUnderWay) {
  AdmissionHarness h(1, 1);
  h.Connect(0);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.admission.StartReconfiguration();
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  h.AnswerState(0);
  EXPECT_TRUE(h.admission.is_reconfiguring());
  EXPECT_EQ(h.Next(0), Admission::Request::kReconfigure);
}

TEST(InstallTest, EndsWithErrorsAndLostConnections) {
  AdmissionHarness h(2, 2);
  h.Admit(0);
  h.Admit(1);
  h.admission.StartReconfiguration();
  EXPECT_EQ(h.Next(0), Admission::Request::kReconfigure);
  EXPECT_EQ(h.Next(1), Admission::Request::kReconfigure);
  h.admission.OnNoAnswer(0, {Vote::kError, "OOM"}, h.now);
  EXPECT_TRUE(h.admission.is_reconfiguring());
  h.admission.OnDisconnected(1);
  EXPECT_FALSE(h.admission.is_reconfiguring());
}

TEST(InstallTest, DoesNotWaitForNodesThatAreNeverAsked) {
  AdmissionHarness h(2, 2);
  HandshakeResult replica = AdmissionHarness::GreetingOf(0);
  replica.info.replica = true;
  h.Connect(0, replica);
  h.admission.StartReconfiguration();
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  EXPECT_FALSE(h.admission.is_reconfiguring());
}

}  // namespace
}  // namespace holdfast::core::admission_refusal_test
