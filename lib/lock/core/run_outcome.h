// The one rule that decides the outcome of a job's run, which the job's history shows (J24 in
// docs/internals/jobs.md).
#ifndef HOLDFAST_LOCK_CORE_RUN_OUTCOME_H_
#define HOLDFAST_LOCK_CORE_RUN_OUTCOME_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace holdfast::core {

inline constexpr char kOutcomeOk[] = "ok";
inline constexpr char kOutcomeStopped[] = "stopped";  // fire.lua knows this word too.
inline constexpr char kOutcomeMaxHold[] = "max hold";
// ended.lua knows these two words too.
inline constexpr char kOutcomeLost[] = "lost";
inline constexpr char kOutcomeLostInC[] = "lock lost";

// Why a run's lock has ended before its release.
enum class Loss : std::uint8_t { kNone, kLost, kMaxHold };

// Which results of the work a loss of its lock replaces.
enum class LossReplaces : std::uint8_t { kNothing, kSuccess, kAnyResult };

// What the runner of a job knows when the work has ended.
struct RunEnd {
  std::string result = {};        // What the work itself has reported.
  bool was_told_to_stop = false;  // Holdfast has asked the work to end, because of a shutdown.
  LossReplaces loss_replaces = LossReplaces::kSuccess;
  bool is_from_c = false;  // The C library and the packages have one word for both kinds of loss.
  bool is_recoverable = false;  // The job has `recoveries`, so the outcome decides about a repeat.
};

// Work that reports no result has succeeded.
inline bool IsSuccess(std::string_view outcome) { return outcome.empty() || outcome == kOutcomeOk; }

// Whether a run with this outcome was cut short, and so may be recovered (J26).
inline bool IsInterruption(std::string_view outcome) {
  return outcome == kOutcomeStopped || outcome == kOutcomeLost;
}

std::string OutcomeOfRun(const RunEnd& end, Loss loss);

// Notes in the error `loss` that the lock was held for its max_hold.
void MarkAsMaxHold(absl::Status& loss);

// Returns the loss that the result of a release shows. A job that has released the lock with its
// own token has not lost it.
Loss LossShownBy(const absl::Status& released);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_RUN_OUTCOME_H_
