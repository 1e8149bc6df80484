// When a lock of the C interface becomes the program's, and what happens to it before that.
#include "c/fixture.h"

namespace holdfast::testing::c_test {
namespace {

class COwnershipTest : public CInterfaceTest {
 protected:
  static constexpr int64_t kTtl = 2'000;

  // Whether another caller fails to get "a" although it waits for more than the ttl.
  bool StaysLocked() const {
    const AcquireOptions waiting = {.wait = std::chrono::milliseconds(kTtl + 1'000)};
    return IsHeldByOther(NewClient(nodes_).Acquire("a", waiting).status());
  }
};

// The client takes over a lock on "a", which a second process could take over as well.
class CAttachTest : public COwnershipTest {
 protected:
  void StartAttach(const Settings& settings = {}) {
    const char* name = "a";
    const O options = OptionsOf(settings);
    ASSERT_EQ(holdfast_start_acquire_with(client_, &name, nullptr, 1, token_.c_str(), nullptr,
                                          &options, queue_, 1, &lock_),
              nullptr);
  }

  // Closes the client, so that it has sent all that it ever will.
  absl::Status CloseAndExtendElsewhere() {
    holdfast_close(client_);
    return NewClient(nodes_).ExtendByToken("a", token_, 30s).status();
  }

  const std::string token_ =
      NewClient(nodes_).Acquire("a", {.ttl = 30s, .wait = kPatience}).value().Detach();
};

TEST_F(COwnershipTest, LockThatIsLostInTheQueueIsNotHandedOver) {
  Start("a", 1, {{&O::ttl_ms, 1'000}, {&O::auto_extend, 0}, {&O::wait_ms, 20'000}});
  ASSERT_TRUE(HasEvent(kPatience.count()));
  ASSERT_THAT(Acquire({"a"}, {{&O::wait_ms, 20'000}}), Is(HOLDFAST_OK));
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_UNDECIDED));
  EXPECT_FALSE(HasEvent(0));
}

TEST_F(COwnershipTest, JobWhoseGrantWasNotTakenMayRunElsewhere) {
  const Settings hourly = {{&O::once_per_ms, 3'600'000}, {&O::overlap, HOLDFAST_OVERLAP_QUEUE}};
  Start("job", 1, hourly);
  ASSERT_TRUE(HasEvent(kPatience.count()));
  Open(nodes_, "");
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_CANCELLED));
  EXPECT_THAT(Acquire({"job"}, hourly), Is(HOLDFAST_OK));
}

TEST_F(COwnershipTest, GrantThatIsReadLateIsStillHeld) {
  Start("a", 1, {{&O::ttl_ms, kTtl}, {&O::wait_ms, 20'000}});
  ASSERT_TRUE(HasEvent(kPatience.count()));
  EXPECT_TRUE(StaysLocked());
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  EXPECT_THAT(Release(lock_), Is(HOLDFAST_OK));
}

TEST_F(COwnershipTest, GrantWhoseQueueIsFreedIsReleased) {
  for (const bool grant_comes_first : {true, false}) {
    ASSERT_THAT(Acquire({"a"}, {{&O::wait_ms, 20'000}}), Is(HOLDFAST_OK));
    const holdfast_lock blocking = lock_;
    Start("a", 1, {{&O::ttl_ms, 30'000}, {&O::wait_ms, 20'000}});
    if (grant_comes_first) {
      ASSERT_THAT(Release(blocking), Is(HOLDFAST_OK));
      ASSERT_TRUE(HasEvent(kPatience.count()));
    }
    holdfast_queue_free(queue_);
    ASSERT_EQ(holdfast_queue_new(&queue_), nullptr);
    Release(blocking);
  }
  EXPECT_THAT(Acquire({"a"}, {{&O::wait_ms, 20'000}}), Is(HOLDFAST_OK));
}

TEST_F(COwnershipTest, CancelledGrantThatIsReadLateIsCancelled) {
  Start("b", 1, {{&O::ttl_ms, kTtl}, {&O::wait_ms, 20'000}, {&O::needs_confirmation, 1}});
  ASSERT_TRUE(HasEvent(kPatience.count()));
  holdfast_cancel(client_, lock_);
  ASSERT_THAT(Acquire({"a"}), Is(HOLDFAST_OK));
  ASSERT_TRUE(StaysLocked()) << "the ttl is over";
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_CANCELLED));
}

TEST_F(COwnershipTest, ConfirmationRedirectsTheLossOfALockFromABlockingCall) {
  ASSERT_THAT(Acquire({"a"}), Is(HOLDFAST_OK));
  ASSERT_EQ(holdfast_confirm(client_, lock_, queue_), 1);
  holdfast_close(client_);
  EXPECT_THAT(Next(HOLDFAST_EVENT_LOST, 0), Is(HOLDFAST_LOST));
}

TEST_F(COwnershipTest, ClientWithItsOwnQueueKeepsALockThatIsNeverMentioned) {
  OpenWithQueue(ConfigOf(nodes_), /*asks_password=*/false);
  ASSERT_THAT(Acquire({"a"}, {{&O::ttl_ms, kTtl}, {&O::wait_ms, 20'000}}), Is(HOLDFAST_OK));
  EXPECT_TRUE(StaysLocked());
  holdfast_close(client_);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 0), Is(HOLDFAST_OK));
}

TEST_F(COwnershipTest, GrantThatIsNotConfirmedIsReleased) {
  const Settings unconfirmed = {
      {&O::ttl_ms, kTtl}, {&O::wait_ms, 20'000}, {&O::needs_confirmation, 1}};
  Start("taken", 1, unconfirmed);
  const holdfast_lock taken = lock_;
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  EXPECT_EQ(holdfast_fence(client_, taken, nullptr, 0), 0U) << "no getter confirms it";
  Start("unread", 2, unconfirmed);
  ASSERT_TRUE(HasEvent(kPatience.count()));

  EXPECT_THAT(Acquire({"taken", "unread"}, {{&O::wait_ms, 20'000}}), Is(HOLDFAST_OK));
  EXPECT_EQ(holdfast_confirm(client_, taken, queue_), 0);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 2), Says(HOLDFAST_UNDECIDED, "unread"));
}

TEST_F(COwnershipTest, ConfirmedLockIsKeptAndReportsItsLossToTheGivenQueue) {
  ASSERT_THAT(
      Acquire({"a"}, {{&O::ttl_ms, kTtl}, {&O::wait_ms, 20'000}, {&O::needs_confirmation, 1}}),
      Is(HOLDFAST_OK));
  ASSERT_EQ(holdfast_confirm(client_, lock_, queue_), 1);
  EXPECT_EQ(holdfast_confirm(client_, lock_, queue_), 1) << "a repeat changes nothing";
  EXPECT_TRUE(StaysLocked());
  holdfast_close(client_);
  EXPECT_THAT(Next(HOLDFAST_EVENT_LOST, 0), Says(HOLDFAST_LOST, "closed"));
  EXPECT_EQ(holdfast_confirm(client_, lock_, queue_), 0);
}

TEST_F(COwnershipTest, ExpiredGrantCannotBeConfirmed) {
  const Settings brief = {{&O::ttl_ms, kTtl}, {&O::auto_extend, 0}, {&O::wait_ms, 20'000}};
  Settings unconfirmed = brief;
  unconfirmed.emplace_back(&O::needs_confirmation, 1);
  ASSERT_THAT(Acquire({"a"}, unconfirmed), Is(HOLDFAST_OK));
  const holdfast_lock expired = lock_;
  ASSERT_THAT(Acquire({"a"}, brief), Is(HOLDFAST_OK));
  EXPECT_EQ(holdfast_confirm(client_, expired, queue_), 0);
}

TEST_F(CAttachTest, AttachThatIsCancelledOnItsWayLeavesTheLock) {
  for (const auto& server : nodes_) server->Stop();
  StartAttach();
  holdfast_cancel(client_, lock_);
  for (const auto& server : nodes_) server->Continue();
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_CANCELLED));
  EXPECT_EQ(CloseAndExtendElsewhere(), absl::OkStatus());
}

TEST_F(CAttachTest, AttachThatFailsLeavesTheLock) {
  Open(nodes_, "commandTimeout: 2s");
  ASSERT_THAT(Acquire({"connected"}, {{&O::wait_ms, 20'000}}), Is(HOLDFAST_OK));
  ASSERT_THAT(Release(lock_), Is(HOLDFAST_OK));
  for (const auto& server : nodes_) server->Stop();
  StartAttach();
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Not(Is(HOLDFAST_OK)));
  for (const auto& server : nodes_) server->Continue();
  EXPECT_EQ(CloseAndExtendElsewhere(), absl::OkStatus());
}

TEST_F(CAttachTest, AttachThatIsCancelledAfterItsEventLeavesTheLock) {
  StartAttach();
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  holdfast_cancel(client_, lock_);
  EXPECT_EQ(CloseAndExtendElsewhere(), absl::OkStatus());
}

TEST_F(CAttachTest, AttachThatIsUnreadAtTheCloseLeavesTheLock) {
  StartAttach();
  ASSERT_TRUE(HasEvent(kPatience.count()));
  EXPECT_EQ(CloseAndExtendElsewhere(), absl::OkStatus());
}

TEST_F(CAttachTest, AttachThatIsReadLateOrNeverConfirmedLeavesTheLock) {
  StartAttach({{&O::ttl_ms, kTtl}, {&O::needs_confirmation, 1}});
  ASSERT_TRUE(HasEvent(kPatience.count()));
  EXPECT_TRUE(StaysLocked());
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_UNDECIDED));
  EXPECT_EQ(CloseAndExtendElsewhere(), absl::OkStatus());
}

TEST_F(CAttachTest, AttachedLockOfTheProgramIsReleasedAtTheClose) {
  StartAttach();
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  EXPECT_TRUE(IsLost(CloseAndExtendElsewhere()));
}

class CForgottenTest : public CInterfaceTest {
 protected:
  // Returns the notices about a lock that is forgotten twice.
  std::vector<std::string> NoticesOfForgetting(const Settings& settings, const char* config = "") {
    OpenWithQueue(ConfigOf(nodes_, config), /*asks_password=*/false);
    Settings patient = settings;
    patient.emplace_back(&O::wait_ms, kPatience.count());
    EXPECT_THAT(Acquire({"a"}, patient), Is(HOLDFAST_OK));
    holdfast_report_forgotten(client_, lock_);
    holdfast_report_forgotten(client_, lock_);
    EXPECT_THAT(Result(holdfast_extend(client_, lock_, 5'000)), Is(HOLDFAST_OK));
    EXPECT_THAT(Release(lock_), Is(HOLDFAST_OK));
    holdfast_report_forgotten(client_, lock_);
    std::vector<std::string> notices;
    holdfast_event event;
    do {
      EXPECT_EQ(holdfast_queue_next(queue_, 0, &event), nullptr);
      const Result result(event.error);
      if (event.type == HOLDFAST_EVENT_NOTICE) notices.push_back(result.message);
    } while (event.type != HOLDFAST_EVENT_NONE);
    return notices;
  }
};

TEST_F(CForgottenTest, AForgottenLockGetsAnHourUnlessALimitWasChosen) {
  const auto says = [](const char* text) {
    return ::testing::ElementsAre(::testing::HasSubstr(text));
  };
  EXPECT_THAT(NoticesOfForgetting({}), says("ends 1 h"));
  EXPECT_THAT(NoticesOfForgetting({{&O::max_hold_ms, 7'200'000}}), says("ends 2 h"));
  EXPECT_THAT(NoticesOfForgetting({}, "lock: {maxHold: 3h}"), says("ends 3 h"));
  EXPECT_THAT(NoticesOfForgetting({{&O::max_hold_ms, 0}}), ::testing::IsEmpty());
  EXPECT_THAT(NoticesOfForgetting({}, "lock: {maxHold: forever}"), ::testing::IsEmpty());
  EXPECT_THAT(NoticesOfForgetting({{&O::auto_extend, 0}}), ::testing::IsEmpty());
}

}  // namespace
}  // namespace holdfast::testing::c_test
