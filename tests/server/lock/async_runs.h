// A Client on an executor with several threads, for operations that last until they are stopped.
#ifndef HOLDFAST_TESTS_SERVER_LOCK_ASYNC_RUNS_H_
#define HOLDFAST_TESTS_SERVER_LOCK_ASYNC_RUNS_H_

#include <asio/strand.hpp>

#include "server/suite.h"

namespace holdfast::testing {

// Ends only by a cancellation, with an exception.
inline asio::awaitable<void> WorkForEver() {
  asio::steady_timer timer(co_await asio::this_coro::executor, std::chrono::hours(1));
  co_await timer.async_wait(asio::use_awaitable);
}

class AsyncRuns : public ::testing::Test {
 protected:
  AsyncRuns() {
    for (int i = 0; i < 3; ++i) threads_.emplace_back([this] { io_->run(); });
  }
  // The threads end only if no operation has left work behind.
  ~AsyncRuns() override {
    client_.reset();
    threads_.clear();
  }

  template <class T>
  static T Await(std::future<T> result) {
    if (result.wait_for(kPatience) == std::future_status::ready) return result.get();
    ADD_FAILURE() << "the operation does not complete";
    std::abort();
  }
  template <class T>
  std::future<T> Spawn(asio::awaitable<T> coroutine) {
    return asio::co_spawn(asio::make_strand(*io_), std::move(coroutine), asio::use_future);
  }

  // Lets no handler run any more.
  void StopThreads() {
    io_->stop();
    threads_.clear();
  }
  void DestroyContext() {
    client_.reset();
    io_.reset();
  }
  void Steal(const std::string& name) {
    for (const auto& node : nodes_) node->Command({"SET", "lock:" + name, "thief", "PX", "1000"});
  }

  Nodes nodes_{3};
  BlockingClient other_ = NewClient(nodes_, "bob");
  std::unique_ptr<asio::io_context> io_ = std::make_unique<asio::io_context>();
  std::optional<Client> client_ =
      Client::Create(io_->get_executor(),
                     {.nodes = nodes_.urls(), .owner = "alice", .command_timeout = kPatientTimeout})
          .value();

 private:
  std::vector<std::jthread> threads_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SERVER_LOCK_ASYNC_RUNS_H_
