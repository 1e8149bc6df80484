#include "bindings/c/driving_queue.h"

#include <sched.h>
#include <sys/epoll.h>

#include <algorithm>
#include <chrono>

#include "base/assert.h"
#include "net/busy_poll.h"

namespace holdfast::c {
namespace {

using detail::IoLoop;

// A visit delays signals for about this long at most. Few round trips take longer.
constexpr std::chrono::milliseconds kLongestVisit{5};

bool ChangeEpollSet(int set, int operation, int descriptor) {
  epoll_event readable = {};
  readable.events = EPOLLIN;
  return epoll_ctl(set, operation, descriptor, &readable) == 0;
}

}  // namespace

bool DrivingQueue::OnCallStarted(const IoLoop& loop, IoLoop::Kind kind) {
  if (client_.loop.lock().get() != &loop) return false;
  ++unfinished_calls_;
  has_new_calls_ = true;
  last_call_ = kind;
  return true;
}

void DrivingQueue::OnCallFinished() {
  const int unfinished = --unfinished_calls_;
  core::Assert(unfinished >= 0, "a call finishes once, after it was started");
}

void DrivingQueue::OnPushed() {
  switch (reader_) {
    case Reader::kAway:
      if (flag_ != nullptr) flag_->Raise();
      break;
    case Reader::kInTurn:
      break;
    case Reader::kVisiting:
      if (const std::shared_ptr<IoLoop> loop = client_.loop.lock()) loop->EndVisit(visit_);
      break;
    case Reader::kSleeping:
      wake_up_.Signal();
      break;
  }
}

void DrivingQueue::SetReader(Reader where) {
  const detail::MutexLock guard(mutex());
  reader_ = where;
}

// --- A reader that waits ------------------------------------------------------------------------

bool DrivingQueue::AwaitEvent(Clock::time_point deadline) {
  const net::ScopedSignalMask blocked(net::BackgroundSignalMask());
  return AwaitEvent(deadline, blocked);
}

bool DrivingQueue::AwaitEvent(Clock::time_point deadline, const net::ScopedSignalMask& blocked) {
  return Visit(deadline) || Sleep(deadline, blocked);
}

// Returns false if there is no need to wait, because the queue has an event.
bool DrivingQueue::BeginWait(Reader how) {
  const detail::MutexLock guard(mutex());
  if (size() > 0) return false;
  reader_ = how;
  return true;
}

// Returns whether the queue has an event.
bool DrivingQueue::Visit(Clock::time_point deadline) {
  const std::shared_ptr<IoLoop> loop = client_.loop.lock();
  if (loop == nullptr) return false;
  deadline = std::min(deadline, Clock::now() + kLongestVisit);
  // This repeats because the EndVisit() for an earlier event may end a visit at once.
  while (BeginWait(Reader::kVisiting)) {
    const bool was_ended = loop->Visit(visit_, last_call_, deadline);
    SetReader(Reader::kAway);
    if (!was_ended) return false;
  }
  return true;
}

// The client's thread drives meanwhile. The sleeper holds no reference to the loop, so that closing
// the client frees it.
bool DrivingQueue::Sleep(Clock::time_point deadline, const net::ScopedSignalMask& blocked) {
  if (!BeginWait(Reader::kSleeping)) return true;
  if (const std::shared_ptr<IoLoop> loop = client_.loop.lock()) loop->Stay();
  // A signal that came during the visit is handled just before the sleep, and would not end it.
  if (blocked.DelaysHandler()) deadline = Clock::now();
  bool was_woken = false;
  {
    const net::ScopedSignalMask unblocked(blocked.before());
    was_woken = wake_up_.AwaitUntil(deadline) == net::Wakeup::Result::kWoken;
  }
  if (forked()) return false;  // A signal handler has forked.
  if (const std::shared_ptr<IoLoop> loop = client_.loop.lock()) loop->EndStay();
  SetReader(Reader::kAway);
  return was_woken;
}

// --- A reader with an event loop ----------------------------------------------------------------

int DrivingQueue::Descriptor() {
  if (epoll_) return epoll_->get();
  if (forked()) return -1;
  const absl::StatusOr<std::shared_ptr<EventFlag>> flag = EventFlag::New();
  net::UniqueFd epoll(epoll_create1(EPOLL_CLOEXEC));
  if (!flag.ok() || !epoll) return -1;
  if (!ChangeEpollSet(epoll.get(), EPOLL_CTL_ADD, (*flag)->fd())) return -1;
  epoll_.emplace(std::move(epoll));

  const detail::MutexLock guard(mutex());
  flag_ = *flag;
  if (size() > 0) flag_->Raise();
  return epoll_->get();
}

std::size_t DrivingQueue::Drive() {
  if (forked()) return 0;
  const net::ScopedSignalMask blocked(net::BackgroundSignalMask());
  SetReader(Reader::kInTurn);
  if (flag_ != nullptr) flag_->Lower();
  if (const std::shared_ptr<IoLoop> loop = client_.loop.lock()) TryTurn(*loop);

  const detail::MutexLock guard(mutex());
  reader_ = Reader::kAway;
  return size();
}

bool DrivingQueue::HasEvents() {
  const detail::MutexLock guard(mutex());
  return size() > 0;
}

void DrivingQueue::TryTurn(IoLoop& loop) {
  // A reader takes the loop from the client's thread only for calls. Results usually lead to calls,
  // which that thread would send one by one.
  const bool wants_loop = has_new_calls_.exchange(false) || HasEvents();
  absl::AnyInvocable<void()> on_driver_left;
  if (wants_loop && flag_ != nullptr) on_driver_left = [flag = flag_] { flag->Raise(); };
  net::NoBusyPolling no_polling;
  // Without calls, the reader has come for other work, such as the release after a cancellation.
  const bool awaits_results = unfinished_calls_ > 0;
  const auto has_all_results = [&] { return awaits_results && unfinished_calls_ == 0; };
  const bool has_driven = loop.TryTurn(std::move(on_driver_left), has_all_results);
  reply_expected_by_.reset();
  if (no_polling.skipped_until() != core::kLongAgo) {
    reply_expected_by_ = no_polling.skipped_until();
  }
  // While another thread drives, each reply would wake the reader again and again, in vain.
  WatchSockets(has_driven);
}

bool DrivingQueue::ExpectsReply() {
  if (!reply_expected_by_) return false;
  const core::TimePoint now = net::Now();
  if (now < polling_resumes_at_) return false;
  if (now >= *reply_expected_by_) {
    PausePolling(net::kReplyPollWindow);
    return false;
  }
  sched_yield();  // A server on this host may need this processor to reply.
  const core::nanoseconds yielded = net::Now() - now;
  if (yielded < net::kLongYield) return true;
  PausePolling(yielded);
  return false;
}

void DrivingQueue::PausePolling(core::nanoseconds wasted) {
  reply_expected_by_.reset();
  polling_resumes_at_ = net::Now() + net::PauseAfterWaste(wasted);
}

// If this fails, the client's thread reads the replies a moment later.
void DrivingQueue::WatchSockets(bool watches) {
  if (watches == watches_sockets_ || !epoll_) return;
  const std::shared_ptr<const MarkedFd> sockets = client_.sockets.lock();
  if (sockets == nullptr) return;
  const int operation = watches ? EPOLL_CTL_ADD : EPOLL_CTL_DEL;
  if (ChangeEpollSet(epoll_->get(), operation, sockets->get())) watches_sockets_ = watches;
}

void DrivingQueue::CloseDescriptors() {
  epoll_.reset();
  flag_ = nullptr;
}

}  // namespace holdfast::c
