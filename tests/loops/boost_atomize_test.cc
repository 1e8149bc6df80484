// CoAtomize for Boost.Asio.
#include "loops/boost_fixture.h"

namespace holdfast::testing::boost_test {
namespace {

using namespace io::experimental::awaitable_operators;

using BoostAtomizeTest = BoostTest;

std::string SameName(const std::string& name) { return name; }

io::awaitable<void> DoNothing() { co_return; }

TEST_F(BoostAtomizeTest, ResultsAreThoseOfAtomize) {
  const auto of_void = CoAtomize(Locks(), "a", DoNothing);
  EXPECT_THAT(Run(of_void()), IsOk());

  const auto of_value = CoAtomize(
      Locks(), {.channel = {"b", "c"}},
      [&](const Held& held, std::unique_ptr<int> value) -> io::awaitable<std::unique_ptr<int>> {
        EXPECT_GT(held.fence(), 0);
        EXPECT_TRUE(IsTaken("b") && IsTaken("c"));
        co_return value;
      });
  EXPECT_EQ(*Run(of_value(std::make_unique<int>(7))).value(), 7);
  EXPECT_FALSE(IsTaken("b") || IsTaken("c"));

  const auto of_error = CoAtomize(Locks(), {}, []() -> io::awaitable<absl::StatusOr<int>> {
    co_return absl::NotFoundError("no such order");
  });
  EXPECT_THAT(Run(of_error()), StatusIs(absl::StatusCode::kNotFound));

  const BlockingLock held = Hold("busy");
  const auto refused = CoAtomize(Locks(), "busy", {.wait = 0ms}, DoNothing);
  EXPECT_THAT(Run(refused()), FailsAs(IsHeldByOther));
}

TEST_F(BoostAtomizeTest, AComputedNameReplacesTheChannelOfASection) {
  const AtomizeOptions section = {.channel = "unused", .ttl = 30s, .wait = kPatience};
  const auto call = CoAtomize(Locks(), SameName, section,
                              [&](const Held& held, std::string) -> io::awaitable<void> {
                                EXPECT_THAT(held.names(), ElementsAre("computed"));
                                EXPECT_GT(held.valid_for(), 5s);
                                co_return;
                              });
  EXPECT_THAT(Run(call(std::string("computed"))), IsOk());
}

TEST_F(BoostAtomizeTest, AnExceptionIsPassedOnAfterTheRelease) {
  const auto call = CoAtomize(Locks(), {.channel = "a"}, []() -> io::awaitable<void> {
    co_await Pause(1ms);
    throw std::out_of_range("no such order");
  });
  EXPECT_THROW(Run(call()).IgnoreError(), std::out_of_range);
  EXPECT_FALSE(IsTaken("a"));
}

TEST_F(BoostAtomizeTest, TheFunctionCanAwaitTheLossAndTheCallerLearnsOfIt) {
  const BoostClient locks = Locks();
  const auto work = [&](const Held& held) -> io::awaitable<void> {
    EXPECT_THAT(other_.Break(other_.PrepareBreak("a").value()), IsOk());
    co_await (Pause(1h) || locks.WaitLost(held, io::use_awaitable));
  };
  for (const bool in_background : {false, true}) {
    const auto call =
        CoAtomize(locks, {.channel = "a", .ttl = 2s, .release_in_background = in_background}, work);
    EXPECT_THAT(Run(call()), FailsAs(IsLost));
  }
}

TEST_F(BoostAtomizeTest, ABlockedLoopKeepsItsLock) {
  const auto block = [&](const Held& held) -> io::awaitable<void> {
    EXPECT_TRUE(Eventually([&] { return server_.CallsOf("pexpire") >= 4; }));  // More than the TTL.
    EXPECT_GT(held.valid_for(), 0s);
    co_return;
  };
  const auto call = CoAtomize(Locks(), {.ttl = 3s}, block);
  EXPECT_THAT(Run(call()), IsOk());
}

TEST_F(BoostAtomizeTest, ABackgroundReleaseDoesNotWaitForTheServer) {
  const auto freeze = [&]() -> io::awaitable<void> {
    server_.Stop();
    co_return;
  };
  const auto call =
      CoAtomize(Locks(), {.channel = "a", .ttl = 30s, .release_in_background = true}, freeze);
  EXPECT_LT(TimeOf([&] { EXPECT_THAT(Run(call()), IsOk()); }), kPatience / 2);
  server_.Continue();
  EXPECT_TRUE(BecomesFree("a"));
}

TEST_F(BoostAtomizeTest, KeepForRunsTheFunctionOnce) {
  ASSERT_THAT(client_->Acquire("connected", {.wait = kPatience}), IsOk());
  const auto call = CoAtomize(Locks(), {.wait = 0ms, .keep_for = 1h}, DoNothing);
  EXPECT_THAT(Run(call()), IsOk());
  EXPECT_THAT(Run(call()), FailsAs(IsHeldByOther));
}

TEST_F(BoostAtomizeTest, ACancelledWaitNeverCallsTheFunction) {
  const BlockingLock held = Hold("a");
  const auto call = CoAtomize(Locks(), {.channel = "a", .wait = kLongWait}, DoNothing);
  absl::Status result;
  const auto keep = [&](const std::exception_ptr&, const absl::Status& end) { result = end; };
  io::co_spawn(*loop_, call(), io::bind_cancellation_slot(signal_.slot(), keep));
  Poll();
  ASSERT_TRUE(QueueBecomes("a", 1));
  signal_.emit(io::cancellation_type::terminal);
  RunLoop();
  EXPECT_THAT(result, IsCancelled());
}

TEST_F(BoostAtomizeTest, ACancelledFunctionStillAwaitsTheRelease) {
  bool is_running = false;
  const auto call = CoAtomize(Locks(), {.channel = "a", .ttl = 30s}, [&] {
    is_running = true;
    return Pause(1h);
  });
  const auto check = [&](const std::exception_ptr& error, const absl::Status&) {
    EXPECT_NE(error, nullptr);
    EXPECT_FALSE(IsTaken("a"));
  };
  io::co_spawn(*loop_, call(), io::bind_cancellation_slot(signal_.slot(), check));
  ASSERT_TRUE(RunUntil([&] { return is_running; }));
  signal_.emit(io::cancellation_type::terminal);
  RunLoop();
}

TEST_F(BoostAtomizeTest, DestroyingTheLoopEndsTheHolderAndTheWaitersThatOwnTheClient) {
  bool is_running = false;
  {
    const auto call = CoAtomize(Locks(), {.channel = "a", .ttl = 30s, .wait = kLongWait}, [&] {
      is_running = true;
      return Pause(1h);
    });
    for (int i = 0; i < 20; ++i) io::co_spawn(*loop_, call(), io::detached);
  }
  client_.reset();
  ASSERT_TRUE(RunUntil([&] { return is_running; }));
  loop_.reset();
  EXPECT_TRUE(BecomesFree("a"));
}

template <class Call>
io::awaitable<void> CallOnStrand(const Call& call,
                                 io::strand<io::io_context::executor_type> strand) {
  const absl::Status status = co_await call(std::string("a name that is long enough for the heap"));
  EXPECT_THAT(status, IsOk());
  EXPECT_TRUE(strand.running_in_this_thread());
}

TEST_F(BoostAtomizeTest, CoroutinesOnSeveralThreadsLoseNoUpdate) {
  std::atomic<int> counter = 0;
  const auto add_one = [&](std::string) -> io::awaitable<void> {
    const int old = counter;
    co_await Pause(1ms);
    counter = old + 1;
  };
  const auto call = CoAtomize(Locks(), SameName, {.wait = kLongWait}, add_one);
  for (int i = 0; i < 300; ++i) {
    const auto strand = io::make_strand(*loop_);
    io::co_spawn(strand, CallOnStrand(call, strand), io::detached);
  }
  std::vector<std::jthread> threads(3);
  for (std::jthread& thread : threads) thread = std::jthread([&] { loop_->run(); });
  threads.clear();
  EXPECT_EQ(counter, 300);
}

}  // namespace
}  // namespace holdfast::testing::boost_test
