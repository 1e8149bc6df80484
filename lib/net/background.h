// What Scheduler and Leader share: one run at a time, possibly on a background thread, and the
// result of the user's function.
#ifndef HOLDFAST_NET_BACKGROUND_H_
#define HOLDFAST_NET_BACKGROUND_H_

#include <exception>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/detail/async_call.h"
#include "holdfast/detail/checked_mutex.h"

namespace holdfast::detail {

// How a function of the user has ended.
template <class Function, class Argument>
CallEnd CallCatching(Function& function, const Argument& argument) {
  try {
    return {.status = function(argument)};
  } catch (...) {
    return {.error = std::current_exception()};
  }
}

// Returns the function's result, or kUnknown for an exception. `who` is the subject of the message.
absl::Status StatusOfCall(const CallEnd& end, const char* who);

// Returns whether a coroutine has ended by the cancellation that `stop` has caused.
bool WasInterrupted(const CallEnd& end, const std::stop_token& stop);

// Returns the code and the message of a function's error, as one line of limited length.
std::string ErrorForLog(const absl::Status& error);

// The `node` with which Observer::OnNodeWarning() receives the errors of jobs and of leaders.
inline constexpr char kSchedulerLogSource[] = "scheduler";
inline constexpr char kLeaderLogSource[] = "leader";

// Admits one run at a time. Any thread may call the members.
class SoleRun {
 public:
  // The run lasts as long as a copy of its ticket.
  using Ticket = std::shared_ptr<const void>;

  // `what` is the subject of the error message.
  absl::StatusOr<Ticket> Begin(const char* what);
  bool running() const;

 private:
  mutable CheckedMutex mutex_;
  std::weak_ptr<const void> ticket_ ABSL_GUARDED_BY(mutex_);
};

// The thread behind Start() and Stop(). Any thread may call the members.
class Background {
 public:
  using Function = absl::AnyInvocable<absl::Status(const std::stop_token&)>;

  ~Background();

  // Calls `function` on a thread that blocks signals.
  absl::Status Start(const char* thread_name, Function function);
  // Fires the function's token, waits, and returns the result. An exception becomes kUnknown.
  absl::Status Stop();

  // Declares that the function waits for the calling thread, so Stop() must not wait there.
  void Adopt() const;

 private:
  CheckedMutex mutex_;  // Held while Stop() waits, so the adopted threads must not take it.
  std::unique_ptr<std::thread> thread_ ABSL_GUARDED_BY(mutex_);
  int fork_generation_ ABSL_GUARDED_BY(mutex_) = 0;
  std::stop_source stop_;  // Replaced only while there is no thread.
  absl::Status result_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_NET_BACKGROUND_H_
