// Clients that poll get a lock whose queue never empties (docs/internals/locks.md, Polling
// clients).
#include "scripts/script_node.h"
#include "server/suite.h"

namespace holdfast::testing::polling_clients_test {
namespace {

constexpr char kQueue[] = "holdfast:wait:lock:a";
constexpr char kMark[] = "holdfast:way:polled:lock:a";

class PollingClientsScriptTest : public ::testing::Test {
 protected:
  // Takes the lock, and releases it while a caller with the ticket 100 waits.
  bool GivesWay(const std::string& way) {
    node_.SetGuard("pass", kPass);
    const std::string fence = node_.Acquire({});
    node_.Command({"ZREMRANGEBYSCORE", kQueue, "0", "0"});
    node_.Command({"ZADD", kQueue, "100", kBob + ":feed:20000:" + kPass});
    EXPECT_EQ(Leave(way, fence), "-1");
    return node_.Command({"ZRANGE", kQueue, "0", "0"}).starts_with("way:");
  }
  std::string Leave(const std::string& way, const std::string& fence) {
    return node_.Run(core::kLeaveScript, {kGuard, LockKey("a"), CounterKey("a")},
                     {kAlice, "604800000", kPass, "1", "", way, fence});
  }

  ScriptNode node_;
};

TEST_F(PollingClientsScriptTest, ANodeGivesWayOnceInAPeriod) {
  EXPECT_FALSE(GivesWay("0"));
  EXPECT_TRUE(GivesWay("300:50:1"));
  EXPECT_FALSE(GivesWay("300:50:1"));
  EXPECT_TRUE(GivesWay("300:60:1"));
}

TEST_F(PollingClientsScriptTest, EvidenceIsAMarkOrTheRecordOfAJob) {
  EXPECT_FALSE(GivesWay("300:50:1:if-polled"));
  node_.Command({"SET", kMark, "1", "PX", "60000"});
  EXPECT_TRUE(GivesWay("300:50:1:if-polled"));
  node_.Command({"RENAME", kMark, "holdfast:job:lock:a"});
  EXPECT_TRUE(GivesWay("300:60:1:if-polled"));
}

TEST_F(PollingClientsScriptTest, AfterAReleaseByTokenTheFirstWaiterMustBeOlderThanThePeriod) {
  EXPECT_FALSE(GivesWay("300:100:0"));
  EXPECT_TRUE(GivesWay("300:101:0"));
}

TEST_F(PollingClientsScriptTest, TheFirstThreeWaitersThatListenAreTold) {
  std::mutex mutex;
  Words heard;
  const auto hear = [&](const Message& message) {
    const std::lock_guard lock(mutex);
    heard.push_back(message.payload.substr(0, message.payload.find(kPass)));
  };
  const auto redis = BlockingRedis::Create({.url = node_.server().url()});
  std::vector<absl::StatusOr<BlockingSubscription>> subscriptions;
  for (const std::string client : {"101", "102", "103", "104"}) {
    subscriptions.push_back(redis->Subscribe("holdfast:to:" + client, hear));
    node_.Command({"ZADD", kQueue, client, absl::StrCat(client, ":", client, ":20000:", kPass)});
  }
  ASSERT_TRUE(GivesWay("300:50:1"));
  node_.Command({"PUBLISH", "holdfast:to:104", "end"});
  ASSERT_TRUE(Eventually([&] {
    const std::lock_guard lock(mutex);
    return !heard.empty() && heard.back() == "end";
  }));
  EXPECT_THAT(heard, ::testing::ElementsAre("101:way:", "102:behind:", "103:behind:", "end"));
}

TEST_F(PollingClientsScriptTest, WaitersAreToldWhenTheWayIsOpenedAgain) {
  std::promise<std::string> heard;
  const auto redis = BlockingRedis::Create({.url = node_.server().url()});
  const auto subscription = redis->Subscribe(
      "holdfast:to:feed", [&](const Message& message) { heard.set_value(message.payload); });
  node_.Command({"ZADD", kQueue, "0", "way:1:300:0:1"});
  node_.SetGuard("pass", kPass);
  const std::string fence = node_.Acquire({});  // By a polling client.
  node_.Command({"ZADD", kQueue, "100", kBob + ":feed:20000:" + kPass});
  ASSERT_EQ(Leave("0", fence), "-1");
  std::future<std::string> notice = heard.get_future();
  ASSERT_EQ(notice.wait_for(kPatience), std::future_status::ready);
  EXPECT_THAT(notice.get(), ::testing::StartsWith(kBob + ":way:"));
}

// A poller's grant creates no counter, so the pause must, or it would not notice that grant.
TEST_F(PollingClientsScriptTest, APauseNoticesAPollerOfALockThatHadNoCounter) {
  node_.SetGuard("pass", kPass);
  ASSERT_EQ(node_.Acquire({.hint = "70", .retention = "never"}), "70");
  node_.Acquire({.names = {"b"}, .hint = "90", .retention = "never"});
  node_.Command({"ZADD", kQueue, "100", kBob + ":feed:20000:" + kPass});
  ASSERT_EQ(Leave("300:50:1", "70"), "-1");
  EXPECT_THAT(node_.Command({"ZRANGE", kQueue, "0", "0"}), ::testing::EndsWith(":300:90:1\n"));
  EXPECT_EQ(node_.Counter(), "90");
  EXPECT_EQ(node_.Acquire({.retention = "never"}), "91");
  EXPECT_EQ(node_.Counter(), "91");
}

TEST(PollingClientsErrorTest, TheWayIsNoWaiter) {
  RedisServer server;
  const BlockingClient client = NewClient({.nodes = {server.url()}});
  const auto lock = client.Acquire("a", {.ttl = 20s});
  server.Command({"ZADD", kQueue, "0", "way:1:300:0:1"});
  const absl::Status refusal = client.Acquire("a", {.wait = 1s}).status();
  EXPECT_THAT(std::string(refusal.message()), ::testing::HasSubstr("number 1 of 1 in"));
}

TEST(PollingClientsErrorTest, AFreeLockThatGivesWayIsNotBlamedOnAnotherProgram) {
  RedisServer server;
  const BlockingClient client = NewClient({.nodes = {server.url()}});
  server.Command({"ZADD", kQueue, "0", "way:99999999999999:300:0:1"});
  const absl::Status refusal = client.Acquire("a", {.wait = 1s}).status();
  EXPECT_THAT(std::string(refusal.message()), ::testing::HasSubstr("whose turn comes first"));
}

TEST(PollerFlagTest, CallersThatPollLeaveOneWhileOthersAreQueued) {
  RedisServer server;
  const BlockingClient client = NewClient({.nodes = {server.url()}});
  const auto is_marked_by = [&](const AcquireOptions& options) {
    server.Command({"DEL", kMark});
    EXPECT_TRUE(IsHeldByOther(client.Acquire("a", options).status()));
    EXPECT_THAT(client.Inspect("a"), IsOk());  // Comes after the release of the attempt.
    return server.Command({"EXISTS", kMark}) == "1";
  };
  const auto lock = client.Acquire("a", {.ttl = 30s, .auto_extend = true});
  EXPECT_FALSE(is_marked_by({}));
  const std::jthread waiter([&](const std::stop_token& stop) {
    EXPECT_FALSE(client.Acquire("a", {.wait = kWaitForever}, stop).ok());
  });
  ASSERT_TRUE(Eventually([&] { return server.Command({"ZCARD", kQueue}) == "1"; }));
  EXPECT_FALSE(is_marked_by({.wait = 1s}));
  EXPECT_TRUE(is_marked_by({}));
  EXPECT_TRUE(is_marked_by({.wait = 1s, .fair = false}));
  EXPECT_TRUE(is_marked_by({.shared = true}));
  EXPECT_TRUE(is_marked_by({.max_holders = 2}));
}

TEST(PollerFlagTest, AWaiterLeavesOneWhenAnotherLibraryHoldsTheLock) {
  RedisServer server;
  for (const Words& take : {Words{"SET", "lock:a", "x"}, Words{"HSET", "lock:a", "x", "1"}}) {
    server.Command({"DEL", "lock:a", kMark});
    server.Command(take);
    EXPECT_FALSE(NewClient({.nodes = {server.url()}}).Acquire("a", {.wait = 1s}).ok());
    EXPECT_GT(std::stoi(server.Command({"PTTL", kMark})), 500'000) << take[0];
  }
}

enum class Evidence { kOption, kOptionWithoutFencing, kNoPrefix };

class PollingClientsTest : public ::testing::TestWithParam<Evidence> {};

TEST_P(PollingClientsTest, AnotherLibraryGetsALockThatIsAlwaysWanted) {
  RedisServer server;
  ClientOptions options = {.nodes = {server.url()}};
  options.fencing = GetParam() != Evidence::kOptionWithoutFencing;
  if (GetParam() == Evidence::kNoPrefix) {
    options.key_prefix = "";
  } else {
    options.pause_for_pollers = PauseForPollers::kAlways;
  }
  const auto contend = [&](const std::stop_token& stop) {
    const BlockingClient client = NewClient(options);
    while (!stop.stop_requested()) {
      const auto lock = client.Acquire("a", {.wait = kPatience});
      ASSERT_THAT(lock, IsOk());
      std::this_thread::sleep_for(50ms);  // The work.
    }
  };
  std::vector<std::jthread> contenders(4);
  for (std::jthread& contender : contenders) contender = std::jthread(contend);
  const std::string key = options.key_prefix + "a";
  ASSERT_TRUE(Eventually([&] { return server.Command({"ZCARD", "holdfast:wait:" + key}) == "3"; }));
  EXPECT_TRUE(Eventually(
      [&] { return server.Command({"SET", key, "foreign", "NX", "PX", "100"}) == "OK"; }));
}

INSTANTIATE_TEST_SUITE_P(All, PollingClientsTest,
                         ::testing::Values(Evidence::kOption, Evidence::kOptionWithoutFencing,
                                           Evidence::kNoPrefix));

}  // namespace
}  // namespace holdfast::testing::polling_clients_test
