// Jobs on several hosts, whose clocks differ: by `holdfast schedule`, and by cron.
#include "absl/time/time.h"
#include "chaos/clock_file.h"
#include "support/clients.h"
#include "support/googletest.h"
#include "support/process.h"

namespace holdfast::testing::hosts_test {
namespace {

using std::chrono::minutes;
using Hosts = std::vector<std::unique_ptr<Process>>;

constexpr int kHosts = 4, kJobs = 5;
constexpr nanoseconds kSkew = 130ms;  // Between the clocks of two hosts.

class ScheduleTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const Finished first =
        Process({HOLDFAST_PROGRAM, "acquire", "--ttl", "10s", "any"}, Environment()).Wait();
    ASSERT_EQ(first.exit_status, 0) << first;
  }

  std::vector<std::string> Environment() const {
    std::string urls;
    for (const std::string& url : nodes_.urls()) urls += (urls.empty() ? "" : ",") + url;
    return {"HOLDFAST_NODES=" + urls};
  }

  // Writes a file with `count` jobs for each minute. Unless `options` say otherwise, a host does
  // not catch up the minute before its start.
  std::string WriteJobs(int count, const std::string& command,
                        const std::string& options = "missed: none") const {
    std::ofstream file(folder_.File("jobs.yaml"));
    file << "jobs:\n";
    for (int i = 0; i < count; ++i) {
      file << "  job" << i << ": {cron: '* * * * *', " << options << ", command: '" << command
           << "'}\n";
    }
    return folder_.File("jobs.yaml");
  }

  // Returns the offset of a clock that now shows a full minute, `ago` before the test, and `skew`
  // more. A past time, since nodes refuse jobs that are planned for later than their clocks show.
  std::int64_t OffsetFor(minutes ago, nanoseconds skew) const {
    return nanoseconds(start_ - ago + skew - system_clock::now()).count();
  }

  // Returns the environment of a host with such a clock, which is the last of `clocks_`.
  std::vector<std::string> Host(minutes ago, nanoseconds skew) {
    clocks_.emplace_back(OffsetFor(ago, skew));
    std::vector<std::string> environment = Environment();
    for (const std::string& variable : clocks_.back().environment()) {
      environment.push_back(variable);
    }
    return environment;
  }

  // Starts hosts whose clocks are shortly after the minute `ago`, and far from the next minute.
  Hosts StartAfter(const std::string& jobs, minutes ago, int count) {
    const std::vector<std::string> words = {"sh", "-c",
                                            "exec " HOLDFAST_PROGRAM " schedule " + jobs + " 2>&1"};
    Hosts hosts;
    for (int i = 0; i < count; ++i) {
      hosts.push_back(std::make_unique<Process>(words, Host(ago, 5s + i * kSkew)));
    }
    for (const auto& host : hosts) EXPECT_TRUE(host->WaitForOutput("jobs: ")) << host->out();
    return hosts;
  }

  // Starts hosts that are about to reach the minute `ago`, however long their start has taken.
  Hosts StartBefore(const std::string& jobs, minutes ago, int count) {
    const std::size_t first = clocks_.size();
    Hosts hosts = StartAfter(jobs, ago + 1min, count);
    for (int i = 0; i < count; ++i) {
      clocks_[first + i].Set(OffsetFor(ago, i * kSkew - 500ms));
      hosts[i]->Signal(SIGCHLD);  // Makes the scheduler check the clock.
    }
    return hosts;
  }

  std::unique_ptr<Process> StartHost(const std::string& jobs) {
    return std::move(StartBefore(jobs, 10min, 1).front());
  }

  // Returns a line for the shell that waits until the test calls Go().
  std::string AwaitGo() const {
    return "until [ -e " + folder_.File("go") + " ]; do sleep 0.1; done";
  }
  void Go() const { std::ofstream(folder_.File("go")).flush(); }

  std::vector<std::string> Runs() const {
    std::vector<std::string> lines;
    std::ifstream file(folder_.File("runs"));
    for (std::string line; std::getline(file, line);) lines.push_back(line);
    return lines;
  }

  // Returns the scheduled time `ago`, as the log shows it.
  std::string TimeText(minutes ago) const {
    return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromChrono(start_ - ago),
                            absl::UTCTimeZone());
  }

  // Registers the jobs shortly after the minute `ago`, with a host that stops again.
  void Register(const std::string& jobs, minutes ago) {
    const Hosts hosts = StartAfter(jobs, ago, 1);
    ASSERT_TRUE(hosts[0]->WaitForOutput("registered the schedule")) << hosts[0]->out();
    ASSERT_TRUE(Eventually([&] { return nodes_.CountWith("holdfast:job:lock:job0") >= 2; }));
    hosts[0]->Signal(SIGTERM);
    ASSERT_EQ(hosts[0]->Wait().exit_status, 0);
  }

  std::string NoteRun() const { return "echo $HOLDFAST_INSTANT >>" + folder_.File("runs"); }

  void ExpectAllMissedRunsAreCaughtUp(int host_count) {
    const std::string jobs = WriteJobs(1, NoteRun(), "missed: all");
    Register(jobs, 20min);
    const Hosts hosts = StartAfter(jobs, 12min, host_count);
    std::vector<std::string> expected;
    for (minutes ago = 19min; ago >= 12min; --ago) {
      expected.push_back(TimeText(ago).substr(0, 19) + "+00:00");
    }
    EXPECT_TRUE(Eventually([&] { return Runs().size() >= expected.size(); }));
    EXPECT_EQ(Runs(), expected);
  }

  Nodes nodes_{3};
  TempDir folder_;
  std::vector<ClockFile> clocks_;
  // Read once, because the minute may change during the test.
  const std::chrono::sys_time<minutes> start_ = std::chrono::floor<minutes>(system_clock::now());
};

TEST_F(ScheduleTest, OfAllHostsOneRunsEachJobEachTime) {
  const std::string command =
      "echo $HOLDFAST_NAME $HOLDFAST_INSTANT >>" + folder_.File("runs") + "; sleep 0.3";
  // The hosts may also run the minute of their start, which is not too late yet. The awaited run
  // must wait for that one, or it would be skipped.
  const auto jobs = [&](const std::string& missed) {
    return WriteJobs(kJobs, command, "overlap: queue, missed: " + missed);
  };
  const auto await_runs = [&](const Hosts& hosts, minutes ago) {
    const auto is_due = ::testing::HasSubstr(TimeText(ago).substr(0, 19));
    const bool all_ran = Eventually(
        [&] { return ::testing::Value(Runs(), ::testing::Contains(is_due).Times(kJobs)); });
    for (const auto& host : hosts) host->Signal(SIGTERM);
    std::string logs;
    for (const auto& host : hosts) {
      const Finished end = host->Wait();
      EXPECT_EQ(end.exit_status, 0) << end;
      logs += end.out + "\n";
    }
    EXPECT_TRUE(all_ran) << TimeText(ago) << "\n" << logs;
  };
  await_runs(StartBefore(jobs("none"), 30min, kHosts), 30min);
  await_runs(StartBefore(jobs("none"), 20min, kHosts), 20min);
  await_runs(StartAfter(jobs("latest"), 10min, kHosts), 10min);
  const std::vector<std::string> runs = Runs();
  EXPECT_EQ(std::set<std::string>(runs.begin(), runs.end()).size(), runs.size()) << "one ran twice";
}

// The second host starts its jobs when the first one has run them already.
TEST_F(ScheduleTest, EachJobInTwoCrontabsRunsOnceEachMinute) {
  constexpr int kMinutes = 5, kLines = 20;
  constexpr nanoseconds kBehind = 400ms;
  for (int minute = 0; minute < kMinutes; ++minute) {
    const std::string command = "echo $HOLDFAST_NAME " + std::to_string(minute) + " >>" +
                                folder_.File("runs") + "; sleep 0.05";
    std::vector<std::unique_ptr<Process>> lines;
    const auto start = [&](const std::vector<std::string>& host) {
      for (int i = 0; i < kLines; ++i) {
        const std::string job = "job" + std::to_string(i);
        lines.push_back(std::make_unique<Process>(
            std::vector<std::string>{HOLDFAST_PROGRAM, "run", "--once-per", "1m", job, "--", "sh",
                                     "-c", command},
            host));
      }
    };
    const minutes ago(2 * kMinutes - minute);
    const std::vector<std::string> first = Host(ago, 0ns), second = Host(ago, -kBehind);
    const auto second_starts = std::chrono::steady_clock::now() + kBehind;
    start(first);
    std::this_thread::sleep_until(second_starts);
    start(second);
    for (const auto& line : lines) {
      const Finished end = line->Wait();
      EXPECT_EQ(end.exit_status, 0) << end;
    }
  }
  const std::vector<std::string> runs = Runs();
  EXPECT_EQ(runs.size(), kMinutes * kLines);
  EXPECT_EQ(std::set<std::string>(runs.begin(), runs.end()).size(), runs.size()) << "one ran twice";
}

TEST_F(ScheduleTest, AJobWaitsWhileItsLockIsHeld) {
  const std::string file = folder_.File("runs");
  Process holder({HOLDFAST_PROGRAM, "run", "--ttl=30s", "job0", "--", "sh", "-c",
                  "echo up; " + AwaitGo() + "; echo holder >>" + file},
                 Environment());
  ASSERT_TRUE(holder.WaitForOutput("up"));
  const int calls = ScriptCalls(nodes_[0]);
  const auto host = StartHost(WriteJobs(1, "echo job >>" + file));
  // The job has made several attempts.
  EXPECT_TRUE(Eventually([&] { return ScriptCalls(nodes_[0]) >= calls + 8; }));
  Go();
  EXPECT_TRUE(Eventually([&] { return Runs().size() == 2; }));
  EXPECT_THAT(Runs(), ::testing::ElementsAre("holder", "job"));
}

// Else other hosts, which know only the planned times, would run the job once more.
TEST_F(ScheduleTest, AJobThatIsDueKeepsItsTimeWhenTheClockIsSetBack) {
  const std::string command = "echo $HOLDFAST_INSTANT >>" + folder_.File("runs") + "; " + AwaitGo();
  const auto host = StartHost(WriteJobs(1, command, "missed: none, overlap: queue"));
  ASSERT_TRUE(Eventually([&] { return Runs().size() == 1; }));
  clocks_.back().Step(nanoseconds(2min).count());
  host->Signal(SIGCHLD);  // Makes the scheduler check the clock.
  ASSERT_TRUE(host->WaitForOutput("is waiting: the previous run")) << host->out();
  clocks_.back().Set(OffsetFor(8min, -1s));
  Go();
  ASSERT_TRUE(Eventually([&] { return Runs().size() == 2; }));
  EXPECT_THAT(Runs(), ::testing::Each(::testing::EndsWith(":00+00:00")));
}

TEST_F(ScheduleTest, OneHostCatchesUpAllMissedRunsInOrder) { ExpectAllMissedRunsAreCaughtUp(1); }

TEST_F(ScheduleTest, ThreeHostsCatchUpAllMissedRunsInOrder) { ExpectAllMissedRunsAreCaughtUp(3); }

TEST_F(ScheduleTest, AMissedRunIsCaughtUpAlthoughTheJobHasNeverRun) {
  const std::string jobs = WriteJobs(1, NoteRun(), "missed: latest");
  Register(jobs, 20min);
  const Hosts hosts = StartAfter(jobs, 17min, 1);
  EXPECT_TRUE(hosts[0]->WaitForOutput(TimeText(17min) + " started late")) << hosts[0]->out();
  EXPECT_THAT(hosts[0]->out(), ::testing::HasSubstr("the runs from " + TimeText(19min) + " to " +
                                                    TimeText(18min) + " were missed: "));
}

TEST_F(ScheduleTest, AChangedScheduleRunsNothingAtTheDeploy) {
  const auto daily = [&](minutes ago) {
    const std::string time =
        absl::FormatTime("%M %H", absl::FromChrono(start_ - ago), absl::UTCTimeZone());
    return folder_.Write(
        "jobs.yaml", "jobs: {job0: {cron: '" + time + " * * *', command: '" + NoteRun() + "'}}");
  };
  const Hosts before = StartBefore(daily(30min), 30min, 1);
  ASSERT_TRUE(before[0]->WaitForOutput("succeeded")) << before[0]->out();
  before[0]->Signal(SIGTERM);
  before[0]->Wait();
  const Hosts after = StartAfter(daily(20min), 10min, 1);
  EXPECT_TRUE(after[0]->WaitForOutput("from " + TimeText(20min - 24h) + " on")) << after[0]->out();
  after[0]->Signal(SIGTERM);
  EXPECT_THAT(after[0]->Wait().out, ::testing::Not(::testing::HasSubstr("started")));
  EXPECT_EQ(Runs().size(), 1U);
}

TEST_F(ScheduleTest, ARunThatMustNotBeLateIsMissedIfTheServersReturnLate) {
  const std::string jobs = WriteJobs(1, NoteRun());
  const Hosts hosts = StartBefore(jobs, 20min, 1);
  ASSERT_TRUE(hosts[0]->WaitForOutput(TimeText(20min) + " succeeded")) << hosts[0]->out();
  for (const auto& node : nodes_) node->Stop();
  clocks_.back().Set(OffsetFor(19min, 5s));
  hosts[0]->Signal(SIGCHLD);  // Makes the scheduler check the clock.
  ASSERT_TRUE(hosts[0]->WaitForOutput(TimeText(19min) + " is waiting: ")) << hosts[0]->out();
  clocks_.back().Set(OffsetFor(18min, 5s));
  for (const auto& node : nodes_) node->Continue();
  EXPECT_TRUE(hosts[0]->WaitForOutput(TimeText(19min) + " was missed")) << hosts[0]->out();
  EXPECT_THAT(hosts[0]->out(), ::testing::Not(::testing::HasSubstr(TimeText(19min) + " started")));
}

TEST_F(ScheduleTest, AJobMayEndWhenTheHostStops) {
  const std::string file = folder_.File("runs");
  const auto host =
      StartHost(WriteJobs(1, "echo begin >" + file + "; " + AwaitGo() + "; echo end >>" + file));
  ASSERT_TRUE(Eventually([&] { return !Runs().empty(); }));
  host->Signal(SIGTERM);
  EXPECT_TRUE(host->WaitForOutput("waiting up to 25 s for 1 job"));
  Go();
  const Finished end = host->Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(Runs(), ::testing::ElementsAre("begin", "end"));
}

TEST_F(ScheduleTest, ASecondSignalEndsTheJobsAtOnce) {
  const auto host = StartHost(WriteJobs(1, "echo begin >" + folder_.File("runs") + "; sleep 60"));
  ASSERT_TRUE(Eventually([&] { return !Runs().empty(); }));
  host->Signal(SIGTERM);
  ASSERT_TRUE(host->WaitForOutput("waiting up to 25 s"));
  host->Signal(SIGTERM);
  EXPECT_THAT(host->Wait().out, ::testing::HasSubstr("was ended by signal 15"));
}

}  // namespace
}  // namespace holdfast::testing::hosts_test
