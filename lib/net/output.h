// Output to a descriptor whose reader may be slow, such as a pipe or a terminal.
#ifndef HOLDFAST_NET_OUTPUT_H_
#define HOLDFAST_NET_OUTPUT_H_

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <string_view>

namespace holdfast::net {

// Returns whether a short write would return at once, if only with an error. Waits for up to
// `patience` for that. O_NONBLOCK is no alternative, because other processes share that flag.
inline bool HasRoom(int fd, std::chrono::milliseconds patience = {}) {
  if ((fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY) return true;
  pollfd room{fd, POLLOUT, 0};
  return poll(&room, 1, static_cast<int>(patience.count())) > 0;
}

// Waits for a slow reader, even if `fd` is non-blocking. Returns false after an error.
inline bool WriteAll(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t size = write(fd, text.data(), text.size());
    if (size < 0 && errno != EINTR && errno != EAGAIN) return false;
    pollfd room{fd, POLLOUT, 0};
    if (size < 0) poll(&room, 1, -1);
    if (size > 0) text.remove_prefix(static_cast<std::size_t>(size));
  }
  return true;
}

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_OUTPUT_H_
