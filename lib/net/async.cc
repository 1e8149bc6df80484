#include "net/async.h"

#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <utility>

#include "holdfast/detail/stoppable.h"

namespace holdfast {

namespace net {
namespace {

struct StopWait {
  StopWait(const asio::any_io_executor& strand, std::initializer_list<std::stop_token> tokens)
      : timer(strand, asio::steady_timer::time_point::max()), stop(tokens) {}

  asio::steady_timer timer;
  const AnyStop stop;
  // Its destructor waits for a callback that is still posting on another thread.
  std::optional<std::stop_callback<std::function<void()>>> on_stop;
};

}  // namespace

void AwaitStop(const asio::any_io_executor& strand, std::initializer_list<std::stop_token> tokens,
               absl::AnyInvocable<void()> done, std::optional<std::chrono::milliseconds> limit) {
  const auto wait = std::make_shared<StopWait>(strand, tokens);
  // Steady time has only 292 years.
  if (limit && *limit < std::chrono::years(100)) wait->timer.expires_after(*limit);
  wait->timer.async_wait(
      [wait, done = std::move(done)](const asio::error_code&) mutable { done(); });
  wait->on_stop.emplace(wait->stop.token(), [strand, weak = std::weak_ptr(wait)] {
    asio::post(strand, [weak] {
      if (const auto pending = weak.lock()) pending->timer.cancel();
    });
  });
}

}  // namespace net

detail::StopSignal::StopSignal(const asio::any_io_executor& strand, const std::stop_token& stop)
    : signal_(std::make_shared<asio::cancellation_signal>()) {
  const std::stop_token destroyed = destroyed_.get_token();
  net::AwaitStop(strand, {stop, destroyed}, [destroyed, weak = std::weak_ptr(signal_)] {
    const auto signal = weak.lock();
    if (signal && !destroyed.stop_requested()) signal->emit(asio::cancellation_type::terminal);
  });
}

}  // namespace holdfast
