// A lock that `run` has acquired, and the waits during which it is extended.
#ifndef HOLDFAST_CLI_RUN_HELD_RUN_H_
#define HOLDFAST_CLI_RUN_HELD_RUN_H_

#include <chrono>
#include <functional>

#include "cli/common/context.h"
#include "cli/run/child.h"
#include "cli/run/loss.h"
#include "cli/run/supervisor.h"
#include "holdfast/lock.h"

namespace holdfast::cli {

// Returns when `fd` is readable (-1: never), after `limit`, when `done` returns true, or when a
// signal asks the program to exit. The result is that signal, or 0.
int AwaitInput(CommandContext& context, int fd, std::chrono::milliseconds limit,
               const std::function<bool()>& done = nullptr);

// A lock that `run` has acquired, from the first start of the command to the release.
class HeldRun {
 public:
  // The --max-hold begins now.
  HeldRun(CommandContext& context, Lock lock, const LossPolicy& policy);

  const Lock& lock() const { return lock_; }

  // Blocks until the command has ended. The lock is kept.
  RunResult Run(const ChildPlan& plan, const RunLimits& limits);

  bool HasLock() const;
  // Returns whether the --max-hold leaves time for a start after `pause`.
  bool HasTimeAfter(std::chrono::milliseconds pause) const;

  // Records the outcome, or that the job has not run, and releases the lock. A kept lock stays
  // for its kept time if the command has started. A signal that arrives meanwhile is noted in
  // `result`, and so is a loss that only the release reveals.
  void Release(RunResult& result);

  // Leaves the lock to the next process that has its token. A loss since the last extension is
  // noted in `result`.
  void Detach(RunResult& result);

 private:
  // Returns whether the command has ended, and nothing has shown so far that it lacked the lock.
  bool SeemsToHaveRunUnderLock(const RunResult& result) const;
  // Turns `result` into a loss, because the nodes have replied to a request with the error `gone`.
  void NoteLoss(const absl::Status& gone, RunResult& result);
  // These return whether the command has released the lock itself, which is no loss.
  bool WasReleasedByToken(const absl::Status& gone);
  bool WasAttachedLockReleased();

  CommandContext& context_;
  const LossPolicy policy_;
  LossReport report_;
  Lock lock_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_HELD_RUN_H_
