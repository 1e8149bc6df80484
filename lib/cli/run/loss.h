// When to end a command whose lock is about to be lost, and the reasons of the loss in words.
#ifndef HOLDFAST_CLI_RUN_LOSS_H_
#define HOLDFAST_CLI_RUN_LOSS_H_

#include <chrono>
#include <string>

#include "absl/status/status.h"
#include "base/time.h"
#include "cli/run/watchdog.h"
#include "lock/core/revocation.h"

namespace holdfast::cli {

enum class OnLost { kTerm, kKill, kIgnore };

inline constexpr char kEndedTooLate[] =
    "the command has ended, but may have run on without the lock";

struct LossPolicy {
  OnLost on_lost = OnLost::kTerm;
  std::chrono::milliseconds ttl{};
  std::chrono::milliseconds grace{};     // The time between TERM and KILL.
  std::chrono::milliseconds max_hold{};  // How long the command may run; 0 if there is no bound.

  // Returns how long before the end of the lease the command is killed. `Lock::lost()` has the same
  // margin.
  std::chrono::nanoseconds margin() const;

  // Returns the deadlines for a lease that ends at `end`.
  Deadlines Before(core::TimePoint end) const;

  // Returns the deadlines for a lock that turns out to be lost at `now`, before the `planned` ones.
  Deadlines AtOnce(core::TimePoint now, const Deadlines& planned) const;
};

class LossReport {
 public:
  // The --max-hold begins now.
  LossReport(const std::string& name, const LossPolicy& policy);

  // A release that finds the lock gone is recorded like an extension that does.
  void RecordExtension(const absl::Status& status) { last_extension_ = status; }
  void RecordWatchdogGone() { watchdog_gone_ = true; }
  // This process did not run for so long, and the lock could not be extended in that time. Zero
  // takes that back.
  void RecordSuspension(std::chrono::nanoseconds pause) { pause_ = pause; }

  bool LastExtensionFailed() const { return !last_extension_.ok(); }
  // Returns whether the nodes have replied to the last extension that they lack the lock.
  bool IsLockGone() const { return core::WhyGone(last_extension_).has_value(); }

  // Returns the end of the --max-hold, or kNever.
  core::TimePoint HoldEnd() const { return hold_end_; }
  // Returns whether the command is told to end because of the --max-hold.
  bool MaxHoldIsOver(std::chrono::nanoseconds after = {}) const;
  // Returns whether that is the only reason to end the command, so that the lock is not lost.
  bool IsOnlyMaxHold() const;

  // "NAME: it could not be extended in time", for a lock that is still held.
  std::string Threat() const;
  // "NAME: lost: it could not be extended in time", for a lock that is lost or given up. An
  // expired --max-hold is not called a loss.
  std::string Loss() const;

  // Returns " (NODE VOTE: REASON)" for the nodes that have made the last extension fail, or "".
  std::string OutageText() const;

  // Returns the loss as an error with the votes of the last extension, unless the nodes had no part
  // in it. `outcome` says what happened to the command.
  absl::Status AsStatus(const std::string& outcome) const;

 private:
  std::string Reason() const;

  const std::string name_;
  const LossPolicy policy_;
  const core::TimePoint hold_end_;
  absl::Status last_extension_;
  std::chrono::nanoseconds pause_{};
  bool watchdog_gone_ = false;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_LOSS_H_
