// The result type of users' functions that are stored with a fixed signature. Not for direct use.
#ifndef HOLDFAST_DETAIL_RETURNED_H_
#define HOLDFAST_DETAIL_RETURNED_H_

#include <concepts>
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

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_RETURNED_H_
