// Whether the server of a cluster's seat was heard of lately.
#include "core/suite.h"

namespace holdfast::core::silence_watch_test {
namespace {

constexpr TimePoint kStart{1000s};

// A command that is answered at once.
void Exchange(SilenceWatch& watch, TimePoint sent) {
  watch.OnSent(sent, 1);
  watch.OnReply();
}

TEST(SilenceWatchTest, IsDueAQuarterOfTheNodeTimeoutAfterTheLatestCommand) {
  SilenceWatch watch(8s, kStart);
  EXPECT_EQ(watch.next_due_at(), kStart + 2s);
  watch.OnSent(kStart + 1500ms, 1);
  EXPECT_EQ(watch.next_due_at(), kStart + 3500ms);
}

TEST(SilenceWatchTest, IsNeverTooOftenAndNeverTooRare) {
  EXPECT_EQ(SilenceWatch(1ms, kStart).next_due_at(), kStart + 20ms);
  EXPECT_EQ(SilenceWatch(10min, kStart).next_due_at(), kStart + 5s);
}

TEST(SilenceWatchTest, ServerThatDoesNotTellItsTimeoutHasTheDefault) {
  SilenceWatch watch(0ms, kStart);
  EXPECT_EQ(watch.next_due_at(), kStart + 3750ms);
  EXPECT_FALSE(watch.IsStale(kStart + 7500ms));
  EXPECT_TRUE(watch.IsStale(kStart + 7501ms));
}

TEST(SilenceWatchTest, StaleAfterHalfTheNodeTimeoutWithoutAnAnswer) {
  SilenceWatch watch(8s, kStart);
  EXPECT_FALSE(watch.IsStale(kStart + 4s));
  EXPECT_TRUE(watch.IsStale(kStart + 4001ms));
  EXPECT_EQ(watch.SilenceAt(kStart + 5s), 5s);
}

TEST(SilenceWatchTest, AnAnswerCountsFromWhenItsCommandWasSent) {
  SilenceWatch watch(8s, kStart);
  watch.OnSent(kStart + 2s, 1);
  EXPECT_TRUE(watch.IsStale(kStart + 5s));  // No answer so far.
  watch.OnReply();
  EXPECT_FALSE(watch.IsStale(kStart + 6s));
  EXPECT_TRUE(watch.IsStale(kStart + 6001ms));
}

TEST(SilenceWatchTest, AnswersAreMatchedToTheirOwnCommands) {
  SilenceWatch watch(8s, kStart);
  watch.OnSent(kStart, 1);  // Watched.
  watch.OnSent(kStart + 1s, 1);
  watch.OnReply();
  watch.OnSent(kStart + 3s, 1);  // Watched: the second answer to come.
  watch.OnReply();
  EXPECT_TRUE(watch.IsStale(kStart + 4001ms));
  watch.OnReply();
  EXPECT_FALSE(watch.IsStale(kStart + 7s));
}

TEST(SilenceWatchTest, JoinedCallHasAnAnswerForEach) {
  SilenceWatch watch(8s, kStart);
  watch.OnSent(kStart, 3);
  watch.OnSent(kStart + 1s, 1);
  for (int i = 0; i < 3; ++i) watch.OnReply();
  watch.OnSent(kStart + 3s, 1);
  watch.OnReply();  // To the one before.
  EXPECT_TRUE(watch.IsStale(kStart + 4001ms));
}

// The answers arrive together, so the first must not be judged by an older sign of life.
TEST(SilenceWatchTest, FirstAnswerToAJoinedCallProvesAsMuchAsTheLast) {
  SilenceWatch watch(8s, kStart);
  watch.OnSent(kStart + 3s, 2);
  watch.OnReply();
  EXPECT_FALSE(watch.IsStale(kStart + 7s));
}

TEST(SilenceWatchTest, StaysFreshAsLongAsItIsAnswered) {
  SilenceWatch watch(8s, kStart);
  TimePoint now = kStart;
  for (int i = 0; i < 100; ++i) {
    now = watch.next_due_at();
    ASSERT_FALSE(watch.IsStale(now));
    Exchange(watch, now);
  }
  EXPECT_EQ(watch.SilenceAt(now), 0s);
}

TEST(SilenceWatchTest, StaleForGood) {
  SilenceWatch watch(8s, kStart);
  const TimePoint late = kStart + 5s;
  ASSERT_TRUE(watch.IsStale(late));
  Exchange(watch, late);
  Exchange(watch, late + 1ms);
  EXPECT_TRUE(watch.IsStale(late + 2ms));
}

// Whenever the server stops and commands are sent: after a whole node timeout it is not trusted,
// whatever it answers when it wakes.
TEST(SilenceWatchTest, ServerThatSleptForTheNodeTimeoutIsStale) {
  for (nanoseconds stops = 0ms; stops < 5s; stops += 100ms) {
    for (nanoseconds gap = 10ms; gap <= 2s; gap += 90ms) {
      SilenceWatch watch(8s, kStart);
      TimePoint at = kStart;
      for (; at < kStart + stops; at += gap) Exchange(watch, at);
      const TimePoint wakes = kStart + stops + 8s + 1ms;
      int unanswered = 0;
      for (; at < wakes; at += gap, ++unanswered) watch.OnSent(at, 1);
      for (; unanswered > 0; --unanswered) watch.OnReply();
      ASSERT_TRUE(watch.IsStale(wakes)) << stops.count() << " " << gap.count();
      Exchange(watch, wakes);
      ASSERT_TRUE(watch.IsStale(wakes + 1ms)) << stops.count() << " " << gap.count();
    }
  }
}

TEST(SilenceWatchTest, BoundsWhatIsUnansweredToHalfTheNodeTimeout) {
  const SilenceWatch watch(8s, kStart);
  EXPECT_EQ(watch.CapCommandTimeout(5s), 4s);
  EXPECT_EQ(watch.CapCommandTimeout(300ms), 300ms);
  EXPECT_EQ(SilenceWatch(10ms, kStart).CapCommandTimeout(5s), 50ms);
}

TEST(SilenceWatchTest, AnswerToNothingIsIgnored) {
  SilenceWatch watch(8s, kStart);
  watch.OnReply();
  Exchange(watch, kStart + 3s);
  EXPECT_FALSE(watch.IsStale(kStart + 7s));
}

}  // namespace
}  // namespace holdfast::core::silence_watch_test
