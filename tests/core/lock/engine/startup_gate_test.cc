// How long a client's first operations wait for its connections (lib/lock/core/nodes/node_table.h).
#include "core/suite.h"

namespace holdfast::core::startup_gate_test {
namespace {

TEST(StartupGateTest, FirstAcquisitionWaitsForTheFirstConnections) {
  EngineHarness h(3);
  h.Acquire();
  EXPECT_TRUE(h.sent().empty());
  h.Up(0);
  h.Up(1);
  EXPECT_TRUE(h.sent().empty()) << "the third gets as long again";
  h.Up(2);
  EXPECT_EQ(h.sent().size(), 3U);
}

TEST(StartupGateTest, SilentNodeIsNotWaitedForOnceAQuorumIsReady) {
  EngineHarness h(3);
  h.Acquire();
  h.Advance(20ms);
  h.Up(0);
  h.Up(1);
  h.Advance(19ms);
  EXPECT_TRUE(h.sent().empty());
  h.Advance(1ms);
  EXPECT_EQ(h.sent().size(), 2U);
}

TEST(StartupGateTest, FirstStartWaitsForAllNodesSoThatAllAreSetUp) {
  EngineOptions options = EngineHarness::OptionsFor(3);
  options.admission.new_installation = true;
  EngineHarness h(options);
  h.Acquire();
  h.Up(0);
  h.Up(1);
  h.Advance(1s);
  EXPECT_TRUE(h.sent().empty());
  h.Up(2);
  EXPECT_EQ(h.sent().size(), 3U);
}

TEST(StartupGateTest, RefusedConnectionsEndTheCallAtOnce) {
  EngineHarness h(3);
  h.Acquire();
  h.Down(0);
  h.Down(1);
  h.Down(2);
  EXPECT_TRUE(IsNoQuorum(h.status())) << h.status();
}

TEST(StartupGateTest, CallEndsAtItsDeadlineWhileAllAreConnecting) {
  EngineHarness h(3);
  h.Acquire();
  h.Advance(2s);
  EXPECT_TRUE(IsNoQuorum(h.status())) << h.status();
  EXPECT_THAT(std::string(h.status().message()), HasSubstr("still connecting"));
}

// A grant from one node of three would only have to be undone.
TEST(StartupGateTest, AttemptThatEndsWhileOthersAreConnectingAsksNobody) {
  EngineHarness h(3);
  h.Acquire({.wait = 100ms});
  h.Up(0);
  h.Advance(100ms);
  EXPECT_TRUE(IsNoQuorum(h.status())) << h.status();
  EXPECT_EQ(h.Waiting(0), "");
}

TEST(StartupGateTest, CancelBeforeTheFirstConnectionLeavesNothing) {
  EngineHarness h(3);
  h.Acquire({.wait = 10s});
  h.Cancel();
  EXPECT_TRUE(absl::IsCancelled(h.status()));
  for (int node = 0; node < 3; ++node) h.Up(node);
  EXPECT_TRUE(h.sent().empty());
  EXPECT_EQ(h.engine()->rounds_in_use(), 0U);
}

TEST(StartupGateTest, WaitThatEndsBeforeTheFirstConnectionsSaysWhatIsMissing) {
  EngineHarness h(3);
  h.Acquire({.wait = 100ms});
  h.Advance(99ms);
  EXPECT_FALSE(h.done());
  h.Advance(1ms);
  ASSERT_TRUE(h.done());
  EXPECT_TRUE(IsNoQuorum(h.status())) << h.status();
  EXPECT_THAT(std::string(h.status().message()), HasSubstr("n2 down: still connecting"));
}

// Each time that the wait for the first connections ended, one character for each node.
void AfterStartup(EngineHarness& h, std::vector<std::string>& told) {
  h.engine()->AfterStartup(
      [&told](std::vector<NodeStatus> statuses) {
        std::string& ready = told.emplace_back();
        for (const NodeStatus& status : statuses) ready += status.ready ? "+" : "-";
      },
      h.now());
}

TEST(StartupGateTest, WhoWaitsForTheFirstConnectionsIsToldWhatBecameOfThem) {
  EngineHarness h(3);
  std::vector<std::string> told;
  const auto wait = [&] { AfterStartup(h, told); };
  wait();
  h.Up(0);
  h.Up(1);
  EXPECT_TRUE(told.empty());
  h.Down(2);
  EXPECT_EQ(told, std::vector<std::string>{"++-"});
  h.Up(2);
  wait();
  EXPECT_EQ(told, (std::vector<std::string>{"++-", "+++"}));
}

// A busy machine may connect a node late, which must not be reported as a problem.
TEST(StartupGateTest, WhoAsksAboutTheNodesHearsOfThoseThatAcquisitionsDoNotWaitFor) {
  EngineHarness h(3);
  std::vector<std::string> told;
  AfterStartup(h, told);
  h.Acquire();
  h.Up(0);
  h.Up(1);
  h.Advance(1s);
  EXPECT_EQ(h.sent().size(), 2U);
  EXPECT_TRUE(told.empty());
  h.Up(2);
  EXPECT_EQ(told, std::vector<std::string>{"+++"});
}

TEST(StartupGateTest, WhoAsksAboutTheNodesDoesNotWaitForASilentOneForever) {
  EngineHarness h(3);
  std::vector<std::string> told;
  AfterStartup(h, told);
  h.Up(0);
  h.Up(1);
  h.Advance(1499ms);
  EXPECT_TRUE(told.empty());
  h.Advance(1ms);
  EXPECT_EQ(told, std::vector<std::string>{"++-"}) << "after 3/4 of the command timeout";
}

}  // namespace
}  // namespace holdfast::core::startup_gate_test
