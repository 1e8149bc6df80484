// Cache::Clear on a server that also has locks.
#include "server/cache/harness.h"
#include "server/lock/cluster/cluster_locks.h"
#include "support/sentinel_servers.h"

namespace holdfast::testing::clear_locks_test {
namespace {

BlockingClient LockClient(ClientOptions options, const std::string& key_prefix) {
  options.key_prefix = key_prefix;
  options.new_installation = true;
  return NewClient(options);
}

BlockingLock Hold(const BlockingClient& client, const std::string& name = "order") {
  return Must(client.Acquire(name, {.ttl = 30s, .wait = kPatience}));
}

BlockingCache CacheOf(const BlockingClient& client, const std::string& prefix) {
  return Must(BlockingCache::Create(client, {.prefix = prefix}));
}

// Stores one value under `key`, and returns how many keys Clear removes.
std::string ClearWithValue(const BlockingCache& cache, const std::string& key = "value") {
  EXPECT_THAT(cache.Set(key, "1"), IsOk());
  return Show(cache.Clear());
}

auto IsRefused() {
  return StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("give the cache another prefix"));
}

class ClearBesideLocksTest : public ::testing::Test {
 protected:
  ClientOptions OnServer() const { return {.nodes = {server_.url()}}; }

  RedisServer server_{Durability::kNone};
};

TEST_F(ClearBesideLocksTest, SkipsALongerLockPrefixHoweverTheCacheWasCreated) {
  const BlockingClient client = LockClient(OnServer(), "shop:lock:");
  ClientOptions with_cache = OnServer();
  with_cache.cache = RedisOptions{.url = server_.url("", "/0")};
  const BlockingClient with_cache_option = LockClient(with_cache, "shop:lock:");
  const BlockingRedis separate = Must(BlockingRedis::Create({.url = server_.url()}));
  const BlockingCache caches[] = {
      CacheOf(client, "shop:"), CacheOf(with_cache_option, "shop:"),
      Must(BlockingCache::Create(client, separate, {.prefix = "shop:"})),
      Must(BlockingCache::Create(Must(client.redis()), {.prefix = "shop:"}))};
  BlockingLock lock = Hold(client);
  for (const BlockingCache& cache : caches) EXPECT_EQ(ClearWithValue(cache), "1");
  EXPECT_THAT(caches[0].Scan(), Yields(ElementsAre("lock:order")));
  EXPECT_THAT(lock.Release(), IsOk());
}

TEST_F(ClearBesideLocksTest, SkipsHoldfastsOwnKeysButNotOthersWithThatStart) {
  const BlockingClient client = LockClient(OnServer(), "lock:");
  const BlockingLock permit = Must(client.Acquire("a", {.wait = kPatience, .max_holders = 2}));
  ASSERT_THAT(client.PauseJob("report", "alice"), IsOk());
  const std::string count = server_.Command({"DBSIZE"});
  for (const char* const prefix : {"h", "holdfast:", "holdfast:guardian:"}) {
    EXPECT_EQ(ClearWithValue(CacheOf(client, prefix)), "1") << prefix;
    EXPECT_EQ(server_.Command({"DBSIZE"}), count) << prefix;
  }
}

TEST_F(ClearBesideLocksTest, WithoutALockPrefixSkipsTheLocksThatTheLibraryNames) {
  const BlockingClient client = LockClient(OnServer(), "");
  const std::string token = Hold(client).Detach();
  BlockingLock taken = Must(client.TakeOver("order", token, {.ttl = 30s}));
  EXPECT_EQ(ClearWithValue(CacheOf(client, "h")), "1");
  EXPECT_THAT(client.TakeOver("order", token), FailsAs(IsHeldByOther));

  const BlockingCache cache = CacheOf(client, "c");
  const auto clear_meanwhile = [&] {
    EXPECT_EQ(ClearWithValue(cache), "1");
    return server_.Command({"EXISTS", "compute:ca"});
  };
  EXPECT_THAT(cache.GetOrCompute("a", {}, clear_meanwhile), Yields("1"));
}

TEST_F(ClearBesideLocksTest, RefusesAnEqualPrefix) {
  const BlockingClient client = LockClient(OnServer(), "shop:");
  const BlockingCache cache = CacheOf(client, "shop:");
  EXPECT_THAT(cache.Clear(), IsRefused()) << "while the client connects";
  BlockingLock lock = Hold(client);
  EXPECT_THAT(cache.Clear(), IsRefused());
  EXPECT_THAT(lock.Release(), IsOk());
}

// A refusal from the lock client's thread would not wake the caller until the command timeout.
TEST_F(ClearBesideLocksTest, RefusesAtOnceIfTheCacheHasItsOwnConnection) {
  const BlockingClient client = LockClient(OnServer(), "shop:");
  const BlockingRedis separate =
      Must(BlockingRedis::Create({.url = server_.url(), .command_timeout = 2 * kPatience}));
  const BlockingCache cache = Must(BlockingCache::Create(client, separate, {.prefix = "shop:"}));
  const auto set_and_clear = [&] {
    EXPECT_THAT(cache.Set("value", "1"), IsOk());
    EXPECT_THAT(cache.Clear(), IsRefused());
  };
  for (int i = 0; i < 20; ++i) ASSERT_LT(TimeOf(set_and_clear), kPatience);
}

TEST_F(ClearBesideLocksTest, ACallbackOfTheLockClientDoesNotWaitForThatClient) {
  const auto observer = std::make_shared<CallOnAcquire>();
  ClientOptions options = OnServer();
  options.observer = observer;
  const BlockingClient client = LockClient(options, "shop:lock:");
  const BlockingRedis separate = Must(BlockingRedis::Create({.url = server_.url()}));
  const BlockingCache cache = Must(BlockingCache::Create(client, separate, {.prefix = "shop:"}));
  // After this call, the cache's own thread runs its event loop, and the callback can only wait.
  static_cast<void>(cache.async());
  std::atomic<bool> has_returned = false;
  observer->call = [&] {
    EXPECT_EQ(ClearWithValue(cache), "1");
    const auto compute = [] { return std::string("computed"); };
    EXPECT_THAT(cache.GetOrCompute("value", {}, compute),
                StatusIs(absl::StatusCode::kFailedPrecondition));
    EXPECT_THAT(cache.Set("value", "cached"), IsOk());
    EXPECT_EQ(cache.GetOrCompute("value", {}, compute).value_or("an error"), "cached");
    has_returned = true;
  };
  BlockingLock lock = Hold(client);
  EXPECT_TRUE(Eventually([&] { return has_returned.load(); }));
  EXPECT_THAT(lock.Release(), IsOk());
}

TEST_F(ClearBesideLocksTest, KnowsTheLocksAfterTheirClientIsClosed) {
  const BlockingClient client = LockClient(OnServer(), "shop:lock:");
  Hold(client).Detach();
  const BlockingRedis separate = Must(BlockingRedis::Create({.url = server_.url()}));
  const BlockingCache cache = Must(BlockingCache::Create(client, separate, {.prefix = "shop:"}));
  client.Close();
  EXPECT_EQ(ClearWithValue(cache), "1");
}

TEST_F(ClearBesideLocksTest, ClearsAPrefixBelowThatOfTheLocks) {
  for (const char* const key_prefix : {"", "shop:"}) {
    EXPECT_EQ(ClearWithValue(CacheOf(LockClient(OnServer(), key_prefix), "shop:cache:")), "1");
  }
}

TEST_F(ClearBesideLocksTest, SkipsNothingInAnotherDatabaseOrOnAnotherServer) {
  const RedisServer other(Durability::kNone);
  for (const std::string& url : {server_.url("", "/1"), other.url()}) {
    ClientOptions options = OnServer();
    options.cache = RedisOptions{.url = url};
    const BlockingClient client = LockClient(options, "lock:");
    EXPECT_EQ(ClearWithValue(CacheOf(client, "lock:")), "1") << url;
    EXPECT_EQ(ClearWithValue(CacheOf(client, "lo"), "ck:a"), "1") << url;
    EXPECT_EQ(ClearWithValue(CacheOf(client, "holdfast:"), "guard"), "1") << url;
  }
}

TEST_F(ClearBesideLocksTest, WholeDatabaseStillRemovesEverything) {
  const BlockingClient client = LockClient(OnServer(), "");
  Hold(client).Detach();
  EXPECT_THAT(CacheOf(client, "").Clear({.whole_database = true}), IsOk());
  EXPECT_EQ(server_.Command({"EXISTS", "order"}), "0");
}

TEST_F(ClearBesideLocksTest, OnAShardedServiceTheLocksHaveAHashTag) {
  const ShardingProxy service(server_.port());
  const BlockingClient client = LockClient({.nodes = {service.url()}}, "shop:");
  EXPECT_EQ(ClearWithValue(CacheOf(client, "shop:")), "1");
  BlockingLock lock = Hold(client);
  EXPECT_EQ(ClearWithValue(CacheOf(client, "{holdfast}")), "1");
  EXPECT_THAT(CacheOf(client, "{holdfast}shop:").Clear(), IsRefused());
  EXPECT_THAT(lock.Release(), IsOk());
}

TEST(ClearOnOneOfSeveralServersTest, SkipsTheLocks) {
  Nodes nodes(3);
  const BlockingClient client = LockClient(
      {.nodes = nodes.urls(), .cache = RedisOptions{.url = nodes[1].url()}}, "shop:lock:");
  const BlockingLock lock = Hold(client);
  ASSERT_TRUE(nodes.AwaitKey("shop:lock:order"));
  EXPECT_EQ(ClearWithValue(CacheOf(client, "shop:")), "1");
}

TEST(ClearOnASentinelGroupTest, SkipsTheLocks) {
  const SentinelServers servers;
  const BlockingClient client = LockClient({.sentinel_groups = {servers.group()}}, "shop:lock:");
  BlockingLock lock = Hold(client);
  EXPECT_EQ(ClearWithValue(CacheOf(client, "shop:")), "1");
  EXPECT_THAT(lock.Release(), IsOk());
}

TEST(ClearOnAClusterTest, TheLocksHaveTheHashTagsOfTheSeats) {
  RedisCluster cluster(3, 0);
  ClientOptions options = LockOptions(cluster);
  options.groups = 2;
  const BlockingClient client = LockClient(options, "shop:");
  std::vector<BlockingLock> locks;
  for (const char* const name : {"a", "b", "c", "d"}) locks.push_back(Hold(client, name));
  EXPECT_EQ(ClearWithValue(CacheOf(client, "shop:")), "1");
  EXPECT_EQ(ClearWithValue(CacheOf(client, "sh"), "op:a"), "1");
  EXPECT_EQ(ClearWithValue(CacheOf(client, "{"), "abc}shop:a"), "1");
  EXPECT_THAT(CacheOf(client, kSeatTags[0] + "shop:").Clear(), IsRefused());
  for (BlockingLock& lock : locks) EXPECT_THAT(lock.Release(), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::clear_locks_test
