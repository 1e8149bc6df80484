// The thread of a blocking client, and the calls that wait for its event loop.
#ifndef HOLDFAST_NET_IO_THREAD_H_
#define HOLDFAST_NET_IO_THREAD_H_

#include <asio/io_context.hpp>
#include <memory>
#include <optional>
#include <thread>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/call_scope.h"
#include "net/callback_calls.h"
#include "net/fork.h"
#include "net/io_loop.h"

namespace holdfast::detail {

// An event loop, and the thread that runs its handlers while no caller does. The thread ends when
// the client's last handle is destroyed and the connections are closed. The destructor waits for
// that.
class IoThread : public std::enable_shared_from_this<IoThread> {
 public:
  // Errors: kResourceExhausted if no thread can be started.
  static absl::StatusOr<std::shared_ptr<IoThread>> Start(bool busy_poll = false);

  // Use Start().
  explicit IoThread(bool busy_poll);
  ~IoThread();
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  // Returns a handle for objects whose destructors start work in the background. When the last copy
  // of the handle is destroyed, the thread does that work.
  std::shared_ptr<IoThread> NewHandle();

  const std::shared_ptr<IoLoop>& loop() const { return loop_; }
  asio::io_context& io() { return loop_->io(); }
  const std::shared_ptr<CallbackCalls>& callback_calls() const { return callback_calls_; }

  // Cancels the calls that take a callback, and waits for their callbacks if this thread may block.
  void EndCallbackCalls();

  // See IoLoop.
  void RequestTurn() noexcept { loop_->RequestTurn(); }
  void Stay() noexcept { loop_->Stay(); }

  // Destroys `lock`, whose destructor starts a release, together with the next calls.
  template <class Lock>
  void LetGo(Lock lock) noexcept {
    if (loop_->holds_back() && !loop_->forked()) {
      loop_->Submit(IoLoop::Kind::kRelease,
                    [lock = std::move(lock)]() mutable { const Lock gone(std::move(lock)); });
    } else {
      const Lock gone(std::move(lock));
    }
    RequestTurn();
  }

  // Returns an error if a call must not block here. In a forked child and inside the loop, the call
  // would never be answered. On the watch thread, all reports of lost locks would have to wait.
  absl::Status CheckCaller() const;

  // Calls `start(handler)` in the loop, and returns the argument with which `handler` is called.
  template <class Result, class Start>
  Result Await(Start start, IoLoop::Kind kind = IoLoop::Kind::kOther) {
    // A handler that runs on this thread may destroy the client.
    const std::shared_ptr<IoThread> self = shared_from_this();
    if (absl::Status status = CheckCaller(); !status.ok()) return Failed<Result>(status);
    Waiting<Result> waiting;
    auto run = [this, &waiting, &start] {
      const net::CallScope scope;
      start([this, &waiting](Result result) {
        waiting.result.emplace(std::move(result));
        loop_->Answer(waiting.call);
      });
    };
    loop_->AwaitAnswer(waiting.call, kind, [&run] { run(); });
    if (loop_->forked()) return Failed<Result>(CheckCaller());
    return *std::move(waiting.result);
  }

  // Calls `start(handler)`, and passes the result that the handler gets to `done`.
  template <class Start>
  void StartWithCallback(absl::AnyInvocable<void(absl::Status) &&> done, Start start) {
    if (loop_->forked()) {
      CallOnce(done, net::ForkedError());
      return;
    }
    callback_calls_->Begin();
    start([calls = callback_calls_, done = std::move(done)](absl::Status status) mutable {
      CallOnce(done, std::move(status));
      calls->End();
    });
  }

 private:
  template <class Result>
  struct Waiting {
    std::optional<Result> result;
    IoLoop::Call call;
  };

  // Returns the error as a result. For several commands, whose number is unknown here, it returns a
  // single result.
  template <class Result>
  static Result Failed(const absl::Status& status) {
    if constexpr (std::is_constructible_v<Result, const absl::Status&>) {
      return Result(status);
    } else {
      return Result(1, status);
    }
  }

  std::shared_ptr<IoLoop> loop_;
  const std::shared_ptr<CallbackCalls> callback_calls_ = std::make_shared<CallbackCalls>(*loop_);
  std::unique_ptr<std::thread> thread_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_NET_IO_THREAD_H_
