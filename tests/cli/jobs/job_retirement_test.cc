// What retires a deleted job, and what the health check says about jobs that have stopped.
#include "cli/jobs/scheduler.h"
#include "holdfast/job_health.h"

namespace holdfast::testing::job_retirement_test {
namespace {

constexpr char kHeartbeatsKey[] = "holdfast:client:schedulers:lock:";
constexpr char kJobKey[] = "holdfast:job:lock:job";
constexpr char kJob[] = "job: {cron: 0 0 29 2 *, command: date},";
constexpr char kOtherJob[] = "other: {cron: 0 0 29 2 *, command: date},";

class JobRetirementTest : public SchedulerProgramTest {
 protected:
  // Returns once the scheduler's heartbeat shows its load, which is the evidence for a retirement.
  Process& Deploy(const std::string& jobs, const Words& options = {}) {
    WriteJobs(jobs);
    Process& host = StartHost(options);
    // These fields follow the PID: version, file, jobs, jobs on standby, and the time of the load.
    const std::regex load(absl::StrCat("\t", host.pid(), "(\t[^\t]*){4}\t[1-9]"));
    EXPECT_TRUE(Eventually([&] { return std::regex_search(Get(kHeartbeatsKey), load); }));
    return host;
  }

  // Leaves what a scheduler on another host would have left, had it stopped `age` ago.
  void RunOnOtherHost(const std::string& jobs, const Words& options, absl::Duration age) {
    Stop(Deploy(jobs, options));
    const std::regex host_field("\t[^\t]+(\t[0-9]+\t[0-9]+\\.[0-9]+\\.)");  // Before PID, version.
    for (const std::string key : {kHeartbeatsKey, kJobKey, "holdfast:job:lock:other"}) {
      const std::string text = std::regex_replace(Get(key), host_field, "\tother-host$1");
      server_.Command({"SET", key, WithEarlierTimes(text, age), "XX"});
    }
  }

  // Runs a scheduler only until it has replaced the job's first schedule.
  void AbortCanary(const std::string& jobs) {
    Process& canary = Deploy(jobs);
    EXPECT_TRUE(Eventually([&] { return Get(kJobKey).starts_with("schedule:2:"); }));
    Stop(canary);
  }

  static std::string WithEarlierTimes(std::string text, absl::Duration age) {
    const std::regex time("\\b[0-9]{13}\\b");
    const std::string original = text;
    const std::sregex_iterator end;
    for (std::sregex_iterator each(original.begin(), original.end(), time); each != end; ++each) {
      const std::int64_t earlier = std::stoll(each->str()) - absl::ToInt64Milliseconds(age);
      text.replace(each->position(), each->length(), absl::StrCat(earlier));
    }
    return text;
  }

  std::string Get(const std::string& key) { return server_.Command({"GET", key}); }
  bool IsRetirementStored() { return absl::StrContains(Get(kJobKey), "\ndropped:"); }
  std::string Check() const { return Run({"jobs", "--check", "job"}).out; }
  BlockingClient Connect() const { return NewClient({.nodes = {server_.url()}}); }
};

TEST_F(JobRetirementTest, ASuccessorInTheGroupStoresTheRetirementWithoutAReader) {
  RunOnOtherHost(kJob, {"--group", "shop"}, absl::Seconds(1));
  Process& successor = Deploy(kOtherJob, {"--group", "shop"});
  ASSERT_TRUE(Logs(successor, "job: retired"));
  EXPECT_THAT(Get(kJobKey), AllOf(HasSubstr("\ndropped:"), HasSubstr(":UTC 0 0 29 2 *\n")))
      << "older schedulers that have the job need its schedule";
  Stop(successor);
  server_.Command({"DEL", kHeartbeatsKey});  // Later schedulers displace the evidence.
  EXPECT_EQ(Check(), "ok: 0 active, 0 paused, 1 retired\n");

  Deploy(kJob);
  EXPECT_FALSE(IsRetirementStored());
  EXPECT_EQ(Check(), "ok: 1 active, 0 paused, 0 retired\n");
}

TEST_F(JobRetirementTest, AGuessFailsTheCheckOfItsNameUntilAnOperatorConfirmsIt) {
  RunOnOtherHost(kJob, {"--group", "shop"}, absl::Minutes(5));
  const std::int64_t stopped_at = absl::ToUnixMillis(absl::Now() - absl::Minutes(5));
  server_.Command({"APPEND", kJobKey, absl::StrCat("dropped:", stopped_at, "\nguess:open\n")});
  EXPECT_THAT(Check(), AllOf(StartsWith("job: unattended: "), HasSubstr("holdfast jobs retire")));
  EXPECT_EQ(Run({"jobs", "--check"}).out, "ok: 0 active, 0 paused, 1 retired\n");
  EXPECT_EQ(Run({"jobs", "retire", "job"}).exit_status, 0);
  EXPECT_EQ(Check(), "ok: 0 active, 0 paused, 1 retired\n");
}

// Such a record lacks the group of its responsible scheduler.
TEST_F(JobRetirementTest, AJobWithARecordOfFormat4StillRetires) {
  RunOnOtherHost(kJob, {"--group", "shop"}, absl::Seconds(1));
  const std::string rewritten = std::regex_replace(Get(kJobKey), std::regex("\t\tshop.*"), "");
  ASSERT_NE(rewritten, Get(kJobKey));
  server_.Command({"SET", kJobKey, rewritten});
  ASSERT_TRUE(Logs(Deploy(kOtherJob, {"--group", "shop"}), "job: retired"));
  server_.Command({"SET", kJobKey, rewritten});
  EXPECT_EQ(Check(), "ok: 0 active, 0 paused, 1 retired\n");
}

TEST_F(JobRetirementTest, TheSamePathAndACommonJobAreNoEvidenceOnAnotherHost) {
  RunOnOtherHost(absl::StrCat(kJob, kOtherJob), {}, absl::Minutes(1));
  Deploy(kOtherJob);
  EXPECT_THAT(Check(), AllOf(StartsWith("job: unattended: "), HasSubstr("`group`")));
  EXPECT_FALSE(IsRetirementStored());
}

TEST_F(JobRetirementTest, NeitherAnotherGroupNorAFileWithoutJobsRetiresAJob) {
  RunOnOtherHost(absl::StrCat(kJob, kOtherJob), {"--group", "shop"}, absl::Minutes(1));
  Deploy(kOtherJob, {"--group", "search"});
  Deploy("");
  EXPECT_THAT(Check(), StartsWith("job: unattended: "));
}

TEST_F(JobRetirementTest, OnOneHostASuccessorNeedsAJobInCommon) {
  Stop(Deploy(absl::StrCat(kJob, kOtherJob)));
  Stop(Deploy("stranger: {cron: 0 0 29 2 *, command: date}"));
  EXPECT_EQ(Check(), "ok: 1 active, 0 paused, 0 retired\n");
  Deploy(kOtherJob);
  EXPECT_TRUE(Eventually([&] { return IsRetirementStored(); }));
}

TEST_F(JobRetirementTest, AJobThatAnAbortedCanaryHasDisabledFailsTheCheck) {
  Process& stable = Deploy("job: {every: 1s, command: 'true'}");
  AbortCanary("job: {every: 1s, command: 'true', enabled: false}");
  const BlockingClient client = Connect();
  JobRecord job;
  ASSERT_TRUE(Eventually([&] {
    job = client.InspectJob("job").value().job;
    return job.standby.has_value();
  }));
  job.read_at = job.standby.value_or(JobRecord::Standby()).since + std::chrono::seconds(20);
  EXPECT_THAT(CheckJob(job, {}), IsEmpty()) << "a deploy may take that long";
  job.read_at += std::chrono::minutes(1);
  const std::vector<JobProblem> problems = CheckJob(job, {});
  ASSERT_EQ(problems.size(), 1U);
  EXPECT_EQ(problems[0].kind, JobProblem::Kind::kStandby);
  EXPECT_THAT(problems[0].text, AllOf(HasSubstr("jobs.yaml"), HasSubstr("disabled the job")));

  WriteJobs("job: {every: 1s, command: 'true'}");
  stable.Signal(SIGHUP);
  EXPECT_TRUE(Eventually([&] { return !client.InspectJob("job").value().job.standby; }));
}

TEST_F(JobRetirementTest, ARollbackToANewSchedulerGivesTheTimesOfTheStandbyAnOutcome) {
  constexpr char kEachSecond[] = "job: {every: 1s, command: 'true'}";
  Process& stable = Deploy(kEachSecond);
  AbortCanary(kJob);
  ASSERT_TRUE(Logs(stable, "standing by"));
  Stop(stable);
  const auto lost_time = std::chrono::ceil<std::chrono::seconds>(std::chrono::system_clock::now());
  ASSERT_TRUE(Eventually([&] { return std::chrono::system_clock::now() > lost_time; }));
  Deploy(kEachSecond);
  const auto covers_time = [&](const JobRecord::Gap& gap) {
    return gap.kind == JobRecord::Gap::Kind::kMissed && gap.first <= lost_time &&
           lost_time <= gap.last;
  };
  const BlockingClient client = Connect();
  EXPECT_TRUE(Eventually([&] {
    return std::ranges::any_of(client.InspectJob("job").value().job.gaps, covers_time);
  })) << Get(kJobKey);
}

TEST_F(JobRetirementTest, TheLibraryRetiresTheJobsOfItsGroupAndThoseThatItRemoves) {
  RunOnOtherHost(kJob, {"--group", "shop"}, absl::Seconds(1));
  Scheduler scheduler(Connect(), {.group = "shop"});
  ASSERT_TRUE(scheduler.Add("own", CronTimes::Parse("0 0 29 2 *").value(), [] {}).ok());
  ASSERT_TRUE(scheduler.Start().ok());
  ASSERT_TRUE(Eventually([&] { return IsRetirementStored(); }));
  EXPECT_THAT(Get("holdfast:job:lock:own"), Not(HasSubstr("\ndropped:")));
  scheduler.Remove("own");
  EXPECT_TRUE(
      Eventually([&] { return absl::StrContains(Get("holdfast:job:lock:own"), "\ndropped:"); }));
}

}  // namespace
}  // namespace holdfast::testing::job_retirement_test
