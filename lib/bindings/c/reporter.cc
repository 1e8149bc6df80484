#include "bindings/c/reporter.h"

#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "holdfast/errors.h"

namespace holdfast::c {

using core::ToAbsl;

Reporter::Reporter(std::shared_ptr<LockTable> locks)
    : LogObserver([locks](std::string_view line) { locks->AddNotice(std::string(line)); }),
      locks_(std::move(locks)) {}

void Reporter::SetListener(std::shared_ptr<Queue> queue) {
  const detail::MutexLock guard(listener_mutex_);
  listener_ = std::move(queue);
}

void Reporter::TellListener(holdfast_event_type type, std::string_view name,
                            std::chrono::nanoseconds time) {
  const detail::MutexLock guard(listener_mutex_);
  if (listener_ == nullptr) return;
  const auto microseconds = std::chrono::duration_cast<std::chrono::microseconds>(time);
  listener_->Push({.type = type,
                   .tag = static_cast<std::uint64_t>(microseconds.count()),
                   .status = absl::UnknownError(ToAbsl(name))});
}

void Reporter::OnAcquired(const LockEvent& lock, std::chrono::nanoseconds took, int /*attempts*/) {
  has_reported_wait_ = false;
  TellListener(HOLDFAST_EVENT_LOCK_ACQUIRED, lock.name, took);
}

void Reporter::OnAttemptFailed(const LockEvent& /*lock*/, const absl::Status& why) {
  if (has_reported_wait_ || !IsNoQuorum(why)) return;
  has_reported_wait_ = true;
  locks_->AddNotice(absl::StrCat("waiting for the servers: ", why.message()));
}

void Reporter::OnLost(const LockEvent& lock, std::string_view why) {
  TellListener(HOLDFAST_EVENT_LOCK_LOST, lock.name, lock.held);
  locks_->ReportLosses(lock.name, why);
}

void Reporter::OnReleased(const LockEvent& lock, const absl::Status& status) {
  const auto type = IsLost(status) ? HOLDFAST_EVENT_LOCK_LOST : HOLDFAST_EVENT_LOCK_RELEASED;
  TellListener(type, lock.name, lock.held);
}

void Reporter::OnKeyLeftBehind(const LockEvent& lock, std::string_view node) {
  // This notice goes to the call that ends the lock.
  LogObserver end_notices(
      [&](std::string_view line) { locks_->AddEndNotice(lock.name, std::string(line)); });
  end_notices.OnKeyLeftBehind(lock, node);
}

}  // namespace holdfast::c
