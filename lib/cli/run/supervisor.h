// Runs a command under a lock, and reacts to everything that happens to either of them.
#ifndef HOLDFAST_CLI_RUN_SUPERVISOR_H_
#define HOLDFAST_CLI_RUN_SUPERVISOR_H_

#include <sys/wait.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "asio/posix/stream_descriptor.hpp"
#include "asio/steady_timer.hpp"
#include "base/time.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/run/child.h"
#include "cli/run/descendants.h"
#include "cli/run/loss.h"
#include "cli/run/watchdog.h"
#include "holdfast/lock.h"
#include "lock/core/run_outcome.h"
#include "net/clock.h"

namespace holdfast::cli {

using core::kOutcomeLost;
using core::kOutcomeMaxHold;
using core::kOutcomeOk;
using core::kOutcomeStopped;

// An outcome that only a command can have, like "exit 3" and "signal 9".
inline constexpr char kOutcomeTimeout[] = "timeout";

inline constexpr int kExitTimeout = 124;  // As timeout(1).

struct RunResult {
  absl::Status status = {};      // OK unless the command could not start, or was `lost`.
  ExitStatus ending = 0;         // How the program must end.
  std::string outcome = {};      // For the job's history. Empty if the command has not started.
  bool lost = false;             // The lock was lost, or its --max-hold was over.
  bool is_loss_ignored = false;  // The lock was lost, and --on-lost ignore let the command go on.
  int stopped_by = 0;            // The signal with which the command was asked to end, or 0.
  bool interrupted = false;      // A signal asked the program to exit.
  bool is_final = false;         // It was `interrupted`, or the command ended by itself.
};

inline ExitStatus EndingOf(int wait_status) {
  if (WIFEXITED(wait_status)) return WEXITSTATUS(wait_status);
  return {kExitSignal + WTERMSIG(wait_status), WTERMSIG(wait_status)};
}

inline std::string OutcomeOf(const ExitStatus& ending) {
  if (ending.signal != 0) return absl::StrCat("signal ", ending.signal);
  return ending.exit_code == 0 ? kOutcomeOk : absl::StrCat("exit ", ending.exit_code);
}

// A service manager may signal both the wrapper and the watchdog. That counts as one signal.
class SignalDeduplicator {
 public:
  // Returns whether the same signal has just come the other way.
  bool IsEcho(int signal, bool by_watchdog) {
    const auto other = signalled_at_.extract({signal, !by_watchdog});
    if (other && net::Now() < other.mapped() + kWindow) return true;
    signalled_at_[{signal, by_watchdog}] = net::Now();
    return false;
  }

 private:
  static constexpr std::chrono::seconds kWindow{1};

  // When each signal last came, directly (false) or by the watchdog (true).
  std::map<std::pair<int, bool>, core::TimePoint> signalled_at_;
};

// What happens to the processes that a command leaves behind when it ends by itself.
enum class Leftovers { kKeep, kStop };

struct RunLimits {
  Leftovers leftovers = Leftovers::kKeep;
  // Signals go to the command's first process. After a request to stop, the others are awaited.
  bool signal_command_only = false;
  bool is_recoverable = false;            // The command is that of a job with recoveries.
  std::chrono::milliseconds timeout{0};   // Then SIGTERM, and SIGKILL after the grace. 0: none.
  std::function<void()> on_started = {};  // Called after a successful exec.
};

// The client extends the lock, and the watchdog stops the command before the lock is lost. This
// class moves the watchdog's deadlines, and cares for signals and the terminal.
class Supervisor : public std::enable_shared_from_this<Supervisor> {
 public:
  // `lock` and `report` must live until Run() returns.
  Supervisor(CommandContext& context, Lock& lock, const LossPolicy& policy, LossReport& report);

  // Blocks until the command has ended. Call it once.
  RunResult Run(const ChildPlan& plan, const RunLimits& limits);

 private:
  // The last message about a command that must end but may not be signalled.
  enum class Refusal { kNone, kKeepsTheLock, kLostTheLock };

  absl::Status Start(const ChildPlan& plan, const RunLimits& limits);
  void ListenToWatchdog();
  void ListenToLoss();
  RunResult Finish();
  bool WasToldToStop() const;

  void OnSignal(int signal, bool by_watchdog);
  void PassOn(int signal);
  void OnContinued();
  void OnExtension(const absl::Status& status);
  void OnLost();

  void ReadWatchdog();
  void OnReport(const WatchdogReport& report);
  void OnCommandSuspended(int signal);
  void OnCommandEnded(const ExitStatus& ending);
  bool HasEndedOnRequest(const ExitStatus& ending) const;
  bool HasWorkEnded() const { return ending_ && !awaits_rest_; }
  void CheckEndWasUnderLock(core::TimePoint ended_by);
  void OnDeadline(bool kills);
  void OnRefused();
  void OnWatchdogGone();
  void KillWithoutWatchdog();

  void Tick();
  void DetectSuspension();
  bool RecordTimeout();
  bool RecordRefusal();
  void SayWhatRemains();
  void SayWhatIsAwaited();
  bool EndsUsToo(int signal) const;
  Deadlines LeaseDeadlines() const;
  void RecordValidity();
  void Watch(const Deadlines& deadlines);
  void Order(const WatchdogOrder& order);
  void AwaitVotes();
  std::string Outcome() const;

  CommandContext& context_;
  const LossPolicy policy_;
  LossReport& report_;
  Lock& lock_;
  std::optional<std::stop_callback<std::function<void()>>> on_lost_;
  Terminal terminal_;
  const Descendants descendants_;
  std::optional<Watchdog> watchdog_;
  asio::posix::stream_descriptor watchdog_events_;
  asio::steady_timer beat_;
  core::TimePoint last_beat_;
  core::TimePoint valid_until_;  // The lock is known to be held up to this time.
  Deadlines deadlines_;          // Those of the lease.
  // Those of the timeout, and then of the processes that outlive the command's first one.
  Deadlines own_deadlines_;
  Leftovers leftovers_ = Leftovers::kKeep;
  std::optional<ExitStatus> ending_;               // How the command's first process has ended.
  core::TimePoint report_rest_at_ = core::kNever;  // When to name the processes that are awaited.
  std::set<int> passed_on_;  // Signals to the program that were sent to the command.
  SignalDeduplicator deduplicator_;
  std::string refusal_;  // Which processes could not be signalled; may be empty.
  Refusal refusal_told_ = Refusal::kNone;
  int stopped_by_ = 0;  // See RunResult.
  bool signal_command_only_ = false;
  bool is_recoverable_ = false;
  bool stop_requested_ = false;  // A signal has come that may have asked the command to end.
  bool awaits_rest_ = false;     // The first process has ended, and the others finish their work.
  bool remains_told_ = false;
  bool votes_missing_ = false;   // The running extension will say why the lock is lost.
  bool stopping_ = false;        // The command was signalled because of a loss.
  bool ended_too_late_ = false;  // The command ended by itself, but perhaps without the lock.
  bool timed_out_ = false;
  bool interrupted_ = false;
  bool is_final_ = false;
  bool watchdog_gone_ = false;
  bool lost_ = false;
  bool ended_ = false;  // No process is left that the lock has to cover.
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_SUPERVISOR_H_
