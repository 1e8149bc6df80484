// Threads of the program that run the client's event loop, and the thread that takes over.
#include <pthread.h>

#include <atomic>
#include <csignal>
#include <functional>
#include <future>
#include <random>
#include <thread>

#include "c/fixture.h"

namespace holdfast::testing::c_test {
namespace {

// The handler of SIGUSR1 keeps its thread for as long as `handler_blocks` is set.
std::atomic<bool> handler_blocks = false;
std::atomic<bool> handler_runs = false;

void BlockingHandler(int /*signal*/) {
  handler_runs = true;
  while (handler_blocks) poll(nullptr, 0, 1);
  handler_runs = false;
}

// Blocks or unblocks SIGUSR1 in the calling thread.
void MaskSignal(int how) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGUSR1);
  pthread_sigmask(how, &signals, nullptr);
}

class CDrivingTest : public CInterfaceTest {
 protected:
  CDrivingTest() {
    OpenDriven("");
    struct sigaction action{};
    action.sa_handler = BlockingHandler;
    action.sa_flags = SA_RESTART;
    sigaction(SIGUSR1, &action, &earlier_action_);
  }
  ~CDrivingTest() override { sigaction(SIGUSR1, &earlier_action_, nullptr); }

  // Replaces the client with a connected one, and the queue with one that drives it.
  void OpenDriven(const std::string& settings) {
    Open(nodes_, settings);
    holdfast_queue_free(queue_);
    EXPECT_EQ(holdfast_queue_new_driving(client_, &queue_), nullptr);
    EXPECT_THAT(Acquire({"connected"}, {{&O::wait_ms, 20'000}}), Is(HOLDFAST_OK));
    EXPECT_THAT(Release(lock_), Is(HOLDFAST_OK));
  }

  // Does what an event loop does, until the call with `tag` has ended.
  Result DriveUntilDone(uint64_t tag) {
    holdfast_queue_fd(queue_);
    while (holdfast_queue_drive(queue_) == 0 && HasEvent(kPatience.count())) continue;
    return Next(HOLDFAST_EVENT_DONE, tag);
  }

  // Whether the replies to a call wake this thread while they are unread, so that it reads them.
  bool ReadsRepliesItself() {
    holdfast_queue_fd(queue_);
    Start("a", 1, {{&O::shared, 1}});
    bool has_read = false;
    while (holdfast_queue_drive(queue_) == 0 && HasEvent(kPatience.count())) {
      holdfast_event event;
      EXPECT_EQ(holdfast_queue_next(queue_, 0, &event), nullptr);
      holdfast_error_free(event.error);
      has_read = event.type == HOLDFAST_EVENT_NONE && holdfast_queue_drive(queue_) > 0;
      if (event.type == HOLDFAST_EVENT_DONE) return false;
    }
    EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
    return has_read;
  }

  // Stops a thread that repeats `cycle` at random moments, with a signal handler. A call of another
  // thread ends only if the interrupted thread has left the loop, and its mutexes.
  void ExpectCallsToEndDuringSignalHandlers(const std::function<void()>& cycle) {
    ASSERT_THAT(Acquire({"held"}), Is(HOLDFAST_OK));
    const holdfast_lock held = lock_;
    std::atomic<bool> ends = false;
    std::thread caller([&] {
      while (!ends) cycle();
    });
    std::mt19937 random(1);
    for (int moment = 0; moment < 100; ++moment) {
      // The pause stands for no condition: it chooses the moment of the signal.
      std::this_thread::sleep_for(std::chrono::microseconds(random() % 5'000));
      handler_blocks = true;
      pthread_kill(caller.native_handle(), SIGUSR1);
      EXPECT_TRUE(Eventually([&] { return handler_runs.load(); }));
      auto extension = std::async(std::launch::async,
                                  [&] { return Result(holdfast_extend(client_, held, 10'000)); });
      const bool has_ended = extension.wait_for(kPatience) == std::future_status::ready;
      handler_blocks = false;
      EXPECT_THAT(extension.get(), Is(HOLDFAST_OK));
      EXPECT_TRUE(has_ended) << "at moment " << moment;
      EXPECT_TRUE(Eventually([&] { return !handler_runs; }));
      if (HasFailure()) break;
    }
    ends = true;
    caller.join();
  }

  struct sigaction earlier_action_{};
};

TEST_F(CDrivingTest, EventLoopGetsTheLoopFromTheClientsThread) {
  EXPECT_TRUE(Eventually([&] { return ReadsRepliesItself(); }));
}

// Events usually lead to calls, which the client's thread would send one by one.
TEST_F(CDrivingTest, EventLoopAsksForTheLoopAsSoonAsItHasAnEvent) {
  Open(nodes_, "");
  holdfast_queue_free(queue_);
  ASSERT_EQ(holdfast_queue_new(&queue_), nullptr);
  holdfast_queue* driving = nullptr;
  ASSERT_EQ(holdfast_queue_new_driving(client_, &driving), nullptr);
  holdfast_listen(client_, driving);

  // The client's thread drives for a plain queue, and keeps the loop until it is asked to leave.
  Start("a", 1, {{&O::wait_ms, 20'000}});
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  holdfast_queue_free(queue_);
  queue_ = driving;
  ASSERT_TRUE(HasEvent(kPatience.count()));

  EXPECT_EQ(holdfast_queue_drive(queue_), 1U);
  // The thread wakes the reader as it leaves.
  EXPECT_TRUE(HasEvent(kPatience.count()));
  EXPECT_EQ(holdfast_queue_drive(queue_), 1U) << "another event has woken the reader";
}

TEST_F(CDrivingTest, CallEndsAlthoughItsReaderNeverDrives) {
  ASSERT_FALSE(HasEvent(0));
  Start("a", 1);
  ASSERT_TRUE(HasEvent(kPatience.count()));
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_OK));
  EXPECT_EQ(holdfast_queue_drive(queue_), 0U);
}

// A turn ends with its last result, and may leave handlers that wait for the next replies.
TEST_F(CDrivingTest, LocksAreExtendedAfterTheReaderHasLeftWithItsResults) {
  for (const int count : {1, 8}) {
    ASSERT_TRUE(Eventually([&] { return ReadsRepliesItself(); }));
    for (int call = 0; call < count; ++call) {
      const std::string name = std::to_string(count) + ":" + std::to_string(call);
      Start(name.c_str(), 2, {{&O::ttl_ms, 3'000}, {&O::wait_ms, 20'000}});
    }
    while (std::cmp_less(holdfast_queue_drive(queue_), count)) {
      ASSERT_TRUE(HasEvent(kPatience.count()));
    }
    for (int call = 0; call < count; ++call) {
      ASSERT_THAT(Next(HOLDFAST_EVENT_DONE, 2), Is(HOLDFAST_OK));
    }
    int64_t valid_ms = holdfast_valid_ms(client_, lock_);
    EXPECT_TRUE(Eventually([&] {
      const int64_t before = std::exchange(valid_ms, holdfast_valid_ms(client_, lock_));
      return valid_ms > before;
    }));
  }
}

TEST_F(CDrivingTest, CancelledCallLeavesNoLockAlthoughTheReaderLeavesWithItsResult) {
  for (int round = 0; round < 15; ++round) {
    Start("a", 1, {{&O::ttl_ms, 30'000}, {&O::wait_ms, 20'000}});
    for (int turn = 0; turn < round % 3; ++turn) holdfast_queue_drive(queue_);
    holdfast_cancel(client_, lock_);
    ASSERT_THAT(DriveUntilDone(1), Is(HOLDFAST_CANCELLED));

    holdfast_client* other = nullptr;
    ASSERT_EQ(holdfast_open(ConfigOf(nodes_).c_str(), &other), nullptr);
    const char* name = "a";
    const O options = OptionsOf({{&O::wait_ms, 20'000}});
    holdfast_lock lock = 0;
    const Result result(holdfast_acquire(other, &name, nullptr, 1, &options, &lock));
    holdfast_free(other);
    ASSERT_THAT(result, Is(HOLDFAST_OK));
  }
}

TEST_F(CDrivingTest, DescriptorShowsAnEventThatCameBeforeIt) {
  Start("a", 1);
  holdfast_close(client_);
  EXPECT_TRUE(HasEvent(0));
  EXPECT_EQ(holdfast_queue_drive(queue_), 1U);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 1), Is(HOLDFAST_CANCELLED));
  EXPECT_FALSE(HasEvent(0));
}

TEST_F(CDrivingTest, DrivingDoesNotWaitForSilentServers) {
  OpenDriven("commandTimeout: 20s\nlock: {ttl: 30s}");
  for (const auto& server : nodes_) server->Stop();
  Start("a", 1, {{&O::wait_ms, 20'000}});
  for (int turn = 0; turn < 100; ++turn) EXPECT_EQ(holdfast_queue_drive(queue_), 0U);
  for (const auto& server : nodes_) server->Continue();
  EXPECT_THAT(DriveUntilDone(1), Is(HOLDFAST_OK));
}

TEST_F(CDrivingTest, ReplyIsNotExpectedForLongOrWithoutBusyPolling) {
  for (const bool polls : {true, false}) {
    OpenDriven(polls ? "" : "busyPoll: false");
    for (int call = 0; call < 200; ++call) {
      Start("a", 1, {{&O::shared, 1}, {&O::wait_ms, 20'000}});
      holdfast_queue_drive(queue_);
      if (!polls) {
        EXPECT_EQ(holdfast_queue_expects_reply(queue_), 0);
      }
      ASSERT_THAT(DriveUntilDone(1), Is(HOLDFAST_OK));
    }
    for (const auto& server : nodes_) server->Stop();
    Start("b", 2);
    holdfast_queue_drive(queue_);
    EXPECT_TRUE(Eventually([&] { return holdfast_queue_expects_reply(queue_) == 0; }));
    for (const auto& server : nodes_) server->Continue();
  }
}

TEST_F(CDrivingTest, ServesTheCallsOfAnotherClientAndOutlivesItsOwn) {
  Open(nodes_, "");
  Start("a", 1, {{&O::wait_ms, 20'000}});
  EXPECT_THAT(DriveUntilDone(1), Is(HOLDFAST_OK));
  ASSERT_EQ(holdfast_start_release(client_, lock_, nullptr, queue_, 2), nullptr);
  EXPECT_THAT(Next(HOLDFAST_EVENT_DONE, 2), Is(HOLDFAST_OK));
}

TEST_F(CDrivingTest, WaitEndsAtItsTimeout) {
  for (const int timeout_ms : {1, 50}) {
    holdfast_event event;
    const auto waited = TimeOf([&] { holdfast_queue_next(queue_, timeout_ms, &event); });
    EXPECT_EQ(event.type, HOLDFAST_EVENT_NONE);
    EXPECT_GE(waited.count(), timeout_ms);
  }
}

TEST_F(CDrivingTest, WaitEndsWhenASignalHandlerHasRun) {
  std::atomic<bool> has_returned = false;
  std::thread reader([&] {
    holdfast_event event;
    EXPECT_EQ(holdfast_queue_next(queue_, -1, &event), nullptr);
    EXPECT_EQ(event.type, HOLDFAST_EVENT_NONE);
    has_returned = true;
  });
  EXPECT_TRUE(Eventually([&] {
    pthread_kill(reader.native_handle(), SIGUSR1);
    return has_returned.load();
  }));
  reader.join();
}

TEST_F(CDrivingTest, CloseEndsTheWaitOfAnotherThread) {
  ASSERT_THAT(Acquire({"a"}), Is(HOLDFAST_OK));
  Start("a", 1, {{&O::wait_ms, HOLDFAST_WAIT_FOREVER}});
  auto waiting = std::async(std::launch::async, [&] { return Next(HOLDFAST_EVENT_DONE, 1); });
  holdfast_close(client_);
  EXPECT_THAT(waiting.get(), Is(HOLDFAST_CANCELLED));
}

TEST_F(CDrivingTest, SignalHandlerInABlockingCallDoesNotStopTheLoop) {
  ExpectCallsToEndDuringSignalHandlers([&] {
    const char* name = "busy";
    holdfast_lock lock = 0;
    holdfast_error_free(holdfast_acquire(client_, &name, nullptr, 1, nullptr, &lock));
    holdfast_error_free(holdfast_release(client_, lock, nullptr));
  });
}

// Only holdfast_queue_drive() runs the loop and blocks signals. The other functions hold a mutex
// for a moment, so the test keeps its signal away from them.
TEST_F(CDrivingTest, SignalHandlerInAnEventLoopDoesNotStopTheLoop) {
  ExpectCallsToEndDuringSignalHandlers([&] {
    MaskSignal(SIG_BLOCK);
    ASSERT_EQ(holdfast_start_inspect(client_, "a", 1, queue_, 1), nullptr);
    MaskSignal(SIG_UNBLOCK);
    while (holdfast_queue_drive(queue_) == 0) std::this_thread::yield();
    MaskSignal(SIG_BLOCK);
    holdfast_event event;
    do {
      ASSERT_EQ(holdfast_queue_next(queue_, 0, &event), nullptr);
      holdfast_error_free(event.error);
    } while (event.type != HOLDFAST_EVENT_NONE);
  });
}

TEST_F(CDrivingTest, ForkedChildLeavesTheParentsQueueAlone) {
  Start("a", 1);
  ASSERT_TRUE(HasEvent(kPatience.count()));
  const pid_t child = fork();
  if (child == 0) {
    holdfast_event event;
    const bool refused = holdfast_queue_drive(queue_) == 0 &&
                         Result(holdfast_queue_next(queue_, -1, &event)).code == HOLDFAST_OTHER;
    holdfast_queue_free(queue_);
    _exit(refused ? 0 : 1);
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_TRUE(HasEvent(0));
  EXPECT_THAT(DriveUntilDone(1), Is(HOLDFAST_OK));
}

}  // namespace
}  // namespace holdfast::testing::c_test
