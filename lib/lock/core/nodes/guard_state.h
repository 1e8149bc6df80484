// The options and the state of the admission (admission.h).
#ifndef HOLDFAST_LOCK_CORE_NODES_GUARD_STATE_H_
#define HOLDFAST_LOCK_CORE_NODES_GUARD_STATE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "holdfast/options.h"
#include "lock/core/nodes/handshake.h"

namespace holdfast::core {

// How often a guard is polled while its node cannot be opened yet, or fails to answer.
inline constexpr milliseconds kGuardPoll{500};

// The seats by which all clients of a cluster agree on its configuration
// (docs/internals/failover.md, Clusters).
enum class Witnesses {
  kNone,       // There are no witnesses besides the nodes.
  kHere,       // The nodes are also the witnesses of other engines.
  kOnly,       // The same, but this engine has no locks.
  kElsewhere,  // Another engine has them. No node gets a request before they agree.
};

constexpr bool AreHere(Witnesses witnesses) {
  return witnesses == Witnesses::kHere || witnesses == Witnesses::kOnly;
}

struct AdmissionOptions {
  std::vector<std::string> nodes;  // The names for messages.
  // For each node the hash tag at the start of its keys, or an empty text if the node is not a seat
  // of a cluster. If the list is empty, no node is a seat.
  std::vector<std::string> tags = {};
  bool one_cluster = false;  // All nodes are seats of one cluster, which may share servers.
  Witnesses witnesses = Witnesses::kNone;
  // The time after which a cluster takes a silent node for dead. If the server reports a longer
  // time, that counts. 0: only the server's time counts.
  milliseconds cluster_node_timeout{0};
  int quorum = 0;
  milliseconds max_ttl{30'000};
  std::string fingerprint;
  bool trust_persistence = true;
  bool new_installation = false;
  bool sets_up = true;  // Whether a guard is written to a node that has none.
  std::vector<std::string> acknowledged_warnings = {};
  // The prefix to compare with those in the guards; nullopt if another engine of the client does
  // so.
  std::optional<std::string> key_prefix = {};
  PrefixCheck prefix_check = {};
  SettingStyle setting_style = SettingStyle::kMembers;
};

// What a client knows of one node and its guard. Only Admission writes it.
struct GuardState {
  enum class Request { kNone, kAdmit, kInstall, kOpen };

  bool connected = false;
  HandshakeResult handshake;
  TimePoint connected_at;
  // The following members are kept while the node is down.
  std::string run_id;
  std::uint32_t incarnation = 0;
  std::string server;
  std::string change;          // How a seat's server has changed, until the seat votes.
  bool had_guard = false;      // If there is no guard now, the data was lost.
  std::int64_t seen = 0;       // The largest counter that it is known to have written.
  std::string seen_till;       // Its `till_text`, if it was open when last read.
  TimePoint heard = kLongAgo;  // A master still answered at its address then.
  // `heard` of the previous server at this address, until the present one has been told.
  TimePoint elsewhere = kLongAgo;
  bool tried = false;             // Its first admission has ended.
  bool agreed = false;            // When last read, its guard had our configuration.
  std::string differed;           // How the configuration in its guard differs from ours.
  std::string installed;          // That configuration, as long as it differs.
  milliseconds installed_ttl{0};  // The longest lease under that configuration.

  std::string identity;  // The run_id, and the history of the data.

  Request request = Request::kNone;  // The request that is under way.
  TimePoint sent = kLongAgo;         // When the last request was sent.
  TimePoint retry_at = kLongAgo;     // No request is sent before this time.
  bool install = false;              // The node must take our configuration.

  bool read = false;        // It answered on this connection.
  bool known = false;       // The last answer is still valid.
  NodeProblem problem;      // Why its last request failed.
  std::string other_setup;  // How its configuration differs from ours.
  std::string refusal;      // Why it must not vote.
  bool barred = false;      // The refusal is because of the handshake.

  // The end of the quarantine, as the node writes it and by this machine's clock. These are also
  // kept while the node is down, because the time passes all the same.
  std::string till_text;
  TimePoint till;

  // The following members are from the node's last answer.
  std::string pass;  // Empty while the node is shut.
  std::string config;
  std::string cause;                 // Why the node was shut last, in the admit script's words.
  bool over = false;                 // The quarantine was over at that time.
  std::int64_t largest_counter = 0;  // The largest counter that the node knows.
  bool young = false;                // Opened recently, without enough nodes with a history.
  bool hides_info = false;           // Its scripts do not see the INFO that the handshake saw.
  bool has_proof = false;  // It is proven unused, so init can shorten its quarantine (rule 14).
  std::vector<std::string> other_prefixes;

  bool pending() const { return request != Request::kNone; }
  bool counts() const { return known && refusal.empty(); }
  bool open() const { return counts() && !pass.empty(); }
  bool in_quarantine() const { return counts() && pass.empty(); }
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_GUARD_STATE_H_
