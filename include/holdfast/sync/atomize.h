// Wraps a function so that each of its calls runs under a lock.
//
//   auto place = holdfast::Atomize(client, {.channel = "orders", .wait = 5s},
//                                  [&](const holdfast::Held& held, int order) { …; return id; });
//   absl::StatusOr<int> placed = place(42);
//
// `channel` is the lock's name. If the name depends on the arguments, pass a function that returns
// it:
//
//   auto ship = holdfast::Atomize(
//       client, [](int order) { return "order:" + std::to_string(order); }, {.ttl = 10s},
//       [&](int order) { … });
//
// For a coroutine, use CoAtomize (holdfast/co_atomize.h, or holdfast/sync/boost_asio.h for
// Boost.Asio), because Atomize would release the lock before the coroutine runs. The compiler warns
// of this mistake. For a generic lambda or a result of std::bind, it warns only where your own code
// makes the call, and not if std::async makes it.
#ifndef HOLDFAST_SYNC_ATOMIZE_H_
#define HOLDFAST_SYNC_ATOMIZE_H_

#include <chrono>
#include <memory>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "absl/status/statusor.h"
#include "holdfast/detail/coroutine_check.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/held.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
#include "holdfast/sync/client.h"

#define HOLDFAST_USE_CO_ATOMIZE                                                        \
  [[deprecated(                                                                        \
      "Atomize releases the lock before a coroutine has run: use holdfast::CoAtomize " \
      "from holdfast/co_atomize.h, or for Boost.Asio from holdfast/sync/boost_asio.h")]]

namespace holdfast {

// The options of an Atomize whose lock name depends on the call.
//
// They mean the same as in AcquireOptions, but `ttl` and `wait` are 5 s by default. The lock is
// extended automatically while the function runs, up to `max_hold`.
struct AtomizeLimits {
  // The lock's TTL, which is how long it outlives a process that crashes: 10 ms to
  // `ClientOptions::max_ttl`. The function may run longer, because the lock is extended
  // automatically.
  std::chrono::milliseconds ttl{5'000};
  // How long each call waits for the lock, up to kWaitForever. If the lock stays busy, the call
  // fails with IsHeldByOther. With 0, the call tries only once.
  std::chrono::milliseconds wait{5'000};
  // The longest time for which one call holds the lock. After that, the lock is lost even if the
  // function is still running. 0 means no limit, so a function that hangs locks out all other
  // processes.
  std::chrono::milliseconds max_hold{0};
  // The pause between two attempts to acquire the lock, 1 ms to 1 h. It applies only while too few
  // servers reply, or if the call cannot wait in the lock's queue (see `AcquireOptions::fair`).
  std::chrono::milliseconds retry_delay = AcquireOptions{}.retry_delay;
  // The largest random time that is added to or subtracted from each `retry_delay`.
  std::chrono::milliseconds retry_jitter = AcquireOptions{}.retry_jitter;
  // Whether each call takes a read lock, which other readers may hold at the same time. It cannot
  // be combined with `max_holders`.
  bool shared = false;
  // If not 0, the lock is a semaphore with this many permits, and each call takes one permit. All
  // users of the name must pass the same number, which is at most kMaxPermits.
  int max_holders = 0;
  // Whether a call returns without waiting for Redis to confirm the release, which saves a round
  // trip. The call then fails with IsLost only if the client already knows that the lock was lost,
  // and `Held::lost()` may fire after the call has returned. The result of the release goes to
  // `Observer::OnReleased` and `Stats::release_failed`. See docs/advanced/locks.md, Background
  // release.
  bool release_in_background = false;
  // If not 0, the lock stays taken for this long after it was acquired, even if the function
  // returns earlier. Together with `wait = 0ms`, this runs the function at most once in that time.
  // `AcquireOptions::keep_for` has the limits.
  std::chrono::milliseconds keep_for{0};
};
static_assert(std::is_trivially_destructible_v<AtomizeLimits>);

// The options of an Atomize that locks the same name, `channel`, in every call. The other members
// are the same as in AtomizeLimits.
// Limits: locks are not recursive. If the function makes a nested call that locks the same name,
//   that call waits for `wait`, and then fails with IsHeldByOther (unless the calls are readers or
//   take permits).
struct AtomizeOptions {
  // The name of the lock. With several names, as in `.channel = {"stock", "orders"}`, a call locks
  // all of them or none. If you set no name, the function shares the lock "default" with all other
  // functions that have none.
  Names channel = "default";
  // The lock's TTL, which is how long it outlives a process that crashes: 10 ms to
  // `ClientOptions::max_ttl`. The function may run longer, because the lock is extended
  // automatically.
  std::chrono::milliseconds ttl = AtomizeLimits{}.ttl;
  // How long each call waits for the lock, up to kWaitForever. If the lock stays busy, the call
  // fails with IsHeldByOther. With 0, the call tries only once.
  std::chrono::milliseconds wait = AtomizeLimits{}.wait;
  // The longest time for which one call holds the lock. After that, the lock is lost even if the
  // function is still running. 0 means no limit, so a function that hangs locks out all other
  // processes.
  std::chrono::milliseconds max_hold{0};
  // The pause between two attempts to acquire the lock, 1 ms to 1 h. It applies only while too few
  // servers reply, or if the call cannot wait in the lock's queue (see `AcquireOptions::fair`).
  std::chrono::milliseconds retry_delay = AtomizeLimits{}.retry_delay;
  // The largest random time that is added to or subtracted from each `retry_delay`.
  std::chrono::milliseconds retry_jitter = AtomizeLimits{}.retry_jitter;
  // Whether each call takes a read lock, which other readers may hold at the same time. It cannot
  // be combined with `max_holders`.
  bool shared = false;
  // If not 0, the lock is a semaphore with this many permits, and each call takes one permit. All
  // users of the name must pass the same number, which is at most kMaxPermits.
  int max_holders = 0;
  // Whether a call returns without waiting for Redis to confirm the release, which saves a round
  // trip. The call may then succeed although its lock was lost: see
  // `AtomizeLimits::release_in_background`.
  bool release_in_background = false;
  // If not 0, the lock stays taken for this long after it was acquired, even if the function
  // returns earlier. Together with `wait = 0ms`, this runs the function at most once in that time.
  // `AcquireOptions::keep_for` has the limits.
  std::chrono::milliseconds keep_for{0};

  // Converts to AtomizeLimits, which has all members except `channel`. This lets you pass these
  // options, such as `Config::atomize`, to an Atomize or CoAtomize that computes the lock's name
  // for each call. `channel` is then ignored.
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

// A function that runs under a lock, as Atomize returns it. Copies share the function.
// Threads: several threads may call an Atomized at once. Calls that lock different names run in
//   parallel, so the function must be callable as const.
template <class Function, class Channel>
class Atomized {
 public:
  // Wraps `function`. Call Atomize instead, which deduces the template arguments.
  Atomized(BlockingClient client, Channel channel, const AcquireOptions& options, Function function,
           bool release_in_background = false)
      : state_(std::make_shared<const State>(State{std::move(client), options, std::move(channel),
                                                   std::move(function), release_in_background})) {}

  // Acquires the lock, calls the function with `args`, and releases the lock. If the function takes
  // a `const Held&`, that parameter comes before `args`.
  // Result: the result of the function. void becomes absl::Status, and R becomes absl::StatusOr<R>,
  //   unless R is a Status or a StatusOr already.
  // Errors:
  //   - The errors of `Client::Acquire`: the function was not called.
  //   - The function's own error or exception, which is passed on even if the release fails. If the
  //     function returns the error of an inner lock, IsHeldByOther or IsNoQuorum is true although
  //     the function has run (docs/cpp.md, Nested locks).
  //   - IsLost: the function succeeded, but the lock was lost while the function ran, so another
  //     holder may have worked at the same time. `Held` lets the function notice the loss.
  // Time: up to `wait` for the lock (see `Client::Acquire`), the time of the function, and up to
  //   the client's command timeout for the release.
  // Cancellation: see CancelledBy.
  template <class... Args>
  detail::HeldResult<Function, Args...> operator()(Args&&... args) const {
    return detail::CallUnderLock(*state_, cancel_, std::forward<Args>(args)...);
  }

  // Causes a compiler warning if the function turns out to be a coroutine for these arguments,
  // because the lock would be released before the coroutine runs. Use CoAtomize instead.
  template <class... Args>
  HOLDFAST_USE_CO_ATOMIZE auto operator()(Args&&... args) const
      requires(detail::CallsCoroutine<Function, Args...>) {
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
  static_assert(!std::is_convertible_v<Channel, Names>,
                "a fixed name is an option: Atomize(client, {.channel = …}, function)");
  return Atomized<Function, Channel>(std::move(client), std::move(channel), ToAcquire(limits),
                                     std::move(function), limits.release_in_background);
}

}  // namespace detail

// Returns a function that runs `function` under the lock named `options.channel`. See Atomized for
// its results and errors. Invalid options are reported by each call, not here.
template <class Function>
[[nodiscard("call the result to run the function")]] auto Atomize(BlockingClient client,
                                                                  AtomizeOptions options,
                                                                  Function function) {
  return detail::MakeAtomized(std::move(client), detail::FixedChannel{std::move(options.channel)},
                              options, std::move(function));
}

// Returns a function that runs `function` under a lock whose name depends on the call. `channel`
// computes that name from the call's arguments, which are passed as const. It must be callable as
// const, and must return a string or a vector of strings. See Atomized for results and errors.
template <class Channel, class Function>
[[nodiscard("call the result to run the function")]] auto Atomize(BlockingClient client,
                                                                  Channel channel,
                                                                  AtomizeLimits limits,
                                                                  Function function) {
  return detail::MakeAtomized(std::move(client), std::move(channel), limits, std::move(function));
}

// Warns at compile time that `function` is a coroutine, which needs CoAtomize. It is an overload
// because compilers suppress warnings that arise inside system headers.
template <detail::DeclaredCoroutine Function>
HOLDFAST_USE_CO_ATOMIZE auto Atomize(BlockingClient client, AtomizeOptions options,
                                     Function function) {
  return detail::MakeAtomized(std::move(client), detail::FixedChannel{std::move(options.channel)},
                              options, std::move(function));
}

// Warns at compile time that `function` is a coroutine, which needs CoAtomize.
template <class Channel, detail::DeclaredCoroutine Function>
HOLDFAST_USE_CO_ATOMIZE auto Atomize(BlockingClient client, Channel channel, AtomizeLimits limits,
                                     Function function) {
  return detail::MakeAtomized(std::move(client), std::move(channel), limits, std::move(function));
}

}  // namespace holdfast

#undef HOLDFAST_USE_CO_ATOMIZE

#endif  // HOLDFAST_SYNC_ATOMIZE_H_
