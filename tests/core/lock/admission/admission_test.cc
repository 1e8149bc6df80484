// What a node is asked on each connection, and where it stands by its answer
// (docs/internals/locks.md, Admission).
#include "core/lock/admission/admission_harness.h"

namespace holdfast::core::admission_test {
namespace {

// The flags of an admit: trust, new, wiped, force.
std::string Flags(const AdmissionHarness& h, int node,
                  Admission::Request request = Admission::Request::kAdmit) {
  const auto all = h.AdmitArgumentsOf(node, request);
  return all.at("trusts_disk") + all.at("is_declared_new") + all.at("saw_data_loss") +
         all.at("reconfigures");
}

TEST(AdmissionTest, AsksEachNewConnectionToAdmitIt) {
  AdmissionHarness h(3, 2);
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kDown);
  h.Connect(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown);
  ASSERT_EQ(h.Next(0), Admission::Request::kAdmit);
  EXPECT_EQ(h.AdmitArgumentsOf(0), ByName(AdmitArguments({{"run_id", "run0"},
                                                          {"fingerprint", "ours"},
                                                          {"max_ttl_ms", "30000"},
                                                          {"uptime_s", "99"},
                                                          {"client_now", "5000"}})));
  EXPECT_EQ(h.Next(0), Admission::Request::kNone) << "one request at a time";
  h.AnswerState(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kVoting);
  EXPECT_EQ(h.admission.pass(0), "4711");
  EXPECT_EQ(h.admission.config_id(0), "42");
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  EXPECT_EQ(h.admission.next_timer(), kNever);
}

// The persistence may be changed at any time, and a newer client may know more of it.
TEST(AdmissionTest, SaysHowDurableANodeIsOnceForEachConnection) {
  AdmissionHarness h(3, 2);
  HandshakeResult durable = AdmissionHarness::GreetingOf(0);
  durable.durable = true;
  h.Connect(0, durable);
  ASSERT_EQ(h.Next(0), Admission::Request::kAdmit);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("durability"), "1");
  h.AnswerState(0);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("durability"), "");
}

AdmissionOptions TrustingPersistence() {
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  options.trust_persistence = true;
  return options;
}

// The node treated locks as expired when it loaded them.
TEST(AdmissionTest, DurableNodeWhoseClockWasSetBackIsNotTrusted) {
  AdmissionHarness h(TrustingPersistence());
  HandshakeResult durable = AdmissionHarness::GreetingOf(0);
  durable.durable = true;
  h.Connect(0, durable);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("trusts_disk"), "1");
  durable.info.was_clock_set_back = true;
  h.Connect(0, durable);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("trusts_disk"), "0");
}

// Returns why a single quarantined server grants no locks.
std::string ReasonOfWait(AdmissionHarness& h, std::string_view cause) {
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.Answer(0, {"STATE", "", ":30000", ":0", "0", ":0", "42", "77", cause, "run0"});
  return ProblemOfAdmission(h.admission, 0, h.now).reason;
}

TEST(AdmissionTest, AFirstQuarantineNamesItsRemediesAndIsCheckedEachSecond) {
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  options.setting_style = SettingStyle::kKeys;
  AdmissionHarness h(options);
  h.Connect(0);
  EXPECT_THAT(ReasonOfWait(h, "empty"),
              AllOf(HasSubstr("`holdfast init` returns"), HasSubstr("configuration")));
  EXPECT_EQ(h.admission.next_timer(), h.now + 1s) << "another client may declare it new";
}

TEST(AdmissionTest, SaysWhenANewInstallationHasNoEffect) {
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  options.new_installation = true;
  AdmissionHarness h(options);
  for (const std::string_view cause : {"forced", "flushed", "flushed or evicted"}) {
    h.Connect(0);
    EXPECT_THAT(ReasonOfWait(h, cause), HasSubstr("`new_installation` has no effect")) << cause;
  }
  for (const std::string_view cause : {"started", "restart"}) {
    h.Connect(0);
    EXPECT_THAT(ReasonOfWait(h, cause), Not(HasSubstr("new_installation"))) << cause;
  }
}

TEST(AdmissionTest, AReaderTellsANewServerFromAForcedQuarantine) {
  AdmissionHarness h(2, 2);
  h.ConnectAll();
  ASSERT_EQ(h.Next(0), Admission::Request::kAdmit);
  ASSERT_EQ(h.Next(1), Admission::Request::kAdmit);
  h.Answer(0, {"EMPTY"});
  h.Answer(1, {"EMPTY", "forced"});
  EXPECT_EQ(ProblemOfAdmission(h.admission, 0, h.now).cause, NodeCause::kNotSetUp);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 1, h.now).reason, HasSubstr("an operator"));
}

TEST(AdmissionTest, ReconnectedNodeIsAskedAnew) {
  AdmissionHarness h(3, 2);
  h.Admit(0);
  h.admission.OnDisconnected(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kDown);
  h.Connect(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
}

TEST(AdmissionTest, TrustsAServerThatForgetsNothingIfToldTo) {
  HandshakeResult durable = AdmissionHarness::GreetingOf(0);
  durable.durable = true;
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  AdmissionHarness trusting(TrustingPersistence());
  trusting.Connect(0, durable);
  EXPECT_EQ(Flags(trusting, 0), "1000");
  AdmissionHarness wary(options);
  wary.Connect(0, durable);
  EXPECT_EQ(Flags(wary, 0), "0000");
  options.new_installation = true;
  AdmissionHarness fresh(options);
  fresh.Connect(0);
  EXPECT_EQ(Flags(fresh, 0), "0100");
}

TEST(AdmissionTest, ServerThatWasToldToForgetIsSaidToBeWiped) {
  AdmissionHarness h(1, 1);
  HandshakeResult flushed = AdmissionHarness::GreetingOf(0);
  flushed.info.flushed = true;
  h.Connect(0, flushed);
  EXPECT_EQ(Flags(h, 0), "0010");
}

TEST(AdmissionTest, NodeThatHadAGuardIsSaidToBeWipedShouldItHaveNone) {
  AdmissionHarness h(1, 1);
  h.Admit(0);
  EXPECT_EQ(Flags(h, 0), "0010");
  h.Connect(0);
  EXPECT_EQ(Flags(h, 0), "0010") << "also while we were away";
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.Answer(0, {"MISMATCH", "theirs"});
  EXPECT_EQ(Flags(h, 0), "0010");
}

// A server that started at 10.9 s tells at 11.0 s that it is up for 1 s.
TEST(AdmissionTest, TakesAnUptimeForASecondLess) {
  for (const std::int64_t told : {0, 1, 2}) {
    AdmissionHarness h(3, 2);
    HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
    greeting.info.uptime_s = told;
    h.Connect(0, greeting);
    EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
    EXPECT_EQ(h.AdmitArgumentsOf(0).at("uptime_s"), told == 2 ? "1" : "0");
  }
}

TEST(AdmissionTest, ShutNodeIsQuarantinedAndTellsForHowLong) {
  AdmissionHarness h(3, 2);
  HandshakeResult young = AdmissionHarness::GreetingOf(0);
  young.info.uptime_s = 1;
  h.Connect(0, young);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.guards[0] = {.open = false, .till = h.now + 29s};
  h.AnswerState(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kQuarantined);
  h.now += 2s;
  EXPECT_EQ(h.admission.QuarantineTimeLeft(0, h.now), 27s);
  const NodeProblem problem = ProblemOfAdmission(h.admission, 0, h.now);
  EXPECT_EQ(problem.vote, Vote::kQuarantined);
  EXPECT_THAT(
      problem.reason,
      StartsWith("it started 3 s ago and may have lost locks, so it must wait another 27 s"));
  EXPECT_EQ(h.admission.next_timer(), h.guards[0].till);
}

TEST(AdmissionTest, NodeThatStartedLongAgoMayHaveLostItsLocks) {
  AdmissionHarness h(3, 2);
  h.guards[0] = {.open = false, .till = h.now + 29s};
  h.Admit(0);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason,
              HasSubstr("may have lost its locks"));
}

TEST(AdmissionTest, NodeAskedForNothingButTimeSaysWhatItWaitsFor) {
  AdmissionHarness h(3, 2);
  h.guards[0].open = false;
  h.Admit(0);
  EXPECT_EQ(h.admission.QuarantineTimeLeft(0, h.now), std::nullopt);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason,
              HasSubstr("its wait is just ending"));
  h.RunUntil(h.now + 10ms);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason,
              HasSubstr("waiting for the other nodes"));
}

TEST(AdmissionTest, ErrorIsShownAndAskedAgainAfterAWhile) {
  AdmissionHarness h(3, 2);
  h.Connect(0);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.admission.OnNoAnswer(0, {Vote::kDenied, "NOPERM no permission"}, h.now);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown);
  EXPECT_EQ(ProblemOfAdmission(h.admission, 0, h.now).vote, Vote::kDenied);
  EXPECT_EQ(ProblemOfAdmission(h.admission, 0, h.now).reason, "NOPERM no permission");
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  EXPECT_EQ(h.admission.next_timer(), h.now + 500ms);
  h.now += 500ms;
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.AnswerState(0);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kVoting);
}

TEST(AdmissionTest, AnswerOfUnknownFormIsAnError) {
  AdmissionHarness h(1, 1);
  for (const auto& answer : {std::initializer_list<std::string_view>{"STATE", "4711", ":0"},
                             {"OPEN", "4711", ":0", ":0", "0", ":0", "42", "0", ""},
                             {}}) {
    h.Connect(0);
    EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
    h.Answer(0, answer);
    EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown);
    EXPECT_EQ(ProblemOfAdmission(h.admission, 0, h.now).vote, Vote::kError);
  }
}

TEST(AdmissionTest, TimeBeyondAllMeasureIsALongOne) {
  AdmissionHarness h(1, 1);
  for (const char* left : {":9223372036854775807", ":-9223372036854775808"}) {
    h.Connect(0);
    EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
    h.Answer(0, {"STATE", "", left, ":5", "0", ":0", "42", "0", ""});
    EXPECT_EQ(h.admission.voting_state(0), VotingState::kQuarantined);
    EXPECT_GE(h.admission.next_timer(), h.now);
  }
}

TEST(AdmissionTest, CounterMarkThatIsNoneIsAnError) {
  AdmissionHarness h(1, 1);
  for (const char* mark : {":-5", ":9007199254740992"}) {
    h.Connect(0);
    EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
    h.Answer(0, {"STATE", "", ":0", mark, "0", ":0", "42", "0", ""});
    EXPECT_EQ(ProblemOfAdmission(h.admission, 0, h.now).vote, Vote::kError) << mark;
  }
}

// How the server started explains nothing of a guard that was changed while we looked.
TEST(AdmissionTest, ServerWhoseDataWasReplacedIsNotTrusted) {
  AdmissionHarness h(TrustingPersistence());
  HandshakeResult durable = AdmissionHarness::GreetingOf(0);
  durable.durable = true;
  durable.info.uptime_s = 1000;
  h.Connect(0, durable);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("uptime_s"), "999");
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("trusts_disk"), "1");
  h.Admit(0);
  h.admission.OnNotOpen(0);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("uptime_s"), "0");
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("trusts_disk"), "0");
}

// The node's guard must record a replica that attaches later, because the replica has copies of the
// locks.
TEST(AdmissionTest, NodeThatForgetsNothingIsAskedAgainEachMinute) {
  AdmissionHarness h(1, 1);
  HandshakeResult durable = AdmissionHarness::GreetingOf(0);
  durable.durable = true;
  h.Connect(0, durable);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.AnswerState(0);
  EXPECT_EQ(h.admission.next_timer(), h.now + 60s);
  EXPECT_EQ(h.Next(0), Admission::Request::kNone);
  h.now += 60s;
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kVoting);
}

// A server whose counter has fallen has lost data or has another server's data.
TEST(AdmissionTest, LargestCounterIsRememberedWhileANodeIsAway) {
  AdmissionHarness h(1, 1);
  h.guards[0].mark = 70;
  h.Admit(0);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("seen_counter"), "70");
  h.admission.OnCounterWritten(0, 90);
  h.admission.OnCounterWritten(0, 80);
  h.admission.OnDisconnected(0);
  h.Connect(0);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("seen_counter"), "90");
}

// Nobody's wall clock counts then, also after another connection.
TEST(AdmissionTest, QuarantineThatPassedByOurOwnClockIsNamed) {
  AdmissionHarness h(3, 2);
  h.guards[0] = {.open = false, .till = h.now + 29s};
  h.Admit(0);
  h.now += 28s;
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("waited_till"), "");
  h.admission.OnDisconnected(0);
  h.now += 1s;
  h.Connect(0);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("waited_till"),
            std::to_string(h.guards[0].till.time_since_epoch().count()));
}

// The script tells a client whose wall clock is behind to wait for the longest lease, whenever it
// asks.
TEST(AdmissionTest, QuestionAskedAgainDoesNotBeginTheWaitAnew) {
  AdmissionHarness h(1, 1);
  const auto answer = [&] {
    h.Answer(0, {"STATE", "", ":30000", ":0", "0", ":0", "42", "77", "restart"});
  };
  h.Connect(0);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  answer();
  EXPECT_EQ(h.admission.QuarantineTimeLeft(0, h.now), 30s);
  h.now += 29s;
  h.Connect(0);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  answer();
  EXPECT_EQ(h.admission.QuarantineTimeLeft(0, h.now), 1s);
}

// A server that becomes a replica and then a master again keeps its run_id but not its data.
TEST(AdmissionTest, ServerThatWasAReplicaIsAnother) {
  AdmissionHarness h(1, 1);
  HandshakeResult promoted = AdmissionHarness::GreetingOf(0);
  promoted.durable = true;
  promoted.info.uptime_s = 1000;
  const std::string run_id = promoted.info.run_id;
  promoted.info.promotion_offset = "672";
  h.Connect(0, promoted);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("run_id"), run_id + ":672");
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("uptime_s"), "0");
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("trusts_disk"), "0");
}

TEST(AdmissionTest, EvictionPolicyIsAWarning) {
  AdmissionHarness h(1, 1);
  HandshakeResult evicting = AdmissionHarness::GreetingOf(0);
  evicting.info.maxmemory_policy = "allkeys-lru";
  h.Connect(0, evicting);
  EXPECT_THAT(WarningText(h.admission, 0), HasSubstr("allkeys-lru"));
  evicting.info.maxmemory_policy = "noeviction";
  h.Connect(0, evicting);
  EXPECT_EQ(WarningText(h.admission, 0), "");
}

TEST(AdmissionTest, NodeThatForgetsNothingIsNewOrLostItsData) {
  AdmissionHarness h(3, 2);
  HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
  greeting.durable = true;
  h.guards[0] = {.open = false, .till = h.now + 29s, .cause = "empty"};
  h.Connect(0, greeting);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.AnswerState(0);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason,
              StartsWith("it is new or has lost its data, so it must wait another 29 s"));
}

TEST(AdmissionTest, OfAWaitAtAFirstUseTheWayOutIsNamed) {
  AdmissionHarness h(2, 2);
  const auto reason = [&] { return ProblemOfAdmission(h.admission, 0, h.now).reason; };
  h.guards[0] = h.guards[1] = {.open = false, .till = h.now + 29s, .cause = "empty"};
  h.Admit(0);
  EXPECT_THAT(reason(), HasSubstr("skip the wait once with `new_installation`"));
  h.Admit(1);
  EXPECT_THAT(reason(),
              HasSubstr("for another 29 s. If the servers are new, this wait happens only once"));
  h.guards[1].mark = 7;
  h.Admit(1);
  EXPECT_THAT(reason(), Not(HasSubstr("new_installation"))) << "the other one has been used";
  h.guards[0].cause = "lost";
  h.guards[1].mark = 0;
  h.Admit(0);
  h.Admit(1);
  EXPECT_THAT(reason(), AllOf(StartsWith("it lost its data, so it must wait another "),
                              Not(HasSubstr("new_installation"))));
}

TEST(AdmissionTest, AQuarantineThatAnEarlierInitHasShortenedIsAFirstOne) {
  AdmissionHarness h(1, 1);
  h.guards[0] = {.open = false, .till = h.now + 9s, .cause = "started"};
  h.Admit(0);
  EXPECT_EQ(ProblemOfAdmission(h.admission, 0, h.now).cause, NodeCause::kFirstWait);
}

TEST(AdmissionTest, OneServerIsAskedAgainWithItsStoredAddress) {
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  options.fingerprint = MakeFingerprint(1, 1, 30s, "a:1");
  const std::string stored = MakeFingerprint(1, 1, 30s, "b:2");
  AdmissionHarness h(options);
  h.Connect(0);
  h.Next(0);
  h.Answer(0, {"MISMATCH", stored, ":30000"});
  EXPECT_FALSE(h.admission.is_check_complete(0));
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("fingerprint"), stored);
  EXPECT_EQ(h.AdmitArgumentsOf(0, Admission::Request::kReconfigure).at("fingerprint"),
            options.fingerprint);
  h.Answer(0, {"MISMATCH", MakeFingerprint(1, 1, 20s, "b:2"), ":20000"});
  EXPECT_EQ(ProblemOfAdmission(h.admission, 0, h.now).cause, NodeCause::kOtherSettings);
}

// The guard may be from a client that knows no evictions, or whose script could not call INFO.
TEST(AdmissionTest, EvictionsInTheHandshakeAreNoFirstUse) {
  AdmissionHarness h(1, 1);
  HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
  greeting.info.evicted = true;
  h.guards[0] = {.open = false, .till = h.now + 29s, .cause = "empty"};
  h.Connect(0, greeting);
  EXPECT_EQ(h.AdmitArgumentsOf(0, h.Next(0)).at("saw_data_loss"), "1");
  h.AnswerState(0);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason,
              StartsWith("it has evicted keys for lack of memory and may have lost locks, so it "
                         "must wait another 29 s"));
}

TEST(AdmissionTest, KeyPrefixIsRecordedAgainEveryHour) {
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  options.key_prefix = "a:";
  AdmissionHarness h(options);
  h.Admit(0);
  EXPECT_EQ(h.admission.next_timer(), h.now + 1h);
  h.now += 1h;
  ASSERT_EQ(h.Next(0), Admission::Request::kAdmit);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("prefix"), "=613a");
}

class MovedAddressTest : public ::testing::Test {
 protected:
  // Connects node 0 to that server, and returns what the script learns of the previous one.
  std::vector<std::string> Reach(int server, std::int64_t uptime_s = 100, bool replica = false) {
    HandshakeResult greeting = AdmissionHarness::GreetingOf(server);
    greeting.info.uptime_s = uptime_s;
    greeting.info.replica = replica;
    greeting.unix_ms = 50'000;
    h_.Connect(0, greeting);
    const auto all = h_.AdmitArgumentsOf(0);
    return {all.at("other_server_at"), all.at("ran_beside_other")};
  }
  // The server answers admit.lua, but the replica watch refuses it until the connection ends.
  void StayRefused(nanoseconds time) {
    h_.Next(0);
    h_.AnswerState(0);
    h_.now += time;
    h_.admission.OnDisconnected(0, /*was_only_refused=*/true);
  }

  AdmissionHarness h_{2, 2};
};

TEST_F(MovedAddressTest, AHandshakeWithAnotherServerIsReportedUntilTheScriptHasAnswered) {
  h_.Admit(0);
  h_.now += 5s;
  Reach(7);
  h_.now += 2s;
  EXPECT_THAT(Reach(0), ElementsAre("48000", "1"));
  EXPECT_THAT(Reach(0), ElementsAre("48000", "1"));
  h_.Next(0);
  h_.AnswerState(0);
  EXPECT_THAT(Reach(0), ElementsAre("", "0"));
}

TEST_F(MovedAddressTest, AServerThatStartedAfterTheLastGrantMayBeARestart) {
  h_.Admit(0);
  h_.admission.OnVoted(0, h_.now + 60s);
  h_.now += 63s;
  EXPECT_THAT(Reach(7, /*uptime_s=*/4), ElementsAre("47000", "0"));
  EXPECT_THAT(Reach(7, /*uptime_s=*/5), ElementsAre("47000", "1"));
}

TEST_F(MovedAddressTest, AReplicaAndAnotherNodesServerDoNotCount) {
  Reach(7, 100, /*replica=*/true);
  EXPECT_THAT(Reach(0), ElementsAre("", "0"));
  h_.Admit(1);
  EXPECT_THAT(Reach(1), ElementsAre("", "0"));
  EXPECT_THAT(Reach(0), ElementsAre("", "0"));
}

TEST_F(MovedAddressTest, AServerThatWasOnlyRefusedIsNotReported) {
  Reach(0);
  StayRefused(5s);
  EXPECT_THAT(Reach(7), ElementsAre("", "0"));
  EXPECT_EQ(h_.AdmitArgumentsOf(0).at("seen_till"), "");
}

TEST_F(MovedAddressTest, AServerThatIsRefusedAfterAReconnectIsReportedWithItsLastGrant) {
  h_.Admit(0);
  h_.admission.OnVoted(0, h_.now + 1s);
  h_.now += 3s;
  Reach(0);
  StayRefused(5s);
  EXPECT_THAT(Reach(7), ElementsAre("43000", "1"));
}

TEST_F(MovedAddressTest, AServerIsNotReportedToItselfAfterARefusedOne) {
  h_.Admit(0);
  h_.now += 3s;
  Reach(7);
  StayRefused(5s);
  EXPECT_THAT(Reach(0), ElementsAre("", "0"));
}

// A cut-off master with min-replicas-to-write cannot store the client's report.
TEST_F(MovedAddressTest, AServerIsNotReportedToItselfAfterARefusedOneThatAcceptsNoWrites) {
  h_.Admit(0);
  h_.now += 3s;
  Reach(7);
  h_.Next(0);
  h_.admission.OnNoAnswer(0, {Vote::kError, "NOREPLICAS Not enough good replicas"}, h_.now);
  h_.now += 5s;
  h_.admission.OnDisconnected(0, /*was_only_refused=*/true);
  EXPECT_THAT(Reach(0), ElementsAre("", "0"));
}

TEST_F(MovedAddressTest, AServerIsReportedToAThirdOneAfterARefusedOne) {
  h_.Admit(0);
  h_.now += 3s;
  Reach(7);
  StayRefused(5s);
  EXPECT_THAT(Reach(8), ElementsAre("42000", "1"));
}

TEST(AdmissionTest, ScriptsThatSeeNoInfoOrAnotherServerAreARisk) {
  AdmissionHarness h(1, 1);
  for (const std::string_view server : {"run0", "", "run7"}) {
    h.Connect(0);
    h.Next(0);
    h.Answer(0, {"STATE", "4711", ":0", ":0", "0", ":0", "42", "0", "", server});
    EXPECT_EQ(h.admission.voting_state(0),
              server == "run0" ? VotingState::kVoting : VotingState::kRisky);
  }
}

}  // namespace
}  // namespace holdfast::core::admission_test
