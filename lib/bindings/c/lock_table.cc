#include "bindings/c/lock_table.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "base/time.h"
#include "bindings/c/errors.h"
#include "lock/core/failure.h"
#include "lock/lock_state.h"
#include "net/stderr_log.h"

namespace holdfast::c {
namespace {

constexpr std::size_t kMostNotices = 32;

bool IsValid(const Lock& lock) { return lock.valid_for().count() > 0; }

}  // namespace

holdfast_lock LockTable::Add(NewCall call) {
  const detail::MutexLock guard(mutex_);
  const holdfast_lock number = ++last_number_;
  Entry& entry = entries_[number];
  entry.call = std::move(call);
  DeliverNotices(entry);
  return number;
}

bool LockTable::Contains(holdfast_lock number) {
  const detail::MutexLock guard(mutex_);
  return entries_.contains(number);
}

LockTable::Entry* LockTable::Find(holdfast_lock number) {
  const auto found = entries_.find(number);
  return found == entries_.end() ? nullptr : &found->second;
}

LockTable::Entry* LockTable::FindProgramLock(holdfast_lock number) {
  Entry* const entry = Find(number);
  return entry != nullptr && entry->belongs_to_program() ? entry : nullptr;
}

// --- From the grant to the program --------------------------------------------------------------

bool LockTable::Grant(holdfast_lock number, Lock lock, Clock::time_point confirm_by) {
  const detail::MutexLock guard(mutex_);
  Entry* const entry = Find(number);
  if (entry == nullptr) {
    lock.NotRun();  // Its destructor then abandons it.
    return false;
  }
  core::Assert(entry->state == State::kWaiting, "a lock is granted once");
  entry->lock = std::move(lock);
  entry->state = State::kGranted;
  if (entry->call.needs_confirmation) entry->confirm_by = confirm_by;
  return true;
}

// A program that was blocked or stopped takes its grant late, and must not enter with a lost lock.
LockTable::Taken LockTable::TakeGrant(holdfast_lock number) {
  const detail::MutexLock guard(mutex_);
  Entry* const entry = Find(number);
  if (entry == nullptr) {
    const bool was_overdue = overdue_grants_.erase(number) > 0;
    return was_overdue ? Taken::kTooLate : Taken::kCancelled;
  }
  entry->is_grant_taken = true;
  if (entry->belongs_to_program()) return Taken::kInTime;  // It was confirmed ahead of its event.
  if (!IsValid(*entry->lock)) {
    AbandonEntry(number);
    return Taken::kTooLate;
  }
  if (!entry->call.needs_confirmation) MarkHeld(number, *entry);
  return Taken::kInTime;
}

void LockTable::DiscardGrant(holdfast_lock number) {
  const detail::MutexLock guard(mutex_);
  overdue_grants_.erase(number);
  const Entry* const entry = Find(number);
  if (entry != nullptr && entry->state == State::kGranted) AbandonEntry(number);
}

bool LockTable::Confirm(holdfast_lock number, std::shared_ptr<Queue> loss_queue) {
  const detail::MutexLock guard(mutex_);
  Entry* const entry = Find(number);
  if (entry == nullptr || entry->is_waiting()) return false;
  const bool is_valid = IsValid(*entry->lock);
  if (entry->state == State::kGranted) {
    if (!is_valid) {
      AbandonEntry(number);
      return false;
    }
    MarkHeld(number, *entry);
  }
  entry->call.queue = std::move(loss_queue);
  return is_valid;
}

void LockTable::MarkHeld(holdfast_lock number, Entry& entry) {
  entry.state = State::kHeld;
  entry.confirm_by = Clock::time_point::max();
  held_.emplace(entry.lock->name(), number);
}

// --- The locks of the program -------------------------------------------------------------------

bool LockTable::Use(holdfast_lock number, UseLock use) {
  const detail::MutexLock guard(mutex_);
  Entry* const entry = FindProgramLock(number);
  if (entry == nullptr) return false;
  use(*entry->lock, entry->loss);
  return true;
}

void LockTable::LimitForgotten(holdfast_lock number) {
  const detail::MutexLock guard(mutex_);
  Entry* const entry = Find(number);
  if (entry == nullptr || entry->state != State::kHeld || entry->is_forgotten) return;
  const std::chrono::milliseconds limit = entry->call.max_hold_if_forgotten;
  if (limit.count() == 0) return;
  entry->is_forgotten = true;
  detail::LockState::LimitHold(*entry->lock, limit);
  NoticeQueueOf(*entry)->PushNotice(
      absl::StrCat("the lock \"", core::Printable(entry->lock->name()),
                   "\" was garbage-collected without having been released, so it ends ",
                   core::FormatDuration(limit),
                   " after it was acquired; keep a reference to it until you release it"));
}

// The client names a lost lock only by its name, which several readers or permits may have.
void LockTable::ReportLosses(std::string_view name, std::string_view why) {
  const detail::MutexLock guard(mutex_);
  auto next = held_.lower_bound({name, 0});
  while (next != held_.end() && next->first == name) {
    const holdfast_lock number = next->second;
    ++next;  // MarkLost() erases the present element.
    Entry& entry = entries_.at(number);
    if (IsValid(*entry.lock)) continue;
    const std::string_view cause =
        entry.is_forgotten ? "it was garbage-collected without having been released" : why;
    const absl::Status loss = LossOf(name, cause);
    const std::string line = absl::StrCat("lost the lock ", loss.message());
    NoticeQueueOf(entry)->Push(
        {.type = HOLDFAST_EVENT_NOTICE, .status = core::Reworded(loss, loss.code(), line)});
    MarkLost(number, entry,
             core::Explanation{std::string(cause), {core::kCheckWorkAfterLoss}}.line());
  }
}

void LockTable::MarkLost(holdfast_lock number, Entry& entry, std::string_view why) {
  const std::string& name = entry.lock->name();
  held_.erase({name, number});
  entry.state = State::kLost;
  entry.loss = LossOf(name, why);
  entry.call.queue->Push(
      {.type = HOLDFAST_EVENT_LOST, .tag = entry.call.tag, .status = entry.loss});
}

// --- Removing entries ---------------------------------------------------------------------------

LockTable::Entry LockTable::Extract(holdfast_lock number) {
  Entry entry = std::move(entries_.extract(number).mapped());
  if (entry.state == State::kHeld) held_.erase({entry.lock->name(), number});
  return entry;
}

std::optional<LockTable::RemovedLock> LockTable::Remove(holdfast_lock number) {
  const detail::MutexLock guard(mutex_);
  if (FindProgramLock(number) == nullptr) return std::nullopt;
  Entry entry = Extract(number);
  return RemovedLock{.lock = *std::move(entry.lock), .loss = std::move(entry.loss)};
}

bool LockTable::Abandon(holdfast_lock number) {
  const detail::MutexLock guard(mutex_);
  if (!entries_.contains(number)) return false;
  AbandonEntry(number);
  return true;
}

void LockTable::AbandonEntry(holdfast_lock number) {
  Entry entry = Extract(number);
  if (entry.lock) entry.lock->NotRun();  // Its destructor then abandons it.
}

// Otherwise a hung program, or a closed event loop, would keep a lock that it cannot release.
LockTable::Clock::time_point LockTable::AbandonUnconfirmed() {
  const detail::MutexLock guard(mutex_);
  const Clock::time_point now = Clock::now();
  Clock::time_point earliest = Clock::time_point::max();
  std::vector<holdfast_lock> overdue;
  for (const auto& [number, entry] : entries_) {
    if (entry.confirm_by <= now) {
      overdue.push_back(number);
    } else {
      earliest = std::min(earliest, entry.confirm_by);
    }
  }
  for (const holdfast_lock number : overdue) {
    if (!entries_.at(number).is_grant_taken) overdue_grants_.insert(number);
    AbandonEntry(number);
  }
  return earliest;
}

void LockTable::Clear() {
  const detail::MutexLock guard(mutex_);
  is_closed_ = true;
  while (!entries_.empty()) {
    const holdfast_lock number = entries_.begin()->first;
    Entry& entry = entries_.begin()->second;
    if (!entry.belongs_to_program()) {
      AbandonEntry(number);
      continue;
    }
    if (entry.state == State::kHeld) MarkLost(number, entry, kClientClosed);
    entry.lock->SetOutcome(kClientClosed);
    if (entry.lock->kept()) ended_by_close_.push_back({entry.lock->name(), NoticeQueueOf(entry)});
    entries_.erase(number);  // The destructor of the lock finishes it.
  }
}

// --- Notices ------------------------------------------------------------------------------------

void LockTable::AddNotice(std::string line) {
  const detail::MutexLock guard(mutex_);
  notices_.push_back(std::move(line));
  // A caller that waits is sure to read its queue soon. A holder is not.
  for (const auto& [number, entry] : entries_) {
    if (entry.is_waiting() && DeliverNotices(entry)) return;
  }
  for (const auto& [number, entry] : entries_) {
    if (!entry.is_waiting() && DeliverNotices(entry)) return;
  }
  if (notices_.size() > kMostNotices) notices_.pop_front();
}

std::shared_ptr<const LockTable::Ending> LockTable::ExpectEndNotices(Ending ending) {
  auto shared = std::make_shared<const Ending>(std::move(ending));
  const detail::MutexLock guard(mutex_);
  // Calls end within a few seconds, so no ended call stays behind the oldest one for long.
  while (!endings_.empty() && endings_.front().expired()) endings_.pop_front();
  endings_.push_back(shared);
  return shared;
}

void LockTable::AddEndNotice(std::string_view name, std::string line) {
  const auto deliver = [&](const Ending& ending) {
    return ending.name == name && ending.queue->PushNotice(line);
  };
  detail::MutexLock guard(mutex_);
  for (const std::weak_ptr<const Ending>& weak : endings_) {
    const std::shared_ptr<const Ending> ending = weak.lock();
    if (ending != nullptr && deliver(*ending)) return;
  }
  if (std::ranges::any_of(ended_by_close_, deliver)) return;
  if (is_closed_) {
    // The lock is that of an abandoned call. Its program is probably exiting, and reads no queue.
    net::LogToStderr(line, net::LogTopic::kFailedRelease);
    return;
  }
  if (client_queue_ != nullptr && client_queue_->PushNotice(line)) return;
  guard.unlock();
  AddNotice(std::move(line));
}

const std::shared_ptr<Queue>& LockTable::NoticeQueueOf(const Entry& entry) const {
  if (entry.is_waiting() || client_queue_ == nullptr) return entry.call.queue;
  return client_queue_;
}

// Returns false if the entry's queue is closed.
bool LockTable::DeliverNotices(const Entry& entry) {
  while (!notices_.empty()) {
    if (!NoticeQueueOf(entry)->PushNotice(notices_.front())) return false;
    notices_.pop_front();
  }
  return true;
}

}  // namespace holdfast::c
