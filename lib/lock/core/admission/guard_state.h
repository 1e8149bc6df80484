// The options of Admission (admission.h), and what it knows about each node.
//
// A node's *guard* is a hash on its server that records whether the node may grant locks. A node
// that may have lost locks is in *quarantine*, and grants none until it is *opened* again. The
// guard also stores the *fingerprint*: the part of the configuration that all clients must share.
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_GUARD_STATE_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_GUARD_STATE_H_

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "holdfast/options.h"
#include "lock/core/connections/handshake.h"

namespace holdfast::core {

// How often a node's right to vote is checked while its quarantine cannot be ended yet, or while
// the node fails to answer.
inline constexpr milliseconds kGuardPollInterval{500};

// The *witnesses* are three fixed hash slots of a Redis Cluster. A configuration is valid only if
// two of them store it, so that clients that vote on different slots still notice each other
// (docs/internals/failover.md, Witnesses). This enum says how an engine relates to them.
enum class WitnessRole {
  // The configuration is checked only on the nodes on which the client takes locks.
  kNone,
  // The engine takes its locks on the witnesses, the three hash slots that store the configuration.
  // It also checks that configuration on behalf of the whole client.
  kTakesLocksOnWitnesses,
  // The engine takes no locks. It only reads the configuration from the witnesses, three fixed hash
  // slots, on behalf of the whole client.
  kOnlyReadsWitnesses,
  // A client has one engine for each set of nodes. This one sends nothing until another has found
  // our configuration on the witnesses, three fixed hash slots.
  kReliesOnOtherEngine,
};

// Whether an engine with this role has as its nodes the *witnesses*: the three hash slots that
// store a cluster's configuration.
constexpr bool AreNodesWitnesses(WitnessRole role) {
  return role == WitnessRole::kTakesLocksOnWitnesses || role == WitnessRole::kOnlyReadsWitnesses;
}

// What the URL of a client's only server says about that server's data (rule 18).
enum class Disposability {
  kNotPossible,      // The client has several voters, a cluster or a Sentinel group, or uses TLS.
  kNotDeclared,      // The URL could have `disposable=true`.
  kDeclared,         // The URL has `disposable=true`.
  kDeclaredWithTls,  // It has no effect, because TLS suggests production.
};

inline Disposability DisposabilityOf(const Endpoint& only_server) {
  if (only_server.settings.disposable) {
    return only_server.tls ? Disposability::kDeclaredWithTls : Disposability::kDeclared;
  }
  return only_server.tls ? Disposability::kNotPossible : Disposability::kNotDeclared;
}

// The settings that determine which nodes may vote.
struct AdmissionOptions {
  bool IsSeat(int node) const { return !tags.empty() && !tags[node].empty(); }
  // Whether the user trusts failovers, and the node is a server behind one address (F9).
  bool TrustsFailover(int node, const HandshakeResult& handshake) const {
    return trust_failover && !IsSeat(node) && !handshake.group;
  }
  milliseconds NodeTimeoutOf(const HandshakeResult& seat) const {
    return NodeTimeout(cluster_node_timeout, seat.cluster_node_timeout);
  }
  // Whether this client adds its key prefix to each node's list of the prefixes in use.
  bool records_key_prefix() const { return key_prefix && prefix_check.records; }

  std::vector<std::string> nodes;  // The name of each node, for messages.
  // For each node, the hash tag at the start of its keys if it is a *seat*: a fixed hash slot of a
  // Redis Cluster that votes as one node. Other nodes have an empty tag. The list may be empty if
  // no node is a seat.
  std::vector<std::string> tags = {};
  bool is_single_cluster = false;  // All nodes are slots of one cluster, so they may share servers.
  int seat_groups = 1;             // The setting `groups` of a single cluster.
  // How this engine uses the *witnesses*, three fixed hash slots of a Redis Cluster that store the
  // configuration that all clients must share.
  WitnessRole witness_role = WitnessRole::kNone;
  // The time after which a cluster declares a silent server dead. If the server reports a longer
  // cluster-node-timeout, or if this is 0, the server's value applies.
  milliseconds cluster_node_timeout{0};
  int quorum = 0;
  milliseconds max_ttl{30'000};  // The longest TTL that any client may give a lock.
  std::string fingerprint;       // The configuration that all clients must share, as a text.
  // A server that persists each write may restart without quarantine.
  bool trust_persistence = false;
  // The user declares that a failover behind one address loses nothing (F9).
  bool trust_failover = false;
  bool new_installation = false;  // The user declares that the servers have never had a lock.
  // The client takes no locks, and so neither sets up a node nor starts a quarantine.
  bool is_read_only = false;
  // The names of the warnings that the user has turned off.
  std::vector<std::string> acknowledged_warnings = {};
  // The client's key prefix, to compare with those that other clients have listed on the nodes.
  // Nullopt skips the comparison: a client with several sets of nodes need not make it on each.
  std::optional<std::string> key_prefix = {};
  // Whether to record our key prefix, and when to warn about others.
  PrefixCheck prefix_check = {};
  // Whether messages name a setting as a C++ member, a key of the configuration file, or a flag.
  SettingStyle setting_style = SettingStyle::kMembers;
  Disposability disposability = Disposability::kNotPossible;
  // The independent servers that the options list, but the node filter has removed from `nodes`.
  std::vector<std::string> filtered_out = {};
};

// The positions of the fields in the replies of admit.lua, which checks whether a node may vote,
// and open.lua, which ends its quarantine.
struct GuardReply {
  static constexpr std::size_t kKind = 0;  // STATE, MISMATCH, EMPTY or SHUT.

  // The fields of the answer STATE, which says whether the node is in quarantine.
  // The node's *pass*: a value that changes with each quarantine. Acquire requests must carry it.
  static constexpr std::size_t kPass = 1;
  static constexpr std::size_t kQuarantineLeftMs = 2;
  static constexpr std::size_t kLargestCounter = 3;  // The node's largest fencing counter.
  // "1" if the node has lost fencing counters, and may not have caught up with the other nodes.
  static constexpr std::size_t kMayLackCounters = 4;
  static constexpr std::size_t kNodeUnixMs = 5;
  static constexpr std::size_t kConfigId = 6;  // Identifies the stored configuration.
  // When the latest quarantine ends, by the node's clock.
  static constexpr std::size_t kQuarantineEnd = 7;
  static constexpr std::size_t kQuarantineCause = 8;
  // The remaining fields of STATE are optional, and open.lua omits them.
  static constexpr std::size_t kRunIdSeenByScripts = 9;  // From INFO, called inside the script.
  static constexpr std::size_t kKeyPrefixes = 10;        // The key prefixes that clients use.
  // "1" if the guard has shadows: copies of the keys that must survive an eviction.
  static constexpr std::size_t kHasShadows = 11;
  // "1" if the server has changed, and the read-only client has left the guard as it was.
  static constexpr std::size_t kIsUnstored = 12;

  // The fields of MISMATCH, which says that the node stores another configuration.
  static constexpr std::size_t kStoredFingerprint = 1;
  static constexpr std::size_t kStoredMaxTtlMs = 2;

  // The field of the answer EMPTY, which a read-only client gets from a node without metadata. It
  // says whether an operator has ordered a quarantine.
  static constexpr std::size_t kEmptyNodeCause = 1;
};

// Why admit.lua last put a node into quarantine.
enum class QuarantineCause {
  kUnknown,                 // The script named no cause, or one that this version does not know.
  kEmpty,                   // The node's metadata was missing: it is new or has lost its data.
  kLostData,                // The metadata was missing, and a client knew of a loss of data.
  kFlushed,                 // The metadata was missing, and the server had been flushed.
  kEvicted,                 // The server has evicted the metadata, or keys without shadows.
  kFlushedAndEvicted,       // The metadata was missing, after both a flush and evictions.
  kForced,                  // An operator has ordered the quarantine.
  kReconfigured,            // A client has stored another configuration.
  kCopiedData,              // The data may come from a replica or a backup.
  kAddressMovedOrRollback,  // The address has led to another server, or the data was rolled back.
  kRestarted,               // The server was restarted.
  kTrustedFailover,         // The server was promoted, and a client trusts failovers (F9).
  // There is no quarantine: the node has no metadata yet, and the user has declared that it has
  // never had a lock. Only a read-only client gets this value, because it cannot create the
  // metadata. It trusts the node's answers, and polls until another client has created it.
  kWaivedForNewServer,
};

// What the replica watch says about a node's master (replica_watch.h).
enum class WatchState {
  kCounts,     // The master cannot have been replaced unnoticed, or the watch is off.
  kUnchecked,  // A check is under way, and there is no earlier verdict that is still valid.
  kRefuses,    // The master may have been replaced, or cannot be checked.
};

// Why a connected node must not vote. The handshake shows all but kOtherConfiguration.
enum class GuardRefusal {
  kNone,
  kOtherConfiguration,  // The node or its cluster stores another configuration.
  kReplica,
  kNoRunId,
  kNotInCluster,  // The node is a seat, but its server is not part of a Redis Cluster.
  kInCluster,     // The node is not a seat, but its server is part of a Redis Cluster.
  kSameServer,    // An earlier node is connected to the same server.
};

// The script calls that check or change whether a node may grant locks.
enum class GuardRequest {
  kNone,
  kAdmit,        // admit.lua checks for lost data, and starts a quarantine if needed.
  kReconfigure,  // admit.lua also replaces the stored configuration with this client's.
  kOpen,         // open.lua ends a quarantine whose time is over.
  kWaive,        // waive.lua ends the quarantine of a disposable server.
};

// What a client remembers about a node for its whole life, also while it is disconnected.
struct GuardHistory {
  std::string run_id;             // The run_id of the server at the latest connection.
  std::uint32_t incarnation = 0;  // This client's number for that run_id; 0 before any connection.
  std::string server;             // That server's host:port.
  // The run_id, followed by the replication offset if the server is a promoted replica.
  std::string server_identity;
  // If the node is a hash slot of a cluster: a message that says that its server was restarted or
  // replaced. Cleared when the node may grant locks again.
  std::string server_change;
  // The node has had Holdfast's metadata before, so if that is missing, the node has lost data.
  bool had_metadata = false;
  bool may_have_had_locks = false;  // An answer has shown the node open, or with a fencing counter.
  // At the last check, the guard had shadows: copies of the keys that must survive an eviction.
  bool has_shadows = false;

  // The largest fencing counter that the node is known to have written. admit.lua compares it and
  // `open_node_quarantine_end` with the stored values, to detect data that was rolled back.
  std::int64_t largest_counter_seen = 0;
  // If the last check found the node open, that is, granting locks: the end of its latest
  // quarantine, as stored then. Otherwise empty.
  std::string open_node_quarantine_end;

  // The latest time at which a master is known to have answered at the node's address. A connection
  // counts once it has a vote or has ended, unless the replica watch has only refused it (F19).
  TimePoint last_served_at = kLongAgo;
  std::string
      last_served_identity;  // That master's `server_identity`, once its connection has ended.
  // If the address has led to another server before, the latest time at which that one answered.
  // Reset to kLongAgo once admit.lua on the present server has taken this into account.
  TimePoint previous_server_served_at = kLongAgo;
  std::string previous_server_identity;  // That server's `server_identity`.

  // The first check of the node's right to vote has succeeded or failed.
  bool has_first_check_ended = false;
  bool had_our_fingerprint = false;  // The node stored our configuration when it was last read.
  // If the node stored another configuration when it was last read, the next three members have the
  // difference as a message, that configuration's fingerprint, and its longest TTL.
  std::string last_mismatch;
  std::string other_fingerprint;
  milliseconds other_max_ttl{0};

  // The end of the node's latest quarantine as the node stores it, by the node's clock. The scripts
  // also use this text to identify the quarantine.
  std::string quarantine_end_text;
  // The end of the latest quarantine by this machine's clock.
  TimePoint quarantine_ends_at;

  // Set if the node is a seat that must not vote because of the node filter (F12).
  std::optional<Exclusion> exclusion;
  std::string why_unreachable;  // Why such a seat was last without a connection.
};

// What holds only until the present connection to a node ends.
struct GuardConnection {
  bool is_up = false;
  HandshakeResult handshake;
  TimePoint connected_at;

  GuardRequest pending_request = GuardRequest::kNone;  // The request that awaits its answer.
  // When the last request was sent. Setting this to kLongAgo makes Admission ignore the answer.
  TimePoint request_sent_at = kLongAgo;
  TimePoint retry_at = kLongAgo;  // No request is sent before this time, except to reconfigure.
  bool has_new_eviction_policy = false;  // The policy has changed since the last request.

  // The node's guard, the hash that records whether it may vote, has been read on this connection.
  bool was_guard_read = false;
  // The guard has been read, and is not known to have changed since.
  bool is_guard_info_current = false;
  NodeProblem request_problem;  // Why the last request failed.
  std::string config_mismatch;  // How the stored configuration differs from ours, or empty.
  GuardRefusal refusal = GuardRefusal::kNone;
  // The setup could give a lock two holders, and the user has not acknowledged that risk.
  bool is_risky = false;
  WatchState watch_state = WatchState::kCounts;
};

// What a node's latest answer on the present connection has said about its guard.
struct GuardAnswer {
  // A value that changes with each quarantine, and that acquire requests must carry. Empty while
  // the node is in quarantine.
  std::string pass;
  std::string config_id;  // The ID of the stored configuration, which extensions must carry.
  QuarantineCause quarantine_cause = QuarantineCause::kUnknown;
  bool was_quarantine_over = false;  // No quarantine time was left when the node answered.
  std::int64_t largest_counter = 0;  // The largest fencing counter that the node has stored.
  // The node may have lost its largest fencing counter: its quarantine ended recently, while too
  // few nodes with complete data could report theirs. The scripts call such a node `young`.
  bool may_lack_counters = false;
  // Scripts on the node cannot call INFO, or see another run_id in it than the handshake did.
  bool is_info_hidden_from_scripts = false;
  // That was so from the first answer on. Otherwise a proxy has only moved this connection.
  bool is_behind_hiding_proxy = false;
  // The answer describes what a client that takes locks would have stored. So a quarantine exists
  // only for this client, which is read-only.
  bool is_unstored = false;
  // The latest EMPTY answer said that an operator has ordered a quarantine.
  bool is_forced_while_empty = false;
  std::vector<std::string> other_prefixes;  // The key prefixes that other clients use.
};

// What a client knows about one node and its *guard*, the Redis hash that records whether the node
// may grant locks. Each member has its own lifetime. Only Admission and its parts change it.
struct GuardState {
  bool is_connected() const { return connection.is_up; }
  const HandshakeResult& handshake() const { return connection.handshake; }
  const ServerInfo& info() const { return connection.handshake.info; }
  // A server reports whole seconds, which can be up to a second more than its real uptime.
  std::chrono::seconds least_uptime() const {
    return std::chrono::seconds(std::max<std::int64_t>(info().uptime_s - 1, 0));
  }
  bool has_pending_request() const { return connection.pending_request != GuardRequest::kNone; }
  bool has_request_failed() const { return !connection.request_problem.reason.empty(); }
  // Whether the node must not vote, for example because it has another configuration.
  bool is_refused() const { return connection.refusal != GuardRefusal::kNone; }
  bool is_refused_by_handshake() const {
    return is_refused() && connection.refusal != GuardRefusal::kOtherConfiguration;
  }
  // Whether the node's last answer about its right to vote can be relied on.
  bool has_usable_guard_info() const { return connection.is_guard_info_current && !is_refused(); }
  // Whether the node is known to be out of quarantine, and so grants locks.
  bool is_open() const { return has_usable_guard_info() && !answer.pass.empty(); }
  bool is_quarantined() const { return has_usable_guard_info() && answer.pass.empty(); }
  bool is_paused_by_trusted_failover() const {
    return is_quarantined() && answer.quarantine_cause == QuarantineCause::kTrustedFailover;
  }

  GuardHistory history = {};
  GuardConnection connection = {};
  GuardAnswer answer = {};
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_GUARD_STATE_H_
