// Cache::GetOrCompute.
#include <algorithm>
#include <asio/any_io_executor.hpp>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/dispatch.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/text.h"
#include "base/time.h"
#include "cache/claim.h"
#include "cache/expiry.h"
#include "cache/state.h"
#include "holdfast/cache.h"
#include "holdfast/errors.h"
#include "holdfast/lock.h"
#include "net/clock.h"
#include "net/strand.h"

namespace holdfast {
namespace {

using std::chrono::milliseconds;

// How often a caller reads the cache while it waits for the lock. Without that, a crowd would get
// the value one by one, and would miss a value that is stored without the lock.
constexpr milliseconds kPeekPause{100};
constexpr milliseconds kRetryDelay{100}, kRetryJitter{50};
// A claim is renewed once per ttl of the lock, and lasts this much longer.
constexpr milliseconds kClaimMargin{60'000};

// Returns whether to go on without the lock: with a stale value, or with another attempt.
bool GoesOnWithout(const absl::Status& status) {
  return IsHeldByOther(status) || IsUndecided(status) || IsNoQuorum(status);
}

// Passes on the first answer. Answers with an error if the computation drops it.
class OneAnswer {
 public:
  explicit OneAnswer(Cache::Done done) : done_(std::move(done)) {}
  ~OneAnswer() { Give(absl::CancelledError("the computation was dropped without an answer")); }
  OneAnswer(const OneAnswer&) = delete;
  OneAnswer& operator=(const OneAnswer&) = delete;

  void Give(absl::StatusOr<std::string> answer) {
    if (!std::exchange(given_, true)) done_(std::move(answer));
  }

 private:
  Cache::Done done_;
  bool given_ = false;
};

// One call of GetOrCompute, which keeps itself alive until its end. All functions but Start and
// Cancel run on its strand.
//
// The expiry of the key tells fresh values from stale ones: a value is stored for `ttl` and
// `stale_for` together, and is stale during the last `stale_for`. So the cache keeps only one key,
// with the plain value.
class Computation : public std::enable_shared_from_this<Computation> {
 public:
  using Result = absl::StatusOr<std::string>;

  Computation(detail::CachePointer cache, std::string_view key, ComputeOptions options,
              Cache::Compute compute)
      : cache_(std::move(cache)),
        key_(key),
        options_(options),
        strand_(net::MakeStrand(cache_->redis.get_executor())),
        peek_timer_(strand_),
        claim_timer_(strand_),
        compute_(std::move(compute)) {}

  void Start(detail::Completion<Result> done) {
    asio::dispatch(strand_, [self = shared_from_this(), done = std::move(done)]() mutable {
      self->done_ = std::move(done);
      self->deadline_ = net::Now() + self->options_.wait;
      const absl::Status status = self->Check();
      if (!status.ok()) return self->Finish(status);
      self->Look();
    });
  }

  void Cancel() {
    asio::post(strand_, [self = shared_from_this()] {
      self->cancelled_ = true;
      self->cancel_.emit(asio::cancellation_type::terminal);
    });
  }

 private:
  using Stored = absl::StatusOr<std::optional<std::string>>;
  using OnRead = void (Computation::*)(Stored&& value, bool fresh);

  // Returns a handler that calls `member` on the strand, with the result and `more`.
  template <class Member, class... More>
  auto Then(Member member, More... more) {
    return asio::bind_executor(strand_,
                               [self = shared_from_this(), member, more...](auto&& result) {
                                 ((*self).*member)(std::forward<decltype(result)>(result), more...);
                               });
  }

  // Returns a function for any thread that calls `member` on the strand.
  detail::Claim::Done Next(void (Computation::*member)()) {
    return [self = shared_from_this(), member] {
      asio::post(self->strand_, [self, member] { ((*self).*member)(); });
    };
  }

  // Checks the options, and sets expiry_.
  absl::Status Check() {
    if (!cache_->locks) {
      return absl::FailedPreconditionError(
          "this cache was made without a lock client, which GetOrCompute needs");
    }
    const milliseconds zero(0);
    if (options_.wait < zero || options_.wait > kWaitForever) {
      return core::InvalidArgument("wait must be 0 to kWaitForever");
    }
    if (options_.stale_for < zero || options_.stale_for > kLongestTtl) {
      return core::InvalidArgument("stale_for must be 0 to kLongestTtl");
    }
    const auto expiry = detail::ExpiryOf(options_.ttl, cache_->options.ttl);
    if (!expiry.ok()) return expiry.status();
    if (expiry->past()) return core::InvalidArgument("ttl must be more than 0");
    expiry_ = *expiry;
    const bool expires = expiry_.kind == detail::CacheExpiry::Kind::kAfter;
    if (!expires && options_.stale_for != zero) {
      return core::InvalidArgument("stale_for needs a ttl: without one no value becomes stale");
    }
    if (expires) expiry_.ms += options_.stale_for.count();
    return absl::OkStatus();
  }

  void Look() { Read(&Computation::OnLook); }

  void Read(OnRead then) {
    const std::string key = cache_->KeyOf(key_);
    if (options_.stale_for == milliseconds(0)) {
      return cache_->redis.Execute({"GET", key}, Then(&Computation::OnValue, then));
    }
    // A transaction, because the expiry must be that of the value.
    cache_->redis.Transaction(Batch().Add({"GET", key}).Add({"PTTL", key}),
                              Then(&Computation::OnValueAndTtl, then));
  }

  void OnValue(const absl::StatusOr<Reply>& reply, OnRead then) {
    if (!reply.ok()) return (this->*then)(reply.status(), false);
    (this->*then)(cache_->Decode(key_, *reply), true);
  }

  void OnValueAndTtl(const absl::StatusOr<std::vector<Reply>>& replies, OnRead then) {
    if (!replies.ok()) return (this->*then)(replies.status(), false);
    const Reply ttl = replies->size() == 2 ? replies->back() : Reply();
    if (!ttl.is_integer()) return (this->*then)(absl::InternalError("PTTL: no number"), false);
    const bool expires = ttl.integer() >= 0;
    last_read_ = replies->front();
    (this->*then)(cache_->Decode(key_, replies->front()),
                  !expires || milliseconds(ttl.integer()) > options_.stale_for);
  }

  void OnLook(Stored&& value, bool fresh) {
    if (!value.ok()) return Finish(value.status());
    if (*value && fresh) return Finish(**std::move(value));
    stale_ = *std::move(value);
    if (cancelled_) return Finish(absl::CancelledError("cancelled before the computation"));
    if (lock_) return TakeClaim();
    if (!refusal_ || Left() > milliseconds(0)) return Acquire();
    if (stale_) return Finish(*std::move(stale_));
    Finish(*refusal_);
  }

  void Acquire() {
    // After the end of the wait, at least 1 ms is left for Acquire: a `wait` of 0 would mean one
    // attempt of up to the command timeout.
    const bool once = options_.wait == milliseconds(0);
    acquiring_ = true;
    peek_ended_wait_ = false;
    PeekLater();
    cache_->locks->Acquire(
        "compute:" + cache_->KeyOf(key_),
        {.ttl = options_.lock_ttl,
         .wait = once ? options_.wait : std::max(Left(), milliseconds(1)),
         .retry_delay = kRetryDelay,
         .retry_jitter = kRetryJitter,
         .auto_extend = true,
         .max_hold = options_.max_hold},
        asio::bind_cancellation_slot(cancel_.slot(), Then(&Computation::OnLock)));
  }

  void PeekLater() {
    peek_timer_.expires_after(kPeekPause);
    peek_timer_.async_wait(Then(&Computation::Peek));
  }

  void Peek(const asio::error_code& error) {
    if (!error && acquiring_) Read(&Computation::OnPeek);
  }

  // A peek only ends the wait. The next look decides, because the lock may be granted meanwhile.
  void OnPeek(Stored&& value, bool fresh) {
    if (!acquiring_) return;
    if (value.ok() && !(*value && fresh)) return PeekLater();
    peek_ended_wait_ = true;
    cancel_.emit(asio::cancellation_type::terminal);
  }

  void OnLock(absl::StatusOr<Lock> lock) {
    acquiring_ = false;
    peek_timer_.cancel();
    if (peek_ended_wait_ && absl::IsCancelled(lock.status())) return Look();
    if (lock.ok()) {
      lock_.emplace(*std::move(lock));
    } else if (!GoesOnWithout(lock.status())) {
      return Finish(lock.status());
    } else if (!refusal_ || !IsHeldByOther(*refusal_) || IsHeldByOther(lock.status())) {
      // "Held" is kept, because the last attempt may be too short to find the holder again.
      refusal_ = lock.status();
    }
    Look();
  }

  void TakeClaim() {
    std::optional<std::string> stored;
    if (stale_) stored.emplace(last_read_.text());
    claim_ = std::make_shared<detail::Claim>(cache_->redis, cache_->KeyOf(key_), std::move(stored),
                                             options_.lock_ttl + kClaimMargin);
    claim_->Take(Next(&Computation::Compute));
  }

  void RenewLater() {
    claim_timer_.expires_after(options_.lock_ttl);
    claim_timer_.async_wait(Then(&Computation::Renew));
  }

  void Renew(const asio::error_code& error) {
    if (error || computed_ || IsLost()) return;
    claim_->Renew();
    RenewLater();
  }

  bool IsLost() const { return lock_->valid_for() == std::chrono::nanoseconds(0); }

  void Compute() {
    if (cancelled_) return OnComputed(absl::CancelledError("cancelled before the computation"));
    RenewLater();
    Cache::Compute compute = std::move(compute_);
    auto answer = std::make_unique<OneAnswer>([self = shared_from_this()](Result value) {
      asio::post(self->strand_, [self, value = std::move(value)]() mutable {
        self->OnComputed(std::move(value));
      });
    });
    try {
      compute([answer = std::move(answer)](Result value) { answer->Give(std::move(value)); });
    } catch (const std::exception& error) {
      OnComputed(absl::InternalError(std::string("the computation threw: ") + error.what()));
    } catch (...) {
      OnComputed(absl::InternalError("the computation threw"));
    }
  }

  void OnComputed(Result value) {
    // A computation that throws also drops its answer, which comes here as a second result.
    if (computed_) return;
    computed_.emplace(std::move(value));
    claim_timer_.cancel();
    if (!computed_->ok() || IsLost()) return claim_->Drop(Next(&Computation::OnClaimEnded));
    claim_->Store(cache_->Encode(**computed_), expiry_, Next(&Computation::OnClaimEnded));
  }

  void OnClaimEnded() { Finish(*std::move(computed_)); }

  void Finish(Result result) {
    if (!lock_) return std::exchange(done_, {})(std::move(result));
    // The caller gets the value, whether the release succeeds or not.
    lock_->Release(asio::bind_executor(
        strand_,
        [self = shared_from_this(), result = std::move(result)](const absl::Status&) mutable {
          std::exchange(self->done_, {})(std::move(result));
        }));
  }

  milliseconds Left() const { return std::chrono::floor<milliseconds>(deadline_ - net::Now()); }

  const detail::CachePointer cache_;
  const std::string key_;
  const ComputeOptions options_;
  const asio::any_io_executor strand_;
  asio::steady_timer peek_timer_;
  asio::steady_timer claim_timer_;
  Cache::Compute compute_;

  detail::CacheExpiry expiry_;  // How long the value is stored.
  core::TimePoint deadline_;
  detail::Completion<Result> done_;
  asio::cancellation_signal cancel_;
  bool cancelled_ = false;
  bool acquiring_ = false;
  bool peek_ended_wait_ = false;
  std::optional<std::string> stale_;
  Reply last_read_;                      // Has the stored form of stale_, before the codec.
  std::optional<absl::Status> refusal_;  // Why the lock was not acquired. Absent before an attempt.
  std::optional<Lock> lock_;
  std::shared_ptr<detail::Claim> claim_;
  std::optional<Result> computed_;
};

}  // namespace

std::pair<Cache::Call<std::string>, std::function<void()>> Cache::MakeGetOrCompute(
    std::string_view key, const ComputeOptions& options, Compute compute) const {
  const auto computation = std::make_shared<Computation>(state_, key, options, std::move(compute));
  return {[computation](detail::Completion<absl::StatusOr<std::string>> done) {
            computation->Start(std::move(done));
          },
          [weak = std::weak_ptr(computation)] {
            if (const auto running = weak.lock()) running->Cancel();
          }};
}

}  // namespace holdfast
