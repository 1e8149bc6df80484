// What `holdfast schedule` passes to its runs, and what it logs about them.
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::job_process_test {
namespace {

using JobProcessTest = SchedulerProgramTest;

// Prints the pid of the job's `holdfast run`, the parent of its watchdog.
constexpr char kWrapperPid[] = "$(cut -d' ' -f4 /proc/$PPID/stat)";

TEST_F(JobProcessTest, EachStartAndEndHasALineOnStderr) {
  WriteJob("echo hello");
  Process& host = StartHost({}, "exec \"$@\"");
  ASSERT_TRUE(Logs(host, "hello\n"));
  const Finished end = Stop(host);
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, MatchesRegex("(hello\n)+"));
  EXPECT_THAT(end.err, StartsWith("holdfast: jobs: 1; time zone: UTC;"));
  EXPECT_THAT(end.err, ContainsRegex("job: the run of [-0-9]+T[:0-9]+Z started"));
  EXPECT_THAT(end.err, ContainsRegex("job: the run of [-0-9]+T[:0-9]+Z succeeded \\(took [0-9]"));
  EXPECT_EQ(Count(end.err, "Z started"), Count(end.out, "hello"));
  EXPECT_EQ(Count(end.err, "Z succeeded"), Count(end.out, "hello"));
}

TEST_F(JobProcessTest, TheSchedulerFollowsARotatedPassword) {
  const auto configure = [this](const std::string& password) {
    const std::string text =
        "maxTtl: 3s\nnodes: ['" + server_.url("cron:" + password + "@") + "']\n";
    std::filesystem::rename(folder_.Write("new.yaml", text), folder_.File("holdfast.yaml"));
  };
  server_.Command({"ACL", "SETUSER", "cron", "on", ">old", ">new", "~*", "&*", "+@all"});
  configure("old");
  env_ = {};
  Process& host =
      Schedule("[ ! -e go ] || echo afterwards", "ttl: 3s", {"--config", "holdfast.yaml"});
  ASSERT_TRUE(Logs(host, "succeeded"));
  folder_.Write("holdfast.yaml", "nodes: [");
  ASSERT_TRUE(Logs(host, "until its configuration is corrected"));
  configure("new");
  server_.Command({"ACL", "SETUSER", "cron", "<old"});
  server_.Command({"CLIENT", "KILL", "USER", "cron"});
  Go();
  EXPECT_TRUE(Logs(host, "afterwards"));
}

TEST_F(JobProcessTest, TheRestartCheckNamesRunsThatAreWaiting) {
  Nodes nodes(3);
  env_ = {"HOLDFAST_NODES=" + PatientUrls(nodes)};
  for (const auto& node : nodes) {
    node->Command({"SET", "holdfast:fired:lock:job", "1000:::1000::closed:"});
    node->Command({"SET", "holdfast:job:lock:job", "schedule:9:1:1000:0:UTC @every 3600s"});
  }
  const Finished end = Run({"doctor", "--can-restart", "-w", "20s"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.err, HasSubstr("a scheduler: job. Such a run is lost"));
}

TEST_F(JobProcessTest, ACommandsStatusIsNotTakenForHoldfasts) {
  Process& host = Schedule("mkdir once 2>/dev/null && exit 75; exit 74");
  EXPECT_TRUE(Logs(host, "failed: its command exited with 75"));
  EXPECT_TRUE(Logs(host, "failed: its command exited with 74"));
}

TEST_F(JobProcessTest, WithJsonEachLineIsAnObjectAlsoThoseAboutALoss) {
  Process& host = Schedule("touch up; exec sleep 60", "ttl: 3s", {"--json"});
  ASSERT_TRUE(Appears("up"));
  ASSERT_TRUE(Logs(host, R"("event":"skipped")"));
  server_.Command({"DEL", "lock:job"});
  ASSERT_TRUE(Logs(host, "its lock was lost"));
  std::map<std::string, Json> first;
  const std::string lines = host.out().substr(0, host.out().rfind('\n'));
  for (const auto line : absl::StrSplit(lines, '\n')) {
    const Json event = Json::parse(line.begin(), line.end());
    EXPECT_THAT(event.value("time", ""), MatchesRegex("[-0-9]+T[:0-9]+\\.[0-9]{3}Z"));
    first.emplace(event["event"].get<std::string>(), event);
  }
  EXPECT_EQ(first["ready"]["zone"], "UTC");
  EXPECT_EQ(first["start"]["job"], "job");
  EXPECT_EQ(first["end"]["planned"], first["start"]["planned"]);
  EXPECT_EQ(first["end"]["result"], "lost");
  EXPECT_GT(first["end"]["duration_ms"], 0);
  EXPECT_EQ(first["skipped"]["reason"], "the previous run was still in progress");
}

TEST_F(JobProcessTest, RunsOfOtherHostsAreLoggedOnlyOnRequest) {
  WriteJobs("job: {every: 1s, command: [only-here]}");
  Process& quiet = StartHost();
  Process& verbose = StartHost({"--verbose"});
  ASSERT_TRUE(Logs(quiet, "cannot start"));
  ASSERT_TRUE(Logs(verbose, "cannot start"));
  std::filesystem::create_symlink("/bin/true", folder_.File("only-here"));
  StartHost({"--owner", "third"}, "PATH=. exec \"$@\"");
  EXPECT_TRUE(Logs(verbose, "was started by third"));
  EXPECT_THAT(Stop(quiet).out, Not(HasSubstr("was started by")));
}

TEST_F(JobProcessTest, ARunWhoseProcessDiesIsLogged) {
  Process& host = Schedule(std::string("kill -KILL ") + kWrapperPid + "; sleep 60");
  EXPECT_TRUE(Logs(host, "has no result: its holdfast process was ended by signal 9"));
}

TEST_F(JobProcessTest, ARunOutlivesItsSchedulerAndRecordsItsEnd) {
  Process& host = Schedule(std::string("echo up; ") + kAwaitGo + "; exit 3");
  ASSERT_TRUE(Logs(host, "up\n"));
  host.Signal(SIGKILL);
  ASSERT_TRUE(Eventually([&] { return !Running(host.pid()); }));
  EXPECT_EQ(server_.Command({"EXISTS", "lock:job"}), "1");
  Go();
  EXPECT_TRUE(Eventually(
      [&] { return Count(server_.Command({"GET", "holdfast:job:lock:job"}), "exit 3") == 1; }));
}

TEST_F(JobProcessTest, SecretsAndTheChannelReachNeitherArgumentsNorTheCommand) {
  server_.Command({"ACL", "SETUSER", "cron", "on", ">s3\\cret", "~*", "&*", "+@all"});
  Process& host =
      Schedule("tr '\\0' ' ' </proc/$PPID/cmdline; unset KEY; env; ls -l /proc/$$/fd; echo done",
               "env: {KEY: hush}", {"--nodes", server_.url("cron:s3\\cret@")});
  ASSERT_TRUE(Logs(host, "done\n"));
  EXPECT_THAT(host.out(), AllOf(HasSubstr("--once-at"), Not(HasSubstr("cret@")),
                                Not(HasSubstr("hush")), Not(HasSubstr("socket:"))));
}

TEST_F(JobProcessTest, NewInstallationAppliesOnlyWhenTheSchedulerStarts) {
  server_.Command({"DEL", "holdfast:guard"});
  const std::string file = folder_.Write("holdfast.yaml", "newInstallation: true\n");
  Process& host = Schedule("echo ran", "", {"--config", file, "--nodes", server_.url()});
  ASSERT_TRUE(Logs(host, "ran\n"));
  server_.Kill();
  server_.RestartEmpty();
  ASSERT_TRUE(Eventually([&] { return server_.Command({"EXISTS", "holdfast:guard"}) == "1"; }));
  EXPECT_TRUE(Logs(host, "another "));
}

TEST_F(JobProcessTest, OnlyTheSchedulerWarnsAboutTheServers) {
  server_.Command({"CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru"});
  Process& host = Schedule("mkdir once 2>&- || echo again");
  ASSERT_TRUE(Logs(host, "again\n"));
  EXPECT_EQ(Count(Stop(host).out, "warning: "), 1) << host.out();
}

TEST_F(JobProcessTest, ThePrefixIsOnEachLineOfBothStreams) {
  WriteJob("printf a; sleep 0.05; echo b; echo; echo c >&2; head -c 70000 /dev/zero | tr '\\0' x");
  Process& host = StartHost({"--prefix-output"}, "exec \"$@\"");
  ASSERT_TRUE(Logs(host, "job | ab\n"));
  const Finished end = Stop(host);
  EXPECT_TRUE(end.out.starts_with("job | ab\njob | \njob | " + std::string(65'536, 'x') +
                                  "\njob | " + std::string(70'000 - 65'536, 'x') + "\n"));
  EXPECT_THAT(end.err, HasSubstr("\njob | c\n"));
}

TEST_F(JobProcessTest, ABackgroundProcessKeepsItsPrefixAndDoesNotDelayTheEnd) {
  Process& host = Schedule(std::string("mkdir once 2>&- || exit; (") + kAwaitGo + "; echo later) &",
                           "", {"--prefix-output"});
  ASSERT_TRUE(Logs(host, "succeeded"));
  Go();
  EXPECT_TRUE(Logs(host, "job | later\n"));
}

// Each try fills the pipe, and has lines for the log.
TEST_F(JobProcessTest, ASlowReaderDoesNotCostTheLock) {
  WriteJob("touch up; mkdir once && exec yes",
           "ttl: 2s, timeout: 300ms, retries: 1, retryDelay: 3s");
  Process& host = StartHost({"--prefix-output"},
                            std::string("mkfifo pipe; (") + kAwaitGo +
                                "; grep -v ' | y'; echo EOF) <pipe & exec \"$@\" >pipe 2>&1");
  ASSERT_TRUE(Appears("up"));
  const std::string holder = server_.Command({"GET", "lock:job"});
  EXPECT_FALSE(Eventually([&] { return server_.Command({"GET", "lock:job"}) != holder; },
                          std::chrono::milliseconds(2'500)));
  Go();
  ASSERT_TRUE(Eventually([&] { return FirstResult() == "exit 1"; }));
  Stop(host);
  // The reader outlives the scheduler.
  EXPECT_TRUE(Eventually([&] { return host.Wait().out.ends_with("EOF\n"); }));
  EXPECT_THAT(host.out(), AllOf(HasSubstr("try 2 of 2"), Not(HasSubstr("lost"))));
}

}  // namespace
}  // namespace holdfast::testing::job_process_test
