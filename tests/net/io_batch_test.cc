// Calls of blocking threads that start together.
#include <pthread.h>

#include "net/suite.h"

namespace holdfast::testing::io_batch_test {
namespace {

using detail::IoThread;

std::atomic<bool> stalls = false;
std::atomic<bool> stalled = false;

void Stall(int /*signal*/) {
  stalled = true;
  while (stalls) sched_yield();
}

// Adds its name to `log` when it is destroyed.
auto NewLock(std::string& log) {
  return std::shared_ptr<void>(nullptr, [&log](void*) { log += "destructor "; });
}

// Three threads are answered together, and one of them does not get a processor.
class IoBatchTest : public ::testing::Test {
 protected:
  void SetUp() override {
    thread_->Stay();
    for (std::jthread& caller : callers_) {
      caller = std::jthread([this] {
        Call([this](auto handler) {
          handlers_.emplace_back(handler);
          ++started_;
        });
      });
    }
    ASSERT_TRUE(Eventually([&] { return started_ == 3; }));
    stalls = true;
    stalled = false;
    struct sigaction action = {};
    action.sa_handler = Stall;
    sigaction(SIGUSR1, &action, &old_action_);
    pthread_kill(callers_[0].native_handle(), SIGUSR1);
    ASSERT_TRUE(Eventually([] { return stalled.load(); }));
  }
  void TearDown() override {
    stalls = false;
    for (std::jthread& caller : callers_) caller = {};
    sigaction(SIGUSR1, &old_action_, nullptr);
  }

  template <class Start>
  void Call(Start start) {
    EXPECT_TRUE(thread_->Await<absl::Status>(start).ok());
  }
  // Runs `then` in the loop, right after the threads were woken.
  void AnswerAll(const std::function<void()>& then) {
    asio::post(thread_->io(), [this, then] {
      for (const auto& handler : handlers_) handler(absl::OkStatus());
      // This wakes them. A later handler could be too late, because the hold lasts only 1 ms.
      thread_->io().poll();
      then();
    });
  }

  std::shared_ptr<IoThread> thread_ = IoThread::Start().value();

 private:
  std::vector<std::function<void(absl::Status)>> handlers_;
  std::atomic<int> started_ = 0;
  std::vector<std::jthread> callers_ = std::vector<std::jthread>(3);
  struct sigaction old_action_ = {};
};

TEST_F(IoBatchTest, AReleaseIsHeldBackButDoesNotWaitForTheStalledThread) {
  std::string log;
  std::atomic<bool> woken = false;
  AnswerAll([&] {
    thread_->LetGo(NewLock(log));
    log += "woken ";
    woken = true;
  });
  ASSERT_TRUE(Eventually([&] { return woken.load(); }));
  Call([&](auto handler) {
    log += "call";
    handler(absl::OkStatus());
  });
  EXPECT_EQ(log, "woken destructor call");
}

}  // namespace
}  // namespace holdfast::testing::io_batch_test
