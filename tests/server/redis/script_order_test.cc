// An asynchronous script is not overtaken because the server lacks it.
#include "server/redis/harness.h"

namespace holdfast::testing::script_order_test {
namespace {

class ScriptOrderTest : public ::testing::Test {
 protected:
  // Starts the script for `key`, and at once a command that appends "c" to `later_key`.
  absl::Status RunBeforeCommand(const std::string& key, const std::string& later_key) {
    std::optional<absl::Status> status;
    redis_->Run(append_, {key}, {}, [&](const auto& reply) { status = reply.status(); });
    EXPECT_THAT(redis_.Execute({"APPEND", later_key, "c"}), IsOk());
    EXPECT_TRUE(redis_.RunUntil([&] { return status.has_value(); }));
    return *status;
  }

  const Script append_{"return redis.call('APPEND', KEYS[1], 's')"};
  RedisServer server_;
  DrivenRedis redis_{Prompt(server_.url())};
};

TEST_F(ScriptOrderTest, EachConnectionSendsTheTextOnce) {
  for (int i = 0; i < 3; ++i) EXPECT_THAT(RunBeforeCommand("a", "a"), IsOk());
  EXPECT_EQ(server_.Command({"GET", "a"}), "scscsc");
  EXPECT_EQ(server_.CallsOf("eval"), 1);
  server_.Kill();
  server_.Restart();
  ASSERT_TRUE(redis_.AwaitEvent(ConnectionEvent::Kind::kReady, 2));
  EXPECT_THAT(RunBeforeCommand("b", "b"), IsOk());
  EXPECT_EQ(server_.Command({"GET", "b"}), "sc");
}

TEST_F(ScriptOrderTest, ALostScriptIsSentAgainUnlessItsKeyWasUsedSince) {
  ASSERT_THAT(RunBeforeCommand("a", "a"), IsOk());
  server_.Command({"SCRIPT", "FLUSH"});
  EXPECT_THAT(RunBeforeCommand("a", "other"), IsOk());
  ASSERT_THAT(RunBeforeCommand("a", "a"), IsOk());
  server_.Command({"SCRIPT", "FLUSH"});
  const absl::Status overtaken = RunBeforeCommand("b", "b");
  EXPECT_THAT(overtaken, StatusIs(absl::StatusCode::kAborted, HasSubstr("overtaken")));
  EXPECT_TRUE(WasNotSent(overtaken));
  EXPECT_THAT(RunBeforeCommand("b", "b"), IsOk());
  EXPECT_EQ(server_.Command({"GET", "b"}), "csc");
}

TEST_F(ScriptOrderTest, AUserWithoutEvalRunsALoadedScript) {
  server_.Command({"SCRIPT", "LOAD", append_.text()});
  server_.Command({"ACL", "SETUSER", "default", "-eval"});
  EXPECT_THAT(RunBeforeCommand("a", "other"), IsOk());
  EXPECT_THAT(RunBeforeCommand("a", "a"), IsOk());
  EXPECT_EQ(server_.Command({"GET", "a"}), "ssc");
}

TEST(ServerWithoutEvalTest, RunsALoadedScript) {
  RedisServer server({.more = {"--rename-command", "EVAL", "hidden"}});
  const Script script("return 1");
  server.Command({"SCRIPT", "LOAD", script.text()});
  const BlockingRedis redis = NewRedis(server.url());
  EXPECT_THAT(redis.async().Run(script, {}, {}, asio::use_future).get(), IsOk());
}

TEST_F(ScriptOrderTest, BlockingCallersOfOneKeyOutlastEveryFlush) {
  const BlockingRedis redis = NewRedis(server_.url());
  std::atomic<int> running = 4;
  std::vector<std::jthread> threads;
  for (int i = running; i > 0; --i) {
    threads.emplace_back([&] {
      for (int run = 0; run < 200; ++run) EXPECT_THAT(redis.Run(append_, {"a"}, {}), IsOk());
      --running;
    });
  }
  while (running > 0) server_.Command({"SCRIPT", "FLUSH"});
  EXPECT_EQ(server_.Command({"STRLEN", "a"}), "800");
}

}  // namespace
}  // namespace holdfast::testing::script_order_test
