// Setups on which a client refuses grants until the user acknowledges their risk.
#include "core/suite.h"

namespace holdfast::core::risks_test {
namespace {

struct RiskySetup {
  std::string name;
  std::vector<std::string> filtered_out = {};
  std::vector<std::string> master_addresses = {};
  std::string run_id_in_scripts = "run0";
};

struct Client final : EngineHarness {
  using EngineHarness::EngineHarness;
};

class RisksTest : public ::testing::TestWithParam<RiskySetup> {
 protected:
  EngineHarness& Start(std::string_view pass = EngineHarness::kPass) {
    options_.admission.filtered_out = GetParam().filtered_out;
    EngineHarness& h = harness_.emplace(options_);
    HandshakeResult handshake = EngineHarness::GreetingOf(0);
    handshake.master_addresses = GetParam().master_addresses;
    h.engine()->OnNodeReady(0, handshake, h.now());
    h.Answer(0, {"STATE", pass, pass.empty() ? ":30000" : ":0", ":0", "0", ":0", "42", "0", "",
                 GetParam().run_id_in_scripts});
    return h;
  }
  NodeStatus Status() {
    NodeStatus status;
    harness_->engine()->AfterStartup([&](std::vector<NodeStatus> nodes) { status = nodes.at(0); },
                                     harness_->now());
    return status;
  }

  EngineOptions options_ = EngineHarness::OptionsFor(1);
  std::optional<Client> harness_;
};

TEST_P(RisksTest, AGrantFailsAtOnceAndNamesTheRiskEvenDuringAQuarantine) {
  for (const std::string_view pass : {EngineHarness::kPass, std::string_view()}) {
    EngineHarness& h = Start(pass);
    h.Acquire({.wait = 1h});
    EXPECT_TRUE(IsMisconfigured(h.status())) << h.status();
    EXPECT_THAT(h.status().ToString(), HasSubstr("{\"" + GetParam().name + "\"}"));
    EXPECT_EQ(h.Waiting(0), "");
    EXPECT_EQ(Status().vote, Vote::kRefused);
    EXPECT_EQ(Status().votes_in, std::nullopt);
  }
}

TEST_P(RisksTest, ALockThatExistsIsStillExtendedAndReleased) {
  EngineHarness& h = Start();
  const LeaseId id = h.Attach(std::string(32, 'a'));
  h.Extend(id, 10s);
  h.Extended(0);
  EXPECT_TRUE(h.extended().value().ok());
  h.Extend(id, 10s);
  h.Extended(0);
  h.Release(id);
  h.Deleted(0);
  EXPECT_TRUE(h.released().value().ok());
}

TEST_P(RisksTest, AnAcknowledgmentEndsTheRefusal) {
  options_.admission.acknowledged_warnings = {GetParam().name};
  Start();
  EXPECT_TRUE(Status().ready);
  EXPECT_EQ(Status().warning, "");
}

TEST_P(RisksTest, AReadOnlyClientOnlyWarns) {
  options_.admission.is_read_only = true;
  Start();
  EXPECT_TRUE(Status().ready);
  EXPECT_THAT(Status().warning, HasSubstr(GetParam().name));
}

INSTANTIATE_TEST_SUITE_P(
    Setups, RisksTest,
    ::testing::Values(RiskySetup{.name = "hidden-fail-over", .run_id_in_scripts = "other"},
                      RiskySetup{.name = "several-masters", .master_addresses = {"::1", "::2"}},
                      RiskySetup{.name = "node-filter", .filtered_out = {"n1"}}),
    [](const auto& setup) { return std::to_string(setup.index); });

TEST(RisksOfAProxyTest, AConnectionThatIsMovedLaterCausesOnlyAWarning) {
  AdmissionHarness h(1, 1);
  h.Connect(0);
  for (const std::string_view run_id : {"run0", "other"}) {
    h.admission.OnNotOpen(0);
    h.Next(0);
    h.Answer(0, {"STATE", "4711", ":0", ":0", "0", ":0", "42", "0", "", run_id});
    EXPECT_TRUE(h.admission.voters().test(0));
  }
  EXPECT_THAT(WarningText(h.admission, 0), HasSubstr("hidden-fail-over"));
}

}  // namespace
}  // namespace holdfast::core::risks_test
