#include "lock/core/engine/throttle.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// A call ignores the limit for this long before its deadline, or for the second half of its wait if
// that is shorter.
constexpr milliseconds kUrgentTime{1'000};

}  // namespace

bool Throttle::Admit(Acquisition& call, TimePoint now) {
  if (call.throttle_state == ThrottleState::kAdmitted) return true;
  const TimePoint urgent_at = call.deadline - std::min(call.options->wait / 2, kUrgentTime);
  if (admitted_count_ >= kMostUnanswered && now < urgent_at) {
    call.throttle_state = ThrottleState::kDeferred;
    deferred_[{call.started_at, call.number}] = &call;
    context_.SetTimer(Timer::kAcquisition, call.number, urgent_at);
    return false;
  }
  Dismiss(call);
  call.throttle_state = ThrottleState::kAdmitted;
  ++admitted_count_;
  return true;
}

void Throttle::Dismiss(Acquisition& call) {
  const ThrottleState old_state = std::exchange(call.throttle_state, ThrottleState::kIdle);
  if (old_state == ThrottleState::kDeferred) deferred_.erase({call.started_at, call.number});
  if (old_state != ThrottleState::kAdmitted) return;
  --admitted_count_;
  if (admitted_count_ >= kMostUnanswered || deferred_.empty()) return;
  Acquisition& next = *deferred_.extract(deferred_.begin()).mapped();
  next.throttle_state = ThrottleState::kAdmitted;
  ++admitted_count_;
  // The call's start is in the past, so this timer fires at once.
  context_.SetTimer(Timer::kAcquisition, next.number, next.started_at);
}

}  // namespace holdfast::core
