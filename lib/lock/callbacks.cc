// The calls of BlockingClient and BlockingLock that take a callback, and what adapters to event
// loops need besides.
#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/post.hpp>
#include <atomic>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "base/text.h"
#include "holdfast/client.h"
#include "holdfast/sync/client.h"
#include "lock/core/failure.h"
#include "lock/lock_state.h"
#include "net/callback_calls.h"
#include "net/fork.h"
#include "net/io_thread.h"

namespace holdfast {
namespace {

// Cancels an operation of the loop when the caller requests a stop, or the client is destroyed.
class AcquireCancellation {
 public:
  asio::cancellation_slot slot() { return signal_->slot(); }

  // Call this after the operation has started, so that there is something to cancel.
  void Listen(detail::IoLoop& loop, const std::stop_token& cancel, const std::stop_token& closing) {
    on_cancel_.emplace(cancel, Emit{.loop = &loop, .signal = signal_});
    on_closing_.emplace(closing, Emit{.loop = &loop, .signal = signal_});
  }

 private:
  // The signal is not thread-safe, so it is emitted inside the loop.
  struct Emit {
    void operator()() const {
      if (loop->forked()) return;
      asio::post(loop->io(),
                 [emitted = signal] { emitted->emit(asio::cancellation_type::terminal); });
    }

    detail::IoLoop* loop;
    std::shared_ptr<asio::cancellation_signal> signal;
  };

  const std::shared_ptr<asio::cancellation_signal> signal_ =
      std::make_shared<asio::cancellation_signal>();
  std::optional<std::stop_callback<Emit>> on_cancel_;
  std::optional<std::stop_callback<Emit>> on_closing_;
};

// Gives a lock back that nobody has used, and returns the error for its caller.
template <class AnyLock>
absl::Status GiveBack(AnyLock& lock, const char* summary) {
  lock.NotRun();  // Otherwise a kept lock would stay taken, and a job would count as run.
  return core::MakeFailure(lock.name(), {.kind = Failure::Kind::kCancelled, .summary = summary});
}

// Waits for the loss of a lock, or for a cancellation. It owns itself until then.
class LossWait {
 public:
  LossWait(std::string name, BlockingLock::Callback done)
      : name_(std::move(name)), done_(std::move(done)) {}

  static void Start(const std::shared_ptr<LossWait>& wait, const std::stop_token& lost,
                    const std::stop_token& cancel) {
    wait->self_ = wait;
    wait->on_loss_.emplace(lost, End{.wait = wait.get(), .is_lost = true});
    wait->on_cancel_.emplace(cancel, End{.wait = wait.get(), .is_lost = false});
  }

 private:
  struct End {
    void operator()() const { wait->Finish(is_lost); }

    LossWait* wait;
    bool is_lost;
  };

  void Finish(bool is_lost) {
    const bool had_ended = has_ended_.exchange(true);
    if (had_ended) return;
    const std::shared_ptr<LossWait> self = std::move(self_);
    detail::CallOnce(done_, is_lost ? Loss() : absl::CancelledError(detail::kLossWaitCancelled));
  }

  absl::Status Loss() const {
    const char* const summary = "it is about to expire, is gone from Redis, or was released";
    return core::MakeFailure(name_, {.kind = Failure::Kind::kLost, .summary = summary});
  }

  const std::string name_;
  BlockingLock::Callback done_;
  std::atomic<bool> has_ended_ = false;
  std::shared_ptr<LossWait> self_;
  // Declared last, because their destructors wait for a thread that is still in Finish().
  std::optional<std::stop_callback<End>> on_loss_;
  std::optional<std::stop_callback<End>> on_cancel_;
};

}  // namespace

void detail::CheckHandOver(absl::StatusOr<BlockingLock>& lock, bool is_cancelled) {
  if (!lock.ok()) return;
  absl::Status status = is_cancelled ? GiveBack(*lock, "cancelled") : lock->CheckUnexpired();
  if (!status.ok()) lock = std::move(status);
}

void detail::StartWaitLost(std::span<const std::string> names, const std::stop_token& lost,
                           const std::stop_token& cancel, BlockingLock::Callback done) {
  LossWait::Start(std::make_shared<LossWait>(core::Joined(names), std::move(done)), lost, cancel);
}

void BlockingClient::StartAcquire(Names names, AcquireOptions options, std::stop_token cancel,
                                  Callback done) const {
  // `done` may destroy this object on another thread before this function has returned. `client_`
  // itself is not copied, because a callback may call this while the last copy's destructor waits.
  const std::shared_ptr<detail::IoThread> thread = thread_;
  const Client client = *client_;
  if (thread->loop()->forked()) {
    detail::CallOnce<absl::StatusOr<BlockingLock>>(done, net::ForkedError());
    return;
  }
  const std::shared_ptr<detail::CallbackCalls> calls = thread->callback_calls();

  // A weak_ptr made from `thread_` would own the thread, through the deleter of that handle.
  auto to_result = [weak_thread = thread->weak_from_this(), closing = calls->closing(),
                    cancel](absl::StatusOr<Lock> lock) -> absl::StatusOr<BlockingLock> {
    if (!lock.ok()) return lock.status();
    if (cancel.stop_requested()) return GiveBack(*lock, "cancelled");
    const auto owner = closing.stop_requested() ? nullptr : weak_thread.lock();
    if (owner == nullptr) return GiveBack(*lock, core::kClosedByUser);
    return BlockingLock(owner->NewHandle(), *std::move(lock));
  };
  const auto cancellation = std::make_shared<AcquireCancellation>();
  auto on_end = [calls, cancellation, to_result = std::move(to_result),
                 done = std::move(done)](absl::StatusOr<Lock> lock) mutable {
    detail::CallOnce(done, to_result(std::move(lock)));
    calls->End();
  };

  calls->Begin();
  client.Acquire(std::move(names), options,
                 asio::bind_cancellation_slot(cancellation->slot(), std::move(on_end)));
  cancellation->Listen(*thread->loop(), cancel, calls->closing());
}

absl::Status BlockingLock::CheckUnexpired() { return lock_->CheckUnexpired(); }

template <class Start>
void BlockingLock::StartCall(Callback done, Start start) {
  // `done` may destroy this object on another thread before `start` has returned.
  const std::shared_ptr<detail::IoThread> thread = thread_;
  const Lock::Parts parts = lock_->parts_;
  thread->StartWithCallback(std::move(done), std::move(start));
}

void BlockingLock::StartExtend(std::chrono::milliseconds ttl, Callback done) {
  StartCall(std::move(done), [this, ttl](auto handler) { lock_->Extend(ttl, std::move(handler)); });
}

void BlockingLock::StartRelease(Callback done) {
  StartCall(std::move(done), [this](auto handler) { lock_->Release(std::move(handler)); });
}

void BlockingLock::StartFinish(Callback done) {
  StartCall(std::move(done), [this](auto handler) { lock_->Finish(std::move(handler)); });
}

}  // namespace holdfast
