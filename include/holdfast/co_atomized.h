// The function object that CoAtomize returns. To make one, include holdfast/co_atomize.h for
// standalone Asio, or holdfast/sync/boost_asio.h for Boost.Asio. This header itself includes
// neither version of Asio.
#ifndef HOLDFAST_CO_ATOMIZED_H_
#define HOLDFAST_CO_ATOMIZED_H_

#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/errors.h"
#include "holdfast/held.h"
#include "holdfast/names.h"
#include "holdfast/options.h"
// It comes last, because its error under an old standard says less than ours.
#include <coroutine>

namespace holdfast {

namespace detail {

// What RunHeld needs of a client and of its Asio. Each of the two headers specializes it.
template <class AnyClient>
struct Awaiting;

// The type that an awaitable of either Asio yields.
template <class Awaitable>
struct Yields;
template <template <class, class> class Awaitable, class R, class Executor>
struct Yields<Awaitable<R, Executor>> {
  using type = R;
};

// Acquires the lock of a job, for CoRunOnce.
template <class AnyClient, class Asio = Awaiting<AnyClient>>
typename Asio::template Awaitable<absl::StatusOr<typename Asio::AnyLock>> AcquireForRun(
    AnyClient client, Names names, AcquireOptions options, Firing run) {
  const std::string job = names.list().front();
  const absl::Status synced = co_await Asio::SyncJob(client, job);
  synced.IgnoreError();  // The acquire reports the same cause.
  const auto before = co_await Asio::CancellationState();
  if (before.cancelled() != Asio::kNotCancelled) co_return CancelledBeforeCall();
  auto lock = co_await Asio::Acquire(client, std::move(names), options);
  const auto after = co_await Asio::CancellationState();
  if (!lock.ok() && after.cancelled() == Asio::kNotCancelled) {
    co_return co_await Asio::RecordIfRefused(client, job, run, lock.status());
  }
  co_return lock;
}

template <class AnyClient>
auto AcquireForCall(const AnyClient& client, Names names, const AcquireOptions& options) {
  if (!options.firing) return Awaiting<AnyClient>::Acquire(client, std::move(names), options);
  return detail::AcquireForRun(client, std::move(names), options, *options.firing);
}

// gcc warns that the frame of this coroutine refers to the user's lambda, which has no linkage.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

// The coroutine of a call. All its state is in parameters.
template <class State, class... Args, class Asio = Awaiting<decltype(State::client)>,
          class R = typename Yields<CallReturns<decltype(State::function), Args...>>::type>
typename Asio::template Awaitable<ResultOf<R>> RunHeld(std::shared_ptr<const State> state,
                                                       Args... args) {
  static_assert(!HasCoroutine<R> && !HasFuture<R>,
                "the lock would be released before the returned coroutine or future is done: "
                "await it inside the function. For work that needs no lock, return it inside a "
                "struct");
  Names names = detail::NamesOfCall(state->channel, args...);
  auto lock = co_await detail::AcquireForCall(state->client, std::move(names), state->options);
  if (!lock.ok()) co_return lock.status();
  const auto cancellation = co_await Asio::CancellationState();
  if (cancellation.cancelled() != Asio::kNotCancelled) {
    lock->NotRun();
    co_return CancelledBeforeCall();
  }
  const bool is_recoverable = state->options.firing && state->options.firing->recoveries > 0;
  // This outcome stays if the coroutine is destroyed, or if it is cancelled and then fails.
  if (is_recoverable) lock->SetOutcome("stopped");
  const Held held(*lock);
  std::optional<ResultOf<R>> result;
  std::exception_ptr error;
  try {
    if constexpr (std::is_void_v<R>) {
      co_await CallHeld(state->function, held, std::move(args)...);
      result.emplace(absl::OkStatus());
    } else {
      R returned = co_await CallHeld(state->function, held, std::move(args)...);
      result.emplace(detail::ToResult(std::move(returned)));
    }
  } catch (...) {
    error = std::current_exception();
  }
  // Otherwise a coroutine that was cancelled meanwhile could not await the release.
  const bool throws = co_await Asio::ThrowIfCancelled();
  co_await Asio::ThrowIfCancelled(false);
  if (state->options.firing) {
    const auto at_end = co_await Asio::CancellationState();
    const bool was_cut_short =
        at_end.cancelled() != Asio::kNotCancelled && (error != nullptr || !result->ok());
    if (!is_recoverable || !was_cut_short) {
      lock->SetOutcome(error == nullptr ? OutcomeOf(*result) : std::string("exception"));
    }
  }
  absl::Status released;
  const bool is_left_to_destructor = state->release_in_background && lock->valid_for().count() > 0;
  if (!is_left_to_destructor) released = co_await Asio::Finish(state->client, *lock);
  co_await Asio::ThrowIfCancelled(throws);
  if (error != nullptr) std::rethrow_exception(error);
  co_return UnlessLost(LossOf(lock->name(), released), *std::move(result));
}

#pragma GCC diagnostic pop

}  // namespace detail

// The function object that CoAtomize returns. Each call acquires a lock, awaits your coroutine
// function, and releases the lock. Copies are cheap, and share your function. `AnyClient` is
// BoostClient for Boost.Asio. For standalone Asio, this class has the alias CoAtomized.
// Threads: several threads may call this object at once, so the function must be callable as
//   const.
template <class Function, class Channel, class AnyClient>
class BasicCoAtomized {
 public:
  // Wraps the coroutine `function` so that it runs under a lock. You do not normally need this
  // constructor: call CoAtomize, which deduces the template arguments.
  BasicCoAtomized(AnyClient client, Channel channel, const AcquireOptions& options,
                  Function function, bool release_in_background = false)
      : state_(std::make_shared<const State>(State{std::move(client), options, std::move(channel),
                                                   std::move(function), release_in_background})) {}

  // Returns an awaitable that acquires the lock, awaits the function with `args`, and releases the
  // lock. The arguments are copied or moved into the call, and the function gets them as rvalues.
  // To pass a reference, use std::ref.
  // Result: an absl::Status or absl::StatusOr with the function's result, or with an error if the
  //   lock could not be acquired or was lost. The errors are the same as for `Atomized`.
  // Limits: locks are not recursive. If the function awaits a call that locks the same name, that
  //   call waits until its `wait` is over, because it may as well belong to another coroutine.
  // Cancellation: the effect of cancelling the awaiting coroutine depends on how far the call has
  //   got:
  //   - If the call is still waiting for the lock, it ends with kCancelled, and leaves no lock
  //     behind.
  //   - If the function is running, the function must handle the cancellation itself.
  //   - Once the function has ended, the call still waits for the release, for up to
  //     `ClientOptions::command_timeout`. If the awaiting coroutine is destroyed before that, the
  //     release continues in the background.
  template <class... Args>
  auto operator()(Args&&... args) const {
    return detail::RunHeld<State, std::decay_t<Args>...>(state_, std::forward<Args>(args)...);
  }

 private:
  using State = detail::Decoration<AnyClient, Channel, Function>;

  std::shared_ptr<const State> state_;
};

namespace detail {

template <class AnyClient, class Channel, class Limits, class Function>
BasicCoAtomized<Function, Channel, AnyClient> MakeCoAtomized(AnyClient client, Channel channel,
                                                             const Limits& limits,
                                                             Function function) {
  return {std::move(client), std::move(channel), ToAcquire(limits), std::move(function),
          limits.release_in_background};
}

// Owns the function of CoRunOnce, because its coroutine refers to its captures.
template <class Function>
struct OwnedJob {
  decltype(auto) operator()(const Held& held) const { return detail::CallOnce(function, held); }

  mutable Function function;
};

template <class AnyClient, class Function>
auto RunJobHeld(const AnyClient& client, Names job, const AcquireOptions& options,
                Function function) {
  using State = Decoration<AnyClient, FixedChannel, OwnedJob<Function>>;
  return detail::RunHeld<State>(std::make_shared<const State>(
      State{client, options, {std::move(job)}, {std::move(function)}}));
}

}  // namespace detail
}  // namespace holdfast

#endif  // HOLDFAST_CO_ATOMIZED_H_
