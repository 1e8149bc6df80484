// Calls of functions under a lock, for Atomize, RunOnce and their Co variants. Not for direct use.
#ifndef HOLDFAST_DETAIL_HELD_CALL_H_
#define HOLDFAST_DETAIL_HELD_CALL_H_

#include <functional>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/coroutine_check.h"
#include "holdfast/detail/result.h"
#include "holdfast/detail/thread_hold.h"
#include "holdfast/detail/ttl.h"
#include "holdfast/held.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast::detail {

template <class Function, class... Args>
decltype(auto) CallHeld(const Function& function, const Held& held, Args&&... args) {
  if constexpr (std::is_invocable_v<const Function&, const Held&, Args...>) {
    return std::invoke(function, held, std::forward<Args>(args)...);
  } else {
    static_assert(
        std::is_invocable_v<const Function&, Args...>,
        "the function must be callable, as const, with the arguments of the call, with or "
        "without a `const Held&` in front of them");
    return std::invoke(function, std::forward<Args>(args)...);
  }
}

template <class Function, class... Args>
using CallReturns = decltype(CallHeld(std::declval<const Function&>(), std::declval<const Held&>(),
                                      std::declval<Args>()...));

template <class Function, class... Args>
using HeldResult = ResultOf<CallReturns<Function, Args...>>;

template <class Result, class Function, class... Args>
Result CallForResult(const Function& function, const Held& held, Args&&... args) {
  if constexpr (std::is_void_v<CallReturns<Function, Args...>>) {
    CallHeld(function, held, std::forward<Args>(args)...);
    return absl::OkStatus();
  } else {
    return detail::ToResult(CallHeld(function, held, std::forward<Args>(args)...));
  }
}

template <class Function>
concept JobFunction = std::is_invocable_v<Function, const Held&> || std::is_invocable_v<Function>;

// How RunOnce keeps its argument. A function that needs no change is copied or moved, so that its
// run cannot affect it. Others are called in place if that is possible.
template <class Function, class Copy = std::decay_t<Function>>
using KeptFunction =
    std::conditional_t<JobFunction<const Copy&> && std::is_constructible_v<Copy, Function>,
                       const Copy, std::conditional_t<JobFunction<Function&>, Function&&, Copy>>;

// Calls the function of RunOnce. There is only one call, so it may change or consume the function.
template <class Function>
decltype(auto) CallOnce(Function& function, const Held& held) {
  using Called = std::conditional_t<JobFunction<Function&>, Function&, Function&&>;
  static_assert(JobFunction<Called>, "the function must take no arguments, or a `const Held&`");
  if constexpr (std::is_invocable_v<Called, const Held&>) {
    return std::invoke(static_cast<Called>(function), held);
  } else if constexpr (std::is_invocable_v<Called>) {
    return std::invoke(static_cast<Called>(function));
  }
}

// Returns the result of a user's function as its wrapper may pass it on. The errors that would mean
// that the function has not run are replaced (see GetInnerLockError).
absl::Status AsResultOfFunction(absl::Status result);
template <class R>
absl::StatusOr<R> AsResultOfFunction(absl::StatusOr<R> result) {
  if (result.ok()) return result;
  return AsResultOfFunction(std::move(result).status());
}

// The loss of the lock replaces a success, but never the function's own error.
template <class Result>
Result UnlessLost(absl::Status lost, Result result) {
  if (!lost.ok() && detail::FailureOf(result).ok()) return lost;
  return detail::AsResultOfFunction(std::move(result));
}

// Returns what `holdfast jobs` shows of a run with this result.
std::string OutcomeOf(const absl::Status& result);
template <class R>
std::string OutcomeOf(const absl::StatusOr<R>& result) {
  return OutcomeOf(detail::FailureOf(result));
}

// Returns an error if `release`, the result of a release, says that the lock was lost. The error
// says that the function did not run under the lock until its end. Otherwise returns OK.
absl::Status LossOf(const std::string& name, const absl::Status& release);

inline absl::Status CancelledBeforeCall() {
  return absl::CancelledError("cancelled before the function was called");
}

struct FixedChannel {
  template <class... Args>
  const Names& operator()(const Args&...) const {
    return names;
  }

  Names names;
};

// Returns the function that gives the names for each call.
template <class Channel>
auto ToChannel(Channel channel) {
  if constexpr (std::is_convertible_v<Channel, Names>) {
    return FixedChannel{std::move(channel)};
  } else {
    return channel;
  }
}

// Returns the names that a call with `args` locks.
template <class Channel, class... Args>
Names NamesOfCall(const Channel& channel, const Args&... args) {
  constexpr bool kReturnsNames = std::is_constructible_v<Names, decltype(channel(args...))>;
  static_assert(kReturnsNames,
                "the function that names the lock must return a string or a "
                "std::vector<std::string>, such as `\"order:\" + std::to_string(id)`");
  if constexpr (kReturnsNames) {
    return Names(channel(args...));
  } else {
    return "";  // Prevents a second error.
  }
}

template <class AnyClient, class Channel, class Function>
struct Decoration {
  AnyClient client;
  AcquireOptions options;
  Channel channel;
  Function function;
  bool release_in_background = false;
};

template <class Result, class State, class... Args>
Result CallAndFinish(const State& state, BlockingLock& lock, Args&&... args) {
  const ThreadHold hold(state.client, lock, state.options);
  const Held held(lock);
  Result result = detail::CallForResult<Result>(state.function, held, std::forward<Args>(args)...);
  if (state.options.firing) lock.SetOutcome(detail::OutcomeOf(result));
  const absl::Status released = Finish(lock, state.release_in_background);
  return detail::UnlessLost(LossOf(lock.name(), released), std::move(result));
}

// One call of an Atomized, or of RunOnce.
template <class Channel, class Function, class... Args>
HeldResult<Function, Args...> CallUnderLock(
    const Decoration<BlockingClient, Channel, Function>& state, const std::stop_token& cancel,
    Args&&... args) {
  static_assert(!HasCoroutine<CallReturns<Function, Args...>>,
                "the lock would be released before the coroutine has run: use holdfast::CoAtomize "
                "(holdfast/co_atomize.h) or holdfast::CoRunOnce (holdfast/co_schedule.h). For "
                "Boost.Asio, both are in holdfast/sync/boost_asio.h");
  static_assert(!HasFuture<CallReturns<Function, Args...>>,
                "the lock would be released before the future is ready: call its get() inside the "
                "function, or pass the call of Atomize or RunOnce to std::async. For work that "
                "needs no lock, return the future inside a struct");
  using Result = HeldResult<Function, Args...>;
  const Names names = detail::NamesOfCall(state.channel, args...);
  absl::StatusOr<BlockingLock> lock = AcquireForThread(state.client, names, state.options, cancel);
  if (!lock.ok()) return lock.status();
#if defined(__cpp_exceptions)
  try {
    return detail::CallAndFinish<Result>(state, *lock, std::forward<Args>(args)...);
  } catch (...) {
    if (state.options.firing) lock->SetOutcome("exception");
    Finish(*lock, state.release_in_background).IgnoreError();
    throw;
  }
#else
  return detail::CallAndFinish<Result>(state, *lock, std::forward<Args>(args)...);
#endif
}

template <class Limits>
AcquireOptions ToAcquire(const Limits& limits) {
  const TtlTerms terms = {
      .ttl = limits.ttl, .is_default = limits.ttl == Limits{}.ttl, .max_hold = limits.max_hold};
  return {.ttl = ResolveTtl(terms),
          .wait = limits.wait,
          .retry_delay = limits.retry_delay,
          .retry_jitter = limits.retry_jitter,
          .max_hold = limits.max_hold,
          .shared = limits.shared,
          .max_holders = limits.max_holders,
          .keep_for = limits.keep_for};
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_HELD_CALL_H_
