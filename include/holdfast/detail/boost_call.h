// Connects the completion tokens of Boost.Asio with calls that take a stop token and a callback.
// Not for direct use.
#ifndef HOLDFAST_DETAIL_BOOST_CALL_H_
#define HOLDFAST_DETAIL_BOOST_CALL_H_

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/cancellation_type.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/execution/context.hpp>
#include <boost/asio/execution/outstanding_work.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/prefer.hpp>
#include <boost/asio/query.hpp>
#include <boost/asio/require.hpp>
#include <boost/asio/strand.hpp>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/sync/client.h"

namespace holdfast::detail::boost_asio {

namespace io = ::boost::asio;

// The calls whose handlers belong to one execution context, such as an io_context. The list owns
// the handlers, so that they are destroyed with the context. If the client owned them, it could
// post them to a context that no longer exists.
class CallList {
 public:
  class Entry {
   public:
    virtual ~Entry() = default;
  };
  using Position = std::list<std::unique_ptr<Entry>>::iterator;

  Position Add(std::unique_ptr<Entry> call) {
    const MutexLock guard(mutex_);
    return calls_.insert(calls_.end(), std::move(call));
  }

  // Only a handler of the context may call this, which proves that the call is still in the list.
  std::unique_ptr<Entry> Take(Position position) {
    const MutexLock guard(mutex_);
    std::unique_ptr<Entry> call = std::move(*position);
    calls_.erase(position);
    return call;
  }

  // Calls `use()` unless the context has shut down. The context and its calls last until `use`
  // returns.
  template <class Use>
  bool UseUnlessShutDown(Use use) {
    const MutexLock guard(mutex_);
    if (is_shut_down_) return false;
    use();
    return true;
  }

  void ShutDown() {
    // These are destroyed without the mutex, because a handler may own the last copy of a client,
    // whose destructor waits for callbacks that need the mutex.
    std::list<std::unique_ptr<Entry>> abandoned;
    const MutexLock guard(mutex_);
    is_shut_down_ = true;
    abandoned.swap(calls_);
  }

 private:
  CheckedMutex mutex_;
  bool is_shut_down_ ABSL_GUARDED_BY(mutex_) = false;
  std::list<std::unique_ptr<Entry>> calls_ ABSL_GUARDED_BY(mutex_);
};

// Gives each execution context its CallList.
class CallService final : public io::execution_context::service {
 public:
  using key_type = CallService;
  static inline io::execution_context::id id;

  explicit CallService(io::execution_context& context) : io::execution_context::service(context) {}
  // Destructors of other handlers may have started calls after shutdown().
  ~CallService() override { calls_->ShutDown(); }

  static std::shared_ptr<CallList> CallsOf(const io::any_io_executor& executor) {
    return io::use_service<CallService>(io::query(executor, io::execution::context)).calls_;
  }

 private:
  void shutdown() override { calls_->ShutDown(); }

  const std::shared_ptr<CallList> calls_ = std::make_shared<CallList>();
};

// Only the result of an acquire call can become outdated on its way to the handler.
template <class Result>
void CheckHandOver(Result& /*result*/, bool /*is_cancelled*/) {}
using detail::CheckHandOver;

// Whether an executor belongs to a context that the user runs, such as an io_context. That of a
// future does not: a post to it would start Asio's global threads.
template <class Executor>
inline constexpr bool kHasOwnLoop =
    io::can_require<Executor, io::execution::outstanding_work_t::tracked_t>::value;
template <>
inline constexpr bool kHasOwnLoop<io::any_io_executor> = true;
template <class Inner>
inline constexpr bool kHasOwnLoop<io::strand<Inner>> = kHasOwnLoop<Inner>;

// Returns the executor to which a result for `target` is posted first, and keeps it busy.
template <class Executor>
io::any_io_executor RouteTo(const Executor& target, const io::any_io_executor& fallback) {
  if constexpr (kHasOwnLoop<Executor> && std::is_convertible_v<Executor, io::any_io_executor>) {
    return io::prefer(target, io::execution::outstanding_work.tracked);
  } else {
    return io::prefer(fallback, io::execution::outstanding_work.tracked);
  }
}

// A call that is under way, with its handler.
template <class Result, class Handler>
class Call final : public CallList::Entry {
 public:
  Call(Handler handler, const io::any_io_executor& fallback)
      : target_(io::get_associated_executor(handler, fallback)),
        route_(RouteTo(target_.get_executor(), fallback)),
        handler_(std::move(handler)) {}
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  // If the handler has not run, its context is being destroyed, so nobody wants the result.
  ~Call() override {
    cancel_.request_stop();
    if (result_) CheckHandOver(*result_, /*is_cancelled=*/true);
  }

  // Calls `start(cancel, done)`. Any thread may call `done` with the result, at any later time.
  template <class Start>
  static void Begin(std::unique_ptr<Call> owned, Start start) {
    Call* const call = owned.get();
    call->ConnectCancellationSlot();
    std::stop_token cancel = call->cancel_.get_token();
    const std::shared_ptr<CallList> calls = CallService::CallsOf(call->route_);
    const auto position = calls->Add(std::move(owned));
    start(std::move(cancel), [calls, position, call](Result result) {
      const bool was_posted = calls->UseUnlessShutDown([&] {
        call->result_.emplace(std::move(result));
        // A dispatch could run the handler here, where it would delay the client's extensions.
        io::post(call->route_, [calls, position, call] { call->Dispatch(calls->Take(position)); });
      });
      if (!was_posted) CheckHandOver(result, /*is_cancelled=*/true);
    });
  }

 private:
  using Target = io::associated_executor_t<Handler, io::any_io_executor>;

  void ConnectCancellationSlot() {
    auto slot = io::get_associated_cancellation_slot(handler_);
    if (!slot.is_connected()) return;
    slot.assign([cancel = cancel_](io::cancellation_type type) mutable {
      if (type != io::cancellation_type::none) cancel.request_stop();
    });
  }

  // `self` owns this object.
  void Dispatch(std::unique_ptr<Entry> self) {
    io::dispatch(target_.get_executor(), [this, self = std::move(self)] { Deliver(); });
  }

  // Runs on the handler's executor, so no cancellation can come between the check and the handler.
  void Deliver() {
    auto slot = io::get_associated_cancellation_slot(handler_);
    if (slot.is_connected()) slot.clear();
    Result result = *std::exchange(result_, std::nullopt);
    CheckHandOver(result, cancel_.stop_requested());
    std::move(handler_)(std::move(result));
  }

  const io::executor_work_guard<Target> target_;  // The handler runs here.
  const io::any_io_executor route_;               // The result is posted here first.
  Handler handler_;
  std::stop_source cancel_;
  std::optional<Result> result_;
};

// The initiation of an asynchronous operation. Tokens such as `cancel_after` ask for its executor.
template <class Result>
class Initiation {
 public:
  using executor_type = io::any_io_executor;

  explicit Initiation(executor_type fallback) : fallback_(std::move(fallback)) {}

  executor_type get_executor() const noexcept { return fallback_; }

  template <class Handler, class Start>
  void operator()(Handler handler, Start start) const {
    using Started = Call<Result, Handler>;
    Started::Begin(std::make_unique<Started>(std::move(handler), fallback_), std::move(start));
  }

 private:
  executor_type fallback_;
};

// Calls `start(cancel, done)` for `token`. The handler's cancellation slot fires the stop token
// `cancel`. The argument of `done` is passed to the handler on its associated executor, or on
// `fallback` if it has none. That executor is kept busy until then.
template <class Result, class Token, class Start>
auto Initiate(Token&& token, const io::any_io_executor& fallback, Start start) {
  return io::async_initiate<Token, void(Result)>(Initiation<Result>(fallback), token,
                                                 std::move(start));
}

}  // namespace holdfast::detail::boost_asio

#endif  // HOLDFAST_DETAIL_BOOST_CALL_H_
