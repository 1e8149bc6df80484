// Readers and permits in all commands.
#include "cli/program.h"

namespace holdfast::testing::sharing_test {
namespace {

constexpr char kReader[] = "--shared";
constexpr char kPermit[] = "--max-holders=2";

// All tests use the lock `a`.
class SharingTest : public ProgramTest {
 protected:
  std::string Take(const std::string& flag, const std::string& owner) {
    const Finished end = Run({"acquire", flag, "--ttl=30s", "--owner", owner, "a"});
    EXPECT_EQ(end.exit_status, 0) << end;
    return end.out.substr(0, end.out.find('\n'));
  }

  int Try(const std::string& flag) {
    return Run({"run", "-n", flag, "a", "--", "true"}).exit_status;
  }

  Json Shown(const std::string& command) { return Json::parse(Run({command, "--json", "a"}).out); }
};

TEST_F(SharingTest, TheCommandLearnsItsSlotAlsoUnderAFurtherLock) {
  const Json first = Json::parse(Run({"acquire", "--json", "--ttl=30s", kPermit, "a"}).out);
  EXPECT_EQ(first["mode"], "permit");
  EXPECT_EQ(first["max_holders"], 2);
  const Finished end = Run({"run", kPermit, "a", "--", HOLDFAST_PROGRAM, "run", "b", "--", "sh",
                            "-c", "echo $HOLDFAST_SLOT $HOLDFAST_MAX_HOLDERS $HOLDFAST_MODE"});
  EXPECT_EQ(end.out, first["slot"] == 1 ? "2 2 exclusive\n" : "1 2 exclusive\n") << end;
  Take(kPermit, "bob");
  EXPECT_EQ(Try(kPermit), 75);
}

TEST_F(SharingTest, ATokenIsThatOfOneHolder) {
  for (const char* flag : {kReader, kPermit}) {
    const std::string alice = Take(flag, "alice"), bob = Take(flag, "bob");
    EXPECT_EQ(Run({"release", "a", alice}).exit_status, 0);
    EXPECT_EQ(Run({"extend", "a", alice}).exit_status, 74);
    EXPECT_EQ(Run({"extend", "a", bob}).exit_status, 0);
    EXPECT_EQ(Run({"wait", "-w", "10ms", "a"}).exit_status, 75);
    EXPECT_EQ(Run({"release", "a", bob}).exit_status, 0);
    EXPECT_EQ(Run({"wait", "a"}).exit_status, 0);
  }
}

TEST_F(SharingTest, TheBackgroundHolderTakesOver) {
  for (const char* flag : {kReader, "--max-holders=1000"}) {
    Process script({"sh", "-c", "$0 acquire $1 --ttl 30s --keep $$ a && echo up && exec sleep 60",
                    HOLDFAST_PROGRAM, flag},
                   Env());
    ASSERT_TRUE(script.WaitForOutput("up")) << flag;
    EXPECT_EQ(Shown("inspect")["holders"], 1);
    script.Signal(SIGKILL);
    EXPECT_TRUE(Freed("a"));
  }
}

TEST_F(SharingTest, TheGuardianEndsTheCommandOfAStoppedRun) {
  const auto run =
      Start({"run", kPermit, "--ttl=3s", "a", "--", "sh", "-c", "echo $$; exec sleep 60"});
  ASSERT_TRUE(run->WaitForOutput("\n"));
  run->Signal(SIGSTOP);
  EXPECT_EQ(Run({"wait", "a"}).exit_status, 0);
  EXPECT_TRUE(Eventually([&] { return !Running(std::stoi(run->out())); }));
  run->Signal(SIGCONT);
  EXPECT_EQ(run->Wait().exit_status, 74);
}

TEST_F(SharingTest, AReaderThatWantsToWriteIsToldWhomItWaitsFor) {
  const auto run =
      Start({"run", "-s", "a", "--", "sh", "-c", "exec $0 run a -- true 2>&1", HOLDFAST_PROGRAM});
  EXPECT_TRUE(run->WaitForOutput("may be waiting for itself"));
  run->Signal(SIGTERM);
  run->Wait();
}

TEST_F(SharingTest, HoldersAreShownAndBroken) {
  const std::string slot = Take(kPermit, "alice").substr(33);
  Take(kPermit, "bob");
  // A node that connected late lacks the permit.
  const auto has_alice = ContainsRegex("  " + slot + " +alice +[0-9.]+ s( +no node to spare)?\n");
  EXPECT_THAT(Run({"inspect", "a"}).out, has_alice);
  EXPECT_THAT(Run({"top", "--once"}).out, AllOf(HasSubstr("1 lock is held"), HasSubstr("bob")));
  for (const char* command : {"inspect", "list"}) {
    const Json shown = Shown(command);
    EXPECT_EQ(shown["mode"], "permit") << shown;
    EXPECT_EQ(shown["leases"].at(std::stoi(slot) - 1)["holder"], "alice") << shown;
  }
  EXPECT_THAT(Run({"break", "-y", "a"}).err, AllOf(has_alice, HasSubstr("removed, it is free")));
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST_F(SharingTest, WatchTellsWhoComesAndGoes) {
  const std::string alice = Take(kReader, "alice");
  Take(kReader, "bob");
  const auto watch = Start({"watch"});
  ASSERT_TRUE(watch->WaitForOutput("2 readers: alice, bob\n"));
  Run({"release", "a", alice});
  Take(kReader, "carol");
  EXPECT_TRUE(watch->WaitForOutput("2 readers: bob, carol\n"));
}

TEST_F(SharingTest, BenchIsSoundAndLeavesNoNumberBehind) {
  for (const auto& [flag, mode] : {std::pair(kReader, "shared"), std::pair(kPermit, "permit")}) {
    const Finished end =
        Run({"bench", flag, "--json", "--full", "--clients=4", "--hold=1ms", "--duration=200ms"});
    ASSERT_EQ(end.exit_status, 0) << end;
    EXPECT_EQ(Json::parse(end.out)["runs"].back()["mode"], mode);
  }
  EXPECT_EQ(nodes_[0].Command({"KEYS", "holdfast:limit:*"}), "");
}

}  // namespace
}  // namespace holdfast::testing::sharing_test
