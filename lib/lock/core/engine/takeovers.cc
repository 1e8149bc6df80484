#include "lock/core/engine/takeovers.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/text.h"
#include "lock/core/failure.h"

namespace holdfast::core {
namespace {

// A worker that detaches releases its takeover lock in the background. The next worker may be
// faster than that release, so it waits at least this long before it is refused (T5).
constexpr milliseconds kShortestWaitForTakeoverLock{500};

// Returns an error of the takeover lock as one of the lock `name`, which is all that callers know.
absl::Status AsErrorOf(std::string_view name, const absl::Status& status) {
  std::optional<Failure> failure = GetFailure(status);
  if (!failure) return status;
  if (failure->kind == Failure::Kind::kHeld) {
    failure->summary = "another worker has attached it with the same token: " + failure->summary;
  }
  return MakeFailure(name, *failure);
}

// Joins the results of two operations. The first error wins.
class JoinedResult {
 public:
  explicit JoinedResult(StatusDone done) : done_(std::move(done)) {}

  void Add(const absl::Status& status) {
    result_.Update(status);
    --missing_count_;
    if (missing_count_ == 0) done_(result_);
  }

 private:
  StatusDone done_;
  absl::Status result_;
  int missing_count_ = 2;
};

}  // namespace

StatusDone Takeovers::ResultCallback(CallHandle call) {
  return [this, call](absl::Status status) {
    call->result = std::move(status);
    with_result_.push_back(call);
  };
}

void Takeovers::Advance(TimePoint now) {
  const CallHandle call = with_result_.front();
  with_result_.pop_front();
  switch (call->stage) {
    case Call::Stage::kAcquiring:
      OnTakeoverLockResult(call, now);
      break;
    case Call::Stage::kProving:
      OnProofResult(call, now);
      break;
    case Call::Stage::kPausing:
      OnPauseEnded(call, now);
      break;
    case Call::Stage::kReleasing:
      OnReleaseResult(call, now);
      break;
  }
}

// --- Taking a lock over (T1, T2) ----------------------------------------------------------------

void Takeovers::TakeOver(std::uint64_t call_id, TakeoverRequest request, AcquireDone done,
                         TimePoint now) {
  const CallHandle call = calls_.emplace(calls_.end());
  call->call_id = call_id;
  call->request = std::move(request);
  call->on_taken_over = std::move(done);
  call->deadline = now + call->request.options.wait;
  call->takeover_lock_options = call->request.options;
  call->takeover_lock_options.gives_way = false;
  // The automatic extension of both locks begins together, once the token is proven.
  call->takeover_lock_options.auto_extend = false;
  call->takeover_lock_options.max_hold = {};
  AcquireTakeoverLock(call, now);
}

void Takeovers::AcquireTakeoverLock(CallHandle call, TimePoint now) {
  auto done = [call, store_result = ResultCallback(call)](
                  Engine&, const absl::StatusOr<LeaseId>& id) mutable {
    if (id.ok()) call->takeover_lock = *id;
    store_result(id.status());
  };
  acquirer_.Acquire(call->call_id, std::span(&call->request.takeover_lock_name, 1),
                    call->takeover_lock_options, std::move(done), now, LockPurpose::kTakeover);
}

void Takeovers::OnTakeoverLockResult(CallHandle call, TimePoint now) {
  const TakeoverRequest& request = call->request;
  if (call->result.ok()) {
    StartProof(call, now);
    return;
  }
  // The first attempt has the caller's own deadline, which allows for connecting to the nodes.
  milliseconds& wait = call->takeover_lock_options.wait;
  if (IsHeldByOther(call->result) && wait < kShortestWaitForTakeoverLock && !call->is_cancelled) {
    wait = kShortestWaitForTakeoverLock;
    AcquireTakeoverLock(call, now);
    return;
  }
  Finish(call, AsErrorOf(Joined(request.names), call->result));
}

void Takeovers::StartProof(CallHandle call, TimePoint now) {
  const TakeoverRequest& request = call->request;
  call->stage = Call::Stage::kProving;
  call->attached = leases_.Attach(request.names, request.token, now);
  extensions_.Extend(call->attached, request.options.ttl, ResultCallback(call), now);
}

void Takeovers::OnProofResult(CallHandle call, TimePoint now) {
  Lease& attached = leases_.at(call->attached.slot);
  Lease& takeover_lock = leases_.at(call->takeover_lock.slot);
  leases_.CheckExpiry(takeover_lock, now);
  absl::Status status = call->result;
  // Nodes may have confirmed different repetitions of the proof. Together they make the lease valid
  // before the proof ends, so it can also expire by then.
  const bool is_proven = status.ok() || !attached.is_unconfirmed();
  if (call->is_cancelled) {
    status = leases_.ErrorOf(attached, Failure::Kind::kCancelled, "cancelled");
  } else if (is_proven && (!takeover_lock.is_held() || !attached.is_held())) {
    // The lock may still exist. A report of its loss would make the worker drop its task.
    status = leases_.ErrorOf(attached, Failure::Kind::kUndecided,
                             "its validity ran out while it was attached");
  }
  if (!status.ok()) {
    releases_.Forget(call->attached, now);
    releases_.Release(call->takeover_lock, nullptr, now);
    if (!ScheduleRetry(call, status, now)) Finish(call, std::move(status));
    return;
  }

  const AcquireOptions& options = call->request.options;
  Leases::SetTtl(attached, options.ttl);
  leases_.Pair(attached, takeover_lock, now);
  if (options.auto_extend) {
    extensions_.StartAutoExtend(takeover_lock, options.max_hold, now);
    extensions_.StartAutoExtend(attached, options.max_hold, now);
  }
  Finish(call, call->attached);
}

bool Takeovers::ScheduleRetry(CallHandle call, const absl::Status& failure, TimePoint now) {
  const AcquireOptions& options = call->request.options;
  const bool may_pass = IsUndecided(failure) || IsNoQuorum(failure);
  // The next attempt gets at least as much time as the pause before it.
  const bool has_time = now + 2 * options.retry_delay < call->deadline;
  if (!may_pass || !has_time || options.max_attempts > 0) return false;
  call->stage = Call::Stage::kPausing;
  call->retry_at = now + options.retry_delay;
  SetRetryTimer();
  return true;
}

void Takeovers::SetRetryTimer() {
  TimePoint earliest = kNever;
  for (const Call& call : calls_) earliest = std::min(earliest, call.retry_at);
  if (earliest == kNever) {
    context_.ClearTimer(Timer::kTakeoverRetry, 0);
  } else {
    context_.SetTimer(Timer::kTakeoverRetry, 0, earliest);
  }
}

void Takeovers::OnRetryTimer(TimePoint now) {
  for (auto call = calls_.begin(); call != calls_.end(); ++call) {
    if (call->retry_at <= now) EndPause(call);
  }
  SetRetryTimer();
}

void Takeovers::EndPause(CallHandle call) {
  call->retry_at = kNever;
  with_result_.push_back(call);
}

void Takeovers::OnPauseEnded(CallHandle call, TimePoint now) {
  if (call->is_cancelled) {
    const Failure cancelled = {.kind = Failure::Kind::kCancelled, .summary = "cancelled"};
    Finish(call, MakeFailure(Joined(call->request.names), cancelled));
    return;
  }
  call->stage = Call::Stage::kAcquiring;
  const auto time_left = std::chrono::floor<milliseconds>(call->deadline - now);
  call->takeover_lock_options.wait = std::max(time_left, milliseconds(0));
  AcquireTakeoverLock(call, now);
}

void Takeovers::Finish(CallHandle call, absl::StatusOr<LeaseId> result) {
  AcquireDone done = std::move(call->on_taken_over);
  calls_.erase(call);
  done(engine_, std::move(result));
}

void Takeovers::Cancel(std::uint64_t call_id) {
  for (auto call = calls_.begin(); call != calls_.end(); ++call) {
    if (call->call_id == call_id) Cancel(call);
  }
  SetRetryTimer();
}

void Takeovers::CancelAll() {
  for (auto call = calls_.begin(); call != calls_.end(); ++call) Cancel(call);
  SetRetryTimer();
}

void Takeovers::Cancel(CallHandle call) {
  call->is_cancelled = true;
  if (call->retry_at != kNever) EndPause(call);
}

// --- A lock that has been taken over (T3, T4) ---------------------------------------------------

void Takeovers::Extend(LeaseId id, milliseconds ttl, StatusDone done, TimePoint now) {
  const Lease& attached = leases_.at(id.slot);
  const auto joined = std::make_shared<JoinedResult>(std::move(done));
  auto on_takeover_lock = [joined, name = attached.keys.Text()](const absl::Status& status) {
    joined->Add(AsErrorOf(name, status));
  };
  auto on_attached = [joined](const absl::Status& status) { joined->Add(status); };
  const LeaseId takeover_lock = Leases::IdOf(*attached.takeover.partner);
  extensions_.Extend(takeover_lock, ttl, std::move(on_takeover_lock), now);
  extensions_.Extend(id, ttl, std::move(on_attached), now);
}

LeaseId Takeovers::Unpair(Lease& attached) {
  Lease& takeover_lock = *attached.takeover.partner;
  attached.takeover.partner = nullptr;
  takeover_lock.takeover.partner = nullptr;
  return Leases::IdOf(takeover_lock);
}

void Takeovers::Forget(LeaseId id, TimePoint now) {
  const LeaseId takeover_lock = Unpair(leases_.at(id.slot));
  releases_.Forget(id, now);
  releases_.Release(takeover_lock, nullptr, now);
}

void Takeovers::Release(LeaseId id, StatusDone done, TimePoint now) {
  Lease& attached = leases_.at(id.slot);
  leases_.CheckExpiry(attached, now);
  if (!attached.is_held()) {
    // The next worker may have taken the lock over by now, so its keys must stay.
    absl::Status lost = leases_.LostStatus(attached);
    Forget(id, now);
    if (done) done(std::move(lost));
    return;
  }
  // The nodes must execute the release while this worker has the takeover lock. Half of its
  // validity covers the error in the measured offset of a node's clock.
  const TimePoint excluded_until = attached.takeover.partner->valid_until();
  attached.takeover.release_by = now + (excluded_until - now) / 2;

  const CallHandle call = calls_.emplace(calls_.end());
  call->stage = Call::Stage::kReleasing;
  call->takeover_lock = Unpair(attached);
  call->on_released = std::move(done);
  releases_.Release(id, ResultCallback(call), now);
}

void Takeovers::OnReleaseResult(CallHandle call, TimePoint now) {
  const LeaseId takeover_lock = call->takeover_lock;
  const bool has_ended = call->result.ok() || IsLost(call->result);
  auto report = [done = std::move(call->on_released),
                 result = std::move(call->result)](const absl::Status& /*own_result*/) mutable {
    if (done) done(std::move(result));
  };
  calls_.erase(call);
  if (has_ended) {
    releases_.Release(takeover_lock, std::move(report), now);
    return;
  }
  // A node may still execute the release, so no other worker may enter before its deadline.
  releases_.Forget(takeover_lock, now);
  report(absl::OkStatus());
}

void Takeovers::Abandon(const absl::Status& status) {
  for (Call& call : calls_) {
    if (call.on_taken_over) call.on_taken_over(engine_, status);
    if (call.on_released) call.on_released(status);
  }
}

}  // namespace holdfast::core
