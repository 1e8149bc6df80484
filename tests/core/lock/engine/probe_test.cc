// Having each node take a lock of its own, to see whether it can.
#include "core/suite.h"

namespace holdfast::core::probe_test {
namespace {

class ProbeTest : public ::testing::Test {
 protected:
  void Probe() {
    h_.engine()->Probe([this](std::vector<NodeVote> votes) { votes_ = std::move(votes); },
                       h_.now());
  }
  const NodeVote& VoteOf(int node) const { return votes_.value().at(node); }
  void ExpectNothingLeft() {
    EXPECT_EQ(h_.engine()->leases_in_use() + h_.engine()->rounds_in_use(), 0U);
  }

  Connected h_{3};
  std::optional<std::vector<NodeVote>> votes_;
};

TEST_F(ProbeTest, EachNodeTakesExtendsAndReleasesALock) {
  Probe();
  const Sent acquire = h_.At(0);
  EXPECT_THAT(acquire.keys.at(1), StartsWith("lock:holdfast-probe:"));
  EXPECT_EQ(acquire.arguments.at(5), "1") << "of its counter nothing is to be left";
  for (int node = 0; node < 3; ++node) h_.Grant(node);
  for (int node = 0; node < 3; ++node) h_.Extended(node);
  EXPECT_FALSE(votes_);
  for (int node = 0; node < 3; ++node) {
    EXPECT_EQ(h_.At(node).script, "release");
    EXPECT_EQ(h_.At(node).nonce(), acquire.nonce());
    h_.Deleted(node);
  }
  ASSERT_TRUE(votes_);
  for (int node = 0; node < 3; ++node) EXPECT_EQ(VoteOf(node).vote, Vote::kGranted) << node;
  ExpectNothingLeft();
}

TEST_F(ProbeTest, NoTwoHaveTheSameName) {
  Probe();
  const std::string first = h_.At(0).keys.at(1);
  h_.sent().clear();
  Probe();
  EXPECT_NE(h_.At(0).keys.at(1), first);
}

TEST_F(ProbeTest, AllAreWaitedForWhateverAQuorumSays) {
  Probe();
  h_.Error(0, "OOM command not allowed when used memory > 'maxmemory'.");
  h_.Error(1, "NOREPLICAS Not enough good replicas to write.");
  h_.Grant(2);
  h_.Extended(2);
  EXPECT_EQ(h_.Waiting(0) + h_.Waiting(1) + h_.Waiting(2), "releasereleaserelease");
  h_.Absent(0);
  h_.Absent(1);
  h_.Deleted(2);
  ASSERT_TRUE(votes_);
  EXPECT_EQ(VoteOf(0).vote, Vote::kError);
  EXPECT_THAT(VoteOf(0).reason, StartsWith("OOM"));
  EXPECT_THAT(VoteOf(1).reason, StartsWith("NOREPLICAS"));
  EXPECT_EQ(VoteOf(2).vote, Vote::kGranted);
  ExpectNothingLeft();
}

TEST_F(ProbeTest, WhatFailsBehindTheGrantIsTold) {
  Probe();
  for (int node = 0; node < 3; ++node) h_.Grant(node);
  h_.Error(0, "NOPERM this user has no permissions to run the 'pexpire' command");
  h_.Extended(1);
  h_.Extended(2);
  h_.Deleted(0);
  h_.Error(1, "NOPERM this user has no permissions to run the 'del' command");
  h_.Deleted(2);
  ASSERT_TRUE(votes_);
  EXPECT_EQ(VoteOf(0).vote, Vote::kDenied);
  EXPECT_THAT(VoteOf(0).reason, AllOf(HasSubstr("does not extend it"), HasSubstr("pexpire")));
  EXPECT_EQ(VoteOf(1).vote, Vote::kDenied);
  EXPECT_THAT(VoteOf(1).reason, AllOf(HasSubstr("does not release it"), HasSubstr("del")));
  EXPECT_EQ(VoteOf(2).vote, Vote::kGranted);
}

TEST_F(ProbeTest, WhoDoesNotVoteIsNotTried) {
  h_.Down(0);
  h_.Down(1);
  h_.Connect(1);
  h_.AnswerState(1, "", ":5000");
  Probe();
  EXPECT_EQ(h_.Waiting(1), "");
  h_.Grant(2);
  h_.Extended(2);
  h_.Deleted(2);
  ASSERT_TRUE(votes_);
  EXPECT_EQ(VoteOf(0).vote, Vote::kDown);
  EXPECT_EQ(VoteOf(1).vote, Vote::kQuarantined);
  EXPECT_EQ(VoteOf(2).vote, Vote::kGranted);
}

TEST_F(ProbeTest, SilenceEndsItInTime) {
  Probe();
  h_.Grant(0);
  h_.Grant(1);
  h_.Advance(3s);
  h_.Extended(0);
  h_.Extended(1);
  h_.Deleted(0);
  h_.Deleted(1);
  h_.Advance(3s);
  ASSERT_TRUE(votes_);
  EXPECT_EQ(VoteOf(0).vote, Vote::kGranted);
  EXPECT_EQ(VoteOf(2).vote, Vote::kNoAnswer);
}

}  // namespace
}  // namespace holdfast::core::probe_test
