// Who holds a lock, judged from its keys on all servers.
#ifndef HOLDFAST_VERDICT_H_
#define HOLDFAST_VERDICT_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/detail/format.h"
#include "holdfast/detail/standard.h"

namespace holdfast {

// Who holds a lock, as Inspect and ListLocks conclude from the lock's keys on all servers. Use it
// only for diagnosis, because the lock may have changed hands since the keys were read. It is safe
// to log, because it does not contain the release token, the secret that releases the lock.
struct LockVerdict {
  // Whether a lock is held, judged by what a quorum (normally a majority) of the servers has.
  enum class State {
    // The lock is free, because a quorum (normally a majority) of the servers has no key for it.
    // The other servers may still have keys from an attempt to acquire it, or from a lost lock.
    kFree,
    // The lock is held, because a quorum (normally a majority) of the servers agrees on a holder.
    // That is an exclusive holder, a reader, or the holder of a semaphore's permit.
    kHeld,
    // The lock counts as held, because a program other than Holdfast has written a key with the
    // lock's name on a quorum (normally a majority) of the servers.
    kForeign,
    // Nobody holds the lock, but nobody can acquire it yet either. Too many servers still have a
    // key for it, for example from competing attempts of which none got enough servers.
    kSplit,
    // It is unknown whether the lock is held, because too many servers did not reply or may have
    // lost the lock's key.
    kUnknown,
  };

  // One party that has written the lock's key on at least one server, and so holds the lock or has
  // tried to. Each attempt to acquire the lock exclusively is a separate Claim. All readers
  // together are one Claim, and so are all holders of a semaphore's permits, and all programs other
  // than Holdfast.
  struct Claim {
    // The kinds of callers that can write a lock's key in Redis.
    enum class Kind {
      kExclusive,  // One caller that holds the lock exclusively, or has tried to acquire it.
      kReaders,    // The holders of a read lock.
      kPermits,    // The holders of a semaphore's permits.
      kForeign     // A program other than Holdfast.
    };

    // Who has written the lock's key: an exclusive caller, readers, holders of a semaphore's
    // permits, or another program.
    Kind kind = Kind::kExclusive;

    // If `kind` is kExclusive, the name of the client that wrote the key (its
    // `ClientOptions::owner`). If `kind` is kForeign, the writer is unknown, and this is the Redis
    // type of the key instead.
    std::string owner = {};

    // The number of servers on which the lock's key belongs to this caller (or to these readers,
    // permits or other programs).
    int nodes = 0;

    // If `kind` is kExclusive, a number that identifies this acquisition of the lock, so that you
    // can tell whether a later inspection shows the same acquisition. Do not compare numbers from
    // different processes.
    std::uint64_t id = 0;

    // A bit mask of the servers on which the lock's key belongs to this caller (or to these
    // readers, permits or other programs). Bit i stands for entry i of `Inspection::nodes`.
    std::uint32_t node_mask = 0;

    // The time until the lock's key has expired on all servers in `node_mask`, or nullopt if it has
    // no expiry on one of them.
    std::optional<std::chrono::milliseconds> remaining = {};

    // If `kind` is kExclusive, whether the caller requested the lock with
    // `AcquireOptions::keep_for`, so that it stays taken for a fixed time even if the caller exits.
    bool is_kept = false;
  };

  // One holder of a read lock or of a semaphore's permit.
  struct Lease {
    // The name of the client that holds this read lock or permit (its `ClientOptions::owner`).
    std::string owner = {};

    // The number of the holder's permit, starting at 1, or 0 for a reader.
    int slot = 0;

    // The time until this holder's lock expires, unless it is extended.
    std::chrono::milliseconds remaining{0};

    // A number that identifies this holder, even among holders with the same `owner`. Do not
    // compare numbers from different processes.
    std::uint64_t id = 0;

    // Whether this holder would lose the lock if one more server stopped. Only servers that reply
    // and list this holder count. It is always false if no lock could survive the loss of a server,
    // as with a single server.
    bool without_spare = false;
  };

  // The lock's name, without the key prefix.
  std::string name = {};

  // Whether the lock is free or held. It determines which of the other fields are set.
  State state = State::kUnknown;

  // If `state` is kHeld, the name of the client that holds the lock (its `ClientOptions::owner`),
  // or for a shared lock a description such as "3 readers".
  std::string holder = {};

  // If `state` is kHeld, when the lock was acquired, by the holder's clock. With several readers or
  // permits, it is the earliest of their times. The time is derived from the lock's fencing token,
  // so it is nullopt if the holder has turned `ClientOptions::fencing` off. It can be later than
  // the true time if the clock of another client is ahead.
  std::optional<std::chrono::sys_time<std::chrono::microseconds>> since = {};

  // The time until the lock expires unless it is extended, or nullopt if its keys never expire. If
  // `state` is kHeld or kForeign, the lock counts as expired once fewer than a quorum (normally a
  // majority) of the servers have its key. In the other states, this is the time until the key has
  // expired on all servers.
  std::optional<std::chrono::milliseconds> remaining = {};

  // The fencing token of an exclusive holder, or 0 if it is unknown.
  std::uint64_t fence = 0;

  // The number of readers or semaphore permits that hold the lock. A holder counts if a quorum
  // (normally a majority) of the servers lists it. Above 100 holders, only the servers' totals are
  // compared, and this is the highest total that a quorum of them reaches.
  int holders = 0;

  // The number of permits of a semaphore, or 0 for a read lock. Inspect also sets it for a
  // semaphore that is free.
  int max_holders = 0;

  // The readers or permits that hold the lock, sorted by slot and owner. Above 100 holders, the
  // list has only some of them, or none.
  std::vector<Lease> leases = {};

  // The lock's keys that were found on the servers, grouped by who wrote them. This is the evidence
  // from which `state` and `holder` were concluded. The list is empty if no server has a key.
  std::vector<Claim> claims = {};

  // The number of servers that take part in granting this lock. On a single cluster, it is the
  // number of hash slots in which the lock is stored (`ClientOptions::seats`).
  int nodes = 0;

  // The number of servers that can grant locks and have no key for this lock.
  int free_nodes = 0;

  // The number of servers that cannot tell whether the lock is held. A server counts if it did not
  // reply. It also counts if it has no key for the lock but is not granting locks, as after a
  // restart, because it may have lost the key.
  int silent_nodes = 0;

  // If `state` is kHeld, whether the holder would lose the lock if one more server stopped. With
  // several readers or permits, it is true if at least one of them would. Only servers that reply
  // and have the holder's key count. It is always false if no lock could survive the loss of a
  // server, as with a single server.
  bool without_spare = false;

  // The number of callers that wait in the lock's queue. Each server has its own queue, and this is
  // the length of the longest. Only Inspect and ListLocks set this field.
  int queue_length = 0;

  // When the lock expires, by this host's clock, if its holder has acquired it for a fixed time
  // with `AcquireOptions::keep_for`. If the holder has extended the lock beyond that time, this is
  // the end of the current extension. It is nullopt for other locks.
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> kept_until = {};

  // The name (`owner`) of the client that has taken the lock over from its original holder with
  // `Client::TakeOver`, or nullopt if no client has. Only Inspect and PrepareBreak set this field,
  // and only for a lock that was acquired with `AcquireOptions::keep_for`.
  std::optional<std::string> worker = {};

  // Whether it is unknown if a client has taken the lock over with `Client::TakeOver`, so that an
  // empty `worker` means nothing. This happens, for example, during a quarantine, or if the ACL
  // denies access to the key that records the worker.
  bool is_worker_unknown = false;

  // For an internal lock whose name begins with "holdfast:takeover:", the name of the lock that it
  // belongs to. When a worker continues with another process's lock (`Client::TakeOver`), it also
  // holds such an internal lock, to keep other workers out. If the lock that was taken over has
  // several names, this is one of them.
  //
  // Only ListLocks sets this field. It is empty if the lock that was taken over has ended, or
  // cannot be read.
  std::string takeover_of = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_VERDICT_H_
