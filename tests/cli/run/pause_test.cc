// What `holdfast run` reports after its processes were paused, as on a suspended virtual machine.
#include "cli/program.h"

namespace holdfast::testing::pause_test {
namespace {

enum Role { kRun, kWatchdog, kCommand };

char StateOf(pid_t pid) {
  std::string status;
  std::getline(std::ifstream(absl::StrCat("/proc/", pid, "/stat")), status);
  return status.empty() ? 'X' : status[status.rfind(')') + 2];
}

class RunPauseTest : public ::testing::Test {
 protected:
  // The command exits with 3 once the file `end` exists. It starts no other process.
  void StartRun(const Words& options) {
    Words arguments = {"run", "--nodes", UrlWithTimeout(server_.url()), "-w", "30s"};
    arguments.insert(arguments.end(), options.begin(), options.end());
    const std::string script =
        "echo $PPID $$ up; until [ -e $0 ]; do read -t 0.02 <>$1; done; exit 3";
    ASSERT_EQ(mkfifo(dir_.File("fifo").c_str(), 0600), 0);
    arguments.insert(arguments.end(),
                     {"a", "--", "bash", "-c", script, dir_.File("end"), dir_.File("fifo")});
    run_.emplace(ProgramWith(arguments));
    ASSERT_TRUE(run_->WaitForOutput("up"));
    pids_[kRun] = run_->pid();
    std::istringstream(run_->out()) >> pids_[kWatchdog] >> pids_[kCommand];
  }

  // `run` must be the first, because it resumes a watchdog that was paused alone.
  void Pause(const std::vector<Role>& roles) {
    for (const Role role : roles) {
      SendSignal(pids_[role], SIGSTOP);
      ASSERT_TRUE(Eventually([&] { return StateOf(pids_[role]) == 'T'; }));
    }
  }

  void Resume(Role role) {
    SendSignal(pids_[role], SIGCONT);
    if (role == kCommand) AwaitEndOfCommand();
  }

  void EndCommand() { dir_.Write("end", ""); }
  void AwaitEndOfCommand() {
    ASSERT_TRUE(Eventually([&] { return absl::StrContains("ZX", StateOf(pids_[kCommand])); }));
  }

  void AwaitTtlBelow(int milliseconds) {
    ASSERT_TRUE(
        Eventually([&] { return std::stoi(server_.Command({"PTTL", "lock:a"})) < milliseconds; }));
  }

  Finished EndAfterTheLockHasExpired(const std::vector<Role>& resumed) {
    Pause({kRun, kWatchdog, kCommand});
    AwaitTtlBelow(0);
    EndCommand();
    for (const Role role : resumed) Resume(role);
    return run_->Wait();
  }

  RedisServer server_;
  TempDir dir_;
  std::optional<Process> run_;
  std::array<pid_t, 3> pids_ = {};
};

class RunResumeTest : public RunPauseTest,
                      public ::testing::WithParamInterface<std::vector<Role>> {};

TEST_P(RunResumeTest, AnEndAfterTheLockHasExpiredIsALoss) {
  StartRun({"--ttl", "3s"});
  const Finished end = EndAfterTheLockHasExpired(GetParam());
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.err, HasSubstr("a: lost: holdfast itself was stopped for "));
}

TEST_P(RunResumeTest, OnLostIgnoreKeepsTheStatusButWarnsOnce) {
  StartRun({"--ttl", "3s", "--on-lost", "ignore"});
  const Finished end = EndAfterTheLockHasExpired(GetParam());
  EXPECT_EQ(end.exit_status, 3) << end;
  EXPECT_THAT(end.err, StartsWith("holdfast: warning: a: lost: "));
  EXPECT_EQ(std::ranges::count(end.err, '\n'), 1) << end;
}

INSTANTIATE_TEST_SUITE_P(All, RunResumeTest,
                         ::testing::Values(std::vector{kCommand, kWatchdog, kRun},
                                           std::vector{kCommand, kRun, kWatchdog},
                                           std::vector{kWatchdog, kCommand, kRun},
                                           std::vector{kWatchdog, kRun, kCommand},
                                           std::vector{kRun, kCommand, kWatchdog},
                                           std::vector{kRun, kWatchdog, kCommand}));

TEST_F(RunPauseTest, ATimelyEndKeepsItsStatusIfOnlyRunWasPaused) {
  StartRun({"--ttl", "8s", "--grace", "100ms"});
  Pause({kRun});
  EndCommand();
  AwaitEndOfCommand();
  AwaitTtlBelow(0);
  Resume(kRun);
  EXPECT_EQ(run_->Wait().exit_status, 3);
}

TEST_F(RunPauseTest, ATimelyEndKeepsItsStatusIfOnlyTheWatchdogWasPaused) {
  StartRun({"--ttl", "8s"});
  SendSignal(pids_[kWatchdog], SIGSTOP);
  EndCommand();
  EXPECT_EQ(run_->Wait().exit_status, 3);
}

TEST_F(RunPauseTest, AnEndAfterTheTimeForSigtermButUnderTheLockKeepsItsStatus) {
  StartRun({"--ttl", "20s", "--grace", "9s"});
  Pause({kRun, kWatchdog, kCommand});
  AwaitTtlBelow(9'000);
  EndCommand();
  for (const Role role : {kCommand, kWatchdog, kRun}) Resume(role);
  const Finished end = run_->Wait();
  EXPECT_EQ(end.exit_status, 3) << end;
}

}  // namespace
}  // namespace holdfast::testing::pause_test
