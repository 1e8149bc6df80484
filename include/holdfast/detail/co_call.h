// Runs the coroutines of CoScheduler and CoLeader. Not for direct use.
#ifndef HOLDFAST_DETAIL_CO_CALL_H_
#define HOLDFAST_DETAIL_CO_CALL_H_

#include <exception>
#include <memory>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "holdfast/detail/standard.h"
// Asio comes second, because its error under an old standard says less.
#include "asio/awaitable.hpp"
#include "asio/bind_cancellation_slot.hpp"
#include "asio/co_spawn.hpp"
#include "asio/use_awaitable.hpp"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/async_call.h"
#include "holdfast/detail/status_call.h"
#include "holdfast/detail/stoppable.h"

namespace holdfast::detail {

template <class Type>
inline constexpr bool kIsPlainAwaitable = false;
template <class Value>
inline constexpr bool kIsPlainAwaitable<asio::awaitable<Value>> = true;

template <class Function, class Argument>
asio::awaitable<absl::Status> AwaitStatus(Function& function, const Argument& argument) {
  using Returned = std::remove_cvref_t<ReturnedBy<Function, Argument>>;
  static_assert(kIsPlainAwaitable<Returned>,
                "the function must return an asio::awaitable. For a function that is no coroutine, "
                "use holdfast::Scheduler or holdfast::Leader");
  if constexpr (kIsPlainAwaitable<Returned>) {
    using Value = typename Returned::value_type;
    static_assert(
        std::is_convertible_v<Value, absl::Status> || !(HasCoroutine<Value> || HasFuture<Value>),
        "the lock would be released before the returned work has ended: await it inside "
        "the function");
    std::stop_token stop = argument.stop();
    if constexpr (std::is_void_v<Value>) {
      co_await detail::CallWithWhatItTakes(function, argument, std::move(stop));
    } else {
      co_return detail::StatusOfReturned(
          co_await detail::CallWithWhatItTakes(function, argument, std::move(stop)));
    }
  }
  co_return absl::OkStatus();
}

// The coroutine is cancelled when the stop() of its argument fires.
template <class Argument, class Function>
AsyncCall<Argument> ToAsyncCall(Function function) {
  if constexpr (detail::CheckParameters<Function, Argument>()) {
    return [function = std::move(function)](const asio::any_io_executor& strand,
                                            const Argument& argument,
                                            Completion<CallEnd> done) mutable {
      auto signal = std::make_unique<StopSignal>(strand, argument.stop());
      const asio::cancellation_slot slot = signal->slot();
      auto on_end = [signal = std::move(signal), done = std::move(done)](
                        std::exception_ptr error, absl::Status status) mutable {
        done({std::move(status), std::move(error)});
      };
      asio::co_spawn(strand, detail::AwaitStatus(function, argument),
                     asio::bind_cancellation_slot(slot, std::move(on_end)));
    };
  } else {
    return nullptr;
  }
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_CO_CALL_H_
