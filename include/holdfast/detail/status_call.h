// Calls the functions of jobs and leaders, and turns their results into statuses. Not for direct
// use.
#ifndef HOLDFAST_DETAIL_STATUS_CALL_H_
#define HOLDFAST_DETAIL_STATUS_CALL_H_

#include <concepts>
#include <exception>
#include <stop_token>
#include <system_error>
#include <type_traits>
#include <utility>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/coroutine_check.h"
#include "holdfast/detail/result.h"

namespace holdfast::detail {

// `Argument` is JobRun or Term. Its stop() gives the token for a function that takes only that.
template <class Function, class Argument>
concept TakesWhatIsOffered =
    std::is_invocable_v<Function&, const Argument&> || std::is_invocable_v<Function&> ||
    std::is_invocable_v<Function&, std::stop_token>;

template <class Function, class Argument>
constexpr bool CheckParameters() {
  constexpr bool kFits = TakesWhatIsOffered<Function, Argument>;
  static_assert(kFits,
                "the function must take no arguments, a std::stop_token, or a `const JobRun&` (for "
                "a leader, a `const Term&`). Capture anything else in a lambda");
  return kFits;
}

// The caller owns `stop`, because a coroutine may keep a reference to it.
template <class Function, class Argument>
decltype(auto) CallWithWhatItTakes(Function& function, const Argument& argument,
                                   std::stop_token&& stop) {
  if constexpr (std::is_invocable_v<Function&, const Argument&>) {
    return function(argument);
  } else if constexpr (std::is_invocable_v<Function&>) {
    return function();
  } else {
    return function(std::move(stop));
  }
}

template <class Function, class Argument>
using ReturnedBy = decltype(detail::CallWithWhatItTakes(
    std::declval<Function&>(), std::declval<const Argument&>(), std::stop_token()));

// Such as std::error_code, and the status and result types of other libraries.
template <class Type>
concept ErrorLike =
    std::same_as<Type, absl::StatusCode> || std::same_as<Type, std::errc> ||
    std::same_as<Type, std::exception_ptr> || requires(Type& error) { error.ok(); } ||
    requires(Type& error) { error.error(); } || requires(Type& error) { error.what(); } ||
    requires(Type& error) { error.category().message(error.value()); };

// This also looks into optional values, variants, tuples and containers.
template <class Type>
inline constexpr bool kMayHoldError = ErrorLike<Type>;
template <template <class...> class Template, class... Parts>
inline constexpr bool kMayHoldError<Template<Parts...>> =
    ErrorLike<Template<Parts...>> || (kMayHoldError<Parts> || ...);

template <template <class, auto> class Template, class Element, auto kSize>
inline constexpr bool kMayHoldError<Template<Element, kSize>> = kMayHoldError<Element>;

// Whether a result may hold an error that StatusOfReturned does not see.
template <class Value>
constexpr bool HidesError() {
  if constexpr (std::is_convertible_v<Value, absl::Status>) {
    return false;
  } else if constexpr (kIsExpected<Value>) {
    return kMayHoldError<typename Value::value_type>;
  } else if constexpr (requires(Value& value) { detail::FailureOf(value); }) {
    using Inner = typename Value::value_type;
    return kIsExpected<Inner> ? detail::HidesError<Inner>() : kMayHoldError<Inner>;
  } else {
    return kMayHoldError<Value>;
  }
}

// Returns the function's error, or OK. A value is dropped, unless it may stand for a failure.
template <class Returned>
absl::Status StatusOfReturned(Returned&& returned) {
  using Value = std::remove_cvref_t<Returned>;
  static_assert(!detail::HidesError<Value>(),
                "an error in this result would count as a success: return it as an absl::Status "
                "or in a std::expected, or return nothing to ignore it");
  if constexpr (std::is_convertible_v<Returned, absl::Status>) {
    return std::forward<Returned>(returned);
  } else if constexpr (kIsExpected<Value>) {
    return detail::FailureOf(detail::ToResult(std::forward<Returned>(returned)));
  } else if constexpr (requires { detail::FailureOf(returned); }) {
    return detail::FailureOf(returned);
  } else {
    static_assert(!std::same_as<Value, bool>,
                  "false may mean a failure, or be an ordinary value: return an absl::Status or a "
                  "std::expected if the function can fail, and otherwise return nothing");
    return absl::OkStatus();
  }
}

// Overlapping runs of a job call the same object.
template <class Argument>
using StatusCall = absl::AnyInvocable<absl::Status(const Argument&)>;

template <class Argument, class Function>
StatusCall<Argument> ToStatusCall(Function function) {
  if constexpr (detail::CheckParameters<Function, Argument>()) {
    using Returned = ReturnedBy<Function, Argument>;
    constexpr bool kIsCoroutine =
        HasCoroutine<Returned> && !std::is_convertible_v<Returned, absl::Status>;
    static_assert(!kIsCoroutine,
                  "Scheduler and Leader cannot run a coroutine: use holdfast::CoScheduler from "
                  "holdfast/co_scheduler.h, or holdfast::CoLeader from holdfast/co_leader.h");
    static_assert(!HasFuture<Returned>,
                  "the lock would be released before the future is ready: call its get() inside "
                  "the function");
    return [function = std::move(function)](const Argument& argument) mutable -> absl::Status {
      // These mistakes take this branch too, so that no second error follows.
      if constexpr (std::is_void_v<Returned> || kIsCoroutine || HasFuture<Returned>) {
        static_cast<void>(detail::CallWithWhatItTakes(function, argument, argument.stop()));
        return absl::OkStatus();
      } else {
        return detail::StatusOfReturned(
            detail::CallWithWhatItTakes(function, argument, argument.stop()));
      }
    };
  } else {
    return nullptr;
  }
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_STATUS_CALL_H_
