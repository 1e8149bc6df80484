// The operation that completes when a lock is over.
#include "server/lock/async_runs.h"

namespace holdfast::testing::wait_lost_test {
namespace {

using namespace asio::experimental::awaitable_operators;

class WaitLostTest : public AsyncRuns {
 protected:
  Lock Take(const std::string& name, std::chrono::milliseconds ttl = 30s) {
    return Await(client_->Acquire(name, {.ttl = ttl, .wait = kPatience, .auto_extend = false},
                                  asio::use_future))
        .value();
  }
};

asio::awaitable<absl::Status> WorkUnder(const Lock& lock, asio::awaitable<void> work) {
  const auto first = co_await (std::move(work) || lock.WaitLost(asio::use_awaitable));
  co_return first.index() == 0 ? absl::OkStatus() : std::get<1>(first);
}

asio::awaitable<void> Ask(const Client& client) {
  (co_await client.Nodes(asio::use_awaitable)).IgnoreError();
}

TEST_F(WaitLostTest, TheLossCancelsTheWorkAndTheEndOfTheWorkCancelsTheWait) {
  const Lock kept = Take("kept"), expiring = Take("expiring", 1s);
  EXPECT_THAT(Await(Spawn(WorkUnder(kept, Ask(*client_)))), IsOk());
  EXPECT_TRUE(IsLost(Await(Spawn(WorkUnder(expiring, WorkForEver())))));
  EXPECT_TRUE(IsLost(Await(expiring.WaitLost(asio::use_future)))) << "it is over already";
  EXPECT_GT(kept.valid_for(), 0s);
}

TEST_F(WaitLostTest, EachEndOfTheLockCompletesAllWaits) {
  const std::function<void(std::optional<Lock>&)> ends[] = {
      [](auto& lock) { lock.reset(); },
      [](auto& lock) { lock->Release([](const absl::Status&) {}); },
      [](auto& lock) { lock->Detach(); }};  // Last, because the name stays taken.
  for (const auto& end : ends) {
    std::optional<Lock> lock = Take("a");
    auto one = lock->WaitLost(asio::use_future), two = lock->WaitLost(asio::use_future);
    EXPECT_EQ(one.wait_for(10ms), std::future_status::timeout);
    end(lock);
    EXPECT_TRUE(IsLost(Await(std::move(one))) && IsLost(Await(std::move(two))));
  }
}

TEST_F(WaitLostTest, ACancelledWaitSaysSo) {
  const Lock lock = Take("a");
  asio::cancellation_signal signal;
  const auto strand = asio::make_strand(*io_);
  std::promise<absl::Status> end;
  asio::post(strand, [&] {
    const auto keep = [&end](const absl::Status& status) { end.set_value(status); };
    lock.WaitLost(asio::bind_cancellation_slot(signal.slot(), asio::bind_executor(strand, keep)));
    signal.emit(asio::cancellation_type::total);
  });
  EXPECT_THAT(Await(end.get_future()), StatusIs(absl::StatusCode::kCancelled));
  StopThreads();  // They may still use `signal` and `end`.
}

TEST_F(WaitLostTest, TheContextMayBeDestroyedDuringTheWait) {
  std::optional<Lock> lock = Take("a", 1s);
  auto handler_state = std::make_shared<int>();
  const std::weak_ptr<int> weak = handler_state;
  lock->WaitLost([kept = std::move(handler_state)](const absl::Status&) {});
  StopThreads();
  lock.reset();
  DestroyContext();
  EXPECT_TRUE(weak.expired());
}

#if !defined(HOLDFAST_TSAN)
TEST_F(WaitLostTest, InAForkedChildTheLockIsOver) {
  const Lock lock = Take("a");
  StopThreads();
  const pid_t child = fork();
  if (child == 0) {
    lock.WaitLost([](const absl::Status& status) { _exit(IsLost(status) ? 0 : 1); });
    io_->restart();
    io_->run_for(kPatience);
    _exit(2);
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
}
#endif

}  // namespace
}  // namespace holdfast::testing::wait_lost_test
