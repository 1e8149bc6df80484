// A connection breaks while a request is unanswered: a release, the outcome of a job, or an acquire
// (docs/internals/locks.md, rules 4 and 17).
#include "server/suite.h"

namespace holdfast::testing::lost_answer_test {
namespace {

constexpr AcquireOptions kLong = {.ttl = 30s};

struct Kind {
  const char* name;
  std::vector<std::string> names;
  AcquireOptions options;
};

std::vector<Kind> Kinds() {
  return {{"exclusive", {"a"}, kLong},
          {"several names", {"a", "b"}, kLong},
          {"in a queue", {"a"}, {.ttl = 30s, .wait = kPatience}},
          {"reader", {"a"}, {.ttl = 30s, .shared = true}},
          {"permit", {"a"}, {.ttl = 30s, .max_holders = 1}}};
}

class LostAnswerTest : public ::testing::Test {
 protected:
  // A request that meets NOSCRIPT is not executed.
  LostAnswerTest() {
    for (const core::Script* script :
         {&core::kWaitScript, &core::kLeaveScript, &core::kShareAcquireScript,
          &core::kShareReleaseScript, &core::kEndedScript}) {
      server_.Command({"SCRIPT", "LOAD", script->Text()});
    }
  }

  BlockingClient Connect(milliseconds command_timeout = kPatience) {
    return NewClient(
        {.nodes = {proxy_.url()}, .command_timeout = command_timeout, .membership = "test"});
  }

  void Break(const std::string& name) {
    const absl::StatusOr<BreakPlan> plan = other_.PrepareBreak(name);
    ASSERT_THAT(plan, IsOk());
    ASSERT_THAT(other_.Break(*plan), IsOk());
  }

  absl::Status ReleaseAcrossReset(BlockingLock& lock, Fate fate) {
    proxy_.ResetAt(std::string(lock.token().substr(0, 32)), fate);
    absl::Status released = lock.Release();
    EXPECT_TRUE(proxy_.has_reset());
    return released;
  }

  // The extension makes sure that the client has connected.
  absl::Status ReleaseByTokenAcrossReset(
      const Names& names, const std::string& token, const std::function<void()>& before = [] {}) {
    const BlockingClient client = Connect();
    EXPECT_THAT(client.ExtendByToken(names, token, 30s), IsOk());
    before();
    proxy_.ResetAt(token.substr(0, 32), Fate::kExecuted);
    absl::Status released = client.ReleaseByToken(names, token);
    EXPECT_TRUE(proxy_.has_reset());
    return released;
  }

  // Returns the lock of a job that has started.
  static BlockingLock StartJob(const BlockingClient& client, const std::string& name,
                               Overlap overlap = Overlap::kSkip) {
    const auto now = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
    const Firing firing = {.instant = now, .overlap = overlap};
    return client.Acquire(name, {.ttl = 30s, .wait = kPatience, .firing = firing}).value();
  }

  JobRecord::Run LastRunOf(const std::string& job) {
    return other_.InspectJob(job).value().job.runs.at(0);
  }

  bool IsHeld(const std::string& name) {
    return server_.Command({"EXISTS", "lock:" + name}) == "1";
  }

  RedisServer server_;
  Proxy proxy_{server_.port()};
  BlockingClient other_ = NewClient({.nodes = {server_.url()}, .membership = "test"});
};

TEST_F(LostAnswerTest, AReleaseReportsABreak) {
  for (const Fate fate : {Fate::kHeldBack, Fate::kExecuted}) {
    for (const Kind& kind : Kinds()) {
      SCOPED_TRACE(kind.name);
      const BlockingClient client = Connect();
      BlockingLock lock = client.Acquire(kind.names, kind.options).value();
      Break(kind.names.back());
      BlockingLock next = other_.Acquire(kind.names.back(), kLong).value();
      EXPECT_THAT(ReleaseAcrossReset(lock, fate), FailsAs(IsLost));
      EXPECT_THAT(next.Release(), IsOk());
    }
  }
}

TEST_F(LostAnswerTest, AReleaseThatHasHandedTheLockOverReportsNoLoss) {
  for (const Fate fate : {Fate::kHeldBack, Fate::kExecuted}) {
    for (const Kind& kind : Kinds()) {
      SCOPED_TRACE(kind.name);
      const BlockingClient client = Connect();
      BlockingLock lock = client.Acquire(kind.names, kind.options).value();
      auto next = std::async(std::launch::async, [this] {
        return other_.Acquire("a", {.ttl = 30s, .wait = kPatience});
      });
      ASSERT_TRUE(
          Eventually([&] { return server_.Command({"ZCARD", "holdfast:wait:lock:a"}) == "1"; }));
      EXPECT_THAT(ReleaseAcrossReset(lock, fate), IsOk());
      EXPECT_THAT(next.get().value().Release(), IsOk());
    }
  }
}

TEST_F(LostAnswerTest, AReleaseByTokenTellsItsOwnTombstoneFromThatOfABreak) {
  for (const Kind& kind : Kinds()) {
    for (const bool broken : {false, true}) {
      SCOPED_TRACE(kind.name);
      const std::string token = other_.Acquire(kind.names, kind.options).value().Detach();
      const absl::Status released = ReleaseByTokenAcrossReset(kind.names, token, [&] {
        if (broken) Break(kind.names.front());
      });
      EXPECT_EQ(IsLost(released), broken) << released;
    }
  }
}

TEST_F(LostAnswerTest, AReleaseByTokenIsNotLostByTheReleaseOfAnotherName) {
  for (const bool shared : {false, true}) {
    const std::vector<std::string> names = {"a", "b"};
    const std::string token =
        other_.Acquire(names, {.ttl = 30s, .shared = shared}).value().Detach();
    ASSERT_THAT(other_.ReleaseByToken("a", token), IsOk());
    EXPECT_THAT(ReleaseByTokenAcrossReset("b", token), IsOk());
    EXPECT_FALSE(IsHeld("b"));
  }
}

TEST_F(LostAnswerTest, TheOutcomeOfAnOverlappingRunIsRecordedWhenItsReleaseReturns) {
  BlockingLock lock = StartJob(Connect(), "job", Overlap::kAllow);
  lock.SetOutcome("the outcome");
  proxy_.ResetAt("the outcome", Fate::kHeldBack);
  EXPECT_THAT(lock.Release(), IsOk());
  EXPECT_EQ(LastRunOf("job").outcome, "the outcome");
}

TEST_F(LostAnswerTest, AnOutcomeIsSentAgain) {
  const BlockingClient client = Connect();
  BlockingLock lock = StartJob(client, "job");
  server_.Command({"SCRIPT", "FLUSH"});
  lock.SetOutcome("exit 3");
  EXPECT_THAT(ReleaseAcrossReset(lock, Fate::kHeldBack), IsOk());
  EXPECT_TRUE(Eventually([&] { return LastRunOf("job").outcome == "exit 3"; }));
}

TEST_F(LostAnswerTest, AnOutcomeIsAwaitedByTheEndOfTheClient) {
  for (const Overlap overlap : {Overlap::kSkip, Overlap::kAllow}) {
    const std::string job = overlap == Overlap::kSkip ? "alone" : "overlapping";
    {
      BlockingLock lock = StartJob(Connect(), job, overlap);
      lock.SetOutcome("the outcome");
      proxy_.ResetAt("the outcome", Fate::kHeldBack);
    }
    EXPECT_TRUE(proxy_.has_reset());
    EXPECT_EQ(LastRunOf(job).outcome, "the outcome") << job;
  }
}

TEST_F(LostAnswerTest, ALateOutcomeHasTheTimeOfTheEnd) {
  const BlockingClient client = Connect();
  BlockingLock lock = StartJob(client, "job");
  proxy_.Refuse();
  proxy_.Reset();
  EXPECT_THAT(lock.Release(), FailsAs(IsNoQuorum));
  const auto back = std::chrono::system_clock::now();
  proxy_.Accept();
  ASSERT_TRUE(Eventually([&] { return LastRunOf("job").ended.has_value(); }));
  EXPECT_LT(*LastRunOf("job").ended, back);
}

// The request arrives when only the closing client is left to release it.
TEST_F(LostAnswerTest, ClosingReleasesWhatALateRequestAcquires) {
  for (const Kind& kind : Kinds()) {
    SCOPED_TRACE(kind.name);
    std::optional<BlockingClient> client = Connect();
    proxy_.ResetAt("lock:a", Fate::kHeldBack);
    ASSERT_THAT(client->Acquire(kind.names, kind.options).value().Release(), IsOk());
    const int calls = ScriptCalls(server_);
    auto closed = std::async(std::launch::async, [&] { client.reset(); });
    ASSERT_TRUE(Eventually([&] { return ScriptCalls(server_) > calls; }));
    proxy_.DeliverHeldBack();
    closed.get();
    EXPECT_FALSE(IsHeld("a"));
  }
}

TEST_F(LostAnswerTest, ClosingEndsAtTheDeadlineOfARequestThatNeverArrives) {
  std::optional<BlockingClient> client = Connect(1s);
  proxy_.ResetAt("lock:a", Fate::kHeldBack);
  client->Acquire("a", kLong).IgnoreError();
  EXPECT_THAT(TimeOf([&] { client.reset(); }), Lt(kPatience / 2));
  proxy_.DeliverHeldBack();
  EXPECT_FALSE(IsHeld("a"));
}

TEST_F(LostAnswerTest, ClosingDoesNotWaitForAServerThatIsGone) {
  std::optional<BlockingClient> client = Connect();
  proxy_.ResetAt("lock:a", Fate::kHeldBack);
  ASSERT_THAT(client->Acquire("a", kLong).value().Release(), IsOk());
  server_.Kill();
  proxy_.Refuse();
  EXPECT_THAT(TimeOf([&] { client.reset(); }), Lt(kPatience / 2));
}

}  // namespace
}  // namespace holdfast::testing::lost_answer_test
