#include "bindings/c/reporter.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "holdfast/errors.h"
#include "lock/cluster_seats.h"

namespace holdfast::c {

using core::ToAbsl;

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

void Reporter::OnRepairEnded(const LockEvent& lock, std::string_view why) {
  locks_->AddNotice(absl::StrCat(core::Printable(lock.name), ": ", ToAbsl(why)));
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
  locks_->AddEndNotice(
      lock.name,
      absl::StrCat(core::Printable(lock.name), ": ", ToAbsl(node),
                   " has not confirmed the release, so its key may stay there for the rest of the "
                   "kept time. This client tries again for an hour while it is open. Otherwise, "
                   "once the server is back, run `holdfast break` while nobody holds the lock"));
}

void Reporter::OnKeptWithoutSpare(const LockEvent& lock, std::string_view why) {
  locks_->AddNotice(absl::StrCat(core::Printable(lock.name), ": ", ToAbsl(why)));
}

void Reporter::OnNodeUp(std::string_view node) {
  const bool was_unusable = unusable_nodes_.erase(std::string(node)) > 0;
  if (was_unusable) locks_->AddNotice(absl::StrCat(ToAbsl(node), " grants locks again"));
}

void Reporter::OnNodeDown(std::string_view node, std::string_view why) {
  if (why.ends_with(detail::kLeftOutByFilter)) return;  // The user has asked for that.
  const bool was_usable = unusable_nodes_.emplace(node).second;
  if (was_usable) locks_->AddNotice(absl::StrCat(ToAbsl(node), " cannot be used: ", ToAbsl(why)));
}

void Reporter::OnNodeRefused(std::string_view node, std::string_view why) { OnNodeDown(node, why); }

void Reporter::OnNodeWarning(std::string_view node, std::string_view what) {
  locks_->AddNotice(absl::StrCat(ToAbsl(node), ": ", ToAbsl(what)));
}

}  // namespace holdfast::c
