// BoostClient: completion tokens, executors, cancellation and lifetimes.
#include <iostream>

#include "loops/boost_fixture.h"
#include "support/clients.h"

#if BOOST_VERSION >= 108600
#include <boost/asio/cancel_after.hpp>
#include <boost/asio/deferred.hpp>
#endif

namespace holdfast::testing::boost_test {
namespace {

using namespace io::experimental::awaitable_operators;

constexpr AcquireOptions kKept = {.wait = kLongWait, .keep_for = 1h};

class BoostClientTest : public BoostTest {
 protected:
  // The handler's cancellation slot is that of `signal_`.
  void StartAcquire(const std::string& name, const AcquireOptions& options) {
    const auto keep = [this](Acquired lock) { result_ = std::move(lock); };
    Locks().Acquire(name, options, io::bind_cancellation_slot(signal_.slot(), keep));
  }

  // Returns when the lock has been granted, and its handler is in the queue of the loop.
  void AwaitGrant() {
    ASSERT_TRUE(Eventually([&] { return client_->GetStats()->acquired > 0; }));
    AwaitCallbacks(*client_);
  }

  Acquired result_ = absl::UnknownError("the handler has not run");
};

// The temporaries are long enough to own memory, so a sanitizer sees if one is destroyed twice.
io::awaitable<void> CallEverything(BoostClient locks) {
  Acquired lock = co_await locks.Acquire({"the first of two long names", "and the second of them"},
                                         {.wait = kPatience}, io::use_awaitable);
  const absl::Status extended = co_await locks.Extend(*lock, 30s, io::use_awaitable);
  EXPECT_THAT(extended, IsOk());
  EXPECT_GT(lock->valid_for(), 10s);
  const absl::Status released = co_await locks.Release(*lock, io::use_awaitable);
  EXPECT_THAT(released, IsOk());
  const absl::Status lost = co_await locks.WaitLost(*lock, io::use_awaitable);
  EXPECT_THAT(lost, FailsAs(IsLost));

  lock = co_await locks.Acquire(std::string(40, 'k'), {.keep_for = 1h}, io::use_awaitable);
  const absl::Status finished = co_await locks.Finish(*lock, io::use_awaitable);
  EXPECT_THAT(finished, IsOk());
}

TEST_F(BoostClientTest, EachCallCanBeAwaitedWithTemporaries) {
  Run(CallEverything(Locks()));
  EXPECT_FALSE(IsTaken("the first of two long names"));
  EXPECT_TRUE(IsTaken(std::string(40, 'k')));
}

TEST_F(BoostClientTest, ACallThatStartsLaterHasItsOwnCopyOfTheOwner) {
  auto owner = std::make_unique<std::string>("an owner whose name is on the heap");
  auto call = Locks().Acquire("a", {.wait = kPatience, .owner = *owner}, io::use_awaitable);
  owner.reset();
  const Acquired lock = Run(std::move(call));
  EXPECT_THAT(server_.Command({"GET", "lock:a"}), HasSubstr("heap"));
}

TEST_F(BoostClientTest, FuturesGetResultsAndErrors) {
  const BlockingLock held = Hold("busy");
  auto free = Locks().Acquire("free", {.wait = kPatience}, io::use_future);
  auto busy = Locks().Acquire("busy", {.wait = 200ms}, io::use_future);
  RunLoop();
  EXPECT_THAT(Await(std::move(free)), IsOk());
  EXPECT_THAT(Await(std::move(busy)), FailsAs(IsHeldByOther));
}

TEST_F(BoostClientTest, TheWaitOfAFutureEndsWithTheLoop) {
  const BlockingLock held = Hold("a");
  auto waiting = Locks().Acquire("a", {.wait = kLongWait}, io::use_future);
  ASSERT_TRUE(QueueBecomes("a", 1));
  loop_.reset();
  EXPECT_TRUE(QueueBecomes("a", 0));
  EXPECT_THROW(Await(std::move(waiting)).IgnoreError(), std::future_error);
}

TEST_F(BoostClientTest, AHandlerMayBeBoundToTheOlderKindOfStrand) {
  io::io_context::strand strand(*loop_);
  const auto keep = [&](Acquired lock) {
    EXPECT_TRUE(strand.running_in_this_thread());
    result_ = std::move(lock);
  };
  Locks().Acquire("a", {.wait = kPatience}, io::bind_executor(strand, keep));
  RunLoop();
  EXPECT_THAT(result_, IsOk());
}

#if BOOST_VERSION >= 108600
TEST_F(BoostClientTest, NewerTokensWork) {
  const BlockingLock held = Hold("a");
  auto call = Locks().Acquire("a", {.wait = kLongWait}, io::deferred);
  std::move(call)(io::cancel_after(10ms, [this](Acquired lock) { result_ = std::move(lock); }));
  RunLoop();
  EXPECT_THAT(result_, IsCancelled());
}
#endif

TEST_F(BoostClientTest, AHandlerRunsOnItsOwnExecutorAndNeverInsideTheCall) {
  io::io_context other_loop;
  const auto strand = io::make_strand(other_loop);
  int calls = 0;
  auto handler = io::bind_executor(strand, [&](const auto& /*result*/) {
    EXPECT_TRUE(strand.running_in_this_thread());
    ++calls;
  });
  BlockingLock over = Hold("over");
  ASSERT_THAT(over.Release(), IsOk());
  io::post(strand, [&] {
    Locks().Acquire("a", {}, handler);
    Locks().Acquire("", {}, handler);
    Locks().WaitLost(over, handler);
    EXPECT_EQ(calls, 0);
  });
  other_loop.run();
  EXPECT_EQ(calls, 3);
}

// A thread that is blocked in a call may run the client's callbacks.
TEST_F(BoostClientTest, AHandlerDoesNotRunInsideABlockingCallOfItsOwnThread) {
  io::post(*loop_, [&] {
    StartAcquire("a", {.wait = kPatience});
    AwaitGrant();
    EXPECT_FALSE(result_.ok());
  });
  RunLoop();
  EXPECT_THAT(result_, IsOk());
}

TEST_F(BoostClientTest, EachTypeOfCancellationEndsTheWait) {
  using Type = io::cancellation_type;
  const BlockingLock held = Hold("a");
  for (const Type type : {Type::terminal, Type::partial, Type::total}) {
    StartAcquire("a", {.wait = kLongWait});
    ASSERT_TRUE(QueueBecomes("a", 1));
    signal_.emit(type);
    RunLoop();
    EXPECT_THAT(std::exchange(result_, absl::UnknownError("")), IsCancelled());
    EXPECT_FALSE(signal_.slot().has_handler());
    EXPECT_TRUE(QueueBecomes("a", 0));
  }
}

TEST_F(BoostClientTest, ACancellationAfterTheGrantEndsAKeptLock) {
  StartAcquire("a", kKept);
  AwaitGrant();
  signal_.emit(io::cancellation_type::terminal);
  RunLoop();
  EXPECT_THAT(result_, IsCancelled());
  EXPECT_TRUE(BecomesFree("a"));
}

TEST_F(BoostClientTest, ACancellationAfterTheGrantLeavesTheJobToAnotherHost) {
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  const AcquireOptions run = {.wait = kPatience,
                              .firing = Firing{.instant = now, .unknown = Unknown::kRun}};
  StartAcquire("job", run);
  AwaitGrant();
  signal_.emit(io::cancellation_type::terminal);
  RunLoop();
  EXPECT_THAT(result_, IsCancelled());
  ASSERT_TRUE(BecomesFree("job"));
  EXPECT_THAT(other_.Acquire("job", run), IsOk());
}

TEST_F(BoostClientTest, ALockThatIsLostBeforeItsHandlerRunsIsAnError) {
  StartAcquire("a", {.ttl = 1s, .wait = kPatience, .auto_extend = false});
  AwaitGrant();
  ASSERT_TRUE(BecomesFree("a"));
  RunLoop();
  EXPECT_THAT(result_, FailsAs(IsUndecided));
}

TEST_F(BoostClientTest, AKeptLockThatExpiresBeforeItsHandlerRunsIsGivenBack) {
  StartAcquire("a", {.ttl = 1s, .wait = kPatience, .auto_extend = false, .keep_for = 1h});
  AwaitGrant();
  ASSERT_TRUE(Eventually([&] { return client_->GetStats()->lost > 0; }));
  RunLoop();
  EXPECT_THAT(result_, FailsAs(IsUndecided));
  EXPECT_TRUE(BecomesFree("a"));
}

TEST_F(BoostClientTest, DestroyingTheLoopEndsWaitsAndDestroysTheirHandlers) {
  BlockingLock held = Hold("a");
  const auto capture = std::make_shared<int>();
  const auto handler = [capture](const auto& /*result*/) { ADD_FAILURE() << "it was called"; };
  Locks().Acquire("a", kKept, handler);
  Locks().WaitLost(held, handler);
  ASSERT_TRUE(QueueBecomes("a", 1));
  loop_.reset();
  EXPECT_EQ(capture.use_count(), 2);
  EXPECT_TRUE(QueueBecomes("a", 0));
  EXPECT_THAT(held.Release(), IsOk());
}

TEST_F(BoostClientTest, DestroyingTheLoopGivesBackALockInItsQueue) {
  StartAcquire("a", kKept);
  AwaitGrant();
  loop_.reset();
  EXPECT_TRUE(BecomesFree("a"));
}

TEST_F(BoostClientTest, AResultMayArriveAfterTheLoopOfItsHandlerIsGone) {
  BlockingLock lock = client_->Acquire("a", {.ttl = 30s, .wait = kPatience}).value();
  server_.Stop();
  {
    io::io_context other_loop;
    const auto handler = [](const absl::Status&) { ADD_FAILURE() << "it was called"; };
    Locks().Release(lock, io::bind_executor(io::make_strand(other_loop), handler));
  }
  server_.Continue();
  client_.reset();
  EXPECT_FALSE(IsTaken("a"));
}

TEST_F(BoostClientTest, RacesOfAGrantWithTheEndOfTheLoopLeaveNoLockBehind) {
  for (int round = 0; round < 1'000; ++round) {
    Locks().Acquire("race:" + std::to_string(round), kKept,
                    io::bind_executor(io::make_strand(*loop_), [](const Acquired&) {}));
    Dawdle(round);
    loop_.emplace();
  }
  EXPECT_TRUE(Eventually([&] { return client_->GetStats()->waiting == 0; }));
  EXPECT_TRUE(AllBecomeFree());
}

TEST_F(BoostClientTest, RacesOfAGrantWithACancellationLeaveNoLockBehind) {
  for (int round = 0; round < 3'000; ++round) {
    StartAcquire("race:" + std::to_string(round), kKept);
    Dawdle(round);
    signal_.emit(io::cancellation_type::terminal);
    RunLoop();
    ASSERT_THAT(std::exchange(result_, absl::UnknownError("")), IsCancelled());
  }
  std::cout << client_->GetStats()->acquired << " of 3000 calls were granted and given back\n";
  EXPECT_TRUE(AllBecomeFree());
}

io::awaitable<absl::Status> WorkFor(std::chrono::milliseconds time, BoostClient locks,
                                    const BlockingLock& lock) {
  const auto first = co_await (Pause(time) || locks.WaitLost(lock, io::use_awaitable));
  co_return first.index() == 0 ? absl::OkStatus() : std::get<1>(first);
}

TEST_F(BoostClientTest, TheLossCancelsTheWorkAndTheEndOfTheWorkCancelsTheWait) {
  const BlockingLock lasting = Hold("lasting");
  EXPECT_THAT(Run(WorkFor(1ms, Locks(), lasting)), IsOk());
  EXPECT_GT(lasting.valid_for(), 0s);
  const BlockingLock expiring =
      client_->Acquire("short", {.ttl = 1s, .wait = kPatience, .auto_extend = false}).value();
  const absl::Status loss = Run(WorkFor(1h, Locks(), expiring));
  EXPECT_THAT(loss, FailsAs(IsLost));
  EXPECT_THAT(std::string(loss.message()), StartsWith("short: "));
}

TEST_F(BoostClientTest, AWaitThatIsCancelledAsTheLockEndsCompletesOnce) {
  for (int round = 0; round < 500; ++round) {
    BlockingLock lock = client_->Acquire("a", {.wait = kPatience}).value();
    int calls = 0;
    const auto count = [&](const absl::Status& status) {
      EXPECT_THAT(status, AnyOf(IsCancelled(), FailsAs(IsLost)));
      ++calls;
    };
    Locks().WaitLost(lock, io::bind_cancellation_slot(signal_.slot(), count));
    lock.StartRelease(nullptr);
    Dawdle(round % 30);
    signal_.emit(io::cancellation_type::terminal);
    RunLoop();
    ASSERT_EQ(calls, 1);
  }
}

TEST_F(BoostClientTest, ItTakesTurnsWithTheClientOfStandaloneAsio) {
  StartAcquire("a", {.ttl = 30s, .wait = kPatience});
  RunLoop();
  auto standalone = LockWithStandaloneAsio(Options(), "a");
  ASSERT_TRUE(QueueBecomes("a", 1));
  Locks().Release(*result_, io::detached);
  RunLoop();
  EXPECT_GT(Await(std::move(standalone)).value(), result_->fence());
}

using LastingBoostLockTest = BoostTest;

TEST_F(LastingBoostLockTest, ALockWithoutOptionsLastsAsLongAsItsWork) {
  auto granted = Locks().Acquire("a", {}, io::use_future);
  RunLoop();
  BlockingLock lock = Await(std::move(granted)).value();
  EXPECT_TRUE(IsRefusedForThreeTtls(other_, "a"));
  EXPECT_THAT(lock.Release(), IsOk());
}

}  // namespace
}  // namespace holdfast::testing::boost_test
