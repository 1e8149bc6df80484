#include "net/password_command.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "base/time.h"
#include "net/clock.h"
#include "net/unique_fd.h"

namespace holdfast::net {
namespace {

// The standard input is a pipe that only this process keeps open. So the background job notices
// the end of this process, even by SIGKILL.
//
// The shell reports the exit status behind a NUL byte, because an application that reaps all its
// children would take the status away from waitpid().
constexpr char kPasswordScript[] = R"(exec 3<&0 </dev/null
{ read -r line <&3; kill -s KILL 0; } >/dev/null &
cd "$2" || cd /
/bin/sh -c "$1" 3<&-
status=$?
kill $!
wait
printf '\000%s\n' "$status")";

constexpr char kPasswordMarkName[] = "HOLDFAST_PASSWORD_FOR=";

std::atomic<pid_t> runs_password_commands = 0;  // A pid, because a forked child has started none.

struct PasswordPipe {
  bool Open() {
    std::array<int, 2> ends;
    if (pipe2(ends.data(), O_CLOEXEC) != 0) return false;
    reader.Reset(ends[0]);
    writer.Reset(ends[1]);
    return true;
  }

  UniqueFd reader;
  UniqueFd writer;
};

std::vector<char*> EnvironmentWith(std::string& mark) {
  std::vector<char*> entries = {mark.data()};
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    if (!std::string_view(*entry).starts_with(kPasswordMarkName)) entries.push_back(*entry);
  }
  entries.push_back(nullptr);
  return entries;
}

// The command gets a session of its own, so that it neither reads the terminal nor gets its
// signals, and can be killed with its children.
absl::StatusOr<pid_t> SpawnPasswordCommand(const std::string& command, const std::string& directory,
                                           int input, int output) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  const char* const words[] = {
      "sh", "-c", kPasswordScript, "sh", command.c_str(), directory.c_str(), nullptr};
  runs_password_commands = getpid();
  std::string mark = PasswordCommandMark();
  pid_t pid = 0;
  const int error = posix_spawn(&pid, "/bin/sh", &files, &attributes,
                                const_cast<char* const*>(words), EnvironmentWith(mark).data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return absl::ErrnoToStatus(error, "the password command cannot be started");
  return pid;
}

// Reads until the end, until the text is too long for a password, or until the line with the exit
// status is complete. Background processes of a command may keep the pipe open.
absl::StatusOr<std::string> ReadPasswordOutput(int descriptor, core::milliseconds timeout) {
  const core::TimePoint deadline = Now() + timeout;
  std::string text;
  std::array<char, 4096> buffer;
  while (text.size() <= kMaxPasswordBytes + buffer.size() &&
         text.find('\n', text.find('\0')) == std::string::npos) {
    const auto left = std::chrono::ceil<core::milliseconds>(deadline - Now()).count();
    pollfd readable = {.fd = descriptor, .events = POLLIN, .revents = 0};
    const int ready = left > 0 ? poll(&readable, 1, static_cast<int>(left)) : 0;
    if (ready == 0) {
      return absl::DeadlineExceededError(
          absl::StrCat("the password command did not end within ", core::FormatDuration(timeout),
                       ", and was killed: it must not wait for input"));
    }
    const ssize_t size = ready < 0 ? -1 : read(descriptor, buffer.data(), buffer.size());
    if (size == 0) break;
    if (size > 0) {
      text.append(buffer.data(), static_cast<std::size_t>(size));
    } else if (errno != EINTR) {
      return absl::ErrnoToStatus(errno, "the output of the password command cannot be read");
    }
  }
  return text;
}

// Removes the shell's report from `output`, and returns the exit status in it.
std::optional<int> TakeExitStatus(std::string& output) {
  const std::size_t begin = output.rfind('\0');
  const std::size_t end = output.find('\n', begin);
  if (end == std::string::npos) return std::nullopt;
  const auto status = core::ParseNumber<int>(output.substr(begin + 1, end - begin - 1));
  if (status) output.erase(begin);
  return status;
}

// Another thread may have reaped the shell, whose pid may then belong to another process.
void ReapPasswordShell(pid_t pid, bool kills) {
  if (waitpid(pid, nullptr, WNOHANG) != 0) return;
  if (kills) kill(-pid, SIGKILL);
  while (waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {
  }
}

}  // namespace

absl::StatusOr<std::string> RunPasswordCommand(const std::string& command,
                                               const std::string& directory,
                                               std::chrono::milliseconds timeout) {
  PasswordPipe output, lifeline;
  if (!output.Open() || !lifeline.Open()) {
    return absl::ErrnoToStatus(errno, "the password command cannot be started");
  }
  const absl::StatusOr<pid_t> pid =
      SpawnPasswordCommand(command, directory, lifeline.reader.get(), output.writer.get());
  if (!pid.ok()) return pid.status();
  output.writer.Reset();
  absl::StatusOr<std::string> text = ReadPasswordOutput(output.reader.get(), timeout);
  const std::optional<int> status = text.ok() ? TakeExitStatus(*text) : std::nullopt;
  ReapPasswordShell(*pid, !status);
  if (!text.ok() || status == 0) return text;
  if (status) {
    return absl::Status(
        *status == EX_TEMPFAIL ? absl::StatusCode::kUnavailable : absl::StatusCode::kUnknown,
        absl::StrCat("the password command exited with ", *status,
                     ": run it by hand to see its error messages"));
  }
  const bool cut_off = text->size() > kMaxPasswordBytes || text->find('\0') != std::string::npos;
  return cut_off ? text : absl::UnavailableError("the password command was killed");
}

std::string PasswordCommandMark() {
  const pid_t self = getpid();
  return runs_password_commands == self ? absl::StrCat(kPasswordMarkName, self) : "";
}

}  // namespace holdfast::net
