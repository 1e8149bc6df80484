// One worker at a time takes a lock over (docs/internals/kept.md, T1 to T5).
#include "core/suite.h"

namespace holdfast::core::takeovers_test {
namespace {

constexpr std::uint64_t kCallId = 7;

class TakeoverTest : public testing::Test {
 protected:
  static EngineOptions ObservedBy(Observer& observer) {
    EngineOptions options = EngineHarness::OptionsFor(3);
    options.observer = &observer;
    return options;
  }

  void Start(AcquireOptions options = {.ttl = 10s}) {
    log_.Take();
    options.fair = false;
    TakeoverRequest request = {
        .names = names_, .token = token_, .takeover_lock_name = "takeover", .options = options};
    auto done = [this](Engine&, absl::StatusOr<LeaseId> id) { result_ = std::move(id); };
    h_.engine()->TakeOver(kCallId, std::move(request), done, h_.now());
  }
  // Starts a call, and grants its takeover lock.
  void StartProof(const AcquireOptions& options = {.ttl = 10s}) {
    Start(options);
    h_.AnswerAll(":1");
  }
  LeaseId TakeOver(const AcquireOptions& options = {.ttl = 10s}) {
    StartProof(options);
    h_.AnswerAll("EXTENDED");
    const LeaseId id = result_.value().value();
    h_.engine()->Observe(id, &h_);
    log_.Take();
    return id;
  }
  void RefuseAttempt() {
    for (int node = 0; node < 3; ++node) h_.Busy(node);
    h_.AnswerAll("ABSENT");
  }
  void DenyAll() {
    for (int node = 0; node < 3; ++node) h_.Error(node, "NOPERM no permissions to access a key");
    for (int node = 0; node < 3; ++node) {
      while (h_.Waiting(node).starts_with("acquire") || h_.Waiting(node).starts_with("release")) {
        h_.Error(node, "NOPERM no permissions to access a key");
      }
    }
  }
  // Lets the proof end undecided, and confirms the release of the takeover lock.
  void LeaveProofUndecided() {
    h_.Absent(0);
    h_.Error(1, "ERR busy");
    h_.Extended(2);
    h_.AnswerAll(EngineHarness::kDeleted);
  }
  absl::Status status() const { return result_ ? result_->status() : absl::UnknownError("none"); }

  // The unanswered requests of node 0, as "SCRIPT KEY".
  std::vector<std::string> Asked() {
    std::vector<std::string> asked;
    for (const Sent& sent : h_.sent()) {
      if (sent.node == 0) asked.push_back(sent.script + " " + sent.keys.at(1));
    }
    return asked;
  }

  const std::vector<std::string> names_ = {"a"};
  std::string token_ = std::string(32, 'a');
  std::optional<absl::StatusOr<LeaseId>> result_;
  EventLog log_;
  Connected h_{ObservedBy(log_)};
};

TEST_F(TakeoverTest, DeniedTakeoverLockIsAnError) {
  Start();
  DenyAll();
  EXPECT_TRUE(absl::IsPermissionDenied(status())) << status();
}

TEST_F(TakeoverTest, TakesTheTakeoverLockAndThenProvesTheToken) {
  const TimePoint sent = h_.now();
  Start();
  EXPECT_THAT(Asked(), ElementsAre("acquire lock:takeover"));
  h_.Advance(100ms);
  h_.AnswerAll(":1");
  EXPECT_THAT(Asked(), ElementsAre("extend lock:a"));
  EXPECT_EQ(h_.At(0).nonce(), token_);
  EXPECT_FALSE(result_);
  h_.AnswerAll("EXTENDED");
  ASSERT_THAT(status(), IsOk());
  h_.engine()->Observe(**result_, &h_);
  EXPECT_EQ(h_.valid_until(), sent + 10s - 100ms - 2ms) << "that of the takeover lock";
}

TEST_F(TakeoverTest, TakeoverLockCausesNoEventsAndNoCounts) {
  const LeaseId id = TakeOver();
  EXPECT_EQ(h_.engine()->GetStats().held, 1U);
  h_.Extend(id, 10s);
  h_.AnswerAll("EXTENDED");
  h_.Release(id);
  h_.AnswerAll(EngineHarness::kDeleted);
  h_.AnswerAll(EngineHarness::kDeleted);
  EXPECT_THAT(log_.Take(), ElementsAre(HasSubstr("extended a/"), HasSubstr("released a/")));
  const Stats stats = h_.engine()->GetStats();
  EXPECT_EQ(stats.attempts, 0U);
  EXPECT_EQ(stats.acquired, 0U);
  EXPECT_EQ(stats.extended, 2U);
  EXPECT_EQ(stats.released, 1U);
  EXPECT_EQ(stats.held, 0U);
}

TEST_F(TakeoverTest, SecondWorkerIsRefusedAfterAShortWaitWithoutEvents) {
  const TimePoint start = h_.now();
  Start();
  while (!result_) {
    if (!h_.sent().empty()) RefuseAttempt();
    h_.Advance(1ms);
  }
  EXPECT_GE(h_.now() - start, 480ms);
  EXPECT_TRUE(IsHeldByOther(status())) << status();
  EXPECT_THAT(std::string(status().message()), HasSubstr("another worker has attached it"));
  EXPECT_THAT(std::string(status().message()), Not(HasSubstr("takeover")));
  EXPECT_THAT(log_.Take(), IsEmpty());
}

TEST_F(TakeoverTest, CallWithoutAQuorumFailsAtOnce) {
  Start();
  for (int node = 0; node < 3; ++node) h_.Error(node, "LOADING");
  EXPECT_TRUE(IsNoQuorum(status())) << status();
}

TEST_F(TakeoverTest, TokenWithoutALockIsALossThatReleasesOnlyTheTakeoverLock) {
  StartProof();
  h_.AnswerAll("ABSENT");
  EXPECT_TRUE(IsLost(status())) << status();
  EXPECT_THAT(Asked(), ElementsAre("release lock:takeover"));
  h_.AnswerAll(EngineHarness::kDeleted);
  EXPECT_EQ(h_.engine()->leases_in_use(), 0U);
}

TEST_F(TakeoverTest, TakeoverLockThatExpiresDuringTheProofIsNoLoss) {
  Start({.ttl = 1s});
  h_.Advance(500ms);
  h_.AnswerAll(":1");
  h_.Advance(480ms);
  h_.AnswerAll("EXTENDED");
  EXPECT_TRUE(IsUndecided(status())) << status();
  EXPECT_THAT(Asked(), Not(Contains("release lock:a")));
}

TEST_F(TakeoverTest, LockThatExpiresDuringARepeatedProofIsNoLoss) {
  StartProof({.ttl = 1s});
  h_.Extended(0);
  h_.Interrupt(1);
  h_.Interrupt(2);
  h_.Up(1);
  h_.Extended(1);
  ASSERT_FALSE(result_);
  h_.Advance(1s);
  EXPECT_TRUE(IsUndecided(status())) << status();
}

TEST_F(TakeoverTest, UndecidedProofIsRepeatedWithinTheWait) {
  StartProof({.ttl = 10s, .wait = 1s, .retry_delay = 400ms});
  LeaveProofUndecided();
  ASSERT_FALSE(result_);
  EXPECT_THAT(Asked(), ElementsAre());
  h_.Advance(400ms);
  EXPECT_THAT(Asked(), ElementsAre("acquire lock:takeover"));
  h_.AnswerAll(":2");
  LeaveProofUndecided();
  EXPECT_TRUE(IsUndecided(status())) << "too little time is left for a third attempt: " << status();
}

TEST_F(TakeoverTest, CallWithLimitedAttemptsRepeatsNoProof) {
  StartProof({.ttl = 10s, .wait = 1min, .max_attempts = 1});
  LeaveProofUndecided();
  EXPECT_TRUE(IsUndecided(status())) << status();
}

TEST_F(TakeoverTest, CancelAndCloseEndThePauseBeforeARetry) {
  StartProof({.ttl = 10s, .wait = 1min});
  LeaveProofUndecided();
  h_.engine()->Cancel(kCallId, h_.now());
  EXPECT_TRUE(absl::IsCancelled(status())) << status();

  result_.reset();
  StartProof({.ttl = 10s, .wait = 1min});
  LeaveProofUndecided();
  h_.engine()->CancelAcquisitions(h_.now());
  EXPECT_TRUE(absl::IsCancelled(status())) << status();
  EXPECT_FALSE(h_.engine()->is_in_use());
}

TEST_F(TakeoverTest, CancelEndsTheWaitForTheTakeoverLock) {
  Start();
  h_.engine()->Cancel(kCallId + 1, h_.now());
  EXPECT_FALSE(result_);
  h_.engine()->Cancel(kCallId, h_.now());
  EXPECT_TRUE(absl::IsCancelled(status())) << status();
}

TEST_F(TakeoverTest, CancelDuringTheProofLeavesTheLock) {
  StartProof();
  h_.engine()->Cancel(kCallId, h_.now());
  h_.AnswerAll("EXTENDED");
  EXPECT_TRUE(absl::IsCancelled(status())) << status();
  EXPECT_THAT(Asked(), ElementsAre("release lock:takeover"));
}

TEST_F(TakeoverTest, CancelBetweenTwoAttemptsStartsNoWait) {
  Start();
  {
    const auto engine = h_.engine();  // The refusal is not acted on before the end of this block.
    RefuseAttempt();
    engine->Cancel(kCallId, h_.now());
  }
  ASSERT_TRUE(result_);
  EXPECT_FALSE(result_->ok());
  EXPECT_THAT(Asked(), Not(Contains("acquire lock:takeover")));
}

TEST_F(TakeoverTest, BothLocksAreExtendedAutomatically) {
  TakeOver({.ttl = 3s, .auto_extend = true});
  h_.Advance(1s);
  EXPECT_THAT(Asked(), UnorderedElementsAre("extend lock:takeover", "extend lock:a"));
  const TimePoint before = h_.valid_until();
  h_.AnswerAll("EXTENDED");
  EXPECT_GT(h_.valid_until(), before);
}

TEST_F(TakeoverTest, ALaterLimitEndsTheExtensionOfBothLocks) {
  const LeaseId id = TakeOver({.ttl = 3s});
  h_.engine()->LimitHold(id, 1s);
  h_.Advance(3s);
  EXPECT_THAT(Asked(), IsEmpty());
  EXPECT_EQ(h_.losses(), 1);
}

TEST_F(TakeoverTest, ExtensionThatMissesTheTakeoverLockFailsAndAddsNoValidity) {
  const LeaseId id = TakeOver();
  const TimePoint before = h_.valid_until();
  h_.Advance(1s);
  h_.Extend(id, 10s);
  ASSERT_THAT(Asked(), ElementsAre("extend lock:takeover", "extend lock:a"));
  for (int node = 0; node < 3; ++node) h_.Error(node, "LOADING");
  EXPECT_FALSE(h_.extended());
  h_.AnswerAll("EXTENDED");
  ASSERT_TRUE(h_.extended());
  EXPECT_TRUE(IsNoQuorum(*h_.extended())) << *h_.extended();
  EXPECT_EQ(h_.valid_until(), before);
}

TEST_F(TakeoverTest, WorkerThatLosesTheTakeoverLockLeavesTheAttachedLock) {
  const LeaseId id = TakeOver();
  h_.Extend(id, 10s);
  for (int node = 0; node < 3; ++node) h_.Absent(node);
  EXPECT_EQ(h_.losses(), 1);
  h_.AnswerAll("EXTENDED");
  h_.Release(id);
  ASSERT_TRUE(h_.released());
  EXPECT_TRUE(IsLost(*h_.released())) << *h_.released();
  EXPECT_THAT(Asked(), ElementsAre("release lock:takeover"));
  EXPECT_EQ(h_.engine()->GetStats().lost, 1U);
}

TEST_F(TakeoverTest, WorkerThatWasPausedBeyondItsTtlLeavesTheAttachedLock) {
  const LeaseId id = TakeOver();
  h_.Freeze(11s);
  h_.engine()->Finish(id, nullptr, h_.now());
  EXPECT_EQ(h_.losses(), 1);
  EXPECT_THAT(h_.sent(), IsEmpty());
  EXPECT_EQ(h_.engine()->leases_in_use(), 0U);
}

TEST_F(TakeoverTest, ReleaseHasADeadlineAndPrecedesThatOfTheTakeoverLock) {
  const LeaseId id = TakeOver();
  const TimePoint deadline = h_.now() + (h_.valid_until() - h_.now()) / 2;
  h_.Release(id);
  EXPECT_THAT(Asked(), ElementsAre("release lock:a"));
  const std::int64_t on_node = FloorMs(deadline) + 1 + EngineHarness::kClockOffsetMs;
  EXPECT_EQ(h_.At(0).arguments.back(), "before:" + std::to_string(on_node));
  h_.Deleted(0);
  EXPECT_THAT(Asked(), IsEmpty());
  h_.Deleted(1);
  EXPECT_THAT(Asked(), ElementsAre("release lock:takeover"));
  EXPECT_FALSE(h_.released());
  h_.Interrupt(2);
  h_.AnswerAll(EngineHarness::kDeleted);
  ASSERT_TRUE(h_.released());
  EXPECT_THAT(*h_.released(), IsOk());
  h_.Up(2);
  ASSERT_EQ(h_.Waiting(2), "release release");
  for (const Sent& sent : h_.sent()) {
    EXPECT_THAT(sent.arguments, Not(Contains(HasSubstr("before:"))));
  }
}

TEST_F(TakeoverTest, ClosingClientWaitsBetweenTheTwoReleases) {
  h_.Release(TakeOver());
  const auto sends_nothing_yet = h_.engine();
  for (int node = 0; node < 3; ++node) h_.Deleted(node);
  EXPECT_EQ(h_.engine()->leftover(), Leftover::kBlockingKeys);
}

TEST_F(TakeoverTest, EachNodeGetsTheDeadlineOfAReleaseByItsOwnClock) {
  StartProof();
  h_.Extended(0);
  h_.Extended(1);
  const std::int64_t minute_ahead = FloorMs(h_.now() + 1min) + EngineHarness::kClockOffsetMs;
  h_.Answer(2, {"LATE", ":" + std::to_string(minute_ahead)});
  h_.Release(result_.value().value());
  const auto deadline_on = [this](int node) {
    const std::string& argument = h_.At(node).arguments.back();
    return std::stoll(argument.substr(argument.find(':') + 1));
  };
  EXPECT_EQ(deadline_on(1), deadline_on(0));
  EXPECT_GE(deadline_on(2), deadline_on(0) + 60'000);
}

TEST_F(TakeoverTest, ReleaseOfAReadLockHasADeadlineToo) {
  token_ += "-0";
  const LeaseId id = TakeOver();
  h_.engine()->Release(id, nullptr, h_.now());
  ASSERT_THAT(Asked(), ElementsAre("share_release lock:a"));
  EXPECT_THAT(h_.At(0).arguments.back(), HasSubstr("before:"));
  h_.AnswerAll(EngineHarness::kDeleted);
  h_.AnswerAll(EngineHarness::kDeleted);
  EXPECT_EQ(h_.engine()->leases_in_use(), 0U);
}

TEST_F(TakeoverTest, ReleaseOfABrokenLockStillFreesTheTakeoverLock) {
  h_.Release(TakeOver());
  h_.AnswerAll("ENDED");
  EXPECT_THAT(Asked(), ElementsAre("release lock:takeover"));
  h_.AnswerAll(EngineHarness::kDeleted);
  ASSERT_TRUE(h_.released());
  EXPECT_TRUE(IsLost(*h_.released())) << *h_.released();
}

TEST_F(TakeoverTest, FailedReleaseLeavesTheTakeoverLockToExpire) {
  h_.Release(TakeOver());
  h_.AnswerAll("LATE");
  ASSERT_TRUE(h_.released());
  EXPECT_FALSE(h_.released()->ok());
  EXPECT_FALSE(IsLost(*h_.released())) << *h_.released();
  EXPECT_THAT(Asked(), IsEmpty());
  for (int node = 0; node < 3; ++node) h_.Down(node);
  h_.Advance(5s);
  EXPECT_EQ(h_.engine()->leases_in_use(), 0U) << "the repetitions end at the deadline";
}

TEST_F(TakeoverTest, DetachReleasesOnlyTheTakeoverLock) {
  const LeaseId id = TakeOver();
  h_.engine()->Forget(id, h_.now());
  EXPECT_THAT(Asked(), ElementsAre("release lock:takeover"));
  EXPECT_FALSE(h_.engine()->is_in_use());
}

TEST_F(TakeoverTest, StopEndsACallWhoseProofHasNotBegun) {
  Start();
  const auto engine = h_.engine();
  h_.AnswerAll(":1");
  EXPECT_TRUE(engine->is_in_use());
  EXPECT_TRUE(engine->has_pending());
  for (int node = 0; node < 3; ++node) h_.Interrupt(node);
  engine->CancelAll(h_.now());
  engine->Stop(h_.now());
  ASSERT_TRUE(result_);
  EXPECT_FALSE(result_->ok());
}

TEST_F(TakeoverTest, StopEndsARelease) {
  h_.Release(TakeOver());
  const auto engine = h_.engine();
  h_.AnswerAll(EngineHarness::kDeleted);
  for (int node = 0; node < 3; ++node) h_.Interrupt(node);
  engine->Stop(h_.now());
  ASSERT_TRUE(h_.released());
  EXPECT_THAT(*h_.released(), IsOk());
}

TEST_F(TakeoverTest, AbandonFailsCallsAndReleases) {
  h_.Release(TakeOver());
  result_.reset();
  Start();
  // The engine must not be called again, as the harness would at the end of the statement.
  Engine* const engine = h_.engine().operator->();
  engine->Abandon();
  EXPECT_TRUE(absl::IsCancelled(status())) << status();
  ASSERT_TRUE(h_.released());
  EXPECT_TRUE(absl::IsCancelled(*h_.released())) << *h_.released();
}

}  // namespace
}  // namespace holdfast::core::takeovers_test
