// Tests the quarantine of a server that has replaced a master (docs/internals/failover.md, F2 and
// F4), and of a restarted Redis 8.
#include "sim/suite.h"

namespace holdfast::core::admit_replaced_test {
namespace {

struct Client {
  int overlap = 0;
  bool exact = true;
  std::string_view threads = "";
  bool trust = false;
  bool first_use = false;
  bool lowers_max_ttl = false;  // Reconfigures the node for a max_ttl of 10 s.
  bool has_sentinels = false;
};

class AdmitReplacedTest : public ::testing::Test {
 protected:
  // Returns how long the node stays shut, in ms. The max_ttl is 30 s.
  std::int64_t Admit(std::string_view run_id, const Client& client) {
    const auto flag = [](bool set) { return set ? "1" : "0"; };
    const std::string clock = std::to_string(now_ms_);
    const std::string overlap = std::to_string(client.overlap);
    const std::vector<std::string_view> keys = {"holdfast:guard"};
    const std::vector<std::string> words =
        AdmitArguments({{"run_id", run_id},
                        {"fingerprint", client.lowers_max_ttl ? "g" : "f"},
                        {"max_ttl_ms", client.lowers_max_ttl ? "10000" : "30000"},
                        {"trusts_disk", flag(client.trust)},
                        {"is_declared_new", flag(client.first_use)},
                        {"reconfigures", flag(client.lowers_max_ttl)},
                        {"durability", "1"},
                        {"client_now", clock},
                        {"overlap_ms", overlap},
                        {"is_overlap_exact", flag(client.exact)},
                        {"overlap_by_address_ms", client.has_sentinels ? "12000" : ""},
                        {"io_threads", client.threads}});
    const std::vector<std::string_view> arguments(words.begin(), words.end());
    Reply reply;
    node_.Eval(kAdmitScript, keys, arguments, now_ms_ * 1000, reply);
    EXPECT_EQ(reply.root().at(0).text(), "STATE") << reply.root().text();
    return reply.root().at(2).integer();
  }

  void Set(std::string_view field, std::string_view value) {
    const std::vector<std::string_view> command = {"HSET", "holdfast:guard", field, value};
    Reply reply;
    node_.redis().Execute(command, now_ms_ * 1000, reply);
  }

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
  std::int64_t now_ms_ = 1'700'000'000'000;
};

TEST_F(AdmitReplacedTest, PromotedServerWaitsForTheOverlapToo) {
  Admit("a", {.overlap = 4'000, .first_use = true});
  EXPECT_EQ(Admit("b:7", {.overlap = 4'000}), 34'000);
  now_ms_ += 1'000;
  EXPECT_EQ(Admit("b:7", {.overlap = 4'000}), 33'000);
  EXPECT_EQ(Admit("b:7", {}), 33'000) << "a client without an overlap does not cut it short";
  EXPECT_EQ(Admit("b", {.overlap = 4'000}), 33'000) << "the same server, without its backlog";
}

TEST_F(AdmitReplacedTest, CopyWaitsForTheOverlapToo) {
  node_.redis().SetFollowed(true);
  Admit("a", {.overlap = 4'000, .first_use = true});
  EXPECT_EQ(Admit("b", {.overlap = 4'000, .trust = true}), 34'000);
}

TEST_F(AdmitReplacedTest, PromotedServerWithoutAGuardWaitsForTheOverlapToo) {
  EXPECT_EQ(Admit("b:7", {.overlap = 4'000}), 34'000);
  EXPECT_EQ(Admit("b:7", {.overlap = 4'000, .first_use = true}), 0);
}

// It may have been promoted, and have restarted without its data since (F8).
TEST_F(AdmitReplacedTest, EmptyMasterOfASentinelGroupWaitsForTheOverlapToo) {
  EXPECT_EQ(Admit("b", {.overlap = 6'000, .has_sentinels = true}), 36'000);
  now_ms_ += 1'000;
  EXPECT_EQ(Admit("b", {.overlap = 6'000, .has_sentinels = true}), 35'000);
}

// The guard need not show that it had a replica, and a restart hides the promotion.
TEST_F(AdmitReplacedTest, RestartedMasterOfASentinelGroupWaitsForTheOverlapToo) {
  Admit("a", {.overlap = 6'000, .first_use = true, .has_sentinels = true});
  EXPECT_EQ(Admit("b", {.overlap = 6'000, .has_sentinels = true}), 36'000);
}

TEST_F(AdmitReplacedTest, SentinelClientKeepsTheOverlapOfClientsThatUseAnAddress) {
  Admit("a", {.overlap = 12'000, .first_use = true});
  Admit("a", {.overlap = 6'000, .has_sentinels = true});
  EXPECT_EQ(Admit("b:7", {.overlap = 6'000, .has_sentinels = true}), 42'000);
}

TEST_F(AdmitReplacedTest, SentinelClientLowersTheOverlapOfEarlierSettings) {
  Admit("a", {.overlap = 18'000, .first_use = true, .has_sentinels = true});
  Admit("a", {.overlap = 6'000, .has_sentinels = true});
  EXPECT_EQ(Admit("b:7", {.overlap = 6'000, .has_sentinels = true}), 36'000);
}

TEST_F(AdmitReplacedTest, SentinelGroupThatIsDeclaredNewDoesNotWait) {
  EXPECT_EQ(Admit("a", {.overlap = 6'000, .first_use = true, .has_sentinels = true}), 0);
}

TEST_F(AdmitReplacedTest, OverlapIsAddedToTheMaxTtlOfThePreviousMaster) {
  Admit("a", {.overlap = 12'000, .first_use = true});
  EXPECT_EQ(Admit("b:7", {.overlap = 12'000, .lowers_max_ttl = true}), 42'000);
}

TEST_F(AdmitReplacedTest, ClientThatStillSendsADroppedSuffixStartsNoQuarantine) {
  node_.redis().SetFollowed(true);
  Admit("b:7", {.overlap = 4'000, .first_use = true});
  node_.redis().SetFollowed(false);
  EXPECT_EQ(Admit("b", {.overlap = 5'000}), 0);
  EXPECT_EQ(Admit("b:7", {.overlap = 5'000}), 0);
}

TEST_F(AdmitReplacedTest, ServerWithoutReplicasWaitsForMaxTtlAlone) {
  EXPECT_EQ(Admit("a", {.overlap = 12'000}), 30'000);
  now_ms_ += 60'000;
  EXPECT_EQ(Admit("b", {.overlap = 12'000}), 30'000);
}

TEST_F(AdmitReplacedTest, LargerOverlapCountsAlsoInASecondFailOver) {
  Admit("a", {.overlap = 22'000, .first_use = true});
  EXPECT_EQ(Admit("b:7", {.overlap = 4'000}), 52'000);
  now_ms_ += 1'000;
  EXPECT_EQ(Admit("c:9", {.overlap = 4'000}), 52'000);
  EXPECT_EQ(Admit("d:9", {.overlap = 25'000}), 55'000);
}

TEST_F(AdmitReplacedTest, ConfigurationLowersTheOverlap) {
  Admit("a", {.overlap = 22'000, .first_use = true});
  Admit("a", {.overlap = 4'000});
  EXPECT_EQ(Admit("b:7", {.overlap = 3'000}), 34'000);
}

TEST_F(AdmitReplacedTest, GuessDoesNotLowerTheOverlap) {
  Admit("a", {.overlap = 22'000, .first_use = true});
  Admit("a", {.overlap = 12'000, .exact = false});
  EXPECT_EQ(Admit("b:7", {.overlap = 3'000}), 52'000);
}

TEST_F(AdmitReplacedTest, Redis8IsTrustedOnlyIfItsLastRunIsKnownToHaveHadNoThreads) {
  const Client plain = {.overlap = 12'000, .threads = "0", .trust = true};
  Admit("a", {.overlap = 12'000, .threads = "0", .first_use = true});
  EXPECT_EQ(Admit("b", plain), 0);
  Set("run_id", "c");  // The field `threads` does not describe this run.
  EXPECT_EQ(Admit("d", plain), 30'000);
}

TEST_F(AdmitReplacedTest, ServerWithThreadsIsNotTrustedAlthoughItsGuardSaysDurable) {
  Admit("a", {.overlap = 12'000, .threads = "1", .first_use = true});
  Set("durable", "1");
  EXPECT_EQ(Admit("b", {.overlap = 12'000, .threads = "0", .trust = true}), 30'000);
}

TEST_F(AdmitReplacedTest, GuardWithoutThreadsIsTrustedOnOtherServers) {
  Admit("a", {.first_use = true});
  EXPECT_EQ(Admit("b", {.overlap = 12'000, .trust = true}), 0);
}

}  // namespace
}  // namespace holdfast::core::admit_replaced_test
