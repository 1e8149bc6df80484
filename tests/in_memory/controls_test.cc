// What only in-memory nodes offer.
#include "holdfast/sync/redis.h"
#include "holdfast/sync/scheduler.h"
#include "holdfast/testing.h"
#include "support/clients.h"
#include "support/eventually.h"
#include "support/status_matchers.h"

namespace holdfast::testing::controls_test {
namespace {

using absl::StatusCode;

TEST(InMemoryNodes, HoldsANameAsSomebodyElse) {
  const InMemoryNodes nodes(1, {.key_prefix = "app:", .max_ttl = 8s});
  const BlockingClient client = NewClient(nodes.options());
  BlockingLock other = nodes.Hold("a", "billing").value();
  EXPECT_EQ(GetFailure(client.Acquire("a", {.ttl = 8s}).status()).value().holder, "billing");
  EXPECT_THAT(NewClient(InMemoryNodes().options()).Acquire("a"), IsOk()) << "other nodes";
  EXPECT_THAT(other.Release(), IsOk());
  EXPECT_THAT(client.Acquire("a", {.ttl = 8s}), IsOk());
}

TEST(InMemoryNodes, OneNodeKeepsALockWithoutPersistence) {
  const InMemoryNodes nodes(1);
  EXPECT_THAT(NewClient(nodes.options()).Acquire("a", {.keep_for = 1h}), IsOk());
}

TEST(InMemoryNodes, GrantTheLargestLock) {
  const InMemoryNodes nodes;
  const BlockingClient client = NewClient(nodes.options());
  std::vector<std::string> names;
  for (int i = 0; i < 256; ++i) names.push_back(std::to_string(i).append(1'020, '.'));
  const AcquireOptions patient = {.ttl = 30s, .wait = kPatience};
  const std::string token = client.Acquire(names, patient).value().Detach();
  EXPECT_THAT(client.Acquire(names.back()), FailsAs(IsHeldByOther));
  EXPECT_THAT(client.TakeOver(names, token, patient).value().Release(), IsOk());
  EXPECT_THAT(client.Acquire(names, {.ttl = 30s, .wait = kPatience, .shared = true}), IsOk());
}

TEST(InMemoryNodes, TellsAllHoldersOfALockThatIsTakenAway) {
  const InMemoryNodes nodes;
  const BlockingClient client = NewClient(nodes.options());
  BlockingLock first = client.Acquire("a", {.shared = true}).value();
  BlockingLock second = client.Acquire({"a", "b"}, {.shared = true}).value();
  BlockingLock bystander = client.Acquire("c").value();
  const std::stop_token lost = first.lost();
  EXPECT_THAT(nodes.TakeAway("a"), IsOk());
  EXPECT_TRUE(lost.stop_requested());
  EXPECT_EQ(second.valid_for(), 0s);
  EXPECT_THAT(first.Extend(1s), FailsAs(IsLost));
  EXPECT_THAT(second.Release(), FailsAs(IsLost));
  EXPECT_THAT(bystander.Release(), IsOk());
  EXPECT_THAT(nodes.TakeAway("a"), StatusIs(StatusCode::kNotFound));
}

// Many rounds, because a client that has not noticed a change would fail only now and then.
TEST(InMemoryNodes, ChangesTheQuorumBeforeTheNextCall) {
  const InMemoryNodes nodes(5);
  const BlockingClient client = NewClient(nodes.options());
  for (int round = 0; round < 30; ++round) {
    ASSERT_THAT(nodes.StopQuorum(), IsOk());
    ASSERT_THAT(client.Acquire("a"), FailsAs(IsNoQuorum));
    ASSERT_THAT(nodes.RestoreQuorum(), IsOk());
    ASSERT_THAT(client.Acquire("a").value().Release(), IsOk());
  }
  EXPECT_EQ(client.Nodes().value().front().warning, "");
}

TEST(InMemoryNodes, RefusesWhatItCannotDo) {
  const InMemoryNodes nodes(1, {.nodes = {"redis://a"}, .cache = RedisOptions{.url = "redis://a"}});
  EXPECT_THAT(nodes.Stop(1), StatusIs(StatusCode::kInvalidArgument, HasSubstr("node")));
  const BlockingClient client = NewClient(nodes.options());
  for (const Command& command :
       {Command("LPUSH", "a", "b"), Command("SET", "a", "b", "GET"), Command("EVAL"),
        Command("EVAL", "return redis.call('LLEN', 'a')", 0)}) {
    EXPECT_THAT(client.redis()->Execute(command).status().ToString(), HasSubstr("in-memory"));
  }
  EXPECT_FALSE(client.redis()->Execute({"EVAL", "no Lua", 0}).ok());
  for (const int count : {-1, 0, 16, 1'000'000}) {
    EXPECT_THAT(InMemoryNodes(count).Hold("a"), StatusIs(StatusCode::kInvalidArgument));
  }
}

#ifndef HOLDFAST_TSAN
TEST(InMemoryNodes, AreUnreachableForAForkedChild) {
  std::optional<InMemoryNodes> nodes(std::in_place);
  const pid_t child = fork();
  if (child == 0) {
    const bool refused = IsNoQuorum(nodes->Hold("a").status()) && !nodes->StopQuorum().ok();
    nodes.reset();
    _exit(refused ? 0 : 1);
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_THAT(nodes->Hold("a"), IsOk());
}

TEST(InMemoryNodes, ServeAJobThatEndsTheProcess) {
  const auto run = [] {
    static Scheduler scheduler(NewClient(InMemoryNodes().options()));
    scheduler.Add("exit", *CronTimes::Every(1s), [] { std::exit(7); }).IgnoreError();
    scheduler.Start().IgnoreError();
    Eventually([] { return false; });
  };
  EXPECT_EXIT(run(), ::testing::ExitedWithCode(7), "");
}
#endif

}  // namespace
}  // namespace holdfast::testing::controls_test
