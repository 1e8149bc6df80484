// How `holdfast run` ends after a signal, and how it treats the processes around it.
#include <sys/prctl.h>
#include <sys/syscall.h>

#include "cli/program.h"

namespace holdfast::testing::ending_test {
namespace {

class EndingTest : public ProgramTest {
 protected:
  std::unique_ptr<Process> StartUnder(Words launcher, const Words& arguments) {
    for (const std::string& word : ProgramWith(arguments)) launcher.push_back(word);
    return std::make_unique<Process>(launcher, Env());
  }

  // Starts the program while another client has the lock. Returns when it waits.
  std::unique_ptr<Process> StartWaiting(const Words& arguments) {
    for (const auto& node : nodes_) node->Command({"SET", "lock:a", "x"});
    const long before = nodes_[0].CallsOf("evalsha");
    auto waiting = Start(arguments);
    EXPECT_TRUE(Eventually([&] { return nodes_[0].CallsOf("evalsha") > before + 2; }));
    return waiting;
  }
};

// The signal goes to the whole group of the shell, as a terminal does.
TEST_F(EndingTest, CtrlCEndsAShellsLoop) {
  const std::string loop = "for i in 1 2 3; do \"$0\" \"$@\"; echo again; done";
  const auto shell = StartUnder({"setsid", "bash", "-c", loop},
                                {"run", "a", "--", "sh", "-c", "echo up; exec sleep 60"});
  ASSERT_TRUE(shell->WaitForOutput("up"));
  kill(-shell->pid(), SIGINT);
  const Finished end = shell->Wait();
  EXPECT_EQ(end.signal, SIGINT) << end;
  EXPECT_EQ(end.out, "up\n");
  EXPECT_TRUE(Freed("a"));
}

TEST_F(EndingTest, CtrlCEndsAShellsLoopAlsoWhileItWaitsForTheLock) {
  for (const Words& arguments :
       {Words{"run", "a", "--", "true"}, Words{"acquire", "--ttl", "10s", "a"}}) {
    const auto waiting = StartWaiting(arguments);
    waiting->Signal(SIGINT);
    const Finished end = waiting->Wait();
    EXPECT_EQ(end.signal, SIGINT) << arguments[0] << ": " << end;
  }
}

TEST_F(EndingTest, SignalThatCameToBothEndsBoth) {
  for (const int signal : {SIGTERM, SIGHUP, SIGQUIT, SIGUSR1}) {
    const auto run = Start({"run", "a", "--", "sh", "-c", "echo up; exec sleep 60"});
    ASSERT_TRUE(run->WaitForOutput("up"));
    run->Signal(signal);
    const Finished end = run->Wait();
    EXPECT_EQ(end.signal, signal) << end;
  }
  EXPECT_TRUE(Freed("a"));
}

// If the command has the terminal, the terminal sends such signals to the command alone.
TEST_F(EndingTest, KeyboardsSignalThatCameToTheCommandAloneEndsBoth) {
  for (const int signal : {SIGINT, SIGQUIT}) {
    const std::string kill = "kill -" + std::to_string(signal) + " $$";
    const Finished end = Run({"run", "a", "--", "sh", "-c", "ulimit -c 0; " + kill});
    EXPECT_EQ(end.signal, signal) << end;
  }
}

// The parent of the command is the watchdog.
TEST_F(EndingTest, SignalOfTheCommandToItsParentReachesTheWrapper) {
  for (const std::string kill : {"kill $PPID", "(kill $PPID)"}) {
    const Finished end = Run({"run", "a", "--", "sh", "-c", kill + "; exec sleep 60"});
    EXPECT_EQ(end.signal, SIGTERM) << end;
  }
}

TEST_F(EndingTest, ShellSeesTheSignalsNumberInAnyCase) {
  for (const std::string signal : {"INT", "QUIT", "TERM", "KILL"}) {
    const Finished end =
        StartUnder({"bash", "-c", "\"$0\" \"$@\"; echo $(($? - 128)) $(kill -l $?)"},
                   {"run", "a", "--", "sh", "-c", "kill -" + signal + " $$"})
            ->Wait();
    EXPECT_THAT(end.out, HasSubstr(" " + signal + "\n")) << end;
  }
}

TEST_F(EndingTest, LeavesNoCoreOfItsOwn) {
  const TempDir dir;
  const std::string script = "cd " + dir.path() + "; ulimit -c unlimited; \"$0\" \"$@\"; echo $?";
  const Finished end = StartUnder({"bash", "-c", script},
                                  {"run", "a", "--", "sh", "-c", "ulimit -c 0; kill -QUIT $$"})
                           ->Wait();
  EXPECT_EQ(end.out, std::to_string(128 + SIGQUIT) + "\n") << end;
  EXPECT_THAT(end.err, Not(HasSubstr("core dumped")));
  EXPECT_TRUE(std::filesystem::is_empty(dir.path()));
}

// The kernel does not end process 1 by its own signals.
TEST_F(EndingTest, AsProcess1ItExitsWithTheSignalsNumber) {
  const Words launcher = {"unshare", "--pid", "--fork", "--kill-child"};
  Words probe = launcher;
  probe.push_back("true");
  if (Process(probe).Wait().exit_status != 0) GTEST_SKIP() << "no right to make a namespace";
  const Finished end =
      StartUnder(launcher, {"run", "a", "--", "sh", "-c", "echo $$; kill -INT $$"})->Wait();
  EXPECT_EQ(end.exit_status, 128 + SIGINT) << end;
  EXPECT_LT(std::stoi(end.out), 20) << "the command has run in the new namespace";
  EXPECT_TRUE(Freed("a"));
}

// The kernel gives orphans to process 1 of a container, or to a subreaper.
TEST_F(EndingTest, ReapsOrphans) {
  const std::string become_subreaper = "syscall(" + std::to_string(SYS_prctl) + ", " +
                                       std::to_string(PR_SET_CHILD_SUBREAPER) +
                                       ", 1, 0, 0, 0) == 0 or die; exec @ARGV";
  const auto run = StartUnder({"perl", "-e", become_subreaper},
                              {"run", "a", "--", "sh", "-c",
                               "(sleep 0.1 & sleep 0.2 & sleep 0.1 & echo $! up); exec sleep 60"});
  ASSERT_TRUE(run->WaitForOutput("up"));
  const std::string orphan = "/proc/" + std::to_string(std::stoi(run->out()));
  EXPECT_TRUE(Eventually([&] { return !std::filesystem::exists(orphan); })) << "a zombie is left";
  run->Signal(SIGTERM);
  EXPECT_EQ(run->Wait().signal, SIGTERM);
}

TEST_F(EndingTest, ReapsOrphansAlsoWhileItWaitsForTheLock) {
  for (const auto& node : nodes_) node->Command({"SET", "lock:a", "x"});
  const auto run = StartUnder({"sh", "-c", "sleep 0.1 & echo $! up; exec \"$0\" \"$@\""},
                              {"run", "a", "--", "true"});
  ASSERT_TRUE(run->WaitForOutput("up"));
  const std::string child = "/proc/" + std::to_string(std::stoi(run->out()));
  EXPECT_TRUE(Eventually([&] { return !std::filesystem::exists(child); })) << "a zombie is left";
}

}  // namespace
}  // namespace holdfast::testing::ending_test
