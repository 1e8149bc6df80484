// Locks of as many names as are allowed, and what they cost.
#include <ctime>

#include "absl/strings/str_format.h"
#include "lock/core/limits.h"
#include "server/lock/cluster/cluster_locks.h"
#include "server/suite.h"

namespace holdfast::testing::many_names_test {
namespace {

constexpr AcquireOptions kExclusive = {.ttl = 30s, .wait = kPatience};
constexpr AcquireOptions kShared = {.ttl = 30s, .wait = kPatience, .shared = true};
constexpr AcquireOptions kKept = {.ttl = 30s, .wait = kPatience, .keep_for = 1h, .owner = "carol"};

// Returns `count` names in sorted order, each of `size` bytes.
std::vector<std::string> NamesOf(std::size_t count, std::size_t size,
                                 const std::string& prefix = "item:") {
  std::vector<std::string> names;
  for (std::size_t i = 0; i < count; ++i) {
    names.push_back(absl::StrFormat("%s%03d", prefix, i));
    names.back().resize(size, '.');
  }
  return names;
}

// What an operation has cost one server.
struct Cost {
  std::int64_t commands = 0;  // Including those of scripts.
  std::int64_t written_bytes = 0;
  // Times vary too much to be checked. They go into the test's properties (--gtest_output).
  std::int64_t server_us = 0;
  std::int64_t client_us = 0;
};
using Costs = std::map<std::string, Cost>;

// Runs each operation on one list of names, on three new servers, and notes its cost on the last.
class Operations {
 public:
  explicit Operations(const std::string& eviction_policy)
      : nodes_(3, ServerSetup{.more = {"--maxmemory-policy", eviction_policy}}) {}

  Costs Run(std::vector<std::string> names) {
    names_ = std::move(names);
    ExclusiveLock();
    KeptLock();
    SharedLock();
    Handover();
    Repair();
    Break();
    return costs_;
  }

 private:
  RedisServer& server() { return nodes_[2]; }
  std::string LastKey() const { return "lock:" + names_.back(); }

  BlockingClient Connect(const std::string& owner) const {
    return NewClient(
        {.nodes = nodes_.urls(), .owner = owner, .command_timeout = kPatience, .busy_poll = false});
  }

  Cost CostSoFar() {
    const std::int64_t client_us = std::clock();
    const std::string info = server().Command({"INFO", "all"});
    Cost cost = {.commands = std::stoll(FieldOf(info, "total_commands_processed")),
                 .written_bytes = std::stoll(FieldOf(info, "aof_current_size")),
                 .client_us = client_us};
    for (const char* field : {"cmdstat_eval", "cmdstat_evalsha"}) {
      const std::string stats = FieldOf(info, field);
      const std::size_t time = stats.find("usec=");
      if (time != std::string::npos) cost.server_us += std::stoll(stats.substr(time + 5));
    }
    return cost;
  }

  // A call returns once a quorum has answered. An inspection waits for all servers.
  void AwaitAllServers() const {
    EXPECT_THAT(alice_.Inspect("other"), IsOk());
    EXPECT_THAT(bob_.Inspect("other"), IsOk());
  }

  void Measure(const std::string& operation, const std::function<void()>& run) {
    SCOPED_TRACE(operation);
    AwaitAllServers();
    const Cost before = CostSoFar();
    run();
    const std::int64_t client_us = std::clock() - before.client_us;
    AwaitAllServers();
    const Cost after = CostSoFar();
    costs_[operation] = {.commands = after.commands - before.commands,
                         .written_bytes = after.written_bytes - before.written_bytes,
                         .server_us = after.server_us - before.server_us,
                         .client_us = client_us};
  }

  void ExpectFree() {
    const auto is_free = [&] { return server().Command({"KEYS", "lock:*"}).empty(); };
    EXPECT_TRUE(Eventually(is_free));
  }

  void ExclusiveLock() {
    std::optional<BlockingLock> lock;
    Measure("acquire", [&] { lock = alice_.Acquire(names_, kExclusive).value(); });
    EXPECT_EQ(lock->fences().size(), names_.size());
    Measure("refusal", [&] { EXPECT_THAT(bob_.Acquire(names_), FailsAs(IsHeldByOther)); });
    Measure("extend", [&] { EXPECT_THAT(lock->Extend(30s), IsOk()); });
    Measure("release", [&] { EXPECT_THAT(lock->Release(), IsOk()); });
    ExpectFree();

    const std::string token = alice_.Acquire(names_, kExclusive).value().Detach();
    Measure("release_by_token", [&] { ReleaseByToken(token); });
    ExpectFree();
  }

  void KeptLock() {
    std::optional<BlockingLock> lock;
    Measure("keep", [&] { lock = alice_.Acquire(names_, kKept).value(); });
    const std::string token(lock->token());
    Measure("finish", [&] { EXPECT_THAT(lock->Finish(), IsOk()); });
    const LockVerdict verdict = bob_.Inspect(names_.back()).value().verdict;
    EXPECT_EQ(verdict.holder, "carol");
    EXPECT_GT(verdict.remaining, 55min);
    Measure("take_over", [&] { lock = bob_.TakeOver(names_, token, kExclusive).value(); });
    Measure("release_taken_over", [&] { EXPECT_THAT(lock->Release(), IsOk()); });
    ExpectFree();
  }

  void SharedLock() {
    std::optional<BlockingLock> lock;
    Measure("shared_acquire", [&] { lock = alice_.Acquire(names_, kShared).value(); });
    const std::string token = bob_.Acquire(names_, kShared).value().Detach();
    Measure("shared_extend", [&] { EXPECT_THAT(lock->Extend(30s), IsOk()); });
    Measure("shared_release", [&] { EXPECT_THAT(lock->Release(), IsOk()); });
    Measure("shared_release_by_token", [&] { ReleaseByToken(token); });
    ExpectFree();
  }

  void Handover() {
    const std::string token = alice_.Acquire(names_, kExclusive).value().Detach();
    AwaitAllServers();  // Otherwise the waiter could take the last server, and not queue there.
    auto waiter = std::async(std::launch::async, [&] { return bob_.Acquire(names_, kExclusive); });
    const std::string queue = "holdfast:wait:lock:" + names_.front();
    EXPECT_TRUE(nodes_.AwaitKey(queue));
    std::optional<BlockingLock> lock;
    Measure("handover", [&] {
      ReleaseByToken(token);
      lock = waiter.get().value();
    });
    EXPECT_THAT(lock->Release(), IsOk());
    ExpectFree();
  }

  void Repair() {
    server().Command({"SET", LastKey(), "another program"});
    BlockingLock lock = alice_.Acquire(names_, kExclusive).value();
    AwaitAllServers();
    Measure("repair", [&] {
      server().Command({"DEL", LastKey()});
      EXPECT_TRUE(Eventually([&] {
        EXPECT_THAT(lock.Extend(30s), IsOk());
        AwaitAllServers();
        AwaitAllServers();  // The repair follows the server's answer to the extension.
        return nodes_.CountWith(LastKey()) == 3;
      }));
    });
    EXPECT_THAT(lock.Release(), IsOk());
    ExpectFree();
  }

  // A break removes one name, which ends the holder's whole lock.
  void Break() {
    BlockingLock lock = alice_.Acquire(names_, kExclusive).value();
    Measure("break", [&] {
      EXPECT_TRUE(bob_.Break(bob_.PrepareBreak(names_.back()).value()).value().removed);
    });
    EXPECT_THAT(lock.Extend(30s), FailsAs(IsLost));
    EXPECT_THAT(lock.Release(), FailsAs(IsLost));
    ExpectFree();
  }

  void ReleaseByToken(const std::string& token) const {
    EXPECT_THAT(alice_.ReleaseByToken(names_, token), IsOk());
  }

  Nodes nodes_;
  const BlockingClient alice_ = Connect("alice");
  const BlockingClient bob_ = Connect("bob");
  std::vector<std::string> names_;
  Costs costs_;
};

// The parameter is the servers' eviction policy. With volatile-lru, each key has a shadow.
class ManyNamesTest : public ::testing::TestWithParam<const char*> {
 protected:
  static Costs CostsOf(std::size_t count, std::size_t name_size) {
    Operations operations(GetParam());
    operations.Run({"load", "scripts"});
    Costs costs = operations.Run(NamesOf(count, name_size));
    for (const auto& [operation, cost] : costs) {
      RecordProperty(
          absl::StrCat(operation, "_", count),
          absl::StrFormat("%d commands, %d bytes, server %d us, client %d us", cost.commands,
                          cost.written_bytes, cost.server_us, cost.client_us));
    }
    return costs;
  }
};

// The dearest operations take 25 commands and 1,000 bytes for each name. The bounds leave room for
// the further attempts of a busy host, but not for 8 bytes for each pair of 256 names.
TEST_P(ManyNamesTest, TheCostGrowsLinearly) {
  constexpr std::size_t kNameSize = 16;
  constexpr std::int64_t kMostCommandsForEachName = 80;
  constexpr std::int64_t kMostBytesForEachName = 2'000;
  for (const int count : {16, 64, static_cast<int>(core::kMaxNames)}) {
    for (const auto& [operation, cost] : CostsOf(count, kNameSize)) {
      SCOPED_TRACE(absl::StrCat(operation, " of ", count, " names"));
      EXPECT_LE(cost.commands, kMostCommandsForEachName * count);
      EXPECT_LE(cost.written_bytes, kMostBytesForEachName * count);
    }
  }
}

TEST_P(ManyNamesTest, EachNameMayHaveTheLargestSize) {
  const Costs costs = Operations(GetParam()).Run(NamesOf(core::kMaxNames, core::kMaxNameBytes));
  constexpr std::int64_t kBytesOfNames = core::kMaxNames * core::kMaxNameBytes;
  EXPECT_LT(costs.at("acquire").written_bytes, 10 * kBytesOfNames);
}

INSTANTIATE_TEST_SUITE_P(Policies, ManyNamesTest, ::testing::Values("noeviction", "volatile-lru"));

TEST(ManyNamesOnACacheTest, TheTableOfShadowsGrowsAndRestoresEachKey) {
  Nodes nodes(1, ServerSetup{.more = {"--maxmemory-policy", "volatile-lru"}});
  const BlockingClient client = NewClient({.nodes = nodes.urls(), .command_timeout = kPatience});
  const auto buckets_and_shadows = [&] {
    return nodes[0].Command({"HGET", "holdfast:guard", "shadows"});
  };
  std::vector<BlockingLock> locks;
  for (const char* order : {"a", "b", "c", "d"}) {
    locks.push_back(client.Acquire(NamesOf(core::kMaxNames, 16, order), kKept).value());
  }
  EXPECT_EQ(buckets_and_shadows(), "512:1024");
  for (BlockingLock& lock : locks) {
    for (const std::string& name : lock.names()) nodes[0].Command({"DEL", "lock:" + name});
    EXPECT_THAT(lock.Extend(30s), IsOk());
    EXPECT_THAT(lock.Release(), IsOk());
  }
  EXPECT_EQ(buckets_and_shadows(), "512:0");
}

TEST(ManyNamesAtOnceTest, ConcurrentCallsStayWithinTheLimitsOfOneReply) {
  const Nodes nodes(1);
  asio::io_context io;
  const Client client =
      Client::Create(io.get_executor(), {.nodes = nodes.urls(), .command_timeout = kPatience})
          .value();
  constexpr int kCallsOfEachSize = 20;
  int released = 0;
  for (const std::size_t count : {std::size_t{17}, core::kMaxNames}) {
    for (int call = 0; call < kCallsOfEachSize; ++call) {
      const auto names = NamesOf(count, 10, absl::StrCat(count, ":", call, ":"));
      client.Acquire(names, kExclusive, [&](absl::StatusOr<Lock> lock) {
        lock.value().Release([&](const absl::Status& status) {
          EXPECT_THAT(status, IsOk());
          ++released;
        });
      });
    }
  }
  while (released < 2 * kCallsOfEachSize) ASSERT_GT(io.run_one_for(kPatience), 0U);
}

TEST(ManyNamesAtOnceTest, OneReleaseHandsEachNameToItsOwnWaiter) {
  Nodes nodes(1);
  const std::vector<std::string> names = NamesOf(core::kMaxNames, core::kMaxNameBytes);
  BlockingLock order = NewClient(nodes).Acquire(names, kExclusive).value();
  asio::io_context io;
  const Client client =
      Client::Create(io.get_executor(), {.nodes = nodes.urls(), .command_timeout = kPatience})
          .value();
  std::vector<Lock> items;
  for (const std::string& name : names) {
    client.Acquire(name, kExclusive,
                   [&](absl::StatusOr<Lock> lock) { items.push_back(std::move(lock).value()); });
  }
  ASSERT_TRUE(Eventually([&] {
    io.poll();
    return nodes.CountWith("holdfast:wait:lock:" + names.back()) == 1;
  }));
  EXPECT_THAT(order.Release(), IsOk());
  while (items.size() < names.size()) ASSERT_GT(io.run_one_for(kPatience), 0U);
}

TEST(ManyNamesAtOnceTest, ARefusalIsShortAndNamesWhatIsHeld) {
  const Nodes nodes(1);
  const BlockingClient client = NewClient(nodes);
  const std::vector<std::string> names = NamesOf(core::kMaxNames, 10);
  const BlockingLock item = client.Acquire(names.back(), kExclusive).value();
  const absl::Status refusal = client.Acquire(names).status();
  EXPECT_THAT(refusal.message(), ::testing::HasSubstr(names.back()));
  EXPECT_LT(refusal.message().size(), 500U);
  EXPECT_THAT(client.Acquire(NamesOf(core::kMaxNames + 1, 10)), IsRefusedFor("at most 256"));
}

TEST(ManyNamesOnAClusterTest, TheLargestLockIsKeptTakenOverAndReleased) {
  // A seat counts as down after half the node timeout, and these calls take longer on a busy host.
  RedisCluster cluster(3, 0, {.node_timeout_ms = 20'000});
  const BlockingClient client = NewClient(LockOptions(cluster, "alice"));
  const std::vector<std::string> names = NamesOf(core::kMaxNames, core::kMaxNameBytes);
  const std::string token = client.Acquire(names, kKept).value().Detach();
  EXPECT_THAT(client.Acquire(names.back()), FailsAs(IsHeldByOther));
  EXPECT_THAT(client.TakeOver(names, token, kExclusive).value().Release(), IsOk());
  EXPECT_THAT(client.Acquire(names, kShared), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::many_names_test
