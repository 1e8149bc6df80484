// A thread that waits for its reply on the socket itself, and callbacks that are deferred in a
// turn.
#include "net/poll_set_harness.h"

namespace holdfast::net::poll_set_direct_test {
namespace {

using ::testing::ElementsAre;

class DirectWaitTest : public PollSetTest {
 protected:
  // Returns a member whose request is unanswered until its first read.
  std::shared_ptr<Member> Asked(const std::string& name) {
    auto member = Join(name);
    member->oldest_request = [] { return Now(); };
    member->on_read = [this, asked = member.get()] {
      asked->oldest_request = [] { return core::kNever; };
      is_done_ = true;
    };
    members_.push_back(member);
    return member;
  }

  // Returns what has happened within StartAndAwait(). A stall of this thread can use up the time
  // for a direct wait before it begins, so such a try is repeated.
  Log Await() {
    while (true) {
      const core::TimePoint start = Now();
      bool was_in_time = false;
      const auto is_done = [this] { return is_done_; };
      const auto call = [&] { set_->Call([] {}); };
      asio::post(io_, [&] {
        PollSet::StartAndAwait(call, is_done);
        was_in_time = !log_.empty() || Now() < start + PollSet::kLongestDirectWait;
        io_.stop();
      });
      io_.restart();
      io_.run();
      if (was_in_time) return log_;
    }
  }

  void TearDown() override {
    for (const auto& member : members_) member->Leave();
  }

  bool is_done_ = false;
  std::vector<std::shared_ptr<Member>> members_;
};

TEST_F(DirectWaitTest, ReadsTheOnlySocketThatWasAsked) {
  Asked("a");
  members_.push_back(Join("idle"));
  EXPECT_THAT(Await(), ElementsAre("a may sleep", "a reads "));
}

TEST_F(DirectWaitTest, LeavesSeveralServersToTheLoop) {
  Asked("a");
  Asked("b");
  EXPECT_THAT(Await(), ElementsAre());
}

TEST_F(DirectWaitTest, LeavesADistantServerToTheLoop) {
  Asked("a")->round_trip = PollSet::kLongestDirectWait;
  EXPECT_THAT(Await(), ElementsAre());
}

TEST_F(DirectWaitTest, LeavesAnUnfinishedWriteToTheLoop) {
  const auto a = Asked("a");
  a->Fill();
  set_->AwaitRoom(a->socket());
  EXPECT_THAT(Await(), ElementsAre());
}

TEST_F(DirectWaitTest, DoesNotBeginIfTheCallHasItsResult) {
  Asked("a");
  is_done_ = true;
  EXPECT_THAT(Await(), ElementsAre());
}

TEST_F(DirectWaitTest, TheRoundTripIsThatOfTheFarthestServerThatWasAsked) {
  Asked("near")->Say("reply");
  Asked("far")->round_trip = std::chrono::milliseconds(2);
  members_.push_back(Join("idle"));
  members_.back()->round_trip = std::chrono::seconds(1);
  Await();
  io_.restart();
  while (!is_done_) io_.run_one();
  EXPECT_EQ(PollSet::LastRoundTrip(), std::chrono::milliseconds(2));
}

using DeferTest = PollSetTest;

TEST_F(DeferTest, ACallbackRunsAfterTheReadsAndItsCallsInTheSameTurn) {
  const auto a = Join("a");
  a->on_read = [&] {
    set_->Defer([&] {
      log_.push_back("callback");
      set_->Call([&] { set_->ScheduleFlush(a); });
      asio::post(io_, [&] { log_.push_back("handler"); });
    });
    log_.push_back("read ends");
    a->Leave();
  };
  a->Say("reply");
  RunOut();
  EXPECT_THAT(log_, ElementsAre("a reads reply", "read ends", "callback", "a flushes", "handler"));
}

TEST_F(DeferTest, ACallbackThatDefersItselfLetsOtherHandlersRun) {
  bool has_handler_run = false;
  std::function<void()> again = [&] {
    if (!has_handler_run) set_->Defer(again);
  };
  again();
  asio::post(io_, [&] { has_handler_run = true; });
  RunOut();
}

TEST_F(DeferTest, TheCallbacksBehindOneThatThrowsStillRun) {
  set_->Defer([] { throw std::runtime_error("of the user"); });
  set_->Defer([&] { log_.push_back("second"); });
  EXPECT_THROW(io_.run(), std::runtime_error);
  RunOut();
  EXPECT_THAT(log_, ElementsAre("second"));
}

}  // namespace
}  // namespace holdfast::net::poll_set_direct_test
