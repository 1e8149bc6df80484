// When a release offers the pause for polling clients (docs/internals/locks.md, Polling clients).
#include "core/suite.h"

namespace holdfast::core::pollers_test {
namespace {

// One node, at the start of a period.
class Holder {
 public:
  explicit Holder(PauseForPollers pause = PauseForPollers::kAuto, bool fencing = true)
      : fencing_(fencing), h_(Options(pause)) {
    h_.Advance(9s - milliseconds(NodeMs() % 9'000));
  }

  Connected& harness() { return h_; }
  LeaseId HoldFor(milliseconds time, bool gives_way = true) {
    h_.Acquire({.ttl = 20s, .gives_way = gives_way, .auto_extend = false});
    h_.AnswerText(0, fencing_ ? ":9000000000000000" : ":0");  // Far ahead of all clocks.
    h_.Advance(time);
    return h_.id();
  }
  // Releases the lock while others wait. Returns the way, with P in place of the present period.
  std::string WayOf(LeaseId id) {
    h_.Release(id);
    h_.AnswerText(0, ":-2");
    std::string way = h_.At(0).arguments.at(5);
    h_.AnswerText(0, ":-1");
    const std::string period = std::to_string(NodeMs() / 9'000 * 9'000'000);
    if (const auto at = way.find(period); at != way.npos) way.replace(at, period.size(), "P");
    return way;
  }
  std::string WayAfter(milliseconds hold) { return WayOf(HoldFor(hold)); }

 private:
  EngineOptions Options(PauseForPollers pause) const {
    EngineOptions options = EngineHarness::OptionsFor(1);
    options.fencing = fencing_;
    options.pause_for_pollers = pause;
    return options;
  }
  std::int64_t NodeMs() { return FloorMs(h_.now()) + EngineHarness::kClockOffsetMs; }

  const bool fencing_;
  Connected h_;
};

TEST(PollersTest, OnlyAHoldIntoTheNextPeriodOffersThePause) {
  for (const bool fencing : {false, true}) {
    EXPECT_EQ(Holder(PauseForPollers::kAuto, fencing).WayAfter(8'990ms), "0");
    EXPECT_EQ(Holder(PauseForPollers::kAuto, fencing).WayAfter(9'010ms), "300:P:1:if-polled");
  }
}

TEST(PollersTest, ThePauseCanBeForcedOnOrOff) {
  EXPECT_EQ(Holder(PauseForPollers::kNever).WayAfter(9'010ms), "0");
  Holder holder(PauseForPollers::kAlways);
  EXPECT_EQ(holder.WayAfter(9'010ms), "300:P:1");
  EXPECT_EQ(holder.WayOf(holder.HoldFor(9'010ms, /*gives_way=*/false)), "0");
}

TEST(PollersTest, AReleaseByTokenLetsTheNodeDecide) {
  Holder holder;
  EXPECT_EQ(holder.WayOf(holder.harness().Attach(std::string(32, 'e'))), "300:P:0:if-polled");
}

TEST(PollersTest, OnlyARefusedCallerThatWillNotQueueSaysThatItPolls) {
  const auto fence_of_undo = [](const AcquireOptions& options) {
    Connected h(1);
    h.Hold({}, {"other"});  // The first call of a client is special.
    h.Acquire(options);
    h.Busy(0);
    return h.At(0).arguments.at(2);
  };
  EXPECT_EQ(fence_of_undo({}), "polls");
  EXPECT_EQ(fence_of_undo({.wait = 5s, .fair = false}), "polls");
  EXPECT_EQ(fence_of_undo({.wait = 5s, .max_attempts = 3}), "polls");
  EXPECT_EQ(fence_of_undo({.wait = 5s}), "0");
}

}  // namespace
}  // namespace holdfast::core::pollers_test
