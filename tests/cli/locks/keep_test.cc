// `holdfast acquire --keep`.
#include <sys/un.h>

#include "cli/program.h"

namespace holdfast::testing::keep_test {
namespace {

class KeepTest : public ProgramTest {
 protected:
  // Runs a script in which $keep takes the lock `a` for the script.
  std::unique_ptr<Process> StartScript(const std::string& script) {
    const std::string keep = "keep='" HOLDFAST_PROGRAM " acquire --ttl 2s --keep '$$' a'\n";
    return std::make_unique<Process>(Words{"sh", "-c", keep + script}, Env());
  }

  // Whether a process is taking or keeping a lock for `script`.
  static bool HasBackgroundHolder(pid_t script) {
    const std::string option = "--keep" + std::string(1, '\0') + std::to_string(script);
    for (const auto& process : std::filesystem::directory_iterator("/proc")) {
      std::ostringstream words;
      words << std::ifstream(process.path() / "cmdline").rdbuf();
      if (words.str().find(option) != std::string::npos) return true;
    }
    return false;
  }

  static std::string TextOf(const std::string& path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
  }

  bool IsHeld() { return Run({"inspect", "-q", "a"}).exit_status == 1; }
};

TEST_F(KeepTest, ALockLastsUntilTheScriptEnds) {
  const auto script = StartScript("$keep >/dev/null; sleep 3; echo up; exec sleep 60");
  ASSERT_TRUE(script->WaitForOutput("up"));
  EXPECT_TRUE(IsHeld()) << "the lease was for 2 s";
  EXPECT_TRUE(HasBackgroundHolder(script->pid()));
  EXPECT_THAT(Run({"inspect", "a"}).out, HasSubstr(":" + std::to_string(script->pid()) + " "));
  script->Signal(SIGKILL);
  EXPECT_TRUE(Freed("a"));
}

// A shell waits until every writer has closed the pipe.
TEST_F(KeepTest, TheShellGetsAllOutputAtOnce) {
  const Finished end =
      StartScript("text=$($keep 2>&1); echo \"$text\"; $keep -n 2>&1 >/dev/null | cat; echo done")
          ->Wait();
  EXPECT_THAT(end.out, AllOf(HasSubstr("\nholdfast: acquired a, fence "),
                             HasSubstr(", kept until process "), HasSubstr("\ndone\n")))
      << end;
}

TEST_F(KeepTest, AScriptMayReleaseTheLock) {
  const Finished end = StartScript("token=$($keep) || exit\n" HOLDFAST_PROGRAM
                                   " release a $token && sleep 1 && echo alive")
                           ->Wait();
  EXPECT_EQ(end.out, "alive\n") << end;
  // A node that connects late to `release` keeps its key.
  EXPECT_LT(nodes_.CountWith("lock:a"), 2) << "its background holder took it anew";
}

TEST_F(KeepTest, AScriptMayReleaseTheLockAlsoWhileANodeIsDown) {
  ASSERT_EQ(Run({"doctor"}).exit_status, 0);
  nodes_[0].Kill();
  const Finished end = StartScript("token=$($keep) || exit\n" HOLDFAST_PROGRAM
                                   " release a $token && sleep 1 && echo alive")
                           ->Wait();
  EXPECT_EQ(end.out, "alive\n") << end;
}

// Every user of the host can see the background holder's socket.
TEST_F(KeepTest, ASilentCallerDoesNotStopTheBackgroundHolder) {
  const auto script = StartScript("token=$($keep); echo $token; sleep 3; echo up; exec sleep 60");
  ASSERT_TRUE(script->WaitForOutput("\n"));
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  const std::string name = "holdfast-keep-" + script->out().substr(0, 16);
  name.copy(address.sun_path + 1, name.size());
  const int caller = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  ASSERT_TRUE(caller >= 0);
  const std::size_t size = offsetof(sockaddr_un, sun_path) + 1 + name.size();
  ASSERT_EQ(connect(caller, reinterpret_cast<const sockaddr*>(&address), size), 0);
  EXPECT_TRUE(script->WaitForOutput("up"));
  EXPECT_TRUE(IsHeld()) << "the lease was for 2 s";
  close(caller);
}

class LostKeepTest : public KeepTest, public ::testing::WithParamInterface<const char*> {};

TEST_P(LostKeepTest, EndsTheScriptAndSaysWhy) {
  UseDefaultTimeout();
  const auto script = StartScript("$keep >/dev/null; echo up; exec sleep 60");
  ASSERT_TRUE(script->WaitForOutput("up"));
  if (GetParam() == std::string("break")) {
    ASSERT_EQ(Run({"break", "--yes", "a"}).exit_status, 0);
  }
  for (const auto& node : nodes_) {
    if (GetParam() == std::string("flush")) node->Command({"FLUSHALL"});
    if (GetParam() == std::string("stop")) node->Stop();
  }
  const Finished end = script->Wait();
  EXPECT_EQ(end.signal, SIGTERM) << end;
  EXPECT_THAT(end.err, HasSubstr("lost a, and ends process " + std::to_string(script->pid())));
  for (const auto& node : nodes_) node->Continue();
}

INSTANTIATE_TEST_SUITE_P(By, LostKeepTest, ::testing::Values("break", "flush", "stop"),
                         [](const auto& by) { return std::string(by.param); });

// Returns the process ID that a script has printed after `label`.
pid_t PidAfter(const std::string& label, const std::string& output) {
  return std::stoi(output.substr(output.find(label) + label.size()));
}

TEST_F(KeepTest, ALossEndsOnlyTheDescendantsThatStartedUnderTheLock) {
  const auto script = StartScript(
      "sleep 60 >&- 2>&- & echo earlier $!; $keep >/dev/null\n"
      "setsid sleep 60 & echo other session $!\n"
      "sleep 60 & echo suspended $!; kill -STOP $!\n"
      "sh -c 'sleep 60 & echo grandchild $! up; wait'; echo went on");
  ASSERT_TRUE(script->WaitForOutput("up"));
  const std::string output = script->out();
  ASSERT_EQ(Run({"break", "--yes", "a"}).exit_status, 0);
  for (const std::string label : {"other session", "suspended", "grandchild"}) {
    EXPECT_TRUE(Eventually([&] { return !Running(PidAfter(label, output)); })) << label;
  }
  EXPECT_TRUE(Eventually([&] { return !HasBackgroundHolder(script->pid()); }));
  EXPECT_TRUE(Running(PidAfter("earlier", output)));
  SendSignal(PidAfter("earlier", output), SIGKILL);
  EXPECT_THAT(script->Wait().out, Not(HasSubstr("went on")));
}

// A shell runs a trap only when its current command has ended.
TEST_F(KeepTest, ALossLetsTheScriptCleanUp) {
  const auto script = StartScript(
      "trap 'sleep 0.1 && echo cleaned; exit 5' TERM; $keep >/dev/null\n"
      "sh -c 'echo up; exec sleep 600'");
  ASSERT_TRUE(script->WaitForOutput("up"));
  ASSERT_EQ(Run({"break", "--yes", "a"}).exit_status, 0);
  const Finished end = script->Wait();
  EXPECT_EQ(end.exit_status, 5) << end;
  EXPECT_EQ(end.out, "up\ncleaned\n");
}

TEST_F(KeepTest, ALossThatOnlyTheReleaseRevealsGoesToTheLogFile) {
  const TempDir folder;
  const std::string log = folder.Write("log", "");
  StartScript("export HOLDFAST_MIN_TTL=30s; exec 2>" + log +
              "; $keep >/dev/null; " HOLDFAST_PROGRAM " break --yes a")
      ->Wait();
  EXPECT_TRUE(Eventually([&] { return TextOf(log).find("lost a before") != std::string::npos; }))
      << TextOf(log);
}

TEST_F(KeepTest, TheScriptsOutputDoesNotOverwriteTheReportOfALoss) {
  const TempDir folder;
  const std::string log = folder.Write("log", "");
  const auto script = StartScript("exec 2>" + log +
                                  "; trap 'printf %0200d 0 >&2; exit' TERM\n"
                                  "$keep >/dev/null; sh -c 'echo up; exec sleep 600'");
  ASSERT_TRUE(script->WaitForOutput("up"));
  ASSERT_EQ(Run({"break", "--yes", "a"}).exit_status, 0);
  script->Wait();
  EXPECT_THAT(TextOf(log), HasSubstr("lost a, and ends process"));
}

TEST_F(KeepTest, WithoutTheProcessNothingIsTaken) {
  const Finished end = Run({"acquire", "--keep", "4194304", "a"});
  EXPECT_EQ(end.exit_status, 64) << end;
  EXPECT_THAT(end.err, HasSubstr("--keep: process 4194304: No such process"));
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

// The signal goes to the process that the caller knows, but its child waits for the lock.
TEST_F(KeepTest, ASignalOrTheEndOfTheProcessEndsTheWait) {
  ASSERT_EQ(Run({"acquire", "--ttl", "30s", "a"}).exit_status, 0);
  for (const int signal : {SIGINT, SIGTERM, SIGKILL, 0}) {
    Process script({"sleep", "600"});
    Process waiter({"sh", "-c", "exec $0 acquire --keep $1 a 2>&1", HOLDFAST_PROGRAM,
                    std::to_string(script.pid())},
                   Env());
    ASSERT_TRUE(waiter.WaitForOutput("waiting for a"));
    signal == 0 ? script.Signal(SIGKILL) : waiter.Signal(signal);
    const Finished end = waiter.Wait();
    const bool exits = signal == SIGTERM || signal == 0;
    EXPECT_EQ(end.exit_status, exits ? 128 + SIGTERM : -1) << end;
    EXPECT_EQ(end.signal, exits ? 0 : signal) << end;
    EXPECT_TRUE(Eventually([&] { return !HasBackgroundHolder(script.pid()); }));
  }
}

TEST_F(KeepTest, TheBackgroundHolderClosesInheritedFiles) {
  const Finished end = StartScript("text=$($keep 7>&1 >/dev/null); echo done")->Wait();
  EXPECT_EQ(end.out, "done\n") << end;
}

TEST_F(KeepTest, ARefusalLeavesNoBackgroundHolderBehind) {
  ASSERT_EQ(Run({"acquire", "--ttl", "30s", "a"}).exit_status, 0);
  const auto script = StartScript("$keep -n");
  EXPECT_EQ(script->Wait().exit_status, 75);
  EXPECT_TRUE(Eventually([&] { return !HasBackgroundHolder(script->pid()); }));
}

}  // namespace
}  // namespace holdfast::testing::keep_test
