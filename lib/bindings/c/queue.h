// The events of the C interface, on their way from a client's thread to the program.
#ifndef HOLDFAST_BINDINGS_C_QUEUE_H_
#define HOLDFAST_BINDINGS_C_QUEUE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "holdfast/c.h"
#include "net/clock.h"
#include "net/system.h"

namespace holdfast::c {

struct Event {
  holdfast_event_type type = HOLDFAST_EVENT_NONE;
  std::uint64_t tag = 0;
  absl::Status status = {};
  // If set, decides the status when the program takes the event.
  std::function<absl::Status()> on_take = {};
};

// Any thread may call the members.
class Queue {
 public:
  static absl::StatusOr<std::shared_ptr<Queue>> Create();
  explicit Queue(net::UniqueFd fd) : fd_(std::move(fd)) {}

  int fd() const { return fd_.get(); }
  // Returns false if the queue is closed.
  bool Push(Event event);
  // See holdfast_queue_next.
  absl::StatusOr<Event> Next(int timeout_ms);
  // Discards present and future events. Closes the descriptor at once, because locks keep the queue
  // alive.
  void Close();

 private:
  bool forked() const { return net::ForkGeneration() != fork_generation_; }
  Event Pop();

  const int fork_generation_ = net::ForkGeneration();
  std::mutex mutex_;
  net::UniqueFd fd_;  // An eventfd that is readable exactly while there are events.
  std::deque<Event> events_;
};

// Where the result of a call goes. Without a queue, the result is discarded.
struct Caller {
  void Tell(holdfast_event_type type, absl::Status status) const {
    if (queue != nullptr) queue->Push({type, tag, std::move(status)});
  }
  bool Notify(const std::string& line) const {
    return queue->Push({HOLDFAST_EVENT_NOTICE, 0, absl::UnknownError(line)});
  }

  std::shared_ptr<Queue> queue;
  std::uint64_t tag = 0;
};

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_QUEUE_H_
