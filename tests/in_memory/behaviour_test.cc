// One suite on in-memory nodes and on real servers, so that users' unit tests tell the truth.
#include <asio/io_context.hpp>
#include <asio/use_future.hpp>
#include <future>

#include "holdfast/client.h"
#include "holdfast/sync.h"
#include "holdfast/sync/cache.h"
#include "holdfast/testing.h"
#include "support/clients.h"
#include "support/eventually.h"
#include "support/status_matchers.h"

namespace holdfast::testing::behaviour_test {
namespace {

class Behaviour : public ::testing::TestWithParam<bool> {
 protected:
  Behaviour() {
    if (GetParam()) {
      memory_.emplace();
    } else {
      servers_.emplace(3);
    }
  }

  ClientOptions Options(const std::string& owner) {
    ClientOptions options = memory_ ? memory_->options() : ClientOptions{.nodes = servers_->urls()};
    if (servers_) options.cache = RedisOptions{.url = options.nodes.back()};
    options.owner = owner;
    options.command_timeout = kPatience;
    options.trust_persistence = true;
    return options;
  }

  BlockingClient Connect(const std::string& owner) { return NewClient(Options(owner)); }

  absl::Status TakeAway(const std::string& name) {
    if (memory_) return memory_->TakeAway(name);
    const BlockingClient admin = Connect("admin");
    return admin.Break(admin.PrepareBreak(name).value()).status();
  }

  // Real servers are durable and trusted, so they vote at once after their restart.
  void SetReachable(int node, bool reachable) {
    if (memory_) {
      EXPECT_THAT(reachable ? memory_->Restore(node) : memory_->Stop(node), IsOk());
    } else {
      reachable ? (*servers_)[node].Restart() : (*servers_)[node].Kill();
    }
  }

 private:
  std::optional<InMemoryNodes> memory_;
  std::optional<Nodes> servers_;
};

TEST_P(Behaviour, RefusesASecondHolderAndRaisesTheFence) {
  const BlockingClient alice = Connect("alice"), bob = Connect("bob");
  BlockingLock first = alice.Acquire({"a", "b"}).value();
  const absl::Status refusal = bob.Acquire("b").status();
  EXPECT_THAT(refusal, FailsAs(IsHeldByOther));
  EXPECT_EQ(GetFailure(refusal).value().holder, "alice");
  EXPECT_THAT(first.Extend(20s), IsOk());
  EXPECT_THAT(first.Release(), IsOk());
  EXPECT_GT(bob.Acquire("a", {.wait = kPatience}).value().fence(), first.fence());
}

TEST_P(Behaviour, ClientsShareACache) {
  const auto cache = BlockingCache::Create(Connect("alice"), {.prefix = "app:"}).value();
  const auto other = BlockingCache::Create(Connect("bob"), {.prefix = "app:"}).value();
  EXPECT_TRUE(cache.Set("a", "1", {.ttl = 1h}).value());
  EXPECT_EQ(other.Increment("a", {.ttl = 1h}).value(), 2);
  EXPECT_TRUE(cache.ExpireAt("a", std::chrono::system_clock::now() + 1h).value());
  EXPECT_TRUE(cache.Persist("a").value());
  for (const char* const value : {"first", "second"}) {
    const auto compute = [value]() -> absl::StatusOr<std::string> { return value; };
    EXPECT_EQ(cache.GetOrCompute("b", {.ttl = 1h}, compute).value(), "first");
  }
  EXPECT_EQ(other.Get("b").value(), "first");
  EXPECT_THAT(other.GetMany({"a", "none"}).value(), ::testing::ElementsAre("2", std::nullopt));
  EXPECT_EQ(cache.SetFields("h", {{"f", "1"}}, {.ttl = 1h}).value(), 1);
  EXPECT_THAT(other.GetAll("h").value(), ::testing::ElementsAre(::testing::Pair("f", "1")));
  EXPECT_THAT(other.Clear(), IsOk());
  EXPECT_EQ(cache.Get("a").value(), std::nullopt);
}

TEST_P(Behaviour, ServesWaitersInOrder) {
  const auto start = std::chrono::steady_clock::now();
  const BlockingClient alice = Connect("alice"), bob = Connect("bob");
  // Tickets are only as exact as the handshake, which reads the nodes' clocks in whole ms.
  const auto clock_error = std::chrono::steady_clock::now() - start + 2ms;
  BlockingLock first = alice.Acquire("a", {.auto_extend = true}).value();
  std::vector<std::future<std::uint64_t>> fences;
  for (std::uint64_t queued = 1; queued <= 2; ++queued) {
    fences.push_back(std::async(
        std::launch::async, [&] { return bob.Acquire("a", {.wait = kPatience}).value().fence(); }));
    ASSERT_TRUE(Eventually([&] { return bob.GetStats()->queued == queued; }));
    std::this_thread::sleep_for(clock_error);
  }
  EXPECT_THAT(first.Release(), IsOk());
  EXPECT_LT(fences[0].get(), fences[1].get());
}

TEST_P(Behaviour, ExpiresALockThatIsNotExtended) {
  const BlockingClient alice = Connect("alice");
  BlockingLock first =
      alice.Acquire("a", {.ttl = 300ms, .wait = kPatience, .auto_extend = false}).value();
  EXPECT_THAT(Connect("bob").Acquire("a", {.wait = kPatience}), IsOk());
  EXPECT_EQ(first.valid_for(), 0s);
  EXPECT_THAT(first.Release(), FailsAs(IsLost));
}

TEST_P(Behaviour, SharesAmongReadersAndPermits) {
  const BlockingClient alice = Connect("alice");
  const BlockingLock reader = alice.Acquire("rw", {.shared = true}).value();
  EXPECT_THAT(alice.Acquire("rw", {.shared = true}), IsOk());
  EXPECT_THAT(alice.Acquire("rw"), FailsAs(IsHeldByOther));
  const BlockingLock one = alice.Acquire("gpu", {.max_holders = 2}).value();
  const BlockingLock two = alice.Acquire("gpu", {.max_holders = 2}).value();
  EXPECT_EQ(one.slot() + two.slot(), 3);
  EXPECT_THAT(alice.Acquire("gpu", {.max_holders = 2}), FailsAs(IsHeldByOther));
  EXPECT_THAT(alice.Acquire("gpu", {.max_holders = 3}), FailsAs(IsMisconfigured));
}

TEST_P(Behaviour, ReportsALockThatIsTakenAway) {
  const BlockingClient alice = Connect("alice");
  const auto work = Atomize(alice, {.channel = "a", .ttl = 3s}, [&](const Held& held) {
    EXPECT_THAT(TakeAway("a"), IsOk());
    EXPECT_TRUE(Eventually([&] { return held.lost().stop_requested(); }));
  });
  EXPECT_THAT(work(), FailsAs(IsLost));
  EXPECT_THAT(alice.Acquire("a", {.wait = kPatience}), IsOk());
}

TEST_P(Behaviour, NeedsAQuorumAndKeepsLocksThroughAnOutage) {
  const BlockingClient alice = Connect("alice");
  SetReachable(0, false);
  BlockingLock held = alice.Acquire("a", {.ttl = 30s}).value();
  SetReachable(1, false);
  AwaitNodes(alice, 1);
  EXPECT_THAT(alice.Acquire("b"), FailsAs(IsNoQuorum));
  EXPECT_THAT(held.Extend(30s), FailsAs(IsNoQuorum));
  SetReachable(1, true);
  EXPECT_THAT(alice.Acquire("b", {.wait = kPatience}), IsOk());
  EXPECT_THAT(held.Extend(30s), IsOk());
}

TEST_P(Behaviour, RunsAJobOncePerTime) {
  const RunOnceOptions now = {
      .instant = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now())};
  const BlockingClient bob = Connect("bob");
  EXPECT_THAT(RunOnce(Connect("alice"), "report", now, [] {}), IsOk());
  EXPECT_THAT(RunOnce(bob, "report", now, [] {}), FailsAs(IsAlreadyRun));
  EXPECT_EQ(bob.ListJobs().value().jobs.size(), 1);
}

TEST_P(Behaviour, RecoversAnInterruptedRun) {
  const RunOnceOptions now = {
      .instant = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()),
      .recoveries = 1};
  const BlockingClient alice = Connect("alice"), bob = Connect("bob");
  const auto stop = [] { return absl::CancelledError("the host shuts down"); };
  const auto finish = [](const Held& held) { return held.recovery(); };
  EXPECT_THAT(RunOnce(alice, "report", now, stop), StatusIs(absl::StatusCode::kCancelled));
  EXPECT_EQ(RunOnce(bob, "report", now, finish).value(), 1);
  EXPECT_THAT(RunOnce(alice, "report", now, finish), FailsAs(IsAlreadyRun));
}

TEST_P(Behaviour, RunsAScheduler) {
  Scheduler scheduler(Connect("alice"));
  std::stop_source stop;
  ASSERT_THAT(scheduler.Add("tick", *CronTimes::Every(1s), [&] { stop.request_stop(); }), IsOk());
  EXPECT_THAT(scheduler.Run(stop.get_token()), IsOk());
  EXPECT_EQ(scheduler.GetStats().at(0).ran, 1);
}

TEST_P(Behaviour, ReleasesTheLockOfAJobWhileTheLogBlocks) {
  const BlockingClient bob = Connect("bob");
  std::atomic<bool> logging = false;
  std::stop_source stop;
  const auto log = [&](std::string_view job, std::string_view /*text*/) {
    if (job != "second" || logging.exchange(true)) return;
    EXPECT_THAT(bob.Acquire("first", {.wait = kPatience}), IsOk());
    stop.request_stop();
  };
  Scheduler scheduler(Connect("alice"), {.on_notice = log});
  const auto first = [&] {
    EXPECT_THAT(scheduler.Add("second", *CronTimes::Every(1h), [] {}), IsOk());
    EXPECT_TRUE(Eventually([&] { return logging.load(); }));
  };
  ASSERT_THAT(scheduler.Add("first", *CronTimes::Every(1s), first), IsOk());
  EXPECT_THAT(scheduler.Run(stop.get_token()), IsOk());
}

TEST_P(Behaviour, ElectsTheLeaderAgainAfterALoss) {
  Leader leader(Connect("alice"), "boss", {.ttl = 3s});
  std::vector<std::uint64_t> terms;
  const absl::Status end = leader.Run([&](const Term& term) {
    terms.push_back(term.fence());
    if (terms.size() > 1) return;
    EXPECT_THAT(TakeAway("boss"), IsOk());
    EXPECT_TRUE(Eventually([&] { return term.stop().stop_requested(); }));
  });
  EXPECT_THAT(end, IsOk());
  ASSERT_EQ(terms.size(), 2);
  EXPECT_LT(terms[0], terms[1]);
}

TEST_P(Behaviour, ListsLocksByPatternOverSeveralPages) {
  const BlockingClient alice = Connect("alice");
  std::vector<BlockingLock> locks;
  for (int i = 0; i < 400; ++i) {
    locks.push_back(alice.Acquire("n*" + std::to_string(i), {.auto_extend = true}).value());
  }
  const auto count = [&](const std::string& pattern) {
    const LockCursor cursor(pattern);
    std::size_t found = 0;
    for (LockPage page; !page.done; found += page.locks.size()) {
      page = alice.ListLocks(cursor).value();
    }
    return found;
  };
  const std::vector<std::size_t> counts = {count("*"), count("n\\*1?"), count("*[^0-8]"),
                                           count("n*[13]*99"), count("\\*")};
  EXPECT_THAT(counts, ::testing::ElementsAre(400, 10, 40, 2, 0));
}

TEST_P(Behaviour, ServesAnAsynchronousClient) {
  asio::io_context io;
  const Client client = Client::Create(io.get_executor(), Options("alice")).value();
  absl::Status released = absl::UnknownError("not called");
  client.Acquire("a", {}, [&](absl::StatusOr<Lock> lock) {
    lock.value().Release([&](absl::Status status) { released = std::move(status); });
    client.Close();
  });
  io.run();
  EXPECT_THAT(released, IsOk());
}

INSTANTIATE_TEST_SUITE_P(, Behaviour, ::testing::Bool(),
                         [](const auto& each) { return each.param ? "InMemory" : "OnServers"; });

}  // namespace
}  // namespace holdfast::testing::behaviour_test
