// Divides the wait of a GetOrCompute call into calls of Acquire.
#ifndef HOLDFAST_CACHE_LOCK_ATTEMPTS_H_
#define HOLDFAST_CACHE_LOCK_ATTEMPTS_H_

#include <algorithm>
#include <chrono>

#include "absl/status/status.h"
#include "base/time.h"
#include "cache/turns.h"
#include "holdfast/errors.h"
#include "holdfast/options.h"
#include "net/clock.h"
#include "redis/core/errors.h"

namespace holdfast::detail {

// A call of Acquire that waits does not report that the nodes are away. So with
// `compute_when_unavailable`, single attempts alternate with short waits.
class LockAttempts {
 public:
  LockAttempts() = default;
  LockAttempts(core::milliseconds wait, bool detects_outage)
      : deadline_(net::Now() + wait),
        once_(wait.count() == 0),
        endless_(wait == kWaitForever),
        detects_outage_(detects_outage) {}

  core::TimePoint deadline() const { return deadline_; }
  bool is_endless() const { return endless_; }
  // Why the lock was not acquired. OK before the first refusal.
  const absl::Status& refusal() const { return refusal_; }
  // Whether the last attempt has found too few nodes.
  bool found_outage() const { return found_outage_; }

  bool IsLate() const { return Left().count() <= 0; }

  bool HasNext() const {
    if (refusal_.ok() || !IsLate()) return true;
    return detects_outage_ && (probes_next_ || connecting_);
  }

  // A caller that has spent its wait behind other callers still needs the time for one reply, or
  // its error could not say who holds the lock.
  bool IsNextSingle() const {
    return has_waited_in_line_ && !once_ && !detects_outage_ && refusal_.ok() &&
           Left() < kSingleAttempt;
  }

  // Whether the refusal also holds for other callers. A short wait may have left no time for a
  // reply, and then makes even a healthy server look unavailable.
  bool IsRefusalConclusive() const {
    if (has_waited_in_line_ || found_outage_) return true;
    return once_ ? !IsUndecided(refusal_) : IsHeldByOther(refusal_);
  }

  // After the end of the wait, at least 1 ms is left: a `wait` of 0 would mean one attempt of up to
  // the command timeout.
  core::milliseconds NextWait() const {
    if (IsNextSingle()) return kSingleAttempt;
    const core::milliseconds left = std::max(Left(), core::milliseconds(1));
    if (!detects_outage_) return once_ ? core::milliseconds(0) : left;
    if (probes_next_) return core::milliseconds(0);
    return connecting_ ? kConnectingWait : std::min(left, kLongestWait);
  }

  void OnWaitInLine() { has_waited_in_line_ = true; }

  // Takes the final result of another caller's attempts as the result of these.
  void Adopt(const LockRefusal& refusal) {
    refusal_ = refusal.status;
    found_outage_ = refusal.is_outage;
    probes_next_ = false;
    connecting_ = false;
  }

  // `connecting`: nodes are still making their first connection, which is no outage.
  void OnRefused(const absl::Status& refusal, bool connecting) {
    // "Held" is kept, because the last attempt may be too short to find the holder again.
    if (!IsHeldByOther(refusal_) || IsHeldByOther(refusal)) refusal_ = refusal;
    // A refused certificate ends an endless wait. Further attempts would have no pauses.
    const Failure failure = GetFailure(refusal).value_or(Failure());
    if (endless_ && IsNoQuorum(refusal) &&
        std::ranges::any_of(failure.votes, IsAboutCertificate, &NodeVote::cause)) {
      deadline_ = std::min(deadline_, net::Now());
    }
    connecting_ = connecting && Left() > -kLongestOvertime;
    found_outage_ = detects_outage_ && probes_next_ && IsNoQuorum(refusal) && !connecting_;
    probes_next_ = !probes_next_;
  }

 private:
  static constexpr core::milliseconds kSingleAttempt{250};
  static constexpr core::milliseconds kLongestWait{1'000};
  static constexpr core::milliseconds kConnectingWait{100};
  static constexpr core::milliseconds kLongestOvertime{10'000};

  core::milliseconds Left() const {
    return std::chrono::floor<core::milliseconds>(deadline_ - net::Now());
  }

  core::TimePoint deadline_;
  bool once_ = false;
  bool endless_ = false;
  bool detects_outage_ = false;
  bool has_waited_in_line_ = false;
  absl::Status refusal_;
  bool probes_next_ = true;
  bool connecting_ = false;
  bool found_outage_ = false;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_LOCK_ATTEMPTS_H_
