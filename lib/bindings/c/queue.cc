#include "bindings/c/queue.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

namespace holdfast::c {

absl::StatusOr<std::shared_ptr<Queue>> Queue::Create() {
  net::UniqueFd fd(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!fd) return absl::ErrnoToStatus(errno, "no file descriptor for a queue of events");
  return std::make_shared<Queue>(std::move(fd));
}

bool Queue::Push(Event event) {
  const std::lock_guard lock(mutex_);
  if (!fd_) return false;
  events_.push_back(std::move(event));
  if (events_.size() == 1) eventfd_write(fd(), 1);
  return true;
}

Event Queue::Pop() {
  const std::lock_guard lock(mutex_);
  if (events_.empty()) return {};
  Event event = std::move(events_.front());
  events_.pop_front();
  eventfd_t count = 0;
  if (events_.empty()) eventfd_read(fd(), &count);
  return event;
}

absl::StatusOr<Event> Queue::Next(int timeout_ms) {
  using std::chrono::milliseconds;
  if (forked()) return net::ForkedError();
  const core::TimePoint end = net::Now() + milliseconds(timeout_ms);
  while (true) {
    Event event = Pop();
    if (event.on_take) event.status = event.on_take();
    if (event.type != HOLDFAST_EVENT_NONE || timeout_ms == 0) return event;
    pollfd readable = {.fd = fd(), .events = POLLIN, .revents = 0};
    if (poll(&readable, 1, timeout_ms) <= 0) return event;
    // Another thread may take the event first.
    if (timeout_ms < 0) continue;
    timeout_ms = std::max<int>(0, std::chrono::ceil<milliseconds>(end - net::Now()).count());
  }
}

void Queue::Close() {
  if (forked()) return fd_.Reset();  // Another thread may have held the mutex.
  const std::lock_guard lock(mutex_);
  fd_.Reset();
  events_.clear();
}

}  // namespace holdfast::c
