// Mutex and SharedMutex.
#include "holdfast/mutex.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "base/status.h"
#include "base/text.h"
#include "holdfast/blocking.h"
#include "holdfast/errors.h"
#include "holdfast/shared_mutex.h"
#include "lock/core/failure.h"

namespace holdfast {
namespace {

// Whether waiting longer may help. An endless wait ends with IsNoQuorum only if it is hopeless.
bool MayPass(const absl::Status& status) { return IsHeldByOther(status) || IsUndecided(status); }

absl::Status MisusedSharedMutex(const Names& names, const char* how) {
  return absl::FailedPreconditionError(core::Printable(core::Joined(names.list())) + ": " + how);
}

}  // namespace

using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::steady_clock;

namespace detail {

bool LocalMutex::try_lock_for(nanoseconds wait) {
  std::unique_lock guard(mutex_);
  if (!freed_.wait_for(guard, wait, [this] { return !locked_; })) return false;
  locked_ = true;
  return true;
}

void LocalMutex::unlock() {
  // Notifies with the mutex locked, because the next owner may destroy this object as soon as it is
  // unlocked.
  const std::lock_guard guard(mutex_);
  locked_ = false;
  freed_.notify_one();
}

milliseconds ToWait(std::chrono::duration<double, std::milli> wait) {
  if (wait >= kWaitForever) return kWaitForever;
  return wait.count() > 0 ? std::chrono::ceil<milliseconds>(wait) : milliseconds(0);
}

}  // namespace detail

namespace {

// Bounds of the time that try_lock() waits for another thread.
constexpr milliseconds kShortest{1}, kLongest{100};

absl::Status HeldByAThread(const Names& names) {
  return core::MakeFailure(
      core::Joined(names.list()),
      {.kind = Failure::Kind::kHeld, .summary = "another thread of this process has the Mutex"});
}

}  // namespace

LockError::LockError(absl::Status status)
    : std::runtime_error(std::string(status.message())), status_(std::move(status)) {}

Mutex::Mutex(BlockingClient client, Names names, MutexOptions options)
    : client_(std::move(client)), names_(std::move(names)), options_(options) {}

void Mutex::lock() {
  absl::Status status = LockWithin(kWaitForever);
  while (MayPass(status)) status = LockWithin(kWaitForever);
  if (!status.ok()) throw LockError(std::move(status));
}

bool Mutex::try_lock() { return TryLock(milliseconds(0)); }

bool Mutex::TryLock(milliseconds wait) { return LockWithin(wait).ok(); }

absl::Status Mutex::LockWithin(milliseconds wait) {
  const steady_clock::time_point start = steady_clock::now();
  std::unique_lock turn(local_, std::try_to_lock);
  absl::Status status = Queue(turn, wait.count() == 0 ? Moment() : wait);
  if (status.ok()) {
    const auto waited = std::chrono::floor<milliseconds>(steady_clock::now() - start);
    // At least 1 ms, because 0 would allow the attempt to last for the whole command timeout.
    status = Acquire(wait.count() == 0 ? wait : std::max(wait - waited, milliseconds(1)));
  }
  if (status.ok()) turn.release();  // Stays locked until unlock().
  const std::lock_guard guard(guard_);
  status_ = status;
  return status;
}

absl::Status Mutex::Queue(std::unique_lock<detail::LocalMutex>& turn, nanoseconds wait) {
  if (turn.owns_lock()) return absl::OkStatus();
  // GetStats() fails in a callback of the client and in a forked child, where the Mutex might never
  // be unlocked.
  RETURN_IF_ERROR(client_.GetStats().status());
  return turn.try_lock_for(wait) ? absl::OkStatus() : HeldByAThread(names_);
}

// Returns how long try_lock() waits for another thread. In std::lock, two threads that each have
// one of two Mutexes release theirs and try the other one. If both always did that at the same
// time, it would go on for long. So the time is random, taken from the clock, and up to four times
// as long as the last release.
nanoseconds Mutex::Moment() const {
  const std::lock_guard guard(guard_);
  const nanoseconds most = std::clamp<nanoseconds>(4 * release_took_, kShortest, kLongest);
  return steady_clock::now().time_since_epoch() % most;
}

absl::Status Mutex::Acquire(milliseconds wait) {
  ASSIGN_OR_RETURN(BlockingLock lock, client_.Acquire(names_, {.ttl = options_.ttl,
                                                               .wait = wait,
                                                               .auto_extend = true,
                                                               .max_hold = options_.max_hold}));
  const std::lock_guard guard(guard_);
  lock_.emplace(std::move(lock));
  return absl::OkStatus();
}

void Mutex::unlock() noexcept {
  std::unique_lock guard(guard_);
  if (!lock_) return;
  std::optional<BlockingLock> lock = std::move(lock_);
  lock_.reset();
  guard.unlock();
  const steady_clock::time_point start = steady_clock::now();
  absl::Status status = detail::Finish(*lock, options_.release_in_background);
  lock.reset();  // A background release must start before the next thread's acquire.
  guard.lock();
  release_took_ = steady_clock::now() - start;
  status_ = std::move(status);
  guard.unlock();
  local_.unlock();
}

absl::Status Mutex::status() const {
  const std::lock_guard guard(guard_);
  return status_;
}

std::stop_token Mutex::lost() const {
  const std::lock_guard guard(guard_);
  if (lock_) return lock_->lost();
  std::stop_source fired;
  fired.request_stop();
  return fired.get_token();
}

std::uint64_t Mutex::fence() const {
  const std::lock_guard guard(guard_);
  return lock_ ? lock_->fence() : 0;
}

std::chrono::nanoseconds Mutex::valid_for() const {
  const std::lock_guard guard(guard_);
  return lock_ ? lock_->valid_for() : std::chrono::nanoseconds(0);
}

SharedMutex::SharedMutex(BlockingClient client, Names names, MutexOptions options)
    : writer_(std::move(client), std::move(names), options) {}

void SharedMutex::lock() {
  if (absl::Status status = CheckNotHeld(); !status.ok()) throw LockError(std::move(status));
  writer_.lock();
  NoteWriter(true);
}

bool SharedMutex::NoteWriter(bool locked) {
  if (locked) writing_ = std::this_thread::get_id();
  return locked;
}

void SharedMutex::unlock() noexcept {
  writing_ = std::thread::id();
  writer_.unlock();
}

void SharedMutex::lock_shared() {
  absl::Status status = ReadWithin(kWaitForever);
  while (MayPass(status)) status = ReadWithin(kWaitForever);
  if (!status.ok()) throw LockError(std::move(status));
}

// If the threads shared one lease, they could pass it on for ever while a writer waits.
absl::Status SharedMutex::ReadWithin(std::chrono::milliseconds wait) {
  RETURN_IF_ERROR(CheckNotHeld());
  auto lock = writer_.client_.Acquire(writer_.names_, {.ttl = writer_.options_.ttl,
                                                       .wait = wait,
                                                       .auto_extend = true,
                                                       .max_hold = writer_.options_.max_hold,
                                                       .shared = true});
  if (!lock.ok()) return Note(lock.status());
  AddReader(*std::move(lock));
  return Note(absl::OkStatus());
}

void SharedMutex::unlock_shared() noexcept {
  std::unique_lock guard(guard_);
  const auto reader = readers_.extract(std::this_thread::get_id());
  guard.unlock();
  Note(reader ? detail::Finish(reader.mapped(), writer_.options_.release_in_background)
              : MisusedSharedMutex(writer_.names_, "only a reading thread can call unlock_shared"))
      .IgnoreError();
}

void SharedMutex::unlock_and_lock_shared() {
  if (writing_ != std::this_thread::get_id()) {
    return Note(MisusedSharedMutex(writer_.names_, "only the writing thread can become a reader"))
        .IgnoreError();
  }
  writing_ = std::thread::id();
  std::unique_lock guard(writer_.guard_);
  std::optional<BlockingLock> lock = std::exchange(writer_.lock_, std::nullopt);
  guard.unlock();
  if (!lock) return;
  const std::lock_guard turn(writer_.local_, std::adopt_lock);
  Note(lock->Downgrade()).IgnoreError();
  AddReader(*std::move(lock));
}

std::stop_token SharedMutex::lost() const {
  const BlockingLock* const reader = Reader();
  return reader != nullptr ? reader->lost() : writer_.lost();
}

std::uint64_t SharedMutex::fence() const {
  const BlockingLock* const reader = Reader();
  return reader != nullptr ? reader->fence() : writer_.fence();
}

std::chrono::nanoseconds SharedMutex::valid_for() const {
  const BlockingLock* const reader = Reader();
  return reader != nullptr ? reader->valid_for() : writer_.valid_for();
}

// Returns the lease of the calling thread, or null. No other thread removes that lease.
const BlockingLock* SharedMutex::Reader() const {
  const std::lock_guard guard(guard_);
  const auto found = readers_.find(std::this_thread::get_id());
  return found == readers_.end() ? nullptr : &found->second;
}

absl::Status SharedMutex::CheckNotHeld() {
  if (Reader() == nullptr && writing_ != std::this_thread::get_id()) return absl::OkStatus();
  return Note(MisusedSharedMutex(
      writer_.names_, "this thread holds it already, and might wait for itself: unlock it first"));
}

void SharedMutex::AddReader(BlockingLock lock) {
  const std::lock_guard guard(guard_);
  readers_.emplace(std::this_thread::get_id(), std::move(lock));
}

absl::Status SharedMutex::Note(absl::Status status) {
  const std::lock_guard guard(writer_.guard_);
  return writer_.status_ = std::move(status);
}

}  // namespace holdfast
