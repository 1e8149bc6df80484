// The end of a lock is reported once, by the first thread to notice, and is final.
#include "lock/lease_term.h"

#include <future>

#include "net/suite.h"

namespace holdfast::detail::lease_term_test {
namespace {

using core::TimePoint;
using holdfast::testing::Eventually;

std::shared_ptr<LeaseTerm> MakeTerm() {
  return std::make_shared<LeaseTerm>(**net::LossWatch::Get());
}

std::stop_token LossOf(const std::shared_ptr<LeaseTerm>& term) { return term->ListenForLoss(term); }

class LeaseTermTest : public ::testing::Test {
 protected:
  // Valid for `time` from now, with a margin of four fifths of that: the watch thread's turn is
  // after two fifths.
  bool HoldFor(std::chrono::nanoseconds time) {
    const TimePoint now = net::Now();
    return term_->SetValidity(now + time, now + time / 5);
  }

  // Simulates the watch thread's call.
  void Deadline() { static_cast<net::LossWatch::Target&>(*term_).OnDeadline(); }

  bool Over() const { return term_->remaining_validity() == 0s && LossOf(term_).stop_requested(); }

  std::shared_ptr<LeaseTerm> term_ = MakeTerm();
  std::atomic<int> told_ = 0;
  std::stop_callback<std::function<void()>> on_loss_{LossOf(term_), [this] { ++told_; }};
};

TEST_F(LeaseTermTest, IsOursFromTheFirstWordOfIt) {
  EXPECT_EQ(term_->remaining_validity(), 0s);
  EXPECT_FALSE(LossOf(term_).stop_requested());
  ASSERT_TRUE(HoldFor(1h));
  EXPECT_THAT(term_->remaining_validity(), Gt(30min));
}

TEST(LeaseTermStartTest, IsTheFirstHold) {
  const std::shared_ptr<LeaseTerm> term = MakeTerm();
  const TimePoint now = net::Now();
  term->SetFirstValidity(now + 1h, now + 30min);
  EXPECT_THAT(term->remaining_validity(), Gt(30min));
  ASSERT_TRUE(term->SetValidity(now + 2h, now + 90min));
  EXPECT_THAT(term->remaining_validity(), Gt(90min));
  const std::shared_ptr<LeaseTerm> brief = MakeTerm();
  brief->SetFirstValidity(now + 20ms, now);
  EXPECT_TRUE(Eventually([&] { return LossOf(brief).stop_requested(); })) << "with nobody else";
  EXPECT_FALSE(brief->SetValidity(now + 1h, now + 1h)) << "what was lost never comes back";
}

TEST_F(LeaseTermTest, EndIsForGoodAndToldOnce) {
  ASSERT_TRUE(HoldFor(1h));
  term_->End();
  EXPECT_TRUE(Over());
  EXPECT_FALSE(HoldFor(2h));
  term_->End();
  Deadline();
  EXPECT_TRUE(Over());
  EXPECT_EQ(told_, 1);
}

TEST_F(LeaseTermTest, WhatIsGivenUpIsOverAtOnceAndToldWhereItEnds) {
  ASSERT_TRUE(HoldFor(1h));
  EXPECT_TRUE(term_->GiveUp());
  EXPECT_FALSE(term_->GiveUp()) << "only the first one has";
  EXPECT_EQ(term_->remaining_validity(), 0s);
  EXPECT_EQ(told_, 0);
  term_->End();
  EXPECT_EQ(told_, 1);
  EXPECT_TRUE(Over());
}

// An extension may be confirmed while the release is on its way to the strand.
TEST_F(LeaseTermTest, WhatIsGivenUpIsNeitherLostNorRevivedByAnExtension) {
  ASSERT_TRUE(HoldFor(1h));
  term_->GiveUp();
  EXPECT_TRUE(HoldFor(2h));
  EXPECT_EQ(term_->remaining_validity(), 0s);
  term_->End();
  EXPECT_TRUE(Over());
}

TEST_F(LeaseTermTest, WhatWasLostStaysLostWhenItIsGivenUp) {
  ASSERT_TRUE(HoldFor(1h));
  term_->End();
  term_->GiveUp();
  EXPECT_FALSE(HoldFor(2h));
}

TEST_F(LeaseTermTest, WatchTellsOfTheLossBeforeTheEnd) {
  const TimePoint end = net::Now() + 10s;
  ASSERT_TRUE(term_->SetValidity(end, end - 13s));
  ASSERT_TRUE(Eventually([&] { return told_ == 1; }));
  EXPECT_TRUE(Over());
  EXPECT_LT(net::Now(), end);
  EXPECT_FALSE(HoldFor(2h));
  EXPECT_TRUE(Over());
}

// The strand may run before the watch thread after a stall.
TEST_F(LeaseTermTest, WhatHasRunOutIsNotProlonged) {
  ASSERT_TRUE(HoldFor(1ns));
  EXPECT_FALSE(HoldFor(2h));
  EXPECT_EQ(term_->remaining_validity(), 0s);
}

TEST_F(LeaseTermTest, DeadlineThatWasMovedMeanwhileEndsNothing) {
  ASSERT_TRUE(HoldFor(1h));
  Deadline();
  EXPECT_FALSE(Over());
  EXPECT_EQ(told_, 0);
}

// The strand is late, and the watch thread ignores terms without listeners.
TEST_F(LeaseTermTest, IsOverForWhoAsksAfterTheDeadlineWhereNobodyListens) {
  const auto term = MakeTerm();
  const TimePoint end = net::Now() + 10s;
  ASSERT_TRUE(term->SetValidity(end, end - 10s - 4ms));
  ASSERT_TRUE(Eventually([&] { return term->remaining_validity() == 0s; }));
  EXPECT_LT(net::Now(), end);
  EXPECT_FALSE(term->SetValidity(end + 1h, end + 1h));
  EXPECT_EQ(term->remaining_validity(), 0s);
  EXPECT_TRUE(LossOf(term).stop_requested());
}

TEST_F(LeaseTermTest, TheFirstListenerFindsAnOverdueLockEnded) {
  for (const std::chrono::seconds validity : {-1s, 10s}) {
    const auto term = MakeTerm();
    const TimePoint now = net::Now();
    term->SetFirstValidity(now + validity, now - 1min);
    EXPECT_TRUE(LossOf(term).stop_requested());
    EXPECT_EQ(term->remaining_validity(), 0s);
  }
}

TEST_F(LeaseTermTest, ALaterListenerDoesNotWaitForTheWatchThreadAndRunsNoCallback) {
  std::promise<void> is_watch_busy;
  std::promise<void> may_watch_go_on;
  const auto other = MakeTerm();
  const std::stop_callback keep_watch_busy(LossOf(other), [&] {
    is_watch_busy.set_value();
    may_watch_go_on.get_future().wait();
  });
  ASSERT_TRUE(other->SetValidity(net::Now(), net::Now()));
  is_watch_busy.get_future().wait();

  EXPECT_TRUE(HoldFor(0s));
  EXPECT_TRUE(LossOf(term_).stop_requested());
  EXPECT_EQ(told_, 0);
  may_watch_go_on.set_value();
  EXPECT_TRUE(Eventually([this] { return told_ == 1; }));
}

// A caller that asks for the stop token just as the lock ends is still notified.
TEST_F(LeaseTermTest, WhoStartsToListenWhileItEndsIsTold) {
  for (int i = 0; i < 2'000 && !HasFailure(); ++i) {
    const auto term = MakeTerm();
    std::atomic<bool> start = false;
    std::stop_token heard;
    std::thread listener([&] {
      start = true;
      heard = LossOf(term);
    });
    while (!start) std::this_thread::yield();
    if (i % 2 == 1) term->GiveUp();
    term->End();
    listener.join();
    EXPECT_TRUE(Eventually([&] { return heard.stop_requested(); }));
  }
}

TEST_F(LeaseTermTest, AllWhoListenHaveTheSameToken) {
  const auto term = MakeTerm();
  EXPECT_EQ(LossOf(term), LossOf(term));
  EXPECT_TRUE(LossOf(term).stop_possible());
}

// Once the loss is reported, the lock never again appears valid or held.
TEST_F(LeaseTermTest, NothingBringsItBackWhoeverTells) {
  for (int i = 0; i < 300 && !HasFailure(); ++i) {
    const auto term = MakeTerm();
    std::atomic<bool> told = false;
    const std::stop_callback on_loss(LossOf(term), [&] {
      EXPECT_EQ(term->remaining_validity(), 0s);
      told = true;
    });
    std::thread strand([&] {
      for (auto margin = 1'000us; margin > 0us; margin -= 10us) {
        const bool over = told;
        const TimePoint end = net::Now() + 2 * margin;
        EXPECT_FALSE(term->SetValidity(end, end - margin) && over);
      }
      term->End();
    });
    while (!told) std::this_thread::yield();
    EXPECT_EQ(term->remaining_validity(), 0s);
    strand.join();
    EXPECT_EQ(term->remaining_validity(), 0s);
  }
}

TEST_F(LeaseTermTest, MayGoWhileItIsWatched) {
  for (int i = 0; i < 1'000; ++i) {
    const auto term = MakeTerm();
    const TimePoint now = net::Now();
    EXPECT_TRUE(term->SetValidity(now + 40us, now));
  }
}

}  // namespace
}  // namespace holdfast::detail::lease_term_test
