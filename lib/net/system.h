// Thin wrappers of system calls: file descriptors, small files, the host name and threads.
#ifndef HOLDFAST_NET_SYSTEM_H_
#define HOLDFAST_NET_SYSTEM_H_

#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <array>
#include <asio/error.hpp>
#include <asio/error_code.hpp>
#include <cerrno>
#include <cstddef>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"

namespace holdfast::net {

// Set before main() by scripts/package/static_program.cc, which limits where names are looked up.
inline bool is_static_program = false;

// A file descriptor that is closed when it goes out of scope, and why a system call on one failed.
class UniqueFd {
 public:
  UniqueFd() = default;
  explicit UniqueFd(int fd) : fd_(fd) {}
  UniqueFd(UniqueFd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  UniqueFd& operator=(UniqueFd&& other) noexcept {
    Reset(std::exchange(other.fd_, -1));
    return *this;
  }
  ~UniqueFd() { Reset(); }

  explicit operator bool() const { return fd_ >= 0; }
  int get() const { return fd_; }

  // Forgets the descriptor without closing it.
  void Abandon() { fd_ = -1; }
  void Reset(int fd = -1) {
    if (fd_ >= 0) close(fd_);
    fd_ = fd;
  }

 private:
  int fd_ = -1;
};

inline asio::error_code LastError() { return {errno, asio::system_category()}; }

// Returns a path that means the same file after the process has changed its directory. Symbolic
// links stay, because a rotation may replace them. An empty path stays empty.
std::string AbsolutePath(const std::string& path);

// Reads the first `most` bytes of a regular file. An error's message has no subject: "is not a
// file".
absl::Status ReadRegularFile(const std::string& path, std::size_t most, std::string& text);

// Returns at most 100 bytes, to show to people.
inline std::string HostName() {
  std::array<char, 256> host = {};
  gethostname(host.data(), host.size() - 1);
  return std::string(host.data()).substr(0, 100);
}

// Returns the signals that the calling thread blocks.
inline sigset_t CurrentSignalMask() {
  sigset_t mask;
  pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  return mask;
}

// Returns the mask of the library's threads, which leaves signals to the program's own threads.
// Signals for faults of the thread itself are not in it, because then a crash would end the process
// without running the program's crash handler.
inline sigset_t BackgroundSignalMask() {
  sigset_t mask;
  sigfillset(&mask);
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS}) {
    sigdelset(&mask, fault);
  }
  return mask;
}

// Sets the signal mask of the calling thread for as long as it lives.
class ScopedSignalMask {
 public:
  explicit ScopedSignalMask(const sigset_t& mask) { pthread_sigmask(SIG_SETMASK, &mask, &before_); }
  ~ScopedSignalMask() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  ScopedSignalMask(const ScopedSignalMask&) = delete;
  ScopedSignalMask& operator=(const ScopedSignalMask&) = delete;

  const sigset_t& before() const { return before_; }
  // Whether a signal has come whose handler will run when the earlier mask is restored.
  bool DelaysHandler() const;

 private:
  sigset_t before_;
};

// Makes dlclose(3) keep the shared library that contains this code. Some threads outlive the last
// client, and would crash if their code were unmapped.
void KeepCodeLoaded();

// Starts a thread that blocks signals. `name` has at most 15 characters. Throws as std::thread
// does.
template <class Function>
std::thread StartThread(const char* name, Function function) {
  KeepCodeLoaded();
  // The new thread inherits the mask. If it blocked the signals itself, that would be too late.
  const ScopedSignalMask blocked(BackgroundSignalMask());
  std::thread thread(std::move(function));
  pthread_setname_np(thread.native_handle(), name);
  return thread;
}

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_SYSTEM_H_
