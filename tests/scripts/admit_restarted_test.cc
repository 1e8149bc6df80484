// Tests how much of a quarantine remains after a restart.
#include "sim/suite.h"

namespace holdfast::core::admit_restarted_test {
namespace {

class AdmitRestartedTest : public ::testing::Test {
 protected:
  // Asks for admission with `max_ttl` and returns how long the node stays shut, in ms.
  std::int64_t Admit(milliseconds max_ttl, bool force = false) {
    const std::string fingerprint = MakeFingerprint(3, 2, max_ttl, "a");
    const std::string ttl = std::to_string(max_ttl.count());
    const std::vector<std::string_view> keys = {"holdfast:guard"};
    const std::string clock = std::to_string(now_ms_);
    const std::vector<std::string> words = AdmitArguments({{"run_id", node_.redis().run_id()},
                                                           {"fingerprint", fingerprint},
                                                           {"max_ttl_ms", ttl},
                                                           {"reconfigures", force ? "1" : "0"},
                                                           {"client_now", clock}});
    const std::vector<std::string_view> arguments(words.begin(), words.end());
    Reply reply;
    node_.Eval(kAdmitScript, keys, arguments, now_ms_ * 1000, reply);
    EXPECT_EQ(reply.root().at(0).text(), "STATE");
    return reply.root().at(2).integer();
  }

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
  std::int64_t now_ms_ = 1'700'000'000'000;
};

TEST_F(AdmitRestartedTest, LeasesOfAnEarlierConfigurationAreWaitedFor) {
  Admit(milliseconds(30'000));
  EXPECT_EQ(Admit(milliseconds(5'000), true), 30'000);
  now_ms_ += 1'000;
  node_.Restart();
  EXPECT_EQ(Admit(milliseconds(5'000)), 29'000);
  now_ms_ += 1'000;
  node_.Restart();
  EXPECT_EQ(Admit(milliseconds(5'000)), 28'000);
}

TEST_F(AdmitRestartedTest, AfterAQuarantineOnlyThoseOfThisOneAre) {
  Admit(milliseconds(30'000));
  Admit(milliseconds(5'000), true);
  now_ms_ += 40'000;
  node_.Restart();
  EXPECT_EQ(Admit(milliseconds(5'000)), 5'000);
  now_ms_ += 10'000;
  node_.Restart();
  EXPECT_EQ(Admit(milliseconds(5'000)), 5'000);
}

}  // namespace
}  // namespace holdfast::core::admit_restarted_test
