// Masters with replicas (docs/internals/failover.md, F1 to F4), and servers with I/O threads.
#include "core/lock/admission/admission_harness.h"

namespace holdfast::core::admission_replicas_test {
namespace {

std::string WarningFor(int replicas, bool limited, std::optional<int> min_replicas,
                       bool cluster = false) {
  AdmissionHarness h(1, 1);
  HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
  greeting.info.replicas = replicas;
  greeting.info.needs_replicas = limited;
  greeting.info.cluster = cluster;
  greeting.min_replicas = min_replicas;
  h.Connect(0, greeting);
  return WarningText(h.admission, 0);
}

TEST(ReplicasAdmissionTest, WarnsUnlessAWritingMasterHasAMajority) {
  for (int replicas = 0; replicas <= 10; ++replicas) {
    for (int needed = 0; needed <= 6; ++needed) {
      const bool majority = 2 * (needed + 1) > replicas + 1;
      EXPECT_EQ(WarningFor(replicas, needed > 0, needed).empty(), majority)
          << replicas << " replicas, min-replicas-to-write " << needed;
    }
  }
  EXPECT_THAT(WarningFor(3, true, 1), HasSubstr("Set min-replicas-to-write 2"));
  EXPECT_THAT(WarningFor(2, false, 1), HasSubstr("min-replicas-max-lag above 0"));
  EXPECT_EQ(WarningFor(2, false, 0, true), "") << "a cluster stops its masters itself";
}

TEST(ReplicasAdmissionTest, WithoutConfigInfoShowsWhetherThereIsALimit) {
  EXPECT_THAT(WarningFor(2, false, std::nullopt), HasSubstr("two holders"));
  EXPECT_EQ(WarningFor(2, true, std::nullopt), "");
  EXPECT_THAT(WarningFor(3, true, std::nullopt), HasSubstr("cannot be checked"));
}

TEST(ReplicasAdmissionTest, NewMasterExtendsNothingDuringTheOverlap) {
  AdmissionHarness h(1, 1);
  h.guards[0] = {.open = false, .till = h.now + 42s, .cause = "copy"};
  h.Admit(0);
  EXPECT_FALSE(h.admission.voters_for_extension(h.now).test(0));
  EXPECT_FALSE(h.admission.voters_for_extension(h.now + 12s - 1ms).test(0));
  EXPECT_TRUE(h.admission.voters_for_extension(h.now + 12s).test(0));
}

// The configuration may have been changed since the handshake.
TEST(ReplicasAdmissionTest, OverlapIsExactOnlyInTheFirstRequestOfAConnection) {
  AdmissionHarness h(1, 1);
  HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
  greeting.overlap = 4s;
  greeting.min_replicas = 1;
  greeting.info.major_version = 8;
  greeting.info.io_threads = true;
  const auto overlap_arguments = [&h] {
    const auto all = h.AdmitArgumentsOf(0);
    return std::vector{all.at("overlap_ms"), all.at("is_overlap_exact"), all.at("io_threads")};
  };
  h.Connect(0, greeting);
  EXPECT_THAT(overlap_arguments(), ElementsAre("4000", "1", "1"));
  h.Next(0);
  h.AnswerState(0);
  EXPECT_THAT(overlap_arguments(), ElementsAre("4000", "0", "1"));
}

TEST(ReplicasAdmissionTest, TheScriptLearnsWhetherTheServerHasSentinels) {
  AdmissionHarness h(1, 1);
  HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
  h.Connect(0, greeting);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("overlap_by_address_ms"), "");
  greeting.group.emplace();
  greeting.overlap_by_address = 12s;
  h.Connect(0, greeting);
  EXPECT_EQ(h.AdmitArgumentsOf(0).at("overlap_by_address_ms"), "12000");
}

// INFO alone shows that the server has no min-replicas-to-write.
TEST(ReplicasAdmissionTest, TheOverlapOfADefaultGroupIsExactWithoutConfigGet) {
  for (const bool needs_replicas : {false, true}) {
    AdmissionHarness h(1, 1);
    HandshakeResult greeting = AdmissionHarness::GreetingOf(0);
    greeting.group.emplace();
    greeting.min_replicas.reset();
    greeting.info.needs_replicas = needs_replicas;
    h.Connect(0, greeting);
    EXPECT_EQ(h.AdmitArgumentsOf(0).at("is_overlap_exact"), needs_replicas ? "0" : "1");
  }
}

}  // namespace
}  // namespace holdfast::core::admission_replicas_test
