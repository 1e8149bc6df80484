// The example docs/examples/cpp/worker_pool.cc, in several processes.
#include <algorithm>
#include <map>
#include <random>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "holdfast/job_health.h"
#include "support/clients.h"
#include "support/process.h"
#include "support/proxy.h"
#include "support/status_matchers.h"

namespace holdfast::testing::worker_pool_test {
namespace {

// What the pools have printed about one run.
struct Reports {
  int starts = 0;
  int recoveries = 0;
  int retries = 0;
  std::vector<std::string> outcomes;  // The first word of each.
};

class WorkerPoolTest : public ::testing::Test {
 protected:
  // Returns the lines "JOB TIME" of runs that were due within the last minutes.
  std::vector<std::string> DueRuns(int jobs, int times) const {
    std::vector<std::string> runs;
    for (int time = 0; time < times; ++time) {
      for (int job = 0; job < jobs; ++job) {
        runs.push_back(absl::StrCat("job", job, " ", first_time_ + time));
      }
    }
    return runs;
  }

  // The pool writes its results to this port, or by default to `results_`.
  std::unique_ptr<Process> StartPool(const std::vector<std::string>& runs,
                                     std::optional<std::uint16_t> port = {}) const {
    const std::string results = absl::StrCat("redis://127.0.0.1:", port.value_or(results_.port()));
    return std::make_unique<Process>(
        std::vector<std::string>{HOLDFAST_EXAMPLES "/worker_pool"},
        std::vector<std::string>{"HOLDFAST_NODES=" + absl::StrJoin(nodes_.urls(), ","),
                                 "HOLDFAST_CACHE=" + UrlWithTimeout(results, 60s)},
        absl::StrJoin(runs, "\n") + "\n");
  }

  void AddReports(const std::string& output) {
    for (const absl::string_view line : absl::StrSplit(output, '\n', absl::SkipEmpty())) {
      const std::vector<std::string> words = absl::StrSplit(line, absl::ByAnyChar(" :"));
      Reports& reports = reports_[words.at(0) + " " + words.at(1)];
      if (words.at(2) == "recovery") {
        ++reports.recoveries;
      } else if (words.at(2) != "attempt") {
        reports.outcomes.push_back(words.at(2));
      } else if (words.at(3) == "1") {
        ++reports.starts;
      } else {
        ++reports.retries;
      }
    }
  }

  std::map<std::string, JobOutcome::Kind> History() const {
    std::map<std::string, JobOutcome::Kind> history;
    const JobList list = client_.ListJobs().value();
    for (const JobRecord& job : list.jobs) {
      for (const JobOutcome& outcome : JobOutcomes(job)) {
        const auto time = std::chrono::floor<std::chrono::seconds>(outcome.first);
        // Of several starts, the latest comes first.
        history.try_emplace(absl::StrCat(job.name, " ", time.time_since_epoch().count()),
                            outcome.kind);
      }
    }
    return history;
  }

  bool HasResult(const std::string& run) {
    const std::pair<std::string, std::string> job_and_time = absl::StrSplit(run, ' ');
    const std::string key = absl::StrCat("result:{", job_and_time.first, "}:", job_and_time.second);
    return results_.Command({"GET", key}) == "done";
  }

  Nodes nodes_{3};
  RedisServer results_{Durability::kNone};
  BlockingClient client_ = NewClient(nodes_);
  const std::int64_t first_time_ = std::time(nullptr) - 100;
  std::map<std::string, Reports> reports_;
};

TEST_F(WorkerPoolTest, EachOf300RunsHasOneTrueOutcomeDespiteACrash) {
  const std::vector<std::string> runs = DueRuns(/*jobs=*/20, /*times=*/15);
  std::mt19937 random(1);  // The order must be repeatable.
  // One job's latest run comes before all its others, and so overtakes them.
  AddReports(StartPool({runs.back()})->Wait().out);
  // The workers of the first pool hang while they write their results, until the pool crashes.
  const std::vector<std::string> crashed_runs(runs.begin(), runs.begin() + 4);
  Proxy unresponsive(results_.port());
  unresponsive.Freeze();
  const auto crashing = StartPool(crashed_runs, unresponsive.port());
  for (const std::string& run : crashed_runs) {
    ASSERT_TRUE(crashing->WaitForOutput(run + " attempt 1"));
  }
  std::vector<std::unique_ptr<Process>> pools;
  for (int host = 0; host < 2; ++host) {
    std::vector<std::string> arrivals = runs;
    // The runs in progress arrive first, because a later run would end their recovery.
    std::shuffle(arrivals.begin() + std::ssize(crashed_runs), arrivals.end(), random);
    pools.push_back(StartPool(arrivals));
  }
  crashing->Signal(SIGKILL);
  AddReports(crashing->Wait().out);
  // Both pools are read at once, because a full pipe would stop a worker that holds a lock.
  Finished last;
  std::thread reader([&] { last = pools[1]->Wait(3 * kPatience); });
  const Finished second = pools[0]->Wait(3 * kPatience);
  reader.join();
  for (const Finished& end : {second, last}) {
    ASSERT_EQ(end.exit_status, 0) << end;
    AddReports(end.out);
  }

  using Kind = JobOutcome::Kind;
  std::map<Kind, int> counts;
  int retries = 0;
  const auto history = History();
  for (const std::string& run : runs) {
    SCOPED_TRACE(run);
    const Reports& reports = reports_[run];
    ASSERT_TRUE(history.contains(run));
    const Kind kind = history.at(run);
    ++counts[kind];
    retries += reports.retries;
    EXPECT_GE(reports.outcomes.size(), 2U) << "each surviving pool reports each run";
    const bool has_crashed = std::ranges::contains(crashed_runs, run);
    EXPECT_EQ(reports.recoveries, has_crashed ? 1 : 0);
    EXPECT_EQ(HasResult(run), kind == Kind::kSucceeded);
    // A run that has waited too long for the job's lock is listed as skipped.
    if (!has_crashed && (kind == Kind::kMissed || kind == Kind::kSkipped)) {
      EXPECT_EQ(reports.starts, 0);
      EXPECT_THAT(reports.outcomes, Each("overtaken"));
    } else {
      EXPECT_EQ(kind, Kind::kSucceeded);
      EXPECT_EQ(reports.starts, 1 + reports.recoveries);
      EXPECT_THAT(reports.outcomes, Each(AnyOf("ok", "elsewhere")));
    }
  }
  EXPECT_GT(counts[Kind::kSucceeded], 100);
  EXPECT_GE(counts[Kind::kMissed], 14);
  EXPECT_GT(retries, 0);
  std::cout << counts[Kind::kSucceeded] << " succeeded, " << counts[Kind::kMissed]
            << " overtaken\n";
}

TEST_F(WorkerPoolTest, AShutdownFinishesTheRunInProgressAndLeavesTheRestToOtherHosts) {
  const std::vector<std::string> runs = DueRuns(/*jobs=*/1, /*times=*/15);
  const BlockingLock obstacle = client_.Acquire("blocked").value();
  std::vector<std::string> with_blocked = runs;
  with_blocked.push_back(absl::StrCat("blocked ", first_time_));
  const auto stopping = StartPool(with_blocked);
  ASSERT_TRUE(stopping->WaitForOutput("attempt 2"));
  stopping->Signal(SIGTERM);
  const Finished stopped = stopping->Wait();
  EXPECT_EQ(stopped.exit_status, 0) << stopped;
  EXPECT_THAT(stopped.out, HasSubstr(with_blocked.back() + " not started"));
  AddReports(stopped.out);
  AddReports(StartPool(runs)->Wait().out);
  const auto history = History();
  for (const std::string& run : runs) {
    EXPECT_EQ(reports_[run].starts, 1) << run;
    EXPECT_EQ(history.at(run), JobOutcome::Kind::kSucceeded) << run;
  }
}

}  // namespace
}  // namespace holdfast::testing::worker_pool_test
