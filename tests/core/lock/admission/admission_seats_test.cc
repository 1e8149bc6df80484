// Seats of a cluster: what their servers are asked, when they are trusted, and in which words they
// are refused (docs/internals/failover.md, Clusters).
#include "core/lock/engine/seat_harness.h"

namespace holdfast::core::admission_seats_test {
namespace {

AdmissionOptions OneOfThreeVoters() {
  AdmissionOptions options = AdmissionHarness::OptionsFor(3, 2);
  options.tags = {"", "{fjl}", "{fjl}"};
  return options;
}

TEST(SeatAdmissionTest, HasAGuardOfItsOwn) {
  AdmissionHarness h(SeatOptions());
  EXPECT_EQ(h.admission.guard_key(0), "{54h}holdfast:guard");
  EXPECT_EQ(h.admission.guard_key(1), "{fjl}holdfast:guard");
  for (const Admission::Request request : {Admission::Request::kAdmit, Admission::Request::kOpen}) {
    ScriptCall call(request == Admission::Request::kOpen ? kOpenScript : kAdmitScript, false);
    h.admission.WriteRequest(1, request, h.unix_ms, h.now, call);
    EXPECT_THAT(Separate(call, 1).at(0).keys, ElementsAre("{fjl}holdfast:guard"));
  }
  AdmissionHarness voters(OneOfThreeVoters());
  EXPECT_EQ(voters.admission.guard_key(0), "holdfast:guard");
  EXPECT_EQ(voters.admission.guard_key(2), "{fjl}holdfast:guard");
}

// Neither a server's uptime nor its fsync setting shows where a seat's data came from.
TEST(SeatAdmissionTest, IsNeverTrustedAndAlwaysAsIfJustStarted) {
  AdmissionHarness h(SeatOptions());
  HandshakeResult durable = SeatGreeting(1);
  durable.durable = true;
  h.Connect(1, durable);
  EXPECT_EQ(h.AdmitArgumentsOf(1), ByName(AdmitArguments({{"run_id", "run1"},
                                                          {"fingerprint", kSeats},
                                                          {"max_ttl_ms", "45000"},
                                                          {"durability", "1"},
                                                          {"client_now", "5000"},
                                                          {"may_evict", "1"}})));
}

TEST(SeatAdmissionTest, FreshInstallationIsTakenForThat) {
  AdmissionOptions options = SeatOptions();
  options.new_installation = true;
  AdmissionHarness h(options);
  h.Connect(1, SeatGreeting(1));
  EXPECT_EQ(h.AdmitArgumentsOf(1).at("is_declared_new"), "1");
}

TEST(SeatAdmissionTest, QuarantineLastsForTheNodeTimeoutLonger) {
  AdmissionOptions options = SeatOptions();
  HandshakeResult greeting = SeatGreeting(1);
  greeting.cluster_node_timeout = 5s;
  AdmissionHarness asked(options);
  asked.Connect(1, greeting);
  EXPECT_EQ(asked.AdmitArgumentsOf(1).at("max_ttl_ms"), "35000");
  EXPECT_EQ(asked.ArgumentsOf(1, Admission::Request::kOpen).at(4), "35000") << "young for as long";
  options.cluster_node_timeout = 2s;
  AdmissionHarness told(options);
  told.Connect(1, greeting);
  EXPECT_EQ(told.AdmitArgumentsOf(1).at("max_ttl_ms"), "35000") << "the longer one counts";
  told.Connect(1, SeatGreeting(1));
  EXPECT_EQ(told.AdmitArgumentsOf(1).at("max_ttl_ms"), "32000");
}

TEST(SeatAdmissionTest, NodesBesideASeatAreAskedAsEver) {
  AdmissionOptions options = OneOfThreeVoters();
  options.trust_persistence = true;
  AdmissionHarness h(options);
  HandshakeResult durable = AdmissionHarness::GreetingOf(0);
  durable.durable = true;
  durable.cluster_node_timeout = 5s;
  h.Connect(0, durable);
  EXPECT_EQ(h.AdmitArgumentsOf(0), ByName(AdmitArguments({{"run_id", "run0"},
                                                          {"fingerprint", "ours"},
                                                          {"max_ttl_ms", "30000"},
                                                          {"uptime_s", "99"},
                                                          {"trusts_disk", "1"},
                                                          {"durability", "1"},
                                                          {"client_now", "5000"}})));
}

TEST(SeatAdmissionTest, SaysThatItsSlotIsWithAnotherServer) {
  AdmissionHarness h(SeatOptions());
  AdmitSeat(h, 1);
  h.admission.OnDisconnected(1);
  h.Connect(1, SeatGreeting(5));
  EXPECT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.guards[1] = {.open = false, .till = h.now + 31s};
  h.AnswerState(1);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason,
              StartsWith("its slot has moved to another server, so it must wait another 31 s"));
  h.Connect(1, SeatGreeting(5));
  EXPECT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.AnswerState(1);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason,
              HasSubstr("moved to another server"))
      << "also on the next connection to it";
}

TEST(SeatAdmissionTest, NamesTheFailoverAfterAPromotion) {
  AdmissionHarness h(SeatOptions());
  AdmitSeat(h, 1);
  HandshakeResult promoted = SeatGreeting(5);
  promoted.info.promotion_offset = "672";
  promoted.cluster_node_timeout = 5s;
  h.Connect(1, promoted);
  EXPECT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.guards[1] = {.open = false, .till = h.now + 35s};
  h.AnswerState(1);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason, HasSubstr("failover"));
  EXPECT_EQ(ExpectedOverlap(h.admission, 1), 5s);
}

TEST(SeatAdmissionTest, SaysNoMoreThanItKnowsOfWhyItIsShut) {
  AdmissionHarness h(SeatOptions());
  h.guards[1] = {.open = false, .till = h.now + 31s};
  AdmitSeat(h, 1);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason,
              StartsWith("it may have lost its locks, so it must wait another 31 s"));
  HandshakeResult promoted = SeatGreeting(1);
  promoted.info.promotion_offset = "672";
  h.Connect(1, promoted);
  EXPECT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.AnswerState(1);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason, HasSubstr("a replica's data"));
  HandshakeResult restarted = SeatGreeting(1);
  restarted.info.run_id = "anew";
  h.Connect(1, restarted);
  EXPECT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.AnswerState(1);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason,
              HasSubstr("its server was restarted"));
}

TEST(SeatAdmissionTest, ForgetsWhyItWasShutOnceItVotes) {
  AdmissionHarness h(SeatOptions());
  AdmitSeat(h, 1);
  h.Connect(1, SeatGreeting(5));
  EXPECT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.AnswerState(1);
  ASSERT_EQ(h.admission.voting_state(1), VotingState::kVoting);
  h.admission.OnNotOpen(1);
  EXPECT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.guards[1] = {.open = false, .till = h.now + 31s};
  h.AnswerState(1);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason,
              HasSubstr("it may have lost its locks"));
}

TEST(SeatAdmissionTest, SeatsOfOneClusterMayShareAServer) {
  AdmissionHarness h(SeatOptions());
  AdmitSeat(h, 1);
  for (const int node : {0, 2}) {
    h.Connect(node, SeatGreeting(0));
    EXPECT_EQ(h.Next(node), Admission::Request::kAdmit);
    h.AnswerState(node);
    EXPECT_EQ(h.admission.voting_state(node), VotingState::kVoting);
  }
  EXPECT_THAT(
      WarningText(h.admission, 0),
      HasSubstr(
          "it shares its master 127.0.0.1:7000 with {1x3}. To accept this and hide the warning"));
  EXPECT_THAT(
      WarningText(h.admission, 2),
      HasSubstr(
          "it shares its master 127.0.0.1:7000 with {54h}. To accept this and hide the warning"));
  EXPECT_EQ(WarningText(h.admission, 1), "");
  h.admission.OnDisconnected(2);
  EXPECT_EQ(WarningText(h.admission, 0), "");
}

TEST(SeatAdmissionTest, WarnsOfEvictionAndOfASharedServer) {
  AdmissionHarness h(SeatOptions());
  HandshakeResult evicting = SeatGreeting(0);
  evicting.info.maxmemory_policy = "allkeys-lru";
  for (const int node : {0, 1, 2}) h.Connect(node, evicting);
  EXPECT_THAT(WarningText(h.admission, 0), HasSubstr("allkeys-lru"));
  EXPECT_THAT(WarningText(h.admission, 0),
              HasSubstr("`; it shares its master 127.0.0.1:7000 with {fjl}, {1x3}"));
}

TEST(SeatAdmissionTest, AnEvenNumberOfGroupsIsBlamedForASharedMasterOfSeveral) {
  const auto warning_for = [](int groups, std::optional<int> replicas_of_only_master) {
    AdmissionOptions options = SeatOptions();
    options.seat_groups = groups;
    AdmissionHarness h(options);
    HandshakeResult greeting = SeatGreeting(0);
    greeting.replicas_of_only_master = replicas_of_only_master;
    for (const int node : {0, 1}) h.Connect(node, greeting);
    return WarningText(h.admission, 0);
  };
  EXPECT_THAT(warning_for(2, std::nullopt), HasSubstr("odd number of groups near a third"));
  EXPECT_THAT(warning_for(3, std::nullopt), AllOf(HasSubstr("shares"), Not(HasSubstr("odd"))));
  EXPECT_THAT(warning_for(2, 0), AllOf(HasSubstr("shares"), Not(HasSubstr("odd"))));
}

// The only master of a cluster, with replication settings that satisfy F11.
class OnlyMasterTest : public ::testing::Test {
 protected:
  OnlyMasterTest() {
    options_.acknowledged_warnings = {"shared-master"};
    master_.replicas_of_only_master = 2;
    master_.info.replicas = 2;
    master_.info.needs_replicas = true;
    master_.min_replicas = 1;
    master_.overlap = 4s;
    master_.cluster_node_timeout = 4s;
  }

  std::string Warning() const {
    AdmissionHarness h(options_);
    for (const int node : {0, 1, 2}) h.Connect(node, master_);
    const std::string warning = WarningText(h.admission, 0);
    EXPECT_EQ(WarningText(h.admission, 0, WarningDetail::kWithoutFailover), warning);
    EXPECT_EQ(WarningText(h.admission, 1), "") << "once is enough for all seats";
    EXPECT_FALSE(NeedsFailoverDecision(h.admission, 0)) << "there is no trust to offer";
    return warning;
  }

  AdmissionOptions options_ = SeatOptions();
  HandshakeResult master_ = SeatGreeting(0);
};

TEST_F(OnlyMasterTest, IsSafeIfItStopsWithinTheNodeTimeout) { EXPECT_EQ(Warning(), ""); }

TEST_F(OnlyMasterTest, IsUnsafeIfItStopsLater) {
  master_.overlap = 5s;
  EXPECT_THAT(Warning(), AllOf(HasSubstr("for 5 s after a failover"), HasSubstr("(4 s)"),
                               HasSubstr("min-replicas-max-lag"), HasSubstr("fail-over")));
  options_.cluster_node_timeout = 5s;
  EXPECT_EQ(Warning(), "") << "the quarantine allows for the longer timeout";
}

TEST_F(OnlyMasterTest, IsUnsafeIfItNeedsNoReplicas) {
  master_.info.needs_replicas = false;
  master_.replicas_of_only_master = 1;
  master_.info.replicas = 1;
  EXPECT_THAT(Warning(), AllOf(HasSubstr("only master"), HasSubstr("two holders"),
                               HasSubstr("min-replicas-to-write 1"), HasSubstr("second replica"),
                               Not(HasSubstr("trust"))));
  options_.acknowledged_warnings.emplace_back("fail-over");
  EXPECT_EQ(Warning(), "");
}

TEST_F(OnlyMasterTest, ReplicasCountWhetherListedOrConnected) {
  master_.replicas_of_only_master = 3;
  EXPECT_THAT(Warning(), HasSubstr("min-replicas-to-write 2"));
  master_.replicas_of_only_master = 0;
  master_.info.replicas = 3;
  EXPECT_THAT(Warning(), HasSubstr("min-replicas-to-write 2"));
}

TEST_F(OnlyMasterTest, NeedsNoSettingsWithoutAReplicaOrBesideAnotherMaster) {
  master_.info.needs_replicas = false;
  master_.overlap = 12s;
  master_.replicas_of_only_master.reset();
  EXPECT_EQ(Warning(), "");
  master_.replicas_of_only_master = 0;
  master_.info.replicas = 0;
  EXPECT_EQ(Warning(), "");
}

TEST_F(OnlyMasterTest, ItsReplicationSettingsDoNotReachTheGuard) {
  AdmissionHarness h(options_);
  h.Connect(0, master_);
  master_.min_replicas.reset();
  master_.overlap = 0s;
  h.Connect(1, master_);
  EXPECT_EQ(h.ArgumentsOf(0, Admission::Request::kAdmit),
            h.ArgumentsOf(1, Admission::Request::kAdmit));
}

TEST(SeatAdmissionTest, ServerOfTwoVotersHasOneVote) {
  AdmissionHarness h(OneOfThreeVoters());
  AdmitSeat(h, 1);
  h.Connect(2, SeatGreeting(1));
  EXPECT_EQ(h.admission.voting_state(2), VotingState::kRefused);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 2, h.now).reason, HasSubstr("the same server as n1"));
}

TEST(SeatAdmissionTest, NodeOfAClusterIsNoIndependentNode) {
  AdmissionHarness h(3, 2);
  h.Connect(0, SeatGreeting(0));
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kRefused);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason,
              HasSubstr("so list it in `clusters`"));
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
}

TEST(SeatAdmissionTest, IndependentNodeIsNoSeat) {
  AdmissionHarness h(SeatOptions());
  h.Connect(1, AdmissionHarness::GreetingOf(1));
  EXPECT_EQ(h.admission.voting_state(1), VotingState::kRefused);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason, HasSubstr("list it in `nodes`"));
  EXPECT_EQ(h.Next(1), Admission::Request::kNone);
}

TEST(SeatAdmissionTest, NamesTheServerThatHasTheSeat) {
  AdmissionHarness h(SeatOptions());
  EXPECT_EQ(h.admission.server(1), "");
  h.Connect(1, SeatGreeting(1));
  EXPECT_EQ(h.admission.server(1), "127.0.0.1:7001");
  h.admission.OnDisconnected(1);
  EXPECT_EQ(h.admission.server(1), "");
  AdmissionHarness node(1, 1);
  EXPECT_EQ(node.admission.server(0), "n0");
  node.Connect(0);
  EXPECT_EQ(node.admission.server(0), "n0");
}

}  // namespace
}  // namespace holdfast::core::admission_seats_test
