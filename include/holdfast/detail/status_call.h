// Functions of users that may take an argument, and may return a status. Not for direct use.
#ifndef HOLDFAST_DETAIL_STATUS_CALL_H_
#define HOLDFAST_DETAIL_STATUS_CALL_H_

#include <functional>
#include <type_traits>
#include <utility>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/coroutine_check.h"

namespace holdfast::detail {

template <class Argument>
using StatusCall = std::function<absl::Status(const Argument&)>;

// `function` takes a `const Argument&` or nothing, and returns void or absl::Status.
template <class Argument, class Function>
StatusCall<Argument> ToStatusCall(Function function) {
  return [function = std::move(function)](const Argument& argument) mutable -> absl::Status {
    const auto call = [&]() -> decltype(auto) {
      if constexpr (std::is_invocable_v<Function&, const Argument&>) {
        return function(argument);
      } else {
        return function();
      }
    };
    using Result = decltype(call());
    constexpr bool kIsCoroutine =
        CoroutineResult<Result> && !std::is_convertible_v<Result, absl::Status>;
    static_assert(!kIsCoroutine,
                  "Scheduler and Leader cannot run a coroutine: use holdfast::CoScheduler from "
                  "holdfast/co_scheduler.h, or holdfast::CoLeader from holdfast/co_leader.h");
    static_assert(!FutureResult<Result>,
                  "the lock would be released before the future is ready: call its get() inside "
                  "the function");
    // These mistakes take this branch too, so that no second error follows.
    if constexpr (std::is_void_v<Result> || kIsCoroutine || FutureResult<Result>) {
      static_cast<void>(call());
      return absl::OkStatus();
    } else {
      return call();
    }
  };
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_STATUS_CALL_H_
