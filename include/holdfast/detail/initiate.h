// Connects completion tokens (callbacks, `use_future`, `use_awaitable`, `deferred`) with the
// library's type-erased operations. Not for direct use.
#ifndef HOLDFAST_DETAIL_INITIATE_H_
#define HOLDFAST_DETAIL_INITIATE_H_

#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "asio/any_io_executor.hpp"
#include "asio/associated_cancellation_slot.hpp"
#include "asio/associated_executor.hpp"
#include "asio/async_result.hpp"
#include "asio/dispatch.hpp"
#include "asio/execution/outstanding_work.hpp"
#include "asio/prefer.hpp"
#include "holdfast/detail/completion.h"
#include "holdfast/detail/other_asio.h"
#include "holdfast/detail/queued.h"

namespace holdfast::detail {

// Called on the handler's executor just before a result is passed to the handler. The overload for
// locks turns a lock that has expired by then into an error.
template <class Result>
void Recheck(Result&) {}

// How a result gets to the handler's executor.
enum class Hop {
  // By a post to the client's executor, so that the user's handler never runs inside the call that
  // starts the operation, or inside the library's work. A post directly to the executor of a future
  // would start Asio's global threads, which a forked child does not have.
  kPost,
  // The same, for operations that have a timer on the client's executor. The timer keeps that
  // executor busy, so the operation need not.
  kPostTimed,
  // Directly, because the completion is called in a handler of its own.
  kDispatch,
};

// The executor of a handler, which is kept busy until the handler runs.
template <class Handler, Hop hop>
class Destination {
 public:
  Destination(const Handler& handler, const asio::any_io_executor& client)
      : Destination(client, asio::get_associated_executor(handler, client)) {}

  // Whether this is the client's executor, on which the operation itself runs.
  bool is_home() const { return is_home_; }
  const auto& executor() const { return executor_; }

 private:
  using Associated = asio::associated_executor_t<Handler, asio::any_io_executor>;
  using Executor = std::decay_t<decltype(asio::prefer(std::declval<const Associated&>(),
                                                      asio::execution::outstanding_work.tracked))>;

  Destination(const asio::any_io_executor& client, const Associated& executor)
      : is_home_(IsHome(executor, client)), executor_(KeptBusy(executor)) {}

  static bool IsHome(const asio::any_io_executor& executor, const asio::any_io_executor& client) {
    return executor == client;
  }
  template <class Other>
  static bool IsHome(const Other&, const asio::any_io_executor&) {
    return false;
  }

  Executor KeptBusy(const Associated& executor) const {
    if constexpr (std::is_same_v<Executor, Associated>) {
      if (is_home_ && hop == Hop::kPostTimed) return executor;
    }
    return asio::prefer(executor, asio::execution::outstanding_work.tracked);
  }

  const bool is_home_;
  Executor executor_;
};

// The destination of a handler without an executor of its own, if a timer keeps the client's
// executor busy. It is empty, and needs no memory.
struct Home {
  template <class Handler>
  Home(const Handler&, const asio::any_io_executor&) {}
};
struct NoExecutor {};
template <class Handler, Hop hop>
using DestinationOf = std::conditional_t<
    hop == Hop::kPostTimed &&
        std::is_same_v<asio::associated_executor_t<Handler, NoExecutor>, NoExecutor>,
    Home, Destination<Handler, hop>>;

// An operation that is under way, with its handler and its result.
template <class Result, Hop hop, class Handler>
class Operation final : public Queued, public Pending<Result> {
 public:
  Operation(Handler handler, const asio::any_io_executor& client)
      : Queued(client),
        slot_(asio::get_associated_cancellation_slot(handler)),
        destination_(handler, client),
        handler_(std::move(handler)) {}

  void Complete(Result result) override {
    std::unique_ptr<Operation> self(this);
    result_.emplace(std::move(result));
    if constexpr (hop == Hop::kDispatch) {
      Dispatch(std::move(self));
    } else {
      detail::Post(std::move(self));  // Qualified, to exclude functions found by ADL.
    }
  }

  // Runs on the client's executor.
  void Run() override {
    std::unique_ptr<Operation> self(this);
    if constexpr (std::is_same_v<To, Home>) {
      Deliver(std::move(self));
    } else {
      if (destination_.is_home()) {
        Deliver(std::move(self));
      } else {
        Dispatch(std::move(self));
      }
    }
  }

 private:
  using Slot = asio::associated_cancellation_slot_t<Handler>;
  using To = DestinationOf<Handler, hop>;

  static void Dispatch(std::unique_ptr<Operation> self) {
    const auto executor = self->destination_.executor();
    asio::dispatch(executor, [self = std::move(self)]() mutable { Deliver(std::move(self)); });
  }

  // Frees the memory before the handler runs, because the handler may start another operation.
  static void Deliver(std::unique_ptr<Operation> self) {
    if (self->slot_.is_connected()) self->slot_.clear();
    Recheck(*self->result_);
    [[maybe_unused]] const To busy = std::move(self->destination_);
    Handler handler = std::move(self->handler_);
    Result result = *std::move(self->result_);
    self = nullptr;
    std::move(handler)(std::move(result));
  }

  Slot slot_;
  [[no_unique_address]] To destination_;
  Handler handler_;
  std::optional<Result> result_;
};

// Returns a completion that passes its result to `handler`. A handler without an executor of its
// own runs on `fallback`.
template <class Result, Hop hop = Hop::kPost, class Handler>
Completion<Result> MakeCompletion(Handler handler, const asio::any_io_executor& fallback) {
  return Completion<Result>(
      std::make_unique<Operation<Result, hop, Handler>>(std::move(handler), fallback));
}

// Makes the handler's cancellation slot, if there is one, call the result of `make_cancel()`.
template <class Handler, class MakeCancel>
void OnCancel(const Handler& handler, MakeCancel make_cancel) {
  auto slot = asio::get_associated_cancellation_slot(handler);
  if (!slot.is_connected()) return;
  slot.assign([cancel = make_cancel()](asio::cancellation_type type) mutable {
    if (type != asio::cancellation_type::none) cancel();
  });
}

struct IgnoreCancellation {
  void operator()() const {}
};

// Calls `start(Completion<Result>)` for `token`. The result is passed to the handler on its
// associated executor, or on `fallback` if it has none. That executor is kept busy until then. The
// handler's cancellation slot, if there is one, calls `cancel()`, which must be callable from any
// thread, before and after the end of the operation. After the start, the slot is only used on the
// handler's executor.
template <class Result, Hop hop = Hop::kPost, class Token, class Start,
          class Cancel = IgnoreCancellation>
auto Initiate(Token&& token, const asio::any_io_executor& fallback, Start start,
              Cancel cancel = {}) {
  return asio::async_initiate<Token, void(Result)>(
      [fallback](auto handler, Start begin, Cancel stop) {
        OnCancel(handler, [&] { return std::move(stop); });
        begin(MakeCompletion<Result, hop>(std::move(handler), fallback));
      },
      token, std::move(start), std::move(cancel));
}

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_INITIATE_H_
