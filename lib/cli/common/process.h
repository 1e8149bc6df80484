// System calls that the C library lacks, and the standard streams of the program's processes.
#ifndef HOLDFAST_CLI_COMMON_PROCESS_H_
#define HOLDFAST_CLI_COMMON_PROCESS_H_

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <initializer_list>
#include <string>
#include <system_error>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "cli/common/exit_codes.h"

namespace holdfast::cli {

// Returns a text such as "Permission denied".
inline std::string ErrnoText(int error) { return std::generic_category().message(error); }

// Returns the error "`what`: Permission denied", which ends the program with kExitSystem.
inline absl::Status SystemError(const std::string& what, int error = errno) {
  return WithExitCode(absl::InternalError(absl::StrCat(what, ": ", ErrnoText(error))), kExitSystem);
}

inline bool HasProc() { return access("/proc/self", F_OK) == 0; }

inline absl::Status NeedProcAndDev(const std::string& command) {
  if (HasProc() && access("/dev/null", F_OK) == 0) return absl::OkStatus();
  return SystemError(command + " needs /proc and /dev to be mounted");
}

// Returns whether TZ names a zone that this host lacks. The libraries then use UTC in silence.
inline bool LacksLocalZone() {
  const char* const name = std::getenv("TZ");
  return name != nullptr && *name != '\0' && !std::string_view(name).contains("UTC") &&
         absl::LocalTimeZone() == absl::UTCTimeZone();
}

// Returns the null-terminated array that exec takes.
inline std::vector<char*> PointersTo(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& string : strings) pointers.push_back(string.data());
  pointers.push_back(nullptr);
  return pointers;
}

// Sets the soft limit on open files, at most to the hard limit. Returns the previous value.
inline int LimitOpenFiles(rlim_t most) {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  const rlimit wanted = {std::min(most, limit.rlim_max), limit.rlim_max};
  setrlimit(RLIMIT_NOFILE, &wanted);
  return static_cast<int>(limit.rlim_cur);
}

// A pidfd always means the same process, while the kernel uses process numbers again. These are
// system calls because glibc 2.36 declares its functions with C++ linkage.
inline int PidfdOpen(pid_t pid) { return static_cast<int>(syscall(SYS_pidfd_open, pid, 0)); }
inline bool PidfdSignal(int pidfd, int signal) {
  return syscall(SYS_pidfd_send_signal, pidfd, signal, nullptr, 0) == 0;
}

// The descriptors 0, 1 and 2 of a program that was started without some of them, as by `2>&-`. A
// file that is opened later must not get such a number, because messages would be written to it.

// Occupies the missing descriptors. Must be called before any file is opened. Reading and writing
// them still fails, so that a lost result stays an error.
inline void OccupyStandardStreams() {
  int fd = 0;
  do {
    fd = open("/", O_PATH | O_CLOEXEC);  // A container may lack /dev/null.
  } while (fd >= 0 && fd <= STDERR_FILENO);
  if (fd >= 0) close(fd);
}

// Replaces the occupied descriptors by /dev/null for a program that is executed next, because most
// programs do not expect closed ones. Makes only system calls, so it may be used after fork().
inline void OpenNullStreams() {
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd) {
    const int flags = fcntl(fd, F_GETFD);
    if (flags < 0 || (flags & FD_CLOEXEC) == 0) continue;  // It was open at our start.
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null < 0) return;  // The other program finds it closed.
    dup2(null, fd);
    close(null);
  }
}

// The number of the first file that KeepOnly() leaves open.
inline constexpr int kFirstKept = 3;

// Closes all files but these, which get the numbers from kFirstKept on. The standard streams are
// closed as well, because a reader of the parent's output must see its end. Returns false,
// and closes nothing, if there are too many open files.
bool KeepOnly(std::initializer_list<int> files);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_PROCESS_H_
