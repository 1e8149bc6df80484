// The accounting of `holdfast bench`, on events whose figures are known.
#include "cli/bench/tally.h"

#include "cli/bench/plan.h"
#include "cli/program.h"

namespace holdfast::testing::tally_test {
namespace {

using namespace std::chrono_literals;
using cli::Bursts;
using cli::LoadPlan;
using cli::LoadResult;
using cli::Pace;
using cli::Tally;
using Time = Tally::Time;

double Ms(Time time) { return std::chrono::duration<double, std::milli>(time).count(); }
double MedianMs(const LoadResult& result) { return Ms(result.acquire.Quantile(0.5)); }

LoadPlan WithNames(LoadPlan plan, std::size_t names) {
  plan.names.resize(names);
  return plan;
}

// Feeds a tally with the events of an ideal server, which grants each exclusive lock in the order
// of the calls, and takes `latency` for each request. From `down` to `up`, it answers nothing.
class Model {
 public:
  struct Server {
    Time latency = 1ms;
    Time down = {};
    Time up = {};
  };

  static LoadResult Run(const LoadPlan& plan, const Server& server) {
    Model model(plan, server);
    for (int client = 0; client < plan.clients; ++client) model.Next(client, 0s, 0s);
    while (!model.events_.empty() && model.events_.begin()->first < plan.duration) {
      const auto event = model.events_.extract(model.events_.begin());
      event.mapped()(event.key());
    }
    return model.tally_.Finish(plan.duration + 1s);
  }

 private:
  Model(const LoadPlan& plan, const Server& server)
      : plan_(plan),
        server_(server),
        bursts_(plan.in_bursts ? Bursts(plan, 2 * server.latency) : Bursts()),
        tally_(plan, bursts_),
        cycles_(plan.clients),
        queues_(plan.names.size()) {}

  Time Reply(Time request) const {
    const bool is_down = request >= server_.down && request < server_.up;
    return (is_down ? server_.up : request) + server_.latency;
  }

  std::deque<int>& QueueOf(int client) { return queues_[plan_.NameOf(client, cycles_[client])]; }

  void Next(int client, Time let_go, Time now) {
    const Time due = plan_.rate > 0 ? tally_.arrivals().DueAt(client, cycles_[client])
                                    : bursts_.NextTurn(let_go);
    events_.emplace(std::max(due, now), [this, client](Time asked) {
      tally_.OnAsk(client, asked);
      QueueOf(client).push_back(client);
      if (QueueOf(client).size() == 1) Grant(client, asked);
    });
  }

  void Grant(int client, Time request) {
    events_.emplace(Reply(request), [this, client](Time now) {
      tally_.OnGrant({.client = client, .fence = ++fence_, .until = now + 1h}, now);
      events_.emplace(now + plan_.hold, [this, client](Time end) { Release(client, end); });
    });
  }

  void Release(int client, Time let_go) {
    tally_.OnLetGo(client, let_go);
    std::deque<int>& queue = QueueOf(client);
    queue.pop_front();
    if (!queue.empty()) Grant(queue.front(), let_go);
    events_.emplace(Reply(let_go), [this, client, let_go](Time now) {
      tally_.OnReleased(client, now);
      ++cycles_[client];
      Next(client, let_go, now);
    });
  }

  const LoadPlan& plan_;
  const Server server_;
  const Bursts bursts_;
  Tally tally_;
  std::vector<std::uint64_t> cycles_;
  std::vector<std::deque<int>> queues_;  // By name. The first client has the lock.
  std::multimap<Time, std::function<void(Time)>> events_;
  std::uint64_t fence_ = 0;
};

TEST(BenchTally, AHealthyRun) {
  const LoadResult result = Model::Run(WithNames({.clients = 2, .duration = 2s}, 2), {});
  EXPECT_EQ(result.acquired, 2'000U);
  EXPECT_DOUBLE_EQ(result.per_second, 1'000);
  EXPECT_THAT(result.by_second, ElementsAre(1'000, 1'000));
  EXPECT_EQ(result.acquire.max(), 1ms);
  EXPECT_EQ(result.release.max(), 1ms);
  EXPECT_EQ(result.longest_gap, 2ms);
  EXPECT_TRUE(result.outages.empty());
  EXPECT_EQ(result.hand_over.count(), 0U);
  EXPECT_EQ(result.fairness, 1);
  EXPECT_EQ(result.pace, Pace::kNoRate);
  EXPECT_EQ(result.overlaps + result.stale_fences, 0U);
}

// Two locks are granted within the second, but the last one is held for only 3/7 of its time.
TEST(BenchTally, ALockThatIsHeldAtTheEndCountsInPart) {
  const LoadResult result = Model::Run(WithNames({.duration = 1s, .hold = 700ms}, 1), {});
  EXPECT_EQ(result.acquired, 2U);
  EXPECT_NEAR(result.per_second, 1'000.0 / 702, 0.005);
}

TEST(BenchTally, PausesChangeNeitherTheRateNorTheWaits) {
  struct Case {
    int clients;
    std::size_t names;
    std::chrono::milliseconds hold;
    Time latency;
  };
  for (const Case& one : {Case{8, 8, 0ms, 100us}, Case{8, 8, 0ms, 37ms}, Case{8, 2, 100ms, 1ms},
                          Case{8, 2, 1ms, 90us}, Case{64, 4, 3ms, 250us}, Case{100, 100, 70ms, 1ms},
                          Case{8, 1'000, 2ms, 3ms}}) {
    SCOPED_TRACE(absl::StrCat(one.clients, " clients, ", one.names, " names, ", Ms(one.hold)));
    const LoadPlan plan = WithNames(
        {.clients = one.clients, .duration = 10s, .hold = one.hold, .in_bursts = true}, one.names);
    const LoadResult result = Model::Run(plan, {.latency = one.latency});

    const int turns = one.clients / plan.MostHolders();
    const Time step = one.hold + (turns > 1 ? 1 : 2) * one.latency;
    const double rate = 1'000 * plan.MostHolders() / Ms(step);
    const double wait_ms = Ms(turns * step - one.hold - one.latency);
    EXPECT_NEAR(result.per_second, rate, rate / 1'000);
    EXPECT_NEAR(Ms(result.acquire.Quantile(0)), wait_ms, wait_ms / 50);
    EXPECT_NEAR(Ms(result.acquire.max()), wait_ms, wait_ms / 50);
    EXPECT_LT(result.acquired, rate * 10 / 3) << "the clients have paused";
    EXPECT_TRUE(result.outages.empty()) << "a pause is no outage";
  }
}

TEST(BenchTally, AnUnfinishedWaitCountsWithItsTimeSoFar) {
  const LoadResult result = Model::Run(WithNames({.duration = 8s}, 1), {.down = 2s, .up = 1h});
  EXPECT_EQ(result.acquire.max(), 6s);
  EXPECT_EQ(result.unfinished_waits, 1U);
  EXPECT_TRUE(result.longest_wait_is_unfinished);
  EXPECT_DOUBLE_EQ(result.per_second, 1'000.0 / 8);
  EXPECT_THAT(result.by_second, ElementsAre(500, 500, 0, 0, 0, 0, 0, 0));
  ASSERT_EQ(result.outages.size(), 1U);
  EXPECT_EQ(result.outages[0].start, 1'999ms);
  EXPECT_EQ(result.outages[0].length, 6'001ms);
  EXPECT_TRUE(result.outages[0].unfinished);
}

// The server goes down just before the release that is sent at 2,001 ms.
TEST(BenchTally, AnOutageDuringAReleaseIsAWaitToo) {
  for (const Time up : {Time(5s), Time(1h)}) {
    const LoadResult result =
        Model::Run(WithNames({.duration = 8s}, 1), {.down = 2'001ms, .up = up});
    const Time length = up == 5s ? 3'001ms : 5'999ms;
    ASSERT_EQ(result.outages.size(), 1U);
    EXPECT_EQ(result.outages[0].length, length);
    EXPECT_EQ(result.outages[0].unfinished, up == 1h);
    EXPECT_EQ(result.acquire.max(), length);
    EXPECT_EQ(result.longest_wait_is_unfinished, up == 1h);
  }
}

TEST(BenchTally, TheBenchmarksOwnHoldIsNoOutage) {
  const LoadPlan plan = WithNames({.clients = 4, .duration = 20s, .hold = 2s}, 1);
  const LoadResult healthy = Model::Run(plan, {});
  EXPECT_GT(healthy.acquire.max(), 6s);
  EXPECT_EQ(healthy.longest_gap, 1ms);
  EXPECT_EQ(healthy.hand_over.max(), 1ms);

  // The second holder lets go at 4,002 ms.
  const LoadResult result = Model::Run(plan, {.down = 3s, .up = 7s});
  ASSERT_EQ(result.outages.size(), 1U);
  EXPECT_EQ(result.outages[0].start, 4'002ms);
  EXPECT_EQ(result.outages[0].length, 2'999ms);
}

TEST(BenchTally, OnlyHoldersThatKeepAWaiterOutExcuseItsWait) {
  const auto gap_beside_one_holder = [](cli::Sharing sharing, bool with_writer) {
    const LoadPlan plan = WithNames(
        {.clients = 3, .duration = 5s, .sharing = sharing, .with_writer = with_writer}, 1);
    Tally tally(plan, Bursts());
    tally.OnAsk(1, 0s);
    tally.OnGrant({.client = 1}, 0s);
    tally.OnAsk(0, 1s);
    return tally.Finish(5s).longest_gap;
  };
  EXPECT_EQ(gap_beside_one_holder({}, false), 0s);
  EXPECT_EQ(gap_beside_one_holder({.max_holders = 1}, false), 0s);
  EXPECT_EQ(gap_beside_one_holder({.max_holders = 2}, false), 4s);
  EXPECT_EQ(gap_beside_one_holder({.shared = true}, false), 4s);
  EXPECT_EQ(gap_beside_one_holder({.shared = true}, true), 0s);
}

TEST(BenchTally, AWaitThatEndsInAWarmUpCountsIfItBeganEarlier) {
  const LoadPlan plan = WithNames({.clients = 2, .duration = 5s, .in_bursts = true}, 2);
  const LoadResult result = Model::Run(plan, {.down = 1s, .up = 3s});
  EXPECT_EQ(result.acquire.max(), 2'001ms);
  ASSERT_EQ(result.outages.size(), 1U);
  EXPECT_NEAR(Ms(result.outages[0].length), 2'001, 2);
  EXPECT_NEAR(result.per_second, 1'000 * 3.0 / 5, 2) << "the outage keeps its share of the time";
}

TEST(BenchTally, ErrorsAreCountedByKindAndCauseAndExplainTheirOutage) {
  const LoadPlan plan = WithNames({.duration = 10s}, 1);
  Tally tally(plan, Bursts());
  tally.OnAsk(0, 0s);
  tally.OnFailedAttempt("unreachable", 1s);
  tally.OnFailedCall("no_quorum", "quarantine", 2s);
  tally.OnFailedAttempt("quarantine", 3s);
  tally.OnGrant({}, 4s);
  tally.OnLetGo(0, 4s);
  tally.OnFailedCall("lost", "lost", 4s);
  tally.OnReleased(0, 4s);
  tally.OnAsk(0, 4s);
  tally.OnFailedCall("not_obtained", "timeout", 11s);
  tally.OnGrant({}, 12s);
  const LoadResult result = tally.Finish(13s);

  using Counts = std::map<std::string, std::uint64_t>;
  EXPECT_EQ(result.errors, (Counts{{"lost", 1}, {"no_quorum", 1}}));
  EXPECT_EQ(result.errors_by_cause, (Counts{{"lost", 1}, {"quarantine", 2}, {"unreachable", 1}}));
  EXPECT_EQ(result.acquired, 1U) << "the run had ended before the second grant";
  EXPECT_EQ(result.acquire.count(), 2U) << "a retry is no new wait";
  ASSERT_EQ(result.outages.size(), 2U);
  EXPECT_THAT(result.outages[0].causes, ElementsAre("unreachable", "quarantine"));
  EXPECT_THAT(result.outages[1].causes, ElementsAre("lost"));
  EXPECT_EQ(result.longest_gap, 6s);
}

TEST(BenchTally, ARunThatIsEndedEarlyHasTheRateOfItsOwnTime) {
  const LoadPlan plan = WithNames({.duration = 1h, .hold = 4s}, 1);
  Tally tally(plan, Bursts());
  tally.OnAsk(0, 0s);
  tally.OnGrant({}, 0s);
  const LoadResult result = tally.Finish(1s);
  EXPECT_EQ(result.took, 1s);
  EXPECT_DOUBLE_EQ(result.per_second, 0.25);
}

TEST(BenchTally, AReachedRateIsReportedAsItIs) {
  for (const LoadPlan& plan :
       {WithNames({.duration = 1'200ms, .hold = 100ms, .rate = 2}, 1),
        WithNames({.clients = 32, .duration = 2s, .hold = 20ms, .rate = 500}, 32),
        WithNames({.clients = 300, .duration = 3s, .hold = 2s, .rate = 100}, 300)}) {
    const LoadResult result = Model::Run(plan, {});
    EXPECT_EQ(result.pace, Pace::kReached);
    EXPECT_DOUBLE_EQ(result.per_second, plan.rate);
    EXPECT_EQ(result.acquire.max(), 1ms);
    EXPECT_EQ(result.hand_over.count(), 0U);
  }
}

// Of 400 calls, 300 are due during the outage. The median is the 100th shortest of their waits.
TEST(BenchTally, CallsThatWereDueInAnOutageHaveWaited) {
  const LoadPlan plan = WithNames({.duration = 8s, .rate = 50}, 1);
  const LoadResult ongoing = Model::Run(plan, {.down = 2s, .up = 1h});
  EXPECT_EQ(ongoing.pace, Pace::kInterrupted);
  EXPECT_EQ(ongoing.unfinished_waits, 300U);
  EXPECT_NEAR(MedianMs(ongoing), 2'000, 40);
  EXPECT_DOUBLE_EQ(ongoing.per_second, 12.5);

  const LoadResult caught_up = Model::Run(plan, {.latency = 10us, .down = 1s, .up = 7s});
  EXPECT_EQ(caught_up.pace, Pace::kReached);
  EXPECT_EQ(caught_up.acquired, 400U);
  EXPECT_NEAR(MedianMs(caught_up), 2'000, 40);
}

TEST(BenchTally, AStallAtTheEndDoesNotMakeARateUnreachable) {
  const LoadResult result =
      Model::Run(WithNames({.duration = 2s, .rate = 100}, 1), {.down = 1'700ms, .up = 1h});
  EXPECT_EQ(result.pace, Pace::kInterrupted);
  EXPECT_EQ(result.unfinished_waits, 30U);
  EXPECT_EQ(result.acquire.max(), 300ms);
}

TEST(BenchTally, WithAnUnreachableRateWaitsCountFromTheCall) {
  // The hold time alone rules out the first rate. The others fail because of the latency.
  for (const double rate : {500.0, 50.0, 47.0}) {
    const LoadResult result =
        Model::Run(WithNames({.duration = 10s, .hold = 20ms, .rate = rate}, 1), {});
    EXPECT_EQ(result.pace, Pace::kUnreachable) << rate;
    EXPECT_EQ(result.acquire.max(), 1ms) << rate;
    EXPECT_NEAR(result.per_second, 1'000.0 / 22, 0.05) << rate;
  }
  const LoadResult with_outage =
      Model::Run(WithNames({.duration = 10s, .rate = 1e6}, 1), {.down = 2s, .up = 5s});
  EXPECT_EQ(with_outage.pace, Pace::kUnreachable);
  EXPECT_EQ(with_outage.acquire.max(), 3'001ms);
}

TEST(BenchPlan, LocksThatExpireAllowAHigherRate) {
  LoadPlan plan = WithNames({.clients = 8, .ttl = 250ms, .hold = 1s}, 1);
  EXPECT_DOUBLE_EQ(plan.MostPerSecond(), 1);
  plan.may_extend = false;
  EXPECT_DOUBLE_EQ(plan.MostPerSecond(), 4);
  plan.clients = 2;
  EXPECT_DOUBLE_EQ(plan.MostPerSecond(), 2);
}

TEST(BenchTally, IfTheServersAreTooSlowForTheRequestedWorkloadWaitsIncludeTheLateStart) {
  LoadPlan plan = WithNames({.duration = 10s, .rate = 1'000, .is_requested_workload = true}, 1);
  const LoadResult slow = Model::Run(plan, {});
  EXPECT_EQ(slow.pace, Pace::kUnreachable);
  EXPECT_NEAR(MedianMs(slow), 2'500, 50);
  EXPECT_EQ(slow.median_call, 1ms);

  // One of these outages holds up an acquire, and the other a release.
  for (const auto down : {2'000ms, 2'001ms}) {
    EXPECT_GT(Model::Run(plan, {.down = down, .up = 1h}).acquire.max(), 8s);
  }

  plan.hold = 20ms;
  EXPECT_EQ(Model::Run(plan, {}).acquire.max(), 1ms) << "no server could reach this rate";
}

// Each client calls on time, and the backlog is in the queue of a lock.
TEST(BenchTally, ARateIsUnreachableIfTheQueueOfOneLockKeepsGrowing) {
  for (const LoadPlan& plan :
       {WithNames({.clients = 1'000, .duration = 10s, .hold = 10ms, .rate = 95}, 1),
        WithNames({.clients = 8, .duration = 10s, .hold = 100ms, .rate = 60}, 7)}) {
    EXPECT_EQ(Model::Run(plan, {}).pace, Pace::kUnreachable) << plan.clients;
  }
}

TEST(BenchArrivals, RandomGapsAreExponentialIndependentAndAlwaysTheSame) {
  constexpr int kCalls = 100'000;
  const LoadPlan plan = {.rate = 1'000, .has_random_arrivals = true};
  cli::Arrivals arrivals(plan);
  std::vector<double> gaps_ms;
  gaps_ms.reserve(kCalls);
  for (int call = 0; call < kCalls; ++call) {
    gaps_ms.push_back(Ms(arrivals.DueAt(0, call + 1) - arrivals.DueAt(0, call)));
  }
  for (const double limit_ms : {0.0, 0.1, 0.5, 1.0, 2.0, 5.0}) {
    const auto longer = std::ranges::count_if(gaps_ms, [&](double gap) { return gap >= limit_ms; });
    EXPECT_NEAR(static_cast<double>(longer) / kCalls, std::exp(-limit_ms), 0.005) << limit_ms;
  }
  const double products =
      std::inner_product(gaps_ms.begin() + 1, gaps_ms.end(), gaps_ms.begin(), 0.0);
  EXPECT_NEAR(products / kCalls, 1, 0.03) << "a gap says nothing about the next one";

  const LoadPlan many = {.clients = 8, .rate = 1'000, .has_random_arrivals = true};
  EXPECT_EQ(cli::Arrivals(many).DueAt(3, 1'000), arrivals.DueAt(0, 8'003));
}

// Queueing theory (M/D/1) says that a lock which is busy for 70 % of the time makes a call wait for
// 7/6 of a turn on average. Here, a turn takes 10 ms, and a request 1 ms.
TEST(BenchTally, OnlyRandomArrivalsShowTheWaitForABusyLock) {
  for (const int names : {1, 8}) {
    LoadPlan plan =
        WithNames({.clients = 256, .duration = 600s, .hold = 9ms, .rate = 70.0 * names}, names);
    EXPECT_EQ(Model::Run(plan, {}).acquire.max(), 1ms);
    plan.has_random_arrivals = true;
    const LoadResult result = Model::Run(plan, {});
    EXPECT_EQ(result.pace, Pace::kReached);
    double sum_ms = 0;
    for (int i = 0; i < 1'000; ++i) sum_ms += Ms(result.acquire.Quantile((i + 0.5) / 1'000));
    EXPECT_NEAR(sum_ms / 1'000, 1 + 10 * 7.0 / 6, 1) << names;
  }
}

// Each lock is busy for a quarter of the time, so a quarter of the calls find it taken.
TEST(BenchTally, RandomCallsMeetEvenIfThereAreMoreNamesThanClients) {
  const LoadPlan plan = WithNames(
      {.clients = 64, .duration = 600s, .hold = 99ms, .rate = 200, .has_random_arrivals = true},
      80);
  const LoadResult result = Model::Run(plan, {});
  EXPECT_EQ(result.pace, Pace::kReached);
  EXPECT_EQ(Ms(result.acquire.Quantile(0.7)), MedianMs(result));
  EXPECT_GT(result.acquire.Quantile(0.8), 10ms);
}

TEST(BenchTally, ARateThatIsMissedBecauseOfTheHoldTimeIsNoOverload) {
  LoadPlan plan =
      WithNames({.clients = 8, .duration = 10s, .hold = 10ms, .is_requested_workload = true}, 8);
  const auto is_overloaded = [&plan](double rate, Time latency) {
    plan.rate = rate;
    return Model::Run(plan, {.latency = latency}).is_overloaded;
  };
  EXPECT_FALSE(is_overloaded(790, 500us));
  EXPECT_FALSE(is_overloaded(300, 500us));
  EXPECT_TRUE(is_overloaded(790, 50ms));
  EXPECT_TRUE(is_overloaded(300, 50ms));
  EXPECT_FALSE(is_overloaded(900, 50ms)) << "no server could reach this rate";
  plan.hold = 1ms;
  EXPECT_FALSE(is_overloaded(7'600, 250us)) << "round trips weigh more beside a short hold";
  EXPECT_TRUE(is_overloaded(7'600, 5ms));
}

TEST(BenchTally, ARateIsJudgedByTheRandomCallsThatWereDue) {
  LoadPlan plan = WithNames({.clients = 8, .duration = 2s, .has_random_arrivals = true}, 8);
  for (int rate = 1; rate <= 200; ++rate) {
    plan.rate = rate;
    EXPECT_EQ(Model::Run(plan, {}).pace, Pace::kReached) << rate;
  }
  plan.rate = 5'000;
  EXPECT_EQ(Model::Run(plan, {}).pace, Pace::kUnreachable);
}

TEST(BenchTally, CallsThatAreUnderWayAtTheEndDoNotMissTheRate) {
  const LoadPlan plan = WithNames({.clients = 200, .duration = 1s, .rate = 1'000}, 200);
  EXPECT_EQ(Model::Run(plan, {.latency = 50ms}).pace, Pace::kReached);
}

TEST(BenchTally, ASlowReleaseIsNoWaitWhileOthersGetLocks) {
  const LoadPlan plan = WithNames({.clients = 2, .duration = 2s}, 2);
  Tally tally(plan, Bursts());
  tally.OnAsk(0, 0s);
  tally.OnGrant({.client = 0}, 0s);
  tally.OnLetGo(0, 0s);
  tally.OnAsk(1, 400ms);
  tally.OnGrant({.client = 1}, 400ms);
  tally.OnReleased(0, 800ms);
  tally.OnAsk(0, 800ms);
  tally.OnGrant({.client = 0}, 801ms);
  const LoadResult result = tally.Finish(2s);
  EXPECT_EQ(result.acquire.max(), 1ms);
  EXPECT_TRUE(result.outages.empty());
}

TEST(BenchTally, AnOutageIsOverIfNobodyWaitsAnyMore) {
  const LoadResult result =
      Model::Run(WithNames({.duration = 2s, .rate = 0.1}, 1), {.down = 1ms, .up = 1s});
  ASSERT_EQ(result.outages.size(), 1U);
  EXPECT_FALSE(result.outages[0].unfinished);
}

TEST(BenchTally, AnExtendedLockStillExcludesOthers) {
  const LoadPlan plan = WithNames({.clients = 2, .duration = 9s, .hold = 5s}, 1);
  Tally tally(plan, Bursts());
  tally.OnAsk(0, 0s);
  tally.OnAsk(1, 0s);
  tally.OnGrant({.client = 0, .fence = 1, .until = 2s}, 0s);
  tally.OnExtended(0, 4s, 1s);
  tally.OnGrant({.client = 1, .fence = 2, .until = 5s}, 3s);
  EXPECT_EQ(tally.Finish(9s).overlaps, 1U);
}

TEST(BenchTally, OnlyNamesThatWereUsedAreCounted) {
  EXPECT_EQ(Model::Run(WithNames({.clients = 8, .duration = 1s}, 1'001), {}).names_used, 1'001U);
  const LoadPlan slow = WithNames({.clients = 8, .duration = 1s, .hold = 600ms}, 1'000);
  EXPECT_EQ(Model::Run(slow, {}).names_used, 16U);
}

TEST(BenchPlan, WithRandomArrivalsEachClientUsesAllNames) {
  for (const std::size_t names : {1, 3, 8, 9, 100}) {
    const LoadPlan plan = WithNames({.clients = 8, .has_random_arrivals = true}, names);
    for (int client = 0; client < plan.clients; ++client) {
      std::set<std::size_t> used;
      for (std::uint64_t call = 0; call < 2'000; ++call) used.insert(plan.NameOf(client, call));
      EXPECT_EQ(used.size(), names);
    }
  }
}

TEST(BenchPlan, ClientsMayWaitOnlyIfMoreOfThemCanMeetThanALockAdmits) {
  const auto may_wait = [](std::size_t names, bool is_random, cli::Sharing sharing = {}) {
    return WithNames({.clients = 8, .has_random_arrivals = is_random, .sharing = sharing}, names)
        .MayWait();
  };
  EXPECT_TRUE(may_wait(7, false));
  EXPECT_FALSE(may_wait(8, false));
  EXPECT_TRUE(may_wait(100, true));
  EXPECT_FALSE(may_wait(2, false, {.max_holders = 4}));
  EXPECT_TRUE(may_wait(2, true, {.max_holders = 4}));
  EXPECT_FALSE(may_wait(2, true, {.max_holders = 8}));
  EXPECT_FALSE(may_wait(1, true, {.shared = true}));
}

TEST(BenchPlan, WithEvenArrivalsClientsShareANameOnlyIfThereAreTooFew) {
  for (const std::size_t names : {1, 3, 8, 9, 15, 100}) {
    const LoadPlan plan = WithNames({.clients = 8}, names);
    std::map<std::size_t, std::set<int>> users;
    for (int client = 0; client < plan.clients; ++client) {
      for (std::uint64_t call = 0; call < 13; ++call) {
        users[plan.NameOf(client, call)].insert(client);
      }
    }
    ASSERT_EQ(users.size(), names);
    EXPECT_EQ(users.rbegin()->first, names - 1);
    for (const auto& [name, clients] : users) EXPECT_LE(clients.size(), (8 + names - 1) / names);
  }
}

TEST(BenchPlan, ARunIsHeavyUnlessItsHoldTimeOrASingleHolderLimitsIt) {
  EXPECT_TRUE(WithNames({.clients = 8}, 8).IsHeavy());
  EXPECT_TRUE(WithNames({.clients = 1'000, .hold = 100ms}, 1'000).IsHeavy());
  EXPECT_TRUE(WithNames({.clients = 8, .sharing = {.shared = true}}, 1).IsHeavy());
  EXPECT_TRUE(WithNames({.clients = 8, .sharing = {.max_holders = 2}}, 1).IsHeavy());
  EXPECT_FALSE(WithNames({.clients = 8}, 1).IsHeavy());
  EXPECT_FALSE(WithNames({.clients = 1'000, .hold = 100ms}, 2).IsHeavy());
}

}  // namespace
}  // namespace holdfast::testing::tally_test
