// The job option `keepOutput`.
#include "cli/jobs/scheduler.h"

namespace holdfast::testing::job_output_test {
namespace {

class JobOutputTest : public SchedulerProgramTest {
 protected:
  // Returns `output` of the oldest run, once it has one.
  std::string KeptOutput() const {
    Json output;
    EXPECT_TRUE(Eventually([&] {
      Json job = Json::parse(Run({"jobs", "history", "job", "--json"}).out, nullptr, false);
      if (job.contains("runs") && !job["runs"].empty()) output = job["runs"].back()["output"];
      return output.is_string();
    }));
    return output.is_string() ? output.get<std::string>() : "";
  }

  std::string Stored() { return server_.Command({"GET", "holdfast:job:lock:job"}); }
};

TEST_F(JobOutputTest, NothingIsKeptByDefaultOrAfterASuccess) {
  WriteJob("echo private >&2; exit 3");
  EXPECT_EQ(RunJobNow().exit_status, 3);
  WriteJob("echo private >&2", "keepOutput: true");
  EXPECT_EQ(RunJobNow().exit_status, 0);
  EXPECT_THAT(Stored(), AllOf(HasSubstr("exit 3"), Not(HasSubstr("output:"))));
}

TEST_F(JobOutputTest, OnlyTheHistoryShowsTheStderrOfTheLastAttempt) {
  WriteJob("echo out; mkdir once 2>&- && echo first >&2 || printf last-try >&2; exit 3",
           "keepOutput: true, retries: 1, retryDelay: 0s");
  const Finished end = RunJobNow();
  EXPECT_EQ(end.out, "out\nout\n");
  EXPECT_THAT(end.err, AllOf(HasSubstr("\nfirst\n"), HasSubstr("\nlast-tryholdfast: ")));
  EXPECT_EQ(KeptOutput(), "last-try");
  EXPECT_THAT(Run({"jobs", "history", "job"}).out, EndsWith(":\n  | last-try\n"));
  for (const char* const view : {"--check", "--prometheus"}) {
    EXPECT_THAT(Run({"jobs", view}).out, AllOf(HasSubstr("job"), Not(HasSubstr("last-try"))));
  }
  EXPECT_THAT(Run({"schedule", "--check", "jobs.yaml"}).out, HasSubstr("keepOutput=true"));
}

TEST_F(JobOutputTest, TheLastKilobyteBeginsWithAWholeCharacter) {
  WriteJob("yes € | head -n 100000 | tr -d '\\n' >&2; kill -KILL $$", "keepOutput: true");
  EXPECT_EQ(Count(RunJobNow().err, "€"), 100'000);
  EXPECT_EQ(KeptOutput(), absl::StrJoin(Words(1024 / 3, "€"), ""));
}

TEST_F(JobOutputTest, APasswordIsNotStoredEvenIfItsUrlIsCut) {
  WriteJob("printf 'redis://me:hush@db %01016d' 0 >&2; exit 1", "keepOutput: true");
  EXPECT_THAT(RunJobNow().err, HasSubstr("hush"));
  EXPECT_THAT(KeptOutput(), AllOf(HasSubstr("***@db"), Not(HasSubstr("hush"))));
}

TEST_F(JobOutputTest, OutputControlsNoTerminalAndForgesNoRow) {
  WriteJob(R"(printf '\033[2J\377\000a\rb\n2027-01-01 ok\n' >&2; exit 1)", "keepOutput: true");
  RunJobNow();
  EXPECT_THAT(Run({"jobs", "history", "job"}).out,
              EndsWith(":\n  | \\x1b[2J\\xff\\x00a\\x0db\n  | 2027-01-01 ok\n"));
}

TEST_F(JobOutputTest, AScheduledRunKeepsItWithoutThePrefixAfterATimeout) {
  Process& host =
      Schedule("echo why >&2; exec sleep 60", "keepOutput: true, timeout: 1s", {"--prefix-output"});
  EXPECT_TRUE(Logs(host, "job | why\n"));
  EXPECT_EQ(KeptOutput(), "why\n");
}

TEST_F(JobOutputTest, ARunKeepsItAfterItsSchedulerWasKilled) {
  Process& host =
      Schedule(std::string("touch up; ") + kAwaitGo + "; echo why >&2; exit 3", "keepOutput: true");
  ASSERT_TRUE(Appears("up"));
  host.Signal(SIGKILL);
  ASSERT_TRUE(Eventually([&] { return !Running(host.pid()); }));
  Go();
  EXPECT_EQ(KeptOutput(), "why\n");
}

TEST_F(JobOutputTest, ABackgroundProcessKeepsItsStderrAndDoesNotDelayTheEnd) {
  Process& host = Schedule(std::string("mkdir once 2>&- || exit 0; (") + kAwaitGo +
                               "; echo later >&2) & echo why >&2; exit 3",
                           "keepOutput: true");
  EXPECT_EQ(KeptOutput(), "why\n");
  Go();
  EXPECT_TRUE(Logs(host, "later\n"));
}

// The first part fills the reader's pipe and blocks the relay, so the last line stays in its pipe.
TEST_F(JobOutputTest, AStoppedReaderCostsNeitherTheResultNorTheLastLine) {
  WriteJob(
      "mkdir once 2>&- || exit 0; head -c 70000 /dev/zero >&2; sleep 0.2; echo why >&2; exit 3",
      "keepOutput: true");
  StartHost({}, std::string("mkfifo pipe; (") + kAwaitGo +
                    "; cat >/dev/null) <pipe & exec \"$@\" >pipe 2>&1");
  EXPECT_THAT(KeptOutput(), EndsWith("why\n"));
  EXPECT_EQ(FirstResult(), "exit 3");
}

}  // namespace
}  // namespace holdfast::testing::job_output_test
