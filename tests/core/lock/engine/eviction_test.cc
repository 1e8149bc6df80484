// When the engine protects keys from eviction (docs/internals/eviction.md, E1 and E7).
#include "core/lock/admission/admission_harness.h"
#include "core/lock/engine/event_log.h"
#include "core/suite.h"

namespace holdfast::core::eviction_test {
namespace {

void AnswerAdmit(EngineHarness& h, int node, bool has_shadows) {
  ASSERT_EQ(h.At(node).script, "admit");
  h.Answer(node, {"STATE", h.kPass, ":0", ":0", "0", ":0", h.kConfig, "0", "",
                  "run" + std::to_string(node), "", has_shadows ? "1" : "0"});
}

TEST(EvictionTest, OnlyNodesThatMayHaveShadowsGetWrappers) {
  EngineHarness h(4);
  const std::string policies[] = {"noeviction", "volatile-lru", "", "noeviction"};
  for (int node = 0; node < 4; ++node) {
    HandshakeResult handshake = h.GreetingOf(node);
    handshake.info.maxmemory_policy = policies[node];
    h.engine()->OnNodeReady(node, handshake, h.now());
    EXPECT_EQ(ByName(h.At(node).arguments).at("may_evict"),
              policies[node] == "noeviction" ? "0" : "1");
    AnswerAdmit(h, node, /*has_shadows=*/node > 0);
  }
  h.Acquire();
  EXPECT_THAT(h.At(0).nonce(), MatchesRegex("e71c[0-9a-f]{28}"));
  for (int node = 0; node < 4; ++node) EXPECT_EQ(h.At(node).is_wrapped, node > 0) << node;
}

TEST(EvictionTest, NodesThatMayEvictTheirGuardCreateAllCounters) {
  constexpr int kCounterRule = 5;  // In the arguments of an attempt.
  EngineHarness h(4);
  const std::string policies[] = {"noeviction", "volatile-lru", "allkeys-lru", ""};
  for (int node = 0; node < 4; ++node) {
    HandshakeResult handshake = h.GreetingOf(node);
    handshake.info.maxmemory_policy = policies[node];
    h.engine()->OnNodeReady(node, handshake, h.now());
    AnswerAdmit(h, node, /*has_shadows=*/node > 0);
  }
  h.Acquire();
  std::vector<std::string> rules;
  for (int node = 0; node < 4; ++node) rules.push_back(h.At(node).arguments.at(kCounterRule));
  EXPECT_THAT(rules, ElementsAre("if-overtaken", "if-overtaken", "3600000", "3600000"));
}

TEST(EvictionTest, AReleaseThatPrecedesTheAdmissionIsWrappedToo) {
  EngineHarness h(1);
  h.Connect(0);
  AnswerAdmit(h, 0, /*has_shadows=*/true);
  h.Release(h.Hold());
  h.Interrupt(0);
  h.Connect(0);
  const auto release = std::ranges::find(h.sent(), "release", &Sent::script);
  ASSERT_NE(release, h.sent().end());
  EXPECT_TRUE(release->is_wrapped);
}

TEST(EvictionTest, OnlyTheEndOfAKeptLockIsAlwaysWrapped) {
  Connected h(1);
  h.Acquire({.ttl = 10s, .keep_for = 30s});
  EXPECT_FALSE(h.At(0).is_wrapped);
  h.Grant(0);
  EXPECT_FALSE(h.At(0).is_wrapped);
  h.Extended(0);
  h.Release(h.id());
  EXPECT_TRUE(h.At(0).is_wrapped);
}

TEST(EvictionTest, AQueryThatIsShutRepeatsTheAdmissionAndThenDeclaresTheGuard) {
  Connected h(1);
  std::optional<Vote> vote;
  const auto run_query = [&] {
    h.engine()->Run(
        {.script = &kJobScript, .keys = {"k"}},
        [&](const QueryResult& result) { vote = result.nodes.at(0).vote; }, h.now());
  };
  run_query();
  h.Answer(0, {"SHUT"});
  EXPECT_EQ(vote, Vote::kQuarantined);
  AnswerAdmit(h, 0, /*has_shadows=*/true);
  run_query();
  EXPECT_THAT(h.At(0).keys, ElementsAre("k", "holdfast:guard"));
}

TEST(EvictionTest, ANewPolicyRepeatsTheAdmissionAndWarnsOnlyOfAllKeys) {
  EventLog log;
  EngineOptions options = EngineHarness::OptionsFor(1);
  options.observer = &log;
  Connected h(options);
  log.Take();
  h.engine()->OnEvictionPolicyChanged(0, "volatile-lru", h.now());
  EXPECT_EQ(ByName(h.At(0).arguments).at("may_evict"), "1");
  AnswerAdmit(h, 0, /*has_shadows=*/true);
  EXPECT_THAT(log.Take(), IsEmpty());
  EXPECT_THAT(h.sent(), IsEmpty());
  h.engine()->OnEvictionPolicyChanged(0, "allkeys-lru", h.now());
  EXPECT_THAT(log.Take(), ElementsAre(HasSubstr("no lock is granted for the maximum TTL")));
}

TEST(EvictionTest, ANodeThatOpensWithAnotherConfigurationIdIsAdmittedAgain) {
  AdmissionHarness h(1, 1);
  h.guards[0].open = false;
  h.Admit(0);
  for (int request = 0; h.Next(0) != Admission::Request::kOpen; ++request) {
    ASSERT_LT(request, 3);
    h.now += 1ms;
    h.AnswerState(0);
  }
  h.Answer(0, {"STATE", "4711", ":0", ":0", "0", ":0", "43", "0", ""});
  EXPECT_EQ(h.admission.voting_state(0), VotingState::kUnknown);
  EXPECT_EQ(h.Next(0), Admission::Request::kAdmit);
}

}  // namespace
}  // namespace holdfast::core::eviction_test
