// Holders of all kinds keep their locks while each server in turn forgets everything.
// HOLDFAST_TEST_ROLLS is the number of rolling restarts; the default is one.
#include <regex>

#include "server/lock/repair_harness.h"
#include "server/suite.h"

namespace holdfast::testing::repair_rolling_test {
namespace {

using namespace repair_harness;

// Also the quarantine. A holder survives a stall of more than half this time.
constexpr std::chrono::milliseconds kTtl = 4s;
constexpr AcquireOptions kWriter = {.ttl = kTtl, .wait = kPatience, .auto_extend = true};
constexpr AcquireOptions kReader = {
    .ttl = kTtl, .wait = kPatience, .auto_extend = true, .shared = true};
constexpr AcquireOptions kPermit = {
    .ttl = kTtl, .wait = kPatience, .auto_extend = true, .max_holders = 3};

// A node: a server, and on a cluster the hash tag of the seat.
struct Voter {
  RedisServer* server;
  std::string tag = {};
};

// What the nodes store of one holder of one name.
struct Entry {
  std::string name;
  std::string owner;
  std::uint64_t fence = 0;
  std::string nonce = "[0-9a-f]{32}";  // A leader's is unknown.
  int slot = -1;                       // -1: exclusive.

  // A node's own grant may have another counter than the fence. A repair writes the fence.
  bool IsOn(const Voter& voter, bool repaired) const {
    const std::string key = voter.tag + "lock:" + name;
    const std::string counter = repaired ? std::to_string(fence) : "[0-9]+";
    if (slot < 0) {
      return std::regex_match(voter.server->Command({"GET", key}),
                              std::regex(nonce + ":" + counter + ":" + owner));
    }
    return std::regex_match(voter.server->Command({"HGET", key, nonce}),
                            std::regex(counter + ":[0-9]+:" + std::to_string(slot) + ":" + owner));
  }
};

struct Holder {
  BlockingClient client;
  BlockingLock lock;
};

// Waits for a lock, notes its fence, and releases it.
struct Waiter {
  Waiter(BlockingClient own, std::string wanted, AcquireOptions options)
      : client(std::move(own)), name(std::move(wanted)) {
    options.wait = kWaitForever;
    thread = std::jthread([this, options](const std::stop_token& stop) {
      const auto lock = client.Acquire(name, options, stop);
      if (stop.stop_requested()) return;
      ASSERT_THAT(lock, IsOk()) << name;
      fence = lock->fence();
    });
  }

  const BlockingClient client;
  const std::string name;
  std::atomic<std::uint64_t> fence = 0;
  std::jthread thread;
};

// Leads until `thread` is asked to stop.
struct Candidate {
  explicit Candidate(const BlockingClient& own)
      : client(own), leader(own, "office", {.ttl = kTtl}) {
    thread = std::jthread([this](const std::stop_token& stop) {
      const auto lead = [](const Term& term) {
        while (!term.stop().stop_requested()) std::this_thread::sleep_for(20ms);
      };
      EXPECT_THAT(leader.Run(lead, stop), IsOk());
    });
  }

  const BlockingClient client;
  Leader leader;
  std::jthread thread;
};

// Each holder and each waiter has its own client.
class Tenants {
 public:
  using Voters = std::function<std::vector<Voter>()>;

  Tenants(ClientOptions options, Voters voters)
      : options_(std::move(options)),
        voters_(std::move(voters)),
        votes_(static_cast<int>(voters_().size())) {}

  // `restart(node)` makes a node forget its locks.
  void LiveThrough(const std::function<void(int)>& restart) {
    Install(options_);
    const BlockingClient watcher = Connect("watcher");
    MoveIn();
    const int restarts = SizeFrom("HOLDFAST_TEST_ROLLS", 1) * votes_;
    for (int done = 0; done < restarts && !::testing::Test::HasFailure(); ++done) {
      SCOPED_TRACE("restart " + std::to_string(done + 1));
      const std::uint64_t quarantines = StatsOf(watcher).node_quarantines;
      restart(done % votes_);
      ASSERT_TRUE(Eventually([&] { return StatsOf(watcher).node_quarantines > quarantines; }));
      AwaitNodes(watcher, votes_);
      AwaitSpare();
      ExpectNoChange();
    }
    if (::testing::Test::HasFailure()) return;
    ExpectRepairedEverywhere();
    HandOverLocks();
    HandOverOffice();
  }

 private:
  BlockingClient Connect(const std::string& owner) {
    options_.owner = owner;
    return NewClient(options_);
  }

  void Hold(const Names& names, const AcquireOptions& options, bool downgrade = false) {
    const std::string owner = "holder" + std::to_string(holders_.size());
    const BlockingClient client = Connect(owner);
    BlockingLock lock = client.Acquire(names, options).value();
    if (downgrade) {
      EXPECT_THAT(lock.Downgrade(), IsOk());
    }
    const std::string nonce(lock.token().substr(0, 32));
    const int slot = lock.shared() || lock.slot() > 0 ? lock.slot() : -1;
    for (std::size_t i = 0; i < lock.names().size(); ++i) {
      entries_.push_back({lock.names()[i], owner, lock.fences()[i], nonce, slot});
    }
    holders_.push_back({client, std::move(lock)});
    holding_.push_back(client);
  }

  void Wait(const std::string& name, const AcquireOptions& options) {
    const Waiter& waiter = waiters_.emplace_back(Connect("waiter"), name, options);
    EXPECT_TRUE(Eventually([&] { return StatsOf(waiter.client).queued == 1; })) << name;
  }

  void Elect() {
    const Candidate& first = candidates_.emplace_back(Connect("leader"));
    ASSERT_TRUE(Eventually([&] { return first.leader.term() > 0; }));
    term_ = first.leader.term();
    entries_.push_back({"office", "leader", term_});
    holding_.push_back(first.client);
    for (int i = 0; i < 2; ++i) {
      const Candidate& standby = candidates_.emplace_back(Connect("standby"));
      EXPECT_TRUE(Eventually([&] { return StatsOf(standby.client).queued == 1; }));
    }
  }

  void MoveIn() {
    Elect();
    for (int i = 0; i < 4; ++i) Hold("book", kReader);
    Wait("book", kWriter);
    for (int i = 0; i < 3; ++i) Hold("pool", kPermit);
    Wait("pool", kPermit);
    Hold({"left", "right"}, kWriter);
    Wait("right", kWriter);
    Hold("draft", kWriter, true);
    Wait("draft", kWriter);
    AwaitSpare();
  }

  int CountWith(const Entry& entry, bool repaired) const {
    return static_cast<int>(std::ranges::count_if(
        voters_(), [&](const Voter& voter) { return entry.IsOn(voter, repaired); }));
  }

  // An operator relies on the gauge alone, so the keys must be there as soon as it is 0.
  void AwaitSpare() const {
    ASSERT_TRUE(Eventually([&] { return std::ranges::all_of(holding_, HasSpare); }));
    for (const Entry& entry : entries_) {
      EXPECT_GT(CountWith(entry, false), votes_ / 2 + 1) << entry.name << " of " << entry.owner;
    }
  }

  void ExpectNoChange() const {
    for (const Holder& holder : holders_) {
      EXPECT_GT(holder.lock.valid_for(), 0s) << holder.lock.name();
    }
    for (const Waiter& waiter : waiters_) EXPECT_EQ(waiter.fence, 0U) << waiter.name;
    for (const Candidate& candidate : candidates_) {
      const bool leads = &candidate == &candidates_.front();
      EXPECT_EQ(candidate.leader.term(), leads ? term_ : 0U);
      EXPECT_EQ(StatsOf(candidate.client).acquired, leads ? 1U : 0U);
    }
  }

  void ExpectRepairedEverywhere() const {
    for (const Entry& entry : entries_) {
      EXPECT_TRUE(Eventually([&] { return CountWith(entry, true) == votes_; }))
          << entry.name << " of " << entry.owner;
    }
    for (const BlockingClient& client : holding_) EXPECT_GT(StatsOf(client).repaired, 0U);
    ExpectNoChange();
  }

  void HandOverLocks() {
    for (Holder& holder : holders_) EXPECT_THAT(holder.lock.Release(), IsOk());
    for (const Waiter& waiter : waiters_) {
      ASSERT_TRUE(Eventually([&] { return waiter.fence > 0; })) << waiter.name;
      for (const Entry& entry : entries_) {
        if (entry.name != waiter.name) continue;
        EXPECT_GT(waiter.fence, entry.fence) << entry.name;
      }
    }
  }

  void HandOverOffice() {
    const auto leads = [](const Candidate& candidate) { return candidate.leader.term() > 0; };
    while (candidates_.size() > 1) {
      candidates_.erase(std::ranges::find_if(candidates_, leads));
      ASSERT_TRUE(Eventually([&] { return std::ranges::any_of(candidates_, leads); }));
      const std::uint64_t next = std::ranges::find_if(candidates_, leads)->leader.term();
      ASSERT_GT(next, term_);
      term_ = next;
    }
  }

  ClientOptions options_;
  const Voters voters_;
  const int votes_;
  std::vector<Entry> entries_;
  std::vector<BlockingClient> holding_;  // The clients of the holders and of the leader.
  std::vector<Holder> holders_;
  std::list<Waiter> waiters_;
  std::list<Candidate> candidates_;
  std::uint64_t term_ = 0;
};

void RollServers(int count) {
  Nodes nodes(count, Durability::kNone);
  const auto voters = [&] {
    std::vector<Voter> all;
    for (const auto& node : nodes) all.push_back({node.get()});
    return all;
  };
  Tenants({.nodes = nodes.urls(), .max_ttl = kTtl}, voters).LiveThrough([&](int node) {
    nodes[node].Kill();
    nodes[node].RestartEmpty();
  });
}

TEST(RollingRestartTest, HoldersKeepTheirLocksOnThreeServers) { RollServers(3); }

TEST(RollingRestartTest, HoldersKeepTheirLocksOnFiveServers) { RollServers(5); }

// The replica's copies expire: it takes over after the node timeout, and gets no extension for as
// long again. With full coverage, a slow election would stop all seats.
TEST(RollingRestartTest, HoldersKeepTheirLocksWhileEachMasterOfAClusterFails) {
  RedisCluster cluster(
      3, 1,
      {.node_timeout_ms = static_cast<int>(kTtl.count() / 2), .require_full_coverage = false});
  const auto voters = [&] {
    std::vector<Voter> all;
    all.reserve(kSeatTags.size());
    for (const std::string& tag : kSeatTags) all.push_back({&cluster[cluster.MasterOf(tag)], tag});
    return all;
  };
  Tenants({.clusters = {cluster.urls()}, .max_ttl = kTtl}, voters).LiveThrough([&](int seat) {
    const int master = cluster.MasterOf(kSeatTags[seat]);
    const int replica = cluster.ReplicaOf(master);
    cluster.Kill(master);
    cluster.AwaitPromoted(replica);
    cluster[master].Restart();
    cluster.AwaitOk();
  });
}

}  // namespace
}  // namespace holdfast::testing::repair_rolling_test
