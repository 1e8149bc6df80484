// `holdfast run` reports a loss that no extension has seen, because the command ended first.
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::late_loss_test {
namespace {

// Steps of a command. The program is in $H, and the lock has the name "job".
constexpr char kBreak[] = "$H break --yes job; ";
constexpr char kRelease[] = "$H release job $HOLDFAST_TOKEN; ";
constexpr char kOtherHolder[] = "$H acquire -n --ttl 30s job; ";

class LateLossTest : public SchedulerProgramTest {
 protected:
  // With this TTL, the first extension is due long after a test has ended.
  LateLossTest() {
    env_.insert(env_.end(), {"H=" HOLDFAST_PROGRAM, "HOLDFAST_MAX_TTL=1h", "HOLDFAST_MIN_TTL=1h"});
  }

  void SetUp() override { ASSERT_EQ(Run({"doctor"}).exit_status, 0); }

  Finished RunScript(Words flags, const std::string& script) const {
    flags.insert(flags.begin(), "run");
    flags.insert(flags.end(), {"job", "--", "sh", "-c", script});
    return Run(flags);
  }

  std::string Redis(const std::string& command) const {
    return absl::StrCat(ServerCli(), " -p ", server_.port(), " ", command, "; ");
  }
};

struct Kind {
  const char* name;
  Words flags;
  bool takes_over = false;
};

class LateLossOfKindTest : public LateLossTest, public ::testing::WithParamInterface<Kind> {
 protected:
  Finished RunUnderLock(const std::string& script, const Words& more_flags = {}) const {
    Words flags = GetParam().flags;
    if (GetParam().takes_over) {
      const Finished taken = Run({"acquire", "--json", "--ttl", "1h", "job"});
      flags = {"--token", Json::parse(taken.out)["token"]};
    }
    flags.insert(flags.end(), more_flags.begin(), more_flags.end());
    return RunScript(flags, script);
  }
};

TEST_P(LateLossOfKindTest, ABreakEndsTheRunWith74) {
  const Finished end = RunUnderLock(absl::StrCat(kBreak, kOtherHolder, "exit 0"));
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.err, HasSubstr("the command has ended, but may have run on without the lock"));
  EXPECT_EQ(Run({"inspect", "-q", "job"}).exit_status, 1) << "the other holder keeps its lock";
}

TEST_P(LateLossOfKindTest, TheDeletionOfAllLocksEndsTheRunWith74) {
  const std::string keys = "keys=$(" + Redis("KEYS 'lock:*'") + "); ";
  const Finished end = RunUnderLock(keys + Redis("DEL $keys") + "exit 0");
  EXPECT_EQ(end.exit_status, 74) << end;
}

TEST_P(LateLossOfKindTest, AReleaseByTheCommandIsNoLoss) {
  const Finished end = RunUnderLock(absl::StrCat(kRelease, kOtherHolder, "exit 0"));
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.err, Not(HasSubstr("lost")));
  EXPECT_EQ(Run({"inspect", "-q", "job"}).exit_status, 1) << "the other holder keeps its lock";
}

TEST_P(LateLossOfKindTest, AReleaseByTheCommandHidesNoEarlierLoss) {
  const Finished end = RunUnderLock(absl::StrCat(Redis("DEL lock:job"), kRelease, "exit 0"));
  EXPECT_EQ(end.exit_status, 74) << end;
}

TEST_P(LateLossOfKindTest, AnIgnoredLossIsOnlyAWarning) {
  const Finished end = RunUnderLock(absl::StrCat(kBreak, "exit 3"), {"--on-lost", "ignore"});
  EXPECT_EQ(end.exit_status, 3) << end;
  EXPECT_THAT(end.err, HasSubstr("warning: job: lost"));
}

TEST_P(LateLossOfKindTest, AnUnreachableServerProvesNoLoss) {
  const Finished end = RunUnderLock(Redis("SHUTDOWN NOSAVE") + "exit 3");
  EXPECT_EQ(end.exit_status, 3) << end;
}

INSTANTIATE_TEST_SUITE_P(All, LateLossOfKindTest,
                         ::testing::Values(Kind{"exclusive", {}}, Kind{"reader", {"--shared"}},
                                           Kind{"permit", {"--max-holders", "2"}},
                                           Kind{"kept", {"--keep-for", "2h"}},
                                           Kind{"job", {"--once-per", "1m"}},
                                           Kind{"token", {}, /*takes_over=*/true}),
                         [](const auto& kind) { return std::string(kind.param.name); });

TEST_F(LateLossTest, AWorkerThatHasLostOnlyItsTakeoverLockLeavesTheLockToTheNext) {
  const Finished taken = Run({"acquire", "--json", "--ttl", "1h", "job"});
  const std::string script =
      "key=$(" + Redis("KEYS 'lock:holdfast:takeover:*'") + "); " + Redis("DEL $key") + "exit 0";
  const Finished end = RunScript({"--token", Json::parse(taken.out)["token"]}, script);
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_EQ(server_.Command({"EXISTS", "lock:job"}), "1");
}

TEST_F(LateLossTest, TheHistoryHasTheLossAndNoSuccess) {
  RunScript({"--once-per", "1m"}, kBreak);
  EXPECT_EQ(FirstResult(), "lost");
  EXPECT_TRUE(Json::parse(Run({"jobs", "history", "job", "--json"}).out)["last_success"].is_null());
  EXPECT_EQ(Run({"jobs", "--check", "job"}).exit_status, 1);
}

TEST_F(LateLossTest, TheLossOutranksAFailureOfTheCommand) {
  EXPECT_EQ(RunScript({"--once-per", "1m"}, absl::StrCat(kBreak, "exit 3")).exit_status, 74);
  EXPECT_EQ(FirstResult(), "lost");
}

TEST_F(LateLossTest, TheHistoryHasTheCommandsResultIfTheLossIsIgnored) {
  RunScript({"--once-per", "1m", "--on-lost", "ignore"}, kBreak);
  EXPECT_EQ(FirstResult(), "ok");
}

TEST_F(LateLossTest, TheHistoryHasTheResultOfACommandThatReleasesItsLock) {
  RunScript({"--once-per", "1m"}, kRelease);
  EXPECT_EQ(FirstResult(), "ok");
}

TEST_F(LateLossTest, AScheduledJobFails) {
  Process& host = Schedule(Redis("DEL lock:job"), "onFailure: 'echo hook $HOLDFAST_RESULT'");
  ASSERT_TRUE(Logs(host, "failed: its lock was lost"));
  EXPECT_TRUE(Logs(host, "hook lost"));
  EXPECT_EQ(FirstResult(), "lost");
}

TEST_F(LateLossTest, ALeaderWhoseCommandHasEndedDoesNotStartItAgain) {
  const Finished end = Run({"elect", "job", "--", "sh", "-c", kBreak});
  EXPECT_EQ(end.exit_status, 74) << end;
}

}  // namespace
}  // namespace holdfast::testing::late_loss_test
