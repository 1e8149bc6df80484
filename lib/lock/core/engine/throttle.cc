#include "lock/core/engine/throttle.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// A call ignores the limit for this long before its deadline, or for the second half of its wait if
// that is shorter.
constexpr milliseconds kReserve{1'000};

}  // namespace

bool Throttle::Admit(Acquisition& call, TimePoint now) {
  if (call.throttle_state == ThrottleState::kAdmitted) return true;
  const TimePoint urgent_at = call.deadline - std::min(call.options->wait / 2, kReserve);
  if (admitted_ >= kMostUnanswered && now < urgent_at) {
    call.throttle_state = ThrottleState::kPutOff;
    put_off_[{call.started, call.number}] = &call;
    context_.SetTimer(Timer::kAcquisition, call.number, urgent_at);
    return false;
  }
  Dismiss(call);
  call.throttle_state = ThrottleState::kAdmitted;
  ++admitted_;
  return true;
}

void Throttle::Dismiss(Acquisition& call) {
  const ThrottleState old_state = std::exchange(call.throttle_state, ThrottleState::kIdle);
  if (old_state == ThrottleState::kPutOff) put_off_.erase({call.started, call.number});
  if (old_state != ThrottleState::kAdmitted) return;
  --admitted_;
  if (admitted_ >= kMostUnanswered || put_off_.empty()) return;
  Acquisition& next = *put_off_.extract(put_off_.begin()).mapped();
  next.throttle_state = ThrottleState::kAdmitted;
  ++admitted_;
  // The call's start is in the past, so this timer fires at once.
  context_.SetTimer(Timer::kAcquisition, next.number, next.started);
}

}  // namespace holdfast::core
