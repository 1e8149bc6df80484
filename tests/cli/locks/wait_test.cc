// `holdfast wait`.
#include "cli/program.h"

namespace holdfast::testing::wait_test {
namespace {

class WaitTest : public ProgramTest {
 protected:
  std::string Acquire(const std::string& name) {
    const Finished end = Run({"acquire", "-n", name, "--owner", "alice", "--ttl", "30s"});
    EXPECT_EQ(end.exit_status, 0) << end;
    nodes_.CopyToAll("lock:" + name);
    return end.out.substr(0, 32);
  }

  // Sends the program's stderr to stdout.
  std::unique_ptr<Process> StartWait(const std::string& name) {
    const Words words = {"sh", "-c", "exec \"$0\" wait \"$1\" 2>&1", HOLDFAST_PROGRAM, name};
    return std::make_unique<Process>(words, Env());
  }
};

TEST_F(WaitTest, EndsAtOnceIfTheLockIsFreeAndDoesNotTakeIt) {
  const Finished end = Run({"wait", "a"});
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(end.out + end.err, "");
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
  EXPECT_EQ(Json::parse(Run({"wait", "a", "--json"}).out),
            Json({{"name", "a"}, {"state", "free"}}));
}

TEST_F(WaitTest, EndsWhenTheLockIsReleased) {
  const std::string token = Acquire("a");
  const auto wait = StartWait("a");
  EXPECT_TRUE(wait->WaitForOutput("waiting for a: held by alice on 3 of 3 nodes"));
  EXPECT_EQ(Run({"release", "a", token}).exit_status, 0);
  const Finished end = wait->Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
}

TEST_F(WaitTest, IsBounded) {
  Acquire("a");
  const Finished end = Run({"wait", "-w", "300ms", "a"});
  EXPECT_EQ(end.exit_status, 75) << end;
  EXPECT_THAT(end.err, HasSubstr("a: held by alice"));
  EXPECT_EQ(Run({"wait", "-w", "0s", "-E", "3", "a"}).exit_status, 3);
  const Json error = Json::parse(Run({"wait", "-w", "0s", "a", "--json"}).out)["error"];
  EXPECT_EQ(error["kind"], "not_obtained");
}

TEST_F(WaitTest, EndsBySignals) {
  Acquire("a");
  const auto wait = StartWait("a");
  ASSERT_TRUE(wait->WaitForOutput("waiting for a"));
  wait->Signal(SIGINT);
  const Finished end = wait->Wait();
  EXPECT_EQ(end.exit_status, 130) << end;
  EXPECT_THAT(end.out, HasSubstr("interrupted while waiting for a"));
}

TEST_F(WaitTest, ALockOfWhichNobodyKnowsIsNotFree) {
  nodes_[0].Kill();
  nodes_[1].Kill();
  const Finished end = Run({"wait", "-w", "300ms", "a"});
  EXPECT_EQ(end.exit_status, 69) << end;
  EXPECT_THAT(end.err, HasSubstr("a: only 1 of 3 nodes can vote"));
  const Finished denied =
      RunAlone({"wait", "a"}, {"HOLDFAST_NODES=" + nodes_[2].url("nobody:wrong@")});
  EXPECT_EQ(denied.exit_status, 77) << denied;
}

}  // namespace
}  // namespace holdfast::testing::wait_test
