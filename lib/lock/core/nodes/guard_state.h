// The options of Admission (admission.h), and what it knows about each node.
//
// A node's *guard* is a hash on its server that records whether the node may grant locks. A node
// that may have lost locks is in *quarantine*, and grants none until it is *opened* again. The
// guard also stores the *fingerprint*: the part of the configuration that all clients must share.
#ifndef HOLDFAST_LOCK_CORE_NODES_GUARD_STATE_H_
#define HOLDFAST_LOCK_CORE_NODES_GUARD_STATE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "holdfast/options.h"
#include "lock/core/nodes/handshake.h"

namespace holdfast::core {

// How often a guard is polled while its node cannot be opened yet, or fails to answer.
inline constexpr milliseconds kGuardPollInterval{500};

// The *witnesses* are three fixed hash slots of a Redis Cluster. A configuration is valid only if
// two of them store it, so that clients that vote on different slots still notice each other
// (docs/internals/failover.md, Witnesses). This enum says how an engine relates to them.
enum class WitnessRole {
  kNone,                // The client needs no witnesses besides the nodes on which it locks.
  kLocksOnWitnesses,    // This engine locks on the witnesses, and reads them for the client's other
                        // engines.
  kOnlyReadsWitnesses,  // This engine only reads the witnesses for the other engines, and takes no
                        // locks.
  kReliesOnOtherEngine,  // Another engine reads them. This one sends nothing until they accept our
                         // settings.
};

// Whether the nodes of an engine with this role are the cluster's witness slots.
constexpr bool AreNodesWitnesses(WitnessRole role) {
  return role == WitnessRole::kLocksOnWitnesses || role == WitnessRole::kOnlyReadsWitnesses;
}

struct AdmissionOptions {
  std::vector<std::string> nodes;  // The name of each node, for messages.
  // For each node, the hash tag at the start of its keys if it is a *seat*: a fixed hash slot of a
  // Redis Cluster that votes as one node. Other nodes have an empty tag. The list may be empty if
  // no node is a seat.
  std::vector<std::string> tags = {};
  bool is_single_cluster = false;  // All nodes are seats of one cluster, so they may share servers.
  WitnessRole witnesses = WitnessRole::kNone;
  // The time after which a cluster declares a silent server dead. If the server reports a longer
  // cluster-node-timeout, or if this is 0, the server's value applies.
  milliseconds cluster_node_timeout{0};
  int quorum = 0;
  milliseconds max_ttl{30'000};
  std::string fingerprint;
  bool trust_persistence = true;
  bool new_installation = false;
  bool writes_missing_guards = true;  // Whether this client writes a guard to a node that has none.
  std::vector<std::string> acknowledged_warnings = {};
  // The client's key prefix, to compare with the other clients' prefixes that the guards list. It
  // is nullopt if another engine of this client makes that comparison.
  std::optional<std::string> key_prefix = {};
  PrefixCheck prefix_check = {};
  SettingStyle setting_style = SettingStyle::kMembers;
};

// The positions of the fields in the replies of admit.lua and open.lua.
struct GuardReply {
  static constexpr std::size_t kKind = 0;  // STATE, MISMATCH, EMPTY or SHUT.

  // The fields of STATE, which describes the guard.
  static constexpr std::size_t kPass = 1;
  static constexpr std::size_t kQuarantineLeftMs = 2;
  static constexpr std::size_t kLargestCounter = 3;
  static constexpr std::size_t kMayLackCounters = 4;
  static constexpr std::size_t kNodeUnixMs = 5;
  static constexpr std::size_t kConfigId = 6;
  static constexpr std::size_t kQuarantineEnd = 7;
  static constexpr std::size_t kQuarantineCause = 8;
  // The remaining fields of STATE are optional, and open.lua omits them.
  static constexpr std::size_t kRunIdSeenByScripts = 9;
  static constexpr std::size_t kKeyPrefixes = 10;
  static constexpr std::size_t kIsProvenUnused = 11;

  // The fields of MISMATCH, which says that the guard stores another configuration.
  static constexpr std::size_t kStoredFingerprint = 1;
  static constexpr std::size_t kStoredMaxTtlMs = 2;

  // The optional field of EMPTY, which tells a read-only client that the node has no guard.
  static constexpr std::size_t kEmptyCause = 1;
};

// Why admit.lua last put a node into quarantine.
enum class QuarantineCause {
  kUnknown,           // The script named no cause, or one that this version does not know.
  kEmpty,             // The node had no guard, so it is new or has lost its data.
  kLostData,          // The node had no guard, and a client knew that it had lost data.
  kFlushed,           // The node had no guard, and its server had been flushed.
  kEvicted,           // The node had no guard, and its server had evicted keys.
  kFlushedOrEvicted,  // The node had no guard, and its server had both been flushed and evicted.
  kStartedUnused,     // `holdfast init` has made the quarantine count from the server's start.
  kForced,            // An operator has ordered the quarantine.
  kReconfigured,      // A client has stored another configuration.
  kCopiedData,        // The data may come from a replica or a backup.
  kMoved,             // The address has led to another server, or the data was rolled back.
  kRestarted,         // The server was restarted.
  // This value is no quarantine. A read-only client gets it from a node that is declared new and
  // has no guard yet. That node votes, and the client polls it until a guard appears.
  kUnused,
};

// What a client knows about one node and its guard. Only Admission writes it.
struct GuardState {
  enum class Request {
    kNone,
    kAdmit,        // admit.lua checks the guard, and starts a quarantine if one is needed.
    kReconfigure,  // admit.lua also replaces the stored configuration with this client's.
    kOpen,         // open.lua ends a quarantine whose time is over.
  };

  bool has_pending_request() const { return pending_request != Request::kNone; }
  bool has_request_failed() const { return !request_problem.reason.empty(); }
  bool is_refused() const { return !refusal.empty(); }
  // Whether the members from the node's last answer can be relied on.
  bool has_usable_answer() const { return is_answer_current && !is_refused(); }
  bool is_open() const { return has_usable_answer() && !pass.empty(); }
  bool is_quarantined() const { return has_usable_answer() && pass.empty(); }

  // --- The node's history, which is kept while it is disconnected ---

  std::string run_id;             // The run_id of the server at the latest connection.
  std::uint32_t incarnation = 0;  // This client's number for that run_id; 0 before any connection.
  std::string server;             // That server's host:port.
  // For messages: how the server of a cluster's seat has changed. Cleared when the seat is open.
  std::string server_change;
  bool had_guard = false;  // The node has had a guard, so a missing one means that data was lost.

  // admit.lua compares the guard with the next two members, to detect data that was rolled back.
  // The largest fencing counter that the node is known to have written.
  std::int64_t largest_counter_seen = 0;
  // The `quarantine_end_text` of the last answer if the node was open then, and otherwise empty.
  std::string quarantine_end_when_open;

  // The latest time at which a master is known to have served at the node's address.
  TimePoint last_served_at = kLongAgo;
  // If the address has led to another server before, the latest time at which that one served.
  // Reset to kLongAgo once admit.lua on the present server has taken this into account.
  TimePoint previous_server_served_at = kLongAgo;

  bool has_first_check_ended = false;  // The first admission check has succeeded or failed.
  bool had_our_fingerprint = false;    // The guard stored our configuration when it was last read.
  // If the guard stored another configuration when it was last read, the next three members have
  // the difference as a message, that configuration's fingerprint, and its longest lease.
  std::string last_mismatch;
  std::string other_fingerprint;
  milliseconds other_max_ttl{0};

  // The end of the node's latest quarantine as the guard stores it, by the node's clock. The
  // scripts also use this text to identify the quarantine.
  std::string quarantine_end_text;
  // The end of that quarantine by this machine's clock. Time passes without a connection, too.
  TimePoint quarantine_ends_at;

  // --- The present connection ---

  bool connected = false;
  HandshakeResult handshake;
  TimePoint connected_at;
  // The run_id, followed by the replication offset if the server is a promoted replica.
  std::string server_identity;

  Request pending_request = Request::kNone;  // The request that awaits its answer.
  // When the last request was sent. Setting this to kLongAgo makes Admission ignore the answer.
  TimePoint request_sent_at = kLongAgo;
  TimePoint retry_at = kLongAgo;  // No request is sent before this time, except to reconfigure.
  bool needs_reconfiguration = false;  // The next request stores our configuration in the guard.

  bool was_guard_read = false;     // The guard has been read on this connection.
  bool is_answer_current = false;  // The guard was read, and is not known to have changed since.
  NodeProblem request_problem;     // Why the last request failed.
  std::string config_mismatch;     // How the guard's configuration differs from ours, or empty.
  std::string refusal;             // Why the node must not vote, or empty.
  // The refusal follows from the handshake alone, for example because the server is a replica.
  bool is_refused_by_handshake = false;

  // --- The node's last answer on the present connection ---

  std::string pass;    // The value that requests for a grant must carry. Empty in quarantine.
  std::string config;  // The ID of the stored configuration, which extensions must carry.
  QuarantineCause quarantine_cause = QuarantineCause::kUnknown;
  bool was_quarantine_over = false;  // No quarantine time was left when the node answered.
  std::int64_t largest_counter = 0;  // The largest fencing counter that the guard records.
  // The node was opened less than one quarantine ago, and too few nodes with complete data could
  // supply the fencing counters that it may have lost. The guard calls such a node `young`.
  bool may_lack_counters = false;
  // Scripts on the node cannot call INFO, or see another run_id in it than the handshake did.
  bool is_info_hidden = false;
  // The guard has a proof that the server has never had a lock, so `holdfast init` can shorten its
  // quarantine (rule 14).
  bool is_proven_unused = false;
  std::vector<std::string> other_prefixes;  // The key prefixes that other clients use.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_GUARD_STATE_H_
