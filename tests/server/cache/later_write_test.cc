// A write that comes while GetOrCompute computes wins over the computed value.
#include "cache/claim.h"
#include "redis/core/slots.h"
#include "server/cache/harness.h"
#include "server/redis/cluster/client.h"

namespace holdfast::testing::later_write_test {
namespace {

using Key = const std::string&;
using Writer = const BlockingCache&;

constexpr ComputeOptions kRefreshing = {.ttl = kLong, .stale_for = kLong, .wait = kPatience};

struct Write {
  const char* name;
  std::function<absl::Status(Writer, Key)> call;
  bool needs_value = false;  // The call has no effect on a missing key.
};

std::vector<Write> AllWrites() {
  return {
      {"Set", [](Writer c, Key k) { return c.Set(k, "new").status(); }},
      {"Set the same", [](Writer c, Key k) { return c.Set(k, "stale").status(); }},
      {"Set if absent",
       [](Writer c, Key k) { return c.Set(k, "new", {.only_if_absent = true}).status(); }},
      {"Set if present",
       [](Writer c, Key k) { return c.Set(k, "new", {.only_if_present = true}).status(); }},
      {"Set briefly",
       [](Writer c, Key k) {
         const absl::Status status = c.Set(k, "new", {.ttl = 1ms}).status();
         EXPECT_TRUE(Eventually([&] { return !Must(c.Exists(k)); }));
         return status;
       }},
      {"Set expired", [](Writer c, Key k) { return c.Set(k, "new", {.ttl = 0ms}).status(); }},
      {"SetMany", [](Writer c, Key k) { return c.SetMany({{"b", "1"}, {k, "stale"}}); }},
      {"SetMany ttl", [](Writer c, Key k) { return c.SetMany({{k, "stale"}}, {.ttl = kLong}); }},
      {"SetMany expired", [](Writer c, Key k) { return c.SetMany({{k, "1"}}, {.ttl = 0ms}); }},
      {"Remove", [](Writer c, Key k) { return c.Remove(k).status(); }},
      {"RemoveMany", [](Writer c, Key k) { return c.RemoveMany({"b", k, "c"}).status(); }},
      {"Clear", [](Writer c, Key) { return c.Clear().status(); }},
      {"Expire now", [](Writer c, Key k) { return c.Expire(k, 0ms).status(); }},
      {"ExpireAt past",
       [](Writer c, Key k) { return c.ExpireAt(k, system_clock::now() - 1h).status(); }},
      {"SetFields expired",
       [](Writer c, Key k) { return c.SetFields(k, {{"f", "1"}}, {.ttl = 0ms}).status(); }},
      {"Expire", [](Writer c, Key k) { return c.Expire(k, kLong / 4).status(); }, true},
      {"ExpireAt", [](Writer c, Key k) { return c.ExpireAt(k, system_clock::now() + 1h).status(); },
       true},
      {"Persist", [](Writer c, Key k) { return c.Persist(k).status(); }, true}};
}

// Computes "old" for `key`, and calls `meanwhile` during the computation.
void ComputeOld(const BlockingCache& cache, Key key, const std::function<void()>& meanwhile,
                const ComputeOptions& options = kRefreshing) {
  const auto compute = [&] {
    meanwhile();
    return "old";
  };
  EXPECT_THAT(cache.GetOrCompute(key, options, compute), Yields("old"));
}

// `computing` and `writing` share nothing but the servers, like two processes.
void ExpectEachWriteWins(const BlockingCache& computing, const BlockingCache& writing, Key key) {
  for (const Write& write : AllWrites()) {
    for (const bool stale : {false, true}) {
      SCOPED_TRACE(key + ": " + write.name + (stale ? " of a stale value" : " of a missing key"));
      Must(writing.Set(key, "stale", {.ttl = stale ? kLong / 2 : 0ms}));
      std::string written;
      ComputeOld(computing, key, [&] {
        EXPECT_THAT(write.call(writing, key), IsOk());
        written = Show(writing.Get(key));
      });
      EXPECT_EQ(Show(writing.Get(key)), write.needs_value && !stale ? "'old'" : written);
    }
  }
}

class CacheLaterWriteTest : public CacheTest {
 protected:
  // Returns a cache whose data is reached as a user with these ACL rules.
  BlockingCache CacheOfUser(const std::vector<std::string>& rules) {
    std::vector<std::string> words = {"ACL", "SETUSER", "app", "reset", "on", ">pw"};
    words.insert(words.end(), rules.begin(), rules.end());
    EXPECT_EQ(Command(words), "OK");
    const auto redis =
        Must(BlockingRedis::Create({.url = server_.url("app:pw@"), .command_timeout = kPatience}));
    return Must(BlockingCache::Create(locks_, redis, {.prefix = "p:"}));
  }

  // Starts a Set of each key in one handler, so that they are written together.
  static void SetTogether(const BlockingCache& cache, const std::vector<std::string>& keys) {
    ASSERT_THAT(cache.Ping(), IsOk());
    std::atomic<std::size_t> ended = 0;
    asio::post(cache.async().get_executor(), [&] {
      for (const std::string& key : keys) {
        cache.async().Set(key, "stale", {}, [&](const absl::StatusOr<bool>&) { ++ended; });
      }
    });
    ASSERT_TRUE(Eventually([&] { return ended == keys.size(); }));
    ASSERT_THAT(cache.Ping(), IsOk());
  }

  std::vector<std::string> RawKeys() {
    return Must(Must(redis_.Execute({"KEYS", "p:*"})).As<std::vector<std::string>>());
  }

  BlockingClient locks_ = NewClient({.nodes = {server_.url()}, .new_installation = true});
  BlockingRedis redis_ =
      Must(BlockingRedis::Create({.url = server_.url(), .command_timeout = kPatience}));
  BlockingCache computing_ = Must(BlockingCache::Create(locks_, redis_, {.prefix = "p:"}));
};

TEST_F(CacheLaterWriteTest, EachWriteWins) { ExpectEachWriteWins(computing_, cache_, "a"); }

TEST_F(CacheLaterWriteTest, EachWriteWinsOnACluster) {
  RedisCluster cluster(3, 0);
  const auto computing = Must(BlockingCache::Create(locks_, NewRedis(cluster), {.prefix = "p:"}));
  const auto writing = Must(BlockingCache::Create(NewRedis(cluster), {.prefix = "p:"}));
  for (const char* const key : {"a", "{tag}a", "a{", "a}", "{}a{b}", ""}) {
    ExpectEachWriteWins(computing, writing, key);
  }
  for (int i = 0; i < 100; ++i) {
    const std::string key = "k" + std::to_string(i);
    ComputeOld(computing, key, [] {});
    EXPECT_EQ(Show(writing.Get(key)), "'old'") << key;
  }
}

TEST_F(CacheLaterWriteTest, CountersAndHashesWin) {
  ComputeOld(computing_, "n", [&] { Must(cache_.Increment("n")); });
  ComputeOld(computing_, "m", [&] { Must(cache_.Increment("m", {.ttl = kLong})); });
  EXPECT_EQ(Stored("p:n") + Stored("p:m"), "11");
  ComputeOld(computing_, "h", [&] { Must(cache_.SetFields("h", {{"f", "1"}})); });
  EXPECT_EQ(Show(cache_.GetField("h", "f")), "'1'");
  ComputeOld(computing_, "gone", [&] {
    Must(cache_.SetFields("gone", {{"f", "1"}}, {.ttl = kLong}));
    Must(cache_.RemoveFields("gone", "f"));
  });
  EXPECT_EQ(Show(cache_.Get("gone")), "absent");
}

TEST_F(CacheLaterWriteTest, AValueOfAnotherProgramWins) {
  ComputeOld(computing_, "a", [&] { Command({"SET", "p:a", "theirs", "PX", "300000"}); });
  EXPECT_EQ(Stored("p:a"), "theirs");
  ComputeOld(computing_, "a", [&] { Command({"SET", "p:a", "newer"}); });
  EXPECT_EQ(Stored("p:a"), "newer");
}

TEST_F(CacheLaterWriteTest, ACacheWithAShorterPrefixWins) {
  const BlockingCache outer = NewCache(server_, {.prefix = "p"});
  ComputeOld(computing_, "a", [&] { Must(outer.Remove(":a")); });
  ComputeOld(computing_, "b", [&] { Must(outer.Clear()); });
  EXPECT_THAT(RawKeys(), IsEmpty());
}

TEST_F(CacheLaterWriteTest, EarlierWritesAndThoseOfOtherKeysDoNotCount) {
  Must(cache_.Remove("a"));
  ComputeOld(computing_, "a", [&] {
    Must(cache_.Remove("b"));
    Must(NewCache(server_, {.prefix = "q:"}).Clear());
  });
  EXPECT_EQ(Stored("p:a"), "old");
}

TEST_F(CacheLaterWriteTest, AStaleValueIsReplacedAlsoWithACodecOrAfterItsExpiry) {
  const CacheCodec codec = {
      .encode = [](std::string_view value) { return "v:" + std::string(value); },
      .decode = [](std::string_view stored) { return std::string(stored.substr(2)); }};
  const auto coded = Must(BlockingCache::Create(locks_, redis_, {.prefix = "p:", .codec = codec}));
  for (const char* const key : {"a", "b"}) Must(coded.Set(key, "stale", {.ttl = kLong / 2}));
  ComputeOld(coded, "a", [] {});
  ComputeOld(coded, "b", [&] { Command({"PEXPIRE", "p:b", "0"}); });
  EXPECT_EQ(Stored("p:a") + Stored("p:b"), "v:oldv:old");
}

TEST_F(CacheLaterWriteTest, ClaimsAreHiddenAndNotLeftBehind) {
  Must(cache_.Set("a", "stale", {.ttl = kLong / 2}));
  ComputeOld(computing_, "a", [&] {
    EXPECT_THAT(RawKeys(), SizeIs(3));
    EXPECT_THAT(cache_.Scan(), Yields(ElementsAre("a")));
    EXPECT_THAT(cache_.Clear(), Yields(1));
  });
  ComputeOld(computing_, "b", [] {});
  const auto fails = []() -> absl::StatusOr<std::string> { return absl::NotFoundError("none"); };
  EXPECT_FALSE(computing_.GetOrCompute("c", {}, fails).ok());
  EXPECT_THAT(RawKeys(), ElementsAre("p:b"));
}

TEST_F(CacheLaterWriteTest, TheClaimOfALongComputationIsRenewed) {
  const auto await_renewal = [&] {
    const std::vector<std::string> claims = RawKeys();
    ASSERT_THAT(claims, SizeIs(1));
    EXPECT_EQ(Command({"PERSIST", claims[0]}), "1") << "a claim expires after a crash";
    EXPECT_TRUE(Eventually([&] { return Pttl(claims[0]) > 0ms; }));
  };
  ComputeOld(computing_, "a", await_renewal, {.wait = kPatience, .lock_ttl = 2s});
  EXPECT_EQ(Stored("p:a"), "old");
}

TEST_F(CacheLaterWriteTest, SetSendsAllBeforeItsFirstReply) {
  Proxy proxy(server_.port());
  const auto redis =
      Must(BlockingRedis::Create({.url = proxy.url(), .command_timeout = kPatience}));
  const auto cache = Must(BlockingCache::Create(redis, {.prefix = "p:"}));
  ASSERT_THAT(cache.Ping(), IsOk());
  ComputeOld(computing_, "a", [&] {
    proxy.Freeze(Direction::kToClient);
    const std::jthread setting([&] { EXPECT_THAT(cache.Set("a", "new"), IsOk()); });
    EXPECT_TRUE(Eventually([&] { return RawKeys() == std::vector<std::string>{"p:a"}; }));
    proxy.Thaw();
  });
  EXPECT_EQ(Stored("p:a"), "new");
}

TEST_F(CacheLaterWriteTest, WritesOfOneTurnShareTheirDelAndWin) {
  Must(cache_.Set("b", "stale", {.ttl = kLong / 2}));
  ComputeOld(computing_, "b", [&] {
    const int before = server_.CallsOf("del");
    SetTogether(cache_, {"a", "b", "c"});
    EXPECT_EQ(server_.CallsOf("del"), before + 1);
  });
  EXPECT_EQ(Stored("p:b"), "stale");
}

TEST_F(CacheLaterWriteTest, AWriteWinsBesideOneWhoseClaimIsDenied) {
  const BlockingCache writing = CacheOfUser({"~p:a", "~p:b*", "+@all"});
  for (const char* const time : {"at the first denial", "after it"}) {
    Must(cache_.Set("b", "stale", {.ttl = kLong / 2}));
    ComputeOld(computing_, "b", [&] { SetTogether(writing, {"a", "b"}); });
    EXPECT_EQ(Stored("p:b"), "stale") << time;
  }
}

TEST_F(CacheLaterWriteTest, WritesOfOneTurnWinOnAClusterThatIsReachedAsOneServer) {
  RedisCluster cluster(1, 0);
  const auto computing = Must(BlockingCache::Create(locks_, NewRedis(cluster), {.prefix = "p:"}));
  const BlockingCache writing = NewCache(cluster[0]);
  Must(writing.Set("b", "stale", {.ttl = kLong / 2}));
  ComputeOld(computing, "b", [&] { SetTogether(writing, {"a", "b"}); });
  EXPECT_EQ(Show(writing.Get("b")), "'stale'");
}

TEST_F(CacheLaterWriteTest, WritesThatAreJoinedInASlotWin) {
  RedisCluster cluster(2, 0);
  const auto computing = Must(BlockingCache::Create(locks_, NewRedis(cluster), {.prefix = "{p}"}));
  const auto writing = Must(BlockingCache::Create(NewRedis(cluster), {.prefix = "{p}"}));
  Must(writing.Set("b", "stale", {.ttl = kLong / 2}));
  ComputeOld(computing, "b", [&] { SetTogether(writing, {"a", "b", "c"}); });
  EXPECT_EQ(Show(writing.Get("b")), "'stale'");
}

TEST_F(CacheLaterWriteTest, AWriteWinsWhileItsKeyAndItsClaimAreOnDifferentNodes) {
  RedisCluster cluster(2, 0);
  const auto computing = Must(BlockingCache::Create(locks_, NewRedis(cluster), {.prefix = "p:"}));
  const auto writing = Must(BlockingCache::Create(NewRedis(cluster), {.prefix = "p:"}));
  const int slot = SlotOf("p:a");
  for (const std::string& moved :
       {detail::ClaimOf("p:a", detail::kComputeClaim), std::string("p:a")}) {
    const int from = cluster.MasterOf(slot);
    const int to = 1 - from;
    Must(writing.Set("a", "stale", {.ttl = kLong / 2}));
    ComputeOld(computing, "a", [&] {
      cluster.BeginMigration(slot, from, to);
      const std::string port = std::to_string(cluster[to].port());
      EXPECT_EQ(cluster[from].Command({"MIGRATE", "127.0.0.1", port, moved, "0", "60000"}), "OK");
      EXPECT_THAT(writing.Set("a", "stale"), Yields(true));
      cluster.MoveKeys(slot, from, to);
      cluster.EndMigration(slot, from, to);
    });
    EXPECT_EQ(Show(writing.Get("a")), "'stale'") << moved << " had moved";
  }
}

TEST_F(CacheLaterWriteTest, JoinedWritesWinWhileOnlyTheClaimIsLeftOnItsNode) {
  RedisCluster cluster(2, 0);
  const auto computing = Must(BlockingCache::Create(locks_, NewRedis(cluster), {.prefix = "{p}"}));
  const auto writing = Must(BlockingCache::Create(NewRedis(cluster), {.prefix = "{p}"}));
  const int slot = SlotOf("{p}");
  const int from = cluster.MasterOf(slot);
  const int to = 1 - from;
  Must(writing.Set("a", "stale", {.ttl = kLong / 2}));
  ComputeOld(computing, "a", [&] {
    cluster.BeginMigration(slot, from, to);
    const std::string port = std::to_string(cluster[to].port());
    EXPECT_EQ(cluster[from].Command({"MIGRATE", "127.0.0.1", port, "{p}a", "0", "60000"}), "OK");
    SetTogether(writing, {"a", "b"});
    cluster.MoveKeys(slot, from, to);
    cluster.EndMigration(slot, from, to);
  });
  EXPECT_EQ(Show(writing.Get("a")), "'stale'");
}

// Processes of all versions must agree on the name.
TEST(ClaimTest, EndsWithTheFirstLettersThatPutItIntoTheSlotOfItsKey) {
  for (int i = 0; i < 200; ++i) {
    const std::string key = "p:" + std::to_string(i);
    std::string claim = key + ":holdfast-compute:@@@@";
    for (int number = 1; core::SlotOf(claim) != core::SlotOf(key); ++number) {
      for (int at = 0; at < 4; ++at) {
        claim[claim.size() - 4 + at] = static_cast<char>('@' + ((number >> (4 * at)) & 15));
      }
    }
    ASSERT_EQ(detail::ClaimOf(key, detail::kComputeClaim), claim);
  }
}

TEST_F(CacheLaterWriteTest, WritesKeepTheirOrderOnAServerThatKnowsNoScript) {
  server_.Stop();
  auto first = cache_.async().SetFields("h", {{"f", "first"}}, {.ttl = kLong}, asio::use_future);
  auto second = cache_.async().SetFields("h", {{"f", "second"}}, {}, asio::use_future);
  server_.Continue();
  EXPECT_THAT(first.get(), Yields(1));
  EXPECT_THAT(second.get(), Yields(0));
  EXPECT_EQ(Show(cache_.GetField("h", "f")), "'second'");
}

TEST_F(CacheLaterWriteTest, AValueOfAnotherProgramWinsOverARefreshWithoutScripts) {
  const BlockingCache cache = CacheOfUser({"~p:*", "+@all", "-@scripting"});
  for (const char* const key : {"a", "b"}) Must(cache.Set(key, "stale", {.ttl = kLong / 2}));
  ComputeOld(cache, "a", [&] { Command({"SET", "p:a", "theirs"}); });
  ComputeOld(cache, "b", [] {});
  EXPECT_EQ(Stored("p:a"), "theirs");
  EXPECT_EQ(Stored("p:b"), "old");
}

TEST_F(CacheLaterWriteTest, UsersWithFewPermissionsStillStoreAndWin) {
  const std::vector<std::string> users[] = {
      {"~p:*", "+get", "+set", "+unlink", "+del", "+pexpire", "+eval", "+evalsha"},
      {"~p:*", "+get", "+set", "+unlink"}};
  for (const std::vector<std::string>& rules : users) {
    const BlockingCache cache = CacheOfUser(rules);
    Must(cache.Remove("a"));
    ComputeOld(cache, "a", [&] { Must(cache.Remove("a")); }, {});
    EXPECT_EQ(Stored("p:a"), "(nil)");
    ComputeOld(cache, "a", [&] { Must(cache.Set("a", "new")); }, {});
    EXPECT_EQ(Stored("p:a"), "new");
    Must(cache.Remove("a"));
    ComputeOld(cache, "a", [] {}, {});
    EXPECT_EQ(Stored("p:a"), "old");
  }
}

TEST_F(CacheLaterWriteTest, ASetWinsOverARefreshIfTheUserMayNotUseDel) {
  const BlockingCache cache = CacheOfUser({"~p:*", "+@all", "-del"});
  Must(cache.Set("a", "stale", {.ttl = kLong / 2}));
  ComputeOld(cache, "a", [&] { Must(cache.Set("a", "new")); });
  EXPECT_EQ(Stored("p:a"), "new");
}

TEST_F(CacheLaterWriteTest, AUserWhoMayUseOnlyTheKeyItselfStillStores) {
  const BlockingCache cache = CacheOfUser({"~p:a", "+@all"});
  ComputeOld(cache, "a", [&] { Must(cache.Set("a", "new")); });
  EXPECT_EQ(Stored("p:a"), "new");
  EXPECT_THAT(cache.Remove("a"), Yields(true));
  ComputeOld(cache, "a", [] {});
  EXPECT_EQ(Stored("p:a"), "old");
}

}  // namespace
}  // namespace holdfast::testing::later_write_test
