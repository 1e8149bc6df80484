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
#include "support/status_matchers.h"

namespace holdfast::testing::worker_pool_test {
namespace {

// What the pools have printed about one run.
struct Reports {
  int starts = 0;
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

  std::unique_ptr<Process> StartPool(const std::vector<std::string>& runs) const {
    return std::make_unique<Process>(
        std::vector<std::string>{HOLDFAST_EXAMPLES "/worker_pool"},
        std::vector<std::string>{"HOLDFAST_NODES=" + absl::StrJoin(nodes_.urls(), ",")},
        absl::StrJoin(runs, "\n") + "\n");
  }

  void AddReports(const std::string& output) {
    for (const absl::string_view line : absl::StrSplit(output, '\n', absl::SkipEmpty())) {
      const std::vector<std::string> words = absl::StrSplit(line, absl::ByAnyChar(" :"));
      Reports& reports = reports_[words.at(0) + " " + words.at(1)];
      if (words.at(2) != "attempt") {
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
        history[absl::StrCat(job.name, " ", time.time_since_epoch().count())] = outcome.kind;
      }
    }
    return history;
  }

  Nodes nodes_{3};
  BlockingClient client_ = NewClient(nodes_);
  const std::int64_t first_time_ = std::time(nullptr) - 100;
  std::map<std::string, Reports> reports_;
};

TEST_F(WorkerPoolTest, EachOf300RunsHasOneTrueOutcomeDespiteACrash) {
  const std::vector<std::string> runs = DueRuns(/*jobs=*/20, /*times=*/15);
  std::mt19937 random(1);  // The order must be repeatable.
  // One job's latest run comes before all its others, and so overtakes them.
  AddReports(StartPool({runs.back()})->Wait().out);
  std::vector<std::unique_ptr<Process>> pools;
  for (int host = 0; host < 3; ++host) {
    std::vector<std::string> arrivals = runs;
    std::shuffle(arrivals.begin(), arrivals.end(), random);
    pools.push_back(StartPool(arrivals));
  }
  // The first pool to retry a run crashes. A slow pool may lose every run to the others.
  const auto has_retried = [](const std::unique_ptr<Process>& pool) {
    return pool->WaitForOutput("attempt 2", std::chrono::milliseconds(1));
  };
  ASSERT_TRUE(Eventually([&] { return std::ranges::any_of(pools, has_retried); }));
  std::iter_swap(pools.begin(), std::ranges::find_if(pools, has_retried));
  pools[0]->Signal(SIGKILL);
  AddReports(pools[0]->Wait().out);
  // Both pools are read at once, because a full pipe would stop a worker that holds a lock.
  Finished last;
  std::thread reader([&] { last = pools[2]->Wait(3 * kPatience); });
  const Finished second = pools[1]->Wait(3 * kPatience);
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
    EXPECT_LE(reports.starts, 1);
    EXPECT_GE(reports.outcomes.size(), 2U) << "each surviving pool reports each run";
    // A run that has waited too long for the crashed pool's lock is listed as skipped.
    if (kind == Kind::kMissed || kind == Kind::kSkipped) {
      EXPECT_EQ(reports.starts, 0);
      EXPECT_THAT(reports.outcomes, Each("overtaken"));
    } else if (kind == Kind::kSucceeded) {
      EXPECT_EQ(reports.starts, 1);
      EXPECT_THAT(reports.outcomes, Each(AnyOf("ok", "elsewhere")));
    } else {
      EXPECT_EQ(kind, Kind::kUnknown);
      // A pool that comes after the crashed pool's lock has expired learns that it has died.
      EXPECT_THAT(reports.outcomes, Each(AnyOf("elsewhere", "unknown")));
    }
  }
  EXPECT_GT(counts[Kind::kSucceeded], 100);
  EXPECT_GE(counts[Kind::kMissed], 14);
  EXPECT_LE(counts[Kind::kUnknown], 4) << "only the runs of the crashed pool's workers";
  EXPECT_GT(retries, 0);
  std::cout << counts[Kind::kSucceeded] << " succeeded, " << counts[Kind::kMissed] << " overtaken, "
            << counts[Kind::kUnknown] << " unknown\n";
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
