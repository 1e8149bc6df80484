// The keys `recoveries` and `maxRetryDelay` of a scheduled job.
#include "cli/crash.h"
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::job_recovery_test {
namespace {

constexpr char kMustFinish[] = "overlap: queue, missed: all, ";
constexpr char kHook[] = "onFailure: 'echo hook $HOLDFAST_RESULT $HOLDFAST_RECOVERY.', ";
// Lets all runs but the job's first one succeed at once.
constexpr char kOnlyFirstRun[] =
    "[ -e first ] || echo $HOLDFAST_INSTANT >first; grep -q $HOLDFAST_INSTANT first || exit 0\n";

class JobRecoveryTest : public SchedulerProgramTest {
 protected:
  Process& ScheduleFirstRun(const std::string& script, const std::string& keys,
                            const Words& options = {}) {
    return Schedule(kOnlyFirstRun + script, absl::StrCat(kMustFinish, kHook, keys), options);
  }
  // Returns the time as the log writes it.
  std::string FirstTime() const { return absl::StrReplaceAll(Read("first"), {{"+00:00\n", "Z"}}); }
  void RemoveLock() { server_.Command({"DEL", "lock:job"}); }

  static const std::string& OutputSoFar(Process& process) {
    process.WaitForOutput("no such text", std::chrono::milliseconds(10));
    return process.out();
  }
  static bool LogsTwice(Process& host, const std::string& text) {
    return Eventually([&] { return Count(OutputSoFar(host), text) >= 2; });
  }
};

TEST_F(JobRecoveryTest, ARestartedSchedulerRecoversTheRunThatItHasStopped) {
  Process& host = ScheduleFirstRun(
      "[ $HOLDFAST_RECOVERY = 0 ] || exec echo again $HOLDFAST_RUN; echo up; exec sleep 60",
      "recoveries: 2", {"--stop-timeout", "100ms"});
  ASSERT_TRUE(Logs(host, "up\n"));
  const std::string run = "the run of " + FirstTime();
  EXPECT_THAT(Stop(host).out, HasSubstr(run + " was interrupted: its command was told to stop"));
  EXPECT_EQ(FirstResult(), "stopped");

  Process& next = StartHost();
  EXPECT_TRUE(Logs(next, run + " started again (recovery 1 of 2)"));
  EXPECT_TRUE(Logs(next, "again " + FirstTime() + " job\n"));
  EXPECT_TRUE(Logs(next, run + " succeeded"));
  EXPECT_THAT(Run({"jobs", "history", "job"}).out, HasSubstr("ok (recovery 1)"));
}

TEST_F(JobRecoveryTest, ARetryThatAStoppingSchedulerCancelsIsLeftToARecovery) {
  Process& host =
      ScheduleFirstRun("[ $HOLDFAST_RECOVERY = 1 ]", "recoveries: 1, retries: 1, retryDelay: 1h");
  ASSERT_TRUE(Logs(host, "follows in"));
  EXPECT_THAT(Stop(host).out, AllOf(HasSubstr("onFailure is not run"), Not(HasSubstr("hook "))));
  EXPECT_EQ(FirstResult(), "stopped");
  EXPECT_TRUE(Logs(StartHost({"--json"}), R"("try":1,"recovery":1,"result":"ok")"));
}

TEST_F(JobRecoveryTest, ALossBetweenTriesIsRecoveredAndOnlyTheLastRunsOnFailure) {
  Process& host = ScheduleFirstRun("exit 1", "recoveries: 1, retries: 1, retryDelay: 1h, ttl: 3s");
  ASSERT_TRUE(Logs(host, "follows in"));
  RemoveLock();
  ASSERT_TRUE(Logs(host, "was interrupted: its lock was lost"));
  ASSERT_TRUE(LogsTwice(host, "follows in"));
  EXPECT_EQ(FirstResult(), "lost");
  RemoveLock();
  ASSERT_TRUE(Logs(host, "hook lost 1.\n"));
  EXPECT_EQ(Count(host.out(), "hook "), 1);
}

TEST_F(JobRecoveryTest, ATimeoutIsFinalEvenDuringAShutdown) {
  Process& host = ScheduleFirstRun(std::string("trap 'echo told' TERM; ") + kAwaitGo,
                                   "recoveries: 1, timeout: 2s, ttl: 30s, grace: 14s",
                                   {"--stop-timeout", "0s"});
  ASSERT_TRUE(Logs(host, "told\n"));
  host.Signal(SIGTERM);
  ASSERT_TRUE(LogsTwice(host, "told\n"));
  Go();
  EXPECT_EQ(FirstResult(), "timeout");
}

TEST_F(JobRecoveryTest, ARunByHandIsNotMarked) {
  WriteJob("echo recovery $HOLDFAST_RECOVERY", "recoveries: 3");
  EXPECT_EQ(RunJobNow().out, "recovery 0\n");
  EXPECT_THAT(server_.Command({"GET", "holdfast:fired:lock:job"}),
              AllOf(HasSubstr(":ok:"), Not(HasSubstr("\t"))));
}

TEST_F(JobRecoveryTest, TheFlagWithinTheJobsOwnRunCausesAWarningUnlessTheJobHasTheKey) {
  const std::string line = HOLDFAST_PROGRAM " run --once-per 2s job --recoveries ";
  Process& host =
      Schedule(line + "2 -- echo same\n" + line + "3 -- echo other", "recoveries: 2, ttl: 30s");
  ASSERT_TRUE(Logs(host, "other\n"));
  // The scheduler's own lines may come in between.
  const std::size_t first_warning = host.out().find("--recoveries has no effect");
  EXPECT_LT(host.out().find("same\n"), first_warning) << host.out();
  EXPECT_LT(first_warning, host.out().find("other\n")) << host.out();
}

TEST_F(JobRecoveryTest, TheRetryDelayDoublesAndTheTimeLimitCountsThat) {
  Process& host = Schedule(
      "exit 1", "retries: 4, retryDelay: 10ms, maxRetryDelay: 50ms, timeout: 9s, grace: 1s");
  ASSERT_TRUE(Logs(host, "5 tries)"));
  EXPECT_THAT(host.out(), ContainsRegex("follows in 10 ms\n.*follows in 20 ms\n.*follows in 40 "
                                        "ms\n.*try 5 of 5 follows in 50 ms\n"));
  const Json job = Json::parse(Run({"jobs", "history", "job", "--json"}).out);
  EXPECT_EQ(job["schedule"]["time_limit_ms"], 5 * 10'000 + 10 + 20 + 40 + 50);
}

// A run without recoveries releases its lock at the same time as it stores its result.
TEST_F(JobRecoveryTest, ARetryAcceptsAResultThatArrivesAfterTheRunLookedDead) {
  constexpr char kEntries[] = "holdfast:fired:lock:job";
  const absl::Time planned = absl::FromTimeT(absl::ToTimeT(absl::Now()) - 60);
  const std::string time = absl::FormatTime("%FT%TZ", planned, absl::UTCTimeZone());
  const std::int64_t began = absl::ToUnixMillis(planned);
  const std::string start = absl::StrCat(began, ":", std::string(32, 'a'), ":1:", began, ":");
  // On a busy host, this test may be too late for the second read.
  EXPECT_TRUE(Eventually([&] {
    server_.Command({"DEL", "holdfast:job:lock:job"});
    server_.Command({"SET", kEntries, start + "::web"});
    Process monitor({ServerCli(), "-p", absl::StrCat(server_.port()), "MONITOR"});
    EXPECT_TRUE(monitor.WaitForOutput("OK"));
    Process retry(ProgramWith({"run", "--once-at", time, "--owner", "retry", "job", "--", "false"}),
                  env_);
    EXPECT_TRUE(Eventually([&] {
      const std::string& requests = OutputSoFar(monitor);
      const std::size_t request_for_lock = requests.find("retry");
      return requests.find("holdfast:job:lock:job", request_for_lock) != std::string::npos;
    }));
    server_.Command({"SET", kEntries, absl::StrCat(start, began + 1, ":ok:web")});
    const Finished end = retry.Wait();
    return end.exit_status == 0 && end.err.empty();
  }));
}

}  // namespace
}  // namespace holdfast::testing::job_recovery_test
