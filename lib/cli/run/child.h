// Starts the command that `run` runs.
#ifndef HOLDFAST_CLI_RUN_CHILD_H_
#define HOLDFAST_CLI_RUN_CHILD_H_

#include <signal.h>
#include <sys/types.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/unique_fd.h"

namespace holdfast::cli {

struct ChildPlan {
  std::vector<std::string> command;                              // The program and its arguments.
  std::vector<std::pair<std::string, std::string>> environment;  // Added to the program's own.
  std::vector<int> default_signals;  // Signals that the child must reset to their defaults.
};

// Returns the error that Child::Execute() would return if there is no such program, or it cannot be
// executed.
absl::Status CheckProgram(const std::string& program);

// The wrapper prepares the child, the watchdog forks it, and the wrapper lets it execute.
class Child {
 public:
  static absl::StatusOr<Child> Prepare(const ChildPlan& plan);

  // Forks the child into its own process group, and returns as fork() does in the parent. All
  // signals must be blocked. The kernel kills the child if the caller dies.
  pid_t Fork();

  // Lets the child execute the command. An error has the exit code kExitNotFound or
  // kExitCannotExecute, and the child then exits.
  absl::Status Execute();

 private:
  Child(const ChildPlan& plan, int wrappers_end, int childs_end);
  [[noreturn]] void BecomeCommand(pid_t parent);

  ChildPlan plan_;
  std::vector<std::string> environment_;
  sigset_t mask_{};  // The signal mask of the command.
  // The wrapper writes a byte to start the command. The child writes errno if exec fails.
  net::UniqueFd wrappers_end_, childs_end_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_CHILD_H_
