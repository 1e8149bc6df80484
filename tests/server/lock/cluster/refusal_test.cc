// Clients of a cluster that do not agree on how it is set up, and servers that are not what they
// are given for.
#include "server/lock/cluster/cluster_locks.h"
#include "server/suite.h"

namespace holdfast::testing::cluster_locks_refusal_test {
namespace {

ClientOptions With(const RedisCluster& cluster, int seats, int groups) {
  ClientOptions options = LockOptions(cluster);
  options.seats = seats;
  options.groups = groups;
  return options;
}

std::string ErrorOf(const absl::StatusOr<BlockingLock>& lock) {
  return std::string(lock.status().message());
}

class DisagreementTest : public ::testing::Test {
 protected:
  // The first client's configuration wins.
  void Refuses(const ClientOptions& first, const ClientOptions& second, const std::string& words) {
    const BlockingClient right = NewClient(first);
    const BlockingClient wrong = NewClient(second, kNoWait);
    const auto refused = wrong.Acquire("a");
    ASSERT_THAT(refused, FailsAs(IsMisconfigured));
    EXPECT_THAT(ErrorOf(refused), HasSubstr(words));
    const auto lock = right.Acquire("a");
    ASSERT_THAT(lock, IsOk());
    EXPECT_THAT(wrong.Acquire("a"), FailsAs(IsMisconfigured));
  }

  RedisCluster cluster_{3, 0};
};

TEST_F(DisagreementTest, AClientOfFiveSeatsIsRefusedWhereThreeAreInUse) {
  Refuses(With(cluster_, 3, 1), With(cluster_, 5, 1), "seats");
}

TEST_F(DisagreementTest, AClientOfThreeSeatsIsRefusedWhereFiveAreInUse) {
  Refuses(With(cluster_, 5, 1), With(cluster_, 3, 1), "seats");
}

TEST_F(DisagreementTest, AClientOfFourGroupsIsRefusedWhereThereIsOne) {
  Refuses(With(cluster_, 3, 1), With(cluster_, 3, 4), "groups");
}

TEST_F(DisagreementTest, AClientOfOneGroupIsRefusedWhereThereAreFour) {
  Refuses(With(cluster_, 3, 4), With(cluster_, 3, 1), "groups");
}

TEST(WrongServerTest, AClustersNodeIsNoIndependentServer) {
  RedisCluster cluster(3, 0);
  const auto refused = NewClient({.nodes = {cluster[0].url()}}, kNoWait).Acquire("a");
  ASSERT_THAT(refused, FailsAs(IsMisconfigured));
  EXPECT_THAT(ErrorOf(refused), HasSubstr("cluster"));
}

TEST(WrongServerTest, AnIndependentServerIsNoCluster) {
  RedisServer server;
  const auto refused = NewClient({.clusters = {{server.url()}}}, kNoWait).Acquire("a");
  EXPECT_FALSE(refused.ok());
  EXPECT_THAT(ErrorOf(refused), HasSubstr("cluster"));
}

}  // namespace
}  // namespace holdfast::testing::cluster_locks_refusal_test
