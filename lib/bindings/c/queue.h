// The events of the C interface, on their way from a client's event loop to the program.
#ifndef HOLDFAST_BINDINGS_C_QUEUE_H_
#define HOLDFAST_BINDINGS_C_QUEUE_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "bindings/c/marked_fd.h"
#include "holdfast/c.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/clock.h"
#include "net/io_loop.h"
#include "net/system.h"

namespace holdfast::c {

struct Event {
  holdfast_event_type type = HOLDFAST_EVENT_NONE;
  std::uint64_t tag = 0;
  absl::Status status = {};
  // If set, decides the status when the program takes the event.
  std::function<absl::Status()> on_take = {};
  // If set, it is called instead if the program will never take the event.
  std::function<void()> on_discard = {};
};

// An eventfd that is readable while the flag is raised. Any thread may call the members.
class EventFlag {
 public:
  // Errors: the process has no descriptor left.
  static absl::StatusOr<std::shared_ptr<EventFlag>> New();

  explicit EventFlag(net::UniqueFd fd) : fd_(std::move(fd)) {}

  int fd() const { return fd_.get(); }
  const MarkedFd& marked_fd() const { return fd_; }
  void Raise();
  void Lower();

 private:
  const MarkedFd fd_;
  detail::CheckedMutex mutex_;
  // Saves the system calls that would change nothing.
  bool is_raised_ ABSL_GUARDED_BY(mutex_) = false;
};

// The events that wait for the program. A subclass decides how their reader waits, and is woken.
// Any thread may call the members.
class Queue {
 public:
  using Clock = detail::IoLoop::Clock;

  // A reader that waits calls Take() at least this often, because poll(2) does not return when the
  // program closes the descriptor.
  static constexpr std::chrono::seconds kLongestWait{1};

  virtual ~Queue() = default;

  // Returns false if the queue is closed.
  bool Push(Event event);
  bool PushNotice(const std::string& line);
  // Returns the next event, or one of the type HOLDFAST_EVENT_NONE. Does not wait.
  // Errors: the program has closed the library's descriptors, so no more events will come.
  absl::StatusOr<Event> Take();
  // Discards present and future events, and closes the descriptors. The destructor may be much
  // later, because locks keep the queue alive.
  void Close();

  // These implement holdfast_queue_next, _fd, _drive, _expects_reply and _set_waker.
  absl::StatusOr<Event> Next(int timeout_ms);
  virtual int Descriptor() = 0;
  virtual std::size_t Drive();
  virtual bool ExpectsReply() { return false; }
  virtual void SetWaker(std::function<void()> /*wake*/) {}

  // Announces a call whose result will come to this queue. Returns whether the queue's reader will
  // drive `loop` for it. Otherwise the client's thread must.
  virtual bool OnCallStarted(const detail::IoLoop& /*loop*/, detail::IoLoop::Kind /*kind*/) {
    return false;
  }
  // Announces the result of a call for which OnCallStarted() has returned true.
  virtual void OnCallFinished() {}

 protected:
  // Waits until the queue may have an event. Returns false at the deadline, or if a signal handler
  // has run.
  virtual bool AwaitEvent(Clock::time_point deadline) = 0;

  // Returns a descriptor without which no event can come, or null.
  virtual std::shared_ptr<const MarkedFd> NeededDescriptor() = 0;

  virtual void OnPushed() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) = 0;
  virtual void OnEmptied() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {}
  virtual void CloseDescriptors() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) = 0;

  bool forked() const { return net::ForkGeneration() != fork_generation_; }
  detail::CheckedMutex& mutex() ABSL_LOCK_RETURNED(mutex_) { return mutex_; }
  std::size_t size() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return events_.size(); }

 private:
  Event Pop();
  bool AwaitEventOrNextCheck(Clock::time_point deadline);

  const int fork_generation_ = net::ForkGeneration();
  detail::CheckedMutex mutex_;
  // Each blocking call makes a queue, and an empty list costs nothing.
  std::list<Event> events_ ABSL_GUARDED_BY(mutex_);
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
};

// The queue of holdfast_queue_new. Its descriptor is readable while it has events.
class PlainQueue final : public Queue {
 public:
  explicit PlainQueue(std::shared_ptr<EventFlag> has_events) : has_events_(std::move(has_events)) {}

  int Descriptor() override { return has_events_->fd(); }
  void SetWaker(std::function<void()> wake) override { wake_ = std::move(wake); }

 private:
  bool AwaitEvent(Clock::time_point deadline) override;
  std::shared_ptr<const MarkedFd> NeededDescriptor() override {
    return {has_events_, &has_events_->marked_fd()};
  }
  void OnPushed() override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex());
  void OnEmptied() override { has_events_->Lower(); }
  void CloseDescriptors() override { has_events_ = nullptr; }

  std::shared_ptr<EventFlag> has_events_;
  std::function<void()> wake_;  // If set, it replaces the descriptor.
};

// Where the result of a call goes.
class Receiver {
 public:
  Receiver(std::shared_ptr<Queue> queue, std::uint64_t tag) : queue_(std::move(queue)), tag_(tag) {}

  const std::shared_ptr<Queue>& queue() const { return queue_; }
  std::uint64_t tag() const { return tag_; }

  // Makes sure that some thread runs `loop` until Finish(): the queue's reader, or the client's.
  void Begin(detail::IoLoop& loop, detail::IoLoop::Kind kind);
  // These push HOLDFAST_EVENT_DONE, with the call's tag. One of them must be called once after
  // Begin(), in a handler of the loop.
  void Finish(absl::Status status) const { Finish(Event{.status = std::move(status)}); }
  void Finish(Event event) const;

 private:
  std::shared_ptr<Queue> queue_;
  std::uint64_t tag_;
  detail::IoLoop* staying_loop_ = nullptr;  // Set if the client's thread stays for this call.
};

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_QUEUE_H_
