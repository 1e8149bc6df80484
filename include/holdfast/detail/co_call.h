// Runs the coroutines of CoScheduler and CoLeader. Not for direct use.
#ifndef HOLDFAST_DETAIL_CO_CALL_H_
#define HOLDFAST_DETAIL_CO_CALL_H_

#include <exception>
#include <memory>
#include <type_traits>
#include <utility>

#include "asio/awaitable.hpp"
#include "asio/bind_cancellation_slot.hpp"
#include "asio/co_spawn.hpp"
#include "asio/use_awaitable.hpp"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/async_call.h"
#include "holdfast/detail/stoppable.h"

namespace holdfast::detail {

template <class Function, class Argument>
auto CallWithOrWithout(Function& function, const Argument& argument) {
  if constexpr (std::is_invocable_v<Function&, const Argument&>) {
    return function(argument);
  } else {
    return function();
  }
}

// gcc warns that the frame of this coroutine refers to the user's lambda, which has no linkage.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

template <class Function, class Argument>
asio::awaitable<absl::Status> AwaitStatus(Function& function, const Argument& argument) {
  auto running = CallWithOrWithout(function, argument);
  if constexpr (std::is_same_v<decltype(running), asio::awaitable<void>>) {
    co_await std::move(running);
    co_return absl::OkStatus();
  } else {
    static_assert(
        std::is_same_v<decltype(running), asio::awaitable<absl::Status>>,
        "the function must return asio::awaitable<void> or asio::awaitable<absl::Status>");
    absl::Status result = co_await std::move(running);
    co_return result;
  }
}

#pragma GCC diagnostic pop

// The coroutine is cancelled when the stop() of its argument fires.
template <class Argument, class Function>
AsyncCall<Argument> ToAsyncCall(Function function) {
  return
      [function = std::move(function)](const asio::any_io_executor& strand,
                                       const Argument& argument, Completion<CallEnd> done) mutable {
        auto signal = std::make_unique<StopSignal>(strand, argument.stop());
        const asio::cancellation_slot slot = signal->slot();
        auto on_end = [signal = std::move(signal), done = std::move(done)](
                          std::exception_ptr error, absl::Status status) mutable {
          done({std::move(status), std::move(error)});
        };
        asio::co_spawn(strand, detail::AwaitStatus(function, argument),
                       asio::bind_cancellation_slot(slot, std::move(on_end)));
      };
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_CO_CALL_H_
