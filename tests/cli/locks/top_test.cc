// `holdfast top`.
#include "cli/program.h"

namespace holdfast::testing::top_test {
namespace {

// The escape sequences that restore the terminal.
constexpr char kRestored[] = "\x1b[?25h\x1b[?1049l";

class TopTest : public ProgramTest {
 protected:
  // A program that takes a lock leaves out nodes that are slow to connect. Here all nodes have
  // both.
  void SetUp() override {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const std::int64_t now_us = std::chrono::floor<std::chrono::microseconds>(now).count();
    for (const auto& node : nodes_) {
      SetLock(*node, "lock:first", std::string(32, 'a'), now_us - 2'000'000);
      SetLock(*node, "lock:second", std::string(32, 'b'), now_us - 1'000'000);
      node->Command({"RPUSH", "lock:a", "v"});
    }
  }

  static void SetLock(RedisServer& node, const std::string& key, const std::string& nonce,
                      std::int64_t fence) {
    node.Command({"SET", key, nonce + ":" + std::to_string(fence) + ":alice", "PX", "300000"});
  }

  // Runs a script of bash on a terminal with 30 columns, where `typed` is typed once the file `go`
  // is there. In the script, $top is the command.
  std::unique_ptr<Process> StartOnTerminal(const std::string& script, const std::string& typed) {
    std::ofstream(dir_.File("script"))
        << "stty rows 10 cols 30\ntop='" << HOLDFAST_PROGRAM << " top'\n"
        << script << "\n";
    const std::string words =
        "(until [ -e \"$0/go\" ]; do sleep 0.05; done; printf \"$1\") | "
        "script -qec \"bash $0/script\" /dev/null";
    return std::make_unique<Process>(Words{"sh", "-c", words, dir_.path(), typed}, Env());
  }

  void Go() { std::ofstream(dir_.File("go")) << "\n"; }

  TempDir dir_;
};

TEST_F(TopTest, OnceItPrintsTheOldestLocksFirst) {
  const Finished end = Run({"top", "--once"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("2 locks are held; 1 other name has keys\n"
                                 "3 of 3 nodes vote (quorum: 2): " +
                                 nodes_[0].address()));
  const auto first = end.out.find("\nfirst"), second = end.out.find("\nsecond");
  EXPECT_LT(first, second) << end;
  EXPECT_LT(second, end.out.find("\na ")) << "nobody knows how old it is\n" << end;
  EXPECT_THAT(Run({"top", "--once", "s*"}).out, Not(HasSubstr("first")));
}

TEST_F(TopTest, JsonHasTheNodesAndTheLocks) {
  nodes_[2].Kill();
  const Json seen = Json::parse(Run({"top", "--json"}).out);
  EXPECT_EQ(seen["held"], 2);
  EXPECT_EQ(seen["others"], 1);
  EXPECT_EQ(seen["quorum"], 2);
  EXPECT_EQ(seen["nodes"][2]["votes"], false);
  EXPECT_THAT(seen["nodes"][2]["reason"], HasSubstr("cannot connect"));
  EXPECT_EQ(seen["locks"][0]["name"], "first");
  nodes_[1].Kill();
  EXPECT_EQ(Run({"top", "--once"}).exit_status, 69);
}

TEST_F(TopTest, WithoutATerminalItDoesNotDraw) {
  const Finished end = Run({"top"});
  EXPECT_EQ(end.exit_status, 64) << end;
  EXPECT_THAT(end.err, HasSubstr("--once"));
}

TEST_F(TopTest, DrawsAnewUntilQIsTyped) {
  // The remedies for the restarted node must leave room for the third lock.
  const auto top = StartOnTerminal("stty rows 24; $top", "xq");
  ASSERT_TRUE(top->WaitForOutput("first"));
  EXPECT_THAT(top->out(), AllOf(HasSubstr("3 of 3 nodes vote (quorum:...\x1b[K"))) << "30 columns";
  nodes_[0].Kill();
  EXPECT_TRUE(top->WaitForOutput("2 of 3 nodes vote"));
  nodes_[0].Restart();
  EXPECT_EQ(Run({"acquire", "--ttl", "30s", "third"}).exit_status, 0);
  EXPECT_TRUE(top->WaitForOutput("third")) << top->out();
  Go();
  const Finished end = top->Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, EndsWith(kRestored));
}

TEST_F(TopTest, ALongNameDoesNotHideTheWaiters) {
  ASSERT_EQ(Run({"acquire", "--ttl", "30s", std::string(70, 'n')}).exit_status, 0);
  const auto top = StartOnTerminal("stty cols 80; $top", "q");
  EXPECT_TRUE(top->WaitForOutput("nnn...  "));
  EXPECT_THAT(top->out(), HasSubstr("WAITING"));
  Go();
  EXPECT_EQ(top->Wait().exit_status, 0);
}

TEST_F(TopTest, FollowsTheSizeOfTheTerminal) {
  const auto top = StartOnTerminal("(until [ -e " + dir_.File("resize") +
                                       " ]; do sleep 0.05; done; stty cols 12 </dev/tty) & $top",
                                   "q");
  ASSERT_TRUE(top->WaitForOutput("second"));
  std::ofstream(dir_.File("resize")) << "\n";
  EXPECT_TRUE(top->WaitForOutput("3 of 3 n...\x1b[K"));
  Go();
  EXPECT_EQ(top->Wait().exit_status, 0);
}

TEST_F(TopTest, CtrlCRestoresTheTerminal) {
  const auto top = StartOnTerminal("$top; echo \"status $?\"", "\\003");
  ASSERT_TRUE(top->WaitForOutput("first"));
  Go();
  EXPECT_TRUE(top->WaitForOutput(kRestored));
}

TEST_F(TopTest, CtrlZGivesTheTerminalBackUntilItGoesOn) {
  const auto top = StartOnTerminal(
      "set -m; $top; echo \"stopped with $?\"; stty -a | grep -ow -- -*echo; kill -KILL %1",
      "\\032");
  ASSERT_TRUE(top->WaitForOutput("first"));
  Go();
  EXPECT_TRUE(top->WaitForOutput("stopped with 148"));
  EXPECT_TRUE(top->WaitForOutput("\necho"));
  EXPECT_THAT(top->out(), HasSubstr(kRestored));
}

}  // namespace
}  // namespace holdfast::testing::top_test
