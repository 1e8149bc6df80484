// Decides which nodes may vote (docs/internals/locks.md, Admission).
//
// Redlock assumes that nodes never forget a lock. So on each connection, the client runs an
// *admission check*: admit.lua compares the server with the node's *guard*, a hash of metadata. A
// node that may have lost locks goes into *quarantine*, and grants none until those have expired.
// Then open.lua *opens* it. guard_state.h explains the seats and witnesses of a Redis Cluster.
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_ADMISSION_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_ADMISSION_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "lock/core/admission/guard_calls.h"
#include "lock/core/admission/guard_state.h"
#include "lock/core/admission/opening_policy.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/admission/reconfiguration.h"
#include "lock/core/admission/waiver.h"
#include "redis/core/reply.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// Whether a Redis Cluster accepts this client's configuration. The *witnesses* are three fixed hash
// slots that each store a configuration, and their majority decides.
struct WitnessState {
  // Whether the first check of the witnesses has ended: two have our configuration, two have
  // another, or the client has tried once to read all three.
  bool is_check_complete = false;
  bool has_agreed = false;              // The majority stores this client's configuration.
  std::string refusal = {};             // If the majority stores another one, how that differs.
  NodeCause cause = NodeCause::kOther;  // The kind of difference that `refusal` describes.

  friend bool operator==(const WitnessState&, const WitnessState&) = default;
};

// Tracks whether each node may vote. That is recorded in a Redis hash on the node, its *guard*.
// This class chooses the script calls that check or change the hash. The caller sends them, one at
// a time for each node, and reports their answers.
class Admission {
 public:
  // Whether a node may take part in granting locks.
  enum class VotingState {
    kDown,         // The node is not connected, or the node filter excludes it.
    kUnknown,      // The node is connected, but its admission check has no result yet.
    kVoting,       // The node may grant locks.
    kQuarantined,  // The node may release and extend locks, but not grant them.
    kCutOff,       // The node's master may have been replaced, so it may only release locks (F13).
    kRisky,        // The node grants no locks until the user acknowledges a risk of the setup.
    kRefused,      // The node must not vote, for example because it has another configuration.
  };
  // A script call that checks or changes whether a node may grant locks.
  using Request = GuardRequest;

  explicit Admission(AdmissionOptions options);
  Admission(const Admission&) = delete;
  Admission& operator=(const Admission&) = delete;

  void OnConnected(int node, const HandshakeResult& handshake, TimePoint now);
  // `was_only_refused`: the replica watch has refused the master from its first verdict on.
  void OnDisconnected(int node, bool was_only_refused = false);
  // Sets whether the node filter excludes a seat, which must be disconnected. An excluded seat
  // never votes, but its guard is checked, opened and counted like any other (F12).
  void SetExclusion(int node, std::optional<Exclusion> exclusion) {
    nodes_[node].history.exclusion = std::move(exclusion);
  }
  const std::optional<Exclusion>& exclusion(int node) const {
    return nodes_[node].history.exclusion;
  }
  void OnExcludedSeatUnreachable(int node, std::string why) {
    nodes_[node].history.why_unreachable = std::move(why);
  }
  // The node has answered a lock request with SHUT, which means "not open for locks". Checks again
  // whether it may vote, because it has lost its data, or another client has changed its state.
  void OnNotOpen(int node);
  // The server's maxmemory-policy has changed. Checks the node again, which turns on its protection
  // against eviction if the new policy needs that (E1).
  void OnEvictionPolicyChanged(int node, std::string policy);
  // Records what the replica watch says about the node's master, until the connection ends.
  void SetWatchState(int node, WatchState state);
  // Records that the first attempt to find out whether `node` may vote has succeeded or failed.
  void OnFirstCheckEnded(int node);
  // Returns what is known about the cluster's *witnesses*, three fixed hash slots that store the
  // configuration that all clients must share.
  const WitnessState& witness_state() const { return witness_state_; }
  // Records the result of another engine of this client, which has read those three slots.
  void SetWitnesses(const WitnessState& witness_state);
  // Sends nothing until a quorum of the nodes has answered as masters. So no node stores a list of
  // servers that may never have a quorum. Must be called before the first connection.
  void WaitForQuorumOfMasters() { waits_for_masters_ = true; }
  // Starts to replace the configuration that is stored on each connected node with this client's.
  void StartReconfiguration() {
    if (!WaitsForWitnesses()) reconfiguration_.Start(has_conflicting_quorum_);
  }
  // Whether a request of StartReconfiguration() is still to be sent or answered.
  bool is_reconfiguring() const { return reconfiguration_.is_under_way(); }

  // Whether scripts that may write to the node's guard can be sent at present.
  bool MayUseGuard(int node) const;
  // Returns which script call `node` needs next, or kNone. The call then counts as sent.
  Request TakeNextRequest(int node, TimePoint now);
  // Writes the key and the arguments of `request`. `unix_ms` is this machine's wall clock.
  void WriteRequest(int node, Request request, std::int64_t unix_ms, TimePoint now,
                    ScriptCall& call) const;
  // Handles the node's reply to the request from TakeNextRequest().
  void OnAnswer(int node, ReplyView answer, TimePoint now);
  // Records that the node answered with an error, or not at all. The request is repeated after a
  // while if the node is still connected.
  void OnNoAnswer(int node, NodeProblem problem, TimePoint now);
  // Records a fencing counter that the node has written. If the node later reports a smaller one as
  // its largest, it has lost data.
  void OnCounterWritten(int node, std::int64_t counter) {
    GuardHistory& history = nodes_[node].history;
    history.largest_counter_seen = std::max(history.largest_counter_seen, counter);
  }
  // Records that the node has granted, refused or extended a lock, for a request sent at `sent_at`.
  void OnVoted(int node, TimePoint sent_at) {
    nodes_[node].history.last_served_at = std::max(nodes_[node].history.last_served_at, sent_at);
  }
  // The client's clock has stood still for `missed`, as in a process restored from a VM snapshot.
  // Moves the recorded time of the node's last vote back by that much.
  void OnClientClockPaused(int node, milliseconds missed) {
    GuardHistory& history = nodes_[node].history;
    if (history.last_served_at != kLongAgo) history.last_served_at -= missed;
  }
  // Records that the nodes have granted locks before, so that messages do not call them new.
  void OnEvidenceOfEarlierLocks() { has_evidence_of_earlier_locks_ = true; }
  // Returns the earliest time at which TakeNextRequest() may have another request.
  TimePoint next_timer() const;

  VotingState voting_state(int node) const {
    const VotingState state = state_apart_from_risks(node);
    const bool is_admitted = state == VotingState::kVoting || state == VotingState::kQuarantined;
    return is_admitted && nodes_[node].connection.is_risky ? VotingState::kRisky : state;
  }
  // The state that counts for all requests but those that grant a lock.
  VotingState state_apart_from_risks(int node) const {
    return nodes_[node].history.exclusion ? VotingState::kDown : StateOfGuard(node);
  }
  // The nodes that may grant locks.
  NodeSet voters() const { return voters_; }
  // Whether the check of the node's right to vote has a result or has failed. Also true if the node
  // is down.
  bool is_check_complete(int node) const;
  // Whether the node is about to vote again: its quarantine time is over, and nothing is known that
  // would keep open.lua from ending the quarantine.
  bool is_leaving_quarantine(int node) const {
    return !WaitsForWitnesses() && opening_policy_.IsLeavingQuarantine(node);
  }
  // Returns the Redis key of the node's guard hash, which records whether it may grant locks.
  std::string_view guard_key(int node) const { return calls_.guard_key(node); }
  // Returns the number of the incarnation to which the node was last connected. An *incarnation* is
  // one server process, from its start to its end, as its run_id identifies it. The client numbers
  // them from 1, in the order in which it first sees them.
  std::uint32_t incarnation(int node) const { return nodes_[node].history.incarnation; }
  // Returns how many distinct server processes this client has seen.
  std::uint32_t incarnations_seen() const { return incarnations_seen_; }
  // Returns host:port of the node's server. Without a connection, it returns the node's name, or an
  // empty text if the node is a hash slot of a cluster.
  std::string server(int node) const;
  // Returns the node's *pass*, a value that changes with each quarantine. Acquire requests must
  // carry the present one, so a client that has missed a quarantine gets no lock.
  std::string_view pass(int node) const { return nodes_[node].answer.pass; }
  // Returns the ID of the node's stored configuration, which requests to extend a lock must carry.
  std::string_view config_id(int node) const { return nodes_[node].answer.config_id; }
  // Whether the node's guard may have shadows, the copies of keys that survive an eviction. Scripts
  // must then be sent in their wrappers, which are harmless if it has none (E1).
  bool MayHaveShadows(int node) const {
    return nodes_[node].history.has_shadows || nodes_[node].info().may_evict_keys();
  }
  bool MayEvictGuard(int node) const { return nodes_[node].info().may_evict_keys_without_ttl(); }
  // Returns the nodes that count towards the quorum for extending a lock: all voters, and the
  // quarantined nodes with at most max_ttl of their quarantine left.
  NodeSet voters_for_extension(TimePoint now) const;
  // Returns all voters, and the nodes that only pause after a trusted failover (F9).
  NodeSet nodes_with_all_writes() const;
  // Returns the rest of the node's quarantine, or nullopt if it is not waiting for one to end.
  std::optional<milliseconds> QuarantineTimeLeft(int node, TimePoint now) const;
  bool TrustsFailover(int node) const {
    return options_.TrustsFailover(node, nodes_[node].handshake());
  }
  // Whether the only node is a disposable server, which is soon open again after a loss (rule 18).
  bool is_disposable() const { return waiver_.applies(); }
  bool is_checking_disposable_server() const { return is_disposable() && !is_check_complete(0); }
  const ServerInfo& server_info(int node) const { return nodes_[node].info(); }

  // The remaining functions give lock/core/messages the facts from which it explains each decision.

  const AdmissionOptions& options() const { return options_; }
  int node_count() const { return static_cast<int>(nodes_.size()); }
  const GuardState& node(int index) const { return nodes_[index]; }
  std::span<const GuardState> nodes() const { return nodes_; }
  const std::string& fingerprint() const { return calls_.fingerprint(); }
  const OpeningPolicy& opening_policy() const { return opening_policy_; }
  const Waiver& waiver() const { return waiver_; }
  bool has_conflicting_quorum() const { return has_conflicting_quorum_; }
  bool waits_for_masters() const { return waits_for_masters_; }
  // Whether another engine has yet to confirm that the cluster's witnesses store our configuration.
  bool WaitsForWitnesses() const {
    return options_.witness_role == WitnessRole::kReliesOnOtherEngine && !witness_state_.has_agreed;
  }
  bool is_refused_by_witnesses() const {
    return WaitsForWitnesses() && !witness_state_.refusal.empty();
  }
  // Whether some node is known to have been able to grant locks, so that none is called new.
  bool MayNodesHaveHadLocks() const {
    return has_evidence_of_earlier_locks_ ||
           std::ranges::any_of(nodes_, &GuardHistory::may_have_had_locks, &Node::history);
  }
  // Whether the client has only this node, which is neither a seat nor a Sentinel group.
  bool IsOnlyServer(int node) const {
    return node_count() == 1 && !options_.IsSeat(node) && !nodes_[node].handshake().group;
  }
  // Returns the first node that is connected to the server of `node`, or else `node` itself.
  int FirstNodeOnServer(int node) const;
  // Returns the unacknowledged risks for which the node grants no locks.
  std::vector<WarningKind> Risks(int node) const;

 private:
  using Node = GuardState;  // What the client knows about one node.

  // Returns what voting_state() would be without the node filter.
  VotingState StateOfGuard(int index) const {
    const Node& node = nodes_[index];
    if (!node.is_connected()) return VotingState::kDown;
    if (node.is_refused()) return VotingState::kRefused;
    if (!node.connection.is_guard_info_current || WaitsForWitnesses()) return VotingState::kUnknown;
    if (waiver_.is_due()) return VotingState::kUnknown;
    if (node.connection.watch_state == WatchState::kUnchecked) return VotingState::kUnknown;
    if (node.connection.watch_state == WatchState::kRefuses) return VotingState::kCutOff;
    if (node.answer.pass.empty() || has_conflicting_quorum_) return VotingState::kQuarantined;
    return VotingState::kVoting;
  }

  // Whether our nodes are the *witnesses*, the three slots that store a cluster's configuration.
  bool AreOwnNodesWitnesses() const { return AreNodesWitnesses(options_.witness_role); }

  // If the node's address leads to another run_id than before, records when the previous server
  // last served.
  void RecordServerChangeAtAddress(int node, const HandshakeResult& handshake);
  // Returns this client's number for the server process with this run_id: a new one, unless a node
  // already has that run_id.
  std::uint32_t AssignIncarnation(int node, const std::string& run_id);

  // Whether admit.lua or open.lua may be sent to the node at present.
  bool MaySendRequestTo(int node) const {
    return MayUseGuard(node) && !nodes_[node].has_pending_request();
  }
  // Returns the script call that is due on the node, or kNone. MaySendRequestTo() must be true.
  Request ChooseRequest(int node, TimePoint now) const;
  // Returns when the node's right to vote is next checked as a matter of routine, or kNever.
  TimePoint NextPeriodicReadAt(int node) const;

  // If our nodes are the three hash slots that store a cluster's Holdfast settings, updates whether
  // at least two of them store the same settings as this client has.
  void UpdateClusterAgreement();
  // Recomputes for each node the reason, if any, why it must not vote.
  void UpdateRefusals();
  GuardRefusal FindRefusal(int node) const;
  void UpdateVoters();
  // Whether clients with another configuration could get locks, because enough nodes store theirs.
  bool HasConflictingQuorum() const;
  // Whether the node is in quarantine, but still counts towards the quorum for extending a lock.
  bool MayExtendInQuarantine(int node, TimePoint now) const;

  const AdmissionOptions options_;
  // Whether the three hash slots that store a cluster's configuration (its *witnesses*) have ours.
  WitnessState witness_state_;
  std::vector<Node> nodes_;
  NodeSet voters_;  // The nodes that may grant locks. Cached, because every request needs them.
  // Clients with another configuration have a quorum of their own among the nodes. Then no node may
  // grant locks to this client, not even one that has our configuration.
  bool has_conflicting_quorum_ = false;
  bool has_evidence_of_earlier_locks_ = false;  // See OnEvidenceOfEarlierLocks().
  bool waits_for_masters_ = false;              // See WaitForQuorumOfMasters().
  // How many distinct server processes (run_ids) this client has seen.
  std::uint32_t incarnations_seen_ = 0;
  // Decides when a node's quarantine may be ended.
  OpeningPolicy opening_policy_{options_, nodes_, has_conflicting_quorum_};
  Reconfiguration reconfiguration_{nodes_};
  GuardCalls calls_{options_, nodes_, opening_policy_, reconfiguration_};
  Waiver waiver_{options_.disposability};
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_ADMISSION_H_
