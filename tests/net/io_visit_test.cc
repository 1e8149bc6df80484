// Callers that drive the loop of a client, or wait for it, only for a limited time.
#include "net/suite.h"

namespace holdfast::testing::io_visit_test {
namespace {

using detail::IoLoop;
using detail::IoThread;
using Clock = IoLoop::Clock;

constexpr IoLoop::Kind kOther = IoLoop::Kind::kOther;

class IoVisitTest : public ::testing::Test {
 protected:
  // Tries turns until this thread has the loop. A pause would let the client's thread take it back.
  bool TakeLoop() {
    const Clock::time_point deadline = Clock::now() + kPatience;
    while (Clock::now() < deadline) {
      if (loop_->TryTurn([] {})) return true;
      std::this_thread::yield();
    }
    return false;
  }

  // Returns once the client's thread is in the loop for good.
  void KeepThread() {
    loop_->Stay();
    std::promise<void> ran;
    loop_->Submit(kOther, [&] { ran.set_value(); });
    ran.get_future().get();
  }

  // Submits a call to a poll set, and tries a turn. Returns whether the handler that has started
  // the call has also run it.
  bool RunsCallInOneStep() {
    const auto set = std::make_shared<net::PollSet>(loop_->io().get_executor());
    bool has_run = false;
    std::promise<bool> had_run;
    loop_->Submit(kOther, [&] {
      asio::post(loop_->io(), [&] {
        // The answer waits for a turn that was posted, because that uses `has_run`.
        asio::post(loop_->io(), [&, answer = has_run] { had_run.set_value(answer); });
      });
      set->Call([&] { has_run = true; });
    });
    loop_->TryTurn(nullptr);
    return had_run.get_future().get();
  }

  std::shared_ptr<IoThread> thread_ = IoThread::Start().value();
  std::shared_ptr<IoLoop> loop_ = thread_->loop();
  IoLoop::Call call_;
};

TEST_F(IoVisitTest, OneCallServesManyVisitsWhoeverDrives) {
  for (const bool thread_stays : {false, true}) {
    if (thread_stays) KeepThread();
    for (int round = 0; round < 50; ++round) {
      EXPECT_FALSE(loop_->Visit(call_, kOther, Clock::now() + 100us));
      loop_->Submit(kOther, [&] { loop_->EndVisit(call_); });
      EXPECT_TRUE(loop_->Visit(call_, kOther, Clock::now() + kPatience));
    }
  }
}

TEST_F(IoVisitTest, EndThatComesFirstAppliesToTheNextVisitOnly) {
  loop_->EndVisit(call_);
  loop_->EndVisit(call_);
  EXPECT_TRUE(loop_->Visit(call_, kOther, Clock::now()));
  EXPECT_FALSE(loop_->Visit(call_, kOther, Clock::now()));
}

TEST_F(IoVisitTest, EndThatRacesWithTheDeadlineIsNeverLost) {
  KeepThread();
  for (int round = 0; round < 1'000; ++round) {
    loop_->Submit(kOther, [&] { loop_->EndVisit(call_); });
    const Clock::time_point soon = Clock::now() + std::chrono::microseconds(round % 100);
    ASSERT_TRUE(loop_->Visit(call_, kOther, soon) ||
                loop_->Visit(call_, kOther, Clock::now() + kPatience));
  }
}

TEST_F(IoVisitTest, ThreadLeavesForAVisitorAndSaysSo) {
  std::atomic<bool> is_free = false;
  ASSERT_TRUE(Eventually([&] { return !loop_->TryTurn([&] { is_free = true; }); }));
  EXPECT_TRUE(Eventually([&] { return is_free.load(); }));
}

TEST_F(IoVisitTest, ThreadThatMustStayKeepsTheLoopUntilItsStayEnds) {
  KeepThread();
  for (int turn = 0; turn < 100; ++turn) EXPECT_FALSE(loop_->TryTurn([] { ADD_FAILURE(); }));
  loop_->EndStay();
  EXPECT_TRUE(TakeLoop());
}

TEST_F(IoVisitTest, ThreadRunsWhatAVisitorLeaves) {
  ASSERT_TRUE(TakeLoop());
  std::promise<void> ran;
  loop_->Submit(kOther, [&] { ran.set_value(); });
  EXPECT_EQ(ran.get_future().wait_for(kPatience), std::future_status::ready);
}

TEST_F(IoVisitTest, LoneVisitorStartsAndFlushesInOneHandler) {
  EXPECT_TRUE(Eventually([&] { return TakeLoop() && RunsCallInOneStep(); }));
}

// Other threads may be about to submit calls that could share the write.
TEST_F(IoVisitTest, ThreadFlushesAfterTheReadyHandlers) {
  KeepThread();
  EXPECT_FALSE(RunsCallInOneStep());
}

TEST_F(IoVisitTest, TurnEndsWithItsAnswersAndTheThreadRunsTheRest) {
  const std::thread::id here = std::this_thread::get_id();
  std::thread::id answered_by;
  while (answered_by != here) {  // The client's thread may get the loop first.
    ASSERT_TRUE(TakeLoop());
    std::atomic<bool> is_answered = false;
    std::promise<std::thread::id> rest_run_by;
    loop_->Submit(kOther, [&] {
      answered_by = std::this_thread::get_id();
      is_answered = true;
      asio::post(loop_->io(), [&] { rest_run_by.set_value(std::this_thread::get_id()); });
    });
    loop_->TryTurn(nullptr, [&] { return is_answered.load(); });
    const std::thread::id rest = rest_run_by.get_future().get();
    if (answered_by == here) {
      EXPECT_NE(rest, here);
    }
  }
}

TEST_F(IoVisitTest, TurnEndsAlthoughHandlersKeepComing) {
  std::atomic<bool> ends = false;
  std::function<void()> again = [&] {
    if (!ends) asio::post(loop_->io(), again);
  };
  bool has_begun = false;
  const std::thread::id here = std::this_thread::get_id();
  const auto begin_if_here = [&] {
    if (std::this_thread::get_id() != here) return;
    has_begun = true;
    again();
  };
  while (!has_begun && TakeLoop()) {
    loop_->Submit(kOther, begin_if_here);
    loop_->TryTurn(nullptr);
  }
  EXPECT_TRUE(has_begun);
  ends = true;
  thread_ = nullptr;
}

TEST_F(IoVisitTest, EndedLoopRefusesVisitors) {
  auto visitor = std::async(std::launch::async, [&] {
    while (loop_->Visit(call_, kOther, Clock::now() + 1ms) || !loop_->io().stopped()) continue;
  });
  thread_ = nullptr;
  visitor.get();
  loop_->EndVisit(call_);
  EXPECT_FALSE(loop_->Visit(call_, kOther, Clock::now() + kPatience));
  EXPECT_FALSE(loop_->TryTurn(nullptr));
}

}  // namespace
}  // namespace holdfast::testing::io_visit_test
