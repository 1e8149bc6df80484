// What survival.lua reads from INFO and from the record of the replica watch
// (docs/internals/kept.md, K9).
#include "sim/suite.h"

namespace holdfast::core::survival_script_test {
namespace {

constexpr std::int64_t kNowS = 1'700'000'000;
constexpr char kHidden[] = "hidden";

std::string Replica(int port, const std::string& state, int offset = 0) {
  return "slave0:ip=::1,port=" + std::to_string(port) + ",state=" + state +
         ",offset=" + std::to_string(offset) + ",lag=0\r\n";
}

class SurvivalScriptTest : public ::testing::Test {
 protected:
  // Returns "<replicas> at <copied offset>", followed by "+" if a further replica is expected.
  std::string Read(int connected, const std::string& lines) {
    node_.redis().SetReplicationInfo([connected, lines] {
      return "connected_slaves:" + std::to_string(connected) + "\r\n" + lines +
             "master_replid:a1\r\nmaster_repl_offset:90\r\n";
    });
    const std::vector<std::string_view> keys = {kGuardKey};
    Reply reply;
    node_.Eval(kSurvivalScript, keys, {}, kNowS * 1'000'000, reply);
    const ReplyView answer = reply.root();
    if (answer.size() == 1) return kHidden;
    return std::to_string(answer.at(2).integer()) + " at " +
           std::to_string(answer.at(7).integer()) + (answer.at(3).integer() == 1 ? "+" : "");
  }
  void Remember(const std::string& id, int replicas, std::int64_t missed_at) {
    const std::string record =
        id + " " + std::to_string(replicas) + " 0 0 " + std::to_string(missed_at) + " 0 0";
    const std::vector<std::string_view> command = {"HSET", kGuardKey, "replicas", record};
    Reply reply;
    node_.redis().Execute(command, kNowS * 1'000'000, reply);
  }

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
};

TEST_F(SurvivalScriptTest, TheCopiedOffsetIsThatOfHalfOfTheReplicas) {
  const std::string two = Replica(1, "online", 80) + Replica(2, "online", 9);
  EXPECT_EQ(Read(2, two), "2 at 80");
  EXPECT_EQ(Read(3, two + Replica(3, "online", 50)), "3 at 50");
  Remember("a1", 4, 0);
  EXPECT_EQ(Read(2, two), "4 at 9");
  Remember("a1", 5, 0);
  EXPECT_EQ(Read(2, two), "5 at -1");
  Remember("b2", 5, kNowS);
  EXPECT_EQ(Read(2, two), "2 at 80") << "the record is about another history";
}

TEST_F(SurvivalScriptTest, AReplicaIsExpectedIfItSynchronizesIsRequiredOrHasLatelyGoneMissing) {
  EXPECT_EQ(Read(1, Replica(1, "wait_bgsave")), "0 at -1+");
  EXPECT_EQ(Read(0, "min_slaves_good_slaves:0\r\n"), "0 at -1+");
  Remember("a1", 0, kNowS - 3599);
  EXPECT_EQ(Read(0, ""), "0 at -1+");
  Remember("a1", 0, kNowS - 3600);
  EXPECT_EQ(Read(0, ""), "0 at -1");
}

TEST_F(SurvivalScriptTest, ABackupIsNoReplicaButAnUnlistedReplicaHidesTheFacts) {
  EXPECT_EQ(Read(1, Replica(0, "send_bulk")), "0 at -1");
  EXPECT_EQ(Read(1, Replica(0, "online")), kHidden);
  EXPECT_EQ(Read(1, ""), kHidden);
}

TEST_F(SurvivalScriptTest, ADeniedInfoHidesTheFacts) {
  node_.redis().SetRefuser(
      [](std::string_view command, Words) { return command == "INFO" ? "ERR denied" : ""; });
  EXPECT_EQ(Read(0, ""), kHidden);
}

}  // namespace
}  // namespace holdfast::core::survival_script_test
