// `holdfast schedule` while its file, its host and its servers change.
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::deploy_test {
namespace {

class DeployTest : public SchedulerProgramTest {
 protected:
  static std::string ChildrenOf(pid_t pid) {
    std::ifstream file(absl::StrCat("/proc/", pid, "/task/", pid, "/children"));
    return {std::istreambuf_iterator<char>(file), {}};
  }
};

TEST_F(DeployTest, AFirstStartAndARestartAreQuiet) {
  folder_.Write("jobs.yaml", "zone: Asia/Tokyo\njobs: {job: {cron: '0 0 29 2 *', command: date}}");
  Process& first = StartHost();
  ASSERT_TRUE(Logs(first, "registered"));
  ASSERT_TRUE(
      Eventually([&] { return server_.Command({"EXISTS", "holdfast:job:lock:job"}) == "1"; }));
  EXPECT_THAT(Stop(first).out, MatchesRegex("holdfast: jobs: 1; time zone: Asia/Tokyo;[^\n]*\n"
                                            "holdfast: job: registered the schedule[^\n]*\n"));
  const int calls = server_.CallsOf("time");
  Process& second = StartHost();
  ASSERT_TRUE(Eventually([&] { return server_.CallsOf("time") > calls + 2; }));
  EXPECT_EQ(Count(Stop(second).out, "\n"), 1);
}

TEST_F(DeployTest, JobsThatAreNotDueStartNoProcess) {
  std::string jobs;
  for (int i = 100; i < 400; ++i) {
    absl::StrAppend(&jobs, "j", i, ": {cron: 0 0 29 2 *, command: x},");
  }
  WriteJobs(jobs);
  Process& host = StartHost();
  ASSERT_TRUE(Logs(host, "j399: registered"));
  EXPECT_EQ(ChildrenOf(host.pid()), "");
  EXPECT_THAT(Stop(host).out, Not(HasSubstr("the run of")));
}

TEST_F(DeployTest, AReloadChangesTheJobsAndLeavesARunningOneAlone) {
  WriteJob(std::string("echo up; ") + kAwaitGo + "; echo finished");
  Process& host = StartHost({}, "trap '' HUP; exec \"$@\" 2>&1");  // As nohup does.
  ASSERT_TRUE(Logs(host, "up\n"));
  WriteJobs("added: {every: 1s, command: echo one}");
  host.Signal(SIGHUP);
  ASSERT_TRUE(Logs(host, "one\n"));
  EXPECT_THAT(host.out(), AllOf(HasSubstr("reloaded; jobs: 1"), HasSubstr("job: removed")));
  WriteJobs("added: {every: 1s, command: echo two}");
  host.Signal(SIGHUP);
  ASSERT_TRUE(Logs(host, "two\n"));
  Go();
  EXPECT_TRUE(Logs(host, "finished\n"));
  EXPECT_EQ(FirstResult(), "ok");
  EXPECT_EQ(Count(Stop(host).out, "up\n"), 1);
}

TEST_F(DeployTest, JobsShowsTheSchedulerAndARestartRetiresWhatItDrops) {
  const std::string common_job = "other: {cron: 0 0 29 2 *, command: date}";
  WriteJobs(absl::StrCat("job: {every: 1s, command: [sh, -c, '", kAwaitGo, "']}, ", common_job));
  Process& host = StartHost();
  ASSERT_TRUE(Logs(host, "started (command: sh at "));
  ASSERT_TRUE(Eventually([&] { return Count(Run({"jobs", "--wide"}).out, " skipped") > 1; }));
  const std::string table = Run({"jobs", "--wide"}).out;
  EXPECT_THAT(table, ContainsRegex("s ago .*@every 1s +UTC .*/jobs.yaml:1\n.* active"));
  // If the host has stalled for a second, the missed run takes the place of the current one.
  EXPECT_THAT(table, AnyOf(HasSubstr(" running for "), HasSubstr("missed: no host started it")));
  EXPECT_EQ(Json::parse(Run({"jobs", "--schedulers", "--json"}).out)["pid"], host.pid());
  Go();
  Stop(host);
  EXPECT_EQ(Run({"jobs", "--schedulers", "--json"}).out, "");
  WriteJobs(common_job);
  StartHost();
  EXPECT_TRUE(Eventually([&] { return Count(Run({"jobs", "--check"}).out, "1 retired") == 1; }));
}

TEST_F(DeployTest, ABadFileLeavesTheOldOneInForce) {
  Process& host = Schedule("[ -e go ] && echo still");
  ASSERT_TRUE(Logs(host, "jobs: 1"));
  WriteJobs("job: {every: 1s, comand: x}");
  host.Signal(SIGHUP);
  ASSERT_TRUE(Logs(host, "the previous jobs stay in force: jobs.yaml:1: unknown key 'comand'"));
  Go();
  EXPECT_TRUE(Logs(host, "still\n"));
}

TEST_F(DeployTest, AfterTheStopTimeoutJobsGetSigterm) {
  Process& host =
      Schedule("echo up; exec sleep 60", "retries: 1, retryDelay: 0s, onFailure: echo hook",
               {"--stop-timeout", "100ms"});
  ASSERT_TRUE(Logs(host, "up\n"));
  const Finished end = Stop(host);
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("waiting up to 100 ms for 1 job"), Not(HasSubstr("try 2")),
                             Not(HasSubstr("hook\n"))));
  EXPECT_EQ(FirstResult(), "signal 15");
}

TEST_F(DeployTest, NoRetryStartsAfterSigterm) {
  Process& host = Schedule("exit 1", "retries: 1, retryDelay: 1h", {"--stop-timeout", "1h"});
  ASSERT_TRUE(Logs(host, "follows in"));
  EXPECT_THAT(Stop(host).out, HasSubstr("is not retried, because the scheduler has stopped"));
  EXPECT_EQ(FirstResult(), "exit 1");
}

TEST_F(DeployTest, ARunThatWaitsForItsLockDoesNotStartAfterSigterm) {
  Process& host = Schedule("[ -e go ] && echo wrong", "missed: all");
  ASSERT_TRUE(Logs(host, "exited with 1"));
  server_.Command({"CONFIG", "SET", "maxclients", "1"});  // Only new processes are refused.
  ASSERT_TRUE(Logs(host, "max number of clients"));
  Go();
  ASSERT_TRUE(Eventually([&] { return !ChildrenOf(host.pid()).empty(); }));
  host.Signal(SIGTERM);
  server_.Command({"CONFIG", "SET", "maxclients", "100"});
  const Finished end = host.Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, AllOf(Not(HasSubstr("wrong")), Not(HasSubstr("its holdfast process"))));
}

TEST_F(DeployTest, MaxRunningBoundsTheJobsOfAHost) {
  const std::string job = absl::StrCat(": {every: 1s, command: 'echo up; ", kAwaitGo, "'},");
  WriteJobs("a" + job + "b" + job + "c" + job);
  Process& host = StartHost({"--max-running", "2"});
  ASSERT_TRUE(Logs(host, "this host is running its maximum number of jobs"));
  ASSERT_TRUE(Logs(host, "was skipped"));
  EXPECT_LE(Count(host.out(), "up\n"), 2);
  Go();
  EXPECT_TRUE(Eventually([&] {
    host.WaitForOutput("no such text", std::chrono::milliseconds(10));
    return Count(host.out(), "up\n") > 2;
  }));
  EXPECT_EQ(Run({"schedule", "--max-running", "0", "jobs.yaml"}).exit_status, 64);
}

// A child from before the exec is as unknown to the scheduler as an orphan that process 1 adopts.
TEST_F(DeployTest, ChildrenThatItHasNotStartedAreReaped) {
  WriteJobs("job: {cron: 0 0 29 2 *, command: date}");
  Process& host = StartHost({}, absl::StrCat("(", kAwaitGo, ") & exec \"$@\" 2>&1"));
  ASSERT_TRUE(Logs(host, "jobs: 1"));
  ASSERT_NE(ChildrenOf(host.pid()), "");
  Go();
  EXPECT_TRUE(Eventually([&] { return ChildrenOf(host.pid()).empty(); }));
}

TEST_F(DeployTest, ServersThatAreAwayAreLoggedAndDelayNeitherStartNorStop) {
  env_.push_back("HOLDFAST_CONFIG=" + folder_.Write("trust.yaml", kTrustPersistence));
  ASSERT_EQ(Run({"run", "first", "--", "true"}).exit_status, 0);
  server_.Kill();
  WriteJob("echo ran");
  Process& stopped = StartHost();
  Process& host = StartHost();
  ASSERT_TRUE(Logs(stopped, "no job can start: "));
  EXPECT_EQ(Stop(stopped).exit_status, 0);
  ASSERT_TRUE(Logs(host, "is waiting: "));
  EXPECT_THAT(host.out(), HasSubstr(server_.address()));
  server_.Restart();
  EXPECT_TRUE(Logs(host, "ran\n"));
}

// The server has what it would have stored while all clocks were a day ahead.
TEST_F(DeployTest, AClockThatWasSetBackIsLogged) {
  const absl::Time now = absl::FromUnixSeconds(absl::ToUnixSeconds(absl::Now()));
  ASSERT_EQ(Run({"run", "--once-at", absl::FormatTime(now), "job", "--", "true"}).exit_status, 0);
  const std::string then = absl::StrCat(absl::ToUnixMillis(now));
  const std::string ahead = absl::StrCat(absl::ToUnixMillis(now + absl::Hours(24)));
  for (const std::string key : {"holdfast:fired:lock:job", "holdfast:job:lock:job"}) {
    server_.Command(
        {"SET", key, absl::StrReplaceAll(server_.Command({"GET", key}), {{then, ahead}})});
  }
  EXPECT_TRUE(Logs(Schedule("true"), "which is in the future, so a clock is or was wrong"));
}

TEST_F(DeployTest, ARunThatIsDueDuringTheQuarantineAfterARestartIsNotLost) {
  env_.push_back("HOLDFAST_MAX_TTL=4s");
  Process& host = Schedule("echo ran for $HOLDFAST_INSTANT", "ttl: 2s, missed: all");
  ASSERT_TRUE(Logs(host, "succeeded"));
  server_.Kill();
  server_.RestartEmpty();
  ASSERT_TRUE(
      Eventually([&] { return server_.Command({"HEXISTS", "holdfast:guard", "till"}) == "1"; }));
  const absl::Time open =
      absl::FromUnixMillis(std::stoll(server_.Command({"HGET", "holdfast:guard", "till"})));
  EXPECT_TRUE(Logs(host, absl::FormatTime("ran for %Y-%m-%dT%H:%M:%S", open, absl::UTCTimeZone())));
}

TEST_F(DeployTest, APauseAndTheHistorySurviveARollingRestart) {
  Nodes nodes(3);
  env_ = {absl::StrCat("HOLDFAST_NODES=", nodes[0].url(), ",", nodes[1].url(), ",", nodes[2].url()),
          "HOLDFAST_MAX_TTL=1s"};
  Process& host = Schedule("[ -e go ] && echo wrong; exit 3", "ttl: 1s, onLost: ignore");
  ASSERT_TRUE(Logs(host, "exited with 3"));
  ASSERT_EQ(Run({"jobs", "pause", "job"}).exit_status, 0);
  ASSERT_TRUE(Logs(host, "skipped: the job was paused"));
  Go();
  for (const auto& node : nodes) {
    node->Kill();
    node->RestartEmpty();
    ASSERT_TRUE(Eventually([&] {
      return node->Command({"EXISTS", "holdfast:job:lock:job"}) == "1" &&
             node->Command({"HGET", "holdfast:guard", "pass"}).size() > sizeof "(nil)";
    }));
  }
  EXPECT_EQ(FirstResult(), "exit 3");
  EXPECT_FALSE(Json::parse(Run({"jobs", "history", "job", "--json"}).out)["paused_by"].is_null());
  EXPECT_THAT(Stop(host).out, Not(HasSubstr("wrong")));
}

}  // namespace
}  // namespace holdfast::testing::deploy_test
