// A ready-made observer that logs why a client waits, and which locks it has lost.
//
//   options.observer = std::make_shared<holdfast::LogObserver>();
//
// Without an observer, the library is silent, even while it waits through a quarantine.
#ifndef HOLDFAST_LOG_OBSERVER_H_
#define HOLDFAST_LOG_OBSERVER_H_

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/detail/standard.h"
#include "holdfast/observer.h"

namespace holdfast {

// Writes one line when a server stops granting locks, is in quarantine, grants locks again or has a
// risky setting, when a lock is lost or at risk, and when waiters cannot queue. A healthy client
// logs nothing. The wording of the lines may change, so do not parse them.
//
// To handle further events, derive a class from this one. Several clients may share one observer.
class LogObserver : public Observer {
 public:
  // Receives each line, without a newline. It is called on the thread that extends the client's
  // locks, so it must not block or throw (see Observer). If several clients share the observer,
  // their threads may call it at the same time.
  using Sink = std::function<void(std::string_view line)>;

  // Logs to stderr, with "holdfast: " at the start of each line.
  LogObserver();

  // Passes the lines to `sink`, which can forward them to your logging library.
  explicit LogObserver(Sink sink);

  void OnRepairEnded(const LockEvent& lock, std::string_view why) override;
  void OnLost(const LockEvent& lock, std::string_view why) override;
  void OnReleased(const LockEvent& lock, const absl::Status& status) override;
  void OnKeyLeftBehind(const LockEvent& lock, std::string_view node) override;
  void OnKeptWithoutSpare(const LockEvent& lock, std::string_view why) override;
  void OnNodeUp(std::string_view node) override;
  void OnNodeDown(std::string_view node, std::string_view why) override;
  void OnNodeQuarantined(std::string_view node, std::string_view why,
                         std::chrono::milliseconds votes_in) override;
  void OnNodeRefused(std::string_view node, std::string_view why) override;
  void OnNodeWarning(std::string_view node, std::string_view what) override;
  void OnQueueUnavailable(std::string_view node, std::string_view why) override;

 private:
  enum class State { kUp, kUnusable, kQuarantined };

  // Returns the state that was logged before.
  State Record(std::string_view node, State state);

  const Sink sink_;
  detail::CheckedMutex mutex_;
  std::map<std::string, State> states_ ABSL_GUARDED_BY(mutex_);  // A missing server counts as up.
};

}  // namespace holdfast

#endif  // HOLDFAST_LOG_OBSERVER_H_
