#include "cli/run/child.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "cli/exit_codes.h"
#include "cli/report.h"
#include "cli/standard_streams.h"
#include "cli/system.h"

namespace holdfast::cli {
namespace {

// Returns the null-terminated array that exec takes.
std::vector<char*> PointersTo(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& string : strings) pointers.push_back(string.data());
  pointers.push_back(nullptr);
  return pointers;
}

bool Sets(const std::string& entry, const std::string& name) {
  return entry.compare(0, name.size(), name) == 0 && entry[name.size()] == '=';
}

std::vector<std::string> MakeEnvironment(
    const std::vector<std::pair<std::string, std::string>>& added) {
  std::vector<std::string> entries;
  for (char** entry = environ; *entry != nullptr; ++entry) entries.emplace_back(*entry);
  for (const auto& [name, value] : added) {
    std::erase_if(entries, [&name = name](const std::string& e) { return Sets(e, name); });
    entries.push_back(absl::StrCat(name, "=", value));
  }
  return entries;
}

absl::Status CannotExecute(const std::string& program, int error) {
  // A whole command line in one word, as sh -c takes it.
  const bool for_shell = error == ENOENT && program.find(' ') != program.npos;
  return WithExitCode(absl::NotFoundError(absl::StrCat(
                          "cannot execute '", Printable(program), "': ", ErrnoText(error),
                          for_shell ? "; for shell syntax: -- sh -c '...'" : "")),
                      error == ENOENT ? kExitNotFound : kExitCannotExecute);
}

// Returns an errno, or 0 for a file that can be executed.
int ErrorOf(const std::string& file) {
  struct stat info {};
  if (stat(file.c_str(), &info) != 0) return errno;
  return S_ISREG(info.st_mode) && access(file.c_str(), X_OK) == 0 ? 0 : EACCES;
}

}  // namespace

// Looks where execvpe() does.
absl::Status CheckProgram(const std::string& program) {
  int error = ENOENT;
  const char* const path = getenv("PATH");
  std::vector<std::string> files;
  if (program.find('/') != program.npos) {
    files = {program};
  } else if (path == nullptr) {
    return absl::OkStatus();  // The C library has a path of its own.
  } else {
    for (const absl::string_view folder : absl::StrSplit(path, ':')) {
      files.push_back(absl::StrCat(folder.empty() ? "." : folder, "/", program));
    }
  }
  for (const std::string& file : files) {
    const int of_file = ErrorOf(file);
    if (of_file == 0) return absl::OkStatus();
    if (of_file == EACCES) error = EACCES;
  }
  return CannotExecute(program, error);
}

absl::StatusOr<Child> Child::Prepare(const ChildPlan& plan) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
    return SystemError("cannot make a socket for the command");
  }
  return Child(plan, ends[0], ends[1]);
}

Child::Child(const ChildPlan& plan, int wrappers_end, int childs_end)
    : plan_(plan),
      environment_(MakeEnvironment(plan.environment)),
      wrappers_end_(wrappers_end),
      childs_end_(childs_end) {
  pthread_sigmask(SIG_BLOCK, nullptr, &mask_);
}

pid_t Child::Fork() {
  wrappers_end_.Reset();
  const pid_t parent = getpid();
  const pid_t pid = fork();
  if (pid == 0) BecomeCommand(parent);
  if (pid > 0) setpgid(pid, pid);  // The child waits for Execute(), which comes later.
  return pid;
}

void Child::BecomeCommand(pid_t parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(kExitSystem);  // The parent died before prctl().
  for (const int each : plan_.default_signals) signal(each, SIG_DFL);
  const std::vector<char*> arguments = PointersTo(plan_.command);
  const std::vector<char*> environment = PointersTo(environment_);
  char go = 0;
  if (read(childs_end_.get(), &go, 1) != 1) _exit(kExitSystem);
  OpenNullStreams();
  sigprocmask(SIG_SETMASK, &mask_, nullptr);
  execvpe(arguments[0], arguments.data(), environment.data());
  const int error = errno;
  const ssize_t written = write(childs_end_.get(), &error, sizeof error);
  _exit(written == sizeof error ? kExitCannotExecute : kExitSystem);
}

absl::Status Child::Execute() {
  childs_end_.Reset();
  const net::UniqueFd socket = std::move(wrappers_end_);
  const char go = 1;
  send(socket.get(), &go, 1, MSG_NOSIGNAL);
  int error = 0;
  ssize_t size = 0;
  while ((size = recv(socket.get(), &error, sizeof error, 0)) < 0 && errno == EINTR) {
  }
  if (size != sizeof error) return absl::OkStatus();  // exec has closed the socket.
  return CannotExecute(plan_.command[0], error);
}

}  // namespace holdfast::cli
