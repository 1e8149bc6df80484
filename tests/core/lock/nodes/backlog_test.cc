// A node that answers nothing gets no further locks to carry out, as long as the others are enough
// (docs/internals/locks.md, rule 5).
#include "lock/core/nodes/backlog.h"

#include "core/suite.h"

namespace holdfast::core::backlog_test {
namespace {

constexpr int kNodes = 5;
constexpr int kSilent = 4;

class BacklogTest : public ::testing::Test {
 protected:
  // Requests `locks` locks with distinct names from all nodes.
  void Acquire(std::size_t locks) {
    for (std::size_t i = 0; i < locks; ++i) {
      h_.Acquire({.ttl = 10s}, {"lock " + std::to_string(next_name_++)});
    }
  }

  // Nodes `first` to `last` grant all their pending requests.
  void Grant(int first, int last) {
    for (int node = first; node <= last; ++node) h_.GrantAll(node);
  }

  // Nodes 0 to `last` grant another lock, which shows that they respond.
  void HearOf(int last) {
    Acquire(1);
    Grant(0, last);
  }

  // Whether the next lock is asked of that node.
  bool IsAsked(int node) {
    h_.history().clear();
    Acquire(1);
    return std::any_of(h_.history().begin(), h_.history().end(),
                       [node](const Sent& sent) { return sent.node == node; });
  }

  Connected h_{kNodes};

 private:
  int next_name_ = 0;
};

TEST_F(BacklogTest, StuckNodeIsLeftAloneUntilItAnswers) {
  Acquire(Backlog::kMinStalledRequests);
  Grant(0, kSilent - 1);
  h_.Advance(Backlog::kMinStalledSilence - 1ms);
  HearOf(kSilent - 1);
  EXPECT_TRUE(IsAsked(kSilent)) << "it may be busy";
  h_.Advance(1ms);
  EXPECT_TRUE(IsAsked(kSilent)) << "it may be us who did not listen";
  Grant(0, kSilent - 1);
  EXPECT_FALSE(IsAsked(kSilent));
  Grant(0, kSilent - 1);
  EXPECT_TRUE(h_.acquired()) << h_.status();
  h_.Grant(kSilent);
  EXPECT_TRUE(IsAsked(kSilent));
}

TEST_F(BacklogTest, FewQuestionsAreNoBacklog) {
  Acquire(Backlog::kMinStalledRequests - 2);
  Grant(0, kSilent - 1);
  h_.Advance(Backlog::kMinStalledSilence);
  HearOf(kSilent - 1);
  EXPECT_TRUE(IsAsked(kSilent));
}

TEST_F(BacklogTest, StuckNodesAreAskedWhereNoQuorumCouldDoWithoutThem) {
  Acquire(Backlog::kMinStalledRequests);
  Grant(0, 1);
  h_.Advance(Backlog::kMinStalledSilence);
  HearOf(1);
  for (int node = 0; node < kNodes; ++node) EXPECT_TRUE(IsAsked(node)) << node;
}

TEST_F(BacklogTest, ManyQuestionsAfterALongSilenceAreNoBacklog) {
  h_.Advance(Backlog::kMinStalledSilence);
  Acquire(Backlog::kMinStalledRequests);
  Grant(0, kSilent - 1);
  EXPECT_TRUE(IsAsked(kSilent));
}

TEST_F(BacklogTest, BacklogGoesWithItsConnection) {
  Acquire(Backlog::kMinStalledRequests);
  Grant(0, kSilent - 1);
  h_.Advance(Backlog::kMinStalledSilence);
  HearOf(kSilent - 1);
  EXPECT_FALSE(IsAsked(kSilent));
  h_.Down(kSilent);
  h_.Up(kSilent);
  EXPECT_TRUE(IsAsked(kSilent));
}

TEST_F(BacklogTest, WhatIsHeldGoesToStuckNodesAsWell) {
  const LeaseId held = h_.Hold({.ttl = 10s}, {"held"});
  Acquire(Backlog::kMinStalledRequests);
  Grant(0, kSilent - 1);
  h_.Advance(Backlog::kMinStalledSilence);
  HearOf(kSilent - 1);
  h_.Extend(held, 10s);
  EXPECT_EQ(h_.sent().back().script, "extend");
  EXPECT_EQ(h_.sent().back().node, kSilent);
  h_.Release(held);
  EXPECT_EQ(h_.sent().back().script, "release");
  EXPECT_EQ(h_.sent().back().node, kSilent);
}

TEST_F(BacklogTest, DecidingNodeIsTheOneWhoseAnswersMakeTheQuorum) {
  EXPECT_EQ(h_.engine()->QuorumCompletingNode(), std::nullopt);
  Acquire(200);
  EXPECT_EQ(h_.engine()->QuorumCompletingNode(), 2)
      << "any may be the third; it is always the same";
  Grant(2, 2);
  EXPECT_EQ(h_.engine()->QuorumCompletingNode(), 1);
  Grant(4, 4);
  EXPECT_EQ(h_.engine()->QuorumCompletingNode(), 0);
  h_.Grant(3);
  EXPECT_EQ(h_.engine()->QuorumCompletingNode(), 3) << "it is ahead of those behind";
  Grant(3, 3);
  EXPECT_EQ(h_.engine()->QuorumCompletingNode(), std::nullopt) << "all is decided";
}

TEST_F(BacklogTest, NodesThatDoNotVoteDecideNothing) {
  h_.Down(0);
  Acquire(200);
  EXPECT_EQ(h_.engine()->QuorumCompletingNode(), 3);
  h_.Down(1);
  h_.Down(2);
  EXPECT_EQ(h_.engine()->QuorumCompletingNode(), std::nullopt);
}

}  // namespace
}  // namespace holdfast::core::backlog_test
