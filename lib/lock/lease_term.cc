#include "lock/lease_term.h"

#include <utility>

#include "net/clock.h"

namespace holdfast::detail {
namespace {

// The special value of `valid_until_` for a lock that has ended for good.
constexpr core::TimePoint kEnded = core::kLongAgo + core::nanoseconds(1);

}  // namespace

LeaseTerm::~LeaseTerm() {
  const Listeners* const listeners = listeners_.load();
  if (listeners == nullptr) return;
  loss_watch_.Remove(listeners->ticket);
  delete listeners;
}

std::stop_token StoppedToken() {
  std::stop_source source;
  source.request_stop();
  return source.get_token();
}

// Another thread may end the lock, or move its deadline, during this call. No change is missed:
// this function publishes `listeners_` before it reads the state, and the other thread writes the
// state before it reads `listeners_`.
std::stop_token LeaseTerm::ListenForLoss(std::weak_ptr<net::LossWatch::Target> self) {
  // The watch thread may not have run yet. Stopping the listeners' token here would run callbacks.
  if (EndIfOverdue(net::Now())) return StoppedToken();
  Listeners* listeners = listeners_.load();
  if (listeners == nullptr) {
    auto created = std::make_unique<Listeners>();
    created->ticket = loss_watch_.Add(std::move(self), core::kNever);
    // No other thread has the token yet, so stopping it here runs no callbacks.
    if (HasEnded()) created->stop.request_stop();
    const bool was_published = listeners_.compare_exchange_strong(listeners, created.get());
    if (was_published) {
      listeners = created.release();
      // Other threads may have the token by now, and their callbacks must not run on this thread.
      // So if the lock has just ended, the watch thread stops the token.
      const core::TimePoint overdue_at = overdue_at_.load();
      loss_watch_.Move(listeners->ticket, HasEnded() ? net::Now() : overdue_at);
    } else {
      // Another thread was first, and `listeners` points to its object.
      loss_watch_.Remove(created->ticket);
    }
  }
  return listeners->stop.get_token();
}

bool LeaseTerm::HasEnded() const { return is_given_up() || valid_until_.load() == kEnded; }

bool LeaseTerm::NotifyListeners() {
  Listeners* const listeners = listeners_.load();
  if (listeners == nullptr) return false;
  return listeners->stop.request_stop();
}

bool LeaseTerm::EndIfOverdue(core::TimePoint now) {
  core::TimePoint valid_until = valid_until_.load();
  // The exchange fails if another thread has just extended or ended the lock.
  do {
    if (now < overdue_at_.load()) return false;
    if (valid_until == kEnded) return true;
  } while (!valid_until_.compare_exchange_weak(valid_until, kEnded));
  if (const Listeners* const listeners = listeners_.load()) {
    loss_watch_.Move(listeners->ticket, now);
  }
  return true;
}

std::chrono::nanoseconds LeaseTerm::remaining_validity() {
  if (is_given_up()) return std::chrono::nanoseconds(0);
  const core::TimePoint now = net::Now();
  // A lock without listeners is not watched, so this call must end it.
  if (listeners_.load() == nullptr) EndIfOverdue(now);
  const core::TimePoint valid_until = valid_until_.load();
  return valid_until <= now ? std::chrono::nanoseconds(0) : valid_until - now;
}

void LeaseTerm::SetFirstValidity(core::TimePoint valid_until, core::TimePoint lost_at) {
  overdue_at_.store(OverdueAt(valid_until, lost_at), std::memory_order_relaxed);
  valid_until_.store(valid_until, std::memory_order_relaxed);
}

bool LeaseTerm::SetValidity(core::TimePoint valid_until, core::TimePoint lost_at) {
  // After the process was suspended, this call may come before the watch thread has reported an
  // overdue loss. The lock must not be extended then.
  const core::TimePoint overdue_at = overdue_at_.load();
  if (overdue_at != core::kNever && net::Now() >= overdue_at) return false;
  // `overdue_at_` is stored first. Otherwise a thread that sees the new `valid_until_` could
  // declare the lock lost because of the old `overdue_at_`.
  overdue_at_.store(OverdueAt(valid_until, lost_at));
  core::TimePoint previous = valid_until_.load();
  do {
    if (previous == kEnded) return false;
  } while (!valid_until_.compare_exchange_weak(previous, valid_until));
  if (const Listeners* const listeners = listeners_.load()) {
    loss_watch_.Move(listeners->ticket, overdue_at_.load());
  }
  return true;
}

// Leaves the watch thread's deadline set, so that thread may wake up once with nothing to do.
bool LeaseTerm::End() {
  // A lock that was given up needs no kEnded, because later listeners check is_given_up() too.
  if (is_given_up()) return NotifyListeners();
  const core::TimePoint previous = valid_until_.exchange(kEnded);
  if (previous == kEnded) return false;
  return NotifyListeners();
}

void LeaseTerm::OnDeadline() noexcept {
  core::TimePoint valid_until = valid_until_.load();
  if (HasEnded()) {
    NotifyListeners();
    return;
  }
  const core::TimePoint overdue_at = overdue_at_.load();
  if (net::Now() < overdue_at) {
    loss_watch_.Move(listeners_.load()->ticket, overdue_at);
    return;
  }
  // The exchange fails if another thread has just extended or ended the lock.
  const bool has_ended_here = valid_until_.compare_exchange_strong(valid_until, kEnded);
  if (has_ended_here) NotifyListeners();
}

}  // namespace holdfast::detail
