// The verdicts of watch.lua, on a model whose clock and replicas the test controls
// (docs/internals/failover.md, F13 to F16).
#include "absl/strings/str_cat.h"
#include "sim/suite.h"

namespace holdfast::core::watch_script_test {
namespace {

class WatchScriptTest : public ::testing::Test {
 protected:
  WatchScriptTest() {
    node_.redis().SetReplicationInfo([this] {
      std::string text = "role:" + role_ + "\r\n" + other_lines_;
      for (std::size_t i = 0; i < lags_.size(); ++i) {
        absl::StrAppend(&text,
                        "slave0:ip=::1,port=1,state=online,offset=", offset_ - bytes_behind_[i],
                        ",lag=", lags_[i], "\r\n");
      }
      absl::StrAppend(&text, "master_repl_offset:", offset_, "\r\n");
      return id_.empty() ? text : text + "master_replid:" + id_ + "\r\n";
    });
    node_.redis().SetRefuser([this](std::string_view command, Words) {
      if (command == "HSET") ++writes_;
      return "";
    });
  }

  // Lets `seconds` pass, and checks a master whose replicas have these lags.
  std::string Check(int seconds, std::vector<int> lags, std::string_view action = "",
                    std::string_view found_id = "") {
    now_s_ += seconds;
    lags_ = std::move(lags);
    const std::vector<std::string_view> keys = {kGuardKey};
    const std::vector<std::string_view> arguments = {"12000", timeout_s_, buffer_bytes_, action,
                                                     found_id};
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

  std::string Command(const std::vector<std::string_view>& words) {
    Reply reply;
    node_.redis().Execute(words, now_s_ * 1'000'000, reply);
    return Show(reply.root());
  }
  // A client of version 2.0.0 hears all of the master's `replicas`, and stores that in format 8.
  void CheckByOldClient(int seconds, int replicas) {
    now_s_ += seconds;
    Command(
        {"HSET", kGuardKey, "replicas", absl::StrCat(id_, " ", replicas, " ", now_s_, " 0 0 0 0")});
  }

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
  std::int64_t now_s_ = 1'700'000'000;
  std::string role_ = "master";
  std::string id_ = "a1";
  std::string other_lines_;
  std::vector<int> lags_;
  std::int64_t offset_ = 1'000'000'000'000'001;       // Lua's usual format would round it.
  std::map<std::size_t, std::int64_t> bytes_behind_;  // By the replica's index.
  std::string timeout_s_ = "60";
  std::string buffer_bytes_ = "1000";
  int writes_ = 0;
};

// Otherwise a promoted replica that restarts would look like the old master after a restart.
TEST_F(WatchScriptTest, ANewReplicaMarksTheDataAsCopied) {
  Command({"HSET", kGuardKey, "copied", "0"});
  const std::string unmarked = Command({"HGET", kGuardKey, "copied"});
  Check(0, {});
  EXPECT_EQ(Command({"HGET", kGuardKey, "copied"}), unmarked);
  Check(30, {0});
  EXPECT_THAT(Command({"HGET", kGuardKey, "copied"}), ::testing::HasSubstr("1"));
}

TEST_F(WatchScriptTest, APreviewGivesTheVerdictButStoresNothing) {
  Check(0, {0});
  const int writes = writes_;
  EXPECT_THAT(Check(30, {}, "preview"), ::testing::StartsWith("OK 0/0"));
  EXPECT_EQ(Check(30, {}, "preview"), "CUT 0/1");
  EXPECT_EQ(writes_, writes);
}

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

TEST_F(WatchScriptTest, AVanishedReplicaIsExpectedIfItMayHaveTimedOut) {
  timeout_s_ = "10";
  Check(0, {0});
  EXPECT_EQ(Check(7, {}), "OK 0/0 for 7000");
  Check(1, {0});
  EXPECT_EQ(Check(8, {}), "CUT 0/1");
  Check(1, {3});
  EXPECT_EQ(Check(4, {}), "OK 0/0 for 7000");
  Check(1, {3});
  EXPECT_EQ(Check(5, {}), "CUT 0/1") << "the time counts from the acknowledgment";
}

TEST_F(WatchScriptTest, AVanishedReplicaIsExpectedIfItsBufferMayHaveOverflowed) {
  for (const int behind : {0, 600}) {
    bytes_behind_[0] = behind;
    Check(1, {0});
    offset_ += 999 - behind;
    EXPECT_EQ(Check(1, {}), "OK 0/0 for 7000") << behind;
    Check(1, {0});
    offset_ += 1000 - behind;
    EXPECT_EQ(Check(1, {}), "CUT 0/1") << behind;
    EXPECT_EQ(Check(1, {}), "CUT 0/1") << "the next check must not forget it either";
  }
}

TEST_F(WatchScriptTest, ABufferWithoutALimitNeverOverflows) {
  buffer_bytes_ = "0";
  Check(0, {0});
  offset_ += 1'000'000'000'000;
  EXPECT_EQ(Check(1, {}), "OK 0/0 for 7000");
}

TEST_F(WatchScriptTest, TheWorstAcknowledgmentOfThePreviousCheckDecides) {
  timeout_s_ = "10";
  Check(0, {0, 7, 0});
  EXPECT_EQ(Check(1, {0}), "CUT 1/3");
  bytes_behind_[1] = 1000;
  Check(1, {0, 0, 0});
  EXPECT_EQ(Check(1, {0}), "CUT 1/3");
}

TEST_F(WatchScriptTest, AMinorityIsForgottenOnlyIfTheOthersAreNotAboutToBeDropped) {
  timeout_s_ = "10";
  Check(0, {0, 0, 0});
  EXPECT_EQ(Check(100, {0, 8}), "OK 2/3 for 3000");
  bytes_behind_[1] = 1000;
  EXPECT_EQ(Check(100, {0, 0}), "OK 2/3 for 7000");
  bytes_behind_[1] = 999;
  EXPECT_EQ(Check(100, {0, 7}), "OK 2/2 for 7000");
}

TEST_F(WatchScriptTest, TwoOfThreeReplicasThatTimeOutInTurnAreStillExpected) {
  timeout_s_ = "8";
  Check(0, {0, 0, 0});
  Check(5, {0, 4, 5});
  EXPECT_EQ(Check(4, {0, 8}), "OK 2/3 for 3000");
  EXPECT_EQ(Check(1, {0}), "CUT 1/3");
}

TEST_F(WatchScriptTest, TwoOfThreeReplicasThatOverflowInTurnAreStillExpected) {
  Check(0, {0, 0, 0});
  offset_ += 2000;
  bytes_behind_[1] = 1900;
  EXPECT_EQ(Check(3, {0, 3}), "OK 2/3 for 7000");
  EXPECT_EQ(Check(1, {0}), "CUT 1/3");
}

TEST_F(WatchScriptTest, Format9AddsAFieldAndLeavesTheRecordAsVersion2ReadsIt) {
  bytes_behind_[1] = 2;
  Check(0, {3, 0});
  EXPECT_EQ(Command({"HMGET", kGuardKey, "replicas", "acked"}),
            "['a1 2 1700000000 0 0 0 0' '1699999997 999999999999999']");
}

TEST_F(WatchScriptTest, ARecordOfFormat8IsObeyedAndProvesNoHarmlessDeparture) {
  CheckByOldClient(0, 3);
  EXPECT_EQ(Check(1, {0}), "CUT 1/3");
  Command({"DEL", kGuardKey});
  CheckByOldClient(1, 3);
  EXPECT_EQ(Check(1, {0, 0}), "OK 2/2 for 7000") << "the present acknowledgments suffice";
}

TEST_F(WatchScriptTest, UnreadableAcknowledgmentsCountAsMissing) {
  for (const char* acked : {"", "1700000000", "soon 5"}) {
    Check(1, {0});
    Command({"HSET", kGuardKey, "acked", acked});
    EXPECT_EQ(Check(1, {}), "CUT 0/1") << acked;
  }
}

TEST_F(WatchScriptTest, AcknowledgmentsAreRenewedEvenIfAnOldClientHasJustRenewedTheRecord) {
  Check(0, {0});
  CheckByOldClient(100, 1);
  Check(0, {0});
  EXPECT_EQ(Check(5, {}), "OK 0/0 for 7000");
}

TEST_F(WatchScriptTest, AnOldClientDoesNotMakeOldAcknowledgmentsCount) {
  Check(0, {0});
  CheckByOldClient(100, 1);
  EXPECT_EQ(Check(5, {}), "CUT 0/1");
}

TEST_F(WatchScriptTest, AnUnchangedRecordIsNotWrittenAgain) {
  Check(0, {0});
  offset_ += 10;
  Check(0, {0});
  EXPECT_EQ(writes_, 1);
  ASSERT_EQ(Check(60, {}), "CUT 0/1");
  Check(1, {});
  EXPECT_EQ(writes_, 2);
}

TEST_F(WatchScriptTest, AMasterThatHasBecomeLoneClearsBothFieldsOnce) {
  Check(0, {0});
  Check(5, {});
  writes_ = 0;
  for (const int seconds : {3600, 30, 30}) EXPECT_EQ(Check(seconds, {}), "LONE");
  EXPECT_EQ(writes_, 1);
  EXPECT_EQ(Command({"HMGET", kGuardKey, "replicas", "acked"}), "['' '']");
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
