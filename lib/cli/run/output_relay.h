// Passes on the output of a job, to put the job's name before each line, to keep the end of stderr,
// or to give the job pipes, as cron does.
#ifndef HOLDFAST_CLI_RUN_OUTPUT_RELAY_H_
#define HOLDFAST_CLI_RUN_OUTPUT_RELAY_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "cli/run/child.h"
#include "cli/run/output_tail.h"
#include "net/system.h"

namespace holdfast::cli {

// Returns whether stdout or stderr is a socket, such as that of systemd's journal. Linux cannot
// open a socket as /dev/stdout or /dev/stderr.
bool IsOutputASocket();

// Returns whether `> /dev/stdout` and `> /dev/stderr` would work in a command that inherits these
// streams. That also takes the permission to open them, and it would truncate a log file.
bool CanReopenOutput(const ChildPlan& plan);

// A process of its own copies the output to stdout and stderr. So a slow reader blocks only the
// command, and processes that the command leaves behind can still write after the run has ended.
class OutputRelay {
 public:
  struct Options {
    std::string prefix = {};  // Empty: the output is copied as it is.
    bool keeps_tail = false;
    bool needs_pipes = false;  // The command cannot inherit the streams.

    bool copies_stdout() const { return needs_pipes || !prefix.empty(); }
    bool copies_stderr() const { return copies_stdout() || keeps_tail; }
  };

  static absl::StatusOr<OutputRelay> Start(const Options& options);

  // Sends the output of a command through the relay.
  void Attach(ChildPlan& plan) const;

  // Asks the relay to copy what has been written so far, including unfinished lines. Returns a
  // descriptor that becomes readable when that is done.
  int Flush() const;

  // See OutputTail::Take(). Returns "" without `keeps_tail`.
  std::string TakeTail() { return tail_ ? tail_->Take() : ""; }

 private:
  OutputRelay() = default;

  net::UniqueFd control_, out_, err_, tail_file_;
  std::optional<OutputTail> tail_;
  bool shares_pipe_ = false;  // Stdout goes through the pipe of stderr.
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_OUTPUT_RELAY_H_
