#include "net/io_loop.h"

#include <sched.h>

#include <algorithm>
#include <asio/post.hpp>
#include <chrono>
#include <exception>
#include <iterator>
#include <string>
#include <utility>

#include "base/assert.h"
#include "net/loss_watch.h"
#include "net/system.h"

namespace holdfast::detail {
namespace {

// The thread runs the loop after this time without a call, or after twice this time at most.
constexpr std::chrono::milliseconds kPause{1};

// How long new calls wait for a woken caller that does not get a processor.
constexpr std::chrono::milliseconds kLongestHold{1};
// Two callers are usually the last and the next holder of one lock, which must not wait.
constexpr int kLeastBatch = 3;

// A call takes a round trip, and often waits for the one before.
constexpr std::chrono::microseconds kCallWindow{500};
// From waking callers until they call again.
constexpr std::chrono::microseconds kCallerWindow{150};

struct Polled {
  bool ready = false;
  // The start and end of the last yield. A long yield is always the last, because the time is up.
  core::TimePoint yielded;
  core::TimePoint resumed;
};

// Calls `ready()` until it returns true, or until `end`. Yields the processor between the calls.
template <class Ready>
Polled PollUntil(core::TimePoint end, const Ready& ready) {
  Polled polled;
  polled.resumed = net::Now();
  polled.yielded = polled.resumed;
  while (polled.resumed < end) {
    polled.ready = ready();
    if (polled.ready) break;
    sched_yield();
    polled.yielded = polled.resumed;
    polled.resumed = net::Now();
  }
  return polled;
}

}  // namespace

IoLoop::IoLoop(bool busy_poll)
    : release_waits_(busy_poll ? kCallWindow : core::nanoseconds(0)),
      other_waits_(release_waits_),
      caller_waits_(busy_poll ? kCallerWindow : core::nanoseconds(0)) {}

void IoLoop::AwaitAnswer(Call& call, Kind kind, Start start) noexcept {
  std::unique_lock lock(mutex_);
  Enqueue(kind, std::move(start));
  if (driver_ == Driver::kNobody) {
    DriveAsCaller(call, lock);
    return;
  }
  AwaitWakeUp(call, kind == Kind::kRelease ? release_waits_ : other_waits_, lock);
  --waking_callers_;
  if (waking_callers_ > 0) return;
  StopHoldingBack();
  if (start_posted_) is_turn_requested_ = true;
  if (IsThreadNeeded()) wake_thread_.notify_one();
}

void IoLoop::AwaitWakeUp(Call& call, net::BusyPoll& history, std::unique_lock<std::mutex>& lock) {
  call.waits_ = true;
  ++waiting_callers_;
  const core::TimePoint start = net::Now();
  // Fewer callers are never held back, and share their requests only if they sleep.
  const core::TimePoint end =
      waiting_callers_ + waking_callers_ >= kLeastBatch ? history.PollUntil(start) : start;
  call.polls_ = start < end;
  lock.unlock();
  const Polled polled = PollUntil(end, [&call] { return sem_trywait(&call.wake_up_) == 0; });
  while (!polled.ready && sem_wait(&call.wake_up_) != 0) continue;  // Interrupted by a signal.
  lock.lock();
  history.OnYield(polled.yielded, polled.resumed);
  history.OnWait(start, net::Now());
}

void IoLoop::ReleaseWithNext(Start start) noexcept {
  const std::lock_guard lock(mutex_);
  Enqueue(Kind::kRelease, std::move(start));
}

void IoLoop::Enqueue(Kind kind, Start start) {
  if (kind == Kind::kRelease) {
    queued_releases_.push_back(std::move(start));
  } else {
    queued_others_.push_back(std::move(start));
  }
  if (!holds_back_) PostQueued();
}

void IoLoop::PostQueued() {
  if (queued_releases_.empty() && queued_others_.empty()) return;
  if (start_posted_) return;
  start_posted_ = true;
  asio::post(io_, [this] { StartQueued(); });
}

void IoLoop::StopHoldingBack() {
  holds_back_ = false;
  PostQueued();
}

void IoLoop::StartQueued() {
  core::Assert(starting_.empty(), "handlers of the loop do not nest");
  {
    const std::lock_guard lock(mutex_);
    core::Assert(start_posted_, "StartQueued() runs once for each post");
    start_posted_ = false;
    starting_.swap(queued_releases_);
    for (Start& start : queued_others_) starting_.push_back(std::move(start));
    queued_others_.clear();
  }
  if (woken_at_ != core::kNever) {
    // Callers may work for any time, which says nothing about the host.
    caller_waits_.OnWait(woken_at_, std::min(net::Now(), woken_at_ + kCallerWindow));
    woken_at_ = core::kNever;
  }
  for (Start& start : starting_) start();
  starting_.clear();
}

void IoLoop::WakeAnswered() {
  bool callers_poll = false;
  {
    const std::lock_guard lock(mutex_);
    core::Assert(!answered_.empty(), "WakeAnswered() is posted with the first answer");
    core::Assert(std::ssize(answered_) <= waiting_callers_,
                 "each answered caller counts as waiting");
    core::Assert(waking_callers_ >= 0, "a woken caller resumes once");
    if (holds_back_) {
      core::Assert(waking_callers_ > 0, "calls are held back only for woken callers");
    }
    // A caller that is still missing from an earlier wake-up must not delay every later call.
    const auto now = std::chrono::steady_clock::now();
    if (waking_callers_ == 0) held_until_ = now + kLongestHold;
    to_wake_.swap(answered_);
    const int count = static_cast<int>(to_wake_.size());
    waiting_callers_ -= count;
    waking_callers_ += count;
    thread_may_leave_ = waiting_callers_ == 0 && waking_callers_ == 1 && !thread_stays_;
    holds_back_ = waking_callers_ >= kLeastBatch && now < held_until_;
    if (!holds_back_) PostQueued();
    callers_poll = std::ranges::any_of(to_wake_, &Call::polls_);
  }
  for (Call* const call : to_wake_) sem_post(&call->wake_up_);
  to_wake_.clear();
  woken_at_ = callers_poll ? net::Now() : core::kNever;
}

std::size_t IoLoop::RunOne() {
  if (woken_at_ != core::kNever) {
    const Polled polled =
        PollUntil(caller_waits_.PollUntil(woken_at_), [this] { return io_.poll_one() > 0; });
    caller_waits_.OnYield(polled.yielded, polled.resumed);
    if (polled.ready) return 1;
  }
  if (!holds_back()) return io_.run_one();
  if (io_.run_one_until(held_until_) > 0) return 1;
  const std::lock_guard lock(mutex_);
  StopHoldingBack();
  return 1;
}

void IoLoop::DriveAsCaller(Call& call, std::unique_lock<std::mutex>& lock) {
  driver_ = Driver::kCaller;
  ++calls_driven_;
  lock.unlock();
  while (!call.answered_ && !forked()) RunOne();
  if (forked()) return;  // Another thread may have held the mutex.
  lock.lock();
  StopDriving();
}

void IoLoop::StopDriving() {
  driver_ = Driver::kNobody;
  if (thread_sleeps_ || IsThreadNeeded()) wake_thread_.notify_one();
  thread_sleeps_ = false;
}

void IoLoop::Answer(Call& call) {
  if (forked()) return;
  if constexpr (core::kAssertions) {
    core::Assert(io_.get_executor().running_in_this_thread(), "a handler of the loop answers");
  }
  const std::lock_guard lock(mutex_);
  core::Assert(!call.answered_, "a call is answered once");
  core::Assert(!ending_, "no call is under way after End()");
  core::Assert(driver_ != Driver::kNobody, "the loop has a driver while it runs");
  if (!call.waits_) core::Assert(driver_ == Driver::kCaller, "a caller waits or drives");
  if (thread_sleeps_) core::Assert(driver_ == Driver::kCaller, "the thread sleeps for a call");
  call.answered_ = true;
  if (!call.waits_) return;
  // Posted, so that the callers of all answers of this turn are woken together.
  if (answered_.empty()) asio::post(io_, [this] { WakeAnswered(); });
  answered_.push_back(&call);
}

void IoLoop::RequestTurn() noexcept {
  if (forked()) return;
  const std::lock_guard lock(mutex_);
  is_turn_requested_ = true;
  if (IsThreadNeeded()) wake_thread_.notify_one();
}

void IoLoop::Stay() noexcept {
  if (forked()) return;
  const std::lock_guard lock(mutex_);
  thread_stays_ = true;
  if (IsThreadNeeded()) wake_thread_.notify_one();
}

void IoLoop::End() noexcept {
  const std::lock_guard lock(mutex_);
  ending_ = true;
  work_.reset();
  wake_thread_.notify_one();
}

void IoLoop::Run() noexcept {
  std::unique_lock lock(mutex_);
  bool waits = true;
  while (!ending_) {
    DriveAsThread(lock, waits);
    waits = AwaitTurnToDrive(lock);
  }
  lock.unlock();
  io_.run();
}

// Returns whether the thread should wait for events in the loop. After a RequestTurn() it only runs
// what is ready now, so that the next call finds the loop free.
bool IoLoop::AwaitTurnToDrive(std::unique_lock<std::mutex>& lock) {
  const bool calls_have_paused = AwaitPause(lock);
  return calls_have_paused || waiting_callers_ > 0 || thread_stays_;
}

// Returns false if the thread is needed before the pause is over.
bool IoLoop::AwaitPause(std::unique_lock<std::mutex>& lock) {
  while (true) {
    const std::uint64_t before = calls_driven_;
    if (wake_thread_.wait_for(lock, kPause, [this] { return IsThreadNeeded(); })) return false;
    if (calls_driven_ != before) continue;
    if (driver_ == Driver::kNobody) return true;
    thread_sleeps_ = true;
    wake_thread_.wait(lock, [this] { return !thread_sleeps_; });
  }
}

bool IoLoop::IsThreadNeeded() const {
  return driver_ == Driver::kNobody &&
         (is_turn_requested_ || waiting_callers_ > 0 || thread_stays_ || ending_);
}

void IoLoop::DriveAsThread(std::unique_lock<std::mutex>& lock, bool waits) {
  driver_ = Driver::kThread;
  is_turn_requested_ = false;
  thread_may_leave_ = false;
  lock.unlock();
  while (!thread_may_leave_) {
    const std::size_t handlers_run = waits ? RunOne() : io_.poll_one();
    if (handlers_run == 0) break;
  }
  lock.lock();
  driver_ = Driver::kNobody;
}

absl::StatusOr<std::shared_ptr<IoThread>> IoThread::Start(bool busy_poll) {
  try {
    return std::make_shared<IoThread>(busy_poll)->NewHandle();
  } catch (const std::exception& error) {
    return absl::ResourceExhaustedError(std::string("no thread for the client: ") + error.what());
  }
}

IoThread::IoThread(bool busy_poll)
    : loop_(std::make_shared<IoLoop>(busy_poll)),
      thread_(std::make_unique<std::thread>(
          net::StartThread("holdfast-io", [loop = loop_] { loop->Run(); }))) {}

IoThread::~IoThread() {
  if (loop_->forked()) {
    // The thread does not exist in the child, and the epoll set belongs to the parent, so both are
    // leaked.
    static_cast<void>(thread_.release());
    static_cast<void>(new std::shared_ptr<IoLoop>(std::move(loop_)));
    return;
  }
  loop_->End();
  // The last lock may be destroyed in a callback on the thread itself. Then the thread ends by
  // itself.
  if (thread_->get_id() == std::this_thread::get_id()) {
    thread_->detach();
  } else {
    thread_->join();
  }
}

std::shared_ptr<IoThread> IoThread::NewHandle() {
  return {this, [self = shared_from_this()](IoThread* thread) { thread->RequestTurn(); }};
}

absl::Status IoThread::CheckCaller() const {
  if (loop_->forked()) return net::ForkedError();
  if (loop_->io().get_executor().running_in_this_thread() || net::LossWatch::IsThisThread()) {
    return absl::FailedPreconditionError("a callback must not wait for its own thread");
  }
  return absl::OkStatus();
}

}  // namespace holdfast::detail
