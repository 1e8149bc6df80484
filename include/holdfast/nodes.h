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

// How long a failover would interrupt the locks on a server (docs/production.md, Failovers). After
// a failover, the new master refuses to extend and to grant locks for a while. These pauses begin
// when the first client that takes locks reaches the new master. If you use several servers, locks
// are interrupted only if the other servers are too few to grant a lock without this one.
struct FailoverCost {
  // How long the new master refuses to extend locks after a failover.
  std::chrono::milliseconds extension_pause{0};

  // How long the new master grants no locks after a failover. By default (`Unknown::kSkip`), jobs
  // that were due during this pause do not run later either. The same applies to jobs that are due
  // less than their `Firing::apart` after the pause.
  std::chrono::milliseconds grant_pause{0};

  // The shortest TTL with which an automatically extended lock survives a failover. It may exceed
  // `ClientOptions::max_ttl`. The value allows 2 s for the client to reach the new master, and 2 s
  // for the holder to stop its work before the lock expires. For each further second that you need
  // for either, add about 1.5 s to the TTL.
  std::chrono::milliseconds min_ttl{0};

  // Whether `ClientOptions::trust_failover`, your declaration that a failover loses no data, is in
  // effect for this server. If so, a failover does not cause any run of a job to be refused. But if
  // the new master's process started less than `ClientOptions::max_ttl` ago, it refuses locks for
  // longer than `grant_pause`.
  bool is_trusted = false;

  // Whether the client warns that this server could go on granting locks after a failover. That is
  // rare, because Holdfast normally notices such a master by itself (see WatchedReplicas). On a
  // cluster, this field is always false, and the warning appears only in `NodeStatus::warning`.
  bool needs_decision = false;
};

// The replicas of a master, as of the client's latest check. A master that hears fewer than half of
// its replicas may have been replaced by one of them, so the client neither acquires nor extends
// locks there (docs/advanced/servers.md, The replica watch).
struct WatchedReplicas {
  // How many replicas the master should hear. One that shuts down while a client is connected is no
  // longer expected.
  int expected = 0;

  // How many replicas have recently acknowledged the master's writes.
  int heard = 0;
};

// Whether a client watches a master's replicas (see WatchedReplicas). All values but kOn give the
// reason why it does not.
enum class WatchMode : std::uint8_t {
  kOn,                // The client watches the replicas, or will once the server has any.
  kSeveralShards,     // The server's cluster has other masters, which stop it if it is cut off.
  kHiddenReplicas,    // INFO does not show the server's replicas to Lua scripts.
  kShortNodeTimeout,  // The cluster's `cluster-node-timeout` is below 3 s.
  kReadOnly,          // The client takes no locks.
  kTrustedFailover,   // `ClientOptions::trust_failover` is set, and has an effect on this server.
  kAcknowledged,      // `ClientOptions::acknowledged_warnings` has "lost-replicas".
};

// A server's eviction settings, as they were when the client connected
// (docs/advanced/maintenance.md, Eviction).
struct NodeMemory {
  // The server's `maxmemory` in bytes. It is 0 if the server has no limit, or does not report it.
  std::uint64_t maxmemory = 0;

  // The server's `maxmemory-policy`, or empty if the server does not report it.
  std::string policy;

  // The name of the Redis key in which Holdfast stores its own state on this server. The key also
  // has copies of the locks, from which Holdfast restores a lock that Redis has evicted.
  std::string guard_key;
};

// The state of one server as this client sees it, which `Client::Nodes` returns.
//
// A "node" is a unit that grants locks independently of the others. Usually that is one server, but
// it can also be a Sentinel group, or a seat of a Redis Cluster. A seat is a fixed hash slot that
// Holdfast treats as an independent server. These comments say "server" for all three.
struct NodeStatus {
  // The name by which results and events identify this server, which is usually host:port.
  //   - On a single Redis Cluster, each hash slot that stores locks counts as a server. Its name is
  //     the slot's hash tag, such as "{fjl}".
  //   - If you use a cluster together with other clusters or servers, its name is "{fjl}@" followed
  //     by the host:port of its first URL.
  //   - A master that is found through Sentinel has the name of its SentinelGroup. If two groups
  //     have the same name, "@" and the group's first Sentinel are appended.
  std::string node;

  // The server's present address, as host:port. On a cluster, where each entry stands for a hash
  // slot, it is the master that owns the slot, or empty if no master does. With Sentinel, it is the
  // current master, or the same as `node` while the client is not connected.
  std::string server;

  // Whether the server grants locks now. If it does not, `reason` says why.
  bool ready = false;

  // Whether the server grants locks, as a code. It is kGranted if it does. Otherwise it is the
  // result that a lock request would get, such as kDown if the client is not connected.
  Vote vote = Vote::kDown;

  // Why the server grants no locks, as a message for people. An example is "it lost its data, so it
  // must wait another 27 s".
  std::string reason;

  // The time until the server grants locks again, or nullopt if it is ready or waiting alone will
  // not help. A server that may have lost locks, for example in a restart, waits until they would
  // have expired (docs/how-it-works.md, Quarantine).
  std::optional<std::chrono::milliseconds> votes_in;

  // A message about a problem that does not stop the server from granting locks, such as an
  // eviction policy. Empty if there is none.
  std::string warning;

  // Up to 8 key prefixes, other than this client's, that were used on the server in the last 25
  // hours. A prefix of more than 64 bytes is shortened, and ends with "..." and a hash.
  std::vector<std::string> other_key_prefixes = {};

  // Why the server grants no locks, as a code that programs can test instead of parsing `reason`.
  NodeCause cause = NodeCause::kOther;

  // How long a failover of this server would interrupt locks. It is set only while the server is
  // connected, and only if a failover is to be expected: the server has or requires replicas, was
  // once a replica itself, or is monitored by Sentinels.
  std::optional<FailoverCost> failover = {};

  // Whether a restart would lose the server's locks, because it has neither an append-only file nor
  // a replica. RDB snapshots are not considered, although the server might load one. This field is
  // false while the server is not connected.
  bool may_restart_empty = false;

  // The server's eviction settings, or nullopt while it is not connected.
  std::optional<NodeMemory> memory = {};

  // Whether `ClientOptions::trust_failover` cannot work on this server, because its INFO lacks the
  // replication fields that distinguish a failover from a restart. This is false while the server
  // is not connected.
  bool hides_replication = false;

  // The same message as `warning`, but without the warning about failovers. Use it if your program
  // explains failovers in its own words, based on `FailoverCost::needs_decision`.
  std::string warning_without_failover = {};

  // Advice on how to make the server grant locks, one sentence for each remedy. `reason` has the
  // same sentences, so you need this field only to display them separately.
  std::vector<std::string> remedies = {};

  // Advice on how to fix the problems in `warning`, one sentence for each remedy. `warning` has the
  // same sentences, so you need this field only to display them separately.
  std::vector<std::string> warning_remedies = {};

  // The host:port of the cluster master that owns this entry's hash slot, if
  // `ClientOptions::node_filter` forbids this client to use that master. Otherwise empty.
  std::string excluded_server = {};

  // The server's replicas, if it has any and this client watches them.
  std::optional<WatchedReplicas> watched_replicas = {};

  // The other IP addresses of the server's host name that the client could not check for a second
  // master (docs/advanced/servers.md, Host names), each followed by the reason in parentheses.
  std::vector<std::string> unchecked_addresses = {};

  // Whether this client watches the server's replicas, and if not, why. It is nullopt while the
  // server is not connected.
  std::optional<WatchMode> replica_watch = {};
};

// What one server stores for a lock, as part of an Inspection.
struct NodeView {
  // What a server can report about the lock's key.
  enum class State {
    // The server has no key for this lock.
    kFree,
    // The key belongs to a Holdfast client, which may be this client.
    kHeld,
    // Another program has written a key under the lock's name, with a value or type that Holdfast
    // does not use. The lock counts as held.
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

  // The value of the counter from which this server issues the lock's fencing tokens. An
  // uncontended lock may have no counter in Redis. Then this is the fencing token that the server
  // gave to the present holder, or 0 if there is none.
  std::uint64_t counter = 0;

  // For kUnreachable, why the server could not be asked. For kForeign, the Redis type of the key.
  std::string reason;

  // Whether the state is kUnreachable because the server rejects the credentials, or the user lacks
  // ACL permissions.
  bool denied = false;

  // Why this server grants no locks although it is connected, as a message for people. For example,
  // it has restarted, and waits until any locks that it lost have expired. Empty if it grants
  // locks.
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

  // The server's problem as a code that programs can test instead of parsing a message. It
  // corresponds to the message in `admission`, or to the message in `reason` if `admission` is
  // empty.
  NodeCause cause = NodeCause::kOther;

  // Advice on how to fix this server's problem, one sentence for each remedy. The message in
  // `admission` (or in `reason`, if `admission` is empty) ends with the same sentences.
  std::vector<std::string> remedies = {};
};

// Who holds a lock and who waits for it, as `Client::Inspect` returns it. All servers are read at
// about the same time. Use the result only for diagnosis, because the lock may have changed since.
struct Inspection {
  // The number of servers that must grant the lock before a client holds it, normally a majority.
  // If all servers reply but fewer than this number have a client's key, that client is usually not
  // the holder: it has only tried to acquire the lock, or is releasing it.
  int quorum = 0;

  // What each server stores for the lock, in the order of `ClientOptions::nodes`, `clusters` and
  // `sentinel_groups`. On a single cluster, there is one entry for each hash slot in which this
  // lock is stored.
  std::vector<NodeView> nodes;

  // Who holds the lock, judged from the replies of all servers. Use this instead of counting the
  // holders in `nodes`, because entries with the same owner may come from different Acquire calls.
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

  // The first 20 callers in the lock's queue, in order. Each server has its own queue, and the
  // longest of them is shown. Callers that poll are in no queue, so they are not listed.
  std::vector<Waiter> waiters = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_NODES_H_
