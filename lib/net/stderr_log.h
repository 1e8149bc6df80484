// The log on stderr, for threads that must never wait for its reader. Another thread writes the
// lines, in their order. If there are too many, it leaves some out, and says how many.
#ifndef HOLDFAST_NET_STDERR_LOG_H_
#define HOLDFAST_NET_STDERR_LOG_H_

#include <chrono>
#include <string>
#include <string_view>

namespace holdfast::net {

// Each topic has its own limits, so that a flood of one cannot hide the lines of another.
enum class LogTopic {
  // The log accepts at most 100 lines in 10 s for each of these topics.
  kOther,
  kServer,  // The state of a server has changed.
  kFailedRelease,
  kLossAtRelease,  // A loss that only a release has discovered.
  kLoss,
  // The log drops lines of these topics only if nobody reads stderr.
  kMessage,  // The `holdfast` command's own output.
  kEvent,    // Of --verbose, and of a scheduler.
};

// Queues "holdfast: <line>". Returns false if the line is left out.
bool LogToStderr(std::string_view line, LogTopic topic = LogTopic::kOther);

// Queues `text` as it is.
void WriteToStderr(std::string text, LogTopic topic);

// Replaces the function that makes "holdfast: <line>\n" of a line. Null restores it.
using LogFormat = std::string (*)(std::string_view line);
void SetStderrLogFormat(LogFormat format);

// Waits until all lines are written, but for at most `patience`, and only while stderr is not full.
// It tolerates a full stderr for `patience_if_full`. The exit of the process calls this.
void FlushStderrLog(std::chrono::milliseconds patience,
                    std::chrono::milliseconds patience_if_full = {});

// Removes the lines that are still waiting, and returns them.
std::string TakeStderrLog();

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_STDERR_LOG_H_
