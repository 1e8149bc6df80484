// A job that a scheduler accepts does run, also after an update of its time zone.
#include "holdfast/co_scheduler.h"
#include "holdfast/detail/client_access.h"
#include "holdfast/sync.h"
#include "server/lock/async_runs.h"
#include "support/zone_directory.h"

namespace holdfast::testing::added_jobs_test {
namespace {

using absl::StatusCode;

class AddedJobsTest : public ::testing::Test {
 protected:
  static void ExpectRefusal(const BlockingClient& client, const JobOptions& options,
                            StatusCode code, const std::string& text) {
    const CronTimes times = CronTimes::Every(1s).value();
    const auto function = [] {};
    const auto coroutine = []() -> asio::awaitable<void> { co_return; };
    EXPECT_THAT(Scheduler(client).Add("job", times, function, options),
                StatusIs(code, HasSubstr(text)));
    EXPECT_THAT(
        CoScheduler(detail::ClientAccess::Async(client)).Add("job", times, coroutine, options),
        StatusIs(code, HasSubstr(text)));
  }

  ZoneDirectory zones_;
  Nodes nodes_{1};
};

TEST_F(AddedJobsTest, AJobThatCanNeverRunIsRefused) {
  BlockingClient client = NewClient(nodes_);
  ExpectRefusal(client, {.ttl = 31s}, StatusCode::kInvalidArgument,
                "JobOptions::ttl of 31 s exceeds ClientOptions::max_ttl of 30 s");
  ExpectRefusal(NewClient({.nodes = nodes_.urls(), .read_only = true}, kNoWait), {},
                StatusCode::kInvalidArgument, "read_only");
  client.Close();
  ExpectRefusal(client, {}, StatusCode::kCancelled, "closed");
}

TEST_F(AddedJobsTest, RetriesAndRecoveriesThatCannotWorkAreRefused) {
  const BlockingClient client = NewClient(nodes_);
  const std::vector<std::pair<JobOptions, std::string>> cases = {
      {{.max_run = 5s, .retries = 3}, "no retry can start"},
      {{.max_run = 5s, .retries = 3, .retry_delay = 5s}, "no retry can start"},
      {{.retries = 3, .max_retry_delay = 9s}, "cannot double"},
      {{.retries = 3, .retry_delay = 0s, .max_retry_delay = 9s}, "cannot double"},
      {{.max_retry_delay = -1s}, "max_retry_delay"},
      {{.max_retry_delay = 25h}, "max_retry_delay"},
      {{.recoveries = -1}, "recoveries"},
      {{.recoveries = 11}, "recoveries"},
      {{.overlap = Overlap::kAllow, .recoveries = 1}, "if runs may overlap"}};
  for (const auto& [options, text] : cases) {
    ExpectRefusal(client, options, StatusCode::kInvalidArgument, text);
  }
  for (const JobOptions& options : {JobOptions{.max_run = 5s},
                                    {.max_run = 5s, .retries = 3, .retry_delay = 4s},
                                    {.retries = 3, .max_retry_delay = 10s},
                                    {.overlap = Overlap::kQueue, .recoveries = 10}}) {
    EXPECT_THAT(Scheduler(client).Add("job", CronTimes::Every(1s).value(), [] {}, options), IsOk());
  }
}

TEST_F(AddedJobsTest, TheDefaultTtlIsLoweredToMaxTtl) {
  std::atomic<bool> has_run = false;
  Scheduler scheduler(NewClient({.nodes = nodes_.urls(), .max_ttl = 2s}));
  const auto job = [&has_run] { has_run = true; };
  EXPECT_THAT(scheduler.Add("job", CronTimes::Every(1s).value(), job), IsOk());
  EXPECT_THAT(scheduler.Start(), IsOk());
  EXPECT_TRUE(Eventually([&] { return has_run.load(); }));
}

TEST_F(AddedJobsTest, ARunningSchedulerFollowsAnUpdateOfTheZone) {
  const BlockingClient client = NewClient(nodes_);
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  // Lets the clocks of the zone show noon at `time`. Both offsets count from the same midnight,
  // because they would otherwise be a day apart in the last hour of a day.
  const auto install = [this, now](std::chrono::sys_seconds time) {
    zones_.Install("City", 12h - (time - std::chrono::floor<std::chrono::days>(now)));
  };
  install(now + 1h);
  std::atomic<bool> is_registered = false;
  std::atomic<std::chrono::sys_seconds> planned{};
  const auto on_notice = [&](std::string_view, std::string_view text) {
    if (text.starts_with("registered")) is_registered = true;
  };
  Scheduler scheduler(client, {.on_notice = on_notice});
  const auto job = [&planned](const JobRun& run) { planned = run.planned(); };
  EXPECT_THAT(scheduler.Add("job", CronTimes::Parse("0 12 * * *", "City").value(), job), IsOk());
  EXPECT_THAT(scheduler.Start(), IsOk());
  ASSERT_TRUE(Eventually([&] { return is_registered.load(); }));

  // A new job may begin up to 2 s after its registration.
  const auto moved = std::chrono::ceil<std::chrono::seconds>(std::chrono::system_clock::now()) + 3s;
  install(moved);
  EXPECT_TRUE(Eventually([&] { return planned.load() == moved; }));
}

}  // namespace
}  // namespace holdfast::testing::added_jobs_test
