#include "cli/bench/files.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "cli/system.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kMaxResultMiB = 4;
constexpr std::chrono::seconds kPipePatience{5};

// Without O_NONBLOCK, opening a named pipe waits for its other end.
constexpr int kOpenAtOnce = O_NONBLOCK | O_NOCTTY | O_CLOEXEC;

absl::StatusOr<std::string> ReadResultFile(const std::string& file) {
  const net::UniqueFd fd(open(file.c_str(), O_RDONLY | kOpenAtOnce));
  if (!fd) return absl::UnknownError(ErrnoText(errno));
  const auto deadline = std::chrono::steady_clock::now() + kPipePatience;
  std::string text;
  std::array<char, 16'384> block{};
  while (text.size() <= kMaxResultMiB << 20U) {
    const ssize_t bytes = read(fd.get(), block.data(), block.size());
    if (bytes == 0) return text;
    if (bytes > 0) {
      text.append(block.data(), static_cast<std::size_t>(bytes));
      continue;
    }
    if (errno != EAGAIN) return absl::UnknownError(ErrnoText(errno));
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd readable = {.fd = fd.get(), .events = POLLIN, .revents = 0};
    if (left.count() <= 0 || poll(&readable, 1, static_cast<int>(left.count())) == 0) {
      return absl::UnknownError(absl::StrCat("it did not end within ", kPipePatience.count(),
                                             " s; save the result to a file first"));
    }
  }
  return absl::UnknownError(absl::StrCat("it is larger than ", kMaxResultMiB, " MiB"));
}

}  // namespace

absl::StatusOr<std::vector<EarlierRun>> ReadEarlierRuns(const std::string& file) {
  const auto text = ReadResultFile(file);
  if (!text.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--compare: cannot read ", file, ": ", text.status().message()));
  }
  auto runs = ParseEarlierRuns(*text);
  if (runs.ok()) return runs;
  return absl::InvalidArgumentError(absl::StrCat(
      "--compare: ", file, " is no result of holdfast bench --json: ", runs.status().message()));
}

absl::Status PageFile::Open(const std::string& file) {
  file_ = file;
  fd_.Reset(open(file.c_str(), O_WRONLY | kOpenAtOnce));
  if (fd_) return absl::OkStatus();
  if (errno != ENOENT) return Error();
  const net::UniqueFd trial(open(file.c_str(), O_WRONLY | O_CREAT | kOpenAtOnce, 0666));
  if (!trial) return Error();
  std::error_code ignored;
  std::filesystem::remove(std::filesystem::canonical(file, ignored), ignored);  // Not a link to it.
  return absl::OkStatus();
}

absl::Status PageFile::Write(const std::string& page) {
  const net::UniqueFd fd(open(file_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | kOpenAtOnce, 0666));
  if (!fd || fcntl(fd.get(), F_SETFL, 0) != 0) return Error();
  for (std::string_view rest = page; !rest.empty();) {
    const ssize_t bytes = write(fd.get(), rest.data(), rest.size());
    if (bytes < 0) return Error();
    rest.remove_prefix(static_cast<std::size_t>(bytes));
  }
  return absl::OkStatus();
}

absl::Status PageFile::Error() const {
  const int error = errno;
  const char* const note = error == ENXIO ? " (a pipe without a reader?)" : "";
  return SystemError(absl::StrCat("--report: cannot write ", file_, note), error);
}

}  // namespace holdfast::cli
