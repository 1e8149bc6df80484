// The commands of one slot keep their order, whatever redirects or delays some of them.
#include "holdfast/cache.h"
#include "net/parsed_reply.h"
#include "redis/cluster/joined_commands.h"
#include "server/redis/cluster/client.h"

namespace holdfast::testing::order_test {
namespace {

using Texts = std::vector<std::string>;

Texts TextsOf(const std::vector<absl::StatusOr<Reply>>& replies) {
  Texts texts;
  for (const auto& reply : replies) texts.push_back(TextOf(reply));
  return texts;
}

// The keys {u}moved and {u}left are in a slot of master `from_`.
class SlotOrderTest : public ::testing::Test {
 protected:
  SlotOrderTest() {
    EXPECT_EQ(Do({"MSET", "{u}moved", "old", "{u}left", "old"}), "OK");
    EXPECT_TRUE(Eventually([this] { return NodesOf(redis_).size() == 2; }));
  }

  std::string Do(Command command) { return TextOf(redis_.Execute(std::move(command))); }
  RedisServer& source() { return cluster_[from_]; }
  RedisServer& target() { return cluster_[1 - from_]; }

  void MoveHalf() {
    cluster_.BeginMigration(slot_, from_, 1 - from_);
    const std::string port = std::to_string(target().port());
    ASSERT_EQ(source().Command({"MIGRATE", "127.0.0.1", port, "{u}moved", "0", "60000"}), "OK");
  }
  void MoveRest() {
    cluster_.MoveKeys(slot_, from_, 1 - from_);
    cluster_.EndMigration(slot_, from_, 1 - from_);
  }

  std::future<Texts> Start(Batch batch) {
    return std::async(std::launch::async,
                      [this, batch = std::move(batch)] { return TextsOf(redis_.Pipeline(batch)); });
  }
  bool AwaitError(const std::string& code) {
    return Eventually([&] { return ErrorsOf(source(), code) > 0; });
  }

  RedisCluster cluster_{2, 0};
  const int slot_ = SlotOf("{u}");
  const int from_ = cluster_.MasterOf(slot_);
  BlockingRedis redis_ = NewRedis(cluster_);
};

TEST_F(SlotOrderTest, AWriteWaitsForACommandWhoseKeysAreApart) {
  MoveHalf();
  auto replies = Start(Batch().Add({"DEL", "{u}moved", "{u}left"}).Add({"SET", "{u}left", "new"}));
  ASSERT_TRUE(AwaitError("TRYAGAIN"));
  MoveRest();
  EXPECT_THAT(replies.get(), ElementsAre("2", "OK"));
  EXPECT_EQ(Do({"GET", "{u}left"}), "new");
}

TEST_F(SlotOrderTest, AReadSeesTheWriteBeforeItAndNoLaterOne) {
  MoveHalf();
  auto replies = Start(Batch()
                           .Add({"EXISTS", "{u}moved", "{u}left"})
                           .Add({"GET", "{u}left"})
                           .Add({"DEL", "{u}moved", "{u}left"})
                           .Add({"GET", "{u}left"}));
  ASSERT_TRUE(AwaitError("TRYAGAIN"));
  MoveRest();
  EXPECT_THAT(replies.get(), ElementsAre("2", "old", "2", "(nil)"));
}

TEST_F(SlotOrderTest, AFlagIsNotSetBeforeItsData) {
  MoveHalf();
  ASSERT_EQ(target().Command({"CLIENT", "PAUSE", "600000", "WRITE"}), "OK");
  auto replies = Start(Batch().Add({"SET", "{u}moved", "data"}).Add({"SET", "{u}left", "ready"}));
  EXPECT_TRUE(Eventually(
      [this] { return target().Command({"INFO", "clients"}).contains("blocked_clients:1"); }));
  EXPECT_EQ(source().Command({"GET", "{u}left"}), "old");
  target().Command({"CLIENT", "UNPAUSE"});
  EXPECT_THAT(replies.get(), ElementsAre("OK", "OK"));
}

TEST_F(SlotOrderTest, CallsAndTransactionsOfOneCallerKeepTheirOrder) {
  DrivenRedis redis(ClusterOptions(cluster_.urls()));
  ASSERT_TRUE(redis.AwaitReady());
  MoveHalf();
  const auto replies = redis.Start({"MSET", "{u}moved", "1", "{u}left", "1"});
  ASSERT_TRUE(redis.RunUntil([&] { return ErrorsOf(source(), "TRYAGAIN") > 0; }));
  redis.Start({"APPEND", "{u}left", "2"}, replies);
  redis->Transaction(Batch().Add({"APPEND", "{u}left", "3"}),
                     [](const auto& executed) { EXPECT_THAT(executed, IsOk()); });
  redis->Run(Script("return redis.call('APPEND', KEYS[1], '4')"), {"{u}left"}, {},
             [](const auto& reply) { EXPECT_THAT(reply, IsOk()); });
  redis.Start({"GET", "{u}left"}, replies);
  ASSERT_TRUE(redis.RunUntil([&] { return ErrorsOf(source(), "TRYAGAIN") > 1; }));
  MoveRest();
  ASSERT_TRUE(redis.RunUntil([&] { return replies->size() == 3; }));
  EXPECT_THAT(TextsOf(*replies), ElementsAre("OK", "2", "1234"));
}

TEST_F(SlotOrderTest, ABlockedCallerHoldsUpNoOtherThread) {
  MoveHalf();
  auto removed =
      std::async(std::launch::async, [this] { return Do({"DEL", "{u}moved", "{u}left"}); });
  ASSERT_TRUE(AwaitError("TRYAGAIN"));
  EXPECT_THAT(Start(Batch().Add({"APPEND", "{u}left", "!"})).get(), ElementsAre("4"));
  MoveRest();
  EXPECT_EQ(removed.get(), "2");
}

TEST_F(SlotOrderTest, ABlockedCallerOfTheCacheHoldsUpNoOtherThread) {
  const auto cache = BlockingCache::Create(redis_, {.prefix = "{u}"}).value();
  MoveHalf();
  auto read = std::async(std::launch::async, [&] { return cache.GetMany({"left", "missing"}); });
  auto set =
      std::async(std::launch::async, [&] { return cache.SetMany({{"a", "1"}, {"b", "1"}}); });
  ASSERT_TRUE(AwaitError("TRYAGAIN"));
  ASSERT_TRUE(Eventually([this] { return ErrorsOf(target(), "TRYAGAIN") > 0; }));
  EXPECT_THAT(cache.Set("moved", "new"), IsOk());
  EXPECT_EQ(cache.Get("moved").value(), "new");
  MoveRest();
  EXPECT_THAT(read.get(), IsOk());
  EXPECT_THAT(set.get(), IsOk());
}

TEST_F(SlotOrderTest, ABlockingCallFollowsAnAsynchronousOne) {
  MoveHalf();
  auto removed = redis_.async().Execute({"DEL", "{u}moved", "{u}left"}, asio::use_future);
  auto set = std::async(std::launch::async, [this] { return Do({"SET", "{u}left", "new"}); });
  ASSERT_TRUE(Eventually([this] { return ErrorsOf(source(), "TRYAGAIN") > 3; }));
  MoveRest();
  EXPECT_EQ(TextOf(removed.get()), "2");
  EXPECT_EQ(set.get(), "OK");
  EXPECT_EQ(Do({"GET", "{u}left"}), "new");
}

TEST_F(SlotOrderTest, AComputedValueThatWaitsToBeStoredHoldsUpNoRead) {
  RedisServer lock_server;
  const auto cache =
      BlockingCache::Create(NewClient({.nodes = {lock_server.url()}, .new_installation = true}),
                            redis_, {.prefix = "{u}"})
          .value();
  MoveHalf();
  auto computed = std::async(std::launch::async, [&] {
    return cache.GetOrCompute("new", {}, [] { return std::string("1"); });
  });
  ASSERT_TRUE(Eventually([this] { return ErrorsOf(target(), "TRYAGAIN") > 0; }));
  EXPECT_EQ(cache.Get("left").value(), "old");
  MoveRest();
  EXPECT_THAT(computed.get(), IsOk());
  EXPECT_EQ(cache.Get("new").value(), "1");
}

// The first MOVED corrects the client's map, while other commands are still on their way back.
TEST_F(SlotOrderTest, ANewCommandDoesNotPassThoseThatWentToTheOldOwner) {
  constexpr int kCommands = 20'000;
  DrivenRedis redis(ClusterOptions(cluster_.urls()));
  ASSERT_THAT(redis.Execute({"GET", "{u}left"}), IsOk());
  cluster_.MigrateSlot(slot_, from_, 1 - from_);
  const auto replies = std::make_shared<DrivenRedis::Replies>();
  for (int i = 1; i <= kCommands; ++i) {
    redis.Start({"RPUSH", "{u}list", i}, replies);
    if (i > kCommands / 2) redis.io().poll_one();
  }
  ASSERT_TRUE(redis.RunUntil([&] { return replies->size() == kCommands; }));
  const auto list =
      redis_.Execute({"LRANGE", "{u}list", 0, -1}).value().As<std::vector<int>>().value();
  EXPECT_EQ(list.size(), kCommands);
  EXPECT_TRUE(std::ranges::is_sorted(list));
}

TEST_F(SlotOrderTest, CommandsForAMovedKeyFollowAskTogether) {
  constexpr int kCommands = 500;
  MoveHalf();
  Batch batch;
  for (int i = 1; i <= kCommands; ++i) batch.Add({"INCR", "{u}count"});
  const Texts replies = Start(std::move(batch)).get();
  for (int i = 1; i <= kCommands; ++i) ASSERT_EQ(replies[i - 1], std::to_string(i));
  EXPECT_EQ(ErrorsOf(source(), "ASK"), kCommands) << "none was sent to the source twice";
}

TEST_F(SlotOrderTest, ACommandFailsInTimeBehindOneThatWaits) {
  RedisOptions options = ClusterOptions(cluster_.urls());
  options.command_timeout = 1s;
  const BlockingRedis redis = NewRedis(options);
  ASSERT_TRUE(Eventually([&] { return redis.Execute({"GET", "{u}left"}).ok(); }));
  MoveHalf();
  Batch batch;
  for (int i = 0; i < 1'000; ++i) {
    batch.Add({"DEL", "{u}moved", "{u}left", "{u}" + std::to_string(i)});
  }
  for (const auto& reply : redis.Pipeline(std::move(batch))) {
    ASSERT_THAT(reply, Not(IsOk()));
    ASSERT_TRUE(IsUnreachable(reply.status())) << reply.status();
  }
}

TEST_F(SlotOrderTest, CommandsBehindOneThatWaitsAreLimitedAndCancelled) {
  RedisOptions options = ClusterOptions(cluster_.urls());
  options.max_queued = 10;
  DrivenRedis redis(options);
  ASSERT_TRUE(redis.AwaitReady());
  MoveHalf();
  const auto replies = redis.Start({"DEL", "{u}moved", "{u}left"});
  std::size_t started = 1;
  ASSERT_TRUE(redis.RunUntil([&] {
    redis.Start({"SET", "{u}left", "new"}, replies);
    ++started;
    while (redis.io().poll() > 0) continue;
    return !replies->empty();
  }));
  EXPECT_THAT(replies->front(), StatusIs(absl::StatusCode::kResourceExhausted));
  redis->Disconnect();
  ASSERT_TRUE(redis.RunUntil([&] { return replies->size() == started; }));
  EXPECT_THAT(replies->back(), StatusIs(absl::StatusCode::kCancelled));
  EXPECT_EQ(source().Command({"GET", "{u}left"}), "old");
}

TEST_F(SlotOrderTest, WithoutMultiAnOvertakenCommandFailsAndLaterOnesWait) {
  for (const int node : {0, 1}) cluster_[node].Command({"ACL", "SETUSER", "default", "-multi"});
  const auto batch = Batch().Add({"SET", "{u}moved", "new"}).Add({"SET", "{u}left", "new"});
  MoveHalf();
  const auto replies = redis_.Pipeline(batch);
  EXPECT_THAT(replies[0], StatusIs(absl::StatusCode::kAborted, HasSubstr("overtaken")));
  EXPECT_TRUE(WasNotSent(replies[0].status()));
  EXPECT_EQ(TextOf(replies[1]), "OK");
  EXPECT_THAT(TextsOf(redis_.Pipeline(batch)), ElementsAre("OK", "OK"));
  EXPECT_EQ(Do({"GET", "{u}moved"}), "new");
}

// Writes to different keys of a slot travel in a transaction, which their caller must not notice.
using JoinedCommandsTest = SlotOrderTest;

TEST_F(JoinedCommandsTest, ALongPipelineTakesFewRoundTrips) {
  Batch batch;
  for (int i = 0; i < 2'500; ++i) batch.Add({"SET", "{u}" + std::to_string(i), i});
  EXPECT_THAT(Start(std::move(batch)).get(), Each("OK"));
  EXPECT_EQ(source().CallsOf("exec"), 3);
}

TEST_F(JoinedCommandsTest, AWriteOfTheCacheNeedsNoTransaction) {
  const auto cache = BlockingCache::Create(redis_, {.prefix = "{u}"}).value();
  for (int i = 0; i < 10; ++i) ASSERT_THAT(cache.Set("a", "1"), IsOk());
  EXPECT_EQ(source().CallsOf("del"), 10);
  EXPECT_EQ(source().CallsOf("multi"), 0);
}

TEST_F(JoinedCommandsTest, ReadsAndWritesToOneKeyAreNotJoined) {
  auto replies = Start(Batch()
                           .Add({"INCR", "{u}n"})
                           .Add({"INCR", "{u}n"})
                           .Add({"GET", "{u}left"})
                           .Add({"GET", "{u}n"}));
  EXPECT_THAT(replies.get(), ElementsAre("1", "2", "old", "2"));
  EXPECT_EQ(source().CallsOf("multi"), 0);
}

TEST_F(JoinedCommandsTest, EachCommandHasItsOwnError) {
  for (const Command& wrong : {Command("INCR", "{u}left"), Command("SET", "{u}left")}) {
    Do({"DEL", "{u}a", "{u}b"});
    auto replies = Start(Batch().Add({"INCR", "{u}a"}).Add(wrong).Add({"INCR", "{u}b"}));
    EXPECT_THAT(replies.get(), ElementsAre("1", StartsWith("-ERR"), "1"));
  }
}

TEST_F(JoinedCommandsTest, AFullServerStillDeletes) {
  ASSERT_EQ(source().Command({"CONFIG", "SET", "maxmemory", "1"}), "OK");
  auto replies =
      Start(Batch().Add({"DEL", "{u}moved"}).Add({"SET", "{u}a", 1}).Add({"DEL", "{u}left"}));
  EXPECT_THAT(replies.get(), ElementsAre("1", StartsWith("-OOM"), "1"));
}

TEST_F(JoinedCommandsTest, AScriptsOwnErrorIsNoRedirection) {
  const Command script = {"EVAL", "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])",
                          1, "{u}runs", "CLUSTERDOWN The cluster is down"};
  auto replies = Start(Batch().Add({"SET", "{u}a", 1}).Add(script).Add({"GET", "{u}runs"}));
  EXPECT_THAT(replies.get(), ElementsAre("OK", StartsWith("-CLUSTERDOWN"), "1"));
}

TEST_F(JoinedCommandsTest, AScriptFindsADeletedKeyWhereItBelongsNow) {
  const auto batch = Batch()
                         .Add({"DEL", "{u}moved"})
                         .Add({"SET", "{u}left", "new"})
                         .Add({"EVAL", "return redis.call('SET', KEYS[1], 'new')", 1, "{u}moved"});
  EXPECT_THAT(Start(batch).get(), ElementsAre("1", "OK", "OK"));
  EXPECT_EQ(source().CallsOf("exec"), 1);
  cluster_.BeginMigration(slot_, from_, 1 - from_);
  EXPECT_THAT(Start(batch).get(), ElementsAre("1", "OK", "OK"));
  EXPECT_EQ(Do({"GET", "{u}moved"}), "new");
}

// Before Redis 7, EXEC answers ASK if any key of the transaction has moved.
TEST(JoinedRepliesTest, TheRedirectionOfExecBelongsToNoRequest) {
  const wire::Request transaction = {.commands = {"MULTI", {"INCR", "a"}, "EXEC"}};
  const wire::Request command = {.commands = {{"INCR", "b"}}};
  const wire::Replies replies = {Parsed("+OK\n"), Parsed("+QUEUED\n"), Parsed("+QUEUED\n"),
                                 Parsed("-ASK 1 other:1\n")};
  cluster::JoinedReplies joined(replies);
  EXPECT_FALSE(joined.Next(transaction).has_value());
  EXPECT_FALSE(joined.Next(command).has_value());
}

TEST_F(JoinedCommandsTest, ALostScriptDoesNotRunAfterALaterWriteToItsSlot) {
  DrivenRedis redis(ClusterOptions(cluster_.urls()));
  const Script script("return redis.call('INCR', KEYS[1])");
  const auto run_before_flag = [&] {
    std::optional<absl::Status> status;
    redis->Run(script, {"{u}data"}, {}, [&](const auto& reply) { status = reply.status(); });
    EXPECT_THAT(redis.Execute({"SET", "{u}flag", 1}), IsOk());
    EXPECT_TRUE(redis.RunUntil([&] { return status.has_value(); }));
    return *status;
  };
  EXPECT_THAT(run_before_flag(), IsOk());
  source().Command({"SCRIPT", "FLUSH"});
  EXPECT_THAT(run_before_flag(), StatusIs(absl::StatusCode::kAborted));
  EXPECT_THAT(run_before_flag(), IsOk());
}

TEST_F(JoinedCommandsTest, ABlockingCommandStillBlocks) {
  auto replies = Start(Batch()
                           .Add({"SET", "{u}a", 1})
                           .Add({"SET", "{u}b", 1})
                           .Add({"BLMOVE", "{u}in", "{u}out", "LEFT", "LEFT", 0}));
  EXPECT_TRUE(Eventually(
      [this] { return source().Command({"INFO", "clients"}).contains("blocked_clients:1"); }));
  source().Command({"RPUSH", "{u}in", "job"});
  EXPECT_THAT(replies.get(), ElementsAre("OK", "OK", "job"));
}

TEST_F(JoinedCommandsTest, TheLimitsApplyToEachReply) {
  RedisOptions options = ClusterOptions(cluster_.urls());
  options.max_reply_bytes = 100'000;
  options.max_reply_elements = 1;
  const std::string value(options.max_reply_bytes, 'x');
  Batch batch;
  for (int i = 0; i < 5; ++i) {
    const std::string key = "{u}" + std::to_string(i);
    batch.Add({"SET", key, value}).Add({"MGET", key});
  }
  const auto replies = NewRedis(options).Pipeline(std::move(batch));
  ASSERT_THAT(replies, Each(IsOk()));
  EXPECT_EQ((*replies.back())[0].text(), value);
  EXPECT_EQ(source().CallsOf("exec"), 1);
}

TEST_F(JoinedCommandsTest, EachTransactionGetsItsOwnReplies) {
  DrivenRedis redis(ClusterOptions(cluster_.urls()));
  ASSERT_TRUE(redis.AwaitReady());
  Texts results;
  asio::post(redis.io(), [&] {
    for (const char* key : {"{u}a", "{u}b", "{u}a"}) {
      redis->Transaction(Batch().Add({"INCR", key}).Add({"INCR", "{u}all"}),
                         [&](const absl::StatusOr<std::vector<Reply>>& replies) {
                           std::string text;
                           for (const Reply& reply : replies.value()) text += TextOf(reply);
                           results.push_back(text);
                         });
    }
  });
  ASSERT_TRUE(redis.RunUntil([&] { return results.size() == 3; }));
  EXPECT_THAT(results, ElementsAre("11", "12", "23"));
  EXPECT_EQ(source().CallsOf("exec"), 1);
}

TEST(OneMasterOrderTest, CommandsOfAllSlotsAndWithoutKeysStayInOrder) {
  RedisCluster cluster(1, 0);
  const auto replies = NewRedis(cluster).Pipeline(Batch()
                                                      .Add({"SET", "{u}a", 1})
                                                      .Add({"SET", "{u}b", 1})
                                                      .Add({"FLUSHDB"})
                                                      .Add({"SET", "{u}c", 1})
                                                      .Add({"DBSIZE"}));
  EXPECT_THAT(TextsOf(replies), ElementsAre("OK", "OK", "OK", "OK", "1"));
}

TEST(FailoverOrderTest, CommandsThatWaitForANewMasterStayInOrder) {
  RedisCluster cluster(3, 1);
  RedisOptions options = ClusterOptions(cluster.urls());
  options.command_timeout = kPatience;
  DrivenRedis redis(options);
  const std::string key = KeyIn(100);
  ASSERT_THAT(redis.Execute({"APPEND", key, "0"}), IsOk());
  ASSERT_TRUE(Eventually([&] { return cluster[3].Command({"DBSIZE"}) == "1"; }));
  cluster.Kill(0);
  ASSERT_TRUE(redis.AwaitEvent(ConnectionEvent::Kind::kError));
  // Commands that began at different times would each have their own pause between retries.
  const auto replies = std::make_shared<DrivenRedis::Replies>();
  std::size_t started = 0;
  ASSERT_TRUE(redis.RunUntil([&] {
    redis.Start({"APPEND", key, "x"}, replies);
    ++started;
    redis.io().run_for(5ms);
    return !replies->empty();
  }));
  ASSERT_TRUE(redis.RunUntil([&] { return replies->size() == started; }));
  for (std::size_t i = 0; i < started; ++i) ASSERT_EQ(TextOf((*replies)[i]), std::to_string(i + 2));
}

// Each round overwrites the keys of one user several times, without waiting in between.
class Rounds {
 public:
  static constexpr int kUsers = 8;

  explicit Rounds(DrivenRedis& redis)
      : redis_(redis), cache_(Cache::Create(*redis, {.prefix = "cache:"}).value()) {}

  static std::string TagOf(int user) { return "{user" + std::to_string(user) + "}"; }
  int writes() const { return writes_; }

  void Run(int round) {
    const std::string value = std::to_string(round);
    for (int user = 0; user < kUsers; ++user) {
      StartPipeline(TagOf(user), value);
      StartCacheWrites(TagOf(user), value);
    }
    ASSERT_TRUE(redis_.RunUntil([this] { return pending_ == 0; }));
  }

 private:
  void StartPipeline(const std::string& tag, const std::string& value) {
    Batch batch;
    batch.Add({"DEL", tag + "cart", tag + "total"});
    batch.Add({"SET", tag + "cart", value});
    batch.Add({"SET", tag + "total", value});
    batch.Add({"APPEND", tag + "cart", "!"});
    batch.Add({"GET", tag + "cart"});
    writes_ += 4;
    ++pending_;
    redis_->Pipeline(std::move(batch), [this, value](const auto& replies) {
      const std::string removed = value == "0" ? "0" : "2";
      const std::string length = std::to_string(value.size() + 1);
      EXPECT_THAT(TextsOf(replies), ElementsAre(removed, "OK", "OK", length, value + "!"));
      --pending_;
    });
  }

  void StartCacheWrites(const std::string& tag, const std::string& value) {
    const auto expect_ok = [this](const auto& result) {
      EXPECT_THAT(result, IsOk());
      --pending_;
    };
    writes_ += 4;
    pending_ += 5;
    cache_.RemoveMany({tag + "a", tag + "b"}, expect_ok);
    cache_.SetMany({{tag + "a", "early"}, {tag + "b", "early"}}, {.ttl = 1h}, expect_ok);
    cache_.Set(tag + "b", value, {}, expect_ok);
    cache_.Set(tag + "a", value, {}, expect_ok);
    cache_.Get(tag + "a", [this, value](const absl::StatusOr<std::optional<std::string>>& read) {
      EXPECT_EQ(read.value_or("an error"), value);
      --pending_;
    });
  }

  DrivenRedis& redis_;
  const Cache cache_;
  int pending_ = 0;
  int writes_ = 0;
};

TEST(ReshardOrderTest, NoWriteOfAPipelineOrTheCacheIsLostOrReordered) {
  RedisCluster cluster(2, 0);
  RedisOptions options = ClusterOptions(cluster.urls());
  options.command_timeout = kPatience;
  DrivenRedis redis(options);
  Rounds rounds(redis);
  std::atomic<int> moves = 0;
  std::jthread reshard([&](const std::stop_token& stop) {
    for (; !stop.stop_requested(); ++moves) {
      const int slot = SlotOf(Rounds::TagOf(moves % Rounds::kUsers));
      const int from = cluster.MasterOf(slot);
      cluster.BeginMigration(slot, from, 1 - from);
      while (cluster.MoveKeys(slot, from, 1 - from, 1) > 0) Yield();
      cluster.EndMigration(slot, from, 1 - from);
    }
  });
  for (int round = 0; rounds.writes() < 10'000 || moves < 2 * Rounds::kUsers; ++round) {
    rounds.Run(round);
    if (HasFailure()) break;
  }
  reshard.request_stop();
  reshard.join();
  const int refusals = ErrorsOf(cluster[0], "TRYAGAIN") + ErrorsOf(cluster[1], "TRYAGAIN");
  EXPECT_GT(refusals, 0);
  printf("[ FIGURES  ] %d writes, %d moves of a slot, %d times TRYAGAIN\n", rounds.writes(),
         moves.load(), refusals);
}

}  // namespace
}  // namespace holdfast::testing::order_test
