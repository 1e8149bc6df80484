// A coroutine that runs under a lock: decorated once, awaited many times.
//
//   auto place = holdfast::CoAtomize(client, {.channel = "orders", .wait = 5s},
//       [&](const Held& held, int order) -> asio::awaitable<int> { …; co_return id; });
//   absl::StatusOr<int> id = co_await place(42);
//
// This is the only public header that includes Asio's coroutines.
#ifndef HOLDFAST_CO_ATOMIZE_H_
#define HOLDFAST_CO_ATOMIZE_H_

#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "asio/awaitable.hpp"
#include "asio/cancellation_state.hpp"
#include "asio/detached.hpp"
#include "asio/this_coro.hpp"
#include "asio/use_awaitable.hpp"
#include "holdfast/atomize.h"
#include "holdfast/client.h"

namespace holdfast {

namespace detail {

// The type that an awaitable yields.
template <class Awaitable>
struct Yields;
template <class R>
struct Yields<asio::awaitable<R>> {
  using type = R;
};

template <class Function, class... Args>
using CoHeldResult = ResultOf<typename Yields<CallReturns<Function, Args...>>::type>;

template <class Result, class R>
asio::awaitable<Result> AwaitForResult(asio::awaitable<R> running) {
  if constexpr (std::is_void_v<R>) {
    co_await std::move(running);
    co_return absl::OkStatus();
  } else {
    R result = co_await std::move(running);
    co_return Result(std::move(result));
  }
}

inline asio::awaitable<absl::Status> SyncJob(const Client& client, const std::string& job) {
  return Initiate<absl::Status>(
      asio::use_awaitable, client.get_executor(), [client, job](Completion<absl::Status> done) {
        AdminCalls::SyncJob(client, job, std::nullopt, "", std::move(done));
      });
}

inline asio::awaitable<absl::Status> RecordIfRefused(const Client& client, const std::string& job,
                                                     const Firing& run,
                                                     const absl::Status& result) {
  return Initiate<absl::Status>(asio::use_awaitable, client.get_executor(),
                                [client, job, run, result](Completion<absl::Status> done) {
                                  AdminCalls::RecordIfRefused(client, job, run, result,
                                                              std::move(done));
                                });
}

// The coroutine of a call. All its state is in parameters. It awaits only named variables and
// trivially destructible values, because gcc 12 destroys other temporaries twice.
template <class State, class... Args>
asio::awaitable<CoHeldResult<decltype(State::function), Args...>> RunHeld(
    std::shared_ptr<const State> state, Args... args) {
  using Result = CoHeldResult<decltype(State::function), Args...>;
  Names names(state->channel(std::as_const(args)...));
  const std::optional<Firing> run = state->options.firing;  // For CoRunOnce.
  const std::string job = run ? names.list().front() : "";
  if (run) {
    auto sync = SyncJob(state->client, job);
    const absl::Status synced = co_await std::move(sync);
    synced.IgnoreError();  // The acquire reports the same cause.
    const asio::cancellation_state so_far = co_await asio::this_coro::cancellation_state;
    if (so_far.cancelled() != asio::cancellation_type::none) {
      co_return absl::CancelledError("cancelled before the function was called");
    }
  }
  absl::StatusOr<Lock> lock =
      co_await state->client.Acquire(std::move(names), state->options, asio::use_awaitable);
  asio::cancellation_state cancellation = co_await asio::this_coro::cancellation_state;
  if (run && IsNoQuorum(lock.status()) &&
      cancellation.cancelled() == asio::cancellation_type::none) {
    auto record = RecordIfRefused(state->client, job, *run, lock.status());
    const absl::Status refusal = co_await std::move(record);
    co_return refusal;
  }
  if (!lock.ok()) co_return lock.status();
  if (cancellation.cancelled() != asio::cancellation_type::none) {
    lock->NotRun();
    co_return absl::CancelledError("cancelled before the function was called");
  }
  const Held held(*lock);
  std::optional<Result> result;
  std::exception_ptr error;
  try {
    auto running = AwaitForResult<Result>(CallHeld(state->function, held, std::move(args)...));
    result.emplace(co_await std::move(running));
  } catch (...) {
    error = std::current_exception();
  }
  // Otherwise a coroutine that was cancelled meanwhile could not await the release.
  const bool throws = co_await asio::this_coro::throw_if_cancelled();
  co_await asio::this_coro::throw_if_cancelled(false);
  if (state->options.firing) {
    lock->SetOutcome(error == nullptr ? OutcomeOf(*result) : std::string("exception"));
  }
  absl::Status released;
  if (state->release_in_background && lock->valid_for().count() > 0) {
    // Unlike the destructor, this reports a failure to the observer.
    lock->Finish(asio::detached);
  } else {
    released = co_await lock->Finish(asio::use_awaitable);
  }
  co_await asio::this_coro::throw_if_cancelled(throws);
  if (error != nullptr) std::rethrow_exception(error);
  co_return UnlessLost(LossOf(lock->name(), released), *std::move(result));
}

}  // namespace detail

// The result of CoAtomize. Copies are cheap and share the function.
// Threads: several threads may call a CoAtomized at once, so the function must be callable as
//   const.
template <class Function, class Channel>
class CoAtomized {
 public:
  CoAtomized(Client client, Channel channel, const AcquireOptions& options, Function function,
             bool release_in_background = false)
      : state_(std::make_shared<const State>(State{std::move(client), options, std::move(channel),
                                                   std::move(function), release_in_background})) {}

  // Does the same as a call of `Atomized`, with the same results and errors. The arguments are
  // copied or moved into the call, and the function gets them as rvalues (use std::ref to pass a
  // reference).
  // Cancellation: while the call waits for the lock, cancelling the awaiting coroutine ends the
  //   call with kCancelled, and leaves no lock behind. A running function handles the cancellation
  //   itself. When the function has ended, the lock is released, and then the call ends, within the
  //   client's command timeout. If the coroutine is destroyed before that, the release goes on in
  //   the background.
  template <class... Args>
  auto operator()(Args&&... args) const& {
    return detail::RunHeld<State, std::decay_t<Args>...>(state_, std::forward<Args>(args)...);
  }

  // Call CoAtomize in a separate statement: gcc 12 miscompiles `co_await CoAtomize(…)(42)`. For
  // arguments that own memory, see gcc 12 in holdfast/client.h.
  template <class... Args>
  void operator()(Args&&... args) const&& = delete;

 private:
  using State = detail::Decoration<Client, Channel, Function>;

  std::shared_ptr<const State> state_;
};

// Like Atomize, for a `function` that returns an asio::awaitable. Await each call of the result.
template <class Function>
[[nodiscard("call and await the result to run the function")]] auto CoAtomize(
    Client client, AtomizeOptions options, Function function) {
  const AcquireOptions acquire = detail::ToAcquire(options);
  return CoAtomized<Function, detail::FixedChannel>(std::move(client), {std::move(options.channel)},
                                                    acquire, std::move(function),
                                                    options.release_in_background);
}

// `channel` is a plain function, as for Atomize.
template <class Channel, class Function>
[[nodiscard("call and await the result to run the function")]] auto CoAtomize(Client client,
                                                                              Channel channel,
                                                                              AtomizeLimits limits,
                                                                              Function function) {
  return CoAtomized<Function, Channel>(std::move(client), std::move(channel),
                                       detail::ToAcquire(limits), std::move(function),
                                       limits.release_in_background);
}

}  // namespace holdfast

#endif  // HOLDFAST_CO_ATOMIZE_H_
