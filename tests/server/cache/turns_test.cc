// If several callers of a cache miss the same key, one asks Redis while the others wait locally.
#include <deque>
#include <ranges>

#include "cache/lock_attempts.h"
#include "server/cache/harness.h"

namespace holdfast::testing::turns_test {
namespace {

using Result = absl::StatusOr<std::string>;

constexpr ComputeOptions kPatient = {.ttl = kLong, .wait = kLong};
constexpr int kCrowd = 200;

// One call, whose computation lasts until the test answers it.
class Caller {
 public:
  Caller(const BlockingCache& cache, const ComputeOptions& options) {
    auto compute = [this](BlockingCache::Done done) {
      done_ = std::move(done);
      computes_ = true;
    };
    cache.StartGetOrCompute("a", options, compute, stop_.get_token(),
                            [this](Result result) { promise_.set_value(std::move(result)); });
  }

  bool computes() const { return computes_; }
  bool has_ended() const { return result_.wait_for(0s) == std::future_status::ready; }
  void Cancel() { stop_.request_stop(); }

  bool AwaitComputation() const {
    return Eventually([&] { return computes(); });
  }
  void Answer(Result result) {
    ASSERT_TRUE(AwaitComputation());
    done_(std::move(result));
  }
  Result End() const {
    if (result_.wait_for(kPatience) == std::future_status::ready) return result_.get();
    return absl::DeadlineExceededError("the call has not ended");
  }

 private:
  BlockingCache::Done done_;
  std::atomic<bool> computes_ = false;
  std::stop_source stop_;
  std::promise<Result> promise_;
  std::shared_future<Result> result_ = promise_.get_future();
};

class CacheTurnsTest : public ::testing::Test {
 protected:
  // Starts calls, and returns the first of them when all have joined the line.
  Caller& Add(const ComputeOptions& options = kPatient, int count = 1) {
    const std::size_t first = callers_.size();
    for (int i = 0; i < count; ++i) callers_.emplace_back(*cache_, options);
    AwaitFirstReads(*cache_);
    return callers_[first];
  }
  Caller& AddComputing(const ComputeOptions& options = kPatient) {
    Caller& caller = Add(options);
    EXPECT_TRUE(caller.AwaitComputation());
    return caller;
  }

  std::ptrdiff_t Computations() const { return std::ranges::count_if(callers_, &Caller::computes); }

  BlockingLock HoldElsewhere() {
    return Must(other_.Acquire("compute:p:a", {.ttl = 30s, .wait = kPatience}));
  }
  std::string QueueLength() { return server_.Command({"ZCARD", "holdfast:wait:lock:compute:p:a"}); }

  std::int64_t ServerCount(const std::string& name) {
    const std::string info = server_.Command({"INFO", "stats"});
    return std::stoll(info.substr(info.find(name + ":") + name.size() + 1));
  }

  RedisServer server_{Durability::kNone};
  BlockingClient other_ =
      NewClient({.nodes = {server_.url()}, .owner = "other", .new_installation = true});
  std::deque<Caller> callers_;
  std::optional<BlockingCache> cache_ = NewLockingCache(server_);
};

TEST_F(CacheTurnsTest, ACrowdCostsOneReadForEachCaller) {
  ASSERT_THAT(cache_->GetOrCompute("warm", {}, [] { return "1"; }), IsOk());
  const std::int64_t before = ServerCount("total_commands_processed");
  Add(kPatient, kCrowd).Answer("1");
  for (const Caller& caller : callers_) EXPECT_THAT(caller.End(), Yields("1"));
  EXPECT_EQ(Computations(), 1);
  const std::int64_t commands = ServerCount("total_commands_processed") - before;
  RecordProperty("commands", commands);
  EXPECT_LT(commands, 2 * kCrowd);
}

TEST_F(CacheTurnsTest, ACrowdWithStaleForAlsoReadsTheExpiry) {
  ASSERT_THAT(cache_->GetOrCompute("warm", {}, [] { return "1"; }), IsOk());
  const std::int64_t before = ServerCount("total_commands_processed");
  Add({.ttl = kLong, .stale_for = kLong, .wait = kLong}, kCrowd).Answer("1");
  for (const Caller& caller : callers_) EXPECT_THAT(caller.End(), Yields("1"));
  const std::int64_t commands = ServerCount("total_commands_processed") - before;
  RecordProperty("commands", commands);
  EXPECT_LE(commands, 500);
}

TEST_F(CacheTurnsTest, OneCallerQueuesBehindAnotherProcess) {
  const BlockingCache elsewhere = NewLockingCache(server_);
  Caller& holder = callers_.emplace_back(elsewhere, kPatient);
  ASSERT_TRUE(holder.AwaitComputation());
  Add(kPatient, kCrowd);
  EXPECT_TRUE(Eventually([&] { return QueueLength() == "1"; }));
  holder.Answer("theirs");
  for (const Caller& caller : callers_) EXPECT_THAT(caller.End(), Yields("theirs"));
  EXPECT_EQ(Computations(), 1);
}

TEST_F(CacheTurnsTest, AfterAFailureOnlyTheNextCallerTries) {
  Add(kPatient, kCrowd).Answer(absl::NotFoundError("mine"));
  EXPECT_THAT(callers_[0].End(), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_TRUE(callers_[1].AwaitComputation());
  EXPECT_EQ(QueueLength(), "0");
  callers_[1].Answer("2");
  for (int i = 1; i < kCrowd; ++i) EXPECT_THAT(callers_[i].End(), Yields("2"));
  EXPECT_EQ(Computations(), 2);
}

TEST_F(CacheTurnsTest, EachWaiterHasItsOwnTimeLimitAndCancellation) {
  BlockingLock lock = HoldElsewhere();
  Caller& first = Add();
  Caller& cancelled = Add();
  Caller& last = Add();
  for (const std::chrono::milliseconds wait : {0ms, 150ms}) {
    const absl::Status late = Add({.wait = wait}).End().status();
    ASSERT_TRUE(IsHeldByOther(late)) << late;
    EXPECT_EQ(GetFailure(late)->holder, "other");
  }
  cancelled.Cancel();
  EXPECT_THAT(cancelled.End(), FailsAs(absl::IsCancelled));
  EXPECT_FALSE(first.has_ended());
  first.Cancel();
  EXPECT_THAT(first.End(), FailsAs(absl::IsCancelled));
  EXPECT_THAT(lock.Release(), IsOk());
  last.Answer("1");
  EXPECT_THAT(last.End(), Yields("1"));
}

TEST_F(CacheTurnsTest, AWaiterOutlastsAFirstCallerThatGivesUp) {
  BlockingLock lock = HoldElsewhere();
  Caller& first = Add({.wait = 300ms});
  Caller& second = Add();
  EXPECT_THAT(first.End(), FailsAs(IsHeldByOther));
  EXPECT_THAT(lock.Release(), IsOk());
  second.Answer("2");
  EXPECT_THAT(second.End(), Yields("2"));
}

TEST_F(CacheTurnsTest, LateCallersShareARefusal) {
  const BlockingLock lock = HoldElsewhere();
  for (const std::chrono::milliseconds wait : {0ms, 300ms}) {
    const int before = server_.CallsOf("evalsha");
    Add({.wait = wait}, kCrowd);
    for (const Caller& caller : callers_ | std::views::reverse | std::views::take(kCrowd)) {
      const absl::Status late = caller.End().status();
      // On a busy host, a limited wait can end before the server's reply.
      EXPECT_TRUE(IsHeldByOther(late) || (wait > 0ms && IsUndecided(late))) << late;
    }
    EXPECT_LT(server_.CallsOf("evalsha") - before, kCrowd / 4);
  }
}

TEST_F(CacheTurnsTest, ACallerWhoseWaitEndsWithoutAReplyPassesNoRefusalOn) {
  const BlockingLock lock = HoldElsewhere();
  Proxy way_of_locks(server_.port());
  const BlockingClient locks = NewClient({.nodes = {way_of_locks.url()}});
  cache_ = Must(BlockingCache::Create(locks, Must(other_.redis()), {.prefix = "p:"}));
  way_of_locks.Freeze();
  const Caller& unanswered = Add({.wait = 1s});
  const Caller& late_asker = Add({.wait = 0ms});
  const Caller& late_waiter = Add({.wait = 0ms});
  EXPECT_THAT(unanswered.End(), FailsAs(IsNoQuorum));
  way_of_locks.Thaw();
  EXPECT_THAT(late_asker.End(), FailsAs(IsHeldByOther));
  EXPECT_THAT(late_waiter.End(), FailsAs(IsHeldByOther));
}

// With several servers, the replies of some can leave an attempt undecided.
TEST(CacheLockAttemptsTest, AnUndecidedAttemptHoldsForNoOtherCaller) {
  for (const std::chrono::milliseconds wait : {0ms, 1ms}) {
    detail::LockAttempts attempts(wait, /*detects_outage=*/false);
    attempts.OnRefused(UndecidedError("a"), /*connecting=*/false);
    EXPECT_FALSE(attempts.IsRefusalConclusive());
    attempts.OnRefused(HeldByOtherError("a"), /*connecting=*/false);
    EXPECT_TRUE(attempts.IsRefusalConclusive());
  }
}

TEST_F(CacheTurnsTest, LateCallersGetTheStaleValueWithoutAskingForTheLock) {
  ASSERT_THAT(cache_->Set("a", "old", {.ttl = kLong / 2}), IsOk());
  AddComputing({.ttl = kLong, .stale_for = kLong, .lock_ttl = 30s});
  const int before = server_.CallsOf("evalsha");
  for (int i = 0; i < 20; ++i) {
    EXPECT_THAT(Add({.ttl = kLong, .stale_for = kLong, .wait = 0ms}).End(), Yields("old"));
  }
  EXPECT_LT(server_.CallsOf("evalsha") - before, 5);
}

TEST_F(CacheTurnsTest, WaitersGetAValueThatIsSetWhileTheComputationHangs) {
  Caller& hanging = AddComputing();
  Caller& waiter = Add();
  server_.Command({"SET", "p:a", "set"});
  EXPECT_THAT(waiter.End(), Yields("set"));
  hanging.Answer("old");
  EXPECT_THAT(hanging.End(), Yields("old"));
}

TEST_F(CacheTurnsTest, WaitersDoNotGetAValueFromBeforeARemoval) {
  Caller& before = AddComputing();
  ASSERT_THAT(cache_->Remove("a"), IsOk());
  Caller& after = Add();
  before.Answer("old");
  after.Answer("new");
  EXPECT_THAT(after.End(), Yields("new"));
}

TEST_F(CacheTurnsTest, TheTurnPassesOnWhenAHangingComputationLosesItsLock) {
  AddComputing({.wait = kLong, .lock_ttl = 300ms, .max_hold = 300ms});
  Caller& waiter = Add();
  waiter.Answer("2");
  EXPECT_THAT(waiter.End(), Yields("2"));
}

TEST_F(CacheTurnsTest, WaitersFailWhenTheServerGoesAwayDuringAComputation) {
  cache_ = NewLockingCache(server_, {.prefix = "p:"}, /*command_timeout=*/2s);
  AddComputing();
  Add(kPatient, 50);
  server_.Kill();
  for (int i = 1; i <= 50; ++i) EXPECT_THAT(callers_[i].End(), FailsAs(IsUnreachable));
}

TEST_F(CacheTurnsTest, ANestedCallForTheSameKeyEndsWithItsWait) {
  const auto outer = [&] {
    EXPECT_THAT(cache_->GetOrCompute("a", {.wait = 50ms}, [] { return "inner"; }),
                FailsAs(IsHeldByOther));
    return "outer";
  };
  EXPECT_THAT(cache_->GetOrCompute("a", kPatient, outer), Yields("outer"));
}

TEST_F(CacheTurnsTest, DestroyingTheCacheEndsAllCallsAndReleasesTheLock) {
  Caller& hanging = AddComputing({.wait = kLong, .lock_ttl = 30s});
  Add(kPatient, 10);
  cache_.reset();
  for (const Caller& caller : callers_) {
    EXPECT_TRUE(caller.has_ended());
    EXPECT_THAT(caller.End(), FailsAs(absl::IsCancelled));
  }
  hanging.Answer("too late");
  EXPECT_EQ(server_.Command({"EXISTS", "p:a", "lock:compute:p:a"}), "0");
}

TEST_F(CacheTurnsTest, ARefreshUploadsOnlyTheNewValue) {
  constexpr std::int64_t kSize = 256 * 1024;
  ASSERT_THAT(cache_->Set("a", std::string(kSize, '\0'), {.ttl = kLong / 2}), IsOk());
  const std::int64_t before = ServerCount("total_net_input_bytes");
  Caller& caller = Add({.ttl = kLong, .stale_for = kLong, .wait = kLong});
  caller.Answer(std::string(kSize, 'n'));
  ASSERT_THAT(caller.End(), IsOk());
  EXPECT_LT(ServerCount("total_net_input_bytes") - before, kSize * 3 / 2);
  EXPECT_EQ(server_.Command({"GETRANGE", "p:a", "0", "0"}), "n");
}

}  // namespace
}  // namespace holdfast::testing::turns_test
