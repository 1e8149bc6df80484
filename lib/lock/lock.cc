#include "holdfast/lock.h"

#include <cstddef>
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "holdfast/detail/client_access.h"
#include "lock/connector.h"
#include "lock/core/failure.h"
#include "lock/core/limits.h"
#include "lock/lock_state.h"
#include "lock/takeover_name.h"
#include "net/async.h"

namespace holdfast {
namespace detail {

LockState::LockState(ClientState& client, int group, Names&& names,
                     Completion<absl::StatusOr<Lock>>&& done)
    : client_(client),
      group_(group),
      names_(std::move(names)),
      joined_names_(names_.list().size() == 1
                        ? nullptr
                        : std::make_unique<const std::string>(core::Joined(names_.list()))),
      fences_(names_.list().size()),
      term_(client.loss_watch()),
      on_acquired_(std::move(done)) {}

std::stop_token LockState::LossTokenOf(const std::shared_ptr<LockState>& lock) {
  return lock->term_.ListenForLoss(std::shared_ptr<LeaseTerm>(lock, &lock->term_));
}

void LockState::SetToken(std::string_view nonce, const core::Share& share) {
  const std::size_t nonce_size = nonce.copy(token_.data(), core::kNonceDigits);
  // The last byte of `token_` stays null, so that token() finds the end of the suffix.
  const std::size_t max_suffix_size = token_.size() - core::kNonceDigits - 1;
  core::TokenSuffix(share.slot).copy(token_.data() + nonce_size, max_suffix_size);
  slot_ = share.slot;
  is_reader_or_permit_.store(share.is_shared, std::memory_order_relaxed);
}

absl::Status LockState::BecomeReader() {
  const auto refuse = [this](const char* why) {
    return absl::FailedPreconditionError(core::Printable(name()) + ": " + why);
  };
  if (slot_ != 0) return refuse("a permit cannot be downgraded: only an exclusive lock can");
  if (is_job_lock_) return refuse("the lock of a job cannot be downgraded");
  if (core::IsTokenOfKeptLock(token())) return refuse("a lock with keep_for cannot be downgraded");
  is_reader_or_permit_ = true;
  return absl::OkStatus();
}

void LockState::Acquire(std::shared_ptr<LockState> lock, std::uint64_t call_id,
                        const AcquireOptions& options) {
  LockState& state = *lock;
  state.is_job_lock_ = options.firing.has_value();
  if (!options.owner.empty()) state.owner_ = std::make_unique<const std::string>(options.owner);
  AcquireCall& call =
      state.queued_call_.emplace<AcquireCall>(AcquireCall{std::move(lock), call_id, options});
  if (state.owner_ != nullptr) call.options.owner = *state.owner_;
  state.client_.Run(state);
}

void LockState::TakeOver(std::shared_ptr<LockState> lock, std::uint64_t call_id,
                         const AcquireOptions& options) {
  lock->is_taken_over_ = true;
  Acquire(std::move(lock), call_id, options);
}

void LockState::Release(Lock::Parts lock, LockEnd end, Completion<absl::Status>&& done) noexcept {
  LockState& state = *lock.state;
  state.queued_call_ = ReleaseCall{std::move(lock), end, std::move(done)};
  state.client_.Run(state);
}

void LockState::Detach(Lock::Parts lock) noexcept {
  LockState& state = *lock.state;
  state.queued_call_ = DetachCall{std::move(lock)};
  state.client_.Run(state);
}

void LockState::LimitHold(const Lock& lock, std::chrono::milliseconds max_hold) {
  lock.parts_.state->RunInEngine(
      [parts = lock.parts_, max_hold](core::Engine& engine, core::TimePoint) {
        engine.LimitHold(parts.state->id(), max_hold);
      });
}

void LockState::Run() {
  if (auto* const acquire = std::get_if<AcquireCall>(&queued_call_)) {
    Run(*acquire);
  } else if (auto* const release = std::get_if<ReleaseCall>(&queued_call_)) {
    Run(*release);
  } else {
    Run(std::get<DetachCall>(queued_call_));
  }
}

void LockState::Run(AcquireCall& call) {
  auto done = [self = std::move(call.lock)](core::Engine& engine,
                                            const absl::StatusOr<core::LeaseId>& id) mutable {
    LockState& lock = *self;
    lock.OnAcquired(std::move(self), engine, id);
  };
  client_.group(group_).Enter([&](core::Engine& engine, core::TimePoint now) {
    if (is_taken_over_) {
      core::TakeoverRequest request = {.names = names(),
                                       .token = std::string(token()),
                                       .takeover_lock_name = TakeoverLockName(token()),
                                       .options = call.options};
      engine.TakeOver(call.call_id, std::move(request), std::move(done), now);
    } else {
      engine.Acquire(call.call_id, names(), call.options, std::move(done), now);
    }
  });
}

void LockState::Run(ReleaseCall& call) {
  const Lock::Parts keep_alive = std::move(call.lock);
  client_.group(group_).Enter([&](core::Engine& engine, core::TimePoint now) {
    // Without a callback, the engine would ignore the replies, and not report a loss that they
    // show.
    if (!call.done && !is_unused_) call.done = [](const absl::Status&) {};
    EndInEngine(engine, call.end, std::move(call.done), now);
    OnLost();
  });
}

void LockState::EndInEngine(core::Engine& engine, LockEnd end, Completion<absl::Status> done,
                            core::TimePoint now) {
  if (is_unused_) engine.WithdrawRunAtRelease(id_);
  if (run_end_ != nullptr) engine.SetRunEnd(id_, std::move(*run_end_));
  if (end == LockEnd::kFinish && !is_unused_) {
    engine.Finish(id_, std::move(done), now);
  } else if (end == LockEnd::kFinish && is_taken_over_) {
    engine.Forget(id_, now);
    if (done) done(absl::OkStatus());
  } else {
    engine.Release(id_, std::move(done), now);
  }
}

void LockState::Run(DetachCall& call) {
  const Lock::Parts keep_alive = std::move(call.lock);
  client_.group(group_).Enter([&](core::Engine& engine, core::TimePoint now) {
    engine.Forget(id_, now);
    OnLost();
  });
}

// The queued call may hold the last reference to this object. So it is moved out of `queued_call_`
// before it is destroyed.
void LockState::Drop() noexcept {
  const auto dropped = std::exchange(queued_call_, std::monostate());
}

// `self` owns this object. On success, it is moved into the Lock that the caller receives.
void LockState::OnAcquired(std::shared_ptr<LockState>&& self, core::Engine& engine,
                           const absl::StatusOr<core::LeaseId>& id) {
  if (!id.ok()) {
    auto done = std::exchange(on_acquired_, nullptr);
    done(id.status());
    return;
  }
  std::shared_ptr<ClientHandle> client = client_.handle();
  if (client == nullptr) {
    // The last Client was destroyed during the acquisition, so the lock is given back unused.
    id_ = *id;
    NotRun();
    EndInEngine(engine, LockEnd::kFinish, nullptr, net::Now());
    auto done = std::exchange(on_acquired_, nullptr);
    done(absl::CancelledError(core::kClosedByUser));
    return;
  }
  SetToken(engine.token(*id), engine.share(*id));
  fences_.assign(fences_.size(), engine.fence(*id));
  id_ = *id;
  may_repeat_ = is_job_lock_ && engine.may_repeat(id_);
  if (is_job_lock_) run_start_ = engine.run_start(id_);
  engine.Observe(id_, this);  // The engine reports each change to OnValidity() and OnLost().
  const ClientOptions& options = client_.options();
  if (options.connector) options.connector->OnLock(options.key_prefix, names(), {self, &term_});
  auto done = std::exchange(on_acquired_, nullptr);
  done(Lock({std::move(client), std::move(self)}));
}

bool LockState::OnValidity(core::TimePoint valid_until, core::TimePoint lost_at) {
  const bool is_visible_to_holder = !on_acquired_;
  if (is_visible_to_holder) return term_.SetValidity(valid_until, lost_at);
  term_.SetFirstValidity(valid_until, lost_at);
  return true;
}

void LockState::OnLost() {
  const bool has_notified_listeners = term_.End();
  // The user's stop callbacks may have run for long, so the event loop's cached time may be old.
  if (has_notified_listeners) client_.ForgetCachedTime();
}

void LockState::SetRunEnd(Lock& lock, core::RunEnd end) {
  LockState& state = *lock.parts_.state;
  if (!state.is_job_lock_) return;
  end.result = core::StorableOutcome(end.result);
  state.run_end_ = std::make_unique<core::RunEnd>(std::move(end));
}

void ClientAccess::SetRunEnd(Lock& lock, core::RunEnd end) {
  LockState::SetRunEnd(lock, std::move(end));
}

Firing::Time ClientAccess::RecordedTimeOf(const Lock& lock) {
  return LockState::RunStartOf(lock).recorded_time;
}

}  // namespace detail

namespace {

absl::Status LostFailure(const std::string& name, std::string summary) {
  Failure failure;
  failure.kind = Failure::Kind::kLost;
  failure.summary = std::move(summary);
  return core::MakeFailure(name, failure);
}

}  // namespace

Lock& Lock::operator=(Lock&& other) noexcept {
  if (this == &other) return *this;
  ReleaseInBackground(parts_);
  parts_ = std::move(other.parts_);
  return *this;
}

void Lock::ReleaseInBackground(const Parts& lock) noexcept {
  if (lock.state == nullptr || lock.state->ended()) return;
  if (!lock.state->client().CheckProcess().ok()) return;
  const bool is_first_to_give_up = lock.state->GiveUp();
  if (!is_first_to_give_up) return;
  detail::LockState::Release(lock, detail::LockEnd::kFinish, std::move(lock.state->on_released()));
}

const std::string& Lock::name() const { return parts_.state->name(); }
std::span<const std::string> Lock::names() const { return parts_.state->names(); }
std::uint64_t Lock::fence() const { return parts_.state->fences().front(); }
std::span<const std::uint64_t> Lock::fences() const { return parts_.state->fences(); }
int Lock::slot() const { return parts_.state->slot(); }
bool Lock::may_repeat() const { return parts_.state->may_repeat(); }
int Lock::recovery() const { return detail::LockState::RunStartOf(*this).recovery; }
bool Lock::shared() const { return parts_.state->shared(); }
bool Lock::kept() const { return core::IsTokenOfKeptLock(token()); }
std::string_view Lock::token() const { return parts_.state->token(); }

// A forked child would never be notified of a loss. So there, valid_for() and lost() report the
// lock as lost from the start.
std::chrono::nanoseconds Lock::valid_for() const {
  if (!parts_.state->client().CheckProcess().ok()) return std::chrono::nanoseconds(0);
  return parts_.state->valid_for();
}

std::stop_token Lock::lost() const {
  if (!parts_.state->client().CheckProcess().ok()) return detail::StoppedToken();
  return detail::LockState::LossTokenOf(parts_.state);
}

const asio::any_io_executor& Lock::ExecutorOf(const Parts& lock) {
  return lock.state->client().executor();
}

bool Lock::ended() const noexcept { return parts_.state->ended(); }

void Lock::NotRun() noexcept { parts_.state->NotRun(); }

void Lock::SetOutcome(std::string_view how) {
  detail::LockState::SetRunEnd(*this, {.result = std::string(how)});
}

std::string Lock::Detach() {
  const bool is_first_to_give_up = parts_.state->GiveUp();
  if (is_first_to_give_up) detail::LockState::Detach(parts_);
  return std::string(token());
}

void Lock::StartExtend(Parts lock, std::chrono::milliseconds ttl,
                       detail::Completion<absl::Status> done) {
  const detail::LockState& state = *lock.state;
  absl::Status status = state.client().CheckProcess();
  const ClientOptions& options = state.client().options();
  if (status.ok()) status = core::CheckTtl(ttl, options.max_ttl, options.setting_style);
  if (status.ok() && state.ended()) {
    status = LostFailure(state.name(), "it was released or detached before");
  }
  if (core::CompleteIfError(status, done)) return;
  lock.state->RunInEngine(
      [lock, ttl, done = std::move(done)](core::Engine& engine, core::TimePoint now) mutable {
        engine.Extend(lock.state->id(), ttl, std::move(done), now);
      });
}

void Lock::StartDowngrade(Parts lock, detail::Completion<absl::Status> done) {
  detail::LockState& state = *lock.state;
  if (core::CompleteIfError(state.client().CheckProcess(), done)) return;
  if (state.ended()) {
    done(LostFailure(state.name(), "it was released or detached before"));
    return;
  }
  if (core::CompleteIfError(state.BecomeReader(), done)) return;
  state.RunInEngine(
      [lock, done = std::move(done)](core::Engine& engine, core::TimePoint now) mutable {
        engine.Downgrade(lock.state->id(), std::move(done), now);
      });
}

void Lock::StartEnd(Parts lock, detail::LockEnd end, detail::Completion<absl::Status> done) {
  detail::LockState& state = *lock.state;
  if (core::CompleteIfError(state.client().CheckProcess(), done)) return;
  const bool is_first_to_give_up = state.GiveUp();
  if (!is_first_to_give_up) {
    done(LostFailure(state.name(), "it was released or detached before"));
    return;
  }
  detail::LockState::Release(std::move(lock), end, std::move(done));
}

// The wait keeps the LockState alive, but does not keep the client from shutting down.
void Lock::StartWaitLost(const Parts& lock, const std::stop_token& cancelled,
                         detail::Completion<absl::Status> done) {
  const detail::ClientState& client = lock.state->client();
  if (!client.CheckProcess().ok()) {
    done(LostFailure(lock.state->name(), "it belongs to the parent of this process"));
    return;
  }
  const std::stop_token lost = detail::LockState::LossTokenOf(lock.state);
  auto on_end = [state = lock.state, lost, done = std::move(done)]() mutable {
    if (state->ended()) {
      done(LostFailure(state->name(), "it was released or detached"));
    } else if (!lost.stop_requested()) {
      done(absl::CancelledError(detail::kLossWaitCancelled));
    } else {
      done(LostFailure(state->name(), "it is about to expire, or is gone from Redis"));
    }
  };
  net::AwaitStop(net::MakeStrand(client.executor()), {lost, cancelled}, std::move(on_end));
}

absl::Status Lock::CheckUnexpired() {
  if (valid_for().count() > 0) return absl::OkStatus();
  Failure failure;
  failure.kind = Failure::Kind::kUndecided;
  failure.summary = "its validity ran out before it could be handed over";
  failure.may_stay_taken = kept() && !parts_.state->is_taken_over();
  NotRun();
  return core::MakeFailure(name(), failure);
}

void Recheck(absl::StatusOr<Lock>& result) {
  if (!result.ok()) return;
  absl::Status status = result->CheckUnexpired();
  if (!status.ok()) result = std::move(status);
}

}  // namespace holdfast
