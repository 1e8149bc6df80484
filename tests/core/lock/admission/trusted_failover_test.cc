// What a client that trusts failovers sends, extends and says (docs/internals/failover.md, F9).
#include "core/lock/admission/admission_harness.h"
#include "lock/core/admission/failover_cost.h"

namespace holdfast::core::trusted_failover_test {
namespace {

AdmissionOptions Trusting() {
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  options.trust_failover = true;
  return options;
}

HandshakeResult PromotedServer(const std::string& run_id) {
  HandshakeResult handshake = AdmissionHarness::GreetingOf(0);
  handshake.info.run_id = run_id;
  handshake.info.promotion_offset = "7";
  handshake.info.replicas = 1;
  handshake.overlap = 12s;
  return handshake;
}

// Returns the arguments of admit.lua to which only a trusting client gives a value.
std::vector<std::string> TrustArguments(const AdmissionHarness& h) {
  const auto all = h.AdmitArgumentsOf(0);
  return {all.at("failover_pause_ms"), all.at("replica_uptime_s"), all.at("other_server_id"),
          all.at("may_be_outdated")};
}

TEST(TrustedFailoverTest, OnlyTheFirstCheckOfAConnectionReportsAPromotion) {
  AdmissionHarness h(Trusting());
  h.Connect(0, PromotedServer("old"));
  h.now += 5s;
  h.Connect(0, PromotedServer("new"));
  EXPECT_THAT(TrustArguments(h), ElementsAre("2000", "99", "old:7", "0"));
  h.Next(0);
  h.AnswerState(0);
  EXPECT_THAT(TrustArguments(h), ElementsAre("2000", "", "", "1"));
}

TEST(TrustedFailoverTest, TheReportedServerIsTheLastOneThatWasNotOnlyRefused) {
  AdmissionHarness h(Trusting());
  h.Connect(0, PromotedServer("old"));
  h.now += 5s;
  h.Connect(0, PromotedServer("refused"));
  h.Next(0);
  h.AnswerState(0);
  h.admission.OnDisconnected(0, /*was_only_refused=*/true);
  h.Connect(0, PromotedServer("new"));
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("other_server_id"), "old:7");
}

TEST(TrustedFailoverTest, APromotionIsToldFromARestartByTheReplicatedBytes) {
  const std::pair<const char*, bool> cases[] = {
      {"second_repl_offset:7\r\ntotal_net_repl_input_bytes:512\r\n", true},
      {"second_repl_offset:-1\r\ntotal_net_repl_input_bytes:512\r\n", true},
      {"second_repl_offset:7\r\ntotal_net_repl_input_bytes:0\r\n", false},
      {"second_repl_offset:7\r\n", true},
      {"second_repl_offset:-1\r\n", false}};
  for (const auto& [text, was_replica] : cases) {
    ServerInfo info;
    ParseInfo(text, info);
    EXPECT_EQ(info.was_replica(), was_replica) << text;
  }
}

TEST(TrustedFailoverTest, ThePauseAllowsExtensionsWhateverMaxTtlIs) {
  AdmissionOptions options = Trusting();
  options.max_ttl = 500ms;
  AdmissionHarness h(options);
  h.guards[0] = {.open = false, .till = h.now + 2s, .cause = "failover"};
  h.Admit(0);
  EXPECT_TRUE(h.admission.voters_for_extension(h.now).test(0));
  const NodeProblem problem = ProblemOfAdmission(h.admission, 0, h.now);
  EXPECT_THAT(problem.reason,
              StartsWith("it has just taken over in a failover, so it must wait another 2 s"));
  EXPECT_EQ(problem.cause, NodeCause::kTrustedFailover);
}

TEST(TrustedFailoverTest, TrustEndsTheWarningAboutAMasterThatCannotBeWatched) {
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  options.setting_style = SettingStyle::kFlags;
  const auto warning = [&options] {
    AdmissionHarness h(options);
    h.Connect(0, PromotedServer("a"));
    return WarningText(h.admission, 0);
  };
  EXPECT_THAT(warning(), AllOf(HasSubstr("min-replicas-to-write 1"),
                               HasSubstr("HOLDFAST_ACKNOWLEDGED_WARNINGS=fail-over")));
  options.trust_failover = true;
  EXPECT_EQ(warning(), "");
  options.trust_failover = false;
  options.acknowledged_warnings = {"fail-over"};
  EXPECT_EQ(warning(), "");
}

TEST(TrustedFailoverTest, AReadOnlyClientWaitsOutAQuarantineThatItDoesNotStart) {
  AdmissionOptions options = AdmissionHarness::OptionsFor(1, 1);
  options.is_read_only = true;
  AdmissionHarness h(options);
  h.Connect(0, PromotedServer("old"));
  h.Connect(0, PromotedServer("a"));
  const auto answer_unstored = [&h](std::string_view cause) {
    const std::string till = std::to_string(FloorMs(h.now + 42s));
    h.Answer(0, {"STATE", "", ":42000", ":0", "0", ":0", "42", till, cause, "a", "", "0",
                 /*unstored=*/"1"});
  };
  const auto reports_old_server = [&h] {
    return !h.AdmitArgumentsOf(0).at("other_server_at").empty();
  };
  const TimePoint start = h.now;
  while (h.admission.voters().none()) {
    ASSERT_LT(h.now, start + 1min);
    const Admission::Request request = h.Next(0);
    if (request == Admission::Request::kNone) {
      EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason,
                  HasSubstr("the wait has not begun for others"));
      h.now = h.admission.next_timer();
      continue;
    }
    ASSERT_EQ(request, Admission::Request::kAdmit);
    EXPECT_TRUE(reports_old_server());
    answer_unstored("copy");
  }
  EXPECT_EQ(h.now - start, 42s);
  EXPECT_FALSE(reports_old_server());

  h.now += 1s;
  ASSERT_EQ(h.Next(0), Admission::Request::kAdmit);
  answer_unstored("forced");
  EXPECT_EQ(h.admission.QuarantineTimeLeft(0, h.now), 42s);

  // A client that takes locks has now started the real one.
  h.now += 1s;
  ASSERT_EQ(h.Next(0), Admission::Request::kAdmit);
  h.guards[0] = {.open = false, .till = h.now + 42s, .cause = "copy"};
  h.AnswerState(0);
  EXPECT_EQ(h.admission.QuarantineTimeLeft(0, h.now), 42s);
}

TEST(TrustedFailoverTest, ASentinelGroupIsNotTrusted) {
  AdmissionHarness h(Trusting());
  HandshakeResult handshake = PromotedServer("a");
  handshake.info.needs_replicas = true;
  handshake.group.emplace();
  h.Connect(0, handshake);
  EXPECT_THAT(TrustArguments(h), ElementsAre("", "", "", ""));
  EXPECT_THAT(WarningText(h.admission, 0), HasSubstr("has no effect on a Sentinel group"));
}

TEST(TrustedFailoverTest, AClusterIsNotTrustedAndSaysSoOnce) {
  AdmissionOptions options = AdmissionHarness::OptionsFor(3, 2);
  options.trust_failover = true;
  options.acknowledged_warnings = {"fail-over"};
  options.is_single_cluster = true;
  options.tags = {"{a}", "{b}", "{c}"};
  AdmissionHarness h(options);
  for (int seat = 0; seat < 3; ++seat) {
    HandshakeResult handshake = PromotedServer("run" + std::to_string(seat));
    handshake.info.cluster = true;
    h.Connect(seat, handshake);
  }
  EXPECT_THAT(TrustArguments(h), ElementsAre("", "", "", ""));
  EXPECT_THAT(WarningText(h.admission, 0), HasSubstr("has no effect on a cluster"));
  EXPECT_EQ(WarningText(h.admission, 1), "");
}

TEST(TrustedFailoverTest, TheDefaultTtlSurvives) {
  const FailoverCost cost = CostOfTrustedFailover(0.01);
  EXPECT_EQ(cost.extension_pause, 0s);
  EXPECT_EQ(cost.grant_pause, 2s);
  EXPECT_LT(cost.min_ttl, AcquireOptions().ttl);
}

TEST(TrustedFailoverTest, AJobOutlastsThePauseButAnotherCallWithoutAWaitDoesNot) {
  for (const bool is_job : {true, false}) {
    EngineHarness h(1);
    h.Connect(0);
    h.AnswerState(0, /*pass=*/"", /*left_ms=*/":2000", ":0", "0", "failover");
    AcquireOptions options;
    if (is_job) options.firing = Firing{.instant = Firing::Time(1s)};
    h.Acquire(options);
    h.Advance(1'900ms);
    EXPECT_EQ(h.done(), !is_job);
  }
}

TEST(TrustedFailoverTest, OnlyThePauseOfAnOldMasterConfirmsAnAttachedLock) {
  const auto confirms = [](std::string_view cause, std::int64_t uptime_s) {
    EngineHarness h(1);
    HandshakeResult handshake = EngineHarness::GreetingOf(0);
    handshake.info.uptime_s = uptime_s;
    h.engine()->OnNodeReady(0, handshake, h.now());
    h.AnswerState(0, /*pass=*/"", /*left_ms=*/":2000", ":0", "0", cause);
    h.Extend(h.Attach(std::string(32, 'a')), 10s);
    if (!h.extended()) h.Extended(0);
    return h.extended()->ok();
  };
  EXPECT_TRUE(confirms("failover", 31));
  EXPECT_FALSE(confirms("failover", 30));
  EXPECT_FALSE(confirms("restart", 31));
}

TEST(TrustedFailoverTest, AFullQuarantineNamesItsLikelyCause) {
  AdmissionHarness h(Trusting());
  h.guards[0] = {.open = false, .till = h.now + 42s, .cause = "copy"};
  h.Connect(0, PromotedServer("a"));
  h.Next(0);
  h.AnswerState(0);
  EXPECT_THAT(ProblemOfAdmission(h.admission, 0, h.now).reason, HasSubstr("one client without"));
}

}  // namespace
}  // namespace holdfast::core::trusted_failover_test
