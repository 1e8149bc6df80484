// ComputeOptions::share_errors.
#include "server/cache/harness.h"

namespace holdfast::testing::shared_error_test {
namespace {

using Result = absl::StatusOr<std::string>;

constexpr ComputeOptions kSharing = {.wait = kPatience, .share_errors = true};

class SharedErrorTest : public ::testing::Test {
 protected:
  // Starts a call whose own computation succeeds, and returns when that call waits.
  void AddWaiter(const BlockingCache& cache, ComputeOptions options = kSharing) {
    const auto compute = [](Cache::Done done) { done("own"); };
    waiters_.push_back(cache.async().GetOrCompute("a", options, compute, asio::use_future));
    AwaitFirstReads(cache);
  }

  // Runs a computation that calls `meanwhile`, and then fails with `error`.
  void Fail(const absl::Status& error, const std::function<void()>& meanwhile) {
    const Result result = cache_.GetOrCompute("a", kSharing, [&]() -> Result {
      meanwhile();
      return error;
    });
    EXPECT_EQ(result.status(), error);
  }

  const absl::Status missing_ = absl::NotFoundError("no such row");
  RedisServer server_{Durability::kNone};
  BlockingCache cache_ = NewLockingCache(server_);
  std::vector<std::future<Result>> waiters_;
};

TEST_F(SharedErrorTest, AllWaitersGetTheErrorAndALaterCallComputes) {
  Fail(missing_, [&] {
    for (int i = 0; i < 40; ++i) AddWaiter(cache_);
  });
  for (auto& waiter : waiters_) EXPECT_EQ(waiter.get().status(), missing_);
  EXPECT_THAT(cache_.GetOrCompute("a", kSharing, [] { return "later"; }), Yields("later"));
}

TEST_F(SharedErrorTest, AWaiterWithoutTheOptionComputes) {
  Fail(missing_, [&] { AddWaiter(cache_, {.wait = kPatience}); });
  EXPECT_THAT(waiters_[0].get(), Yields("own"));
}

TEST_F(SharedErrorTest, AWaiterOfAnotherCacheComputes) {
  const BlockingCache another = NewLockingCache(server_);
  Fail(missing_, [&] { AddWaiter(another); });
  EXPECT_THAT(waiters_[0].get(), Yields("own"));
}

TEST_F(SharedErrorTest, AnErrorOfAnotherKeyIsNotShared) {
  Fail(absl::CancelledError("mine"), [&] {
    AddWaiter(cache_);
    const auto fail = [&]() -> Result { return missing_; };
    EXPECT_EQ(cache_.GetOrCompute("b", kSharing, fail).status(), missing_);
  });
  EXPECT_THAT(waiters_[0].get(), Yields("own"));
}

TEST_F(SharedErrorTest, ACancellationIsNotShared) {
  Fail(absl::CancelledError("mine"), [&] { AddWaiter(cache_); });
  EXPECT_THAT(waiters_[0].get(), Yields("own"));
}

TEST_F(SharedErrorTest, TheErrorOfACancelledCallIsNotShared) {
  std::stop_source stop;
  const auto interrupted = [&]() -> Result {
    AddWaiter(cache_);
    stop.request_stop();
    return absl::AbortedError("the query was interrupted");
  };
  EXPECT_THAT(cache_.GetOrCompute("a", kSharing, interrupted, stop.get_token()),
              StatusIs(absl::StatusCode::kAborted));
  EXPECT_THAT(waiters_[0].get(), Yields("own"));
}

TEST_F(SharedErrorTest, AnExceptionIsNotShared) {
  const auto throws = [&]() -> Result {
    AddWaiter(cache_);
    throw std::runtime_error("mine");
  };
  EXPECT_THROW(cache_.GetOrCompute("a", kSharing, throws).IgnoreError(), std::runtime_error);
  EXPECT_THAT(waiters_[0].get(), Yields("own"));
}

TEST_F(SharedErrorTest, AnExceptionOfAnAsynchronousComputationIsNotShared) {
  const BlockingClient other = NewClient({.nodes = {server_.url()}, .new_installation = true});
  BlockingLock lock = Must(other.Acquire("compute:p:a", {.ttl = 30s, .wait = kPatience}));
  const auto throws = [](Cache::Done) { throw std::runtime_error("mine"); };
  waiters_.push_back(cache_.async().GetOrCompute("a", kSharing, throws, asio::use_future));
  const auto is_queued = [&] { return other.Inspect("compute:p:a")->nodes[0].queue_length == 1; };
  ASSERT_TRUE(Eventually(is_queued));
  AddWaiter(cache_);
  EXPECT_THAT(lock.Release(), IsOk());
  EXPECT_THAT(waiters_[1].get(), Yields("own"));
  waiters_[0].wait();
}

// The row may have been inserted just before the removal.
TEST_F(SharedErrorTest, AnErrorFromBeforeAWriteIsNotShared) {
  Fail(missing_, [&] {
    EXPECT_THAT(NewCache(server_).Remove("a"), IsOk());
    AddWaiter(cache_);
  });
  EXPECT_THAT(waiters_[0].get(), Yields("own"));
}

TEST_F(SharedErrorTest, AStaleValueDoesNotHideTheError) {
  static constexpr ComputeOptions kStale = {
      .ttl = kLong, .stale_for = 2 * kLong, .wait = kPatience, .share_errors = true};
  ASSERT_THAT(cache_.Set("a", "stale", {.ttl = kLong}), IsOk());
  const auto fail = [&]() -> Result {
    AddWaiter(cache_, kStale);
    return missing_;
  };
  EXPECT_EQ(cache_.GetOrCompute("a", kStale, fail).status(), missing_);
  EXPECT_EQ(waiters_[0].get().status(), missing_);
}

}  // namespace
}  // namespace holdfast::testing::shared_error_test
