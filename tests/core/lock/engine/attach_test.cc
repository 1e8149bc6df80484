// Locks taken over by their token (docs/internals/locks.md, rule 6).
#include "core/suite.h"

namespace holdfast::core::attach_test {
namespace {

TEST(AttachTest, ExtendsAndReleasesByTokenFromAnyProcess) {
  Connected h(3);
  const std::string token(32, 'a');
  const LeaseId id = h.Attach(token);
  h.engine()->Observe(id, &h);
  EXPECT_EQ(h.valid_until(), kLongAgo) << "nothing is known before an answer";
  const TimePoint sent = h.now();
  h.Extend(id, 500ms);
  EXPECT_EQ(h.sent().front().nonce(), token);
  h.Extended(0);
  h.Extended(1);
  h.Extended(2);
  EXPECT_TRUE(h.extended()->ok());
  EXPECT_EQ(h.valid_until(), sent + 500ms - 5ms - 2ms);
  EXPECT_EQ(h.losses(), 0);
  h.Release(id);
  h.Deleted(0);
  h.Deleted(1);
  EXPECT_TRUE(h.released()->ok());
}

TEST(AttachTest, ReleaseDuringAnExtensionBeforeTheFirstConnectionIsSentAll) {
  EngineHarness h(3);
  const LeaseId id = h.Attach(std::string(32, 'a'));
  h.Extend(id, 1s);
  h.Release(id);
  ASSERT_TRUE(h.extended());
  EXPECT_TRUE(IsLost(*h.extended()));
  h.Acquire({}, {"b"});
  for (int node = 0; node < 3; ++node) h.Up(node);
  for (int node = 0; node < 3; ++node) EXPECT_EQ(h.Waiting(node), "release acquire");
  EXPECT_EQ(h.engine()->leases_in_use(), 2U);
}

// Starts an extension while node 2 is still connecting. Node 0 confirms it.
void ExtendBeforeTheLastConnection(EngineHarness& h) {
  h.Extend(h.Attach(std::string(32, 'a')), 10s);
  h.Up(0);
  h.Up(1);
  h.Advance(20ms);
  h.Extended(0);
}

TEST(AttachTest, NodeThatConnectsLateCompletesTheQuorum) {
  EngineHarness h(3);
  ExtendBeforeTheLastConnection(h);
  h.Absent(1);
  h.Advance(1s);
  ASSERT_FALSE(h.extended()) << *h.extended();
  h.Up(2);
  h.Extended(0);
  h.Absent(1);
  h.Extended(2);
  ASSERT_TRUE(h.extended());
  EXPECT_TRUE(h.extended()->ok()) << *h.extended();
}

TEST(AttachTest, NodeThatConnectsDuringTheExtensionCompletesTheQuorum) {
  EngineHarness h(3);
  ExtendBeforeTheLastConnection(h);
  h.Up(2);
  h.Absent(1);
  ASSERT_FALSE(h.extended()) << *h.extended();
  h.Extended(0);
  h.Extended(2);
  ASSERT_TRUE(h.extended());
  EXPECT_TRUE(h.extended()->ok()) << *h.extended();
}

TEST(AttachTest, NodeThatConnectsLateShowsThatTheLockIsLost) {
  EngineHarness h(3);
  ExtendBeforeTheLastConnection(h);
  h.Absent(1);
  ASSERT_FALSE(h.extended()) << *h.extended();
  h.Up(2);
  h.Absent(1);
  h.Absent(2);
  ASSERT_TRUE(h.extended());
  EXPECT_TRUE(IsLost(*h.extended())) << *h.extended();
}

TEST(AttachTest, NodeThatConnectsLateDoesNotDelayAQuorum) {
  EngineHarness h(3);
  ExtendBeforeTheLastConnection(h);
  h.Extended(1);
  ASSERT_TRUE(h.extended());
  EXPECT_TRUE(h.extended()->ok()) << *h.extended();
  h.Up(2);
  EXPECT_EQ(h.engine()->rounds_in_use(), 0U);
}

TEST(AttachTest, NodeIsAwaitedOnlyUntilItsFirstTryEnds) {
  for (const bool refuses : {true, false}) {
    EngineHarness h(3);
    ExtendBeforeTheLastConnection(h);
    h.Absent(1);
    refuses ? h.Down(2) : h.Advance(1480ms);
    h.Extended(0);
    h.Absent(1);
    ASSERT_TRUE(h.extended()) << refuses;
    EXPECT_TRUE(IsUndecided(*h.extended())) << *h.extended();
  }
}

TEST(AttachTest, ConfirmationOfAnOlderExtensionDoesNotEndTheLock) {
  Connected h(3);
  const LeaseId id = h.Attach(std::string(32, 'a'));
  h.engine()->Observe(id, &h);
  h.Extend(id, 1s);
  h.Extended(0);
  h.Error(1, "LOADING");
  h.Error(2, "LOADING");
  EXPECT_TRUE(IsNoQuorum(*h.extended())) << *h.extended();
  h.Advance(2s);
  h.Extend(id, 10s);
  h.Extended(1);
  h.Extended(0);
  ASSERT_TRUE(h.extended());
  EXPECT_TRUE(h.extended()->ok()) << *h.extended();
  EXPECT_EQ(h.losses(), 0);
}

TEST(AttachTest, ExtensionConfirmedTooLateIsNoSuccess) {
  Connected h(1);
  const LeaseId id = h.Attach(std::string(32, 'a'));
  h.Extend(id, 100ms);
  h.Freeze(100ms);
  h.Extended(0);
  EXPECT_TRUE(IsUndecided(*h.extended())) << *h.extended();
  EXPECT_EQ(h.losses(), 0);
}

TEST(AttachTest, LockThatIsGoneIsLost) {
  Connected h(3);
  const LeaseId id = h.Attach(std::string(32, 'a'));
  h.Extend(id, 1s);
  h.Absent(0);
  h.Absent(1);
  EXPECT_TRUE(IsLost(*h.extended())) << *h.extended();
}

TEST(AttachTest, TokenOfALockIsWhatItsNodesWereShown) {
  Connected h(3);
  const LeaseId id = h.Hold();
  const std::string token(h.engine()->token(id));
  EXPECT_EQ(token, h.history().back().nonce());
  EXPECT_EQ(h.engine()->token(h.Attach(token)), token);
}

// A lock has an empty id if there was no memory to attach it.
TEST(AttachTest, WhatIsNoLeaseAtAllIsLost) {
  Connected h(3);
  h.Release(LeaseId());
  EXPECT_TRUE(IsLost(*h.released())) << *h.released();
  EXPECT_EQ(h.Waiting(0), "");
}

}  // namespace
}  // namespace holdfast::core::attach_test
