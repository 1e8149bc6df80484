// What Scheduler records and reports for each scheduled time: at deploys, outages and restarts.
#include <sys/resource.h>

#include "jobs/core/job_state.h"
#include "server/jobs/periods.h"

namespace holdfast::testing::job_outcomes_test {
namespace {

using namespace periods;
using GapKind = JobRecord::Gap::Kind;

// A running scheduler with a log.
class Host {
 public:
  explicit Host(const BlockingClient& client, std::size_t max_running = 0)
      : scheduler_(client, {.patience = 0ms,
                            .on_event = [this](const JobEvent& event) { Note(event); },
                            .on_notice = [this](auto job, auto text) { Note(job, text); },
                            .max_running = max_running}),
        thread_(
            [this](const std::stop_token& stop) { EXPECT_THAT(scheduler_.Run(stop), IsOk()); }) {}

  Scheduler* operator->() { return &scheduler_; }
  void Add(const std::string& job, seconds period, const JobOptions& options = {}) {
    const auto nothing = [] {};
    EXPECT_THAT(scheduler_.Add(job, Every(period), nothing, options), IsOk());
  }

  std::string log() {
    const std::lock_guard lock(mutex_);
    return log_;
  }
  std::vector<sys_seconds> ran() {
    const std::lock_guard lock(mutex_);
    return ran_;
  }
  ::testing::AssertionResult Logs(const std::string& text) {
    if (Eventually([&] { return log().find(text) != std::string::npos; })) {
      return ::testing::AssertionSuccess();
    }
    return ::testing::AssertionFailure() << log();
  }

 private:
  void Note(const JobEvent& event) {
    if (event.kind == JobEvent::Kind::kRan) {
      const std::lock_guard lock(mutex_);
      ran_.push_back(event.planned);
    }
    Note(event.job, absl::StrCat(JobEventName(event.kind), " ", event.status.message()));
  }
  void Note(std::string_view job, std::string_view text) {
    const std::lock_guard lock(mutex_);
    log_.append(job).append(": ").append(text).append("\n");
  }

  std::mutex mutex_;
  std::string log_;
  std::vector<sys_seconds> ran_;
  Scheduler scheduler_;
  std::jthread thread_;
};

class JobOutcomesTest : public ::testing::Test {
 protected:
  JobRecord Record(const std::string& job) { return client_.InspectJob(job).value().job; }
  void RunAt(const std::string& job, sys_seconds time) {
    ASSERT_THAT(RunOnce(client_, job, {.instant = time}, [] {}), IsOk());
  }
  bool IsUpToDate(const std::string& job) {
    return Eventually([&] {
      const JobRecord record = Record(job);
      return record.schedule && record.schedule->due > record.read_at;
    });
  }

  // Makes a node look as if it had lost its data, so that `time` is the last that it refuses.
  void RefuseUpTo(int node, sys_seconds time) {
    const auto limit = std::chrono::milliseconds(time.time_since_epoch()).count();
    const std::string till = absl::StrCat(limit - 1'000);
    nodes_[node].Command(
        {"HSET", "holdfast:guard", "till", till, "lost", absl::StrCat(limit - 2'001, ":", till)});
  }

  // With a lower max_ttl, idle schedulers sync more often.
  BlockingClient Connect() {
    return NewClient({.nodes = nodes_.urls(), .max_ttl = 10s, .trust_persistence = true});
  }

  Nodes nodes_{3};
  BlockingClient client_ = Connect();
  const seconds period_ = PeriodFrom(1h);
  const sys_seconds last_ = LastTimeOf(period_);
};

TEST_F(JobOutcomesTest, ANewJobHasMissedNothingAtEitherStart) {
  for (int start = 0; start < 2; ++start) {
    Host host(client_);
    host.Add("job", period_);
    host.Add(absl::StrCat("tick", start), 1s);
    ASSERT_TRUE(host.Logs(": ran"));
    ASSERT_TRUE(IsUpToDate("job"));
    EXPECT_EQ(host.log().find("job: registered") != std::string::npos, start == 0) << host.log();
  }
  EXPECT_THAT(Record("job").runs, IsEmpty());
  EXPECT_THAT(Record("job").gaps, IsEmpty());
}

TEST_F(JobOutcomesTest, EachPolicyAccountsForAllMissedTimes) {
  Host host(client_);
  for (const auto& [job, missed] :
       {std::pair("latest", Missed::kLatest), {"none", Missed::kNone}}) {
    RunAt(job, last_ - 3 * period_);
    host.Add(job, period_, {.missed = missed});
    ASSERT_TRUE(IsUpToDate(job));
  }
  ASSERT_TRUE(host.Logs("latest: ran"));
  EXPECT_THAT(host.ran(), ElementsAre(last_));
  const std::vector<JobRecord::Gap> gaps = Record("latest").gaps;
  ASSERT_EQ(gaps.size(), 1U);
  EXPECT_EQ(gaps[0].kind, GapKind::kMissed);
  EXPECT_EQ(gaps[0].first, last_ - 2 * period_);
  EXPECT_EQ(gaps[0].last, last_ - period_);
  EXPECT_EQ(Record("none").gaps.at(0).last, last_);
  EXPECT_TRUE(host.Logs("none: not_run none: no host started it in time"));
}

TEST_F(JobOutcomesTest, ThreeHostsCatchUpOnTheLastHundredTimesInOrder) {
  RunAt("job", last_ - 105 * period_);
  std::mutex mutex;
  std::vector<sys_seconds> ran, expected;
  for (int ago = 99; ago >= 0; --ago) expected.push_back(last_ - ago * period_);
  const auto job = [&](const JobRun& run) {
    const std::lock_guard lock(mutex);
    ran.push_back(run.planned());
  };
  {
    Host hosts[] = {Host(client_), Host(Connect()), Host(Connect())};
    for (Host& host : hosts) {
      ASSERT_THAT(host->Add("job", Every(period_), job, {.missed = Missed::kAll}), IsOk());
    }
    // The last time counts as run once a host has claimed it, but a stop may still withdraw it.
    for (const sys_seconds time : expected) {
      ASSERT_TRUE(Eventually([&] {
        const std::lock_guard lock(mutex);
        return !ran.empty() && ran.back() >= time;
      }));
    }
  }
  EXPECT_EQ(ran, expected);
  EXPECT_EQ(Record("job").gaps.at(0).last, last_ - 100 * period_);
}

TEST_F(JobOutcomesTest, AJobThatIsSlowerThanItsPeriodStillCatchesUp) {
  const sys_seconds start = Now();
  const auto slow = [](const JobRun&) { std::this_thread::sleep_for(1500ms); };
  Host host(client_);
  for (const auto& [job, overlap] :
       {std::pair("skip", Overlap::kSkip), {"allow", Overlap::kAllow}}) {
    RunAt(job, start - 3s);
    ASSERT_THAT(host->Add(job, Every(1s), slow, {.overlap = overlap, .missed = Missed::kAll}),
                IsOk());
  }
  EXPECT_TRUE(IsUpToDate("skip")) << host.log();
  EXPECT_TRUE(IsUpToDate("allow")) << host.log();
  for (const JobRecord::Gap& gap : Record("skip").gaps) EXPECT_GT(gap.first, start);
  EXPECT_THAT(Record("allow").gaps, IsEmpty());
}

TEST_F(JobOutcomesTest, AMarkOnAMinorityDoesNotCountAsTheLastRun) {
  RunAt("job", last_ - period_);
  const auto due = std::chrono::milliseconds(last_.time_since_epoch()).count();
  const std::string key = "holdfast:fired:lock:job";
  const std::string earlier = nodes_[0].Command({"GET", key});
  nodes_[0].Command({"SET", key, absl::StrCat(due, ":ab:1:", due, ":::bob\n", earlier)});
  Host host(client_);
  host.Add("job", period_);
  EXPECT_TRUE(host.Logs("job: ran"));
}

TEST_F(JobOutcomesTest, TheLastTimeThatAQuorumRefusesDoesNotHoldUpTheNext) {
  RunAt("job", last_ - 2 * period_);
  for (const int node : {0, 1}) RefuseUpTo(node, last_ - period_);
  Host host(client_);
  host.Add("job", period_, {.missed = Missed::kAll});
  ASSERT_TRUE(host.Logs("job: ran"));
  EXPECT_THAT(host.ran(), ElementsAre(last_));
  EXPECT_EQ(Record("job").gaps.at(0).kind, GapKind::kUnknown);
}

TEST_F(JobOutcomesTest, WithUnknownRunAForgottenTimeRunsAndIsMarked) {
  RunAt("job", last_ - 2 * period_);
  for (const int node : {0, 1}) RefuseUpTo(node, last_ - period_);
  Host host(client_);
  host.Add("job", period_, {.missed = Missed::kAll, .unknown = Unknown::kRun});
  ASSERT_TRUE(Eventually([&] { return Record("job").runs.size() == 3; }));
  EXPECT_FALSE(Record("job").runs.at(0).may_repeat);
  EXPECT_TRUE(Record("job").runs.at(1).may_repeat);
  const auto lock = client_.Acquire(
      "other",
      {.wait = 30s, .firing = Firing{.instant = last_ - period_, .unknown = Unknown::kRun}});
  EXPECT_TRUE(lock.value().may_repeat());
}

TEST_F(JobOutcomesTest, ATimeThatOneServerRefusesDoesNotWaitForAFullServer) {
  RunAt("job", last_ - 2 * period_);
  // The foreign locks keep the job waiting until all servers have its record.
  for (const auto& node : nodes_) {
    ASSERT_TRUE(Eventually([&] { return node->Command({"SET", "lock:job", "x", "NX"}) == "OK"; }));
  }
  Host host(client_);
  host.Add("job", period_, {.missed = Missed::kAll});
  ASSERT_TRUE(host.Logs("its lock is held by another program"));
  RefuseUpTo(0, last_ - period_);
  nodes_[2].Command({"CONFIG", "SET", "maxmemory", "1"});
  for (const int node : {2, 1, 0}) nodes_[node].Command({"DEL", "lock:job"});
  ASSERT_TRUE(host.Logs("job: ran"));
  EXPECT_THAT(host.ran(), ElementsAre(last_));
}

TEST_F(JobOutcomesTest, ServersThatDenyGetKeepTheRecord) {
  RunAt("job", last_);
  for (const auto& node : nodes_) node->Command({"ACL", "SETUSER", "default", "-get"});
  EXPECT_THAT(client_.InspectJob("job"), Not(IsOk()));
  EXPECT_THAT(client_.PauseJob("job", "operator"), Not(IsOk()));
  for (const auto& node : nodes_) node->Command({"ACL", "SETUSER", "default", "+get"});
  EXPECT_EQ(Record("job").runs.size(), 1U);
}

TEST_F(JobOutcomesTest, ARunThatItsHostReportsSurvivesAnEarlierReset) {
  for (const auto& node : nodes_) node->Command({"SET", "holdfast:job:lock:job", "reset:1:5"});
  const core::StartedRun run = {{.planned = last_, .began = last_, .ended = last_, .outcome = "ok"},
                                "ab"};
  detail::JobCalls::SyncJob(detail::ClientAccess::Async(client_), "job", &run,
                            [](const absl::Status&) {});
  EXPECT_TRUE(Eventually([&] { return Record("job").last_success == last_; }));
}

TEST_F(JobOutcomesTest, AChangedScheduleRunsNothingAndTheOldHostStandsBy) {
  RunAt("job", last_ - period_);
  Host old_host(client_), new_host(client_);
  old_host.Add("job", period_);
  ASSERT_TRUE(old_host.Logs("job: ran"));
  seconds other = period_;
  while (LastTimeOf(other) <= last_) other = PeriodFrom(other + 1s);
  new_host.Add("job", other);
  ASSERT_TRUE(new_host.Logs("changed the schedule"));
  EXPECT_TRUE(old_host.Logs("job: standing by"));
  EXPECT_THAT(new_host.ran(), IsEmpty());
  EXPECT_THAT(Record("job").gaps, IsEmpty());
  EXPECT_EQ(Record("job").schedule.value().times, Every(other).text());
}

TEST_F(JobOutcomesTest, PausedTimesAreSkippedAndNotCaughtUp) {
  ASSERT_THAT(client_.PauseJob("job", "operator"), IsOk());
  {
    Host host(client_);
    host.Add("job", 1s, {.missed = Missed::kAll});
    ASSERT_TRUE(host.Logs("job: elsewhere job: the job was paused"));
  }
  const sys_seconds due = Now() + 1s;
  ASSERT_TRUE(Eventually([&] { return Now() >= due; }));
  ASSERT_THAT(client_.ResumeJob("job", "operator"), IsOk());
  Host host(client_);
  host.Add("job", 1s, {.missed = Missed::kAll});
  ASSERT_TRUE(host.Logs("job: ran"));
  EXPECT_GT(host.ran().front(), due);
  const JobRecord::Gap gap = Record("job").gaps.back();
  EXPECT_EQ(gap.kind, GapKind::kSkipped);
  EXPECT_EQ(gap.last, host.ran().front() - 1s);
}

TEST_F(JobOutcomesTest, AServerThatMissedAResumeDoesNotBringThePauseBack) {
  ASSERT_THAT(client_.PauseJob("job", "operator"), IsOk());
  nodes_[0].Kill();
  ASSERT_THAT(client_.ResumeJob("job", "operator"), IsOk());
  nodes_[0].Restart();
  AwaitNodes(client_, 3);
  nodes_[1].Kill();
  EXPECT_FALSE(Record("job").paused_since);
  RunAt("job", Now() + 1s);
}

TEST_F(JobOutcomesTest, ARunInTheFutureIsReportedAndResetClearsIt) {
  const auto tomorrow = std::chrono::milliseconds((Now() + 24h).time_since_epoch()).count();
  for (const auto& node : nodes_) {
    node->Command({"SET", "holdfast:fired:lock:job",
                   absl::StrCat(tomorrow, ":ab:1:", tomorrow, ":", tomorrow, ":ok:bob")});
  }
  Host host(client_);
  host.Add("job", 1s);
  ASSERT_TRUE(host.Logs("job: blocked"));
  EXPECT_TRUE(Record("job").blocked_until);
  EXPECT_TRUE(client_.ResetJob("job").value());
  EXPECT_TRUE(host.Logs("job: ran"));
  EXPECT_FALSE(client_.ResetJob("job").value());
}

TEST_F(JobOutcomesTest, AWaitForServersIsLogged) {
  Host host(client_);
  host.Add("job", 1s);
  ASSERT_TRUE(host.Logs("job: ran"));
  nodes_[0].Kill();
  EXPECT_TRUE(host.Logs("jobs go on, but 2 of 3 servers can vote"));
  nodes_[1].Kill();
  EXPECT_TRUE(host.Logs("is waiting: 1 of 3 servers can vote, and 2 are needed"));
  nodes_[0].Restart();
  nodes_[1].Restart();
  EXPECT_TRUE(host.Logs("jobs start again"));
  const std::size_t before = host.ran().size();
  EXPECT_TRUE(Eventually([&] { return host.ran().size() > before; })) << host.log();
}

TEST_F(JobOutcomesTest, ARemovedJobCanBeRetired) {
  Host host(client_);
  host.Add("job", period_);
  ASSERT_TRUE(IsUpToDate("job"));
  EXPECT_TRUE(host->Remove("job"));
  EXPECT_FALSE(host->Remove("job"));
  EXPECT_TRUE(client_.RetireJob("job").value());
  EXPECT_FALSE(client_.RetireJob("job").value());
  EXPECT_FALSE(client_.RetireJob("unknown").value());
  EXPECT_TRUE(Record("job").retired_since);
  const JobRecord::Time retired = Record("job").retired_since.value();
  ASSERT_TRUE(Eventually([&] { return Now() > retired; }));
  host.Add("job", 1s);
  EXPECT_TRUE(host.Logs("job: ran"));
}

TEST_F(JobOutcomesTest, AFailedRunIsRepeatedUnderTheSameLock) {
  RunAt("job", last_ - period_);
  std::vector<std::uint64_t> fences;
  const auto job = [&](const JobRun& run) {
    fences.push_back(run.fence());
    return fences.size() < 3 ? absl::UnavailableError("not yet") : absl::OkStatus();
  };
  Host host(client_);
  ASSERT_THAT(host->Add("job", Every(period_), job, {.retries = 5, .retry_delay = 1ms}), IsOk());
  ASSERT_TRUE(host.Logs("job: ran"));
  EXPECT_EQ(fences, std::vector<std::uint64_t>(3, Record("job").runs.at(0).fence));
}

TEST_F(JobOutcomesTest, EachAttemptKnowsItsNumberAndTheEventHasTheEarlierErrors) {
  RunAt("job", last_ - period_);
  std::promise<JobEvent> ended;
  Scheduler scheduler(client_,
                      {.on_event = [&](const JobEvent& event) { ended.set_value(event); }});
  const auto job = [](const JobRun& run) {
    return run.attempt() < 3 ? absl::DataLossError(absl::StrCat(run.attempt())) : absl::OkStatus();
  };
  ASSERT_THAT(scheduler.Add("job", Every(period_), job, {.retries = 5, .retry_delay = 1ms}),
              IsOk());
  ASSERT_THAT(scheduler.Start(), IsOk());
  const JobEvent event = ended.get_future().get();
  EXPECT_EQ(event.kind, JobEvent::Kind::kRan);
  EXPECT_THAT(event.retried_errors,
              ElementsAre(absl::DataLossError("1"), absl::DataLossError("2")));
}

TEST_F(JobOutcomesTest, ARunThatAShutdownCutsShortIsNeitherASuccessNorRetried) {
  RunAt("job", last_ - period_);
  std::atomic<int> calls = 0;
  const auto job = [&](const JobRun& run) {
    ++calls;
    while (!run.stop().stop_requested()) Yield();
  };
  {
    Host host(client_);
    ASSERT_THAT(host->Add("job", Every(period_), job, {.retries = 5, .retry_delay = 1ms}), IsOk());
    ASSERT_TRUE(Eventually([&] { return calls > 0; }));
  }
  EXPECT_EQ(calls, 1);
  EXPECT_EQ(Record("job").runs.at(0).outcome, "stopped");
}

TEST_F(JobOutcomesTest, AStopEndsTheWaitForARetry) {
  RunAt("job", last_ - period_);
  std::atomic<int> calls = 0;
  const auto job = [&] { return absl::DataLossError(absl::StrCat(++calls)); };
  {
    Host host(client_);
    ASSERT_THAT(host->Add("job", Every(period_), job, {.retries = 5, .retry_delay = 1h}), IsOk());
    ASSERT_TRUE(Eventually([&] { return calls > 0; }));
  }
  EXPECT_EQ(calls, 1);
  EXPECT_EQ(Record("job").runs.at(0).outcome, "DATA_LOSS");
}

// J24. The job ends long before its first extension.
TEST_F(JobOutcomesTest, ALossThatOnlyTheReleaseRevealsIsNoSuccess) {
  RunAt("job", last_ - period_);
  const auto job = [&] { EXPECT_THAT(client_.Break(client_.PrepareBreak("job").value()), IsOk()); };
  {
    Host host(client_);
    ASSERT_THAT(host->Add("job", Every(period_), job), IsOk());
    ASSERT_TRUE(Eventually([&] { return host->GetStats().at(0).lost == 1; }));
  }
  EXPECT_EQ(Record("job").runs.at(0).outcome, "lost");
}

TEST_F(JobOutcomesTest, AnExpiredMaxRunIsNotShownAsLost) {
  RunAt("job", last_ - period_);
  const auto job = [](const JobRun& run) {
    while (!run.stop().stop_requested()) Yield();
  };
  Host host(client_);
  ASSERT_THAT(host->Add("job", Every(period_), job, {.ttl = 1s, .max_run = 1s}), IsOk());
  ASSERT_TRUE(Eventually([&] {
    const JobRecord record = Record("job");
    return record.runs.size() == 2 && record.runs[0].ended;
  }));
  EXPECT_EQ(Record("job").runs[0].outcome, "max hold");
}

TEST_F(JobOutcomesTest, MaxRunningBoundsTheFunctionsAndLosesNoRun) {
  constexpr std::size_t kJobs = 12;
  std::atomic<int> running = 0;
  std::atomic<bool> go = false;
  const auto job = [&] {
    EXPECT_LE(++running, 2);
    EXPECT_TRUE(Eventually([&] { return go.load(); }));
    --running;
  };
  Host host(client_, 2);
  for (std::size_t i = 0; i < kJobs; ++i) {
    RunAt(absl::StrCat("job", i), last_ - period_);
    ASSERT_THAT(host->Add(absl::StrCat("job", i), Every(period_), job), IsOk());
  }
  EXPECT_TRUE(host.Logs("its maximum number of jobs"));
  go = true;
  EXPECT_TRUE(Eventually([&] { return host.ran().size() == kJobs; })) << host.log();
}

TEST_F(JobOutcomesTest, AnIdleSchedulerSleeps) {
  Scheduler scheduler(client_);
  const auto nothing = [] {};
  ASSERT_THAT(scheduler.Add("job", Every(period_), nothing), IsOk());
  rusage usage{};
  std::jthread thread([&](const std::stop_token& stop) {
    EXPECT_THAT(scheduler.Run(stop), IsOk());
    getrusage(RUSAGE_THREAD, &usage);
  });
  ASSERT_TRUE(IsUpToDate("job"));
  std::this_thread::sleep_for(1s);  // The time that is measured.
  thread = {};
  EXPECT_LT(usage.ru_nvcsw, 100);
}

class JobRestartTest : public ::testing::Test {
 protected:
  JobRestartTest() { NewClient({.nodes = nodes_.urls(), .max_ttl = 2s, .new_installation = true}); }
  BlockingClient Connect() { return NewClient({.nodes = nodes_.urls(), .max_ttl = 2s}); }

  Nodes nodes_{3, Durability::kNone};
};

TEST(JobAfterRestartTest, ARunThatIsDueInTheQuarantineThatItsSchedulerBeginsStartsAfterIt) {
  RedisServer server;
  const ClientOptions options = {.nodes = {server.url()}, .max_ttl = 4s};
  {
    Host first(NewClient(options));
    first.Add("job", 1s, {.missed = Missed::kAll, .ttl = 2s});
    ASSERT_TRUE(first.Logs("job: ran"));
  }
  server.Kill();
  server.Restart();
  ASSERT_TRUE(Eventually(
      [&] { return std::stoi(FieldOf(server.Command({"INFO"}), "uptime_in_seconds")) >= 5; }));
  const sys_seconds due = Now() + 1s;
  Host host(NewClient(options, kNoWait));
  host.Add("job", 1s, {.missed = Missed::kAll, .ttl = 2s});
  EXPECT_TRUE(host.Logs("is waiting: the server grants no locks")) << host.log();
  EXPECT_TRUE(Eventually([&] { return std::ranges::count(host.ran(), due) == 1; })) << host.log();
}

TEST_F(JobRestartTest, PauseHistoryAndScheduleSurviveARollingRestart) {
  const BlockingClient client = Connect();
  const seconds period = PeriodFrom(1h);
  ASSERT_THAT(RunOnce(client, "job", {.instant = LastTimeOf(period), .ttl = 2s}, [] {}), IsOk());
  ASSERT_THAT(client.PauseJob("job", "operator"), IsOk());
  {
    Host host(client);
    host.Add("job", period, {.ttl = 2s});
    ASSERT_TRUE(host.Logs("registered"));
    for (const auto& node : nodes_) {
      node->Kill();
      node->RestartEmpty();
      ASSERT_TRUE(
          Eventually([&] { return node->Command({"EXISTS", "holdfast:job:lock:job"}) == "1"; }));
    }
  }
  const JobRecord record = client.InspectJob("job").value().job;
  EXPECT_EQ(record.paused_by, "operator");
  EXPECT_EQ(record.runs.size(), 1U);
  EXPECT_TRUE(record.schedule);
  for (const auto& node : nodes_) {
    EXPECT_THAT(node->Command({"GET", "holdfast:fired:lock:job"}), HasSubstr(":paused:operator"));
  }
}

TEST_F(JobRestartTest, AFirstStartOnEmptyServersReportsNoGaps) {
  Nodes empty(3, Durability::kNone);
  Host host(NewClient({.nodes = empty.urls(), .max_ttl = 2s}, kNoWait));
  host.Add("job", 1s, {.missed = Missed::kAll, .ttl = 2s});
  ASSERT_TRUE(host.Logs("job: ran"));
  EXPECT_THAT(host.log(), Not(HasSubstr("not_run")));
}

TEST_F(JobRestartTest, ASlowServerDoesNotPreventRuns) {
  Nodes nodes(3);
  Proxy slow(nodes[2].port());
  const std::jthread delay([&slow](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      slow.Freeze(Direction::kToClient);
      std::this_thread::sleep_for(450ms);  // Longer than the pause between periodic syncs.
      slow.Thaw();
    }
  });
  Host host(
      NewClient({.nodes = {nodes[0].url(), nodes[1].url(), slow.url()}, .max_ttl = 1s}, kNoWait));
  host.Add("job", 1s, {.ttl = 1s});
  EXPECT_TRUE(host.Logs("job: ran"));
}

TEST_F(JobRestartTest, ServersThatWereFlushedAreAdmittedAgain) {
  Host host(Connect());
  host.Add("job", 1s, {.ttl = 2s});
  ASSERT_TRUE(host.Logs("job: ran"));
  for (const auto& node : nodes_) node->Command({"FLUSHALL"});
  EXPECT_TRUE(host.Logs("jobs start again"));
  const std::size_t before = host.ran().size();
  EXPECT_TRUE(Eventually([&] { return host.ran().size() > before; })) << host.log();
}

TEST_F(JobRestartTest, ARefusalSaysUntilWhen) {
  const BlockingClient client = Connect();
  const auto run = [&](const std::string& job) {
    return RunOnce(client, job, {.instant = Now(), .apart = 1h, .wait = 30s, .ttl = 2s}, [] {});
  };
  EXPECT_THAT(run("on new servers"), IsOk());
  for (const auto& node : nodes_) {
    node->Kill();
    node->RestartEmpty();
  }
  const absl::Status refused = run("after a restart");
  EXPECT_THAT(std::string(refused.message()), HasSubstr("refuses runs up to 20"));
  EXPECT_THAT(refused, Not(IsOk()));
  const RunOnceOptions anyway = {
      .instant = Now(), .apart = 1h, .ttl = 2s, .unknown = Unknown::kRun};
  EXPECT_THAT(RunOnce(client, "after a restart", anyway, [] {}), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::job_outcomes_test
