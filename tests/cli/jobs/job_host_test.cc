// Jobs in a container, under a service manager, and on a file system that restricts root.
#include <pwd.h>
#include <sys/stat.h>

#include "cli/jobs/scheduler.h"

namespace holdfast::testing::job_host_test {
namespace {

constexpr char kInPod[] = "KUBERNETES_SERVICE_HOST=127.0.0.1";

// Runs "$@" as process 1, without a terminal.
constexpr char kAsProcess1[] =
    "exec unshare --pid --fork --mount-proc --kill-child setsid \"$@\" 2>&1";

class ContainerStopTest : public SchedulerProgramTest {
 protected:
  void SetUp() override {
    const Finished probe = Process({"sh", "-c", kAsProcess1, "sh", "true"}).Wait();
    if (probe.exit_status != 0) GTEST_SKIP() << "no right to make a namespace";
  }

  std::unique_ptr<Process> StartContainer(const Words& arguments) const {
    Words argv = {"sh", "-c", kAsProcess1, "sh"};
    for (const std::string& word : ProgramWith(arguments)) argv.push_back(word);
    return std::make_unique<Process>(argv, env_);
  }

  static void SignalProcess1(const Process& container, int signal) {
    const pid_t parent = container.pid();
    pid_t child = 0;
    std::ifstream(absl::StrCat("/proc/", parent, "/task/", parent, "/children")) >> child;
    SendSignal(child, signal);
  }

  void ExpectSchedulerAwaitsItsJobAfter(int signal) {
    WriteJob(absl::StrCat("echo up; ", kAwaitGo));
    Process& host = StartHost({}, kAsProcess1);
    ASSERT_TRUE(Logs(host, "up\n"));
    SignalProcess1(host, signal);
    ASSERT_TRUE(Logs(host, "stopping, and waiting"));
    Go();
    const Finished end = host.Wait();
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_EQ(FirstResult(), "ok");
  }
};

TEST_F(ContainerStopTest, TheSchedulerStopsOnSigquit) { ExpectSchedulerAwaitsItsJobAfter(SIGQUIT); }

TEST_F(ContainerStopTest, TheSchedulerOfAPodStopsOnSigwinch) {
  env_.emplace_back(kInPod);
  ExpectSchedulerAwaitsItsJobAfter(SIGWINCH);
}

TEST_F(ContainerStopTest, RunAndElectInAPodStopTheirCommandAndTheirWait) {
  env_.emplace_back(kInPod);
  for (const char* const command : {"run", "elect"}) {
    for (const auto& [sent, meant] : {std::pair(SIGQUIT, SIGQUIT), std::pair(SIGWINCH, SIGTERM)}) {
      const Words arguments = {command, "a", "--", "sh", "-c", "ulimit -c 0; echo up; sleep 60"};
      const auto holder = StartContainer(arguments);
      ASSERT_TRUE(Logs(*holder, "up\n"));
      const auto waiter = StartContainer(arguments);
      ASSERT_TRUE(Logs(*waiter, "waiting for a"));
      for (Process* const container : {waiter.get(), holder.get()}) {
        SignalProcess1(*container, sent);
        const Finished end = container->Wait();
        EXPECT_EQ(end.exit_status, 128 + meant) << command << ": " << end;
      }
      EXPECT_EQ(server_.Command({"EXISTS", "lock:a"}), "0");
    }
  }
}

// `docker run` forwards SIGWINCH when the user resizes the window.
TEST_F(ContainerStopTest, SigwinchStopsNothingOutsideOfAPod) {
  if (std::getenv("KUBERNETES_SERVICE_HOST") != nullptr) GTEST_SKIP() << "this is a pod";
  WriteJob("[ ! -e go ] || echo still");
  Process& host = StartHost({}, kAsProcess1);
  ASSERT_TRUE(Logs(host, "succeeded"));
  SignalProcess1(host, SIGWINCH);
  Go();
  // The first of these runs may have started before the signal.
  EXPECT_TRUE(Eventually([&] {
    host.WaitForOutput("no such text", std::chrono::milliseconds(10));
    return Count(host.out(), "still\n") >= 2;
  }));
  SignalProcess1(host, SIGTERM);
}

// `watch` catches no signal, like any command during its start.
TEST_F(ContainerStopTest, AStopSignalThatIsNotCaughtIsNotLost) {
  env_.emplace_back(kInPod);
  ASSERT_EQ(Run({"acquire", "--ttl", "30s", "taken"}).exit_status, 0);
  for (const int signal : {SIGTERM, SIGQUIT, SIGWINCH}) {
    const auto container = StartContainer({"watch"});
    ASSERT_TRUE(Logs(*container, "taken"));
    SignalProcess1(*container, signal);
    const Finished end = container->Wait();
    EXPECT_EQ(end.exit_status, 128 + (signal == SIGQUIT ? SIGQUIT : SIGTERM)) << end;
  }
}

// Runs "$@" with one socket as stdout and stderr, as systemd does, and prints what arrives there.
constexpr char kWithJournal[] = R"(exec perl -MSocket -e '
    socketpair(my $journal, my $output, AF_UNIX, SOCK_STREAM, 0) or die;
    if (fork == 0) { close $output; $| = 1; print while <$journal>; exit }
    open STDOUT, ">&", $output; open STDERR, ">&", $output; exec @ARGV' "$@")";

constexpr char kWritesByName[] =
    "echo a >/dev/stdout; echo b >/dev/stderr; echo c; echo d >&2; echo e >/dev/stdout";
constexpr char kWritten[] = "a\nb\nc\nd\ne\n";

class JobStreamsTest : public SchedulerProgramTest {
 protected:
  void WriteWritingJob(const std::string& keys = "") const {
    WriteJobs(absl::StrCat("job: {every: 1s, dir: /, command: '", kWritesByName, "', ", keys, "}"));
  }

  bool LogFileGets(const std::string& text) const {
    return Eventually([&] { return absl::StrContains(Read("log"), text); });
  }
};

TEST_F(JobStreamsTest, AJobOpensItsStreamsAlthoughTheyAreASocket) {
  WriteWritingJob();
  EXPECT_TRUE(Logs(StartHost({}, kWithJournal), kWritten));
}

TEST_F(JobStreamsTest, SoDoesAJobThatKeepsItsOutputAndItsOnFailure) {
  WriteJob("echo out >/dev/stdout; exit 1",
           "keepOutput: true, onFailure: 'echo hook >/dev/stdout'");
  Process& host = StartHost({}, kWithJournal);
  EXPECT_TRUE(Logs(host, "out\n"));
  EXPECT_TRUE(Logs(host, "hook\n"));
}

TEST_F(JobStreamsTest, SoDoesAJobOfATimer) {
  Process run({"sh", "-c", kWithJournal, "sh", HOLDFAST_PROGRAM, "run", "--once-per", "1m", "job",
               "--", "sh", "-c", kWritesByName},
              env_);
  EXPECT_TRUE(Logs(run, kWritten));
}

TEST_F(JobStreamsTest, AJobThatAUserStartsNoticesThatItsOutputCannotBeWritten) {
  WriteJobs("job: {every: 1h, command: 'seq 2000'}");
  const auto run = [&](const std::string& line) {
    return Process({"sh", "-c", "cd \"$1\"; " + line, HOLDFAST_PROGRAM, folder_.File("")}, env_)
        .Wait();
  };
  const Finished full = run("ulimit -f 1; exec \"$0\" jobs run --file jobs.yaml job >dump");
  EXPECT_THAT(full.err, HasSubstr("failed: its command")) << full;
  if (geteuid() != 0 || getpwnam("daemon") == nullptr) return;
  WriteJobs("endless: {every: 1h, dir: /, user: daemon, command: 'yes'}");
  EXPECT_EQ(run("\"$0\" jobs run --file jobs.yaml endless | head -n 1").exit_status, 0);
}

TEST_F(JobStreamsTest, AJobDoesNotTruncateTheLogFile) {
  folder_.Write("log", "earlier\n");
  WriteWritingJob();
  StartHost({}, "exec \"$@\" >>log 2>&1");
  EXPECT_TRUE(LogFileGets(kWritten)) << Read("log");
  EXPECT_THAT(Read("log"), StartsWith("earlier\n"));
}

TEST_F(JobStreamsTest, SeparateStreamsStaySeparate) {
  WriteWritingJob();
  EXPECT_TRUE(Logs(StartHost({}, "exec \"$@\" 2>log"), "a\nc\ne\n"));
  EXPECT_TRUE(LogFileGets("b\nd\n")) << Read("log");
}

TEST_F(JobStreamsTest, AnotherUserOpensThePipeFileOrSocketOfRoot) {
  if (geteuid() != 0 || getpwnam("daemon") == nullptr) GTEST_SKIP() << "needs root and daemon";
  WriteWritingJob("user: daemon");
  for (const char* const line : {"exec \"$@\" 2>&1", kWithJournal}) {
    Process& host = StartHost({}, line);
    EXPECT_TRUE(Logs(host, kWritten));
    Stop(host);
  }
  StartHost({}, "exec \"$@\" >log 2>&1");
  EXPECT_TRUE(LogFileGets(kWritten)) << Read("log");
}

// Without these capabilities, root is as restricted as on NFS with root_squash.
class PrivateHomeTest : public SchedulerProgramTest {
 protected:
  void SetUp() override {
    const passwd* const user = getpwnam("daemon");
    const bool can_squash = Process({"sh", "-c", kSquashed, "sh", "true"}).Wait().exit_status == 0;
    if (geteuid() != 0 || user == nullptr || !can_squash) GTEST_SKIP() << "needs root and setpriv";
    home_ = folder_.File("home");
    for (const std::string& above : {folder_.path(), folder_.File("..")}) {
      ASSERT_EQ(chmod(above.c_str(), 0711), 0);
    }
    ASSERT_EQ(mkdir(home_.c_str(), 0700), 0);
    const std::string tool = folder_.Write("home/tool", "#!/bin/sh\necho ran in $(pwd)");
    ASSERT_EQ(chmod(tool.c_str(), 0700), 0);
    ASSERT_EQ(chown(tool.c_str(), user->pw_uid, user->pw_gid), 0);
    ASSERT_EQ(chown(home_.c_str(), user->pw_uid, user->pw_gid), 0);
  }

  Finished RunSquashed(const Words& arguments) const {
    Words argv = {"sh", "-c", kSquashed, "sh"};
    for (const std::string& word : ProgramWith(arguments)) argv.push_back(word);
    return Process(argv, env_).Wait();
  }

  // In `keys`, HOME_DIR stands for the private directory.
  Finished RunJobWith(const std::string& keys) const {
    const std::string job = "job: {every: 1h, user: daemon, " + keys + "}";
    WriteJobs(absl::StrReplaceAll(job, {{"HOME_DIR", home_}}));
    return RunSquashed({"jobs", "run", "job", "--file", folder_.File("jobs.yaml")});
  }

  static constexpr char kSquashed[] =
      "exec setpriv --bounding-set=-dac_override,-dac_read_search \"$@\"";

  std::string home_;
};

TEST_F(PrivateHomeTest, TheDirectoryAndTheProgramAreCheckedAsTheUser) {
  for (const char* const keys : {
           "dir: HOME_DIR, command: [./tool]",
           "dir: ~, env: {HOME: HOME_DIR}, command: ~/tool",
           "dir: HOME_DIR, env: {PATH: HOME_DIR}, command: tool",
           "dir: /, command: cd HOME_DIR && ./tool",
       }) {
    const Finished end = RunJobWith(keys);
    EXPECT_EQ(end.out, "ran in " + home_ + "\n") << keys << end;
    const Finished check = RunSquashed({"schedule", "--check", folder_.File("jobs.yaml")});
    EXPECT_THAT(check.err, Not(HasSubstr("cannot start"))) << keys;
  }
}

TEST_F(PrivateHomeTest, OnFailureRunsThereToo) {
  const Finished end = RunJobWith("dir: HOME_DIR, command: exit 1, onFailure: ./tool");
  EXPECT_EQ(end.out, "ran in " + home_ + "\n") << end;
}

TEST_F(PrivateHomeTest, WhatIsMissingThereIsFoundBeforeTheStart) {
  EXPECT_THAT(RunJobWith("dir: HOME_DIR, command: ./nothing").err,
              HasSubstr("cannot execute './nothing': No such file"));
  EXPECT_EQ(RunJobWith("dir: ~, env: {HOME: HOME_DIR/nothing}, command: pwd").out, "/\n");
}

TEST_F(PrivateHomeTest, ADirectoryOfRootInThePathDoesNotHideThatAProgramIsMissing) {
  const std::string of_root = folder_.File("root");
  ASSERT_EQ(mkdir(of_root.c_str(), 0700), 0);
  const Finished end = RunJobWith("dir: /, env: {PATH: " + of_root + "}, command: [nothing]");
  EXPECT_EQ(end.exit_status, 127) << end;
}

}  // namespace
}  // namespace holdfast::testing::job_host_test
