// The results of `Client::Nodes` and `Client::Inspect`.
#ifndef HOLDFAST_NODES_H_
#define HOLDFAST_NODES_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/errors.h"
#include "holdfast/verdict.h"

namespace holdfast {

// How long a failover would interrupt the locks on a server (docs/production.md, Failovers). Both
// pauses begin when the first client reaches the new master. If you use several servers, locks are
// interrupted only if the other servers do not form a quorum.
struct FailoverCost {
  // How long the new master refuses to extend locks after a failover.
  std::chrono::milliseconds extension_pause{0};

  // How long the new master grants no locks after a failover. With `Unknown::kSkip`, it afterwards
  // also refuses the job runs that were due during this pause, or less than their `Firing::apart`
  // after it.
  std::chrono::milliseconds grant_pause{0};

  // The shortest TTL with which an automatically extended lock survives a failover. It may exceed
  // `ClientOptions::max_ttl`. It assumes that the client reaches the new master within 2 s, and
  // that the holder needs 2 s to stop before a loss. For each further second, add about 1.5 s.
  std::chrono::milliseconds min_ttl{0};

  // Whether `ClientOptions::trust_failover` applies to this server, so that a failover causes no
  // job run to be refused. The pause is still longer than `grant_pause` if the new master started
  // less than `ClientOptions::max_ttl` ago.
  bool is_trusted = false;

  // Whether you still have to choose between setting `ClientOptions::trust_failover` and
  // acknowledging the warning "fail-over". It is always false on a cluster, where `trust_failover`
  // has no effect. There, the warning appears only in `NodeStatus::warning`.
  bool needs_decision = false;
};

// A server's eviction settings, as they were when the client connected
// (docs/advanced/maintenance.md, Eviction).
struct NodeMemory {
  // The server's `maxmemory` in bytes. It is 0 if the server has no limit, or does not report it.
  std::uint64_t maxmemory = 0;

  // The server's `maxmemory-policy`, or empty if the server does not report it.
  std::string policy;

  // The name of the Redis key in which Holdfast keeps its metadata about this server, and the
  // copies from which it restores evicted locks.
  std::string guard_key;
};

// The state of one server as this client sees it, which `Client::Nodes` returns.
//
// A "node" is a unit that grants locks independently of the others. Usually that is one server, but
// it can also be a Sentinel group, or a seat of a Redis Cluster. A seat is a fixed hash slot that
// Holdfast treats as an independent server. These comments say "server" for all three.
struct NodeStatus {
  // The name by which results and events identify this server, which is usually host:port.
  //   - A seat of a cluster has its hash tag, such as "{fjl}".
  //   - If each whole cluster counts as one server, the name is "{fjl}@" followed by the host:port
  //     of the cluster's first URL.
  //   - A Sentinel group has its own name. If another group has the same name, "@" and the group's
  //     first Sentinel follow.
  std::string node;

  // The server's present address, as host:port. For a seat of a cluster, it is the master that has
  // the slot, or empty if there is none. For a Sentinel group, it is the master, or the same as
  // `node` while the client is not connected.
  std::string server;

  // Whether the server grants locks now. If it does not, `reason` says why.
  bool ready = false;

  // The server's state as a code. It is kGranted if the server is ready, and otherwise the result
  // that a lock request would get, such as kDown or kQuarantined.
  Vote vote = Vote::kDown;

  // Why the server grants no locks, as a message for people. An example is "it lost its data, so it
  // must wait another 27 s".
  std::string reason;

  // The time until the server grants locks again, if waiting is all that it needs. A server that
  // may have lost locks waits until they would have expired (docs/how-it-works.md, Quarantine).
  std::optional<std::chrono::milliseconds> votes_in;

  // A message about a problem that does not stop the server from granting locks, such as an
  // eviction policy. Empty if there is none.
  std::string warning;

  // Up to 8 key prefixes, other than this client's, that were used on the server in the last 25
  // hours. A prefix of more than 64 bytes is shortened, and ends with "..." and a hash.
  std::vector<std::string> other_key_prefixes = {};

  // Why the server grants no locks, as a code that programs can test instead of parsing `reason`.
  NodeCause cause = NodeCause::kOther;

  // How long a failover would interrupt locks, if this server can be expected to have one. It is
  // set if the server is connected, and has or requires replicas, was once a replica itself, or is
  // monitored by Sentinels.
  std::optional<FailoverCost> failover = {};

  // Whether a restart would lose the server's locks, because it has neither an append-only file nor
  // a replica. It might still load a snapshot. This is false while the server is not connected.
  bool may_restart_empty = false;

  // The server's eviction settings, or nullopt while it is not connected.
  std::optional<NodeMemory> memory = {};

  // Whether `ClientOptions::trust_failover` cannot work on this server, because its INFO lacks the
  // replication fields that distinguish a failover from a restart. This is false while the server
  // is not connected.
  bool hides_replication = false;

  // The text of `warning` without its part about failovers, for programs that report
  // `FailoverCost::needs_decision` separately.
  std::string warning_without_failover = {};

  // The sentences of `reason` that tell the user what to do, for programs that show them
  // separately.
  std::vector<std::string> remedies = {};

  // The sentences of `warning` that tell the user what to do, for programs that show them
  // separately.
  std::vector<std::string> warning_remedies = {};

  // On a cluster, the host:port of this seat's master if the node filter excludes that master.
  // Otherwise empty.
  std::string excluded_server = {};
};

// What one server stores for a lock, as part of an Inspection.
struct NodeView {
  // What a server can report about the lock's key.
  enum class State {
    // The server has no key for this lock.
    kFree,
    // The key belongs to a Holdfast client, which may be this client.
    kHeld,
    // The key has a value or type that Holdfast does not write, so the lock counts as held.
    kForeign,
    // The server did not reply, or refused the request. `reason` says why.
    kUnreachable,
  };

  // The server's name, as in `NodeStatus::node`. It is host:port, or a hash tag on a cluster.
  std::string node;

  // The server's present address as host:port, as in `NodeStatus::server`.
  std::string server;

  // Whether the lock is free or held on this server, or the server could not be asked.
  State state = State::kUnreachable;

  // For kHeld, the `ClientOptions::owner` of the holder. If readers or semaphore permits hold the
  // lock, it is a description such as "3 readers".
  std::string holder;

  // The time until the lock expires on this server, or until its last reader or permit does. It is
  // nullopt if the lock is free or never expires, or if the time is unknown.
  std::optional<std::chrono::milliseconds> ttl;

  // The counter from which this server issues the lock's fencing tokens. If the server keeps no
  // counter, this is the fencing token that it gave to the present holder, or 0.
  std::uint64_t counter = 0;

  // For kUnreachable, why the server could not be asked. For kForeign, the Redis type of the key.
  std::string reason;

  // Whether the state is kUnreachable because the server rejects the credentials, or the user lacks
  // ACL permissions.
  bool denied = false;

  // Why this server grants no locks although it replies, for example because it is in quarantine.
  // Empty if it grants locks.
  std::string admission;

  // The number of callers in the lock's queue on this server. It is also 0 if the ACL does not
  // allow the user to read queues.
  int queue_length = 0;

  // One holder of a read lock, or of a semaphore permit, on this server.
  struct Lease {
    // The `ClientOptions::owner` of this reader or permit holder.
    std::string owner;

    // The number of the semaphore permit, starting at 1, or 0 for a reader.
    int slot = 0;

    // The time until this read lock or permit expires on this server, unless it is extended.
    std::chrono::milliseconds ttl{0};
  };

  // The number of readers or semaphore permits that hold the lock here. 0 for an exclusive lock.
  int holders = 0;

  // The semaphore's total number of permits, even if none is held now. It is 0 for a read lock.
  int max_holders = 0;

  // Up to 100 of the readers or permit holders, sorted by permit number and owner.
  std::vector<Lease> leases = {};

  // The server's problem as a code that programs can test. It stands for `admission`, or for
  // `reason` if `admission` is empty.
  NodeCause cause = NodeCause::kOther;

  // The sentences that tell the user what to do about this server. They are the end of `admission`,
  // or of `reason` if `admission` is empty.
  std::vector<std::string> remedies = {};
};

// Who holds a lock and who waits for it, as `Client::Inspect` returns it. All servers are read at
// about the same time. Use the result only for diagnosis, because the lock may have changed since.
struct Inspection {
  // The number of servers that must grant the lock before a client holds it. If all servers reply,
  // and fewer than this number name a client, that client usually does not hold the lock. It has
  // only tried to acquire the lock, or is releasing it.
  int quorum = 0;

  // What each server stores for the lock, in the order of `ClientOptions::nodes`, `clusters` and
  // `sentinel_groups`. On a cluster, the entries are the seats of the lock's group.
  std::vector<NodeView> nodes;

  // Who holds the lock, judged from the replies of all servers. Use this instead of counting the
  // entries of `nodes`, which cannot distinguish two grants to the same owner.
  LockVerdict verdict = {};

  // A caller that waits in the lock's queue.
  struct Waiter {
    // The waiter's `ClientOptions::owner`. It is empty if the waiter's client has been unresponsive
    // for 5 s, in which case the waiter will be skipped.
    std::string owner = {};

    // How long the caller has been waiting for the lock, or nullopt if that is unknown.
    std::optional<std::chrono::milliseconds> waited = {};

    // Whether the caller waits for a read lock (`AcquireOptions::shared`).
    bool shared = false;

    // The number of permits that the caller expects the semaphore to have
    // (`AcquireOptions::max_holders`), or 0 if it does not wait for a permit.
    int max_holders = 0;
  };

  // The first 20 callers in the lock's queue, in order. Each server has its own queue, and this
  // list is from the longest. Callers that poll are in no queue, so they are not listed.
  std::vector<Waiter> waiters = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_NODES_H_
