// The log on stderr, for threads that must never wait for its reader.
#ifndef HOLDFAST_NET_STDERR_LOG_H_
#define HOLDFAST_NET_STDERR_LOG_H_

#include <chrono>
#include <string_view>

namespace holdfast::net {

// Has another thread write "holdfast: <line>". Drops the line if too many are waiting.
void LogToStderr(std::string_view line);

// Waits until all lines are written, but for at most `patience`. The exit of the process does that.
void FlushStderrLog(std::chrono::milliseconds patience);

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_STDERR_LOG_H_
