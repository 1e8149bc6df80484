#include "jobs/job_state.h"

#include "core/suite.h"
#include "jobs/run_entries.h"
#include "sim/random.h"

namespace holdfast::core::job_state_test {
namespace {

JobTime At(std::int64_t ms) { return JobTime(milliseconds(ms)); }

JobState DrawState(Random& random) {
  JobState state;
  const auto time = [&] { return At(10 * (1 + random.Below(60))); };
  if (random.Chance(20)) state.MergeFact(JobReset{1 + random.Below(2), time()});
  if (random.Chance(70)) {
    state.MergeFact(JobSchedule{1 + random.Below(2), time(), {}, "UTC x"}, time());
  }
  if (random.Chance(50)) {
    state.MergeFact(JobPause{1 + random.Below(2), random.Chance(50), time(), "me"});
  }
  for (int i = random.Below(25); i > 0; --i) {
    const auto ended = random.Chance(50) ? std::optional(time()) : std::nullopt;
    state.MergeFact(
        StartedRun{{time(), time(), ended, ended ? "ok" : "", "a:1", 7, i % 2 == 0}, "ab"});
    const JobTime first = time();
    state.MergeFact(JobGap{first - milliseconds(10), first,
                           first + milliseconds(10 * random.Below(3)),
                           static_cast<GapReason>(random.Below(9))});
  }
  return state;
}

TEST(JobStateTest, CopiesConvergeInWhateverOrderTheyMerge) {
  const std::uint32_t seed = TestSeed();
  SCOPED_TRACE(SeedText(seed));
  Random random(seed);
  for (int trial = 0; trial < 30; ++trial) {
    std::vector<JobState> copies = {DrawState(random), DrawState(random), DrawState(random)};
    for (int i = 0; i < 4; ++i) copies[random.Below(3)].Merge(copies[random.Below(3)]);
    // As in a sync: a scheduler merges all copies, and replaces them.
    JobState merged;
    for (const JobState& copy : copies) merged.Merge(JobState::Parse(copy.Text()));
    const std::string text = merged.Text();
    ASSERT_EQ(JobState::Parse(text).Text(), text);
    merged.Merge(JobState::Parse(text));
    ASSERT_EQ(merged.Text(), text);
    // Schedulers with other copies take turns, and must come to rest.
    std::string stored = text, before;
    for (int round = 0; std::exchange(before, stored) != stored; ++round) {
      ASSERT_LT(round, 6) << stored;
      for (JobState& copy : copies) {
        copy.Merge(JobState::Parse(stored));
        stored = copy.Text();
      }
    }
    for (JobState& copy : copies) {
      copy.Merge(JobState::Parse(stored));
      ASSERT_EQ(copy.Text(), stored);
    }
  }
}

TEST(JobStateTest, FailuresAndUnknownOutcomesOutlastTheHistory) {
  JobState state;
  state.MergeFact(StartedRun{{At(1), At(1), At(2), "exit 1"}, "ab"});
  state.MergeFact(StartedRun{{At(3), At(3)}, "ab"});
  JobState stale;
  stale.MergeFact(StartedRun{{At(10), At(10)}, "ab"});
  for (int i = 10; i < 40; ++i) state.MergeFact(StartedRun{{At(i), At(i), At(i), "ok"}, "ab"});
  stale.Merge(JobState::Parse(state.Text()));
  EXPECT_EQ(stale.last_trimmed_failure_at(), At(2));
  EXPECT_EQ(stale.latest_trimmed_unknown_run(), At(3));
  for (int i = 100; i < 350; i += 10) {
    state.MergeFact(
        JobGap{At(i - 1), At(i), At(i), i == 110 ? GapReason::kForgotten : GapReason::kPaused});
  }
  EXPECT_EQ(state.latest_trimmed_unknown_run(), At(110));
  EXPECT_EQ(JobState::Parse("sponsor:1:0:rubbish").responsible_scheduler(), nullptr);
}

TEST(JobStateTest, OutcomesAreOnlyRefined) {
  JobState state;
  state.MergeFact(JobGap{At(0), At(10), At(10), GapReason::kPaused});
  state.MergeFact(JobGap{At(0), At(10), At(10), GapReason::kForgotten});
  state.MergeFact(JobGap{At(10), At(20), At(20), GapReason::kUnreported});
  state.MergeFact(StartedRun{{At(20), At(21), At(22), "ok", "me"}, "ab"});
  state.MergeFact(StartedRun{{At(20), At(21), std::nullopt, "", "me"}, "ab"});
  EXPECT_EQ(state.Text(), "success:22\nrun:20:ab:0:21:22:0:ok:me\ngap:0:10:10:paused\n");
}

TEST(JobStateTest, GapsAreNotJoinedAcrossARun) {
  JobState state = JobState::Parse("gap:0:10:10:late\ngap:10:20:20:late\nrun:25:ab:0:25:0:0::me\n");
  state.MergeFact(JobGap{At(20), At(30), At(30), GapReason::kTooLate});
  EXPECT_EQ(state.Text(), "run:25:ab:0:25:0:0::me\ngap:0:10:20:late\ngap:20:30:30:late\n");
}

TEST(JobStateTest, GapsStayApartWhenTheRunBetweenThemIsTrimmed) {
  JobState state = JobState::Parse("run:25:ab:0:25:0:0::me\ngap:10:20:20:late\ngap:20:30:30:late");
  for (int time = 100; time < 130; ++time) state.MergeFact(StartedRun{{At(time)}, "ab"});
  EXPECT_EQ(JobState::Parse(state.Text()).gaps().size(), 2U);
}

TEST(JobStateTest, ResetDropsTheFutureFromCopiesThatHaveMissedIt) {
  const JobState stale = JobState::Parse(
      "schedule:1:900:900:0:UTC x\nrun:900:ab:0:900:0:0::me\ngap:0:10:800:late\n"
      "gap:900:910:920:paused\n");
  JobState state = JobState::Parse("reset:1:50\n");
  state.Merge(stale);
  EXPECT_EQ(state.Text(), "schedule:1:50:50:0:UTC x\nreset:1:50\ngap:0:10:50:late\n");
}

TEST(JobStateTest, ResetLeavesNoSuccessInTheFuture) {
  JobState state = JobState::Parse("run:10:ab:0:10:900:0:ok:me\n");
  state.MergeFact(JobReset{1, At(50)});
  EXPECT_EQ(JobState::Parse(state.Text()).last_success(), At(50));
  RunEntries list = RunEntries::Parse("10:ab:1:10:900:ok:me");
  list.DropAfter(At(50));
  EXPECT_EQ(list.Text(), "10:ab:1:10:50:ok:me");
}

TEST(JobStateTest, GarbageIsIgnored) {
  EXPECT_EQ(
      JobState::Parse("\n:\nrun:1\nfuture:1:2\nschedule:-1:x:y:z:\npause:99999999999999999:1:1:"
                      "a\nreset:x:y\nsuccess:1e9\ngap:1:2")
          .Text(),
      "");
  EXPECT_EQ(JobState::Parse("gap:1:2:3:of a later release").Text(), "gap:1:2:3:forgotten\n");
  EXPECT_EQ(RunEntries::Parse("\nrubbish\n1:2:3").Text(), "");
  EXPECT_EQ(RunEntries::Parse("5:::1::closed why:").lines().at(0).gap_reason(), std::nullopt);
}

TEST(JobStateTest, TextOfUsersAddsNoLinesOrFields) {
  JobState state;
  state.MergeFact(JobPause{1, true, At(5), "me\nreset:9:9"});
  state.MergeFact(StartedRun{{At(1), At(2), At(3), "a:b\n", "host:1\npause:9:0:0:"}, "ab"});
  EXPECT_EQ(state.Text(), "pause:1:1:5:me reset:9:9\nrun:1:ab:0:2:3:0:a b :host:1 pause:9:0:0:\n");
}

TEST(JobStateTest, SizeIsBounded) {
  const std::string long_text(5'000, 'x');
  JobState state;
  for (std::int64_t t = 1'800'000'000'000, i = 0; i < 30; ++i, t += 30) {
    state.MergeFact(StartedRun{{At(t), At(t), At(t), long_text, long_text}, long_text});
    state.MergeFact(JobGap{At(t), At(t + 10), At(t + 20), GapReason::kFailedStart});
  }
  state.MergeFact(JobPause{1, true, At(1), long_text});
  EXPECT_EQ(state.runs().size(), JobState::kMostRunsOrGaps);
  EXPECT_EQ(state.gaps().size(), JobState::kMostRunsOrGaps);
  EXPECT_EQ(state.gaps().back().last, At(1'800'000'000'890)) << "the latest are kept";
  EXPECT_LT(state.Text().size(), 20'000U) << "job.lua reads 24,000 bytes";
}

TEST(MarkListTest, BarsAreInOrderAndNeverTheOldestLine) {
  RunEntries list = RunEntries::Parse("50:ab:1:50:::me\n20:cd:1:20:21:ok:me");
  list.AddGapCutoff(At(10), GapReason::kPaused, At(60));
  list.AddGapCutoff(At(30), GapReason::kPaused, At(60));
  list.AddGapCutoff(At(40), GapReason::kPaused, At(61));
  list.AddGapCutoff(At(35), GapReason::kTooLate, At(62));
  list.AddResumeCutoff(At(35), JobPause{1, false, At(35)});
  EXPECT_EQ(list.Text(), "50:ab:1:50:::me\n40:::61::closed paused:\n20:cd:1:20:21:ok:me");
}

TEST(MarkListTest, ResetKeepsThePause) {
  RunEntries list = RunEntries::Parse("900:ab:1:50:::me");
  list.UpdatePauseEntries({3, true, At(5), "me"});
  list.DropAfter(At(100));
  EXPECT_EQ(list.Text(), "9007199254740991::3:5::paused:me");
  EXPECT_EQ(list.OldestTime(), JobTime());
  EXPECT_EQ(list.LatestTime(), JobTime());
}

TEST(JobOwnerTest, TheOwnerSurvivesAReleaseThatRemovesItsLine) {
  JobState state;
  state.MergeFact(JobSchedule{1, JobTime(1s), 0ms, "UTC @daily"}, JobTime(1s));
  state.SetResponsibleScheduler({.id = "a"}, "/etc/link-to-a-crontab:3", "alice");
  const std::string text = state.Text();
  EXPECT_EQ(JobState::Parse(text).responsible_scheduler()->User(), "alice");
  JobState stripped = JobState::Parse(text.substr(0, text.find("owner:")));
  EXPECT_TRUE(stripped.responsible_scheduler()->HasSameOwner("alice", "/etc/link-to-a-crontab:4"));
  EXPECT_FALSE(stripped.responsible_scheduler()->HasSameOwner("bob", "/var/spool/cron/bob:1"));
  stripped.Merge(state);
  EXPECT_EQ(stripped.Text(), text);
}

}  // namespace
}  // namespace holdfast::core::job_state_test
