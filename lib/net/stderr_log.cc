#include "net/stderr_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <deque>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/fork.h"
#include "net/system.h"

namespace holdfast::net {
namespace {

// If the program has closed stderr, its number may belong to a connection to Redis by now, in which
// a line would be a command. The library's descriptors close on exec, and a real stderr does not.
bool HasStderr() {
  const int flags = fcntl(STDERR_FILENO, F_GETFD);
  return flags >= 0 && (flags & FD_CLOEXEC) == 0;
}

// The lines that wait for stderr. A thread writes them, and exists only while there are any. Like
// all threads of the library, it blocks SIGPIPE.
class StderrLog {
 public:
  static StderrLog& OfProcess() {
    static PerProcess<StderrLog> log;
    return log.Get([] { return StderrLog(); });
  }

  void Add(std::string_view line) {
    const detail::MutexLock guard(mutex_);
    if (lines_.size() < kMostLines) {
      lines_.emplace_back(line);
    } else {
      ++dropped_count_;
    }
    if (!has_exit_handler_) has_exit_handler_ = std::atexit(FlushAtExit) == 0;
    if (!has_writer_) StartWriter();
  }

  void Flush(std::chrono::milliseconds patience) {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    const detail::MutexLock guard(mutex_);
    while (has_writer_ && writer_ended_.WaitUntil(mutex_, deadline)) {
    }
  }

 private:
  static constexpr std::size_t kMostLines = 1'000;
  static constexpr std::chrono::milliseconds kPatienceAtExit{200};

  static void FlushAtExit() {
    StderrLog& log = OfProcess();
    log.Flush(kPatienceAtExit);
    // The destructor of a static client or lock may log later still, and then needs a new handler.
    const detail::MutexLock guard(log.mutex_);
    log.has_exit_handler_ = log.has_writer_;
  }

  void StartWriter() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    try {
      StartThread("holdfast-log", [this] { WriteAll(); }).detach();
      has_writer_ = true;
    } catch (const std::system_error&) {
      return;  // The next line tries again.
    }
  }

  void WriteAll() {
    while (const std::optional<std::string> line = TakeLineOrEnd()) {
      if (!HasStderr()) continue;
      // A single write keeps the line apart from the output of other threads. If it fails, there is
      // nowhere to report that.
      const std::string text = absl::StrCat("holdfast: ", *line, "\n");
      [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
    }
  }

  std::optional<std::string> TakeLineOrEnd() {
    const detail::MutexLock guard(mutex_);
    if (!lines_.empty()) {
      std::string line = std::move(lines_.front());
      lines_.pop_front();
      return line;
    }
    if (dropped_count_ > 0) {
      return absl::StrCat("stderr was too slow, so ", std::exchange(dropped_count_, 0),
                          " of the lines of this log were dropped");
    }
    has_writer_ = false;
    writer_ended_.NotifyAll();
    return std::nullopt;
  }

  detail::CheckedMutex mutex_;
  detail::Condition writer_ended_;
  std::deque<std::string> lines_ ABSL_GUARDED_BY(mutex_);
  std::size_t dropped_count_ ABSL_GUARDED_BY(mutex_) = 0;
  bool has_writer_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_exit_handler_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

void LogToStderr(std::string_view line) { StderrLog::OfProcess().Add(line); }

void FlushStderrLog(std::chrono::milliseconds patience) { StderrLog::OfProcess().Flush(patience); }

}  // namespace holdfast::net
