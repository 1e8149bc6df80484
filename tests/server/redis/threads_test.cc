// Clients in several threads, and in a forked child.
#include "server/fixtures.h"
#include "server/redis/harness.h"

namespace holdfast::testing::threads_test {
namespace {

class RedisThreadsTest : public ::testing::Test {
 protected:
  RedisServer server_{Durability::kNone};
};

TEST_F(RedisThreadsTest, EightThreadsOnALoopOfFour) {
  asio::io_context io;
  auto work = asio::make_work_guard(io);
  std::vector<std::thread> loop;
  for (int i = 0; i < 4; ++i) loop.emplace_back([&io] { io.run(); });
  auto redis = Redis::Create(io.get_executor(), Prompt(server_.url()));
  ASSERT_THAT(redis, IsOk());
  std::atomic<int> answered = 0;
  std::vector<std::thread> users;
  for (int i = 0; i < 8; ++i) {
    users.emplace_back([copy = *redis, &answered] {
      for (int n = 0; n < 100; ++n) {
        copy.Execute({"INCR", "n"}, [&](const absl::StatusOr<Reply>& reply) {
          if (reply.ok()) ++answered;
        });
        if (n % 10 == 0) static_cast<void>(copy.Pipeline({}, asio::use_future).get());
        static_cast<void>(copy.is_ready());
      }
    });
  }
  for (std::thread& user : users) user.join();
  const absl::Status quit = redis->Quit(asio::use_future).get();
  EXPECT_THAT(quit, IsOk());
  EXPECT_TRUE(Eventually([&] { return answered == 800; }));
  EXPECT_EQ(server_.Command({"GET", "n"}), "800");
  redis = absl::CancelledError();
  work.reset();
  for (std::thread& thread : loop) thread.join();
}

// TSan cannot follow a child that was forked while other threads ran.
#if !defined(HOLDFAST_TSAN)

bool RefusedIn(const BlockingRedis& redis) {
  const auto refused = [](const absl::Status& status) {
    return status.code() == absl::StatusCode::kFailedPrecondition;
  };
  return refused(redis.Execute({"INCR", "n"}).status()) &&
         refused(redis.Pipeline(Batch().Add({"INCR", "n"})).front().status()) &&
         refused(redis.Transaction(Batch().Add({"INCR", "n"})).status()) &&
         refused(redis.WatchKeys({"n"}).status()) &&
         refused(redis.Run(Script("return 1"), {}, {}).status()) &&
         refused(redis.Nodes().status()) && refused(redis.Quit());
}

TEST_F(RedisThreadsTest, ForkedChildIsRefusedAndTheParentGoesOn) {
  std::optional<BlockingRedis> redis = NewRedis(server_.url());
  ASSERT_THAT(redis->Execute({"INCR", "n"}), IsOk());
  auto watch = std::make_optional(redis->WatchKeys({"n"}));
  ASSERT_THAT(*watch, IsOk());
  const pid_t child = fork();
  if (child == 0) {
    const bool refused = RefusedIn(*redis) && !(*watch)->Execute({"GET", "n"}).ok();
    redis->Disconnect();
    watch.reset();
    redis.reset();
    _exit(refused ? 0 : 1);
  }
  EXPECT_EQ(StatusOf(child), 0);
  EXPECT_EQ(redis->Execute({"INCR", "m"})->integer(), 1);
  const auto replies = (*watch)->Transaction(Batch().Add({"INCR", "n"}));
  ASSERT_THAT(replies, IsOk());
  EXPECT_TRUE(replies->has_value());
}

TEST_F(RedisThreadsTest, ForkedChildLeavesTheSubscriptionsToItsParent) {
  std::atomic<int> heard = 0;
  const BlockingRedis redis = NewRedis(server_.url());
  std::optional subscription = redis.Subscribe("a", [&](const Message&) { ++heard; });
  ASSERT_THAT(*subscription, IsOk());
  const pid_t child = fork();
  if (child == 0) {
    const auto refused = redis.Subscribe("a", [](const Message&) {});
    subscription.reset();
    _exit(absl::IsFailedPrecondition(refused.status()) ? 0 : 1);
  }
  EXPECT_EQ(StatusOf(child), 0);
  for (int i = 1; i <= 3; ++i) {
    EXPECT_EQ(server_.Command({"PUBLISH", "a", "x"}), "1");
    EXPECT_TRUE(Eventually([&] { return heard == i; }));
  }
}

#endif

}  // namespace
}  // namespace holdfast::testing::threads_test
