// Decides which nodes may vote (docs/internals/locks.md, Admission).
//
// Redlock assumes that nodes never forget a lock. So on each connection, the client runs an
// *admission check*: admit.lua compares the server with the node's *guard*, a hash of metadata. A
// node that may have lost locks goes into *quarantine*, and grants none until those have expired.
// Then open.lua *opens* it. guard_state.h explains the seats and witnesses of a Redis Cluster.
#ifndef HOLDFAST_LOCK_CORE_NODES_ADMISSION_H_
#define HOLDFAST_LOCK_CORE_NODES_ADMISSION_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "lock/core/nodes/guard_state.h"
#include "lock/core/nodes/opening_policy.h"
#include "lock/core/nodes/quorum.h"
#include "redis/core/reply.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// What a majority of a cluster's witnesses, the three hash slots that store its configuration, say
// about this client's configuration.
struct WitnessState {
  // The witnesses have a majority for or against it, or the first check of each has ended.
  bool is_check_complete = false;
  bool has_agreed = false;              // The majority stores this client's configuration.
  std::string refusal = {};             // If the majority stores another one, how that differs.
  NodeCause cause = NodeCause::kOther;  // The kind of difference that `refusal` describes.

  friend bool operator==(const WitnessState&, const WitnessState&) = default;
};

// What `holdfast init` can do about the first quarantine of new servers.
enum class InitAdvice {
  kShortensIt,
  kComesTooLate,
  kNone,  // The servers cannot be proven unused, or init itself prints the message.
};

// Returns the message that `nodes` servers look new, and that a quorum of them votes after `wait`.
std::string FirstWaitText(std::size_t nodes, milliseconds wait, InitAdvice advice,
                          SettingStyle style);

// Tracks whether each node may vote, and chooses the next request to its guard. The caller sends
// these requests, one at a time for each node, and reports their answers.
class Admission {
 public:
  enum class VotingState {
    kDown,         // The node is not connected.
    kUnknown,      // The node is connected, but its admission check has no result yet.
    kVoting,       // The node may grant locks.
    kQuarantined,  // The node may release and extend locks, but not grant them.
    kRefused,      // The node must not vote, for example because it has another configuration.
  };
  using Request = GuardState::Request;

  explicit Admission(AdmissionOptions options);
  Admission(const Admission&) = delete;
  Admission& operator=(const Admission&) = delete;

  void OnConnected(int node, const HandshakeResult& handshake, TimePoint now);
  void OnDisconnected(int node);
  // Repeats the admission check of a node that has answered a lock request with SHUT. Its data is
  // gone, or another client has changed its guard.
  void OnNotOpen(int node);
  // Records that the first admission check of `node` has ended, with or without success.
  void OnFirstCheckEnded(int node);
  // What the cluster's witnesses say about our configuration. It is computed from the nodes if
  // they are the witnesses, and otherwise comes from SetWitnesses().
  const WitnessState& witnesses() const { return witnesses_; }
  void SetWitnesses(const WitnessState& witnesses);
  // Starts to replace the configuration in the guards of all connected nodes with this client's.
  void StartReconfiguration();
  // Whether a request of StartReconfiguration() is still to be sent or answered.
  bool is_reconfiguring() const;

  // Returns the next request to `node`, or kNone. The request counts as sent from now on.
  Request TakeNextRequest(int node, TimePoint now);
  // Writes the key and the arguments of `request`. `unix_ms` is this machine's wall clock.
  void WriteRequest(int node, Request request, std::int64_t unix_ms, TimePoint now,
                    ScriptCall& call) const;
  void OnAnswer(int node, ReplyView answer, TimePoint now);
  // Records that the node answered with an error, or not at all. The request is repeated after a
  // while if the node is still connected.
  void OnNoAnswer(int node, NodeProblem problem, TimePoint now);
  // Records a fencing counter that the node has written. If a later guard has only smaller ones,
  // the node has lost data.
  void OnCounterWritten(int node, std::int64_t counter) {
    nodes_[node].largest_counter_seen = std::max(nodes_[node].largest_counter_seen, counter);
  }
  // Records that the node has granted, refused or extended a lock, for a request sent at `sent_at`.
  void OnVoted(int node, TimePoint sent_at) {
    nodes_[node].last_served_at = std::max(nodes_[node].last_served_at, sent_at);
  }
  // Corrects the time of the node's last vote, because the client's clock has stood still for
  // `missed` since then, as it does in a memory snapshot.
  void OnMissedTime(int node, milliseconds missed) {
    if (nodes_[node].last_served_at != kLongAgo) nodes_[node].last_served_at -= missed;
  }
  // Records evidence that the nodes have been used, so that messages do not call them new.
  void OnEvidenceOfUse() { were_nodes_used_ = true; }
  // Returns the earliest time at which TakeNextRequest() may have another request.
  TimePoint next_timer() const;

  VotingState voting_state(int index) const {
    const Node& node = nodes_[index];
    if (!node.connected) return VotingState::kDown;
    if (node.is_refused()) return VotingState::kRefused;
    if (!node.is_answer_current || WaitsForWitnesses()) return VotingState::kUnknown;
    if (node.pass.empty() || has_conflicting_quorum_) return VotingState::kQuarantined;
    return VotingState::kVoting;
  }
  // The nodes that may grant locks.
  NodeSet voters() const { return voters_; }
  // Whether the node's admission check has a result or has failed. Also true if the node is down.
  bool is_check_complete(int node) const;
  // Whether the node is about to vote: its quarantine is over, and there is no known reason why it
  // could not be opened.
  bool is_about_to_open(int node) const {
    return !WaitsForWitnesses() && opening_policy_.IsAboutToOpen(node);
  }
  std::string_view guard_key(int node) const { return guard_keys_[node]; }
  // Returns the number of the incarnation to which the node was last connected. An *incarnation* is
  // one server process, from its start to its end, as its run_id identifies it. The client numbers
  // them from 1, in the order in which it first sees them.
  std::uint32_t incarnation(int node) const { return nodes_[node].incarnation; }
  std::uint32_t incarnations_seen() const { return incarnations_seen_; }
  // Returns host:port of the node's server. Without a connection, it returns the node's name, or an
  // empty text for a seat of a cluster.
  std::string server(int node) const;
  // An acquire request carries the `pass`, and an extension the `config`. The node compares them
  // with its guard, and so refuses a client that has missed a quarantine or a reconfiguration.
  std::string_view pass(int node) const { return nodes_[node].pass; }
  std::string_view config(int node) const { return nodes_[node].config; }
  // Returns the nodes whose extensions count. These are the voters, and quarantined nodes unless
  // the master that they have replaced may still grant locks.
  NodeSet extending_nodes(TimePoint now) const;
  // Returns why a connected node does not vote.
  NodeProblem Problem(int node, TimePoint now) const;
  // Returns the rest of the node's quarantine, or nullopt if it is not waiting for one to end.
  std::optional<milliseconds> VotesIn(int node, TimePoint now) const;
  // Returns the problems that do not keep the node from voting, or an empty text.
  std::string Warning(int node) const;
  const std::vector<std::string>& other_prefixes(int node) const {
    return nodes_[node].other_prefixes;
  }
  // Returns a warning if other clients use other key prefixes on the node, and this client's prefix
  // is only a default. Otherwise returns an empty text.
  std::string PrefixWarning(int node) const;

 private:
  using Node = GuardState;

  int node_count() const { return static_cast<int>(nodes_.size()); }

  bool IsSeat(int node) const { return !options_.tags.empty() && !options_.tags[node].empty(); }
  bool RecordsPrefix() const { return options_.key_prefix && options_.prefix_check.records; }
  bool HasWitnesses() const { return AreNodesWitnesses(options_.witnesses); }
  bool WaitsForWitnesses() const {
    return options_.witnesses == WitnessRole::kReliesOnOtherEngine && !witnesses_.has_agreed;
  }

  // Connections.
  static void RecordSeatServerChange(Node& node, const HandshakeResult& handshake);
  void RecordAddressMove(int node, const HandshakeResult& handshake, TimePoint now);
  std::uint32_t AssignIncarnation(int node, const std::string& run_id);

  // Requests and answers.
  bool MayGetRequest(int node) const;
  Request ChooseRequest(int node, TimePoint now) const;
  TimePoint NextPeriodicReadAt(int node) const;
  milliseconds QuarantineLength(int node) const;
  void WriteOpenArguments(int node, ScriptCall& call) const;
  void WriteAdmitArguments(int node, bool reconfigures, std::int64_t unix_ms, TimePoint now,
                           ScriptCall& call) const;
  void ReadStateAnswer(Node& node, ReplyView answer, TimePoint now);
  void ReadMismatchAnswer(int node, ReplyView answer, TimePoint now);

  // What follows from the answers.
  void UpdateWitnessState();
  void UpdateRefusals();
  void UpdateVoters();
  bool HasConflictingQuorum() const;
  bool MayExtendInQuarantine(int node, TimePoint now) const;

  // Messages, in admission_messages.cc.
  std::string HandshakeRefusal(int node) const;
  std::string ConfigRefusal(int node) const;
  NodeCause RefusalCause(int node) const;
  std::string MismatchText(int node, std::string_view stored) const;
  NodeProblem NotSetUpProblem(int node, QuarantineCause cause) const;
  std::string WhyQuarantined(int node, TimePoint now) const;
  bool MayBeNew(int node) const;
  bool DoAllNodesLookNew() const;
  std::string NewServersText(TimePoint now) const;
  std::string QuarantineAdvice(int node) const;
  std::string SharedMasterWarning(int node) const;

  const AdmissionOptions options_;
  // The fingerprint that admission checks send. It is that of the options, unless the only node is
  // a server that has stored another address for itself. Then it has that address (rule 15).
  std::string fingerprint_ = options_.fingerprint;
  WitnessState witnesses_;
  std::vector<std::string> guard_keys_;
  std::vector<Node> nodes_;
  NodeSet voters_;  // Cached, because every request needs them.
  // Clients with another configuration have a quorum of their own among the nodes. Then no node may
  // grant locks to this client, not even one that has our configuration.
  bool has_conflicting_quorum_ = false;
  bool were_nodes_used_ = false;
  // The longest lease under a configuration that had a quorum when StartReconfiguration() began to
  // replace it.
  milliseconds replaced_max_ttl_{0};
  std::uint32_t incarnations_seen_ = 0;
  OpeningPolicy opening_policy_{options_, nodes_, has_conflicting_quorum_};
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_ADMISSION_H_
