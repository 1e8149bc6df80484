// Jobs on several hosts, whose clocks differ: by `holdfast schedule`, and by cron.
#include <gmock/gmock.h>
#include <signal.h>

#include <chrono>
#include <fstream>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "chaos/clock_file.h"
#include "support/eventually.h"
#include "support/process.h"
#include "support/redis_server.h"
#include "support/temp_dir.h"

namespace holdfast::testing::hosts_test {
namespace {

using std::chrono::minutes;
using std::chrono::nanoseconds;
using namespace std::chrono_literals;

constexpr int kHosts = 4, kJobs = 5;

class ScheduleTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const Finished first = Process({HOLDFAST_PROGRAM, "acquire", "any"}, Environment()).Wait();
    ASSERT_EQ(first.exit_status, 0) << first;
    // Else the nodes may have forgotten that a job has run, and refuse it.
    for (const auto& node : nodes_) node->Command({"HSET", "holdfast:guard", "till", "1"});
  }

  std::vector<std::string> Environment() const {
    std::string urls;
    for (const std::string& url : nodes_.urls()) urls += (urls.empty() ? "" : ",") + url;
    return {"HOLDFAST_NODES=" + urls};
  }

  // Writes a file with `count` jobs for each minute.
  std::string WriteJobs(int count, const std::string& command,
                        const std::string& overlap = "skip") const {
    std::ofstream file(folder_.File("jobs.yaml"));
    file << "jobs:\n";
    for (int i = 0; i < count; ++i) {
      file << "  job" << i << ": {cron: '* * * * *', overlap: " << overlap << ", command: '"
           << command << "'}\n";
    }
    return folder_.File("jobs.yaml");
  }

  // Returns the environment of a host whose clock shows a minute, `ago` before now, and `skew`
  // more. A past time, since nodes refuse jobs that are planned for later than their clocks show.
  std::vector<std::string> Host(minutes ago, nanoseconds skew) {
    const auto now = std::chrono::system_clock::now();
    const auto shown = std::chrono::floor<minutes>(now) - ago + skew;
    clocks_.emplace_back(nanoseconds(shown - now).count());
    std::vector<std::string> environment = Environment();
    for (const std::string& variable : clocks_.back().environment()) {
      environment.push_back(variable);
    }
    return environment;
  }

  std::unique_ptr<Process> StartHost(const std::string& jobs, minutes ago, nanoseconds skew) {
    const std::vector<std::string> environment = Host(ago, skew - 1s);
    const std::string command = "exec " HOLDFAST_PROGRAM " schedule " + jobs + " 2>&1";
    return std::make_unique<Process>(std::vector<std::string>{"sh", "-c", command}, environment);
  }

  std::vector<std::string> Runs() const {
    std::vector<std::string> lines;
    std::ifstream file(folder_.File("runs"));
    for (std::string line; std::getline(file, line);) lines.push_back(line);
    return lines;
  }

  Nodes nodes_{3};
  TempDir folder_;
  std::vector<ClockFile> clocks_;
};

TEST_F(ScheduleTest, OfAllHostsOneRunsEachJobEachTime) {
  const std::string jobs =
      WriteJobs(kJobs, "echo $HOLDFAST_NAME $HOLDFAST_INSTANT >>" + folder_.File("runs"));
  std::size_t expected = 0;
  for (const minutes ago : {30min, 20min, 10min}) {
    std::vector<std::unique_ptr<Process>> hosts;
    for (int i = 0; i < kHosts; ++i) hosts.push_back(StartHost(jobs, ago, i * 130ms));
    expected += kJobs;
    EXPECT_TRUE(Eventually([&] { return Runs().size() >= expected; })) << Runs().size();
    for (const auto& host : hosts) {
      EXPECT_TRUE(host->WaitForOutput("jobs: ")) << "it has started to catch signals";
      host->Signal(SIGTERM);
    }
    for (const auto& host : hosts) {
      const Finished end = host->Wait();
      EXPECT_EQ(end.exit_status, 0) << end;
    }
  }
  const std::vector<std::string> runs = Runs();
  EXPECT_EQ(runs.size(), expected);
  EXPECT_EQ(std::set<std::string>(runs.begin(), runs.end()).size(), expected) << "one ran twice";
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
  const Process holder({HOLDFAST_PROGRAM, "run", "job0", "--", "sleep", "4"}, Environment());
  ASSERT_TRUE(Eventually([&] { return nodes_.CountWith("lock:job0") >= 2; }));
  const auto host = StartHost(WriteJobs(1, "echo ran >" + folder_.File("runs")), 10min, 0ns);
  EXPECT_TRUE(Eventually([&] { return !Runs().empty(); }));
  EXPECT_FALSE(Running(holder.pid()));
}

// Else other hosts, which know only the planned times, would run the job once more.
TEST_F(ScheduleTest, AJobThatIsDueKeepsItsTimeWhenTheClockIsSetBack) {
  const std::string go = folder_.File("go");
  const auto host = StartHost(WriteJobs(1,
                                        "echo $HOLDFAST_INSTANT >>" + folder_.File("runs") +
                                            "; until [ -e " + go + " ]; do sleep 0.1; done",
                                        "queue"),
                              10min, 0ns);
  ASSERT_TRUE(Eventually([&] { return Runs().size() == 1; }));
  clocks_.back().Step(nanoseconds(2min).count());
  host->Signal(SIGCHLD);  // Makes the scheduler check the clock.
  ASSERT_TRUE(host->WaitForOutput("1 earlier"));
  clocks_.back().Step(nanoseconds(-10s).count());
  std::ofstream(go).flush();
  ASSERT_TRUE(Eventually([&] { return Runs().size() == 2; }));
  EXPECT_THAT(Runs(), ::testing::Each(::testing::EndsWith(":00+00:00")));
}

TEST_F(ScheduleTest, AJobMayEndWhenTheHostStops) {
  const std::string file = folder_.File("runs");
  const auto host =
      StartHost(WriteJobs(1, "echo begin >" + file + "; sleep 1; echo end >>" + file), 10min, 0ns);
  ASSERT_TRUE(Eventually([&] { return !Runs().empty(); }));
  host->Signal(SIGTERM);
  const Finished end = host->Wait();
  EXPECT_EQ(end.exit_status, 0) << end;
  EXPECT_THAT(end.out, ::testing::HasSubstr("waiting up to 25 s for 1 job"));
  EXPECT_THAT(Runs(), ::testing::ElementsAre("begin", "end"));
}

TEST_F(ScheduleTest, ASecondSignalEndsTheJobsAtOnce) {
  const auto host =
      StartHost(WriteJobs(1, "echo begin >" + folder_.File("runs") + "; sleep 60"), 10min, 0ns);
  ASSERT_TRUE(Eventually([&] { return !Runs().empty(); }));
  host->Signal(SIGTERM);
  ASSERT_TRUE(host->WaitForOutput("waiting up to 25 s"));
  host->Signal(SIGTERM);
  EXPECT_THAT(host->Wait().out, ::testing::HasSubstr("was ended by signal 15"));
}

}  // namespace
}  // namespace holdfast::testing::hosts_test
