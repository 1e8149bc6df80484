// GetOrCompute with CacheOptions::compute_when_unavailable.
#include <list>

#include "server/cache/harness.h"

namespace holdfast::testing::outage_test {
namespace {

using Result = absl::StatusOr<std::string>;

// The timeouts of these tests are longer than the patience, so a call that waits for one is late.
constexpr std::chrono::milliseconds kNever = 10min;

// One call on a thread of its own. Its computation returns `value` when the test allows it.
class Call {
 public:
  Call(const BlockingCache& cache, const Result& value, ComputeOptions options = {.wait = kNever},
       const std::string& key = "a")
      : result_(std::async(std::launch::async, [=, this] {
          const auto compute = [&] {
            computes_ = true;
            allowed_.wait(false);
            return value;
          };
          return cache.GetOrCompute(key, options, compute, stop_.get_token());
        })) {}
  ~Call() {
    Cancel();
    Allow();
  }

  bool Computes() const {
    return Eventually([&] { return computes_.load(); });
  }
  // A negative cannot be awaited. A busy machine can only make this too lenient.
  bool Waits(std::chrono::milliseconds time = 200ms) const {
    return result_.wait_for(time) == std::future_status::timeout && !computes_;
  }
  void Cancel() { stop_.request_stop(); }

  // Returns the value, or the name of the error's code.
  std::string End() {
    Allow();
    if (result_.wait_for(kPatience) == std::future_status::timeout) return "late";
    const Result result = result_.get();
    return result.ok() ? *result : absl::StatusCodeToString(result.status().code());
  }

 private:
  void Allow() {
    allowed_ = true;
    allowed_.notify_all();
  }

  std::atomic<bool> computes_ = false;
  std::atomic<bool> allowed_ = false;
  std::stop_source stop_;
  std::future<Result> result_;
};

void Check(bool condition, const std::string& what) { EXPECT_TRUE(condition) << what; }
void Same(const std::string& actual, const std::string& expected) { EXPECT_EQ(actual, expected); }

// The operands of + may be evaluated in any order, but the elements of a list may not.
std::string InOrder(std::initializer_list<std::string> parts) {
  std::string all;
  for (const std::string& part : parts) all += part;
  return all;
}

class CacheOutageTest : public ::testing::Test {
 protected:
  static BlockingCache Over(ClientOptions locks, RedisOptions data) {
    if (data.command_timeout == RedisOptions().command_timeout) {
      data.command_timeout = data.connect_timeout = kNever;
    }
    locks.cache = std::move(data);
    return Must(BlockingCache::Create(NewImpatientClient(locks, kNoWait),
                                      {.ttl = kLong, .compute_when_unavailable = true}));
  }
  BlockingCache New() { return Over({.nodes = {locks_.url()}}, {.url = data_.url()}); }
  std::string Stored() { return data_.Command({"GET", "a"}); }

  RedisServer locks_;
  RedisServer data_;
};

TEST_F(CacheOutageTest, UsesTheLockWhileTheServersWork) {
  Call first(New(), "1");
  Check(first.Computes(), "first");
  Call second(New(), "2");
  Check(second.Waits(1'300ms), "second");
  Same(Call(New(), "3", {.wait = 0ms}).End(), "ABORTED");
  Same(InOrder({first.End(), second.End(), Stored()}), "111");
}

TEST_F(CacheOutageTest, OnlyServerIsDownAndThenInQuarantine) {
  const auto make = [&] {
    return Over({.nodes = {data_.url()}, .max_ttl = kNever}, {.url = data_.url()});
  };
  const BlockingCache cache = make();
  Same(Call(cache, "1").End(), "1");
  data_.Kill();
  Same(InOrder({Call(cache, "2").End(), Call(make(), "3").End()}), "23");
  data_.RestartEmpty();
  Same(InOrder({Call(make(), "4").End(), Stored()}), "44");
  Check(Eventually([&] { return Call(cache, "5").End() == "4"; }), "reads again");
}

// The other computation may need the event loop that the callback occupies.
TEST_F(CacheOutageTest, ACallbackOfTheLockClientDoesNotWaitForAnotherComputation) {
  const auto observer = std::make_shared<CallOnAcquire>();
  const BlockingClient client =
      NewClient({.nodes = {locks_.url()}, .new_installation = true, .observer = observer});
  data_.Kill();
  const BlockingRedis separate = Must(BlockingRedis::Create({.url = data_.url()}));
  const BlockingCache cache =
      Must(BlockingCache::Create(client, separate, {.compute_when_unavailable = true}));
  std::atomic<bool> has_own_value = false;
  observer->call = [&] {
    const Result value = cache.GetOrCompute("a", {}, [] { return std::string("own"); });
    has_own_value = value.value_or("") == "own";
  };
  Call other(cache, "other");
  ASSERT_TRUE(other.Computes());
  auto acquired = std::async(std::launch::async,
                             [&] { return client.Acquire("order", {.wait = kPatience}).status(); });
  EXPECT_TRUE(Eventually([&] { return has_own_value.load(); }));
  EXPECT_EQ(other.End(), "other");
  EXPECT_THAT(acquired.get(), IsOk());
}

TEST_F(CacheOutageTest, DataServerHangs) {
  const BlockingCache cache = Over({.nodes = {locks_.url()}}, {.url = data_.url(),
                                                               .connect_timeout = kNever,
                                                               .command_timeout = 500ms,
                                                               .offline_timeout = kNever});
  Check(Eventually([&] { return cache.Ping().ok(); }), "connected");
  data_.Stop();
  Same(InOrder({Call(cache, "1").End(), Call(cache, "2").End()}), "12");
}

TEST_F(CacheOutageTest, DataServerLoads) {
  data_.Command({"EVAL", "for i = 1, 50000 do redis.call('SET', i, i) end", "0"});
  data_.Kill();
  data_.RestartLoading(2000);
  Same(Call(New(), "1").End(), "1");
  Check(data_.Command({"GET", "a"}).starts_with("-LOADING"), "still loads");
}

TEST_F(CacheOutageTest, ServersRefuseWrites) {
  for (const char* setting : {"maxmemory", "min-replicas-to-write"}) {
    for (RedisServer* server : {&data_, &locks_}) {
      SCOPED_TRACE(setting);
      const BlockingCache cache = New();
      Same(Call(cache, "0", {.wait = kNever}, "warm").End(), "0");
      server->Command({"CONFIG", "SET", setting, "1"});
      Same(Call(cache, "1", {.stale_for = kLong, .wait = kNever}).End(), "1");
      server->Command({"CONFIG", "SET", setting, "0"});
      Same(data_.Command({"DEL", "a"}), server == &data_ ? "0" : "1");
    }
  }
  Proxy nowhere(locks_.port());
  nowhere.Refuse();
  data_.Command({"REPLICAOF", "127.0.0.1", std::to_string(nowhere.port())});
  Same(InOrder({Call(New(), "2").End(), Stored()}), "2(nil)");
}

TEST_F(CacheOutageTest, WithoutTheLockTheFirstComputationStores) {
  locks_.Kill();
  Call first(New(), "1");
  Check(first.Computes(), "first");
  Same(Call(New(), "2").End(), "2");
  Same(Stored(), "(nil)");
  Same(first.End(), "1");
  Same(Stored(), "1");
}

TEST_F(CacheOutageTest, WithoutTheLockALaterWriteWins) {
  locks_.Kill();
  const BlockingCache cache = New();
  Call before(cache, "old");
  Check(before.Computes() && cache.Remove("a").ok(), "before");
  Call after(cache, "new");
  Check(after.Computes(), "does not follow the older computation");
  Same(before.End(), "old");
  Same(Stored(), "(nil)");
  Same(after.End(), "new");
  Same(Stored(), "new");
}

TEST_F(CacheOutageTest, WithoutTheLockAndScriptsNothingIsStored) {
  locks_.Kill();
  data_.Command({"ACL", "SETUSER", "u", "on", ">p", "~*", "+@all", "-@scripting"});
  Same(Call(Over({.nodes = {locks_.url()}}, {.url = data_.url("u:p@")}), "1").End(), "1");
  Same(data_.Command({"KEYS", "a*"}), "");
}

TEST_F(CacheOutageTest, CallersShareOneComputation) {
  data_.Kill();
  const BlockingCache cache = New();
  Call leader(cache, "1");
  Check(leader.Computes(), "leader");
  Call follower(cache, "2", {.wait = 0ms}), cancelled(cache, "3");
  Check(follower.Waits(1s) && cancelled.Waits(), "followers");
  Same(Call(cache, "4", {}, "b").End(), "4");
  cancelled.Cancel();
  Same(cancelled.End(), "CANCELLED");
  Same(leader.End(), "1");
  Same(follower.End(), "1");
}

TEST_F(CacheOutageTest, FollowersShareErrorsButNotCancellations) {
  data_.Kill();
  const BlockingCache cache = New();
  for (const absl::Status& error : {absl::NotFoundError(""), absl::CancelledError()}) {
    Call leader(cache, error);
    Check(leader.Computes(), "leader");
    Call follower(cache, "own");
    Check(follower.Waits(1s), "follower");
    leader.End();
    Same(follower.End(), absl::IsCancelled(error) ? "own" : "NOT_FOUND");
  }
}

TEST_F(CacheOutageTest, AfterAnExceptionAllFollowersComputeAtOnce) {
  for (RedisServer* const server : {&locks_, &data_}) {
    server->Kill();
    const BlockingCache cache = New();
    const std::string key = server->address();
    std::list<Call> followers;
    const auto throw_with_followers = [&]() -> Result {
      for (int i = 0; i < 5; ++i) {
        followers.emplace_back(cache, absl::NotFoundError(""), ComputeOptions{.wait = kNever}, key);
      }
      Check(followers.back().Waits(2s), "followers");
      throw std::runtime_error("statement timeout");
    };
    EXPECT_THROW(cache.GetOrCompute(key, {}, throw_with_followers).IgnoreError(),
                 std::runtime_error);
    for (const Call& follower : followers) ASSERT_TRUE(follower.Computes());
  }
}

TEST_F(CacheOutageTest, AfterACancellationOnlyFollowersWithTimeLeftFollowAgain) {
  data_.Kill();
  const BlockingCache cache = New();
  for (const std::chrono::milliseconds wait : {0ms, kNever}) {
    Call leader(cache, absl::CancelledError());
    Check(leader.Computes(), "leader");
    Call first(cache, "1", {.wait = wait}), second(cache, "2", {.wait = wait});
    Check(first.Waits(1s) && second.Waits(), "followers");
    leader.End();
    if (wait == 0ms) {
      Check(first.Computes() && second.Computes(), "both compute");
    } else {
      Check(Eventually([&] { return !first.Waits(0ms) || !second.Waits(0ms); }), "one computes");
      Check(first.Waits() || second.Waits(), "the other one follows");
    }
  }
}

TEST_F(CacheOutageTest, FollowersLeaveWithTheStaleValueOrAfterMaxHold) {
  locks_.Kill();
  data_.Command({"SET", "a", "stale", "EX", "300"});
  const BlockingCache cache = New();
  Call refresher(cache, "1", {.stale_for = kLong});
  Call hanging(cache, "2", {.lock_ttl = 300ms, .max_hold = 300ms}, "b");
  Check(refresher.Computes() && hanging.Computes(), "leaders");
  Same(Call(cache, "3", {.stale_for = kLong, .wait = 0ms}).End(), "stale");
  Same(Call(cache, "4", {}, "b").End(), "4");
  Same(refresher.End(), "1");
  Same(Stored(), "1");
}

TEST_F(CacheOutageTest, ServerGoesAwayDuringAComputationAndAWait) {
  for (const bool of_locks : {true, false}) {
    RedisServer locks, data;
    const auto make = [&] { return Over({.nodes = {locks.url()}}, {.url = data.url()}); };
    const BlockingCache cache = make();
    Call holder(cache, "1");
    Check(holder.Computes(), "holder");
    Call near(cache, "2"), far(make(), "3");
    Check(near.Waits() && far.Waits(), "waiters");
    (of_locks ? locks : data).Kill();
    Same(far.End(), "3");
    Check(near.Waits(1s), "follows the holder");
    Same(holder.End(), "1");
    Same(near.End(), "1");
  }
}

TEST_F(CacheOutageTest, SlowFirstConnectionIsNoOutage) {
  for (const bool of_locks : {true, false}) {
    data_.Command({"DEL", "a"});
    Proxy slow((of_locks ? locks_ : data_).port());
    slow.Freeze();
    Call call(Over({.nodes = {of_locks ? slow.url() : locks_.url()},
                    .connect_timeout = kNever,
                    .command_timeout = 500ms,
                    .membership = "m"},
                   {.url = of_locks ? data_.url() : slow.url()}),
              "1");
    Check(call.Waits(1s), "connects");
    slow.Thaw();
    Check(call.Computes(), "computes");
    Same(locks_.Command({"EXISTS", "lock:compute:a"}), "1");
    Same(call.End(), "1");
  }
}

TEST_F(CacheOutageTest, MistakesStayErrors) {
  Same(Call(Over({.nodes = {locks_.url()}}, {.url = data_.url("no:body@")}), "1").End(),
       "PERMISSION_DENIED");
  Same(Call(Over({.nodes = {locks_.url("no:body@")}}, {.url = data_.url()}), "1").End(),
       "PERMISSION_DENIED");
  Same(Call(New(), "1", {.wait = kNever}, "warm").End(), "1");
  Same(
      Call(Over({.nodes = {locks_.url()}, .membership = "other"}, {.url = data_.url()}), "1").End(),
      "FAILED_PRECONDITION");
  data_.Command({"LPUSH", "a", "x"});
  Same(Call(New(), "1").End(), "FAILED_PRECONDITION");
}

TEST_F(CacheOutageTest, ClusterIsDownInPartOrAsAWhole) {
  RedisCluster cluster(3, 0);
  const std::vector<std::string> urls = cluster.urls();
  const BlockingCache cache = Over({.nodes = {locks_.url()}}, {.cluster = urls});
  Same(Call(cache, "1").End(), "1");
  const int owner = cluster.MasterOf("a");
  cluster.Kill(owner);
  Same(Call(cache, "2").End(), "2");
  for (const int other : {1, 2}) cluster.Kill((owner + other) % 3);
  Same(Call(cache, "3").End(), "3");
  Same(Call(Over({.clusters = {urls}}, {.cluster = urls}), "4").End(), "4");
  Same(Call(Over({.clusters = {urls}}, {.url = data_.url()}), "5").End(), "5");
}

}  // namespace
}  // namespace holdfast::testing::outage_test
