// Credentials providers for files and commands.
#include "net/passwords.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "base/status.h"
#include "base/text.h"
#include "base/time.h"
#include "holdfast/credentials.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/clock.h"
#include "net/fork.h"
#include "net/system.h"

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

#ifdef __GLIBC__
void CloseInheritedFiles(posix_spawn_file_actions_t& files) {
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
}
#else
// Returns 0 without /proc.
int HighestOpenDescriptor() {
  DIR* const folder = opendir("/proc/self/fd");
  if (folder == nullptr) return 0;
  int highest = 0;
  while (const dirent* entry = readdir(folder)) {
    highest = std::max(highest, core::ParseNumber<int>(entry->d_name).value_or(0));
  }
  closedir(folder);
  return highest;
}

// musl cannot close a range, but it ignores descriptors that are not open.
void CloseInheritedFiles(posix_spawn_file_actions_t& files) {
  constexpr int kMargin = 1024;  // For the files that other threads open meanwhile.
  const int last = HighestOpenDescriptor() + kMargin;
  for (int descriptor = STDERR_FILENO + 1; descriptor <= last; ++descriptor) {
    posix_spawn_file_actions_addclose(&files, descriptor);
  }
}
#endif

// The command gets a session of its own, so that it neither reads the terminal nor gets its
// signals, and can be killed with its children.
absl::StatusOr<pid_t> SpawnPasswordCommand(const std::string& command, const std::string& directory,
                                           int input, int output) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  CloseInheritedFiles(files);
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
  if (error == 0) return pid;
  return absl::ErrnoToStatus(
      error, error == ENOENT
                 ? "a password command needs /bin/sh and /dev/null, unlike a password file"
                 : "the password command cannot be started");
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
  ASSIGN_OR_RETURN(const pid_t pid, SpawnPasswordCommand(command, directory, lifeline.reader.get(),
                                                         output.writer.get()));
  output.writer.Reset();
  absl::StatusOr<std::string> text = ReadPasswordOutput(output.reader.get(), timeout);
  const std::optional<int> status = text.ok() ? TakeExitStatus(*text) : std::nullopt;
  ReapPasswordShell(pid, !status);
  if (!text.ok() || status == 0) return text;
  if (status) {
    return absl::Status(
        *status == EX_TEMPFAIL ? absl::StatusCode::kUnavailable : absl::StatusCode::kUnknown,
        absl::StrCat("the password command exited with ", *status,
                     ": run it by hand to see its error messages"));
  }
  const bool cut_off = text->size() > kMaxPasswordBytes || text->contains('\0');
  return cut_off ? text : absl::UnavailableError("the password command was killed");
}

std::string PasswordCommandMark() {
  const pid_t self = getpid();
  return runs_password_commands == self ? absl::StrCat(kPasswordMarkName, self) : "";
}

}  // namespace holdfast::net

namespace holdfast {
namespace {

constexpr core::milliseconds kPasswordTimeout{30'000};
// For so long, the result of a command also serves servers that ask later.
constexpr core::milliseconds kPasswordSharing{1'000};

// `source` is the subject of errors.
absl::StatusOr<Credentials> PasswordIn(std::string text, const std::string& source) {
  const auto refuse = [&source](const char* why) {
    return absl::InvalidArgumentError(absl::StrCat(source, " ", why));
  };
  if (text.size() > net::kMaxPasswordBytes) return refuse("is larger than 64 KiB");
  text.erase(text.find_last_not_of("\r\n") + 1);
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);  // A byte order mark.
  if (text.empty()) return refuse("is empty");
  if (text.contains('\0')) return refuse("has NUL bytes: it must be UTF-8 text");
  if (text.find_first_of("\r\n") != std::string::npos) {
    return refuse("has several lines: it must have only the password");
  }
  return Credentials{.password = std::move(text)};
}

// Shares each run among the servers. A server that asks a second time gets a new run, because it
// may have refused the password.
class PasswordCommand {
 public:
  PasswordCommand(std::string command, core::milliseconds lifetime)
      : command_(std::move(command)), lifetime_(lifetime) {}
  ~PasswordCommand() { runs_.Destroy(); }

  absl::StatusOr<Credentials> Fetch(const Endpoint& server) {
    auto& [mutex, result, shared_until, served] = runs_.Get([] { return LastRun(); });
    const detail::MutexLock lock(mutex);
    if (net::Now() < shared_until && served.insert(server.name()).second) return result;
    const auto began = std::chrono::system_clock::now();
    const auto output = net::RunPasswordCommand(command_, directory_, kPasswordTimeout);
    result =
        output.ok() ? PasswordIn(*output, "the output of the password command") : output.status();
    if (result.ok()) result->expiry = began + lifetime_;
    // The first run may be ahead of the connections, so that these need not wait for it.
    const core::milliseconds sharing = served.empty() ? kPasswordTimeout : kPasswordSharing;
    shared_until = net::Now() + std::min(result.ok() ? sharing : kPasswordSharing, lifetime_ / 2);
    served = {server.name()};
    return result;
  }

 private:
  struct LastRun {
    detail::CheckedMutex mutex;  // Held while the command runs.
    absl::StatusOr<Credentials> result ABSL_GUARDED_BY(mutex);
    core::TimePoint shared_until ABSL_GUARDED_BY(mutex) = core::kLongAgo;
    std::set<std::string> served ABSL_GUARDED_BY(mutex);
  };

  const std::string command_;
  const std::string directory_ = net::AbsolutePath(".");
  const core::milliseconds lifetime_;
  net::PerProcess<LastRun> runs_;
};

}  // namespace

CredentialsProvider PasswordFromFile(std::string path) {
  std::string absolute = net::AbsolutePath(path);
  return [path = std::move(path),
          absolute = std::move(absolute)](const Endpoint&) -> absl::StatusOr<Credentials> {
    const std::string source = "the password file " + core::Printable(path);
    std::string text;
    const absl::Status read = net::ReadRegularFile(absolute, net::kMaxPasswordBytes + 1, text);
    if (read.ok()) return PasswordIn(std::move(text), source);
    const char* const hint =
        absl::IsInvalidArgument(read) ? ": name a regular file, or use a password command" : "";
    return absl::Status(read.code(), absl::StrCat(source, " ", read.message(), hint));
  };
}

CredentialsProvider PasswordFromCommand(std::string command, std::chrono::milliseconds lifetime) {
  const auto shared =
      std::make_shared<PasswordCommand>(std::move(command), core::BoundedPause(lifetime));
  return [shared](const Endpoint& server) { return shared->Fetch(server); };
}

}  // namespace holdfast
