// Tests the scripts after a failover that the user trusts (docs/internals/failover.md, F9 and F10).
#include "sim/suite.h"

namespace holdfast::core::admit_trusted_test {
namespace {

constexpr std::int64_t kPause = 2'000;
constexpr std::int64_t kFullQuarantine = 42'000;
constexpr std::int64_t kHour = 3'600'000;

struct Client {
  std::string server;
  std::string replica_uptime_s = "3600";
  bool trusts = true;
  bool first_use = false;
  std::int64_t max_ttl = 30'000;
  std::string seen_till = "";
  std::string other_server = "";  // Answered at the address a second ago.
  bool may_be_outdated = false;
  bool is_read_only = false;
};

class AdmitTrustedTest : public ::testing::Test {
 protected:
  AdmitTrustedTest() { node_.redis().SetFollowed(true); }

  Reply Eval(const Script& script, const std::vector<std::string>& words) {
    const std::vector<std::string_view> keys = {"holdfast:guard", "job", "runs", "record"};
    const std::vector<std::string_view> arguments(words.begin(), words.end());
    Reply reply;
    node_.Eval(script, keys, arguments, now_ms_ * 1000, reply);
    return reply;
  }
  std::string Execute(const std::vector<std::string_view>& command) {
    Reply reply;
    node_.redis().Execute(command, now_ms_ * 1000, reply);
    return std::string(reply.root().text());
  }
  std::string Guard(std::string_view field) { return Execute({"HGET", "holdfast:guard", field}); }

  Reply AskToAdmit(const Client& client) {
    const auto flag = [](bool set) { return set ? "1" : "0"; };
    const bool saw_other = !client.other_server.empty();
    const std::vector<std::string> arguments =
        AdmitArguments({{"run_id", client.server},
                        {"fingerprint", "fingerprint"},
                        {"max_ttl_ms", std::to_string(client.max_ttl)},
                        {"is_declared_new", flag(client.first_use)},
                        {"client_now", std::to_string(now_ms_)},
                        {"overlap_ms", "12000"},
                        {"is_read_only", flag(client.is_read_only)},
                        {"seen_till", client.seen_till},
                        {"other_server_at", saw_other ? std::to_string(now_ms_ - 1'000) : ""},
                        {"ran_beside_other", flag(saw_other)},
                        {"failover_pause_ms", client.trusts ? std::to_string(kPause) : ""},
                        {"replica_uptime_s", client.replica_uptime_s},
                        {"other_server_id", client.other_server},
                        {"may_be_outdated", flag(client.may_be_outdated)}});
    return Eval(kAdmitScript, arguments);
  }

  // Returns how long the node grants no locks, in ms.
  std::int64_t Admit(const Client& client) {
    const Reply reply = AskToAdmit(client);
    EXPECT_EQ(reply.root().at(0).text(), "STATE") << reply.root().text();
    return reply.root().at(2).integer();
  }

  void AdmitAndOpen(const Client& client) {
    now_ms_ += Admit(client);
    Eval(kOpenScript, {client.server, "fingerprint", Guard("till"), "0", "0"});
  }

  void SetUpOldMaster(std::int64_t max_ttl = 30'000) {
    Admit({.server = "a", .first_use = true, .max_ttl = max_ttl});
    now_ms_ += kHour;
  }

  // Returns FIRED, UNSURE, FORGOT or DONE for a job without entries.
  std::string Fire(std::int64_t time, std::int64_t window = 0, std::int64_t catch_up_to = 0) {
    Execute({"SET", "job", "aa:1:me"});
    Execute({"DEL", "runs"});
    const Reply reply = Eval(kFireScript, {"aa", std::to_string(time), std::to_string(window), "1",
                                           "1000", "me", std::to_string(catch_up_to)});
    return std::string(reply.root().size() > 0 ? reply.root().at(0).text() : reply.root().text());
  }

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
  std::int64_t now_ms_ = 1'700'000'000'000;
};

TEST_F(AdmitTrustedTest, APromotedServerOnlyPauses) {
  SetUpOldMaster();
  EXPECT_EQ(Admit({.server = "b:7", .other_server = "a"}), kPause);
  EXPECT_EQ(Guard("cause"), "failover");
}

TEST_F(AdmitTrustedTest, WithoutTheSettingNothingChanges) {
  SetUpOldMaster();
  EXPECT_EQ(Admit({.server = "b:7", .trusts = false}), kFullQuarantine);
  EXPECT_EQ(Admit({.server = "b:7"}), kFullQuarantine) << "a later client shortens nothing";
}

TEST_F(AdmitTrustedTest, AReadOnlyClientLeavesTheDecisionToThoseThatTakeLocks) {
  SetUpOldMaster();
  EXPECT_EQ(Admit({.server = "b:7", .trusts = false, .is_read_only = true}), kFullQuarantine);
  EXPECT_EQ(Admit({.server = "b:7", .is_read_only = true}), kPause);
  EXPECT_EQ(Guard("run_id"), "a");
  EXPECT_EQ(Guard("replaced"), "");
  EXPECT_EQ(Admit({.server = "b:7"}), kPause);
  EXPECT_EQ(Admit({.server = "b:7", .trusts = false, .other_server = "a", .is_read_only = true}),
            kFullQuarantine);
  EXPECT_EQ(Admit({.server = "b:7"}), kPause);
}

TEST_F(AdmitTrustedTest, TheQuarantineCountsFromTheServersStart) {
  SetUpOldMaster();
  EXPECT_EQ(Admit({.server = "b:7", .replica_uptime_s = "10"}), 20'000);
}

TEST_F(AdmitTrustedTest, ThePauseMayExceedMaxTtl) {
  SetUpOldMaster(500);
  EXPECT_EQ(Admit({.server = "b:7", .max_ttl = 500}), kPause);
  EXPECT_EQ(Admit({.server = "b:7", .max_ttl = 500}), kPause);
}

TEST_F(AdmitTrustedTest, AClearedCacheInAnotherDatabaseChangesNothing) {
  SetUpOldMaster();
  node_.redis().CountCommand("flushdb");
  EXPECT_EQ(Admit({.server = "b:7"}), kPause);
}

TEST_F(AdmitTrustedTest, OtherLossesAreNotShortened) {
  SetUpOldMaster();
  EXPECT_EQ(Admit({.server = "b:7", .replica_uptime_s = ""}), kFullQuarantine) << "a restart";
  now_ms_ += 1'000;
  EXPECT_EQ(Admit({.server = "c:9"}), kFullQuarantine - 1'000) << "its quarantine goes on";
  now_ms_ += kHour;
  Execute({"HSET", "holdfast:guard", "run_id", "quarantine", "copied", "1", "pass", ""});
  EXPECT_EQ(Admit({.server = "d:9"}), kFullQuarantine);
  node_.redis().Flush();
  EXPECT_EQ(Admit({.server = "e:9"}), kFullQuarantine);
}

TEST_F(AdmitTrustedTest, AnUnfinishedQuarantineKeepsItsCause) {
  SetUpOldMaster();
  now_ms_ += Admit({.server = "b:7", .replica_uptime_s = ""}) - 1'000;
  EXPECT_EQ(Admit({.server = "c:9"}), kPause);
  EXPECT_EQ(Guard("cause"), "copy");
}

TEST_F(AdmitTrustedTest, AReplicaThatHasMissedAQuarantineIsNotTrusted) {
  SetUpOldMaster();
  EXPECT_EQ(Admit({.server = "b:7", .seen_till = std::to_string(now_ms_)}), kFullQuarantine);
}

TEST_F(AdmitTrustedTest, TheReplicaOfAnotherMasterIsNotTrusted) {
  SetUpOldMaster();
  EXPECT_EQ(Admit({.server = "b:7", .other_server = "c"}), kFullQuarantine);
}

TEST_F(AdmitTrustedTest, OnlyTheReplacedMasterMayHaveAnsweredAfterTheFailover) {
  SetUpOldMaster();
  AdmitAndOpen({.server = "b:7"});
  EXPECT_EQ(Admit({.server = "b:7", .other_server = "a"}), 0);
  EXPECT_EQ(Admit({.server = "b:7", .other_server = "a:9"}), kFullQuarantine);
}

TEST_F(AdmitTrustedTest, AnOutdatedConnectionWritesNothing) {
  const std::string run_id = node_.redis().run_id();
  Admit({.server = run_id, .first_use = true});
  EXPECT_EQ(Admit({.server = run_id, .may_be_outdated = true}), 0);
  EXPECT_THAT(std::string(AskToAdmit({.server = "a", .may_be_outdated = true}).root().text()),
              StartsWith("CHANGED "));
  EXPECT_EQ(Guard("run_id"), run_id);
}

TEST_F(AdmitTrustedTest, RunsUpToTheFailoverAreMarkedInsteadOfRefused) {
  SetUpOldMaster();
  const std::int64_t found_at = now_ms_;
  AdmitAndOpen({.server = "b:7"});
  AdmitAndOpen({.server = "c:9"});
  now_ms_ += kHour;
  EXPECT_EQ(Fire(found_at - 1'000), "UNSURE");
  EXPECT_EQ(Fire(now_ms_, 12 * kHour), "UNSURE");
  EXPECT_EQ(Fire(now_ms_), "FIRED");
  EXPECT_EQ(Eval(kJobScript, {""}).root().at(7).text(), "0") << "schedulers give up nothing";
  EXPECT_EQ(Eval(kJobScript, {""}).root().at(8).text(), std::to_string(found_at + kPause));
  EXPECT_EQ(Fire(found_at - 1'000, 0, found_at), "DONE") << "a new job has missed nothing";
}

TEST_F(AdmitTrustedTest, AnEarlierOrLaterLossStillRefusesRuns) {
  const std::int64_t lost_at = now_ms_;
  AdmitAndOpen({.server = "a", .replica_uptime_s = ""});
  now_ms_ += kHour;
  AdmitAndOpen({.server = "b:7"});
  EXPECT_EQ(Fire(lost_at), "FORGOT");
  EXPECT_EQ(Fire(lost_at + 60'000), "UNSURE");
  AdmitAndOpen({.server = "c", .replica_uptime_s = ""});
  EXPECT_EQ(Fire(lost_at + 60'000), "FORGOT");
}

}  // namespace
}  // namespace holdfast::core::admit_trusted_test
