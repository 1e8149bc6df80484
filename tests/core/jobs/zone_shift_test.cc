// One local time has one run, although the rules of its zone change or differ between hosts (J25).
#include "core/suite.h"
#include "sim/jobs/stage.h"

namespace holdfast::core::job_sim {
namespace {

// The tests give times as minutes since the start. A day is shortened, to keep them fast.
class ZoneShiftTest : public ::testing::Test {
 protected:
  using Minutes = std::vector<int>;
  static constexpr int kDay = 600;

  ZoneShiftTest() {
    stage_.most_skew = 0ms;
    world_.max_ttl = 30s;
    world_.AddServers(1, true);
    stage_.AddJob(Overlap::kSkip, Missed::kLatest).deploys = true;
    world_.RunUntil(kEpoch + 2s);
  }
  ~ZoneShiftTest() override { EXPECT_EQ(world_.finding(), ""); }

  static JobTime At(int minute) { return kEpoch + std::chrono::minutes(minute); }
  void Until(int minute) { world_.RunUntil(At(minute)); }
  // Lets the time pass without a scheduler.
  void StopUntil(Host& host, int minute) {
    host.Stop();
    Until(minute);
  }

  // Gives the host rules by which the job is due at these minutes of each day.
  void Load(Host& host, const Minutes& due) {
    JobSpec spec = stage_.job().spec;
    spec.zone_and_expression = "Test/City daily";
    spec.next_time_after = [due](JobTime time) {
      for (int day = -kDay;; day += kDay) {
        for (const int minute : due) {
          if (At(day + minute) > time) return At(day + minute);
        }
      }
    };
    host.Tell([&](SchedulerCore& scheduler) { scheduler.Put(spec, world_.now()); });
  }
  Host& Start(const Minutes& due) {
    Host& host = stage_.hosts.emplace_back(stage_, stage_.NewProcess("host"));
    Load(host, due);
    return host;
  }

  Minutes Runs() const {
    const JobState record = world_.Record("job0");
    Minutes runs;
    for (const auto& [planned, run] : record.runs()) {
      runs.push_back(static_cast<int>((planned - kEpoch) / 1min));
    }
    return runs;
  }
  std::size_t CountGaps() const { return world_.Record("job0").gaps().size(); }

  LuaRunner lua_;
  Stage stage_{1, lua_, nullptr};
  World& world_ = stage_.world;
};

TEST_F(ZoneShiftTest, ATimeThatMovesLaterAfterItsRunDoesNotRunAgain) {
  Host& host = Start({5});
  Until(7);
  Load(host, {10});
  Until(12);
  StopUntil(host, kDay + 9);
  Start({10});
  Until(kDay + 11);
  EXPECT_EQ(Runs(), (Minutes{5, kDay + 10}));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, ATimeThatMovesIntoThePastIsCaughtUp) {
  Host& host = Start({10});
  Until(7);
  Load(host, {5});
  Until(12);
  EXPECT_EQ(Runs(), Minutes{5});
}

TEST_F(ZoneShiftTest, ATimeThatMovesBeforeTheRegistrationKeepsItsRun) {
  Host& host = Start({5});
  Until(2);
  Load(host, {-5});
  Until(7);
  EXPECT_EQ(Runs(), Minutes{5});
}

TEST_F(ZoneShiftTest, ATimeThatMovesBeforeTheLastRunKeepsItsRunAfterARestart) {
  Host& host = Start({10, 12});
  Until(11);
  host.Stop();
  Start({5, 7});
  Until(15);
  EXPECT_EQ(Runs(), (Minutes{10, 12}));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, OfTwoHostsTheEarlierOneRunsEachLocalTime) {
  Start({5, 7});
  Start({10, 12});
  Until(15);
  EXPECT_EQ(Runs(), (Minutes{5, 7}));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, AShiftMayEqualTheDistanceBetweenTwoTimes) {
  Start({2, 4, 6});
  Start({4, 6, 8});
  Until(10);
  EXPECT_EQ(Runs(), (Minutes{2, 4, 6}));
}

TEST_F(ZoneShiftTest, TheLaterHostRunsWhatTheEarlierOneHasLeft) {
  Host& early = Start({5, 7});
  Start({10, 12});
  Until(6);
  StopUntil(early, 13);
  Start({5, 7});
  Until(15);
  EXPECT_EQ(Runs(), (Minutes{5, 12}));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, ATimeThatWasGivenUpDoesNotRunLater) {
  Host& host = Start({5});
  Until(1);
  stage_.Command(JobChange::kPause);
  Until(6);
  stage_.Command(JobChange::kResume);
  Until(7);
  Load(host, {10});
  Until(12);
  EXPECT_EQ(Runs(), Minutes{});
  EXPECT_EQ(CountGaps(), 1U);
}

TEST_F(ZoneShiftTest, ACallersRunForAnotherTimeReplacesNoScheduledRun) {
  Start({5, 7});
  Until(2);
  stage_.Call(stage_.job(), {At(2)});
  Until(9);
  EXPECT_EQ(Runs(), (Minutes{2, 5, 7}));
}

TEST_F(ZoneShiftTest, ARunOfThePreviousScheduleReplacesNoScheduledRun) {
  Host& host = Start({5});
  Until(6);
  host.Stop();
  JobState record = world_.Record("job0");
  record.MergeFact(JobSchedule{2, At(5) - 1s, 0ms, "Test/City daily"}, At(5));
  EXPECT_EQ(
      AdvanceToPendingTime(record, [](JobTime time) { return time < At(9) ? At(9) : kJobNever; }),
      At(9));
}

}  // namespace
}  // namespace holdfast::core::job_sim
