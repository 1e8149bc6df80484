// Recognizes coroutines and futures, without including their headers. Not for direct use.
#ifndef HOLDFAST_DETAIL_COROUTINE_CHECK_H_
#define HOLDFAST_DETAIL_COROUTINE_CHECK_H_

#include <type_traits>

#include "holdfast/detail/standard.h"

namespace holdfast::detail {

template <class Type>
concept OptionalValue = requires(Type& value) { value.has_value(); };

// Types such as folly::Optional have a promise_type too, but their functions run to the end at
// once.
template <class Type>
concept HasPromiseType = requires {
  typename Type::promise_type;
  requires !OptionalValue<Type>;
};

template <class Type>
concept Awaiter = requires(Type& awaiter) { awaiter.await_ready(); };

// What a coroutine returns. Most libraries give such types a promise_type, but Asio does not.
template <class Result>
concept CoroutineResult =
    HasPromiseType<std::remove_cvref_t<Result>> || Awaiter<std::remove_cvref_t<Result>>;

// Such as std::future, std::shared_future and boost::future.
template <class Result>
concept FutureResult = requires(std::remove_cvref_t<Result>& future) {
  future.get();
  future.wait();
  future.valid();
};

// The type inside an absl::StatusOr, a std::optional or a container, or else `Type` itself.
template <class Type>
struct Content {
  using type = Type;
};
template <class Type>
  requires requires { typename Type::value_type; }
struct Content<Type> {
  using type = typename Type::value_type;
};
template <class Type>
using ContentOf = typename Content<std::remove_cvref_t<Type>>::type;

// These also look two levels deep, as into an absl::StatusOr of a vector.
template <class Result>
concept HasCoroutine = CoroutineResult<Result> || CoroutineResult<ContentOf<Result>> ||
                       CoroutineResult<ContentOf<ContentOf<Result>>>;
template <class Result>
concept HasFuture = FutureResult<Result> || FutureResult<ContentOf<Result>> ||
                    FutureResult<ContentOf<ContentOf<Result>>>;

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_COROUTINE_CHECK_H_
