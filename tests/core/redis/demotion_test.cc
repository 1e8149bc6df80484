// Servers that stopped being masters.
#include "core/suite.h"

namespace holdfast::core::demotion_test {
namespace {

TEST(ShowsReplicaTest, KnowsTheWordsOfServers) {
  EXPECT_TRUE(ShowsReplica("READONLY You can't write against a read only replica."));
  EXPECT_TRUE(ShowsReplica(
      "READONLY You can't write against a read only replica. script: 5b1c, on @user_script:3."));
  EXPECT_TRUE(ShowsReplica(
      "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."));
  EXPECT_TRUE(ShowsReplica("LOADING Redis is loading the dataset in memory"));
  EXPECT_TRUE(ShowsReplica("LOADING Valkey is loading the dataset in memory"));
}

// Redis 6 and older.
TEST(ShowsReplicaTest, KnowsThemInsideTheErrorOfAScript) {
  EXPECT_TRUE(ShowsReplica(
      "ERR Error running script (call to f_5b1c): @user_script:3: @user_script: 3: -READONLY You "
      "can't write against a read only replica. "));
}

TEST(ShowsReplicaTest, TakesNoOtherErrorForIt) {
  EXPECT_FALSE(ShowsReplica(""));
  EXPECT_FALSE(ShowsReplica("LOADING")) << "a script may return this as its own error";
  EXPECT_FALSE(ShowsReplica("READONLYNESS is no code"));
  EXPECT_FALSE(ShowsReplica("ERR unknown command 'get-READONLY ', with args beginning with: "));
  EXPECT_FALSE(ShowsReplica("MISCONF Redis is configured to save RDB snapshots"));
  EXPECT_FALSE(ShowsReplica("MOVED 3999 127.0.0.1:6381"));
}

TEST(SearchForMasterTest, IsDueAtOnceAndThenMoreAndMoreSeldom) {
  SearchForMaster search;
  TimePoint now{1000s};
  for (const auto pause : {1s, 2s, 4s, 8s, 10s, 10s}) {
    EXPECT_TRUE(search.IsDue(now));
    EXPECT_FALSE(search.IsDue(now));
    now += pause;
    EXPECT_FALSE(search.IsDue(now - 1ms));
  }
}

TEST(SearchForMasterTest, IsDueAtOnceAgainAfterAMinuteOfCalm) {
  SearchForMaster search;
  TimePoint now{1000s};
  for (int i = 0; i < 5; ++i, now += 10s) EXPECT_TRUE(search.IsDue(now));
  now += 70s;
  EXPECT_TRUE(search.IsDue(now));
  EXPECT_TRUE(search.IsDue(now + 1s));
}

}  // namespace
}  // namespace holdfast::core::demotion_test
