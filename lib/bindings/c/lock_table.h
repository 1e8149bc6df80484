// The locks of a C client, by their numbers, and whose each of them is at present.
#ifndef HOLDFAST_BINDINGS_C_LOCK_TABLE_H_
#define HOLDFAST_BINDINGS_C_LOCK_TABLE_H_

#include <chrono>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "bindings/c/queue.h"
#include "holdfast/c.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/lock.h"

namespace holdfast::c {

// Each acquire has an entry, from its start until the program ends its lock.
//
//   from                   to          by
//   (new)                  kWaiting    Add()
//   kWaiting               kGranted    Grant()
//   kGranted               kHeld       TakeGrant(), or Confirm() if it needs confirmation
//   kHeld                  kLost       ReportLosses(), Clear()
//   kHeld, kLost           (removed)   Remove()
//   any                    (removed)   Abandon(), Clear()
//   kGranted               (removed)   DiscardGrant(), AbandonUnconfirmed()
//
// A lock is the program's in kHeld and kLost. Before that, the program has done no work under it.
// To *abandon* such a lock is to release it, so that another caller may run its job. But a lock
// that was taken over by its release token is left on the servers.
//
// Any thread may call the members. They may start operations of a Lock while they hold the mutex,
// because these only queue work for the event loop.
class LockTable {
 public:
  using Clock = std::chrono::steady_clock;

  struct NewCall {
    std::shared_ptr<Queue> queue;
    std::uint64_t tag = 0;
    bool needs_confirmation = false;
    std::chrono::milliseconds max_hold_if_forgotten{0};  // 0 is no limit.
  };

  // `loss` is the first report of a lock's loss, which has the precise reason, or else OK.
  using UseLock = absl::FunctionRef<void(Lock& lock, const absl::Status& loss)>;
  struct RemovedLock {
    Lock lock;
    absl::Status loss;
  };

  // `client_queue` is that of holdfast_open_with, or null.
  explicit LockTable(std::shared_ptr<Queue> client_queue)
      : client_queue_(std::move(client_queue)) {}

  holdfast_lock Add(NewCall call);
  bool Contains(holdfast_lock number);

  // Returns false if the call was abandoned. Its lock is then abandoned too. `confirm_by` applies
  // only if the lock needs confirmation.
  bool Grant(holdfast_lock number, Lock lock, Clock::time_point confirm_by);

  // The program takes the event of the grant. If that is too late, the lock is abandoned.
  enum class Taken { kInTime, kTooLate, kCancelled };
  Taken TakeGrant(holdfast_lock number);
  // The program has freed the queue with that event, so the lock can never become its own.
  void DiscardGrant(holdfast_lock number);
  // See holdfast_confirm.
  bool Confirm(holdfast_lock number, std::shared_ptr<Queue> loss_queue);

  // Calls `use` with a lock of the program. Returns false if it has none with this number.
  bool Use(holdfast_lock number, UseLock use);
  // See holdfast_report_forgotten.
  void LimitForgotten(holdfast_lock number);
  // Removes a lock of the program, and returns it.
  std::optional<RemovedLock> Remove(holdfast_lock number);

  // Removes an entry whose lock, if it has one, was not used. Returns false if there is none.
  bool Abandon(holdfast_lock number);
  // Abandons the grants whose `confirm_by` has passed. Returns the earliest one that has not.
  Clock::time_point AbandonUnconfirmed();
  // Reports the program's locks as lost, finishes them, and abandons the other entries.
  void Clear();

  // Tells the holders of the locks called `name` that are no longer valid.
  void ReportLosses(std::string_view name, std::string_view why);
  // Passes a line for the log to the queue of some entry, or keeps it for the next one.
  void AddNotice(std::string line);

  // A call that ends the lock `name` has no entry, but its queue should get the notices about that
  // end. It does, for as long as the call keeps the result of ExpectEndNotices().
  struct Ending {
    std::string name;
    std::shared_ptr<Queue> queue;
  };
  [[nodiscard]] std::shared_ptr<const Ending> ExpectEndNotices(Ending ending);
  void AddEndNotice(std::string_view name, std::string line);

 private:
  enum class State { kWaiting, kGranted, kHeld, kLost };

  struct Entry {
    bool is_waiting() const { return state == State::kWaiting; }
    bool belongs_to_program() const { return state == State::kHeld || state == State::kLost; }

    State state = State::kWaiting;
    NewCall call;              // From kHeld on, its queue is the one for the loss.
    std::optional<Lock> lock;  // Set in all states but kWaiting.
    absl::Status loss;         // Set in kLost.
    bool is_forgotten = false;
    bool is_grant_taken = false;  // The program has taken the event, but may not have confirmed.
    Clock::time_point confirm_by = Clock::time_point::max();
  };

  Entry* Find(holdfast_lock number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Entry* FindProgramLock(holdfast_lock number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void MarkHeld(holdfast_lock number, Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void MarkLost(holdfast_lock number, Entry& entry, std::string_view why)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Entry Extract(holdfast_lock number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AbandonEntry(holdfast_lock number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  const std::shared_ptr<Queue>& NoticeQueueOf(const Entry& entry) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool DeliverNotices(const Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::shared_ptr<Queue> client_queue_;
  detail::CheckedMutex mutex_;
  holdfast_lock last_number_ ABSL_GUARDED_BY(mutex_) = 0;
  std::unordered_map<holdfast_lock, Entry> entries_ ABSL_GUARDED_BY(mutex_);
  // The entries in kHeld, with the names of their locks. Readers and permits may share a name.
  std::set<std::pair<std::string_view, holdfast_lock>> held_ ABSL_GUARDED_BY(mutex_);
  // The grants that were abandoned for want of a confirmation, until their events are taken.
  std::set<holdfast_lock> overdue_grants_ ABSL_GUARDED_BY(mutex_);
  // They wait for an entry whose queue is open.
  std::deque<std::string> notices_ ABSL_GUARDED_BY(mutex_);
  std::list<std::weak_ptr<const Ending>> endings_ ABSL_GUARDED_BY(mutex_);
  std::vector<Ending> ended_by_close_ ABSL_GUARDED_BY(mutex_);
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_LOCK_TABLE_H_
