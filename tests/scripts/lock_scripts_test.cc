// What the scripts answer and do about the locks themselves, on a real server.
#include "scripts/script_node.h"
#include "server/suite.h"

namespace holdfast::testing::scripts_test {
namespace {

class ScriptsTest : public ::testing::Test {
 protected:
  ScriptsTest() {
    node_.SetGuard("pass", kPass);
    node_.SetGuard("config", kConfig);
  }

  ScriptNode node_;
};

class AcquireScriptTest : public ScriptsTest {};
class ExtendScriptTest : public ScriptsTest {};
class ReleaseScriptTest : public ScriptsTest {};
class InspectScriptTest : public ScriptsTest {};

// Published messages also reach replicas. A subscriber there must not be notified of a lock that
// goes to another client.
TEST_F(ReleaseScriptTest, NothingIsHandedToAClientThatListensAtAReplica) {
  const std::string client = "feedfeedfeedfeed";
  RedisServer replica;
  replica.Command({"REPLICAOF", "127.0.0.1", std::to_string(node_.server().port())});
  ASSERT_TRUE(Eventually([&] {
    return replica.Command({"INFO", "replication"}).find("link_status:up") != std::string::npos;
  }));
  std::mutex mutex;
  Words heard;
  const auto redis = BlockingRedis::Create({.server = *ParseUrl(replica.url())});
  ASSERT_THAT(redis, IsOk());
  const auto subscription = redis->Subscribe("holdfast:to:" + client, [&](const Message& message) {
    const std::lock_guard lock(mutex);
    heard.push_back(message.payload);
  });
  ASSERT_THAT(subscription, IsOk());
  node_.Acquire({});
  node_.Command({"SET", "holdfast:client:" + client, "bob"});
  node_.Command({"ZADD", "holdfast:wait:lock:a", "1",
                 std::string(32, 'b') + ":" + client + ":20000:" + kPass});
  node_.Run(core::kLeaveScript, {kGuard, LockKey("a"), CounterKey("a")},
            {kAlice, "604800000", kPass, "1", "::20000:" + std::string(kPass), "0", "1"});
  EXPECT_EQ(node_.Lock(), "(nil)") << "it is free again";
  node_.Command({"PUBLISH", "holdfast:to:" + client, "the end"});
  const auto has_heard = [&] {
    const std::lock_guard lock(mutex);
    return !heard.empty();
  };
  ASSERT_TRUE(Eventually(has_heard));
  EXPECT_THAT(heard, ::testing::ElementsAre("the end"));
}

TEST_F(AcquireScriptTest, GrantsAFreeLock) {
  EXPECT_EQ(node_.Acquire({.ttl = "20000"}), "1");
  EXPECT_EQ(node_.Lock(), kAlice + ":1:alice");
  EXPECT_THAT(node_.Pttl("lock:a"), AllOf(Gt(0), Le(20000)));
}

TEST_F(AcquireScriptTest, AnswersTheSameAttemptWithItsGrant) {
  node_.Acquire({.hint = "5"});
  const std::string before = node_.Everything();
  EXPECT_EQ(node_.Acquire({.hint = "9"}), "OWN\n5\n");
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(AcquireScriptTest, ToldOfTheHolderOfAHeldLock) {
  node_.Acquire({.hint = "5", .owner = "alice:with\nodd bytes"});
  const std::string before = node_.Everything();
  EXPECT_THAT(node_.Acquire({.nonce = kBob}),
              MatchesRegex("BUSY\n[0-9]+\nalice:with\nodd bytes\n5\n1\n"));
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(AcquireScriptTest, AnAnswerAboutAHolderStaysSmall) {
  node_.Command({"SET", "lock:a", kBob + ":3:" + std::string(100'000, 'x')});
  EXPECT_EQ(node_.Acquire({}), "BUSY\n-1\n" + std::string(256, 'x') + "\n3\n1\n");
}

TEST_F(AcquireScriptTest, CountsStringsOfOthersAsHeld) {
  for (const std::string& value :
       {std::string(), std::string("somebody"), kAlice, kAlice + "x:1:o", kBob + ":x:o",
        kBob + ":99999999999999999999:o", std::string("abc:1:o"), std::string(100'000, 'a')}) {
    node_.Command({"SET", "lock:a", value});
    EXPECT_EQ(node_.Acquire({}), "BUSY\n-1\n\n0\n1\n") << value.substr(0, 80);
    EXPECT_EQ(node_.Lock(), value);
  }
}

TEST_F(AcquireScriptTest, CountsKeysOfOtherTypesAsHeld) {
  node_.Command({"RPUSH", "lock:a", "x"});
  EXPECT_EQ(node_.Acquire({}), "BUSY\n-1\n\n0\n1\n");
  node_.Command({"PEXPIRE", "lock:a", "20000"});
  EXPECT_THAT(node_.Acquire({}), MatchesRegex("BUSY\n[0-9]+\n\n0\n1\n"));
}

TEST_F(AcquireScriptTest, DoesNothingPastItsDeadline) {
  const std::string before = node_.Everything();
  const std::int64_t now = node_.NowMs();
  const std::string answer = node_.Acquire({.deadline = std::to_string(now - 1)});
  ASSERT_THAT(answer, MatchesRegex("LATE\n[0-9]+\n"));
  EXPECT_THAT(std::stoll(answer.substr(5)), AllOf(Ge(now), Le(node_.NowMs())));
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(AcquireScriptTest, IsRefusedWithAnotherPass) {
  const std::string before = node_.Everything();
  for (const std::string pass : {"", "0", "17", "17000000000000000"}) {
    EXPECT_EQ(node_.Acquire({.pass = pass}), "SHUT\n") << pass;
  }
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(AcquireScriptTest, IsRefusedWhileTheNodeIsShut) {
  node_.SetGuard("pass", "");
  EXPECT_EQ(node_.Acquire({}), "SHUT\n");
  EXPECT_EQ(node_.Acquire({.pass = ""}), "SHUT\n");
}

TEST_F(AcquireScriptTest, IsRefusedByANodeThatLostItsGuard) {
  node_.Command({"FLUSHALL"});
  EXPECT_EQ(node_.Acquire({}), "SHUT\n");
  EXPECT_EQ(node_.Acquire({.pass = ""}), "SHUT\n");
  EXPECT_EQ(node_.Everything(), "");
}

TEST_F(AcquireScriptTest, DoesNotWriteOverAGuardThatIsNone) {
  node_.Command({"SET", kGuard, "data"});
  EXPECT_THAT(node_.Acquire({}), StartsWith("-WRONGTYPE"));
  EXPECT_EQ(node_.Lock(), "(nil)");
}

TEST_F(AcquireScriptTest, TakesSeveralLocksAtOnceWithOneFence) {
  node_.Command({"SET", "holdfast:fence:lock:b", "7"});
  EXPECT_EQ(node_.Acquire({.names = {"a", "b", "c"}}), "OK\n8\n8\n8\n");
  for (const char* name : {"a", "b", "c"}) {
    EXPECT_EQ(node_.Lock(name), kAlice + ":8:alice");
    EXPECT_EQ(node_.Counter(name), "8");
  }
  EXPECT_EQ(node_.Guard("hwm"), "8");
  EXPECT_EQ(node_.Acquire({.names = {"a", "b", "c"}}), "OWN\n8\n8\n8\n");
}

TEST_F(AcquireScriptTest, TakesSixteenLocks) {
  Words names;
  std::string granted = "OK\n";
  for (int i = 0; i < 16; ++i) {
    names.push_back(std::to_string(i));
    granted += "1\n";
  }
  EXPECT_EQ(node_.Acquire({.names = names}), granted);
}

TEST_F(AcquireScriptTest, TakesNoneWhenOneIsHeld) {
  node_.Acquire({.names = {"b"}, .nonce = kBob, .hint = "4", .owner = "bob"});
  const std::string before = node_.Everything();
  EXPECT_THAT(node_.Acquire({.names = {"a", "b", "c"}}), MatchesRegex("BUSY\n[0-9]+\nbob\n4\n2\n"));
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(AcquireScriptTest, TakesNoneWhenOneIsHeldBehindItsOwn) {
  node_.Acquire({.names = {"a"}});
  node_.Command({"RPUSH", "lock:b", "x"});
  const std::string before = node_.Everything();
  EXPECT_EQ(node_.Acquire({.names = {"a", "b"}}), "BUSY\n-1\n\n0\n2\n");
  EXPECT_EQ(node_.Everything(), before);
}

// A refused caller learns who holds the lock, even from a server that cannot write.
TEST_F(AcquireScriptTest, RefusesWithoutWriting) {
  node_.Acquire({.names = {"b"}, .nonce = kBob, .owner = "bob"});
  node_.Command({"CONFIG", "SET", "maxmemory", "1"});
  for (const std::string hint : {"0", "1"}) {
    EXPECT_THAT(node_.Acquire({.names = {"b"}, .hint = hint}), StartsWith("BUSY\n")) << hint;
    EXPECT_THAT(node_.Acquire({.names = {"a", "b"}, .hint = hint}),
                MatchesRegex("BUSY\n[0-9]+\nbob\n1\n2\n"))
        << hint;
    EXPECT_THAT(node_.Acquire({.names = {"a"}, .hint = hint}), StartsWith("-OOM")) << hint;
  }
  EXPECT_EQ(node_.Lock("a"), "(nil)");
}

// The lock `a` is free and has a queue, as during a pause. The lock `b` has none.
class QueuedLockTest : public ScriptsTest {
 protected:
  static constexpr char kWaitsKey[] = "holdfast:guard:waits";

  QueuedLockTest() {
    node_.Command({"ZADD", "holdfast:wait:lock:a", "1", "an entry"});
    node_.Command({"SET", kWaitsKey, "1"});
  }

  std::string AcquireBoth(bool can_queue) {
    const Words keys = can_queue ? keys_ : Words(keys_.begin(), keys_.begin() + kKeysOfLocks);
    return node_.Run(core::kAcquireScript, keys,
                     {kAlice, "20000", "99999999999999", kPass, "5", "never", "alice", kBob, "6"});
  }
  std::string ReleaseBoth() {
    return node_.Run(core::kReleaseScript, keys_, {kAlice, "usual", "5", kBob, "6"});
  }

  static constexpr int kKeysOfLocks = 5;
  Words keys_ = {kGuard,          LockKey("a"),           CounterKey("a"),       LockKey("b"),
                 CounterKey("b"), "holdfast:wait:lock:a", "holdfast:wait:lock:b"};
};

TEST_F(QueuedLockTest, IsRefusedToACallerThatCanQueue) {
  EXPECT_EQ(AcquireBoth(/*can_queue=*/true), "BUSY\n1\n\n0\n1\n0\n0\n0\n-1\n\n6\n");
  EXPECT_EQ(node_.Lock(), "(nil)");
}

TEST_F(QueuedLockTest, GoesToACallerThatPolls) {
  EXPECT_EQ(AcquireBoth(/*can_queue=*/false), "5\n6\n");
}

TEST_F(QueuedLockTest, StaysTheLockOfAnAttemptThatIsRepeated) {
  AcquireBoth(/*can_queue=*/false);
  EXPECT_EQ(AcquireBoth(/*can_queue=*/true), "OWN\n5\n\nOWN\n6\n\n");
}

TEST_F(QueuedLockTest, IsFoundAfterThePermissionForExistsWasWithdrawn) {
  node_.Command({"ACL", "SETUSER", "default", "-exists"});
  EXPECT_THAT(AcquireBoth(/*can_queue=*/true), StartsWith("BUSY"));
  AcquireBoth(/*can_queue=*/false);
  EXPECT_EQ(ReleaseBoth(), "-2\n-1\n");
}

TEST_F(QueuedLockTest, IsFoundWithoutADenialByAClientThatLacksExists) {
  node_.Command({"ACL", "SETUSER", "default", "-exists"});
  keys_.resize(kKeysOfLocks);
  keys_.emplace_back(kWaitsKey);
  EXPECT_THAT(AcquireBoth(/*can_queue=*/true), StartsWith("BUSY"));
  AcquireBoth(/*can_queue=*/false);
  EXPECT_EQ(ReleaseBoth(), "-2\n-1\n");
  EXPECT_EQ(node_.Command({"ACL", "LOG"}), "");
}

TEST_F(QueuedLockTest, ACycleOfNewNamesReadsEachKeyOnce) {
  node_.Command({"DEL", "holdfast:wait:lock:a"});
  node_.Command({"CONFIG", "RESETSTAT"});
  EXPECT_EQ(AcquireBoth(/*can_queue=*/true), "5\n6\n");
  EXPECT_EQ(ReleaseBoth(), "-1\n-1\n");
  const std::string statistics = node_.Command({"INFO", "commandstats"});
  EXPECT_THAT(statistics, HasSubstr("cmdstat_exists:calls=2,"));
  EXPECT_THAT(statistics, HasSubstr("cmdstat_mget:calls=1,"));
  EXPECT_THAT(statistics, HasSubstr("cmdstat_set:calls=2,"));
  EXPECT_THAT(statistics, Not(HasSubstr("cmdstat_get")));
  EXPECT_THAT(statistics, Not(HasSubstr("cmdstat_zrange")));
}

// The answers of attempts that come together do not depend on each other.
TEST_F(AcquireScriptTest, AnswersEachOfSeveralAttempts) {
  node_.Acquire({.names = {"b"}, .nonce = kBob, .owner = "bob"});
  const Words keys = {kGuard,          LockKey("a"), CounterKey("a"), LockKey("b"),
                      CounterKey("b"), LockKey("a"), CounterKey("a")};
  const std::string other(32, 'c');
  const Words arguments = {
      kAlice, "20000", "99999999999999", kPass, "5", "604800000", "alice", kAlice, "6", other, "7"};
  const auto acquire = [&] { return node_.Run(core::kAcquireScript, keys, arguments); };
  EXPECT_THAT(acquire(), MatchesRegex("5\nBUSY\n[0-9]+\nbob\n1\n1\n\n"
                                      "BUSY\n[0-9]+\nalice\n5\n1\n\n"));
  node_.Command({"DEL", LockKey("a")});
  node_.Command({"CONFIG", "SET", "maxmemory", "1"});
  EXPECT_THAT(acquire(), MatchesRegex("-OOM[^\n]*\nBUSY\n[0-9]+\nbob\n1\n1\n\n-OOM[^\n]*\n"));
}

// If the second attempt raised an error, the first attempt's counter would stay above the
// high-water mark.
TEST_F(AcquireScriptTest, FinishesWhatItBeganWhereItMayNotAskHowLongAnotherHolds) {
  node_.Acquire({.names = {"b"}, .nonce = kBob, .owner = "bob"});
  node_.Command({"ACL", "SETUSER", "default", "-pttl"});
  EXPECT_EQ(node_.Run(core::kAcquireScript,
                      {kGuard, LockKey("a"), CounterKey("a"), LockKey("b"), CounterKey("b")},
                      {kAlice, "20000", "99999999999999", kPass, "70", "604800000", "alice", kAlice,
                       "71"}),
            "70\nBUSY\n-1\nbob\n1\n1\n\n");
  EXPECT_EQ(node_.Counter("a"), "70");
  EXPECT_EQ(node_.Guard("hwm"), "70");
}

TEST_F(AcquireScriptTest, KeepsWhatIsItsOwnAndTakesWhatIsGone) {
  node_.Acquire({.names = {"a", "b"}});
  node_.Command({"DEL", "lock:b"});
  EXPECT_EQ(node_.Acquire({.names = {"a", "b"}}), "OK\n1\n2\n");
  EXPECT_EQ(node_.Lock("a"), kAlice + ":1:alice");
  EXPECT_EQ(node_.Lock("b"), kAlice + ":2:alice");
}

TEST_F(ExtendScriptTest, ProlongsItsOwn) {
  node_.Acquire({.names = {"a", "b"}, .ttl = "20000"});
  EXPECT_EQ(node_.Extend({"a", "b"}, "90000"), "EXTENDED");
  EXPECT_THAT(node_.Pttl("lock:a"), Gt(20000));
  EXPECT_THAT(node_.Pttl("lock:b"), Gt(20000));
}

TEST_F(ExtendScriptTest, NeverShortens) {
  node_.Acquire({.ttl = "90000"});
  EXPECT_EQ(node_.Extend({"a"}, "1000"), "EXTENDED");
  EXPECT_THAT(node_.Pttl("lock:a"), Gt(1000));
}

TEST_F(ExtendScriptTest, ProlongsAllOrNone) {
  node_.Acquire({.names = {"a", "c"}, .ttl = "20000"});
  EXPECT_EQ(node_.Extend({"a", "b", "c"}, "90000"), "ABSENT");
  node_.Acquire({.names = {"b"}, .nonce = kBob});
  EXPECT_EQ(node_.Extend({"a", "b", "c"}, "90000"), "FOREIGN");
  EXPECT_THAT(node_.Pttl("lock:a"), Le(20000));
  EXPECT_THAT(node_.Pttl("lock:c"), Le(20000));
}

TEST_F(ExtendScriptTest, TellsOfTheFirstThatIsNotItsOwn) {
  node_.Command({"RPUSH", "lock:b", "x"});
  EXPECT_EQ(node_.Extend({"a", "b"}), "ABSENT");
  EXPECT_EQ(node_.Extend({"b", "a"}), "FOREIGN");
  node_.Command({"SET", "lock:a", kAlice});  // Not even with this nonce for its whole value.
  EXPECT_EQ(node_.Extend({"a"}), "FOREIGN");
}

TEST_F(ExtendScriptTest, DoesNothingPastItsDeadline) {
  node_.Acquire({.ttl = "20000"});
  EXPECT_THAT(node_.Extend({"a"}, "90000", std::to_string(node_.NowMs() - 1)),
              MatchesRegex("LATE\n[0-9]+\n"));
  EXPECT_THAT(node_.Pttl("lock:a"), Le(20000));
}

TEST_F(ReleaseScriptTest, DeletesItsOwn) {
  node_.Acquire({.names = {"a", "b"}});
  EXPECT_EQ(node_.Release({"a", "b"}, {"0", "0"}), "-1");
  EXPECT_EQ(node_.Command({"EXISTS", "lock:a", "lock:b"}), "0");
  EXPECT_EQ(node_.Release({"a", "b"}, {"0", "0"}), "ABSENT");
}

TEST_F(ReleaseScriptTest, LowersNoCounterThatItMayNotRead) {
  node_.Acquire({.nonce = kBob, .hint = "70"});
  for (const std::string command : {"get", "hget"}) {
    node_.Command({"ACL", "SETUSER", "default", "-" + command});
    EXPECT_EQ(node_.Release({"a", "b"}, {"5", "5"}), "FOREIGN");
    node_.Command({"ACL", "SETUSER", "default", "+" + command});
    EXPECT_EQ(node_.Counter("a"), "70") << command;
    EXPECT_EQ(node_.Guard("hwm"), "70") << command;
  }
}

TEST_F(ReleaseScriptTest, ByTokenFailsWhereItCanLeaveNoTombstone) {
  node_.Command({"CONFIG", "SET", "min-replicas-to-write", "1"});
  EXPECT_THAT(node_.Release({"a"}, {"-60000"}), ::testing::HasSubstr("NOREPLICAS"));
}

TEST_F(ReleaseScriptTest, LeavesTheLocksOfOthers) {
  node_.Acquire({.names = {"a"}, .nonce = kBob, .owner = "bob"});
  node_.Command({"RPUSH", "lock:b", "x"});
  node_.Command({"SET", "lock:c", kAlice});
  const std::string before = node_.Everything();
  for (const std::string name : {"a", "b", "c"}) {
    EXPECT_EQ(node_.Release({name}, {"0"}), "FOREIGN") << name;
  }
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(ReleaseScriptTest, DeletesItsOwnAmongOthersAndTellsOfTheFirst) {
  node_.Acquire({.names = {"a", "d"}});
  node_.Acquire({.names = {"c"}, .nonce = kBob});
  EXPECT_EQ(node_.Release({"a", "b", "c", "d"}, {"0", "0", "0", "0"}), "ABSENT");
  EXPECT_EQ(node_.Command({"EXISTS", "lock:a", "lock:d"}), "0");
  EXPECT_EQ(node_.Release({"c", "b"}, {"0", "0"}), "FOREIGN");
  EXPECT_THAT(node_.Lock("c"), StartsWith(kBob));
}

TEST_F(InspectScriptTest, TellsOfAFreeLock) {
  EXPECT_EQ(node_.Inspect(), "\n-2\n0\n0\n0\n");
  node_.Command({"SET", "holdfast:fence:lock:a", "42"});
  EXPECT_EQ(node_.Inspect(), "\n-2\n42\n0\n0\n");
}

TEST_F(InspectScriptTest, TellsOfAHeldLock) {
  node_.Acquire({.hint = "42"});
  const std::string before = node_.Everything();
  EXPECT_THAT(node_.Inspect(), MatchesRegex("[0-9a-f]{32}:42:alice\n[0-9]+\n42\n0\n0\n"));
  EXPECT_EQ(node_.Everything(), before);
}

TEST_F(InspectScriptTest, TellsHowManyWait) {
  node_.Command({"ZADD", "holdfast:wait:lock:a", "5", "first", "6", "second"});
  EXPECT_EQ(node_.Inspect(), "\n-2\n0\n2\n0\n");
  node_.Command({"ZADD", "holdfast:wait:lock:a", "0", "way:1:300:0:1"});
  EXPECT_EQ(node_.Inspect(), "\n-2\n0\n2\n0\n");
}

TEST_F(InspectScriptTest, TellsOfKeysOfOthers) {
  node_.Command({"SET", "lock:a", "data"});
  EXPECT_EQ(node_.Inspect(), "data\n-1\n0\n0\n0\n");
  node_.Command({"DEL", "lock:a"});
  node_.Command({"HSET", "lock:a", "f", "v"});
  EXPECT_EQ(node_.Inspect(), "hash\n-1\n0\n0\n0\n");
}

TEST_F(InspectScriptTest, ACounterThatIsNoneIsShownAsNone) {
  for (const std::string rubbish : {"", "x", "-1", "1.5", "9007199254740992"}) {
    node_.Command({"SET", "holdfast:fence:lock:a", rubbish});
    EXPECT_EQ(node_.Inspect(), "\n-2\n0\n0\n0\n") << rubbish;
  }
  node_.Command({"DEL", "holdfast:fence:lock:a"});
  node_.Command({"RPUSH", "holdfast:fence:lock:a", "1"});
  EXPECT_EQ(node_.Inspect(), "\n-2\n0\n0\n0\n");
}

}  // namespace
}  // namespace holdfast::testing::scripts_test
