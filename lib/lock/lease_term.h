// Tracks how long a held lock is valid, and notifies its holder when it is lost.
//
// A listener is anybody who has asked for the lock's stop token, by Lock::lost(). The watch thread
// (net::LossWatch) is one thread per process, which reports losses even if the client's strand is
// busy. The safety margin is the time by which a lock counts as lost before its validity ends.
#ifndef HOLDFAST_LOCK_LEASE_TERM_H_
#define HOLDFAST_LOCK_LEASE_TERM_H_

#include <atomic>
#include <chrono>
#include <memory>
#include <stop_token>

#include "base/time.h"
#include "net/loss_watch.h"

namespace holdfast::detail {

// Returns a token that is already stopped.
std::stop_token StoppedToken();

// Normally the strand reports a loss, when the safety margin begins. If it has not done so after a
// quarter of the margin, the watch thread does. A lock without listeners is not watched, and
// remaining_validity() or ListenForLoss() detects its loss instead.
class LeaseTerm final : public net::LossWatch::Target {
 public:
  explicit LeaseTerm(net::LossWatch& watch) : loss_watch_(watch) {}
  ~LeaseTerm();
  LeaseTerm(const LeaseTerm&) = delete;
  LeaseTerm& operator=(const LeaseTerm&) = delete;

  // Thread-safe. Records that the holder releases or detaches the lock. Returns true only for the
  // first caller, which must make sure that End() is called.
  bool GiveUp() { return !is_given_up_.exchange(true); }
  bool is_given_up() const { return is_given_up_.load(); }

  // Thread-safe. Returns the remaining validity. It is 0 before the first SetFirstValidity() or
  // SetValidity(), and after the lock is lost or given up.
  std::chrono::nanoseconds remaining_validity();

  // Thread-safe. Returns a token that is stopped when the lock is lost or given up. `self` must
  // point to this object, and share ownership with the object that contains it. The watch thread
  // may become its last owner. Ends a lock whose loss is overdue, but never runs a callback.
  std::stop_token ListenForLoss(std::weak_ptr<net::LossWatch::Target> self);

  // Sets the first validity. A cheaper form of SetValidity(), for use before other threads know
  // this object.
  void SetFirstValidity(core::TimePoint valid_until, core::TimePoint lost_at);

  // Only for the strand. Records that the lock is valid until `valid_until`, and counts as lost
  // from `lost_at` on, unless SetValidity() is called again. Returns false if the lock is lost
  // already, or its loss is overdue: a lost lock never becomes valid again. GiveUp() does not make
  // this call fail, because the strand may still handle extensions before the release.
  bool SetValidity(core::TimePoint valid_until, core::TimePoint lost_at);

  // Thread-safe. Ends the lock for good, and notifies the listeners unless that was done before.
  // Returns whether this call has notified them.
  bool End();

 private:
  using AtomicTime = std::atomic<core::TimePoint>;
  static_assert(AtomicTime::is_always_lock_free);

  struct Listeners {
    std::stop_source stop;
    net::LossWatch::Ticket ticket;
  };

  // Returns when the watch thread reports the loss: a quarter of the way into the safety margin.
  static core::TimePoint OverdueAt(core::TimePoint valid_until, core::TimePoint lost_at) {
    return lost_at + (valid_until - lost_at) / 4;
  }
  bool HasEnded() const;
  // Returns whether the loss is overdue, and then ends the lock. Leaves it to the watch thread to
  // notify the listeners.
  bool EndIfOverdue(core::TimePoint now);
  void OnDeadline() noexcept override;
  // Returns false if there are no listeners, or if they were notified before.
  bool NotifyListeners();

  net::LossWatch& loss_watch_;
  // From this time on, any thread may declare the lock lost, without waiting for the strand.
  AtomicTime overdue_at_ = core::kNever;
  AtomicTime valid_until_ = core::kLongAgo;
  // Created by the first ListenForLoss(). The pointer is atomic rather than guarded by a mutex,
  // because a mutex might stay locked forever in a forked child.
  std::atomic<Listeners*> listeners_ = nullptr;
  std::atomic<bool> is_given_up_ = false;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_LEASE_TERM_H_
