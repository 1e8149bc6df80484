// The table of `holdfast jobs`.
#include "cli/manual.h"
#include "cli/program.h"
#include "jobs/core/heartbeats.h"

namespace holdfast::testing::job_table_test {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;

class JobTableTest : public ProgramTest {
 protected:
  void SetUp() override { ASSERT_EQ(Run({"doctor"}).exit_status, 0); }

  void Set(const std::string& key, const std::string& value) {
    for (const auto& node : nodes_) node->Command({"SET", key, value});
  }

  // Returns the scheduled time that is `count` intervals before the latest one.
  std::int64_t TimeBefore(milliseconds interval, std::int64_t count) const {
    return (now_ / interval.count() - count) * interval.count();
  }

  // Stores a job whose last outcomes are those of `strip`, and further lines of its record.
  void Store(const std::string& name, milliseconds interval, std::string_view strip,
             const std::string& more_lines = "") {
    std::string record = absl::StrCat("schedule:1:1:", TimeBefore(interval, 0), ":0:UTC @every ",
                                      interval.count() / 1'000, "s\n", more_lines);
    for (std::int64_t i = 0; i < std::ssize(strip); ++i) {
      const std::int64_t time = TimeBefore(interval, std::ssize(strip) - 1 - i);
      const std::string run = absl::StrCat("run:", time, ":n:7:", time, ":");
      const std::map<char, std::string> lines = {
          {'.', absl::StrCat(run, time, ":0:ok:web-1:4711 sh\n")},
          {'x', absl::StrCat(run, time, ":0:exit 3:web-2:5120 sh\n")},
          {'?', absl::StrCat(run, "0:0::web-2:5093 sh\n")},
          {'m', absl::StrCat("gap:", time - 1, ":", time, ":", time, ":unstartable\n")},
          {' ', ""}};
      record += lines.at(strip[i]);
    }
    Set("holdfast:job:lock:" + name, record);
    Set("holdfast:fired:lock:" + name, "1:::1::closed:");
  }

  std::string HeartbeatOf(const std::string& host, const std::string& more_fields = "") const {
    return absl::StrCat(now_, "\t", host, "\t", host, "\t1\tv\t/etc/jobs\t9\t0\t1\t\t0",
                        more_fields);
  }

  // Stores five jobs that are broken in different ways, and ten healthy ones.
  void StoreJobsOfShop() {
    Store("nightly-report", hours(24), "......x.xx");
    Store("fetch-rates", hours(1), ".........m",
          absl::StrCat("unstartable:", TimeBefore(hours(1), 0),
                       ":web-1:cannot execute 'rates': No such file or directory\n"));
    Store("rebuild-index", hours(6), ".........?");
    // A run after the last heartbeat would show that another scheduler has the job.
    const std::int64_t last_heartbeat = now_ - 600'000;
    hours about_daily(24);
    while (TimeBefore(about_daily, 0) >= last_heartbeat) --about_daily;
    Store("send-invoices", about_daily, "..........",
          absl::StrCat("sponsor:1:1:/etc/jobs:7\t", last_heartbeat,
                       "\tid\th\t1\tv\tf\t1\t0\t1\t\t0\n"));
    const minutes interval(10);
    const std::int64_t hung_since = TimeBefore(interval, 5);
    hung_run_ = client_.Acquire("import-prices", {.ttl = 30s, .auto_extend = true}).value();
    Store("import-prices", interval, "........      ",
          absl::StrCat("run:", hung_since, ":", std::string(hung_run_->token()), ":7:", hung_since,
                       ":0:0::web-1:4902 sh\ngap:", hung_since, ":", TimeBefore(interval, 4), ":",
                       TimeBefore(interval, 0), ":overlap\n"));
    Store("backup-database", hours(24), "..........");
    Store("cleanup", minutes(15), "..........");
    Store("expire-carts", minutes(30), "...x......");
    Store("export-orders", hours(1), "..........");
    Store("newsletter", hours(168), "....");
    ASSERT_TRUE(client_.PauseJob("newsletter", "alice").ok());
    Store("purge-sessions", hours(4), "..........");
    Store("renew-certificates", hours(12), "..........");
    Store("sitemap", hours(24), "..........");
    Store("sync-stock", minutes(5), "..x..x....");
    Store("warm-cache", minutes(20), "..........");
    Set("holdfast:client:schedulers:lock:", HeartbeatOf("web-1") + "\n" + HeartbeatOf("web-2"));
  }

  // Leaves out what depends on the time of day.
  static std::string WithoutTimes(const std::string& table) {
    const std::regex time("(in )?[0-9]+ (s|min|h|days)\\b|due");
    return std::regex_replace(std::regex_replace(table, time, "T"), std::regex(" +"), " ");
  }

  static Words LinesOf(const std::string& text) {
    return absl::StrSplit(text, '\n', absl::SkipEmpty());
  }

  const std::int64_t now_ = absl::ToUnixMillis(absl::Now());
  const BlockingClient client_ = NewClient(nodes_);
  std::optional<BlockingLock> hung_run_;
};

TEST_F(JobTableTest, FiveProblemsOfFifteenJobsFitATerminalAsInTheManual) {
  StoreJobsOfShop();
  const Finished table = Run({"jobs"});
  EXPECT_EQ(table.exit_status, 0);
  EXPECT_EQ(table.err, "");
  EXPECT_LT(LinesOf(table.out).size(), 24U) << "the prompt needs a line too";
  for (const std::string& line : LinesOf(table.out)) EXPECT_LE(line.size(), 80U) << line;
  // The manual quotes lines of this file, which tests/docs/unlabelled.py checks.
  const std::string shown = "\n" + manual::Read("tests/cli/jobs/job_table.txt");
  EXPECT_EQ(WithoutTimes("\n" + table.out), WithoutTimes(shown)) << table.out;
  EXPECT_THAT(shown, HasSubstr("5 problems"));
}

TEST_F(JobTableTest, TheStripHasTheLastTenOutcomes) {
  Store("j", hours(1), "xx..x..xx.x.");
  EXPECT_THAT(
      Run({"jobs"}).out,
      AllOf(ContainsRegex("\nj +ok +[.][.]x[.][.]xx[.]x[.] "),
            EndsWith("newest last:  . ok  x failed\n1 job, 0 live schedulers, no problems\n")));
}

TEST_F(JobTableTest, ALongProblemIsNeverCut) {
  std::string reason;
  for (int i = 0; i < 50; ++i) reason += "é";
  Store("j", hours(1), "m",
        absl::StrCat("unstartable:", TimeBefore(hours(1), 0), ":h:", reason, "\n"));
  EXPECT_THAT(Run({"jobs"}).out, HasSubstr(reason + "\n"));
  EXPECT_THAT(Run({"jobs", "--wide"}).out, HasSubstr(reason + "\n"));
}

TEST_F(JobTableTest, ShowsTheProblemsOfSchedulersAndServers) {
  Store("j", hours(1), "..");
  const std::string shared = absl::StrCat(core::HashOfJobName("j"), "=", now_ - 600'000);
  Set("holdfast:client:schedulers:lock:",
      absl::StrCat(HeartbeatOf("a", "\t\tbilling\t\t\t\t\t" + shared), "\n",
                   HeartbeatOf("b", "\t\tsearch\t\t\t\t\t" + shared + "\t\t1000")));
  EXPECT_THAT(Run({"jobs"}).out,
              AllOf(ContainsRegex("\nj +shared "),
                    HasSubstr("! the scheduler on b failed to reload /etc/jobs\n"),
                    HasSubstr("! j: its runs are split between the groups billing and search\n"),
                    HasSubstr("1 job, 2 live schedulers, 2 problems")));
  EXPECT_THAT(Run({"jobs", "--schedulers"}).out, HasSubstr("active, reload failed"));
  EXPECT_EQ(Json::parse(Run({"jobs", "--json"}).out)["shared"]["groups"],
            Json({"billing", "search"}));
  for (const int node : {0, 1}) {
    nodes_[node].Kill();
    nodes_[node].RestartEmpty();
  }
  EXPECT_THAT(Run({"jobs"}).out, HasSubstr("! no locks are granted"));
}

}  // namespace
}  // namespace holdfast::testing::job_table_test
