// Wraps a function so that each of its calls runs under a lock.
//
//   auto place = holdfast::Atomize(client, "orders", {.wait = 5s},
//                                  [&](const holdfast::Held& held, int order) { …; return id; });
//   absl::StatusOr<int> placed = place(42);
//
// "orders" is the lock's name, and the limits after it are optional. If the name depends on the
// arguments, pass a function that returns it:
//
//   auto ship = holdfast::Atomize(
//       client, [](int order) { return "order:" + std::to_string(order); }, {.ttl = 10s},
//       [&](int order) { … });
//
// For a coroutine, use CoAtomize (holdfast/co_atomize.h, or holdfast/sync/boost_asio.h for
// Boost.Asio). A function that returns a coroutine or a future does not compile with Atomize,
// because its work would run after the release. Call the future's get() inside the function. If you
// start work on purpose that needs no lock, return its future inside a struct.
#ifndef HOLDFAST_SYNC_ATOMIZE_H_
#define HOLDFAST_SYNC_ATOMIZE_H_

#include <chrono>
#include <concepts>
#include <memory>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/always_false.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/held.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

namespace holdfast {

// The lock options for Atomize and CoAtomize, which follow the lock's name.
//
// The members mean the same as in AcquireOptions, but `ttl` and `wait` are 5 s by default. The lock
// is extended automatically while the function runs, up to `max_hold`.
struct AtomizeLimits {
  // The lock's TTL, which is how long the lock stays taken if this process crashes. The range is
  // 10 ms to `ClientOptions::max_ttl`. The function may run for longer than the TTL, because the
  // lock is extended automatically.
  std::chrono::milliseconds ttl{5'000};
  // How long each call waits for the lock, up to kWaitForever. With 0, the call tries only once. If
  // the lock stays busy, the function is not called, and the call returns an error for which
  // IsHeldByOther() is true.
  std::chrono::milliseconds wait{5'000};
  // The longest time for which one call holds the lock. After that, the lock is lost even if the
  // function is still running. 0 means no limit, so a function that hangs locks out all other
  // processes.
  std::chrono::milliseconds max_hold{0};
  // The pause between two attempts to acquire the lock, 1 ms to 1 h. A call normally waits in a
  // queue in Redis instead of polling. So this pause applies only while too few servers reply, or
  // if the call cannot use the queue, for example because ACL permissions are missing
  // (`AcquireOptions::fair` lists the cases).
  std::chrono::milliseconds retry_delay = AcquireOptions{}.retry_delay;
  // The largest random time that is added to or subtracted from each `retry_delay`.
  std::chrono::milliseconds retry_jitter = AcquireOptions{}.retry_jitter;
  // Whether each call takes a read lock, which other readers may hold at the same time. This option
  // cannot be combined with `max_holders`.
  bool shared = false;
  // If not 0, the lock is a semaphore with this many permits, and each call takes one permit. All
  // callers that use the same lock name must pass the same number, which is at most 1,000
  // (kMaxPermits).
  int max_holders = 0;
  // Whether a call returns without waiting for Redis to confirm the release, which saves a round
  // trip. The drawback is that a call can succeed although its lock was lost, because the call
  // reports only a loss that the client already knows of. Also, `Held::lost()` may fire after the
  // call has returned. To learn of releases that fail, use `Observer::OnReleased` or
  // `Stats::release_failed`.
  //
  // The same client can acquire the lock again immediately. Other clients may find it held for a
  // moment, so they should set `wait`. A normal exit waits for the release, but if the process ends
  // abruptly, the lock may stay taken until its TTL runs out.
  bool release_in_background = false;
  // If not 0, the lock stays taken for this long after it was acquired, even if the function
  // returns earlier. Together with `wait = 0ms`, this lets the function run at most once in that
  // time. The range is 10 ms to 30 days.
  // Limits: this option cannot be combined with `shared` or `max_holders`. If Redis loses its data,
  //   the lock ends early.
  std::chrono::milliseconds keep_for{0};
};

// The lock's name and options for Atomize and CoAtomize, in one struct. The name is `channel`. The
// other members are the same as in AtomizeLimits.
struct AtomizeOptions {
  // The name of the lock. With several names, as in `.channel = {"stock", "orders"}`, a call locks
  // all of them or none. If you do not set this option, the name is "default", so all functions
  // that are wrapped without a name share one lock.
  Names channel = "default";
  // The lock's TTL, which is how long the lock stays taken if this process crashes. The range is
  // 10 ms to `ClientOptions::max_ttl`. The function may run for longer than the TTL, because the
  // lock is extended automatically.
  std::chrono::milliseconds ttl = AtomizeLimits{}.ttl;
  // How long each call waits for the lock, up to kWaitForever. With 0, the call tries only once. If
  // the lock stays busy, the function is not called, and the call returns an error for which
  // IsHeldByOther() is true.
  std::chrono::milliseconds wait = AtomizeLimits{}.wait;
  // The longest time for which one call holds the lock. After that, the lock is lost even if the
  // function is still running. 0 means no limit, so a function that hangs locks out all other
  // processes.
  std::chrono::milliseconds max_hold{0};
  // The pause between two attempts to acquire the lock, 1 ms to 1 h. A call normally waits in a
  // queue in Redis instead of polling. So this pause applies only while too few servers reply, or
  // if the call cannot use the queue, for example because ACL permissions are missing
  // (`AcquireOptions::fair` lists the cases).
  std::chrono::milliseconds retry_delay = AtomizeLimits{}.retry_delay;
  // The largest random time that is added to or subtracted from each `retry_delay`.
  std::chrono::milliseconds retry_jitter = AtomizeLimits{}.retry_jitter;
  // Whether each call takes a read lock, which other readers may hold at the same time. This option
  // cannot be combined with `max_holders`.
  bool shared = false;
  // If not 0, the lock is a semaphore with this many permits, and each call takes one permit. All
  // callers that use the same lock name must pass the same number, which is at most 1,000
  // (kMaxPermits).
  int max_holders = 0;
  // Whether a call returns without waiting for Redis to confirm the release, which saves a round
  // trip. The drawback is that a call can succeed although its lock was lost, because the call
  // reports only a loss that the client already knows of. Also, `Held::lost()` may fire after the
  // call has returned. To learn of releases that fail, use `Observer::OnReleased` or
  // `Stats::release_failed`.
  //
  // The same client can acquire the lock again immediately. Other clients may find it held for a
  // moment, so they should set `wait`. A normal exit waits for the release, but if the process ends
  // abruptly, the lock may stay taken until its TTL runs out.
  bool release_in_background = false;
  // If not 0, the lock stays taken for this long after it was acquired, even if the function
  // returns earlier. Together with `wait = 0ms`, this lets the function run at most once in that
  // time. The range is 10 ms to 30 days.
  // Limits: this option cannot be combined with `shared` or `max_holders`. If Redis loses its data,
  //   the lock ends early.
  std::chrono::milliseconds keep_for{0};

  // Copies all members except `channel` into an AtomizeLimits. This lets you pass an
  // AtomizeOptions, such as `Config::atomize`, to an Atomize or CoAtomize that gets the lock's name
  // as a separate argument. `channel` is then ignored.
  operator AtomizeLimits() const {  // NOLINT(google-explicit-constructor)
    return {.ttl = ttl,
            .wait = wait,
            .max_hold = max_hold,
            .retry_delay = retry_delay,
            .retry_jitter = retry_jitter,
            .shared = shared,
            .max_holders = max_holders,
            .release_in_background = release_in_background,
            .keep_for = keep_for};
  }
};

// The function object that Atomize returns. Each call acquires a lock, runs your function, and
// releases the lock. Copies of an Atomized share your function.
// Threads: several threads may call an Atomized at once. Calls that lock different names run in
//   parallel, so the function must be callable as const.
template <class Function, class Channel>
class Atomized {
 public:
  // Wraps `function` so that it runs under a lock. You do not normally need this constructor: call
  // Atomize, which deduces the template arguments.
  Atomized(BlockingClient client, Channel channel, const AcquireOptions& options, Function function,
           bool release_in_background = false)
      : state_(std::make_shared<const State>(State{std::move(client), options, std::move(channel),
                                                   std::move(function), release_in_background})) {}

  // Acquires the lock, calls your function with `args`, and releases the lock. Your function may
  // have an extra first parameter of type `const Held&`. Holdfast fills it in, so that the function
  // can get the fencing token and check whether the lock is still held.
  // Result: what your function returns. An absl::Status or absl::StatusOr is returned as it is,
  //   void becomes absl::Status, and any other type R becomes absl::StatusOr<R>. A
  //   std::expected<T, absl::Status> counts as an absl::StatusOr<T>, or as an absl::Status if T is
  //   void. With another error type E, the result is an absl::StatusOr<std::expected<T, E>>, whose
  //   std::expected has your function's error, even if the lock was lost.
  // Errors:
  //   - If the lock cannot be acquired, your function is not called, and you get the error of
  //     `Client::Acquire`. For example, IsHeldByOther(status) is true if the lock stayed busy.
  //   - If your function returns an error or throws, you get that error or exception, even if the
  //     release fails. But IsHeldByOther, IsNoQuorum, IsUndecided, IsAlreadyRun and IsRunRefused
  //     always mean that your function was not called. If it returns such an error of a second
  //     lock, you get kUnknown instead, and GetInnerLockError returns the original.
  //   - If your function succeeds, but the lock was lost while it ran, you get an error for which
  //     IsLost(status) is true. Another holder may have worked at the same time.
  // Limits: locks are not recursive. A call for an exclusive lock does not wait if its thread holds
  //   one of the names exclusively through the same client, with Atomize, RunOnce or a mutex, or as
  //   a leader or a scheduled job. It fails with an error for which IsHeldByOther(status) is true.
  // Time: the call waits for the lock for up to the option `wait`, or makes one attempt if that is
  //   0. After your function has returned, the release takes up to
  //   `ClientOptions::command_timeout`.
  // Cancellation: to be able to cancel the wait for the lock, call
  //   `CancelledBy(stop_token)(args...)`. A running function is never interrupted.
  template <class... Args>
  detail::HeldResult<Function, Args...> operator()(Args&&... args) const {
    return detail::CallUnderLock(*state_, cancel_, std::forward<Args>(args)...);
  }

  // Returns a copy whose calls can be cancelled. A stop request on `cancel` ends the wait for the
  // lock with kCancelled. A running function is not interrupted.
  [[nodiscard("call the result to run the function")]] Atomized CancelledBy(
      std::stop_token cancel) const {
    Atomized cancellable = *this;
    cancellable.cancel_ = std::move(cancel);
    return cancellable;
  }

 private:
  using State = detail::Decoration<BlockingClient, Channel, Function>;

  std::shared_ptr<const State> state_;
  std::stop_token cancel_;
};

namespace detail {

template <class Channel, class Limits, class Function>
Atomized<Function, Channel> MakeAtomized(BlockingClient client, Channel channel,
                                         const Limits& limits, Function function) {
  return Atomized<Function, Channel>(std::move(client), std::move(channel), ToAcquire(limits),
                                     std::move(function), limits.release_in_background);
}

}  // namespace detail

// Wraps `function` so that each call runs under a lock. `channel` is one of these:
//   - The lock's name, as any kind of string, or several names, such as {"orders", "stock"}.
//   - A function that gets the arguments of each call as const, and returns the lock's name as a
//     string, or several names as a vector of strings. It must be callable as const.
//
// A call of the wrapper returns an absl::Status or absl::StatusOr with the function's result, or
// with an error if the lock could not be acquired or was lost (see `Atomized`). Invalid names and
// limits are reported by each call of the wrapper, and not by Atomize.
template <class Channel = Names, class Function>
[[nodiscard("call the result to run the function")]] auto Atomize(BlockingClient client,
                                                                  Channel channel,
                                                                  AtomizeLimits limits,
                                                                  Function function) {
  return detail::MakeAtomized(std::move(client), detail::ToChannel(std::move(channel)), limits,
                              std::move(function));
}

// Wraps `function` with the default limits. `channel` is the lock's name, several names, or a
// function that returns them.
template <class Channel = Names, class Function>
  requires(!std::is_convertible_v<Channel, AtomizeOptions>)
[[nodiscard("call the result to run the function")]] auto Atomize(BlockingClient client,
                                                                  Channel channel,
                                                                  Function function) {
  return holdfast::Atomize(std::move(client), std::move(channel), AtomizeLimits(),
                           std::move(function));
}

// Wraps `function` so that each call runs under the lock named `options.channel`. This form takes
// the name and the limits together, as `Config::atomize` has them.
template <class Function>
[[nodiscard("call the result to run the function")]] auto Atomize(BlockingClient client,
                                                                  AtomizeOptions options,
                                                                  Function function) {
  return detail::MakeAtomized(std::move(client), detail::FixedChannel{std::move(options.channel)},
                              options, std::move(function));
}

// Does not compile, because a duration alone could be the wait or the TTL. Pass `{.wait = 60s}`.
template <class Channel = Names, class Rep, class Period, class Function>
auto Atomize(const BlockingClient&, Channel, std::chrono::duration<Rep, Period>, Function) {
  static_assert(detail::kAlwaysFalse<Function>,
                "name the limit, as in {.wait = 60s} or {.ttl = 10s}");
}

// Does not compile, because the result of `BlockingClient::Create` may be an error. Check it, and
// pass `*client`.
template <std::same_as<absl::StatusOr<BlockingClient>> Created, class Channel = Names,
          class Limits = AtomizeLimits, class Function = int>
auto Atomize(const Created&, Channel, Limits, Function = {}) {
  static_assert(detail::kAlwaysFalse<Created>, "check client.ok(), and then pass *client");
}

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_ATOMIZE_H_
