// Clients that poll get a lock whose queue never empties (docs/protocol.md, Queues).
#include <gmock/gmock.h>

#include <chrono>
#include <future>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "holdfast/blocking_redis.h"
#include "server/lock/script_node.h"
#include "support/clients.h"
#include "support/eventually.h"
#include "support/redis_server.h"
#include "support/status_matchers.h"

namespace holdfast::testing::way_test {
namespace {

using namespace std::chrono_literals;

constexpr char kQueue[] = "holdfast:wait:lock:a";

class WayScriptTest : public ::testing::Test {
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

TEST_F(WayScriptTest, ANodeGivesWayOnceInAPeriod) {
  EXPECT_FALSE(GivesWay("0"));
  EXPECT_TRUE(GivesWay("300:50:1"));
  EXPECT_FALSE(GivesWay("300:50:1"));
  EXPECT_TRUE(GivesWay("300:60:1"));
}

TEST_F(WayScriptTest, AfterAReleaseByTokenTheFirstWaiterMustBeOlderThanThePeriod) {
  EXPECT_FALSE(GivesWay("300:100:0"));
  EXPECT_TRUE(GivesWay("300:101:0"));
}

TEST_F(WayScriptTest, TheFirstThreeWaitersThatListenAreTold) {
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

TEST_F(WayScriptTest, WaitersAreToldWhenTheWayIsOpenedAgain) {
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

TEST(WayErrorTest, TheWayIsNoWaiter) {
  RedisServer server;
  const BlockingClient client = NewClient({.nodes = {server.url()}});
  const auto lock = client.Acquire("a", {.ttl = 20s});
  server.Command({"ZADD", kQueue, "0", "way:1:300:0:1"});
  const absl::Status refusal = client.Acquire("a", {.wait = 1s}).status();
  EXPECT_THAT(std::string(refusal.message()), ::testing::HasSubstr("number 1 of 1 in"));
}

TEST(WayErrorTest, AFreeLockThatGivesWayIsNotBlamedOnAnotherProgram) {
  RedisServer server;
  const BlockingClient client = NewClient({.nodes = {server.url()}});
  server.Command({"ZADD", kQueue, "0", "way:99999999999999:300:0:1"});
  const absl::Status refusal = client.Acquire("a", {.wait = 1s}).status();
  EXPECT_THAT(std::string(refusal.message()), ::testing::HasSubstr("whose turn comes first"));
}

// The parameter is ClientOptions::fencing.
class WayTest : public ::testing::TestWithParam<bool> {};

TEST_P(WayTest, AnotherLibraryGetsALockThatIsAlwaysWanted) {
  RedisServer server;
  const auto contend = [&](const std::stop_token& stop) {
    const BlockingClient client = NewClient({.nodes = {server.url()}, .fencing = GetParam()});
    while (!stop.stop_requested()) {
      const auto lock = client.Acquire("a", {.wait = kPatience});
      ASSERT_THAT(lock, IsOk());
      std::this_thread::sleep_for(50ms);  // The work.
    }
  };
  std::vector<std::jthread> contenders(4);
  for (std::jthread& contender : contenders) contender = std::jthread(contend);
  ASSERT_TRUE(Eventually([&] { return server.Command({"ZCARD", kQueue}) == "3"; }));
  EXPECT_TRUE(Eventually([&] {
    return server.Command({"SET", "lock:a", "foreign", "NX", "PX", "100"}) == "OK";
  }));
}

INSTANTIATE_TEST_SUITE_P(Fencing, WayTest, ::testing::Bool());

}  // namespace
}  // namespace holdfast::testing::way_test
