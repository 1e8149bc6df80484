// Rule 18: each condition under which waive.lua leaves a node alone. A test changes one fact of a
// state in which the script would act.
#include "scripts/script_node.h"
#include "server/suite.h"

namespace holdfast::testing::waive_script_test {
namespace {

using Fields = std::map<std::string, std::string>;

constexpr char kFarFuture[] = "99999999999999";

class WaiveScriptTest : public ::testing::Test {
 protected:
  // Runs the script on `guard_`, with `info_` in place of the server's INFO.
  std::string Waive() {
    node_.Command({"DEL", kGuard});
    for (const auto& [field, value] : guard_) node_.SetGuard(field, value);
    before_ = node_.Everything();
    const std::string script = absl::StrCat(
        "local real = redis\n"
        "local redis = {call = real.call, pcall = function(command, ...)\n"
        "  if command == 'INFO' then return ",
        InfoAsLua(),
        " end\n"
        "  return real.pcall(command, ...)\n"
        "end}\n",
        core::kWaiveScript.Text());
    const std::string answer =
        node_.Command({"EVAL", script, "1", kGuard, client_now_, was_open_, fingerprint_});
    return answer.substr(0, answer.find('\n'));
  }

  // Returns the answer, unless the script has changed something.
  std::string Refusal() {
    const std::string answer = Waive();
    return node_.Everything() == before_ ? answer : "changed the guard";
  }

  bool Opens() { return Waive() == "OPEN" && !node_.Guard("pass").empty(); }

  // Ordinary clients have waited out the quarantine, but jobs are still refused.
  void SetOpenAfterLoss() {
    guard_["pass"] = kPass;
    guard_["cause"] = "";
  }

  Fields info_ = {{"role", "master"},           {"connected_slaves", "0"},
                  {"second_repl_offset", "-1"}, {"total_net_repl_input_bytes", "0"},
                  {"evicted_keys", "0"},        {"maxmemory_policy", "noeviction"}};
  Fields guard_ = {{"run_id", "r1"},     {"fingerprint", "f1"}, {"pass", ""},
                   {"cause", "flushed"}, {"till", "5000"},      {"lost", "1000:5000"},
                   {"max_ttl", "4000"},  {"young", "500"},      {"copied", "0"}};
  bool may_call_info_ = true;
  std::string client_now_ = "0";
  std::string was_open_ = "0";
  std::string fingerprint_ = "f1";
  ScriptNode node_;

 private:
  std::string InfoAsLua() const {
    if (!may_call_info_) return "{err = 'NOPERM'}";
    std::string text;
    for (const auto& [field, value] : info_) absl::StrAppend(&text, "\\n", field, ":", value);
    return "'" + text + "'";
  }

  std::string before_;
};

TEST_F(WaiveScriptTest, EndsTheQuarantineOfAFirstUseAFlushOrARestart) {
  for (const char* const cause : {"empty", "started", "lost", "flushed", "restart"}) {
    guard_["cause"] = cause;
    EXPECT_TRUE(Opens()) << cause;
    EXPECT_THAT(node_.Guard("lost"), StartsWith("0:")) << cause;
  }
}

TEST_F(WaiveScriptTest, OtherCausesStay) {
  was_open_ = "1";
  for (const char* const cause : {"forced", "setup", "moved", "evicted", "failover", "", "new"}) {
    guard_["cause"] = cause;
    EXPECT_EQ(Refusal(), "STAYS") << cause;
  }
}

TEST_F(WaiveScriptTest, NeedsInfo) {
  may_call_info_ = false;
  EXPECT_EQ(Refusal(), "UNFIT");
}

TEST_F(WaiveScriptTest, NeedsEachReplicationField) {
  for (const char* const field : {"role", "connected_slaves", "second_repl_offset"}) {
    auto removed = info_.extract(field);
    EXPECT_EQ(Refusal(), "UNFIT") << field;
    info_.insert(std::move(removed));
  }
  info_.erase("total_net_repl_input_bytes");
  EXPECT_TRUE(Opens()) << "Redis 6 lacks this field";
}

TEST_F(WaiveScriptTest, RefusesAServerWithAReplica) {
  info_["connected_slaves"] = "1";
  EXPECT_EQ(Refusal(), "HAS_REPLICA");
}

TEST_F(WaiveScriptTest, RefusesEachSignThatTheServerIsOrWasAReplica) {
  const Fields signs = {
      {"role", "slave"}, {"second_repl_offset", "15"}, {"total_net_repl_input_bytes", "200"}};
  for (const auto& [field, sign] : signs) {
    const std::string usual = std::exchange(info_[field], sign);
    EXPECT_EQ(Refusal(), "WAS_REPLICA") << field;
    info_[field] = usual;
  }
}

TEST_F(WaiveScriptTest, RefusesAClientWithAnotherConfiguration) {
  fingerprint_ = "f2";
  EXPECT_EQ(Refusal(), "MISMATCH");
  SetOpenAfterLoss();
  EXPECT_EQ(Refusal(), "MISMATCH") << "jobs must stay refused, too";
}

TEST_F(WaiveScriptTest, AnOperatorsOrderStays) {
  guard_["run_id"] = "quarantine";
  EXPECT_EQ(Refusal(), "STAYS");
}

TEST_F(WaiveScriptTest, CreatesNoGuard) {
  guard_.clear();
  EXPECT_EQ(Refusal(), "EMPTY");
}

TEST_F(WaiveScriptTest, ARestartMayHaveInterruptedTheFirstQuarantine) {
  guard_["cause"] = "restart";
  guard_["young"] = "0";
  EXPECT_EQ(Refusal(), "STAYS");
  was_open_ = "1";
  EXPECT_TRUE(Opens());
}

TEST_F(WaiveScriptTest, ARestartMayHaveInterruptedAQuarantineThatMustStay) {
  guard_["cause"] = "restart";
  guard_["lost"] = absl::StrCat(kFarFuture, ":5000");
  EXPECT_EQ(Refusal(), "STAYS");
  client_now_ = kFarFuture;
  EXPECT_TRUE(Opens()) << "a client whose clock is ahead has recorded that time";
}

TEST_F(WaiveScriptTest, ARestartNeedsARecordOfItsOwnLoss) {
  guard_["cause"] = "restart";
  guard_["lost"] = "1000:4000";
  EXPECT_EQ(Refusal(), "STAYS");
  guard_.erase("lost");
  EXPECT_EQ(Refusal(), "STAYS");
}

TEST_F(WaiveScriptTest, AFlushStaysIfTheGuardMayHaveBeenEvicted) {
  guard_["cause"] = "flushed or evicted";
  info_["maxmemory_policy"] = "allkeys-lru";
  EXPECT_EQ(Refusal(), "STAYS");
  info_["maxmemory_policy"] = "volatile-lru";
  EXPECT_TRUE(Opens());
}

TEST_F(WaiveScriptTest, ACopyStaysUnlessTheNodeWasJustOpen) {
  guard_["cause"] = "copy";
  EXPECT_EQ(Refusal(), "STAYS");
  was_open_ = "1";
  EXPECT_TRUE(Opens());
}

TEST_F(WaiveScriptTest, OnAnOpenNodeEndsOnlyTheRefusalOfJobs) {
  SetOpenAfterLoss();
  EXPECT_EQ(Waive(), "OPEN");
  EXPECT_EQ(node_.Guard("lost"), "0:5000");
  EXPECT_EQ(node_.Guard("pass"), kPass);
}

TEST_F(WaiveScriptTest, ReportsAReplicaThatTheGuardOfAnOpenNodeRecords) {
  SetOpenAfterLoss();
  guard_["copied"] = "1";
  EXPECT_EQ(Refusal(), "HAS_REPLICA");
}

TEST_F(WaiveScriptTest, JobsStayRefusedAfterAnEviction) {
  SetOpenAfterLoss();
  info_["evicted_keys"] = "3";
  EXPECT_EQ(Refusal(), "OPEN");
}

TEST_F(WaiveScriptTest, WritesNothingToAnOpenNodeWithoutARecordedLoss) {
  SetOpenAfterLoss();
  for (const char* const record : {"0:5000", "1000:4000", ""}) {
    guard_["lost"] = record;
    EXPECT_EQ(Refusal(), "OPEN") << record;
  }
}

}  // namespace
}  // namespace holdfast::testing::waive_script_test
