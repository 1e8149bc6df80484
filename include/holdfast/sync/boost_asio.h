// Locks for Boost.Asio, with completion tokens: callbacks, futures and coroutines. This header
// needs Boost 1.77 or later. The library itself does not depend on Boost.
//
//   holdfast::BoostClient locks(io.get_executor(), client);
//   auto ship = holdfast::CoAtomize(locks, lock_name, {.wait = 30s}, ShipOrder);
//   absl::Status shipped = co_await ship(42);
//
// gcc 11 and 12 destroy some temporaries twice in an expression with `co_await`. Names and
// AcquireOptions are safe there, but put a lambda or a struct that owns memory into a variable.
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
#include <utility>
#include <vector>

// Boost 1.77 uses std::exchange here without including `<utility>`.
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/co_atomized.h"
#include "holdfast/detail/boost_call.h"
#include "holdfast/held.h"
#include "holdfast/sync/atomize.h"
#include "holdfast/sync/client.h"

namespace holdfast {

// A BlockingClient whose calls take a completion token of Boost.Asio, and occupy no thread while
// they wait. Automatic extensions run on the client's own thread, so a handler that blocks does not
// delay them. Copies are cheap.
//
// Handlers: a handler runs on its associated executor, or on the BoostClient's executor if it has
//   none. It never runs inside the call that starts the operation. With `use_future`, some thread
//   must run the BoostClient's executor.
// Threads: any member may be called from any thread.
// Lifetime: you may destroy the io_context while calls are under way. Their handlers are then
//   destroyed without being called, their waits end, and a lock that was on its way is given back.
//   A BoostClient holds a copy of the BlockingClient, so see there for the destructor of the last
//   copy.
class BoostClient {
 public:
  // The type of the executor on which handlers run by default.
  using executor_type = boost::asio::any_io_executor;

  // Makes a client that shares the connections of `client`.
  BoostClient(executor_type executor, BlockingClient client)
      : executor_(std::move(executor)), client_(std::move(client)) {}

  // Returns the executor on which handlers run by default.
  executor_type get_executor() const noexcept { return executor_; }

  // Acquires a lock, as `BlockingClient::Acquire` does. The getters of the returned lock do not
  // block, nor does its destructor while the client exists. Its Extend, Release and Finish do
  // block, so call the BoostClient's members of the same names instead.
  // Signature: void(absl::StatusOr<BlockingLock>).
  // Errors: those of `BlockingClient::Acquire`. IsUndecided if the lock has expired before the
  //   handler could run.
  // Cancellation: after any type of cancellation, the handler gets kCancelled or an error that came
  //   first, and never a lock. If a cancelled or expired call had been granted the lock, that lock
  //   is given back unused, as after `BlockingLock::NotRun`.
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

  // Makes `lock` last for `ttl` from now, as `BlockingLock::Extend` does.
  // Signature: void(absl::Status).
  // Lifetime: `lock` must exist until the call has started, which a coroutine does at `co_await`.
  // Cancellation: has no effect on a call that has started, which ends within the client's command
  //   timeout. But in a coroutine that was cancelled before, Asio's `co_await` throws and starts
  //   nothing, unless you have called `this_coro::throw_if_cancelled(false)`.
  template <class CompletionToken>
  auto Extend(BlockingLock& lock, std::chrono::milliseconds ttl, CompletionToken&& token) const {
    return detail::boost_asio::Initiate<absl::Status>(
        std::forward<CompletionToken>(token), executor_,
        [&lock, ttl](const std::stop_token&, auto done) {
          lock.StartExtend(ttl, std::move(done));
        });
  }

  // Releases `lock`, as `BlockingLock::Release` does.
  // Signature, lifetime and cancellation: as for Extend.
  template <class CompletionToken>
  auto Release(BlockingLock& lock, CompletionToken&& token) const {
    return detail::boost_asio::Initiate<absl::Status>(
        std::forward<CompletionToken>(token), executor_,
        [&lock](const std::stop_token&, auto done) { lock.StartRelease(std::move(done)); });
  }

  // Ends the work under `lock`, as `BlockingLock::Finish` does.
  // Signature, lifetime and cancellation: as for Extend.
  template <class CompletionToken>
  auto Finish(BlockingLock& lock, CompletionToken&& token) const {
    return detail::boost_asio::Initiate<absl::Status>(
        std::forward<CompletionToken>(token), executor_,
        [&lock](const std::stop_token&, auto done) { lock.StartFinish(std::move(done)); });
  }

  // Waits until the lock is lost or ends, which is when `held.lost()` fires. It does not contact
  // Redis. For example, this stops the coroutine `work` when the lock is lost:
  //
  //   auto first = co_await (work() || locks.WaitLost(held, boost::asio::use_awaitable));
  //
  // Signature: void(absl::Status). The result is never OK:
  //   - IsLost: the lock is lost, released, detached or destroyed, or was so before the call.
  //   - kCancelled: the wait was cancelled, with any type of cancellation. The lock stays.
  // Limits: the handler is late if its executor is busy. If `work` throws, Asio's `||` goes on
  //   waiting for the loss, so let `work` return its errors as values.
  template <class CompletionToken>
  auto WaitLost(const Held& held, CompletionToken&& token) const {
    auto start = [names = std::vector(held.names().begin(), held.names().end()),
                  lost = held.lost()](const std::stop_token& cancel, auto done) {
      detail::StartWaitLost(names, lost, cancel, std::move(done));
    };
    return detail::boost_asio::Initiate<absl::Status>(std::forward<CompletionToken>(token),
                                                      executor_, std::move(start));
  }

  // Waits until `lock` is lost or ends, which is when `lock.lost()` fires. The wait does not keep
  // the lock held. The results and limits are those of the overload that takes a Held.
  template <class CompletionToken>
  auto WaitLost(const BlockingLock& lock, CompletionToken&& token) const {
    return WaitLost(Held(lock), std::forward<CompletionToken>(token));
  }

 private:
  executor_type executor_;
  BlockingClient client_;
};

// Boost.Asio turns its coroutines off for some compilers, such as clang with libstdc++ before 1.80.
#if defined(BOOST_ASIO_HAS_CO_AWAIT) && defined(__cpp_exceptions)

namespace detail {

template <>
struct Awaiting<BoostClient> {
  template <class Result>
  using Awaitable = boost::asio::awaitable<Result>;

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
  static void FinishInBackground(BlockingLock& lock) { lock.StartFinish(nullptr); }
};

}  // namespace detail

// Returns a function that runs the coroutine `function` under the lock named `options.channel`.
// `function` must return a boost::asio::awaitable. Await each call of the result. See CoAtomized
// for results, errors and cancellation.
template <class Function>
[[nodiscard("call and await the result to run the function")]] auto CoAtomize(
    BoostClient client, AtomizeOptions options, Function function) {
  return detail::MakeCoAtomized(std::move(client), detail::FixedChannel{std::move(options.channel)},
                                options, std::move(function));
}

// Returns a function that runs the Boost.Asio coroutine `function` under a lock whose name depends
// on the call. `channel` is an ordinary function that computes that name from the call's arguments,
// as for Atomize. See CoAtomized for results, errors and cancellation.
template <class Channel, class Function>
[[nodiscard("call and await the result to run the function")]] auto CoAtomize(BoostClient client,
                                                                              Channel channel,
                                                                              AtomizeLimits limits,
                                                                              Function function) {
  return detail::MakeCoAtomized(std::move(client), std::move(channel), limits, std::move(function));
}

#endif  // BOOST_ASIO_HAS_CO_AWAIT

}  // namespace holdfast

#endif  // BOOST_VERSION
#endif  // HOLDFAST_SYNC_BOOST_ASIO_H_
