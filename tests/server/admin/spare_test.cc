// Holders without a spare node, the check before a restart, and breaking a holder that repairs.
#include "server/suite.h"

namespace holdfast::testing::spare_test {
namespace {

using State = RestartCheck::State;

std::string KeyOf(int number) {
  const std::string digits = std::to_string(number);
  return std::string(32 - digits.size(), 'a') + digits + ":0:bob";
}

class SpareTest : public ::testing::Test {
 protected:
  void Hold(int node, int number = 0) {
    nodes_[node].Command({"SET", "lock:a", KeyOf(number), "PX", "600000"});
  }
  // An extension repairs the lock on a node that the acquisition has missed.
  void AwaitOnAll(BlockingLock& reader) {
    const std::string nonce(reader.token().substr(0, 32));
    for (const auto& node : nodes_) {
      ASSERT_TRUE(Eventually([&] {
        return reader.Extend(30s).ok() && node->Command({"HEXISTS", "lock:a", nonce}) == "1";
      }));
    }
  }

  Nodes nodes_{3};
  BlockingClient client_ = NewClient({.nodes = nodes_.urls(), .command_timeout = 20s});
};

TEST_F(SpareTest, OneReaderWithoutASpareMarksTheLock) {
  BlockingLock first = client_.Acquire("a", {.ttl = 30s, .shared = true}).value();
  AwaitOnAll(first);
  EXPECT_FALSE(client_.Inspect("a").value().verdict.without_spare);
  nodes_[2].Command({"ACL", "SETUSER", "default", "-evalsha", "-eval"});
  const BlockingLock second = client_.Acquire("a", {.ttl = 30s, .shared = true}).value();
  client_.Inspect("a").IgnoreError();  // The node has refused the reader by then.
  nodes_[2].Command({"ACL", "SETUSER", "default", "+@all"});
  AwaitNodes(client_, 3);
  const LockVerdict lock = client_.Inspect("a").value().verdict;
  EXPECT_TRUE(lock.without_spare);
  ASSERT_EQ(lock.leases.size(), 2U);
  EXPECT_NE(lock.leases[0].without_spare, lock.leases[1].without_spare);
  EXPECT_EQ(client_.CheckRestart({.patience = 0ms}).value().state, State::kLocks);
}

TEST_F(SpareTest, ANodeThatOnlyReservesTheSlotOfAPermitIsNoSpare) {
  const std::string expiry = "99999999999999";
  for (int node = 0; node < 3; ++node) {
    nodes_[node].Command({"HSET", "lock:a", "holders", "1:2:" + expiry + ":" + expiry + ":1",
                          std::string(32, 'e'), "7:" + expiry + (node < 2 ? ":1:bob" : ":-1:bob")});
  }
  const LockVerdict lock = client_.Inspect("a").value().verdict;
  ASSERT_EQ(lock.leases.size(), 1U);
  EXPECT_EQ(lock.leases[0].slot, 1);
  EXPECT_TRUE(lock.without_spare);
}

TEST_F(SpareTest, AClientThatTheNodesRefuseIsNotToldToWait) {
  const RestartCheck check =
      NewClient({.nodes = nodes_.urls(), .max_ttl = 7s}, kNoWait).CheckRestart().value();
  EXPECT_EQ(check.state, State::kUnknown);
  EXPECT_EQ(check.error.code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(SpareTest, ChangingHoldersOnABareQuorumDoNotForbidARestart) {
  const std::jthread holders([&](const std::stop_token& stop) {
    for (int number = 0; !stop.stop_requested(); ++number) {
      for (const int node : {0, 1}) Hold(node, number);
      std::this_thread::sleep_for(20ms);
    }
  });
  ASSERT_TRUE(Eventually([&] { return client_.Inspect("a").value().verdict.without_spare; }));
  EXPECT_EQ(client_.CheckRestart({.patience = 15s}).value().state, State::kSafe);
}

TEST_F(SpareTest, ANodeThatHasJustLostItsDataForbidsARestart) {
  ASSERT_EQ(client_.CheckRestart().value().state, State::kSafe);
  nodes_[1].Command({"FLUSHALL"});  // The connection stays, so the client has not noticed.
  const RestartCheck check = client_.CheckRestart().value();
  EXPECT_EQ(check.state, State::kNodes);
  ASSERT_EQ(check.missing.size(), 1U);
  EXPECT_EQ(check.missing[0].node, nodes_[1].address());
}

TEST_F(SpareTest, AScanThatTakesTooLongTellsNothing) {
  const RestartCheck check = client_.CheckRestart({.scan_limit = 0ms}).value();
  EXPECT_EQ(check.state, State::kUnknown);
  EXPECT_EQ(check.error.code(), absl::StatusCode::kDeadlineExceeded);
}

class LeftoverTest : public ::testing::Test {
 protected:
  void Put(int node, const std::string& ttl_ms = "3600000") {
    nodes_[node].Command({"SET", "lock:a", "e71c4e97" + KeyOf(0).substr(8), "PX", ttl_ms});
  }
  // Runs `change` when the check has seen the first node's key, and still waits for attempts.
  RestartCheck CheckWith(const std::function<void()>& change) {
    const int before = nodes_[0].CallsOf("getrange");
    const std::jthread changer([&] {
      EXPECT_TRUE(Eventually([&] { return nodes_[0].CallsOf("getrange") > before; }));
      change();
    });
    return client_.CheckRestart().value();
  }

  Nodes nodes_{3};
  // An attempt of this client can last for 20 s.
  BlockingClient client_ = NewClient({.nodes = nodes_.urls(), .command_timeout = 20s});
};

TEST_F(LeftoverTest, AKeyThatGoesAwayWasOfAnAttempt) {
  Put(0);
  const RestartCheck check = CheckWith([&] { nodes_[0].Command({"DEL", "lock:a"}); });
  EXPECT_EQ(check.state, State::kSafe);
  EXPECT_TRUE(check.leftovers.empty());
}

TEST_F(LeftoverTest, AKeyThatGetsAQuorumWasOfAnAttempt) {
  Put(0);
  const RestartCheck check = CheckWith([&] {
    Put(1);
    Put(2);
  });
  EXPECT_EQ(check.state, State::kSafe);
  EXPECT_TRUE(check.leftovers.empty());
}

TEST_F(LeftoverTest, OrdinaryKeysAndThoseOfOtherProgramsCostNoSecondListing) {
  nodes_[0].Command({"SET", "lock:a", KeyOf(0), "PX", "30000"});
  nodes_[0].Command({"SET", "lock:b", "data"});
  const int before = nodes_[0].CallsOf("scan");
  EXPECT_EQ(client_.CheckRestart().value().state, State::kSafe);
  EXPECT_EQ(nodes_[0].CallsOf("scan") - before, 1);
}

TEST_F(LeftoverTest, TheKeyOfAWaiterIsNoLeftover) {
  Put(0, "30000");
  for (const int node : {1, 2}) nodes_[node].Command({"SET", "lock:a", KeyOf(1), "PX", "600000"});
  EXPECT_TRUE(client_.CheckRestart({.patience = 0ms}).value().leftovers.empty());
}

TEST(SpareOnAClusterTest, SeatsOfOneMasterStopTogether) {
  RedisCluster cluster(3, 0);
  // The masters have 2, 1 and 2 of the five seats.
  const BlockingClient client =
      NewClient({.clusters = {{cluster[0].url()}}, .seats = 5, .new_installation = true});
  BlockingLock lock = client.Acquire("a", {.ttl = 30s}).value();
  ASSERT_TRUE(Eventually([&] {
    return lock.Extend(30s).ok() && client.Inspect("a").value().verdict.claims[0].nodes == 5;
  }));
  EXPECT_EQ(client.CheckRestart().value().state, State::kSafe);
  const std::string key = client.Nodes().value()[0].node + "lock:a";
  for (int master = 0; master < 3; ++master) cluster[master].Command({"DEL", key});
  EXPECT_TRUE(client.Inspect("a").value().verdict.without_spare) << "although four seats have it";
}

TEST_F(SpareTest, BreakRemovesAKeyThatWasRepairedSinceThePlan) {
  for (const int node : {0, 1}) Hold(node);
  const BreakPlan plan = client_.PrepareBreak("a").value();
  Hold(2);
  for (const int node : {0, 1}) nodes_[node].Command({"DEL", "lock:a"});
  EXPECT_TRUE(client_.Break(plan).value().removed);
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST_F(SpareTest, BreakRepeatsItsReleaseAndNamesTheNodeThatKeepsAKey) {
  for (const int node : {0, 1, 2}) Hold(node);
  nodes_[2].Command({"ACL", "SETUSER", "default", "-del"});
  const int before = nodes_[0].CallsOf("mget");
  const absl::Status status = client_.Break(client_.PrepareBreak("a").value()).status();
  EXPECT_THAT(status.message(), HasSubstr("remain on " + nodes_[2].address()));
  EXPECT_GE(nodes_[0].CallsOf("mget") - before, 8);
}

// The holder renews all the time, and may repair the third node at any moment of the break.
TEST_F(SpareTest, ALockStaysBrokenAlthoughItsHolderRepairs) {
  const BlockingClient holder = NewClient(nodes_);
  const std::vector<AcquireOptions> kinds = {
      {.ttl = 20s}, {.ttl = 20s, .shared = true}, {.ttl = 20s, .max_holders = 2}};
  for (int round = 0; round < 12; ++round) {
    const std::string name = std::to_string(round);
    nodes_[2].Command({"SET", "lock:" + name, "in the way"});
    BlockingLock lock = holder.Acquire(name, kinds[round % 3]).value();
    std::jthread renewer([&](const std::stop_token& stop) {
      while (!stop.stop_requested() && lock.Extend(20s).ok()) {
      }
    });
    const BreakPlan plan = client_.PrepareBreak(name).value();
    nodes_[2].Command({"DEL", "lock:" + name});
    EXPECT_TRUE(client_.Break(plan).value().removed) << name;
    EXPECT_TRUE(Eventually([&] { return lock.lost().stop_requested(); })) << name;
    EXPECT_EQ(nodes_.CountWith("lock:" + name), 0) << name;
  }
}

}  // namespace
}  // namespace holdfast::testing::spare_test
