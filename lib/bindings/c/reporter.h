// Turns what a client observes into notices for the log, and into the events of holdfast_listen.
#ifndef HOLDFAST_BINDINGS_C_REPORTER_H_
#define HOLDFAST_BINDINGS_C_REPORTER_H_

#include <chrono>
#include <memory>
#include <string_view>

#include "bindings/c/lock_table.h"
#include "bindings/c/queue.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/log_observer.h"

namespace holdfast::c {

// Makes a notice for each change, and none for a state that lasts. `locks` passes the notices and
// the losses on to the program.
class Reporter final : public LogObserver {
 public:
  explicit Reporter(std::shared_ptr<LockTable> locks);

  // May be called from any thread. `queue` may be null.
  void SetListener(std::shared_ptr<Queue> queue);

 private:
  void OnAcquired(const LockEvent& lock, std::chrono::nanoseconds took, int attempts) override;
  void OnAttemptFailed(const LockEvent& lock, const absl::Status& why) override;
  void OnLost(const LockEvent& lock, std::string_view why) override;
  void OnReleased(const LockEvent& lock, const absl::Status& status) override;
  void OnKeyLeftBehind(const LockEvent& lock, std::string_view node) override;
  // A quarantine gets a notice only if a call waits for it (OnAttemptFailed).
  void OnNodeQuarantined(std::string_view, std::string_view, std::chrono::milliseconds) override {}
  // The documented basic ACL has no channels, so a notice would reach many healthy setups.
  void OnQueueUnavailable(std::string_view, std::string_view) override {}

  void TellListener(holdfast_event_type type, std::string_view name, std::chrono::nanoseconds time);

  const std::shared_ptr<LockTable> locks_;
  bool has_reported_wait_ = false;  // Since the last grant, a notice has said that calls wait.

  detail::CheckedMutex listener_mutex_;
  std::shared_ptr<Queue> listener_ ABSL_GUARDED_BY(listener_mutex_);
};

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_REPORTER_H_
