// `run -n` and `acquire -n` wait out the quarantine after a restart with data (F10).
#include "cli/program.h"

namespace holdfast::testing::after_restart_test {
namespace {

constexpr char kBriefQuarantine[] = "2s";
constexpr char kEndlessQuarantine[] = "1h";  // It outlasts the patience of Process::Wait.

// The parameter is the number of servers.
class NonblockAfterRestartTest : public ::testing::TestWithParam<int> {
 protected:
  // A quarantine lasts for `max_ttl`.
  void Install(const std::string& max_ttl) {
    env_ = {"HOLDFAST_NODES=" + PatientUrls(nodes_), "HOLDFAST_MAX_TTL=" + max_ttl};
    EXPECT_EQ(Run("doctor").exit_status, 0) << LastFinished();
  }

  void RestartAll() {
    for (const auto& node : nodes_) {
      node->Kill();
      node->Restart();
    }
  }

  Finished Run(const std::string& line) const { return RunAlone(absl::StrSplit(line, ' '), env_); }

  // Sends stderr to stdout, because a test can only wait for stdout.
  std::unique_ptr<Process> StartHeard(const std::string& line) const {
    const Words argv = {"sh", "-c", "exec \"$0\" " + line + " 2>&1", HOLDFAST_PROGRAM};
    return std::make_unique<Process>(argv, env_);
  }

  // Acquires the lock "a" for an hour, and returns its release token.
  std::string Keep() const {
    const Finished end = Run("acquire -w 20s --ttl 2s --keep-for 1h --owner alice a");
    EXPECT_EQ(end.exit_status, 0) << end;
    return end.out.substr(0, end.out.find('\n'));
  }

  static void ExpectWaitIsExplainedOnce(const std::string& text) {
    const Words parts = absl::StrSplit(text, "waiting for a: ");
    ASSERT_THAT(parts, SizeIs(2)) << text;
    EXPECT_THAT(parts[1], AllOf(HasSubstr("restarted"), HasSubstr("The wait ends by itself")));
  }

  void ExpectFailureWithoutWait(const std::string& line) const {
    const Finished end = Run(line);
    EXPECT_EQ(end.exit_status, 69) << line << ": " << end;
    EXPECT_EQ(end.out, "") << line;
    EXPECT_THAT(end.err, Not(HasSubstr("waiting for a"))) << line;
  }

  Nodes nodes_{GetParam()};
  Words env_;
};

TEST_P(NonblockAfterRestartTest, RunAsTheOnlyClientWaitsAndSaysWhy) {
  Install(kBriefQuarantine);
  RestartAll();
  const Finished end = Run("run -n a -- echo ran");
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(end.out, "ran\n");
  ExpectWaitIsExplainedOnce(end.err);
}

TEST_P(NonblockAfterRestartTest, AcquireAsTheOnlyClientWaitsAndPrintsOnlyItsResultOnStdout) {
  Install(kBriefQuarantine);
  RestartAll();
  const Finished end = Run("acquire -n --ttl 2s --json a");
  ASSERT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(Json::parse(end.out)["names"], Json::array({"a"}));
  ExpectWaitIsExplainedOnce(end.err);
}

TEST_P(NonblockAfterRestartTest, QuietCommandsWaitSilentlyAfterAnotherClientBeganTheQuarantine) {
  Install(kBriefQuarantine);
  RestartAll();
  ASSERT_EQ(Run("doctor").exit_status, 69) << LastFinished();
  const auto quiet = StartHeard("run -n -q a -- echo ran");
  const auto for_cron = StartHeard("run -n -E 0 b -- echo ran");
  const auto acquiring = StartHeard("acquire -n -q --ttl 2s c");
  EXPECT_EQ(quiet->Wait().out, "ran\n");
  EXPECT_EQ(for_cron->Wait().out, "ran\n");
  EXPECT_THAT(acquiring->Wait().out, MatchesRegex("[0-9a-f]{32}\n"));
}

TEST_P(NonblockAfterRestartTest, ASignalEndsTheWaitThatAnotherClientBegan) {
  Install(kEndlessQuarantine);
  RestartAll();
  ASSERT_EQ(Run("doctor").exit_status, 69) << LastFinished();
  for (const char* const line : {"run -n a -- echo started", "acquire -n --ttl 10s a"}) {
    SCOPED_TRACE(line);
    const auto waiter = StartHeard(line);
    ASSERT_TRUE(waiter->WaitForOutput("waiting for a: ")) << waiter->out();
    waiter->Signal(SIGTERM);
    const Finished end = waiter->Wait();
    EXPECT_TRUE(end.signal == SIGTERM || end.exit_status == 128 + SIGTERM) << end;
    EXPECT_THAT(end.out, EndsWith("interrupted while waiting for a\n"));
    ExpectWaitIsExplainedOnce(end.out);
  }
}

TEST_P(NonblockAfterRestartTest, AnExplicitWaitStaysALimit) {
  Install(kEndlessQuarantine);
  RestartAll();
  for (const char* const line : {"run -w 0s a -- echo ran", "run -w 300ms a -- echo ran",
                                 "acquire -w 0s --ttl 10s a", "acquire -w 300ms --ttl 10s a"}) {
    const Finished end = Run(line);
    EXPECT_EQ(end.exit_status, 69) << line << ": " << end;
    EXPECT_EQ(end.out, "") << line;
  }
}

TEST_P(NonblockAfterRestartTest, AnEmptyServerFailsAtOnce) {
  Install(kEndlessQuarantine);
  for (const auto& node : nodes_) {
    node->Kill();
    node->RestartEmpty();
  }
  ExpectFailureWithoutWait("run -n a -- echo ran");
  ExpectFailureWithoutWait("acquire -n --ttl 10s a");
}

TEST_P(NonblockAfterRestartTest, ALockThatIsHeldAfterwardsFailsAsHeld) {
  Install(kBriefQuarantine);
  Keep();
  RestartAll();
  const Finished end = Run("run -n a -- echo ran");
  EXPECT_EQ(end.exit_status, 75) << end;
  EXPECT_EQ(end.out, "");
  EXPECT_THAT(end.err, HasSubstr("held by alice"));
  ExpectWaitIsExplainedOnce(end.err);
}

TEST_P(NonblockAfterRestartTest, KeepForWaitsAndKeepsTheLock) {
  Install(kBriefQuarantine);
  RestartAll();
  const Finished end = Run("run -n --keep-for 1h a -- echo ran");
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(end.out, "ran\n");
  ExpectWaitIsExplainedOnce(end.err);
  EXPECT_GT(Json::parse(Run("inspect --json a").out)["remaining_ms"], 3'000'000);
}

TEST_P(NonblockAfterRestartTest, ATokenContinuesItsKeptLock) {
  Install(kBriefQuarantine);
  const std::string token = Keep();
  RestartAll();
  const Finished end = Run("run -n --token " + token + " a -- echo ran");
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_EQ(end.out, "ran\n");
  ExpectWaitIsExplainedOnce(end.err);
}

TEST_P(NonblockAfterRestartTest, TheWaitEndsIfTheServersGoDownAgain) {
  Install("4s");
  RestartAll();
  const auto waiter = StartHeard("run -n a -- true");
  ASSERT_TRUE(waiter->WaitForOutput("waiting for a: ")) << waiter->out();
  for (const auto& node : nodes_) node->Kill();
  const Finished end = waiter->Wait();
  EXPECT_EQ(end.exit_status, 69) << end;
  EXPECT_THAT(end.out, HasSubstr("cannot connect"));
}

INSTANTIATE_TEST_SUITE_P(Servers, NonblockAfterRestartTest, ::testing::Values(1, 3),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace holdfast::testing::after_restart_test
