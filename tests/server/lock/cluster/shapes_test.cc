// What a planned failover and a crash cost on clusters of one, two and three shards.
//
// With HOLDFAST_TEST_DEFAULT_TIMES=1, these tests use the default times of Redis and Holdfast, and
// print the figures of docs/advanced/cluster.md.
#include "server/lock/cluster/cluster_locks.h"
#include "server/suite.h"

namespace holdfast::testing::cluster_locks_shapes_test {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

struct Times {
  milliseconds node_timeout;
  milliseconds max_ttl;
  milliseconds ttl;
};

Times TimesOfThisRun() {
  if (std::getenv("HOLDFAST_TEST_DEFAULT_TIMES") != nullptr) return {15s, 30s, 10s};
  return {2s, 5s, 5s};
}

struct Shape {
  const char* name;
  int shards;
  int failing_master;
  bool pauses;  // That master has a majority of the seats.
};

void PrintTo(const Shape& shape, std::ostream* out) { *out << shape.name; }

class ClusterShapeTest : public ::testing::TestWithParam<Shape> {
 protected:
  // What a client has seen that keeps taking one lock, and keeps trying to get a held one.
  struct Observation {
    milliseconds longest_pause{0};
    int grants_during_quarantine = 0;
    bool has_seen_quarantine = false;
  };

  BlockingClient Client(const std::string& owner) {
    ClientOptions options = LockOptions(cluster_, owner);
    options.max_ttl = times_.max_ttl;
    options.command_timeout = ClientOptions().command_timeout;
    return NewImpatientClient(options);
  }

  // Returns after a grant at a time when all seats have come back from a quarantine.
  Observation Observe(const BlockingClient& client, const BlockingLock& held) const {
    Observation seen;
    Clock::time_point last_grant = Clock::now();
    std::uint64_t last_fence = 0;
    const auto has_recovered = [&] {
      const bool has_got_held_lock = client.Acquire("held", {.ttl = times_.ttl}).ok();
      EXPECT_FALSE(has_got_held_lock && held.valid_for() > 0s) << "two holders";
      const auto nodes = client.Nodes().value();
      const auto waits = [](const NodeStatus& node) { return node.votes_in > 0s; };
      const bool is_quarantined = std::ranges::any_of(nodes, waits);
      seen.has_seen_quarantine |= is_quarantined;
      const auto lock = client.Acquire("free", {.ttl = times_.ttl});
      if (!lock.ok()) return false;
      EXPECT_GT(lock->fence(), std::exchange(last_fence, lock->fence()));
      const auto pause = Clock::now() - std::exchange(last_grant, Clock::now());
      seen.longest_pause = std::max(seen.longest_pause, std::chrono::ceil<milliseconds>(pause));
      if (is_quarantined) ++seen.grants_during_quarantine;
      return seen.has_seen_quarantine && std::ranges::all_of(nodes, &NodeStatus::ready);
    };
    EXPECT_TRUE(Eventually(has_recovered, kPatience + 2 * quarantine_ + times_.node_timeout));
    return seen;
  }

  void Measure(const std::function<void()>& failure) {
    const int master = GetParam().failing_master;
    cluster_[master].Command({"SET", kSeatTags[master] + "first", "1"});
    cluster_.AwaitListed(replica_);
    const BlockingClient holder = Client("holder");
    const BlockingClient observer = Client("observer");
    const auto held = holder.Acquire("held", {.ttl = times_.ttl, .auto_extend = true});
    ASSERT_THAT(held, IsOk());
    // A seat without its guard would count as a new installation.
    ASSERT_TRUE(Eventually(
        [&] { return KeysOf(cluster_[replica_]).size() == KeysOf(cluster_[master]).size(); }));

    auto observing = std::async(std::launch::async, [&] { return Observe(observer, *held); });
    failure();
    const Observation seen = observing.get();
    if (GetParam().pauses) {
      EXPECT_GE(seen.longest_pause, quarantine_);
    } else {
      EXPECT_GT(seen.grants_during_quarantine, 0);
    }
    std::cout << "longest pause: " << seen.longest_pause.count() << " ms; the held lock was "
              << (held->valid_for() > 0s ? "kept" : "lost") << "\n";
  }

  const Times times_ = TimesOfThisRun();
  const milliseconds quarantine_ = times_.max_ttl + times_.node_timeout;
  RedisCluster cluster_{GetParam().shards,
                        1,
                        {.node_timeout_ms = static_cast<int>(times_.node_timeout.count()),
                         .require_full_coverage = false}};
  const int replica_ = cluster_.ReplicaOf(GetParam().failing_master);
};

TEST_P(ClusterShapeTest, PlannedFailover) {
  Measure([this] { cluster_.Failover(replica_); });
}

// With fewer than three shards, the remaining masters are too few to elect the replica.
TEST_P(ClusterShapeTest, Crash) {
  Measure([this] {
    cluster_.Kill(GetParam().failing_master);
    if (GetParam().shards < 3) cluster_.TakeOver(replica_);
  });
}

INSTANTIATE_TEST_SUITE_P(All, ClusterShapeTest,
                         ::testing::Values(Shape{"OneShard", 1, 0, true},
                                           Shape{"TwoShardsMasterOfOneSeat", 2, 0, false},
                                           Shape{"TwoShardsMasterOfTwoSeats", 2, 1, true},
                                           Shape{"ThreeShards", 3, 0, false}),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace holdfast::testing::cluster_locks_shapes_test
