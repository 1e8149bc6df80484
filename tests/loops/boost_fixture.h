// What the tests of holdfast/sync/boost_asio.h share.
#ifndef HOLDFAST_TESTS_LOOPS_BOOST_FIXTURE_H_
#define HOLDFAST_TESTS_LOOPS_BOOST_FIXTURE_H_

// This comes first, to show that it needs no other header.
#include "holdfast/sync/boost_asio.h"
//
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/io_context_strand.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/use_future.hpp>

#include "loops/fixture.h"

namespace holdfast::testing::boost_test {

namespace io = ::boost::asio;

inline io::awaitable<void> Pause(std::chrono::milliseconds time) {
  io::steady_timer timer(co_await io::this_coro::executor, time);
  co_await timer.async_wait(io::use_awaitable);
}

class BoostTest : public EventLoopTest {
 protected:
  BoostClient Locks() { return {loop_->get_executor(), *client_}; }

  // Runs the loop until it has no work, which pending calls must count as.
  void RunLoop() {
    loop_->restart();
    loop_->run_for(kLongWait);
  }

  // Runs the handlers that are ready.
  void Poll() {
    loop_->restart();
    loop_->poll();
  }

  bool RunUntil(const std::function<bool()>& done) {
    return Eventually([&] {
      Poll();
      return done();
    });
  }

  // Runs `coroutine` to its end, and returns its result or throws its exception.
  template <class Result>
  Result Run(io::awaitable<Result> coroutine) {
    std::future<Result> result = io::co_spawn(*loop_, std::move(coroutine), io::use_future);
    RunLoop();
    return Await(std::move(result));
  }

  std::optional<BlockingClient> client_ = Connect();
  io::cancellation_signal signal_;
  std::optional<io::io_context> loop_{std::in_place};
};

}  // namespace holdfast::testing::boost_test

#endif  // HOLDFAST_TESTS_LOOPS_BOOST_FIXTURE_H_
