// When a poll set writes a batch of calls in two halves.
#include "net/poll_set_harness.h"

namespace holdfast::net::poll_set_halves_test {
namespace {

class PollSetHalvesTest : public PollSetTest {
 protected:
  using Sizes = std::vector<int>;

  void SetUp() override {
    member_->oldest_request = [this] { return oldest_request_; };
    member_->on_read = [this] { oldest_request_ = core::kNever; };
    member_->on_flush = [this] {
      if (unwritten_ > 0) writes_.push_back(std::exchange(unwritten_, 0));
      oldest_request_ = Now() - round_trip_;
    };
  }
  void TearDown() override { member_->Leave(); }

  void AddCall() {
    set_->Call([this] {
      ++unwritten_;
      set_->ScheduleFlush(member_);
    });
  }

  // Makes calls together, and returns how many of them each write has carried.
  Sizes Send(int calls) {
    for (int i = 0; i < calls; ++i) AddCall();
    io_.poll();
    return std::exchange(writes_, {});
  }

  void MakeManyRoundTrips() {
    for (int i = 0; i < 16; ++i) {
      Send(1);
      Reply();
    }
  }

  void Reply() {
    member_->Say("reply");
    io_.poll();
  }

  const std::shared_ptr<Member> member_ = Join("a");
  core::nanoseconds round_trip_ = std::chrono::milliseconds(1);
  core::TimePoint oldest_request_ = core::kNever;
  int unwritten_ = 0;
  Sizes writes_;
};

TEST_F(PollSetHalvesTest, ABatchAfterASlowReplyIsSplitButNotTheNextOne) {
  MakeManyRoundTrips();
  EXPECT_THAT(Send(30), ElementsAre(15, 15));
  Reply();
  EXPECT_THAT(Send(30), ElementsAre(30));
}

TEST_F(PollSetHalvesTest, ASmallBatchStaysWhole) {
  MakeManyRoundTrips();
  EXPECT_THAT(Send(15), ElementsAre(15));
  Reply();
  EXPECT_THAT(Send(17), ElementsAre(8, 9));
}

TEST_F(PollSetHalvesTest, ABatchBehindAnotherRequestStaysWhole) {
  MakeManyRoundTrips();
  Send(1);
  EXPECT_THAT(Send(30), ElementsAre(30));
}

TEST_F(PollSetHalvesTest, ABatchOfAnotherEventLoopStaysWhole) {
  const NoBusyPolling other_loop;
  MakeManyRoundTrips();
  EXPECT_THAT(Send(30), ElementsAre(30));
}

TEST_F(PollSetHalvesTest, TheCallsBehindOneThatThrowsStillRun) {
  MakeManyRoundTrips();
  for (int i = 0; i < 12; ++i) AddCall();
  set_->Call([] { throw std::runtime_error("failed"); });
  for (int i = 0; i < 7; ++i) AddCall();
  EXPECT_THROW(io_.poll(), std::runtime_error);
  EXPECT_THAT(Send(0), ElementsAre(10, 9));
}

TEST_F(PollSetHalvesTest, ABatchAfterAFastReplyStaysWhole) {
  round_trip_ = -kDeadline;  // Fast on any host.
  MakeManyRoundTrips();
  EXPECT_THAT(Send(30), ElementsAre(30));
}

}  // namespace
}  // namespace holdfast::net::poll_set_halves_test
