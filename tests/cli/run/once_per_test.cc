// `holdfast run --once-per`.
#include "cli/program.h"

namespace holdfast::testing::once_per_test {
namespace {

class OncePerTest : public ProgramTest {
 protected:
  void SetUp() override { ASSERT_EQ(Run({"doctor"}).exit_status, 0); }

  static Words Job(const std::string& name, const std::string& period = "10m") {
    return {"run", "--once-per", period, name, "--", "sh", "-c", "sleep 0.05; echo ran"};
  }
};

TEST_F(OncePerTest, OfAllHostsOneRunsTheJobEachTime) {
  auto due = std::chrono::steady_clock::now();
  for (int time = 0; time < 2; ++time, due += std::chrono::seconds(6)) {
    std::this_thread::sleep_until(due);
    std::vector<std::unique_ptr<Process>> hosts;
    for (int host = 0; host < 5; ++host) hosts.push_back(Start(Job("job", "6s")));
    int ran = 0;
    for (const auto& host : hosts) {
      const Finished end = host->Wait();
      EXPECT_EQ(end.exit_status, 0) << end;
      EXPECT_EQ(end.err, "") << "cron would mail it";
      ran += end.out == "ran\n" ? 1 : 0;
    }
    EXPECT_EQ(ran, 1);
  }
}

// The other hosts stand by for this case.
TEST_F(OncePerTest, AHostThatCannotStartTheCommandLeavesItToAnother) {
  EXPECT_EQ(Run({"run", "--once-per", "10m", "job", "--", "/nothing"}).exit_status, 127);
  EXPECT_EQ(Run(Job("job")).out, "ran\n");
}

TEST_F(OncePerTest, ARepeatedStartReportsThatTheRunHasFailed) {
  const Words fail = {"run", "--once-per", "10m", "--owner", "web-1",
                      "job", "--",         "sh",  "-c",      "exit 3"};
  ASSERT_EQ(Run(fail).exit_status, 3);
  const Finished again = Run(Job("job"));
  EXPECT_EQ(again.exit_status, 1) << again;
  EXPECT_EQ(again.out, "");
  EXPECT_THAT(again.err, AllOf(HasSubstr("web-1"), HasSubstr("exit 3")));
}

TEST_F(OncePerTest, ARunThatALaterOneHasOvertakenSaysSo) {
  ASSERT_EQ(Run(Job("job")).out, "ran\n");
  const std::string earlier =
      absl::FormatTime(absl::RFC3339_sec, absl::Now() - absl::Hours(1), absl::UTCTimeZone());
  const Finished late = Run({"run", "--once-at", earlier, "job", "--", "echo", "ran"});
  EXPECT_EQ(late.exit_status, 0) << late;
  EXPECT_THAT(late.err, HasSubstr("has overtaken it"));
  EXPECT_THAT(Run({"jobs", "history", "job"}).out, HasSubstr("missed"));
}

TEST_F(OncePerTest, VerboseSaysWhoHasRunIt) {
  ASSERT_EQ(Run(Job("job")).out, "ran\n");
  Words words = Job("job");
  words.insert(words.begin() + 1, "--verbose");
  EXPECT_THAT(Run(words).err, HasSubstr("job: already run by "));
}

TEST_F(OncePerTest, ALongRunIsNotStartedTwice) {
  const std::string planned =
      absl::FormatTime(absl::RFC3339_sec, absl::Now() - absl::Minutes(1), absl::UTCTimeZone());
  const auto running =
      Start({"run", "--once-at", planned, "long", "--", "sh", "-c", "echo up; exec sleep 60"});
  ASSERT_TRUE(running->WaitForOutput("up"));
  const Finished next = Run({"run", "--once-per", "2s", "long", "--", "echo", "ran"});
  EXPECT_EQ(next.exit_status, 0) << next;
  EXPECT_EQ(next.out, "");
}

TEST_F(OncePerTest, CallersReportAHolderThatHasLastedThreePeriods) {
  const Words hang = {"--owner", "web-1", "--", "sh", "-c", "echo up; exec sleep 60"};
  const auto start = [&](Words words) {
    words.insert(words.end(), hang.begin(), hang.end());
    return Start(words);
  };
  const auto call = [this](Words words) {
    words.insert(words.begin(), {"run", "--once-per", "2s"});
    words.insert(words.end(), {"--", "echo", "ran"});
    const Finished end = Run(words);
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_EQ(end.out, "");
    return end.err;
  };
  const auto plain = start({"run", "plain"});
  const auto job = start({"run", "--once-per", "2s", "job"});
  ASSERT_TRUE(plain->WaitForOutput("up"));
  ASSERT_TRUE(job->WaitForOutput("up"));
  for (const char* const name : {"job", "plain"}) {
    EXPECT_TRUE(Eventually([&] { return absl::StrContains(call({name}), "web-1 has been"); },
                           std::chrono::seconds(30)));
  }
  EXPECT_THAT(call({"--json", "job"}), HasSubstr("job is skipped")) << "each caller says so";
  EXPECT_EQ(call({"-q", "job"}), "");
  EXPECT_EQ(call({"--max-hold", "1h", "job"}), "");
}

// These are for other schedulers, so the time of the test does not matter.
TEST_F(OncePerTest, ARunThatIsDueBesideALongOneRunsIfThatIsAllowed) {
  const auto run = [](const std::string& overlap, int seconds_ago, const std::string& command) {
    const absl::Time planned = absl::Now() - absl::Seconds(seconds_ago);
    return Words{"run",
                 "--overlap",
                 overlap,
                 "--once-at",
                 absl::FormatTime(absl::RFC3339_sec, planned, absl::UTCTimeZone()),
                 "-w",
                 kShortWait,
                 "long",
                 "--",
                 "sh",
                 "-c",
                 command};
  };
  const auto running = Start(run("allow", 40, "echo up; exec sleep 60"));
  ASSERT_TRUE(running->WaitForOutput("up"));
  EXPECT_EQ(Run(run("allow", 30, "echo ran")).out, "ran\n");
  const auto keeps = Start(run("skip", 20, "echo up; exec sleep 60"));
  ASSERT_TRUE(keeps->WaitForOutput("up"));
  const Finished waited = Run(run("queue", 10, "echo ran"));
  EXPECT_EQ(waited.exit_status, 75) << waited;
  EXPECT_EQ(waited.out, "");
  EXPECT_THAT(waited.err, HasSubstr("held by"));
}

TEST_F(OncePerTest, APeriodMustBeLongerThanClocksDiffer) {
  const Finished end = Run({"run", "--once-per", "1s", "job", "--", "true"});
  EXPECT_EQ(end.exit_status, 64) << end;
  EXPECT_THAT(end.err, StartsWith("holdfast: --once-per must be at least 2s"));
}

TEST_F(OncePerTest, AWaitForServersIsReported) {
  TrustPersistence();
  nodes_[0].Kill();
  nodes_[1].Kill();
  Process host(
      {"sh", "-c", "exec \"$0\" run --once-per 10m job -- echo ran 2>&1", HOLDFAST_PROGRAM}, Env());
  ASSERT_TRUE(host.WaitForOutput("waiting for job: ")) << host.out();
  EXPECT_TRUE(host.WaitForOutput(nodes_[0].address())) << host.out();
  nodes_[0].Restart();
  nodes_[1].Restart();
  EXPECT_TRUE(host.WaitForOutput("ran\n")) << host.out();
}

TEST_F(OncePerTest, AShortWaitForAnotherHostIsSilent) {
  const auto holder = Start({"run", "job", "--", "sh", "-c", "echo up; exec sleep 60"});
  ASSERT_TRUE(holder->WaitForOutput("up"));
  const Finished end = Run({"run", "--once-per", "10m", "-w", kShortWait, "job", "--", "true"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(end.err, "");
}

TEST_F(OncePerTest, ServersThatMayHaveForgottenSayUntilWhenTheyRefuse) {
  const std::string now = std::to_string(absl::ToUnixMillis(absl::Now()));
  for (const auto& node : nodes_) node->Command({"HSET", "holdfast:guard", "till", now});
  const Finished end = Run(Job("job"));
  EXPECT_NE(end.exit_status, 0) << end;
  EXPECT_THAT(end.err,
              ::testing::ContainsRegex("job: not run: the servers refuse runs up to "
                                       "[-0-9]+ [:0-9]+ UTC, .*Runs after that time are accepted"));
  EXPECT_THAT(end.err, HasSubstr("--unknown run"));
  for (Words check : {Words{"doctor"}, Words{"jobs", "--check"}}) {
    EXPECT_THAT(Run(check).out,
                AllOf(HasSubstr("half its period longer ("), HasSubstr("1d: until 2")));
    check.emplace_back("--json");
    EXPECT_TRUE(Json::parse(Run(check).out).contains("jobs_refused_up_to"));
  }
}

TEST_F(OncePerTest, WithUnknownRunOneHostRepeatsAForgottenRun) {
  const std::string now = std::to_string(absl::ToUnixMillis(absl::Now()));
  for (const auto& node : nodes_) node->Command({"HSET", "holdfast:guard", "till", now});
  Words words = Job("job");
  words.insert(words.begin() + 1, "--unknown=run");
  const auto first = Start(words), second = Start(words);
  EXPECT_EQ(first->Wait().out + second->Wait().out, "ran\n");
  EXPECT_THAT(Run({"jobs", "history", "job"}).out, HasSubstr("ok (may be a repeat)"));
  EXPECT_EQ(Json::parse(Run({"jobs", "--json"}).out)["runs"][0]["may_repeat"], true);
}

TEST_F(OncePerTest, UnknownNeedsAJobAndAPolicy) {
  EXPECT_THAT(Run({"run", "--unknown=run", "a", "--", "true"}).err, HasSubstr("Add --once-per"));
  EXPECT_THAT(Run({"run", "--unknown=yes", "a", "--", "true"}).err, HasSubstr("skip or run"));
}

TEST_F(OncePerTest, AKeyOfAnotherProgramIsReported) {
  for (const auto& node : nodes_) node->Command({"SET", "lock:job", "data"});
  EXPECT_THAT(Run({"run", "--once-per", "10m", "-n", "job", "--", "true"}).err, HasSubstr("job: "));
  Process host({"sh", "-c", "exec \"$0\" run --once-per 10m job -- true 2>&1", HOLDFAST_PROGRAM},
               Env());
  EXPECT_TRUE(host.WaitForOutput("another program")) << host.out();
}

TEST_F(OncePerTest, ALongWaitForAHolderIsReported) {
  const auto holder = Start({"run", "job", "--", "sh", "-c", "echo up; exec sleep 60"});
  ASSERT_TRUE(holder->WaitForOutput("up"));
  Process host({"sh", "-c", "exec \"$0\" run --once-per 10m job -- true 2>&1", HOLDFAST_PROGRAM},
               Env());
  EXPECT_TRUE(host.WaitForOutput("waiting for job: held by")) << host.out();
}

TEST_F(OncePerTest, ARunRestoresThePauseAndTheHistoryOfAServerThatLostThem) {
  ASSERT_EQ(Run(Job("job")).out, "ran\n");
  ASSERT_EQ(Run({"jobs", "pause", "job"}).exit_status, 0);
  for (const auto& node : nodes_) {
    node->Command({"DEL", "holdfast:job:lock:job", "holdfast:fired:lock:job"});
    ASSERT_TRUE(Eventually([&] {
      EXPECT_EQ(Run(Job("job", "2s")).out, "");
      return nodes_.CountWith("holdfast:job:lock:job") == 3;
    }));
  }
  const Json job = Json::parse(Run({"jobs", "history", "job", "--json"}).out);
  EXPECT_FALSE(job["paused_by"].is_null());
  EXPECT_EQ(job["runs"][0]["result"], "ok");
}

using OncePerOnNewServersTest = ProgramTest;

TEST_F(OncePerOnNewServersTest, ServersThatAreMarkedAsNewAcceptTheFirstRun) {
  const Finished end = Run({"run", "--once-per", "1h", "job", "--", "echo", "ran"});
  EXPECT_EQ(end.out, "ran\n") << end;
}

TEST_F(OncePerTest, JobsTellsARunThatGoesOnFromOneWhoseHostDied) {
  const auto ago = [](int seconds) {
    return absl::FormatTime(absl::RFC3339_sec, absl::Now() - absl::Seconds(seconds),
                            absl::UTCTimeZone());
  };
  const auto running =
      Start({"run", "--once-at", ago(5), "report", "--", "sh", "-c", "echo up; exec sleep 60"});
  ASSERT_TRUE(running->WaitForOutput("up"));
  EXPECT_EQ(Json::parse(Run({"jobs", "--json"}).out)["runs"][0]["result"], "runs");
  const Finished next = Run({"run", "--once-at", ago(1), "report", "--", "true"});
  EXPECT_EQ(next.exit_status, 75) << next;
  EXPECT_THAT(next.err, HasSubstr("report: the previous run is still in progress, by "));
  running->Signal(SIGKILL);
  for (const auto& node : nodes_) node->Command({"DEL", "lock:report"});
  EXPECT_EQ(Json::parse(Run({"jobs", "--json"}).out)["runs"][0]["result"], "end unknown");
}

// The job is the first client after the restart, so it begins the quarantine itself.
TEST(OnceAfterRestartTest, TheOnlyClientWaitsOutTheQuarantineWhateverItsWait) {
  RedisServer server;
  const Words variables = {"HOLDFAST_NODES=" + UrlWithTimeout(server.url()), "HOLDFAST_MAX_TTL=2s"};
  const auto run = [&](const std::string& line) {
    return RunAlone(absl::StrSplit(line, ' '), variables);
  };
  ASSERT_EQ(run("run --once-per 2s job -- true").exit_status, 0) << LastFinished();
  for (const std::string wait : {"", "-n ", "-w 100ms "}) {
    server.Kill();
    server.Restart();
    // Until then, the server refuses runs whose records the restart may have lost.
    ASSERT_TRUE(Eventually(
        [&] { return std::stoi(FieldOf(server.Command({"INFO"}), "uptime_in_seconds")) >= 6; }));
    EXPECT_EQ(run("jobs --check").exit_status, 0) << LastFinished();
    const Finished end = run("run " + wait + "--once-per 2s job -- echo ran");
    EXPECT_EQ(end.out, "ran\n") << wait << end;
    EXPECT_THAT(end.err, HasSubstr("restarted"));
  }
}

}  // namespace
}  // namespace holdfast::testing::once_per_test
