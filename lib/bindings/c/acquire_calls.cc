#include "bindings/c/acquire_calls.h"

#include <asio/bind_cancellation_slot.hpp>
#include <asio/post.hpp>
#include <utility>

#include "bindings/c/errors.h"
#include "holdfast/detail/admin_calls.h"
#include "holdfast/errors.h"

namespace holdfast::c {
namespace {

// Returns until when the program may confirm a lock that is granted now.
LockTable::Clock::time_point ConfirmationDeadline(const CallOptions& options) {
  if (!options.needs_confirmation) return LockTable::Clock::time_point::max();
  return LockTable::Clock::now() + options.acquire.ttl;
}

// Decides the status of a grant's event, at the moment when the program takes it.
absl::Status StatusOfGrant(LockTable& locks, holdfast_lock number, std::string_view name) {
  const LockTable::Taken taken = locks.TakeGrant(number);
  if (taken == LockTable::Taken::kInTime) return absl::OkStatus();
  if (taken == LockTable::Taken::kCancelled) return WaitCancelledError();
  return MakeError(
      name, {.kind = Failure::Kind::kUndecided, .summary = "the program took its grant too late"});
}

}  // namespace

void AcquireCalls::Open(const Client& client, asio::io_context& io) {
  client_ = &client;
  confirmation_timer_.emplace(io, Clock::time_point::max());
}

void AcquireCalls::Close() {
  client_ = nullptr;
  confirmation_timer_.reset();
}

void AcquireCalls::Start(holdfast_lock number, AcquireRequest request) {
  const CallPtr call(new Call{.number = number, .request = std::move(request)});
  const bool is_job = call->request.options.acquire.firing.has_value();
  if (is_job && call->request.names.list().size() == 1) {
    RestoreJobRecordAndSend(call);
  } else {
    Send(call);
  }
}

void AcquireCalls::Cancel(holdfast_lock number) {
  const auto found = cancellable_.find(number);
  if (found != cancellable_.end()) found->second->cancel.emit(asio::cancellation_type::terminal);
}

std::string AcquireCalls::LabelOf(std::string_view name) const {
  const auto found = labels_.find(name);
  return found == labels_.end() ? "" : found->second;
}

// --- Requests -----------------------------------------------------------------------------------

// Nodes that have lost the job's record would otherwise allow a second run.
void AcquireCalls::RestoreJobRecordAndSend(const CallPtr& call) {
  // After a failure the call goes on, because the acquire reports the same cause.
  auto then_send = [this, call, executor = client_->get_executor()](const absl::Status&) {
    asio::post(executor, [this, call] { Send(call); });
  };
  const std::string& job = call->request.names.list().front();
  detail::JobCalls::SyncJob(*client_, job, /*ran=*/nullptr, std::move(then_send));
}

void AcquireCalls::Send(const CallPtr& call) {
  const bool was_abandoned = !locks_->Contains(call->number);
  if (was_abandoned) {
    Fail(*call, WaitCancelledError());
    return;
  }
  const AcquireRequest& request = call->request;
  if (!request.label.empty() && !request.names.list().empty()) {
    call->label = labels_.emplace(request.names.list().front(), request.label);
  }
  cancellable_.emplace(call->number, call.get());
  auto on_result = [this, call](absl::StatusOr<Lock> result) { OnResult(call, std::move(result)); };
  auto handler = asio::bind_cancellation_slot(call->cancel.slot(), std::move(on_result));
  AcquireOptions options = request.options.acquire;
  options.owner = request.options.owner;
  if (request.token) {
    client_->TakeOver(request.names, *request.token, options, std::move(handler));
  } else {
    client_->Acquire(request.names, options, std::move(handler));
  }
}

void AcquireCalls::OnResult(const CallPtr& call, absl::StatusOr<Lock> result) {
  cancellable_.erase(call->number);
  if (call->label) labels_.erase(*call->label);
  if (!result.ok()) {
    RecordRefusalAndFail(call, result.status());
    return;
  }
  // Finish and the destructor then leave the lock to the next worker, however the program ends.
  if (call->request.options.detaches_on_failure) result->NotRun();
  std::string name = result->name();
  const Clock::time_point confirm_by = ConfirmationDeadline(call->request.options);
  if (locks_->Grant(call->number, *std::move(result), confirm_by)) {
    Succeed(*call, std::move(name), confirm_by);
  } else {
    Fail(*call, WaitCancelledError());
  }
}

void AcquireCalls::RecordRefusalAndFail(const CallPtr& call, absl::Status failure) {
  const std::optional<Firing>& run = call->request.options.acquire.firing;
  if (run && run->unknown == Unknown::kSkip) failure = WithQuarantineAdvice(failure);
  if (!run || client_ == nullptr || call->request.names.list().empty()) {
    Fail(*call, std::move(failure));
    return;
  }
  auto then_fail = [this, call, executor = client_->get_executor()](absl::Status status) {
    asio::post(executor, [this, call, status = std::move(status)] { Fail(*call, status); });
  };
  const std::string& job = call->request.names.list().front();
  detail::JobCalls::RecordIfRefused(*client_, job, *run, std::move(failure), std::move(then_fail));
}

// --- Results ------------------------------------------------------------------------------------

void AcquireCalls::Succeed(const Call& call, std::string name, Clock::time_point confirm_by) {
  CheckConfirmationsBy(confirm_by);
  const holdfast_lock number = call.number;
  Event grant;
  grant.on_take = [locks = locks_, number, name = std::move(name)] {
    return StatusOfGrant(*locks, number, name);
  };
  grant.on_discard = [locks = locks_, number] { locks->DiscardGrant(number); };
  call.request.receiver.Finish(std::move(grant));
}

void AcquireCalls::Fail(const Call& call, absl::Status status) {
  locks_->Abandon(call.number);
  call.request.receiver.Finish(std::move(status));
}

// A confirmation does not stop the timer, which would cost a system call for each lock.
void AcquireCalls::CheckConfirmationsBy(Clock::time_point time) {
  if (!confirmation_timer_ || time >= confirmation_timer_->expiry()) return;
  confirmation_timer_->expires_at(time);
  confirmation_timer_->async_wait([this](const asio::error_code& cancelled) {
    if (cancelled || !confirmation_timer_) return;
    confirmation_timer_->expires_at(Clock::time_point::max());
    CheckConfirmationsBy(locks_->AbandonUnconfirmed());
  });
}

}  // namespace holdfast::c
