// ClientOptions::min_ttl raises the TTL of each lock that is extended automatically.
#include <shared_mutex>

#include "absl/strings/str_split.h"
#include "holdfast/sync/semaphore.h"
#include "holdfast/sync/shared_mutex.h"
#include "server/suite.h"

namespace holdfast::testing::min_ttl_test {
namespace {

class MinTtlTest : public ::testing::Test {
 protected:
  std::chrono::milliseconds TtlOf(const std::string& key) {
    return std::chrono::milliseconds(std::stoll(server_.Command({"PTTL", key})));
  }

  std::vector<std::string> KeysLike(const std::string& pattern) {
    return absl::StrSplit(server_.Command({"KEYS", pattern}), '\n', absl::SkipEmpty());
  }

  // The TTLs of the tests are so far apart that a slow host cannot confuse them.
  static auto IsRaised() { return Gt(50min); }

  RedisServer server_;
  const BlockingClient client_ =
      NewClient({.nodes = {server_.url()}, .max_ttl = 2h, .min_ttl = 1h});
};

TEST_F(MinTtlTest, RaisesOnlyLocksThatAreExtendedAndNotBeyondMaxHold) {
  const auto validity_of = [&](AcquireOptions options) {
    options.wait = kPatience;
    return client_.Acquire("a", options).value().valid_for();
  };
  EXPECT_THAT(validity_of({.ttl = 10ms}), AllOf(IsRaised(), Le(1h)));
  EXPECT_THAT(validity_of({.ttl = 2h}), Gt(1h));
  EXPECT_THAT(validity_of({.max_hold = 10min}), AllOf(Gt(5min), Le(10min)));
  EXPECT_THAT(validity_of({.max_hold = 8s}), Le(8s));
  EXPECT_THAT(validity_of({.auto_extend = false}), Le(10s));
  EXPECT_THAT(client_.Acquire("a", {.ttl = 1ms}), IsRefusedFor("ttl"));
}

TEST_F(MinTtlTest, RaisesBothLocksOfATakeover) {
  const std::string token = client_.Acquire("a", {.ttl = 30s, .wait = kPatience})->Detach();
  const auto taken = client_.TakeOver("a", token, {.auto_extend = true});
  ASSERT_THAT(taken, IsOk());
  const std::vector<std::string> keys = KeysLike("lock:*");
  ASSERT_THAT(keys, SizeIs(2));
  for (const std::string& key : keys) EXPECT_THAT(TtlOf(key), IsRaised()) << key;
}

TEST_F(MinTtlTest, RaisesTheLocksOfAllWrappers) {
  const auto check = [](const Held& held) { EXPECT_THAT(held.valid_for(), IsRaised()); };
  EXPECT_THAT(Atomize(client_, {.wait = kPatience}, check)(), IsOk());
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  EXPECT_THAT(RunOnce(client_, "once", {.instant = now}, check), IsOk());
  EXPECT_THAT(Semaphore(client_, "permits", 2).TryAcquire()->valid_for(), IsRaised());

  Mutex mutex(client_, "mutex");
  const std::scoped_lock guard(mutex);
  EXPECT_THAT(TtlOf("lock:mutex"), IsRaised());
  SharedMutex prices(client_, "prices");
  const std::shared_lock reader(prices);
  EXPECT_THAT(TtlOf("lock:prices"), IsRaised());

  Leader leader(client_, "leader");
  ASSERT_THAT(leader.Start([](const Term& term) {
    Eventually([&] { return term.stop().stop_requested(); });
  }),
              IsOk());
  EXPECT_TRUE(Eventually([&] { return TtlOf("lock:leader") > 50min; }));

  Scheduler scheduler(client_);
  const auto work = [](const JobRun& run) {
    Eventually([&] { return run.stop().stop_requested(); });
  };
  ASSERT_THAT(scheduler.Add("job", *CronTimes::Every(1s), work), IsOk());
  ASSERT_THAT(scheduler.Start(), IsOk());
  EXPECT_TRUE(Eventually([&] { return TtlOf("lock:job") > 50min; }));
}

TEST_F(MinTtlTest, RaisesTheLockAndTheClaimOfAComputation) {
  const BlockingCache cache = BlockingCache::Create(client_, {.prefix = "price:"}).value();
  const auto compute = [&] {
    const std::vector<std::string> keys = KeysLike("*EUR*");
    EXPECT_THAT(keys, SizeIs(Ge(2)));
    for (const std::string& key : keys) EXPECT_THAT(TtlOf(key), IsRaised()) << key;
    return std::string("1");
  };
  EXPECT_THAT(cache.GetOrCompute("EUR", {.wait = kPatience}, compute), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::min_ttl_test
