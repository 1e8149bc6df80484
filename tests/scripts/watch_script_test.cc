// The verdicts of watch.lua, on a model whose clock and replicas the test controls
// (docs/internals/failover.md, F13 to F16).
#include "sim/suite.h"

namespace holdfast::core::watch_script_test {
namespace {

class WatchScriptTest : public ::testing::Test {
 protected:
  WatchScriptTest() {
    node_.redis().SetReplicationInfo([this] {
      std::string text = "role:" + role_ + "\r\n" + other_lines_;
      for (const int lag : lags_) {
        text += "slave0:ip=::1,port=1,state=online,offset=5,lag=" + std::to_string(lag) + "\r\n";
      }
      return id_.empty() ? text : text + "master_replid:" + id_ + "\r\n";
    });
  }

  // Lets `seconds` pass, and checks a master whose replicas have these lags.
  std::string Check(int seconds, std::vector<int> lags, std::string_view action = "",
                    std::string_view found_id = "") {
    now_s_ += seconds;
    lags_ = std::move(lags);
    const std::vector<std::string_view> keys = {kGuardKey};
    const std::vector<std::string_view> arguments = {"12000", action, found_id};
    Reply reply;
    node_.Eval(kWatchScript, keys, arguments, now_s_ * 1'000'000, reply);
    const ReplyView answer = reply.root();
    if (answer.is_error()) return std::string(answer.text());
    std::string text(answer.at(0).text());
    if (text == "LONE") return text;
    text +=
        " " + std::to_string(answer.at(3).integer()) + "/" + std::to_string(answer.at(4).integer());
    if (answer.at(1).integer() > 0) text += " for " + std::to_string(answer.at(1).integer());
    return answer.at(2).integer() == 1 ? text + " look" : text;
  }

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
  std::int64_t now_s_ = 1'700'000'000;
  std::string role_ = "master";
  std::string id_ = "a1";
  std::string other_lines_;
  std::vector<int> lags_;
};

TEST_F(WatchScriptTest, ALoneServerGetsNoWriteNotEvenDuringABackupOrAFirstSync) {
  other_lines_ =
      "slave0:ip=::1,port=0,state=online,offset=0,lag=0\r\n"
      "slave1:ip=::1,port=7,state=wait_bgsave,offset=0,lag=0\r\n";
  EXPECT_EQ(Check(0, {}), "LONE");
  EXPECT_TRUE(node_.redis().entries().empty());
}

TEST_F(WatchScriptTest, AHiddenReplicationCountsAsLoneAndAReplicaAnswersReadOnly) {
  role_ = "slave";
  EXPECT_THAT(Check(0, {}), StartsWith("READONLY"));
  id_.clear();
  EXPECT_EQ(Check(0, {0}), "LONE");
}

TEST_F(WatchScriptTest, APeekBeginsNoRecordButObeysOne) {
  EXPECT_EQ(Check(0, {0, 0, 0}, "peek"), "LONE");
  EXPECT_TRUE(node_.redis().entries().empty());
  Check(0, {0, 0, 0});
  EXPECT_EQ(Check(70, {0}, "peek"), "CUT 1/3");
}

TEST_F(WatchScriptTest, TheDecidingAcknowledgmentLimitsTheVerdict) {
  EXPECT_EQ(Check(0, {3}), "OK 1/1 for 8000");
  EXPECT_EQ(Check(1, {10}), "OK 1/1 for 1000");
  EXPECT_EQ(Check(1, {9, 0}), "OK 2/2 for 11000");
  EXPECT_EQ(Check(1, {9, 0, 4}), "OK 3/3 for 7000");
  EXPECT_EQ(Check(1, {9, 0, 4, 1}), "OK 4/4 for 10000");
}

TEST_F(WatchScriptTest, ASilentMajorityStopsTheMasterEvenAfterItHasBeenDropped) {
  Check(0, {0, 0, 0});
  EXPECT_EQ(Check(11, {0, 11, 11}), "CUT 1/3");
  EXPECT_EQ(Check(20, {0}), "CUT 1/3");
  EXPECT_EQ(Check(600, {0, 0}), "OK 2/2 for 7000");
}

TEST_F(WatchScriptTest, ASilentMinorityIsForgottenOnceItHasBeenDropped) {
  Check(0, {0, 0});
  EXPECT_EQ(Check(11, {0, 11}), "OK 1/2 for 7000");
  EXPECT_EQ(Check(600, {0}), "OK 1/1 for 7000");
}

TEST_F(WatchScriptTest, OnlyAWatchedDepartureIsHarmless) {
  Check(0, {0});
  EXPECT_EQ(Check(35, {}), "OK 0/0 for 7000");
  Check(1, {0});
  EXPECT_EQ(Check(36, {}), "CUT 0/1");
}

TEST_F(WatchScriptTest, ClientsLookOncePerSecondForAnHourAfterADeparture) {
  EXPECT_EQ(Check(0, {0}, "look"), "OK 1/1 for 11000");
  EXPECT_EQ(Check(5, {}), "OK 0/0 for 7000");
  EXPECT_EQ(Check(0, {}, "look"), "OK 0/0 for 7000 look");
  EXPECT_EQ(Check(0, {}, "look"), "OK 0/0 for 7000");
  EXPECT_EQ(Check(3599, {}, "look"), "OK 0/0 for 7000 look");
  EXPECT_EQ(Check(1, {}, "look"), "LONE");
}

TEST_F(WatchScriptTest, OnlyItsOwnPromotedReplicaStopsAMasterUntilItHearsOneMore) {
  Check(0, {0, 0});
  EXPECT_EQ(Check(5, {0}, "found", "b2"), "OK 1/1 for 7000");
  EXPECT_EQ(Check(1, {0}, "found", "a1"), "REPLACED 1/2");
  EXPECT_EQ(Check(60, {0}), "REPLACED 1/2");
  EXPECT_EQ(Check(60, {0, 0}), "OK 2/2 for 7000");
}

TEST_F(WatchScriptTest, ARefusalLastsAnHourFromItsOwnStart) {
  Check(0, {0});
  Check(5, {});
  EXPECT_EQ(Check(3000, {}, "found", "a1"), "REPLACED 0/1");
  EXPECT_EQ(Check(3599, {}), "REPLACED 0/1");
  EXPECT_EQ(Check(1, {}), "LONE");
}

TEST_F(WatchScriptTest, ARefusalAlsoEndsByAnOperatorANewHistoryOrAClockThatIsSetBack) {
  const auto cut_off = [this] {
    Check(1, {0});
    ASSERT_EQ(Check(60, {}), "CUT 0/1");
  };
  cut_off();
  EXPECT_EQ(Check(1, {}, "forget"), "LONE");
  cut_off();
  id_ = "c3";
  EXPECT_EQ(Check(1, {}), "LONE");
  cut_off();
  EXPECT_EQ(Check(-86'400, {}), "LONE");
}

}  // namespace
}  // namespace holdfast::core::watch_script_test
