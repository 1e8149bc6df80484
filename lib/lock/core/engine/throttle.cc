#include "lock/core/engine/throttle.h"

#include <algorithm>
#include <utility>

namespace holdfast::core {
namespace {

// A call ignores the limit on unanswered requests for this long before its deadline, or for the
// second half of its wait if that is shorter.
constexpr milliseconds kUnthrottledTime{1'000};

}  // namespace

bool Throttle::TryStartRequest(Acquisition& call, TimePoint now) {
  if (call.throttle_state == ThrottleState::kCounted) return true;
  const TimePoint urgent_at = call.deadline - std::min(call.options->wait / 2, kUnthrottledTime);
  if (unanswered_count_ >= kMaxUnansweredRequests && now < urgent_at) {
    if (call.throttle_state == ThrottleState::kIdle) {
      call.throttle_state = ThrottleState::kDeferred;
      call.deferral_number = ++deferral_count_;
      deferred_[call.deferral_number] = &call;
    }
    context_.SetTimer(Timer::kAcquisition, call.number, urgent_at);
    return false;
  }
  StopCounting(call);
  call.throttle_state = ThrottleState::kCounted;
  ++unanswered_count_;
  return true;
}

void Throttle::StopCounting(Acquisition& call) {
  const ThrottleState old_state = std::exchange(call.throttle_state, ThrottleState::kIdle);
  if (old_state == ThrottleState::kDeferred) deferred_.erase(call.deferral_number);
  if (old_state != ThrottleState::kCounted) return;
  --unanswered_count_;
  if (unanswered_count_ >= kMaxUnansweredRequests || deferred_.empty()) return;
  Acquisition& next = *deferred_.extract(deferred_.begin()).mapped();
  next.throttle_state = ThrottleState::kCounted;
  ++unanswered_count_;
  // The call's start is in the past, so this timer fires at once.
  context_.SetTimer(Timer::kAcquisition, next.number, next.started_at);
}

}  // namespace holdfast::core
