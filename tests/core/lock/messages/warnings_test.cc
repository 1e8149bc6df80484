// What the admission says about risky servers, lost data and other key prefixes.
#include "core/lock/admission/admission_harness.h"
#include "lock/core/admission/failover_cost.h"
#include "lock/core/admission/prefixes.h"

namespace holdfast::core::warnings_test {
namespace {

TEST(WarningsTest, OtherKeyPrefixesAreNamedUnlessTheClientHasChosenItsOwn) {
  for (const std::string own : {"lock:", "chosen:"}) {
    AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
    options.key_prefix = own;
    AdmissionHarness h(options);
    h.Connect(0);
    h.Next(0);
    const std::string listed = PrefixEntry(own) + " =6 =zz " + PrefixEntry("app:");
    h.Answer(0, {"STATE", "4711", ":0", ":0", "0", ":0", "42", "0", "", "run0", listed});
    EXPECT_THAT(h.admission.node(0).answer.other_prefixes, ElementsAre("app:"));
    EXPECT_EQ(
        PrefixWarning(h.admission, 0).starts_with("other clients use the key prefix \"app:\""),
        own == "lock:");
  }
}

TEST(WarningsTest, LongKeyPrefixesAreShortenedButKeptApart) {
  const std::string common(100, 'x');
  const auto others =
      OtherPrefixes(PrefixEntry(common + "a") + " " + PrefixEntry(common + "b"), common);
  ASSERT_EQ(others.size(), 2U);
  EXPECT_NE(others[0], others[1]);
  EXPECT_THAT(PrefixConflictText("", others),
              HasSubstr("prefixes \"" + common.substr(0, 64) + "..."));
}

TEST(WarningsTest, UnnamedSentinelsAndIoThreadsAreWarnedOf) {
  for (const bool risky : {true, false}) {
    AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
    options.trust_persistence = risky;
    AdmissionHarness h(options);
    HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
    greeting.acknowledges_before_fsync = true;
    greeting.group.emplace().sentinels = 3;
    greeting.group->named_sentinels = risky ? 2 : 3;
    h.Connect(0, greeting);
    for (const char* words :
         {"lists only 2 of its 3 Sentinels", "set min-replicas-to-write", "Set io-threads 1"}) {
      EXPECT_EQ(WarningText(h.admission, 0).find(words) != std::string::npos, risky) << words;
    }
  }
}

TEST(WarningsTest, OnlyKnownWarningsCanBeAcknowledged) {
  std::vector<std::string> names = {"hidden-fail-over", "lost-replicas"};
  EXPECT_TRUE(CheckWarningNames(names).ok());
  EXPECT_EQ(
      WarningUnlessAcknowledged(WarningKind::kHiddenFailOver, {"risky"}, names, SettingStyle::kKeys)
          .line(),
      "");
  names.emplace_back("typo");
  EXPECT_THAT(CheckWarningNames(names).ToString(), HasSubstr("\"typo\" is no warning"));
}

TEST(WarningsTest, AQuarantineNamesHowTheDataWasLost) {
  const std::pair<const char*, const char*> cases[] = {
      {"flushed", "it lost its data in a flush"},
      {"evicted", "it has evicted keys"},
      {"flushed or evicted", "it was flushed, has evicted keys"},
      {"moved", "its address has moved to another server, as in a failover"},
      {"setup", "its configuration was changed"},
      {"copy", "after a failover or restart, it may have a replica's data"}};
  for (const auto& [cause, words] : cases) {
    AdmissionHarness h(1, 1);
    h.guards[0] = {.open = false, .till = h.now + 29s, .cause = cause};
    h.Connect(0);
    h.Next(0);
    h.AnswerState(0);
    EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason, HasSubstr(words));
  }
}

TEST(WarningsTest, RequiringTheOnlyReplicaHasAPrice) {
  for (const int replicas : {1, 2}) {
    AdmissionHarness h(1, 1);
    HandshakeResult handshake = AdmissionHarness::GreetingOf(0);
    handshake.info.replicas = replicas;
    h.Connect(0, handshake);
    const std::string warning = WarningText(h.admission, 0);
    EXPECT_THAT(warning, HasSubstr("Set min-replicas-to-write 1"));
    const char* const price = "all applications whenever that replica is down";
    EXPECT_EQ(warning.find(price) != std::string::npos, replicas == 1) << warning;
  }
}

TEST(WarningsTest, AFailoverIsExpectedOnlyWithASignOfReplicas) {
  HandshakeResult alone = AdmissionHarness::GreetingOf(0);
  alone.overlap = 12s;
  std::vector<HandshakeResult> replicated(4, alone);
  replicated[0].info.replicas = 1;
  replicated[1].info.needs_replicas = true;
  replicated[2].info.promotion_offset = "672";
  replicated[3].group.emplace();

  AdmissionHarness h(1, 1);
  h.Connect(0, alone);
  EXPECT_EQ(ExpectedOverlap(h.admission, 0), std::nullopt);
  for (const HandshakeResult& handshake : replicated) {
    h.Connect(0, handshake);
    EXPECT_EQ(ExpectedOverlap(h.admission, 0), 12s);
  }
  h.admission.OnDisconnected(0);
  EXPECT_EQ(ExpectedOverlap(h.admission, 0), std::nullopt);
}

TEST(WarningsTest, TheCostOfAFailoverGrowsWithOverlapAndDrift) {
  const FailoverCost cost = CostOfFailover(12s, 30s, 0.01);
  EXPECT_EQ(cost.extension_pause, 12s);
  EXPECT_EQ(cost.grant_pause, 42s);
  EXPECT_EQ(cost.min_ttl, 26s);
  EXPECT_EQ(CostOfFailover(6s, 30s, 0.01).min_ttl, 17s);
  EXPECT_EQ(CostOfFailover(12s, 30s, 0.5).min_ttl, 101s);
}

TEST(WarningsTest, InfoShowsEvictionsAndReplicasButNoBackups) {
  ServerInfo info;
  ParseInfo(
      "server_mode:standalone\r\nevicted_keys:1\r\nconnected_slaves:2\r\n"
      "slave0:ip=a,port=0,state=wait_bgsave\r\nslave1:ip=b,port=0,state=online\r\n",
      info);
  EXPECT_FALSE(info.sentinel);
  EXPECT_TRUE(info.evicted);
  EXPECT_EQ(info.replicas, 1);
}

TEST(WarningsTest, AServerWithoutARunIdMustBeAcknowledgedAndTheOnlyOne) {
  const auto refusal_of = [](int nodes, bool is_acknowledged, bool is_in_group = false) {
    AdmissionOptions options = AdmissionHarness::OptionsFor(nodes, nodes / 2 + 1);
    if (is_acknowledged) options.acknowledged_warnings = {"hidden-fail-over"};
    AdmissionHarness h(options);
    HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
    greeting.info.run_id = "";
    if (is_in_group) greeting.group.emplace();
    h.Connect(0, greeting);
    const bool is_refused = h.admission.voting_state(0) == VotingState::kRefused;
    return is_refused ? ProblemOfAdmission(h.admission, 0, TimePoint()).reason : "";
  };
  EXPECT_THAT(refusal_of(1, false), HasSubstr("acknowledged_warnings = {\"hidden-fail-over\"}"));
  EXPECT_EQ(refusal_of(1, true), "");
  EXPECT_THAT(refusal_of(3, true), HasSubstr("a client's only server"));
  EXPECT_THAT(refusal_of(1, true, /*is_in_group=*/true), HasSubstr("a client's only server"));
}

TEST(WarningsTest, AServerWithoutARunIdIsPromisedNoQuarantineAfterAFailover) {
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  options.acknowledged_warnings = {"hidden-fail-over"};
  AdmissionHarness h(options);
  HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
  greeting.info.run_id = "";
  greeting.info.replicas = 1;
  h.Connect(0, greeting);
  EXPECT_FALSE(NeedsFailoverDecision(h.admission, 0));
  EXPECT_EQ(ExpectedOverlap(h.admission, 0), std::nullopt);
}

}  // namespace
}  // namespace holdfast::core::warnings_test
