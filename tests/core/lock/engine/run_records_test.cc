// Jobs that run once for each instant (docs/internals/jobs.md, Once per scheduled time).
#include "core/suite.h"

namespace holdfast::core::run_records_test {
namespace {

const AcquireOptions kJob = {
    .wait = 10s,
    .retry_delay = 100ms,
    .retry_jitter = 0ms,
    .firing = Firing{.instant = Firing::Time(1'700'000'000'000ms), .apart = 30s}};

class RunRecordsTest : public ::testing::Test {
 protected:
  RunRecordsTest() {
    for (int node = 0; node < 3; ++node) nodes_.Up(node);
  }

  // Answers the first two questions: the lock is free, and the job has not run.
  void GrantFree(int node) {
    nodes_.AnswerText(node, "FREE");
    nodes_.Grant(node);
  }
  void Done(int node) { nodes_.Answer(node, {"DONE", "other:1"}); }

  // Runs the job with this outcome, and lets all nodes reply to its release with `answer`.
  void RunAndRelease(const std::string& outcome, const std::string& answer) {
    nodes_.Acquire(kJob);
    for (int node = 0; node < 3; ++node) GrantFree(node);
    for (int node = 0; node < 3; ++node) nodes_.AnswerText(node, "FIRED");
    nodes_.engine()->SetRunEnd(nodes_.id(), {.result = outcome});
    nodes_.Release(nodes_.id());
    for (int node = 0; node < 3; ++node) {
      nodes_.AnswerText(node, "NOTED");
      nodes_.AnswerText(node, answer);
    }
  }

  EngineHarness nodes_{3};
};

TEST_F(RunRecordsTest, TheLockIsGrantedWhenAQuorumHasMarkedTheInstant) {
  nodes_.Acquire(kJob);
  EXPECT_EQ(nodes_.Waiting(0), "fire acquire") << "in one round trip";
  for (int node = 0; node < 3; ++node) GrantFree(node);
  EXPECT_EQ(nodes_.Waiting(0), "fire");
  EXPECT_EQ(nodes_.At(0).keys.back(), "holdfast:fired:lock:a");
  EXPECT_EQ(nodes_.At(0).arguments.at(1), "1700000000000");
  EXPECT_EQ(nodes_.At(0).arguments.at(2), "30000");
  nodes_.AnswerText(0, "FIRED");
  EXPECT_FALSE(nodes_.done()) << "one node is no quorum";
  nodes_.AnswerText(1, "FIRED");
  ASSERT_TRUE(nodes_.acquired());
  nodes_.Release(nodes_.id());
  EXPECT_EQ(nodes_.Waiting(0), "ended release") << "the job has run, so the mark stays";
}

TEST_F(RunRecordsTest, ALossThatTheReleaseRevealsReplacesASuccess) {
  RunAndRelease("ok", "FOREIGN");
  ASSERT_EQ(nodes_.Waiting(0), "ended");
  EXPECT_EQ(nodes_.At(0).arguments.at(2), "lost");
  nodes_.AnswerText(0, "NOTED");
  ASSERT_FALSE(nodes_.released()) << "a sync could still find the success";
  nodes_.AnswerText(1, "NOTED");
  ASSERT_TRUE(nodes_.released());
  EXPECT_TRUE(IsLost(*nodes_.released())) << *nodes_.released();
  nodes_.AnswerText(2, "NOTED");
  EXPECT_EQ(nodes_.engine()->leases_in_use(), 0U);
}

TEST_F(RunRecordsTest, ALossThatTheReleaseRevealsLeavesTheRunsOwnFailure) {
  RunAndRelease("exception", "BROKEN");
  EXPECT_EQ(nodes_.Waiting(0), "");
}

TEST_F(RunRecordsTest, AJobThatHasReleasedItsLockByTokenKeepsItsSuccess) {
  RunAndRelease("ok", "ENDED");
  EXPECT_EQ(nodes_.Waiting(0), "");
}

TEST_F(RunRecordsTest, WhoComesTooLateHearsSoAfterOneRoundTrip) {
  nodes_.Acquire(kJob);
  Done(0);
  EXPECT_FALSE(nodes_.done()) << "a mark on one node may be taken back";
  Done(1);
  EXPECT_TRUE(IsAlreadyRun(nodes_.status())) << nodes_.status();
  EXPECT_EQ(GetFailure(nodes_.status())->holder, "other:1");
  EXPECT_EQ(nodes_.Waiting(0), "acquire release") << "the attempt is undone";
}

TEST_F(RunRecordsTest, ANodeThatMissedTheRunDoesNotHideWhoRanIt) {
  for (const int missed : {0, 1}) {
    nodes_.Acquire(kJob);
    nodes_.Answer(missed, {"DONE", "", "closed"});
    Done(1 - missed);
    EXPECT_EQ(GetFailure(nodes_.status())->holder, "other:1");
    EXPECT_EQ(GetFailure(nodes_.status())->summary, "already run by other:1");
    nodes_.AnswerAll("ABSENT");
  }
}

TEST_F(RunRecordsTest, ARefusalTakesTheOwnerAndTheCauseFromOneNode) {
  nodes_.Acquire(kJob);
  nodes_.Answer(0, {"DONE", "operator", "paused"});
  Done(1);
  EXPECT_EQ(GetFailure(nodes_.status())->summary, "the job is paused by operator");
}

TEST_F(RunRecordsTest, WhileTheLastRunGoesOnTheJobIsSkippedOrQueued) {
  AcquireOptions job = kJob;
  job.firing->overlap = Overlap::kSkip;
  const auto refuse = [&](int node) {
    nodes_.Answer(node, {"RUNS", "other:1", ":1700000000000"});
    nodes_.Busy(node);
  };
  nodes_.Acquire(job);
  refuse(0);
  EXPECT_FALSE(nodes_.done());
  refuse(1);
  ASSERT_TRUE(IsHeldByOther(nodes_.status())) << nodes_.status();
  EXPECT_EQ(GetFailure(nodes_.status())->summary,
            "the previous run is still in progress, by other:1 since 2023-11-14 22:13:20 UTC");
  nodes_.AnswerAll("ABSENT");
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) refuse(node);
  EXPECT_FALSE(nodes_.done()) << "it waits for the end of that run";
}

TEST_F(RunRecordsTest, ARunThatAllowsOthersFreesTheLockWhenItBegins) {
  AcquireOptions job = kJob;
  job.firing->overlap = Overlap::kAllow;
  job.auto_extend = true;
  nodes_.Acquire(job);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  for (int node = 0; node < 3; ++node) nodes_.AnswerText(node, "FIRED");
  ASSERT_TRUE(nodes_.acquired());
  EXPECT_EQ(nodes_.Waiting(0), "release");
  nodes_.AnswerAll("ABSENT");
  nodes_.Advance(24h);
  EXPECT_EQ(nodes_.Waiting(0), "") << "there is nothing to extend";
  nodes_.engine()->SetRunEnd(nodes_.id(), {.result = "ok"});
  nodes_.Release(nodes_.id());
  EXPECT_EQ(nodes_.Waiting(0), "ended");
  nodes_.AnswerText(0, "NOTED");
  ASSERT_FALSE(nodes_.released()) << "one node is no quorum";
  nodes_.AnswerText(1, "NOTED");
  ASSERT_TRUE(nodes_.released());
  EXPECT_TRUE(nodes_.released()->ok()) << *nodes_.released();
  nodes_.AnswerText(2, "NOTED");
  EXPECT_EQ(nodes_.engine()->leases_in_use(), 0U);
}

TEST_F(RunRecordsTest, ARunThatAllowsOthersWaitsASecondForNodesToRecordItsOutcome) {
  AcquireOptions job = kJob;
  job.firing->overlap = Overlap::kAllow;
  nodes_.Acquire(job);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  nodes_.AnswerAll("FIRED");
  nodes_.AnswerAll(EngineHarness::kDeleted);
  for (int node = 0; node < 3; ++node) nodes_.Down(node);
  nodes_.Release(nodes_.id());
  nodes_.Advance(999ms);
  ASSERT_FALSE(nodes_.released());
  nodes_.Advance(1ms);
  ASSERT_TRUE(nodes_.released());
  EXPECT_TRUE(nodes_.released()->ok()) << "there is no lock that could stay taken";
}

TEST_F(RunRecordsTest, TheOutcomeIsRepeatedUntilItIsConfirmed) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  nodes_.AnswerAll("FIRED");
  nodes_.Release(nodes_.id());
  nodes_.Down(0);
  nodes_.Error(1, "OOM command not allowed when used memory > 'maxmemory'.");
  nodes_.AnswerText(2, "NOTED");
  nodes_.AnswerAll(EngineHarness::kDeleted);
  nodes_.Up(0);
  EXPECT_EQ(nodes_.Waiting(0), "ended release");
  nodes_.AnswerText(0, "NOTED");
  nodes_.Deleted(0);
  EXPECT_EQ(nodes_.engine()->leftover(), Leftover::kHarmlessKeys);
  nodes_.Advance(500ms);
  ASSERT_EQ(nodes_.Waiting(1), "ended");
  EXPECT_EQ(nodes_.At(1).arguments.back(), "500") << "so long ago";
  nodes_.AnswerText(1, "NOTED");
  EXPECT_EQ(nodes_.engine()->leases_in_use(), 0U);
}

TEST_F(RunRecordsTest, TheOutcomeOutlivesTheLockByAnHourButDelaysNoCloseAfterAFailedRelease) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  nodes_.AnswerAll("FIRED");
  for (int node = 0; node < 3; ++node) nodes_.Down(node);
  nodes_.Release(nodes_.id());
  nodes_.Advance(59min);
  EXPECT_EQ(nodes_.engine()->leftover(), Leftover::kNothing);
  nodes_.Up(0);
  ASSERT_EQ(nodes_.Waiting(0), "ended");
  nodes_.AnswerText(0, "NOTED");
  nodes_.Advance(1min);
  EXPECT_EQ(nodes_.engine()->leases_in_use(), 0U);
}

// Others wait for the job's lock, so the release is to hand it over.
TEST_F(RunRecordsTest, ARunThatAllowsOthersAndDoesNotStartTakesItsMarksBack) {
  AcquireOptions job = kJob;
  job.firing->overlap = Overlap::kAllow;
  nodes_.Acquire(job);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  for (int node = 0; node < 3; ++node) nodes_.AnswerText(node, "FIRED");
  ASSERT_TRUE(nodes_.acquired());
  for (int node = 0; node < 3; ++node) nodes_.AnswerText(node, ":-2");
  EXPECT_EQ(nodes_.Waiting(0), "leave");
  nodes_.engine()->WithdrawRunAtRelease(nodes_.id());
  nodes_.Release(nodes_.id());
  EXPECT_EQ(nodes_.Waiting(0), "leave withdraw");
  EXPECT_EQ(nodes_.At(0).keys.size(), 3U);
}

TEST_F(RunRecordsTest, ARunThatAllowsOthersEndsAtItsLimit) {
  AcquireOptions job = kJob;
  job.firing->overlap = Overlap::kAllow;
  job.auto_extend = true;
  job.max_hold = 1h;
  nodes_.Acquire(job);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  for (int node = 0; node < 3; ++node) nodes_.AnswerText(node, "FIRED");
  ASSERT_TRUE(nodes_.acquired());
  nodes_.engine()->Observe(nodes_.id(), &nodes_);
  nodes_.AnswerAll("ABSENT");
  nodes_.Advance(59min);
  EXPECT_EQ(nodes_.losses(), 0);
  nodes_.Advance(1min);
  EXPECT_EQ(nodes_.losses(), 1);
}

TEST_F(RunRecordsTest, NodesThatForgotEndTheWaitSinceTheyWillNotRemember) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  nodes_.Answer(0, {"FORGOT"});
  EXPECT_FALSE(nodes_.done());
  nodes_.Answer(1, {"FORGOT"});
  ASSERT_TRUE(IsRunRefused(nodes_.status())) << nodes_.status();
  EXPECT_THAT(GetFailure(nodes_.status())->summary, ::testing::HasSubstr("may have forgotten"));
}

TEST_F(RunRecordsTest, SoTheyDoWhileAnotherNodeIsDown) {
  nodes_.Down(2);
  nodes_.Acquire(kJob);
  for (int node = 0; node < 2; ++node) GrantFree(node);
  for (int node = 0; node < 2; ++node) nodes_.Answer(node, {"FORGOT"});
  ASSERT_TRUE(nodes_.done());
  EXPECT_THAT(GetFailure(nodes_.status())->summary, ::testing::HasSubstr("may have forgotten"));
}

TEST_F(RunRecordsTest, MarksThatCameInBetweenCountToo) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  Done(0);
  Done(2);
  EXPECT_TRUE(IsAlreadyRun(nodes_.status())) << nodes_.status();
}

TEST_F(RunRecordsTest, AnAttemptThatDoesNotStartTheJobTakesItsMarksBack) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  nodes_.AnswerText(0, "FIRED");
  nodes_.AnswerText(1, "GONE");
  nodes_.AnswerText(2, "GONE");
  EXPECT_FALSE(nodes_.done()) << "it tries again";
  EXPECT_EQ(nodes_.Waiting(0), "withdraw");
  EXPECT_EQ(nodes_.Waiting(1), "withdraw");
  nodes_.Advance(100ms);
  EXPECT_EQ(nodes_.Waiting(0), "withdraw fire acquire");
}

TEST_F(RunRecordsTest, SoDoesOneThatIsCancelled) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  nodes_.Cancel();
  EXPECT_EQ(nodes_.Waiting(0), "fire withdraw");
}

TEST_F(RunRecordsTest, SoDoesOneThatWasGrantedTooLateToBeUsed) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  for (int node = 0; node < 3; ++node) nodes_.AnswerText(node, "FIRED");
  nodes_.engine()->WithdrawRunAtRelease(nodes_.id());
  nodes_.Release(nodes_.id());
  EXPECT_EQ(nodes_.Waiting(0), "withdraw");
}

// A mark does not expire as a lock does, and the job would never run.
TEST_F(RunRecordsTest, ANodeIsToldSoAlsoLongAfterTheLockIsOver) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  nodes_.Down(0);
  nodes_.Cancel();
  nodes_.AnswerAll("ABSENT");
  nodes_.Advance(30min);
  nodes_.Up(0);
  EXPECT_EQ(nodes_.Waiting(0), "withdraw");
  nodes_.Absent(0);
  nodes_.Advance(31min);
  EXPECT_EQ(nodes_.engine()->rounds_in_use(), 0U);
}

TEST_F(RunRecordsTest, ANodeThatDoesNotKnowTheScriptIsGivenItAlsoWhenTheOthersHaveDecided) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  nodes_.AnswerText(0, "FIRED");
  nodes_.AnswerText(1, "FIRED");
  ASSERT_TRUE(nodes_.acquired());
  nodes_.Error(2, "NOSCRIPT No matching script");
  EXPECT_EQ(nodes_.Waiting(2), "fire");
  EXPECT_TRUE(nodes_.At(2).with_text);
}

TEST_F(RunRecordsTest, NodesThatMayHaveForgottenOrAreNotThatFarMakeItTryAgain) {
  nodes_.Acquire(kJob);
  for (int node = 0; node < 3; ++node) GrantFree(node);
  nodes_.Answer(0, {"FORGOT"});
  nodes_.Answer(1, {"EARLY", ":1699999990000"});
  EXPECT_FALSE(nodes_.done());
  EXPECT_EQ(nodes_.Waiting(1), "withdraw");
}

TEST_F(RunRecordsTest, AnUnsureMarkCountsAndWarnsOfARepeat) {
  nodes_.Acquire({.firing = Firing{.instant = Firing::Time(1s), .unknown = Unknown::kRun}});
  for (int node = 0; node < 3; ++node) GrantFree(node);
  EXPECT_EQ(nodes_.At(0).arguments.back(), "run");
  nodes_.AnswerText(0, "UNSURE");
  nodes_.AnswerText(1, "FIRED");
  ASSERT_TRUE(nodes_.acquired());
  EXPECT_TRUE(nodes_.engine()->may_repeat(nodes_.id()));
}

TEST(RunRecordsInQuarantineTest, TheWaitCanCountFromItsEnd) {
  for (const bool waits : {false, true}) {
    EngineHarness nodes(1);
    nodes.Connect(0);
    nodes.AnswerState(0, "", ":30000");
    nodes.Acquire(
        {.wait = 2s, .firing = Firing{.instant = Firing::Time(1s), .waits_for_quarantine = waits}});
    nodes.Advance(31s);
    EXPECT_EQ(nodes.done(), !waits);
    nodes.Advance(2s);
    EXPECT_TRUE(nodes.done()) << "a node that does not open cannot prolong the wait";
  }
}

void Quarantine(EngineHarness& nodes, std::string_view cause) {
  nodes.Connect(0);
  nodes.AnswerState(0, "", ":30000", ":0", "0", cause, std::to_string(FloorMs(nodes.now() + 30s)));
}

TEST(RunRecordsInQuarantineTest, OnlyAJobOutlastsARestartOrATrustedFailoverWhateverItsWait) {
  const std::optional<Firing> job = Firing{.instant = Firing::Time(1s)};
  for (const std::string_view cause : {"restart", "failover", "copy", "evicted"}) {
    for (const std::optional<Firing>& firing : {job, std::optional<Firing>()}) {
      for (const milliseconds wait : {0s, 10s}) {
        SCOPED_TRACE(std::string(cause) + ", " + std::to_string(wait.count()));
        EngineHarness nodes(1);
        Quarantine(nodes, cause);
        nodes.Acquire({.wait = wait, .firing = firing});
        nodes.Advance(29s);
        EXPECT_EQ(!nodes.done(), firing && (cause == "restart" || cause == "failover"));
        nodes.Advance(10s);
        EXPECT_TRUE(nodes.done()) << "a node that does not open cannot prolong the wait";
      }
    }
  }
}

TEST(RunRecordsInQuarantineTest, AServerThatKeepsRestartingDoesNotHoldAJobForEver) {
  EngineHarness nodes(1);
  Quarantine(nodes, "restart");
  nodes.Acquire({.firing = Firing{.instant = Firing::Time(1s)}});
  for (int restart = 0; restart < 3; ++restart) {
    nodes.Advance(20s);
    EXPECT_EQ(nodes.done(), restart == 2);
    nodes.Down(0);
    Quarantine(nodes, "restart");
  }
}

}  // namespace
}  // namespace holdfast::core::run_records_test
