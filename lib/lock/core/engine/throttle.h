// Throttle: bounds the unanswered requests for places in queues. These are not joined, so thousands
// at once could miss their deadlines, and be repeated for ever.
// Owns: each acquisition's Pace; the timer of a call while the call is put off.
// Calls: no part.
// Invariant: calls are put off only while kMostUnanswered others are admitted.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_THROTTLE_H_
#define HOLDFAST_LOCK_CORE_ENGINE_THROTTLE_H_

#include <map>
#include <utility>

#include "lock/core/engine/records.h"
#include "lock/core/nodes/context.h"

namespace holdfast::core {

class Throttle {
 public:
  static constexpr int kMostUnanswered = 512;

  explicit Throttle(Context& context) : context_(context) {}

  // Returns whether the call may send an attempt now. If not, its timer fires when it may. The
  // oldest call goes first, and a call is not put off when its time is short.
  bool Admit(Acquisition& call, TimePoint now);
  // A quorum has answered the call's attempt, or the call needs no answer any more.
  void Dismiss(Acquisition& call);

 private:
  Context& context_;
  int admitted_ = 0;
  std::map<std::pair<TimePoint, AcquisitionNumber>, Acquisition*> put_off_;  // By their start.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_THROTTLE_H_
