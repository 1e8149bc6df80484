// One local time has one run, although the rules of its zone change or differ between hosts (J25).
#include <algorithm>
#include <string>
#include <vector>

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

  // Gives the host rules by which local times are `later` minutes later than in UTC, from the
  // minute `from` on. The job is due at the local minutes `due_` of each day.
  void Load(Host& host, int later, int from = -kDay) {
    JobSpec spec = stage_.job().spec;
    spec.zone_and_expression = "Test/City daily";
    spec.utc_offset_at = [=](JobTime time) -> milliseconds {
      return std::chrono::minutes(time < At(from) ? 0 : -later);
    };
    spec.next_time_after = [=, due = due_](JobTime time) {
      for (int day = -kDay;; day += kDay) {
        for (const int minute : due) {
          const int local = day + minute;
          const JobTime due_at = At(local < from ? local : local + later);
          if (due_at > time) return due_at;
        }
      }
    };
    host.Tell([&](SchedulerCore& scheduler) { scheduler.Put(spec, world_.now()); });
  }
  Host& Start(int later, int from = -kDay) {
    Host& host = stage_.hosts.emplace_back(stage_, stage_.NewProcess("host"));
    Load(host, later, from);
    return host;
  }

  static Minutes Every(int step, int first, int last) {
    Minutes minutes;
    for (int minute = first; minute <= last; minute += step) minutes.push_back(minute);
    return minutes;
  }
  static auto CountLinesAboutRules(const Host& host) {
    return std::ranges::count_if(host.notices, [](const std::string& line) {
      return line.find("time zone have changed") != line.npos;
    });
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

  Minutes due_;
  LuaRunner lua_;
  Stage stage_{1, lua_, nullptr};
  World& world_ = stage_.world;
};

TEST_F(ZoneShiftTest, ATimeThatMovesLaterAfterItsRunDoesNotRunAgain) {
  due_ = {5};
  Host& host = Start(0);
  Until(7);
  Load(host, 5);
  Until(12);
  StopUntil(host, kDay + 9);
  Start(5);
  Until(kDay + 11);
  EXPECT_EQ(Runs(), (Minutes{5, kDay + 10}));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, ATimeThatMovesIntoThePastIsCaughtUp) {
  due_ = {10};
  Host& host = Start(0);
  Until(7);
  Load(host, -5);
  Until(12);
  EXPECT_EQ(Runs(), Minutes{5});
}

TEST_F(ZoneShiftTest, ATimeThatMovesBeforeTheRegistrationKeepsItsRun) {
  due_ = {5};
  Host& host = Start(0);
  Until(2);
  Load(host, -10);
  Until(7);
  EXPECT_EQ(Runs(), Minutes{5});
}

TEST_F(ZoneShiftTest, ATimeThatMovesBeforeTheRegistrationKeepsItsRunAfterARestart) {
  due_ = {5};
  Host& host = Start(0);
  Until(1);
  StopUntil(host, 2);
  Start(-10);
  Until(7);
  EXPECT_EQ(Runs(), Minutes{5});
}

TEST_F(ZoneShiftTest, TimesThatMoveBeforeTheLastRunKeepTheirRunsUntilTheNextDay) {
  due_ = {10, 12, 14};
  Host& host = Start(0);
  Until(11);
  host.Stop();
  Host& updated = Start(-4);
  Until(15);
  StopUntil(updated, kDay + 5);
  Start(-4);
  Until(kDay + 7);
  EXPECT_EQ(Runs(), (Minutes{10, 12, 14, kDay + 6}));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, OfTwoHostsTheEarlierOneRunsEachLocalTime) {
  due_ = {5, 7};
  Start(0);
  Start(5);
  Until(15);
  EXPECT_EQ(Runs(), (Minutes{5, 7}));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, TheRulesMayDifferOnlyFromATransitionAfterTheSettledTime) {
  due_ = {2, 10};
  Start(0);
  Start(3, /*from=*/5);
  Until(15);
  EXPECT_EQ(Runs(), (Minutes{2, 10}));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, AShiftOutlastsTheHistory) {
  due_ = Every(1, 5, 34);
  const Host& early = Start(0);
  Until(1);
  const Host& late = Start(3);
  Until(40);
  EXPECT_EQ(Runs(), Every(1, 15, 34));
  EXPECT_EQ(early.started_attempts.size(), due_.size());
  EXPECT_EQ(CountLinesAboutRules(early), 0);
  EXPECT_EQ(CountLinesAboutRules(late), 1);
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, TheLaterHostRunsWhatTheEarlierOneHasLeft) {
  due_ = {5, 7};
  Host& early = Start(0);
  Start(5);
  Until(6);
  StopUntil(early, 13);
  Start(0);
  Until(15);
  EXPECT_EQ(Runs(), (Minutes{5, 12}));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, AScheduleThatTheShiftDoesNotChangeNeverPauses) {
  due_ = Every(5, 0, kDay - 5);
  Host& first = Start(0);
  Until(6);
  StopUntil(first, 7);
  Host& second = Start(60);
  Until(16);
  StopUntil(second, 17);
  Start(-60);
  Until(26);
  EXPECT_EQ(Runs(), Every(5, 5, 25));
  EXPECT_EQ(CountGaps(), 0U);
}

TEST_F(ZoneShiftTest, ATimeThatWasGivenUpDoesNotRunLater) {
  due_ = {5};
  Host& host = Start(0);
  Until(1);
  stage_.Command(JobChange::kPause);
  Until(6);
  stage_.Command(JobChange::kResume);
  Until(7);
  Load(host, 5);
  Until(12);
  EXPECT_EQ(Runs(), Minutes{});
  EXPECT_EQ(CountGaps(), 1U);
}

TEST_F(ZoneShiftTest, ACallersRunForAnotherTimeReplacesNoScheduledRun) {
  due_ = {3, 4, 5, 6};
  const Host& host = Start(0);
  Until(2);
  stage_.Call(stage_.job(), {At(2)});
  Until(9);
  EXPECT_EQ(Runs(), (Minutes{2, 3, 4, 5, 6}));
  EXPECT_EQ(CountLinesAboutRules(host), 0);
}

TEST_F(ZoneShiftTest, WithoutCatchUpATimeThatMovesIntoThePastIsMissedForThatReason) {
  stage_.job().spec.missed = Missed::kNone;
  due_ = {10};
  Host& host = Start(0);
  Until(7);
  Load(host, -5, /*from=*/3);
  host.Tell([](SchedulerCore& scheduler) { scheduler.OnZonesChanged(); });
  Until(12);
  ASSERT_EQ(host.gaps.size(), 1U);
  const auto& [gap, detail] = host.gaps.front();
  EXPECT_EQ(gap.reason, GapReason::kScheduleChanged);
  EXPECT_EQ(detail, "new rules of its time zone have moved it into the past");
  EXPECT_EQ(CountLinesAboutRules(host), 1);
  EXPECT_EQ(Runs(), Minutes{});
}

TEST_F(ZoneShiftTest, ARestartedSchedulerAlsoKnowsWhyTheTimeIsMissed) {
  stage_.job().spec.missed = Missed::kNone;
  due_ = {10};
  Host& host = Start(0);
  Until(1);
  StopUntil(host, 7);
  const Host& updated = Start(-5);
  Until(12);
  ASSERT_EQ(updated.gaps.size(), 1U);
  const auto& [gap, detail] = updated.gaps.front();
  EXPECT_EQ(gap.reason, GapReason::kScheduleChanged);
  EXPECT_EQ(detail, "new rules of its time zone have moved it into the past");
  EXPECT_EQ(CountLinesAboutRules(updated), 1);
  EXPECT_EQ(Runs(), Minutes{});
}

}  // namespace
}  // namespace holdfast::core::job_sim
