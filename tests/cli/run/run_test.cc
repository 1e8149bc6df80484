// `holdfast run` with working nodes, and with errors at its start.
#include "cli/program.h"

namespace holdfast::testing::run_test {
namespace {

class RunTest : public ProgramTest {
 protected:
  int StatusOf(const Words& arguments) { return Run(arguments).exit_status; }
};

TEST_F(RunTest, PassesTheCommandsStatusOn) {
  EXPECT_EQ(StatusOf({"run", "a", "--", "true"}), 0);
  EXPECT_EQ(StatusOf({"run", "a", "--", "sh", "-c", "exit 7"}), 7);
  EXPECT_EQ(StatusOf({"run", "a", "--", "sh", "-c", "kill -TERM $$"}), 128 + SIGTERM);
  EXPECT_EQ(StatusOf({"run", "a", "--", "sh", "-c", "kill -KILL $$"}), 128 + SIGKILL);
  EXPECT_TRUE(Freed("a"));
}

TEST_F(RunTest, HoldsTheLockWhileTheCommandRuns) {
  const auto held = Start({"run", "a", "--owner", "alice", "--", "sh", "-c", "echo up; sleep 60"});
  ASSERT_TRUE(held->WaitForOutput("up"));
  EXPECT_GE(nodes_.CountWith("lock:a"), 2);
  const Finished refused = Run({"run", "-n", "a", "--", "true"});
  EXPECT_EQ(refused.exit_status, 75) << refused;
  EXPECT_THAT(refused.err, HasSubstr("alice")) << "who holds it";
}

TEST_F(RunTest, HoldsAllOfSeveralNames) {
  const auto held = Start({"run", "a", "b", "--", "sh", "-c", "echo up; sleep 60"});
  ASSERT_TRUE(held->WaitForOutput("up"));
  for (const std::string name : {"a", "b"}) {
    EXPECT_EQ(StatusOf({"run", "-n", "c", name, "--", "true"}), 75) << name;
  }
  EXPECT_TRUE(Freed("c"));
}

TEST_F(RunTest, SignalEndsTheWaitAndLeavesNothing) {
  for (int i = 0; i < 2; ++i) nodes_[i].Command({"SET", "lock:a", "x"});
  const auto run = Start({"run", "a", "--", "echo", "ran"});
  ASSERT_TRUE(Eventually([this] { return nodes_[0].CallsOf("evalsha") > 2; }));
  run->Signal(SIGTERM);
  const Finished end = run->Wait();
  EXPECT_TRUE(end.exit_status == 128 + SIGTERM || end.signal == SIGTERM) << end;
  EXPECT_EQ(end.out, "");
  EXPECT_TRUE(Eventually([this] { return nodes_.CountWith("lock:a") == 2; }));
}

TEST_F(RunTest, SignalsAreForwarded) {
  for (const auto& [signal, name] : {std::pair(SIGTERM, "TERM"), std::pair(SIGINT, "INT"),
                                     std::pair(SIGHUP, "HUP"), std::pair(SIGUSR1, "USR1")}) {
    const auto run = Start({"run", "a", "--", "sh", "-c",
                            "trap 'echo got; exit 3' " + std::string(name) +
                                "; echo up; while :; do sleep 0.05; done"});
    ASSERT_TRUE(run->WaitForOutput("up")) << name;
    run->Signal(signal);
    const Finished end = run->Wait();
    EXPECT_EQ(end.exit_status, 3) << name << ": " << end;
    EXPECT_EQ(end.out, "up\ngot\n") << name;
  }
  EXPECT_TRUE(Freed("a"));
}

// A failed release must not change the exit status of the command.
TEST_F(RunTest, PassesTheStatusOnWhenTheReleaseFails) {
  const TempDir dir;
  const std::string wait = "until [ -e " + dir.File("go") + " ]; do sleep 0.05; done";
  const auto run = Start({"run", "a", "--", "sh", "-c", "echo up; " + wait + "; exit 5"});
  ASSERT_TRUE(run->WaitForOutput("up"));
  for (const auto& node : nodes_) node->Kill();  // The lock may be on any two of them.
  std::ofstream(dir.File("go")).flush();
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 5) << end;
  EXPECT_THAT(end.err, HasSubstr("release"));
}

TEST_F(RunTest, OthersSeeWhoRunsWhat) {
  Words env = Env();
  env.emplace_back("LOGNAME=carol");
  Process run(ProgramWith({"run", "a", "--", "/bin/sh", "-c", "echo up; sleep 30"}), env);
  ASSERT_TRUE(run.WaitForOutput("up"));
  nodes_.CopyToAll("lock:a");
  const std::string holder = ":" + std::to_string(run.pid()) + " carol sh on 3 of 3 nodes";
  EXPECT_THAT(Run({"inspect", "a"}).out, HasSubstr(holder));
}

TEST_F(RunTest, OneAtATime) {
  const TempDir dir;
  const std::string raise = "n=$(cat count 2>/dev/null || echo 0); echo $((n + 1)) > count";
  std::vector<std::unique_ptr<Process>> runs;
  for (int i = 0; i < 6; ++i) {
    runs.push_back(Start({"run", "a", "--", "sh", "-c", "cd " + dir.path() + "; " + raise}));
  }
  for (const auto& run : runs) EXPECT_EQ(run->Wait().exit_status, 0);
  EXPECT_EQ(Process({"cat", dir.File("count")}).Wait().out, "6\n");
}

// `holdfast run` releases the lock even if its connections break just before the command ends.

class BrokenConnection : public ::testing::Test {
 protected:
  // Runs `command` in a shell, where `cli` is redis-cli for the server.
  Finished RunWith(const std::string& command) const {
    const std::string cli =
        "cli() { redis-cli -p " + std::to_string(server_.port()) + " \"$@\"; }; ";
    return Process(ProgramWith({"run", "a", "--ttl", "30s", "--", "sh", "-c", cli + command}),
                   {"HOLDFAST_NODES=" + server_.url()})
        .Wait();
  }

  RedisServer server_;
};

TEST_F(BrokenConnection, IsMadeAnewForTheRelease) {
  const Finished end = RunWith("cli CLIENT KILL TYPE normal >/dev/null");
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.err, IsEmpty());
  EXPECT_EQ(server_.Command({"EXISTS", "lock:a"}), "0");
}

// The command ends as soon as the server has closed the connection of `run`, or after some seconds.
TEST_F(BrokenConnection, IsMadeAnewWhereTheServerClosesIdleOnes) {
  ASSERT_EQ(server_.Command({"CONFIG", "SET", "timeout", "1"}), "OK");
  const Finished end = RunWith(
      "end=$(($(date +%s) + 4)); "
      "until cli INFO clients | grep -q '^connected_clients:1.$' || [ $(date +%s) -ge $end ]; "
      "do :; done");
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.err, IsEmpty());
  EXPECT_EQ(server_.Command({"EXISTS", "lock:a"}), "0");
}

TEST_F(BrokenConnection, HoldsNobodyUpForLongWhereTheServerIsGone) {
  const auto time = TimeOf(
      [this] { EXPECT_EQ(RunWith("kill -KILL " + std::to_string(server_.pid())).exit_status, 0); });
  EXPECT_THAT(time, Lt(15s)) << "the lock lasts for 30 s";
}

}  // namespace
}  // namespace holdfast::testing::run_test
