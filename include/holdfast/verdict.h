// Who holds a lock, judged from the keys on all nodes.
#ifndef HOLDFAST_VERDICT_H_
#define HOLDFAST_VERDICT_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/detail/standard.h"

namespace holdfast {

// Use a verdict only for diagnosis, because the lock may have changed since. A verdict contains no
// release token.
struct LockVerdict {
  enum class State {
    kFree,     // A quorum of nodes has no key. Others may have keys of an attempt or a lost lock.
    kHeld,     // A quorum has the same grant: exclusive, or of at least one reader or permit.
    kForeign,  // A quorum has a key of another program, which counts as held.
    kSplit,    // Nobody holds the lock, but too few nodes are free.
    kUnknown,  // The answer depends on the silent nodes.
  };

  // The keys of one exclusive grant, of all readers, of all permits, or of all other programs.
  struct Claim {
    enum class Kind { kExclusive, kReaders, kPermits, kForeign };
    Kind kind = Kind::kExclusive;
    std::string owner = {};  // kExclusive: its `ClientOptions::owner`. kForeign: the Redis type.
    int nodes = 0;           // How many nodes have such a key.
    std::uint64_t id = 0;    // kExclusive: tells grants apart, within this process.
    // Bit i is set if the i-th node has such a key, in the order of `Inspection::nodes`.
    std::uint32_t node_mask = 0;
    // The time until all these keys have expired. nullopt if they never do.
    std::optional<std::chrono::milliseconds> remaining = {};
    bool is_kept = false;  // kExclusive: it was requested with `AcquireOptions::keep_for`.
  };

  // One reader or permit.
  struct Lease {
    std::string owner = {};
    int slot = 0;  // As Lock::slot.
    std::chrono::milliseconds remaining{0};
    std::uint64_t id = 0;        // As Claim::id.
    bool without_spare = false;  // As LockVerdict::without_spare, for this holder.
  };

  std::string name = {};
  State state = State::kUnknown;
  // kHeld: the `ClientOptions::owner` of the holder, or a text for people such as "3 readers".
  std::string holder = {};
  // kHeld: the holder's wall clock at the grant; for readers and permits, at the oldest grant.
  // nullopt if unknown, as without fencing. It is derived from the fencing token, so another client
  // whose clock is fast can make it too late.
  std::optional<std::chrono::sys_time<std::chrono::microseconds>> since = {};
  // kHeld, kForeign: the time until fewer than a quorum of the keys are left. Otherwise the time
  // until all keys have expired. nullopt if the keys never expire.
  std::optional<std::chrono::milliseconds> remaining = {};
  std::uint64_t fence = 0;  // Of an exclusive holder; 0 if unknown.

  // The readers or permits that a quorum of nodes has. Above 100 holders, `holders` is the highest
  // count that a quorum reports, and `leases` has only some of them, or none.
  int holders = 0;
  int max_holders = 0;  // The number of permits; 0 for readers. Inspect also sets it for kFree.
  std::vector<Lease> leases = {};  // By slot and owner.

  // The basis of the verdict.
  std::vector<Claim> claims = {};  // Empty if no node has a key.
  int nodes = 0;                   // All nodes that vote on this name.
  int free_nodes = 0;
  // Nodes that did not answer, or that have no key but do not vote, and so may have lost the key.
  int silent_nodes = 0;

  // kHeld: the holder, or at least one reader or permit, would lose the lock if one more server
  // stopped. Only nodes that answer and have the holder's key count. Always false if even a lock
  // on all nodes would be lost, as with a single server.
  bool without_spare = false;

  // Set by Inspect and ListLocks: the largest `NodeView::queue_length`.
  int queue_length = 0;

  // kHeld, with `AcquireOptions::keep_for`: when the lock expires, by this host's clock. While a
  // holder extends the lock beyond its kept time, this is the end of that extension.
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> kept_until = {};

  // Set for a kept lock by Inspect and PrepareBreak: the owner of the worker that has taken the
  // lock over with its release token (`Client::TakeOver`), if there is one.
  std::optional<std::string> worker = {};
  // The nodes do not tell whether there is a worker, as when the ACL denies the takeover lock.
  bool is_worker_unknown = false;
  // Set by ListLocks for a takeover lock, "holdfast:takeover:...": the name of the lock that its
  // holder works under, or one of its names. Empty if that lock has ended, or cannot be read.
  std::string takeover_of = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_VERDICT_H_
