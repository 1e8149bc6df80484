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

// Returns whether a job that the scheduler starts needs pipes, so that `> /dev/stdout` and
// `> /dev/stderr` work. Linux cannot open a socket, such as that of systemd's journal, by these
// names. It also takes the permission to open the stream, and would truncate a log file.
bool NeedsPipesForLog(const ChildPlan& plan);

// The same for a job that a user or a timer starts. If its stdout is a file, that may be the job's
// very result. The command then writes to the file itself, and so notices a full disk.
bool NeedsPipesForCaller(const ChildPlan& plan);

// A process of its own copies the output to stdout and stderr. So a slow reader blocks only the
// command, and processes that the command leaves behind can still write after the run has ended.
class OutputRelay {
 public:
  struct Options {
    std::string prefix = {};  // Empty: the output is copied as it is.
    bool keeps_tail = false;
    bool needs_pipes = false;  // The command cannot inherit the streams.
    // After a failed write, the command's further writes fail too. Otherwise its output is dropped.
    bool passes_errors_on = false;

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
