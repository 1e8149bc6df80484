// Runs a command under a lock: what `holdfast run` and `holdfast elect` have in common.
#ifndef HOLDFAST_CLI_RUN_UNDER_LOCK_H_
#define HOLDFAST_CLI_RUN_UNDER_LOCK_H_

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "CLI/App.hpp"
#include "absl/time/time.h"
#include "cli/app.h"
#include "cli/exit_codes.h"
#include "cli/run/loss.h"
#include "holdfast/options.h"

namespace holdfast::cli {

struct RunCommand {
  CommonOptions common;
  WaitOptions wait;
  AcquireOptions acquire;
  OnLost on_lost = OnLost::kTerm;
  std::chrono::milliseconds grace{-1};  // Negative if it is not given.
  std::chrono::milliseconds max_hold{};
  std::chrono::milliseconds retry_delay = AcquireOptions{}.retry_delay;
  bool gives_way = true;  // See AcquireOptions::gives_way.
  // For `elect`: no process of the command outlives the lock, and a loss is followed by a new wait.
  bool is_leader = false;
  bool is_scheduled = false;  // `holdfast schedule` has started this process.
  std::optional<std::chrono::milliseconds> once_per;
  std::optional<absl::Time> once_at;
  std::optional<absl::Time> catch_up_to;
  Overlap overlap = Overlap::kSkip;
  std::vector<std::string> names;
  std::string unexpected;            // What is wrong with a word that is no option.
  std::vector<std::string> command;  // The words behind `--`.
};

// Adds --on-lost and --grace.
void AddLossOptions(CLI::App& app, RunCommand& run);

// Takes the lock, runs the command, and releases the lock. `name` is that of the program's command.
Ending RunUnderLock(RunCommand& run, const std::string& name);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_UNDER_LOCK_H_
