// Mutex and SharedMutex: distributed locks with the interfaces of the standard library's mutexes.
//
// The threads that share a Mutex first take its local mutex, so that only one of them at a time
// asks the servers for the lock. The next thread asks as soon as the release has started, so both
// requests share one round trip. A SharedMutex uses a Mutex for writing, and a separate read lock
// for each reading thread.
#include "holdfast/sync/mutex.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <new>
#include <optional>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "base/status.h"
#include "base/text.h"
#include "holdfast/errors.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/shared_mutex.h"
#include "lock/core/failure.h"
#include "lock/lease_term.h"

namespace holdfast {
namespace {

// Whether lock() should try again after this error. IsNoQuorum is not among these errors, because a
// wait without a time limit returns it only if waiting cannot help.
bool IsWorthRetrying(const absl::Status& status) {
  return IsHeldByOther(status) || IsUndecided(status);
}

absl::Status MutexMisuseError(const Names& names, const char* how) {
  return absl::FailedPreconditionError(core::Printable(core::Joined(names.list())) + ": " + how);
}

absl::Status AlreadyLockedError(const Names& names) {
  return MutexMisuseError(
      names, "this thread holds it already, and might wait for itself: unlock it first");
}

}  // namespace

using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::steady_clock;

namespace detail {

bool LocalMutex::try_lock_for(nanoseconds wait) {
  const steady_clock::time_point deadline = steady_clock::now() + wait;
  const detail::MutexLock guard(mutex_);
  while (locked_ && freed_.WaitUntil(mutex_, deadline)) {
  }
  if (locked_) return false;
  locked_ = true;
  return true;
}

void LocalMutex::unlock() {
  // Notifies with the mutex locked, because the next owner may destroy this object as soon as it is
  // unlocked.
  const detail::MutexLock guard(mutex_);
  locked_ = false;
  freed_.NotifyOne();
}

// The results of the calls of one Mutex.
class MutexResults {
 public:
  // These store the result of the calling thread's call, and return it.
  absl::Status Note(absl::Status status) { return Store(std::move(status), failed_lock_); }
  absl::Status NoteUnlock(absl::Status status) { return Store(std::move(status), failed_unlock_); }

  // An unlock and the next thread's lock end at the same moment. Neither result may hide the error
  // of the other call from its thread.
  absl::Status status() const {
    const MutexLock guard(mutex_);
    for (const FailedCall* failed : {&failed_lock_, &failed_unlock_}) {
      if (failed->thread == std::this_thread::get_id()) return failed->error;
    }
    return latest_;
  }

  nanoseconds release_took() const { return release_took_; }
  void set_release_took(nanoseconds time) { release_took_ = time; }

 private:
  struct FailedCall {
    std::thread::id thread;
    absl::Status error;
  };

  absl::Status Store(absl::Status status, FailedCall& last_of_its_kind) {
    const MutexLock guard(mutex_);
    latest_ = status;
    for (FailedCall* failed : {&failed_lock_, &failed_unlock_}) {
      if (failed->thread == std::this_thread::get_id()) *failed = {};
    }
    if (!status.ok()) last_of_its_kind = {std::this_thread::get_id(), status};
    return status;
  }

  mutable CheckedMutex mutex_;  // Also for the failed calls.
  absl::Status latest_ ABSL_GUARDED_BY(mutex_);
  FailedCall failed_lock_;
  FailedCall failed_unlock_;
  std::atomic<nanoseconds> release_took_{milliseconds(1)};
};

milliseconds ToWait(std::chrono::duration<double, std::milli> wait) {
  if (wait >= kWaitForever) return kWaitForever;
  return wait.count() > 0 ? std::chrono::ceil<milliseconds>(wait) : milliseconds(0);
}

}  // namespace detail

namespace {

// try_lock() waits a random time for another thread of this process. The upper limit of that time
// lies between these two values.
constexpr milliseconds kMinTryLockWait{1};
constexpr milliseconds kMaxTryLockWait{100};

absl::Status HeldByOtherThreadError(const Names& names) {
  return core::MakeFailure(
      core::Joined(names.list()),
      {.kind = Failure::Kind::kHeld, .summary = "another thread of this process has the Mutex"});
}

}  // namespace

LockError::LockError(absl::Status status)
    : std::runtime_error(std::string(status.message())), status_(std::move(status)) {}

Mutex::Mutex(BlockingClient client, Names names, MutexOptions options)
    : client_(std::move(client)),
      names_(std::move(names)),
      options_(options),
      results_(std::make_shared<detail::MutexResults>()) {}

void Mutex::lock() {
  absl::Status status = CheckNotHeld();
  if (status.ok()) status = LockWithin(kWaitForever);
  while (IsWorthRetrying(status)) status = LockWithin(kWaitForever);
  if (!status.ok()) throw LockError(std::move(status));
}

absl::Status Mutex::CheckNotHeld() {
  const detail::MutexLock guard(guard_);
  // Even if its lock was lost, this object stays locked until unlock().
  const bool has_locked_this = hold_ && hold_->is_of_this_thread();
  if (!has_locked_this && !detail::ThreadHold::Exists(client_, names_)) return absl::OkStatus();
  return results_->Note(AlreadyLockedError(names_));
}

bool Mutex::try_lock() { return TryLock(milliseconds(0)); }

bool Mutex::TryLock(milliseconds wait) { return LockWithin(wait).ok(); }

absl::Status Mutex::LockWithin(milliseconds wait) {
  const steady_clock::time_point start = steady_clock::now();
  std::unique_lock local_lock(local_, std::try_to_lock);
  const bool is_try_lock = wait.count() == 0;
  absl::Status status = Queue(local_lock, is_try_lock ? Moment() : wait);
  if (status.ok()) {
    const auto waited = std::chrono::floor<milliseconds>(steady_clock::now() - start);
    // A timed call keeps a wait of at least 1 ms. A wait of 0 means a single attempt, which may
    // last for the whole command timeout.
    status = Acquire(is_try_lock ? wait : std::max(wait - waited, milliseconds(1)));
  }
  if (status.ok()) local_lock.release();  // Leaves `local_` locked until unlock().
  return results_->Note(std::move(status));
}

// Waits up to `wait` for the local mutex, unless `turn` owns it already.
absl::Status Mutex::Queue(std::unique_lock<detail::LocalMutex>& turn, nanoseconds wait) {
  if (turn.owns_lock()) return absl::OkStatus();
  RETURN_IF_ERROR(detail::CheckMayBlock(client_));
  if (!turn.try_lock_for(wait)) return HeldByOtherThreadError(names_);
  return absl::OkStatus();
}

// Returns how long try_lock() waits for another thread of this process. In std::lock(), two threads
// that each hold one of two Mutexes release theirs and try the other one. If they kept doing that
// in step, neither would succeed for a long time. So the wait is random, with the clock as the
// source of randomness, and up to a few times as long as the last release took.
nanoseconds Mutex::Moment() const {
  constexpr int kReleasesToWaitFor = 4;
  const nanoseconds max_wait = std::clamp<nanoseconds>(
      kReleasesToWaitFor * results_->release_took(), kMinTryLockWait, kMaxTryLockWait);
  return steady_clock::now().time_since_epoch() % max_wait;
}

absl::Status Mutex::Acquire(milliseconds wait) {
  const AcquireOptions options = {.ttl = options_.ttl, .wait = wait, .max_hold = options_.max_hold};
  ASSIGN_OR_RETURN(BlockingLock lock, client_.Acquire(names_, options));
  const detail::MutexLock guard(guard_);
  lock_.emplace(std::move(lock));
  try {
    hold_.emplace(client_, *lock_, options);
  } catch (const std::bad_alloc&) {
    // Moved out, so that its destructor runs after `guard_` is free.
    lock = *std::exchange(lock_, std::nullopt);
    throw;
  }
  return absl::OkStatus();
}

void Mutex::unlock() noexcept {
  detail::MutexLock guard(guard_);
  if (!lock_) return;
  hold_.reset();
  std::optional<BlockingLock> lock = std::move(lock_);
  lock_.reset();
  guard.unlock();
  // Once `turn` is unlocked, another thread may own this object, and destroy it.
  std::unique_lock turn(local_, std::adopt_lock);
  const std::shared_ptr<detail::MutexResults> results = results_;
  const steady_clock::time_point start = steady_clock::now();
  absl::Status status =
      detail::Finish(*lock, options_.release_in_background, [&turn] { turn.unlock(); });
  // If the release has not started, destroying the lock starts it in the background. That must come
  // before the next thread's request for the lock.
  lock.reset();
  results->set_release_took(steady_clock::now() - start);
  results->NoteUnlock(std::move(status)).IgnoreError();
}

absl::Status Mutex::status() const { return results_->status(); }

std::stop_token Mutex::lost() const {
  const detail::MutexLock guard(guard_);
  return lock_ ? lock_->lost() : detail::StoppedToken();
}

std::uint64_t Mutex::fence() const {
  const detail::MutexLock guard(guard_);
  return lock_ ? lock_->fence() : 0;
}

std::chrono::nanoseconds Mutex::valid_for() const {
  const detail::MutexLock guard(guard_);
  return lock_ ? lock_->valid_for() : std::chrono::nanoseconds(0);
}

SharedMutex::SharedMutex(BlockingClient client, Names names, MutexOptions options)
    : writer_(std::move(client), std::move(names), options) {}

void SharedMutex::lock() {
  if (absl::Status status = CheckNotHeld(); !status.ok()) throw LockError(std::move(status));
  writer_.lock();
  NoteWriter(/*locked=*/true);
}

// If `locked`, records the calling thread as the writer. Returns `locked`.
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
  while (IsWorthRetrying(status)) status = ReadWithin(kWaitForever);
  if (!status.ok()) throw LockError(std::move(status));
}

// Acquires a separate read lock for the calling thread. If the threads shared one, their reads
// could overlap and keep it held forever while a writer waits.
absl::Status SharedMutex::ReadWithin(std::chrono::milliseconds wait) {
  RETURN_IF_ERROR(CheckNotHeld());
  auto lock = writer_.client_.Acquire(writer_.names_, {.ttl = writer_.options_.ttl,
                                                       .wait = wait,
                                                       .max_hold = writer_.options_.max_hold,
                                                       .shared = true});
  if (!lock.ok()) return Note(lock.status());
  AddReader(*std::move(lock));
  return Note(absl::OkStatus());
}

void SharedMutex::unlock_shared() noexcept {
  detail::MutexLock guard(guard_);
  const auto reader = readers_.extract(std::this_thread::get_id());
  guard.unlock();
  if (!reader) {
    Note(MutexMisuseError(writer_.names_, "only a reading thread can call unlock_shared"))
        .IgnoreError();
    return;
  }
  absl::Status status = detail::Finish(reader.mapped(), writer_.options_.release_in_background);
  writer_.results_->NoteUnlock(std::move(status)).IgnoreError();
}

void SharedMutex::unlock_and_lock_shared() {
  if (writing_ != std::this_thread::get_id()) {
    Note(MutexMisuseError(writer_.names_, "only the writing thread can become a reader"))
        .IgnoreError();
    return;
  }
  writing_ = std::thread::id();
  detail::MutexLock guard(writer_.guard_);
  writer_.hold_.reset();
  std::optional<BlockingLock> lock = std::exchange(writer_.lock_, std::nullopt);
  guard.unlock();
  if (!lock) return;
  // This thread has held the local mutex since it became the writer, and unlocks it on return.
  const std::lock_guard local_lock(writer_.local_, std::adopt_lock);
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

// Returns the calling thread's read lock, or null. The pointer stays valid without `guard_`,
// because no other thread removes that lock.
const BlockingLock* SharedMutex::Reader() const {
  const detail::MutexLock guard(guard_);
  const auto found = readers_.find(std::this_thread::get_id());
  return found == readers_.end() ? nullptr : &found->second;
}

absl::Status SharedMutex::CheckNotHeld() {
  if (Reader() == nullptr && writing_ != std::this_thread::get_id()) return absl::OkStatus();
  return Note(AlreadyLockedError(writer_.names_));
}

void SharedMutex::AddReader(BlockingLock lock) {
  const detail::MutexLock guard(guard_);
  readers_.emplace(std::this_thread::get_id(), std::move(lock));
}

// Stores `status` as the result that status() reports, and returns it.
absl::Status SharedMutex::Note(absl::Status status) {
  return writer_.results_->Note(std::move(status));
}

}  // namespace holdfast
