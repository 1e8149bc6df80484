// Readers, the writers that wait for them, and downgrades (docs/internals/locks.md, S1 to S3 and
// S7).
#include "core/suite.h"

namespace holdfast::core::reader_test {
namespace {

using Arg = ShareArgument;

TEST(ReaderTest, AReaderIsALeaseWithScriptsOfItsOwn) {
  ShareHarness h;
  h.Acquire({.shared = true}, {"a", "b"});
  ASSERT_EQ(h.Waiting(0), "share_acquire");
  EXPECT_EQ(h.Asked(0, Arg::kPass), h.kPass);
  EXPECT_EQ(h.Asked(0, Arg::kNames), "2");
  EXPECT_EQ(h.Asked(0, Arg::kLimit), "0");
  EXPECT_EQ(h.Asked(0, Arg::kPlace), "");
  for (int node = 0; node < 3; ++node) h.Answer(node, {"OK", ":7", ":7"});
  h.Extend(h.id(), 5s);
  ASSERT_EQ(h.Waiting(0), "share_extend");
  EXPECT_EQ(h.Asked(0, Arg::kTtl), "5000");
  EXPECT_EQ(h.Asked(0, Arg::kConfig), h.kConfig);
  EXPECT_EQ(h.At(0).keys.size(), 5U) << "a hand-over needs the counters";
  h.AnswerAll("EXTENDED");
  h.Release(h.id());
  ASSERT_EQ(h.Waiting(0), "share_release");
  EXPECT_EQ(h.Asked(0, Arg::kFence), "7");
  EXPECT_GT(std::stoll(h.Asked(0, Arg::kHint)), 7) << "and a hint";
  h.AnswerAll(h.kDeleted);
  EXPECT_TRUE(h.released().value().ok());
}

TEST(ReaderTest, AnswersForPermitsAreErrors) {
  ShareHarness h;
  h.Acquire({.shared = true});
  h.Slot(0, "7,1");
  h.Answer(1, {"LIMIT", ":2"});
  EXPECT_TRUE(IsNoQuorum(h.status())) << h.status();
}

TEST(ReaderTest, ARefusalSaysWhoHoldsTheLock) {
  const auto refusal = [](AcquireOptions options, const char* holders, const char* limit) {
    ShareHarness h;
    h.Acquire(options);
    h.Full(0, holders, limit);
    h.Full(1, holders, limit);
    return h.failure();
  };
  EXPECT_EQ(refusal({}, ":3", ":0").holder, "3 readers");
  EXPECT_EQ(refusal({}, ":3", ":0").holders, 3);
  EXPECT_EQ(refusal({.shared = true}, ":3", ":0").holder, "3 readers with a writer waiting");
  EXPECT_EQ(refusal({.shared = true}, ":2", ":5").holder, "2 of 5 permits");
  EXPECT_EQ(refusal({.shared = true}, ":0", ":0").holder, "a caller whose turn comes first");
  EXPECT_EQ(refusal({.max_holders = 2}, ":3", ":0").holder, "3 readers");
  EXPECT_EQ(refusal({.max_holders = 2}, ":4", ":5").max_holders, 2) << "after a resize";
  EXPECT_EQ(refusal({}, ":-3", "x").holders, 0);
}

TEST(ReaderTest, AWriterThatPollsKeepsReadersOutUntilItsNextAttempt) {
  for (const milliseconds pause : {200ms, 20'000ms}) {
    ShareHarness h;
    h.Acquire({.wait = 60s, .retry_delay = pause, .retry_jitter = 0ms, .fair = false});
    for (int node = 0; node < 3; ++node) h.Full(node, ":2", ":0");
    ASSERT_EQ(h.Waiting(0), "release want");
    h.Absent(0);
    h.Error(0, "NOSCRIPT No matching script.");
    EXPECT_TRUE(h.At(0).with_text);
    EXPECT_EQ(h.At(0).arguments.at(0), pause == 200ms ? "300" : "5000");
    h.Cancel();
    h.AnswerAll("ABSENT");
    EXPECT_EQ(h.engine()->leases_in_use(), 0U);
  }
}

TEST(ReaderTest, NobodyElseKeepsReadersOut) {
  const auto after_refusal = [](AcquireOptions options, const char* limit) {
    ShareHarness h;
    h.Acquire(options);
    for (int node = 0; node < 3; ++node) h.Full(node, ":2", limit);
    return h.Waiting(0);
  };
  EXPECT_EQ(after_refusal({}, ":0"), "release") << "it does not wait";
  EXPECT_EQ(after_refusal({.wait = 9s, .fair = false}, ":2"), "release want")
      << "permits wait, too";
  EXPECT_EQ(after_refusal({.wait = 9s, .fair = false, .shared = true}, ":0"), "share_release");
}

TEST(ReaderTest, AWriterThatCouldNotSubscribeKeepsReadersOut) {
  ShareHarness h;
  h.Acquire({.wait = 60s, .retry_jitter = 0ms});
  for (int node = 0; node < 3; ++node) h.Full(node, ":2", ":0");
  EXPECT_EQ(h.Waiting(0), "leave") << "it expects to queue";
  h.AnswerAll("ABSENT");
  h.Advance(200ms);
  for (int node = 0; node < 3; ++node) h.Full(node, ":2", ":0");
  EXPECT_EQ(h.Waiting(0), "leave want");
}

TEST(ReaderTest, ADowngradeKeepsNonceFenceAndValidity) {
  ShareHarness h;
  const LeaseId id = h.Hold();
  const std::string nonce = h.history().back().nonce();
  const TimePoint valid_until = h.valid_until(), lost_at = h.lost_at();
  h.Advance(1s);
  h.Downgrade(id);
  ASSERT_EQ(h.Waiting(0), "share_extend");
  EXPECT_EQ(h.Asked(0, Arg::kNonce), nonce);
  EXPECT_EQ(h.Asked(0, Arg::kTtl), "0");
  EXPECT_EQ(h.Asked(0, Arg::kFence), "1");
  h.Extended(0);
  EXPECT_FALSE(h.changed());
  h.Extended(1);
  EXPECT_TRUE(h.changed().value().ok());
  EXPECT_EQ(h.valid_until(), valid_until);
  EXPECT_EQ(h.lost_at(), lost_at);
  h.Release(id);
  EXPECT_EQ(h.Waiting(0), "share_release");
}

TEST(ReaderTest, ADowngradeThatFailedIsFinishedLater) {
  ShareHarness h;
  const LeaseId id = h.Hold({.ttl = 9s, .auto_extend = true});
  h.Downgrade(id);
  h.AnswerAll("rubbish");
  EXPECT_TRUE(IsNoQuorum(h.changed().value()));
  h.Advance(3500ms);
  ASSERT_EQ(h.Waiting(0), "share_extend");
  EXPECT_EQ(h.Asked(0, Arg::kTtl), "9000");
  h.Downgrade(id);
  h.AnswerAll("EXTENDED");
  EXPECT_TRUE(h.changed().value().ok());
  EXPECT_EQ(h.losses(), 0);
}

TEST(ReaderTest, ALockThatIsGoneIsNotDowngraded) {
  ShareHarness h;
  const LeaseId id = h.Hold();
  h.Downgrade(id);
  h.AnswerAll("ABSENT");
  EXPECT_TRUE(IsLost(h.changed().value()));
  EXPECT_EQ(h.losses(), 1);
  h.Release(id);
  h.Downgrade(id);
  EXPECT_TRUE(IsLost(h.changed().value()));
}

}  // namespace
}  // namespace holdfast::core::reader_test
