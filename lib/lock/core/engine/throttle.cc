#include "lock/core/engine/throttle.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// A call keeps this much time for its attempt, or half of its wait if that is less.
constexpr milliseconds kReserve{1'000};

}  // namespace

bool Throttle::Admit(Acquisition& call, TimePoint now) {
  if (call.throttle_state == ThrottleState::kAdmitted) return true;
  const TimePoint latest = call.deadline - std::min(call.options->wait / 2, kReserve);
  if (admitted_ >= kMostUnanswered && now < latest) {
    call.throttle_state = ThrottleState::kPutOff;
    put_off_[{call.started, call.number}] = &call;
    context_.SetTimer(Timer::kAcquisition, call.number, latest);
    return false;
  }
  Dismiss(call);
  call.throttle_state = ThrottleState::kAdmitted;
  ++admitted_;
  return true;
}

void Throttle::Dismiss(Acquisition& call) {
  const ThrottleState throttle_state = std::exchange(call.throttle_state, ThrottleState::kIdle);
  if (throttle_state == ThrottleState::kPutOff) put_off_.erase({call.started, call.number});
  if (throttle_state != ThrottleState::kAdmitted || --admitted_ >= kMostUnanswered ||
      put_off_.empty()) {
    return;
  }
  Acquisition& next = *put_off_.extract(put_off_.begin()).mapped();
  next.throttle_state = ThrottleState::kAdmitted;
  ++admitted_;
  context_.SetTimer(Timer::kAcquisition, next.number, next.started);  // That is, at once.
}

}  // namespace holdfast::core
