// Lets functions with a fixed signature use std::expected. Not for direct use.
#ifndef HOLDFAST_DETAIL_RETURNED_H_
#define HOLDFAST_DETAIL_RETURNED_H_

#include <concepts>
#include <functional>
#include <type_traits>
#include <utility>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/result.h"

namespace holdfast::detail {

// An absl::StatusOr<T> to which a std::expected<T, absl::Status> converts too.
template <class T>
class Returned : public absl::StatusOr<T> {
 public:
  template <class R>
    requires(!std::same_as<std::remove_cvref_t<R>, Returned> &&
             std::convertible_to<R, absl::StatusOr<T>>)
  Returned(R&& returned)  // NOLINT(google-explicit-constructor)
      : absl::StatusOr<T>(std::forward<R>(returned)) {}

  template <class R>
    requires(!std::same_as<std::remove_cvref_t<R>, Returned> &&
             !std::convertible_to<R, absl::StatusOr<T>> &&
             requires(R& returned) { returned.error(); } &&
             std::convertible_to<ResultOf<R>, absl::StatusOr<T>>)
  Returned(R&& returned)  // NOLINT(google-explicit-constructor)
      : absl::StatusOr<T>(detail::ToResult(std::forward<R>(returned))) {}
};

// A std::function or absl::AnyInvocable that returns an absl::StatusOr<T>. It also accepts a
// function that returns a std::expected<T, absl::Status>.
template <template <class> class Wrapper, class T, class... Args>
class StatusOrFunction : public Wrapper<absl::StatusOr<T>(Args...)> {
  using Base = Wrapper<absl::StatusOr<T>(Args...)>;

 public:
  StatusOrFunction() = default;

  template <class Function>
    requires(!std::same_as<std::remove_cvref_t<Function>, StatusOrFunction> &&
             std::is_convertible_v<Function, Base>)
  StatusOrFunction(Function&& function)  // NOLINT(google-explicit-constructor)
      : Base(std::forward<Function>(function)) {}

  template <class Function>
    requires(!std::same_as<Function, StatusOrFunction> && !std::is_convertible_v<Function, Base> &&
             std::is_invocable_r_v<Returned<T>, Function&, Args...>)
  StatusOrFunction(Function function)  // NOLINT(google-explicit-constructor)
      : Base([function = std::move(function)](Args... args) mutable -> absl::StatusOr<T> {
          return detail::ToResult(std::invoke(function, std::forward<Args>(args)...));
        }) {}
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_RETURNED_H_
