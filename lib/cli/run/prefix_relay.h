// Puts the name of a job before each line of its output.
#ifndef HOLDFAST_CLI_RUN_PREFIX_RELAY_H_
#define HOLDFAST_CLI_RUN_PREFIX_RELAY_H_

#include <string>

#include "absl/status/statusor.h"
#include "cli/run/child.h"
#include "net/system.h"

namespace holdfast::cli {

// A process of its own copies the lines to stdout and stderr. So a slow reader blocks only the
// command, and processes that the command leaves behind can still write after the run has ended.
class PrefixRelay {
 public:
  static absl::StatusOr<PrefixRelay> Start(const std::string& prefix);

  // Sends the output of a command through the relay.
  void Attach(ChildPlan& plan) const;

  // Asks the relay to copy what has been written so far, including unfinished lines. Returns a
  // descriptor that becomes readable when that is done.
  int Flush() const;

 private:
  PrefixRelay() = default;

  net::UniqueFd control_, out_, err_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_PREFIX_RELAY_H_
