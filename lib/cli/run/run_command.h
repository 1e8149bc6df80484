// What `holdfast run` or `holdfast elect` was asked to do, and the options that follow from it.
#ifndef HOLDFAST_CLI_RUN_RUN_COMMAND_H_
#define HOLDFAST_CLI_RUN_RUN_COMMAND_H_

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "cli/common/app.h"
#include "cli/common/context.h"
#include "cli/common/obtain.h"
#include "cli/jobs/job_protocol.h"
#include "cli/run/child.h"
#include "cli/run/loss.h"
#include "holdfast/options.h"

namespace holdfast::cli {

struct RunCommand {
  bool is_once() const { return once_per || once_at; }
  bool is_scheduled() const { return order && order->channel >= 0; }

  CommonOptions common;
  WaitOptions wait;
  AcquireOptions acquire;
  OnLost on_lost = OnLost::kTerm;
  std::chrono::milliseconds grace{-1};  // Negative if it is not given.
  std::chrono::milliseconds max_hold{};
  bool signal_command_only = false;
  std::chrono::milliseconds retry_delay = AcquireOptions{}.retry_delay;
  bool gives_way = true;  // See AcquireOptions::gives_way.
  // For `elect`: no process of the command outlives the lock, and a loss is followed by a new wait.
  bool is_leader = false;
  std::optional<JobOrder> order;  // `holdfast schedule` or `jobs run` has started this process.
  bool default_sigpipe = false;   // The command needs the default action of SIGPIPE.
  std::optional<std::chrono::milliseconds> once_per;
  std::optional<absl::Time> once_at;
  std::optional<absl::Time> catch_up_to;
  Overlap overlap = Overlap::kSkip;
  bool has_overlap_flag = false;
  std::optional<int> recoveries;
  std::optional<Unknown> unknown;    // Without the flag, it comes from the configuration.
  std::optional<std::string> token;  // The lock with this release token is taken over.
  std::vector<std::string> names;
  std::string unexpected;            // What is wrong with a word that is no option.
  std::vector<std::string> command;  // The words behind `--`.
};

LossPolicy PolicyFor(const RunCommand& run);
AcquireOptions OptionsFor(const RunCommand& run);

// Acquires the lock or takes it over, and catches the other signals that are passed on to the
// command.
Obtained AcquireForRun(CommandContext& context, const RunCommand& run,
                       const AcquireOptions& options, Verbosity verbosity);

// Returns the value of HOLDFAST_INSTANT. Needs `once_at`.
std::string InstantText(const RunCommand& run);

// Adds the HOLDFAST_ variables.
void DescribeLock(const RunCommand& run, const Lock& lock, ChildPlan& plan);

// For ChildPlan::default_signals.
std::vector<int> DefaultSignals(CommandContext& context, const RunCommand& run);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_RUN_COMMAND_H_
