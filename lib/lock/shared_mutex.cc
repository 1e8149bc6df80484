#include "holdfast/shared_mutex.h"

#include <optional>
#include <utility>

#include "base/text.h"
#include "lock/mutex_calls.h"

namespace holdfast {
namespace {

absl::Status MisusedSharedMutex(const Names& names, const char* how) {
  return absl::FailedPreconditionError(core::Printable(core::Joined(names.list())) + ": " + how);
}

}  // namespace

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
  while (detail::MayPass(status)) status = ReadWithin(kWaitForever);
  if (!status.ok()) throw LockError(std::move(status));
}

// If the threads shared one lease, they could pass it on for ever while a writer waits.
absl::Status SharedMutex::ReadWithin(std::chrono::milliseconds wait) {
  if (absl::Status status = CheckNotHeld(); !status.ok()) return status;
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
  Note(reader ? detail::ReleaseQuietly(reader.mapped())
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
