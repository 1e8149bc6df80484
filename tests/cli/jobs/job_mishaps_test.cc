// What the health check and the history say about deploys that go wrong.
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::job_mishaps_test {
namespace {

constexpr char kRareJob[] = "job: {cron: 0 0 29 2 *, command: date}";

class JobMishapsTest : public SchedulerProgramTest {
 protected:
  ::testing::AssertionResult Prints(const Words& arguments, const std::string& text) const {
    if (Eventually([&] { return absl::StrContains(Run(arguments).out, text); })) {
      return ::testing::AssertionSuccess();
    }
    return ::testing::AssertionFailure() << "no '" << text << "' in:\n" << Run(arguments);
  }
  Json History() const { return Json::parse(Run({"jobs", "history", "--json", "job"}).out); }
};

TEST_F(JobMishapsTest, AFailedReloadFailsTheCheckUntilOneSucceeds) {
  WriteJobs(kRareJob);
  Process& host = StartHost();
  ASSERT_TRUE(Prints({"jobs", "--check"}, "ok: 1 active"));
  WriteJobs("job: {every: 1h, comand: date}");
  host.Signal(SIGHUP);
  ASSERT_TRUE(Prints({"jobs", "--check"}, "reload_failed: the scheduler on "));
  const Finished check = Run({"jobs", "--check", "--json"});
  EXPECT_EQ(check.exit_status, 1);
  EXPECT_TRUE(Json::parse(check.out)["problems"][0]["name"].is_null());
  EXPECT_THAT(Run({"jobs", "--prometheus"}).out, HasSubstr("\nholdfast_jobs_failed_reloads 1\n"));
  const Finished named = Run({"jobs", "--check", "--json", "job"});
  EXPECT_EQ(named.exit_status, 0) << "the job itself is healthy";
  EXPECT_EQ(Json::parse(named.out)["problems"], Json::array());
  EXPECT_THAT(named.err, ContainsRegex("warning: the scheduler on .* has failed to reload"));
  WriteJobs(kRareJob);
  host.Signal(SIGHUP);
  EXPECT_TRUE(Prints({"jobs", "--check"}, "ok: 1 active"));
}

TEST_F(JobMishapsTest, ABareJobsKeyRetiresNothingButAnEmptyMapDoes) {
  WriteJob("true");
  Process& host = StartHost();
  ASSERT_TRUE(Logs(host, "succeeded"));
  folder_.Write("jobs.yaml", "jobs:\n");
  host.Signal(SIGHUP);
  ASSERT_TRUE(Logs(host, "write jobs: {}"));
  EXPECT_TRUE(Prints({"jobs", "--check", "--overdue-after", "1s"}, "job: overdue: "));
  WriteJobs("");
  host.Signal(SIGHUP);
  EXPECT_TRUE(Prints({"jobs", "--check"}, "1 retired"));
}

TEST_F(JobMishapsTest, AMoveFromCronThatIsUndoneKeepsTheFailureOfCronsRun) {
  ASSERT_EQ(Run({"run", "-w", "20s", "--once-per", "2s", "job", "--", "false"}).exit_status, 1);
  WriteJobs(kRareJob);
  Process& host = StartHost();
  ASSERT_TRUE(Logs(host, "registered the schedule"));
  WriteJobs("");
  host.Signal(SIGHUP);
  ASSERT_TRUE(Logs(host, "job: retired"));
  EXPECT_THAT(Run({"jobs", "--check"}).out, StartsWith("job: failed: "));
}

TEST_F(JobMishapsTest, TwoGroupsWithOneJobAreNamedInItsRecord) {
  WriteJobs(kRareJob);
  ASSERT_TRUE(Logs(StartHost({"--group", "billing"}), "registered the schedule"));
  StartHost({"--group", "search"});
  EXPECT_TRUE(Prints({"jobs", "--json"}, R"("shared":{"groups":[)"));
}

TEST_F(JobMishapsTest, TheHistorySaysWhereAndWhyACommandCannotStart) {
  WriteJobs("job: {every: 1s, command: './missing --password hunter2'}");
  StartHost();
  ASSERT_TRUE(Prints({"jobs", "history", "job"}, "\n  | cannot execute './missing': No such file"));
  EXPECT_THAT(Run({"jobs", "history", "job"}).out, HasSubstr("could not start on "));
  EXPECT_NE(History()["failed_starts"][0]["host"], "");
  EXPECT_TRUE(Prints({"jobs", "--check"}, "cannot execute './missing'"));
  EXPECT_THAT(server_.Command({"GET", "holdfast:job:lock:job"}), Not(HasSubstr("hunter2")));
}

TEST_F(JobMishapsTest, TheRemedyForAMissingProgramIsLoggedButNotStored) {
  WriteJobs("job: {every: 1s, command: [no-such-program]}");
  EXPECT_TRUE(Logs(StartHost(), "Check the name and PATH"));
  ASSERT_TRUE(Prints({"jobs", "history", "job"}, "cannot execute 'no-such-program'"));
  EXPECT_THAT(server_.Command({"GET", "holdfast:job:lock:job"}), Not(HasSubstr("PATH")));
}

TEST_F(JobMishapsTest, AnErrorInTheConfigurationIsNotStored) {
  env_.push_back("HOLDFAST_CONFIG=" + folder_.Write("config.yaml", "maxTtl: 30s"));
  ASSERT_TRUE(Logs(Schedule("true"), "succeeded"));
  folder_.Write("config.yaml", "hunter2: 30s");
  const auto record = [this] { return server_.Command({"GET", "holdfast:job:lock:job"}); };
  EXPECT_TRUE(Eventually([&] { return absl::StrContains(record(), "configuration of Holdfast"); }));
  EXPECT_THAT(record(), Not(HasSubstr("hunter2")));
}

TEST_F(JobMishapsTest, TheHistoryShowsRetries) {
  Schedule("echo >>tries; test $(wc -l <tries) -ge 3", "retries: 5, retryDelay: 10ms");
  EXPECT_TRUE(Prints({"jobs", "history", "job"}, " ok after 2 retries "));
  EXPECT_EQ(History()["runs"].back()["retries"], 2);
}

TEST_F(JobMishapsTest, TheLibraryRecordsRetriesToo) {
  const BlockingClient client = NewClient({.nodes = {server_.url()}});
  Scheduler scheduler(client);
  const auto fail = [] { return absl::DataLossError(""); };
  const JobOptions options = {.retries = 1, .retry_delay = std::chrono::milliseconds(10)};
  ASSERT_TRUE(scheduler.Add("job", *CronTimes::Every(std::chrono::seconds(1)), fail, options).ok());
  ASSERT_TRUE(scheduler.Start().ok());
  EXPECT_TRUE(Prints({"jobs", "history", "job"}, " after 1 retry "));
}

}  // namespace
}  // namespace holdfast::testing::job_mishaps_test
