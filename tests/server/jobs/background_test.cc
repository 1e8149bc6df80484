// Schedulers and leaders on background threads, and the signal masks of all threads.
#include "holdfast/sync.h"
#include "net/system.h"
#include "server/lock/async_runs.h"

namespace holdfast::testing::background_test {
namespace {

using absl::StatusCode;

class BackgroundTest : public ::testing::Test {
 protected:
  Nodes nodes_{1};
  BlockingClient client_ = NewClient(nodes_);
  const CronTimes each_second_ = CronTimes::Every(1s).value();
};

void AwaitEnd(const Term& term) {
  while (!term.stop().stop_requested()) Yield();
}

std::string StatusField(const std::filesystem::path& task, const std::string& field) {
  std::ifstream status(task / "status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with(field + ":\t")) return line.substr(field.size() + 2);
  }
  return "";
}

std::uint64_t BlockedIn(const std::filesystem::path& task = "/proc/thread-self") {
  return std::stoull("0" + StatusField(task, "SigBlk"), nullptr, 16);
}

constexpr std::uint64_t Bit(int signal) { return std::uint64_t{1} << (signal - 1); }

TEST_F(BackgroundTest, ThreadsOfTheLibraryBlockSignalsButNotFaults) {
  const auto held = client_.Acquire("office", {.auto_extend = true});
  Scheduler scheduler(client_);
  Leader leader(client_, "office");
  const std::uint64_t mine = BlockedIn();
  EXPECT_TRUE(scheduler.Start().ok() && leader.Start(AwaitEnd).ok());
  std::stop_source seen;
  const auto slow = [stop = seen.get_token()](const Endpoint&) {
    while (!stop.stop_requested()) Yield();
    return Credentials();
  };
  const BlockingClient logs_in = NewClient({.nodes = nodes_.urls(), .credentials = slow}, kNoWait);
  constexpr std::uint64_t kBlocked = Bit(SIGINT) | Bit(SIGTERM) | Bit(SIGCHLD) | Bit(SIGALRM);
  for (const std::string name : {"io", "loss", "login", "jobs", "leader"}) {
    const auto has_mask = [&](const std::filesystem::directory_entry& task) {
      return StatusField(task, "Name") == "holdfast-" + name &&
             (BlockedIn(task) & (kBlocked | Bit(SIGSEGV) | Bit(SIGBUS))) == kBlocked;
    };
    EXPECT_TRUE(Eventually([&] {
      return std::ranges::any_of(std::filesystem::directory_iterator("/proc/self/task"), has_mask);
    })) << name;
  }
  seen.request_stop();
  EXPECT_EQ(BlockedIn(), mine);
}

TEST_F(BackgroundTest, FunctionsHaveTheMaskOfTheCallerOfStart) {
  sigset_t mask;
  sigemptyset(&mask);
  sigaddset(&mask, SIGUSR2);
  const net::ScopedSignalMask scope(mask);
  std::atomic<std::uint64_t> of_job = 0, of_leader = 0;
  Scheduler scheduler(client_);
  Leader leader(client_, "office");
  EXPECT_THAT(scheduler.Add("job", each_second_, [&] { of_job = BlockedIn(); }), IsOk());
  EXPECT_TRUE(scheduler.Start().ok() && leader.Start([&] { of_leader = BlockedIn(); }).ok());
  EXPECT_TRUE(Eventually([&] { return of_job != 0 && of_leader != 0; }));
  EXPECT_EQ(of_job, Bit(SIGUSR2));
  EXPECT_EQ(of_leader, Bit(SIGUSR2));
}

TEST_F(BackgroundTest, ASchedulerStopsFromAJobStartsAgainAndStopsWhenItIsDestroyed) {
  std::atomic<int> calls = 0, reports = 0;
  thread_local bool ran_here = false;
  const auto on_event = [&](const JobEvent& event) { reports += event.fence > 0 && ran_here; };
  std::optional<Scheduler> scheduler;
  scheduler.emplace(client_, SchedulerOptions{.patience = 0s, .on_event = on_event});
  const auto job = [&, &self = *scheduler](const JobRun& run) {
    ran_here = true;
    if (++calls == 1) {
      EXPECT_THAT(self.Stop(), StatusIs(StatusCode::kFailedPrecondition));
    }
    while (!run.stop().stop_requested()) Yield();
  };
  EXPECT_TRUE(scheduler->Stop().ok() && scheduler->Start().ok());
  EXPECT_THAT(scheduler->Start(), StatusIs(StatusCode::kFailedPrecondition));
  EXPECT_THAT(scheduler->Run({}), StatusIs(StatusCode::kFailedPrecondition));
  EXPECT_THAT(scheduler->Add("job", each_second_, job), IsOk());
  EXPECT_TRUE(Eventually([&] { return reports == 1; })) << "on the thread of the run";
  EXPECT_TRUE(scheduler->Stop().ok() && scheduler->Start().ok());
  EXPECT_TRUE(Eventually([&] { return calls == 2; }));
  scheduler.reset();
  EXPECT_EQ(reports, 2);
}

TEST_F(BackgroundTest, StopReturnsWhyALeaderHasEnded) {
  Leader leader(client_, "office");
  EXPECT_THAT(leader.Start([] { throw std::runtime_error("mine"); }), IsOk());
  EXPECT_TRUE(Eventually([&] { return !leader.running(); }));
  EXPECT_THAT(leader.Start(AwaitEnd), StatusIs(StatusCode::kFailedPrecondition));
  EXPECT_EQ(leader.Stop(), absl::UnknownError("the function threw an exception: mine"));
  EXPECT_THAT(leader.Start(AwaitEnd), IsOk());
  EXPECT_THAT(leader.Run(AwaitEnd), StatusIs(StatusCode::kFailedPrecondition));
  EXPECT_TRUE(Eventually([&] { return leader.GetStats().terms == 2; }));
  EXPECT_THAT(leader.Stop(), IsOk());
  EXPECT_THAT(client_.Acquire("office"), IsOk());
}

TEST_F(BackgroundTest, WithoutFencingALeaderLeadsUntilItsLockIsLost) {
  Leader leader(NewClient({.nodes = nodes_.urls(), .fencing = false}), "office", {.ttl = 2s});
  EXPECT_FALSE(leader.GetStats().leading);
  std::stop_source stop;
  const auto lead = [&](const Term& term) {
    const LeaderStats stats = leader.GetStats();
    EXPECT_TRUE(stats.leading && stats.name == "office" && stats.terms == 1 && leader.term() == 0);
    for (const auto& node : nodes_) node->Command({"DEL", "lock:office"});
    AwaitEnd(term);
    EXPECT_FALSE(leader.GetStats().leading) << "although the function has not returned";
    stop.request_stop();
  };
  EXPECT_THAT(leader.Run(lead, stop.get_token()), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::background_test
