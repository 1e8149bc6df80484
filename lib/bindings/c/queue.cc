#include "bindings/c/queue.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "base/status.h"
#include "holdfast/errors.h"

namespace holdfast::c {

absl::StatusOr<std::shared_ptr<EventFlag>> EventFlag::New() {
  net::UniqueFd fd(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!fd) return absl::ErrnoToStatus(errno, "no file descriptor for a queue");
  return std::make_shared<EventFlag>(std::move(fd));
}

void EventFlag::Raise() {
  const detail::MutexLock guard(mutex_);
  if (is_raised_) return;
  is_raised_ = true;
  if (fd_.CheckCheaply().ok()) eventfd_write(fd(), 1);
}

void EventFlag::Lower() {
  const detail::MutexLock guard(mutex_);
  if (!is_raised_) return;
  is_raised_ = false;
  eventfd_t count = 0;
  if (fd_.CheckCheaply().ok()) eventfd_read(fd(), &count);
}

bool Queue::Push(Event event) {
  detail::MutexLock guard(mutex_);
  if (is_closed_) {
    guard.unlock();
    if (event.on_discard) event.on_discard();
    return false;
  }
  events_.push_back(std::move(event));
  OnPushed();
  return true;
}

bool Queue::PushNotice(const std::string& line) {
  return Push({.type = HOLDFAST_EVENT_NOTICE, .status = absl::UnknownError(line)});
}

Event Queue::Pop() {
  detail::MutexLock guard(mutex_);
  if (events_.empty()) return {};
  Event event = std::move(events_.front());
  events_.pop_front();
  if (events_.empty()) OnEmptied();
  guard.unlock();  // The client pushes events while it holds the mutex that `on_take` needs.
  if (event.on_take) event.status = event.on_take();
  return event;
}

absl::StatusOr<Event> Queue::Take() {
  Event event = Pop();
  const bool is_empty = event.type == HOLDFAST_EVENT_NONE;
  const bool has_lost_servers = !event.status.ok() && IsNoQuorum(event.status);
  if (!is_empty && !has_lost_servers) return event;
  const std::shared_ptr<const MarkedFd> descriptor = NeededDescriptor();
  if (descriptor == nullptr) return event;
  if (is_empty) {
    RETURN_IF_ERROR(descriptor->CheckCheaply());
  } else if (const absl::Status cause = descriptor->Check(); !cause.ok()) {
    event.status = cause;
  }
  return event;
}

void Queue::Close() {
  if (forked()) return;  // Another thread of the parent may have held the mutex.
  detail::MutexLock guard(mutex_);
  is_closed_ = true;
  const std::list<Event> discarded = std::exchange(events_, {});
  CloseDescriptors();
  guard.unlock();
  for (const Event& event : discarded) {
    if (event.on_discard) event.on_discard();
  }
}

absl::StatusOr<Event> Queue::Next(int timeout_ms) {
  if (forked()) return net::ForkedError();
  ASSIGN_OR_RETURN(Event event, Take());
  if (event.type != HOLDFAST_EVENT_NONE || timeout_ms == 0) return event;

  Clock::time_point deadline = Clock::time_point::max();
  if (timeout_ms > 0) deadline = Clock::now() + std::chrono::milliseconds(timeout_ms);
  // This repeats because another thread may take the event first.
  while (event.type == HOLDFAST_EVENT_NONE && AwaitEventOrNextCheck(deadline)) {
    ASSIGN_OR_RETURN(event, Take());
  }
  return event;
}

// Returns false at the deadline, or if a signal handler has run.
bool Queue::AwaitEventOrNextCheck(Clock::time_point deadline) {
  const Clock::time_point next_check = Clock::now() + kLongestWait;
  if (deadline <= next_check) return AwaitEvent(deadline);
  return AwaitEvent(next_check) || (Clock::now() >= next_check && !forked());
}

// A queue that does no I/O only counts its events.
std::size_t Queue::Drive() {
  if (forked()) return 0;
  const detail::MutexLock guard(mutex_);
  return events_.size();
}

bool PlainQueue::AwaitEvent(Clock::time_point deadline) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
  const int timeout_ms = static_cast<int>(std::max<std::int64_t>(left.count(), 0));
  pollfd readable = {.fd = Descriptor(), .events = POLLIN, .revents = 0};
  return poll(&readable, 1, timeout_ms) > 0;
}

void PlainQueue::OnPushed() {
  const bool was_empty = size() == 1;
  if (!was_empty) return;
  if (wake_) {
    wake_();
  } else {
    has_events_->Raise();
  }
}

void Receiver::Begin(detail::IoLoop& loop, detail::IoLoop::Kind kind) {
  const bool reader_drives = queue_->OnCallStarted(loop, kind);
  if (reader_drives) return;
  loop.Stay();
  staying_loop_ = &loop;
}

void Receiver::Finish(Event event) const {
  if (staying_loop_ != nullptr) {
    staying_loop_->EndStay();
  } else {
    queue_->OnCallFinished();
  }
  event.type = HOLDFAST_EVENT_DONE;
  event.tag = tag_;
  queue_->Push(std::move(event));
}

}  // namespace holdfast::c
