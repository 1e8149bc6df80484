// Tracks one lock across all clients of the benchmark, and detects grants that violate safety.
#ifndef HOLDFAST_CLI_BENCH_CONTEST_H_
#define HOLDFAST_CLI_BENCH_CONTEST_H_

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace holdfast::cli {

// Each slot of permits is checked as a lock of its own. Readers and writers share the slot 0.
class Contest {
 public:
  using Time = std::chrono::nanoseconds;  // Since the start of the run.

  struct Lease {
    int client = 0;
    bool shared = false;
    int slot = 0;
    std::uint64_t fence = 0;
    Time until = {};  // So long the holder may believe that it has the lock.
  };

  // The rivals of a lease are those that must not hold the lock together with it.
  struct Entry {
    bool overlaps = false;     // A rival still has the lock, or there is no such slot.
    bool stale_fence = false;  // The fence is not above those of all earlier rivals.
    bool again = false;        // The same client had this slot last.
    Time let_go = {};          // When the last rival left.
  };

  explicit Contest(int max_holders) : max_holders_(max_holders) {}

  Entry Enter(const Lease& lease, Time now) {
    Slot& slot = slots_[lease.slot];
    Entry entry = {.overlaps = lease.slot < std::min(max_holders_, 1) || lease.slot > max_holders_,
                   .again = std::exchange(slot.last, lease.client) == lease.client};
    const auto meet = [&](const Side& rivals) {
      entry.overlaps |= !rivals.until.empty() && *rivals.until.rbegin() > now;
      entry.stale_fence |= rivals.fence >= lease.fence;
      entry.let_go = std::max(entry.let_go, rivals.let_go);
    };
    meet(slot.writers);
    if (!lease.shared) meet(slot.readers);
    Side& own = SideOf(lease);
    own.until.insert(lease.until);
    own.fence = std::max(own.fence, lease.fence);
    return entry;
  }

  void Extend(Lease& lease, Time until) {
    Forget(lease);
    lease.until = until;
    SideOf(lease).until.insert(until);
  }

  void Leave(const Lease& lease, Time now) {
    Forget(lease);
    SideOf(lease).let_go = now;
  }

 private:
  struct Side {
    std::multiset<Time> until;
    std::uint64_t fence = 0;
    Time let_go = {};
  };
  struct Slot {
    Side readers;
    Side writers;
    int last = -1;
  };

  Side& SideOf(const Lease& lease) {
    Slot& slot = slots_[lease.slot];
    return lease.shared ? slot.readers : slot.writers;
  }

  void Forget(const Lease& lease) {
    Side& own = SideOf(lease);
    if (const auto it = own.until.find(lease.until); it != own.until.end()) own.until.erase(it);
  }

  int max_holders_;
  std::map<int, Slot> slots_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_CONTEST_H_
