#include "cli/run/output_tail.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <string_view>
#include <thread>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "cli/common/secrets.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kKeptOutputSize = 1024;

// The content of the shared file. It has more than is kept, so that a password is still recognized
// if the beginning of its URL is cut off.
struct NotedOutput {
  static NotedOutput In(int file) {
    NotedOutput noted;
    if (pread(file, &noted, sizeof noted, 0) != sizeof noted) return {};
    return noted;
  }

  void Append(std::string_view bytes) {
    total += bytes.size();
    if (bytes.size() > last.size()) bytes.remove_prefix(bytes.size() - last.size());
    std::shift_left(last.begin(), last.end(), std::ssize(bytes));
    std::ranges::copy(bytes, last.end() - std::ssize(bytes));
  }

  std::string After(std::uint64_t offset) const {
    const std::size_t size = std::min<std::uint64_t>(total - std::min(offset, total), last.size());
    return {last.end() - size, last.end()};
  }

  std::uint64_t total = 0;  // The number of all bytes so far.
  std::array<char, 4 * kKeptOutputSize> last = {};
};

// While this lock is held, no byte is on its way from the pipe to the file. The holder never
// blocks, but may be suspended, so the wait has a limit.
class TailLock {
 public:
  explicit TailLock(int file) : file_(file) {
    constexpr int kMostTries = 1'000;
    for (int i = 0; i < kMostTries && lockf(file_, F_TLOCK, 0) != 0; ++i) {
      std::this_thread::sleep_for(std::chrono::microseconds(200));
    }
  }
  TailLock(const TailLock&) = delete;
  TailLock& operator=(const TailLock&) = delete;
  ~TailLock() { std::ignore = lockf(file_, F_ULOCK, 0); }

 private:
  const int file_;
};

// Returns the bytes that wait in a pipe, and leaves them there. A permanent read end would block
// the command if the relay died, so one is opened only for this moment.
std::string PeekIntoPipe(int pipe) {
  const std::string path = absl::StrCat("/proc/self/fd/", pipe);
  const net::UniqueFd source(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  int ends[2];
  if (!source || pipe2(ends, O_CLOEXEC) != 0) return "";
  const net::UniqueFd copy_out(ends[0]), copy_in(ends[1]);
  const int capacity = fcntl(source.get(), F_GETPIPE_SZ);
  fcntl(copy_in.get(), F_SETPIPE_SZ, capacity);
  const ssize_t size = tee(source.get(), copy_in.get(), capacity, SPLICE_F_NONBLOCK);
  if (size <= 0) return "";
  std::string bytes(size, '\0');
  return read(copy_out.get(), bytes.data(), bytes.size()) == size ? bytes : "";
}

std::string LastKilobyteOf(std::string_view text) {
  if (text.size() <= kKeptOutputSize) return std::string(text);
  text.remove_prefix(text.size() - kKeptOutputSize);
  // A UTF-8 character has up to three continuation bytes.
  for (int i = 0; i < 3 && (text.front() & 0xC0) == 0x80; ++i) text.remove_prefix(1);
  return std::string(text);
}

}  // namespace

ssize_t OutputTail::ReadAndNote(std::span<char> buffer) const {
  const TailLock lock(file_);
  const ssize_t size = read(pipe_, buffer.data(), buffer.size());
  if (size <= 0) return size;
  NotedOutput noted = NotedOutput::In(file_);
  noted.Append({buffer.data(), static_cast<std::size_t>(size)});
  std::ignore = pwrite(file_, &noted, sizeof noted, 0);  // The output itself matters more.
  return size;
}

std::string OutputTail::Take() {
  const TailLock lock(file_);
  NotedOutput noted = NotedOutput::In(file_);
  noted.Append(PeekIntoPipe(pipe_));
  const std::string written = noted.After(taken_);
  taken_ = noted.total;
  return LastKilobyteOf(HideSecrets(written, Secrecy::kMessage));
}

}  // namespace holdfast::cli
