#include "jobs/core/job_state.h"

#include "core/suite.h"
#include "jobs/core/run_entries.h"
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
  if (random.Chance(50)) state.MergeFact(JobTimeLimit{time(), seconds(random.Below(3))});
  if (random.Chance(70)) {
    const SchedulerRecord scheduler = {.group = random.Chance(50) ? "billing" : ""};
    state.SetResponsibleScheduler({.id = "a", .scheduler = scheduler}, "file:1");
    if (random.Chance(50)) state.NoteDroppedAt(time());
  }
  for (int i = random.Below(25); i > 0; --i) {
    const auto ended = random.Chance(50) ? std::optional(time()) : std::nullopt;
    JobRecord::Run run = {time(), time(), ended, ended ? "ok" : "", "a:1", 7, i % 2 == 0};
    run.trigger = static_cast<Trigger>(random.Below(3));
    if (run.trigger == Trigger::kRepeat && random.Chance(70)) run.repeat_of = time();
    if (random.Chance(40)) run.output = std::string(1 + random.Below(2'000), 'a' + random.Below(3));
    state.MergeFact(StartedRun{run, "ab"});
    const JobTime first = time();
    state.MergeFact(JobGap{first - milliseconds(10), first,
                           first + milliseconds(10 * random.Below(3)),
                           static_cast<GapReason>(random.Below(9))});
  }
  for (int i = random.Below(25); i > 0; --i) {
    RefusedRun refused = {time() + milliseconds(5), milliseconds(4 * random.Below(4))};
    if (random.Below(2) == 0) refused.reason = static_cast<GapReason>(random.Below(9));
    state.MergeFact(refused);
  }
  return state;
}

TEST(JobStateTest, ARefusedRunSettlesNothingAndYieldsToAnyOutcome) {
  JobState state;
  state.MergeFact(RefusedRun{At(1'000), milliseconds(100)});
  state.MergeFact(RefusedRun{At(1'050), milliseconds(100)});  // The same run, on another host.
  state.MergeFact(RefusedRun{At(2'000)});
  EXPECT_EQ(state.Text(), "refused:1000:100:0\nrefused:2000:0:0\n");
  EXPECT_EQ(state.LatestDecidedTime(), JobTime());
  EXPECT_EQ(state.EndOfRunOrGapCovering(At(2'000)), JobTime());

  const JobState outdated = JobState::Parse(state.Text());
  state.MergeFact(StartedRun{{.planned = At(1'100)}, "ab"});
  EXPECT_EQ(state.refused_runs().size(), 2U) << "that is the next run";
  state.MergeFact(StartedRun{{.planned = At(901)}, "cd"});
  state.MergeFact(JobGap{At(1'500), At(2'000), At(2'000), GapReason::kForgotten});
  state.Merge(outdated);
  EXPECT_TRUE(state.refused_runs().empty());
}

TEST(JobStateTest, ASkipReplacesALessPreciseRefusalButDisplacesNoOther) {
  JobState state;
  state.MergeFact(RefusedRun{At(1)});
  state.MergeFact(RefusedRun{.time = At(2), .reason = GapReason::kOvertaken});
  state.MergeFact(RefusedRun{.time = At(2), .reason = GapReason::kOverlap});
  EXPECT_EQ(JobState::Parse(state.Text()).Text(), "refused:1:0:0\nunrun:2:0:0:overlap\n");
  for (int time = 3; time <= 200; ++time) {
    state.MergeFact(RefusedRun{.time = At(time), .reason = GapReason::kOverlap});
  }
  EXPECT_EQ(state.refused_runs().size(), JobState::kMostRunsOrGaps + 1);
  EXPECT_EQ(state.refused_runs().front().time, At(1));
  EXPECT_EQ(state.LatestDecidedTime(), JobTime());
}

TEST(JobStateTest, OnlyTheLatestRefusedRunsStayAndNoneAfterAReset) {
  JobState state;
  for (int time = 1; time <= 200; ++time) state.MergeFact(RefusedRun{At(time)});
  ASSERT_EQ(state.refused_runs().size(), JobState::kMostRunsOrGaps);
  EXPECT_EQ(state.refused_runs().front().time, At(181));
  state.MergeFact(JobReset{1, At(190)});
  EXPECT_EQ(state.refused_runs().back().time, At(190));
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
  EXPECT_EQ(state.Text(), "success:22\nrun:20:ab:0:21:22:0:ok:me\ntimer:20\ngap:0:10:10:paused\n");
}

TEST(JobStateTest, GapsAreNotJoinedAcrossARun) {
  JobState state = JobState::Parse("gap:0:10:10:late\ngap:10:20:20:late\nrun:25:ab:0:25:0:0::me\n");
  state.MergeFact(JobGap{At(20), At(30), At(30), GapReason::kTooLate});
  EXPECT_EQ(state.Text(),
            "run:25:ab:0:25:0:0::me\ntimer:25\ngap:0:10:20:late\ngap:20:30:30:late\n");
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
  EXPECT_EQ(state.Text(),
            "pause:1:1:5:me reset:9:9\nrun:1:ab:0:2:3:0:a b :host:1 pause:9:0:0:\ntimer:1\n");
}

TEST(JobStateTest, SizeIsBounded) {
  const std::string long_text(5'000, 'x');
  const std::string nonce(32, 'a');
  const JobTime start = At(1'800'000'000'000);
  JobState state;
  state.MergeFact(JobReset{1, start});
  state.MergeFact(JobSchedule{1, start, 24h, "UTC " + std::string(300, '*')}, start);
  state.SettleUpTo(start, -12h);
  const SchedulerRecord scheduler = {.host = std::string(64, 'h'),
                                     .file = std::string(300, 'f'),
                                     .seen = start,
                                     .group = std::string(64, 'g')};
  state.SetResponsibleScheduler({nonce, scheduler, start, std::string(36, '0')}, long_text, nonce);
  state.NoteDroppedAt(start);
  state.NoteLoadedAt(start);
  state.MergeFact(JobTimeLimit{start, 24h});
  state.MergeFact(JobPause{UnixMs(start), true, start, long_text});
  for (JobTime time = start; time < start + 900ms; time += 30ms) {
    const JobRecord::Run run = {.planned = time,
                                .began = time,
                                .ended = time,
                                .outcome = long_text,
                                .owner = long_text,
                                .fence = kFenceCounterBound - 1,
                                .may_repeat = true,
                                .trigger = Trigger::kRepeat,
                                .repeat_of = time,
                                .output = long_text};
    state.MergeFact(StartedRun{run, nonce, kMaxRecoveries});
    state.MergeFact(JobGap{time, time + 10ms, time + 20ms, GapReason::kFailedStart});
  }
  EXPECT_EQ(state.runs().size(), JobState::kMostRunsOrGaps);
  EXPECT_EQ(state.gaps().size(), JobState::kMostRunsOrGaps);
  EXPECT_EQ(state.gaps().back().last, start + 890ms) << "the latest are kept";
  EXPECT_LT(state.Text().size(), 24'000U) << "job.lua reads no more";
  EXPECT_THAT(state.Text(), HasSubstr("\noutput:"));

  for (JobTime time = start; time < start + 900ms; time += 30ms) {
    const std::string host = absl::StrCat(UnixMs(time), long_text);
    state.MergeFact(JobRecord::FailedStart{time, host, long_text});
    state.MergeFact(JobRecord::Acknowledgement{time, time, long_text});
    state.MergeFact(RefusedRun{time + 25ms, 1ms, time, GapReason::kOverlap});
    state.MergeFact(RefusedRun{time + 26ms, 1ms, time, GapReason::kOvertaken});
  }
  EXPECT_EQ(state.failed_starts().size(), JobState::kMostFailedStarts);
  EXPECT_EQ(state.acknowledgements().size(), JobState::kMostAcknowledgements);
  EXPECT_EQ(state.acknowledgements().front().at, start + 870ms) << "the latest are kept";
  EXPECT_LT(state.Text().size(), 24'000U);
  EXPECT_THAT(state.Text(), Not(HasSubstr("\noutput:"))) << "the outputs make room";
}

TEST(JobStateTest, TheUtcOffsetStaysWithItsScheduleAndSettledTime) {
  const auto expect_merge_keeps = [](const std::string& winner, const std::string& loser) {
    JobState forwards = JobState::Parse(winner);
    forwards.Merge(JobState::Parse(loser));
    EXPECT_EQ(forwards.Text(), winner);
    JobState backwards = JobState::Parse(loser);
    backwards.Merge(JobState::Parse(winner));
    EXPECT_EQ(backwards.Text(), winner);
  };
  const std::string schedule = "schedule:1:5:50:0:Test/City x\n";
  const std::string with_offset = schedule + "offset:1:50:-3600000\n";
  expect_merge_keeps(with_offset, schedule);
  expect_merge_keeps(schedule + "offset:1:50:0\n", with_offset);
  expect_merge_keeps("schedule:1:5:60:0:Test/City x\n", with_offset);
  expect_merge_keeps("schedule:2:9:50:0:Test/City y\n", with_offset);
  expect_merge_keeps("schedule:1:5:20:0:Test/City x\nreset:1:20\n", with_offset);
  for (const char* ignored :
       {"offset:1:40:0", "offset:2:50:0", "offset:1:50:x", "offset:1:50:90000000"}) {
    EXPECT_EQ(JobState::Parse(schedule + ignored).Text(), schedule);
  }
}

TEST(JobStateTest, RetriesFailedStartsAndAcknowledgementsMergeInAnyOrder) {
  const JobState first = JobState::Parse(
      "run:1000:n:7:1000:1500:0:exit 1:bob\nretries:1000:2\nunstartable:2000:web-1:no: such file\n"
      "ack:1000:1600:alice\n");
  const JobState second = JobState::Parse(
      "run:1000:n:7:1000:1500:0:exit 1:bob\nunstartable:3000:web-1:no: such file\n"
      "unstartable:2000:web-2:no user\nack:1000:1600:alice\nack:3000:3100:carol\n");
  JobState merged = first;
  merged.Merge(second);
  EXPECT_EQ(merged.Text(),
            "run:1000:n:7:1000:1500:0:exit 1:bob\nretries:1000:2\n"
            "unstartable:3000:web-1:no: such file\nunstartable:2000:web-2:no user\n"
            "ack:3000:3100:carol\nack:1000:1600:alice\n");
  JobState reversed = second;
  reversed.Merge(first);
  EXPECT_EQ(reversed.Text(), merged.Text());

  merged.MergeFact(JobReset{1, JobTime(2500ms)});
  EXPECT_THAT(merged.Text(), Not(HasSubstr(":3000:"))) << "a wrong clock has dated these lines";
  EXPECT_EQ(merged.acknowledgements().size(), 1U);
}

TEST(JobStateTest, DetailsOfRunsSurviveAReleaseThatRemovesTheirLines) {
  const std::string text =
      "run:1000:ab:0:1000:1001:0:exit 1:me\ntimer:1000\noutput:1000:YQoAYg==\n"
      "run:2000:cd:0:2000:0:0::me\nfor:2000:1000\n"
      "run:3000:ef:0:3000:0:0::me\nfor:3000:0\n";
  const JobState state = JobState::Parse(text);
  EXPECT_EQ(state.Text(), text);
  EXPECT_EQ(state.runs().at(At(1'000)).run.output, "a\n\0b"s);
  EXPECT_EQ(state.runs().at(At(3'000)).run.repeat_of, std::nullopt);
  const JobState stripped = JobState::Parse("run:2000:cd:0:2000:2001:0:ok:me\n");
  for (auto [merged, other] : {std::pair(state, stripped), std::pair(stripped, state)}) {
    merged.Merge(other);
    EXPECT_THAT(merged.Text(), HasSubstr("run:2000:cd:0:2000:2001:0:ok:me\nfor:2000:1000\n"));
  }
}

TEST(JobStateTest, DamagedDetailsAreIgnored) {
  const std::string run = "run:1000:ab:0:1000:0:0::me\n";
  const std::string damaged =
      "output:1000:?\noutput:1000\ntimer:2000\nfor:1000\nlimit:5\ndropped:5";
  EXPECT_EQ(JobState::Parse(run + damaged).Text(), run);
}

TEST(JobStateTest, OnlyTheLatestRunsKeepTheEndOfTheirOutput) {
  JobState state;
  const std::string end(JobState::kLongestOutput, 'e');
  for (const int second : {7, 1, 2, 3, 4, 5, 6}) {
    state.MergeFact(StartedRun{{.planned = At(1'000 * second), .output = "start" + end}, "ab"});
  }
  for (const auto& [planned, started] : state.runs()) {
    EXPECT_EQ(started.run.output, planned > At(2'000) ? end : "") << UnixMs(planned);
  }
}

TEST(JobStateTest, ATakeoverCancelsARetirementInAnyOrder) {
  JobState attended = JobState::Parse("schedule:1:5:5:0:UTC x");
  attended.SetResponsibleScheduler({.id = "b"}, "file:1");
  JobState dropped = attended;
  dropped.NoteDroppedAt(At(9));
  EXPECT_THAT(dropped.Text(), HasSubstr("schedule:1:5:5:0:UTC x\n"));
  attended.Merge(JobState::Parse(dropped.Text()));
  EXPECT_EQ(attended.responsible_scheduler()->dropped_at, At(9));
  attended.SetResponsibleScheduler({.id = "a"}, "file:1");
  for (auto [merged, other] : {std::pair(attended, dropped), std::pair(dropped, attended)}) {
    merged.Merge(other);
    EXPECT_THAT(merged.Text(), Not(HasSubstr("dropped:")));
  }
}

TEST(JobStateTest, TheTimeLimitOfTheLatestLoadApplies) {
  JobState state = JobState::Parse("limit:20:0");
  state.Merge(JobState::Parse("limit:10:5000"));
  EXPECT_EQ(state.time_limit(), 0s);
  state.Merge(JobState::Parse("limit:30:7000"));
  state.MergeFact(JobReset{1, At(25)});
  EXPECT_EQ(state.Text(), "reset:1:25\nlimit:25:7000\n");
}

TEST(RunEntriesTest, ZerosBeforeTheStartSayWhatHasStartedARun) {
  const std::string text =
      "5000:ab:1:005000:::me\n4000:ab:1:04000:::me\n3001:ab:1:3001:::me\n2000:ab:1:0:::me";
  const RunEntries list = RunEntries::Parse(text);
  EXPECT_EQ(list.Text(), text);
  std::vector<Trigger> triggers;
  for (const RunEntry& line : list.lines()) triggers.push_back(line.AsRun().run.trigger);
  EXPECT_THAT(triggers,
              ElementsAre(Trigger::kRepeat, Trigger::kTimer, Trigger::kTimer, Trigger::kSchedule));
}

TEST(RunEntriesTest, BarsAreInOrderAndNeverTheOldestLine) {
  RunEntries list = RunEntries::Parse("50:ab:1:50:::me\n20:cd:1:20:21:ok:me");
  list.AddGapCutoff(At(10), GapReason::kPaused, At(60));
  list.AddGapCutoff(At(30), GapReason::kPaused, At(60));
  list.AddGapCutoff(At(40), GapReason::kPaused, At(61));
  list.AddGapCutoff(At(35), GapReason::kTooLate, At(62));
  list.AddResumeCutoff(At(35), JobPause{1, false, At(35)});
  EXPECT_EQ(list.Text(), "50:ab:1:50:::me\n40:::61::closed paused:\n20:cd:1:20:21:ok:me");
}

TEST(RunEntriesTest, ResetKeepsThePause) {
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

TEST(JobOwnerTest, ASystemFileInTheSpoolFolderHasNoUser) {
  JobState state = JobState::Parse("schedule:1:5:5:0:UTC x");
  state.SetResponsibleScheduler({.id = "a"}, "/var/spool/cron/jobs:1", std::string(kSystemOwner));
  EXPECT_EQ(JobState::Parse(state.Text()).responsible_scheduler()->User(), "");
}

}  // namespace
}  // namespace holdfast::core::job_state_test
