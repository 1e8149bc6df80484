// A queue whose reader runs the client's event loop, so that a call needs no other thread.
#ifndef HOLDFAST_BINDINGS_C_DRIVING_QUEUE_H_
#define HOLDFAST_BINDINGS_C_DRIVING_QUEUE_H_

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "bindings/c/marked_fd.h"
#include "bindings/c/queue.h"
#include "net/io_loop.h"
#include "net/system.h"
#include "net/wakeup.h"

namespace holdfast::c {

// The parts of a client that a driving queue uses. They expire when the client is closed.
struct ClientLoop {
  std::weak_ptr<detail::IoLoop> loop;
  std::weak_ptr<const MarkedFd> sockets;  // Readable while a reply waits to be read.
};

// The reader is a *visitor* of the IoLoop. No lock is extended while a visitor drives the loop but
// does not run. So it drives only within the functions of this class, which run none of the
// program's code, and it blocks signals meanwhile.
//
// A reader that waits first visits the loop for a few milliseconds, which is enough for most
// replies. Then it leaves the loop to the client's thread, and sleeps with its signals unblocked.
//
// A reader with an event loop watches Descriptor() instead, an epoll set of the client's sockets
// and a flag. Other threads raise the flag when they push an event, or have left the loop.
//
// Only one thread at a time may read.
class DrivingQueue final : public Queue {
 public:
  explicit DrivingQueue(ClientLoop client) : client_(std::move(client)) {}

  int Descriptor() override;
  std::size_t Drive() override;
  bool ExpectsReply() override;
  bool OnCallStarted(const detail::IoLoop& loop, detail::IoLoop::Kind kind) override;
  void OnCallFinished() override;

  // Implements Queue::AwaitEvent() for a thread that has `blocked` signals. They are unblocked only
  // while it sleeps.
  bool AwaitEvent(Clock::time_point deadline, const net::ScopedSignalMask& blocked);

 private:
  // Where the reader is, which decides how it learns of a new event.
  enum class Reader {
    kAway,      // It may be watching the descriptor.
    kInTurn,    // It is in Drive(), and will count the events.
    kVisiting,  // It is in IoLoop::Visit().
    kSleeping,  // It waits for `wake_up_`.
  };

  bool AwaitEvent(Clock::time_point deadline) override;
  std::shared_ptr<const MarkedFd> NeededDescriptor() override { return client_.sockets.lock(); }
  void OnPushed() override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex());
  void CloseDescriptors() override;

  bool BeginWait(Reader how);
  void SetReader(Reader where);
  bool Visit(Clock::time_point deadline);
  bool Sleep(Clock::time_point deadline, const net::ScopedSignalMask& blocked);
  bool HasEvents();
  void TryTurn(detail::IoLoop& loop);
  void PausePolling(core::nanoseconds wasted);
  void WatchSockets(bool watches);

  const ClientLoop client_;
  detail::IoLoop::Call visit_;
  net::Wakeup wake_up_;
  // Any thread that starts a call changes these three.
  std::atomic<bool> has_new_calls_ = false;
  std::atomic<detail::IoLoop::Kind> last_call_ = detail::IoLoop::Kind::kOther;
  std::atomic<int> unfinished_calls_ = 0;  // Those for which the reader drives.

  Reader reader_ ABSL_GUARDED_BY(mutex()) = Reader::kAway;
  // The reader changes this with the mutex, and reads it without. Other threads need the mutex.
  std::shared_ptr<EventFlag> flag_;  // Null until Descriptor() is called.

  // Only the reader uses the remaining members.
  std::optional<MarkedFd> epoll_;
  bool watches_sockets_ = false;
  std::optional<core::TimePoint> reply_expected_by_;
  core::TimePoint polling_resumes_at_ = core::kLongAgo;
};

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_DRIVING_QUEUE_H_
