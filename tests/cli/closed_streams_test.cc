// The program without some standard streams, as after `2>&-`.
#include "cli/program.h"

namespace holdfast::testing::closed_streams_test {
namespace {

class ClosedStreamsTest : public ProgramTest {
 protected:
  std::unique_ptr<Process> StartWith(const std::string& redirection, const Words& arguments) {
    Words argv = {"sh", "-c", "exec \"$0\" \"$@\" " + redirection};
    for (const std::string& word : ProgramWith(arguments)) argv.push_back(word);
    return std::make_unique<Process>(argv, Env());
  }
};

TEST_F(ClosedStreamsTest, WatchdogEndsTheCommandInTimeAllTheSame) {
  UseDefaultTimeout();
  // After a second of waiting, the program writes to stderr.
  for (const auto& node : nodes_) node->Command({"SET", "lock:a", "x", "PX", "1500"});
  const auto run =
      StartWith("2>&-", {"run", "--ttl", "4s", "a", "--", "sh", "-c", "echo $$ up; exec sleep 60"});
  ASSERT_TRUE(run->WaitForOutput("up"));
  const pid_t command = std::stoi(run->out());
  for (int i = 0; i < 2; ++i) nodes_[i].Stop();
  const auto end = [command] { return !Running(command); };
  EXPECT_LT(TimeOf([&] { EXPECT_TRUE(Eventually(end)); }), 4s);
  EXPECT_EQ(run->Wait().exit_status, 74);
}

// Otherwise the first file that the command opens would become its stderr.
TEST_F(ClosedStreamsTest, AreDevNullForTheCommand) {
  const TempDir dir;
  const std::string list =
      "fds=$(readlink /proc/$$/fd/0 /proc/$$/fd/1 /proc/$$/fd/2); echo \"$fds\" >" +
      dir.File("fds");
  int closed = 0;
  for (const std::string redirection : {"<&-", ">&-", "2>&-"}) {
    const Finished end = StartWith(redirection, {"run", "a", "--", "sh", "-c", list})->Wait();
    ASSERT_EQ(end.exit_status, 0) << end;
    std::ifstream lines(dir.File("fds"));
    std::string target;
    for (int fd = 0; fd <= 2; ++fd) {
      ASSERT_TRUE(std::getline(lines, target)) << redirection << ": " << fd << " is closed";
      EXPECT_EQ(target == "/dev/null", fd == closed) << redirection << ": " << fd << " " << target;
    }
    ++closed;
  }
}

TEST_F(ClosedStreamsTest, TokenThatNobodyCanReadIsAnError) {
  EXPECT_EQ(StartWith(">&-", {"acquire", "--ttl", "10s", "a"})->Wait().exit_status, 71);
  EXPECT_TRUE(Freed("a"));
}

TEST_F(ClosedStreamsTest, ResultThatCannotBeWrittenIsAnErrorWithItsReason) {
  for (const Words& words : {Words{"acquire", "--ttl", "10s", "a"}, Words{"doctor"},
                             Words{"doctor", "--json"}, Words{"inspect", "a"}, Words{"reconfigure"},
                             Words{"acquire", "--ttl", "10s", "a", "--nonsense", "--json"}}) {
    const Finished end = StartWith(">/dev/full", words)->Wait();
    EXPECT_EQ(end.exit_status, words.back() == "--json" && words.size() > 2 ? 64 : 71) << end;
    EXPECT_THAT(end.err, StartsWith("holdfast: cannot write to stdout: No space left on device\n"))
        << words[0];
  }
}

}  // namespace
}  // namespace holdfast::testing::closed_streams_test
