// The client without a thread of its own: callbacks, futures, coroutines, cancellation.
#include <asio/thread_pool.hpp>

#include "server/fixtures.h"

namespace holdfast::testing::async_test {
namespace {

class AsyncTest : public AsyncClientTest {
 protected:
  bool Freed() {
    return RunUntil([this] { return nodes_.CountWith("lock:a") == 0; });
  }
};

// Both locks are released together, and the second expires during the release of the first.
TEST_F(AsyncTest, WhatRanOutWhileItsReleaseWaitedForItsTurnIsLost) {
  std::optional<Lock> slow, brief;
  client_->Acquire("a", {.ttl = 20s}, [&](absl::StatusOr<Lock> lock) {
    slow.emplace(*std::move(lock));
    client_->Acquire("b", {.ttl = 2s},
                     [&](absl::StatusOr<Lock> next) { brief.emplace(*std::move(next)); });
  });
  ASSERT_TRUE(RunUntil([&] { return brief.has_value(); }));
  const auto end = std::chrono::steady_clock::now() + brief->valid_for();
  const std::stop_callback on_end(slow->lost(), [&] {
    EXPECT_TRUE(Eventually([&] { return std::chrono::steady_clock::now() > end; }));
  });
  std::optional<absl::Status> first, second;
  slow->Release([&](absl::Status status) { first = std::move(status); });
  brief->Release([&](absl::Status status) { second = std::move(status); });
  ASSERT_TRUE(RunUntil([&] { return first && second; }));
  EXPECT_THAT(*first, IsOk());
  EXPECT_THAT(*second, FailsAs(IsLost));
}

// The holder gives the lock up after an extension was answered, but before the client has read the
// answer. The client then handles the answer first.
class GiveUpTest : public AsyncTest {
 protected:
  struct Log final : Observer {
    void OnExtended(const LockEvent&, std::chrono::nanoseconds, bool) override {
      if (const auto action = std::exchange(on_extended, nullptr)) action();
    }
    void OnLost(const LockEvent&, std::string_view why) override { ADD_FAILURE() << why; }

    std::function<void()> on_extended;
  };

  // Calls `give_up` between the answers to two extensions, which the client reads together.
  void GiveUpDuringAnExtension(const std::function<void(Lock&)>& give_up) {
    const auto log = std::make_shared<Log>();
    RedisServer& node = single_[0];
    client_ = *Client::Create(
        io_.get_executor(),
        {.nodes = {node.url()}, .max_ttl = 10min, .command_timeout = kPatience, .observer = log});
    client_->Acquire("a", {.ttl = 1min},
                     [&](absl::StatusOr<Lock> lock) { lock_.emplace(std::move(lock).value()); });
    ASSERT_TRUE(RunUntil([&] { return lock_.has_value(); }));
    const auto count = [this](const absl::Status&) { ++answered_; };
    lock_->Extend(2min, count);  // Loads the script.
    ASSERT_TRUE(RunUntil([&] { return answered_ == 1; }));

    node.Stop();
    lock_->Extend(3min, count);
    lock_->Extend(10min, count);
    io_.poll();
    node.Continue();
    ASSERT_TRUE(Eventually([&] { return std::stoi(node.Command({"PTTL", "lock:a"})) > 180'000; }));
    node.Command({"PING"});  // The server has written both answers before it reads this.
    log->on_extended = [&] { give_up(*lock_); };
    ASSERT_TRUE(RunUntil([&] { return answered_ == 3; }));
  }

  Nodes single_{1};
  std::optional<Lock> lock_;
  int answered_ = 0;
};

TEST_F(GiveUpTest, AReleaseDuringAnExtensionIsNoLoss) {
  std::optional<absl::Status> released;
  ASSERT_NO_FATAL_FAILURE(GiveUpDuringAnExtension([&](Lock& lock) {
    lock.Release([&](absl::Status status) { released = std::move(status); });
  }));
  ASSERT_TRUE(RunUntil([&] { return released.has_value(); }));
  EXPECT_THAT(*released, IsOk());
  EXPECT_EQ(single_.CountWith("lock:a"), 0);
}

TEST_F(GiveUpTest, DetachingDuringAnExtensionIsNoLoss) {
  ASSERT_NO_FATAL_FAILURE(GiveUpDuringAnExtension([](Lock& lock) { lock.Detach(); }));
  EXPECT_EQ(lock_->valid_for(), 0s);
  EXPECT_EQ(single_.CountWith("lock:a"), 1);
}

TEST_F(AsyncTest, CallbacksRunLaterNeverInsideTheCall) {
  bool inside = true;
  int calls = 0;
  std::optional<Lock> lock;
  client_->Acquire("a", {.ttl = 10s}, [&](absl::StatusOr<Lock> acquired) {
    EXPECT_FALSE(inside);
    ASSERT_THAT(acquired, IsOk());
    lock.emplace(*std::move(acquired));
    ++calls;
  });
  client_->Acquire("", {}, [&](absl::StatusOr<Lock> acquired) {
    EXPECT_FALSE(inside) << "errors of the arguments, too";
    EXPECT_THAT(acquired, StatusIs(absl::StatusCode::kInvalidArgument));
    ++calls;
  });
  inside = false;
  EXPECT_TRUE(RunUntil([&] { return calls == 2; }));
}

TEST_F(AsyncTest, CallbacksMayUseTheClient) {
  bool released = false;
  client_->Acquire("a", {}, [&](absl::StatusOr<Lock> acquired) {
    ASSERT_THAT(acquired, IsOk());
    auto lock = std::make_shared<Lock>(*std::move(acquired));
    lock->Extend(20s, [&, lock](absl::Status extended) {
      EXPECT_THAT(extended, IsOk());
      lock->Release([&, lock](absl::Status end) {
        EXPECT_THAT(end, IsOk());
        released = true;
      });
    });
  });
  EXPECT_TRUE(RunUntil([&] { return released; }));
}

TEST_F(AsyncTest, DeferredOperationsStartWhenTheyAreLaunched) {
  auto acquire = client_->Acquire("a", {}, asio::experimental::deferred);
  std::optional<absl::StatusOr<Lock>> lock;
  std::move(acquire)([&](absl::StatusOr<Lock> result) { lock = std::move(result); });
  ASSERT_TRUE(RunUntil([&] { return lock.has_value(); }));
  EXPECT_THAT(*lock, IsOk());
}

TEST_F(AsyncTest, FuturesAreFulfilled) {
  auto acquired = client_->Acquire("a", {}, asio::use_future);
  const auto ready = [](auto& future) { return future.wait_for(0s) == std::future_status::ready; };
  ASSERT_TRUE(RunUntil([&] { return ready(acquired); }));
  auto lock = acquired.get();
  ASSERT_THAT(lock, IsOk());
  auto released = lock->Release(asio::use_future);
  ASSERT_TRUE(RunUntil([&] { return ready(released); }));
  EXPECT_THAT(released.get(), IsOk());
}

std::string LongName(const char* end) { return std::string(60, 'n') + end; }

// Every signature with temporaries in the expression of the co_await.
asio::awaitable<void> CallEverything(Client client) {
  auto lock = co_await client.Acquire(LongName("x"), {.ttl = 10s, .wait = 5s}, asio::use_awaitable);
  EXPECT_THAT(lock, IsOk());
  if (!lock.ok()) co_return;
  auto refused = co_await client.Acquire(LongName("x") + "", AcquireOptions{}, asio::use_awaitable);
  EXPECT_THAT(refused, FailsAs(IsHeldByOther));
  EXPECT_THAT(co_await lock->Extend(20s, asio::use_awaitable), IsOk());
  auto seen = co_await client.Inspect(LongName("x"), asio::use_awaitable);
  EXPECT_THAT(seen, IsOk());
  EXPECT_EQ(seen->nodes.size(), 3U);
  auto nodes = co_await client.Nodes(asio::use_awaitable);
  EXPECT_THAT(nodes, IsOk());
  auto several = co_await client.Acquire(
      {LongName("y"), "z"}, {.auto_extend = true, .max_hold = 1h}, asio::use_awaitable);
  EXPECT_THAT(several, IsOk());
  auto stats = co_await client.GetStats(asio::use_awaitable);
  EXPECT_THAT(stats, IsOk());
  auto configured = co_await client.Reconfigure(asio::use_awaitable);
  EXPECT_THAT(configured, IsOk());
  const std::string token = lock->Detach();
  auto valid_for =
      co_await client.ExtendByToken(LongName("x"), std::string(token), 5s, asio::use_awaitable);
  EXPECT_THAT(valid_for, IsOk());
  auto released =
      co_await client.ReleaseByToken(LongName("x"), std::string(token), asio::use_awaitable);
  EXPECT_THAT(released, IsOk());
}

TEST_F(AsyncTest, CoroutinesMayUseTemporaries) { Run(CallEverything(*client_)); }

asio::awaitable<void> GiveUp(Client client, bool& gave_up) {
  using asio::experimental::awaitable_operators::operator||;
  asio::steady_timer timer(co_await asio::this_coro::executor, 300ms);
  const auto first = co_await (client.Acquire("a", {.wait = kWaitForever}, asio::use_awaitable) ||
                               timer.async_wait(asio::use_awaitable));
  gave_up = first.index() == 1;
}

TEST_F(AsyncTest, TimerInACoroutineCancelsAWait) {
  const auto held = NewClient(nodes_).Acquire("a", {.ttl = 30s});
  ASSERT_THAT(held, IsOk());
  bool gave_up = false;
  Run(GiveUp(*client_, gave_up));
  EXPECT_TRUE(gave_up);
}

TEST_F(AsyncTest, CancellationSlotEndsThatCallAlone) {
  const auto held = NewClient(nodes_, "bob").Acquire("a", {.ttl = 30s});
  ASSERT_THAT(held, IsOk());
  asio::cancellation_signal signal;
  absl::Status first, second;
  int ended = 0;
  client_->Acquire("a", {.wait = kWaitForever},
                   asio::bind_cancellation_slot(signal.slot(), [&](absl::StatusOr<Lock> lock) {
                     first = lock.status();
                     ++ended;
                   }));
  client_->Acquire("a", {.wait = 1s}, [&](absl::StatusOr<Lock> lock) {
    second = lock.status();
    ++ended;
  });
  asio::post(io_, [&] { signal.emit(asio::cancellation_type::all); });
  EXPECT_TRUE(RunUntil([&] { return ended == 2; }));
  EXPECT_THAT(first, FailsAs(absl::IsCancelled));
  EXPECT_THAT(second, FailsAs(IsHeldByOther));
  signal.emit(asio::cancellation_type::all);  // Nothing is left to cancel.
}

TEST_F(AsyncTest, EndOfTheClientCancelsItsCalls) {
  const auto held = NewClient(nodes_, "bob").Acquire("a", {.ttl = 30s});
  ASSERT_THAT(held, IsOk());
  std::optional<absl::Status> end;
  client_->Acquire("a", {.wait = kWaitForever},
                   [&](absl::StatusOr<Lock> lock) { end = lock.status(); });
  io_.poll();
  client_.reset();
  EXPECT_TRUE(RunUntil([&] { return end.has_value(); }));
  EXPECT_THAT(*end, FailsAs(absl::IsCancelled));
  io_.restart();
  EXPECT_NO_FATAL_FAILURE(io_.run_for(kPatience));
  EXPECT_TRUE(io_.stopped()) << "something of the client still keeps the loop busy";
}

// Another library aborts the process in this case.
TEST_F(AsyncTest, LockMayBeDestroyedDuringItsExtension) {
  auto future = client_->Acquire("a", {.ttl = 20s}, asio::use_future);
  ASSERT_TRUE(RunUntil([&] { return future.wait_for(0s) == std::future_status::ready; }));
  auto lock = future.get();
  ASSERT_THAT(lock, IsOk());
  bool called = false;
  lock->Extend(20s, [&](absl::Status) { called = true; });
  lock = absl::CancelledError();
  EXPECT_TRUE(RunUntil([&] { return called; }));
  EXPECT_TRUE(Freed());
}

TEST_F(AsyncTest, LockThatNobodyTakesIsReleased) {
  bool called = false;
  client_->Acquire("a", {.ttl = 30s}, [&](absl::StatusOr<Lock> lock) {
    EXPECT_THAT(lock, IsOk());
    called = true;
  });
  EXPECT_TRUE(RunUntil([&] { return called; }));
  EXPECT_TRUE(Freed());
}

TEST_F(AsyncTest, CompletionsRunOnTheHandlersExecutor) {
  asio::thread_pool pool(1);
  const std::thread::id here = std::this_thread::get_id();
  std::atomic<bool> called = false;
  client_->Acquire("a", {}, asio::bind_executor(pool, [&](absl::StatusOr<Lock> lock) {
                     EXPECT_THAT(lock, IsOk());
                     EXPECT_NE(std::this_thread::get_id(), here);
                     called = true;
                   }));
  EXPECT_TRUE(RunUntil([&] { return called.load(); }));
  pool.join();
  EXPECT_TRUE(Freed());
}

// Any thread may call; the state stays on the client's strand.
TEST(AsyncThreads, ManyThreadsUseOneClient) {
  Nodes nodes(3);
  asio::thread_pool pool(4);
  {
    auto client = Client::Create(pool.get_executor(), {.nodes = nodes.urls()});
    ASSERT_THAT(client, IsOk());
    std::vector<std::thread> threads;
    for (int t = 0; t < 4; ++t) {
      threads.emplace_back([&client, t] {
        for (int i = 0; i < 25; ++i) {
          const std::string name = std::to_string(t) + ":" + std::to_string(i);
          auto lock = client->Acquire(name, {}, asio::use_future).get();
          ASSERT_THAT(lock, IsOk());
          EXPECT_THAT(lock->Extend(20s, asio::use_future).get(), IsOk());
          EXPECT_THAT(lock->Release(asio::use_future).get(), IsOk());
        }
      });
    }
    for (std::thread& thread : threads) thread.join();
  }
  pool.join();
}

}  // namespace
}  // namespace holdfast::testing::async_test
