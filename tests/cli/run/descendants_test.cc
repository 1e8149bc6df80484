// No process of a stopped command outlives its lock, whatever its process group or session.
#include "cli/program.h"

namespace holdfast::testing::descendants_test {
namespace {

// A line of a job's script that starts `sh worker` outside the script's process group.
struct Escape {
  const char* name;
  const char* line;
};

const Escape kEscapes[] = {
    {"Timeout", "timeout 200 sh worker &"},
    {"Setsid", "setsid sh worker &"},
    {"DoubleFork", "(setsid sh -c 'sh worker &' &)"},
    {"JobControl", "bash -c 'set -m; sh worker & wait' &"},
    // Each generation has a new pid and a new session, and its parent has exited.
    {"ForkLoop",
     "perl -MPOSIX -e '$SIG{TERM} = q(IGNORE) if -e q(stubborn); while (open F, q(>>log)) { "
     "print F qq(old\\n); close F; exit if fork; setsid; select undef, undef, undef, 0.002 }'"},
};

class DescendantsTest : public ::testing::Test {
 protected:
  // Workers exit when the folder is gone, so that a failed test leaves none behind.
  DescendantsTest() {
    folder_.Write("worker",
                  "[ -e stubborn ] && trap '' TERM\n"
                  "while echo old >>log; do sleep 0.02; done\n");
  }

  // Returns the job's script. Only its first start works. All its processes share a file lock.
  std::string Job(const std::string& lines) const {
    return folder_.Write("job", "cd " + folder_.path() + "; mkdir once 2>/dev/null || exit 0\n" +
                                    "exec 9>alive; flock 9\n" + lines + "\n");
  }

  // Starts the program as a user whose permissions the test can revoke. Sends stderr to stdout.
  std::unique_ptr<Process> Start(const Words& arguments, const Words& launcher = {}) {
    server_.Command({"ACL", "SETUSER", "old", "on", ">pw", "~*", "&*", "+@all"});
    Words argv = {"sh", "-c", "exec \"$0\" \"$@\" 2>&1"};
    argv.insert(argv.end(), launcher.begin(), launcher.end());
    for (const std::string& word : ProgramWith(arguments)) argv.push_back(word);
    return std::make_unique<Process>(argv, Words{"HOLDFAST_NODES=" + server_.url("old:pw@")});
  }

  std::unique_ptr<Process> StartJob(const std::string& command, const std::string& lines,
                                    const Words& launcher = {}) {
    auto started = Start({command, "--grace=1s", "job", "--", "sh", Job(lines)}, launcher);
    EXPECT_TRUE(Eventually([&] { return !Log().empty(); })) << started->out();
    return started;
  }

  std::unique_ptr<Process> StartNextHolder() {
    const std::string check = "cd " + folder_.path() + "; echo new >>log; flock -n alive true";
    return std::make_unique<Process>(
        ProgramWith({"run", "--nodes", server_.url(), "job", "--", "sh", "-c", check}));
  }

  void ExpectItWasAlone(Process& next_holder) {
    const Finished end = next_holder.Wait();
    EXPECT_EQ(end.exit_status, 0) << "a process of the old holder was alive: " << end;
    EXPECT_EQ(Log().back(), "new") << "the old holder wrote after the next one";
  }

  bool JobLives() const {
    return Process({"flock", "-n", folder_.File("alive"), "true"}).Wait().exit_status != 0;
  }

  // The owner of a lock is "host:pid user command".
  pid_t Wrapper() {
    const std::string value = server_.Command({"GET", "lock:job"});
    return std::stoi(value.substr(value.rfind(':') + 1));
  }

  Words Log() const {
    Words lines;
    std::ifstream file(folder_.File("log"));
    for (std::string line; std::getline(file, line);) lines.push_back(line);
    return lines;
  }

  RedisServer server_;
  TempDir folder_;
};

using Cell = std::tuple<std::string, std::string, Escape>;  // Command, cause of the stop, escape.

class StopTableTest : public DescendantsTest, public ::testing::WithParamInterface<Cell> {
 protected:
  std::unique_ptr<Process> StartHolder(const std::string& command, const std::string& job,
                                       bool max_hold) {
    if (command != "schedule") {
      Words words = {command, "--ttl=5s", "job", "--", "sh", job};
      if (max_hold) words.insert(words.begin() + 1, "--max-hold=5s");
      return Start(words);
    }
    RunAlone({"doctor", "--nodes", server_.url()});
    return Start(
        {"schedule", folder_.Write("jobs.yaml", "jobs: {job: {every: 1s, ttl: 5s, command: sh " +
                                                    job + (max_hold ? ", maxHold: 5s}}" : "}}"))});
  }
};

TEST_P(StopTableTest, NoWriteOfTheOldHolderFollowsTheNextHolders) {
  const auto& [command, cause, escape] = GetParam();
  // After a loss, SIGKILL comes only 250 ms before the next holder: too little on a busy host.
  if (cause != "Loss") folder_.Write("stubborn", "");
  const auto holder =
      StartHolder(command, Job(std::string(escape.line) + "\nsleep 200"), cause == "MaxHold");
  ASSERT_TRUE(Eventually([&] { return !Log().empty(); })) << holder->Wait({});
  const pid_t wrapper = cause == "Sigkill" ? Wrapper() : 0;
  const auto next = StartNextHolder();
  if (cause == "Loss") server_.Command({"ACL", "SETUSER", "old", "-@all"});
  if (cause == "Sigkill") kill(wrapper, SIGKILL);
  if (cause == "Sigterm") holder->Signal(SIGTERM);
  if (cause == "Sigterm" && command == "schedule") {
    ASSERT_TRUE(holder->WaitForOutput("stopping"));
    holder->Signal(SIGTERM);
  }
  ExpectItWasAlone(*next);
}

std::vector<Cell> AllCells() {
  std::vector<Cell> cells;
  for (const std::string command : {"run", "elect", "schedule"}) {
    for (const std::string cause : {"Loss", "MaxHold", "Sigterm", "Sigkill"}) {
      if (command == "elect" && cause == "MaxHold") continue;  // It has no such option.
      for (const Escape& escape : kEscapes) cells.emplace_back(command, cause, escape);
    }
  }
  return cells;
}

// Keeps addresses out of the names of the tests.
[[maybe_unused]] void PrintTo(const Escape& escape, std::ostream* out) { *out << escape.name; }

INSTANTIATE_TEST_SUITE_P(All, StopTableTest, ::testing::ValuesIn(AllCells()), [](const auto& cell) {
  return std::get<0>(cell.param) + std::get<1>(cell.param) + std::get<2>(cell.param).name;
});

TEST_F(DescendantsTest, NoneLivesWhenTheCommandIsReportedAsStopped) {
  folder_.Write("stubborn", "");
  const auto run = Start({"run", "--ttl=5s", "job", "--", "sh",
                          Job("for i in $(seq 100); do setsid sleep 200 & done\n"
                              "setsid sh worker")});
  ASSERT_TRUE(Eventually([&] { return !Log().empty(); }));
  server_.Command({"DEL", "lock:job"});
  ASSERT_TRUE(run->WaitForOutput("the command was stopped"));
  EXPECT_FALSE(JobLives());
}

TEST_F(DescendantsTest, EachGetsOneSigtermAndTimeToCleanUp) {
  folder_.Write("worker",
                "trap 'echo term >>log' TERM; echo up >>log\n"
                "until [ -e done ] || [ ! -e log ]; do sleep 0.02; done; echo clean >>log\n");
  const auto run =
      Start({"run", "--ttl=30s", "--grace=14s", "job", "--", "sh", Job("setsid sh worker & wait")});
  ASSERT_TRUE(Eventually([&] { return !Log().empty(); }));
  run->Signal(SIGTERM);
  ASSERT_TRUE(Eventually([&] { return Log().size() == 2; }));
  EXPECT_EQ(RunAlone({"inspect", "-q", "--nodes", server_.url(), "job"}).exit_status, 1);
  folder_.Write("done", "");
  EXPECT_EQ(run->Wait().signal, SIGTERM);
  EXPECT_EQ(Log(), (Words{"up", "term", "clean"}));
}

TEST_F(DescendantsTest, OfANestedSchedulerAreLeftToItsOwnShutdown) {
  const std::string job =
      Job("echo up >>log; until [ -e done ] || [ ! -e log ]; do sleep 0.02; done\n"
          "echo finished >>log");
  const auto leader =
      Start({"elect", "scheduler", "--", HOLDFAST_PROGRAM, "schedule",
             folder_.Write("jobs.yaml", "jobs: {job: {every: 1s, command: sh " + job + "}}")});
  ASSERT_TRUE(Eventually([&] { return !Log().empty(); }));
  leader->Signal(SIGTERM);
  ASSERT_TRUE(leader->WaitForOutput("stopping"));
  folder_.Write("done", "");
  EXPECT_EQ(leader->Wait().exit_status, 0);
  EXPECT_EQ(Log(), (Words{"up", "finished"}));
}

TEST_F(DescendantsTest, AreStoppedIfTheCommandHandlesTheSignalAndExits) {
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) {
    Process({"rm", "-rf", folder_.File("once"), folder_.File("log")}).Wait();
    const auto run = StartJob("run", "trap 'exit 3' TERM INT HUP; setsid sh worker & wait");
    run->Signal(signal);
    EXPECT_EQ(run->Wait().exit_status, 3);
    EXPECT_FALSE(JobLives()) << "signal " << signal;
  }
}

TEST_F(DescendantsTest, StayIfACommandOfRunEndsByItself) {
  const auto run = StartJob("run", "sh worker & setsid sh worker &");
  EXPECT_EQ(run->Wait().exit_status, 0);
  const std::size_t lines = Log().size();
  EXPECT_TRUE(Eventually([&] { return Log().size() > lines + 4; }));
}

TEST_F(DescendantsTest, OfACrashedLeaderEndBeforeTheNextLeaderBegins) {
  folder_.Write("stubborn", "");
  const auto leader = StartJob("elect",
                               "sh worker & until [ -e crash ]; do sleep 0.02; done\n"
                               "kill -KILL $$");
  const auto next = StartNextHolder();
  folder_.Write("crash", "");
  ExpectItWasAlone(*next);
  const Finished end = leader->Wait();
  EXPECT_EQ(end.exit_status, 128 + SIGKILL) << end;
  EXPECT_THAT(end.out, HasSubstr("job: killing the processes that the command left behind"));
}

// The `sleep` stands for a shell's `exec > >(tee log)`: a child that is not the command's.
TEST_F(DescendantsTest, AreKilledIfTheWatchdogIsKilled) {
  const auto run = StartJob("run", "echo $PPID >watchdog; setsid sh worker",
                            {"sh", "-c", "sleep 200 & echo $!; exec \"$0\" \"$@\""});
  pid_t watchdog = 0;
  ASSERT_TRUE(std::ifstream(folder_.File("watchdog")) >> watchdog);
  kill(watchdog, SIGKILL);
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.out, HasSubstr("the watchdog process ended; the command was stopped"));
  EXPECT_FALSE(JobLives());
  const pid_t bystander = std::stoi(end.out);
  ASSERT_TRUE(Running(bystander));
  kill(bystander, SIGKILL);
}

TEST_F(DescendantsTest, AreKilledIfTheWrappersProcessGroupIsKilled) {
  const auto run = StartJob("run", "setsid sh worker", {"setsid"});
  kill(-run->pid(), SIGKILL);
  EXPECT_TRUE(Eventually([&] { return !JobLives(); }));
}

// The numbers in /proc are not those that kill(2) takes.
TEST_F(DescendantsTest, AreFoundInTheProcOfAnOuterPidNamespace) {
  if (Process({"unshare", "--pid", "--fork", "true"}).Wait().exit_status != 0) {
    GTEST_SKIP() << "no permission to make a namespace";
  }
  const auto run = StartJob("run", "setsid sh worker", {"unshare", "--pid", "--kill-child"});
  server_.Command({"DEL", "lock:job"});
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.out, Not(HasSubstr("the lock is kept")));
}

}  // namespace
}  // namespace holdfast::testing::descendants_test
