#include "net/io_loop.h"

#include <algorithm>
#include <asio/post.hpp>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "net/poll_set.h"

namespace holdfast::detail {
namespace {

// The thread runs the loop after this time without a call, or after twice this time at most.
constexpr std::chrono::milliseconds kPause{1};

// How long new calls wait for a woken caller that does not get a processor.
constexpr std::chrono::milliseconds kLongestHold{1};
// Two callers are usually the last and the next holder of one lock, which must not wait.
constexpr int kLeastBatch = 3;
// With a longer round trip, holding calls back loses more than their sharing gains.
constexpr std::chrono::microseconds kNearRoundTrip{300};

// After two calls have overlapped, so many must follow each other before the next direct wait.
constexpr int kCallsUntilAlone = 16;
// A visitor with less time makes no direct wait, which can end a tick of the kernel late.
constexpr std::chrono::milliseconds kLeastPatience{4};

// How long a caller polls for its result. That takes a round trip, and often waits for the call
// before.
constexpr std::chrono::microseconds kPollWindowForResult{500};
// How long the loop polls after it has woken callers, because they usually call again.
constexpr std::chrono::microseconds kPollWindowForNextCall{150};

// Other threads may keep posting handlers, and a turn must end all the same.
constexpr int kMostHandlersInTurn = 1'000;

constexpr IoLoop::Clock::time_point kNoDeadline = IoLoop::Clock::time_point::max();

}  // namespace

IoLoop::IoLoop(bool busy_poll)
    : release_waits_(busy_poll ? kPollWindowForResult : core::nanoseconds(0)),
      other_waits_(release_waits_),
      caller_waits_(busy_poll ? kPollWindowForNextCall : core::nanoseconds(0)) {}

void IoLoop::AwaitAnswer(Call& call, Kind kind, Start start) noexcept {
  MutexLock lock(mutex_);
  Enqueue(kind, std::move(start));
  DriveOrWait(call, kind, kNoDeadline, lock);
}

void IoLoop::Submit(Kind kind, Start start) noexcept {
  const MutexLock lock(mutex_);
  Enqueue(kind, std::move(start));
}

bool IoLoop::Visit(Call& call, Kind kind, Clock::time_point deadline) noexcept {
  MutexLock lock(mutex_);
  if (refuses_visitors_) return false;
  ++visitors_;
  if (!call.answered_) DriveOrWait(call, kind, deadline, lock);
  if (forked()) return false;
  OnVisitorLeft();
  call.waits_ = false;
  return call.answered_.exchange(false);
}

void IoLoop::EndVisit(Call& call) {
  const MutexLock lock(mutex_);
  if (call.answered_) return;
  RecordAnswer(call);
  // A visitor that drives notices the end only after a handler.
  const bool may_be_driving = !call.waits_ && driver_ == Driver::kCaller;
  if (may_be_driving && !io_.get_executor().running_in_this_thread()) asio::post(io_, [] {});
}

bool IoLoop::TryTurn(absl::AnyInvocable<void()> on_driver_left,
                     absl::FunctionRef<bool()> has_answers) noexcept {
  MutexLock lock(mutex_);
  if (refuses_visitors_) return false;
  if (driver_ != Driver::kNobody) {
    if (on_driver_left) AskDriverToLeave(std::move(on_driver_left));
    return false;
  }
  ++visitors_;
  StartDriving();
  lock.unlock();
  RunReadyHandlers(has_answers);
  lock.lock();
  StopDriving();
  OnVisitorLeft();
  return true;
}

// A caller that drives leaves by itself, when it has its answer.
void IoLoop::AskDriverToLeave(absl::AnyInvocable<void()> on_driver_left) {
  if (MustThreadStay()) return;
  const bool was_asked_before = !on_driver_left_.empty();
  if (driver_ == Driver::kThread && !was_asked_before) {
    asio::post(io_, [this] { thread_may_leave_ = true; });
  }
  on_driver_left_.push_back(std::move(on_driver_left));
}

void IoLoop::OnVisitorLeft() {
  --visitors_;
  if (refuses_visitors_ && visitors_ == 0) no_visitors_.NotifyAll();
}

void IoLoop::DriveOrWait(Call& call, Kind kind, Clock::time_point deadline, MutexLock& lock) {
  if (driver_ == Driver::kNobody) {
    DriveAsCaller(call, deadline, lock);
    return;
  }
  net::BusyPoll& history = kind == Kind::kRelease ? release_waits_ : other_waits_;
  const bool was_woken = AwaitWakeUp(call, history, deadline);
  if (!was_woken) {
    --waiting_callers_;
    return;
  }
  --waking_callers_;
  if (waking_callers_ > 0) return;
  StopHoldingBack();
  if (start_posted_) is_turn_requested_ = true;
  if (IsThreadNeeded()) wake_thread_.NotifyOne();
}

// Returns false if the call has no answer at the deadline.
bool IoLoop::AwaitWakeUp(Call& call, net::BusyPoll& history, Clock::time_point deadline) {
  call.waits_ = true;
  call.place_ = sleepers_.Enter();
  ++waiting_callers_;
  const int callers = waiting_callers_ + waking_callers_;
  if (callers > 1 || driver_ == Driver::kCaller) calls_until_alone_ = kCallsUntilAlone;
  const core::TimePoint start = net::Now();
  // Fewer callers are never held back, and share their requests only if they sleep.
  const core::TimePoint end = callers >= kLeastBatch ? history.PollUntil(start) : core::kLongAgo;
  call.polls_ = start < end;
  mutex_.unlock();
  const net::Polled polled = net::PollUntil(end, [&call] { return call.place_.is_woken(); });
  const bool was_woken = polled.ready || call.place_.SleepUntil(deadline);
  mutex_.lock();
  if (!was_woken && call.answered_) {
    // The driver has the call in its lists, and is about to wake it.
    mutex_.unlock();
    call.place_.SleepUntil(kNoDeadline);
    mutex_.lock();
  }
  net::Sleepers::Leave(call.place_);
  history.OnYield(polled.yielded, polled.resumed);
  history.OnWait(start, net::Now());
  return call.answered_;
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
  bool is_caller_alone = false;
  bool may_wait_directly = false;
  {
    const MutexLock lock(mutex_);
    core::Assert(start_posted_, "StartQueued() runs once for each post");
    start_posted_ = false;
    starting_.swap(queued_releases_);
    for (Start& start : queued_others_) starting_.push_back(std::move(start));
    queued_others_.clear();
    is_caller_alone = driver_ == Driver::kCaller && waiting_callers_ == 0 && waking_callers_ == 0;
    may_wait_directly =
        is_caller_alone && patient_call_ != nullptr && calls_until_alone_ == 0 && stays_ == 0;
  }
  if (woken_at_ != core::kNever) {
    // Callers may work for any time, which says nothing about the host.
    caller_waits_.OnWait(woken_at_, std::min(net::Now(), woken_at_ + kPollWindowForNextCall));
    woken_at_ = core::kNever;
  }
  const auto start_all = [this] {
    for (Start& start : starting_) start();
    starting_.clear();
  };
  const auto is_wait_over = [this] {
    return patient_call_->answered_ || calls_until_alone_ > 0 || forked();
  };
  if (may_wait_directly) {
    net::PollSet::StartAndAwait(start_all, is_wait_over);
  } else if (is_caller_alone) {
    net::PollSet::StartAndFlush(start_all);
  } else {
    start_all();
  }
}

void IoLoop::WakeAnswered() {
  bool callers_poll = false;
  {
    const MutexLock lock(mutex_);
    core::Assert(!answered_calls_.empty(), "WakeAnswered() is posted with the first answer");
    core::Assert(std::ssize(answered_calls_) <= waiting_callers_,
                 "each answered caller counts as waiting");
    core::Assert(waking_callers_ >= 0, "a woken caller resumes once");
    if (holds_back_) {
      core::Assert(waking_callers_ > 0, "calls are held back only for woken callers");
    }
    // A caller that is still missing from an earlier wake-up must not delay every later call.
    const Clock::time_point now = Clock::now();
    if (waking_callers_ == 0) held_until_ = now + kLongestHold;
    const int count = static_cast<int>(answered_calls_.size());
    waiting_callers_ -= count;
    waking_callers_ += count;
    thread_may_leave_ = waking_callers_ == 1 && !MustThreadStay();
    const bool is_server_near = net::PollSet::LastRoundTrip() < kNearRoundTrip;
    holds_back_ = is_server_near && waking_callers_ >= kLeastBatch && now < held_until_;
    if (!holds_back_) PostQueued();
    callers_poll = std::ranges::any_of(answered_calls_, &Call::polls_);
    for (const Call* const call : answered_calls_) to_wake_.Add(call->place_);
    answered_calls_.clear();
  }
  to_wake_.Wake();
  woken_at_ = callers_poll ? net::Now() : core::kNever;
}

std::size_t IoLoop::RunOne(Clock::time_point deadline) {
  if (woken_at_ != core::kNever) {
    const net::Polled polled =
        net::PollUntil(caller_waits_.PollUntil(woken_at_), [this] { return io_.poll_one() > 0; });
    caller_waits_.OnYield(polled.yielded, polled.resumed);
    if (polled.ready) return 1;
  }
  if (!holds_back()) return deadline == kNoDeadline ? io_.run_one() : io_.run_one_until(deadline);
  if (io_.run_one_until(held_until_) > 0) return 1;
  const MutexLock lock(mutex_);
  StopHoldingBack();
  return 1;
}

void IoLoop::RunReadyHandlers(absl::FunctionRef<bool()> has_answers) {
  net::NoBusyPolling no_polling;  // Polling for a reply would be a wait.
  for (int count = 0; count < kMostHandlersInTurn; ++count) {
    if (io_.poll_one() == 0) return;
    if (has_answers()) return;
  }
  RequestTurn();
}

// Clang cannot follow this: in a forked child, it returns without the mutex.
void IoLoop::DriveAsCaller(Call& call, Clock::time_point deadline,
                           MutexLock& lock) ABSL_NO_THREAD_SAFETY_ANALYSIS {
  StartDriving();
  lock.unlock();
  const bool is_patient = deadline == kNoDeadline || deadline > Clock::now() + kLeastPatience;
  patient_call_ = is_patient ? &call : nullptr;
  while (!call.answered_ && !forked()) {
    const bool has_run_handler = RunOne(deadline) > 0;
    if (!has_run_handler && deadline != kNoDeadline) break;
  }
  patient_call_ = nullptr;
  if (forked()) return;  // Another thread may have held the mutex.
  lock.lock();
  StopDriving();
}

void IoLoop::StartDriving() {
  driver_ = Driver::kCaller;
  ++calls_driven_;
  if (calls_until_alone_ > 0) --calls_until_alone_;
}

void IoLoop::StopDriving() {
  LeaveLoop();
  if (thread_sleeps_ || IsThreadNeeded()) wake_thread_.NotifyOne();
  thread_sleeps_ = false;
}

void IoLoop::LeaveLoop() {
  driver_ = Driver::kNobody;
  for (auto& on_driver_left : on_driver_left_) on_driver_left();
  on_driver_left_.clear();
}

void IoLoop::Answer(Call& call) {
  if (forked()) return;
  if constexpr (core::kAssertions) {
    core::Assert(io_.get_executor().running_in_this_thread(), "a handler of the loop answers");
  }
  const MutexLock lock(mutex_);
  core::Assert(!call.answered_, "a call is answered once");
  core::Assert(!ending_, "no call is under way after End()");
  core::Assert(driver_ != Driver::kNobody, "the loop has a driver while it runs");
  if (!call.waits_) core::Assert(driver_ == Driver::kCaller, "a caller waits or drives");
  if (thread_sleeps_) core::Assert(driver_ == Driver::kCaller, "the thread sleeps for a call");
  RecordAnswer(call);
}

void IoLoop::RecordAnswer(Call& call) {
  call.answered_ = true;
  if (!call.waits_) return;
  // Posted, so that the callers of all answers of this turn are woken together.
  if (answered_calls_.empty()) asio::post(io_, [this] { WakeAnswered(); });
  answered_calls_.push_back(&call);
}

void IoLoop::RequestTurn() noexcept {
  if (forked()) return;
  const MutexLock lock(mutex_);
  is_turn_requested_ = true;
  if (IsThreadNeeded()) wake_thread_.NotifyOne();
}

void IoLoop::Stay() noexcept {
  if (forked()) return;
  const MutexLock lock(mutex_);
  ++stays_;
  if (IsThreadNeeded()) wake_thread_.NotifyOne();
}

void IoLoop::EndStay() noexcept {
  if (forked()) return;
  const MutexLock lock(mutex_);
  --stays_;
}

void IoLoop::End() noexcept {
  MutexLock lock(mutex_);
  refuses_visitors_ = true;
  while (visitors_ > 0) no_visitors_.Wait(mutex_);
  ending_ = true;
  work_.reset();
  wake_thread_.NotifyOne();
}

void IoLoop::Run() noexcept {
  MutexLock lock(mutex_);
  bool waits = true;
  while (!ending_ && !io_.stopped()) {
    DriveAsThread(waits);
    waits = AwaitTurnToDrive();
  }
  lock.unlock();
  io_.run();
}

// Returns whether the thread should wait for events in the loop. After a RequestTurn() it only runs
// what is ready now, so that the next call finds the loop free.
bool IoLoop::AwaitTurnToDrive() {
  const bool calls_have_paused = AwaitPause();
  return calls_have_paused || MustThreadStay();
}

// Returns false if the thread is needed before the pause is over.
bool IoLoop::AwaitPause() {
  while (true) {
    const std::uint64_t before = calls_driven_;
    const auto pause_ends_at = std::chrono::steady_clock::now() + kPause;
    while (!IsThreadNeeded() && wake_thread_.WaitUntil(mutex_, pause_ends_at)) {
    }
    if (IsThreadNeeded()) return false;
    if (calls_driven_ != before) continue;
    if (driver_ == Driver::kNobody) return true;
    thread_sleeps_ = true;
    while (thread_sleeps_) wake_thread_.Wait(mutex_);
  }
}

bool IoLoop::IsThreadNeeded() const {
  return driver_ == Driver::kNobody && (is_turn_requested_ || MustThreadStay() || ending_);
}

void IoLoop::DriveAsThread(bool waits) {
  driver_ = Driver::kThread;
  is_turn_requested_ = false;
  thread_may_leave_ = false;
  mutex_.unlock();
  while (!thread_may_leave_) {
    const std::size_t handlers_run = waits ? RunOne(kNoDeadline) : io_.poll_one();
    if (handlers_run == 0) break;
  }
  mutex_.lock();
  if (!on_driver_left_.empty()) {
    // The requests of the visitor that wants the loop are sent now, because it may be busy.
    mutex_.unlock();
    RunReadyHandlers(/*has_answers=*/[] { return false; });
    mutex_.lock();
  }
  LeaveLoop();
}

}  // namespace holdfast::detail
