// The wait on new servers is explained once, and that after a restart is not called one-time.
#include "cli/program.h"

namespace holdfast::testing::first_wait_test {
namespace {

constexpr char kWait[] = "this wait happens only once";

void ExpectExplainedOnce(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, kWait);
  EXPECT_EQ(parts.size(), 2U) << text;
  EXPECT_THAT(text,
              AllOf(HasSubstr("none can be acquired for another "), HasSubstr("`holdfast init`"),
                    ::testing::ContainsRegex("with (--new-|`new_)installation")));
}

class FirstWaitTest : public ProgramTest {
 protected:
  FirstWaitTest() {
    for (const auto& node : nodes_) node->Command({"DEL", "holdfast:guard"});
  }

  // The quarantine outlasts the test. Stderr goes to stdout.
  std::unique_ptr<Process> Begin(Words words) {
    words.insert(words.begin(),
                 {"sh", "-c", "exec \"$0\" --max-ttl=1h \"$@\" 2>&1", HOLDFAST_PROGRAM});
    return std::make_unique<Process>(words, Env());
  }
  BlockingClient Connect(ClientStart start, bool new_installation = false) {
    return NewClient({.nodes = nodes_.urls(),
                      .max_ttl = std::chrono::hours(1),
                      .new_installation = new_installation},
                     start);
  }
};

TEST_F(FirstWaitTest, CommandsThatWaitSayTheProblemAndTwoRemedies) {
  const TempDir folder;
  std::ofstream(folder.File("jobs.yaml")) << "jobs: {a: {every: 1h, command: \"true\"}}\n";
  std::vector<std::unique_ptr<Process>> waiting;
  for (const Words& words : {Words{"run", "a", "--", "true"}, Words{"acquire", "--ttl", "10s", "a"},
                             Words{"elect", "a", "--", "true"}, Words{"wait", "a"}}) {
    waiting.push_back(Begin(words));
  }
  const auto scheduler = Begin({"schedule", folder.File("jobs.yaml")});
  for (const auto& process : waiting) {
    EXPECT_TRUE(process->WaitForOutput("another server.\n"));
    ExpectExplainedOnce(process->out());
    EXPECT_EQ(std::ranges::count(process->out(), '\n'), 3) << process->out();
  }
  EXPECT_TRUE(scheduler->WaitForOutput("another server\n"));
  ExpectExplainedOnce(scheduler->out());
}

TEST_F(FirstWaitTest, AJobIsWarnedOfItsLongerRefusal) {
  const auto job = Begin({"run", "--once-per", "1d", "-w", "1h", "a", "--", "true"});
  EXPECT_TRUE(job->WaitForOutput("refuse this job for half its period (12 h")) << job->out();
}

TEST_F(FirstWaitTest, OtherCommandsAndTheLibrarySayItOnce) {
  for (const Words& words : {Words{"acquire", "--ttl", "10s", "-n", "a"}, Words{"doctor"},
                             Words{"doctor", "--can-restart"}, Words{"inspect", "a"}, Words{"list"},
                             Words{"top", "--once"}, Words{"jobs"}, Words{"bench"}}) {
    SCOPED_TRACE(words[0]);
    ExpectExplainedOnce(Begin(words)->Wait().out);
  }
  const absl::Status status = Connect(kNoWait).Acquire("a").status();
  EXPECT_TRUE(IsNoQuorum(status));
  ExpectExplainedOnce(std::string(status.message()));
}

TEST_F(FirstWaitTest, AServerThatIsDownIsNamedInstead) {
  nodes_[2].Kill();
  EXPECT_THAT(Begin({"acquire", "--ttl", "10s", "-n", "a"})->Wait().out,
              AllOf(HasSubstr(nodes_[2].address()), Not(HasSubstr(kWait))));
}

TEST_F(FirstWaitTest, TheWaitAfterARestartIsNotCalledOneTime) {
  Connect(kAwaitAllServers, /*new_installation=*/true);
  const BlockingClient client = Connect(kAwaitAllServers);
  const auto restart = [&](std::size_t node) {
    nodes_[node].Kill();
    nodes_[node].RestartEmpty();
    return Eventually([&] { return client.Nodes().value()[node].votes_in.has_value(); });
  };
  const auto is_plain = AllOf(HasSubstr("must wait another"), Not(HasSubstr("new-installation")));
  ASSERT_TRUE(restart(0) && restart(1));
  EXPECT_THAT(Begin({"doctor"})->Wait().out, AllOf(is_plain, Not(HasSubstr("Start the servers"))));
  ASSERT_TRUE(restart(2));
  EXPECT_THAT(std::string(client.Acquire("a").status().message()), is_plain);
  EXPECT_THAT(Begin({"extend", "a", std::string(32, 'a')})->Wait().out, is_plain)
      << "a token shows use";
}

}  // namespace
}  // namespace holdfast::testing::first_wait_test
