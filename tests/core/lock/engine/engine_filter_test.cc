// Node filters as the engine sees them: excluded seats (F12), and shortened lists of servers.
#include "core/lock/engine/seat_harness.h"

namespace holdfast::core::engine_filter_test {
namespace {

const Exclusion kFar = {.server = "far:7000", .reason = "its master far:7000 is left out"};

struct Events final : Observer {
  void OnNodeUp(std::string_view node) override { Add("up", node); }
  void OnNodeDown(std::string_view node, std::string_view) override { Add("down", node); }
  void OnNodeRefused(std::string_view node, std::string_view) override { Add("refused", node); }
  void OnNodeWarning(std::string_view node, std::string_view) override { Add("warning", node); }
  void OnNodeQuarantined(std::string_view, std::string_view why, milliseconds) override {
    why_quarantined = why;
  }
  void Add(const std::string& what, std::string_view node) {
    heard.push_back(what + " " + std::string(node));
  }

  std::vector<std::string> heard;
  std::string why_quarantined;  // From the latest event.
};

// The filter excludes the first of three seats.
class ExcludedSeatTest : public ::testing::Test {
 protected:
  ExcludedSeatTest() { h_.engine()->OnExclusionChanged(0, kFar, h_.now()); }

  EngineOptions Options() {
    EngineOptions options = EngineHarness::OptionsFor(3);
    options.admission = SeatOptions(WitnessRole::kTakesLocksOnWitnesses);
    options.observer = &events_;
    return options;
  }
  void Connect(int seat) { h_.engine()->OnNodeReady(seat, SeatGreeting(seat), h_.now()); }
  void Up(int seat) {
    Connect(seat);
    h_.Admit(seat);
  }
  // The second seat votes, and the third has served a quarantine.
  void ServeQuarantine() {
    Up(1);
    Connect(2);
    AnswerAsQuarantined();
  }
  // Answers for the third seat, and for each other seat that is then read again.
  void AnswerAsQuarantined() {
    h_.Advance(1ms);
    h_.AnswerState(2, "");
    for (const int seat : {0, 1, 2}) {
      if (h_.Waiting(seat) == "admit") h_.AnswerState(seat, seat == 2 ? "" : EngineHarness::kPass);
    }
  }
  // Is empty while the startup lasts.
  std::vector<NodeStatus> Statuses() {
    h_.engine()->AfterStartup([this](std::vector<NodeStatus> seen) { statuses_ = std::move(seen); },
                              h_.now());
    return statuses_;
  }

  Events events_;
  std::vector<NodeStatus> statuses_;
  EngineHarness h_{Options()};
};

TEST_F(ExcludedSeatTest, GetsNoRequestAboutLocks) {
  for (const int seat : {0, 1, 2}) Up(seat);
  h_.Acquire();
  for (const int seat : {1, 2}) h_.Grant(seat);
  ASSERT_TRUE(h_.acquired());
  h_.Extend(h_.id(), 10s);
  h_.Release(h_.id());
  EXPECT_EQ(h_.Waiting(0), "");
}

TEST_F(ExcludedSeatTest, IsReportedAlikeWhateverItsConnectionDoes) {
  const auto expect_excluded = [this] {
    const NodeStatus seat = Statuses().at(0);
    EXPECT_EQ(seat.vote, Vote::kRefused);
    EXPECT_EQ(seat.reason, kFar.reason);
    EXPECT_EQ(seat.server, "");
    EXPECT_EQ(seat.excluded_server, kFar.server);
    const NodeStats stats = h_.engine()->GetStats().per_node.at(0);
    EXPECT_FALSE(stats.connected || stats.warning);
    EXPECT_EQ(stats.votes_in, 0ms);
    EXPECT_THAT(events_.heard, ElementsAre("up {fjl}", "up {1x3}"));
  };
  for (const int seat : {1, 2}) Up(seat);
  expect_excluded();
  h_.engine()->OnNodeConnecting(0, {Vote::kDown, "no TLS yet"});
  expect_excluded();
  HandshakeResult risky = SeatGreeting(0);
  risky.info.maxmemory_policy = "allkeys-lru";
  h_.engine()->OnNodeReady(0, risky, h_.now());
  h_.AnswerState(0, "", ":20000");
  expect_excluded();
  h_.engine()->OnNodeDown(0, {Vote::kDenied, "wrong password"}, h_.now());
  expect_excluded();
}

TEST_F(ExcludedSeatTest, IsReportedAsDownIfItHasVotedBefore) {
  for (const int seat : {1, 2}) Up(seat);
  h_.engine()->OnNodeDown(1, {.reason = "another answer", .reconnects = true}, h_.now());
  h_.engine()->OnExclusionChanged(1, kFar, h_.now());
  EXPECT_THAT(events_.heard, ElementsAre("up {fjl}", "up {1x3}", "down {fjl}"));
}

TEST_F(ExcludedSeatTest, GivesItsCounterToASeatThatLeavesItsQuarantine) {
  ServeQuarantine();
  EXPECT_THAT(Statuses(), IsEmpty()) << "a short-lived client must wait for the excluded seat";
  Connect(0);
  h_.AnswerState(0, EngineHarness::kPass, ":0", ":777");
  ASSERT_EQ(h_.Waiting(2), "open");
  EXPECT_EQ(h_.At(2).arguments.at(3), "777");
  h_.Admit(2);
  EXPECT_TRUE(Statuses().at(2).ready);
}

TEST_F(ExcludedSeatTest, TheFirstCallWaitsForASeatThatNeededTheLastAnswer) {
  Up(0);
  Connect(2);
  AnswerAsQuarantined();
  h_.Acquire();
  Up(1);
  ASSERT_EQ(h_.Waiting(2), "open");
  ASSERT_FALSE(h_.done()) << h_.status();
  h_.Admit(2);
  for (const int seat : {1, 2}) h_.Grant(seat);
  EXPECT_TRUE(h_.acquired());
}

TEST_F(ExcludedSeatTest, IsNamedByAQuarantineThatCannotEndWithoutIt) {
  ServeQuarantine();
  h_.Down(0, "Connection refused");
  EXPECT_THAT(Statuses().at(2).reason,
              AllOf(HasSubstr("cannot end without the fencing counters of {54h}"),
                    HasSubstr("Connection refused"), HasSubstr("If far:7000 is down")));
  Connect(0);
  h_.Error(0, "NOPERM this user has no permissions");
  EXPECT_THAT(Statuses().at(2).reason, HasSubstr("no permissions"));
  h_.Down(0);
  Connect(0);
  h_.Answer(0, {"MISMATCH", kFiveSeats});
  EXPECT_THAT(Statuses().at(2).reason, HasSubstr("configured for 5 seats"));
}

TEST_F(ExcludedSeatTest, IsNotBlamedIfAnotherSeatIsMissing) {
  Up(0);
  h_.Down(1);
  Connect(2);
  AnswerAsQuarantined();
  EXPECT_THAT(Statuses().at(2).reason, HasSubstr("waiting for the other nodes"));
}

TEST_F(ExcludedSeatTest, IsNotBlamedBeforeTheOtherSeatsHaveAnswered) {
  h_.Down(0, "Connection refused");
  Connect(2);
  AnswerAsQuarantined();
  EXPECT_THAT(events_.why_quarantined, HasSubstr("its wait is just ending"));
}

TEST_F(ExcludedSeatTest, CountsAsAWitness) {
  Up(1);
  h_.Down(2);
  EXPECT_FALSE(h_.engine()->witness_state().is_check_complete);
  Up(0);
  EXPECT_TRUE(h_.engine()->witness_state().has_agreed);
}

TEST_F(ExcludedSeatTest, VotesOnceTheFilterAcceptsIt) {
  for (const int seat : {0, 1, 2}) Up(seat);
  h_.Down(0);
  h_.engine()->OnExclusionChanged(0, std::nullopt, h_.now());
  EXPECT_THAT(Statuses().at(0).reason, HasSubstr("still connecting"));
  Up(0);
  EXPECT_TRUE(Statuses().at(0).ready);
}

TEST_F(ExcludedSeatTest, AVoterThatBecomesExcludedIsNotWaitedFor) {
  h_.engine()->OnExclusionChanged(0, std::nullopt, h_.now());
  for (const int seat : {0, 1, 2}) Up(seat);
  const LeaseId lock = h_.Hold();
  h_.engine()->OnListening(0, true, h_.now());
  h_.Down(0);
  h_.engine()->OnExclusionChanged(0, kFar, h_.now());
  h_.Release(lock);
  for (const int seat : {1, 2}) h_.Deleted(seat);
  EXPECT_EQ(h_.released(), absl::OkStatus());
  EXPECT_EQ(h_.engine()->leftover(), Leftover::kNothing);
}

AdmissionOptions FilteredList(int kept, std::vector<std::string> filtered_out) {
  AdmissionOptions options = AdmissionHarness::OptionsFor(kept, QuorumSize(kept, 0));
  options.fingerprint = MakeFingerprint(kept, options.quorum, 30s, "kept");
  options.filtered_out = std::move(filtered_out);
  return options;
}

std::string RiskOf(const AdmissionOptions& options) {
  AdmissionHarness h(options);
  h.Admit(0);
  return h.admission.voters().test(0) ? "" : ProblemOfRisks(h.admission, 0).reason;
}

TEST(FilteredListTest, IsRefusedUnlessItsQuorumIsAMajorityOfTheListedServers) {
  EXPECT_THAT(RiskOf(FilteredList(1, {"b:1", "c:1"})),
              AllOf(HasSubstr("node filter leaves out b:1, c:1, so 1 of the 3 listed servers"),
                    HasSubstr("node-filter")));
  EXPECT_THAT(RiskOf(FilteredList(3, {"d:1"})), HasSubstr("2 of the 4"));
  EXPECT_EQ(RiskOf(FilteredList(2, {"c:1"})), "");
  EXPECT_EQ(RiskOf(FilteredList(4, {"e:1"})), "");
  AdmissionOptions acknowledged = FilteredList(1, {"b:1"});
  acknowledged.acknowledged_warnings = {"node-filter"};
  EXPECT_EQ(RiskOf(acknowledged), "");
}

TEST(FilteredListTest, IsBlamedIfTheServersStoreAnotherList) {
  const auto refusal_for = [](const std::string& stored) {
    AdmissionHarness h(FilteredList(2, {"c:1"}));
    h.Connect(0);
    h.Next(0);
    h.Answer(0, {"MISMATCH", stored});
    return ProblemOfAdmission(h.admission, 0, h.now).reason;
  };
  const auto blames_filter = AllOf(HasSubstr("filter leaves out c:1"), HasSubstr("reconfigure"));
  EXPECT_THAT(refusal_for(MakeFingerprint(3, 2, 30s, "all")), blames_filter);
  EXPECT_THAT(refusal_for(MakeFingerprint(3, 2, 30s, "kept")), blames_filter);
  EXPECT_THAT(refusal_for(MakeFingerprint(2, 2, 30s, "others")), blames_filter);
  EXPECT_THAT(refusal_for(MakeFingerprint(2, 2, 5s, "kept")), Not(HasSubstr("filter")));
  EXPECT_THAT(refusal_for("nonsense"), Not(HasSubstr("filter")));
}

TEST(FilteredListTest, IsNotBlamedForAReplica) {
  AdmissionHarness h(FilteredList(2, {"c:1"}));
  HandshakeResult replica = AdmissionHarness::GreetingOf(0);
  replica.info.replica = true;
  h.Connect(0, replica);
  EXPECT_EQ(ProblemOfAdmission(h.admission, 0, h.now).reason,
            "it is a replica, and only masters can hold locks");
}

}  // namespace
}  // namespace holdfast::core::engine_filter_test
