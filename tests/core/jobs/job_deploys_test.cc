// What deploys store and cost: the retirement of deleted jobs, standbys, and time limits.
#include "core/suite.h"
#include "sim/jobs/stage.h"

namespace holdfast::core::job_sim {
namespace {

class JobDeploysTest : public ::testing::Test {
 protected:
  JobDeploysTest() {
    stage_.most_skew = 0ms;
    world_.max_ttl = 30s;
    world_.AddServers(3, true);
    AddJobs(2);
    Wait(2s);
  }
  ~JobDeploysTest() override {
    for (Ledger& job : stage_.jobs) job.CheckEnd();
    EXPECT_EQ(world_.finding(), "");
  }

  void Wait(milliseconds time) { world_.RunUntil(world_.now() + time); }
  void AddJobs(std::size_t total) {
    while (stage_.jobs.size() < total) stage_.AddJob(Overlap::kSkip, Missed::kLatest);
  }
  // Returns a file of the group "billing" with the jobs from this number on.
  JobsFile JobsFrom(std::size_t first) const {
    JobsFile file = {.group = "billing"};
    for (std::size_t i = first; i < stage_.jobs.size(); ++i) {
      file.times[stage_.jobs[i].spec.name] = "UTC rare";
    }
    return file;
  }
  // Starts a scheduler under a new host name, and lets it load its jobs.
  Host& StartPod(JobsFile file) {
    Host& host = stage_.StartHost({absl::StrCat("pod", stage_.hosts.size())}, std::move(file));
    Wait(1s);
    return host;
  }
  // Keeps adding and removing the last job, as an application does with Scheduler::Add and Remove.
  void KeepChanging(Host& host, milliseconds interval, milliseconds duration) {
    JobSpec spec = stage_.jobs.back().spec;
    spec.zone_and_expression = "UTC rare";
    spec.next_time_after = TimesOf("UTC rare", stage_.period);
    for (const JobTime end = world_.now() + duration; world_.now() < end;) {
      host.Tell([&](SchedulerCore& scheduler) { scheduler.Put(spec, world_.now()); });
      Wait(interval);
      host.Tell([&](SchedulerCore& scheduler) { scheduler.Remove(spec.name); });
      Wait(interval);
    }
  }
  int CountServersWithRetirement(const std::string& job = "job0") const {
    const auto has_line = [&job](const Server& server) {
      const std::string* const record = server.node.redis().Peek("holdfast:job:" + job, 0);
      return record != nullptr && record->find("\ndropped:") != std::string::npos;
    };
    return static_cast<int>(std::ranges::count_if(world_.servers, has_line));
  }
  void StoreRecord(int node, const std::string& text) {
    Reply reply;
    world_.servers[node].node.redis().Execute({{"SET", "holdfast:job:job0", text}}, 0, reply);
  }
  static std::ptrdiff_t CountNotices(const Host& host, std::string_view part) {
    const auto has_part = [part](std::string_view line) { return line.find(part) != line.npos; };
    return std::ranges::count_if(host.notices, has_part);
  }

  LuaRunner lua_;
  Stage stage_{1, lua_, nullptr};
  World& world_ = stage_.world;
};

TEST_F(JobDeploysTest, AReloadStoresTheRetirementWithoutListingTheJobs) {
  Host& host = StartPod(JobsFrom(0));
  host.LoadFile(JobsFrom(1));
  Wait(20s);
  EXPECT_EQ(CountServersWithRetirement("job0"), 3);
  EXPECT_EQ(CountServersWithRetirement("job1"), 0);
  EXPECT_EQ(CountNotices(host, "retired, because it was deleted"), 1);
  EXPECT_EQ(host.listings, 0);
}

TEST_F(JobDeploysTest, LaterChangesDoNotDelayTheTakeoverOfARemovedJob) {
  AddJobs(3);
  stage_.StartHost({"standby", ""}, {.times = {{"job0", "UTC odd"}}});
  Wait(1s);
  Host& busy =
      stage_.StartHost({"busy", ""}, {.times = {{"job0", "UTC rare"}, {"job1", "UTC rare"}}});
  Wait(15s);
  ASSERT_EQ(world_.Record("job0").schedule().zone_and_expression, "UTC rare");
  busy.Tell([](SchedulerCore& scheduler) { scheduler.Remove("job0"); });
  KeepChanging(busy, 4s, 56s);
  EXPECT_EQ(world_.Record("job0").schedule().zone_and_expression, "UTC odd");
}

TEST_F(JobDeploysTest, ASchedulerThatNeverRestsLetsGoOfARemovedJob) {
  AddJobs(600);  // More than one batch of the periodic sync.
  JobsFile file = JobsFrom(0);
  file.group.clear();
  Host& busy = stage_.StartHost({"busy", ""}, file);
  KeepChanging(busy, 500ms, 5s);
  busy.Tell([](SchedulerCore& scheduler) { scheduler.Remove("job0"); });
  KeepChanging(busy, 500ms, 90s);
  EXPECT_TRUE(stage_.HealthOf("job0").is_unattended);
  EXPECT_FALSE(stage_.HealthOf("job1").is_unattended);
}

TEST_F(JobDeploysTest, ASchedulerThatNeverRestsRetiresARemovedJob) {
  AddJobs(3);
  Host& busy = StartPod(JobsFrom(0));
  KeepChanging(busy, 50ms, 1s);
  busy.Tell([](SchedulerCore& scheduler) { scheduler.Remove("job0"); });
  KeepChanging(busy, 50ms, 30s);
  EXPECT_EQ(CountServersWithRetirement("job0"), 3);
  EXPECT_EQ(CountServersWithRetirement("job1"), 0);
}

TEST_F(JobDeploysTest, AGuessIsMarkedUntilALaterLoadProvesIt) {
  Host& stable = StartPod(JobsFrom(1));
  StartPod(JobsFrom(0)).Stop();
  Wait(70s);
  const JobState guessed = world_.Record("job0");
  EXPECT_THAT(guessed.Text(), ::testing::ContainsRegex("\ndropped:[0-9]+\nguess:open\n"));
  EXPECT_EQ(CountNotices(stable, "retired for now"), 1);

  JobState without_mark = guessed;  // As in format 6.
  without_mark.NoteGuess(RetirementGuess::kNone);
  without_mark.Merge(guessed);
  EXPECT_EQ(without_mark.Text(), guessed.Text());

  stable.LoadFile(JobsFrom(1));
  Wait(20s);
  JobState proven = world_.Record("job0");
  proven.Merge(guessed);
  EXPECT_THAT(proven.Text(), ::testing::HasSubstr("\nguess:proven\n"));
  EXPECT_EQ(CountNotices(stable, "retired, because it was deleted"), 1);
}

TEST_F(JobDeploysTest, AFailedReloadConcernsOnlyTheJobsOfThatScheduler) {
  Host& colleague = StartPod(JobsFrom(1));
  StartPod(JobsFrom(0));
  colleague.FailReload();
  Wait(10s);
  const Heartbeats heartbeats = world_.AllHeartbeats();
  EXPECT_EQ(heartbeats.FailedReloadsOf("job0", world_.Record("job0")).size(), 0U);
  EXPECT_EQ(heartbeats.FailedReloadsOf("job1", world_.Record("job1")).size(), 1U);
}

TEST_F(JobDeploysTest, AReloadThatSkipsAFileRetiresNothingBeforeACompleteOne) {
  Host& host = StartPod(JobsFrom(0));
  JobsFile file = JobsFrom(1);
  file.has_skipped_files = true;
  host.LoadFile(file);
  Wait(1min);
  EXPECT_FALSE(stage_.HealthOf("job0").is_retired);
  host.LoadFile(JobsFrom(1));
  Wait(1s);
  EXPECT_EQ(CountServersWithRetirement(), 3);
}

TEST_F(JobDeploysTest, AJobThatReturnsWhileItIsExaminedDoesNotRetire) {
  Host& host = StartPod(JobsFrom(0));
  for (milliseconds absence = 0ms; absence < 100ms; absence += 4ms) {
    host.LoadFile(JobsFrom(1));
    Wait(absence);
    host.LoadFile(JobsFrom(0));
    Wait(6s);
    ASSERT_EQ(CountServersWithRetirement(), 0) << absence.count();
  }
}

TEST_F(JobDeploysTest, ADeployWithEqualJobsListsNothing) {
  Host& old_pod = StartPod(JobsFrom(0));
  const Host& new_pod = StartPod(JobsFrom(0));
  old_pod.Stop();
  Wait(1min);
  EXPECT_EQ(new_pod.listings, 0);
}

TEST_F(JobDeploysTest, OnlyTheLastSuccessorListsTheJobsWhenAllPredecessorsAreGone) {
  Host& first = StartPod(JobsFrom(0));
  Host& second = StartPod(JobsFrom(0));
  for (int i = 0; i < 5; ++i) StartPod(JobsFrom(1));
  second.Stop();
  Wait(20s);
  EXPECT_EQ(stage_.hosts.back().listings, 0);
  first.Stop();
  Wait(30s);
  for (const Host& host : stage_.hosts) {
    EXPECT_EQ(host.listings, &host == &stage_.hosts.back() ? 1 : 0) << host.process.name;
  }
  EXPECT_EQ(CountServersWithRetirement(), 3);
}

TEST_F(JobDeploysTest, AFailedListingIsLoggedOnceAndRepeatedEverMoreRarely) {
  stage_.listing_fails = true;
  StartPod(JobsFrom(0)).Stop();
  const Host& successor = StartPod(JobsFrom(1));
  Wait(3min);
  EXPECT_EQ(successor.listings, 5) << "after pauses of 10, 20, 40 and 80 s";
  EXPECT_EQ(CountNotices(successor, "cannot list the jobs"), 1);
  EXPECT_TRUE(stage_.HealthOf("job0").is_retired) << "the heartbeats still show it";
  stage_.listing_fails = false;
  Wait(3min);
  EXPECT_EQ(CountServersWithRetirement(), 3);
}

TEST_F(JobDeploysTest, ARetirementIsStoredOnceAQuorumCanBeReadAndWritten) {
  StartPod(JobsFrom(0)).Stop();
  stage_.listing_fails = true;
  const Host& successor = StartPod(JobsFrom(1));
  Wait(5s);
  stage_.listing_fails = false;
  // Only job.lua needs this command, so the heartbeats go on.
  for (const int node : {0, 1}) world_.Refuse(node, {world_.now() + 20s, "NOPERM", {"HMGET"}});
  Wait(19s);
  EXPECT_EQ(successor.listings, 2);
  EXPECT_EQ(CountServersWithRetirement(), 0);
  for (const int node : {0, 1}) world_.Refuse(node, {world_.now() + 10s, "OOM", {"SET"}});
  Wait(9s);
  EXPECT_EQ(CountServersWithRetirement(), 1);
  Wait(10s);
  EXPECT_EQ(CountServersWithRetirement(), 3);
}

TEST_F(JobDeploysTest, AJobOfAnotherServiceIsExaminedOnlyUntilItIsUnattended) {
  AddJobs(3);
  StartPod({{{"job0", "UTC rare"}}}).Stop();
  StartPod(JobsFrom(1)).Stop();
  Host& successor = StartPod(JobsFrom(3));
  Wait(1min);
  EXPECT_EQ(CountServersWithRetirement("job1"), 3);
  EXPECT_TRUE(stage_.HealthOf("job0").is_unattended);
  successor.calm_syncs = 0;
  Wait(1min);
  EXPECT_EQ(successor.calm_syncs, 0U);
}

TEST_F(JobDeploysTest, ALaterSuccessorDoesNotRetireAJobAgain) {
  StartPod(JobsFrom(0)).Stop();
  Host& first = StartPod(JobsFrom(1));
  first.Stop();
  const Host& second = StartPod(JobsFrom(1));
  Wait(10s);
  EXPECT_EQ(CountNotices(first, "retired"), 1);
  EXPECT_EQ(CountNotices(second, "retired"), 0);
}

TEST_F(JobDeploysTest, AThousandDeletedJobsRetireWithinSeconds) {
  AddJobs(1'000);
  Host& old_pod = StartPod(JobsFrom(0));
  Wait(1s);
  old_pod.Stop();
  StartPod({{{"job0", "UTC all"}}, "billing"});
  stage_.job().spec.next_time_after = TimesOf("UTC all", stage_.period);
  stage_.job().Owe(Owed::kPunctualRun, world_.now());
  Wait(10s);
  for (std::size_t i = 1; i < stage_.jobs.size(); ++i) {
    ASSERT_EQ(CountServersWithRetirement(stage_.jobs[i].spec.name), 3) << i;
  }
}

TEST_F(JobDeploysTest, ASlowListingAndASlowServerRepeatNoWork) {
  AddJobs(100);
  StartPod(JobsFrom(0)).Stop();
  stage_.extra_listing_time = 12s;
  world_.servers[0].down_till = world_.now() + 1min;
  const Host& successor = StartPod(JobsFrom(100));
  Wait(30s);
  EXPECT_EQ(successor.listings, 1);
  EXPECT_EQ(CountNotices(successor, "retired"), 100);
  EXPECT_EQ(successor.record_writes, 200);
}

TEST_F(JobDeploysTest, AStoppingSchedulerEndsARetirementThatAnOperatorOvertakes) {
  Host& host = StartPod(JobsFrom(0));
  host.calm_syncs = 0;
  host.LoadFile({{}, "billing"});
  // Each of the two jobs is read, and then synced.
  while (host.calm_syncs < 3) Wait(1ms);
  for (int node = 0; node < world_.size(); ++node) StoreRecord(node, "schedule:9:1:1:0:\n");
  host.Stop();
  Wait(1s);
  EXPECT_FALSE(host.process.alive);
  EXPECT_EQ(CountServersWithRetirement("job1"), 3);
  EXPECT_EQ(CountNotices(host, "retired"), 1);
  EXPECT_TRUE(world_.Record("job0").is_retired_by_operator());
}

TEST_F(JobDeploysTest, AnUnmonitoredJobIsNeitherRetiredNorExaminedForEver) {
  stage_.FillHeartbeats(330);
  Host& old_pod = StartPod(JobsFrom(1));
  stage_.StartHost({.file = std::string(300, 'p')}, {{{"job0", "UTC rare"}}});
  Wait(20s);
  old_pod.Stop();
  Host& successor = StartPod(JobsFrom(2));
  Wait(1min);
  successor.calm_syncs = 0;
  Wait(20s);
  EXPECT_EQ(CountServersWithRetirement("job1"), 3);
  EXPECT_TRUE(stage_.HealthOf("job0").is_unmonitored);
  EXPECT_EQ(successor.calm_syncs, 0U);
}

TEST_F(JobDeploysTest, AGroupDisablesAJobAgainAfterAnAbortedCanary) {
  StartPod({{{"job0", ""}}, "billing"});
  StartPod(JobsFrom(0)).Stop();
  Wait(1min);
  EXPECT_EQ(world_.Record("job0").schedule().zone_and_expression, "");
}

TEST_F(JobDeploysTest, ASystemFileInTheSpoolFolderKeepsItsJobs) {
  stage_.job().spec.origin = "/var/spool/cron/jobs.yaml:1";
  StartPod(JobsFrom(0));
  EXPECT_EQ(world_.Record("job0").responsible_scheduler()->User(), "");
}

TEST_F(JobDeploysTest, ASchedulerOnStandbyStoresNoTimeLimit) {
  Host& host = StartPod(JobsFrom(0));
  stage_.job().spec.time_limit = 1h;
  world_.Stall(host.process, 5s);
  host.LoadFile(JobsFrom(0));
  Wait(1s);
  stage_.job().spec.time_limit = 0h;
  StartPod({{{"job0", "UTC odd"}}});
  Wait(20s);
  EXPECT_EQ(world_.Record("job0").time_limit(), 0h);
  StartPod(JobsFrom(0));
  Wait(30s);
  EXPECT_EQ(world_.Record("job0").time_limit(), 0h) << "the latest load has none";
}

TEST_F(JobDeploysTest, AJobOfTwoGroupsIsWorthAWarning) {
  StartPod(JobsFrom(0));
  EXPECT_EQ(CountNotices(StartPod(JobsFrom(0)), "warning"), 0);
  Host& other = StartPod({{{"job0", "UTC rare"}}, "search"});
  EXPECT_EQ(CountNotices(other, "the group billing has a job of this name too"), 1);
  other.Stop();
  EXPECT_EQ(CountNotices(StartPod(JobsFrom(0)), "warning"), 0);
}

TEST_F(JobDeploysTest, AHeartbeatNamesAtMost20JobsOnStandby) {
  AddJobs(25);
  StartPod(JobsFrom(0));
  JobsFile disabled = JobsFrom(0);
  for (auto& [name, times] : disabled.times) times.clear();
  StartPod(disabled);
  Wait(20s);
  const auto is_reported = [this](const Ledger& job) {
    return stage_.HealthOf(job.spec.name).standby.has_value();
  };
  EXPECT_EQ(std::ranges::count_if(stage_.jobs, is_reported), 20);
}

TEST_F(JobDeploysTest, AStandbyForAnotherSpreadCostsNoRun) {
  stage_.period = 100s;
  const JobsFile file = {{{"job0", "UTC all"}}};
  Host& host = StartPod(file);
  stage_.job().spec.delay = 50s;
  StartPod(file);
  world_.RunUntil(stage_.T(1) + 20s);
  stage_.job().spec.delay = 0s;
  host.LoadFile(file);
  Wait(2s);
  EXPECT_TRUE(stage_.job().HasRun(stage_.T(1)));
}

TEST_F(JobDeploysTest, NoColleagueRunsTheTimesOfAStandbyIfTheReloadedSchedulerDies) {
  const JobsFile file = {{{"job0", "UTC all"}}};
  Host& reloaded = StartPod(file);
  StartPod({{{"job0", ""}}}).Stop();
  world_.RunUntil(stage_.T(3) + 2s);
  reloaded.LoadFile(file);
  while (world_.Record("job0").schedule().zone_and_expression.empty()) Wait(1ms);
  stage_.Kill(reloaded.process);
  StartPod(file);
  Wait(2s);
  EXPECT_EQ(stage_.job().runs(), 0U);
  EXPECT_EQ(world_.Record("job0").EndOfRunOrGapCovering(stage_.T(1)), stage_.T(3));
}

TEST_F(JobDeploysTest, TheTimeLimitIsThatOfTheResponsibleScheduler) {
  StartPod(JobsFrom(0));
  EXPECT_THAT(world_.Record("job0").Text(), Not(HasSubstr("limit:")));
  stage_.job().spec.time_limit = 1h;
  Host& canary = StartPod(JobsFrom(0));
  Wait(20s);
  EXPECT_EQ(world_.Record("job0").time_limit(), 1h);
  canary.Stop();
  Wait(20s);
  EXPECT_EQ(world_.Record("job0").time_limit(), 0h);
}

TEST_F(JobDeploysTest, ASchedulerWithoutRoomForItsHeartbeatWarnsAndStillTakesOver) {
  Host& listed = StartPod(JobsFrom(0));
  stage_.FillHeartbeats(300);
  Wait(1s);
  const Host& unlisted = stage_.StartHost({.file = std::string(300, 'p')}, JobsFrom(0));
  Wait(10s);
  listed.Stop();
  Wait(20s);
  EXPECT_EQ(CountNotices(unlisted, "no room for the heartbeat"), 1);
  EXPECT_EQ(world_.Record("job0").responsible_scheduler()->heartbeat.id, unlisted.process.name);
}

TEST_F(JobDeploysTest, ACanarysJobRetiresOnceAFailedReloadIsFixed) {
  Host& stable = StartPod(JobsFrom(1));
  Host& canary = StartPod(JobsFrom(0));
  stable.FailReload();
  canary.Stop();
  Wait(2min);
  EXPECT_TRUE(stage_.HealthOf("job0").is_unattended);
  stable.LoadFile(JobsFrom(1));
  Wait(10s);
  EXPECT_EQ(CountServersWithRetirement(), 3);
  EXPECT_EQ(stable.listings, 1);
}

TEST_F(JobDeploysTest, AJobIsUnattendedIfNoMemberOfItsGroupActs) {
  stage_.listing_fails = true;
  StartPod(JobsFrom(1));
  StartPod(JobsFrom(0)).Stop();
  Wait(55s);
  EXPECT_FALSE(stage_.HealthOf("job0").is_unattended);
  Wait(10s);
  EXPECT_TRUE(stage_.HealthOf("job0").is_unattended);
}

// The other scheduler names no shared jobs in its heartbeat.
TEST_F(JobDeploysTest, OneSchedulerSufficesToReportASharedJob) {
  const SchedulerHeartbeat other = {.scheduler = {.group = "search"}, .loaded_at = world_.now()};
  const Process& process = stage_.StartHeartbeats(other);
  SchedulerHeartbeat responsible = other;
  responsible.id = process.name;
  JobState record;
  record.MergeFact(JobSchedule{1, world_.now(), {}, "UTC rare"}, world_.now());
  record.SetResponsibleScheduler(responsible, "file:1");
  for (int node = 0; node < world_.size(); ++node) StoreRecord(node, record.Text());
  Wait(1s);
  Host& host = StartPod(JobsFrom(0));
  Wait(2min);
  const auto sharing = stage_.HealthOf("job0").sharing.value_or(JobRecord::Sharing());
  EXPECT_THAT(sharing.groups, ElementsAre("billing"));
  EXPECT_LT(sharing.since, world_.now() - 2min);

  JobsFile disabled = JobsFrom(0);
  disabled.times["job0"] = "";
  host.LoadFile(disabled);
  Wait(10s);
  EXPECT_FALSE(stage_.HealthOf("job0").sharing);
}

TEST_F(JobDeploysTest, ASchedulerThatChangesItsGroupSharesNoJobWithItself) {
  Host& host = StartPod(JobsFrom(0));
  JobsFile renamed = JobsFrom(0);
  renamed.group = "payments";
  host.LoadFile(renamed);
  Wait(10s);
  EXPECT_FALSE(stage_.HealthOf("job0").sharing);
}

TEST_F(JobDeploysTest, ManyJobsOnStandbyAreTakenBackWithoutAnAlert) {
  AddJobs(kMostReportedJobs + 5);
  JobsFile file = JobsFrom(0);
  file.group = "";
  StartPod(file);
  for (auto& [name, times] : file.times) times = "UTC even";
  Host& canary = StartPod(file);
  Wait(20s);
  stage_.Kill(canary.process);
  for (int second = 0; second < 70; second += 2) {
    Wait(2s);
    EXPECT_FALSE(stage_.HealthOf("job9").is_unattended) << second;
  }
  EXPECT_EQ(world_.Record("job9").schedule().zone_and_expression, "UTC rare");
}

}  // namespace
}  // namespace holdfast::core::job_sim
