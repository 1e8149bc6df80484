#include "net/stderr_log.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdlib>
#include <deque>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/fork.h"
#include "net/output.h"
#include "net/system.h"

namespace holdfast::net {
namespace {

using LogClock = std::chrono::steady_clock;

std::optional<std::pair<dev_t, ino_t>> FileOfStderr() noexcept {
  struct stat info{};
  if (fstat(STDERR_FILENO, &info) != 0) return std::nullopt;
  return std::pair(info.st_dev, info.st_ino);
}

const auto kStderrAtLoad = FileOfStderr();

// If the program has closed stderr, its number may belong to a connection to Redis by now, in which
// a line would be a command. The library's descriptors close on exec. A real stderr does not,
// unless a runtime such as Node.js has set that flag at its start.
bool HasStderr() {
  const int flags = fcntl(STDERR_FILENO, F_GETFD);
  return flags >= 0 && ((flags & FD_CLOEXEC) == 0 || FileOfStderr() == kStderrAtLoad);
}

bool IsStderrFull(std::chrono::milliseconds patience = {}) {
  return HasStderr() && !HasRoom(STDERR_FILENO, patience);
}

constinit std::atomic<LogFormat> stderr_log_format = nullptr;

std::string FormatLogLine(std::string_view line) {
  const LogFormat format = stderr_log_format;
  return format != nullptr ? format(line) : absl::StrCat("holdfast: ", core::ToAbsl(line), "\n");
}

// Decides which lines of one topic are left out, and counts them.
class TopicLimit {
 public:
  // `about` continues "lines of this log".
  TopicLimit(const char* about, bool limits_rate) : about_(about), limits_rate_(limits_rate) {}

  bool Admit(LogClock::time_point now) {
    if (now >= period_end_) {
      period_end_ = now + kPeriod;
      admitted_count_ = 0;
    }
    const bool is_too_fast = limits_rate_ && admitted_count_ >= kMostLinesPerPeriod;
    if (is_too_fast || waiting_count_ >= kMostWaitingLines) {
      ++dropped_count_;
      return false;
    }
    ++admitted_count_;
    ++waiting_count_;
    return true;
  }

  void OnTaken() { --waiting_count_; }

  // Returns the line that says how many were left out since the last call, or "" if none were.
  std::string TakeSummary() {
    if (dropped_count_ == 0) return "";
    return FormatLogLine(absl::StrCat("there was too much to write, so ",
                                      std::exchange(dropped_count_, 0), " of the lines of this log",
                                      about_, " were dropped"));
  }

 private:
  static constexpr std::chrono::seconds kPeriod{10};
  static constexpr std::size_t kMostLinesPerPeriod = 100;
  static constexpr std::size_t kMostWaitingLines = 20'000;

  const char* const about_;
  const bool limits_rate_;
  LogClock::time_point period_end_;
  std::size_t admitted_count_ = 0;  // In this period.
  std::size_t waiting_count_ = 0;
  std::size_t dropped_count_ = 0;
};

// The lines that wait for stderr. A thread writes them, and exists only while there are any. Like
// all threads of the library, it blocks SIGPIPE and SIGTTOU.
class StderrLog {
 public:
  static StderrLog& OfProcess() {
    static PerProcess<StderrLog> log;
    return log.Get([] { return StderrLog(); });
  }

  bool Add(std::string text, LogTopic topic) {
    const auto now = LogClock::now();
    const detail::MutexLock guard(mutex_);
    const bool is_admitted = LimitOf(topic).Admit(now);
    if (is_admitted) {
      lines_.push_back({std::move(text), topic});
      changed_.NotifyAll();
    } else if (!summary_at_) {
      summary_at_ = now + kSummaryDelay;
    }
    RegisterExitHandlers();
    if (!has_writer_) StartWriter();
    return is_admitted;
  }

  void Flush(std::chrono::milliseconds patience, std::chrono::milliseconds patience_if_full) {
    const auto start = LogClock::now();
    const detail::MutexLock guard(mutex_);
    if (summary_at_) summary_at_ = start;
    changed_.NotifyAll();
    while (has_writer_ || HasText()) {
      const auto now = LogClock::now();
      if (now >= start + patience) return;
      if (now >= start + patience_if_full && IsStderrFull()) return;
      if (has_writer_) {
        changed_.WaitUntil(mutex_, now + kFlushStep);
      } else {
        Write(TakeNext());  // No thread could be started.
      }
    }
  }

  std::string TakeAll() {
    const detail::MutexLock guard(mutex_);
    std::string text;
    while (HasText()) text += TakeNext();
    changed_.NotifyAll();
    return text;
  }

 private:
  struct Line {
    std::string text;
    LogTopic topic;
  };

  // A flood gets one summary in this time.
  static constexpr std::chrono::seconds kSummaryDelay{1};
  static constexpr std::chrono::milliseconds kFlushStep{5};
  static constexpr std::chrono::milliseconds kWriterStep{100};
  static constexpr std::chrono::seconds kPatienceAtExit{2};
  static constexpr std::chrono::milliseconds kPatienceAtExitIfFull{200};

  static void FlushAtExit() {
    StderrLog& log = OfProcess();
    log.Flush(kPatienceAtExit, kPatienceAtExitIfFull);
    // The destructor of a static client or lock may log later still, and then needs a new handler.
    const detail::MutexLock guard(log.mutex_);
    log.has_exit_handler_ = log.has_writer_;
  }

  void RegisterExitHandlers() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (has_exit_handler_) return;
    has_exit_handler_ = std::atexit(FlushAtExit) == 0;
    static_cast<void>(std::at_quick_exit(FlushAtExit));  // Bun exits in this way.
  }

  TopicLimit& LimitOf(LogTopic topic) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return limits_.at(static_cast<std::size_t>(topic));
  }

  bool HasText() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return !lines_.empty() || summary_at_.has_value();
  }

  // Returns the next line, or else the summaries.
  std::string TakeNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    std::string text;
    if (lines_.empty()) {
      for (TopicLimit& limit : limits_) text += limit.TakeSummary();
      summary_at_.reset();
      return text;
    }
    text = std::move(lines_.front().text);
    LimitOf(lines_.front().topic).OnTaken();
    lines_.pop_front();
    return text;
  }

  // A single write keeps the line apart from the output of other threads. If it fails, there is
  // nowhere to report that.
  static void Write(const std::string& text) {
    if (HasStderr()) WriteAll(STDERR_FILENO, text);
  }

  void StartWriter() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    try {
      StartThread("holdfast-log", [this] { RunWriter(); }).detach();
      has_writer_ = true;
    } catch (const std::system_error&) {
      return;  // The next line tries again.
    }
  }

  void RunWriter() {
    while (AwaitTextOrEnd()) {
      // While stderr is full, the line stays in the queue, where TakeAll() finds it.
      if (IsStderrFull(kWriterStep)) continue;
      detail::MutexLock guard(mutex_);
      const std::string text = TakeNext();
      guard.unlock();
      Write(text);
    }
  }

  // Returns false if the thread must end.
  bool AwaitTextOrEnd() {
    const detail::MutexLock guard(mutex_);
    while (lines_.empty() && summary_at_ && LogClock::now() < *summary_at_) {
      changed_.WaitUntil(mutex_, *summary_at_);
    }
    if (HasText()) return true;
    has_writer_ = false;
    changed_.NotifyAll();
    return false;
  }

  detail::CheckedMutex mutex_;
  detail::Condition changed_;
  std::deque<Line> lines_ ABSL_GUARDED_BY(mutex_);
  // In the order of LogTopic.
  std::array<TopicLimit, 7> limits_ ABSL_GUARDED_BY(mutex_) = {
      TopicLimit("", /*limits_rate=*/true),
      TopicLimit(" about servers", /*limits_rate=*/true),
      TopicLimit(" about failed releases", /*limits_rate=*/true),
      TopicLimit(" about locks that were lost before their release", /*limits_rate=*/true),
      TopicLimit(" about lost locks", /*limits_rate=*/true),
      TopicLimit("", /*limits_rate=*/false),
      TopicLimit(" about events", /*limits_rate=*/false)};
  // It is set while there are dropped lines that no summary has reported.
  std::optional<LogClock::time_point> summary_at_ ABSL_GUARDED_BY(mutex_);
  bool has_writer_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_exit_handler_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

bool LogToStderr(std::string_view line, LogTopic topic) {
  return StderrLog::OfProcess().Add(FormatLogLine(line), topic);
}

void WriteToStderr(std::string text, LogTopic topic) {
  StderrLog::OfProcess().Add(std::move(text), topic);
}

void SetStderrLogFormat(LogFormat format) { stderr_log_format = format; }

void FlushStderrLog(std::chrono::milliseconds patience,
                    std::chrono::milliseconds patience_if_full) {
  StderrLog::OfProcess().Flush(patience, patience_if_full);
}

std::string TakeStderrLog() { return StderrLog::OfProcess().TakeAll(); }

}  // namespace holdfast::net
