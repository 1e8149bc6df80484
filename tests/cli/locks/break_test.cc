// `holdfast break`.
#include "cli/program.h"

namespace holdfast::testing::break_test {
namespace {

constexpr char kToken[] = "0123456789abcdef0123456789abcdef";

class BreakTest : public ProgramTest {
 protected:
  Json Acquire(const std::string& name) {
    const Finished end = Run({"acquire", "-n", name, "--owner", "alice", "--ttl", "30s", "--json"});
    EXPECT_EQ(end.exit_status, 0) << end;
    nodes_.CopyToAll("lock:" + name);
    return Json::parse(end.out);
  }

  void OnAll(const Words& command) {
    for (const auto& node : nodes_) node->Command(command);
  }

  // Runs the command on a terminal, where `answer` is typed once the file `go` is there.
  std::unique_ptr<Process> StartOnTerminal(const std::string& name, const std::string& answer) {
    const std::string script =
        "(until [ -e \"$1\" ]; do sleep 0.05; done; echo \"$2\") | "
        "script -qec \"$0 break $3\" /dev/null";
    const Words words = {"sh", "-c", script, HOLDFAST_PROGRAM, dir_.File("go"), answer, name};
    return std::make_unique<Process>(words, Env());
  }

  void Go() { std::ofstream(dir_.File("go")) << "\n"; }

  TempDir dir_;
};

TEST_F(BreakTest, DoesNotClaimToHaveRemovedAKeyThatWentByItself) {
  nodes_[1].Command({"SET", "lock:a", std::string(kToken) + ":0:bob"});
  const auto run = StartOnTerminal("a", "y");
  ASSERT_TRUE(run->WaitForOutput("[y/N]"));
  OnAll({"DEL", "lock:a"});
  Go();
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("a: nothing was removed, it is free"));
}

TEST_F(BreakTest, AsksOnATerminal) {
  OnAll({"SET", "lock:a", "v"});
  Go();
  const Finished no = StartOnTerminal("a", "n")->Wait();
  EXPECT_EQ(no.exit_status, 75) << no;
  EXPECT_THAT(no.out, HasSubstr("Remove the lock? [y/N]"));
  EXPECT_EQ(nodes_.CountWith("lock:a"), 3);
  const Finished yes = StartOnTerminal("a", "y")->Wait();
  EXPECT_EQ(yes.exit_status, 0) << yes;
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST_F(BreakTest, RemovesOnlyWhatItHasShown) {
  Acquire("a");
  OnAll({"SET", "lock:b", "v"});
  const auto a = StartOnTerminal("a", "y");
  const auto b = StartOnTerminal("b", "y");
  ASSERT_TRUE(a->WaitForOutput("[y/N]") && b->WaitForOutput("[y/N]"));
  OnAll({"SET", "lock:a", std::string(kToken) + ":0:bob", "PX", "60000"});
  OnAll({"SET", "lock:b", "w"});
  Go();
  const Finished other_holder = a->Wait();
  EXPECT_EQ(other_holder.exit_status, 75) << other_holder;
  EXPECT_THAT(other_holder.out, HasSubstr("nothing was removed, since by now it is held by bob"));
  EXPECT_EQ(b->Wait().exit_status, 75);
  EXPECT_EQ(nodes_.CountWith("lock:a") + nodes_.CountWith("lock:b"), 6);
}

TEST(BreakOnACluster, FindsTheSeatsOfTheLock) {
  RedisCluster cluster(3, 0);
  const auto run = [&](Words words) {
    words.insert(words.begin() + 1,
                 {"--new-installation", "--groups", "2", "--cluster", cluster[0].url()});
    return RunAlone(words);
  };
  for (const std::string name : {"a", "b", "c"}) {
    ASSERT_EQ(run({"acquire", "--ttl", "10s", name}).exit_status, 0);
    const Finished end = run({"break", name, "--yes", "--json"});
    EXPECT_EQ(end.exit_status, 0) << end;
    EXPECT_EQ(Json::parse(end.out)["removed"], true) << end;
    EXPECT_EQ(run({"acquire", "--ttl", "10s", "-n", name}).exit_status, 0);
  }
}

}  // namespace
}  // namespace holdfast::testing::break_test
