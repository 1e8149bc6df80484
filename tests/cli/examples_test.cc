// The examples of docs/examples and of the man page do what they say.
#include "cli/manual.h"

namespace holdfast::testing::manual {
namespace {

// The examples run with the test's program, servers and folder in place of the paths in them.
class ExampleTest : public ProgramTest {
 protected:
  void SetUp() override {
    for (const auto& node : nodes_) {
      ASSERT_EQ(node->Command({"ACL", "SETUSER", "holdfast", "on", ">PASSWORD", "~*", "+@all"}),
                "OK");
    }
    ASSERT_EQ(Run({"doctor"}).exit_status, 0);
    std::string config = Read("docs/examples/holdfast.yaml");
    for (int i = 0; i < 3; ++i) {
      config = Replaced(std::move(config), "redis-" + std::to_string(i + 1) + ".example",
                        nodes_[i].address());
    }
    ASSERT_EQ(Matches(config, "@([^:\n]+)"), Set{"127.0.0.1"}) << "no host of others";
    Write("holdfast.yaml", config);
    // Each job says that it runs, and ends when the test says so.
    for (const std::string job : {"nightly-report", "scheduler", "build.sh", "upload.sh"}) {
      Write(job, "#!/bin/sh\necho up\nuntil [ -e " + dir_.File("go") + " ]; do sleep 0.05; done\n");
    }
  }

  // Ends what a script has left after a failed test.
  void TearDown() override {
    for (const pid_t group : groups_) kill(-group, SIGKILL);
  }

  void Write(const std::string& file, const std::string& text) {
    std::ofstream(dir_.File(file)) << text;
    if (!text.starts_with("#!")) return;
    std::filesystem::permissions(dir_.File(file), std::filesystem::perms::owner_all);
  }

  std::string Adapted(const std::string& example) {
    std::string text = Read("docs/examples/" + example);
    for (const auto& [from, to] :
         {std::pair<std::string, std::string>{"/usr/bin/holdfast", HOLDFAST_PROGRAM},
          {"/etc/holdfast.yaml", dir_.File("holdfast.yaml")},
          {"/usr/local/bin", dir_.path()},
          {"/srv/app", dir_.path()}}) {
      text = Replaced(std::move(text), from, to);
    }
    return text;
  }

  std::string WriteAdapted(const std::string& example) {
    Write(example, Adapted(example));
    return dir_.File(example);
  }

  // The value of a line `KEY=VALUE` of a unit, as systemd reads it.
  std::string ValueIn(const std::string& unit, const std::string& key) {
    const std::string line = Part(Adapted(unit), "\n" + key + "=", "\n");
    EXPECT_NE(line, "") << key;
    return Replaced(line.substr(line.find('=') + 1), "$$", "$");
  }

  std::unique_ptr<Process> StartShell(const std::string& command, const std::string& variable) {
    return std::make_unique<Process>(Words{"sh", "-c", "exec " + command},
                                     Words{variable, "HOLDFAST_NODES="});
  }

  // Starts the job on two machines, of which one runs it.
  void ExpectOneRuns(const std::string& command, const std::string& variable) {
    const auto first = StartShell(command, variable);
    ASSERT_TRUE(first->WaitForOutput("up")) << first->Wait(std::chrono::milliseconds(0));
    const Finished second = StartShell(command, variable)->Wait();
    EXPECT_EQ(second.exit_status, 0) << second;
    EXPECT_EQ(second.out + second.err, "") << "cron would mail it";
    Write("go", "");
    const Finished end = first->Wait();
    EXPECT_EQ(end.exit_status, 0) << end;
  }

  TempDir dir_;
  std::vector<pid_t> groups_;  // Process groups.
};

TEST_F(ExampleTest, ConfigurationIsReadByDoctor) {
  const Finished end =
      RunAlone({"doctor", "--config", dir_.File("holdfast.yaml")}, {"HOLDFAST_NODES="});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("3 of 3 nodes vote"));
}

TEST_F(ExampleTest, CrontabRunsOnOneMachine) {
  const std::string crontab = Adapted("crontab");
  std::smatch line;
  ASSERT_TRUE(std::regex_search(crontab, line, std::regex("\n(\\w+=.*)\n(?:[0-9*]+ ){5}(.*)\n$")));
  EXPECT_THAT(line.str(2), Not(HasSubstr("%"))) << "cron takes it for the end of the line";
  ExpectOneRuns(line.str(2), line.str(1));
}

TEST_F(ExampleTest, ServiceRunsOnOneMachine) {
  ExpectOneRuns(ValueIn("nightly-report.service", "ExecStart"),
                ValueIn("nightly-report.service", "Environment"));
}

// By default, systemd also signals the command, to which holdfast forwards the signal.
TEST_F(ExampleTest, UnitsSendSigtermOnlyToHoldfast) {
  for (const char* const unit : {"nightly-report.service", "leader.service", "jobs.service"}) {
    EXPECT_EQ(ValueIn(unit, "KillMode"), "mixed") << unit;
  }
}

TEST_F(ExampleTest, UnitsAreValid) {
  if (!IsInstalled("systemd-analyze")) GTEST_SKIP() << "systemd is not installed";
  const Finished end =
      Process({"systemd-analyze", "verify", "--man=no", WriteAdapted("nightly-report.service"),
               WriteAdapted("nightly-report.timer"), WriteAdapted("leader.service"),
               WriteAdapted("jobs.service")})
          .Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.err, Not(ContainsRegex("nightly-report|leader|jobs")));
}

TEST_F(ExampleTest, DeployRefusesASecondOne) {
  const std::string script = WriteAdapted("deploy.sh");
  const Words env = {PathWithProgram(), "HOLDFAST_CONFIG=" + dir_.File("holdfast.yaml"),
                     "HOLDFAST_NODES="};
  Process first({script}, env);
  ASSERT_TRUE(first.WaitForOutput("up"));
  Words under_another_lock = env;
  under_another_lock.insert(under_another_lock.end(), {"HOLDFAST_NAME=a", "HOLDFAST_TOKEN=b"});
  for (const Words& variables : {env, under_another_lock}) {
    const Finished second = Process({script}, variables).Wait();
    EXPECT_EQ(second.exit_status, 75) << second;
    EXPECT_EQ(second.out, "");
  }
  Write("go", "");
  const Finished end = first.Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(end.out, "up\nup\n") << "it builds and uploads";
}

TEST_F(ExampleTest, DeployLocksHoweverItIsStarted) {
  const std::string script = WriteAdapted("deploy.sh");
  const Words env = {PathWithProgram(), "HOLDFAST_CONFIG=" + dir_.File("holdfast.yaml"),
                     "HOLDFAST_NODES="};
  // Like a daemon that the script starts, this step runs the script with the inherited variables.
  Write("build.sh", "#!/bin/sh\n[ -n \"$NESTED\" ] || NESTED=1 " + script + "\necho $?\n");
  Write("upload.sh", "#!/bin/sh\n");
  for (const std::string start : {"./deploy.sh", "bash -u deploy.sh", "sh -u deploy.sh"}) {
    const Finished end = Process({"sh", "-c", "cd " + dir_.path() + " && " + start}, env).Wait();
    EXPECT_EQ(end.exit_status, 0) << start << end;
    EXPECT_EQ(end.out, "75\n") << start;
  }
}

TEST_F(ExampleTest, DeployEndsAfterTheStepInWhichItIsInterrupted) {
  const std::string script = WriteAdapted("deploy.sh");
  const Words env = {PathWithProgram(), "HOLDFAST_CONFIG=" + dir_.File("holdfast.yaml"),
                     "HOLDFAST_NODES="};
  // The script's shell gets the signal, as from --signal-command-only, and the step survives.
  Write("build.sh", "#!/bin/sh\nsleep 0.1\nkill -INT $PPID\nsleep 0.1\necho built\n");
  Write("upload.sh", "#!/bin/sh\necho uploaded\n");
  const Finished end = Process({"bash", script}, env).Wait();
  EXPECT_EQ(end.exit_status, 130) << end;
  EXPECT_EQ(end.out, "built\n");
}

TEST_F(ExampleTest, LeaderMovesWhenItsHolderIsKilled) {
  const std::string command = ValueIn("leader.service", "ExecStart");
  const std::string variable = ValueIn("leader.service", "Environment");
  const auto first = StartShell(command, variable);
  ASSERT_TRUE(first->WaitForOutput("up"));
  const auto second = StartShell(command + " 2>&1", variable);
  ASSERT_TRUE(second->WaitForOutput("waiting for scheduler: held by"));
  EXPECT_THAT(second->out(), Not(HasSubstr("up\n")));
  first->Signal(SIGKILL);
  EXPECT_TRUE(second->WaitForOutput("up\n"));
}

TEST_F(ExampleTest, LeaderWithoutSystemdMovesWhenItIsEnded) {
  const Words script = {"setsid", WriteAdapted("leader.sh")};
  Process first(script, {"HOLDFAST_NODES="});
  groups_.push_back(first.pid());
  ASSERT_TRUE(first.WaitForOutput("up"));
  Process second(script, {"HOLDFAST_NODES="});
  groups_.push_back(second.pid());
  first.Signal(SIGTERM);
  EXPECT_EQ(first.Wait().out, "up\n");
  EXPECT_TRUE(second.WaitForOutput("up"));
  second.Signal(SIGTERM);
  second.Wait();
  EXPECT_TRUE(Freed("scheduler"));
}

// The examples run in one go, as if pasted in order.
TEST_F(ExampleTest, OfTheManualCanBePasted) {
  const std::string own = "redis://redis-1,redis://redis-2,redis://redis-3";
  std::string page = Part(Page(), ".SH EXAMPLES", "\n.SH"), commands;
  page = Replaced(std::move(page), own, Env()[0].substr(Env()[0].find('=') + 1));
  ASSERT_EQ(Matches(page, "redis://([^:\n]+)"), Set{"127.0.0.1"}) << "no host of others";
  for (auto at = page.find(".EX\n"); at != page.npos; at = page.find(".EX\n", at + 1)) {
    commands += Part(page.substr(at + 4), "", ".EE");
  }
  const Words env = {PathWithProgram(), "XDG_RUNTIME_DIR=" + dir_.path()};
  const Finished end = Process({"sh", "-e", "-c", commands}, env).Wait();
  RunAlone({"nodes", "down"}, env);  // An example may have failed before stopping the nodes.
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("nobody else runs this now"));
  EXPECT_THAT(end.out, HasSubstr("nightly-report: free"));
  EXPECT_THAT(end.out, HasSubstr("nobody else works on this order"));
}

}  // namespace
}  // namespace holdfast::testing::manual
