// Attempts and releases of a job whose interrupted runs may be started again (J26).
#include "absl/strings/str_cat.h"
#include "core/suite.h"

namespace holdfast::core::recovery_test {
namespace {

constexpr std::int64_t kRunMs = 1'700'000'000'000;

// The time `ms` after that of the run.
std::string At(int ms) { return absl::StrCat(kRunMs + ms); }

class RecoveryTest : public ::testing::Test {
 protected:
  // Replies that alice has started this run, and what its recovery needs.
  void Open(int node, int recovery, int time, bool holds_lock = false) {
    nodes_.Answer(node, {"OPEN", "alice", absl::StrCat(":", recovery), ":" + At(time),
                         holds_lock ? ":1" : ":0"});
  }

  // Confirms the end of any failed attempt, and grants the lock to the next one.
  void GrantLock() {
    nodes_.Advance(0ms);
    for (int node = 0; node < 3; ++node) {
      while (!nodes_.Waiting(node).starts_with("fire acquire")) nodes_.Absent(node);
      nodes_.AnswerText(node, "FREE");
      nodes_.Grant(node);
    }
  }
  std::string RequestedStart() const { return nodes_.At(0).arguments.back(); }

  LeaseId StartRun() {
    nodes_.Acquire(job_);
    GrantLock();
    nodes_.AnswerAll("FIRED");
    nodes_.engine()->SetRunEnd(nodes_.id(), {.result = "ok"});
    return nodes_.id();
  }

  // Calls the engine while alice has the run and its lock. Returns how long the call has taken.
  nanoseconds TimeUntilCallFails() {
    const TimePoint start = nodes_.now();
    nodes_.Acquire(job_);
    while (true) {
      while (!nodes_.sent().empty()) AnswerWhileAliceRuns(nodes_.sent().front());
      if (nodes_.done()) return nodes_.now() - start;
      nodes_.Advance(10ms);
    }
  }

  AcquireOptions job_ = {.ttl = 10s,
                         .wait = 5s,
                         .retry_delay = 100ms,
                         .retry_jitter = 0ms,
                         .auto_extend = false,
                         .firing = Firing{.instant = Firing::Time(milliseconds(kRunMs)),
                                          .overlap = Overlap::kSkip,
                                          .recoveries = 3}};
  Connected nodes_{3};

 private:
  void AnswerWhileAliceRuns(const Sent& request) {
    if (request.script == "fire") {
      Open(request.node, 1, 1, /*holds_lock=*/true);
    } else if (request.script == "acquire" || request.script == "wait") {
      nodes_.Busy(request.node, "alice");
    } else {
      nodes_.Absent(request.node);
    }
  }
};

TEST_F(RecoveryTest, TheOptionAddsOneArgumentAndNoRequest) {
  nodes_.Acquire(job_);
  GrantLock();
  Sent with_option = nodes_.At(0);
  nodes_.AnswerAll("FIRED");
  ASSERT_TRUE(nodes_.acquired());
  EXPECT_EQ(nodes_.engine()->run_start(nodes_.id()).recovery, 0);
  EXPECT_THAT(with_option.arguments, ElementsAre(SizeIs(32), At(0), "0", "1", ::testing::_, "me:1",
                                                 "0", "recover:3:0:" + At(0)));

  job_.firing->recoveries = 0;
  nodes_.Acquire(job_);
  GrantLock();
  with_option.arguments.front() = nodes_.At(0).nonce();
  with_option.arguments.pop_back();
  EXPECT_EQ(nodes_.At(0).arguments, with_option.arguments);
}

TEST_F(RecoveryTest, UnknownRunStaysTheLastArgument) {
  job_.firing->unknown = Unknown::kRun;
  nodes_.Acquire(job_);
  EXPECT_EQ(nodes_.At(0).arguments.back(), "run");
  EXPECT_THAT(nodes_.At(0).arguments, Contains(StartsWith("recover:")));
}

TEST_F(RecoveryTest, AllNodesAreAskedForTheHighestNumberAndTime) {
  nodes_.Acquire(job_);
  GrantLock();
  nodes_.AnswerText(0, "FIRED");
  Open(1, 2, 2);
  Open(2, 1, 5);
  EXPECT_THAT(nodes_.Waiting(0), StartsWith("withdraw")) << "this node has missed the first start";
  GrantLock();
  EXPECT_EQ(RequestedStart(), "recover:3:2:" + At(5));
  nodes_.AnswerAll("FIRED");
  ASSERT_TRUE(nodes_.acquired());
  const RunStart start = nodes_.engine()->run_start(nodes_.id());
  EXPECT_EQ(start.recovery, 2);
  EXPECT_EQ(start.recorded_time, Firing::Time(milliseconds(kRunMs + 5)));

  nodes_.Acquire(job_);
  EXPECT_EQ(RequestedStart(), "recover:3:0:" + At(0)) << "the next call begins afresh";
}

TEST_F(RecoveryTest, TheNumberOfACallNeverFalls) {
  nodes_.Acquire(job_);
  GrantLock();
  for (int node = 0; node < 3; ++node) Open(node, 2, 2);
  GrantLock();
  for (int node = 0; node < 3; ++node) Open(node, 1, 7);
  GrantLock();
  EXPECT_EQ(RequestedStart(), "recover:3:2:" + At(7));
}

TEST_F(RecoveryTest, ARecoveryTakesTheTimeOfAnEarlierTimer) {
  job_.firing->apart = 30s;
  nodes_.Acquire(job_);
  GrantLock();
  for (int node = 0; node < 3; ++node) Open(node, 1, -399);
  GrantLock();
  EXPECT_EQ(RequestedStart(), "recover:3:1:" + At(-399));
  EXPECT_EQ(nodes_.At(0).arguments.at(1), At(0)) << "the nodes still judge the caller's own time";
}

TEST_F(RecoveryTest, AStartOnAMinorityUsesNoRecovery) {
  nodes_.Acquire(job_);
  GrantLock();
  Open(0, 1, 1);
  nodes_.AnswerAll("FIRED");
  ASSERT_TRUE(nodes_.acquired());
  EXPECT_EQ(nodes_.engine()->run_start(nodes_.id()).recovery, 0);
}

TEST_F(RecoveryTest, AResultOnAQuorumOutweighsAnOpenRecord) {
  nodes_.Acquire(job_);
  GrantLock();
  Open(0, 1, 1);
  for (const int node : {1, 2}) nodes_.Answer(node, {"DONE", "alice", "ok"});
  GrantLock();
  nodes_.AnswerText(0, "FIRED");
  for (const int node : {1, 2}) nodes_.Answer(node, {"DONE", "alice", "ok"});
  EXPECT_THAT(nodes_.status(), FailsAs(IsAlreadyRun));
}

TEST_F(RecoveryTest, CutoffsThatStandForTheRunRefuseItOnlyIfNoNodeHasItOpen) {
  const auto reply_with_cutoffs = [this] {
    for (const int node : {0, 1}) nodes_.Answer(node, {"DONE", "", "closed"});
    EXPECT_FALSE(nodes_.done());
  };
  nodes_.Acquire(job_);
  reply_with_cutoffs();
  Open(2, 1, 1);
  for (int node = 0; node < 3; ++node) nodes_.Grant(node);
  reply_with_cutoffs();
  Open(2, 1, 1);
  GrantLock();
  EXPECT_EQ(RequestedStart(), "recover:3:1:" + At(1));
  reply_with_cutoffs();
  nodes_.Answer(2, {"DONE", "alice", "ok"});
  EXPECT_THAT(nodes_.status(), FailsAs(IsAlreadyRun));
}

TEST_F(RecoveryTest, ACallThatDoesNotWaitStillRecovers) {
  job_.wait = 0ms;
  nodes_.Acquire(job_);
  GrantLock();
  for (int node = 0; node < 3; ++node) Open(node, 1, 1);
  ASSERT_FALSE(nodes_.done());
  GrantLock();
  nodes_.AnswerAll("FIRED");
  ASSERT_TRUE(nodes_.acquired());
  EXPECT_EQ(nodes_.engine()->run_start(nodes_.id()).recovery, 1);
}

TEST_F(RecoveryTest, ANumberBeyondTheLimitOrWithoutProgressCausesNoFurtherAttempt) {
  job_.wait = 0ms;
  for (const int second_number : {4, 1}) {
    nodes_.Acquire(job_);
    for (const int number : {1, second_number}) {
      GrantLock();
      for (int node = 0; node < 3; ++node) Open(node, number, number);
    }
    EXPECT_THAT(nodes_.status(), FailsAs(IsUndecided));
  }
}

TEST_F(RecoveryTest, AWaitForARunInProgressOutlastsTheLockOfADeadHolder) {
  EXPECT_THAT(TimeUntilCallFails(), AllOf(Gt(10'500ms), Le(11s)));
  EXPECT_THAT(nodes_.status(), FailsAs(IsHeldByOther));
  EXPECT_THAT(TimeUntilCallFails(), Gt(10'500ms)) << "so does that of the next call";
  job_.wait = 1min;
  EXPECT_THAT(TimeUntilCallFails(), AllOf(Gt(59s), Le(1min)));
  job_.wait = 0ms;
  EXPECT_EQ(TimeUntilCallFails(), 0ms);
  EXPECT_THAT(nodes_.status(), FailsAs(IsHeldByOther));
}

TEST_F(RecoveryTest, ACallerThatWantsNoResultLeavesARunInProgressToItsHolder) {
  job_.firing->waits_for_result = false;
  EXPECT_EQ(TimeUntilCallFails(), 0ms);
  ASSERT_THAT(nodes_.status(), FailsAs(IsAlreadyRun));
  EXPECT_EQ(GetFailure(nodes_.status()).value().holder, "alice");

  nodes_.Acquire(job_);
  for (int node = 0; node < 3; ++node) {
    Open(node, 1, 1);
    nodes_.Grant(node);
  }
  EXPECT_EQ(nodes_.Waiting(0), "fire") << "it does go on with an interrupted run";
}

TEST_F(RecoveryTest, TheReleaseFollowsOnceAQuorumHasStoredTheOutcome) {
  nodes_.Release(StartRun());
  nodes_.Error(0, "NOSCRIPT No matching script");
  nodes_.AnswerText(1, "GONE");
  nodes_.AnswerText(2, "NOTED");
  EXPECT_EQ(nodes_.Waiting(0), "ended");
  EXPECT_EQ(nodes_.Waiting(2), "") << "only one node has stored it";
  nodes_.AnswerText(0, "NOTED");
  for (int node = 0; node < 3; ++node) EXPECT_EQ(nodes_.Waiting(node), "release");
  EXPECT_FALSE(nodes_.released());
  nodes_.AnswerAll(EngineHarness::kDeleted);
  EXPECT_THAT(nodes_.released(), Optional(IsOk()));
  EXPECT_EQ(nodes_.engine()->leases_in_use(), 0U);
}

TEST_F(RecoveryTest, TheReleaseFollowsAnywayIfNoQuorumCanStoreTheOutcome) {
  nodes_.Release(StartRun());
  nodes_.AnswerAll("GONE");
  EXPECT_EQ(nodes_.Waiting(0), "release");
  nodes_.AnswerAll(EngineHarness::kDeleted);

  const LeaseId id = StartRun();
  nodes_.Advance(9s);
  nodes_.Release(id);
  nodes_.AnswerText(0, "NOTED");
  nodes_.Advance(500ms);
  EXPECT_EQ(nodes_.Waiting(0), "release") << "before the lock expires";
}

TEST_F(RecoveryTest, TheClientsNextAttemptDoesNotOvertakeTheRelease) {
  const LeaseId id = StartRun();
  nodes_.engine()->Release(id, nullptr, nodes_.now());
  nodes_.Acquire({}, {"other"});
  nodes_.Acquire();
  nodes_.Advance(100ms);
  EXPECT_EQ(nodes_.Waiting(0), "ended acquire");
  for (int node = 0; node < 3; ++node) nodes_.AnswerText(node, "NOTED");
  nodes_.Advance(100ms);
  EXPECT_EQ(nodes_.Waiting(0), "acquire release acquire");
}

TEST_F(RecoveryTest, AClosingClientWaitsForBothStepsOfAReleaseInTheBackground) {
  const LeaseId id = StartRun();
  nodes_.engine()->Release(id, nullptr, nodes_.now());
  nodes_.engine()->CancelAll(nodes_.now());
  EXPECT_EQ(nodes_.Waiting(0), "ended");
  EXPECT_EQ(nodes_.engine()->leftover(), Leftover::kBlockingKeys);
  nodes_.AnswerAll("NOTED");
  EXPECT_EQ(nodes_.Waiting(0), "release");
  EXPECT_EQ(nodes_.engine()->leftover(), Leftover::kBlockingKeys);
  nodes_.AnswerAll(EngineHarness::kDeleted);
  EXPECT_EQ(nodes_.engine()->leases_in_use(), 0U);
}

TEST_F(RecoveryTest, AClientThatStopsBetweenBothStepsAnswersItsCaller) {
  nodes_.Release(StartRun());
  for (int node = 0; node < 3; ++node) nodes_.Interrupt(node);
  nodes_.engine()->Stop(nodes_.now());
  EXPECT_THAT(nodes_.released(), Optional(FailsAs(IsNoQuorum)));
  EXPECT_FALSE(nodes_.engine()->is_in_use());
}

TEST_F(RecoveryTest, ALostLockIsReportedAtOnceAndReleasedAfterItsOutcome) {
  const LeaseId id = StartRun();
  nodes_.Advance(9'950ms);
  nodes_.Release(id);
  EXPECT_THAT(nodes_.released(), Optional(FailsAs(IsLost)));
  ASSERT_EQ(nodes_.Waiting(0), "ended");
  EXPECT_EQ(nodes_.At(0).arguments.at(2), "lost");
  nodes_.AnswerAll("NOTED");
  EXPECT_EQ(nodes_.Waiting(0), "release");
}

TEST_F(RecoveryTest, ALossThatTheReleaseRevealsReplacesEvenAFailure) {
  const LeaseId id = StartRun();
  nodes_.engine()->SetRunEnd(id, {.result = "exit 3"});
  nodes_.Release(id);
  nodes_.AnswerAll("NOTED");
  nodes_.AnswerAll("FOREIGN");
  ASSERT_EQ(nodes_.Waiting(0), "ended");
  EXPECT_EQ(nodes_.At(0).arguments.at(2), "lost");
  nodes_.AnswerAll("NOTED");
  EXPECT_THAT(nodes_.released(), Optional(FailsAs(IsLost)));
  EXPECT_EQ(nodes_.Waiting(0), "") << "the lock is released only once";
}

TEST_F(RecoveryTest, ARunThatHasNotStartedIsWithdrawnAtOnce) {
  const LeaseId id = StartRun();
  nodes_.engine()->WithdrawRunAtRelease(id);
  nodes_.Release(id);
  EXPECT_EQ(nodes_.Waiting(0), "withdraw");
}

}  // namespace
}  // namespace holdfast::core::recovery_test
