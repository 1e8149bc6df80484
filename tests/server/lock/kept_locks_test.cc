// Locks with `keep_for` on real servers (docs/internals/kept.md, K1 to K8).
#include "server/suite.h"

namespace holdfast::testing::kept_locks_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::Gt;
using ::testing::HasSubstr;
using ::testing::Le;

constexpr AcquireOptions kKeptForAnHour = {.ttl = 30s, .keep_for = 1h};

milliseconds TimeLeft(RedisServer& server, const std::string& name = "a") {
  return milliseconds(std::stoll(server.Command({"PTTL", "lock:" + name})));
}

bool KeepsForAnHour(RedisServer& server, const std::string& name = "a") {
  return Eventually([&] { return TimeLeft(server, name) > 55min; });
}

class KeysLeftBehind final : public Observer {
 public:
  void OnKeyLeftBehind(const LockEvent&, std::string_view node) override {
    const std::lock_guard guard(mutex_);
    nodes_.emplace_back(node);
  }
  std::vector<std::string> nodes() {
    const std::lock_guard guard(mutex_);
    return nodes_;
  }

 private:
  std::mutex mutex_;
  std::vector<std::string> nodes_;
};

class KeptLocksTest : public ::testing::Test {
 protected:
  bool IsGoneEverywhere() { return nodes_.AwaitNoKey("lock:a"); }

  Nodes nodes_{3};
  BlockingClient alice_ = NewClient(nodes_, "alice");
  BlockingClient bob_ = NewClient(nodes_, "bob");
};

TEST_F(KeptLocksTest, ALockOfSeveralNamesOutlivesItsClientButIsCertainOnlyForItsTtl) {
  {
    const BlockingClient client = NewClient(nodes_, "carol");
    const BlockingLock lock = client.Acquire({"a", "b"}, kKeptForAnHour).value();
    EXPECT_TRUE(lock.kept());
    EXPECT_THAT(lock.valid_for(), AllOf(Gt(0s), Le(30s)));
  }
  for (const auto& node : nodes_) {
    EXPECT_TRUE(KeepsForAnHour(*node, "a"));
    EXPECT_TRUE(KeepsForAnHour(*node, "b"));
  }
  EXPECT_THAT(bob_.Acquire("b"), FailsAs(IsHeldByOther));
  const LockVerdict verdict = bob_.Inspect("a").value().verdict;
  EXPECT_EQ(verdict.holder, "carol");
  ASSERT_TRUE(verdict.kept_until);
  EXPECT_THAT(*verdict.kept_until - std::chrono::system_clock::now(), AllOf(Gt(55min), Le(61min)));
}

class ExtensionWritesTest : public ::testing::TestWithParam<const char*> {
 protected:
  static std::int64_t ExpiryMs(RedisServer& server) {
    return std::stoll(server.Command({"PEXPIRETIME", "lock:a"}));
  }

  Nodes nodes_{1, {.durability = Durability::kNone, .more = {"--maxmemory-policy", GetParam()}}};
  BlockingClient client_ = NewClient(
      {.nodes = nodes_.urls(), .new_installation = true, .acknowledged_warnings = {"persistence"}});
};

// Rule 6. Each key already lasts longer than its extension asks for.
TEST_P(ExtensionWritesTest, AMasterThatRefusesWritesConfirmsNoHolder) {
  const auto token_of = [this](const char* name) {
    return client_.Acquire(name, kKeptForAnHour).value().Detach();
  };
  std::vector<BlockingLock> locks;
  locks.push_back(client_.Acquire("ordinary", {.ttl = 30s}).value());
  locks.push_back(client_.Acquire("kept", kKeptForAnHour).value());
  const std::string token = token_of("by token");
  locks.push_back(client_.TakeOver("taken", token_of("taken"), {.ttl = 30s}).value());
  locks.push_back(client_.Acquire("reader", {.ttl = 30s, .shared = true}).value());
  locks.push_back(client_.Acquire("permit", {.ttl = 30s, .max_holders = 2}).value());
  nodes_[0].Command({"PEXPIRE", "lock:kept", "3700000"});  // As after a slow extension.

  nodes_[0].Command({"CONFIG", "SET", "min-replicas-to-write", "1"});
  for (BlockingLock& lock : locks) {
    EXPECT_THAT(lock.Extend(5s).ToString(), HasSubstr("NOREPLICAS")) << lock.name();
  }
  EXPECT_THAT(client_.ExtendByToken("by token", token, 5s).status().ToString(),
              HasSubstr("NOREPLICAS"));
  nodes_[0].Command({"CONFIG", "SET", "min-replicas-to-write", "0"});
}

TEST_P(ExtensionWritesTest, TenThousandExtensionsLeaveTheKeptTime) {
  const std::string token = client_.Acquire("a", kKeptForAnHour).value().Detach();
  const std::int64_t kept_until = ExpiryMs(nodes_[0]);
  // The expiry moves by the time between two commands, which is long if the server is preempted.
  // So this counts the moves. If extensions rounded up, each would be one.
  int moves = 0;
  std::int64_t last = kept_until;
  for (int i = 0; i < 10'000; ++i) {
    ASSERT_THAT(client_.ExtendByToken("a", token, 30s), IsOk());
    const std::int64_t expiry = ExpiryMs(nodes_[0]);
    ASSERT_GE(expiry, last);
    if (expiry > last) ++moves;
    last = expiry;
  }
  EXPECT_LT(moves, 1'000);
}

INSTANTIATE_TEST_SUITE_P(All, ExtensionWritesTest, ::testing::Values("noeviction", "volatile-lru"));

TEST_F(KeptLocksTest, AnOrdinaryLockIsNotKept) {
  BlockingLock lock = alice_.Acquire("a", {.ttl = 30s}).value();
  EXPECT_FALSE(lock.kept());
  EXPECT_FALSE(bob_.Inspect("a").value().verdict.kept_until);
  EXPECT_THAT(lock.Finish(), IsOk());
  EXPECT_TRUE(IsGoneEverywhere());
}

TEST_F(KeptLocksTest, ReleaseBreakAndAnUnusedGrantEndItAtOnce) {
  EXPECT_THAT(alice_.Acquire("a", kKeptForAnHour).value().Release(), IsOk());
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0) << "the release has waited for all nodes";

  alice_.Acquire("a", kKeptForAnHour).value().Detach();
  EXPECT_TRUE(bob_.Break(bob_.PrepareBreak("a").value()).value().removed);
  EXPECT_TRUE(IsGoneEverywhere());

  alice_.Acquire("a", kKeptForAnHour).value().NotRun();
  EXPECT_TRUE(IsGoneEverywhere());
}

TEST_F(KeptLocksTest, FinishShortensTheLockToItsKeptTime) {
  BlockingLock lock = alice_.Acquire("a", {.ttl = 30s, .keep_for = 15s}).value();
  ASSERT_THAT(lock.Finish(), IsOk());
  for (const auto& node : nodes_) {
    EXPECT_TRUE(Eventually([&] { return TimeLeft(*node) <= 15s; }, 10s));
  }
  EXPECT_THAT(bob_.Acquire("a"), FailsAs(IsHeldByOther));
}

TEST_F(KeptLocksTest, AfterTheKeptTimeFinishReleases) {
  BlockingLock lock = alice_.Acquire("a", {.ttl = 30s, .keep_for = 10ms}).value();
  const auto kept_until = std::chrono::steady_clock::now() + 11ms;
  ASSERT_TRUE(Eventually([&] { return std::chrono::steady_clock::now() > kept_until; }));
  EXPECT_THAT(bob_.Acquire("a"), FailsAs(IsHeldByOther));
  ASSERT_THAT(lock.Finish(), IsOk());
  EXPECT_LE(nodes_.CountWith("lock:a"), 1);
}

TEST_F(KeptLocksTest, ALostLockStaysKeptUntilItIsReleased) {
  const AcquireOptions brief = {.ttl = 1s, .wait = kPatience, .auto_extend = false, .keep_for = 1h};
  BlockingLock finished = alice_.Acquire("b", brief).value();
  BlockingLock released = alice_.Acquire("a", brief).value();
  ASSERT_TRUE(Eventually([&] { return released.lost().stop_requested(); }));
  EXPECT_THAT(finished.Finish(), FailsAs(IsLost));
  EXPECT_THAT(released.Release(), FailsAs(IsLost));
  EXPECT_TRUE(IsGoneEverywhere());
  EXPECT_THAT(bob_.Acquire("b"), FailsAs(IsHeldByOther));
}

TEST_F(KeptLocksTest, AWaiterKeepsTheLockThatIsHandedToIt) {
  const std::string token = alice_.Acquire("a", kKeptForAnHour).value().Detach();
  std::thread waiter([&] {
    EXPECT_THAT(bob_.Acquire("a", {.ttl = 30s, .wait = kPatience, .keep_for = 2h}), IsOk());
  });
  EXPECT_TRUE(Eventually([&] { return alice_.Inspect("a").value().verdict.queue_length == 1; }));
  EXPECT_THAT(alice_.ReleaseByToken("a", token), IsOk());
  waiter.join();
  const LockVerdict verdict = alice_.Inspect("a").value().verdict;
  EXPECT_EQ(verdict.holder, "bob");
  EXPECT_GT(verdict.remaining, 115min);
}

TEST_F(KeptLocksTest, ARepairCarriesTheKeptTime) {
  nodes_[2].Command({"SET", "lock:a", "another program"});
  BlockingLock lock = alice_.Acquire("a", kKeptForAnHour).value();
  nodes_[2].Command({"DEL", "lock:a"});
  EXPECT_TRUE(Eventually([&] { return lock.Extend(30s).ok() && TimeLeft(nodes_[2]) > 55min; }));
  EXPECT_LE(lock.valid_for(), 30s);
}

TEST_F(KeptLocksTest, TheCallRepairsAServerOnWhichARivalWasFirst) {
  nodes_[2].Command({"SET", "lock:a", "a rival's attempt"});
  auto lock = std::async(std::launch::async, [&] { return alice_.Acquire("a", kKeptForAnHour); });
  ASSERT_TRUE(KeepsForAnHour(nodes_[0]));
  nodes_[2].Command({"DEL", "lock:a"});
  const std::string token = lock.get().value().Detach();
  EXPECT_GT(TimeLeft(nodes_[2]), 55min);
  EXPECT_THAT(nodes_[2].Command({"GET", "lock:a"}), HasSubstr(token));
}

TEST_F(KeptLocksTest, EachKindOfCallerLearnsUntilWhenTheLockIsKept) {
  const auto now = std::chrono::system_clock::now();
  const BlockingLock kept = alice_.Acquire("a", kKeptForAnHour).value();
  const BlockingLock plain = alice_.Acquire("b", {.ttl = 30s}).value();
  const auto kept_until = [&](const Names& names, const AcquireOptions& options) {
    return GetFailure(bob_.Acquire(names, options).status()).value().kept_until;
  };
  for (const AcquireOptions& options : std::vector<AcquireOptions>{
           {}, {.wait = 1s}, {.shared = true}, {.wait = 1s, .max_holders = 2}}) {
    EXPECT_THAT(kept_until("a", options), ::testing::Optional(Gt(now + 59min)));
    EXPECT_EQ(kept_until("b", options), std::nullopt);
  }
  EXPECT_NE(kept_until({"a", "c"}, {}), std::nullopt);
}

TEST_F(KeptLocksTest, ErrorsTellAWrongNameAReleaseAndABreakApart) {
  const auto text_of = [](const absl::Status& status) { return status.ToString(); };
  const auto expect_loss = [&](const std::string& name, const std::string& token, const char* why) {
    const auto says_why = AllOf(FailsAs(IsLost), ::testing::ResultOf(text_of, HasSubstr(why)));
    EXPECT_THAT(bob_.TakeOver(name, token, {}).status(), says_why);
    EXPECT_THAT(bob_.ReleaseByToken(name, token), says_why);
  };
  const std::string released = alice_.Acquire("a", kKeptForAnHour).value().Detach();
  expect_loss("b", released, "the name or the release token is wrong");
  ASSERT_THAT(bob_.ReleaseByToken("a", released), IsOk());
  expect_loss("a", released, "it was already released");

  const std::string broken = alice_.Acquire("a", kKeptForAnHour).value().Detach();
  ASSERT_THAT(bob_.Break(bob_.PrepareBreak("a").value()), IsOk());
  expect_loss("a", broken, "somebody has broken it");
}

TEST_F(KeptLocksTest, ARepeatedReleaseWithAMisspelledNameDoesNotCallAllNamesReleased) {
  const std::string token = alice_.Acquire({"a", "b"}, kKeptForAnHour).value().Detach();
  const auto release = [&] { return bob_.ReleaseByToken({"a", "x"}, token).ToString(); };
  EXPECT_THAT(release(), HasSubstr("the name or the release token is wrong"));
  EXPECT_THAT(release(), HasSubstr("except for any name that was misspelled"));
}

TEST_F(KeptLocksTest, AnAttemptThatCannotBeKeptIsReleasedAndNamesTheServers) {
  nodes_[0].Command({"ACL", "SETUSER", "default", "-pexpire"});
  nodes_[1].Command({"ACL", "SETUSER", "default", "-pexpire"});
  const absl::Status failed = alice_.Acquire("a", kKeptForAnHour).status();
  EXPECT_THAT(failed.message(), HasSubstr("too few servers confirmed that they keep it"));
  EXPECT_THAT(failed.message(), HasSubstr(nodes_[0].address() + " denied"));
  EXPECT_THAT(failed.message(), HasSubstr(nodes_[1].address() + " denied"));
  EXPECT_TRUE(IsGoneEverywhere());
}

TEST_F(KeptLocksTest, AReleaseReportsTheServerThatItMissesAndCanBeRepeated) {
  const std::string token = alice_.Acquire("a", kKeptForAnHour).value().Detach();
  ASSERT_TRUE(KeepsForAnHour(nodes_[2]));
  nodes_[2].Kill();
  const auto left_behind = std::make_shared<KeysLeftBehind>();
  {
    const BlockingClient client =
        NewClient({.nodes = nodes_.urls(), .observer = left_behind}, kNoWait);
    AwaitNodes(client, 2);
    EXPECT_THAT(client.ReleaseByToken("a", token), IsOk());
  }
  EXPECT_THAT(left_behind->nodes(), ElementsAre(nodes_[2].address()));

  nodes_[2].Restart();
  ASSERT_EQ(nodes_.CountWith("lock:a"), 1);
  EXPECT_THAT(NewClient(nodes_).ReleaseByToken("a", token), FailsAs(IsLost));
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST_F(KeptLocksTest, AnAtomizedFunctionRunsOnceInItsKeptTime) {
  int calls = 0;
  const auto remind =
      Atomize(alice_, {.channel = "a", .wait = 0s, .keep_for = 1h}, [&] { ++calls; });
  EXPECT_THAT(remind(), IsOk());
  EXPECT_THAT(remind(), FailsAs(IsHeldByOther));
  EXPECT_EQ(calls, 1);
}

TEST_F(KeptLocksTest, OnlyExclusiveLocksAreKeptAndForThirtyDaysAtMost) {
  EXPECT_THAT(alice_.Acquire("a", {.keep_for = kMaxKeepFor + 1ms}), IsRefusedFor("keep_for"));
  EXPECT_THAT(alice_.Acquire("a", {.shared = true, .keep_for = 1h}), IsRefusedFor("exclusive"));
  EXPECT_THAT(alice_.Acquire("a", {.ttl = 1h}), IsRefusedFor("keep_for"));
  BlockingLock lock = alice_.Acquire("a", {.keep_for = kMaxKeepFor}).value();
  EXPECT_THAT(lock.Downgrade(), StatusIs(absl::StatusCode::kFailedPrecondition));
}

TEST(KeptLocksOnACacheTest, AMissingKeyReturnsWithItsOwnValue) {
  Nodes nodes(1, ServerSetup{.more = {"--maxmemory-policy", "volatile-lru"}});
  const BlockingClient client = NewClient(nodes);
  const std::string token = client.Acquire("a", kKeptForAnHour).value().Detach();
  const std::string value = nodes[0].Command({"GET", "lock:a"});
  nodes[0].Command({"DEL", "lock:a"});
  EXPECT_THAT(client.Acquire("a"), FailsAs(IsHeldByOther));
  EXPECT_EQ(nodes[0].Command({"GET", "lock:a"}), value);
  EXPECT_TRUE(KeepsForAnHour(nodes[0]));

  nodes[0].Command({"DEL", "lock:a"});
  EXPECT_THAT(client.TakeOver("a", token).value().Release(), IsOk());
  EXPECT_THAT(client.Acquire("a"), IsOk());
}

// The soak sets HOLDFAST_TEST_NAMES.
TEST(ThrottleTest, ThrottledNamesLeaveOnlyTheirKeys) {
  const char* const wanted = std::getenv("HOLDFAST_TEST_NAMES");
  const int name_count = wanted == nullptr ? 200 : std::stoi(wanted);
  Nodes nodes(1, Durability::kNone);
  const BlockingClient client = NewClient(
      {.nodes = nodes.urls(), .new_installation = true, .acknowledged_warnings = {"persistence"}});
  for (int user = 0; user < name_count; ++user) {
    const std::string name = "mail:" + std::to_string(user);
    ASSERT_THAT(client.Acquire(name, kKeptForAnHour).value().Finish(), IsOk());
    ASSERT_THAT(client.Acquire(name, kKeptForAnHour), FailsAs(IsHeldByOther));
  }
  EXPECT_THAT(nodes[0].Command({"INFO", "keyspace"}),
              HasSubstr(absl::StrCat("keys=", name_count + 1, ",expires=", name_count, ",")))
      << "the one key without an expiry is the guard";
}

}  // namespace
}  // namespace holdfast::testing::kept_locks_test
