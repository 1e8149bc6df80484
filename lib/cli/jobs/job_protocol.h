// What `holdfast schedule` and `holdfast jobs run` exchange with the `holdfast run` that they
// start.
#ifndef HOLDFAST_CLI_JOBS_JOB_PROTOCOL_H_
#define HOLDFAST_CLI_JOBS_JOB_PROTOCOL_H_

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/app.h"
#include "jobs/core/job_state.h"

namespace holdfast::cli {

// How the command of a job runs: the part of a jobs file that goes beyond the job's times and lock.
struct JobSettings {
  // Added to the environment in this order, so that a later value replaces an earlier one.
  std::vector<std::pair<std::string, std::string>> env = {};
  // The working directory. Empty: that of the scheduler. A leading "~" stands for the job's $HOME.
  std::string dir = {};
  std::string user = {};                 // A name or a number. Empty: the user of the scheduler.
  std::string input = {};                // The standard input, as after the % of a crontab line.
  bool is_shell_line = false;            // The command is {SHELL, "-c", LINE}.
  std::chrono::milliseconds timeout{0};  // For each try. 0: none.
  std::string on_lost = {};              // As `run --on-lost`. Empty: the default.
  std::optional<std::chrono::milliseconds> grace = {};  // As `run --grace`.
  std::vector<std::string> on_failure = {};             // A command, or nothing.
  bool signal_command_only = false;                     // As `run --signal-command-only`.
  bool keep_output = false;  // The history gets the end of the stderr of a failed run.
};

// What `holdfast schedule` and `holdfast jobs run` pass to the `holdfast run` that they start.
struct JobOrder {
  JobSettings settings = {};
  std::string origin = {};  // The job's file and line.
  int retries = 0;
  std::chrono::milliseconds retry_delay{0};
  std::chrono::milliseconds max_retry_delay{0};
  int channel = -1;  // The socket to the scheduler. There is none for `jobs run`.
  // The limit before the scheduler raised it. select() fails with a higher one.
  int open_files = 0;
  bool json = false;
  bool prefix_output = false;
  bool late = false;  // The run catches up on a missed time.
  // This host has already reported that it cannot start the command for this scheduled time.
  bool failed_before = false;
  std::optional<JobRecord::Time> repeat_of = {};  // The time of `jobs run --for`.
};

// Returns the present time, for a run that no scheduler starts. It is never a whole second, so that
// it differs from all scheduled times (J18).
JobRecord::Time TimeOfTimerRun();

// Returns "NAME=value" for the environment of the child. It carries the order, the cluster hints
// and the flags of the settings, because every user can read arguments, and these may contain
// passwords.
std::string OrderVariable(const JobOrder& order, const CommonOptions& options);

// Takes that variable out of the environment, so that the job's command does not get it, and adds
// the hints and the flags to `options`. Returns nullopt if a user has started this process.
std::optional<JobOrder> InheritFromParent(CommonOptions& options);

// The socket between the scheduler and the process of one attempt.
//
// The process sends kAsk when it has the lock, and starts the command only after kYes. The
// scheduler refuses by closing its direction, which later also forbids retries.
struct JobMessage {
  enum class Kind : char {
    kAsk,
    kYes,
    kRun,          // The command has started, or ended.
    kNotStarted,   // `text` says why. It is empty if another host has taken the run.
    kFailedStart,  // This host cannot start the command, and `text` says why.
    kClosed,       // Not sent: no more messages will come.
  };

  static JobMessage Of(const core::StartedRun& run);
  std::optional<core::StartedRun> run() const;

  Kind kind = Kind::kClosed;
  std::string text = {};
};

// Neither function blocks. Sending fails if the other process is gone.
bool SendJobMessage(int socket, const JobMessage& message);
std::optional<JobMessage> ReceiveJobMessage(int socket);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_JOBS_JOB_PROTOCOL_H_
