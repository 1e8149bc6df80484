#include "holdfast/detail/thread_hold.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <set>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/errors.h"
#include "lock/core/failure.h"
#include "net/fork.h"

namespace holdfast::detail {
namespace {

// One name of a ThreadHold. A thread can have two holds of one name if it has lost the first lock.
struct HeldName {
  std::uint64_t thread;
  const void* client;
  std::string_view name;
  const ThreadHold* hold = nullptr;

  // A null `hold` comes first, so a search for it finds all holds of the name.
  auto operator<=>(const HeldName&) const = default;
};

struct HeldNames {
  CheckedMutex mutex;
  std::set<HeldName> names ABSL_GUARDED_BY(mutex);
};

// A forked child starts with none, because the locks remain its parent's.
HeldNames& HeldNamesOfProcess() {
  static net::PerProcess<HeldNames> held;
  return held.Get([] { return HeldNames(); });
}

// Unlike a std::thread::id, this number is not used again after its thread has ended.
std::uint64_t NumberOfThisThread() {
  static std::atomic<std::uint64_t> last_number = 0;
  thread_local const std::uint64_t number = ++last_number;
  return number;
}

bool IsForExclusiveLock(const AcquireOptions& options) {
  const bool may_overlap = options.firing && options.firing->overlap == Overlap::kAllow;
  return !options.shared && options.max_holders == 0 && !may_overlap;
}

}  // namespace

ThreadHold::ThreadHold(const BlockingClient& client, const BlockingLock& lock,
                       const AcquireOptions& options)
    : ThreadHold(&ClientAccess::StateOf(client),
                 IsForExclusiveLock(options) ? lock.names() : std::span<const std::string>(), &lock,
                 /*held=*/nullptr) {}

ThreadHold::ThreadHold(const void* client, std::span<const std::string> names, const Held* held)
    : ThreadHold(client, names, /*lock=*/nullptr, held) {}

ThreadHold::ThreadHold(const void* client, std::span<const std::string> names,
                       const BlockingLock* lock, const Held* held)
    : thread_(NumberOfThisThread()), client_(client), names_(names), lock_(lock), held_(held) {
  // Allocates first, so that std::bad_alloc leaves no name behind.
  std::set<HeldName> added;
  for (const std::string& name : names_) added.insert({thread_, client_, name, this});
  HeldNames& all = HeldNamesOfProcess();
  const MutexLock guard(all.mutex);
  all.names.merge(added);
}

ThreadHold::~ThreadHold() {
  HeldNames& held = HeldNamesOfProcess();
  const MutexLock guard(held.mutex);
  for (const std::string& name : names_) held.names.erase({thread_, client_, name, this});
}

bool ThreadHold::Exists(const BlockingClient& client, const Names& names) {
  return Exists(&ClientAccess::StateOf(client), names.list());
}

bool ThreadHold::Exists(const void* client, std::span<const std::string> names) {
  const std::uint64_t thread = NumberOfThisThread();
  HeldNames& held = HeldNamesOfProcess();
  const MutexLock guard(held.mutex);
  for (const std::string& name : names) {
    for (auto found = held.names.lower_bound({thread, client, name});
         found != held.names.end() && *found == HeldName{thread, client, name, found->hold};
         ++found) {
      if (!found->hold->is_lost()) return true;
    }
  }
  return false;
}

bool ThreadHold::is_lost() const {
  if (lock_ != nullptr) return lock_->valid_for().count() <= 0;
  return held_ != nullptr && held_->valid_for().count() <= 0;
}

bool ThreadHold::is_of_this_thread() const { return thread_ == NumberOfThisThread(); }

absl::StatusOr<BlockingLock> AcquireForThread(const BlockingClient& client, const Names& names,
                                              const AcquireOptions& options,
                                              const std::stop_token& cancel) {
  if (!IsForExclusiveLock(options) || !ThreadHold::Exists(client, names)) {
    return client.Acquire(names, options, cancel);
  }
  // One attempt still reports what takes precedence, such as an invalid option, a closed client or
  // a job that has already run.
  AcquireOptions once = options;
  once.wait = std::min(options.wait, std::chrono::milliseconds(0));
  absl::StatusOr<BlockingLock> lock = client.Acquire(names, once, cancel);
  if (lock.ok()) return lock;
  return BlameOwnHold(names.list(), lock.status());
}

absl::Status BlameOwnHold(std::span<const std::string> names, const absl::Status& error) {
  if (!IsHeldByOther(error) && !IsUndecided(error) && !IsNoQuorum(error)) return error;
  Failure failure = GetFailure(error).value_or(Failure());
  failure.kind = Failure::Kind::kHeld;
  failure.summary =
      "this thread holds the lock already, and would wait for itself; locks are not re-entrant, so "
      "take it only in the outer call";
  failure.votes.clear();
  return core::MakeFailure(core::Joined(names), std::move(failure));
}

}  // namespace holdfast::detail
