// Runs the command of PasswordFromCommand.
#ifndef HOLDFAST_NET_PASSWORDS_H_
#define HOLDFAST_NET_PASSWORDS_H_

#include <chrono>
#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace holdfast::net {

inline constexpr std::size_t kMaxPasswordBytes = 64 << 10;

// Runs `command` in `directory`, and returns its output. The command is killed with its process
// group after `timeout`, when this process ends, or when the output exceeds kMaxPasswordBytes. In
// the last case the result is longer than that limit.
// Errors do not quote the command or its output, which may contain secrets.
absl::StatusOr<std::string> RunPasswordCommand(const std::string& command,
                                               const std::string& directory,
                                               std::chrono::milliseconds timeout);

// Returns the "NAME=value" that is in the environment of this process's password commands, and so
// of their descendants. Empty if this process has not started any.
std::string PasswordCommandMark();

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_PASSWORDS_H_
