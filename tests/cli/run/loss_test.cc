// `holdfast run` ends its command in time if the lock is lost, or if `run` itself is killed.
#include "cli/program.h"

namespace holdfast::testing::loss_test {
namespace {

constexpr std::chrono::milliseconds kTtl = 4s;

// A command that prints the process ids of its shell and of a grandchild, and ignores TERM.
constexpr char kStubborn[] =
    "trap '' TERM; sleep 300 & echo \"pids $$ $! up\"; wait; wait; sleep 300";
// A command that prints "told" on TERM.
constexpr char kObedient[] = "trap 'echo told; exit 5' TERM; echo up; while :; do sleep 0.05; done";

class RunLossTest : public ProgramTest {
 protected:
  std::unique_ptr<Process> StartRun(const std::string& script, const Words& options = {}) {
    Words arguments = {"run", "--ttl", "4s"};
    arguments.insert(arguments.end(), options.begin(), options.end());
    for (const std::string& word : Words{"a", "--", "sh", "-c", script}) arguments.push_back(word);
    auto run = Start(arguments);
    EXPECT_TRUE(run->WaitForOutput("up"));
    return run;
  }

  static std::vector<pid_t> PidsIn(const std::string& output) {
    std::istringstream words(output);
    std::string pids;
    pid_t shell = 0, grandchild = 0;
    words >> pids >> shell >> grandchild;
    return {shell, grandchild};
  }

  static bool Dead(const std::vector<pid_t>& pids) {
    for (const pid_t pid : pids) {
      if (Running(pid)) return false;
    }
    return true;
  }

  // Expects that all processes end within `limit`.
  static void ExpectDeadWithin(const std::vector<pid_t>& pids, std::chrono::milliseconds limit) {
    for (const pid_t pid : pids) ASSERT_TRUE(Running(pid));
    EXPECT_LT(TimeOf([&] { EXPECT_TRUE(Eventually([&] { return Dead(pids); })); }), limit);
  }

  void DeleteTheKey() {
    for (const auto& node : nodes_) node->Command({"DEL", "lock:a"});
  }
};

TEST_F(RunLossTest, OfTheKeyEndsTheCommandWith74) {
  const auto run = StartRun(kObedient);
  DeleteTheKey();
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.out, HasSubstr("told")) << "TERM comes before KILL";
}

TEST_F(RunLossTest, OfTheKeyKillsTheCommandAfterTheGrace) {
  const auto run = StartRun(kStubborn, {"--grace", "300ms"});
  const auto pids = PidsIn(run->out());
  DeleteTheKey();
  EXPECT_EQ(run->Wait().exit_status, 74);
  EXPECT_TRUE(Eventually([&] { return Dead(pids); }));
}

TEST_F(RunLossTest, KillsAtOnceIfAsked) {
  const auto run = StartRun(kObedient, {"--on-lost", "kill"});
  DeleteTheKey();
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.out, Not(HasSubstr("told")));
}

TEST_F(RunLossTest, IsIgnoredIfAsked) {
  const auto run = StartRun("echo up; sleep 3; echo done; exit 6", {"--on-lost", "ignore"});
  DeleteTheKey();
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 6) << end;
  EXPECT_THAT(end.out, HasSubstr("done"));
  EXPECT_THAT(end.err, HasSubstr("lost")) << "it is said all the same";
}

// The last extension was before the nodes were stopped, so their keys expire within one ttl.
TEST_F(RunLossTest, OfAMajorityEndsTheCommandBeforeTheKeyCanExpire) {
  UseDefaultTimeout();
  const auto run = StartRun(kStubborn);
  const auto pids = PidsIn(run->out());
  for (int i = 0; i < 2; ++i) nodes_[i].Stop();
  ExpectDeadWithin(pids, kTtl);
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.err, HasSubstr(nodes_[0].address()));
}

TEST_F(RunLossTest, OfAMajorityForAMomentIsSurvived) {
  // The TTL leaves a busy host the time to restart two servers.
  const auto run =
      Start({"run", "--ttl", "10s", "a", "--", "sh", "-c", "echo up; sleep 11; echo done"});
  ASSERT_TRUE(run->WaitForOutput("up"));
  for (int i = 0; i < 2; ++i) nodes_[i].Kill();
  for (int i = 0; i < 2; ++i) nodes_[i].Restart();
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, HasSubstr("done"));
}

TEST_F(RunLossTest, KilledWrapperTakesTheCommandWithIt) {
  const auto run = StartRun(kStubborn);
  const auto pids = PidsIn(run->out());
  for (const pid_t pid : pids) ASSERT_TRUE(Running(pid));
  run->Signal(SIGKILL);
  EXPECT_EQ(run->Wait().signal, SIGKILL);
  EXPECT_TRUE(Eventually([&] { return Dead(pids); }, 5s));
}

TEST_F(RunLossTest, StoppedWrappersCommandEndsBeforeTheKeyCanExpire) {
  const auto run = StartRun(kStubborn);
  const auto pids = PidsIn(run->out());
  run->Signal(SIGSTOP);
  ExpectDeadWithin(pids, kTtl);
  run->Signal(SIGCONT);
  const Finished end = run->Wait();
  EXPECT_EQ(end.exit_status, 74) << end;
  EXPECT_THAT(end.err, AllOf(HasSubstr("lost: holdfast itself was stopped for "),
                             Not(HasSubstr(nodes_[0].address()))));
}

// The watchdog uses the deadline of the last extension, not that of the first lease.
TEST_F(RunLossTest, StoppedWrappersCommandEndsInTimeAlsoAfterExtensions) {
  const auto run = StartRun(kStubborn);
  const auto pids = PidsIn(run->out());
  // A node that answered too late has no part of the lock, and nothing to extend.
  const auto extended = [this] {
    return std::any_of(nodes_.begin(), nodes_.end(),
                       [](const auto& node) { return node->CallsOf("pexpire") >= 4; });
  };
  ASSERT_TRUE(Eventually(extended)) << run->Wait(0ms);
  for (const pid_t pid : pids) EXPECT_TRUE(Running(pid)) << "past the first lease";
  run->Signal(SIGSTOP);
  ExpectDeadWithin(pids, kTtl);
  run->Signal(SIGCONT);
  EXPECT_EQ(run->Wait().exit_status, 74);
}

TEST_F(RunLossTest, DoesNotHappenInThreeTtlsWithNoOptionAtAll) {
  const auto run = Start({"run", "a", "--", "sh", "-c", "echo up; exec sleep 600"});
  ASSERT_TRUE(run->WaitForOutput("up"));
  const auto three_ttls = 3 * AcquireOptions().ttl;
  const Finished other =
      Start({"run", "-w", absl::StrCat(three_ttls.count(), "ms"), "a", "--", "true"})
          ->Wait(2 * three_ttls);
  EXPECT_EQ(other.exit_status, 75) << other;
  run->Signal(SIGTERM);
  const Finished end = run->Wait();
  EXPECT_EQ(end.signal, SIGTERM) << end;
}

TEST_F(RunLossTest, GraceMustFitIntoTheTtl) {
  const Finished end = Run({"run", "--ttl", "1s", "--grace", "2s", "a", "--", "true"});
  EXPECT_EQ(end.exit_status, 64) << end;
  EXPECT_THAT(end.err, HasSubstr("grace"));
}

}  // namespace
}  // namespace holdfast::testing::loss_test
