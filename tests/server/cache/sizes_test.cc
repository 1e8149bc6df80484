// The cache stores and requests nothing that it cannot read back.
#include "server/cache/harness.h"
#include "server/redis/cluster/client.h"

namespace holdfast::testing::sizes_test {
namespace {

using Result = absl::StatusOr<std::string>;
using Fields = std::map<std::string, std::string>;

constexpr std::size_t kMostBytes = 2048, kMostElements = 40;

// A reply that exceeds these limits ends the connection, and so fails all further calls.
RedisOptions Limited(RedisOptions options) {
  options.command_timeout = kPatience;
  options.reconnect = NeverReconnect();
  options.max_reply_bytes = kMostBytes;
  options.max_reply_elements = kMostElements;
  return options;
}

auto IsRefused(const std::string& key) {
  return StatusIs(absl::StatusCode::kInvalidArgument,
                  AllOf(HasSubstr(key), HasSubstr("max_reply_bytes")));
}

// Stores `count` values of different sizes up to `largest`, and reads them with one call.
void ExpectManyAreRead(const BlockingCache& cache, const std::string& stem, std::size_t count,
                       std::size_t largest) {
  Entries entries;
  std::vector<std::string> keys;
  std::vector<std::optional<std::string>> values;
  for (std::size_t i = 0; i < count; ++i) {
    keys.push_back(stem + std::to_string(i));
    values.emplace_back();
    if (i % 7 == 3) continue;
    values.back() = std::string(largest >> (i % 5), static_cast<char>('a' + i % 26));
    entries.Add(keys.back(), *values.back());
  }
  ASSERT_THAT(cache.SetMany(entries), IsOk());
  const auto read = cache.GetMany(keys);
  ASSERT_THAT(read.status(), IsOk());
  EXPECT_TRUE(*read == values);
}

class CacheSizesTest : public CacheTest {
 protected:
  BlockingCache NewLimitedCache(CacheOptions options, const std::string& login = "") {
    const BlockingRedis redis = NewRedis(Limited({.url = server_.url(login)}));
    return Must(BlockingCache::Create(locks_, redis, std::move(options)));
  }

  std::future<Result> StartWaiter() {
    const auto compute = [](Cache::Done done) { done("own"); };
    auto result =
        limited_.async().GetOrCompute("a", {.wait = kPatience}, compute, asio::use_future);
    AwaitFirstReads(limited_);
    return result;
  }

  const std::string largest_ = std::string(kMostBytes, 'x');
  const std::string too_large_ = largest_ + "x";
  CacheLog log_;
  BlockingClient locks_ = NewClient(
      {.nodes = {server_.url()}, .new_installation = true, .observer = log_.NewObserver()});
  BlockingCache limited_ = NewLimitedCache({.prefix = "p:"});
};

TEST_F(CacheSizesTest, TheLargestValueIsReadBackInEachWay) {
  ASSERT_THAT(limited_.Set("a", largest_), Yields(true));
  EXPECT_THAT(limited_.Get("a"), Yields(Optional(largest_)));
  EXPECT_THAT(limited_.GetMany({"a", "a"}), Yields(ElementsAre(largest_, largest_)));
  ASSERT_THAT(limited_.SetFields("h", {{"f", largest_}}), Yields(1));
  EXPECT_THAT(limited_.GetField("h", "f"), Yields(Optional(largest_)));
  EXPECT_THAT(limited_.GetAll("h"), Yields(Fields{{"f", largest_}}));
  EXPECT_THAT(limited_.GetOrCompute("b", {}, [&] { return largest_; }), Yields(largest_));
  EXPECT_THAT(limited_.Get("b"), Yields(Optional(largest_)));
}

TEST_F(CacheSizesTest, EachWriteRefusesALargerValueAndStoresNothing) {
  EXPECT_THAT(limited_.Set("big", too_large_), IsRefused("big"));
  EXPECT_THAT(limited_.Set("big", too_large_, {.only_if_absent = true}), IsRefused("big"));
  const Entries entries = {{"small", "1"}, {"big", too_large_}};
  for (const std::optional<std::chrono::milliseconds> ttl : {std::optional(kLong), {}}) {
    EXPECT_THAT(limited_.SetMany(entries, {.ttl = ttl}), IsRefused("big"));
    EXPECT_THAT(limited_.SetFields("hash", entries, {.ttl = ttl}), IsRefused("big of hash"));
  }
  EXPECT_THAT(cache_.Scan(), Yields(IsEmpty()));
}

TEST_F(CacheSizesTest, TheSizeAfterEncodingCounts) {
  const CacheCodec codec = {
      .encode = [&](std::string_view value) { return value == "grows" ? too_large_ : "short"; },
      .decode = [](std::string_view stored) { return std::string(stored); }};
  const BlockingCache cache = NewLimitedCache({.prefix = "p:", .codec = codec});
  EXPECT_THAT(cache.Set("big", "grows"), IsRefused("big"));
  EXPECT_THAT(cache.Set("big", too_large_), Yields(true));
}

TEST_F(CacheSizesTest, AComputedValueThatIsTooLargeGoesToAllWaitersButIsNotStored) {
  std::vector<std::future<Result>> waiters;
  const auto compute = [&] {
    for (int i = 0; i < 10; ++i) waiters.push_back(StartWaiter());
    return too_large_;
  };
  EXPECT_THAT(limited_.GetOrCompute("a", {.wait = kPatience}, compute), Yields(too_large_));
  for (auto& waiter : waiters) EXPECT_THAT(waiter.get(), Yields(too_large_));
  EXPECT_EQ(Command({"EVAL", "return #redis.call('KEYS', 'p:*')", "0"}), "0");
  EXPECT_THAT(log_.lines(), ElementsAre(AllOf(HasSubstr("p:a"), HasSubstr("max_reply_bytes"))));
}

TEST_F(CacheSizesTest, AWaiterDoesNotGetAValueFromBeforeItsWrite) {
  std::future<Result> waiter;
  const auto compute = [&] {
    Must(limited_.Remove("a"));
    waiter = StartWaiter();
    return too_large_;
  };
  EXPECT_THAT(limited_.GetOrCompute("a", {.wait = kPatience}, compute), Yields(too_large_));
  EXPECT_THAT(waiter.get(), Yields("own"));
}

TEST_F(CacheSizesTest, GetManyReadsMoreThanEachLimitAllows) {
  ExpectManyAreRead(limited_, "elements", 10 * kMostElements + 1, 8);
  ExpectManyAreRead(limited_, "bytes", 100, kMostBytes);
  ExpectManyAreRead(cache_, "arguments", 100'001, 8);
}

TEST_F(CacheSizesTest, GetManyThatFitsIsOneCommand) {
  const int before = server_.CallsOf("mget");
  ExpectManyAreRead(NewCache(server_), "k", 1'000, 100);
  EXPECT_EQ(server_.CallsOf("mget") - before, 1);
}

TEST_F(CacheSizesTest, GetManyDoesSoOnACluster) {
  RedisCluster cluster(3, 0);
  for (const bool read_from_replicas : {false, true}) {
    RedisOptions options = Limited(ClusterOptions(cluster.urls()));
    options.read_from_replicas = read_from_replicas;
    const auto cache = Must(BlockingCache::Create(NewRedis(options), {.prefix = "p:"}));
    ExpectManyAreRead(cache, "spread", 100, kMostBytes);
    ExpectManyAreRead(cache, "{together}", 100, kMostBytes);
  }
}

TEST_F(CacheSizesTest, GetAllReadsAHashThatIsTooLargeForOneReply) {
  for (const std::size_t size : {std::size_t{1}, kMostBytes}) {
    Fields fields;
    for (std::size_t i = 0; i < 3 * kMostElements; ++i) fields[std::to_string(i)].assign(size, 'x');
    ASSERT_THAT(limited_.SetFields("hash", fields), IsOk());
    EXPECT_THAT(limited_.GetAll("hash"), Yields(fields));
  }
}

TEST_F(CacheSizesTest, ScanAndClearAskForPagesThatFit) {
  Entries entries;
  for (int i = 0; i < 200; ++i) entries.Add(std::string(50, 'k') + std::to_string(i), "1");
  ASSERT_THAT(limited_.SetMany(entries), IsOk());
  EXPECT_THAT(limited_.Scan(), Yields(SizeIs(200)));
  EXPECT_THAT(limited_.Clear(), Yields(200));
}

}  // namespace
}  // namespace holdfast::testing::sizes_test
