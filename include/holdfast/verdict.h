// Who holds a lock, judged from its keys on all servers.
#ifndef HOLDFAST_VERDICT_H_
#define HOLDFAST_VERDICT_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/detail/standard.h"

namespace holdfast {

// Who holds a lock, as Inspect and ListLocks conclude from its keys on all servers. Use it only for
// diagnosis, because the lock may have changed since. It contains no release token.
struct LockVerdict {
  // Whether a lock is held, judged by what a quorum (normally a majority) of the servers has.
  enum class State {
    // The lock is free, because a quorum of the servers has no key for it. The other servers may
    // still have keys from an attempt to acquire it, or from a lost lock.
    kFree,
    // The lock is held, because a quorum of the servers has the same exclusive holder, reader or
    // permit.
    kHeld,
    // A quorum of the servers has a key that another program wrote under the lock's name, so the
    // lock counts as held.
    kForeign,
    // Nobody holds the lock, but nobody can acquire it either, because too many servers still have
    // a key for it.
    kSplit,
    // The state cannot be determined, because it depends on servers that did not reply or may have
    // lost the key.
    kUnknown,
  };

  // A summary of the lock's keys that belong together, across all servers. There is one Claim for
  // each exclusive acquisition that has keys, one for all readers, one for all permits, and one for
  // all keys of other programs.
  struct Claim {
    // Who can have written a lock's key.
    enum class Kind {
      kExclusive,  // One caller that holds the lock exclusively, or has tried to acquire it.
      kReaders,    // The holders of a read lock.
      kPermits,    // The holders of a semaphore's permits.
      kForeign     // A program other than Holdfast.
    };

    // Who has written these keys.
    Kind kind = Kind::kExclusive;

    // For kExclusive, the caller's `ClientOptions::owner`. For kForeign, the Redis type of the key.
    std::string owner = {};

    // The number of servers that have one of these keys.
    int nodes = 0;

    // For kExclusive, a number that tells different acquisitions of the lock apart. It can be
    // compared only within this process.
    std::uint64_t id = 0;

    // The servers that have one of these keys. Bit i stands for entry i of `Inspection::nodes`.
    std::uint32_t node_mask = 0;

    // The time until all these keys have expired, or nullopt if they never expire.
    std::optional<std::chrono::milliseconds> remaining = {};

    // For kExclusive, whether the caller requested the lock with `AcquireOptions::keep_for`.
    bool is_kept = false;
  };

  // One holder of a read lock or of a semaphore's permit.
  struct Lease {
    // The holder's `ClientOptions::owner`.
    std::string owner = {};

    // The number of the holder's permit, starting at 1, or 0 for a reader.
    int slot = 0;

    // The time until this holder's lock expires, unless it is extended.
    std::chrono::milliseconds remaining{0};

    // A number that tells holders apart. It can be compared only within this process.
    std::uint64_t id = 0;

    // Whether this holder would lose the lock if one more server stopped. See
    // `LockVerdict::without_spare`.
    bool without_spare = false;
  };

  // The lock's name, without the key prefix.
  std::string name = {};

  // Whether the lock is free or held. It determines which of the other fields are set.
  State state = State::kUnknown;

  // For kHeld, the holder's `ClientOptions::owner`, or a description such as "3 readers".
  std::string holder = {};

  // For kHeld, when the lock was acquired, by the holder's clock. With several readers or permits,
  // it is the time of the oldest one. It is derived from the fencing token, so it is nullopt
  // without fencing, and can be too late if another client's clock is ahead.
  std::optional<std::chrono::sys_time<std::chrono::microseconds>> since = {};

  // The time until the lock expires unless it is extended, or nullopt if its keys never expire. For
  // kHeld and kForeign, the lock expires when fewer than a quorum of the servers have its key. In
  // the other states, this is the time until all its keys have expired.
  std::optional<std::chrono::milliseconds> remaining = {};

  // The fencing token of an exclusive holder, or 0 if it is unknown.
  std::uint64_t fence = 0;

  // The number of readers or permits that hold the lock on a quorum of the servers. Above 100
  // holders, it is the highest count that a quorum reports.
  int holders = 0;

  // The number of permits of a semaphore, or 0 for a read lock. Inspect also sets it for a
  // semaphore that is free.
  int max_holders = 0;

  // The readers or permits that hold the lock, sorted by slot and owner. Above 100 holders, the
  // list has only some of them, or none.
  std::vector<Lease> leases = {};

  // The keys that were found on the servers, grouped by who wrote them. The verdict is based on
  // them. The list is empty if no server has a key.
  std::vector<Claim> claims = {};

  // The number of servers that take part in granting this lock. On a cluster, it counts seats.
  int nodes = 0;

  // The number of servers that can grant locks and have no key for this lock.
  int free_nodes = 0;

  // The number of servers that cannot tell whether the lock is held. They did not reply, or they
  // have no key but are not granting locks, and so may have lost the key.
  int silent_nodes = 0;

  // For kHeld, whether the holder would lose the lock if one more server stopped. With readers or
  // permits, it is true if at least one of them would. Only servers that reply and have the
  // holder's key count. It is always false if no lock could survive the loss of a server, as with a
  // single server.
  bool without_spare = false;

  // The number of callers that wait for the lock, which is the largest `NodeView::queue_length` of
  // all servers. Only Inspect and ListLocks set it.
  int queue_length = 0;

  // When a held lock that was acquired with `AcquireOptions::keep_for` expires, by this host's
  // clock. While the holder extends the lock beyond that time, this is the end of the extension.
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> kept_until = {};

  // The owner of the worker that has taken the lock over with its release token
  // (`Client::TakeOver`), if there is one. Only Inspect and PrepareBreak set it, and only for a
  // lock with `AcquireOptions::keep_for`.
  std::optional<std::string> worker = {};

  // Whether `worker` could not be determined, for example because the ACL denies access to the key
  // that records the worker.
  bool is_worker_unknown = false;

  // If this is a helper lock named "holdfast:takeover:...", the name of the lock that was taken
  // over, or one of its names. `Client::TakeOver` holds such a helper lock to keep other workers
  // out. Only ListLocks sets this field. It is empty if the lock that was taken over has ended, or
  // cannot be read.
  std::string takeover_of = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_VERDICT_H_
