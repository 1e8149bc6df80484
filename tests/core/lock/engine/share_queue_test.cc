// Readers and permits in the queue of a lock (docs/internals/locks.md, S3 to S6).
#include "core/suite.h"

namespace holdfast::core::share_queue_test {
namespace {

using Arg = ShareArgument;

constexpr AcquireOptions kPermit = {.wait = 60s, .max_holders = 3};

class ShareQueueTest : public ::testing::Test {
 protected:
  ShareQueueTest() { h_.Subscribe(); }

  void Queue(AcquireOptions options) {
    h_.Acquire(options);
    Refuse();
  }
  // All nodes queue the attempt, and confirm the release of the one before.
  void Refuse() {
    nonce_ = h_.Asked(0, Arg::kNonce);
    place_ = h_.Asked(0, Arg::kPlace);
    ticket_ = h_.Asked(0, Arg::kTime);
    for (int node = 0; node < 3; ++node) h_.Full(node, ":3", ":3", ":1");
    h_.AnswerAll("ABSENT");
  }
  void Tell(int node, const std::string& word) { h_.Notify(node, nonce_, word); }

  ShareHarness h_;
  std::string nonce_;
  std::string place_;
  std::string ticket_;
};

TEST_F(ShareQueueTest, AReaderGetsItsTurnByNoticesAndReleasesItsPlace) {
  Queue({.wait = 60s, .shared = true});
  EXPECT_TRUE(place_.ends_with(":10000:4711/0/0")) << place_;
  Tell(0, "7,0");
  Tell(1, "7,0");
  h_.Release(h_.id());
  EXPECT_EQ(h_.Asked(2, Arg::kPlace), place_);
}

TEST_F(ShareQueueTest, OnlyNoticesOfOneSlotCountTogether) {
  Queue(kPermit);
  Tell(0, "7,1");
  Tell(1, "7,2");
  for (const char* word : {"7", "7,", "7,0", "7,4", "0,2", "7,2,x"}) Tell(2, word);
  EXPECT_FALSE(h_.done());
  Tell(2, "7,2");
  EXPECT_EQ(h_.slot(), 2);
  EXPECT_EQ(h_.Waiting(0), "share_extend");
}

TEST_F(ShareQueueTest, ALateNoticeOfAnotherSlotMovesThePermit) {
  Queue(kPermit);
  Tell(0, "7,2");
  Tell(1, "7,2");
  Tell(2, "7,2");
  EXPECT_EQ(h_.Waiting(2), "");
  Tell(2, "7,1");
  ASSERT_EQ(h_.Waiting(2), "share_extend");
  EXPECT_EQ(h_.Asked(2, Arg::kSlot), "2");
}

TEST_F(ShareQueueTest, AfterADisagreementTheAttemptIsPinnedForAWhile) {
  Queue(kPermit);
  for (const milliseconds pinned : {5ms, 10ms}) {
    Tell(0, "7,1,3");
    Tell(1, "7,2,3");
    Tell(2, "7,3");
    ASSERT_EQ(h_.Waiting(0), "share_acquire share_release");
    EXPECT_EQ(h_.Asked(0, Arg::kSlot), "-3");
    EXPECT_EQ(h_.Asked(0, Arg::kTime), ticket_);
    Refuse();
    EXPECT_TRUE(place_.ends_with("/3/-3")) << place_;
    h_.Advance(pinned - 1ms);
    EXPECT_EQ(h_.Waiting(0), "");
    h_.Advance(1ms);
    EXPECT_GT(std::stoi(h_.Asked(0, Arg::kSlot)), 0) << "a holder may have that slot";
    Refuse();
  }
}

TEST_F(ShareQueueTest, ADisagreementWaitsOnlyBrieflyForTheLastNode) {
  Queue(kPermit);
  Tell(0, "7,1");
  Tell(1, "7,2");
  EXPECT_EQ(h_.Waiting(0), "");
  h_.Advance(5ms);
  EXPECT_EQ(h_.Asked(0, Arg::kSlot), "-1") << "all callers follow the first node";
}

TEST_F(ShareQueueTest, TicketsFollowTheTimeInRefusals) {
  for (const std::string time : {"1800000000000700", "1700000000000300"}) {
    h_.Acquire(kPermit);
    for (int node = 0; node < 3; ++node) {
      h_.Answer(node, {"BUSY", ":9000", "bob", ":5", ":1", ":1", ":1", ":-1", ":-1", ":" + time});
    }
    Queue(kPermit);
    EXPECT_EQ(ticket_, time);
  }
}

TEST_F(ShareQueueTest, AResizeEndsTheWait) {
  Queue(kPermit);
  Tell(0, "out");
  ASSERT_EQ(h_.Waiting(0), "share_acquire share_release");
  h_.Answer(0, {"LIMIT", ":5"});
  h_.Answer(1, {"LIMIT", ":5"});
  EXPECT_TRUE(IsMisconfigured(h_.status()));
}

TEST_F(ShareQueueTest, AnUnwantedTurnIsGivenBack) {
  nonce_ = std::string(32, 'e');
  Tell(0, "7,2");
  ASSERT_EQ(h_.Waiting(0), "share_release");
  EXPECT_EQ(h_.Asked(0, Arg::kNonce), nonce_);
}

TEST_F(ShareQueueTest, ADetachedPermitLeavesItsPlace) {
  Queue(kPermit);
  Tell(0, "7,2");
  Tell(1, "7,2");
  h_.engine()->Forget(h_.id(), h_.now());
  ASSERT_EQ(h_.Waiting(2), "leave");
  EXPECT_EQ(h_.At(2).arguments.at(4), place_);
}

TEST_F(ShareQueueTest, ADowngradedLockReleasesThePlaceOfAWriter) {
  const LeaseId id = h_.Hold({.wait = 60s});
  h_.Downgrade(id);
  h_.AnswerAll("EXTENDED");
  h_.Release(id);
  EXPECT_TRUE(h_.Asked(0, Arg::kPlace).ends_with(":10000:4711"));
}

TEST_F(ShareQueueTest, AReaderOfSeveralNamesKeepsItsTurn) {
  h_.Acquire({.wait = 60s, .shared = true}, {"a", "b"});
  for (int node = 0; node < 3; ++node) h_.Busy(node);
  h_.AnswerAll("ABSENT");
  h_.Advance(0ms);
  Refuse();
  Tell(0, "7,0");
  Tell(1, "7,0");
  ASSERT_EQ(h_.Waiting(0), "share_release share_acquire");
  EXPECT_EQ(h_.Asked(0, Arg::kPass), "") << "nothing is handed over";
  h_.Deleted(0);
  EXPECT_EQ(h_.Asked(0, Arg::kNames), "2");
  EXPECT_EQ(h_.Asked(0, Arg::kTime), ticket_);
}

}  // namespace
}  // namespace holdfast::core::share_queue_test
