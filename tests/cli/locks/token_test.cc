// `holdfast acquire`, `extend`, `release` and `inspect`.
#include "cli/program.h"

namespace holdfast::testing::token_test {
namespace {

class TokenTest : public ProgramTest {
 protected:
  std::string Acquire(const std::string& name) {
    const Finished end = Run({"acquire", "-n", name, "--owner", "alice", "--ttl", "20s"});
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_THAT(end.out, MatchesRegex("[0-9a-f]{32}\n")) << "the token alone";
    return end.out.substr(0, 32);
  }
};

TEST_F(TokenTest, NodeThatConnectsLateCountsForTheQuorumOfALock) {
  const std::string token = Acquire("a");
  nodes_.CopyToAll("lock:a");
  nodes_[1].Command({"DEL", "lock:a"});
  const auto run_with_slow_node = [this](const Words& arguments) {
    const int calls = ScriptCalls(nodes_[0]);
    nodes_[2].Stop();
    const auto process = Start(arguments);
    EXPECT_TRUE(Eventually([&] { return ScriptCalls(nodes_[0]) > calls; }));
    std::this_thread::sleep_for(std::chrono::milliseconds(250));  // The node is that slow.
    nodes_[2].Continue();
    return process->Wait();
  };
  const Finished extended = run_with_slow_node({"extend", "a", token});
  EXPECT_EQ(extended.exit_status, 0) << extended;
  EXPECT_THAT(run_with_slow_node({"inspect", "a"}).out, HasSubstr("held by alice on 2 of 3"));
}

}  // namespace
}  // namespace holdfast::testing::token_test
