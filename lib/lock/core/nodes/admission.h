// Decides which nodes may vote (docs/internals/locks.md, Admission).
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
#include "lock/core/nodes/quorum.h"
#include "lock/core/nodes/survey.h"
#include "redis/core/reply.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// The answer of most witnesses.
struct WitnessState {
  bool tried = false;                   // Their first admission has ended.
  bool agreed = false;                  // Our configuration is the one in use.
  std::string refusal = {};             // How the configuration in use differs from ours.
  NodeCause cause = NodeCause::kOther;  // Of the refusal.

  friend bool operator==(const WitnessState&, const WitnessState&) = default;
};

// What `holdfast init` can do about the first quarantine of new servers.
enum class InitAdvice {
  kShortensIt,
  kComesTooLate,
  kNone,  // The servers cannot prove to be unused, or the message is for init itself.
};

// Explains that `nodes` servers look new, and that a quorum of them votes after `wait`.
std::string FirstWaitText(std::size_t nodes, milliseconds wait, InitAdvice advice,
                          SettingStyle style);

// The standing of each node, and the next request to each node. The engine sends the requests,
// one at a time for each node.
class Admission {
 public:
  enum class Standing {
    kDown,         // Not connected.
    kUnknown,      // Connected; its guard was not read yet.
    kVoting,       // Admitted.
    kQuarantined,  // May release and extend, but not grant.
    kRefused,      // Must not vote.
  };
  using Request = GuardState::Request;

  explicit Admission(AdmissionOptions options);
  Admission(const Admission&) = delete;
  Admission& operator=(const Admission&) = delete;

  void OnConnected(int node, const HandshakeResult& handshake, TimePoint now);
  void OnDisconnected(int node);
  // The node has answered SHUT: its data is gone, or another client has changed its guard.
  void OnNotOpen(int node);
  // The first admission of `node` has ended, with or without success.
  void OnTried(int node);
  // The state of the witnesses: from the nodes, or from SetWitnesses().
  const WitnessState& witnesses() const { return witnesses_; }
  void SetWitnesses(const WitnessState& witnesses);
  // Makes all connected nodes take this client's configuration instead of their own.
  void Install();
  // Whether Install() is still under way.
  bool installing() const;

  // Returns the next request to `node`. The request counts as sent from now on.
  Request Next(int node, TimePoint now);
  // Writes the arguments of the request. `unix_ms` is this machine's wall clock.
  void Write(int node, Request request, std::int64_t unix_ms, TimePoint now,
             ScriptCall& call) const;
  void OnAnswer(int node, ReplyView answer, TimePoint now);
  // The node answered with an error, or not at all. The request is repeated after a while if the
  // node is still connected.
  void OnNoAnswer(int node, NodeProblem problem, TimePoint now);
  // The node has written a fencing counter, which a durable node never forgets.
  void OnCounter(int node, std::int64_t counter) {
    nodes_[node].seen = std::max(nodes_[node].seen, counter);
  }
  // The node has granted, refused or extended a lock by a request that was sent at `sent`.
  void OnHeard(int node, TimePoint sent) {
    nodes_[node].heard = std::max(nodes_[node].heard, sent);
  }
  // The client's clock has not counted `missed` since the node was last heard.
  void OnMissedTime(int node, milliseconds missed) {
    if (nodes_[node].heard != kLongAgo) nodes_[node].heard -= missed;
  }
  // There is evidence that the nodes are not new. This changes only messages.
  void OnEarlierUse() { used_ = true; }
  // Returns when Next() may have a further request.
  TimePoint next_timer() const;

  Standing standing(int index) const {
    const Node& node = nodes_[index];
    if (!node.connected) return Standing::kDown;
    if (!node.refusal.empty()) return Standing::kRefused;
    if (!node.known || WaitsForWitnesses()) return Standing::kUnknown;
    return node.pass.empty() || rivals_ ? Standing::kQuarantined : Standing::kVoting;
  }
  // The nodes whose standing is kVoting.
  NodeSet voters() const { return voters_; }
  // Whether the admission on this connection has a result, or has failed.
  bool settled(int node) const;
  // Whether the node is about to vote: its quarantine is over, and there is no known reason why it
  // could not be opened.
  bool opening(int node) const { return !WaitsForWitnesses() && survey_.IsOpening(node); }
  // The key of the node's guard.
  std::string_view guard_key(int node) const { return guard_keys_[node]; }
  // The server process that the node last led to (a "run" in Validity). These are numbered from 1,
  // in the order in which they were first seen.
  std::uint32_t incarnation(int node) const { return nodes_[node].incarnation; }
  std::uint32_t incarnations_seen() const { return incarnations_seen_; }
  // host:port of the connected server. For a node that is not a seat and not connected, this is its
  // name.
  std::string server(int node) const;
  // The arguments by which an acquire (`pass`) and an extension (`config`) prove that they know the
  // node's present state.
  std::string_view pass(int node) const { return nodes_[node].pass; }
  std::string_view config(int node) const { return nodes_[node].config; }
  // The nodes whose extensions count. These are the voters, and quarantined nodes unless another
  // server may still grant locks in their place.
  NodeSet extenders(TimePoint now) const;
  // Returns why a connected node does not vote.
  NodeProblem Problem(int node, TimePoint now) const;
  // Returns the time until the node votes, if it only has to wait.
  std::optional<milliseconds> VotesIn(int node, TimePoint now) const;
  // Returns the problems that do not keep the node from voting, or an empty text.
  std::string Warning(int node) const;
  const std::vector<std::string>& other_prefixes(int node) const {
    return nodes_[node].other_prefixes;
  }
  // Returns an empty text unless the node has other key prefixes, and nobody chose this client's.
  std::string PrefixWarning(int node) const;

 private:
  using Node = GuardState;

  int count() const { return static_cast<int>(nodes_.size()); }

  bool IsSeat(int node) const { return !options_.tags.empty() && !options_.tags[node].empty(); }
  bool RecordsPrefix() const { return options_.key_prefix && options_.prefix_check.records; }
  milliseconds QuarantineOf(int node) const;
  TimePoint ReadAgainAt(int node) const;
  static void RecordChange(Node& node, const HandshakeResult& handshake);
  void RecordMove(int node, const HandshakeResult& handshake, TimePoint now);
  std::uint32_t IncarnationOf(int node, const std::string& run_id);
  void UpdateRefusals();
  void UpdateVoters();
  bool MayExtend(int node, TimePoint now) const;
  std::string BarOf(int node) const;
  std::string RefusalOf(int node) const;
  NodeCause RefusalCause(int node) const;
  std::string MismatchOf(int node, std::string_view stored) const;
  bool GetsNoRequest(int node) const;
  bool HasRivals() const;
  bool HasWitnesses() const { return AreHere(options_.witnesses); }
  bool WaitsForWitnesses() const {
    return options_.witnesses == Witnesses::kElsewhere && !witnesses_.agreed;
  }
  void CountWitnesses();
  Request Choose(int node, TimePoint now) const;
  void Read(Node& node, ReplyView answer, TimePoint now);
  void WriteAdmit(int node, bool install, std::int64_t unix_ms, TimePoint now,
                  ScriptCall& call) const;
  void WriteHistory(int node, ScriptCall& call) const;
  NodeProblem NotSetUp(int node, std::string_view cause) const;
  std::string WhyQuarantined(int node, TimePoint now) const;
  bool MayBeNew(int node) const;
  std::string FirstWait(TimePoint now) const;
  std::string QuarantineAdvice(int node) const;
  std::string SharedServer(int node) const;

  const AdmissionOptions options_;
  // That of the options, but with a single server's address as the server has stored it.
  std::string fingerprint_ = options_.fingerprint;
  WitnessState witnesses_;
  std::vector<std::string> guard_keys_;
  std::vector<Node> nodes_;
  NodeSet voters_;  // Cached, because every request needs them.
  // Clients of another configuration have a quorum of their own among the nodes. So no node may
  // grant locks to this client, although some have its configuration.
  bool rivals_ = false;
  bool used_ = false;
  // The longest lease under a configuration that Install() replaces.
  milliseconds replaced_ttl_{0};
  std::uint32_t incarnations_seen_ = 0;
  Survey survey_{options_, nodes_, rivals_};
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_ADMISSION_H_
