// Listing, judging and breaking locks, and reading and pausing jobs, on real servers.
#include "server/lock/cluster/cluster_locks.h"
#include "server/suite.h"

namespace holdfast::testing::admin_test {
namespace {

using State = LockVerdict::State;
using Locks = std::map<std::string, LockVerdict>;

constexpr char kFirst[] = "0123456789abcdef0123456789abcdef";
constexpr char kSecond[] = "fedcba9876543210fedcba9876543210";

// Writes ARGV[2] readers of the owner ARGV[3], with nonces from ARGV[1] on.
constexpr char kPutReaders[] =
    "local ends = string.format('%.0f', redis.call('TIME')[1] * 1000 + 600000) "
    "for i = ARGV[1], ARGV[1] + ARGV[2] - 1 do "
    "  redis.call('HSET', KEYS[1], string.format('%032x', i), '0:' .. ends .. ':0:' .. ARGV[3]) "
    "end "
    "redis.call('HSET', KEYS[1], 'holders', ARGV[2] .. ':0:' .. ends .. ':' .. ends .. ':') "
    "return redis.call('PEXPIRE', KEYS[1], 600000)";

Locks ListAll(const BlockingClient& client, const std::string& pattern = "*") {
  Locks locks;
  const LockCursor cursor(pattern);
  while (true) {
    const auto page = client.ListLocks(cursor);
    EXPECT_THAT(page, IsOk());
    if (!page.ok() || page->done) return locks;
    EXPECT_LT(page->locks.size(), 3'000U);
    for (const LockVerdict& lock : page->locks) {
      EXPECT_TRUE(locks.emplace(lock.name, lock).second) << lock.name << " came twice";
    }
  }
}

class AdminTest : public ::testing::Test {
 protected:
  void Hold(int node, const std::string& nonce, const std::string& name = "a") {
    nodes_[node].Command({"SET", "lock:" + name, nonce + ":0:bob", "PX", "600000"});
  }
  void Share(int node, int first, int count, const std::string& owner = "bob",
             const std::string& name = "a") {
    EXPECT_EQ(nodes_[node].Command({"EVAL", kPutReaders, "1", "lock:" + name, std::to_string(first),
                                    std::to_string(count), owner}),
              "1");
  }
  void OnAll(const std::vector<std::string>& command) {
    for (const auto& node : nodes_) node->Command(command);
  }

  // Returns the verdict on "a", on which all calls must agree.
  LockVerdict Judged() {
    LockVerdict inspected = client_.Inspect("a").value().verdict;
    for (const LockVerdict& other :
         {ListAll(client_)["a"], client_.PrepareBreak("a").value().lock}) {
      EXPECT_EQ(other.state, inspected.state);
      EXPECT_EQ(other.holder, inspected.holder);
      EXPECT_EQ(other.holders, inspected.holders);
    }
    return inspected;
  }

  void ExpectNoBrokenConnection() { EXPECT_EQ(client_.GetStats().value().node_downs, 0U); }

  Nodes nodes_{3};
  BlockingClient client_ =
      NewClient({.nodes = nodes_.urls(), .owner = "alice", .command_timeout = 20s});
};

TEST_F(AdminTest, TwoGrantsToOneOwnerAreNoHolder) {
  Hold(0, kFirst);
  Hold(1, kSecond);
  const LockVerdict split = Judged();
  EXPECT_EQ(split.state, State::kSplit);
  ASSERT_EQ(split.claims.size(), 2U);
  EXPECT_NE(split.claims[0].id, split.claims[1].id);
  Hold(2, kSecond);
  EXPECT_EQ(Judged().holder, "bob");
}

TEST_F(AdminTest, TwoReadersOfOneOwnerAreNoHolder) {
  Share(0, 1, 1);
  Share(1, 2, 1);
  EXPECT_EQ(Judged().state, State::kSplit);
  Share(2, 1, 2);
  EXPECT_EQ(Judged().holder, "2 readers") << "each has a quorum of its own";
}

TEST_F(AdminTest, AKeyWhoseReadersHaveExpiredIsFree) {
  OnAll({"HSET", "lock:a", kFirst, "0:5:0:bob", "holders", "1:0:5:5:"});
  EXPECT_EQ(client_.Inspect("a").value().verdict.state, State::kFree);
  EXPECT_TRUE(ListAll(client_).empty());
}

TEST_F(AdminTest, ASilentNodeMayHaveTheDecidingKey) {
  Hold(0, kFirst);
  nodes_[2].Kill();
  AwaitNodes(client_, 2);
  EXPECT_EQ(Judged().state, State::kUnknown);
  const BreakPlan plan = client_.PrepareBreak("a").value();
  ASSERT_EQ(plan.missing.size(), 1U);
  EXPECT_EQ(plan.missing[0].node, nodes_[2].address());
  EXPECT_EQ(plan.missing[0].vote, Vote::kDown);
}

TEST_F(AdminTest, InspectionHasTheViewOfEachNode) {
  nodes_[0].Command({"SET", "holdfast:fence:lock:a", "70"});
  nodes_[0].Command({"SET", "holdfast:limit:lock:a", "5:1"});
  Hold(1, kFirst);
  nodes_[2].Command({"HSET", "lock:a", "f", "v"});
  const Inspection seen = client_.Inspect("a").value();
  EXPECT_EQ(seen.quorum, 2);
  EXPECT_EQ(seen.nodes[0].state, NodeView::State::kFree);
  EXPECT_EQ(seen.nodes[0].counter, 70U);
  EXPECT_EQ(seen.nodes[0].max_holders, 5);
  EXPECT_EQ(seen.nodes[0].ttl, std::nullopt);
  EXPECT_EQ(seen.nodes[1].holder, "bob");
  EXPECT_GT(seen.nodes[1].ttl, 1s);
  EXPECT_EQ(seen.nodes[2].reason, "a hash");
  EXPECT_EQ(seen.nodes[2].ttl, std::nullopt) << "it never expires";
  EXPECT_EQ(Judged().state, State::kSplit);
}

TEST_F(AdminTest, TooFewAnswersAreAnErrorAfterTheLocks) {
  Hold(0, kFirst);
  nodes_[1].Kill();
  nodes_[2].Kill();
  const LockCursor cursor;
  EXPECT_EQ(client_.ListLocks(cursor).value().locks.at(0).state, State::kUnknown);
  const absl::Status last = client_.ListLocks(cursor).status();
  EXPECT_TRUE(IsNoQuorum(last)) << last;
  EXPECT_EQ(GetFailure(last).value().votes.size(), 2U);
  EXPECT_TRUE(IsNoQuorum(client_.PrepareBreak("a").status()));
  EXPECT_TRUE(IsNoQuorum(client_.ListJobs().status()));
  EXPECT_TRUE(IsNoQuorum(client_.PauseJob("a", "me").status()));
}

TEST_F(AdminTest, ListsLocksThatOnlyLaterNodesHave) {
  constexpr char kFill[] = "for i = 1, 2000 do redis.call('SET', 'lock:' .. i, ARGV[1]) end";
  for (const int node : {1, 2}) {
    nodes_[node].Command({"EVAL", kFill, "0", std::string(kFirst) + ":0:bob"});
  }
  EXPECT_EQ(ListAll(client_).size(), 2'000U);
  EXPECT_EQ(ListAll(client_, "19?").size(), 10U);
}

TEST_F(AdminTest, ListsAnExactNameWithoutAScan) {
  for (const char* const name : {"a", "ab", "a*", "a[1]", "a\\"}) Hold(2, kFirst, name);
  const std::map<std::string, std::string> names_by_pattern = {{"a", "a"},       {"\\a", "a"},
                                                               {"a\\*", "a*"},   {"a\\[1]", "a[1]"},
                                                               {"a\\\\", "a\\"}, {"a\\", "a\\"}};
  for (const auto& [pattern, name] : names_by_pattern) {
    const Locks locks = ListAll(client_, pattern);
    EXPECT_EQ(locks.size(), 1U) << pattern;
    EXPECT_TRUE(locks.contains(name)) << pattern;
  }
  OnAll({"ZADD", "holdfast:wait:lock:free", "1", kSecond});
  EXPECT_TRUE(ListAll(client_, "free").empty()) << "a queue alone is no lock";
  for (const auto& node : nodes_) EXPECT_EQ(node->CallsOf("scan"), 0);

  EXPECT_EQ(ListAll(client_, "a?").size(), 3U);
  EXPECT_EQ(ListAll(client_, "a[b]").size(), 1U);
  EXPECT_EQ(ListAll(client_, "a\\\\*").size(), 1U) << "only the backslash is escaped";
}

TEST_F(AdminTest, AnExactNameNeedsAQuorumToBeReportedAsFree) {
  nodes_[1].Kill();
  nodes_[2].Kill();
  EXPECT_TRUE(IsNoQuorum(client_.ListLocks(LockCursor("a")).status()));
}

TEST_F(AdminTest, LongNamesAndValuesBreakNoConnection) {
  constexpr char kFill[] =
      "for i = 1, 400 do redis.call('SET', 'lock:' .. string.rep('n', 1000) .. i, string.rep('v', "
      "999)) "
      "redis.call('SET', 'lock:' .. i, string.rep('v', 999)) end";
  const std::string huge(200'000, 'x');
  OnAll({"EVAL", kFill, "0"});
  OnAll({"SET", "lock:" + huge, "v"});
  OnAll({"SET", "lock:a", huge});
  OnAll({"SET", "holdfast:fired:lock:a", huge});
  EXPECT_EQ(ListAll(client_).size(), 801U);
  EXPECT_EQ(Judged().state, State::kForeign);
  EXPECT_TRUE(client_.InspectJob("a").value().job.runs.empty());
  EXPECT_TRUE(client_.Break(client_.PrepareBreak("a").value()).value().removed);
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
  ExpectNoBrokenConnection();
}

TEST_F(AdminTest, ManyReadersBreakNoConnection) {
  const std::string owner(256, 'o');
  for (int node = 0; node < 3; ++node) {
    Share(node, 1 + node, 700, owner);  // The first and the last reader are on one node.
    for (const char* name : {"b", "c", "d"}) Share(node, 1, 100, owner, name);
  }
  Locks locks = ListAll(client_);
  EXPECT_EQ(locks["a"].holders, 700);
  for (const char* name : {"b", "c", "d"}) EXPECT_EQ(locks[name].leases.size(), 100U);
  EXPECT_EQ(client_.Inspect("a").value().verdict.leases.size(), 100U);
  const BreakPlan plan = client_.PrepareBreak("a").value();
  EXPECT_EQ(plan.lock.leases.size(), 700U);
  EXPECT_EQ(client_.Break(plan).value().lock.state, State::kSplit);
  // Break waits for the timeout.
  const BlockingClient quick = NewImpatientClient({.nodes = nodes_.urls()});
  EXPECT_EQ(quick.Break(client_.PrepareBreak("a").value()).value().lock.state, State::kFree);
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
  ExpectNoBrokenConnection();
}

TEST_F(AdminTest, BreakSparesALaterHolder) {
  for (int node = 0; node < 3; ++node) Hold(node, kFirst);
  const BreakPlan plan = client_.PrepareBreak("a").value();
  for (int node = 0; node < 3; ++node) Hold(node, kSecond);
  const BreakResult result = client_.Break(plan).value();
  EXPECT_FALSE(result.removed);
  EXPECT_EQ(result.lock.state, State::kHeld);
  EXPECT_THAT(client_.Break({}).status().message(), HasSubstr("PrepareBreak"));
}

TEST_F(AdminTest, BreakSparesAWaiterThatHasAMinority) {
  for (const int node : {0, 1}) Hold(node, kFirst);
  Hold(2, kSecond);
  const BreakPlan plan = client_.PrepareBreak("a").value();
  EXPECT_TRUE(client_.Break(plan).value().removed);
  EXPECT_EQ(nodes_.CountWith("lock:a"), 1);
  EXPECT_THAT(nodes_[2].Command({"GET", "lock:a"}), HasSubstr(kSecond));
}

TEST_F(AdminTest, BreakSparesAnAttemptThatHasWonSinceThePlan) {
  Hold(0, kFirst);
  Hold(1, kSecond);
  const BreakPlan plan = client_.PrepareBreak("a").value();
  Hold(2, kSecond);
  EXPECT_FALSE(client_.Break(plan).value().removed);
  EXPECT_EQ(nodes_.CountWith("lock:a"), 3);
}

TEST_F(AdminTest, BreakSparesAWaiterOfASplitLockAndEndsThePlacesOfDeadOnes) {
  const std::string queue = "holdfast:wait:lock:a";
  Hold(0, kFirst);
  Hold(1, kSecond);
  nodes_[1].Command({"ZADD", queue, "1", std::string(kFirst) + ":0123456789abcdef:30000:1"});
  // A waiter that listens, but is too slow to repeat its attempt.
  const std::string third(32, 'c');
  Hold(2, third);
  nodes_[0].Command({"ZADD", queue, "2", third + ":fedcba9876543210:30000:1"});
  nodes_[0].Command({"SET", "holdfast:client:fedcba9876543210", "carol"});
  RedisConnection listener = nodes_[0].Connect();
  listener.Command({"SUBSCRIBE", "holdfast:to:fedcba9876543210"});
  const BreakPlan plan = client_.PrepareBreak("a").value();
  EXPECT_EQ(plan.lock.state, State::kSplit);
  const BlockingClient quick = NewImpatientClient({.nodes = nodes_.urls()});
  EXPECT_TRUE(quick.Break(plan).value().removed);
  EXPECT_EQ(nodes_.CountWith("lock:a"), 1);
  EXPECT_THAT(nodes_[2].Command({"GET", "lock:a"}), HasSubstr(third));
  EXPECT_EQ(nodes_[1].Command({"EXISTS", queue}), "0");
}

TEST_F(AdminTest, BreakSparesASplitLockWhoseQueueItMayNotRead) {
  Hold(0, kFirst);
  Hold(1, kSecond);
  nodes_[1].Command(
      {"ZADD", "holdfast:wait:lock:a", "1", std::string(kFirst) + ":0123456789abcdef:30000:1"});
  OnAll({"ACL", "SETUSER", "default", "-zrange"});
  EXPECT_FALSE(client_.Break(client_.PrepareBreak("a").value()).value().removed);
  EXPECT_EQ(nodes_.CountWith("lock:a"), 2);
}

TEST(Break, SparesAnAttemptWhoseRequestIsLate) {
  Nodes nodes(3);
  Proxy late(nodes[2].port());
  ClientOptions options = {.nodes = nodes.urls()};
  options.membership = "m";
  options.command_timeout = 5s;
  const BlockingClient breaker = NewClient(options);
  options.nodes[2] = late.url();
  const BlockingClient slow = NewClient(options);
  nodes[1].Command({"SET", "lock:a", std::string(kFirst) + ":0:bob"});
  late.Freeze();
  auto lock = std::async(std::launch::async, [&] { return slow.Acquire("a", {.ttl = 30s}); });
  ASSERT_TRUE(Eventually([&] { return nodes.CountWith("lock:a") == 2; }));
  const BreakPlan plan = breaker.PrepareBreak("a").value();
  const int reads = nodes[2].CallsOf("pttl");
  auto result = std::async(std::launch::async, [&] { return breaker.Break(plan); });
  EXPECT_TRUE(Eventually([&] { return nodes[2].CallsOf("pttl") > reads; }));
  late.Thaw();
  EXPECT_FALSE(result.get().value().removed);
  EXPECT_EQ(nodes.CountWith("lock:a"), 3);
  EXPECT_THAT(lock.get(), IsOk());
}

TEST_F(AdminTest, BreakSparesAnAttemptWhosePermitsDiffer) {
  for (int node = 0; node < 3; ++node) {
    const std::string ends = "99999999999999";
    nodes_[node].Command({"HSET", "lock:a", "holders",
                          "2:4:" + ends + ":" + ends + ":1" + std::string(node, '0') + "1", kFirst,
                          "0:" + ends + ":1:bob", kSecond,
                          "0:" + ends + ":" + std::to_string(2 + node) + ":carol"});
  }
  EXPECT_TRUE(client_.Break(client_.PrepareBreak("a").value()).value().removed);
  for (const auto& node : nodes_) {
    EXPECT_EQ(node->Command({"HEXISTS", "lock:a", kFirst}), "0");
    EXPECT_EQ(node->Command({"HEXISTS", "lock:a", kSecond}), "1");
  }
}

TEST_F(AdminTest, BreakDeletesAKeyOfAnotherProgramOnlyOnce) {
  OnAll({"SET", "lock:a", "1"});
  const int before = nodes_[0].CallsOf("del");
  std::jthread poller([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) OnAll({"SET", "lock:a", "1", "NX"});
  });
  const int breaks = 20;
  int removed = 0;
  for (int i = 0; i < breaks; ++i) {
    const auto result = client_.Break(client_.PrepareBreak("a").value());
    ASSERT_THAT(result, IsOk());
    removed += result->removed ? 1 : 0;
  }
  poller = {};
  EXPECT_GT(removed, 0);
  EXPECT_LE(nodes_[0].CallsOf("del") - before, removed);
}

TEST_F(AdminTest, CloseWaitsForAllStepsOfABreak) {
  for (int node = 0; node < 3; ++node) Hold(node, kFirst);
  const BreakPlan plan = client_.PrepareBreak("a").value();
  asio::io_context io;
  const Client client = Client::Create(io.get_executor(), {.nodes = nodes_.urls()}).value();
  absl::StatusOr<BreakResult> result;
  client.Break(plan, [&](absl::StatusOr<BreakResult> given) { result = std::move(given); });
  client.Close();
  io.run();
  ASSERT_THAT(result, IsOk());
  EXPECT_TRUE(result->removed);
}

TEST_F(AdminTest, CallsCompleteIfTheirClientIsDestroyed) {
  const BreakPlan plan = client_.PrepareBreak("a").value();
  asio::io_context io;
  const LockCursor cursor;
  int completed = 0;
  {
    const Client client = Client::Create(io.get_executor(), {.nodes = nodes_.urls()}).value();
    const auto count = [&](auto&&) { ++completed; };
    client.ListLocks(cursor, count);
    client.ListJobs(count);
    client.InspectJob("a", count);
    client.Break(plan, count);
  }
  io.run_for(60s);
  EXPECT_EQ(completed, 4);
}

TEST_F(AdminTest, JobsHaveAHistoryAndCanBePaused) {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  BlockingLock run = client_.Acquire("job", {.ttl = 30s, .firing = Firing{.instant = now}}).value();
  const auto job = [&] { return client_.InspectJob("job").value().job; };
  EXPECT_TRUE(job().running);
  run.SetOutcome("ok");
  ASSERT_THAT(run.Release(), IsOk());
  ASSERT_TRUE(Eventually([&] { return job().runs.at(0).outcome == "ok" && !job().running; }));
  EXPECT_EQ(job().runs.at(0).planned, now);
  EXPECT_EQ(job().runs.at(0).owner, "alice");
  EXPECT_TRUE(client_.PauseJob("job", "carol").value());
  EXPECT_FALSE(client_.PauseJob("job", "dave").value());
  EXPECT_EQ(client_.ListJobs().value().jobs.at(0).paused_by, "carol");
  EXPECT_TRUE(
      IsAlreadyRun(client_.Acquire("job", {.firing = Firing{.instant = now + 1ms}}).status()));
  EXPECT_TRUE(client_.ResumeJob("job", "carol").value());
  EXPECT_EQ(job().paused_since, std::nullopt);
  EXPECT_EQ(client_.PauseJob("job", "two\nlines").status().code(),
            absl::StatusCode::kInvalidArgument);
}

TEST_F(AdminTest, ACursorBelongsToOneClient) {
  const LockCursor cursor;
  EXPECT_TRUE(client_.ListLocks(cursor).value().done);
  EXPECT_EQ(NewClient(nodes_).ListLocks(cursor).status().code(),
            absl::StatusCode::kInvalidArgument);
  client_.Close();
  EXPECT_EQ(client_.ListLocks(cursor).status().code(), absl::StatusCode::kCancelled);
}

TEST_F(AdminTest, CallsCompleteOnTheCallersExecutor) {
  for (int node = 0; node < 3; ++node) Hold(node, kFirst);
  asio::io_context io;
  const Client client = Client::Create(io.get_executor(), {.nodes = nodes_.urls()}).value();
  bool removed = false;
  client.ListLocks(LockCursor("a"), [&](absl::StatusOr<LockPage> page) {
    client.PrepareBreak(page.value().locks.at(0).name, [&](absl::StatusOr<BreakPlan> plan) {
      client.Break(plan.value(), [&](absl::StatusOr<BreakResult> result) {
        removed = result.value().removed;
        client.Close();
      });
    });
  });
  io.run();
  EXPECT_TRUE(removed);
}

// Takes, lists and breaks some locks, and pauses jobs of the same names.
void Administer(const ClientOptions& options) {
  const BlockingClient client = NewClient(options);
  constexpr std::size_t kNames = 6;
  ASSERT_THAT(client.Resize("order:0", 3), IsOk());
  for (std::size_t i = 0; i < kNames; ++i) {
    const std::string name = "order:" + std::to_string(i);
    client.Acquire(name, {.ttl = 30s, .max_holders = i == 0 ? 3 : 0}).value().Detach();
    EXPECT_TRUE(client.PauseJob(name, "me").value());
  }
  const Locks locks = ListAll(client, "order:*");
  EXPECT_EQ(locks.size(), kNames);
  EXPECT_EQ(client.ListJobs().value().jobs.size(), kNames);
  for (const auto& [name, lock] : locks) {
    EXPECT_EQ(lock.holder, name == "order:0" ? "1 of 3 permits" : "alice");
    EXPECT_EQ(ListAll(client, name)[name].holder, lock.holder);
    EXPECT_EQ(client.InspectJob(name).value().job.paused_by, "me");
    EXPECT_EQ(client.Break(client.PrepareBreak(name).value()).value().lock.state, State::kFree);
  }
  EXPECT_EQ(client.Inspect("order:0").value().verdict.max_holders, 3);
}

TEST(AdminTopologyTest, OneServer) {
  RedisServer server;
  Administer({.nodes = {server.url()}, .owner = "alice"});
}

TEST(AdminTopologyTest, ShardingService) {
  RedisServer server;
  const ShardingProxy service(server.port());
  Administer({.nodes = {service.url()}, .owner = "alice", .new_installation = true});
}

TEST(AdminTopologyTest, GroupsOfSeats) {
  RedisCluster cluster(3, 0);
  ClientOptions options = LockOptions(cluster);
  options.groups = 2;
  Administer(options);
}

TEST(AdminTopologyTest, ServersAndACluster) {
  RedisCluster cluster(3, 0);
  const Nodes nodes(2);
  ClientOptions options = LockOptions(cluster);
  options.nodes = nodes.urls();
  Administer(options);
}

}  // namespace
}  // namespace holdfast::testing::admin_test
