// Recognizes coroutines, without including Asio or <coroutine>. Not for direct use.
#ifndef HOLDFAST_DETAIL_COROUTINE_CHECK_H_
#define HOLDFAST_DETAIL_COROUTINE_CHECK_H_

#include <functional>
#include <type_traits>
#include <utility>

#include "holdfast/detail/standard.h"

namespace holdfast::detail {

template <class Type>
concept OptionalValue = requires(Type& value) {
  value.has_value();
};

// Types such as folly::Optional have a promise_type too, but their functions run to the end at
// once.
template <class Type>
concept HasPromiseType = requires {
  typename Type::promise_type;
  requires !OptionalValue<Type>;
};

template <class Type>
concept Awaiter = requires(Type& awaiter) {
  awaiter.await_ready();
};

// What a coroutine returns. Most libraries give such types a promise_type, but Asio does not.
template <class Result>
concept CoroutineResult =
    HasPromiseType<std::remove_cvref_t<Result>> || Awaiter<std::remove_cvref_t<Result>>;

// These give the type that a function returns, unless that depends on the arguments, as it may for
// a generic lambda. They are only for decltype. Unlike std::function, they accept a result type
// that is still incomplete.
template <class Result, class... Args>
Result DeclaredResultOf(Result (*)(Args...));
template <class Result, class Class, class... Args>
Result DeclaredResultOf(Result (Class::*)(Args...));
template <class Result, class Class, class... Args>
Result DeclaredResultOf(Result (Class::*)(Args...) const);
template <class Function>
auto DeclaredResultOf(const Function&) -> decltype(detail::DeclaredResultOf(&Function::operator()));

template <class Function>
concept DeclaredCoroutine = CoroutineResult<decltype(detail::DeclaredResultOf(
    std::declval<std::unwrap_reference_t<Function>>()))>;

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_COROUTINE_CHECK_H_
