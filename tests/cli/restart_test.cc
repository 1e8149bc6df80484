// Locks without a spare node, `doctor --can-restart`, and holders in a rolling restart.
#include "cli/program.h"
#include "support/proxy.h"

namespace holdfast::testing::restart_test {
namespace {

constexpr char kKeyOfBob[] = "0123456789abcdef0123456789abcdef:0:bob";

class SpareTest : public ProgramTest {
 protected:
  void Hold(int node) { nodes_[node].Command({"SET", "lock:a", kKeyOfBob, "PX", "600000"}); }
  Json RunJson(const Words& words) { return Json::parse(Run(words).out); }
};

TEST_F(SpareTest, ALockOnABareQuorumIsShownAndForbidsARestart) {
  Hold(0);
  Hold(1);
  EXPECT_THAT(Run({"inspect", "a"}).out, HasSubstr("no node to spare"));
  EXPECT_THAT(Run({"list"}).out, ContainsRegex("a +bob .*no node to spare"));
  EXPECT_EQ(RunJson({"inspect", "--json", "a"})["without_spare"], true);
  EXPECT_EQ(RunJson({"list", "--json"})["without_spare"], true);
  const Finished doctor = Run({"doctor"});
  EXPECT_EQ(doctor.exit_status, 0) << doctor;
  EXPECT_THAT(doctor.out, AllOf(HasSubstr("restart: not yet: 1 lock has no node to spare"),
                                HasSubstr("a: held by bob"), HasSubstr("are not repaired")));
  const Finished refused = Run({"doctor", "--can-restart", "--json"});
  EXPECT_EQ(refused.exit_status, 75) << refused;
  EXPECT_EQ(Json::parse(refused.out)["restart"]["locks"][0]["name"], "a");

  Process waiter({"sh", "-c", "exec $0 doctor --can-restart -w 5m 2>&1", HOLDFAST_PROGRAM}, Env());
  ASSERT_TRUE(waiter.WaitForOutput("a: held by bob"));
  Hold(2);
  EXPECT_EQ(waiter.Wait().exit_status, 0);
  EXPECT_THAT(Run({"list"}).out, Not(HasSubstr("spare")));
  EXPECT_EQ(RunJson({"doctor", "--json"})["restart"]["safe"], true);
}

TEST_F(SpareTest, ANodeThatDoesNotVoteForbidsARestart) {
  ASSERT_EQ(Run({"doctor", "--can-restart"}).exit_status, 0);
  nodes_[2].Kill();
  const Finished down = Run({"doctor", "--can-restart", "-w", "100ms"});
  EXPECT_EQ(down.exit_status, 75) << down;
  EXPECT_THAT(down.out, HasSubstr(nodes_[2].address() + " grants no locks"));
  nodes_[2].RestartEmpty();
  EXPECT_THAT(Run({"doctor", "--can-restart", "--new-installation"}).out,
              HasSubstr("must wait another"));
}

TEST_F(SpareTest, ASingleServerIsNeverSafeButItsLocksAreNotMarked) {
  Hold(0);
  const Words env = {"HOLDFAST_NODES=" + UrlWithTimeout(nodes_[0].url())};
  EXPECT_EQ(RunAlone({"doctor"}, env).exit_status, 0);
  EXPECT_EQ(RunAlone({"doctor", "--can-restart", "-w", "1h"}, env).exit_status, 78);
  EXPECT_THAT(RunAlone({"list"}, env).out, AllOf(HasSubstr("bob"), Not(HasSubstr("spare"))));
}

TEST_F(SpareTest, WithoutThePermissionToListDoctorCannotTell) {
  for (const auto& node : nodes_) node->Command({"ACL", "SETUSER", "default", "-scan"});
  const Finished doctor = Run({"doctor"});
  EXPECT_EQ(doctor.exit_status, 0) << doctor;
  EXPECT_THAT(doctor.out, AllOf(HasSubstr("restart: cannot tell"), HasSubstr("+scan")));
  EXPECT_EQ(Run({"doctor", "--can-restart", "-w", "1h"}).exit_status, 77);
}

TEST_F(SpareTest, WithoutThePermissionToCopyJobsDoctorWarns) {
  ASSERT_EQ(Run({"jobs", "pause", "--yes", "report"}).exit_status, 0);
  EXPECT_EQ(Run({"doctor", "--can-restart"}).err, "");
  const auto expect_warning = [&] {
    const Finished end = Run({"doctor", "--can-restart"});
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_THAT(end.err, HasSubstr("warning: the pauses and histories of jobs were not copied"));
  };
  for (const auto& node : nodes_) {
    node->Command({"ACL", "SETUSER", "default", "resetkeys", "~lock:*", "~holdfast:[^j]*"});
    expect_warning();
  }
}

TEST_F(SpareTest, ABackgroundHolderDoesNotTakeARestartedServerForNew) {
  Process script(
      {"sh", "-c", "$0 acquire --new-installation --keep $$ a && echo up && exec sleep 60",
       HOLDFAST_PROGRAM},
      Env());
  ASSERT_TRUE(script.WaitForOutput("up"));
  nodes_[2].Kill();
  nodes_[2].RestartEmpty();
  ASSERT_TRUE(Eventually([&] { return nodes_[2].Command({"EXISTS", "holdfast:guard"}) == "1"; }));
  EXPECT_THAT(Run({"doctor"}).out, HasSubstr("must wait another"));
}

class RollingRestartTest : public ::testing::Test {
 protected:
  void Install(const std::string& third_url) {
    urls_ = nodes_[0].url() + "," + nodes_[1].url() + "," + third_url;
    EXPECT_EQ(Start("doctor --new-installation")->Wait().exit_status, 0);
  }

  // Sends stderr to stdout.
  std::unique_ptr<Process> StartScript(const std::string& script) const {
    return std::make_unique<Process>(Words{"sh", "-c", "exec 2>&1; " + script, HOLDFAST_PROGRAM},
                                     Words{"HOLDFAST_NODES=" + urls_, "HOLDFAST_MAX_TTL=3s"});
  }
  std::unique_ptr<Process> Start(const std::string& arguments) const {
    return StartScript("exec $0 " + arguments);
  }

  void AwaitSafety() const {
    const Finished end = Start("doctor --can-restart -w 1m")->Wait();
    ASSERT_EQ(end.exit_status, 0) << end;
  }

  // Returns the nonce and the fencing token that all nodes have, or "".
  std::string GrantOf(const std::string& name) {
    const std::string key = nodes_[0].Command({"GET", "lock:" + name});
    for (const auto& node : nodes_) {
      if (node->Command({"GET", "lock:" + name}).substr(0, 32) != key.substr(0, 32)) return "";
    }
    return key.substr(0, key.find(':', 33));
  }

  Nodes nodes_{3, Durability::kNone};
  std::string urls_;
  TempDir dir_;
};

TEST_F(RollingRestartTest, AllHoldersKeepTheirLocksAndFencingTokens) {
  Install(nodes_[2].url());
  // The backslash keeps the scheduler's log of the command from looking like its output.
  const std::string job = "echo holds\\ $HOLDFAST_TOKEN:$HOLDFAST_FENCE.; exec sleep 600";
  const std::string file = dir_.File("jobs.yaml");
  std::ofstream(file) << "jobs:\n  job: {every: 1s, ttl: 3s, command: '" << job << "'}\n";
  const Words names = {"job", "run", "office", "kept"};
  std::vector<std::unique_ptr<Process>> holders;
  holders.push_back(Start("schedule " + file));
  holders.push_back(Start("run --ttl 3s run -- sh -c '" + job + "'"));
  holders.push_back(Start("elect --ttl 3s office -- sh -c '" + job + "'"));
  holders.push_back(
      StartScript("$0 acquire --ttl 3s --keep $$ --json kept | "
                  "sed -E 's/.*\"token\":\"([0-9a-f]+)\",\"fence\":([0-9]+).*/holds \\1:\\2./'; "
                  "exec sleep 600"));
  for (const auto& holder : holders) ASSERT_TRUE(holder->WaitForOutput("holds ")) << holder->out();
  const auto standby = Start("elect --ttl 3s office -- echo leads");
  ASSERT_TRUE(standby->WaitForOutput("waiting for office"));
  for (const auto& node : nodes_) {
    ASSERT_NO_FATAL_FAILURE(AwaitSafety());
    node->Kill();
    node->RestartEmpty();
  }
  ASSERT_NO_FATAL_FAILURE(AwaitSafety());
  for (std::size_t i = 0; i < names.size(); ++i) {
    EXPECT_THAT(holders[i]->out(), HasSubstr("holds " + GrantOf(names[i]) + ".")) << names[i];
    EXPECT_TRUE(Running(holders[i]->pid())) << names[i];
  }
  standby->Signal(SIGTERM);
  EXPECT_THAT(standby->Wait().out, Not(HasSubstr("leads")));
}

TEST_F(RollingRestartTest, JobsWithoutASchedulerKeepTheirPausesAndHistories) {
  Install(nodes_[2].url());
  ASSERT_EQ(Start("run --ttl 3s --once-per 1m report -- sh -c 'exit 3'")->Wait().exit_status, 3);
  ASSERT_EQ(Start("jobs pause --owner alice report")->Wait().exit_status, 0);
  for (const auto& node : nodes_) {
    ASSERT_NO_FATAL_FAILURE(AwaitSafety());
    node->Kill();
    node->RestartEmpty();
  }
  EXPECT_THAT(Start("jobs --wide")->Wait().out,
              AllOf(HasSubstr("exit 3"), HasSubstr("paused by alice")));
}

TEST_F(RollingRestartTest, RunSurvivesTheLossOfAServerAfterAnotherConnectedLate) {
  Proxy late(nodes_[2].port());
  Install(late.url());
  late.Freeze();
  const auto run = Start("run --verbose --ttl 3s a -- sh -c 'echo up; exec sleep 600'");
  ASSERT_TRUE(run->WaitForOutput("up\n")) << run->out();
  late.Thaw();
  ASSERT_TRUE(nodes_.AwaitKey("lock:a"));
  nodes_[0].Kill();
  // More extensions than fit into one ttl.
  const int before = nodes_[2].CallsOf("pexpire");
  EXPECT_TRUE(Eventually([&] { return nodes_[2].CallsOf("pexpire") > before + 3; }));
  run->Signal(SIGTERM);
  EXPECT_THAT(run->Wait().out, Not(HasSubstr("lost")));
}

}  // namespace
}  // namespace holdfast::testing::restart_test
