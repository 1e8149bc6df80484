// The script `repair` on a real server.
#include "scripts/script_node.h"
#include "server/suite.h"

namespace holdfast::testing::repair_script_test {
namespace {

constexpr char kQueue[] = "holdfast:wait:lock:a";
constexpr char kWay[] = "way:[0-9]+:0:0:5";

struct RepairCall {
  Words names = {"a"};
  Words fences = {"70"};
  std::string nonce = kAlice;
  std::string limit = "0";
  std::string slot = "-1";
  std::string place = "";
  std::string ttl = "200000";
  std::string pass = kPass;
  std::string deadline = "99999999999999";
};

RepairCall Writer(const std::string& nonce) { return {.nonce = nonce}; }
RepairCall Reader(const std::string& nonce) { return {.nonce = nonce, .slot = "0"}; }
RepairCall Permit(const std::string& nonce, const std::string& slot) {
  return {.nonce = nonce, .limit = "3", .slot = slot};
}

class RepairScriptTest : public ::testing::Test {
 protected:
  RepairScriptTest() { node_.SetGuard("pass", kPass); }

  std::string Repair(const RepairCall& call) {
    Words keys = {kGuard};
    for (const std::string& name : call.names) {
      keys.insert(keys.end(), {LockKey(name), CounterKey(name)});
    }
    Words arguments = {call.ttl,
                       call.deadline,
                       call.pass,
                       kConfig,
                       "604800000",
                       "alice",
                       std::to_string(call.names.size())};
    arguments.insert(arguments.end(), {call.nonce, "1", call.limit, call.slot, call.place, "0"});
    arguments.insert(arguments.end(), call.fences.begin(), call.fences.end());
    return node_.Run(core::kRepairScript, keys, arguments);
  }

  std::string Share(const std::string& nonce) { return node_.Command({"HGET", "lock:a", nonce}); }
  std::string Queue() { return node_.Command({"ZRANGE", kQueue, "0", "-1"}); }
  std::string Dump() { return node_.Command({"DUMP", "lock:a"}); }

  ScriptNode node_;
};

TEST_F(RepairScriptTest, AnExclusiveLockGetsItsFenceAndTtl) {
  EXPECT_EQ(Repair({}), "EXTENDED");
  EXPECT_EQ(node_.Lock(), kAlice + ":70:alice");
  EXPECT_THAT(node_.Pttl("lock:a"), AllOf(Gt(100'000), Le(200'000)));
  EXPECT_EQ(Repair({.ttl = "1000"}), "EXTENDED");
  EXPECT_GT(node_.Pttl("lock:a"), 100'000) << "a repair never shortens a lease";
}

TEST_F(RepairScriptTest, AReaderJoinsOthersAlthoughAWriterWaits) {
  node_.Command({"SET", "holdfast:wanted:lock:a", "1", "PX", "200000"});
  for (const std::string& nonce : {kBob, kAlice, kAlice}) {
    EXPECT_EQ(Repair(Reader(nonce)), "EXTENDED");
    EXPECT_THAT(Share(nonce), MatchesRegex("70:[0-9]+:0:alice"));
  }
  EXPECT_THAT(Share("holders"), StartsWith("2:0:"));
  EXPECT_THAT(node_.Pttl("lock:a"), AllOf(Gt(100'000), Le(200'001)));
}

TEST_F(RepairScriptTest, APermitTakesOnlyItsOwnSlot) {
  ASSERT_EQ(Repair(Permit(kBob, "2")), "EXTENDED");
  EXPECT_EQ(Repair(Permit(kAlice, "2")), "FOREIGN");
  EXPECT_EQ(Share(kAlice), "(nil)");
  EXPECT_EQ(Repair(Permit(kAlice, "3")), "EXTENDED");
  EXPECT_THAT(Share(kAlice), MatchesRegex("70:[0-9]+:3:alice"));
  EXPECT_THAT(Share("holders"), MatchesRegex("2:3:[0-9]+:[0-9]+:011"));
}

TEST_F(RepairScriptTest, NoHolderOfAnotherKindIsEvicted) {
  const std::pair<RepairCall, RepairCall> conflicts[] = {
      {Writer(kBob), Writer(kAlice)},      {Writer(kBob), Reader(kAlice)},
      {Writer(kBob), Permit(kAlice, "1")}, {Reader(kBob), Writer(kAlice)},
      {Reader(kBob), Permit(kAlice, "1")}, {Permit(kBob, "2"), Writer(kAlice)},
      {Permit(kBob, "2"), Reader(kAlice)}};
  for (const auto& [first, second] : conflicts) {
    SCOPED_TRACE("slot " + second.slot + " after slot " + first.slot);
    node_.Command({"DEL", "lock:a"});
    ASSERT_EQ(Repair(first), "EXTENDED");
    const std::string before = Dump();
    EXPECT_EQ(Repair(second), "FOREIGN");
    EXPECT_EQ(Dump(), before);
  }
}

TEST_F(RepairScriptTest, NoKeyOfAnotherProgramIsEvicted) {
  for (const Words& write : {Words{"SET", "lock:a", "x"}, Words{"HSET", "lock:a", "x", "y"},
                             Words{"RPUSH", "lock:a", "x"}}) {
    node_.Command({"DEL", "lock:a"});
    node_.Command(write);
    const std::string before = Dump();
    for (const RepairCall& call : {Writer(kAlice), Reader(kAlice), Permit(kAlice, "1")}) {
      EXPECT_EQ(Repair(call), "FOREIGN") << write[0] << ", slot " << call.slot;
    }
    EXPECT_EQ(Dump(), before);
    EXPECT_EQ(node_.Pttl("lock:a"), -1);
  }
}

TEST_F(RepairScriptTest, SeveralNamesAreRepairedAllOrNone) {
  const RepairCall both = {.names = {"a", "b"}, .fences = {"70", "80"}};
  node_.Command({"SET", "lock:b", "x"});
  EXPECT_EQ(Repair(both), "FOREIGN");
  EXPECT_EQ(node_.Lock("a"), "(nil)");
  EXPECT_EQ(node_.Counter("a"), "(nil)");
  EXPECT_EQ(node_.Command({"EXISTS", kQueue, "holdfast:wait:lock:b"}), "2");
  node_.Command({"DEL", "lock:b"});
  EXPECT_EQ(Repair(both), "EXTENDED");
  EXPECT_EQ(node_.Lock("a"), kAlice + ":70:alice");
  EXPECT_EQ(node_.Lock("b"), kAlice + ":80:alice");
  EXPECT_EQ(node_.Command({"EXISTS", kQueue, "holdfast:wait:lock:b"}), "0");
}

TEST_F(RepairScriptTest, TheCounterIsRaisedAndNeverLowered) {
  for (const RepairCall& call : {Writer(kAlice), Reader(kAlice), Permit(kAlice, "1")}) {
    for (const auto& [before, after] : {std::pair("69", "70"), std::pair("71", "71")}) {
      node_.Command({"DEL", "lock:a"});
      node_.Command({"SET", CounterKey("a"), before});
      EXPECT_EQ(Repair(call), "EXTENDED");
      EXPECT_EQ(node_.Counter(), after) << "slot " << call.slot;
    }
  }
  EXPECT_EQ(node_.Guard("hwm"), "70");
}

TEST_F(RepairScriptTest, ARefusalPutsOneWayFirstInTheQueueAndASuccessRemovesIt) {
  node_.Command({"SET", "lock:a", "x"});
  node_.Command({"ZADD", kQueue, "5", kBob});
  const std::int64_t start = node_.NowMs();
  EXPECT_EQ(Repair({}), "FOREIGN");
  EXPECT_EQ(Repair({}), "FOREIGN");
  const std::string queue = Queue();
  ASSERT_THAT(queue, MatchesRegex(kWay + ("\n" + kBob) + "\n?"));
  EXPECT_THAT(std::stoll(queue.substr(4)) - 1000, AllOf(Gt(start - 1), Le(node_.NowMs())));
  node_.Command({"DEL", "lock:a"});
  EXPECT_EQ(Repair({}), "EXTENDED");
  EXPECT_THAT(Queue(), MatchesRegex(kBob + "\n?"));
}

TEST_F(RepairScriptTest, TheReleaseOfTheRefusedHolderRemovesTheWay) {
  node_.Command({"SET", "lock:a", "x"});
  EXPECT_EQ(Repair({}), "FOREIGN");
  for (const std::string fence : {"0", "70"}) {  // A failed attempt has no fence.
    node_.Run(core::kLeaveScript, {kGuard, LockKey("a"), CounterKey("a")},
              {kAlice, "60000", kPass, "1", "", "0", fence});
    EXPECT_EQ(node_.Command({"EXISTS", kQueue}), fence == "0" ? "1" : "0");
  }
}

TEST_F(RepairScriptTest, AQueueThatHasOnlyAWayExpires) {
  node_.Command({"SET", "lock:a", "x"});
  EXPECT_EQ(Repair({}), "FOREIGN");
  EXPECT_THAT(Queue(), MatchesRegex(std::string(kWay) + "\n?"));
  EXPECT_GT(node_.Pttl(kQueue), 0);
}

TEST_F(RepairScriptTest, TheOwnPlaceLeavesTheQueue) {
  node_.Command({"ZADD", kQueue, "5", kAlice + ":place"});
  EXPECT_EQ(Repair({.place = ":place"}), "EXTENDED");
  EXPECT_EQ(node_.Command({"EXISTS", kQueue}), "0");
}

TEST_F(RepairScriptTest, WithoutAQueueNoPermissionForQueuesIsNeeded) {
  node_.Command({"ACL", "SETUSER", "default", "-@sortedset"});
  EXPECT_EQ(Repair({.place = ":place"}), "EXTENDED");
}

TEST_F(RepairScriptTest, OnlyAReleaseByTokenLeavesATombstone) {
  node_.Release({"a"}, {"70"});
  EXPECT_EQ(Repair({}), "EXTENDED");
  node_.Release({"a"}, {"-200000"});
  EXPECT_THAT(node_.Pttl("holdfast:guard:revoked:" + kAlice), AllOf(Gt(100'000), Le(200'000)));
  for (const RepairCall& call : {Writer(kAlice), Reader(kAlice), Permit(kAlice, "1")}) {
    EXPECT_EQ(Repair(call), "REVOKED");
  }
  EXPECT_EQ(node_.Lock(), "(nil)");
  EXPECT_EQ(Repair(Writer(kBob)), "EXTENDED");
}

// Rule 17.
TEST_F(RepairScriptTest, ATombstoneNamesEachReleaserThatHasDeletedAKey) {
  const std::string tombstone = "holdfast:guard:revoked:" + kAlice;
  node_.Release({"a"}, {"-200000.11"});
  EXPECT_EQ(node_.Command({"GET", tombstone}), "");
  for (const char* const fence : {"-200000.22", "-200000.33"}) {
    node_.Command({"SET", "lock:a", kAlice + ":70:alice"});
    node_.Release({"a"}, {fence});
  }
  node_.Release({"a"}, {"-200000.44"});
  EXPECT_EQ(node_.Command({"GET", tombstone}), "22 33");
}

TEST_F(RepairScriptTest, NothingChangesWithoutThePassOrAfterTheDeadline) {
  const std::string before = node_.Everything();
  EXPECT_THAT(Repair({.pass = "1"}), StartsWith("SHUT"));
  EXPECT_THAT(Repair({.pass = ""}), StartsWith("SHUT"));
  EXPECT_THAT(Repair({.deadline = std::to_string(node_.NowMs() - 1)}), StartsWith("LATE"));
  EXPECT_EQ(node_.Everything(), before);
  node_.Command({"DEL", kGuard});
  EXPECT_THAT(Repair({}), StartsWith("SHUT"));
  EXPECT_EQ(node_.Command({"DBSIZE"}), "0");
}

}  // namespace
}  // namespace holdfast::testing::repair_script_test
