// Watching jobs: outcomes, `jobs --check`, `jobs --prometheus`, and the example alert rules.
#include "cli/manual.h"
#include "holdfast/job_health.h"

namespace holdfast::testing::job_alerts_test {
namespace {

constexpr char kRules[] = "docs/examples/job-alerts.yaml";
constexpr std::int64_t kHour = 3'600'000;

class JobAlertsTest : public ProgramTest {
 protected:
  void SetUp() override { ASSERT_EQ(Run({"doctor"}).exit_status, 0); }

  // The start of the hour in which the test began, plus `hours`.
  std::string Hour(int hours) const { return absl::StrCat(hour_ + hours * kHour); }

  // Stores a record that a scheduler would need hours for.
  void Store(const std::string& name, const std::string& record) {
    for (const auto& node : nodes_) {
      node->Command({"SET", "holdfast:job:lock:" + name, record});
      node->Command({"SET", "holdfast:fired:lock:" + name, "1:::1::closed:"});
    }
  }
  std::string Hourly(int settled) const {
    return absl::StrCat("schedule:1:", Hour(-24), ":", Hour(settled), ":0:UTC 0 * * * *\n");
  }
  std::string RunLine(int hour, const std::string& outcome) const {
    return absl::StrCat("run:", Hour(hour), ":n:7:", Hour(hour), ":", Hour(hour), ":0:", outcome,
                        ":bob\n");
  }
  std::string GapLine(int first, int last, const std::string& reason) const {
    return absl::StrCat("gap:", Hour(first - 1), ":", Hour(first), ":", Hour(last), ":", reason,
                        "\n");
  }

  Finished Check(Words more = {}) {
    more.insert(more.begin(), {"jobs", "--check"});
    return Run(more);
  }
  Json History(const std::string& name) {
    return Json::parse(Run({"jobs", "history", "--json", name}).out);
  }
  std::string File(const std::string& text) {
    std::ofstream(folder_.File("jobs.yaml")) << text;
    return folder_.File("jobs.yaml");
  }
  void RunOnce(const std::string& name, const std::string& command = "true") {
    const std::string now = absl::FormatTime(absl::RFC3339_sec, absl::Now(), absl::UTCTimeZone());
    Run({"run", "--once-at", now, "--", name, "--", command});
  }

  const std::int64_t hour_ = absl::ToUnixMillis(absl::Now()) / kHour * kHour;
  TempDir folder_;
};

TEST_F(JobAlertsTest, FollowsAJobFromFailureToRetirement) {
  std::atomic<bool> fails = true;
  Scheduler scheduler(NewClient(nodes_));
  const auto work = [&] { return fails ? absl::DataLossError("") : absl::OkStatus(); };
  ASSERT_TRUE(scheduler.Add("sweep", *CronTimes::Every(std::chrono::seconds(1)), work).ok());
  std::jthread thread([&](const std::stop_token& stop) { scheduler.Run(stop).IgnoreError(); });
  const auto finds = [&](const std::string& text, const Words& more = {}) {
    return Eventually([&] { return Check(more).out.find(text) != std::string::npos; });
  };
  ASSERT_TRUE(finds("sweep: failed: the run of "));
  fails = false;
  ASSERT_TRUE(finds("ok: 1 active, 0 paused, 0 retired"));
  EXPECT_EQ(History("sweep")["next"].size(), 3U) << "without a file";
  thread = {};
  const Words impatient = {"--overdue-after", "1ms"};
  ASSERT_TRUE(finds("sweep: overdue: ", impatient));
  EXPECT_THAT(Check(impatient).out,
              HasSubstr("no host can start its command. See the schedulers' logs"));
  const std::string off = File("jobs: {sweep: {every: 1s, command: 'true', enabled: false}}");
  EXPECT_THAT(Run({"jobs", "--wide", "--file", off}).out,
              HasSubstr("  disabled, but still scheduled "));
  const Finished table = Run({"jobs", "--wide", "--overdue-after", "1ms"});
  EXPECT_THAT(table.out, HasSubstr("overdue since "));
  EXPECT_THAT(table.err, HasSubstr("holdfast jobs retire"));
  EXPECT_EQ(Run({"jobs", "pause", "sweep"}).err.find("warning"), std::string::npos);
  EXPECT_THAT(Check(impatient).out, Not(HasSubstr("overdue")));
  EXPECT_THAT(Run({"jobs", "history", "sweep"}).err, HasSubstr("holdfast jobs resume"));
  EXPECT_EQ(Run({"jobs", "resume", "sweep"}).exit_status, 0);
  EXPECT_EQ(Json::parse(Run({"jobs", "retire", "--json", "sweep"}).out),
            (Json{{"name", "sweep"}, {"retired", true}, {"changed", true}}));
  EXPECT_THAT(Run({"jobs", "retire", "sweep"}).err, HasSubstr("was retired already"));
  const Finished retired = Check(impatient);
  EXPECT_EQ(retired.exit_status, 0) << retired;
  EXPECT_THAT(Run({"jobs", "--wide"}).out, HasSubstr("  retired or disabled "));
  EXPECT_THAT(Run({"jobs", "--wide", "--file", off}).out, HasSubstr("  disabled "));
}

TEST_F(JobAlertsTest, ShowsEachOutcomeWithItsReason) {
  Store("j", Hourly(0) + RunLine(-9, "ok") + GapLine(-8, -7, "forgotten") +
                 GapLine(-6, -4, "superseded") + GapLine(-3, -3, "unstartable") +
                 GapLine(-2, 0, "paused"));
  const Json job = History("j");
  Words outcomes;
  for (const Json& outcome : job["outcomes"]) outcomes.push_back(outcome["outcome"]);
  ASSERT_EQ(outcomes, (Words{"skipped", "missed", "missed", "unknown", "ran"}));
  EXPECT_EQ(job["outcomes"][0]["reason"], "the job was paused");
  EXPECT_LT(job["outcomes"][0]["first"], job["outcomes"][0]["last"]);
  EXPECT_EQ(job["outcomes"][4]["result"], "ok");
  const Json time = job["outcomes"][1]["last"];
  ASSERT_EQ(job["runs"].size(), 2U);
  EXPECT_EQ(job["runs"][0], (Json{{"planned", time},
                                  {"began", time},
                                  {"ended", time},
                                  {"result", "cannot start"},
                                  {"owner", ""},
                                  {"fence", 0},
                                  {"may_repeat", false},
                                  {"trigger", "schedule"},
                                  {"repeat_of", nullptr},
                                  {"output", nullptr},
                                  {"retries", 0},
                                  {"recovery", 0},
                                  {"lock_lost", false}}));
  EXPECT_THAT(Run({"jobs", "--wide"}).out,
              HasSubstr("missed: its command could not be started, then skipped: the job was"));
  EXPECT_THAT(Run({"jobs", "history", "j"}).out,
              ContainsRegex(":00 [^ ]+ to .*:00 .* missed: no host started it before a later run"));
  const Finished check = Check({"--json", "j"});
  EXPECT_EQ(check.exit_status, 1);
  EXPECT_EQ(Json::parse(check.out)["healthy"], false);
  EXPECT_EQ(Json::parse(check.out)["problems"][0]["problem"], "missed");
}

TEST_F(JobAlertsTest, ASuccessHidesNoFailureAndTheHistoryNoHole) {
  Store("j", Hourly(0) + RunLine(-9, "exit 1") + GapLine(-8, -8, "forgotten") + RunLine(0, "ok"));
  const Json job = History("j");
  EXPECT_EQ(job["last_failure"], job["runs"][1]["ended"]);
  EXPECT_EQ(job["last_unknown"], job["outcomes"][1]["last"]);
  const Finished end = Run({"jobs", "history", "j"});
  EXPECT_THAT(end.out, ContainsRegex(" ok .*no longer in the history.* unknown: "));
  nodes_[0].Kill();
  EXPECT_THAT(Run({"jobs", "--prometheus"}).out, HasSubstr(nodes_[0].address() + "\"} 0\n"));
}

TEST_F(JobAlertsTest, AJobIsUnattendedUnlessASchedulerWithoutAHeartbeatRunsIt) {
  const std::string record = absl::StrCat(Hourly(0), "sponsor:1:", Hour(-24), ":tab:7\t", Hour(-2),
                                          "\tid\th\t1\tv\ttab\t1\t0\t1\t\t0\n");
  Store("j", record);
  EXPECT_THAT(Check().out, StartsWith("j: unattended: "));
  EXPECT_THAT(Run({"jobs", "--wide"}).out, ContainsRegex("no scheduler .* UTC +tab:7"));
  Store("j", record + RunLine(0, "ok"));
  EXPECT_EQ(Check().exit_status, 0);
  Store("j", record);
  const std::string now = absl::StrCat(absl::ToUnixMillis(absl::Now()));
  const std::string lost = absl::StrCat(now, ":", now);
  for (const auto& node : nodes_) {
    node->Command({"HSET", "holdfast:guard", "till", now, "lost", lost});
  }
  EXPECT_TRUE(History("j")["schedule"]["unattended_since"].is_null()) << "just after a restart";
}

TEST_F(JobAlertsTest, ARepeatDisplacesNoPendingRun) {
  const std::string file = File("jobs: {j: {every: 1h, command: echo ran}}");
  const Words repeat = {"jobs", "run", "--file", file, "--for", "2020-01-01T00:00:00Z", "j"};
  Store("j", Hourly(-1));
  const Finished end = Run(repeat);
  EXPECT_EQ(end.exit_status, 75);
  EXPECT_THAT(end.err, HasSubstr("is pending"));
  Store("j", absl::StrCat("schedule:1:1:", Hour(0), ":0:UTC 0 0 29 2 *\n"));
  EXPECT_EQ(Run(repeat).out, "ran\n");
}

TEST_F(JobAlertsTest, AJobThatItsSourceHasDroppedRetires) {
  const BlockingClient client = NewClient(nodes_);
  Scheduler scheduler(client, {.source = "billing"});
  ASSERT_TRUE(scheduler.Add("j", *CronTimes::Parse("0 0 29 2 *"), [] {}).ok());
  ASSERT_TRUE(scheduler.Start().ok());
  ASSERT_TRUE(Eventually([&] { return History("j")["schedule"]["origin"] == "billing"; }));
  EXPECT_EQ(client.ListJobs().value().schedulers.at(0).file, "billing");
  scheduler.Remove("j");
  EXPECT_TRUE(Eventually([&] { return IsRetiredJob(client.InspectJob("j").value().job); }));
}

TEST_F(JobAlertsTest, ABlockedJobIsReset) {
  Store("j", Hourly(5) + RunLine(5, "ok"));
  EXPECT_THAT(Check().out, AllOf(StartsWith("j: blocked: "), HasSubstr("holdfast jobs reset")));
  EXPECT_THAT(Run({"jobs", "--wide"}).out, HasSubstr("blocked until "));
  EXPECT_EQ(Json::parse(Run({"jobs", "reset", "--json", "j"}).out),
            (Json{{"name", "j"}, {"blocked", false}, {"changed", true}}));
  EXPECT_EQ(Check().exit_status, 0);
  EXPECT_THAT(Run({"jobs", "reset", "j"}).err, HasSubstr("was not blocked"));
}

TEST_F(JobAlertsTest, ANewJobOwesNoTimeThatHasPassed) {
  const std::string file = File("jobs: {report: {every: 1s, spread: 1h, command: 'true'}}");
  const Json job = Json::parse(Run({"jobs", "--json", "--file", file}).out);
  absl::Time next;
  ASSERT_TRUE(
      absl::ParseTime(absl::RFC3339_full, job["next"][0].get<std::string>(), &next, nullptr));
  EXPECT_GT(next, absl::Now() + absl::Seconds(1));
}

TEST_F(JobAlertsTest, TheCheckGivesNoFalseSuccess) {
  const auto expect_problem = [&](const Words& more, const std::string& text) {
    const Finished end = Check(more);
    EXPECT_EQ(end.exit_status, 1) << end;
    EXPECT_THAT(end.out, HasSubstr(text));
  };
  expect_problem({}, "the servers know no job");
  RunOnce("report");
  EXPECT_EQ(Check().exit_status, 0);
  expect_problem({"report", "reprot"}, "(did you mean report?)");
  const std::string file = File("jobs: {new: {every: 1h, command: 'true'}}");
  expect_problem({"--file", file}, "new: unregistered: ");
  EXPECT_EQ(Check({"--file", file, "report"}).exit_status, 0);
  nodes_[0].Kill();
  nodes_[1].Kill();
  EXPECT_EQ(Check().exit_status, 69);
  const Finished metrics = Run({"jobs", "--prometheus"});
  EXPECT_EQ(metrics.exit_status, 69);
  EXPECT_EQ(metrics.out, "");
  nodes_[0].RestartEmpty();
  nodes_[1].RestartEmpty();
  expect_problem({}, "no locks are granted");
}

TEST_F(JobAlertsTest, AMisspeltNameIsReportedEachTime) {
  RunOnce("report");
  EXPECT_THAT(Run({"jobs", "pause", "--yes", "reprot"}).err, HasSubstr("no job has stopped"));
  // Only the first resume has a pause to end.
  for (const auto& [command, status] :
       {std::pair("pause", 78), {"resume", 0}, {"resume", 78}, {"pause", 78}}) {
    const Finished end = Run({"jobs", command, "reprot"});
    EXPECT_EQ(end.exit_status, status) << end;
    EXPECT_THAT(end.err, ContainsRegex("no job reprot .*did you mean report"));
  }
  EXPECT_EQ(Run({"jobs", "retire", "reprot"}).exit_status, 78) << "it only has a resume";
  for (const char* command : {"reset", "retire"}) {
    const Finished end = Run({"jobs", command, "repor"});
    EXPECT_EQ(end.exit_status, 78) << end;
    EXPECT_THAT(end.err, HasSubstr("did you mean report"));
  }
  const std::string file = File("jobs: {new: {every: 1h, command: 'true'}}");
  EXPECT_THAT(Run({"jobs", "pause", "--file", file, "new"}).err, Not(HasSubstr("warning")));
  EXPECT_EQ(Run({"jobs", "pause", "--file", File("jobs: ["), "report"}).exit_status, 0);
  EXPECT_FALSE(History("report")["paused_by"].is_null());
}

TEST_F(JobAlertsTest, NamesAndSubcommandsAreNotConfused) {
  RunOnce("pause");
  const auto expect_usage = [&](const Words& words, const std::string& text) {
    const Finished end = Run(words);
    EXPECT_EQ(end.exit_status, 64) << end;
    EXPECT_THAT(end.err, HasSubstr(text));
  };
  expect_usage({"jobs", "--check", "pause", "pause"}, "put -- before the names");
  expect_usage({"jobs", "histroy", "report"}, "did you mean history");
  expect_usage({"jobs", "pause", "a", "b"}, "unexpected argument 'b'");
  expect_usage({"jobs", "--chek"}, "did you mean --check");
  expect_usage({"jobs", "--check", "--overdue-after", "5"}, "--overdue-after");
  expect_usage({"jobs", "--check", "--prometheus"}, "cannot be used together");
  EXPECT_EQ(Run({"jobs", "--prometheus", "--json"}).exit_status, 64);
  EXPECT_EQ(Check({"--", "pause"}).out, "ok: 1 active, 0 paused, 0 retired\n");
  EXPECT_THAT(Run({"jobs", "--json", "history", "pause"}).out, StartsWith("{"));
}

TEST_F(JobAlertsTest, AnAcknowledgementEndsTheAlertUntilTheNextFailure) {
  Store("j", Hourly(0) + RunLine(-1, "exit 1") + GapLine(0, 0, "late"));
  EXPECT_EQ(Json::parse(Run({"jobs", "ack", "--json", "--owner", "alice", "j"}).out),
            (Json{{"name", "j"}, {"acknowledged", true}, {"changed", true}}));
  EXPECT_EQ(Check().exit_status, 0);
  EXPECT_THAT(Run({"jobs"}).out, ContainsRegex("\nj +acked +xm "));
  EXPECT_THAT(Run({"jobs", "history", "j"}).out, HasSubstr("exit 1 (acknowledged by alice)"));
  EXPECT_EQ(History("j")["outcomes"][0]["acknowledged"]["by"], "alice");
  EXPECT_THAT(Run({"jobs", "ack", "j"}).err, HasSubstr("has no failed, missed or unknown run"));
  EXPECT_EQ(Run({"jobs", "ack", "k"}).exit_status, 78);

  Run({"jobs", "run", "--file", File("jobs: {j: {every: 1h, command: 'false'}}"), "j"});
  EXPECT_THAT(Check().out, StartsWith("j: failed: "));
  const BlockingClient client = NewClient(nodes_);
  EXPECT_EQ(client.AcknowledgeJob("j", "two\nlines").status().code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_TRUE(client.AcknowledgeJob("j", "bob").value());
  EXPECT_EQ(Check().exit_status, 0);
  EXPECT_EQ(History("j")["outcomes"][1]["acknowledged"]["by"], "alice");
}

TEST_F(JobAlertsTest, AnAcknowledgementLeavesAnOverdueJobReported) {
  Store("j", Hourly(-3) + RunLine(-3, "exit 1"));
  EXPECT_EQ(Run({"jobs", "ack", "j"}).exit_status, 0);
  EXPECT_THAT(Check().out, ::testing::MatchesRegex("j: overdue: [^\n]*\n"));
}

TEST_F(JobAlertsTest, AJobNamedAckCanStillBeChecked) {
  RunOnce("ack", "false");
  RunOnce("list", "false");
  EXPECT_THAT(Check({"ack"}).out, ::testing::MatchesRegex("ack: failed: [^\n]*\n"));
  for (const Words& words :
       {Words{"jobs", "--check", "ack", "list"}, Words{"jobs", "--check", "list", "ack"},
        Words{"jobs", "ack", "list", "--check"}}) {
    EXPECT_THAT(Run(words).out, ContainsRegex("^ack: failed: .*\nlist: failed: "));
  }
  EXPECT_THAT(Run({"jobs", "--prometheus", "ack"}).out, HasSubstr("healthy{job_name=\"ack\"} 0"));
  EXPECT_EQ(Run({"jobs", "ack"}).exit_status, 64);
  EXPECT_EQ(Run({"jobs", "ack", "ack", "list"}).exit_status, 64);
  EXPECT_EQ(Run({"jobs", "ack", "ack"}).exit_status, 0);
  EXPECT_EQ(Run({"jobs", "ack", "list"}).exit_status, 0);
  EXPECT_EQ(Check().exit_status, 0);
}

TEST_F(JobAlertsTest, AHostileNameStaysOnItsLine) {
  RunOnce("a\"\n\x1b[2J\xff", "false");
  EXPECT_THAT(Check().out, AllOf(StartsWith(R"(a"\x0a\x1b[2J\xff: failed: )"),
                                 ::testing::MatchesRegex("[^\n]*exit 1\n")));
  EXPECT_THAT(Run({"jobs", "--prometheus"}).out,
              HasSubstr(R"(holdfast_job_healthy{job_name="a\"\n\\x1b[2J\\xff"} 0)"));
}

TEST_F(JobAlertsTest, TheRulesAndThePageHaveOnlyMetricsThatExist) {
  Store("j", Hourly(0) + RunLine(0, "ok") + GapLine(-1, -1, "late") + "trimmed:1:2\n");
  const std::string name = "(holdfast_job[a-z_]+)";
  const manual::Set metrics = manual::Matches(Run({"jobs", "--prometheus"}).out, "\n" + name);
  const manual::Set used = manual::Matches(manual::Read(kRules), name);
  EXPECT_FALSE(used.empty());
  EXPECT_THAT(metrics, IsSupersetOf(used));
  const std::string reference =
      manual::Part(manual::Read("docs/reference/monitoring.md"), "\n## Job metrics\n", "\n## ");
  EXPECT_EQ(manual::Matches(reference, name), metrics);
}

TEST_F(JobAlertsTest, PromtoolAcceptsTheMetricsAndTheRules) {
  if (!manual::IsInstalled("promtool")) GTEST_SKIP() << "promtool is not installed";
  Store("a\"\n\\\xff", Hourly(0) + RunLine(0, "ok") + GapLine(-1, -1, "late"));
  const std::string metrics = Run({"jobs", "--prometheus"}).out;
  for (const Words& words : {Words{"promtool", "check", "metrics"},
                             Words{"promtool", "check", "rules", manual::PathOf(kRules)},
                             Words{"promtool", "test", "rules",
                                   manual::PathOf("tests/cli/jobs/job_alerts_test.yaml")}}) {
    const Finished end = Process(words, {}, words.size() == 3 ? metrics : "").Wait();
    EXPECT_EQ(end.exit_status, 0) << end;
  }
}

}  // namespace
}  // namespace holdfast::testing::job_alerts_test
