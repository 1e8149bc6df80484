// Kept locks, and the owner of one call (docs/internals/kept.md, K1 to K5).
#include "core/suite.h"

namespace holdfast::core::kept_test {
namespace {

const AcquireOptions kKept = {.ttl = 10s, .auto_extend = false, .keep_for = 1h};

class KeptTest : public testing::Test {
 protected:
  static EngineOptions ObservedBy(Observer& observer) {
    EngineOptions options = EngineHarness::OptionsFor(3);
    options.observer = &observer;
    return options;
  }

  LeaseId Keep(const AcquireOptions& options = kKept) {
    h_.Acquire(options);
    h_.AnswerAll(":1");
    h_.AnswerAll("EXTENDED");
    h_.engine()->Observe(h_.id(), &h_);
    log_.Take();
    return h_.id();
  }
  void Finish(LeaseId id) {
    const auto done = [this](absl::Status status) { finished_ = std::move(status); };
    h_.engine()->Finish(id, done, h_.now());
  }
  // The ttl of the oldest unanswered extension or finish on node 0.
  const std::string& SentTtl() { return h_.At(0).arguments.at(1); }

  EventLog log_;
  Connected h_{ObservedBy(log_)};
  std::optional<absl::Status> finished_;
};

TEST_F(KeptTest, ALockWithoutTheOptionsMakesNoFurtherRequest) {
  const LeaseId id = h_.Hold({.ttl = 10s});
  const std::string token(h_.engine()->token(id));
  EXPECT_FALSE(IsTokenOfKeptLock(token));
  EXPECT_THAT(h_.sent(), IsEmpty());
  h_.Extend(id, 10s);
  EXPECT_EQ(h_.Waiting(0), "extend");
  EXPECT_THAT(h_.At(0).arguments, ElementsAre(token, "10000", testing::_, EngineHarness::kConfig));
  h_.AnswerAll("EXTENDED");
  Finish(id);
  EXPECT_EQ(h_.Waiting(0), "release");
  EXPECT_THAT(h_.At(0).arguments, ElementsAre(token, "usual", "1"));
  h_.Deleted(0);
  h_.Deleted(1);
  ASSERT_TRUE(finished_) << "a quorum is enough";
  EXPECT_THAT(*finished_, IsOk());
}

TEST_F(KeptTest, CallSucceedsOnceAQuorumKeepsTheLockAndIsCertainOnlyForTheTtl) {
  const TimePoint sent = h_.now();
  h_.Down(2);
  h_.Acquire(kKept);
  EXPECT_TRUE(IsTokenOfKeptLock(h_.At(0).nonce()));
  EXPECT_EQ(SentTtl(), "10000");
  h_.AnswerAll(":1");
  EXPECT_EQ(h_.Waiting(0), "extend");
  EXPECT_EQ(SentTtl(), "3600000");
  h_.Advance(100ms);
  h_.Extended(0);
  EXPECT_FALSE(h_.done());
  h_.Extended(1);
  ASSERT_TRUE(h_.acquired());
  h_.engine()->Observe(h_.id(), &h_);
  EXPECT_EQ(h_.valid_until(), sent + 10s - 100ms - 2ms);
}

TEST_F(KeptTest, AttemptThatTooFewNodesKeepIsReleasedAndIsNoLoss) {
  h_.Acquire(kKept);
  h_.AnswerAll(":1");
  h_.Extended(0);
  h_.Absent(1);
  h_.AnswerText(2, "FOREIGN");
  EXPECT_TRUE(IsUndecided(h_.status())) << h_.status();
  EXPECT_THAT(std::string(h_.status().message()), HasSubstr("confirmed that they keep it"));
  for (int node = 0; node < 3; ++node) EXPECT_EQ(h_.Waiting(node), "release");
}

TEST_F(KeptTest, ErrorOfALaterAttemptSaysThatTheLockMayStay) {
  h_.Acquire({.ttl = 10s, .wait = 500ms, .fair = false, .keep_for = 1h});
  h_.AnswerAll(":1");
  h_.Extended(0);
  h_.Answer(1, {"LATE", ":1700001000000"});
  h_.Error(2, "LOADING");
  h_.AnswerAll(EngineHarness::kDeleted);
  h_.Advance(400ms);
  ASSERT_EQ(h_.Waiting(0), "acquire");
  h_.AnswerAll(":1");
  h_.Advance(100ms);
  ASSERT_TRUE(h_.done());
  EXPECT_THAT(std::string(h_.status().message()), HasSubstr("may stay taken"));
  EXPECT_THAT(std::string(h_.status().message()), HasSubstr("did not reply in time"));
}

TEST_F(KeptTest, CallThatIsCancelledWhileItKeepsTheLockReleasesIt) {
  h_.Acquire(kKept);
  h_.AnswerAll(":1");
  h_.Cancel();
  EXPECT_TRUE(absl::IsCancelled(h_.status())) << h_.status();
  EXPECT_EQ(h_.Waiting(0), "extend release");
}

TEST_F(KeptTest, ExtensionAndRepairCarryTheKeptTimeButCountForTheTtl) {
  h_.Down(2);
  Keep();
  h_.Up(2);
  h_.Advance(1s);
  h_.Extend(h_.id(), 10s);
  EXPECT_EQ(SentTtl(), "3599000");
  h_.Extended(0);
  h_.Extended(1);
  h_.Absent(2);
  ASSERT_EQ(h_.Waiting(2), "repair");
  EXPECT_EQ(h_.At(2).arguments.front(), "3599000");
  h_.Extended(2);
  EXPECT_EQ(h_.valid_until(), h_.now() + 10s - 100ms - 2ms);
}

TEST_F(KeptTest, FinishSetsTheExpiryToTheKeptTime) {
  const LeaseId id = Keep({.ttl = 10s, .keep_for = 4s});
  h_.Advance(1s);
  Finish(id);
  EXPECT_EQ(h_.Waiting(0), "finish");
  EXPECT_EQ(SentTtl(), "3000");
  h_.Deleted(0);
  EXPECT_FALSE(finished_);
  h_.Deleted(1);
  ASSERT_TRUE(finished_);
  EXPECT_THAT(*finished_, IsOk());
  EXPECT_THAT(log_.Take(), ElementsAre("released a/1: ok"));
  h_.Deleted(2);
  EXPECT_EQ(h_.engine()->leases_in_use(), 0U);
}

TEST_F(KeptTest, FinishIsRepeatedOnlyUntilItsDeadline) {
  const LeaseId id = Keep();
  h_.engine()->Finish(id, nullptr, h_.now());
  EXPECT_THAT(log_.Take(), ElementsAre("released a/1: ok"));
  h_.Deleted(0);
  h_.Interrupt(1);
  h_.Down(2);
  h_.Up(1);
  ASSERT_EQ(h_.Waiting(1), "finish");
  h_.Deleted(1);
  h_.Advance(5s);
  h_.Up(2);
  EXPECT_EQ(h_.Waiting(2), "");
  EXPECT_EQ(h_.engine()->leases_in_use(), 0U);
}

TEST_F(KeptTest, FinishAfterTheKeptTimeIsAnOrdinaryRelease) {
  const LeaseId id = Keep({.ttl = 10s, .auto_extend = false, .keep_for = 4s});
  h_.Advance(4s);
  Finish(id);
  EXPECT_EQ(h_.Waiting(0), "release");
  h_.Deleted(0);
  h_.Deleted(1);
  ASSERT_TRUE(finished_);
  EXPECT_THAT(*finished_, IsOk());
}

TEST_F(KeptTest, FinishOfALostLockReportsTheLossAndKeepsTheLock) {
  const LeaseId id = Keep();
  h_.Advance(11s);
  Finish(id);
  ASSERT_TRUE(finished_);
  EXPECT_TRUE(IsLost(*finished_)) << *finished_;
  EXPECT_EQ(h_.Waiting(0), "finish");
}

TEST_F(KeptTest, SecondFinishAndDetachSendNothing) {
  const LeaseId id = Keep();
  h_.engine()->Forget(id, h_.now());
  Finish(id);
  ASSERT_TRUE(finished_);
  EXPECT_TRUE(IsLost(*finished_)) << *finished_;
  EXPECT_THAT(h_.sent(), IsEmpty());
}

TEST_F(KeptTest, ReleaseWaitsForAllNodesAndReportsThoseThatItMisses) {
  h_.Release(Keep());
  h_.Deleted(0);
  h_.Deleted(1);
  EXPECT_FALSE(h_.released());
  h_.Error(2, "BUSY Redis is busy running a script");
  ASSERT_TRUE(h_.released());
  EXPECT_THAT(*h_.released(), IsOk());
  EXPECT_THAT(log_.Take(), ElementsAre("key left behind a/1: n2", "released a/1: ok"));
}

TEST_F(KeptTest, RepeatedReleaseByTokenStillReachesTheNodeWithTheKey) {
  h_.Release(h_.Attach(std::string(kKeptNonceMark) + std::string(24, 'a')));
  h_.Absent(0);
  h_.Absent(1);
  EXPECT_FALSE(h_.released());
  h_.Deleted(2);
  ASSERT_TRUE(h_.released());
  EXPECT_TRUE(IsLost(*h_.released())) << *h_.released();
  EXPECT_THAT(log_.Take(), Not(Contains(HasSubstr("left behind"))));
}

TEST(KeptReleaseTest, IsRepeatedForAnHour) {
  for (const auto absence : {59min, 61min}) {
    Connected h(3);
    h.Acquire({.ttl = 10s, .keep_for = 24h});
    h.AnswerAll(":1");
    h.AnswerAll("EXTENDED");
    h.Down(2);
    h.Release(h.id());
    h.AnswerAll(EngineHarness::kDeleted);
    h.Advance(absence);
    h.Up(2);
    EXPECT_EQ(h.Waiting(2), absence < 1h ? "release" : "");
  }
}

TEST_F(KeptTest, OwnerOfACallIsStoredOnAQuorumBeforeTheLockIsKept) {
  h_.Acquire({.ttl = 10s, .keep_for = 1h, .owner = "ann: deploy"});
  h_.AnswerAll(":1");
  EXPECT_EQ(h_.Waiting(0), "set_owner");
  EXPECT_EQ(h_.At(0).arguments.back(), "ann: deploy");
  h_.AnswerAll("OK");
  EXPECT_EQ(h_.Waiting(0), "extend");
  h_.AnswerAll("EXTENDED");
  EXPECT_TRUE(h_.acquired());
}

TEST_F(KeptTest, AttemptWhoseOwnerTooFewNodesStoreIsReleased) {
  h_.Acquire({.owner = "ann"});
  h_.AnswerAll(":1");
  h_.AnswerAll("ABSENT");
  EXPECT_THAT(std::string(h_.status().message()), HasSubstr("stored its owner"));
  EXPECT_EQ(h_.Waiting(0), "release");
}

TEST_F(KeptTest, RepairWritesTheOwnerOfTheCall) {
  h_.Acquire({.owner = "ann"});
  h_.Grant(0);
  h_.Grant(1);
  h_.Busy(2);
  h_.AnswerAll("OK");
  h_.Extend(h_.id(), 10s);
  h_.Extended(0);
  h_.Extended(1);
  h_.Absent(2);
  ASSERT_EQ(h_.Waiting(2), "repair");
  EXPECT_THAT(h_.At(2).arguments, Contains("ann"));
}

}  // namespace
}  // namespace holdfast::core::kept_test
