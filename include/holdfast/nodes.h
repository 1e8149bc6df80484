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

// What a failover of a node's master costs (docs/advanced/failover.md). Both pauses begin when the
// first client reaches the new master. They stop locks only if the other nodes form no quorum.
struct FailoverCost {
  // For this long, the new master extends no locks.
  std::chrono::milliseconds extension_pause{0};
  // For this long, it grants none. Under Unknown::kSkip, it then refuses the runs of jobs that were
  // due meanwhile, or less than their deduplication window later.
  std::chrono::milliseconds grant_pause{0};
  // The shortest TTL with which a lock survives, if it is extended automatically. It may exceed
  // `ClientOptions::max_ttl`. It allows 2 s to reach the new master, and 2 s for the holder to stop
  // before a loss. Each further second needs about 1.5 s more.
  std::chrono::milliseconds min_ttl{0};
  // `ClientOptions::trust_failover` applies, so no run is refused. `grant_pause` is longer if the
  // new master started less than `ClientOptions::max_ttl` ago.
  bool is_trusted = false;
  // The warning "fail-over" applies: the user has neither trusted failovers nor acknowledged it.
  // False on a cluster, whose failovers cannot be trusted. There, only `NodeStatus::warning` has
  // it.
  bool needs_decision = false;
};

// A server's settings for eviction, as of the client's connection (docs/advanced/eviction.md).
struct NodeMemory {
  std::uint64_t maxmemory = 0;  // In bytes. 0 if the server has no limit, or does not report it.
  std::string policy;           // The `maxmemory-policy`. Empty if the server does not report it.
  std::string guard_key;        // The key with the node's metadata, and the copies of its locks.
};

// A node, or a seat of a cluster, as this client sees it.
struct NodeStatus {
  // host:port, or the hash tag of a cluster's seat, such as "{fjl}". If each cluster has one vote,
  // this is "{fjl}@" and host:port of its first URL. A Sentinel group has its name, followed by "@"
  // and its first Sentinel if another group has the same name.
  std::string node;
  // host:port of the server. For a seat, this is its present master, or empty if there is none.
  // For a Sentinel group it is the master, or `node` while the client is not connected.
  std::string server;
  // Whether the node votes.
  bool ready = false;
  // The vote that the node would cast: kGranted if it is ready.
  Vote vote = Vote::kDown;
  // Why the node is not ready: "it lost its data, so it must wait another 27 s".
  std::string reason;
  // The time until the node votes, if it only has to wait: a node that may have forgotten locks
  // waits until these have expired (docs/internals/locks.md, Admission).
  std::optional<std::chrono::milliseconds> votes_in;
  // A problem that does not keep the node from voting, such as an eviction policy.
  std::string warning;
  // The key prefixes besides this client's that were used on the node in the last 25 hours, at most
  // 8. One of more than 64 bytes is shortened, and ends with "..." and a hash.
  std::vector<std::string> other_key_prefixes = {};
  // `reason` as a value.
  NodeCause cause = NodeCause::kOther;
  // Set if a failover can be expected: the server is connected, and has or requires replicas, was
  // one itself, or is monitored by Sentinels.
  std::optional<FailoverCost> failover = {};
  // The server is connected, and has neither an append-only file nor a replica. So a restart loses
  // its locks, unless it loads a snapshot.
  bool may_restart_empty = false;
  // Set while the server is connected.
  std::optional<NodeMemory> memory = {};
  // The server is connected, and its INFO lacks the replication fields that tell a failover from a
  // restart. So `ClientOptions::trust_failover` has no effect.
  bool hides_replication = false;
  // `warning` without the part for which `FailoverCost::needs_decision` stands.
  std::string warning_without_failover = {};
  // The sentences in `reason`, and those in `warning`, that say what to do.
  std::vector<std::string> remedies = {};
  std::vector<std::string> warning_remedies = {};
  // For a seat whose master the node filter excludes, host:port of that master. Otherwise empty.
  std::string excluded_server = {};
};

// One node's view of a lock.
struct NodeView {
  enum class State {
    kFree,         // There is no key of that name.
    kHeld,         // Held by a Holdfast client, perhaps by this one.
    kForeign,      // The key has another value or type, and counts as held.
    kUnreachable,  // The node did not answer; `reason` says why.
  };
  std::string node;    // As NodeStatus::node.
  std::string server;  // As NodeStatus::server.
  State state = State::kUnreachable;
  std::string holder;                            // kHeld: the `ClientOptions::owner` of the holder.
  std::optional<std::chrono::milliseconds> ttl;  // nullopt if free, unknown, or never expiring.
  // The name's fencing counter. If the node keeps none, this is the fencing token that it has given
  // to the present holder, or 0.
  std::uint64_t counter = 0;
  std::string reason;     // kUnreachable: why. kForeign: the type of value.
  bool denied = false;    // kUnreachable: the server denies permission.
  std::string admission;  // Why a node that answers does not vote.
  // The number of callers in the lock's queue. Also 0 if the user has no right to queues.
  int queue_length = 0;

  // The fields below are set if readers or permits hold the lock. Then `holder` is a text for
  // people, such as "3 readers", and `ttl` is the time until the last lease expires.
  struct Lease {
    std::string owner;
    int slot = 0;  // As Lock::slot.
    std::chrono::milliseconds ttl{0};
  };
  int holders = 0;
  int max_holders = 0;             // The number of permits, also of a free name; 0 for readers.
  std::vector<Lease> leases = {};  // At most 100 of the holders, by slot and owner.

  // `admission`, or else `reason`, as a value.
  NodeCause cause = NodeCause::kOther;
  // The sentences at the end of `admission`, or else of `reason`, that say what to do.
  std::vector<std::string> remedies = {};
};

// The views of all nodes at about the same time. Use the views only for diagnosis, because the lock
// may have changed since.
struct Inspection {
  // The number of nodes that a holder needs. If all nodes answer and fewer of them name a client,
  // that client usually does not hold the lock: it tried to acquire it, or is releasing it.
  int quorum = 0;
  // In the order of `ClientOptions::nodes`, `clusters` and `sentinel_groups`; or the seats of the
  // lock's group.
  std::vector<NodeView> nodes;
  // Who holds the lock. Do not count the views instead: they do not tell two grants to the same
  // owner apart.
  LockVerdict verdict = {};

  struct Waiter {
    // Its `ClientOptions::owner`. Empty if its client has been silent for 5 s, and will be skipped.
    std::string owner = {};
    std::optional<std::chrono::milliseconds> waited = {};  // Since its call; nullopt if unknown.
    bool shared = false;                                   // As in AcquireOptions.
    int max_holders = 0;                                   // Likewise.
  };
  // The first 20 callers in the longest queue of the nodes, in order. Callers that poll are in
  // none.
  std::vector<Waiter> waiters = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_NODES_H_
