// Locks of the C interface that outlive their process: keeping, taking over and breaking them.
#include <cstddef>
#include <cstring>

#include "c/fixture.h"

namespace holdfast::testing::c_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

constexpr int64_t kHour = 3'600'000;

class CKeptTest : public CInterfaceTest {
 protected:
  void Keep(int64_t keep_for_ms = kHour) {
    const Settings kept = {
        {&O::ttl_ms, 30'000}, {&O::wait_ms, kPatience.count()}, {&O::keep_for_ms, keep_for_ms}};
    ASSERT_THAT(Acquire({"a"}, kept), Is(HOLDFAST_OK));
  }
  Result Break(int* removed) { return Result(holdfast_break(client_, "a", 1, removed)); }
  LockVerdict Verdict() const { return other_.Inspect("a").value().verdict; }
  bool BecomesFree() { return nodes_.AwaitNoKey("lock:a"); }
  // Takes the events up to the end of a call, and returns the text of the notices among them.
  std::string NoticesUntilDone() {
    std::string notices;
    holdfast_event event;
    do {
      EXPECT_EQ(holdfast_queue_next(queue_, kPatience.count(), &event), nullptr);
      const Result result(event.error);
      if (event.type == HOLDFAST_EVENT_NOTICE) notices += result.message + "\n";
    } while (event.type != HOLDFAST_EVENT_DONE && event.type != HOLDFAST_EVENT_NONE);
    return notices;
  }
  auto NamesTheKeyLeftBehind() {
    return AllOf(HasSubstr("a: " + nodes_[2].address() + " has not confirmed the release"),
                 HasSubstr("holdfast break"));
  }

  const BlockingClient other_ = NewClient(nodes_, "bob");
};

// Another process has kept "a", and has passed its token on.
class CTakeoverTest : public CKeptTest {
 protected:
  // Sets `lock_`.
  void StartAttach(uint64_t tag, const O& options) {
    const char* name = "a";
    ASSERT_THAT(Result(holdfast_start_acquire_with(client_, &name, nullptr, 1, token_.c_str(),
                                                   nullptr, &options, queue_, tag, &lock_)),
                Is(HOLDFAST_OK));
  }
  Result Attach(const O& options) {
    StartAttach(1, options);
    return Next(HOLDFAST_EVENT_DONE, 1);
  }
  BlockingLock AttachElsewhere() const {
    const AcquireOptions options = {.ttl = 30s, .wait = kPatience, .auto_extend = true};
    return other_.TakeOver("a", token_, options).value();
  }

  const std::string token_ =
      other_.Acquire("a", {.ttl = 30s, .wait = kPatience, .keep_for = 1h}).value().Detach();
};

TEST_F(CKeptTest, FinishAndCloseLeaveTheLockUntilItsKeptTime) {
  Keep(20'000);
  EXPECT_THAT(Result(holdfast_finish(client_, lock_, nullptr)), Is(HOLDFAST_OK));
  EXPECT_THAT(Release(lock_), Is(HOLDFAST_LOST)) << "its number is free";
  EXPECT_EQ(Verdict().holder, "alice");
  EXPECT_TRUE(Eventually([&] { return Verdict().remaining <= 20s; }, 5s));

  int removed = 0;
  ASSERT_THAT(Break(&removed), Is(HOLDFAST_OK));
  Keep();
  holdfast_close(client_);
  EXPECT_GT(Verdict().remaining, 55min);
}

TEST_F(CKeptTest, ReleaseAndCancelEndAKeptLockAndFinishEndsAnOrdinaryOne) {
  Keep();
  EXPECT_THAT(Release(lock_), Is(HOLDFAST_OK));
  EXPECT_TRUE(BecomesFree());

  Start("a", 1, {{&O::keep_for_ms, kHour}, {&O::wait_ms, kPatience.count()}});
  ASSERT_TRUE(Eventually([&] { return Verdict().remaining > 55min; }));
  holdfast_cancel(client_, lock_);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_CANCELLED));
  EXPECT_TRUE(BecomesFree());

  Keep(/*keep_for_ms=*/0);
  ASSERT_EQ(holdfast_start_finish(client_, lock_, nullptr, queue_, 2), nullptr);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 2), Is(HOLDFAST_OK));
  EXPECT_LE(nodes_.CountWith("lock:a"), 1);
}

TEST_F(CKeptTest, TheOwnerIsCopiedBeforeTheCallReturns) {
  Keep();
  const holdfast_lock blocking = lock_;
  std::string owner = "carol: the release of Friday";
  O options = OptionsOf({{&O::wait_ms, kPatience.count()}});
  options.owner = owner.c_str();
  const char* name = "a";
  ASSERT_EQ(holdfast_start_acquire(client_, &name, nullptr, 1, &options, queue_, 1, &lock_),
            nullptr);
  std::ranges::fill(owner, 'x');
  ASSERT_THAT(Release(blocking), Is(HOLDFAST_OK));
  ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  EXPECT_TRUE(Eventually([&] { return Verdict().holder == "carol: the release of Friday"; }));
}

TEST_F(CKeptTest, EachWayToLeaveTheOwnerUnsetWorks) {
  // As the HOLDFAST_OPTIONS_INIT of version 1.5.0 leaves them.
  O filled;
  std::memset(&filled, HOLDFAST_DEFAULT, sizeof filled);
  filled.size = 128;
  const O initialised = HOLDFAST_OPTIONS_INIT;
  EXPECT_EQ(initialised.owner, nullptr);
  for (O options : {filled, initialised}) {
    options.wait_ms = kPatience.count();
    const char* name = "a";
    ASSERT_EQ(holdfast_acquire(client_, &name, nullptr, 1, &options, &lock_), nullptr);
    EXPECT_EQ(Verdict().holder, "alice");
    EXPECT_FALSE(Verdict().kept_until);
    EXPECT_THAT(Release(lock_), Is(HOLDFAST_OK));
  }
}

TEST_F(CKeptTest, NamesBadInput) {
  EXPECT_THAT(Acquire({"a"}, {{&O::keep_for_ms, 31 * 24 * kHour}}),
              Says(HOLDFAST_INVALID_ARGUMENT, "keep"));
  EXPECT_THAT(Acquire({"a"}, {{&O::keep_for_ms, kHour}, {&O::shared, 1}}),
              Says(HOLDFAST_INVALID_ARGUMENT, "exclusive"));
  O options = HOLDFAST_OPTIONS_INIT;
  options.owner = "two\nlines";
  const char* name = "a";
  EXPECT_THAT(Result(holdfast_acquire(client_, &name, nullptr, 1, &options, &lock_)),
              Says(HOLDFAST_INVALID_ARGUMENT, "owner"));
  int removed = 1;
  EXPECT_THAT(Result(holdfast_break(client_, "", 0, &removed)), Is(HOLDFAST_INVALID_ARGUMENT));
  EXPECT_EQ(removed, 0);
}

TEST_F(CKeptTest, BreakSaysWhetherItHasRemovedSomething) {
  Keep();
  int removed = 0;
  EXPECT_THAT(Break(&removed), Is(HOLDFAST_OK));
  EXPECT_EQ(removed, 1);
  EXPECT_THAT(Release(lock_), Is(HOLDFAST_LOST));
  ASSERT_TRUE(BecomesFree());
  EXPECT_THAT(Break(&removed), Is(HOLDFAST_OK));
  EXPECT_EQ(removed, 0);
  ASSERT_EQ(holdfast_start_break(client_, "a", 1, queue_, 1), nullptr);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Says(HOLDFAST_LOST, "nothing to break"));
}

TEST_F(CKeptTest, ABreakEndsWhenTheClientClosesBeforeItsPlan) {
  for (const auto& server : nodes_) server->Stop();
  ASSERT_EQ(holdfast_start_break(client_, "b", 1, queue_, 1), nullptr);
  holdfast_close(client_);
  for (const auto& server : nodes_) server->Continue();
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_CANCELLED));
  int removed = 0;
  EXPECT_THAT(Break(&removed), Is(HOLDFAST_CANCELLED));
}

TEST_F(CKeptTest, ABreakEndsWhenTheClientClosesDuringItsWait) {
  Open(nodes_, "commandTimeout: 2s");
  Keep();
  ASSERT_THAT(Result(holdfast_finish(client_, lock_, nullptr)), Is(HOLDFAST_OK));
  ASSERT_TRUE(nodes_.AwaitKey("lock:a"));
  nodes_[0].Command({"DEL", "lock:a"});
  nodes_[1].Command({"DEL", "lock:a"});
  const int calls = ScriptCalls(nodes_[2]);
  ASSERT_EQ(holdfast_start_break(client_, "a", 1, queue_, 1), nullptr);
  ASSERT_TRUE(Eventually([&] { return ScriptCalls(nodes_[2]) >= calls + 2; }));
  holdfast_close(client_);
  ASSERT_TRUE(HasEvent(0));
  // If the close cuts off only the third node's answer, the break finds no key, and removes
  // nothing.
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1),
              ::testing::AnyOf(Is(HOLDFAST_CANCELLED), Is(HOLDFAST_OK), Is(HOLDFAST_LOST)));
}

TEST_F(CKeptTest, ABlockingReleasePrintsTheServerThatItMisses) {
  Keep();
  nodes_[2].Kill();
  ::testing::internal::CaptureStderr();
  const Result released = Release(lock_);
  EXPECT_THAT(::testing::internal::GetCapturedStderr(), NamesTheKeyLeftBehind());
  EXPECT_THAT(released, Is(HOLDFAST_OK));
}

TEST_F(CKeptTest, ABlockingAcquirePrintsThatTheLockHasNoServerToSpare) {
  nodes_[2].Kill();
  ::testing::internal::CaptureStderr();
  Keep();
  EXPECT_THAT(
      ::testing::internal::GetCapturedStderr(),
      HasSubstr("a: kept with no node to spare, because it is missing on " + nodes_[2].address()));
}

TEST_F(CKeptTest, AnAclThatDeniesTakeoverLocksStopsEachAttach) {
  const std::string plain = other_.Acquire("a", {.ttl = 30s}).value().Detach();
  const std::string kept = other_.Acquire("b", {.keep_for = 1h}).value().Detach();
  for (const auto& node : nodes_) {
    node->Command({"ACL", "SETUSER", "default", "resetkeys", "~lock:?", "~holdfast:*"});
  }
  const auto attach = [&](const char* name, const std::string& token) {
    return Result(holdfast_start_acquire_with(client_, &name, nullptr, 1, token.c_str(), nullptr,
                                              nullptr, queue_, 1, &lock_));
  };
  ASSERT_THAT(attach("a", plain), Is(HOLDFAST_OK));
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_PERMISSION_DENIED));
  ASSERT_THAT(attach("b", kept), Is(HOLDFAST_OK));
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_PERMISSION_DENIED));
}

TEST_F(CKeptTest, ABreakReportsTheServerThatItMissesInItsOwnQueue) {
  Keep();
  nodes_[2].Kill();
  ASSERT_EQ(holdfast_start_break(client_, "a", 1, queue_, 1), nullptr);
  EXPECT_THAT(NoticesUntilDone(), NamesTheKeyLeftBehind());
}

TEST_F(CTakeoverTest, ACloseReleasesTheLockAndReportsTheServerThatItMisses) {
  OpenWithQueue(ConfigOf(nodes_), /*asks_password=*/false);
  ASSERT_THAT(Attach(OptionsOf({{&O::ttl_ms, 30'000}})), Is(HOLDFAST_OK));
  nodes_[2].Kill();
  holdfast_close(client_);
  EXPECT_THAT(NoticesUntilDone(), NamesTheKeyLeftBehind());
  EXPECT_EQ(nodes_.CountWith("lock:a"), 0);
}

TEST_F(CTakeoverTest, WithDetachOnFailureOnlyAReleaseEndsTheLock) {
  const Settings detaching = {{&O::wait_ms, kPatience.count()}, {&O::detach_on_failure, 1}};
  EXPECT_THAT(Acquire({"b"}, detaching), Says(HOLDFAST_INVALID_ARGUMENT, "detach_on_failure"));
  ASSERT_THAT(Attach(OptionsOf(detaching)), Is(HOLDFAST_OK));
  EXPECT_THAT(Result(holdfast_finish(client_, lock_, nullptr)), Is(HOLDFAST_OK));
  ASSERT_THAT(Attach(OptionsOf(detaching)), Is(HOLDFAST_OK));
  holdfast_close(client_);
  ASSERT_THAT(Next(HOLDFAST_EVENT_LOST, 1), Is(HOLDFAST_LOST));
  EXPECT_GT(Verdict().remaining, 55min);

  Open(nodes_, "");
  ASSERT_THAT(Attach(OptionsOf(detaching)), Is(HOLDFAST_OK));
  EXPECT_THAT(Release(lock_), Is(HOLDFAST_OK));
  EXPECT_TRUE(BecomesFree());
}

TEST_F(CTakeoverTest, ASecondWorkerIsRefusedWhateverTheConfiguredWait) {
  Open(nodes_, "lock: {wait: 1h}");
  O options = OptionsOf({{&O::ttl_ms, 30'000}});
  options.owner = "worker 1";
  ASSERT_THAT(Attach(options), Is(HOLDFAST_OK));
  const Result refused = Attach(OptionsOf({}));
  EXPECT_THAT(refused, Says(HOLDFAST_HELD, "another worker"));
  EXPECT_EQ(refused.holder, "worker 1");
}

TEST_F(CTakeoverTest, AWaitCanBeCancelledAndCausesNoLockEvents) {
  BlockingLock first = AttachElsewhere();
  holdfast_listen(client_, queue_);
  const O waiting = OptionsOf({{&O::wait_ms, HOLDFAST_WAIT_FOREVER}});
  StartAttach(1, waiting);
  holdfast_cancel(client_, lock_);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_CANCELLED));

  StartAttach(2, waiting);
  ASSERT_TRUE(
      Eventually([&] { return !nodes_[0].Command({"KEYS", "?*lock:holdfast:*"}).empty(); }));
  first.Detach();
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 2), Is(HOLDFAST_OK));
  char token[HOLDFAST_TOKEN_SIZE];
  ASSERT_EQ(holdfast_detach(client_, lock_, token), nullptr);
  holdfast_close(client_);
  EXPECT_FALSE(HasEvent(0));
  EXPECT_GT(Verdict().remaining, 55min);
}

TEST_F(CTakeoverTest, TheLockIsExtendedUnlessThatIsTurnedOff) {
  const Settings brief = {
      {&O::ttl_ms, 1'500}, {&O::wait_ms, kPatience.count()}, {&O::auto_extend, 0}};
  ASSERT_THAT(Attach(OptionsOf(brief)), Is(HOLDFAST_OK));
  EXPECT_THAT(Next(HOLDFAST_EVENT_LOST, 1), Is(HOLDFAST_LOST));
  EXPECT_THAT(Release(lock_), Is(HOLDFAST_LOST));

  O extended = OptionsOf(brief);
  extended.ttl_ms = 3'000;
  extended.auto_extend = HOLDFAST_DEFAULT;
  ASSERT_THAT(Attach(extended), Is(HOLDFAST_OK)) << "the release of a lost lock has left it";
  const auto valid_until = [&] {
    const std::chrono::milliseconds valid_for(holdfast_valid_ms(client_, lock_));
    return std::chrono::steady_clock::now() + valid_for;
  };
  const auto first_end = valid_until();
  EXPECT_TRUE(Eventually([&] { return valid_until() > first_end + 500ms; }));
  EXPECT_THAT(Result(holdfast_finish(client_, lock_, nullptr)), Is(HOLDFAST_OK));
  EXPECT_TRUE(BecomesFree());
}

TEST_F(CTakeoverTest, TheOptionsOfAnAcquireAreIgnoredExceptKeepFor) {
  AttachElsewhere().Detach();
  EXPECT_THAT(Attach(OptionsOf({{&O::keep_for_ms, kHour}})),
              Says(HOLDFAST_INVALID_ARGUMENT, "for a new lock"));
  const Settings of_acquire = {{&O::wait_ms, kPatience.count()},
                               {&O::max_hold_ms, kHour},
                               {&O::max_holders, 3},
                               {&O::once_per_ms, kHour}};
  EXPECT_THAT(Attach(OptionsOf(of_acquire)), Is(HOLDFAST_OK));
}

using LastingCLockTest = CTakeoverTest;

TEST_F(LastingCLockTest, Acquired) {
  ASSERT_THAT(Acquire({"b"}), Is(HOLDFAST_OK));
  EXPECT_TRUE(IsRefusedForThreeTtls(other_, "b"));
  EXPECT_THAT(Release(lock_), Is(HOLDFAST_OK));
}

TEST_F(LastingCLockTest, TakenOver) {
  ASSERT_THAT(Attach(OptionsOf({})), Is(HOLDFAST_OK));
  EXPECT_THAT(other_.TakeOver("a", token_, {.wait = 3 * AcquireOptions().ttl}).status(),
              ::testing::Truly(IsHeldByOther));
  EXPECT_THAT(Release(lock_), Is(HOLDFAST_OK));
}

}  // namespace
}  // namespace holdfast::testing::c_test
