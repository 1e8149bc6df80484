// What the random scenes do not reach, on the same stage and with the same checks.
#include "base/assert.h"
#include "core/suite.h"
#include "sim/jobs/stage.h"

namespace holdfast::core::job_sim {
namespace {

class SchedulerCoreTest : public ::testing::Test {
 protected:
  SchedulerCoreTest() {
    stage_.most_skew = 0ms;
    world_.max_ttl = 30s;
    world_.AddServers(3, true);
    Until(kEpoch + 2s);
  }
  ~SchedulerCoreTest() override {
    for (Ledger& job : stage_.jobs) job.CheckEnd();
    EXPECT_EQ(world_.finding(), "");
  }

  JobTime T(int periods) const { return stage_.T(periods); }
  void Until(JobTime time) { world_.RunUntil(time); }
  Ledger& AddJob(Missed missed = Missed::kLatest, Overlap overlap = Overlap::kSkip) {
    return stage_.AddJob(overlap, missed);
  }
  JobState Record() const { return world_.Record("job0"); }
  // Registers the jobs, and leaves them without a scheduler.
  void Register() {
    Host& host = stage_.StartHost();
    Until(world_.now() + 1s);
    host.Stop();
  }
  std::optional<bool> Order(JobChange change) {
    stage_.Command(change);
    Until(world_.now() + 1s);
    return stage_.changed;
  }
  void SetOnAll(std::string_view key, std::string_view value) {
    Reply reply;
    for (Server& server : world_.servers) {
      server.node.redis().Execute({{"SET", key, value}}, 0, reply);
    }
  }
  // Returns the gaps of the first job as "first-last reason ...", in seconds.
  std::string Gaps() const {
    const JobState record = Record();
    std::string text;
    for (const JobGap& gap : record.gaps()) {
      absl::StrAppend(&text, text.empty() ? "" : " ", (gap.first - kEpoch) / 1s, "-",
                      (gap.last - kEpoch) / 1s, " ", std::string(GapReasonWord(gap.reason)));
    }
    return text;
  }

  LuaRunner lua_;
  Stage stage_{1, lua_, nullptr};
  World& world_ = stage_.world;
};

TEST_F(SchedulerCoreTest, ManyJobsThatAreDueAtOnceAllRun) {
  for (int i = 0; i < 70; ++i) AddJob().Owe(Owed::kPunctualRun, world_.now());
  stage_.StartHost();
  Until(T(1) + 4s);
  EXPECT_EQ(stage_.jobs.back().runs(), 1U);
}

TEST_F(SchedulerCoreTest, EachKindOfBadOutcomeIsAcknowledgedOnce) {
  AddJob();
  const std::string time = Digits(kEpoch);
  const std::string ahead = Digits(kEpoch + 1h);
  const auto run_line = [&time](const std::string& rest) {
    return absl::StrCat("run:", time, ":n:7:", time, ":", rest, ":bob\n");
  };
  const auto gap_line = [&time](const char* reason) {
    return absl::StrCat("gap:0:", time, ":", time, ":", reason, "\n");
  };
  const std::vector<std::pair<std::string, bool>> records = {
      {run_line(time + ":0:exit 1"), true},
      {run_line(ahead + ":0:exit 1"), true},  // The host's clock is ahead.
      {run_line("0:0:"), true},
      {gap_line("late"), true},
      {gap_line("forgotten"), true},
      {"refused:" + time + ":0:" + time + "\n", true},
      {"trimmed:" + time + ":0\n", true},
      {"trimmed:0:" + time + "\n", true},
      {run_line(time + ":0:ok"), false},
      {run_line("0:1:"), false},  // It may overlap others, and so be in progress without a lock.
      {gap_line("paused"), false}};
  for (const auto& [record, is_bad] : records) {
    SetOnAll("holdfast:job:job0", record);
    EXPECT_EQ(Order(JobChange::kAcknowledge), is_bad) << record;
    EXPECT_EQ(Order(JobChange::kAcknowledge), false) << record;
  }
  SetOnAll("holdfast:job:job0", "");
}

TEST_F(SchedulerCoreTest, AFailedStartEntersTheRecordWithItsHostAndReason) {
  AddJob();
  stage_.mishaps.hangs = true;
  Host& host = stage_.StartHost();
  Until(T(1) + 1s);
  host.Tell([&](SchedulerCore& scheduler) {
    EXPECT_TRUE(scheduler.has_sent_heartbeat());
    scheduler.OnAttemptOver(host.started_attempts.at(0).id, "no such file", /*failed_start=*/true);
  });
  Until(T(1) + 2s);
  EXPECT_THAT(Record().Text(), HasSubstr("unstartable:" + Digits(T(1)) + ":host:no such file\n"));
}

TEST_F(SchedulerCoreTest, CatchUpIsLimitedToTheLast100Times) {
  AddJob(Missed::kAll);
  Register();
  Until(T(150) + 1s);
  stage_.StartHost();
  Until(T(150) + 2s);
  EXPECT_EQ(Gaps(), "10-500 superseded");
  EXPECT_TRUE(stage_.job().HasRun(T(51)));
}

TEST_F(SchedulerCoreTest, CatchUpIsLimitedTo31Days) {
  stage_.period = 20 * 24h;
  const JobTime first = AddJob(Missed::kAll).spec.next_time_after(world_.now());
  Register();
  Until(first + 32 * 24h);
  stage_.StartHost();
  Until(world_.now() + 2s);
  EXPECT_THAT(Gaps(), HasSubstr(" late"));
  EXPECT_FALSE(stage_.job().HasRun(first));
  EXPECT_TRUE(stage_.job().HasRun(first + stage_.period));
}

TEST_F(SchedulerCoreTest, The31DaysCountByTheClocksOfTheServers) {
  stage_.period = 20 * 24h;
  const JobTime first = AddJob(Missed::kAll).spec.next_time_after(world_.now());
  Register();
  Until(first + 31 * 24h + 1s);
  Host& host = stage_.hosts.emplace_back(stage_, stage_.NewProcess("host"));
  host.process.skew = -1h;
  host.Load();
  Until(world_.now() + 2s);
  EXPECT_THAT(Gaps(), HasSubstr(" late"));
  EXPECT_TRUE(stage_.job().HasRun(first + stage_.period));
}

TEST_F(SchedulerCoreTest, LastTimeThatTheServersRefuseIsGivenUpAtOnce) {
  for (const Missed missed : {Missed::kAll, Missed::kLatest, Missed::kNone}) {
    AddJob(missed).Owe(Owed::kPunctualRun, T(1));
  }
  const Host& host = stage_.StartHost();
  Until(T(1) - 1s);
  const std::string till = Digits(T(1)), lost = Digits(T(1) - 2001ms) + ":" + till;
  for (const int node : {0, 1}) {
    Reply reply;
    world_.servers[node].node.redis().Execute(
        {{"HSET", "holdfast:guard", "till", till, "lost", lost}}, 0, reply);
  }
  Until(T(1) + 500ms);
  EXPECT_EQ(host.gaps.size(), 3U);
  Until(T(2) + 4s);
  EXPECT_EQ(Gaps(), "10-10 forgotten");
}

TEST_F(SchedulerCoreTest, ServersThatRefuseWritesForLongCostNoRun) {
  AddJob(Missed::kAll).Owe(Owed::kRun, world_.now());
  stage_.StartHost();
  Until(T(1) - 1s);
  for (const int node : {0, 1}) world_.Refuse(node, {T(4), "OOM", {"SET"}});
  Until(T(7));
  EXPECT_EQ(Gaps(), "");
}

TEST_F(SchedulerCoreTest, ForeignLockIsNamedUntilTheTimeIsSuperseded) {
  AddJob();
  SetOnAll("job0", "of another program");
  const Host& host = stage_.StartHost();
  Until(T(2) + 200ms);
  EXPECT_THAT(host.notices, Contains(HasSubstr("its lock is held by another program")));
  EXPECT_EQ(Gaps(), "10-10 superseded");
  EXPECT_THAT(host.gaps.at(0).second, HasSubstr("another program"));
}

TEST_F(SchedulerCoreTest, CommandThatCannotStartIsTriedAgainAndThenMissed) {
  AddJob();
  stage_.mishaps.failed_starts = 100;
  stage_.StartHost();
  Until(T(2) + 100ms);
  stage_.mishaps.failed_starts = 0;
  Until(T(2) + 3s);
  EXPECT_EQ(Gaps(), "10-10 unstartable");
  EXPECT_TRUE(stage_.job().HasRun(T(2)));
}

TEST_F(SchedulerCoreTest, QueuedRunIsNotLateWhileThePreviousRunLasts) {
  stage_.period = 100s;
  AddJob(Missed::kNone, Overlap::kQueue);
  Register();
  Until(T(1));
  stage_.Call(stage_.job(), {T(1)});
  Until(T(1) + 2s);
  JobState record = Record();
  record.MergeFact(StartedRun{{.planned = T(1) + 1s, .began = T(1) + 1s, .owner = "slow"}, "ab"});
  SetOnAll("job0", "ab:1:slow");
  SetOnAll("holdfast:job:job0", record.Text());
  stage_.job().Started(stage_.NewProcess("call"), T(1) + 1s, T(1), 0ms, false);
  const Host& host = stage_.StartHost();
  Until(T(2) + 70s);
  EXPECT_THAT(host.notices, Contains(HasSubstr("the previous run is still in progress, by slow")));
  EXPECT_EQ(Gaps(), "");
}

TEST_F(SchedulerCoreTest, DisabledJobClosesItsOpenTimesAndIsNotCaughtUp) {
  AddJob(Missed::kAll);
  Register();
  Until(T(2) + 3s);
  stage_.Deploy("");
  Host& host = stage_.StartHost();
  Until(T(3) + 3s);
  EXPECT_EQ(Gaps(), "10-20 changed");
  EXPECT_THAT(host.notices, Contains(HasSubstr("disabled or retired")));
  for (Server& server : world_.servers) server.down_till = T(4) + 3s;
  Until(T(4) + 4s);
  stage_.Deploy("UTC all");
  host.Load();
  Until(T(5) + 2s);
  EXPECT_EQ(stage_.job().runs(), 1U);
  EXPECT_TRUE(stage_.job().HasRun(T(5)));
}

TEST_F(SchedulerCoreTest, RetiredJobStandsByUntilItIsLoadedAgain) {
  AddJob();
  EXPECT_EQ(Order(JobChange::kRetire), false) << "nothing is known of the job";
  Host& host = stage_.StartHost();
  Until(T(0) + 6s);
  EXPECT_EQ(Order(JobChange::kRetire), true);
  EXPECT_EQ(Order(JobChange::kRetire), false);
  EXPECT_EQ(Order(JobChange::kReset), false);
  Until(T(1) + 2s);
  EXPECT_THAT(host.notices, Contains(HasSubstr("standing by")));
  stage_.Call(stage_.job(), {T(1)});
  Until(T(1) + 4s);
  EXPECT_EQ(Order(JobChange::kRetire), true) << "the job has run since";
  Until(T(1) + 7s);
  host.Load();
  Until(T(2) + 2s);
  EXPECT_TRUE(stage_.job().HasRun(T(2)));
}

TEST_F(SchedulerCoreTest, ChangedSpreadKeepsTheCatchUp) {
  AddJob(Missed::kAll).Owe(Owed::kRun, T(1) - 1s);
  Register();
  Until(T(2) + 5s);
  stage_.job().spec.delay = 1s;
  stage_.StartHost();
  Until(T(2) + 8s);
  EXPECT_EQ(Record().schedule().delay, 1s);
}

TEST_F(SchedulerCoreTest, ScheduleOfALaterReleaseIsReplaced) {
  AddJob().Owe(Owed::kRun, world_.now());
  SetOnAll("holdfast:job:job0", "schedule:4:1:1:0:Mars daily\n");
  stage_.StartHost();
  Until(T(1) + 4s);
  EXPECT_EQ(Record().schedule().number, 5);
}

TEST_F(SchedulerCoreTest, HostWhoseClockIsAheadWaitsForTheServers) {
  AddJob().Owe(Owed::kPunctualRun, world_.now());
  Host& host = stage_.hosts.emplace_back(stage_, stage_.NewProcess("host"));
  host.process.skew = 1h;
  host.Load();
  Until(T(2) + 4s);
  EXPECT_THAT(host.notices, Contains(HasSubstr("the clocks of the servers have not reached")));
  EXPECT_EQ(Gaps(), "");
}

TEST_F(SchedulerCoreTest, StalledAttemptDoesNotHoldUpTheJob) {
  AddJob();
  Host& host = stage_.StartHost();
  Until(T(1) - 1s);
  stage_.mishaps.hangs = true;
  Until(T(1) + 1s);
  stage_.mishaps.hangs = false;
  Until(T(7) + 3s);
  EXPECT_EQ(Gaps(), "10-60 superseded");
  EXPECT_TRUE(stage_.job().HasRun(T(7)));
  host.Tell([](SchedulerCore& board) { EXPECT_FALSE(board.MayStartRun(1)); });
  host.EndAttempt(1);
}

TEST_F(SchedulerCoreTest, StalledAttemptDoesNotDisturbItsSuccessor) {
  AddJob();
  stage_.mishaps.hangs = true;
  Host& host = stage_.StartHost();
  Until(T(7) + 3s);
  host.Tell([](SchedulerCore& board) { EXPECT_FALSE(board.MayStartRun(1)); });
  host.EndAttempt(1);
  host.Tell([](SchedulerCore& board) { EXPECT_TRUE(board.MayStartRun(2)); });
  stage_.Deploy("");
  host.Load();
  host.Tell(
      [](SchedulerCore& board) { EXPECT_FALSE(board.MayStartRun(2)) << "the job is disabled"; });
}

TEST_F(SchedulerCoreTest, OpenTimesOfAPausedJobAreSkippedWhenItsScheduleChanges) {
  AddJob();
  Register();
  Order(JobChange::kPause);
  Until(T(2) + 3s);
  stage_.Deploy("UTC odd");
  stage_.StartHost();
  Until(T(2) + 4s);
  EXPECT_EQ(Gaps(), "10-20 paused");
}

TEST_F(SchedulerCoreTest, RemovedOrStoppedJobsStartNothing) {
  stage_.file = "";  // So a removed job does not retire.
  stage_.max_running = 1;
  for (int i = 0; i < 3; ++i) AddJob(Missed::kNone);
  stage_.mishaps.hangs = true;
  Host& host = stage_.StartHost();
  Until(T(1) + 1s);
  EXPECT_THAT(host.notices, Contains(HasSubstr("its maximum number of jobs")));
  host.Tell([](SchedulerCore& board) {
    EXPECT_TRUE(board.MayStartRun(1));
    for (const char* name : {"job0", "job1", "job2", "unknown"}) board.Remove(name);
    EXPECT_FALSE(board.MayStartRun(1));
  });
  host.EndAttempt(1);
  Until(T(1) + 2s);
  host.Load();
  Until(T(1) + 3s);
  host.Tell([](SchedulerCore& board) {
    board.Stop();
    EXPECT_FALSE(board.MayStartRun(2));
    EXPECT_FALSE(board.is_idle());
  });
  host.EndAttempt(2);
  Until(T(2) + 1s);
  host.Tell([](SchedulerCore& board) { EXPECT_TRUE(board.is_idle()); });
}

TEST_F(SchedulerCoreTest, JobsGoOnAfterTheHostHasConnectedAgain) {
  AddJob().Owe(Owed::kPunctualRun, world_.now());
  Host& host = stage_.StartHost();
  Until(T(1) + 4s);
  host.Tell([this](SchedulerCore& board) {
    ASSERT_FALSE(board.is_syncing());
    board.OnReconnected("", world_.max_ttl);
  });
  Until(T(2) + 4s);
  EXPECT_EQ(stage_.job().runs(), 2U);
}

TEST_F(SchedulerCoreTest, LossyNetworkDoesNotFloodTheLog) {
  AddJob().keeps = false;
  const Host& host = stage_.StartHost();
  world_.lost_percent = 35;
  Until(T(6));
  EXPECT_THAT(host.notices, Contains(HasSubstr("no job can start")));
  EXPECT_THAT(host.notices, Contains(HasSubstr("jobs start again")));
  EXPECT_LE(host.notices.size(), 30U);
}

TEST_F(SchedulerCoreTest, ScheduleWithoutAHeartbeatIsReplacedOnceItsRunIsNeglected) {
  AddJob().deploys = true;
  stage_.StartHost();
  Until(T(1) + 2s);
  const std::string now = Digits(world_.now());
  SetOnAll("holdfast:job:job0", absl::StrCat("schedule:2:", now, ":", now, ":0:UTC odd\n"));
  Until(T(6) + 5s);
  EXPECT_EQ(Record().schedule().zone_and_expression, "UTC odd");
  Until(T(9) + 2s);
  EXPECT_TRUE(stage_.job().HasRun(T(9)));
  Order(JobChange::kRetire);
  Until(T(16));
  EXPECT_EQ(Record().schedule().zone_and_expression, "") << "a retirement stays";
}

TEST_F(SchedulerCoreTest, JobInAnUnreadableFileIsNotDropped) {
  AddJob().Owe(Owed::kRun, world_.now());
  Register();
  Host& host = stage_.hosts.emplace_back(stage_, stage_.NewProcess("host"));
  host.Tell([](SchedulerCore& board) { board.SetHasUnreadableJobs(true); });
  Until(T(1) + 4s);
  stage_.StartHost();
  Until(T(1) + 6s);
  EXPECT_TRUE(stage_.job().HasRun(T(1)));
}

TEST_F(SchedulerCoreTest, ReloadThatRestoresAJobTriggersNoRun) {
  AddJob();
  Host& host = stage_.StartHost();
  host.Tell([](SchedulerCore& board) { board.SetHasUnreadableJobs(true); });
  Until(T(0) + 4s);
  for (const int time : {1, 2}) {
    host.Tell([](SchedulerCore& board) { board.Remove("job0"); });
    Until(T(time) + 4s);
    // A record of format 3 has no sponsor.
    JobState bare;
    bare.MergeFact(Record().schedule(), Record().settled_up_to());
    if (time == 1) SetOnAll("holdfast:job:job0", bare.Text());
    host.Load();
    Until(T(time) + 6s);
  }
  Until(T(3) + 2s);
  EXPECT_EQ(Gaps(), "10-20 changed");
  EXPECT_EQ(stage_.job().runs(), 1U);
}

TEST_F(SchedulerCoreTest, JobThatOnlyAnotherHostLacksIsCaughtUp) {
  AddJob(Missed::kAll).Owe(Owed::kRun, world_.now());
  Register();
  stage_.StartHost({.host = "stale"}, {});
  Until(T(2) + 4s);
  stage_.StartHost();
  Until(T(2) + 6s);
  EXPECT_EQ(stage_.job().runs(), 2U);
}

TEST_F(SchedulerCoreTest, DisabledJobStaysOffWhenItsHostStops) {
  AddJob();
  stage_.StartHost();
  Until(T(0) + 4s);
  stage_.Deploy("");
  Register();
  Until(T(9));
  EXPECT_EQ(stage_.job().runs(), 0U);
}

TEST_F(SchedulerCoreTest, NewJobOwesNoTimeWhoseDelayStillLasts) {
  stage_.AddJob(Overlap::kSkip, Missed::kAll, 5s);
  stage_.StartHost();
  Until(T(1) + 7s);
  EXPECT_EQ(stage_.job().runs(), 1U);
}

TEST_F(SchedulerCoreTest, JobThatWasNeverEnabledGetsNoRecord) {
  AddJob();
  stage_.Deploy("");
  Register();
  EXPECT_EQ(Record().Text(), "");
}

TEST_F(SchedulerCoreTest, TimeThatACronHostHasClaimedIsNotMissed) {
  AddJob();
  Register();
  Until(T(2) + 300ms);
  const std::string now = Digits(world_.now());
  SetOnAll("holdfast:fired:job0", absl::StrCat(now, ":ab:1:", now, ":::cron\n1:::1::closed:"));
  Until(T(3) + 4s);
  stage_.StartHost();
  Until(T(3) + 6s);
  EXPECT_EQ(Gaps(), "10-10 superseded 20-20 unreported");
  JobState record = Record();
  record.MergeFact(StartedRun{{T(2) + 300ms}, "ab"});
  EXPECT_EQ(record.gaps().size(), 1U);
}

TEST_F(SchedulerCoreTest, CommandWithoutAQuorumFails) {
  AddJob();
  world_.servers[0].down_till = world_.servers[1].down_till = T(1);
  EXPECT_EQ(Order(JobChange::kPause), std::nullopt);
  EXPECT_FALSE(Record().pause().paused);
}

TEST_F(SchedulerCoreTest, AUserGetsAnotherUsersNameOnlyOnceThatJobIsDropped) {
  AddJob();
  Host& alice = stage_.StartSpoolHost("alice", "UTC all");
  Until(T(1) + 1s);
  const Host& bob = stage_.StartSpoolHost("bob", "UTC even");
  Until(T(2) + 1s);
  // An outage of the owner's scheduler frees nothing.
  stage_.Kill(alice.process);
  Until(T(12) + 1s);
  EXPECT_EQ(Record().schedule().zone_and_expression, "UTC all");
  EXPECT_EQ(stage_.ConflictingUser(), "bob");
  Host& back = stage_.StartSpoolHost("alice", "UTC all");
  Until(T(13) + 1s);
  EXPECT_THAT(bob.started_attempts, ::testing::IsEmpty());
  back.Tell([](SchedulerCore& board) { board.Remove("job0"); });
  Until(T(16) + 1s);
  EXPECT_EQ(Record().responsible_scheduler()->User(), "bob");
  EXPECT_EQ(bob.started_attempts.back().planned, T(16));
  EXPECT_EQ(stage_.ConflictingUser(), "");
}

TEST_F(SchedulerCoreTest, RetiringFreesTheNameOfAJobWhoseSchedulersAreGone) {
  AddJob();
  Register();
  const Host& alice = stage_.StartSpoolHost("alice", "UTC all");
  Until(T(3) + 1s);
  EXPECT_THAT(alice.started_attempts, ::testing::IsEmpty());
  EXPECT_EQ(Order(JobChange::kRetire), true);
  Until(T(5) + 1s);
  EXPECT_TRUE(stage_.job().HasRun(T(5)));
  EXPECT_FALSE(stage_.job().HasRun(T(3)));
}

TEST_F(SchedulerCoreTest, RootsCrontabDisplacesOtherUsersAndYieldsToASystemFile) {
  AddJob();
  Host& alice = stage_.StartSpoolHost("alice", "UTC all");
  Until(T(1) + 1s);
  Host& root = stage_.StartSpoolHost("root", "UTC all");
  alice.started_attempts.clear();
  Until(T(3) + 1s);
  EXPECT_EQ(Record().responsible_scheduler()->User(), "root");
  EXPECT_THAT(root.started_attempts, ::testing::SizeIs(2));
  EXPECT_EQ(stage_.ConflictingUser(), "alice");
  stage_.StartHost();
  Until(T(5) + 1s);
  EXPECT_EQ(Record().responsible_scheduler()->User(), "");
  EXPECT_THAT(root.started_attempts, ::testing::SizeIs(2));
  EXPECT_THAT(alice.started_attempts, ::testing::IsEmpty());
}

TEST_F(SchedulerCoreTest, ARetiredJobDisplacesNoUserBeforeItsNextLoad) {
  AddJob();
  Host& system = stage_.StartHost();
  Until(T(1) + 1s);
  Host& alice = stage_.StartSpoolHost("alice", "UTC all");
  Until(T(2) + 1s);
  EXPECT_EQ(Order(JobChange::kRetire), true);
  alice.LoadCrontab("alice", "UTC all");  // So this scheduler sees the retirement first.
  system.started_attempts.clear();
  Until(T(10) + 1s);
  EXPECT_EQ(Record().responsible_scheduler()->User(), "alice");
  EXPECT_THAT(system.started_attempts, ::testing::IsEmpty());
  EXPECT_EQ(stage_.ConflictingUser(), "");
  system.Load();
  Until(T(11) + 1s);
  EXPECT_THAT(system.started_attempts, ::testing::SizeIs(1));
}

TEST_F(SchedulerCoreTest, AUserCannotEnableADisabledJobOfASystemFile) {
  AddJob();
  Host& system = stage_.StartHost();
  Until(T(1) + 1s);
  stage_.Deploy("");
  system.Load();
  const Host& alice = stage_.StartSpoolHost("alice", "UTC all");
  Until(T(9) + 1s);
  EXPECT_EQ(Record().schedule().zone_and_expression, "");
  EXPECT_THAT(alice.started_attempts, ::testing::IsEmpty());
}

TEST_F(SchedulerCoreTest, ASystemJobIsDatedAfterTheUsersJobThatItDisplaces) {
  AddJob().Owe(Owed::kPunctualRun, world_.now());
  stage_.StartHost();
  Until(T(2) - 100ms);
  // As in format 4, only the path shows whose job this is.
  JobState record = Record();
  record.MergeFact(JobSchedule{record.schedule().number + 1, world_.now()}, world_.now());
  record.SetResponsibleScheduler({.id = "other", .loaded_at = world_.now()},
                                 "/var/spool/cron/crontabs/alice:2");
  SetOnAll("holdfast:job:job0", record.Text());
  Until(T(3) + 4s);
  EXPECT_EQ(Record().schedule().zone_and_expression, "UTC all");
  EXPECT_GT(Record().schedule().since, record.schedule().since);
}

// A host and listener that does only what a test tells it to. No node ever answers by itself.
class SchedulerMisuseTest : public ::testing::Test, public JobHost, public JobRunner {
 protected:
  JobTime Now() override { return kEpoch; }
  JobTimes ParseStoredSchedule(const std::string&) override { return {}; }
  int GroupOf(const std::string&) override { return 0; }
  void Send(int, Query, QueryDone done) override {
    if (answers_at_once_) {
      done({});
    } else {
      unanswered_.push_back(std::move(done));
    }
  }
  void ListJobs(JobNamesDone) override {}
  void ReadmitNodes() override {}

  void StartAttempt(const JobAttempt&) override {}
  void OnRunElsewhere(const std::string&, const JobRecord::Run&) override {}
  void OnGap(const std::string&, const JobGap&, const std::string&) override {}
  void OnLogLine(const std::string&, const std::string&) override {
    if (removes_job_while_logging_) scheduler_.Remove("job");
  }

  // Without assertions, a misuse has no defined result, so it is not committed.
  static void ExpectBrokenInvariant(const std::function<void()>& misuse) {
    if (kAssertions) {
      EXPECT_THROW(misuse(), BrokenInvariant);
    }
  }

  SchedulerCore scheduler_{*this, *this, {.max_ttl = 30s}};
  std::vector<QueryDone> unanswered_;
  bool answers_at_once_ = false;
  bool removes_job_while_logging_ = false;
};

TEST_F(SchedulerMisuseTest, NodesMustNotChangeDuringASync) {
  scheduler_.Put({.name = "job"}, kEpoch);
  scheduler_.Advance();
  ASSERT_TRUE(scheduler_.is_syncing());
  ExpectBrokenInvariant([this] { scheduler_.OnReconnected("", 30s); });
}

TEST_F(SchedulerMisuseTest, OnlyAnAttemptInProgressMayBeReportedOn) {
  ExpectBrokenInvariant([this] { scheduler_.MayStartRun(1); });
  ExpectBrokenInvariant([this] { scheduler_.OnRunStartedOrEnded(1, {}); });
  ExpectBrokenInvariant([this] { scheduler_.OnAttemptOver(1, "", false); });
}

TEST_F(SchedulerMisuseTest, RivalsMustHaveTheNameOfTheJob) {
  const JobSpec job = {.name = "job", .user = "alice"};
  scheduler_.Put(job, kEpoch, {{.name = "job", .user = "bob"}});
  ExpectBrokenInvariant([&] { scheduler_.Put(job, kEpoch, {{.name = "other", .user = "bob"}}); });
}

TEST_F(SchedulerMisuseTest, HostMustNotAnswerFromWithinSend) {
  answers_at_once_ = true;
  scheduler_.Put({.name = "job"}, kEpoch);
  ExpectBrokenInvariant([this] { scheduler_.Advance(); });
}

TEST_F(SchedulerMisuseTest, ListenerMustNotCallTheScheduler) {
  removes_job_while_logging_ = true;
  scheduler_.Put({.name = "job"}, kEpoch);
  scheduler_.Advance();
  ASSERT_EQ(unanswered_.size(), 1U);
  // An answer without any node makes the scheduler log an outage.
  ExpectBrokenInvariant([this] { unanswered_.front()({}); });
}

}  // namespace
}  // namespace holdfast::core::job_sim
