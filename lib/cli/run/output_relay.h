// Passes on the output of a job, to put the job's name before each line or to keep the end of
// stderr.
#ifndef HOLDFAST_CLI_RUN_OUTPUT_RELAY_H_
#define HOLDFAST_CLI_RUN_OUTPUT_RELAY_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "cli/run/child.h"
#include "cli/run/output_tail.h"
#include "net/system.h"

namespace holdfast::cli {

// A process of its own copies the output to stdout and stderr. So a slow reader blocks only the
// command, and processes that the command leaves behind can still write after the run has ended.
class OutputRelay {
 public:
  struct Options {
    std::string prefix = {};  // Empty: stderr is copied as it is, and stdout needs no relay.
    bool keeps_tail = false;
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
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_OUTPUT_RELAY_H_
