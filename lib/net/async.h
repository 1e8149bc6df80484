// Additions to Asio: strands with few allocations, weak handlers, timers and stop tokens.
#ifndef HOLDFAST_NET_ASYNC_H_
#define HOLDFAST_NET_ASYNC_H_

#include <asio/any_io_executor.hpp>
#include <asio/bind_executor.hpp>
#include <asio/dispatch.hpp>
#include <asio/execution/context.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/query.hpp>
#include <asio/steady_timer.hpp>
#include <asio/strand.hpp>
#include <chrono>
#include <forward_list>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <stop_token>
#include <typeinfo>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "net/clock.h"

namespace holdfast::net {

using IoStrand = asio::strand<asio::io_context::executor_type>;
using AnyStrand = asio::strand<asio::any_io_executor>;

// Returns the executor inside `executor`, or null if that has another type. The target<>() of Asio
// 1.22 does not check the type.
template <class Executor>
const Executor* TargetOf(const asio::any_io_executor& executor) {
  return executor.target_type() == typeid(Executor) ? executor.target<Executor>() : nullptr;
}

// Returns a strand on `executor`. On a type-erased executor, each operation would allocate several
// executors, so if there is an io_context inside, the strand is directly on that.
inline asio::any_io_executor MakeStrand(const asio::any_io_executor& executor) {
  const auto* io = TargetOf<asio::io_context::executor_type>(executor);
  if (io == nullptr) return AnyStrand(executor);
  return IoStrand(*io);
}

// Returns the executor below a strand, or `strand` itself if it is not a strand.
inline asio::any_io_executor Underlying(const asio::any_io_executor& strand) {
  if (const auto* on_io = TargetOf<IoStrand>(strand)) return on_io->get_inner_executor();
  if (const auto* on_any = TargetOf<AnyStrand>(strand)) return on_any->get_inner_executor();
  return strand;
}

// Like asio::dispatch, which would allocate further executors for a type-erased strand.
template <class Function>
void DispatchOn(const asio::any_io_executor& strand, Function function) {
  const auto* on_io = TargetOf<IoStrand>(strand);
  if (on_io == nullptr) return asio::dispatch(strand, std::move(function));
  asio::dispatch(*on_io, std::move(function));
}

// Like asio::post, with the same saving.
template <class Function>
void PostOn(const asio::any_io_executor& executor, Function function) {
  const auto* io = TargetOf<asio::io_context::executor_type>(executor);
  if (io == nullptr) return asio::post(executor, std::move(function));
  asio::post(*io, std::move(function));
}

// Whether `executor` belongs to an io_context that is stopped, and runs nothing until it is
// restarted.
inline bool IsStopped(const asio::any_io_executor& executor) {
  const auto* io = TargetOf<asio::io_context::executor_type>(executor);
  return io != nullptr && asio::query(*io, asio::execution::context).stopped();
}

// Whether `executor` belongs to an io_context, and the caller is one of its handlers.
inline bool IsInLoopOf(const asio::any_io_executor& executor) {
  const auto* io = TargetOf<asio::io_context::executor_type>(executor);
  return io != nullptr && io->running_in_this_thread();
}

// Returns a handler that calls `member` on `strand`, if the object still exists. An object that
// holds a Client must not be owned by that client's operations: if the context were destroyed
// first, the cycle would never be freed.
template <class Object, class... Args>
auto WeakHandler(const asio::any_io_executor& strand, std::weak_ptr<Object> object,
                 void (Object::*member)(Args...)) {
  return asio::bind_executor(strand, [object = std::move(object), member](Args... args) {
    if (const auto self = object.lock()) (self.get()->*member)(std::forward<Args>(args)...);
  });
}

class StrandAlarm final : public core::Alarm {
 public:
  explicit StrandAlarm(const asio::any_io_executor& strand) : timer_(strand) {}

  core::TimePoint Now() const override { return net::Now(); }
  void Set(core::nanoseconds pause, std::function<void()> action) override {
    timer_.expires_after(pause);
    timer_.async_wait([action = std::move(action)](asio::error_code error) {
      if (!error) action();
    });
  }
  void Cancel() override { timer_.cancel(); }
  core::nanoseconds remaining() const override {
    return timer_.expiry() - asio::steady_timer::clock_type::now();
  }
  void Post(std::function<void()> action) override {
    asio::post(timer_.get_executor(), std::move(action));
  }

 private:
  asio::steady_timer timer_;
};

// A token that fires when the first of several tokens does, on the same thread.
class AnyStop {
 public:
  explicit AnyStop(std::initializer_list<std::stop_token> tokens) {
    for (const std::stop_token& token : tokens) callbacks_.emplace_front(token, Request{source_});
  }

  std::stop_token token() const { return source_.get_token(); }
  bool requested() const { return source_.stop_requested(); }

 private:
  struct Request {
    void operator()() { source.request_stop(); }

    std::stop_source source;
  };

  std::stop_source source_;
  std::forward_list<std::stop_callback<Request>> callbacks_;
};

// Calls `done` in a handler of `strand` when one of `tokens` has fired, on whatever thread, or when
// `limit` is over. The context of the strand is kept busy until then.
// Only the context owns the wait. If the context is destroyed first, it destroys `done`, and the
// tokens no longer refer to it. So `done` is the place for the owning pointer of a long operation.
void AwaitStop(const asio::any_io_executor& strand, std::initializer_list<std::stop_token> tokens,
               absl::AnyInvocable<void()> done,
               std::optional<std::chrono::milliseconds> limit = std::nullopt);

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_ASYNC_H_
