// `holdfast run` with a command that it may not signal, such as sudo, or a command of another user
// in a container without CAP_KILL.
#include "cli/program.h"

namespace holdfast::testing::out_of_reach_test {
namespace {

const Words kWithoutTheRight = {"setpriv", "--bounding-set=-kill", "--inh-caps=-kill"};
// The command ends by SIGUSR1 from the test, which has the right to send it.
constexpr char kCommand[] =
    "trap 'echo done; exit 5' USR1; echo $$ up; while :; do sleep 0.05; done";

class OutOfReachTest : public ProgramTest {
 protected:
  void SetUp() override {
    Words probe = kWithoutTheRight;
    for (const std::string word : {"setpriv", "--reuid=65534", "--clear-groups", "true"}) {
      probe.push_back(word);
    }
    if (geteuid() != 0 || Process(probe).Wait().exit_status != 0) {
      GTEST_SKIP() << "no right to run a command as another user";
    }
  }

  void TearDown() override {
    if (command_ > 0 && Running(command_)) kill(command_, SIGKILL);  // `run` may not do this.
  }

  // Runs `script`, in which "$@" starts the command as another user. Sends stderr to stdout.
  void StartRun(const Words& options, const std::string& script = "exec \"$@\"",
                const std::string& command = kCommand) {
    Words argv = {"sh", "-c", "exec \"$0\" \"$@\" 2>&1"};
    argv.insert(argv.end(), kWithoutTheRight.begin(), kWithoutTheRight.end());
    argv.insert(argv.end(), {HOLDFAST_PROGRAM, "run"});
    argv.insert(argv.end(), options.begin(), options.end());
    argv.insert(argv.end(), {"a", "--", "sh", "-c", script, "sh", "setpriv", "--reuid=65534",
                             "--clear-groups", "sh", "-c", command});
    run_ = std::make_unique<Process>(argv, Env());
    ASSERT_TRUE(run_->WaitForOutput("up"));
    command_ = std::stoi(run_->out());
  }

  bool Said(const std::string& text) { return run_->WaitForOutput(text); }
  // The message may also name processes that the command has started.
  bool SaidWhom() { return Said("no right to signal") && Said(std::to_string(command_) + " (sh)"); }

  // Waits for `count` extensions of a lock on at least two nodes.
  void AwaitExtensions(int count) {
    const auto calls = [this] {
      int sum = 0;
      for (const auto& node : nodes_) sum += node->CallsOf("pexpire");
      return sum;
    };
    const int before = calls();
    ASSERT_TRUE(Eventually([&] { return calls() >= before + 3 * count; })) << run_->Wait(0ms);
  }

  bool IsHeld() { return Run({"run", "-n", "a", "--", "true"}).exit_status == 75; }

  Finished EndCommand() {
    EXPECT_TRUE(Running(command_));
    SendSignal(command_, SIGUSR1);
    return run_->Wait();
  }

  std::unique_ptr<Process> run_;
  pid_t command_ = 0;
};

TEST_F(OutOfReachTest, IsNotCalledStoppedWhenItsLockIsLost) {
  StartRun({"--ttl", "2s"});
  for (const auto& node : nodes_) node->Command({"DEL", "lock:a"});
  EXPECT_TRUE(Said("runs on without the lock") && SaidWhom());
  const Finished end = EndCommand();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.out, AllOf(HasSubstr("done"), Not(HasSubstr("was stopped")),
                             HasSubstr("ran on without the lock: no right to signal")));
}

TEST_F(OutOfReachTest, KeepsItsLockPastMaxHold) {
  StartRun({"--ttl", "3s", "--max-hold", "3s"});
  EXPECT_TRUE(Said("--max-hold of 3 s is over"));
  EXPECT_TRUE(Said("keeps the lock") && SaidWhom());
  AwaitExtensions(4);
  EXPECT_TRUE(IsHeld());
  const Finished end = EndCommand();
  EXPECT_EQ(end.exit_status, 5) << "no lock was lost: " << end;
  EXPECT_TRUE(Freed("a"));
}

// A child that exits while the watchdog examines it must not count as one that can be signalled.
TEST_F(OutOfReachTest, KeepsItsLockWhileItsChildrenComeAndGo) {
  StartRun({"--ttl", "3s", "--max-hold", "3s"}, "exec \"$@\"",
           "trap 'exit 5' USR1; echo $$ up; while :; do (:) | (:) | (:) | (:); done");
  EXPECT_TRUE(Said("keeps the lock"));
  AwaitExtensions(4);
  const Finished end = EndCommand();
  EXPECT_EQ(end.exit_status, 5) << end;
}

TEST_F(OutOfReachTest, KeepsItsLockWhenThatIsProlongedAfterAll) {
  UseDefaultTimeout();
  StartRun({"--ttl", "10s", "--grace", "4s"});
  for (int i = 0; i < 2; ++i) nodes_[i].Stop();
  EXPECT_TRUE(Said("the command cannot be told to end"));
  for (int i = 0; i < 2; ++i) nodes_[i].Continue();
  AwaitExtensions(2);
  EXPECT_TRUE(IsHeld());
  const Finished end = EndCommand();
  EXPECT_EQ(end.exit_status, 5) << end;
}

// kill(2) on a group succeeds if one of its processes got the signal.
TEST_F(OutOfReachTest, PartOfACommandKeepsTheLockUntilItHasEnded) {
  for (const bool by_signal : {false, true}) {
    StartRun({"--ttl", "2s", "--max-hold", by_signal ? "0s" : "2s"}, "echo $$; \"$@\"; :");
    const pid_t first = command_;  // The shell that has started the command of the other user.
    command_ = std::stoi(run_->out().substr(run_->out().find('\n') + 1));
    if (by_signal) run_->Signal(SIGTERM);
    ASSERT_TRUE(Eventually([&] { return !Running(first); }));
    EXPECT_TRUE(SaidWhom());
    AwaitExtensions(4);
    EXPECT_TRUE(IsHeld());
    const Finished end = EndCommand();
    EXPECT_EQ(end.exit_status, by_signal ? -1 : 74) << end;
    EXPECT_EQ(end.signal, by_signal ? SIGTERM : 0) << end;
    EXPECT_THAT(end.out, Not(HasSubstr("was stopped")));
    EXPECT_TRUE(Freed("a"));
  }
}

TEST_F(OutOfReachTest, PartThatOutlivesTheLockIsTold) {
  StartRun({"--ttl", "2s"}, "echo $$; \"$@\"; :");
  command_ = std::stoi(run_->out().substr(run_->out().find('\n') + 1));
  run_->Signal(SIGTERM);
  EXPECT_TRUE(Said("the lock is kept until all of the command has ended"));
  for (const auto& node : nodes_) node->Command({"DEL", "lock:a"});
  EXPECT_TRUE(Said("runs on without the lock"));
  EXPECT_EQ(EndCommand().exit_status, 74);
}

TEST_F(OutOfReachTest, SignalThatCannotBePassedOnIsTold) {
  StartRun({});
  run_->Signal(SIGTERM);
  EXPECT_TRUE(Said("cannot pass SIGTERM on") && SaidWhom());
  EXPECT_TRUE(IsHeld());
  EXPECT_EQ(EndCommand().exit_status, 5);
}

}  // namespace
}  // namespace holdfast::testing::out_of_reach_test
