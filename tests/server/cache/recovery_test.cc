// GetOrCompute recovers from a crashed process, a value in another format, and a failed refresh.
#include "server/cache/harness.h"

namespace holdfast::testing::recovery_test {
namespace {

using Result = absl::StatusOr<std::string>;

constexpr ComputeOptions kPatient = {.wait = kPatience};

class CacheRecoveryTest : public CacheTest {
 protected:
  BlockingCache NewLoggingCache(CacheOptions options = {.prefix = "p:"}, ClientOptions locks = {}) {
    locks.nodes = {UrlWithTimeout(server_.url(), kPatientTimeout)};
    locks.new_installation = true;
    locks.observer = log_.NewObserver();
    return Must(BlockingCache::Create(NewClient(locks), std::move(options)));
  }

  // Starts a call for the key "a", and returns when it has read the cache.
  std::future<Result> Start(const BlockingCache& cache, const ComputeOptions& options) {
    const auto compute = [this](Cache::Done done) {
      ++computations_;
      done("own");
    };
    auto result = cache.async().GetOrCompute("a", options, compute, asio::use_future);
    AwaitFirstReads(cache);
    return result;
  }

  static Result Fail() { return absl::UnavailableError("the bank is down"); }

  CacheLog log_;
  std::atomic<int> computations_ = 0;
  BlockingClient other_ = NewClient({.nodes = {server_.url()}, .new_installation = true});
};

class CacheCrashTest : public CacheRecoveryTest {
 protected:
  // Leaves a lock behind, like a process that has crashed just after an extension.
  void Crash(std::chrono::milliseconds ttl) {
    Must(other_.Acquire("compute:p:a", {.ttl = ttl, .wait = kPatience})).Detach();
  }
};

TEST_F(CacheCrashTest, AllCallersOutlastTheLockByDefault) {
  const BlockingCache plain = NewLoggingCache();
  const BlockingCache tolerant =
      NewLoggingCache({.prefix = "p:", .compute_when_unavailable = true});
  Crash(ComputeOptions{}.lock_ttl);
  std::vector<std::future<Result>> results;
  for (int i = 0; i < 20; ++i) results.push_back(Start(i % 2 == 0 ? plain : tolerant, {}));
  for (auto& result : results) EXPECT_THAT(result.get(), Yields("own"));
  EXPECT_EQ(computations_, 1);
}

TEST_F(CacheCrashTest, TheDefaultWaitFollowsTheTtlOfTheCallerAndOfTheHolder) {
  const BlockingCache raised = NewLoggingCache({.prefix = "p:"}, {.min_ttl = 30s});
  const BlockingCache plain = NewLoggingCache();
  Crash(28s);
  auto first = Start(raised, {});
  auto second = Start(plain, {});
  EXPECT_THAT(first.get(), Yields("own"));
  EXPECT_THAT(second.get(), Yields("own"));
}

TEST_F(CacheCrashTest, AChosenWaitAndTheWaitBesideAStaleValueAreNotExtended) {
  const BlockingCache cache = NewLoggingCache();
  const BlockingLock lock = Must(other_.Acquire("compute:p:a", {.ttl = 30s, .wait = kPatience}));
  const auto start = std::chrono::steady_clock::now();
  EXPECT_THAT(Start(cache, {.wait = 5s}).get(), FailsAs(IsHeldByOther));
  Must(cache.Set("a", "stale", {.ttl = kLong / 2}));
  EXPECT_THAT(Start(cache, {.ttl = kLong, .stale_for = kLong}).get(), Yields("stale"));
  EXPECT_LT(std::chrono::steady_clock::now() - start, 30s);
}

TEST_F(CacheCrashTest, TheDefaultWaitEndsIfTheHolderLives) {
  const BlockingLock lock = Must(other_.Acquire("compute:p:a", {.wait = kPatience}));
  EXPECT_THAT(Start(NewLoggingCache(), {}).get(), FailsAs(IsHeldByOther));
}

class CacheRejectedValueTest : public CacheRecoveryTest {
 protected:
  static CacheCodec SecondFormat() {
    return {.encode =
                [](std::string_view value) {
                  if (value == "unwritable") throw std::runtime_error("cannot write");
                  return "v2:" + std::string(value);
                },
            .decode = [](std::string_view stored) -> Result {
              if (stored == "encrypted") return absl::UnavailableError("no key service");
              if (stored == "garbage") throw std::runtime_error("cannot parse");
              if (!stored.starts_with("v2:")) return absl::DataLossError("unknown format");
              return std::string(stored.substr(3));
            }};
  }

  CacheRejectedValueTest() { Command({"SET", "p:a", "secret"}); }

  BlockingCache coded_ = NewLoggingCache({.prefix = "p:", .codec = SecondFormat()});
};

TEST_F(CacheRejectedValueTest, ItIsReplacedAndLoggedButGetFails) {
  EXPECT_THAT(coded_.Get("a"), StatusIs(absl::StatusCode::kDataLoss));
  for (int i = 0; i < 3; ++i) EXPECT_THAT(Start(coded_, kPatient).get(), Yields("own"));
  EXPECT_EQ(computations_, 1);
  EXPECT_EQ(Stored("p:a"), "v2:own");
  EXPECT_THAT(log_.lines(), ElementsAre(AllOf(HasSubstr("p:a"), HasSubstr("unknown format"),
                                              Not(HasSubstr("secret")))));
}

TEST_F(CacheRejectedValueTest, ItIsReplacedWhateverItsBytesAndExpiry) {
  for (const char* const bytes : {"", "garbage", "secret"}) {
    for (const char* const ttl : {"300000", "3000000"}) {
      Command({"SET", "p:a", bytes, "PX", ttl});
      EXPECT_THAT(Start(coded_, {.ttl = kLong, .stale_for = kLong, .wait = kPatience}).get(),
                  Yields("own"));
      EXPECT_EQ(Stored("p:a"), "v2:own") << bytes << " for " << ttl;
    }
  }
}

TEST_F(CacheRejectedValueTest, ManyReadersShareOneComputation) {
  std::vector<std::future<Result>> waiters;
  const auto compute = [&] {
    for (int i = 0; i < 20; ++i) waiters.push_back(Start(coded_, kPatient));
    return "first";
  };
  EXPECT_THAT(coded_.GetOrCompute("a", kPatient, compute), Yields("first"));
  for (auto& waiter : waiters) EXPECT_THAT(waiter.get(), Yields("first"));
  EXPECT_THAT(log_.lines(), SizeIs(1));
}

TEST_F(CacheRejectedValueTest, OtherBytesThatAreWrittenMeanwhileStay) {
  const auto overtaken = [&] {
    Command({"SET", "p:a", "v3:theirs"});
    return "late";
  };
  EXPECT_THAT(coded_.GetOrCompute("a", kPatient, overtaken), Yields("late"));
  EXPECT_EQ(Stored("p:a"), "v3:theirs");
}

TEST_F(CacheRejectedValueTest, ASlidingExpiryDoesNotKeepIt) {
  const auto touched = [&] {
    Must(coded_.Expire("a", kLong));
    return "new";
  };
  EXPECT_THAT(coded_.GetOrCompute("a", kPatient, touched), Yields("new"));
  EXPECT_EQ(Stored("p:a"), "v2:new");
}

TEST_F(CacheRejectedValueTest, ItIsNoStaleValueAndStaysAfterAFailure) {
  Command({"PEXPIRE", "p:a", "300000"});
  const ComputeOptions options = {
      .ttl = kLong, .stale_for = kLong, .wait = kPatience, .stale_on_error = true};
  EXPECT_EQ(coded_.GetOrCompute("a", options, Fail), Fail());
  EXPECT_EQ(Stored("p:a"), "secret");
}

TEST_F(CacheRejectedValueTest, AnUnavailableCodecReplacesNothing) {
  Command({"SET", "p:a", "encrypted"});
  const BlockingCache tolerant =
      NewLoggingCache({.prefix = "p:", .codec = SecondFormat(), .compute_when_unavailable = true});
  for (const BlockingCache& cache : {coded_, tolerant}) {
    EXPECT_THAT(Start(cache, kPatient).get(),
                StatusIs(absl::StatusCode::kUnavailable, HasSubstr("no key service")));
  }
  EXPECT_EQ(computations_, 0);
  EXPECT_EQ(Stored("p:a"), "encrypted");
}

TEST_F(CacheRejectedValueTest, AnExceptionOfTheCodecIsAnError) {
  constexpr absl::StatusCode kInternal = absl::StatusCode::kInternal;
  Command({"SET", "p:b", "garbage"});
  EXPECT_THAT(coded_.Get("b"), StatusIs(kInternal, HasSubstr("cannot parse")));
  EXPECT_THAT(coded_.Set("b", "unwritable"), StatusIs(kInternal, HasSubstr("cannot write")));
  EXPECT_THAT(coded_.GetOrCompute("c", kPatient, [] { return "unwritable"; }),
              Yields("unwritable"));
  EXPECT_EQ(Stored("p:c"), "(nil)");
  EXPECT_THAT(log_.lines(), ElementsAre(HasSubstr("cannot write")));
}

class CacheStaleOnErrorTest : public CacheRecoveryTest {
 protected:
  static constexpr ComputeOptions kHiding = {
      .ttl = kLong, .stale_for = kLong, .wait = kPatience, .stale_on_error = true};

  CacheStaleOnErrorTest() { StoreStale(); }

  void StoreStale() { Must(cache_.Set("a", "stale", {.ttl = kLong / 2})); }

  BlockingCache logging_ = NewLoggingCache();
};

TEST_F(CacheStaleOnErrorTest, TheErrorIsLoggedAndTheNextCallTriesAgain) {
  EXPECT_THAT(logging_.GetOrCompute("a", kHiding, Fail), Yields("stale"));
  EXPECT_THAT(log_.lines(), ElementsAre(AllOf(HasSubstr("p:a"), HasSubstr("the bank is down"))));
  EXPECT_LE(Pttl("p:a"), kLong / 2);
  EXPECT_THAT(Start(logging_, kHiding).get(), Yields("own"));
}

TEST_F(CacheStaleOnErrorTest, AnExceptionIsHiddenInEachForm) {
  const auto throws = []() -> Result { throw std::runtime_error("blocking"); };
  EXPECT_THAT(logging_.GetOrCompute("a", kHiding, throws), Yields("stale"));
  const auto throws_early = [](const Cache::Done&) { throw std::runtime_error("asynchronous"); };
  EXPECT_THAT(logging_.async().GetOrCompute("a", kHiding, throws_early, asio::use_future).get(),
              Yields("stale"));
  std::promise<Result> result;
  logging_.StartGetOrCompute("a", kHiding, throws_early, {},
                             [&](Result value) { result.set_value(std::move(value)); });
  EXPECT_THAT(result.get_future().get(), Yields("stale"));
  EXPECT_THAT(log_.lines(), ElementsAre(HasSubstr("blocking"), HasSubstr("asynchronous"),
                                        HasSubstr("asynchronous")));
  EXPECT_THROW(logging_.GetOrCompute("missing", kHiding, throws).IgnoreError(), std::runtime_error);
}

TEST_F(CacheStaleOnErrorTest, WithoutAStaleValueTheErrorIsReturned) {
  EXPECT_EQ(logging_.GetOrCompute("missing", kHiding, Fail), Fail());
  const auto removed = [&] {
    Must(cache_.Remove("a"));
    return Fail();
  };
  EXPECT_EQ(logging_.GetOrCompute("a", kHiding, removed), Fail());
  StoreStale();
  const auto expired = [&] {
    Command({"PEXPIRE", "p:a", "0"});
    return Fail();
  };
  EXPECT_EQ(logging_.GetOrCompute("a", kHiding, expired), Fail());
  EXPECT_THAT(log_.lines(), IsEmpty());
}

TEST_F(CacheStaleOnErrorTest, AValueThatIsWrittenMeanwhileIsReturned) {
  const auto overtaken = [&] {
    Must(cache_.Set("a", "newer"));
    return Fail();
  };
  EXPECT_THAT(logging_.GetOrCompute("a", kHiding, overtaken), Yields("newer"));
}

TEST_F(CacheStaleOnErrorTest, ACancellationIsNotHidden) {
  std::stop_source stop;
  const auto interrupted = [&] {
    stop.request_stop();
    return Fail();
  };
  EXPECT_EQ(logging_.GetOrCompute("a", kHiding, interrupted, stop.get_token()), Fail());
  EXPECT_THAT(log_.lines(), IsEmpty());
}

TEST_F(CacheStaleOnErrorTest, EachWaiterChoosesWhetherToSeeASharedError) {
  ComputeOptions options = kHiding;
  options.share_errors = true;
  std::future<Result> hiding, seeing;
  const auto fail = [&] {
    hiding = Start(logging_, options);
    options.stale_on_error = false;
    seeing = Start(logging_, options);
    return Fail();
  };
  EXPECT_THAT(logging_.GetOrCompute("a", kHiding, fail), Yields("stale"));
  EXPECT_THAT(hiding.get(), Yields("stale"));
  EXPECT_EQ(seeing.get(), Fail());
  EXPECT_EQ(computations_, 0);
}

TEST_F(CacheStaleOnErrorTest, ItWorksWithoutTheLock) {
  const BlockingClient unreachable = Must(
      BlockingClient::Create({.nodes = {"unix:///dev/null/none"}, .observer = log_.NewObserver()}));
  const auto redis =
      Must(BlockingRedis::Create({.url = server_.url(), .command_timeout = kPatience}));
  const BlockingCache cache = Must(BlockingCache::Create(
      unreachable, redis, {.prefix = "p:", .compute_when_unavailable = true}));
  EXPECT_THAT(cache.GetOrCompute("a", kHiding, Fail), Yields("stale"));
  EXPECT_TRUE(Eventually([&] { return !log_.lines().empty(); }));
}

}  // namespace
}  // namespace holdfast::testing::recovery_test
