// The socket between the scheduler and the process of one attempt.
//
// The process sends kAsk when it has the lock, and starts the command only after kYes. The
// scheduler refuses by closing its direction, which later also forbids retries.
#ifndef HOLDFAST_CLI_JOB_CHANNEL_H_
#define HOLDFAST_CLI_JOB_CHANNEL_H_

#include <optional>
#include <string>

#include "jobs/job_state.h"

namespace holdfast::cli {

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

#endif  // HOLDFAST_CLI_JOB_CHANNEL_H_
