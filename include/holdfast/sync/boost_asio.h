// Locks and GetOrCompute for Boost.Asio, with completion tokens: callbacks, futures and coroutines.
// This header needs Boost 1.77 or later. The library itself does not depend on Boost.
//
//   holdfast::BoostClient locks(io.get_executor(), client);
//   auto ship = holdfast::CoAtomize(locks, "orders", {.wait = 30s}, ShipOrder);
//   absl::Status shipped = co_await ship(42);
#ifndef HOLDFAST_SYNC_BOOST_ASIO_H_
#define HOLDFAST_SYNC_BOOST_ASIO_H_

#include "holdfast/detail/standard.h"

// This comes second, so that a wrong C++ standard is reported even where Boost is missing.
#include <boost/version.hpp>

#if BOOST_VERSION < 107700
#error \
    "holdfast/sync/boost_asio.h needs Boost 1.77 or later, for cancellation slots. \
With an older Boost, call BlockingClient::StartAcquire, and post its result to your io_context."
#else

#include <chrono>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

// Boost 1.77 uses std::exchange here without including `<utility>`.
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "holdfast/co_atomized.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/boost_call.h"
#include "holdfast/detail/boost_compute.h"
#include "holdfast/held.h"
#include "holdfast/sync/atomize.h"
#include "holdfast/sync/cache.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/run_once.h"

namespace holdfast {

// A lock client for Boost.Asio. It wraps a BlockingClient, but its calls are asynchronous: they
// take a completion token, and occupy no thread while they wait. Locks are extended on the
// BlockingClient's own thread, so a handler that blocks does not delay their automatic extension.
// Copies are cheap.
//
// Handlers: a handler runs on its associated executor, or on the BoostClient's executor if it has
//   none. It never runs inside the call that starts the operation. With `use_future`, some thread
//   must run the BoostClient's executor.
// Threads: any member may be called from any thread.
// Lifetime: you may destroy the io_context while calls are under way. Their handlers are then
//   destroyed without being called, their waits end, and a lock that was acquired but has not
//   reached its handler is released. A BoostClient holds a copy of the BlockingClient. If that is
//   the last copy, the destructor blocks briefly for unfinished releases, as the destructor of
//   BlockingClient does.
class BoostClient {
 public:
  // The type of the executor on which handlers run by default.
  using executor_type = boost::asio::any_io_executor;

  // Creates a BoostClient that uses the connections of `client`, and by default runs its handlers
  // on `executor`.
  BoostClient(executor_type executor, BlockingClient client)
      : executor_(std::move(executor)), client_(std::move(client)) {}

  // Returns the executor on which handlers run by default.
  executor_type get_executor() const noexcept { return executor_; }

  // Acquires a lock asynchronously, with the same names and options as `BlockingClient::Acquire`.
  // The handler gets a BlockingLock, whose Extend, Release and Finish would block your event loop,
  // so call the BoostClient's members of the same names instead. The lock's getters do not block,
  // and neither does its destructor while the client exists.
  // Signature: void(absl::StatusOr<BlockingLock>).
  // Errors: the same as for `BlockingClient::Acquire`. In addition, if the lock expires before the
  //   handler can run, the handler gets an error for which IsUndecided(status) is true.
  // Cancellation: all types of cancellation are supported. The handler of a cancelled call never
  //   gets a lock: it gets kCancelled, or an error that had occurred earlier. If Redis has granted
  //   a lock that does not reach the handler, because of a cancellation or because it has expired,
  //   the lock is released and counts as unused (`BlockingLock::NotRun`).
  template <class CompletionToken>
  auto Acquire(Names names, AcquireOptions options, CompletionToken&& token) const {
    // Some tokens start the call later, when the text of `options.owner` may be gone.
    auto start = [client = client_, names = std::move(names), options,
                  owner = std::string(options.owner)](std::stop_token cancel, auto done) mutable {
      options.owner = owner;
      client.StartAcquire(std::move(names), options, std::move(cancel), std::move(done));
    };
    return detail::boost_asio::Initiate<absl::StatusOr<BlockingLock> >(
        std::forward<CompletionToken>(token), executor_, std::move(start));
  }

  // Makes `lock` last for `ttl` from now. This is the asynchronous form of `BlockingLock::Extend`.
  // Signature: void(absl::Status).
  // Lifetime: `lock` must exist until the call has started. In a coroutine, it starts at
  //   `co_await`.
  // Cancellation: once the call has started, it cannot be cancelled, and ends within
  //   `ClientOptions::command_timeout`. If your coroutine was cancelled earlier, `co_await` throws
  //   without starting the call. To prevent that, use `this_coro::throw_if_cancelled(false)`.
  template <class CompletionToken>
  auto Extend(BlockingLock& lock, std::chrono::milliseconds ttl, CompletionToken&& token) const {
    return detail::boost_asio::Initiate<absl::Status>(
        std::forward<CompletionToken>(token), executor_,
        [&lock, ttl](const std::stop_token&, auto done) {
          lock.StartExtend(ttl, std::move(done));
        });
  }

  // Releases `lock`. This is the asynchronous form of `BlockingLock::Release`.
  // Signature: void(absl::Status).
  // Lifetime: `lock` must exist until the call has started. In a coroutine, it starts at
  //   `co_await`.
  // Cancellation: once the call has started, it cannot be cancelled, and ends within
  //   `ClientOptions::command_timeout`. If your coroutine was cancelled earlier, `co_await` throws
  //   without starting the call. To prevent that, use `this_coro::throw_if_cancelled(false)`.
  template <class CompletionToken>
  auto Release(BlockingLock& lock, CompletionToken&& token) const {
    return detail::boost_asio::Initiate<absl::Status>(
        std::forward<CompletionToken>(token), executor_,
        [&lock](const std::stop_token&, auto done) { lock.StartRelease(std::move(done)); });
  }

  // Releases `lock`, unless it was acquired with `keep_for` and that time is not over yet. In that
  // case, the lock stays taken until the time is over. This is the asynchronous form of
  // `BlockingLock::Finish`.
  // Signature: void(absl::Status).
  // Lifetime: `lock` must exist until the call has started. In a coroutine, it starts at
  //   `co_await`.
  // Cancellation: once the call has started, it cannot be cancelled, and ends within
  //   `ClientOptions::command_timeout`. If your coroutine was cancelled earlier, `co_await` throws
  //   without starting the call. To prevent that, use `this_coro::throw_if_cancelled(false)`.
  template <class CompletionToken>
  auto Finish(BlockingLock& lock, CompletionToken&& token) const {
    return detail::boost_asio::Initiate<absl::Status>(
        std::forward<CompletionToken>(token), executor_,
        [&lock](const std::stop_token&, auto done) { lock.StartFinish(std::move(done)); });
  }

  // Waits until the lock that `held` refers to is lost or released, which is when `held.lost()`
  // fires. The wait does not contact Redis. For example, this stops the coroutine `work` when the
  // lock is lost:
  //
  //   auto first = co_await (work() || locks.WaitLost(held, boost::asio::use_awaitable));
  //
  // Signature: void(absl::Status). The result is never OK:
  //   - IsLost(status) is true if the lock was lost, released, detached or destroyed, whether
  //     before or during the wait.
  //   - The code is kCancelled if the wait was cancelled, with any type of cancellation. That does
  //     not affect the lock.
  // Limits: if the handler's executor is busy, you learn of the loss late. If `work` in the example
  //   throws, Asio's `||` goes on waiting until the lock is lost, so let `work` return its errors
  //   as values.
  template <class CompletionToken>
  auto WaitLost(const Held& held, CompletionToken&& token) const {
    auto start = [names = std::vector(held.names().begin(), held.names().end()),
                  lost = held.lost()](const std::stop_token& cancel, auto done) {
      detail::StartWaitLost(names, lost, cancel, std::move(done));
    };
    return detail::boost_asio::Initiate<absl::Status>(std::forward<CompletionToken>(token),
                                                      executor_, std::move(start));
  }

  // Waits until `lock` is lost or released, which is when `lock.lost()` fires. The wait does not
  // keep the lock held. The handler always gets an error: IsLost(status) is true if the lock has
  // ended, and the code is kCancelled if the wait was cancelled. The overload that takes a Held has
  // an example, and its limits apply here too.
  template <class CompletionToken>
  auto WaitLost(const BlockingLock& lock, CompletionToken&& token) const {
    return WaitLost(Held(lock), std::forward<CompletionToken>(token));
  }

 private:
  friend struct detail::Awaiting<BoostClient>;

  executor_type executor_;
  BlockingClient client_;
};

// A cache for Boost.Asio, whose GetOrCompute occupies no thread while it waits. It wraps a
// BlockingCache, which has the other operations. Copies are cheap.
//
//   holdfast::BoostCache prices(io.get_executor(), cache);
//   auto ask_the_bank = []() -> boost::asio::awaitable<std::string> { … };
//   auto euro = co_await prices.GetOrCompute("EUR", {}, ask_the_bank, boost::asio::use_awaitable);
//
// Handlers: the rules of BoostClient apply.
// Threads: any member may be called from any thread.
// Lifetime: you may destroy the io_context while calls are under way. Their handlers and
//   computations are then destroyed, and their locks are released. A BoostCache holds a copy of the
//   BlockingCache. Destroying the last copy of the BlockingCache ends all calls with kCancelled.
class BoostCache {
 public:
  // The type of the executor on which handlers run by default.
  using executor_type = boost::asio::any_io_executor;

  // Creates a BoostCache that uses the connections and options of `cache`, and by default runs its
  // handlers on `executor`.
  BoostCache(executor_type executor, BlockingCache cache)
      : executor_(std::move(executor)), cache_(std::move(cache)) {}

  // Returns the executor on which handlers run by default.
  executor_type get_executor() const noexcept { return executor_; }

  // Returns the cached value of `key`, or computes and stores it if it is missing or stale. This is
  // the asynchronous form of `BlockingCache::GetOrCompute`.
  //
  // `compute` runs on the handler's executor, and has one of two forms:
  //   - It takes no arguments, and returns a boost::asio::awaitable of a std::string, an
  //     absl::StatusOr<std::string> or a std::expected<std::string, absl::Status>.
  //   - It takes a `BlockingCache::Done`, returns nothing, and later passes its result to that
  //     callback, on any thread.
  //
  // Signature: void(absl::StatusOr<std::string>).
  // Errors: the same as for `BlockingCache::GetOrCompute`. If `compute` throws, the call fails with
  //   kInternal.
  // Cancellation: all types of cancellation are supported. The call ends with kCancelled, unless it
  //   has found a fresh value or already has the lock. A computation is not interrupted, because
  //   other callers may be waiting for its value.
  template <class Compute, class CompletionToken>
  auto GetOrCompute(std::string_view key, ComputeOptions options, Compute compute,
                    CompletionToken&& token) const {
    return boost::asio::async_initiate<CompletionToken, void(absl::StatusOr<std::string>)>(
        detail::boost_asio::ComputeInitiation(executor_), token, cache_, std::string(key), options,
        std::move(compute));
  }

 private:
  executor_type executor_;
  BlockingCache cache_;
};

// Boost.Asio turns its coroutines off for some compilers, such as clang with libstdc++ before 1.80.
#if defined(BOOST_ASIO_HAS_CO_AWAIT) && defined(__cpp_exceptions)

namespace detail {

template <>
struct Awaiting<BoostClient> {
  template <class Result>
  using Awaitable = boost::asio::awaitable<Result>;
  using AnyLock = BlockingLock;

  static constexpr auto kNotCancelled = boost::asio::cancellation_type::none;
  static auto CancellationState() { return boost::asio::this_coro::cancellation_state; }
  static auto ThrowIfCancelled() { return boost::asio::this_coro::throw_if_cancelled(); }
  static auto ThrowIfCancelled(bool throws) {
    return boost::asio::this_coro::throw_if_cancelled(throws);
  }

  static Awaitable<absl::StatusOr<BlockingLock> > Acquire(const BoostClient& client, Names names,
                                                          const AcquireOptions& options) {
    return client.Acquire(std::move(names), options, boost::asio::use_awaitable);
  }
  static Awaitable<absl::Status> Finish(const BoostClient& client, BlockingLock& lock) {
    return client.Finish(lock, boost::asio::use_awaitable);
  }
  static Awaitable<absl::Status> SyncJob(const BoostClient& client, const std::string& job) {
    return boost_asio::Initiate<absl::Status>(
        boost::asio::use_awaitable, client.executor_,
        [blocking = client.client_, job](const std::stop_token&, auto done) {
          JobCalls::StartSyncJob(blocking, job, std::move(done));
        });
  }
  static Awaitable<absl::Status> RecordIfRefused(const BoostClient& client, const std::string& job,
                                                 const Firing& run, const absl::Status& result) {
    return boost_asio::Initiate<absl::Status>(
        boost::asio::use_awaitable, client.executor_,
        [blocking = client.client_, job, run, result](const std::stop_token&, auto done) {
          JobCalls::StartRecordIfRefused(blocking, job, run, result, std::move(done));
        });
  }
};

}  // namespace detail

// Wraps the coroutine `function` so that each call runs under a lock. `channel` is one of these:
//   - The lock's name, as any kind of string, or several names, such as {"orders", "stock"}.
//   - An ordinary function, not a coroutine, that gets the arguments of each call and returns the
//     lock's name.
//
// `function` must return a boost::asio::awaitable. Awaiting a call of the wrapper yields an
// absl::Status or absl::StatusOr with the function's result, or with an error if the lock could not
// be acquired or was lost. If you cancel a call that is waiting for the lock, it ends with
// kCancelled (see `BasicCoAtomized`).
template <class Channel = Names, class Function>
[[nodiscard("call and await the result to run the function")]] auto CoAtomize(BoostClient client,
                                                                              Channel channel,
                                                                              AtomizeLimits limits,
                                                                              Function function) {
  return detail::MakeCoAtomized(std::move(client), detail::ToChannel(std::move(channel)), limits,
                                std::move(function));
}

// Wraps the coroutine `function` with the default limits. `channel` is the lock's name, several
// names, or a function that returns them.
template <class Channel = Names, class Function>
  requires(!std::is_convertible_v<Channel, AtomizeOptions>)
[[nodiscard("call and await the result to run the function")]] auto CoAtomize(BoostClient client,
                                                                              Channel channel,
                                                                              Function function) {
  return holdfast::CoAtomize(std::move(client), std::move(channel), AtomizeLimits(),
                             std::move(function));
}

// Wraps the coroutine `function` so that each call runs under the lock named `options.channel`.
// This form takes the name and the limits together, as `Config::atomize` has them.
template <class Function>
[[nodiscard("call and await the result to run the function")]] auto CoAtomize(
    BoostClient client, AtomizeOptions options, Function function) {
  return detail::MakeCoAtomized(std::move(client), detail::FixedChannel{std::move(options.channel)},
                                options, std::move(function));
}

// Runs a job on only one of the hosts that call CoRunOnce with the same `job` name and the same
// scheduled time (`options.instant`). That host awaits `function`, which must return a
// boost::asio::awaitable, under the lock named `job`.
// Result: as with RunOnce, awaiting the call yields the function's result as an absl::Status or
//   absl::StatusOr. If another host has already started the job, IsAlreadyRun(status) is true.
// Cancellation: if the call is cancelled before the function has started, it ends with kCancelled,
//   and another host may run the job. A running function must handle the cancellation itself.
template <class Function>
auto CoRunOnce(const BoostClient& client, std::string_view job, RunOnceOptions options,
               Function function) {
  return detail::RunJobHeld(client, Names(job), detail::ToAcquire(options), std::move(function));
}

#endif  // BOOST_ASIO_HAS_CO_AWAIT

}  // namespace holdfast

#endif  // BOOST_VERSION
#endif  // HOLDFAST_SYNC_BOOST_ASIO_H_
