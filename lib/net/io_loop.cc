#include "net/io_loop.h"

#include <asio/post.hpp>
#include <chrono>
#include <exception>
#include <string>
#include <utility>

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

}  // namespace

void IoLoop::AwaitAnswer(Call& call, Kind kind, Start start) noexcept {
  std::unique_lock lock(mutex_);
  Enqueue(kind, std::move(start));
  if (driver_ == Driver::kNobody) return Drive(call, lock);
  call.waits_ = true;
  ++waiters_;
  lock.unlock();
  while (sem_wait(&call.told_) != 0) continue;  // Interrupted by a signal.
  lock.lock();
  if (--waking_ > 0) return;
  StopHoldingBack();
  nudged_ = nudged_ || start_posted_;
  if (IsCalledFor()) wake_.notify_one();
}

void IoLoop::ReleaseWithNext(Start start) noexcept {
  const std::lock_guard lock(mutex_);
  Enqueue(Kind::kRelease, std::move(start));
}

void IoLoop::Enqueue(Kind kind, Start start) {
  (kind == Kind::kRelease ? releases_ : others_).push_back(std::move(start));
  if (!holds_back_) PostQueued();
}

void IoLoop::PostQueued() {
  if ((releases_.empty() && others_.empty()) || std::exchange(start_posted_, true)) return;
  asio::post(io_, [this] { StartQueued(); });
}

void IoLoop::StopHoldingBack() {
  holds_back_ = false;
  PostQueued();
}

void IoLoop::StartQueued() {
  {
    const std::lock_guard lock(mutex_);
    start_posted_ = false;
    starting_.swap(releases_);
    for (Start& start : others_) starting_.push_back(std::move(start));
    others_.clear();
  }
  for (Start& start : starting_) start();
  starting_.clear();
}

void IoLoop::WakeAnswered() {
  {
    const std::lock_guard lock(mutex_);
    // A caller that is still missing from an earlier wake-up must not delay every later call.
    const auto now = std::chrono::steady_clock::now();
    if (waking_ == 0) held_until_ = now + kLongestHold;
    to_wake_.swap(answered_);
    const int count = static_cast<int>(to_wake_.size());
    waiters_ -= count;
    waking_ += count;
    served_ = waiters_ == 0 && waking_ == 1 && !stays_;
    holds_back_ = waking_ >= kLeastBatch && now < held_until_;
    if (!holds_back_) PostQueued();
  }
  for (Call* const call : to_wake_) sem_post(&call->told_);
  to_wake_.clear();
}

std::size_t IoLoop::RunOne() {
  if (!holds_back()) return io_.run_one();
  if (io_.run_one_until(held_until_) > 0) return 1;
  const std::lock_guard lock(mutex_);
  StopHoldingBack();
  return 1;
}

void IoLoop::Drive(Call& call, std::unique_lock<std::mutex>& lock) {
  driver_ = Driver::kCaller;
  ++driven_;
  lock.unlock();
  while (!call.answered_ && !forked()) RunOne();
  if (forked()) return;  // Another thread may have held the mutex.
  lock.lock();
  Leave();
}

void IoLoop::Leave() {
  driver_ = Driver::kNobody;
  if (sleeps_ || IsCalledFor()) wake_.notify_one();
  sleeps_ = false;
}

void IoLoop::Answer(Call& call) {
  if (forked()) return;
  const std::lock_guard lock(mutex_);
  call.answered_ = true;
  if (!call.waits_) return;
  // The other answers of this turn come first.
  if (answered_.empty()) asio::post(io_, [this] { WakeAnswered(); });
  answered_.push_back(&call);
}

void IoLoop::Nudge() noexcept {
  if (forked()) return;
  const std::lock_guard lock(mutex_);
  nudged_ = true;
  if (IsCalledFor()) wake_.notify_one();
}

void IoLoop::Stay() noexcept {
  if (forked()) return;
  const std::lock_guard lock(mutex_);
  stays_ = true;
  if (IsCalledFor()) wake_.notify_one();
}

void IoLoop::End() noexcept {
  const std::lock_guard lock(mutex_);
  ending_ = true;
  work_.reset();
  wake_.notify_one();
}

void IoLoop::Run() noexcept {
  std::unique_lock lock(mutex_);
  for (bool waits = true; !ending_; waits = AwaitTurn(lock)) TakeTurn(lock, waits);
  lock.unlock();
  io_.run();
}

// Returns whether the thread should wait for events in the loop. After a Nudge() it only runs what
// is ready now, so that the next call finds the loop free.
bool IoLoop::AwaitTurn(std::unique_lock<std::mutex>& lock) {
  return AwaitPause(lock) || waiters_ > 0 || stays_;
}

// Returns false if the thread is needed before the pause is over.
bool IoLoop::AwaitPause(std::unique_lock<std::mutex>& lock) {
  while (true) {
    const std::uint64_t before = driven_;
    if (wake_.wait_for(lock, kPause, [this] { return IsCalledFor(); })) return false;
    if (driven_ != before) continue;
    if (driver_ == Driver::kNobody) return true;
    sleeps_ = true;
    wake_.wait(lock, [this] { return !sleeps_; });
  }
}

bool IoLoop::IsCalledFor() const {
  return driver_ == Driver::kNobody && (nudged_ || waiters_ > 0 || stays_ || ending_);
}

void IoLoop::TakeTurn(std::unique_lock<std::mutex>& lock, bool waits) {
  driver_ = Driver::kThread;
  nudged_ = false;
  served_ = false;
  lock.unlock();
  const auto step = [this, waits] { return waits ? RunOne() : io_.poll_one(); };
  while (!served_ && step() > 0) continue;
  lock.lock();
  driver_ = Driver::kNobody;
}

absl::StatusOr<std::shared_ptr<IoThread>> IoThread::Start() {
  try {
    return std::make_shared<IoThread>()->NewHandle();
  } catch (const std::exception& error) {
    return absl::ResourceExhaustedError(std::string("no thread for the client: ") + error.what());
  }
}

IoThread::IoThread()
    : thread_(std::make_unique<std::thread>(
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
  return {this, [self = shared_from_this()](IoThread* thread) { thread->Nudge(); }};
}

absl::Status IoThread::CheckCaller() const {
  if (loop_->forked()) return net::ForkedError();
  if (loop_->io().get_executor().running_in_this_thread() || net::LossWatch::IsThisThread()) {
    return absl::FailedPreconditionError("a callback must not wait for its own thread");
  }
  return absl::OkStatus();
}

}  // namespace holdfast::detail
