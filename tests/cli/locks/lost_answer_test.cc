// The program's acquire request is delayed by a proxy, whose connection to the program breaks.
#include "cli/program.h"
#include "support/proxy.h"

namespace holdfast::testing::lost_answer_test {
namespace {

class LateRequestTest : public ::testing::Test {
 protected:
  LateRequestTest() { proxy_.ResetAt("lock:a", Fate::kHeldBack); }

  std::vector<std::string> Env() const { return {"HOLDFAST_NODES=" + proxy_.url()}; }

  RedisServer server_;
  Proxy proxy_{server_.port()};
};

TEST_F(LateRequestTest, DoesNotOutliveRun) {
  const Finished end = RunAlone({"run", "a", "--ttl", "30s", "--", "true"}, Env());
  EXPECT_EQ(end.exit_status, 0) << end;
  proxy_.DeliverHeldBack();
  EXPECT_EQ(server_.Command({"EXISTS", "lock:a"}), "0");
}

// Waiting for the request takes longer than the ttl.
TEST_F(LateRequestTest, NeitherOutlivesAcquireNorUsesUpItsLock) {
  const Finished acquired = RunAlone({"acquire", "a", "--ttl", "2s"}, Env());
  ASSERT_EQ(acquired.exit_status, 0) << acquired;
  EXPECT_THAT(server_.Command({"GET", "lock:a"}), StartsWith(acquired.out.substr(0, 32)));
  server_.Command({"DEL", "lock:a"});
  proxy_.DeliverHeldBack();
  EXPECT_EQ(server_.Command({"EXISTS", "lock:a"}), "0");
}

// Without a signal, the program would wait for the ttl.
TEST_F(LateRequestTest, IsAwaitedWithANoticeAndOnlyUntilASignal) {
  const TempDir folder;
  const std::string config = folder.Write("config.yaml", "commandTimeout: 2m\n");
  const std::vector<std::pair<Words, int>> commands = {
      {{"run", "a", "--ttl", "30s", "--config", config, "--", "true"}, 0},
      {{"acquire", "a", "--ttl", "30s", "--config", config}, 128 + SIGTERM}};
  for (const auto& [arguments, exit_status] : commands) {
    proxy_.ResetAt("lock:a", Fate::kHeldBack);
    Words argv = {"sh", "-c", "exec \"$@\" 2>&1", "sh", HOLDFAST_PROGRAM};
    argv.insert(argv.end(), arguments.begin(), arguments.end());
    Process program(argv, Env());
    ASSERT_TRUE(program.WaitForOutput("got no answer")) << program.Wait(0ms);
    program.Signal(SIGTERM);
    const Finished end = program.Wait(10s);
    EXPECT_EQ(end.exit_status, exit_status) << end;
  }
}

TEST_F(LateRequestTest, IsAwaitedInSilenceWithQuiet) {
  const Finished end = RunAlone({"run", "a", "-q", "--", "true"}, Env());
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(end.err, "");
}

}  // namespace
}  // namespace holdfast::testing::lost_answer_test
