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
#include "base/backoff.h"
#include "base/time.h"
#include "cache/claim.h"
#include "cache/error_listeners.h"
#include "cache/expiry.h"
#include "cache/lock_attempts.h"
#include "cache/lookup.h"
#include "cache/one_answer.h"
#include "cache/outage.h"
#include "cache/state.h"
#include "cache/turns.h"
#include "holdfast/cache.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/detail/thrown.h"
#include "holdfast/errors.h"
#include "holdfast/lock.h"
#include "lock/client_state.h"
#include "net/async.h"
#include "net/clock.h"

namespace holdfast {
namespace {

using detail::Lookup;
using std::chrono::milliseconds;

constexpr milliseconds kRetryDelay{100}, kRetryJitter{50};
// A claim is renewed once per ttl of the lock, and lasts this much longer.
constexpr milliseconds kClaimMargin{60'000};
// The default wait outlasts the lock of a crashed process by this much, for the next computation.
constexpr milliseconds kTimeToRecompute{10'000};

// Returns whether to go on without the lock: with a stale value, or with another attempt.
bool GoesOnWithout(const absl::Status& status) {
  return IsHeldByOther(status) || IsUndecided(status) || IsNoQuorum(status);
}

absl::Status CancelledEarly() { return absl::CancelledError("cancelled before the computation"); }

using Result = absl::StatusOr<std::string>;

struct ComputeArguments {
  detail::CachePointer cache;
  std::string key;
  ComputeOptions options;
  Cache::Compute compute;
  absl::Status lock_access;
  // These are set when the call starts.
  detail::CacheExpiry expiry = {};
  detail::LockAttempts attempts = {};
};

// A call of GetOrCompute that has found no fresh value at once. It keeps itself alive until its
// end. All functions but Start and Cancel run on its strand.
class Computation : public std::enable_shared_from_this<Computation> {
 public:
  Computation(ComputeArguments arguments, bool is_cancelled)
      : cache_(std::move(arguments.cache)),
        key_(std::move(arguments.key)),
        options_(arguments.options),
        lock_access_(std::move(arguments.lock_access)),
        strand_(net::MakeStrand(cache_->redis.get_executor())),
        peek_timer_(strand_),
        claim_timer_(strand_),
        follow_timer_(strand_),
        turn_timer_(strand_),
        compute_(std::move(arguments.compute)),
        expiry_(arguments.expiry),
        attempts_(std::move(arguments.attempts)),
        cancelled_(is_cancelled) {}
  ~Computation() {
    if (listener_) cache_->error_listeners->Remove(*listener_);
  }

  // `found` is the result of the first read, unless that is still to be made.
  void Start(std::optional<Lookup> found, detail::Completion<Result> done) {
    asio::dispatch(strand_, [self = shared_from_this(), found = std::move(found),
                             done = std::move(done)]() mutable {
      self->done_ = std::move(done);
      if (found) return self->OnLook(*std::move(found));
      self->Look();
    });
  }

  void Cancel() {
    asio::post(strand_, [self = shared_from_this()] {
      self->cancelled_ = true;
      self->cancel_.emit(asio::cancellation_type::terminal);
      self->follow_timer_.cancel();
      self->turn_timer_.cancel();
    });
  }

 private:
  // Returns a handler that calls `member` on the strand, with the result and `more`.
  template <class Member, class... More>
  auto Then(Member member, More... more) {
    return asio::bind_executor(strand_,
                               [self = shared_from_this(), member, more...](auto&& result) {
                                 ((*self).*member)(std::forward<decltype(result)>(result), more...);
                               });
  }

  bool tolerates_outage() const { return cache_->options.compute_when_unavailable; }

  void Look() { Read(&Computation::OnLook); }

  void Read(void (Computation::*then)(Lookup)) {
    const detail::Turns::Ticket end_of_line = place_ ? place_->EndOfLine() : 0;
    // The holder of the lock replaces a value that it finds stale, so it must not be mistaken.
    const auto mode = lock_ ? detail::ReadMode::kTransaction : detail::ReadMode::kPipeline;
    detail::LookUp(cache_, key_, options_.stale_for, mode, strand_,
                   [self = shared_from_this(), then, end_of_line](Lookup found) {
                     self->TellWaiters(found, end_of_line);
                     ((*self).*then)(std::move(found));
                   });
  }

  // After a failed read, all waiters read at once. In turns, each could take a command timeout.
  void TellWaiters(const Lookup& found, detail::Turns::Ticket end_of_line) {
    if (!place_ || found.needs_computation()) return;
    if (found.kind == Lookup::Kind::kFresh) {
      place_->ShareValue(found.value, end_of_line);
    } else {
      place_->WakeAll();
    }
  }

  void OnLook(Lookup found) {
    if (found.kind == Lookup::Kind::kFailed) return Finish(found.error);
    if (found.kind == Lookup::Kind::kFresh) return Finish(std::move(found.value));
    found_ = std::move(found);
    Decide();
  }

  void Decide() {
    if (cancelled_) return Finish(CancelledEarly());
    if (!shared_error_.ok()) return FinishWithStaleOr(shared_error_);
    if (found_.kind == Lookup::Kind::kAway) return FollowOrLead();
    if (lock_) return Lead();
    if (!attempts_.found_outage() && attempts_.HasNext()) return AwaitTurn();
    if (place_ && attempts_.IsRefusalConclusive()) {
      place_->ShareRefusal({attempts_.refusal(), attempts_.found_outage()});
    }
    if (attempts_.found_outage()) return FollowOrLead();
    if (has_stale()) return Finish(std::move(found_.value));
    if (tolerates_outage() && !IsHeldByOther(attempts_.refusal())) return FollowOrLead();
    if (may_extend_wait_ && !IsNoQuorum(attempts_.refusal())) return OutlastLock();
    Finish(attempts_.refusal());
  }

  // Extends the default wait once, because the holder of the lock may have crashed. The holder's
  // options may give it a longer TTL than this caller would get.
  void OutlastLock() {
    may_extend_wait_ = false;
    const Failure refusal = GetFailure(attempts_.refusal()).value_or(Failure());
    const milliseconds remaining =
        std::min(refusal.remaining.value_or(milliseconds(0)), lock_client().options().max_ttl);
    attempts_ = {std::max(LockTtl(), remaining) + kTimeToRecompute, tolerates_outage()};
    LeaveLine();  // The line counts this caller as late.
    AwaitTurn();
  }

  const detail::ClientState& lock_client() const {
    return detail::ClientAccess::StateOf(*cache_->locks);
  }

  milliseconds LockTtl() const {
    return lock_client().TtlOf({.ttl = options_.lock_ttl, .max_hold = options_.max_hold});
  }

  // Not called for each read, so that the callers in a line do not all log the same error.
  void LogRejectedValue() {
    if (found_.kind != Lookup::Kind::kRejected || has_logged_rejection_) return;
    has_logged_rejection_ = true;
    cache_->LogHiddenError(key_, found_.error, "the value is computed again");
  }

  bool has_stale() const { return found_.kind == Lookup::Kind::kStale; }

  void AwaitTurn() {
    if (!lock_access_.ok()) return Finish(lock_access_);
    if (options_.share_errors && !listener_) ListenForErrors();
    if (!place_) JoinLine();
    if (ActOnNews()) return;
    const bool is_late = attempts_.IsLate();
    if (is_late && has_stale() && place_->IsBehindAsker()) return Finish(std::move(found_.value));
    if (place_->TryTakeTurn(is_late)) return Acquire();
    attempts_.OnWaitInLine();
    // A late caller waits only for the reply to another caller's single attempt.
    const core::nanoseconds left = attempts_.deadline() - net::Now();
    turn_timer_.expires_after(is_late ? core::nanoseconds(kWaitForever) : left);
    turn_timer_.async_wait(Then(&Computation::OnWoken));
  }

  void JoinLine() {
    place_.emplace(*cache_->turns, key_, [weak = weak_from_this(), strand = strand_] {
      asio::post(strand, [weak] {
        if (const auto self = weak.lock()) self->turn_timer_.cancel();
      });
    });
  }

  void OnWoken(const asio::error_code&) {
    if (ActOnNews()) return;
    if (cancelled_) return Finish(CancelledEarly());
    Look();
  }

  // Returns whether another caller has passed on a value or a refusal.
  bool ActOnNews() {
    const detail::Turns::News news = place_->TakeNews();
    if (news.value) {
      Finish(*news.value);
    } else if (news.refusal) {
      attempts_.Adopt(*news.refusal);
      Decide();
    }
    return news.value || news.refusal;
  }

  void Acquire() {
    LogRejectedValue();
    acquiring_ = true;
    ended_wait_early_ = false;
    PeekLater();
    cache_->locks->Acquire(
        detail::kComputeLockPrefix + cache_->KeyOf(key_),
        {.ttl = options_.lock_ttl,
         .wait = attempts_.NextWait(),
         .max_attempts = attempts_.IsNextSingle() ? 1 : 0,
         .retry_delay = kRetryDelay,
         .retry_jitter = kRetryJitter,
         .max_hold = options_.max_hold,
         .ends_at_refused_certificate = attempts_.is_endless()},
        asio::bind_cancellation_slot(cancel_.slot(), Then(&Computation::OnLock)));
  }

  void PeekLater() {
    peek_timer_.expires_after(detail::kPeekPause);
    peek_timer_.async_wait(Then(&Computation::Peek));
  }

  // The holder of the lock goes on reading for its waiters, because its computation may hang.
  void Peek(const asio::error_code& error) {
    if (error || !IsPeeking()) return;
    if (IsLost()) return place_.reset();
    if (acquiring_ || place_->HasWaiters()) return Read(&Computation::OnPeek);
    PeekLater();
  }

  void OnPeek(Lookup found) {
    if (acquiring_ && !found.needs_computation()) return EndWaitEarly();
    if (IsPeeking()) PeekLater();
  }

  bool IsPeeking() const { return place_ && (acquiring_ || lock_); }

  void ListenForErrors() {
    listener_ = cache_->error_listeners->Add(key_, [weak = weak_from_this()](absl::Status error) {
      const auto self = weak.lock();
      if (self) asio::post(self->strand_, [self, error] { self->OnSharedError(error); });
    });
  }

  void OnSharedError(const absl::Status& error) {
    shared_error_ = error;
    turn_timer_.cancel();
    if (acquiring_) EndWaitEarly();
  }

  // The next look decides, because the lock may be granted or a value stored meanwhile.
  void EndWaitEarly() {
    ended_wait_early_ = true;
    cancel_.emit(asio::cancellation_type::terminal);
  }

  void OnLock(absl::StatusOr<Lock> lock) {
    acquiring_ = false;
    peek_timer_.cancel();
    if (ended_wait_early_ && absl::IsCancelled(lock.status())) return Look();
    if (lock.ok()) {
      lock_.emplace(*std::move(lock));
      place_->OnLocked();
      PeekLater();
      return Look();
    }
    if (!GoesOnWithout(lock.status())) return Finish(lock.status());
    if (tolerates_outage() && IsNoQuorum(lock.status())) {
      return cache_->locks->GetStats(Then(&Computation::OnStats, lock.status()));
    }
    attempts_.OnRefused(lock.status(), false);
    Look();
  }

  void OnStats(const absl::StatusOr<Stats>& stats, const absl::Status& no_quorum) {
    if (!stats.ok()) return Finish(stats.status());
    attempts_.OnRefused(no_quorum, detail::AwaitsFirstConnection(no_quorum, *stats));
    Look();
  }

  std::shared_ptr<detail::Flight> NewFlight() const {
    const bool limited = options_.max_hold.count() > 0;
    return std::make_shared<detail::Flight>(detail::Flight{
        key_, limited ? net::Now() + core::BoundedPause(options_.max_hold) : core::kNever});
  }

  // Callers that wait for the lock will follow this computation if the servers go away.
  void Lead() {
    if (tolerates_outage()) cache_->flights->Lead(flight_ = NewFlight());
    TakeClaim();
  }

  void FollowOrLead() {
    LeaveLine();
    const auto own = NewFlight();
    if (!may_follow_) {
      cache_->flights->Lead(own);
      return LeadWithoutLock(own);
    }
    const auto overdue_at =
        cache_->flights->FollowOrLead(own, [weak = weak_from_this()](const Result& result) {
          const auto self = weak.lock();
          if (self) asio::post(self->strand_, [self, result] { self->OnShared(result); });
        });
    if (!overdue_at) return LeadWithoutLock(own);
    const auto until = std::min(*overdue_at, has_stale() ? attempts_.deadline() : core::kNever);
    shared_.reset();
    follow_timer_.expires_after(std::min<core::nanoseconds>(until - net::Now(), kWaitForever));
    follow_timer_.async_wait(Then(&Computation::OnFollowed));
  }

  void LeadWithoutLock(std::shared_ptr<detail::Flight> flight) {
    flight_ = std::move(flight);
    if (found_.kind == Lookup::Kind::kAway) {
      Compute();
    } else {
      TakeClaim();
    }
  }

  // The cancellation or exception of another caller is no result for this one. After an exception,
  // the next computation probably throws too, so the followers must not take turns.
  void OnShared(const Result& result) {
    if (!absl::IsCancelled(result.status())) shared_ = result;
    if (detail::IsThrown(result.status())) may_follow_ = false;
    follow_timer_.cancel();
  }

  void OnFollowed(const asio::error_code&) {
    if (shared_) return FinishAfterComputation(*std::move(shared_));
    if (cancelled_) return Finish(CancelledEarly());
    const bool is_wait_over = net::Now() >= attempts_.deadline();
    if (is_wait_over && has_stale()) return Finish(std::move(found_.value));
    if (is_wait_over) may_follow_ = false;
    Look();
  }

  // Returns the callback for a call of claim_. Gives the claim up if its server goes away.
  detail::Claim::Done AfterClaim(void (Computation::*then)()) {
    return detail::UnlessAway(cache_, strand_, [self = shared_from_this(), then](bool answered) {
      if (!answered) self->claim_ = nullptr;
      ((*self).*then)();
    });
  }

  void TakeClaim() {
    LogRejectedValue();
    // The claim must outlast every outage that the lock survives.
    claim_ = std::make_shared<detail::Claim>(cache_->redis, strand_, cache_->KeyOf(key_), found_,
                                             LockTtl() + kClaimMargin);
    auto done = AfterClaim(&Computation::Compute);
    if (lock_) {
      claim_->Take(std::move(done));
    } else {
      claim_->TakeIfFree(std::move(done));
    }
  }

  void RenewLater() {
    claim_timer_.expires_after(LockTtl());
    claim_timer_.async_wait(Then(&Computation::Renew));
  }

  void Renew(const asio::error_code& error) {
    if (error || computed_ || IsLost()) return;
    claim_->Renew();
    RenewLater();
  }

  bool IsLost() const { return lock_ && lock_->valid_for() == std::chrono::nanoseconds(0); }

  void Compute() {
    if (cancelled_) return OnComputed(CancelledEarly());
    if (claim_) RenewLater();
    Cache::Compute compute = std::move(compute_);
    Cache::Done answer = detail::OneAnswer::For([self = shared_from_this()](Result value) {
      asio::post(self->strand_, [self, value = std::move(value)]() mutable {
        self->OnComputed(std::move(value));
      });
    });
    try {
      compute(std::move(answer));
    } catch (...) {
      OnComputed(detail::ThrownError(std::current_exception()));
    }
  }

  void OnComputed(Result value) {
    // A computation that throws also drops its answer, which comes here as a second result.
    if (computed_) return;
    threw_ = detail::IsThrown(value.status());
    if (threw_) value = absl::InternalError(value.status().message());
    computed_.emplace(detail::AsResultOfFunction(std::move(value)));
    claim_timer_.cancel();
    // The list is taken before the claim ends. So if one of these callers wrote the key before its
    // call, the claim shows that.
    if (HasErrorToShare()) waiting_callers_ = cache_->error_listeners->Of(key_);
    if (!claim_ || detail::SkipsServer(*cache_)) return OnClaimEnded();
    auto done = AfterClaim(&Computation::OnClaimEnded);
    if (!computed_->ok() || IsLost()) return claim_->Drop(std::move(done));
    const auto encoded = cache_->Encode(key_, **computed_, encoded_);
    if (encoded.ok()) return claim_->Store(*encoded, expiry_, std::move(done));
    cache_->LogHiddenError(key_, encoded.status(), "the computed value is not stored");
    // As for an error, the end of the line is taken before the claim ends.
    if (place_) unstored_value_until_ = place_->EndOfLine();
    claim_->Drop(std::move(done));
  }

  // Whether the computation has failed for a reason that concerns only its own caller.
  bool HasPersonalError() const {
    return !computed_->ok() && (threw_ || cancelled_ || absl::IsCancelled(computed_->status()));
  }

  bool HasErrorToShare() const { return !computed_->ok() && !HasPersonalError() && !IsLost(); }

  // Runs before the release, so that the next holder of the lock knows the error already.
  void OnClaimEnded() {
    if (!WasKeyWritten().value_or(false)) {
      for (const auto& listener : waiting_callers_) listener(computed_->status());
    }
    if (unstored_value_until_ && place_ && !WasKeyWritten().value_or(true)) {
      place_->ShareValue(**computed_, *unstored_value_until_);
    }
    if (flight_) EndFlight();
    FinishAfterComputation(*std::move(computed_));
  }

  // Whether the key was written during a computation that stored nothing, if that is known.
  std::optional<bool> WasKeyWritten() const {
    return claim_ ? claim_->was_revoked() : std::nullopt;
  }

  void EndFlight() {
    if (!HasPersonalError()) return cache_->flights->End(flight_, *computed_);
    cache_->flights->End(flight_, threw_ ? detail::ThrownError() : CancelledEarly());
  }

  bool HidesError(const absl::Status& error) const {
    return options_.stale_on_error && has_stale() && !cancelled_ && !absl::IsCancelled(error);
  }

  // Reads the stale value again, because it may have expired or been removed during a computation.
  void FinishAfterComputation(Result result) {
    if (result.ok() || !HidesError(result.status())) return Finish(std::move(result));
    refresh_error_ = result.status();
    Read(&Computation::OnLookAfterError);
  }

  void OnLookAfterError(Lookup found) {
    if (found.kind == Lookup::Kind::kFresh || found.kind == Lookup::Kind::kStale) {
      found_.value = std::move(found.value);
    } else if (found.needs_computation() || WasKeyWritten().value_or(false)) {
      return Finish(refresh_error_);
    }
    FinishWithStaleOr(refresh_error_);
  }

  void FinishWithStaleOr(const absl::Status& error) {
    if (!HidesError(error)) return Finish(error);
    cache_->LogHiddenError(key_, error, "the refresh has failed, so the cached value is returned");
    Finish(std::move(found_.value));
  }

  void Finish(Result result) {
    if (detail::SkipsServer(*cache_)) lock_.reset();  // Releases in the background.
    if (!lock_) return Complete(std::move(result));
    // The caller gets the value, whether the release succeeds or not.
    lock_->Release(asio::bind_executor(
        strand_, [self = shared_from_this(), result = std::move(result)](
                     const absl::Status&) mutable { self->Complete(std::move(result)); }));
  }

  // The turn passes on after the release, so the next caller need not queue for the lock.
  void Complete(Result result) {
    LeaveLine();
    std::exchange(done_, {})(std::move(result));
  }

  void LeaveLine() {
    place_.reset();
    peek_timer_.cancel();
  }

  const detail::CachePointer cache_;
  const std::string key_;
  const ComputeOptions options_;
  const absl::Status lock_access_;  // An error if the caller must not wait for the lock client.
  const asio::any_io_executor strand_;
  asio::steady_timer peek_timer_;
  asio::steady_timer claim_timer_;
  asio::steady_timer follow_timer_;  // Cancelled to wake a caller that follows a flight.
  asio::steady_timer turn_timer_;    // Cancelled to wake a caller that waits in line.
  Cache::Compute compute_;

  const detail::CacheExpiry expiry_;  // How long the value is stored.
  detail::LockAttempts attempts_;
  std::optional<detail::Turns::Place> place_;
  detail::Completion<Result> done_;
  asio::cancellation_signal cancel_;
  bool cancelled_;
  bool acquiring_ = false;
  bool ended_wait_early_ = false;
  bool may_extend_wait_ = options_.wait == kDefaultComputeWait;
  Lookup found_;
  bool has_logged_rejection_ = false;
  std::optional<Lock> lock_;
  std::shared_ptr<detail::Claim> claim_;
  std::shared_ptr<detail::Flight> flight_;  // Set if this caller leads.
  std::optional<Result> shared_;            // The result of the flight that this caller follows.
  // The leader of a flight may need the lock client, which a caller without access is blocking.
  bool may_follow_ = lock_access_.ok();
  std::optional<Result> computed_;
  std::string encoded_;  // The computed value after the codec, if there is one.
  // Set if the computed value cannot be stored. The callers in line before this ticket get it.
  std::optional<detail::Turns::Ticket> unstored_value_until_;
  absl::Status refresh_error_;  // The error that a stale value may hide.
  bool threw_ = false;
  std::optional<detail::ErrorListeners::Entry> listener_;  // Set if this caller accepts errors.
  absl::Status shared_error_;                              // The error of another caller.
  std::vector<detail::ErrorListeners::Listener> waiting_callers_;  // Those who get this one's.
};

// The start of a call of GetOrCompute. Most calls are hits, which need no Computation.
class FirstLook : public std::enable_shared_from_this<FirstLook> {
 public:
  explicit FirstLook(ComputeArguments arguments) : arguments_(std::move(arguments)) {}

  void Start(detail::Completion<Result> done) {
    const detail::CacheState& cache = *arguments_.cache;
    if (!cache.locks) {
      return done(absl::FailedPreconditionError(
          "this cache was made without a lock client, which GetOrCompute needs"));
    }
    const auto expiry = detail::ExpiryOfComputed(arguments_.options, cache.options.ttl);
    if (!expiry.ok()) return done(expiry.status());
    arguments_.expiry = *expiry;
    arguments_.attempts = {arguments_.options.wait, cache.options.compute_when_unavailable};
    // A Computation has the timer that notices an outage during the read.
    if (cache.options.compute_when_unavailable) return HandOver(std::nullopt, std::move(done));
    auto on_found = [self = shared_from_this(), done = std::move(done)](Lookup found) mutable {
      if (found.kind == Lookup::Kind::kFresh) return done(std::move(found.value));
      if (found.kind == Lookup::Kind::kFailed) return done(found.error);
      self->HandOver(std::move(found), std::move(done));
    };
    detail::ReadEntry(arguments_.cache, arguments_.key, arguments_.options.stale_for,
                      detail::ReadMode::kPipeline, std::move(on_found));
  }

  // May be called from any thread.
  void Cancel() {
    const detail::MutexLock lock(mutex_);
    is_cancelled_ = true;
    if (const auto running = computation_.lock()) running->Cancel();
  }

 private:
  void HandOver(std::optional<Lookup> found, detail::Completion<Result> done) {
    detail::MutexLock lock(mutex_);
    const auto computation = std::make_shared<Computation>(std::move(arguments_), is_cancelled_);
    computation_ = computation;
    lock.unlock();
    // This object lives as long as the call, to pass on a cancellation.
    computation->Start(std::move(found), [self = shared_from_this(), done = std::move(done)](
                                             Result result) mutable { done(std::move(result)); });
  }

  ComputeArguments arguments_;
  detail::CheckedMutex mutex_;
  bool is_cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  std::weak_ptr<Computation> computation_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::pair<Cache::Call<std::string>, std::function<void()>> Cache::MakeGetOrCompute(
    std::string_view key, const ComputeOptions& options, Compute compute,
    absl::Status lock_access) const {
  const auto call = std::make_shared<FirstLook>(ComputeArguments{
      state_, std::string(key), options, std::move(compute), std::move(lock_access)});
  return {[call](detail::Completion<Result> done) { call->Start(std::move(done)); },
          [weak = std::weak_ptr(call)] {
            if (const auto running = weak.lock()) running->Cancel();
          }};
}

}  // namespace holdfast
