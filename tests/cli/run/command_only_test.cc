// --signal-command-only: a requested stop leaves the command's other processes to finish.
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::command_only_test {
namespace {

class CommandOnlyTest : public SchedulerProgramTest {
 protected:
  // The service starts a task that lasts until Go(), and exits at the second signal. It
  // reports the first signal only when it is ready for the second.
  CommandOnlyTest() {
    folder_.Write("task", absl::StrCat("trap 'echo task was signalled; exit' TERM HUP INT\n",
                                       "echo task works\n", kAwaitGo, "\necho task is done\n"));
    folder_.Write("service",
                  "trap 'trap \"echo second signal; exit 0\" TERM HUP INT; echo first signal' "
                  "TERM HUP INT\n"
                  "env --default-signal=INT sh task &\n"
                  "while [ -e service ]; do sleep 0.05; done\n");
  }

  // `how` is a command of the program, with options.
  Process& StartService(const std::string& how) {
    Process& holder =
        StartHost({}, "exec \"$1\" " + how + " --signal-command-only job -- sh service 2>&1");
    EXPECT_TRUE(Logs(holder, "task works"));
    return holder;
  }

  static void EndService(Process& holder, int signal) {
    holder.Signal(signal);
    ASSERT_TRUE(Logs(holder, "first signal"));
    holder.Signal(signal);
    ASSERT_TRUE(Logs(holder, "second signal"));
  }

  // `signal` is the one by which the program must end, or 0.
  void ExpectTheTaskIsAwaited(Process& holder, int signal = 0) {
    ASSERT_TRUE(Logs(holder, "the lock is kept for its process"));
    EXPECT_EQ(server_.Command({"EXISTS", "lock:job"}), "1");
    Go();
    const Finished end = holder.Wait();
    EXPECT_EQ(end.exit_status, signal == 0 ? 0 : -1) << end;
    EXPECT_EQ(end.signal, signal) << end;
    EXPECT_THAT(end.out, AllOf(HasSubstr("task is done"), Not(HasSubstr("signalled"))));
    EXPECT_EQ(server_.Command({"EXISTS", "lock:job"}), "0");
  }
};

class CommandOnlyTableTest : public CommandOnlyTest,
                             public ::testing::WithParamInterface<std::tuple<const char*, int>> {};

TEST_P(CommandOnlyTableTest, AnOrphanedTaskOutlastsTheGraceUnderTheLock) {
  const auto& [how, signal] = GetParam();
  Process& holder = StartService(absl::StrCat(how, " --grace 10ms"));
  EndService(holder, signal);
  const bool is_job = std::string_view(how).starts_with("run --once-per");
  ExpectTheTaskIsAwaited(holder, is_job ? signal : 0);  // A job that was stopped is no success.
}

INSTANTIATE_TEST_SUITE_P(All, CommandOnlyTableTest,
                         ::testing::Combine(::testing::Values("run", "elect", "run --once-per 2s"),
                                            ::testing::Values(SIGTERM, SIGINT)));

TEST_F(CommandOnlyTest, TheTaskIsAwaitedIfTheCommandDiesOfSighup) {
  folder_.Write("service", "sh task &\nwait\n");
  Process& holder = StartService("elect --grace 10ms");
  holder.Signal(SIGHUP);
  ASSERT_TRUE(Logs(holder, "the lock is kept for its process"));
  Go();
  EXPECT_THAT(holder.Wait().out, AllOf(HasSubstr("task is done"), Not(HasSubstr("signalled"))));
}

TEST_F(CommandOnlyTest, ACrashAfterAReloadStopsTheTaskAndFreesTheLock) {
  folder_.Write("service",
                "trap 'echo reloaded' HUP\nsh task &\n"
                "until [ -e crash ]; do sleep 0.05; done\nkill -KILL $$\n");
  Process& holder = StartService("elect");
  holder.Signal(SIGHUP);
  ASSERT_TRUE(Logs(holder, "reloaded"));
  folder_.Write("crash", "");
  ASSERT_TRUE(Logs(holder, "task was signalled"));
  EXPECT_EQ(holder.Wait().exit_status, 128 + SIGKILL);
  EXPECT_EQ(server_.Command({"EXISTS", "lock:job"}), "0");
}

TEST_F(CommandOnlyTest, ALostLockStopsTheTaskThatIsAwaited) {
  Process& holder = StartService("elect --ttl 4s");
  EndService(holder, SIGTERM);
  server_.Command({"DEL", "lock:job"});
  const Finished end = holder.Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.out, HasSubstr("task was signalled"));
}

TEST_F(CommandOnlyTest, AJobHasTheSameSetting) {
  WriteJobs("job: {every: 1s, command: [sh, service], grace: 10ms, signalCommandOnly: true}");
  Process& host = StartHost({"--stop-timeout", "10ms"});
  ASSERT_TRUE(Logs(host, "task works"));
  EndService(host, SIGTERM);
  ExpectTheTaskIsAwaited(host);
}

TEST_F(CommandOnlyTest, TheProgramOfAShellLineIsTheCommand) {
  folder_.Write("parent", "echo $A $(cat /proc/$PPID/comm)\n");
  const std::pair<std::string, std::string> outputs[] = {
      {"sh parent", "lock-watchdog\n"},
      {"cd . && A='a b' sh parent 2>&1 # comment", "a b lock-watchdog\n"},
      {"exec sh parent", "lock-watchdog\n"},
      {"$BIN/sh parent", "lock-watchdog\n"},
      {"${BIN}/sh parent", "lock-watchdog\n"},
      {"\\\"$BIN\\\"/sh parent", "lock-watchdog\n"},
      {"sh parent; echo more", "sh\nmore\n"},
      {"echo builtin", "builtin\n"}};
  env_.push_back("BIN=/bin");
  for (const auto& [line, output] : outputs) {
    WriteJobs("job: {every: 1h, signalCommandOnly: true, command: \"" + line + "\"}");
    EXPECT_EQ(RunJobNow().out, output) << line;
  }
}

TEST_F(CommandOnlyTest, ALineThatGetsNoExecIsReported) {
  constexpr char kWarning[] = "jobs.yaml:1: with signalCommandOnly, a stop reaches only the shell";
  const auto warnings_about = [this](const std::string& command) {
    WriteJobs("job: {cron: '@yearly', signalCommandOnly: true, command: " + command + "}");
    return Run({"schedule", "--check", "jobs.yaml"}).err;
  };
  for (const std::string command : {"[ls]", "ls", "$BIN/work", "'prepare; exec work'"}) {
    EXPECT_EQ(warnings_about(command), "") << command;
  }
  for (const std::string command : {"$WORK", "'prepare; work'", "'work | logger'"}) {
    EXPECT_THAT(warnings_about(command), HasSubstr(kWarning)) << command;
  }
  EXPECT_TRUE(Logs(StartHost(), kWarning));
}

TEST_F(CommandOnlyTest, ATimeoutStillStopsAllOfAJob) {
  folder_.Write("crontab",
                "# holdfast: name=job timeout=2s grace=2s signalCommandOnly=true\n"
                "@yearly cd " +
                    folder_.path() + "; exec sh service\n");
  const Finished end = Run({"jobs", "run", "job", "--file", "crontab"});
  EXPECT_EQ(end.exit_status, 124) << end;
  EXPECT_THAT(end.out, HasSubstr("task was signalled"));
}

}  // namespace
}  // namespace holdfast::testing::command_only_test
