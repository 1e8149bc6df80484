// `holdfast elect`.
#include "cli/program.h"

namespace holdfast::testing::elect_test {
namespace {

constexpr char kIdle[] = "while :; do sleep 0.05; done";

class ElectTest : public ProgramTest {
 protected:
  // Sends stderr to stdout.
  std::unique_ptr<Process> Stand(
      const std::string& script = "echo leads $HOLDFAST_FENCE; exec sleep 60",
      const Words& options = {}) {
    Words argv = {"sh", "-c", "exec \"$0\" \"$@\" 2>&1", HOLDFAST_PROGRAM, "elect", "--ttl=4s"};
    argv.insert(argv.end(), options.begin(), options.end());
    argv.insert(argv.end(), {"office", "--", "sh", "-c", script});
    return std::make_unique<Process>(argv, Env());
  }

  void BreakTheLock() {
    for (const auto& node : nodes_) node->Command({"DEL", "lock:office"});
  }

  // Returns a script that prints "term 1" at its first start, "term 2" at the next, and so on.
  std::string CountTerm() const {
    return "cd " + folder_.path() + "; echo >>terms; echo term $(wc -l <terms); ";
  }

  TempDir folder_;
};

TEST_F(ElectTest, OneHostRunsTheCommandAndTheNextFollowsIt) {
  const auto first = Stand();
  ASSERT_TRUE(first->WaitForOutput("leads"));
  const auto second = Stand();
  ASSERT_TRUE(second->WaitForOutput("waiting for office: held by"));
  first->Signal(SIGTERM);
  EXPECT_EQ(first->Wait().signal, SIGTERM);
  EXPECT_TRUE(second->WaitForOutput("leads"));
  second->Signal(SIGTERM);
  second->Wait();
}

TEST_F(ElectTest, AfterALossTheSameProcessStandsAgain) {
  const auto host = Stand();
  ASSERT_TRUE(host->WaitForOutput("leads"));
  const std::string before = host->out();
  BreakTheLock();
  EXPECT_TRUE(Eventually([&] {
    host->WaitForOutput("leads 0", std::chrono::milliseconds(50));  // Reads on.
    return host->out().find("leads", before.size()) != std::string::npos;
  }));
  host->Signal(SIGTERM);
  const Finished end = host->Wait();
  EXPECT_EQ(end.signal, SIGTERM) << end;
  EXPECT_THAT(end.out, HasSubstr("office: lost"));
}

TEST_F(ElectTest, SigtermIsRememberedIfTheLockIsLostDuringTheShutdown) {
  const auto host = Stand("trap 'echo draining' TERM; " + CountTerm() + kIdle);
  ASSERT_TRUE(host->WaitForOutput("term 1"));
  host->Signal(SIGTERM);
  ASSERT_TRUE(host->WaitForOutput("draining"));
  BreakTheLock();
  const Finished end = host->Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.out, Not(HasSubstr("term 2")));
}

TEST_F(ElectTest, SigtermIsRememberedIfItComesAfterTheLoss) {
  const auto host = Stand("trap 'kill $(cat wrapper)' TERM; " + CountTerm() + kIdle);
  folder_.Write("wrapper", std::to_string(host->pid()));
  ASSERT_TRUE(host->WaitForOutput("term 1"));
  BreakTheLock();
  const Finished end = host->Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.out, Not(HasSubstr("term 2")));
}

TEST_F(ElectTest, ALeaderThatReloadedOnSighupStandsAgain) {
  const auto host = Stand("trap 'echo reloaded' HUP; " + CountTerm() + kIdle);
  ASSERT_TRUE(host->WaitForOutput("term 1"));
  host->Signal(SIGHUP);
  ASSERT_TRUE(host->WaitForOutput("reloaded"));
  for (const std::string next : {"term 2", "term 3"}) {
    BreakTheLock();
    EXPECT_TRUE(host->WaitForOutput(next)) << host->out();
  }
}

TEST_F(ElectTest, NewInstallationAppliesOnlyToTheFirstTerm) {
  const std::string file = folder_.Write("holdfast.yaml", "newInstallation: true\n");
  for (const Words& options : {Words{"--new-installation"}, Words{"--config", file}}) {
    for (const auto& node : nodes_) node->Command({"DEL", "holdfast:guard"});
    const auto host = Stand("echo leads; exec sleep 60", options);
    ASSERT_TRUE(host->WaitForOutput("leads")) << host->out();
    for (const auto& node : nodes_) node->Kill();
    ASSERT_TRUE(host->WaitForOutput("the command was stopped")) << host->out();
    ASSERT_TRUE(Eventually([&] {
      host->WaitForOutput("no such text", {});  // Reads on.
      return host->out().find("waiting for", host->out().find("was stopped")) != std::string::npos;
    }));
    for (const auto& node : nodes_) node->RestartEmpty();
    ASSERT_TRUE(nodes_.AwaitKey("holdfast:guard"));
    for (const auto& node : nodes_) {
      EXPECT_EQ(node->Command({"HGET", "holdfast:guard", "pass"}), "") << "it is in quarantine";
    }
  }
}

TEST_F(ElectTest, TheStatusOfACommandThatEndsIsPassedOn) {
  for (const int status : {3, 74, 75}) {
    const Finished end =
        Run({"elect", "office", "--", "sh", "-c", "echo ran; exit " + std::to_string(status)});
    EXPECT_EQ(end.exit_status, status);
    EXPECT_EQ(end.out, "ran\n");
  }
  EXPECT_TRUE(Freed("office"));
  const Finished end = Run({"elect", "--", "true"});
  EXPECT_EQ(end.exit_status, 64);
  EXPECT_THAT(end.err, HasSubstr("holdfast elect NAME -- CMD"));
}

}  // namespace
}  // namespace holdfast::testing::elect_test
