// The log of a client: why it waits, and which locks it has lost.
//
// A client without an observer writes this log to stderr. To pass it to a logging library that
// queues its lines, and so never waits for output:
//
//   options.observer = std::make_shared<holdfast::LogObserver>(
//       [&async_logger](std::string_view line) { async_logger.Warn(line); });
#ifndef HOLDFAST_LOG_OBSERVER_H_
#define HOLDFAST_LOG_OBSERVER_H_

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/detail/standard.h"
#include "holdfast/observer.h"

namespace holdfast {

// An Observer that logs problems with servers and locks, one line for each. It logs when a server
// stops granting locks, must wait before it grants any, grants them again or has a risky setting.
// It also logs when a lock is lost or at risk, and when waiting callers have to poll. A healthy
// client logs nothing. The wording of the lines may change, so do not parse them.
//
// To handle further events, derive a class from this one. Several clients may share one observer.
class LogObserver : public Observer {
 public:
  // A function that receives each log line, without a newline. It is called on the thread that
  // extends the client's locks, so it must not block or throw. If several clients share the
  // observer, their threads may call it at the same time.
  using Sink = std::function<void(std::string_view line)>;

  // Logs to stderr, with "holdfast: " at the start of each line. A separate thread writes the
  // lines, so that a full or closed pipe can neither delay the extension of a lock nor raise
  // SIGPIPE. The process writes at most 100 lines of one kind in 10 s, and then says how many it
  // has dropped. Its exit waits for the remaining lines, but for only 200 ms if stderr is full.
  LogObserver();

  // Passes all lines to `sink`, which can forward them to your logging library.
  explicit LogObserver(Sink sink);

  // Logs that the key of a held lock was deleted or evicted on a server. From then on, the client
  // does not write this lock back to servers that lose it.
  void OnRepairEnded(const LockEvent& lock, std::string_view why) override;

  // Logs the name of a lost lock, and the reason for the loss.
  void OnLost(const LockEvent& lock, std::string_view why) override;

  // Logs a release that has failed. A successful release is not logged.
  void OnReleased(const LockEvent& lock, const absl::Status& status) override;

  // Logs that a server has not confirmed the release of a lock with `AcquireOptions::keep_for`, so
  // that the key may stay there until that time is over. The line says how to remove the key.
  void OnKeyLeftBehind(const LockEvent& lock, std::string_view node) override;

  // Logs that a lock with `AcquireOptions::keep_for` was stored on only some of the servers, and
  // would end early if one of these lost its data.
  void OnKeptWithoutSpare(const LockEvent& lock, std::string_view why) override;

  // Logs that a server grants locks again, if a problem with it was logged before.
  void OnNodeUp(std::string_view node) override;

  // Logs that a server cannot be used, once for each outage.
  void OnNodeDown(std::string_view node, std::string_view why) override;

  // Logs that a server grants no locks yet, and why. A server that may have lost locks, for example
  // in a restart, first waits until they would have expired (a quarantine).
  void OnNodeQuarantined(std::string_view node, std::string_view why,
                         std::chrono::milliseconds votes_in) override;

  // Logs that a connected server cannot be used, for example because it is a replica.
  void OnNodeRefused(std::string_view node, std::string_view why) override;

  // Logs a warning about a server, such as a setting that can lose locks.
  void OnNodeWarning(std::string_view node, std::string_view what) override;

  // Logs that waiting callers have to poll, because a server does not let them join the lock's
  // queue.
  void OnQueueUnavailable(std::string_view node, std::string_view why) override;

 private:
  enum class State { kUp, kDown, kRefused, kQuarantined };

  // Returns the state that was logged before.
  State Record(std::string_view node, State state);

  const Sink sink_;  // Null for stderr.
  detail::CheckedMutex mutex_;
  std::map<std::string, State> states_ ABSL_GUARDED_BY(mutex_);  // A missing server counts as up.
};

}  // namespace holdfast

#endif  // HOLDFAST_LOG_OBSERVER_H_
