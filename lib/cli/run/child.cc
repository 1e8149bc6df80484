#include "cli/run/child.h"

#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <sys/fsuid.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/remedies.h"
#include "base/status.h"
#include "cli/common/exit_codes.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "cli/common/signals.h"

namespace holdfast::cli {
namespace {

bool Sets(const std::string& entry, const std::string& name) {
  return entry.compare(0, name.size(), name) == 0 && entry[name.size()] == '=';
}

// Other variables may have the credentials of the scheduler.
bool IsForAllUsers(const std::string& entry) {
  return Sets(entry, "PATH") || Sets(entry, "TZ") || Sets(entry, "LANG") ||
         entry.starts_with("LC_");
}

std::vector<std::string> MakeEnvironment(const ChildPlan& plan) {
  std::vector<std::string> entries;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (!plan.identity || IsForAllUsers(*entry)) entries.emplace_back(*entry);
  }
  for (const std::string& name : plan.unset) {
    std::erase_if(entries, [&name](const std::string& entry) { return Sets(entry, name); });
  }
  for (const auto& [name, value] : plan.environment) {
    std::erase_if(entries, [&name = name](const std::string& e) { return Sets(e, name); });
    entries.push_back(absl::StrCat(name, "=", value));
  }
  return entries;
}

void DieWith(pid_t parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(kExitSystem);  // The parent died before prctl().
}

// With root's terminal as its controlling one, another user could type into root's shell. setsid()
// is not possible here, because the command leads its process group.
void LeaveTerminal() {
  const net::UniqueFd terminal(open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK));
  // Without /dev, a standard stream still leads to the terminal.
  for (const int fd : {terminal.get(), STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (isatty(fd) != 0) ioctl(fd, TIOCNOTTY);
  }
}

bool BecomeUser(const Identity& identity) {
  LeaveTerminal();
  close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);  // Inherited files are not for others.
  return setgroups(identity.groups.size(), identity.groups.data()) == 0 &&
         setgid(identity.group) == 0 && setuid(identity.user) == 0;
}

Identity OwnIdentity() {
  std::vector<gid_t> groups(std::max(getgroups(0, nullptr), 0));
  const int count = getgroups(static_cast<int>(groups.size()), groups.data());
  groups.resize(std::max(count, 0));
  return {geteuid(), getegid(), std::move(groups)};
}

// If this is not permitted, BecomeUser() fails too, and reports it.
void AccessFilesAs(const Identity& identity) {
  setgroups(identity.groups.size(), identity.groups.data());
  setfsgid(identity.group);
  setfsuid(identity.user);
}

std::string InDirOf(const ChildPlan& plan, const std::string& file) {
  return file.starts_with('/') || plan.dir.empty() ? file : plan.dir + "/" + file;
}

// Returns the files that execvp() tries, or none if the C library uses a path of its own.
std::vector<std::string> FilesOfProgram(const ChildPlan& plan, const std::string& program) {
  if (program.contains('/')) return {InDirOf(plan, program)};
  const std::optional<std::string> path = plan.Variable("PATH");
  std::vector<std::string> files;
  if (!path) return files;
  for (const absl::string_view folder : absl::StrSplit(*path, ':')) {
    files.push_back(InDirOf(plan, absl::StrCat(folder.empty() ? "." : folder, "/", program)));
  }
  return files;
}

// Returns an errno, or 0 for a file that can be executed.
int ErrorOfProgram(const std::string& file) {
  struct stat info{};
  if (stat(file.c_str(), &info) != 0) return errno;
  const bool may_execute = faccessat(AT_FDCWD, file.c_str(), X_OK, AT_EACCESS) == 0;
  return S_ISREG(info.st_mode) && may_execute ? 0 : EACCES;
}

bool IsVisible(const std::string& file) {
  struct stat info{};
  return stat(file.c_str(), &info) == 0;
}

// Returns why the #! line of the file cannot work, or "".
std::string FaultOfScript(const ChildPlan& plan, const std::string& file) {
  char line[256] = {};  // Linux reads no more.
  if (!std::ifstream(file).getline(line, sizeof line) || line[0] != '#' || line[1] != '!') {
    return "";
  }
  const std::vector<std::string> words =
      absl::StrSplit(line + 2, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (words.empty()) return "";
  const bool by_env = words.size() == 2 && words[0].ends_with("/env") && words[1][0] != '-';
  if (words[by_env ? 1 : 0].ends_with('\r')) {
    return "its #! line ends with a carriage return; save the script with LF line ends, not CRLF";
  }
  if (ErrorOfProgram(InDirOf(plan, words[0])) != ENOENT) return "";
  return absl::StrCat("the interpreter '", Printable(words[0]), "' of its #! line does not exist");
}

// In the background, tcsetpgrp() would stop the program by SIGTTOU.
void SetForeground(int tty, pid_t group) {
  const SignalHold hold({SIGTTOU});
  tcsetpgrp(tty, group);
}

}  // namespace

std::optional<std::string> ChildPlan::Variable(const std::string& name) const {
  for (const std::string& entry : MakeEnvironment(*this)) {
    if (Sets(entry, name)) return entry.substr(name.size() + 1);
  }
  return std::nullopt;
}

FileAccessAsUser::FileAccessAsUser(const ChildPlan& plan) {
  if (!plan.identity) return;
  own_ = OwnIdentity();
  AccessFilesAs(*plan.identity);
}

FileAccessAsUser::~FileAccessAsUser() {
  if (own_) AccessFilesAs(*own_);
}

absl::Status CheckProgram(const ChildPlan& plan, const std::string& program) {
  const std::vector<std::string> files = FilesOfProgram(plan, program);
  if (files.empty()) return absl::OkStatus();
  const FileAccessAsUser as_user(plan);
  // Another user inherits root's PATH, whose private directories say nothing about the program.
  const bool skips_private_dirs = plan.identity && !program.contains('/');
  int error = ENOENT;
  std::string cause;
  for (const std::string& file : files) {
    if (skips_private_dirs && !IsVisible(file)) continue;
    const int of_file = ErrorOfProgram(file);
    if (of_file == EACCES) error = EACCES;
    if (of_file != 0) continue;
    cause = FaultOfScript(plan, file);
    if (cause.empty()) return absl::OkStatus();
  }
  return CannotExecute(program, error, cause);
}

std::string WithoutArguments(const std::string& program) {
  const std::size_t end = program.find_first_of("= \t\n");
  if (end == program.npos || access(program.c_str(), F_OK) == 0) return program;
  return program.substr(0, end) + (program[end] == '=' ? "=..." : " ...");
}

absl::Status CannotExecute(const std::string& program, int error, std::string cause) {
  core::Remedies remedies;
  if (cause.empty()) {
    cause = ErrnoText(error);
    // A whole command line in one word, as sh -c takes it.
    const bool for_shell = error == ENOENT && program.find_first_of(" =") != program.npos;
    if (for_shell) {
      cause += "; for shell syntax: -- sh -c '...'";
    } else if (error == ENOENT && !program.contains('/')) {
      remedies = {"Check the name and PATH. For a file in the working directory, write ./NAME"};
    } else if (error == EACCES) {
      remedies = {"Check that it is a file that this user may execute (chmod +x)"};
    }
  }
  const absl::Status status = absl::NotFoundError(
      absl::StrCat("cannot execute '", Printable(WithoutArguments(program)), "': ", cause));
  return WithExitCode(core::WithRemedies(status, remedies),
                      error == ENOENT ? kExitNotFound : kExitCannotExecute);
}

absl::Status CannotEnter(const std::string& dir, int error) {
  return WithExitCode(absl::NotFoundError(absl::StrCat("cannot enter the directory '",
                                                       Printable(dir), "': ", ErrnoText(error))),
                      kExitCannotExecute);
}

absl::StatusOr<Child> Child::Prepare(const ChildPlan& plan) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
    return SystemError("cannot make a socket for the command");
  }
  Child child(plan, ends[0], ends[1]);
  if (plan.input.empty()) return child;
  // A file, because the command need not read its input.
  child.input_.Reset(memfd_create("input", MFD_CLOEXEC));
  if (pwrite(child.input_.get(), plan.input.data(), plan.input.size(), 0) !=
      std::ssize(plan.input)) {
    return SystemError("cannot store the input of the command");
  }
  return child;
}

Child::Child(const ChildPlan& plan, int wrappers_end, int childs_end)
    : plan_(plan),
      environment_(MakeEnvironment(plan)),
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
  DieWith(parent);
  for (const int each : plan_.default_signals) signal(each, SIG_DFL);
  char go = 0;
  if (read(childs_end_.get(), &go, 1) != 1) _exit(kExitSystem);
  const StartError failed = {SetUpAndExecute(parent), errno};
  const ssize_t written = write(childs_end_.get(), &failed, sizeof failed);
  _exit(written == sizeof failed ? kExitCannotExecute : kExitSystem);
}

// Returns the step that has failed.
Child::Step Child::SetUpAndExecute(pid_t parent) {
  const std::vector<char*> arguments = PointersTo(plan_.command);
  std::vector<char*> environment = PointersTo(environment_);
  const auto redirect = [](int from, int to) { return from < 0 || dup2(from, to) == to; };
  if (!redirect(input_.get(), STDIN_FILENO) || !redirect(plan_.out, STDOUT_FILENO) ||
      !redirect(plan_.err, STDERR_FILENO)) {
    return Step::kStreams;
  }
  OpenNullStreams();
  if (plan_.identity && !BecomeUser(*plan_.identity)) return Step::kUser;
  DieWith(parent);  // A change of the user cancels the first call.
  if (!plan_.dir.empty() && chdir(plan_.dir.c_str()) != 0) return Step::kDirectory;
  sigprocmask(SIG_SETMASK, &mask_, nullptr);
  environ = environment.data();  // The command's PATH applies to the lookup.
  execvp(arguments[0], arguments.data());
  return Step::kExec;
}

absl::Status Child::Execute() {
  childs_end_.Reset();
  const net::UniqueFd socket = std::move(wrappers_end_);
  const char go = 1;
  send(socket.get(), &go, 1, MSG_NOSIGNAL);
  StartError failed;
  ssize_t size = 0;
  do {
    size = recv(socket.get(), &failed, sizeof failed, 0);
  } while (size < 0 && errno == EINTR);
  if (size != sizeof failed) return absl::OkStatus();  // exec has closed the socket.
  if (failed.step == Step::kStreams) {
    return SystemError("cannot redirect the command", failed.error);
  }
  if (failed.step == Step::kUser) return SystemError("cannot change the user", failed.error);
  if (failed.step == Step::kDirectory) return CannotEnter(plan_.dir, failed.error);
  const std::string& program = plan_.command[0];
  if (failed.error != ENOENT || FilesOfProgram(plan_, program).empty()) {
    return CannotExecute(program, failed.error);
  }
  RETURN_IF_ERROR(CheckProgram(plan_, program));
  return CannotExecute(
      program, ENOENT,
      "the file exists, but its loader or interpreter does not; is it built for this system?");
}

Terminal::Terminal() : tty_(open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY)) {}

pid_t Terminal::Foreground() const { return tty_ ? tcgetpgrp(tty_.get()) : -1; }

bool Terminal::IsOurs() const { return Foreground() == getpgrp(); }

bool Terminal::IsOursAlone() const {
  return IsOurs() && getpgrp() == getpid() && isatty(STDIN_FILENO) != 0 &&
         isatty(STDOUT_FILENO) != 0;
}

void Terminal::GiveTo(pid_t group) {
  lent_ = true;
  SetForeground(tty_.get(), group);
}

void Terminal::TakeBackFrom(pid_t group) {
  // A shell with job control may have given the terminal to a job that was killed since.
  const pid_t foreground = Foreground();
  const bool abandoned = lent_ && foreground > 0 && kill(-foreground, 0) != 0 && errno == ESRCH;
  if (foreground == group || abandoned) SetForeground(tty_.get(), getpgrp());
}

}  // namespace holdfast::cli
