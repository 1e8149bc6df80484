#include "lock/core/engine/queue_request_limiter.h"

#include <algorithm>
#include <utility>

namespace holdfast::core {
namespace {

// A call ignores the limit on unanswered requests for this long before its deadline, or for the
// second half of its wait if that is shorter.
constexpr milliseconds kNeverDeferredTime{1'000};

}  // namespace

bool QueueRequestLimiter::TryStartRequest(Acquisition& call, TimePoint now) {
  if (call.queue_request_state == QueueRequestState::kCounted) return true;
  const TimePoint urgent_at = call.deadline - std::min(call.options->wait / 2, kNeverDeferredTime);
  if (unanswered_count_ >= kMaxUnansweredRequests && now < urgent_at) {
    if (call.queue_request_state == QueueRequestState::kIdle) {
      call.queue_request_state = QueueRequestState::kDeferred;
      call.deferral_number = ++deferral_count_;
      deferred_[call.deferral_number] = &call;
    }
    context_.SetTimer(Timer::kAcquisition, call.number, urgent_at);
    return false;
  }
  StopCounting(call);
  call.queue_request_state = QueueRequestState::kCounted;
  ++unanswered_count_;
  return true;
}

void QueueRequestLimiter::StopCounting(Acquisition& call) {
  const QueueRequestState old_state =
      std::exchange(call.queue_request_state, QueueRequestState::kIdle);
  if (old_state == QueueRequestState::kDeferred) deferred_.erase(call.deferral_number);
  if (old_state != QueueRequestState::kCounted) return;
  --unanswered_count_;
  if (unanswered_count_ >= kMaxUnansweredRequests || deferred_.empty()) return;
  Acquisition& next = *deferred_.extract(deferred_.begin()).mapped();
  next.queue_request_state = QueueRequestState::kCounted;
  ++unanswered_count_;
  // The call's start is in the past, so this timer fires at once.
  context_.SetTimer(Timer::kAcquisition, next.number, next.started_at);
}

}  // namespace holdfast::core
