// J3: the times that a node refuses, because it may have lost their marks.
#include "sim/suite.h"

namespace holdfast::core::lost_runs_test {
namespace {

constexpr std::int64_t kStart = 1'700'000'000'000;
constexpr std::int64_t kMaxTtl = 30'000;
constexpr std::int64_t kNoBound = -1;

struct Client {
  std::int64_t uptime_s = 0;
  std::int64_t max_ttl = kMaxTtl;
  std::int64_t ahead = 0;  // Of its clock, in ms.
  bool first_use = false;
  bool force = false;
  bool durable = false;
  const char* overlap = "0";
  bool may_evict = false;
  bool has_sentinels = false;
};

class LostRunsTest : public ::testing::Test {
 protected:
  Reply Eval(const Script& script, const std::vector<std::string>& words) {
    const std::vector<std::string_view> keys = {guard_, "job", "runs", "record"};
    Reply reply;
    node_.Eval(script, keys, std::vector<std::string_view>(words.begin(), words.end()), now_ * 1000,
               reply);
    return reply;
  }

  // Admits the node, waits for the end of its quarantine, and opens it.
  void Admit(const Client& client = {}) {
    const auto flag = [](bool value) { return value ? "1" : "0"; };
    const std::string id = node_.redis().run_id(), ttl = std::to_string(client.max_ttl);
    const Reply state =
        Eval(kAdmitScript,
             AdmitArguments({{"run_id", id},
                             {"fingerprint", ttl},
                             {"max_ttl_ms", ttl},
                             {"uptime_s", std::to_string(client.uptime_s)},
                             {"trusts_disk", flag(client.durable)},
                             {"is_declared_new", flag(client.first_use)},
                             {"reconfigures", flag(client.force)},
                             {"durability", flag(client.durable)},
                             {"client_now", std::to_string(now_ + client.ahead)},
                             {"overlap_ms", client.overlap},
                             {"overlap_by_address_ms", client.has_sentinels ? "12000" : ""},
                             {"may_evict", flag(client.may_evict)}}));
    ASSERT_EQ(state.root().at(0).text(), "STATE");
    now_ += state.root().at(2).integer();
    Eval(kOpenScript, {id, ttl, std::string(state.root().at(7).text()), "0", "0"});
  }

  Reply Fire(std::int64_t instant, std::int64_t apart = 0) {
    Reply ignored;
    node_.redis().Execute({{"SET", "job", "aa:1:me"}}, now_ * 1000, ignored);
    node_.redis().Execute({{"DEL", "runs"}}, now_ * 1000, ignored);
    return Eval(kFireScript,
                {"aa", std::to_string(instant), std::to_string(apart), "1", "1000", "me", "0"});
  }

  // Returns the last time that the node refuses, in ms after kStart.
  std::int64_t Bound(std::int64_t apart = 0) {
    now_ += 60'000;
    const Reply old = Fire(kStart - 3'600'000, apart);
    if (old.root().text() == "FIRED") return kNoBound;
    EXPECT_EQ(old.root().at(0).text(), "FORGOT");
    const std::int64_t bound = old.root().at(1).integer();
    EXPECT_EQ(Fire(bound, apart).root().at(0).text(), "FORGOT");
    EXPECT_EQ(Fire(bound + 1, apart).root().text(), "FIRED");
    if (apart == 0) {
      EXPECT_EQ(Eval(kJobScript, {""}).root().at(7).text(), std::to_string(bound))
          << "schedulers know the very same limit";
    }
    now_ -= 60'000;
    return bound - kStart;
  }

  // The server restarts with its data 100 s after kStart, and a client comes 5 s later.
  void RestartLater() {
    node_.Restart();
    now_ = kStart + 105'000;
  }

  // Afterwards the shadows are removed, so that Bound() can run the scripts without wrappers.
  void EvictAndTurnShadowsOn() {
    Fire(now_);
    node_.redis().Evict("job");
    Admit({.may_evict = true});
    Reply ignored;
    node_.redis().Execute({{"HDEL", guard_, "shadows"}}, now_ * 1000, ignored);
  }

  LuaRunner lua_;
  LuaNode node_{lua_, 1};
  std::string guard_ = "holdfast:guard";
  std::int64_t now_ = kStart;
};

TEST_F(LostRunsTest, FirstUseHasNoBound) {
  Admit({.first_use = true});
  EXPECT_EQ(Bound(30'000), kNoBound);
}

TEST_F(LostRunsTest, EmptyServerIsBoundByTheFirstContactWhateverItsUptime) {
  Admit({.uptime_s = 3'600});
  EXPECT_EQ(Bound(), 2'001);
  EXPECT_EQ(Bound(30'000), 32'000);
}

TEST_F(LostRunsTest, LaterClockOfTheClientCountsUpToTheEndOfTheQuarantine) {
  Admit({.ahead = 3'600'000});
  EXPECT_EQ(Bound(), kMaxTtl + 1'001);
}

TEST_F(LostRunsTest, RestartWithTheGuardIsBoundByTheStartOfTheServer) {
  Admit({.first_use = true});
  RestartLater();
  Admit({.uptime_s = 5});
  EXPECT_EQ(Bound(), 102'001);
}

// Clients store the overlap of F4 on every server, in case it gets replicas.
TEST_F(LostRunsTest, StoredOverlapDoesNotMakeARestartAFailover) {
  Admit({.first_use = true, .overlap = "12000"});
  RestartLater();
  Admit({.uptime_s = 5, .overlap = "12000"});
  EXPECT_EQ(Bound(), 102'001);
}

TEST_F(LostRunsTest, UptimeIsIgnoredIfACounterIsNewerThanTheStart) {
  Admit();
  Reply ignored;
  node_.redis().Execute({{"HSET", guard_, "hwm", std::to_string(now_ * 1000)}}, 0, ignored);
  RestartLater();
  Admit({.uptime_s = 3'600});
  EXPECT_EQ(Bound(), 107'001);
}

TEST_F(LostRunsTest, DurableServerKeepsItsBound) {
  Admit({.durable = true});
  RestartLater();
  Admit({.uptime_s = 5, .durable = true});
  EXPECT_EQ(Bound(), 2'001);
}

TEST_F(LostRunsTest, FlushedServerIsNoFirstUse) {
  Admit({.first_use = true});
  node_.redis().Flush();
  now_ += 10'000;
  Admit({.first_use = true});
  EXPECT_EQ(Bound(), 12'001);
}

TEST_F(LostRunsTest, CopyIsBoundByTheEndOfItsQuarantine) {
  node_.redis().SetFollowed(true);
  Admit({.first_use = true});
  RestartLater();
  Admit({.uptime_s = 5});
  EXPECT_EQ(Bound(), 105'000 + kMaxTtl + 1'001);
}

// A master that it has replaced may go on recording runs (F8).
TEST_F(LostRunsTest, EmptyMasterOfASentinelGroupIsBoundByTheEndOfItsQuarantine) {
  Admit({.overlap = "6000", .has_sentinels = true});
  EXPECT_EQ(Bound(), 6'000 + kMaxTtl + 1'001);
}

TEST_F(LostRunsTest, RestartedMasterOfASentinelGroupIsBoundByTheEndOfItsQuarantine) {
  Admit({.first_use = true, .overlap = "6000", .has_sentinels = true});
  RestartLater();
  Admit({.uptime_s = 5, .overlap = "6000", .has_sentinels = true});
  EXPECT_EQ(Bound(), 105'000 + 6'000 + kMaxTtl + 1'001);
}

TEST_F(LostRunsTest, SeatIsBoundByTheEndOfItsQuarantine) {
  guard_ = "{a}holdfast:guard";
  Admit();
  EXPECT_EQ(Bound(), kMaxTtl + 1'001);
}

TEST_F(LostRunsTest, RestartOfAServiceWithOneSlotIsBoundByItsStart) {
  guard_ = "{holdfast}holdfast:guard";
  Admit({.first_use = true, .overlap = "12000"});
  RestartLater();
  const std::int64_t restarted_at = now_ - kStart;
  now_ += 3'600'000;
  Admit({.uptime_s = 3'600, .overlap = "12000"});
  EXPECT_LT(Bound(), restarted_at + kMaxTtl);
}

TEST_F(LostRunsTest, ReconfigurationIsBoundByTheEndOfTheLongerQuarantine) {
  Admit({.first_use = true});
  now_ += 10'000;
  Admit({.max_ttl = 5'000, .force = true});
  EXPECT_EQ(Bound(), 10'000 + kMaxTtl + 1'001);
}

TEST_F(LostRunsTest, ChangedMaxTtlDoesNotMoveTheBoundOfARestart) {
  Admit({.first_use = true});
  Admit({.max_ttl = 60'000, .force = true});
  RestartLater();
  Admit({.uptime_s = 5, .max_ttl = 60'000});
  EXPECT_EQ(Bound(), 102'001);
}

TEST_F(LostRunsTest, AGuardWithoutALossTimeIsBoundByTheEndOfTheQuarantine) {
  Admit({.first_use = true});
  RestartLater();
  Admit({.uptime_s = 5});
  Reply ignored;
  node_.redis().Execute({{"HDEL", guard_, "lost"}}, now_ * 1000, ignored);  // As in format 2.
  Admit({.uptime_s = 30});
  EXPECT_EQ(Bound(), 105'000 + kMaxTtl + 1'001);
}

TEST_F(LostRunsTest, ARestartHoursBeforeTheFirstContactDoesNotRefuseADailyRun) {
  constexpr std::int64_t kHalfADay = 12 * 3'600'000;
  Admit({.first_use = true});
  RestartLater();
  now_ += kHalfADay;
  const std::int64_t due = now_;
  Admit({.uptime_s = 5 + kHalfADay / 1000});
  EXPECT_EQ(now_, due + kMaxTtl) << "the quarantine counts from the first contact";
  EXPECT_EQ(Fire(due, kHalfADay).root().text(), "FIRED");
}

TEST_F(LostRunsTest, AnEvictionBeforeTheShadowsIsBoundByItsDiscovery) {
  Admit({.first_use = true});
  now_ += 100'000;
  EvictAndTurnShadowsOn();
  EXPECT_EQ(Bound(), 102'001);
}

TEST_F(LostRunsTest, AnEvictionDoesNotLowerTheBoundOfAnEarlierLoss) {
  node_.redis().SetFollowed(true);
  Admit({.first_use = true});
  RestartLater();
  Admit({.uptime_s = 5});
  now_ -= 10'000;  // The copy is still in quarantine.
  EvictAndTurnShadowsOn();
  EXPECT_EQ(Bound(), 105'000 + kMaxTtl + 2'001);
}

}  // namespace
}  // namespace holdfast::core::lost_runs_test
