#include "lock/lease_term.h"

#include <utility>

#include "net/clock.h"

namespace holdfast::detail {
namespace {

// The special value of `valid_until_` for a lock that has ended for good.
constexpr core::TimePoint kOver = core::kLongAgo + core::nanoseconds(1);

}  // namespace

LeaseTerm::~LeaseTerm() {
  const Listeners* const listeners = listeners_.load();
  if (listeners == nullptr) return;
  loss_watch_.Remove(listeners->ticket);
  delete listeners;
}

// Another thread may end the lock, or move its deadline, during this call. No change is missed:
// this function publishes `listeners_` before it reads the state, and the other thread writes the
// state before it reads `listeners_`.
std::stop_token LeaseTerm::Listen(std::weak_ptr<net::LossWatch::Target> self) {
  Listeners* listeners = listeners_.load();
  if (listeners == nullptr) {
    auto created = std::make_unique<Listeners>();
    created->ticket = loss_watch_.Add(std::move(self), core::kNever);
    // No other thread has the token yet, so stopping it here runs no callbacks.
    if (IsOver()) created->stop.request_stop();
    const bool was_published = listeners_.compare_exchange_strong(listeners, created.get());
    if (was_published) {
      listeners = created.release();
      // Other threads may have the token by now, and their callbacks must not run on this thread.
      // So if the lock has just ended, the watch thread stops the token.
      const core::TimePoint watched_at = watched_at_.load();
      loss_watch_.Move(listeners->ticket, IsOver() ? net::Now() : watched_at);
    } else {
      // Another thread was first, and `listeners` points to its object.
      loss_watch_.Remove(created->ticket);
    }
  }
  return listeners->stop.get_token();
}

bool LeaseTerm::IsOver() const { return given_up() || valid_until_.load() == kOver; }

bool LeaseTerm::Tell() {
  Listeners* const listeners = listeners_.load();
  if (listeners == nullptr) return false;
  return listeners->stop.request_stop();
}

std::chrono::nanoseconds LeaseTerm::left() {
  if (given_up()) return std::chrono::nanoseconds(0);
  core::TimePoint valid_until = valid_until_.load();
  const core::TimePoint now = net::Now();
  if (valid_until <= now) return std::chrono::nanoseconds(0);
  if (now < watched_at_.load() || listeners_.load() != nullptr) return valid_until - now;

  // The loss is overdue, and a lock without listeners is not watched. So this call ends the lock.
  const bool has_ended_here = valid_until_.compare_exchange_strong(valid_until, kOver);
  if (!has_ended_here) return left();  // Another thread has just extended or ended the lock.
  // A listener may have been added meanwhile. The watch thread notifies it, because its callbacks
  // must not run inside this call.
  if (const Listeners* const listeners = listeners_.load())
    loss_watch_.Move(listeners->ticket, now);
  return std::chrono::nanoseconds(0);
}

void LeaseTerm::Start(core::TimePoint valid_until, core::TimePoint lost_at) {
  watched_at_.store(WatchedAt(valid_until, lost_at), std::memory_order_relaxed);
  valid_until_.store(valid_until, std::memory_order_relaxed);
}

bool LeaseTerm::Hold(core::TimePoint valid_until, core::TimePoint lost_at) {
  // After the process was suspended, this call may come before the watch thread has reported an
  // overdue loss. The lock must not be extended then.
  const core::TimePoint watched_at = watched_at_.load();
  if (watched_at != core::kNever && net::Now() >= watched_at) return false;
  // `watched_at_` is stored first. Otherwise a thread that sees the new `valid_until_` could
  // declare the lock lost because of the old `watched_at_`.
  watched_at_.store(WatchedAt(valid_until, lost_at));
  core::TimePoint previous = valid_until_.load();
  do {
    if (previous == kOver) return false;
  } while (!valid_until_.compare_exchange_weak(previous, valid_until));
  if (const Listeners* const listeners = listeners_.load()) {
    loss_watch_.Move(listeners->ticket, watched_at_.load());
  }
  return true;
}

// Leaves the watch thread's deadline set, so that thread may wake up once with nothing to do.
bool LeaseTerm::End() {
  // A lock that was given up needs no kOver, because later listeners check given_up() too.
  if (given_up()) return Tell();
  const core::TimePoint previous = valid_until_.exchange(kOver);
  if (previous == kOver) return false;
  return Tell();
}

void LeaseTerm::OnDeadline() noexcept {
  core::TimePoint valid_until = valid_until_.load();
  if (IsOver()) {
    Tell();
    return;
  }
  const core::TimePoint watched_at = watched_at_.load();
  if (net::Now() < watched_at) {
    loss_watch_.Move(listeners_.load()->ticket, watched_at);
    return;
  }
  // The exchange fails if another thread has just extended or ended the lock.
  const bool has_ended_here = valid_until_.compare_exchange_strong(valid_until, kOver);
  if (has_ended_here) Tell();
}

}  // namespace holdfast::detail
