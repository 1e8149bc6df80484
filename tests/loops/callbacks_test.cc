// The calls of BlockingClient and BlockingLock that take a callback.
#include <malloc.h>
#include <sys/wait.h>

#include <asio/io_context.hpp>
#include <asio/use_future.hpp>
#include <filesystem>
#include <iostream>
#include <latch>

#include "holdfast/client.h"
#include "loops/fixture.h"

namespace holdfast::testing {

std::future<absl::StatusOr<std::uint64_t>> LockWithStandaloneAsio(ClientOptions options,
                                                                  std::string name) {
  return std::async(std::launch::async, [options = std::move(options), name = std::move(name)] {
    asio::io_context io;
    const Client client = Client::Create(io.get_executor(), options).value();
    absl::StatusOr<std::uint64_t> fence;
    client.Acquire(name, {.wait = kPatience}, [&](const absl::StatusOr<Lock>& lock) {
      fence = lock.ok() ? absl::StatusOr<std::uint64_t>(lock->fence()) : lock.status();
      io.stop();
    });
    io.run();
    return fence;
  });
}

namespace callbacks_test {
namespace {

// Calls `start(done)`, and returns the future argument of `done`.
template <class Result, class Start>
std::future<Result> ResultOf(Start start) {
  std::promise<Result> promise;
  std::future<Result> future = promise.get_future();
  start([promise = std::move(promise)](Result result) mutable {
    promise.set_value(std::move(result));
  });
  return future;
}

std::future<Acquired> StartAcquire(const BlockingClient& client, const std::string& name,
                                   const AcquireOptions& options = {.wait = kLongWait},
                                   const std::stop_token& cancel = {}) {
  return ResultOf<Acquired>(
      [&](auto done) { client.StartAcquire(name, options, cancel, std::move(done)); });
}

std::ptrdiff_t ThreadCount() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
}

class CallbackTest : public EventLoopTest {
 protected:
  std::optional<BlockingClient> client_ = Connect();
};

TEST_F(CallbackTest, AcquiresExtendsAndReleases) {
  BlockingLock lock = Await(StartAcquire(*client_, "a", {.wait = kPatience})).value();
  EXPECT_GT(lock.fence(), 0);
  const auto extend = [&](auto done) { lock.StartExtend(30s, std::move(done)); };
  EXPECT_THAT(Await(ResultOf<absl::Status>(extend)), IsOk());
  EXPECT_GT(std::stoi(server_.Command({"PTTL", "lock:a"})), 10'000);
  const auto release = [&](auto done) { lock.StartRelease(std::move(done)); };
  EXPECT_THAT(Await(ResultOf<absl::Status>(release)), IsOk());
  EXPECT_FALSE(IsTaken("a"));
  EXPECT_THAT(Await(ResultOf<absl::Status>(release)), FailsAs(IsLost));
  EXPECT_THAT(Await(ResultOf<absl::Status>(extend)), FailsAs(IsLost));
}

TEST_F(CallbackTest, FinishLeavesAKeptLockAndReleaseEndsIt) {
  const AcquireOptions kept = {.wait = kPatience, .keep_for = 1h};
  Await(StartAcquire(*client_, "finished", kept))->StartFinish(nullptr);
  Await(StartAcquire(*client_, "released", kept))->StartRelease(nullptr);
  client_.reset();
  EXPECT_TRUE(IsTaken("finished"));
  EXPECT_FALSE(IsTaken("released"));
}

TEST_F(CallbackTest, EvenAnInvalidCallIsAnsweredOnAnotherThread) {
  std::promise<std::thread::id> thread;
  client_->StartAcquire("a", {.ttl = 1h}, {}, [&](const Acquired& lock) {
    EXPECT_THAT(lock, IsRefusedFor("ttl"));
    thread.set_value(std::this_thread::get_id());
  });
  EXPECT_NE(Await(thread.get_future()), std::this_thread::get_id());
  client_.reset();
}

TEST_F(CallbackTest, ACallbackMayStartCallsButNotBlock) {
  std::promise<absl::Status> released;
  client_->StartAcquire("a", {.wait = kPatience}, {}, [&](Acquired lock) {
    EXPECT_THAT(lock->Release(), StatusIs(absl::StatusCode::kFailedPrecondition));
    lock->StartRelease([&](const absl::Status& status) { released.set_value(status); });
  });
  EXPECT_THAT(Await(released.get_future()), IsOk());
  client_.reset();
}

TEST_F(CallbackTest, AStopRequestEndsTheWaitAndLeavesTheQueue) {
  const BlockingLock held = Hold("a");
  std::stop_source stop;
  auto waiting = StartAcquire(*client_, "a", {.wait = kLongWait}, stop.get_token());
  ASSERT_TRUE(QueueBecomes("a", 1));
  stop.request_stop();
  EXPECT_THAT(Await(std::move(waiting)), IsCancelled());
  EXPECT_TRUE(QueueBecomes("a", 0));

  EXPECT_THAT(Await(StartAcquire(*client_, "b", {.keep_for = 1h}, stop.get_token())),
              IsCancelled());
  EXPECT_TRUE(BecomesFree("b"));
}

TEST_F(CallbackTest, CloseEndsTheWait) {
  const BlockingLock held = Hold("a");
  auto waiting = StartAcquire(*client_, "a");
  client_->Close();
  EXPECT_THAT(Await(std::move(waiting)), IsCancelled());
}

TEST_F(CallbackTest, TheDestructorCancelsAllWaitsEvenIfALockOutlivesTheClient) {
  BlockingLock survivor = client_->Acquire("a", {.ttl = 30s, .wait = kPatience}).value();
  int cancelled = 0;
  for (int i = 0; i < 100; ++i) {
    client_->StartAcquire("a", {.wait = kLongWait}, {}, [&](const Acquired& lock) {
      cancelled += absl::IsCancelled(lock.status());
    });
  }
  client_.reset();
  EXPECT_EQ(cancelled, 100);
  EXPECT_THAT(survivor.Release(), IsOk());
}

TEST_F(CallbackTest, TheDestructorWaitsForACallbackThatHasALockAndForTheCallsThatItStarts) {
  std::latch has_lock(1);
  std::vector<std::string> ends;
  const auto capture = std::make_shared<int>();
  const BlockingClient& client = *client_;
  client.StartAcquire("a", {.wait = kPatience}, {}, [&, capture](Acquired lock) {
    has_lock.count_down();
    std::this_thread::sleep_for(100ms);  // Makes it likely that the destructor begins meanwhile.
    client.StartAcquire("a", {.wait = kLongWait}, {},
                        [&](const Acquired&) { ends.emplace_back("second acquire"); });
    lock->StartExtend(30s, [&](const absl::Status&) { ends.emplace_back("extend"); });
    ends.emplace_back("acquire");
  });
  has_lock.wait();
  client_.reset();
  EXPECT_THAT(ends, UnorderedElementsAre("acquire", "second acquire", "extend"));
  EXPECT_EQ(capture.use_count(), 1);
}

TEST_F(CallbackTest, ACallbackMayDestroyTheClientAndTheLockThatStartedIt) {
  for (int round = 0; round < 50; ++round) {
    auto* const client = new BlockingClient(Connect());
    std::promise<absl::Status> promise;
    auto released = promise.get_future();
    auto on_lock = [client, promise = std::move(promise)](Acquired acquired) mutable {
      delete client;
      auto* const lock = new BlockingLock(std::move(acquired).value());
      lock->StartRelease([lock, promise = std::move(promise)](const absl::Status& status) mutable {
        delete lock;
        promise.set_value(status);
      });
    };
    client->StartAcquire("a", {.wait = kPatience}, {}, std::move(on_lock));
    ASSERT_THAT(Await(std::move(released)), IsOk());
  }
}

TEST_F(CallbackTest, InAForkedChildCallsFailAtOnceAndTheDestructorDoesNotWait) {
#ifdef HOLDFAST_TSAN
  GTEST_SKIP() << "ThreadSanitizer cannot follow a forked child";
#endif
  BlockingLock lock = client_->Acquire("a", {.ttl = 30s, .wait = kPatience}).value();
  auto waiting = StartAcquire(*client_, "a");
  ASSERT_TRUE(QueueBecomes("a", 1));
  const pid_t child = fork();
  if (child == 0) {
    int failures = 0;
    client_->StartAcquire("b", {}, {}, [&](const Acquired& result) { failures += !result.ok(); });
    lock.StartRelease([&](const absl::Status& status) { failures += !status.ok(); });
    client_.reset();
    _exit(failures);
  }
  int status = 0;
  ASSERT_TRUE(Eventually([&] { return waitpid(child, &status, WNOHANG) == child; }));
  EXPECT_EQ(WEXITSTATUS(status), 2);
  EXPECT_THAT(lock.Release(), IsOk());
  EXPECT_THAT(Await(std::move(waiting)), IsOk());
}

TEST_F(CallbackTest, RacesOfAGrantWithACancellationLeaveNoLockBehind) {
  int granted = 0;
  for (int round = 0; round < 3'000; ++round) {
    std::stop_source stop;
    auto call = StartAcquire(*client_, "race:" + std::to_string(round),
                             {.wait = kPatience, .keep_for = 1h}, stop.get_token());
    Dawdle(round);
    stop.request_stop();
    Acquired lock = Await(std::move(call));
    if (lock.ok()) {
      ++granted;
      lock->NotRun();
    } else {
      ASSERT_THAT(lock, IsCancelled());
    }
  }
  std::cout << granted << " of 3000 calls were granted\n";
  EXPECT_TRUE(AllBecomeFree());
}

TEST_F(CallbackTest, TenThousandCallsWaitWithoutAThread) {
  constexpr int kCalls = 10'000;
  BlockingLock held = Hold("a");
  ASSERT_THAT(client_->Acquire("a", {.wait = 1s}),
              FailsAs(IsHeldByOther));  // Starts all threads.
  const std::ptrdiff_t threads = ThreadCount();
  const std::size_t bytes = mallinfo2().uordblks;

  std::stop_source half;
  std::atomic<int> served = 0;
  std::atomic<int> cancelled = 0;
  for (int i = 0; i < kCalls; ++i) {
    const std::stop_token cancel = i % 2 == 0 ? half.get_token() : std::stop_token();
    client_->StartAcquire("a", {.wait = kLongWait}, cancel, [&](const Acquired& lock) {
      served += lock.ok();
      cancelled += absl::IsCancelled(lock.status());
    });
  }
  EXPECT_TRUE(Eventually([&] { return client_->GetStats()->waiting == kCalls; }));
  EXPECT_LE(ThreadCount(), threads);
  std::cout << (mallinfo2().uordblks - bytes) / kCalls << " bytes for each waiting call\n";

  half.request_stop();
  EXPECT_THAT(held.Release(), IsOk());
  EXPECT_TRUE(Eventually([&] { return served + cancelled == kCalls; }, kLongWait));
  client_.reset();
  EXPECT_EQ(served, kCalls / 2);
  EXPECT_EQ(cancelled, kCalls / 2);
}

}  // namespace
}  // namespace callbacks_test
}  // namespace holdfast::testing
