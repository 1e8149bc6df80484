// BlockingCache::StartGetOrCompute, for which no thread waits.
#include <asio/post.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "cache/one_answer.h"
#include "holdfast/cache.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/sync/cache.h"
#include "net/callback_calls.h"
#include "net/io_thread.h"

namespace holdfast {
namespace {

absl::Status CacheDestroyed() { return absl::CancelledError("the cache was destroyed"); }

// Brings the result of a computation into the client's loop. The user's code may keep its callback
// for longer than the cache exists, so after the first result this object refers to nothing.
class AnswerRelay {
 public:
  explicit AnswerRelay(detail::IoLoop& loop) : loop_(loop) {}

  void Expect(Cache::Done done) {
    const detail::MutexLock lock(mutex_);
    done_ = std::move(done);
  }

  void Give(absl::StatusOr<std::string> answer) {
    if (fork_generation_ != net::ForkGeneration()) return;
    const detail::MutexLock lock(mutex_);
    if (!done_) return;
    asio::post(loop_.io(), [done = std::exchange(done_, nullptr),
                            answer = std::move(answer)]() mutable { done(std::move(answer)); });
  }

 private:
  detail::IoLoop& loop_;  // Exists while `done_` is set.
  const int fork_generation_ = net::ForkGeneration();
  detail::CheckedMutex mutex_;
  Cache::Done done_ ABSL_GUARDED_BY(mutex_);
};

// The user's side of one call. Compute and End run in the client's loop.
class CallbackComputation {
 public:
  CallbackComputation(detail::IoLoop& loop, std::shared_ptr<detail::CallbackCalls> calls,
                      BlockingCache::StartCompute compute, BlockingCache::Callback done)
      : loop_(loop),
        calls_(std::move(calls)),
        relay_(std::make_shared<AnswerRelay>(loop)),
        compute_(std::move(compute)),
        done_(std::move(done)) {}

  // `stop` cancels the operation.
  void Begin(const std::stop_token& cancel, const std::function<void()>& stop) {
    calls_->Begin();
    on_cancel_.emplace(cancel, [this, stop] {
      if (!loop_.forked()) stop();
    });
    // The destructor must not wait for a computation, which may need the destructor's own thread.
    on_closing_.emplace(calls_->closing(), [this, stop] {
      stop();
      relay_->Give(CacheDestroyed());
    });
  }

  void Compute(Cache::Done done) {
    relay_->Expect(std::move(done));
    if (calls_->closing().stop_requested()) return relay_->Give(CacheDestroyed());
    compute_(detail::OneAnswer::For(
        [relay = relay_](absl::StatusOr<std::string> answer) { relay->Give(std::move(answer)); }));
  }

  void End(absl::StatusOr<std::string> result) {
    on_cancel_.reset();
    on_closing_.reset();
    relay_->Give(absl::CancelledError());  // A computation that threw may have kept its callback.
    compute_ = nullptr;
    if (done_) std::exchange(done_, nullptr)(std::move(result));
    calls_->End();
  }

 private:
  using OnStop = std::optional<std::stop_callback<std::function<void()>>>;

  detail::IoLoop& loop_;
  const std::shared_ptr<detail::CallbackCalls> calls_;
  const std::shared_ptr<AnswerRelay> relay_;
  BlockingCache::StartCompute compute_;
  BlockingCache::Callback done_;
  OnStop on_cancel_;
  OnStop on_closing_;
};

}  // namespace

void BlockingCache::StartGetOrCompute(std::string_view key, ComputeOptions options,
                                      StartCompute compute, std::stop_token cancel,
                                      Callback done) const {
  using Result = absl::StatusOr<std::string>;
  // `done` may destroy this object on another thread before this function has returned.
  const std::shared_ptr<detail::IoThread> thread = thread_;
  if (thread->loop()->forked()) {
    if (done) std::move(done)(net::ForkedError());
    return;
  }
  const auto call = std::make_shared<CallbackComputation>(*thread->loop(), callback_calls_,
                                                          std::move(compute), std::move(done));
  auto start_compute = [call](Cache::Done answer) { call->Compute(std::move(answer)); };
  auto on_end = [call](Result result) { call->End(std::move(result)); };
  auto [start, stop] = cache_->MakeGetOrCompute(key, options, std::move(start_compute),
                                                /*lock_access=*/absl::OkStatus());
  call->Begin(cancel, stop);
  detail::Initiate<Result>(std::move(on_end), cache_->get_executor(), std::move(start));
}

}  // namespace holdfast
