// A thread that would wait for its own lock is told at once, and every other caller waits.
#include "absl/strings/match.h"
#include "holdfast/sync/shared_mutex.h"
#include "server/suite.h"

namespace holdfast::testing::self_wait_test {
namespace {

// A test that waits in vain with these limits never ends.
constexpr AtomizeLimits kForever = {.wait = kWaitForever};

MATCHER(BlamesThisThread, "") { return absl::StrContains(arg.message(), "this thread holds"); }

class SelfWaitTest : public ::testing::Test {
 protected:
  static absl::Status Lock(auto& mutex) {
    try {
      const std::lock_guard guard(mutex);
      return absl::OkStatus();
    } catch (const LockError& error) {
      return error.status();
    }
  }

  void Inside(const Names& names, const std::function<void()>& function) const {
    EXPECT_THAT(Atomize(client_, names, function)(), IsOk());
  }

  void ExpectRefused(const Names& names) const {
    const absl::Status nested = Atomize(client_, names, kForever, [] { FAIL(); })();
    EXPECT_THAT(nested, AllOf(FailsAs(IsHeldByOther), BlamesThisThread()));
    Mutex mutex(client_, names);
    EXPECT_THAT(Lock(mutex),
                AllOf(StatusIs(absl::StatusCode::kFailedPrecondition), BlamesThisThread()));
    EXPECT_THAT(mutex.status(), BlamesThisThread());
  }

  static void ExpectWaits(const BlockingClient& client, AtomizeLimits limits = {}) {
    limits.wait = 200ms;
    const auto call = Atomize(client, "a", limits, [] { FAIL(); });
    EXPECT_THAT(TimeOf([&] { EXPECT_THAT(call(), AllOf(Not(IsOk()), Not(BlamesThisThread()))); }),
                Ge(100ms));
  }

  Nodes nodes_{1};
  BlockingClient client_ = NewClient(nodes_, "alice");
  const std::chrono::sys_seconds now_ =
      floor<std::chrono::seconds>(std::chrono::system_clock::now());
};

TEST_F(SelfWaitTest, InsideAtomize) {
  Inside({"a", "b"}, [&] {
    ExpectRefused("a");
    ExpectRefused({"b", "c"});
    Inside("c", [&] { ExpectRefused("b"); });
    Inside("c", [] {});
  });
}

TEST_F(SelfWaitTest, InsideRunOnce) {
  const auto job = [&] {
    ExpectRefused("a");
    const RunOnceOptions next = {.instant = now_, .overlap = Overlap::kQueue, .wait = kWaitForever};
    EXPECT_THAT(RunOnce(client_, "a", next, [] { FAIL(); }),
                AllOf(FailsAs(IsHeldByOther), BlamesThisThread()));
    EXPECT_THAT(RunOnce(client_, "a", {.instant = now_ - 1s}, [] { FAIL(); }),
                FailsAs(IsAlreadyRun));
  };
  EXPECT_THAT(RunOnce(client_, "a", {.instant = now_ - 1s}, job), IsOk());
}

TEST_F(SelfWaitTest, InsideAMutex) {
  Mutex mutex(client_, "a");
  ASSERT_TRUE(mutex.try_lock_for(kPatience));
  EXPECT_THAT(Lock(mutex), BlamesThisThread());
  ExpectRefused("a");
  EXPECT_THAT(mutex.valid_for(), Gt(0s));
  mutex.unlock();
  EXPECT_THAT(Lock(mutex), IsOk());

  SharedMutex shared(client_, "a");
  const std::lock_guard writing(shared);
  ExpectRefused("a");
}

TEST_F(SelfWaitTest, InsideGetOrCompute) {
  const BlockingCache cache = BlockingCache::Create(client_).value();
  const auto compute = [&] {
    const auto inner = [] { return "inner"; };
    EXPECT_THAT(cache.GetOrCompute("a", {.wait = kWaitForever}, inner).status(),
                AllOf(FailsAs(IsHeldByOther), BlamesThisThread()));
    return cache.GetOrCompute("b", {}, inner);
  };
  EXPECT_EQ(cache.GetOrCompute("a", {}, compute).value(), "inner");
}

TEST_F(SelfWaitTest, OtherThreadsClientsReadersAndTimedCallsWait) {
  Inside("a", [&] {
    std::thread([&] { ExpectWaits(client_); }).join();
    ExpectWaits(NewClient(nodes_, "alice"));
    ExpectWaits(client_, {.shared = true});
    Mutex mutex(client_, "a");
    EXPECT_THAT(TimeOf([&] { EXPECT_FALSE(mutex.try_lock_for(200ms)); }), Ge(100ms));
    EXPECT_THAT(TimeOf([&] { EXPECT_FALSE(client_.Acquire("a", {.wait = 200ms}).ok()); }),
                Ge(100ms));
  });
}

TEST_F(SelfWaitTest, BlockingLocksAndReadersCauseNoRefusal) {
  BlockingLock lock = client_.Acquire("a").value();
  ExpectWaits(client_);
  ASSERT_THAT(lock.Release(), IsOk());
  EXPECT_THAT(Atomize(client_, "a", {.shared = true}, [&] { ExpectWaits(client_); })(), IsOk());

  SharedMutex shared(client_, "a");
  shared.lock();
  shared.unlock_and_lock_shared();
  ExpectWaits(client_);
}

TEST_F(SelfWaitTest, ALockThatHasEndedCausesNoRefusal) {
  Mutex mutex(client_, "a", {.release_in_background = true});
  mutex.lock();
  std::thread([&] { mutex.unlock(); }).join();
  EXPECT_THAT(Lock(mutex), IsOk());

  const auto fail = Atomize(client_, "a", [] { throw std::runtime_error("mine"); });
  EXPECT_THROW(static_cast<void>(fail()), std::runtime_error);
  EXPECT_THAT(Lock(mutex), IsOk());

  Mutex lost(client_, "a", {.ttl = 1s});
  lost.lock();
  nodes_[0].Command({"DEL", "lock:a"});
  ASSERT_TRUE(Eventually([&] { return lost.valid_for() == 0s; }));
  EXPECT_THAT(Lock(mutex), IsOk());
  EXPECT_THAT(Lock(lost), BlamesThisThread()) << "the object itself is still locked";
}

// The second thread usually gets the std::thread::id of the first.
TEST_F(SelfWaitTest, ANewThreadIsNotTheOneThatHasEnded) {
  Mutex mutex(client_, "a");
  std::thread([&] { mutex.lock(); }).join();
  std::thread([&] { ExpectWaits(client_); }).join();
}

TEST_F(SelfWaitTest, ALeaderAndAScheduledJobHoldTheirOwnLock) {
  EXPECT_THAT(Leader(client_, "leader").Run([this] { ExpectRefused("leader"); }), IsOk());
  std::atomic<bool> has_run = false;
  Scheduler scheduler(client_);
  const auto job = [&] {
    ExpectRefused("job");
    has_run = true;
  };
  ASSERT_THAT(scheduler.Add("job", *CronTimes::Every(1s), job), IsOk());
  ASSERT_THAT(scheduler.Start(), IsOk());
  EXPECT_TRUE(Eventually([&] { return has_run.load(); }));
}

}  // namespace
}  // namespace holdfast::testing::self_wait_test
