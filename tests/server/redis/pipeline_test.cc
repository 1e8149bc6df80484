// A pipeline travels as one request, but each of its commands has a result of its own.
#include "server/redis/harness.h"

namespace holdfast::testing::pipeline_test {
namespace {

class RedisPipelineTest : public ::testing::Test {
 protected:
  RedisPipelineTest() { EXPECT_THAT(redis_.Execute({"PING"}), IsOk()); }

  static Batch Increments(int count) {
    Batch batch;
    for (int i = 0; i < count; ++i) batch.Add({"INCR", "n"});
    return batch;
  }

  RedisServer server_{Durability::kNone};
  Proxy proxy_{server_.port()};
  const BlockingRedis redis_ = NewRedis(Prompt(proxy_.url()));
};

TEST_F(RedisPipelineTest, RepliesThatCameBeforeABreakAreKept) {
  proxy_.CutAfter(Direction::kToClient, std::string(":1\r\n:2\r\n:").size());
  const auto results = redis_.Pipeline(Increments(4));
  ASSERT_THAT(results, SizeIs(4));
  EXPECT_EQ(results[0].value_or(Reply()).integer(), 1);
  EXPECT_EQ(results[1].value_or(Reply()).integer(), 2);
  EXPECT_TRUE(MayHaveBeenExecuted(results[2].status())) << results[2].status();
  EXPECT_TRUE(MayHaveBeenExecuted(results[3].status())) << results[3].status();
}

TEST_F(RedisPipelineTest, RepliesThatCameBeforeTheTimeRanOutAreKept) {
  RedisOptions options = Prompt(server_.url());
  options.command_timeout = 1s;
  const BlockingRedis redis = BlockingRedis::Create(options).value();
  ASSERT_TRUE(Eventually([&] { return redis.is_ready(); }));
  const auto results =
      redis.Pipeline(Increments(1).Add({"BLPOP", "list", 0}).Add({"INCR", "other"}));
  ASSERT_THAT(results, SizeIs(3));
  EXPECT_THAT(results[0], IsOk());
  EXPECT_TRUE(MayHaveBeenExecuted(results[1].status())) << results[1].status();
  EXPECT_TRUE(MayHaveBeenExecuted(results[2].status())) << results[2].status();
}

TEST_F(RedisPipelineTest, RefusedAndFailedCommandsLeaveTheOthersInTheirPlaces) {
  Batch batch = Batch().Add({"SELECT", 1}).Add({"INCR", "n"}).Add({"INCR", "n"}).Add(Command());
  batch.Add({"LPOP", "n"}).Add({"INCR", "n"}).Add("MULTI");
  const auto results = redis_.Pipeline(std::move(batch));
  ASSERT_THAT(results, SizeIs(7));
  for (const int refused : {0, 3, 6}) {
    EXPECT_THAT(results[refused], StatusIs(absl::StatusCode::kInvalidArgument)) << refused;
  }
  EXPECT_THAT(std::string(results[4].status().message()), HasSubstr("WRONGTYPE"));
  EXPECT_EQ(results[2].value_or(Reply()).integer(), 2);
  EXPECT_EQ(results[5].value_or(Reply()).integer(), 3);
}

TEST_F(RedisPipelineTest, ALongOneKeepsItsOrder) {
  constexpr int kCommands = 60'000;  // More than one write takes.
  const auto results = redis_.Pipeline(Increments(kCommands));
  ASSERT_THAT(results, SizeIs(kCommands));
  for (int i = 0; i < kCommands; ++i) ASSERT_EQ(results[i].value_or(Reply()).integer(), i + 1);
}

}  // namespace
}  // namespace holdfast::testing::pipeline_test
