// What a user's function returns, as Holdfast sees it and passes it on. Not for direct use.
#ifndef HOLDFAST_DETAIL_RESULT_H_
#define HOLDFAST_DETAIL_RESULT_H_

#include <concepts>
#include <exception>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <version>

#if defined(__cpp_lib_expected)
#include <expected>
#endif

#include "holdfast/detail/abseil.h"

namespace holdfast::detail {

template <class Type>
inline constexpr bool kIsExpected = false;

// The type R, extended by the errors of the lock.
template <class R>
struct WithErrors {
  using type = absl::StatusOr<R>;
};
template <>
struct WithErrors<void> {
  using type = absl::Status;
};
template <>
struct WithErrors<absl::Status> {
  using type = absl::Status;
};
template <class R>
struct WithErrors<absl::StatusOr<R>> {
  using type = absl::StatusOr<R>;
};

#if defined(__cpp_lib_expected)
template <class T, class E>
inline constexpr bool kIsExpected<std::expected<T, E>> = true;

template <class T>
struct WithErrors<std::expected<T, absl::Status>> {
  using type = std::conditional_t<std::is_void_v<T>, absl::Status, absl::StatusOr<T>>;
};

// A lambda that always fails, and declares no return type, returns a std::unexpected.
template <class E>
struct WithErrors<std::unexpected<E>> : WithErrors<std::expected<void, E>> {};
#endif

template <class R>
using ResultOf = typename WithErrors<std::remove_cvref_t<R>>::type;

template <class Type>
concept ExpectedWithStatus =
    kIsExpected<Type> && std::same_as<typename Type::error_type, absl::Status>;

// Converts what a function has returned.
template <class R>
ResultOf<R> ToResult(R&& returned) {
  using Returned = std::remove_cvref_t<R>;
  if constexpr (ExpectedWithStatus<Returned>) {
    if (!returned.has_value()) {
      if (!returned.error().ok()) return std::forward<R>(returned).error();
      return absl::InternalError("the function returned std::unexpected with an OK status");
    }
    if constexpr (std::is_void_v<typename Returned::value_type>) {
      return absl::OkStatus();
    } else {
      return ResultOf<R>(absl::in_place, *std::forward<R>(returned));
    }
  } else if constexpr (kIsExpected<Returned>) {
    return ResultOf<R>(absl::in_place, std::forward<R>(returned));
  } else {
    return std::forward<R>(returned);
  }
}

#if defined(__cpp_lib_expected)
template <class E>
ResultOf<std::unexpected<E>> ToResult(std::unexpected<E> returned) {
  return detail::ToResult(std::expected<void, E>(std::move(returned)));
}
#endif

inline const absl::Status& StatusOf(const absl::Status& result) { return result; }
template <class R>
const absl::Status& StatusOf(const absl::StatusOr<R>& result) {
  return result.status();
}

// Returns "" if there is no exception, or it has no text.
std::string TextOfException(const std::exception_ptr& thrown);

// Returns the text of an error of any type, as far as it has one.
template <class Error>
std::string TextOfError(const Error& error) {
  if constexpr (std::is_convertible_v<const Error&, std::string_view>) {
    if constexpr (std::is_pointer_v<Error>) {
      if (error == nullptr) return "";
    }
    return std::string(std::string_view(error));
  } else if constexpr (requires { std::string(error.message()); }) {
    return std::string(error.message());
  } else if constexpr (requires { std::string(error.what()); }) {
    return std::string(error.what());
  } else if constexpr (std::same_as<Error, std::exception_ptr>) {
    return TextOfException(error);
  } else if constexpr (std::is_integral_v<Error> || std::is_enum_v<Error>) {
    return "error " + std::to_string(static_cast<long long>(error));
  } else {
    return "";
  }
}

// Returns OK if the function has succeeded. The error in a std::expected becomes kUnknown.
inline absl::Status FailureOf(const absl::Status& result) { return result; }
template <class R>
absl::Status FailureOf(const absl::StatusOr<R>& result) {
  if constexpr (kIsExpected<R>) {
    if (result.ok() && !result->has_value()) {
      if constexpr (ExpectedWithStatus<R>) {
        if (!result->error().ok()) return result->error();
      }
      const std::string text = detail::TextOfError(result->error());
      return absl::UnknownError(text.empty() ? "the function returned std::unexpected" : text);
    }
  }
  return result.status();
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_RESULT_H_
