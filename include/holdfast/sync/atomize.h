// A function that runs under a lock: decorated once, called many times.
//
//   auto place = holdfast::Atomize(client, {.channel = "orders", .wait = 5s},
//                                  [&](const holdfast::Held& held, int order) { …; return id; });
//   absl::StatusOr<int> placed = place(42);
//
// The name of the lock can depend on the arguments. Then a function returns the channel:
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
  std::chrono::milliseconds ttl{5'000};
  std::chrono::milliseconds wait{5'000};
  // 0: no limit, so a function that hangs locks out all other processes.
  std::chrono::milliseconds max_hold{0};
  std::chrono::milliseconds retry_delay = AcquireOptions{}.retry_delay;
  std::chrono::milliseconds retry_jitter = AcquireOptions{}.retry_jitter;
  // As in AcquireOptions: each call is a reader, or takes one of `max_holders` permits.
  bool shared = false;
  int max_holders = 0;
  // Whether a call returns without waiting for its release, which saves a round trip. IsLost then
  // reports only a loss that the client already knows, and `lost()` may fire after the call. The
  // release's result goes to `Observer::OnReleased` and `Stats::release_failed`.
  // See docs/advanced/locks.md, Background release.
  bool release_in_background = false;
  // As in AcquireOptions. With `wait = 0ms`, the function runs at most once in this time.
  std::chrono::milliseconds keep_for{0};
};
static_assert(std::is_trivially_destructible_v<AtomizeLimits>);

// The options of an Atomize with a fixed lock name, `channel`. The other members are those of
// AtomizeLimits.
//
// `.channel = {"stock", "orders"}` locks both names or neither. All calls without a channel share
// the lock "default".
// Limits: locks are not recursive. A nested call on the same channel waits for `wait`, and then
//   fails with IsHeldByOther (unless the calls are readers or take permits).
struct AtomizeOptions {
  Names channel = "default";
  std::chrono::milliseconds ttl = AtomizeLimits{}.ttl;
  std::chrono::milliseconds wait = AtomizeLimits{}.wait;
  // 0: no limit, so a function that hangs locks out all other processes.
  std::chrono::milliseconds max_hold{0};
  std::chrono::milliseconds retry_delay = AtomizeLimits{}.retry_delay;
  std::chrono::milliseconds retry_jitter = AtomizeLimits{}.retry_jitter;
  // As in AcquireOptions: each call is a reader, or takes one of `max_holders` permits.
  bool shared = false;
  int max_holders = 0;
  bool release_in_background = false;
  std::chrono::milliseconds keep_for{0};

  // Returns all members but `channel`. So you can pass these options, such as `Config::atomize`, to
  // an Atomize or CoAtomize that computes the lock's name, which then replaces `channel`.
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
// Threads: several threads may call an Atomized at once. Calls with different channels run in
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

// Returns a function that runs `function` under the lock of `options.channel`. See Atomized for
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
