// What a further `holdfast run` does with a run that was interrupted, with and without
// --recoveries.
#include "cli/crash.h"

namespace holdfast::testing::recovery_test {
namespace {

constexpr char kShow[] = "echo recovery $HOLDFAST_RECOVERY";
constexpr char kHang[] = "echo up; exec sleep 60";

class RunRecoveryTest : public ProgramTest {
 protected:
  Words Call(const std::string& script, const Words& flags = {}) const {
    Words words = {"run", "job"};
    words.append_range(when_);
    words.append_range(flags);
    words.insert(words.end(), {"--", "sh", "-c", script});
    return words;
  }
  Words Recoverable(const std::string& script, Words flags = {}) const {
    flags.insert(flags.end(), {"--recoveries", "1"});
    return Call(script, flags);
  }

  std::unique_ptr<Process> StartRun(const Words& call) {
    std::unique_ptr<Process> run = Start(call);
    EXPECT_TRUE(run->WaitForOutput("up\n")) << run->Wait();
    return run;
  }
  // Saves the wait for the TTL.
  void RemoveLock() {
    for (const auto& node : nodes_) node->Command({"DEL", "lock:job"});
  }
  // Returns when the run counts as dead, which it does not in its first second.
  void KillRun(const Words& call) {
    Crash(StartRun(call)->pid());
    RemoveLock();
    ASSERT_TRUE(Eventually([&] { return Run({"jobs", "--check", "job"}).exit_status == 1; }));
  }

  // Returns the starts in the history, the latest first.
  Json Starts() { return Json::parse(Run({"jobs", "history", "job", "--json"}).out)["runs"]; }
  std::string Stored(const std::string& key) {
    std::string text;
    for (const auto& node : nodes_) text += node->Command({"GET", key}) + "\n";
    return text;
  }

  const std::string time_ =
      absl::FormatTime("%FT%TZ", absl::Now() - absl::Minutes(1), absl::UTCTimeZone());
  Words when_ = {"--once-at", time_};
};

TEST_F(RunRecoveryTest, ARetryWaitsForTheLockOfAKilledRunAndTakesOver) {
  Crash(StartRun(Recoverable(kHang, {"--ttl", "2s"}))->pid());
  const Finished retry = Run(Recoverable("echo $HOLDFAST_RECOVERY $HOLDFAST_INSTANT"));
  EXPECT_EQ(retry.exit_status, 0) << retry;
  EXPECT_EQ(retry.out, "1 " + absl::StrReplaceAll(time_, {{"Z", "+00:00"}}) + "\n");
  EXPECT_EQ(retry.err, "");

  const Json starts = Starts();
  ASSERT_EQ(starts.size(), 2U);
  EXPECT_EQ(starts[0]["recovery"], 1);
  EXPECT_EQ(starts[1]["recovery"], 0);
  EXPECT_EQ(starts[0]["planned"], time_);
  EXPECT_EQ(starts[1]["planned"], time_);
  EXPECT_EQ(starts[0]["trigger"], "schedule");
  EXPECT_GT(starts[0]["fence"], starts[1]["fence"]);
  EXPECT_THAT(Run({"jobs", "history", "job"}).out,
              ContainsRegex("ok \\(recovery 1\\) [^\n]*\n[^\n]* end unknown "));
  EXPECT_EQ(Run({"jobs", "--check", "job"}).exit_status, 0);
}

TEST_F(RunRecoveryTest, ARunInProgressElsewhereIsNoSuccessEvenWithOncePer) {
  when_ = {"--once-per", "10m"};
  const auto first = StartRun(Recoverable(kHang, {"--ttl", "30s"}));
  const Finished second = Run(Recoverable(kShow, {"-n"}));
  EXPECT_EQ(second.exit_status, 75) << second;
  EXPECT_EQ(second.out, "");
  EXPECT_THAT(second.err, AllOf(HasSubstr("this run has not finished"), HasSubstr("-w TIME")));
}

TEST_F(RunRecoveryTest, ASkipForThePreviousRunStaysRoutine) {
  const auto previous = StartRun(Recoverable(kHang, {"--ttl", "30s"}));
  when_ = {"--once-per", "1m"};
  const Finished next = Run(Recoverable(kShow));
  EXPECT_EQ(next.exit_status, 0) << next;
  EXPECT_EQ(next.out + next.err, "");
}

TEST_F(RunRecoveryTest, AWaitingHostTakesOverAfterSigterm) {
  when_ = {"--once-per", "10m"};
  const auto first = StartRun(Recoverable(kHang));
  Words waiting = {"sh", "-c", "exec \"$@\" 2>&1", "sh"};
  waiting.append_range(ProgramWith(Recoverable(kShow, {"--verbose"})));
  Process second(waiting, Env());
  ASSERT_TRUE(second.WaitForOutput("holdfast waits for its result")) << second.out();

  first->Signal(SIGTERM);
  const Finished stopped = first->Wait();
  EXPECT_EQ(stopped.signal, SIGTERM) << stopped;
  EXPECT_THAT(stopped.err, HasSubstr("The next call for this run can recover it"));
  const Finished recovered = second.Wait();
  EXPECT_EQ(recovered.exit_status, 0) << recovered;
  EXPECT_THAT(recovered.out, HasSubstr("recovery 1\n"));
  const Json starts = Starts();
  EXPECT_EQ(starts[1]["result"], "stopped");
  EXPECT_EQ(starts[1]["planned"], starts[0]["planned"]);
}

// Any other wait for a job's lock is explained after 6 s.
TEST_F(RunRecoveryTest, AHostThatWaitsForTheResultIsQuiet) {
  when_ = {"--once-per", "10m"};
  const auto first = StartRun(Recoverable("echo up; sleep 8"));
  const Finished second = Run(Recoverable(kShow));
  EXPECT_EQ(second.exit_status, 0) << second;
  EXPECT_EQ(second.out + second.err, "") << "cron would mail it";
}

TEST_F(RunRecoveryTest, ACommandThatDiesOfAForwardedSighupIsStopped) {
  const auto first = StartRun(Recoverable(kHang));
  first->Signal(SIGHUP);
  EXPECT_EQ(first->Wait().signal, SIGHUP);
  EXPECT_EQ(Run(Recoverable(kShow)).out, "recovery 1\n");
}

TEST_F(RunRecoveryTest, APauseThatEndsTheRecoveryIsNoSuccess) {
  const auto first = StartRun(Recoverable(kHang));
  ASSERT_EQ(Run({"jobs", "pause", "job"}).exit_status, 0);
  first->Signal(SIGTERM);
  EXPECT_EQ(first->Wait().signal, SIGTERM);
  const Finished retry = Run(Recoverable(kShow));
  EXPECT_EQ(retry.exit_status, 1) << retry;
  EXPECT_THAT(retry.err, HasSubstr("no further recovery is possible"));
}

TEST_F(RunRecoveryTest, ARunThatHasLostItsLockIsRecovered) {
  const auto first = StartRun(Recoverable(kHang, {"--ttl", "2s"}));
  RemoveLock();
  EXPECT_EQ(first->Wait().exit_status, 74);
  EXPECT_EQ(Run(Recoverable(kShow)).out, "recovery 1\n");
  EXPECT_EQ(Starts()[1]["result"], "lost");
}

TEST_F(RunRecoveryTest, ASuccessIsNotRepeated) {
  ASSERT_EQ(Run(Recoverable(kShow)).out, "recovery 0\n");
  const Finished again = Run(Recoverable(kShow));
  EXPECT_EQ(again.exit_status, 0) << again;
  EXPECT_EQ(again.out + again.err, "");
}

TEST_F(RunRecoveryTest, AFailureIsNotRepeated) {
  ASSERT_EQ(Run(Recoverable("kill -KILL $$")).exit_status, 137);
  const Finished again = Run(Recoverable(kShow));
  EXPECT_EQ(again.exit_status, 1) << again;
  EXPECT_THAT(again.err, HasSubstr("signal 9"));
}

TEST_F(RunRecoveryTest, ARunThatHasReachedItsMaxHoldIsNotRepeated) {
  ASSERT_EQ(Run(Recoverable(kHang, {"--ttl", "3s", "--max-hold", "3s"})).exit_status, 74);
  const Finished again = Run(Recoverable(kShow));
  EXPECT_EQ(again.exit_status, 1) << again;
  EXPECT_THAT(again.err, HasSubstr("max hold"));
}

TEST_F(RunRecoveryTest, AfterTheLastRecoveryAnInterruptedRunHasFailed) {
  KillRun(Recoverable(kHang));
  KillRun(Recoverable(kHang));
  const Finished third = Run(Recoverable(kShow));
  EXPECT_EQ(third.exit_status, 1) << third;
  EXPECT_EQ(third.out, "");
  EXPECT_THAT(third.err, HasSubstr("no further recovery is possible"));
}

TEST_F(RunRecoveryTest, WithoutTheOptionTheRetryOfAKilledRunFails) {
  KillRun(Call(kHang));
  const Finished retry = Run(Call(kShow));
  EXPECT_EQ(retry.exit_status, 1) << retry;
  EXPECT_EQ(retry.out, "");
  EXPECT_THAT(retry.err, AllOf(HasSubstr("that process has died"), HasSubstr("--recoveries")));
}

TEST_F(RunRecoveryTest, ARunThatBeganWithoutTheOptionIsNotRecovered) {
  KillRun(Call(kHang));
  const Finished retry = Run(Recoverable(kShow, {"--json"}));
  EXPECT_EQ(retry.exit_status, 1) << retry;
  EXPECT_THAT(retry.out, HasSubstr("already_failed"));
}

TEST_F(RunRecoveryTest, AKilledRunThatMayOverlapIsNotKnownToBeDead) {
  const Words flags = {"--overlap", "allow"};
  KillRun(Call(kHang, flags));
  const Finished retry = Run(Call(kShow, flags));
  EXPECT_EQ(retry.exit_status, 0) << retry;
  EXPECT_EQ(retry.out + retry.err, "");
}

TEST_F(RunRecoveryTest, OnlyAJobWithTheOptionStoresAMark) {
  ASSERT_EQ(Run(Call("true", {"--owner", "web"})).exit_status, 0);
  for (const char* const key : {"holdfast:fired:lock:job", "holdfast:job:lock:job"}) {
    EXPECT_THAT(Stored(key), AllOf(HasSubstr(":web\n"), Not(HasSubstr("\t"))));
  }
  when_ = {"--once-per", "2s"};
  ASSERT_EQ(Run(Recoverable("true", {"--owner", "web"})).exit_status, 0);
  for (const char* const key : {"holdfast:fired:lock:job", "holdfast:job:lock:job"}) {
    EXPECT_THAT(Stored(key), HasSubstr(":web\t0\n"));
  }
}

TEST_F(RunRecoveryTest, AnInnerJobHasItsOwnNumberAndAnInnerLockHasThatOfItsJob) {
  Words env = Env();
  env.emplace_back("HOLDFAST_RECOVERY=2");
  EXPECT_EQ(RunAlone(Call(kShow), env).out, "recovery 0\n");
  when_ = {};
  EXPECT_EQ(RunAlone(Call(kShow), env).out, "recovery 2\n");
}

TEST_F(RunRecoveryTest, FlagsThatRuleOutRecoveryAreRefused) {
  const auto expect_refusal = [this](const Words& call, const std::string& reason) {
    const Finished end = Run(call);
    EXPECT_EQ(end.exit_status, 64) << end;
    EXPECT_THAT(end.err, HasSubstr(reason));
  };
  expect_refusal(Recoverable("true", {"--overlap", "allow"}), "Omit --overlap allow or");
  expect_refusal(Recoverable("true", {"--on-lost", "ignore"}), "Omit --on-lost ignore or");
  expect_refusal(Call("true", {"--recoveries", "11"}), "--recoveries");
  when_ = {"--once-at", absl::StrReplaceAll(time_, {{"Z", ".5Z"}})};
  expect_refusal(Recoverable("true"), "must be a whole second");
  when_ = {};
  expect_refusal(Recoverable("true"), "--recoveries applies only to jobs");
}

}  // namespace
}  // namespace holdfast::testing::recovery_test
