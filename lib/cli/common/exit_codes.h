// How the program ends: the exit codes of all commands.
#ifndef HOLDFAST_CLI_COMMON_EXIT_CODES_H_
#define HOLDFAST_CLI_COMMON_EXIT_CODES_H_

#include <cstddef>
#include <span>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "holdfast/nodes.h"

namespace holdfast::cli {

// The numbers are those of sysexits(3) and of the shell, which other commands seldom use.
enum ExitCode : int {
  kExitOk = 0,
  kExitFlaws = 1,
  kExitUsage = 64,
  kExitNoQuorum = 69,
  kExitInternal = 70,
  kExitSystem = 71,
  kExitLost = 74,
  kExitNotObtained = 75,
  kExitDenied = 77,
  kExitConfig = 78,
  kExitCannotExecute = 126,
  kExitNotFound = 127,
  kExitSignal = 128,  // Plus the number of the signal.
};

// The program ends with an exit code, or by a signal.
struct ExitStatus {
  // Implicit, because most commands return exit codes.
  ExitStatus(int code, int by = 0) : exit_code(code), signal(by) {}

  int exit_code;
  int signal;  // 0 if there is none. Otherwise `exit_code` is 128+n, as in a shell.
};

// main() reports the error of a command.
using CommandResult = absl::StatusOr<ExitStatus>;

// Returns `status` with an exit code that is different from that of its status code.
absl::Status WithExitCode(absl::Status status, int code);

int ExitCodeOf(const absl::Status& status);

// Returns the exception that is being handled as an error. Its exit code is kExitSystem if the
// operating system has refused memory, a thread or a descriptor.
absl::Status StatusOfException();

// Returns the exit code when fewer than `needed` of these nodes vote. An acquire that fails for the
// same reason has the same code.
int ExitCodeOf(std::span<const NodeStatus> nodes, std::size_t needed);

// Returns "usage", "no_quorum" and so on, for JSON.
std::string ExitKind(int code);

// Returns the table of exit codes for --help.
std::string ExitCodeHelp();

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_EXIT_CODES_H_
