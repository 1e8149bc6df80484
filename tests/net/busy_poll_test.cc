#include "net/busy_poll.h"

#include "net/poll_set_harness.h"

namespace holdfast::net {
namespace {

using namespace std::chrono_literals;

class BusyPollTest : public ::testing::Test {
 protected:
  // Returns how many of the waits polled.
  int Waits(int count, core::nanoseconds length, core::nanoseconds gap = 10us) {
    int polled = 0;
    for (int i = 0; i < count; ++i, now_ += length + gap) {
      if (history_.PollUntil(now_) > now_) ++polled;
      history_.OnWait(now_, now_ + length);
    }
    return polled;
  }

  // Returns for how long polling pauses after the stall.
  core::nanoseconds Stall(core::nanoseconds length, int threads = 1) {
    for (int i = 0; i < threads; ++i) history_.OnYield(now_, now_ + length);
    const core::TimePoint end = now_ += length;
    while (Waits(1, 90us) == 0) continue;
    return std::chrono::floor<core::milliseconds>(now_ - end);
  }

  BusyPoll history_{300us};
  core::TimePoint now_{1h};
};

TEST_F(BusyPollTest, PollsForTheWindowAfterManyShortWaits) {
  EXPECT_EQ(Waits(32, 50us), 0);
  EXPECT_EQ(Waits(1000, 50us), 1000);
  EXPECT_EQ(history_.PollUntil(now_), now_ + 300us);
  EXPECT_EQ(history_.PollUntil(core::kNever), core::kLongAgo);
}

TEST_F(BusyPollTest, NeverPollsForSlowOrRareReplies) {
  EXPECT_EQ(Waits(1000, 1ms), 0);
  EXPECT_EQ(Waits(1000, 50us, 10ms), 0);
  for (int i = 0; i < 100; ++i) EXPECT_EQ(Waits(2, 50us) + Waits(1, 1ms), 0);
}

TEST_F(BusyPollTest, StopsWhenRepliesGetSlow) {
  Waits(1000, 50us);
  EXPECT_LT(Waits(1000, 1ms), 20);
}

TEST_F(BusyPollTest, DoesNotStartOnAHostThatOftenPreemptsTheThread) {
  for (int i = 0; i < 100; ++i) EXPECT_EQ(Waits(1, 3ms) + Waits(200, 50us), 0);
}

TEST_F(BusyPollTest, PausesLongerAfterEachStallUntilPollingPaysAgain) {
  Waits(32, 50us);
  EXPECT_EQ(Stall(3ms, /*threads=*/16), 300ms);
  EXPECT_EQ(Stall(3ms), 600ms);
  EXPECT_EQ(Stall(1h), 10s);
  Waits(5000, 50us);
  EXPECT_EQ(Stall(3ms), 0ms);
  EXPECT_EQ(Stall(8ms), 99ms);
}

class BusyPollSetTest : public PollSetTest {
 protected:
  void Open(bool busy_poll, core::nanoseconds round_trip) {
    set_ = std::make_shared<PollSet>(io_.get_executor(), busy_poll);
    member_ = Join("a");
    member_->oldest_request = [round_trip] { return Now() - round_trip; };
  }

  // Delivers a reply, and returns whether the loop then stays busy for a while.
  bool PollsAfterReply() {
    log_.clear();
    member_->Say("reply");
    while (log_.empty()) io_.run_one();
    bool other_ran = false;
    asio::post(io_, [&other_ran] { other_ran = true; });
    for (int i = 0; i < 3 && !other_ran; ++i) io_.poll_one();
    EXPECT_TRUE(other_ran);
    return io_.poll() > 0;
  }

  std::shared_ptr<Member> member_;
};

TEST_F(BusyPollSetTest, PollsBetweenOtherHandlersWhileAReplyIsExpected) {
  Open(true, 0us);
  const core::TimePoint end = Now() + 3 * kDeadline;
  while (!PollsAfterReply()) ASSERT_LT(Now(), end);
  member_->oldest_request = [] { return core::kNever; };
  EXPECT_FALSE(PollsAfterReply());
}

TEST_F(BusyPollSetTest, NeverPollsForADistantServer) {
  Open(true, 1ms);
  for (int i = 0; i < 1000; ++i) ASSERT_FALSE(PollsAfterReply());
}

TEST_F(BusyPollSetTest, NeverPollsIfTurnedOff) {
  Open(false, 0us);
  for (int i = 0; i < 1000; ++i) ASSERT_FALSE(PollsAfterReply());
}

}  // namespace
}  // namespace holdfast::net
