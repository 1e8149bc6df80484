// The watchdog: the parent process of the command. It stops the command and all its descendants
// before the lock expires, even if the wrapper (the process that holds the lock) is suspended,
// starved or killed. Only an ancestor can do that, because only an ancestor adopts orphans.
#ifndef HOLDFAST_CLI_RUN_WATCHDOG_H_
#define HOLDFAST_CLI_RUN_WATCHDOG_H_

#include <sys/types.h>

#include <optional>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "cli/run/child.h"
#include "net/system.h"

namespace holdfast::cli {

// The name of the watchdog's process. `pkill -KILL holdfast` must not match it.
inline constexpr char kWatchdogName[] = "lock-watchdog";

// When the command and its descendants get SIGTERM and SIGKILL.
struct Deadlines {
  core::TimePoint term_at = core::kNever;
  core::TimePoint kill_at = core::kNever;
};

// A message to the watchdog. If the socket closes without a goodbye, the watchdog kills at once.
struct WatchdogOrder {
  enum class Kind { kWatch, kSignalCommand, kSignalGroup, kSignalAll, kGoodbye };
  Kind kind = Kind::kWatch;
  int signal = 0;
  Deadlines deadlines = {};
};

// A message from the watchdog. Messages arrive in the order of their events.
struct WatchdogReport {
  enum class Kind {
    kStarted,    // `value` is the pid of the command, or a negative errno.
    kSuspended,  // The command was suspended by the signal `value`, or continued if that is 0.
    kSignalled,  // The watchdog has received the signal `value`.
    kTerm,       // A deadline has passed, and the signal follows.
    kKill,
    kRefused,  // A deadline has passed, but no process may be signalled. The watchdog retries.
    kEnded,    // The command's first process has ended, with the wait status `value`.
    kEmpty,    // No descendant is left.
  };
  Kind kind = Kind::kStarted;
  int value = 0;
  // When the watchdog noticed the event. If it was suspended, the event may be much older.
  core::TimePoint noticed_at = {};
};

// Blocks all signals during the fork, because the handlers write to a pipe that the child shares.
// The child may allocate although this process has threads: fork() leaves malloc() usable.
pid_t ForkWithSignalsBlocked();

// Runs the watchdog in a process that was just forked with all signals blocked.
[[noreturn]] void BeWatchdog(int socket, Child& child, const Deadlines& deadlines);

// The wrapper's side. The destructor dismisses the watchdog.
class Watchdog {
 public:
  // Forks the watchdog, which forks `child`.
  static absl::StatusOr<Watchdog> Start(Child& child, const Deadlines& deadlines);

  Watchdog(Watchdog&&) = default;
  Watchdog& operator=(Watchdog&&) = delete;
  ~Watchdog();

  // The command's process group, which has the number of its first process.
  pid_t group() const { return group_; }

  // Becomes readable when Read() has something to return.
  int fd() const { return socket_.get(); }

  // Returns false if the watchdog has died or does not read.
  bool Send(const WatchdogOrder& order) const;

  // Returns the next message of the watchdog, or nullopt.
  std::optional<WatchdogReport> Read();

  // Returns true after Read() has found that the watchdog has died.
  bool gone() const { return gone_; }

  // Continues the watchdog, in case somebody has suspended it.
  void Wake() const;

 private:
  Watchdog(pid_t pid, net::UniqueFd socket);

  pid_t pid_;
  net::UniqueFd process_;  // A pidfd, because Orphans reaps the watchdog if it dies early.
  net::UniqueFd socket_;
  pid_t group_ = 0;
  bool gone_ = false;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_WATCHDOG_H_
